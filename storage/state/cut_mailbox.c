/* cut_mailbox.c: mailboxes and accounts are made, renamed and deleted; what a deleted mailbox
 * leaves behind goes later, a part at a time (MailboxPurged). */
#include "storage/base/err.h"
#include "storage/base/mistakes.h"
#include "storage/state/cut_private.h"

static struct kv_range mailbox_range(struct cut *c, enum table t, mailbox_id m)
{
	return cut_range(c, &(struct key_parts){ .p = c->p, .table = t, .mailbox = m }, 1);
}

static struct kv_range account_range(struct cut *c, enum table t, account_id a)
{
	return cut_range(c, &(struct key_parts){ .p = c->p, .table = t, .account = a }, 1);
}

static int put_tombstone(struct cut *c, uint64_t account, const char *name,
			 const Tm__TombstoneRow *row)
{
	struct span n = span_str(name);

	if (row == NULL || n.bytes > MAILBOX_NAME_MAX_BYTES)
		return ERR_CORRUPT;
	overlay_put(c->rows, TABLE_TOMBSTONE,
		    key_tombstone(&c->key, c->p, (account_id){ account }, n),
		    cut_pack(c, &row->base));
	return OK;
}

/* A mailbox's row; a name that is in use needs no tombstone. */
static int put_mailbox(struct cut *c, uint64_t account, const Tm__MailboxRow *row)
{
	if (row == NULL || strlen(row->name) > MAILBOX_NAME_MAX_BYTES)
		return ERR_CORRUPT;
	overlay_put(c->rows, TABLE_MAILBOX,
		    key_mailbox(&c->key, c->p, (account_id){ account }, (mailbox_id){ row->id }),
		    cut_pack(c, &row->base));
	overlay_delete(c->rows, TABLE_TOMBSTONE,
		       key_tombstone(&c->key, c->p, (account_id){ account }, span_str(row->name)));
	return OK;
}

static void put_rights(struct cut *c, uint64_t account, uint64_t mailbox, const Tm__RightsRow *row)
{
	struct span key =
		key_rights(&c->key, c->p, (account_id){ account }, (mailbox_id){ mailbox });

	cut_put_or_delete(c, TABLE_RIGHTS, key, (const ProtobufCMessage *)row);
}

int cut_mailbox_created(struct cut *c, const Tm__MailboxCreated *r)
{
	int rc = put_mailbox(c, r->account, r->row);

	if (rc == OK)
		rc = cut_put_counters(c, r->account, r->row->id, r->counters);
	if (rc == OK && r->rights != NULL)
		put_rights(c, r->account, r->row->id, r->rights);
	if (rc == OK) {
		cut_put_usage(c, r->account, r->usage);
		cut_take_partition(c, r->partition);
	}
	return rc;
}

int cut_rights_changed(struct cut *c, const Tm__RightsChanged *r)
{
	if (!mistake_active("rights-not-stored"))
		put_rights(c, r->account, r->mailbox, r->row);
	cut_put_usage(c, r->account, r->usage);
	return cut_put_counters(c, r->account, r->mailbox, r->counters);
}

int cut_share_noted(struct cut *c, const Tm__ShareNoted *r)
{
	struct span owner = span_str(r->owner);

	if (owner.bytes > ACCOUNT_NAME_MAX_BYTES)
		return ERR_CORRUPT;
	struct span key = key_share(&c->key, c->p, (account_id){ r->account }, owner);
	cut_put_or_delete(c, TABLE_SHARE, key, (const ProtobufCMessage *)r->row);
	cut_put_usage(c, r->account, r->usage);
	return OK;
}

/* `row` may be NULL. */
static void queue_purge(struct cut *c, account_id a, mailbox_id m, const Tm__PurgeRow *row)
{
	overlay_put(c->rows, TABLE_PURGE, key_purge(&c->key, c->p, a, m),
		    row == NULL ? span_of("", 0) : cut_pack(c, &row->base));
	cut_tell(c, (struct cut_news){ a, m, .is_replaced = true });
}

int cut_mailbox_deleted(struct cut *c, const Tm__MailboxDeleted *r)
{
	account_id a = { r->account };
	mailbox_id m = { r->mailbox };
	int rc = put_tombstone(c, r->account, r->name, r->tombstone);

	if (rc < 0)
		return rc;
	overlay_delete(c->rows, TABLE_MAILBOX, key_mailbox(&c->key, c->p, a, m));
	overlay_delete(c->rows, TABLE_COUNTERS, key_counters(&c->key, c->p, a, m));
	put_rights(c, r->account, r->mailbox, NULL);
	queue_purge(c, a, m, r->purge);
	cut_put_usage(c, r->account, r->usage);
	Tm__HistoryEvent *e =
		cut_remember(c, r->account, r->mailbox, TM__HISTORY_KIND__FOLDER_DELETED);
	if (e != NULL)
		e->name = r->name;
	return cut_departures_mailbox(c, r);
}

