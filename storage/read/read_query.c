/* read_query.c: the reader behind Email/query and /queryChanges (RFC 8621, 4.4, 4.5): filter,
 * order, and of the list the part that is asked for, or what has changed in it. While it reads
 * mails it gives empty frames, so that it can be cancelled and others get the thread. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/read/email_order.h"
#include "storage/read/email_readers.h"
#include "storage/read/email_search.h"
#include "storage/read/query_splices.h"

#include <glib.h>

enum step { LEARNING, FILTERING, ORDERING, ANSWERING };

struct query_reader {
	struct reader r; /* first */
	const Tm__QueryEmails *request;
	Tm__QueryEmails whole; /* what the list is made of */
	enum step step;
	struct email_filter *filter;
	struct email_question *question; /* NULL: there is none */
	struct email_search *search;     /* for its answer */
	struct email_order *order;
	struct bits all, found;
	struct buf key; /* of the whole list (kept_lists.h) */
	Tm__QueryAnswer answer;
	struct buf guids; /* of the answer */
	size_t given;

	/* Of Email/queryChanges. */
	struct email_departures departures;
	struct email_period period;
	struct email_past past;
	struct query_splices splices;
	bool is_too_much;
};

/* ---- which mailboxes ---- */

static bool looks_elsewhere(const Tm__QueryEmails *q)
{
	bool elsewhere = query_depends_on(q) != ON_PLACES;

	for (size_t i = 0; i < q->n_filter; i++)
		elsewhere = elsewhere || q->filter[i]->kind == TM__EMAIL_TERM__KIND__NOT_ONLY_IN;
	return elsewhere;
}

/* An IN_MAILBOX that all Emails have to match: it stands below nothing but ALL_OF. *at is the term
 * to look at, and then behind all below it. What is no tree is refused later. */
static const Tm__EmailTerm *find_needed(const Tm__QueryEmails *q, size_t *at, unsigned level)
{
	const Tm__EmailTerm *t, *found = NULL;

	if (*at >= q->n_filter || level > SEARCH_NESTING_MAX_LEVELS)
		return NULL;
	t = q->filter[(*at)++];
	if (t->kind == TM__EMAIL_TERM__KIND__IN_MAILBOX)
		return t;
	uint32_t children = t->kind <= TM__EMAIL_TERM__KIND__NONE_OF ? t->children : 0;

	for (uint32_t i = 0; i < children && *at < q->n_filter; i++) {
		const Tm__EmailTerm *below = find_needed(q, at, level + 1);

		if (found == NULL && t->kind == TM__EMAIL_TERM__KIND__ALL_OF)
			found = below;
	}
	return found;
}

const Tm__EmailTerm *query_mailboxes(const Tm__QueryEmails *q)
{
	size_t at = 0;

	return looks_elsewhere(q) ? NULL : find_needed(q, &at, 0);
}

/* ---- the last lists ---- */

/* Without the part of it that is asked for. Changes are found before threads are collapsed. */
static Tm__QueryEmails whole_list(const Tm__QueryEmails *q)
{
	Tm__QueryEmails whole = TM__QUERY_EMAILS__INIT;

	whole.n_filter = q->n_filter;
	whole.filter = q->filter;
	whole.n_sort = q->n_sort;
	whole.sort = q->sort;
	whole.collapse_threads = q->collapse_threads && q->since == NULL;
	return whole;
}

/* What the list depends on: what is asked, and the state of all mailboxes that are read. Most
 * changes are flags, which most lists do not depend on. */
static void make_key(struct query_reader *s)
{
	const struct email_view *v = s->r.emails;
	bool by_flags = query_depends_on(&s->whole) != ON_PLACES;

	buf_put_varint(&s->key, v->reader);
	for (size_t i = 0; i < v->count; i++) {
		buf_put_varint(&s->key, v->boxes[i].r.pin->id.v);
		buf_put_varint(&s->key, by_flags ? v->boxes[i].changed.v : v->boxes[i].placed.v);
	}
	buf_putc(&s->key, '\0'); /* no mailbox */
	size_t bytes = tm__query_emails__get_packed_size(&s->whole);

	buf_reserve(&s->key, bytes);
	s->key.bytes += tm__query_emails__pack(&s->whole, (uint8_t *)s->key.at + s->key.bytes);
}

