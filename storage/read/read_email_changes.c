/* read_email_changes.c: the reader behind /changes (RFC 8620, 5.2): which Emails, threads or
 * mailboxes came, changed and went between two states?
 *
 * A long answer comes in parts, ascending by id. All parts are about the same two states, however
 * the account changes meanwhile (email_past.h). So each id is told once, and as what it became. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/names.h"
#include "storage/read/email_readers.h"

#include <glib.h>

/* An object that has changed. Numbers are big-endian in the first half of the id. */
struct item {
	guid id;
	bool was, is;
};

struct changes_reader {
	struct reader r; /* first */
	const Tm__ReadEmailChanges *request;
	struct email_period period;
	struct email_departures departures;
	struct email_mailboxes boxes;
	struct email_past past;

	GArray *items; /* struct item */
	struct buf created, updated, destroyed;
	guid last;
	Tm__EmailChanges answer;
};

static void add_number(struct changes_reader *c, uint64_t number, bool was, bool is)
{
	struct item one = { .was = was, .is = is };

	be64_put(one.id.b, number);
	g_array_append_val(c->items, one);
}

static const struct changed_email *changed_at(const struct changes_reader *c, guint i)
{
	return &g_array_index(c->past.emails, struct changed_email, i);
}

/* ---- Emails ---- */

static void find_emails(struct changes_reader *c)
{
	for (guint i = 0; i < c->past.emails->len; i++) {
		const struct changed_email *e = changed_at(c, i);
		struct item one = { e->guid, e->was, e->is };

		g_array_append_val(c->items, one);
	}
}

/* ---- threads; under mail_ids_lock() ---- */

/* Of a thread that may not be known; 0: there is none. */
static uint32_t first_of_thread(const struct email_view *v, uint64_t thread)
{
	uint32_t n = mail_ids_find_thread(v->ids, thread);

	return n == 0 ? 0 : mail_ids_thread_first(v->ids, n);
}

/* An Email that has not changed has been there all the time. */
static bool has_unchanged(const struct changes_reader *c, uint64_t thread)
{
	const struct email_view *v = c->r.emails;
	const struct mail_email *all = mail_ids_all(v->ids);

	for (uint32_t n = first_of_thread(v, thread); n != 0; n = all[n].next)
		if (email_is_there(v, n) && email_past_find(&c->past, all[n].guid) == NULL)
			return true;
	return false;
}

static int compare_threads(const void *left, const void *right)
{
	const struct changed_email *a = left, *b = right;

	return (a->thread > b->thread) - (a->thread < b->thread);
}

/* A thread is its Emails. One that came and went again counts too: a client may have seen it. */
static void find_threads(struct changes_reader *c)
{
	GArray *all = g_array_copy(c->past.emails);

	g_array_sort(all, compare_threads);
	for (guint i = 0; i < all->len;) {
		uint64_t thread = g_array_index(all, struct changed_email, i).thread;
		bool was = false, is = false, differs = false;

		for (; i < all->len; i++) {
			const struct changed_email *e =
				&g_array_index(all, struct changed_email, i);

			if (e->thread != thread)
				break;
			was |= e->was;
			is |= e->is;
			differs |= e->moved && !(e->was && e->is);
		}
		bool stays = differs && has_unchanged(c, thread);

		if (differs)
			add_number(c, thread, was || stays, is || stays);
	}
	g_array_free(all, TRUE);
}

/* ---- mailboxes; under mail_ids_lock() ---- */

/* Counts say something of threads: a change of one Email concerns all mailboxes of its thread. */
struct counted {
	struct bits threads;   /* that were looked at */
	GHashTable *mailboxes; /* by number */
};

static void count_thread(const struct email_view *v, uint32_t thread, struct counted *to)
{
	const struct mail_email *all = mail_ids_all(v->ids);
	const struct email_box *b;

	if (thread == 0 || thread >= v->thread_count || !bits_add_new(&to->threads, thread))
		return;
	for (uint32_t n = mail_ids_thread_first(v->ids, thread); n != 0; n = all[n].next)
		for (const struct mail_place *p = &all[n].at; p != NULL; p = email_next_place(v, p))
			if (email_at(v, p, &b) != NULL)
				(void)g_hash_table_add(to->mailboxes,
						       GSIZE_TO_POINTER(b->r.pin->id.v));
}

/* It may have become the trash, or is that no more. */
static void count_mailbox(const struct email_view *v, mailbox_id m, struct counted *to)
{
	struct email_walk w;
	uint32_t email;

	for (size_t i = 0; i < v->count; i++) {
		if (v->boxes[i].r.pin->id.v != m.v)
			continue;
		email_walk_start(v, &v->boxes[i], &w);
		while (email_walk_next(&w, &email) != NULL)
			count_thread(v, mail_ids_all(v->ids)[email].thread, to);
	}
}

/* The names that have come or gone: what is below them has another parent. */
static GPtrArray *changed_names(const struct changes_reader *c)
{
	GPtrArray *names = g_ptr_array_new();

	for (guint i = 0; i < c->past.mailboxes->len; i++)
		g_ptr_array_add(names,
				g_array_index(c->past.mailboxes, struct deleted_mailbox, i).name);
	for (size_t i = 0; i < c->boxes.count; i++)
		if (MAX(c->boxes.at[i].came, c->boxes.at[i].changed) > c->period.since)
			g_ptr_array_add(names, c->boxes.at[i].name);
	names_sort((char **)names->pdata, names->len);
	return names;
}

