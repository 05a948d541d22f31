/* store_mailbox.c: what can change of one mailbox, and what waits to go in the background. */
#include "storage/base/err.h"
#include "storage/state/store_private.h"

#include <assert.h>

struct keywords_walk {
	int (*fn)(void *data, uint16_t slot, struct span name);
	void *data;
};

static int keyword_row(void *data, struct span key, struct span value)
{
	struct keywords_walk *w = data;
	struct key_parts parts;

	if (!key_get(key, &parts))
		return ERR_CORRUPT;
	return w->fn(w->data, parts.slot, value);
}

int store_keywords(struct store_snapshot *s, partition_id p, mailbox_id m,
		   int (*fn)(void *data, uint16_t slot, struct span name), void *data)
{
	struct keywords_walk w = { fn, data };
	struct key_parts parts = { .p = store_pgen(s->store, p),
				   .table = TABLE_KEYWORD,
				   .mailbox = m };

	return store_walk(s, &parts, 1, keyword_row, &w);
}

struct mailboxes_walk {
	struct arena *a;
	int (*fn)(void *data, account_id account, const Tm__MailboxRow *row);
	void *data;
};

static int mailbox_row(void *data, struct span key, struct span value)
{
	const struct mailboxes_walk *w = data;
	struct key_parts parts;

	arena_reset(w->a);
	const Tm__MailboxRow *row = row_mailbox(value, w->a);

	return row == NULL || !key_get(key, &parts) ? ERR_CORRUPT
						    : w->fn(w->data, parts.account, row);
}

int store_mailboxes(struct store_snapshot *s, partition_id p, struct arena *a,
		    int (*fn)(void *data, account_id account, const Tm__MailboxRow *row),
		    void *data)
{
	struct mailboxes_walk w = { a, fn, data };
	struct key_parts parts = { .p = store_pgen(s->store, p), .table = TABLE_MAILBOX };

	return store_walk(s, &parts, 0, mailbox_row, &w);
}

int store_numbers(struct store_snapshot *s, partition_id p, account_id account, mailbox_id m,
		  uint32_t *uidvalidity, uint32_t *uidnext)
{
	struct pgen g = store_pgen(s->store, p);
	struct key k;
	struct arena a;

	arena_init(&a);
	int rc = store_lookup(s, TABLE_MAILBOX, key_mailbox(&k, g, account, m));
	if (rc == OK) {
		const Tm__MailboxRow *row = row_mailbox(buf_span(&s->value), &a);

		if (row != NULL)
			*uidvalidity = row->uidvalidity;
		rc = row == NULL ? ERR_CORRUPT
				 : store_lookup(s, TABLE_COUNTERS, key_counters(&k, g, account, m));
	}
	if (rc == OK) {
		const Tm__CountersRow *row = row_counters(buf_span(&s->value), &a);

		if (row != NULL)
			*uidnext = row->uidnext;
		rc = row == NULL ? ERR_CORRUPT : OK;
	}
	arena_free(&a);
	return rc;
}

struct messages_walk {
	int (*fn)(void *data, msg_uid uid, const struct message_info *info);
	void *data;
};

static int message_row(void *data, struct span key, struct span value)
{
	const struct messages_walk *w = data;
	msg_uid uid = { be32_get((const uint8_t *)key.at + key.bytes - 4) };
	struct message_info info;
	int rc = message_info_decode(value, &info);

	return rc < 0 ? rc : w->fn(w->data, uid, &info);
}

int store_messages_from(struct store_snapshot *s, partition_id p, mailbox_id m, msg_uid from,
			int (*fn)(void *data, msg_uid uid, const struct message_info *info),
			void *data)
{
	struct messages_walk w = { fn, data };
	struct key_parts parts = { .p = store_pgen(s->store, p),
				   .table = TABLE_MESSAGE,
				   .mailbox = m };
	struct store_range r;

	store_walk_init(&r, s, &parts, 1);
	r.range.lo = key_message(&r.lo, parts.p, m, from);
	return store_walk_run(&r, TABLE_MESSAGE, message_row, &w);
}

int store_message_at(struct store_snapshot *s, partition_id p, mailbox_id m, msg_uid uid,
		     struct message_info *ret)
{
	struct key k;
	int rc = store_lookup(s, TABLE_MESSAGE, key_message(&k, store_pgen(s->store, p), m, uid));

