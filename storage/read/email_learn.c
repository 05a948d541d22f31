/* email_learn.c: what mail_ids lacks of a view's mailboxes is read from state/: in one go if it is
 * much; what is not there, because it is too young or was expunged since, is looked up alone. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/read/email_view.h"

#include <glib.h>

enum {
	SCAN_MESSAGES = 4096, /* of a mailbox, in one go */
	FEW_MESSAGES = 256,   /* are looked up one by one */
};

static struct mail_fact fact_of(msg_uid uid, const struct message_info *m)
{
	return (struct mail_fact){ .uid = uid.v,
				   .size = (uint32_t)m->size,
				   .received = m->internaldate,
				   .guid = m->guid,
				   .thread = m->thread,
				   .came = m->came,
				   .shape_chunks = m->shape_chunks };
}

struct scan {
	struct mail_fact at[SCAN_MESSAGES];
	unsigned count;
	uint32_t last; /* UID */
};

static int take_scanned(void *data, msg_uid uid, const struct message_info *info)
{
	struct scan *s = data;

	if (uid.v > s->last || s->count == SCAN_MESSAGES)
		return 1;
	s->at[s->count++] = fact_of(uid, info);
	return OK;
}

/* The next rows of state/ behind b->scanned. */
static int scan(struct email_view *v, struct email_box *b)
{
	struct scan *s = g_new(struct scan, 1);
	struct store_snapshot *snapshot = NULL;
	uint32_t last = pages_highest_uid(b->r.pin);

	s->count = 0;
	s->last = last;
	int rc = store_snapshot_open(v->store, &snapshot);
	if (rc == OK)
		rc = store_messages_from(snapshot, v->partition, b->r.pin->id,
					 (msg_uid){ b->scanned + 1 }, take_scanned, s);
	store_snapshot_close(&snapshot);
	mail_ids_lock(v->ids);
	for (unsigned i = 0; i < s->count; i++)
		mail_ids_add(v->ids, b->box, &s->at[i]);
	mail_ids_unlock(v->ids);
	b->scanned = s->count == SCAN_MESSAGES ? s->at[s->count - 1].uid : last;
	g_free(s);
	return rc;
}

/* UIDs of the pin above `from` that have no row; ascending, at most `most`. */
static void find_missing(const struct email_view *v, const struct email_box *b, uint32_t from,
			 guint most, GArray *ret)
{
	const struct mail_box *m = mail_ids_box_at(v->ids, b->box);
	const struct page_entry *e;
	struct pages_cursor c;
	uint32_t row = m->count;

	while (row > 0 && m->rows[row - 1].uid > from)
		row--;
	pages_start(b->r.pin, &c);
	pages_seek(&c, from + 1);
	while (ret->len < most && (e = pages_next(&c, UINT32_MAX)) != NULL) {
		msg_uid uid = { e->uid };

		while (row < m->count && m->rows[row].uid < uid.v)
			row++;
		if (row == m->count || m->rows[row].uid != uid.v)
			g_array_append_val(ret, uid);
	}
}

struct lookup {
	struct email_view *v;
	const struct email_box *b;
};

static int take_looked_up(void *data, msg_uid uid, const struct message_info *info)
{
	const struct lookup *l = data;
	struct mail_fact f = fact_of(uid, info);

	mail_ids_lock(l->v->ids);
	mail_ids_add(l->v->ids, l->b->box, &f);
	mail_ids_unlock(l->v->ids);
	return OK;
}

/* From which UID on may something be missing? */
static uint32_t known_up_to(const struct email_view *v, const struct email_box *b)
{
	const struct mail_box *m = mail_ids_box_at(v->ids, b->box);

	return b->changed.v >= m->as_of.v ? m->known : 0;
}

static void note_known(struct email_view *v, const struct email_box *b)
{
	struct mail_box *m = mail_ids_box_at(v->ids, b->box);
	uint32_t highest = pages_highest_uid(b->r.pin);

	if (highest > m->known)
		m->known = highest;
	if (b->changed.v > m->as_of.v)
		m->as_of = b->changed;
}

/* 1: there is more to do; 0: this mailbox is known. */
static int learn_some(struct email_view *v, struct email_box *b)
{
	GArray *missing = g_array_new(FALSE, FALSE, sizeof(msg_uid));
	uint32_t highest = pages_highest_uid(b->r.pin);
	bool scanned = b->scanned >= highest;
	struct lookup l = { v, b };

	mail_ids_lock(v->ids);
	uint32_t from = known_up_to(v, b);
	if (highest > from)
		find_missing(v, b, from, scanned ? UINT32_MAX : FEW_MESSAGES + 1, missing);
	if (missing->len == 0)
		note_known(v, b);
	mail_ids_unlock(v->ids);
	int rc = missing->len > 0;

	if (b->scanned < from)
		b->scanned = from;
	if (!scanned && missing->len > FEW_MESSAGES) {
		rc = scan(v, b);
		rc = rc < 0 ? rc : 1;
	} else if (missing->len > 0) {
		rc = reader_rows(&b->r, (const msg_uid *)(const void *)missing->data, missing->len,
				 take_looked_up, &l);
		mail_ids_lock(v->ids);
		if (rc == OK) /* Only then is a message without a row known to be expunged. */
			note_known(v, b);
		mail_ids_unlock(v->ids);
	}
	g_array_free(missing, TRUE);
	return rc;
}

/* The mailboxes have numbers now, and nobody adds some to the view. */
static void number_boxes(struct email_view *v)
{
	mail_ids_lock(v->ids);
	for (size_t i = 0; i < v->count; i++)
		v->boxes[i].box = mail_ids_box(v->ids, v->boxes[i].r.pin->id);
	v->box_count = mail_ids_boxes(v->ids);
	mail_ids_unlock(v->ids);
	v->box_of = g_new0(uint32_t, v->box_count + 1);
	for (size_t i = 0; i < v->count; i++)
		v->box_of[v->boxes[i].box] = (uint32_t)i + 1;
}

static void note_left(const struct email_view *v)
{
	uint64_t messages = 0;

	for (size_t i = 0; i < v->count; i++)
		messages += v->boxes[i].r.pin->counters.exists;
	mail_ids_note_left(v->ids, messages);
}

bool email_view_is_at_hand(struct email_view *v)
{
	bool known = true;

	if (!mail_ids_is_free(v->ids))
		return false;
	number_boxes(v);
	mail_ids_lock(v->ids);
	for (size_t i = 0; i < v->count && known; i++)
		known = pages_highest_uid(v->boxes[i].r.pin) <= known_up_to(v, &v->boxes[i]);
	mail_ids_unlock(v->ids);
	v->learnt = known ? v->count : 0;
	return known;
}

int email_view_learn(struct email_view *v, uint64_t until)
{
	if (v->email_count != 0)
		return 0;
	if (v->box_of == NULL)
		number_boxes(v);
	while (v->learnt < v->count) {
		int rc = learn_some(v, &v->boxes[v->learnt]);

		if (rc < 0)
			return rc;
		v->learnt += rc == 0;
		if (rc > 0 && clock_boot_ms() >= until)
			return 1;
	}
	if (v->whole)
		note_left(v);
	mail_ids_lock(v->ids);
	v->email_count = mail_ids_emails(v->ids);
	v->thread_count = mail_ids_threads(v->ids);
	mail_ids_unlock(v->ids);
	return 0;
}
