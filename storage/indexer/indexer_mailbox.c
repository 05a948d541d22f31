/* indexer_mailbox.c: the mails of one mailbox that are not in the index yet. */
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/indexer/indexer_private.h"
#include "storage/mail/shape.h"
#include "storage/state/store_body.h"
#include "storage/state/store_queue.h"

#include <glib.h>

enum { LOOKED_UP_MAX = 16 }; /* more mails are found by a walk */

struct mail {
	msg_uid uid;
	struct message_info info;
};

/* A mailbox during its turn. */
struct turn {
	struct indexed_mailbox mailbox;
	uint32_t last;  /* the highest UID when the turn began; later mails bring another turn */
	uint32_t known; /* the index has the mails up to this UID */
	GArray *mails;  /* struct mail: those of the next segment */
	uint32_t upto;  /* up to this UID, they are all */
};

/* Not on its way down, and not while the disk is nearly full: others need that room. */
static int may_go_on(const struct indexer *x)
{
	if (atomic_load(&x->stopping))
		return ERR_CLOSED;
	if (x->shard > 0 && atomic_load(&x->group->is_pausing))
		return ERR_BUSY;
	if (text_index_is_importing(x->o.index, x->partition))
		return ERR_BUSY;
	return indexer_has_room(x) ? OK : ERR_NO_SPACE;
}

/* Returns whether more urgent work waits for this thread. */
static bool must_yield(const struct indexer *x)
{
	return atomic_load(&x->erasure) != NULL || indexer_rebuild_is_pending(x) ||
	       (!x->hurries && text_index_is_wanted(x->o.index, x->shard));
}

static int read_body(void *data, uint64_t offset, size_t bytes, struct buf *out)
{
	struct indexer *x = data;
	int rc = may_go_on(x);

	if (rc < 0)
		return rc;
	return store_body(x->bodies, x->partition, x->guid, offset, bytes, out);
}

/* A copy costs next to nothing. */
static int add_mail(struct indexer *x, struct index_writer *w, const struct mail *m)
{
	struct mail_source source = { .read = read_body, .data = x };

	if (index_writer_add_copy(w, m->uid.v, m->info.guid))
		return OK;
	buf_reset(&x->shape);
	arena_reset(&x->arena);
	x->guid = m->info.guid;
	int rc = indexer_cold_admit(x, &m->info);
	if (rc == OK)
		rc = store_shape(x->store, x->partition, &m->info, &x->shape);
	if (rc == OK)
		rc = shape_decode(buf_span(&x->shape), &x->arena, &source.shape);
	if (rc == OK)
		rc = index_writer_add(w, m->uid.v, m->info.guid, &source);
	if (rc != ERR_CORRUPT && rc != ERR_MISSING)
		return rc;
	index_writer_add_unreadable(w, m->uid.v, m->info.guid); /* it may come back */
	return OK;
}

/* Is it gone, and not only its body? */
static bool is_expunged(struct indexer *x, mailbox_id m, msg_uid uid)
{
	struct message_info info;

	return store_message(x->store, x->partition, m, uid, &info) == ERR_NOT_FOUND;
}

static int keep_mail(void *data, msg_uid uid, const struct message_info *info)
{
	GArray *mails = data;
	struct mail m = { uid, *info };

	g_array_append_val(mails, m);
	return mails->len == INDEX_BATCH_MESSAGES;
}

static int read_mails(struct store_snapshot *s, struct turn *t)
{
	const struct indexed_mailbox m = t->mailbox;

	if (t->upto - t->known > LOOKED_UP_MAX)
		return store_messages_from(s, m.partition, m.mailbox, (msg_uid){ t->known + 1 },
					   keep_mail, t->mails);
	for (uint32_t before = t->known; before < t->upto; before++) {
		struct mail mail = { .uid = { before + 1 } };
		int rc = store_message_at(s, m.partition, m.mailbox, mail.uid, &mail.info);

		if (rc == OK)
			g_array_append_val(t->mails, mail);
		else if (rc != ERR_NOT_FOUND)
			return rc;
	}
	return OK;
}

