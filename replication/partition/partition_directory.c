/* partition_directory.c: loads a partition's directory (storage/change/directory.h), and answers
 * reads of it. */
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/read_private.h"
#include "replication/partition/shared.h"
#include "storage/change/directory.h"
#include "storage/state/store.h"

static int load_row(void *data, const char *key, const Tm__DirectoryRow *row)
{
	directory_put(data, key, row);
	return OK;
}

int partition_read_directory(struct partition *p)
{
	struct store_snapshot *s = NULL;
	struct arena a;
	int rc = store_snapshot_open(p->owner->node->db->store, &s);

	arena_init(&a);
	if (rc == OK)
		rc = store_directory(s, p->id, &a, load_row, p->accounts.directory);
	arena_free(&a);
	store_snapshot_close(&s);
	return rc;
}

void read_directory(const struct partition *p, struct read_job *j)
{
	const Tm__Read *read = j->read;
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	bool is_scan = read->what_case == TM__READ__WHAT_DIRECTORY_SCAN;

	f.directory =
		directory_page(p->accounts.directory,
			       is_scan ? read->directory_scan : read->directory, &p->owner->arena);
	f.end = true;
	read_send_frame(j, &f);
	arena_reset(&p->owner->arena);
}