/* ---- filter ---- */

static void begin_filter(struct query_reader *s)
{
	const struct email_view *v = s->r.emails;

	s->all = email_bits(v);
	s->found = email_bits(v);
	mail_ids_lock(v->ids);
	for (size_t i = 0; i < v->count; i++)
		email_bits_of_box(v, &v->boxes[i], &s->all);
	mail_ids_unlock(v->ids);
}

static int filter(struct query_reader *s, uint64_t until)
{
	const struct email_view *v = s->r.emails;

	if (s->search != NULL) {
		int rc = email_search_step(s->search, until);

		if (rc != 0)
			return rc;
		email_search_free(&s->search);
	}
	mail_ids_lock(v->ids);
	s->question = email_filter_run(s->filter, v, &s->all, &s->found);
	mail_ids_unlock(v->ids);
	if (s->question != NULL)
		s->search = email_search_new(v, s->question, s->r.stop);
	else
		s->step = ORDERING;
	return 0;
}

/* ---- the part that is asked for ---- */

/* Where does the answer begin? False: the anchor is not in the list. */
static bool find_start(const struct query_reader *s, const struct email_list *l, uint64_t *ret)
{
	const Tm__QueryEmails *q = s->request;
	int64_t at = q->position < 0 ? q->position + l->count : q->position;

	if (q->anchor.len > 0) {
		guid g;

		memcpy(g.b, q->anchor.data, sizeof(g.b));
		uint32_t anchor = mail_ids_find(s->r.emails->ids, g), i = 0;

		while (i < l->count && l->at[i] != anchor)
			i++;
		if (i == l->count)
			return false;
		at = q->anchor_offset > INT64_MAX - i ? INT64_MAX : i + q->anchor_offset;
	}
	*ret = at < 0 ? 0 : (uint64_t)at;
	return true;
}

static void take_part(struct query_reader *s, const struct email_list *l)
{
	const struct mail_email *emails = mail_ids_all(s->r.emails->ids);
	uint64_t from;

	s->answer.anchor_missing = !find_start(s, l, &from);
	if (s->answer.anchor_missing)
		return;
	uint64_t left = from < l->count ? l->count - from : 0;

	if (s->request->has_limit && s->request->limit < left)
		left = s->request->limit;
	s->answer.total = l->count;
	s->answer.position = from;
	buf_reserve(&s->guids, left * sizeof(guid));
	for (uint64_t i = 0; i < left; i++)
		buf_put(&s->guids, emails[l->at[from + i]].guid.b, sizeof(guid));
}

/* ---- what has changed in it ---- */

static int read_past(struct query_reader *s)
{
	size_t at = 0;

	s->period = (struct email_period){ s->request->since->number, s->r.emails->state.number,
					   find_needed(s->request, &at, 0) };
	return email_past_read(s->r.emails, &s->departures, &s->period, &s->past);
}

static void take_splices(struct query_reader *s, const struct email_list *l)
{
	struct query_splices *x = &s->splices;

	s->is_too_much = !query_splices_make(s->r.emails, s->request, l, &s->past, s->period.in, x);
	s->answer.total = x->total;
	s->answer.removed = (ProtobufCBinaryData){ x->removed.bytes, (uint8_t *)x->removed.at };
	s->answer.guids = (ProtobufCBinaryData){ x->added.bytes, (uint8_t *)x->added.at };
	s->answer.indexes = (uint32_t *)(void *)x->indexes->data;
	s->answer.n_indexes = x->indexes->len;
}

static int give_splices(struct query_reader *s, Tm__ReadFrame *frame)
{
	if (s->is_too_much)
		frame->outcome = TM__OUTCOME__TOO_MANY;
	else
		frame->found = &s->answer;
	frame->end = true;
	return 0;
}

/* ---- the list ---- */

static void take_list(struct query_reader *s, const struct email_list *l)
{
	if (s->request->since != NULL)
		take_splices(s, l);
	else
		take_part(s, l);
}