static void remember_renamed(struct cut *c, uint64_t account, const Tm__RenamedMailbox *r)
{
	Tm__HistoryEvent *e =
		strcmp(r->old_name, r->row->name) == 0
			? NULL
			: cut_remember(c, account, r->row->id, TM__HISTORY_KIND__FOLDER_RENAMED);

	if (e == NULL)
		return;
	e->name = r->old_name;
	e->new_name = r->row->name;
}

int cut_mailbox_renamed(struct cut *c, const Tm__MailboxRenamed *r)
{
	int rc = OK;

	/* All old names first: a new name may be the old one of another. */
	for (size_t i = 0; rc == OK && i < r->n_mailboxes; i++)
		if (r->mailboxes[i]->tombstone != NULL)
			rc = put_tombstone(c, r->account, r->mailboxes[i]->old_name,
					   r->mailboxes[i]->tombstone);
	for (size_t i = 0; rc == OK && i < r->n_mailboxes; i++) {
		rc = put_mailbox(c, r->account, r->mailboxes[i]->row);
		if (rc == OK) { /* it may have another UIDVALIDITY */
			cut_tell(c, (struct cut_news){ { r->account },
						       { r->mailboxes[i]->row->id },
						       .is_replaced = true });
			remember_renamed(c, r->account, r->mailboxes[i]);
		}
	}
	cut_put_usage(c, r->account, r->usage);
	cut_take_partition(c, r->partition);
	return rc;
}

struct old_names {
	struct found_keys keys;
	uint32_t up_to;
};

static int keep_old_name(void *data, struct span key, struct span value)
{
	struct old_names *o = data;
	const Tm__TombstoneRow *row = row_tombstone(value, &o->keys.c->arena);

	if (row == NULL)
		return ERR_CORRUPT;
	return row->uidvalidity <= o->up_to ? cut_keep_key(&o->keys, key, value) : OK;
}

int cut_names_forgotten(struct cut *c, const Tm__NamesForgotten *r)
{
	account_id a = { r->account };
	struct old_names old = { { c, NULL }, r->up_to };
	Tm__TombstoneRow all = TM__TOMBSTONE_ROW__INIT;
	int rc = overlay_iterate(c->rows, TABLE_TOMBSTONE, account_range(c, TABLE_TOMBSTONE, a),
				 keep_old_name, &old);

	for (const struct found_key *k = old.keys.first; rc == OK && k != NULL; k = k->next)
		overlay_delete(c->rows, TABLE_TOMBSTONE, k->key);
	all.uidvalidity = r->up_to;
	return rc < 0 ? rc : put_tombstone(c, r->account, "", &all);
}

int cut_subscribed(struct cut *c, const Tm__Subscribed *r)
{
	struct span name = span_str(r->name);

	if (name.bytes > MAILBOX_NAME_MAX_BYTES)
		return ERR_CORRUPT;
	struct span key = key_subscription(&c->key, c->p, (account_id){ r->account }, name);
	if (r->on || r->declined)
		overlay_put(c->rows, TABLE_SUBSCRIPTION, key,
			    span_str(r->declined ? SUBSCRIPTION_DECLINED : ""));
	else
		overlay_delete(c->rows, TABLE_SUBSCRIPTION, key);
	cut_put_usage(c, r->account, r->usage);
	return r->mailbox == NULL ? OK : put_mailbox(c, r->account, r->mailbox);
}

int cut_metadata_changed(struct cut *c, const Tm__MetadataChanged *r)
{
	int rc = r->mailbox == NULL ? OK : put_mailbox(c, r->account, r->mailbox);

	for (size_t i = 0; rc == OK && i < r->n_entries; i++) {
		const Tm__MetadataEntry *e = r->entries[i];
		struct span name = span_str(e->name);

		if (name.bytes > METADATA_NAME_MAX_BYTES)
			return ERR_CORRUPT;
		struct span key = key_metadata(&c->key, c->p, (account_id){ r->account },
					       (mailbox_id){ e->mailbox }, e->reader, name);
		cut_put_or_delete(c, TABLE_METADATA, key, (const ProtobufCMessage *)e->row);
	}
	cut_put_usage(c, r->account, r->usage);
	return rc;
}

int cut_account_changed(struct cut *c, const Tm__AccountChanged *r)
{
	if (r->row == NULL || strlen(r->row->name) > ACCOUNT_NAME_MAX_BYTES)
		return ERR_CORRUPT;
	overlay_put(c->rows, TABLE_ACCOUNT, key_account(&c->key, c->p, span_str(r->row->name)),
		    cut_pack(c, &r->row->base));
	cut_put_usage(c, r->row->id, r->usage);
	if (r->usage != NULL && r->partition == NULL)
		cut_tell(c, (struct cut_news){ { r->row->id }, .changes_queue = true });
	cut_take_partition(c, r->partition);
	return OK;
}

int cut_quota_changed(struct cut *c, const Tm__QuotaChanged *r)
{
	struct span key = key_quota(&c->key, c->p, (account_id){ r->account });

	cut_put_or_delete(c, TABLE_QUOTA, key, (const ProtobufCMessage *)r->row);
	return OK;
}