/* Finds the next mails that are not in the index. ERR_NOT_FOUND: nothing is missing. */
static int find_mails(struct indexer *x, struct turn *t)
{
	struct indexed_mailbox *m = &t->mailbox;
	struct store_snapshot *s = NULL;
	uint32_t uidnext = 0;
	int rc = store_snapshot_open(x->store, &s);

	g_array_set_size(t->mails, 0);
	if (rc == OK)
		rc = store_numbers(s, m->partition, m->account, m->mailbox, &m->uidvalidity,
				   &uidnext);
	if (rc == OK) {
		t->known = text_index_known(x->o.index, *m);
		t->upto = uidnext - 1;
		t->last = MIN(t->last, t->upto);
		if (t->known < t->upto)
			rc = read_mails(s, t);
	}
	store_snapshot_close(&s);
	if (t->mails->len == INDEX_BATCH_MESSAGES)
		t->upto = g_array_index(t->mails, struct mail, t->mails->len - 1).uid.v;
	return rc == OK && t->known >= t->upto ? ERR_NOT_FOUND : rc;
}

/* The mails up to the first that cannot be read: OK, or why that is so. */
static int add_mails(struct indexer *x, struct index_writer *w, struct indexed_mailbox m,
		     const GArray *mails, uint32_t *upto)
{
	for (guint i = 0; i < mails->len; i++) {
		const struct mail *mail = &g_array_index(mails, struct mail, i);
		int rc = may_go_on(x);

		if (rc == OK)
			rc = add_mail(x, w, mail);

		indexer_give_way(x);
		if (rc != OK && !(rc == ERR_NOT_FOUND && is_expunged(x, m.mailbox, mail->uid))) {
			*upto = mail->uid.v - 1;
			return rc;
		}
		if (index_writer_bytes(w) >= INDEX_WRITER_MAX_BYTES && i + 1 < mails->len) {
			*upto = mail->uid.v;
			return OK;
		}
	}
	return OK;
}

/* Lowers t->upto if the segment ends earlier. */
static int write_segment(struct indexer *x, struct turn *t)
{
	const struct indexed_mailbox m = t->mailbox;
	struct index_writer *w = index_writer_new(x->o.index, m, m.account);

	/* The writer may have reopened the index. If that lost mails, it would leave a gap. */
	if (text_index_known(x->o.index, m) != t->known) {
		index_writer_free(&w);
		return ERR_IO;
	}
	x->bodies = store_view_open(x->store, "", &x->stopping);
	int rc = add_mails(x, w, m, t->mails, &t->upto);
	int written = may_go_on(x);

	store_view_close(&x->bodies);
	if (indexer_rows_are_replaced(x, m.partition))
		rc = ERR_BUSY;
	else if (written == OK && t->upto > t->known)
		written = index_writer_finish(&w, t->upto);
	index_writer_free(&w);
	if (rc == ERR_NOT_FOUND || written == ERR_NOT_FOUND)
		indexer_sweep_later(x, m.partition, SWEEP_RETRY);
	return rc == OK ? written : rc;
}

/* Opens a snapshot whose missing rows mean expunged messages (IX3). The rows of a generation are
 * deleted only after it has been replaced. */
static int open_intact_rows(struct indexer *x, partition_id p, struct store_snapshot **ret)
{
	int rc = store_snapshot_open(x->store, ret);

	if (rc < 0 || !indexer_rows_are_replaced(x, p))
		return rc;
	store_snapshot_close(ret);
	return ERR_BUSY;
}

static int keep_uid(void *data, const struct flags_row *row)
{
	uidset_add(data, row->uid);
	return OK;
}

static int drop_expunged(struct indexer *x, struct indexed_mailbox m)
{
	struct store_snapshot *s = NULL;
	struct uidset exist = { 0 };
	int rc = text_index_must_drop(x->o.index, m);

	if (rc <= 0)
		return rc;
	rc = open_intact_rows(x, m.partition, &s);
	if (rc == OK)
		rc = store_flags(s, m.partition, m.mailbox, keep_uid, &exist);
	store_snapshot_close(&s);
	if (rc == OK)
		rc = text_index_drop(x->o.index, m, &exist);
	uidset_free(&exist);
	return rc == OK ? indexer_sort(x, m) : rc; /* its sort keys were deleted too */
}

/* ---- merges ---- */

struct life {
	struct indexer *x;
	struct store_snapshot *snapshot;
	partition_id partition;
};

static int lives(void *data, guid body)
{
	struct life *l = data;
	int rc = may_go_on(l->x);

	if (rc == OK)
		rc = store_has_mail(l->snapshot, l->partition, body);
	return rc == ERR_CORRUPT ? ERR_IO : rc; /* the index is not to blame */
}

