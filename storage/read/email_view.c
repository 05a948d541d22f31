/* email_view.c: pins and mail_ids brought together: what is where, and what belongs together. */
#include "storage/read/email_view.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/state/gone_rows.h"

#include <glib.h>

struct email_view *email_view_new(struct mail_ids *ids, struct store *store, partition_id p,
				  account_id a)
{
	struct email_view *v = g_new0(struct email_view, 1);

	v->ids = mail_ids_ref(ids);
	v->store = store;
	v->partition = p;
	v->account = a;
	tm__email_state__init(&v->state);
	return v;
}

void email_view_add(struct email_view *v, struct mailbox_pages **pin, uint32_t uidvalidity,
		    log_seq changed, log_seq placed, bool trash)
{
	if (v->count == v->capacity) {
		v->capacity = v->capacity == 0 ? 8 : v->capacity * 2;
		v->boxes = g_renew(struct email_box, v->boxes, v->capacity);
	}
	struct email_box *b = &v->boxes[v->count++];

	*b = (struct email_box){ .trash = trash, .changed = changed, .placed = placed };
	b->r.pin = *pin;
	b->r.store = v->store;
	b->r.partition = v->partition;
	b->r.indexed =
		(struct indexed_mailbox){ v->partition, (*pin)->id, uidvalidity, v->account };
	*pin = NULL;
}

void email_view_free(struct email_view **vv)
{
	struct email_view *v = *vv;

	*vv = NULL;
	if (v == NULL)
		return;
	for (size_t i = 0; i < v->count; i++) {
		pages_drop(&v->boxes[i].r.pin);
		gone_rows_leave(&v->boxes[i].r.gone);
	}
	mail_ids_unref(&v->ids);
	if (v->readable != NULL)
		g_hash_table_destroy(v->readable);
	g_free(v->box_of);
	g_free(v->boxes);
	g_free(v);
}

void email_view_stay(struct email_view *v, struct gone_rows *g)
{
	for (size_t i = 0; i < v->count; i++)
		v->boxes[i].r.gone = gone_rows_enter(g, v->partition, v->boxes[i].r.pin->id);
}

int email_read_shape(const struct email_view *v, const struct message_info *mail, struct buf *bytes,
		     struct arena *a, const struct shape **ret)
{
	buf_reset(bytes);
	int rc = store_shape(v->store, v->partition, mail, bytes);

	return rc == OK ? shape_decode(buf_span(bytes), a, ret) : rc;
}

/* ---- looking ---- */

struct message_info email_mail(const struct email_view *v, uint32_t email)
{
	const struct mail_email *e = &mail_ids_all(v->ids)[email];
	bool is_long = (mail_ids_marks(v->ids)[email] & MAIL_LONG_SHAPE) != 0;

	return (struct message_info){ .guid = e->guid,
				      .size = e->size,
				      .internaldate = e->received,
				      .shape_chunks = is_long ? 2 : 1 };
}

void email_walk_start(const struct email_view *v, const struct email_box *b, struct email_walk *ret)
{
	const struct mail_box *m = mail_ids_box_at(v->ids, b->box);

	pages_start(b->r.pin, &ret->at);
	ret->row = m->rows;
	ret->end = m->rows + m->count;
}

const struct page_entry *email_walk_next(struct email_walk *w, uint32_t *email)
{
	const struct mailbox_pages *p = w->at.p;
	const struct page_entry *e;

	while ((e = pages_next(&w->at, UINT32_MAX)) != NULL) {
		while (w->row < w->end && w->row->uid < e->uid)
			w->row++;
		if (w->row == w->end)
			return NULL;
		if (w->row->uid != e->uid ||
		    (flag_sets_system(p->sets, e->set) & FLAG_DELETED) != 0)
			continue;
		*email = w->row->email;
		return e;
	}
	return NULL;
}

const struct page_entry *email_at(const struct email_view *v, const struct mail_place *p,
				  const struct email_box **box)
{
	uint32_t at = p->box < v->box_count ? v->box_of[p->box] : 0;

	if (at == 0)
		return NULL;
	const struct mailbox_pages *pin = v->boxes[at - 1].r.pin;
	const struct page_entry *e = pages_find(pin, p->uid);

	if (e == NULL || (flag_sets_system(pin->sets, e->set) & FLAG_DELETED) != 0)
		return NULL;
	if (box != NULL)
		*box = &v->boxes[at - 1];
	return e;
}

const struct mail_place *email_next_place(const struct email_view *v, const struct mail_place *p)
{
	return p->more == 0 ? NULL : mail_ids_place(v->ids, p->more);
}

bool email_is_there(const struct email_view *v, uint32_t email)
{
	const struct mail_place *p = &mail_ids_all(v->ids)[email].at;

	while (p != NULL && email_at(v, p, NULL) == NULL)
		p = email_next_place(v, p);
	return p != NULL;
}