	return rc < 0 ? rc : message_info_decode(buf_span(&s->value), ret);
}

struct flags_walk {
	int (*fn)(void *data, const struct flags_row *row);
	void *data;
	struct flags_row row;
};

static int flags_row(void *data, struct span key, struct span value)
{
	struct flags_walk *w = data;

	w->row.uid = be32_get((const uint8_t *)key.at + key.bytes - 4);
	if (flags_row_get(value, &w->row) < 0)
		return ERR_CORRUPT;
	return w->fn(w->data, &w->row);
}

int store_flags(struct store_snapshot *s, partition_id p, mailbox_id m,
		int (*fn)(void *data, const struct flags_row *row), void *data)
{
	struct flags_walk w = { .fn = fn, .data = data };
	struct key_parts parts = { .p = store_pgen(s->store, p),
				   .table = TABLE_FLAGS,
				   .mailbox = m };

	return store_walk(s, &parts, 1, flags_row, &w);
}

int store_some_flags(struct store_snapshot *s, partition_id p, mailbox_id m, struct uid_range range,
		     int (*fn)(void *data, const struct flags_row *row), void *data)
{
	struct flags_walk w = { .fn = fn, .data = data };
	struct pgen pgen = store_pgen(s->store, p);
	struct key lo, hi;
	struct kv_range keys = { key_flags(&lo, pgen, m, (msg_uid){ range.lo }),
				 key_after(&hi, key_flags(&hi, pgen, m, (msg_uid){ range.hi })) };

	return kv_iterate(s->store->state, s->kv, table_family(TABLE_FLAGS), keys, flags_row, &w);
}

struct notes_walk {
	int (*fn)(void *data, const struct key_parts *key, const Tm__NoteRow *row);
	void *data;
	struct arena a; /* of one row */
};

static int note_row(void *data, struct span key, struct span value)
{
	struct notes_walk *w = data;
	struct key_parts parts;
	const Tm__NoteRow *row = row_note(value, &w->a);
	int rc = row == NULL || !key_get(key, &parts) ? ERR_CORRUPT : w->fn(w->data, &parts, row);

	arena_reset(&w->a);
	return rc;
}

int store_notes(struct store_snapshot *s, partition_id p, mailbox_id m,
		int (*fn)(void *data, const struct key_parts *key, const Tm__NoteRow *row),
		void *data)
{
	struct notes_walk w = { .fn = fn, .data = data };
	struct key_parts parts = { .p = store_pgen(s->store, p),
				   .table = TABLE_NOTE,
				   .mailbox = m };

	arena_init(&w.a);
	int rc = store_walk(s, &parts, 1, note_row, &w);
	arena_free(&w.a);
	return rc;
}

struct own_walk {
	struct arena *arena;
	int (*fn)(void *data, uint32_t page, const Tm__OwnRow *row);
	void *data;
};

static int own_row(void *data, struct span key, struct span value)
{
	struct own_walk *w = data;
	struct key_parts parts;
	const Tm__OwnRow *row = row_own(value, w->arena);

	if (row == NULL || !key_get(key, &parts))
		return ERR_CORRUPT;
	return w->fn(w->data, parts.chunk, row);
}

int store_own(struct store_snapshot *s, partition_id p, mailbox_id m, uint64_t reader,
	      struct arena *a, int (*fn)(void *data, uint32_t page, const Tm__OwnRow *row),
	      void *data)
{
	struct own_walk w = { a, fn, data };
	struct key_parts parts = {
		.p = store_pgen(s->store, p), .table = TABLE_OWN, .mailbox = m, .reader = reader
	};

	return store_walk(s, &parts, 2, own_row, &w);
}

struct vanished_walk {
	int (*fn)(void *data, modseq q, struct span uids);
	void *data;
};

static int vanished_row(void *data, struct span key, struct span value)
{
	struct vanished_walk *w = data;
	struct key_parts parts;

	if (!key_get(key, &parts))
		return ERR_CORRUPT;
	return w->fn(w->data, parts.modseq, value);
}

int store_vanished(struct store_snapshot *s, partition_id p, mailbox_id m, modseq since,
		   int (*fn)(void *data, modseq q, struct span uids), void *data)
{
	struct vanished_walk v = { fn, data };
	struct key_parts parts = { .p = store_pgen(s->store, p),
				   .table = TABLE_VANISHED,
				   .mailbox = m };
	struct store_range w;

	if (since.v == UINT64_MAX)
		return OK;
	store_walk_init(&w, s, &parts, 1);
	w.range.lo = key_vanished(&w.lo, parts.p, m, (modseq){ since.v + 1 });
	return store_walk_run(&w, TABLE_VANISHED, vanished_row, &v);
}

