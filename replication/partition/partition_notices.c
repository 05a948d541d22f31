/* partition_notices.c: passes the leader's notices (storage/base/notice.h) to the server. */
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/shared.h"
#include "storage/change/batch.h"
#include "storage/change/notices.h"
#include "storage/change/push_rows.h"

void partition_report(const struct partition *p, const struct notice *first)
{
	const struct node_options *o = &p->owner->node->options;

	for (const struct notice *n = first; n != NULL && o->noticed != NULL; n = n->next)
		o->noticed(o->data, p->owner->loop, n);
}

void partition_report_loaded(const struct partition *p, const struct account *a)
{
	struct notice n;

	if (a->state == ACCOUNT_LOADED &&
	    notice_of_quota(a, &a->quota, node_quotas(p->owner->node), &n))
		partition_report(p, &n);
}

void partition_report_changes(const struct partition *p, const struct batch *b)
{
	if (!p->owner->node->options.reports_changes)
		return;
	for (const struct account *a = b->touched_accounts; a != NULL; a = a->next_touched)
		partition_report(p, &(struct notice){ .kind = NOTICE_CHANGE, .account = a->name });
}

void partition_report_directory(const struct partition *p, const Tm__DirectoryChanged *r)
{
	const char *account = push_row_account(r->key);

	if (account != NULL && account[0] != '\0' && p->owner->node->options.reports_changes)
		partition_report(p, &(struct notice){ .kind = NOTICE_PUSH, .account = account });
}
