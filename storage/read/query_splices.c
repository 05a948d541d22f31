#include "storage/read/query_splices.h"

#include "storage/base/limits.h"

struct splicing {
	const struct email_view *v;
	const Tm__QueryEmails *q;
	struct query_splices *out;
	struct bits loose;   /* Emails that may stand elsewhere than before */
	struct bits rivals;  /* threads of which a loose Email may have been in the results */
	struct bits touched; /* threads with a loose Email, also one that has gone */
};

/* ---- the Emails that may have moved ---- */

static void put_removed(struct splicing *s, guid g)
{
	buf_put(&s->out->removed, g.b, sizeof(g));
}

static bool is_in(const struct email_view *v, uint32_t email, const Tm__EmailTerm *in)
{
	const struct email_box *b;

	for (const struct mail_place *p = &mail_ids_all(v->ids)[email].at; p != NULL;
	     p = email_next_place(v, p))
		if (email_at(v, p, &b) != NULL && email_term_names(in, b->r.pin->id.v))
			return true;
	return false;
}

/* Those of a thread that have not changed themselves. */
static void loosen_thread(struct splicing *s, uint32_t thread, const struct email_past *past,
			  const Tm__EmailTerm *in)
{
	const struct mail_email *all = mail_ids_all(s->v->ids);

	for (uint32_t n = mail_ids_thread_first(s->v->ids, thread); n != 0; n = all[n].next) {
		if (!is_in(s->v, n, in) || email_past_find(past, all[n].guid) != NULL)
			continue;
		bits_add(&s->loose, n);
		put_removed(s, all[n].guid);
	}
}

/* Numbers that the view does not know are of what came after it, or went before. */
static void loosen(struct splicing *s, const struct email_past *past, const Tm__EmailTerm *in)
{
	const struct email_view *v = s->v;
	enum query_depends depends = query_depends_on(s->q);

	for (guint i = 0; i < past->emails->len; i++) {
		const struct changed_email *e =
			&g_array_index(past->emails, struct changed_email, i);
		uint32_t n = mail_ids_find(v->ids, e->guid);
		uint32_t thread = mail_ids_find_thread(v->ids, e->thread);

		if (!e->moved && depends == ON_PLACES)
			continue;
		if (e->was)
			put_removed(s, e->guid);
		if (n != 0 && n < v->email_count)
			bits_add(&s->loose, n);
		if (thread == 0 || thread >= v->thread_count)
			continue;
		if (e->was)
			bits_add(&s->rivals, thread);
		if (bits_add_new(&s->touched, thread) && depends == ON_KEYWORDS_OF_THREADS)
			loosen_thread(s, thread, past, in);
	}
}

/* ---- the results ---- */

/* Of the Emails of a thread that are not loose, only the first can have stood for it, and it did
 * unless it had a rival. Is it added? */
static bool splice_first(struct splicing *s, const struct mail_email *e, bool is_shown)
{
	if (is_shown && !bits_has(&s->rivals, e->thread))
		return false;
	put_removed(s, e->guid);
	return is_shown;
}

/* What is added behind `up_to` is left out, if that stands where it stood. */
static void splice(struct splicing *s, const struct email_list *list)
{
	const struct mail_email *all = mail_ids_all(s->v->ids);
	const ProtobufCBinaryData *up_to = &s->q->up_to;
	struct bits shown = thread_bits(s->v), met = thread_bits(s->v);
	bool collapsed = s->q->collapse_threads, is_behind = false;

	for (uint32_t i = 0; i < list->count; i++) {
		const struct mail_email *e = &all[list->at[i]];
		bool is_shown = !collapsed || bits_add_new(&shown, e->thread);
		bool is_loose = bits_has(&s->loose, list->at[i]), is_added = is_loose && is_shown;

		if (!is_loose && collapsed && bits_has(&s->touched, e->thread) &&
		    bits_add_new(&met, e->thread))
			is_added = splice_first(s, e, is_shown);
		if (is_added && !is_behind) {
			buf_put(&s->out->added, e->guid.b, sizeof(guid));
			g_array_append_val(s->out->indexes, s->out->total);
		}
		if (is_shown && !is_added && up_to->len == sizeof(guid) &&
		    memcmp(up_to->data, e->guid.b, sizeof(guid)) == 0)
			is_behind = true;
		s->out->total += is_shown;
	}
	bits_free(&shown);
	bits_free(&met);
}

bool query_splices_make(const struct email_view *v, const Tm__QueryEmails *q,
			const struct email_list *list, const struct email_past *past,
			const Tm__EmailTerm *in, struct query_splices *ret)
{
	struct splicing s = { v, q, ret, email_bits(v), thread_bits(v), thread_bits(v) };

	ret->indexes = g_array_new(FALSE, FALSE, sizeof(uint32_t));
	loosen(&s, past, in);
	splice(&s, list);
	bits_free(&s.loose);
	bits_free(&s.rivals);
	bits_free(&s.touched);
	return (ret->removed.bytes + ret->added.bytes) / sizeof(guid) <= EMAIL_CHANGES_TOLD_MAX;
}

void query_splices_free(struct query_splices *s)
{
	buf_free(&s->removed);
	buf_free(&s->added);
	if (s->indexes != NULL)
		g_array_free(s->indexes, TRUE);
}
