/* scrub_survey.c: names what damage has made unreadable on this node, when a repair has failed. It
 * reads the accounts, mailboxes and messages as a client's request would. */
#include "storage/base/account_row.h"
#include "storage/base/err.h"
#include "storage/base/hex.h"
#include "storage/base/logfmt.h"
#include "storage/kv/kv_bulk.h"
#include "storage/scrub/scrub_private.h"

enum { LOGGED_MAX = 20 };

struct survey {
	struct scrubber *scrubber;
	struct kv_pacer pacer;
	bool reads_bodies;  /* state/ is damaged, and we do not know in which bodies */
	GHashTable *bodies; /* GBytes: the ids of the bodies with a damaged chunk in bulk/ */
	json_t *affected;
	uint64_t count;

	/* Where the survey is. The rows are NULL above their level. */
	partition_id partition;
	struct store_snapshot *snapshot;
	const Tm__AccountRow *account;
	const Tm__MailboxRow *mailbox;
	struct buf chunk;
};

/* Adds a message, or else the mailbox, the account or the partition that the survey is in. */
static void add_affected(struct survey *v, msg_uid uid, const struct message_info *info)
{
	if (v->count < LOGGED_MAX)
		log_error("stored mail is unreadable", LOG_PARTITION(v->partition),
			  v->account == NULL ? LOG_END
					     : LOG_STR("account", account_current_name(v->account)),
			  v->mailbox == NULL ? LOG_END : LOG_STR("mailbox", v->mailbox->name),
			  uid.v == 0 ? LOG_END : LOG_U64("uid", uid.v),
			  LOG_STR("hint", "run `tidemark scrub` to find a backup that has it"));
	if (v->count++ >= SCRUB_AFFECTED_MAX)
		return;
	json_t *one = json_pack("{s:i,s:s*,s:s*}", "partition", (int)v->partition.v, "account",
				v->account == NULL ? NULL : account_current_name(v->account),
				"mailbox", v->mailbox == NULL ? NULL : v->mailbox->name);

	if (v->mailbox != NULL)
		(void)json_object_set_new(one, "uidvalidity",
					  json_integer(v->mailbox->uidvalidity));
	if (uid.v != 0)
		(void)json_object_set_new(one, "uid", json_integer(uid.v));
	if (info != NULL) {
		char id[2 * sizeof(info->guid.b) + 2] = "M"; /* its EMAILID */

		hex_write(id + 1, info->guid.b, sizeof(info->guid.b));
		(void)json_object_set_new(one, "id", json_string(id));
		(void)json_object_set_new(one, "size", json_integer((json_int_t)info->size));
		(void)json_object_set_new(one, "saved", json_integer(info->savedate));
	}
	(void)json_array_append_new(v->affected, one);
}

static bool is_read_error(int rc)
{
	return rc == ERR_CORRUPT || rc == ERR_IO;
}

/* It bypasses the store, which would fetch a damaged chunk from another replica. */
static int read_chunks(struct survey *v, guid body, bool shape, uint32_t count)
{
	const struct db *db = v->scrubber->o.db;
	struct key k;
	int rc = OK;

	for (uint32_t n = 0; rc == OK && n < MAX(count, 1); n++) {
		rc = kv_get(db->state_kv, NULL, KV_BODY,
			    key_body(&k, store_pgen(db->store, v->partition), body, shape, n),
			    &v->chunk);
		if (rc == OK && !v->pacer.step(v->pacer.data, v->chunk.bytes))
			rc = ERR_CLOSED;
	}
	return rc;
}

static int survey_message(void *data, const struct flags_row *row)
{
	struct survey *v = data;
	struct message_info info;
	msg_uid uid = { row->uid };
	int rc = store_message(v->scrubber->o.db->store, v->partition,
			       (mailbox_id){ v->mailbox->id }, uid, &info);

	if (is_read_error(rc))
		add_affected(v, uid, NULL);
	if (rc < 0)
		return OK;
	GBytes *body = g_bytes_new_static(&info.guid, sizeof(info.guid));

	rc = g_hash_table_contains(v->bodies, body) ? ERR_CORRUPT : OK;
	g_bytes_unref(body);
	if (rc == OK && v->reads_bodies)
		rc = read_chunks(v, info.guid, false, info.chunks);
	if (rc == OK && v->reads_bodies)
		rc = read_chunks(v, info.guid, true, info.shape_chunks);
	if (is_read_error(rc))
		add_affected(v, uid, &info);
	return rc == ERR_CLOSED || !v->pacer.step(v->pacer.data, sizeof(info)) ? ERR_CLOSED : OK;
}

static int survey_account(void *data, const Tm__AccountRow *row)
{
	struct survey *v = data;
	struct stored_account account;
	struct arena a;

	arena_init(&a);
	v->account = row;
	int rc = store_account(v->snapshot, v->partition, span_str(row->name), &a, &account);
	size_t count = rc == OK ? account.mailbox_count : 0;

	if (is_read_error(rc))
		add_affected(v, (msg_uid){ 0 }, NULL);
	for (size_t i = 0; rc != ERR_CLOSED && i < count; i++) {
		v->mailbox = account.mailboxes[i].row;
		rc = store_flags(v->snapshot, v->partition, (mailbox_id){ v->mailbox->id },
				 survey_message, v);
		if (is_read_error(rc))
			add_affected(v, (msg_uid){ 0 }, NULL);
	}
	v->account = NULL;
	v->mailbox = NULL;
	arena_free(&a);
	return rc == ERR_CLOSED ? rc : OK;
}

static int survey_partition(struct survey *v)
{
	struct arena a;
	int rc = store_snapshot_open(v->scrubber->o.db->store, &v->snapshot);

	arena_init(&a);
	if (rc == OK)
		rc = store_accounts(v->snapshot, v->partition, &a, survey_account, v);
	if (is_read_error(rc))
		add_affected(v, (msg_uid){ 0 }, NULL);
	store_snapshot_close(&v->snapshot);
	arena_free(&a);
	return rc == ERR_CLOSED ? rc : OK;
}

int scrub_survey(struct scrubber *s)
{
	GArray *chunks = scrub_damage_in(s, SCRUB_BULK);
	struct survey v = {
		.scrubber = s,
		.pacer = scrub_pacer(s),
		.reads_bodies = scrub_damage_count(s, SCRUB_STATE) > 0,
		.bodies = g_hash_table_new_full(g_bytes_hash, g_bytes_equal,
						(GDestroyNotify)g_bytes_unref, NULL),
		.affected = json_array(),
	};
	unsigned partitions = v.reads_bodies || chunks->len > 0 ? s->o.db->identity.partitions : 0;
	int rc = OK;

	if (v.reads_bodies)
		kv_bulk_drop_cache(s->o.db->state_kv);
	for (guint i = 0; i < chunks->len; i++) {
		const struct damage *d = &g_array_index(chunks, struct damage, i);
		struct key_parts parts;

		if (key_get(span_of(d->key, d->key_bytes), &parts))
			g_hash_table_add(v.bodies, g_bytes_new(&parts.guid, sizeof(parts.guid)));
	}
	for (; rc == OK && v.partition.v < partitions; v.partition.v++)
		rc = survey_partition(&v);
	if (rc == OK) {
		pthread_mutex_lock(&s->lock);
		json_decref(s->affected);
		s->affected = json_incref(v.affected);
		s->affected_count = v.count;
		pthread_mutex_unlock(&s->lock);
	}
	json_decref(v.affected);
	buf_free(&v.chunk);
	g_hash_table_destroy(v.bodies);
	g_array_unref(chunks);
	return rc;
}