bool email_term_names(const Tm__EmailTerm *in, uint64_t mailbox)
{
	bool named = in == NULL;

	for (size_t i = 0; !named && i < in->n_mailboxes; i++)
		named = in->mailboxes[i] == mailbox;
	return named;
}

static enum query_depends depends_by(const Tm__EmailKeyword *k)
{
	if (k == NULL)
		return ON_PLACES;
	return k->whose == TM__EMAIL_KEYWORD__WHOSE__OF_EMAIL ? ON_KEYWORDS
							      : ON_KEYWORDS_OF_THREADS;
}

enum query_depends query_depends_on(const Tm__QueryEmails *q)
{
	enum query_depends most = ON_PLACES;

	for (size_t i = 0; i < q->n_filter; i++)
		most = MAX(most, depends_by(q->filter[i]->keyword));
	for (size_t i = 0; i < q->n_sort; i++)
		most = MAX(most, depends_by(q->sort[i]->keyword));
	return most;
}

/* ---- as bits ---- */

struct bits email_bits(const struct email_view *v)
{
	return bits_new(v->email_count);
}

struct bits thread_bits(const struct email_view *v)
{
	return bits_new(v->thread_count);
}

void email_bits_of_box(const struct email_view *v, const struct email_box *b, struct bits *to)
{
	struct email_walk w;
	uint32_t email;

	email_walk_start(v, b, &w);
	while (email_walk_next(&w, &email) != NULL)
		bits_add(to, email);
}

bool email_keyword_is_good(const Tm__EmailKeyword *k)
{
	bool one_bit = k != NULL && (k->system & (k->system - 1)) == 0;

	return one_bit && k->system != FLAG_DELETED && k->system <= FLAG_SYSTEM_ALL &&
	       (k->system != 0 || k->name[0] != '\0');
}

/* Does a message with these flags have it? `slot`: of the keyword in this mailbox; -1: none. */
static bool has_keyword(struct flag_set set, const Tm__EmailKeyword *k, int slot)
{
	if (k->system != 0)
		return (set.system & k->system) != 0;
	return slot >= 0 && flag_set_has(set, (uint32_t)slot);
}

/* Those with a message that has it, or, for \Seen, that lacks it. */
static void add_messages(const struct email_view *v, const struct email_box *b,
			 const Tm__EmailKeyword *k, struct bits *to)
{
	const struct mailbox_pages *pin = b->r.pin;
	int slot = k->system != 0 ? -1 : keywords_find(pin->keywords, span_str(k->name));
	bool wanted = k->system != FLAG_SEEN;
	const struct page_entry *e;
	struct email_walk w;
	uint32_t email;

	if (k->system == 0 && slot < 0)
		return;
	email_walk_start(v, b, &w);
	while ((e = email_walk_next(&w, &email)) != NULL)
		if (has_keyword(pages_flags(pin, e), k, slot) == wanted)
			bits_add(to, email);
}

/* Those whose thread has one of `some`. */
static void spread(const struct email_view *v, const struct bits *all, const struct bits *some,
		   struct bits *to)
{
	const struct mail_email *emails = mail_ids_all(v->ids);
	struct bits threads = thread_bits(v);
	struct bits_walk w = { .of = some }, x = { .of = all };
	uint32_t n;

	while (bits_next(&w, &n))
		bits_add(&threads, emails[n].thread);
	while (bits_next(&x, &n))
		if (bits_has(&threads, emails[n].thread))
			bits_add(to, n);
	bits_free(&threads);
}

void email_bits_of_keyword(const struct email_view *v, const Tm__EmailKeyword *k,
			   const struct bits *all, struct bits *to)
{
	struct bits with = email_bits(v), without = email_bits(v), found = email_bits(v);

	for (size_t i = 0; i < v->count; i++)
		add_messages(v, &v->boxes[i], k, &found);
	bits_copy(&with, all);
	if (k->system == FLAG_SEEN)
		bits_subtract(&with, &found);
	else
		bits_intersect(&with, &found);
	bits_copy(&without, all);
	bits_subtract(&without, &with);
	if (k->whose == TM__EMAIL_KEYWORD__WHOSE__SOME_OF_THREAD) {
		spread(v, all, &with, to);
	} else if (k->whose == TM__EMAIL_KEYWORD__WHOSE__ALL_OF_THREAD) {
		struct bits lacking = email_bits(v);

		spread(v, all, &without, &lacking);
		bits_unite(to, all);
		bits_subtract(to, &lacking);
		bits_free(&lacking);
	} else {
		bits_unite(to, &with);
	}
	bits_free(&with);
	bits_free(&without);
	bits_free(&found);
}