int indexer_merge(struct indexer *x, partition_id p, account_id a, enum merge_scope scope)
{
	struct life l = { .x = x, .partition = p };
	bool thorough = scope != MERGE_NEIGHBOURS;
	uint32_t erase_below = 0;
	const struct index_life life = { lives, &l, thorough,
					 scope == MERGE_ANY_DELETED ? &erase_below : NULL };
	int rc = thorough ? 1 : text_index_merge(x->o.index, p, a, NULL);

	if (rc <= 0)
		return rc;
	do {
		if (scope != MERGE_ANY_DELETED && must_yield(x))
			return ERR_BUSY;
		rc = open_intact_rows(x, p, &l.snapshot);
		if (rc == OK)
			rc = text_index_merge(x->o.index, p, a, &life);
		store_snapshot_close(&l.snapshot);
		indexer_give_way(x);
	} while (rc > 0 && may_go_on(x) == OK);
	return rc > 0 ? ERR_CLOSED : rc;
}

/* After an error the next segment brings it back. */
static int merge_account(struct indexer *x, const struct mailbox_key key)
{
	int rc = indexer_merge(x, key.partition, (account_id){ key.mailbox.v }, MERGE_NEIGHBOURS);

	if (rc != ERR_BUSY)
		g_hash_table_remove(x->unmerged, &key);
	return rc;
}

/* What waits for the index comes first: searches miss that most. But the more segments there are,
 * the more a search has to ask. */
static int merge_later(struct indexer *x, partition_id p, account_id a)
{
	const struct mailbox_key key = { p, { a.v } };
	struct unmerged *u = g_hash_table_lookup(x->unmerged, &key);

	if (u == NULL) {
		u = g_new(struct unmerged, 1);
		*u = (struct unmerged){ .key = key };
		g_hash_table_add(x->unmerged, u);
	}
	if (++u->segments < INDEX_UNMERGED_MAX &&
	    g_hash_table_size(x->unmerged) <= INDEX_WAITING_MAX)
		return OK;
	return merge_account(x, key);
}

bool indexer_merge_next(struct indexer *x)
{
	GHashTableIter i;
	gpointer at;

	g_hash_table_iter_init(&i, x->unmerged);
	if (!g_hash_table_iter_next(&i, &at, NULL))
		return false;
	const struct mailbox_key key = ((const struct unmerged *)at)->key;
	if (indexer_claim(x, key.partition)) {
		(void)merge_account(x, key);
		text_index_release(x->o.index, key.partition);
	} else {
		g_hash_table_remove(x->unmerged, &key);
	}
	return true;
}

static int index_segment(struct indexer *x, struct turn *t, struct waiting *w)
{
	int rc = must_yield(x) ? ERR_BUSY : find_mails(x, t);

	/* The sort keys come first, because they take a fiftieth of the time. */
	if (rc == OK && (w->must_sort || indexer_may_have_to_sort(t->known, t->last)))
		rc = indexer_sort(x, t->mailbox);
	else if (rc == ERR_NOT_FOUND && (rc = indexer_sort(x, t->mailbox)) == OK)
		return ERR_NOT_FOUND;
	if (rc == OK)
		rc = write_segment(x, t);
	if (rc < 0)
		return rc;
	if (t->upto < t->last)
		w->messages = MIN(w->messages, t->last - t->upto);
	rc = drop_expunged(x, t->mailbox);
	return rc == OK ? merge_later(x, w->key.partition, w->account) : rc;
}

static bool is_of_queue(struct indexer *x, const struct waiting *w)
{
	struct store_snapshot *s = NULL;
	bool is_queue = store_snapshot_open(x->store, &s) == OK &&
			store_is_queue(s, w->key.partition, w->account);

	store_snapshot_close(&s);
	return is_queue;
}

int indexer_mailbox(struct indexer *x, struct waiting *w)
{
	if (is_of_queue(x, w)) /* IX9 */
		return OK;
	struct turn t = { .mailbox = { w->key.partition, w->key.mailbox, 0, w->account },
			  .last = UINT32_MAX,
			  .mails = g_array_new(FALSE, FALSE, sizeof(struct mail)) };
	int rc = OK;

	while (rc == OK && (rc = index_segment(x, &t, w)) == OK && t.upto < t.last)
		if (!x->hurries)
			rc = ERR_BUSY; /* IX8 */
	g_array_free(t.mails, TRUE);
	if (rc == ERR_BUSY && x->hurries) /* It keeps its priority for its next turn. */
		text_index_want(x->o.index, t.mailbox);
	return rc == ERR_NOT_FOUND ? OK : rc;
}