static int order(struct query_reader *s, uint64_t until)
{
	const struct email_view *v = s->r.emails;
	int rc = email_order_learn(s->order, v, &s->found, until);

	if (rc != 0)
		return rc;
	mail_ids_lock(v->ids);
	struct email_list l = email_order_make(s->order, v, &s->all, &s->found);

	take_list(s, kept_lists_put(mail_ids_lists(v->ids), buf_span(&s->key), l));
	mail_ids_unlock(v->ids);
	s->step = ANSWERING;
	return 0;
}

/* What was asked for before, in the same state. */
static void take_kept(struct query_reader *s)
{
	struct mail_ids *x = s->r.emails->ids;

	make_key(s);
	mail_ids_lock(x);
	const struct email_list *l = kept_lists_find(mail_ids_lists(x), buf_span(&s->key));

	if (l != NULL)
		take_list(s, l);
	mail_ids_unlock(x);
	s->step = l != NULL ? ANSWERING : FILTERING;
}

/* ---- the reader ---- */

static int give(struct query_reader *s, Tm__ReadFrame *frame)
{
	size_t left = s->guids.bytes - s->given;
	size_t n = left < READ_FRAME_MAX_BYTES ? left : READ_FRAME_MAX_BYTES;

	s->answer.begins = s->given == 0;
	s->answer.guids = (ProtobufCBinaryData){ n, (uint8_t *)s->guids.at + s->given };
	s->given += n;
	frame->found = &s->answer;
	frame->end = n == left;
	return !frame->end;
}

static int end_refused(Tm__ReadFrame *frame, int rc)
{
	if (rc != ERR_TOO_BIG && rc != ERR_BAD_INPUT)
		return rc;
	frame->end = true;
	frame->outcome = rc == ERR_TOO_BIG ? TM__OUTCOME__LIMIT : TM__OUTCOME__CANNOT;
	return 0;
}

static int next(struct reader *r, Tm__ReadFrame *frame)
{
	struct query_reader *s = (struct query_reader *)r;
	uint64_t until = clock_boot_ms() + READER_SLICE_MILLISECONDS;

	frame->state = &r->emails->state;
	if (s->step == LEARNING) {
		int rc = email_view_learn(r->emails, until);

		if (rc != 0)
			return rc;
		if (email_filter_is_large(s->filter, r->emails))
			return end_refused(frame, ERR_TOO_BIG);
		if (s->request->since != NULL && (rc = read_past(s)) != OK)
			return email_past_refuse(rc, frame);
		take_kept(s);
		if (s->step == FILTERING)
			begin_filter(s);
	}
	while (s->step != ANSWERING) {
		int rc = s->step == FILTERING ? filter(s, until) : order(s, until);

		if (rc < 0)
			return end_refused(frame, rc);
		if (rc > 0)
			return 1;
	}
	return s->request->since != NULL ? give_splices(s, frame) : give(s, frame);
}

static void free_reader(struct reader *r)
{
	struct query_reader *s = (struct query_reader *)r;

	email_search_free(&s->search);
	email_filter_free(&s->filter);
	email_order_free(&s->order);
	bits_free(&s->all);
	bits_free(&s->found);
	buf_free(&s->key);
	buf_free(&s->guids);
	email_past_free(&s->past);
	query_splices_free(&s->splices);
	g_free(s);
}

int query_reader_new(struct email_view **v, const Tm__QueryEmails *request,
		     const struct email_departures *d, struct reader **ret)
{
	struct query_reader *s = g_new0(struct query_reader, 1);

	s->r = (struct reader){ .next = next, .free = free_reader, .emails = *v };
	*v = NULL;
	s->request = request;
	s->whole = whole_list(request);
	s->departures = *d;
	tm__query_answer__init(&s->answer);
	int rc = email_filter_new(request, &s->filter);

	if (rc == OK)
		rc = email_order_new(&s->whole, &s->order);
	s->r.needs_store = email_filter_asks(s->filter) || email_order_asks(s->order);
	if (rc == OK && request->anchor.len != 0 && request->anchor.len != sizeof(guid))
		rc = ERR_BAD_INPUT;
	*ret = &s->r;
	if (rc != OK)
		reader_free(ret);
	return rc;
}