static void find_counted(const struct changes_reader *c, struct counted *to)
{
	const struct email_view *v = c->r.emails;

	for (guint i = 0; i < c->past.emails->len; i++)
		count_thread(v, mail_ids_find_thread(v->ids, changed_at(c, i)->thread), to);
	for (size_t i = 0; i < c->boxes.count; i++) {
		const struct email_mailbox *b = &c->boxes.at[i];

		if (b->changed > c->period.since)
			count_mailbox(v, b->id, to);
		if (b->newest > c->period.since)
			(void)g_hash_table_add(to->mailboxes, GSIZE_TO_POINTER(b->id.v));
	}
}

static void find_mailboxes(struct changes_reader *c, bool with_counts)
{
	struct counted counted = { thread_bits(c->r.emails), g_hash_table_new(NULL, NULL) };
	GPtrArray *names = changed_names(c);

	if (with_counts)
		find_counted(c, &counted);
	c->answer.only_counts = true;
	for (size_t i = 0; i < c->boxes.count; i++) {
		const struct email_mailbox *b = &c->boxes.at[i];
		bool was = b->came <= c->period.since;
		bool other = names_have_level((char **)names->pdata, names->len, span_str(b->name));

		if (other || g_hash_table_contains(counted.mailboxes, GSIZE_TO_POINTER(b->id.v)))
			add_number(c, b->id.v, was, b->came <= c->period.until);
		c->answer.only_counts &= !(was && other);
	}
	for (guint i = 0; i < c->past.mailboxes->len; i++) {
		const struct deleted_mailbox *m =
			&g_array_index(c->past.mailboxes, struct deleted_mailbox, i);

		if (m->number <= c->period.until)
			add_number(c, m->id.v, true, false);
	}
	(void)g_ptr_array_free(names, TRUE);
	g_hash_table_destroy(counted.mailboxes);
	bits_free(&counted.threads);
}

/* ---- the answer ---- */

static int compare_ids(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(guid));
}

static void find(struct changes_reader *c)
{
	Tm__ReadEmailChanges__Kind kind = c->request->kind;

	mail_ids_lock(c->r.emails->ids);
	if (kind == TM__READ_EMAIL_CHANGES__KIND__EMAILS)
		find_emails(c);
	else if (kind == TM__READ_EMAIL_CHANGES__KIND__THREADS)
		find_threads(c);
	else
		find_mailboxes(c, kind == TM__READ_EMAIL_CHANGES__KIND__MAILBOXES);
	mail_ids_unlock(c->r.emails->ids);
	g_array_sort(c->items, compare_ids);
}

static ProtobufCBinaryData data_of(const struct buf *b)
{
	return (ProtobufCBinaryData){ b->bytes, (uint8_t *)b->at };
}

static void put_part(struct changes_reader *c)
{
	const ProtobufCBinaryData *after = &c->request->after;
	uint32_t left = CLAMP(c->request->most, 1, EMAIL_CHANGES_TOLD_MAX);

	for (guint i = 0; i < c->items->len; i++) {
		const struct item *t = &g_array_index(c->items, struct item, i);

		if (!(t->was || t->is) ||
		    (after->len == sizeof(guid) && compare_ids(&t->id, after->data) <= 0))
			continue;
		if (left-- == 0) {
			c->answer.last = (ProtobufCBinaryData){ sizeof(guid), c->last.b };
			break;
		}
		struct buf *to = !t->was ? &c->created : t->is ? &c->updated : &c->destroyed;

		buf_put(to, t->id.b, sizeof(guid));
		c->last = t->id;
	}
	c->answer.until = c->period.until;
	c->answer.created = data_of(&c->created);
	c->answer.updated = data_of(&c->updated);
	c->answer.destroyed = data_of(&c->destroyed);
}

static int next(struct reader *r, Tm__ReadFrame *frame)
{
	struct changes_reader *c = (struct changes_reader *)r;
	int rc = email_view_learn(r->emails, clock_boot_ms() + READER_SLICE_MILLISECONDS);

	frame->state = &r->emails->state;
	if (rc != 0)
		return rc;
	if (c->period.until < c->period.since || c->period.until > r->emails->state.number)
		return email_past_refuse(ERR_NOT_FOUND, frame);
	rc = email_past_read(r->emails, &c->departures, &c->period, &c->past);
	if (rc != OK)
		return email_past_refuse(rc, frame);
	find(c);
	put_part(c);
	frame->email_changes = &c->answer;
	frame->end = true;
	return 0;
}

static void free_reader(struct reader *r)
{
	struct changes_reader *c = (struct changes_reader *)r;

	email_past_free(&c->past);
	g_array_free(c->items, TRUE);
	buf_free(&c->created);
	buf_free(&c->updated);
	buf_free(&c->destroyed);
	for (size_t i = 0; i < c->boxes.count; i++)
		g_free(c->boxes.at[i].name);
	g_free(c->boxes.at);
	g_free(c);
}

struct reader *changes_reader_new(struct email_view **v, const Tm__ReadEmailChanges *request,
				  const struct email_departures *d, struct email_mailboxes boxes,
				  bool follow)
{
	struct changes_reader *c = g_new0(struct changes_reader, 1);

	c->r = (struct reader){
		.next = next, .free = free_reader, .emails = *v, .needs_store = true
	};
	c->request = request;
	c->period.since = request->since->number;
	c->period.until = request->until != 0 ? request->until : (*v)->state.number;
	c->departures = *d;
	c->boxes = boxes;
	c->items = g_array_new(FALSE, FALSE, sizeof(struct item));
	tm__email_changes__init(&c->answer);
	c->answer.follow = follow;
	*v = NULL;
	return &c->r;
}
