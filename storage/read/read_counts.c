/* read_counts.c: the reader behind the counts of Mailbox/get (RFC 8621, 2): one pass says which
 * Emails and threads are unread, one more counts them in each mailbox. Mail in the trash is as if
 * it were of threads of its own. */
#include "storage/base/clock.h"
#include "storage/read/email_readers.h"

#include <glib.h>

/* What is known of an Email. */
enum {
	UNSEEN = 1 << 0, /* one message or more */
	DRAFT = 1 << 1,
	TRASHED = 1 << 2, /* one is in the trash */
	KEPT = 1 << 3,    /* one is elsewhere */
};

struct counts_reader {
	struct reader r; /* first */
	struct arena arena;
	Tm__MailboxCounts answer;
};

struct pass {
	const struct email_view *v;
	uint8_t *emails;                /* as above, by number */
	struct bits unread;             /* threads with an unread Email outside the trash, */
	struct bits unread_in;          /* ... and in it */
	uint32_t *email_at, *thread_at; /* in which mailbox it was counted last, from 1 */
};

static bool is_unread(uint8_t known)
{
	return (known & (UNSEEN | DRAFT)) == UNSEEN;
}

static void look_at(struct pass *p, const struct email_box *b)
{
	const struct mailbox_pages *pin = b->r.pin;
	const struct page_entry *e;
	struct email_walk w;
	uint32_t n;

	email_walk_start(p->v, b, &w);
	while ((e = email_walk_next(&w, &n)) != NULL) {
		uint32_t system = flag_sets_system(pin->sets, e->set);

		p->emails[n] |= (uint8_t)(((system & FLAG_SEEN) == 0 ? UNSEEN : 0) |
					  ((system & FLAG_DRAFT) != 0 ? DRAFT : 0) |
					  (b->trash ? TRASHED : KEPT));
	}
}

static void find_unread_threads(struct pass *p)
{
	const struct mail_email *emails = mail_ids_all(p->v->ids);

	for (uint32_t n = 1; n < p->v->email_count; n++) {
		if (!is_unread(p->emails[n]))
			continue;
		if ((p->emails[n] & KEPT) != 0)
			bits_add(&p->unread, emails[n].thread);
		if ((p->emails[n] & TRASHED) != 0)
			bits_add(&p->unread_in, emails[n].thread);
	}
}

static void count(struct pass *p, uint32_t box, Tm__MailboxCount *out)
{
	const struct email_box *b = &p->v->boxes[box];
	const struct mail_email *emails = mail_ids_all(p->v->ids);
	struct email_walk w;
	uint32_t n;

	email_walk_start(p->v, b, &w);
	while (email_walk_next(&w, &n) != NULL) {
		uint32_t thread = emails[n].thread;

		if (p->email_at[n] == box + 1)
			continue; /* it is there twice */
		p->email_at[n] = box + 1;
		out->emails++;
		out->unread_emails += is_unread(p->emails[n]);
		if (p->thread_at[thread] == box + 1)
			continue;
		p->thread_at[thread] = box + 1;
		out->threads++;
		out->unread_threads += bits_has(b->trash ? &p->unread_in : &p->unread, thread);
	}
}

static int by_number(const void *left, const void *right)
{
	uint64_t a = (*(const Tm__MailboxCount *const *)left)->mailbox;
	uint64_t b = (*(const Tm__MailboxCount *const *)right)->mailbox;

	return (a > b) - (a < b);
}

static void count_all(struct counts_reader *s, struct pass *p)
{
	Tm__MailboxCounts *a = &s->answer;

	a->mailboxes = arena_alloc(&s->arena, (p->v->count + 1) * sizeof(*a->mailboxes));
	for (uint32_t i = 0; i < p->v->count; i++) {
		Tm__MailboxCount *out = arena_alloc(&s->arena, sizeof(*out));

		tm__mailbox_count__init(out);
		out->mailbox = p->v->boxes[i].r.pin->id.v;
		count(p, i, out);
		if (out->emails > 0)
			a->mailboxes[a->n_mailboxes++] = out;
	}
	qsort(a->mailboxes, a->n_mailboxes, sizeof(*a->mailboxes), by_number);
}

static int next(struct reader *r, Tm__ReadFrame *frame)
{
	struct counts_reader *s = (struct counts_reader *)r;
	const struct email_view *v = r->emails;
	int rc = email_view_learn(r->emails, clock_boot_ms() + READER_SLICE_MILLISECONDS);

	frame->state = &r->emails->state;
	if (rc != 0)
		return rc;
	struct pass p = { .v = v,
			  .emails = mem_zalloc(v->email_count, sizeof(*p.emails)),
			  .unread = thread_bits(v),
			  .unread_in = thread_bits(v),
			  .email_at = mem_zalloc(v->email_count, sizeof(*p.email_at)),
			  .thread_at = mem_zalloc(v->thread_count, sizeof(*p.thread_at)) };

	mail_ids_lock(v->ids);
	for (size_t i = 0; i < v->count; i++)
		look_at(&p, &v->boxes[i]);
	find_unread_threads(&p);
	count_all(s, &p);
	mail_ids_unlock(v->ids);
	free(p.emails);
	free(p.email_at);
	free(p.thread_at);
	bits_free(&p.unread);
	bits_free(&p.unread_in);
	frame->counts = &s->answer;
	frame->end = true;
	return 0;
}

static void free_reader(struct reader *r)
{
	struct counts_reader *s = (struct counts_reader *)r;

	arena_free(&s->arena);
	g_free(s);
}

struct reader *counts_reader_new(struct email_view **v)
{
	struct counts_reader *s = g_new0(struct counts_reader, 1);

	s->r = (struct reader){ .next = next, .free = free_reader, .emails = *v };
	*v = NULL;
	arena_init(&s->arena);
	tm__mailbox_counts__init(&s->answer);
	return &s->r;
}