/* ---- what goes in the background ---- */

struct candidates_walk {
	int (*fn)(void *data, guid g, const struct candidate_row *row);
	void *data;
};

static int candidate_row(void *data, struct span key, struct span value)
{
	struct candidates_walk *w = data;
	struct candidate_row row;
	struct key_parts parts;

	if (!key_get(key, &parts) || candidate_row_get(value, &row) < 0)
		return ERR_CORRUPT;
	return w->fn(w->data, parts.guid, &row);
}

int store_candidates(struct store_snapshot *s, partition_id p, const guid *after,
		     int (*fn)(void *data, guid g, const struct candidate_row *row), void *data)
{
	struct candidates_walk w = { fn, data };
	struct key_parts parts = { .p = store_pgen(s->store, p), .table = TABLE_CANDIDATE };
	struct store_range r;

	store_walk_init(&r, s, &parts, 0);
	if (after != NULL)
		r.range.lo = key_after(&r.lo, key_candidate(&r.lo, parts.p, *after));
	return store_walk_run(&r, TABLE_CANDIDATE, candidate_row, &w);
}

struct purges_walk {
	int (*fn)(void *data, account_id a, mailbox_id m);
	void *data;
};

static int purge_row(void *data, struct span key, struct span value)
{
	struct purges_walk *w = data;
	struct key_parts parts;

	(void)value;
	if (!key_get(key, &parts))
		return ERR_CORRUPT;
	return w->fn(w->data, parts.account, parts.mailbox);
}

int store_purges(struct store_snapshot *s, partition_id p,
		 int (*fn)(void *data, account_id a, mailbox_id m), void *data)
{
	struct purges_walk w = { fn, data };
	struct key_parts parts = { .p = store_pgen(s->store, p), .table = TABLE_PURGE };

	return store_walk(s, &parts, 0, purge_row, &w);
}

static int first_row(void *data, struct span key, struct span value)
{
	(void)key;
	(void)value;
	*(int *)data = 1;
	return 1;
}

int store_has_mail(struct store_snapshot *s, partition_id p, guid body)
{
	struct key_parts parts = { .p = store_pgen(s->store, p),
				   .table = TABLE_BODYREF,
				   .guid = body };
	int found = 0, rc = store_walk(s, &parts, 1, first_row, &found);

	return rc < 0 ? rc : found;
}

static int take_reference(void *data, struct span key, struct span value)
{
	(void)value;
	return key_get(key, data) ? 1 : ERR_CORRUPT;
}

int store_message_of_body(struct store_snapshot *s, partition_id p, guid body,
			  struct message_info *ret)
{
	struct key_parts parts = { .p = store_pgen(s->store, p),
				   .table = TABLE_BODYREF,
				   .guid = body };
	struct key_parts found = { .uid = { 0 } };
	struct key k;
	int rc = store_walk(s, &parts, 1, take_reference, &found);

	if (rc < 0 || found.uid.v == 0)
		return rc < 0 ? rc : ERR_NOT_FOUND;
	rc = store_lookup(s, TABLE_MESSAGE, key_message(&k, parts.p, found.mailbox, found.uid));
	return rc < 0 ? rc : message_info_decode(buf_span(&s->value), ret);
}

struct nth_walk {
	size_t left;
	msg_uid uid;
};

static int nth_row(void *data, struct span key, struct span value)
{
	struct nth_walk *w = data;

	(void)value;
	w->uid.v = be32_get((const uint8_t *)key.at + key.bytes - 4);
	return --w->left == 0;
}

int store_nth_uid(struct store_snapshot *s, partition_id p, mailbox_id m, size_t n, msg_uid *ret)
{
	struct nth_walk w = { .left = n };
	struct key_parts parts = { .p = store_pgen(s->store, p),
				   .table = TABLE_MESSAGE,
				   .mailbox = m };

	assert(n > 0);
	int rc = store_walk(s, &parts, 1, nth_row, &w);
	if (rc == OK && w.left > 0)
		rc = ERR_NOT_FOUND;
	if (rc == OK)
		*ret = w.uid;
	return rc;
}