int cut_account_deleted(struct cut *c, const Tm__AccountDeleted *r)
{
	static const enum table tables[] = { TABLE_MAILBOX,   TABLE_COUNTERS,  TABLE_SUBSCRIPTION,
					     TABLE_TOMBSTONE, TABLE_THREADREF, TABLE_METADATA,
					     TABLE_RIGHTS,    TABLE_SHARE,     TABLE_HISTORY,
					     TABLE_FLAGGING,  TABLE_DEPARTURE, TABLE_RECEIPT };
	account_id a = { r->account };
	struct found_keys found = { c, NULL };
	int rc = overlay_iterate(c->rows, TABLE_MAILBOX, account_range(c, TABLE_MAILBOX, a),
				 cut_keep_key, &found);

	if (rc < 0 || strlen(r->name) > ACCOUNT_NAME_MAX_BYTES)
		return rc < 0 ? rc : ERR_CORRUPT;
	for (const struct found_key *k = found.first; k != NULL; k = k->next) {
		struct key_parts parts;

		if (!key_get(k->key, &parts))
			return ERR_CORRUPT;
		queue_purge(c, a, parts.mailbox, NULL);
	}
	for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++)
		overlay_delete_range(c->rows, tables[i], account_range(c, tables[i], a));
	cut_history_drop(c, a);
	cut_flagging_drop(c, a);
	overlay_delete_range(c->rows, TABLE_FLAG_LOG, account_range(c, TABLE_FLAG_LOG, a));
	overlay_delete(c->rows, TABLE_USAGE, key_usage(&c->key, c->p, a));
	overlay_delete(c->rows, TABLE_QUOTA, key_quota(&c->key, c->p, a));
	overlay_delete(c->rows, TABLE_ACCOUNT, key_account(&c->key, c->p, span_str(r->name)));
	return cut_audit_drop(c, a.v, "");
}

/* ---- purging ---- */

struct purge {
	struct cut *c;
	struct purged {
		struct purged *next;
		mailbox_id mailbox;
		msg_uid uid;
		struct message_info info;
	} * first;
};

static int purge_row(void *data, struct span key, struct span value)
{
	struct purge *p = data;
	struct key_parts parts;
	struct purged *m = arena_alloc(&p->c->arena, sizeof(*m));

	if (!key_get(key, &parts) || message_info_decode(value, &m->info) < 0)
		return ERR_CORRUPT;
	m->mailbox = parts.mailbox;
	m->uid = parts.uid;
	m->next = p->first;
	p->first = m;
	return OK;
}

/* The rows of its messages below `up_to` (0: all). */
static int purge_messages(struct cut *c, account_id a, mailbox_id m, uint32_t up_to)
{
	static const enum table tables[] = { TABLE_MESSAGE, TABLE_FLAGS, TABLE_NOTE };
	struct purge p = { c, NULL };
	int rc = OK;

	for (size_t i = 0; rc == OK && i < sizeof(tables) / sizeof(tables[0]); i++) {
		struct kv_range range = mailbox_range(c, tables[i], m);

		if (up_to != 0) /* all their keys begin with mailbox and uid */
			range.hi = key_put(&c->key2, &(struct key_parts){ .p = c->p,
									  .table = tables[i],
									  .mailbox = m,
									  .uid = { up_to } });
		if (tables[i] == TABLE_MESSAGE)
			rc = overlay_iterate(c->rows, TABLE_MESSAGE, range, purge_row, &p);
		if (rc == OK)
			overlay_delete_range(c->rows, tables[i], range);
	}
	for (const struct purged *g = p.first; rc == OK && g != NULL; g = g->next) {
		cut_forget_message(c, g->mailbox, g->uid, &g->info, false);
		cut_tell(c, (struct cut_news){ a, m, .expunged = 1 });
	}
	return rc;
}

int cut_mailbox_purged(struct cut *c, const Tm__MailboxPurged *r)
{
	const struct key_parts metadata = { .p = c->p,
					    .table = TABLE_METADATA,
					    .account = { r->account },
					    .mailbox = { r->mailbox } };
	mailbox_id m = { r->mailbox };
	int rc = cut_departures_purged(c, r);

	if (rc == OK)
		rc = purge_messages(c, (account_id){ r->account }, m, r->up_to);
	if (rc < 0 || r->up_to != 0)
		return rc;
	overlay_delete_range(c->rows, TABLE_VANISHED, mailbox_range(c, TABLE_VANISHED, m));
	overlay_delete_range(c->rows, TABLE_KEYWORD, mailbox_range(c, TABLE_KEYWORD, m));
	overlay_delete_range(c->rows, TABLE_OWN, mailbox_range(c, TABLE_OWN, m));
	overlay_delete_range(c->rows, TABLE_METADATA, cut_range(c, &metadata, 2));
	overlay_delete(c->rows, TABLE_PURGE,
		       key_purge(&c->key, c->p, (account_id){ r->account }, m));
	return OK;
}
