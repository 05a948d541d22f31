#include "storage/read/email_search.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/mail/body_lists.h"
#include "storage/state/store_body.h"

#include <glib.h>

enum { LOOK_MAILS = 64 }; /* whose shapes are read between two looks at mail_ids */

struct email_search {
	const struct email_view *v;
	struct email_question *q;
	const _Atomic bool *stop;
	struct bits left; /* Emails of which no message was looked at yet */

	/* Texts: one mailbox after the other. */
	size_t box;
	struct reader *inner; /* at `box`; NULL: it was not begun */
	Tm__SearchMessages request;
	struct buf uids; /* of the request */

	/* Files. */
	struct buf shape_bytes;
	struct arena arena;
};

struct email_search *email_search_new(const struct email_view *v, struct email_question *q,
				      const _Atomic bool *stop)
{
	struct email_search *s = g_new0(struct email_search, 1);

	s->v = v;
	s->q = q;
	s->stop = stop;
	s->left = email_bits(v);
	bits_copy(&s->left, &q->among);
	arena_init(&s->arena);
	return s;
}

/* Pin and rows are lent to it. */
static void free_inner(struct email_search *s)
{
	if (s->inner != NULL) {
		s->inner->pin = NULL;
		s->inner->gone = NULL;
	}
	reader_free(&s->inner);
}

void email_search_free(struct email_search **ss)
{
	struct email_search *s = *ss;

	*ss = NULL;
	if (s == NULL)
		return;
	free_inner(s);
	bits_free(&s->left);
	buf_free(&s->uids);
	buf_free(&s->shape_bytes);
	arena_free(&s->arena);
	g_free(s);
}

/* ---- texts ---- */

/* One message of each Email that is left. */
static void gather(struct email_search *s, struct uidset *ret)
{
	const struct page_entry *e;
	struct email_walk w;
	uint32_t email;

	mail_ids_lock(s->v->ids);
	email_walk_start(s->v, &s->v->boxes[s->box], &w);
	while ((e = email_walk_next(&w, &email)) != NULL)
		if (bits_has(&s->left, email)) {
			bits_remove(&s->left, email);
			uidset_add(ret, e->uid);
		}
	mail_ids_unlock(s->v->ids);
}

/* Nothing of this mailbox is to be looked at: *ret of the reader stays NULL. */
static int begin_box(struct email_search *s)
{
	const struct email_box *b = &s->v->boxes[s->box];
	struct uidset uids = { 0 };

	gather(s, &uids);
	buf_reset(&s->uids);
	uidset_encode(&uids, &s->uids);
	bool some = uids.count > 0;

	uidset_free(&uids);
	if (!some)
		return OK;
	tm__search_messages__init(&s->request);
	s->request.program = s->q->term->program;
	s->request.uids = (ProtobufCBinaryData){ s->uids.bytes, (uint8_t *)s->uids.at };
	int rc = search_reader_new(&s->request, &s->inner);

	if (rc != OK)
		return rc;
	s->inner->pin = b->r.pin;
	s->inner->gone = b->r.gone;
	s->inner->store = s->v->store;
	s->inner->has_view = store_is_view(s->v->store);
	s->inner->partition = s->v->partition;
	s->inner->index = s->v->index;
	s->inner->indexed = b->r.indexed;
	s->inner->stop = s->stop;
	return OK;
}

static int take_found(struct email_search *s, const Tm__SearchAnswer *a)
{
	struct uidset uids = { 0 };
	int rc = uidset_decode(span_of(a->uids.data, a->uids.len), UINT32_MAX, &uids);

	mail_ids_lock(s->v->ids);
	const struct mail_box *m = mail_ids_box_at(s->v->ids, s->v->boxes[s->box].box);

	for (uint32_t i = 0; i < uids.count; i++)
		for (uint32_t uid = uids.at[i].lo; uid <= uids.at[i].hi; uid++) {
			const struct mail_row *row = mail_box_row(m, uid);

			if (row != NULL)
				bits_add(&s->q->found, row->email);
		}
	mail_ids_unlock(s->v->ids);
	uidset_free(&uids);
	return rc;
}

static int search_some(struct email_search *s)
{
	Tm__ReadFrame f;
	int rc = s->inner == NULL ? begin_box(s) : OK;

	if (rc == OK && s->inner != NULL)
		rc = reader_next(s->inner, &f);
	if (rc != OK)
		return rc;
	if (s->inner != NULL)
		rc = take_found(s, f.search);
	free_inner(s);
	s->box++;
	return rc < 0 ? rc : s->box < s->v->count;
}

/* ---- files ---- */

struct unknown_mail {
	uint32_t email;
	struct message_info mail;
	uint8_t marks;
};

static unsigned take_unknown(struct email_search *s, struct unknown_mail at[static LOOK_MAILS])
{
	struct bits_walk w = { .of = &s->left };
	unsigned count = 0;
	uint32_t n;

	mail_ids_lock(s->v->ids);
	while (count < LOOK_MAILS && bits_next(&w, &n)) {
		bits_remove(&s->left, n);
		if ((mail_ids_marks(s->v->ids)[n] & MAIL_FILES_KNOWN) == 0)
			at[count++] =
				(struct unknown_mail){ .email = n, .mail = email_mail(s->v, n) };
	}
	mail_ids_unlock(s->v->ids);
	return count;
}

/* Whatever has gone meanwhile has no files. Nor has a lost message, but that is not remembered. */
static int look_at(struct email_search *s, struct unknown_mail *m)
{
	const struct shape *shape;

	arena_reset(&s->arena);
	int rc = email_read_shape(s->v, &m->mail, &s->shape_bytes, &s->arena, &shape);

	if (rc == ERR_NOT_FOUND || rc == ERR_MISSING)
		return OK;
	if (rc == OK)
		m->marks =
			MAIL_FILES_KNOWN | (shape_has_file(shape, &s->arena) ? MAIL_HAS_FILE : 0);
	return rc;
}

static void take_marked(struct email_search *s)
{
	const uint8_t *marks = mail_ids_marks(s->v->ids);
	struct bits_walk w = { .of = &s->q->among };
	uint32_t n;

	while (bits_next(&w, &n))
		if ((marks[n] & MAIL_HAS_FILE) != 0)
			bits_add(&s->q->found, n);
}

static int look_at_some(struct email_search *s)
{
	struct unknown_mail at[LOOK_MAILS];
	unsigned count = take_unknown(s, at);
	int rc = OK;

	for (unsigned i = 0; i < count && rc == OK; i++)
		rc = s->stop != NULL && *s->stop ? ERR_CLOSED : look_at(s, &at[i]);
	mail_ids_lock(s->v->ids);
	for (unsigned i = 0; i < count; i++)
		mail_ids_marks(s->v->ids)[at[i].email] |= at[i].marks;
	if (count == 0)
		take_marked(s);
	mail_ids_unlock(s->v->ids);
	return rc < 0 ? rc : count > 0;
}

int email_search_step(struct email_search *s, uint64_t until)
{
	bool texts = s->q->term->kind == TM__EMAIL_TERM__KIND__TEXTS;
	int rc;

	do {
		rc = texts ? search_some(s) : look_at_some(s);
	} while (rc > 0 && clock_boot_ms() < until);
	s->q->answered = rc == 0;
	return rc;
}
