/* partition_uploads.c: rebuilds the list of a partition's JMAP uploads from its rows. */
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/shared.h"
#include "storage/change/upload_quota.h"
#include "storage/state/store.h"

static int add_upload(void *quota, guid g, const struct candidate_row *row)
{
	if (row->uploader != 0)
		upload_quota_add(quota, (account_id){ row->uploader }, g, row->chunks, row->when);
	return OK;
}

int partition_read_uploads(struct partition *p)
{
	struct store_snapshot *s = NULL;
	int rc = store_snapshot_open(p->owner->node->db->store, &s);

	upload_quota_free(&p->accounts.upload_quota);
	p->accounts.upload_quota = upload_quota_new();
	if (rc == OK)
		rc = store_candidates(s, p->id, NULL, add_upload, p->accounts.upload_quota);
	upload_quota_sort(p->accounts.upload_quota);
	store_snapshot_close(&s);
	return rc;
}
