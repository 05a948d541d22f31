#include "storage/scrub/body_survey.h"

#include "storage/base/account_row.h"
#include "storage/base/err.h"
#include "storage/base/hex.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/state/body_inventory.h"

struct survey {
	const struct body_survey *o;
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
	if (v->count++ >= v->o->listed_max)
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

/* Records a read error at the current level. Returns the errors that end the survey. */
static int settle_result(struct survey *v, int rc, msg_uid uid, const struct message_info *info)
{
	if (is_read_error(rc))
		add_affected(v, uid, info);
	return is_read_error(rc) || rc == ERR_NOT_FOUND ? OK : rc;
}

/* It bypasses the store, which would fetch a damaged chunk from another replica. */
static int check_chunks(struct survey *v, enum survey_depth depth, guid body, bool shape,
			uint32_t count)
{
	const struct body_survey *o = v->o;
	const struct body_rows rows = { o->state, NULL, store_pgen(o->store, v->partition) };
	struct key k;
	int rc = OK;

	for (uint32_t n = 0; rc == OK && n < count; n++) {
		struct span key = key_body(&k, rows.p, body, shape, n);

		buf_reset(&v->chunk);
		rc = depth == SURVEY_READ ? kv_get(o->state, NULL, KV_BODY, key, &v->chunk)
					  : kv_bulk_is_present(o->state, NULL, key);
		/* The body may be packed, or its last message may just have been expunged. */
		if (rc == ERR_NOT_FOUND || is_read_error(rc))
			return body_inventory_needs(&rows, key) == 0 ? OK : ERR_CORRUPT;
		if (rc == OK && !o->pacer.step(o->pacer.data, v->chunk.bytes))
			rc = ERR_CLOSED;
	}
	return rc;
}

static int survey_message(void *data, const struct flags_row *row)
{
	struct survey *v = data;
	const struct body_survey *o = v->o;
	struct message_info info;
	msg_uid uid = { row->uid };
	int rc = store_message(o->store, v->partition, (mailbox_id){ v->mailbox->id }, uid, &info);

	if (rc < 0)
		return settle_result(v, rc, uid, NULL);
	enum survey_depth depth = o->depth == NULL ? SURVEY_READ : o->depth(o->data, info.guid);
	struct named_body body = body_of_message(&info);

	if (depth == SURVEY_LOST)
		rc = ERR_CORRUPT;
	else if (depth != SURVEY_SKIP)
		rc = check_chunks(v, depth, body.guid, false, body.chunks);
	if (depth != SURVEY_SKIP && rc == OK)
		rc = check_chunks(v, depth, body.guid, true, body.shape_chunks);
	rc = settle_result(v, rc, uid, &info);
	return rc == OK && !o->pacer.step(o->pacer.data, sizeof(info)) ? ERR_CLOSED : rc;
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

	rc = settle_result(v, rc, (msg_uid){ 0 }, NULL);
	for (size_t i = 0; rc == OK && i < count; i++) {
		v->mailbox = account.mailboxes[i].row;
		rc = store_flags(v->snapshot, v->partition, (mailbox_id){ v->mailbox->id },
				 survey_message, v);
		rc = settle_result(v, rc, (msg_uid){ 0 }, NULL);
	}
	v->account = NULL;
	v->mailbox = NULL;
	arena_free(&a);
	return rc;
}

static int survey_partition(struct survey *v)
{
	struct arena a;
	int rc = store_snapshot_open(v->o->store, &v->snapshot);

	arena_init(&a);
	if (rc == OK)
		rc = store_accounts(v->snapshot, v->partition, &a, survey_account, v);
	store_snapshot_close(&v->snapshot);
	arena_free(&a);
	return settle_result(v, rc, (msg_uid){ 0 }, NULL);
}

int body_survey_run(const struct body_survey *o, json_t **ret, uint64_t *ret_count)
{
	struct survey v = { .o = o, .affected = json_array() };
	int rc = OK;

	for (; rc == OK && v.partition.v < store_partitions(o->store); v.partition.v++)
		rc = survey_partition(&v);
	buf_free(&v.chunk);
	if (rc < 0) {
		json_decref(v.affected);
		return rc;
	}
	*ret = v.affected;
	*ret_count = v.count;
	return OK;
}
