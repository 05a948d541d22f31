#include "storage/packer/pack_affected.h"

#include "storage/base/account_row.h"
#include "storage/base/err.h"
#include "storage/base/hash_key.h"
#include "storage/packer/pack_private.h"

struct pack_findings {
	GHashTable *packs;  /* pack_id: none of their bodies can be read */
	GHashTable *bodies; /* guid */
};

struct pack_findings *pack_findings_new(void)
{
	struct pack_findings *f = g_new0(struct pack_findings, 1);

	f->packs = pack_id_set_new();
	f->bodies = g_hash_table_new_full(guid_hash, guid_equal, g_free, NULL);
	return f;
}

void pack_findings_free(struct pack_findings **findings)
{
	if (*findings == NULL)
		return;
	g_hash_table_destroy((*findings)->packs);
	g_hash_table_destroy((*findings)->bodies);
	g_clear_pointer(findings, g_free);
}

void pack_findings_add_pack(struct pack_findings *f, pack_id id)
{
	g_hash_table_add(f->packs, g_memdup2(&id, sizeof(id)));
}

static void add_problem(struct pack_findings *f, const struct pack_problem *p)
{
	if (p->fault != PACK_DAMAGED)
		pack_findings_add_pack(f, p->id);
}

void pack_findings_add_verified(struct pack_findings *f, const struct verified_pack *pack)
{
	add_problem(f, &pack->name);
	for (guint i = 0; pack->name.fault == PACK_DAMAGED && i < pack->unreadable->len; i++) {
		guid body = g_array_index(pack->unreadable, struct pack_sample, i).body;

		g_hash_table_add(f->bodies, g_memdup2(&body, sizeof(body)));
	}
}

/* ---- packs that a listing lacks ---- */

struct unlisted_packs {
	const char *store;
	char prefix[PACK_OBJECT_NAME_BYTES];
	GHashTable *ids;
};

static int expect_pack(void *data, const Tm__PackName *name, const Tm__PackRow *row)
{
	struct unlisted_packs *u = data;

	if (row->state == TM__PACK_STATE__PACK_LIVE && strcmp(name->store, u->store) == 0)
		g_hash_table_add(u->ids, g_memdup2(name->id.data, name->id.len));
	return OK;
}

static int remove_listed(void *data, const char *name, uint64_t bytes)
{
	struct unlisted_packs *u = data;
	pack_id id;

	(void)bytes;
	if (pack_object_parse(name, u->prefix, &id))
		g_hash_table_remove(u->ids, &id);
	return OK;
}

/* Reads the rows first, because a pack that is written meanwhile may not be listed. */
static void add_unlisted(struct pack_findings *f, const struct pack_verification *v,
			 struct object_store *store)
{
	struct unlisted_packs u = { .store = object_store_name(store), .ids = pack_id_set_new() };
	struct object_call call = { .cancel = v->cancel };
	struct store_snapshot *s = NULL;
	GHashTableIter ids;
	struct arena a;
	gpointer id;
	int rc = store_snapshot_open(v->store, &s);

	arena_init(&a);
	if (rc == OK)
		rc = store_packs(s, v->partition, NULL, &a, expect_pack, &u);
	store_snapshot_close(&s);
	arena_free(&a);
	pack_object_prefix(u.prefix, v->cluster, v->partition);
	if (rc == OK)
		rc = object_list(store, u.prefix, &call, remove_listed, &u);
	g_hash_table_iter_init(&ids, u.ids);
	while (rc == OK && g_hash_table_iter_next(&ids, &id, NULL))
		g_hash_table_add(f->packs, g_memdup2(id, sizeof(pack_id)));
	g_hash_table_destroy(u.ids);
}

void pack_findings_add_status(struct pack_findings *f, const struct pack_verification *v,
			      const struct pack_status *status)
{
	struct object_store *stores[OBJECT_STORES_MAX];
	size_t count = object_stores_list(v->objects, stores);

	for (unsigned i = 0; i < status->problem_count; i++)
		add_problem(f, &status->problems[i]);
	for (size_t i = 0; status->problem_count == PACK_PROBLEMS_MAX && i < count; i++)
		add_unlisted(f, v, stores[i]);
}

/* ---- their messages ---- */

struct naming {
	const struct pack_findings *findings;
	const struct pack_verification *v;
	affected_fn *fn;
	struct store_snapshot *snapshot;
	struct arena scratch;
	struct uidset lost, unproven; /* of the present mailbox */
};

static int judge_message(void *data, msg_uid uid, const struct message_info *m)
{
	struct naming *n = data;
	Tm__ColdRow *location = NULL;
	Tm__PackRow *pack = NULL;

	if (atomic_load(n->v->cancel))
		return ERR_CLOSED;
	arena_reset(&n->scratch);
	int rc = store_cold(n->snapshot, n->v->partition, m->guid, &n->scratch, &location);

	if (rc == OK)
		rc = store_pack(n->snapshot, n->v->partition, location->pack, &n->scratch, &pack);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? OK : rc;
	bool is_lost = pack_has_lost(pack, m->guid);

	if (!is_lost && !g_hash_table_contains(n->findings->bodies, &m->guid) &&
	    !g_hash_table_contains(n->findings->packs, location->pack->id.data))
		return OK;
	rc = store_is_all_local(n->snapshot, n->v->partition, m->guid, location);
	if (rc == 0)
		uidset_add(is_lost ? &n->lost : &n->unproven, uid.v);
	return MIN(rc, OK);
}

static int name_mailbox(struct naming *n, const char *account, const Tm__MailboxRow *row)
{
	struct affected_mailbox m = { account, row->name, row->uidvalidity, true, &n->lost };

	uidset_clear(&n->lost);
	uidset_clear(&n->unproven);
	int rc = store_messages_from(n->snapshot, n->v->partition, (mailbox_id){ row->id },
				     (msg_uid){ 1 }, judge_message, n);

	if (n->lost.count > 0)
		n->fn(n->v->data, &m);
	m.is_lost = false;
	m.uids = &n->unproven;
	if (n->unproven.count > 0)
		n->fn(n->v->data, &m);
	return rc;
}

static int name_account(void *data, const Tm__AccountRow *row)
{
	struct naming *n = data;
	struct stored_account account;
	struct arena a;

	arena_init(&a);
	int rc = store_account(n->snapshot, n->v->partition, span_str(row->name), &a, &account);

	for (size_t i = 0; rc == OK && i < account.mailbox_count; i++)
		rc = name_mailbox(n, account_current_name(row), account.mailboxes[i].row);
	arena_free(&a);
	return rc == ERR_NOT_FOUND ? OK : rc;
}

int pack_findings_name(const struct pack_findings *f, const struct pack_verification *v,
		       affected_fn *fn)
{
	struct naming n = { .findings = f, .v = v, .fn = fn };
	struct arena a;
	int rc = store_snapshot_open(v->store, &n.snapshot);

	arena_init(&a);
	arena_init(&n.scratch);
	if (rc == OK)
		rc = store_accounts(n.snapshot, v->partition, &a, name_account, &n);
	store_snapshot_close(&n.snapshot);
	arena_wipe(&n.scratch); /* it holds keys */
	arena_free(&a);
	uidset_free(&n.lost);
	uidset_free(&n.unproven);
	return rc;
}
