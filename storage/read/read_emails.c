/* read_emails.c: the reader behind Email/get and Thread/get (RFC 8621): facts of Emails from pins,
 * and what is wanted of the mails themselves from the store. A frame ends when it is full, or when
 * others shall get the thread. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/mail/mime_scan.h"
#include "storage/mail/text_match.h"
#include "storage/read/body_access.h"
#include "storage/read/email_readers.h"

#include <glib.h>

struct emails_reader {
	struct reader r; /* first */
	const Tm__ReadEmails *request;
	bool begun;
	size_t next;     /* of what was asked for */
	GArray *thread;  /* Emails of the one before `next` */
	guint in_thread; /* the next of them */

	/* Of one frame. */
	struct arena arena;
	size_t bytes;
	Tm__EmailsAnswer answer;
	struct buf shape_bytes;
};

/* ---- flags ---- */

static void add_keyword(struct arena *a, Tm__Email *out, struct span name)
{
	char *copy = arena_strdup(a, name);

	for (size_t i = 0; i < name.bytes; i++)
		copy[i] = (char)ascii_lower((unsigned char)copy[i]);
	for (size_t i = 0; i < out->n_keywords; i++)
		if (strcmp(out->keywords[i], copy) == 0)
			return;
	out->keywords = arena_more(a, out->keywords, out->n_keywords, sizeof(*out->keywords));
	out->keywords[out->n_keywords++] = copy;
}

/* One more of its messages. */
static void add_place(struct arena *a, Tm__Email *out, const struct email_box *b,
		      const struct page_entry *e)
{
	const struct mailbox_pages *pin = b->r.pin;
	struct flag_set set = pages_flags(pin, e);
	uint32_t seen = out->n_places == 0 ? FLAG_SEEN : out->system & FLAG_SEEN;
	Tm__EmailPlace *p = arena_alloc(a, sizeof(*p));

	tm__email_place__init(p);
	p->mailbox = pin->id.v;
	p->uid = e->uid;
	out->places = arena_more(a, out->places, out->n_places, sizeof(*out->places));
	out->places[out->n_places++] = p;
	out->system = ((out->system | set.system) & ~(uint32_t)FLAG_SEEN) | (seen & set.system);
	for (uint32_t i = 0; i < set.count; i++)
		add_keyword(a, out, keywords_name(pin->keywords, set.keywords[i]));
}

/* ---- one Email ---- */

/* NULL: none of its messages is visible. Under mail_ids_lock(). */
static Tm__Email *describe(const struct email_view *v, uint32_t email, struct arena *a)
{
	const struct mail_email *e = &mail_ids_all(v->ids)[email];
	Tm__Email *out = arena_alloc(a, sizeof(*out));

	tm__email__init(out);
	for (const struct mail_place *p = &e->at; p != NULL; p = email_next_place(v, p)) {
		const struct email_box *b;
		const struct page_entry *entry = email_at(v, p, &b);

		if (entry != NULL)
			add_place(a, out, b, entry);
	}
	if (out->n_places == 0)
		return NULL;
	out->guid = arena_copy_bytes(a, span_of(e->guid.b, sizeof(e->guid.b)));
	out->thread = mail_ids_thread_id(v->ids, e->thread);
	out->size = e->size;
	out->received = e->received;
	return out;
}

struct mail_bytes {
	const struct emails_reader *reader;
	const struct message_info *mail;
};

static int read_bytes(void *data, uint64_t offset, size_t bytes, struct buf *out)
{
	const struct mail_bytes *m = data;
	const struct reader *r = &m->reader->r;

	if (r->stop != NULL && *r->stop)
		return ERR_CLOSED;
	return store_body(r->emails->store, r->emails->partition, m->mail->guid, offset, bytes,
			  out);
}

static int add_preview(struct emails_reader *s, guid mail, const struct shape *shape,
		       Tm__Email *out)
{
	const struct email_view *v = s->r.emails;
	const struct stored_body body = { v->store, v->partition, mail, s->r.stop };
	struct buf text = { 0 };
	int rc = body_put_preview(&body, shape, &text);

	if (rc == OK)
		out->preview = arena_strdup(&s->arena, buf_span(&text));
	s->bytes += text.bytes;
	buf_free(&text);
	return rc;
}

static int add_header(struct emails_reader *s, const struct mail_source *m, Tm__Email *out)
{
	uint64_t all = m->shape->root->header_bytes;
	struct buf header = { 0 };
	int rc = m->read(m->data, 0, all < EMAIL_HEADER_MAX_BYTES ? all : EMAIL_HEADER_MAX_BYTES,
			 &header);

	if (rc == OK)
		out->header = arena_copy_bytes(&s->arena, buf_span(&header));
	s->bytes += header.bytes;
	buf_free(&header);
	return rc;
}

static int unless_tolerated(const Tm__ReadEmails *q, int rc)
{
	return rc == ERR_MISSING && q->tolerates_loss ? OK : rc;
}

/* What stands in the mail itself. */
static int add_contents(struct emails_reader *s, const struct message_info *mail, Tm__Email *out)
{
	const Tm__ReadEmails *q = s->request;
	struct mail_bytes from = { s, mail };
	struct mail_source source = { .read = read_bytes, .data = &from };

	if (!q->shapes && !q->previews && !q->headers)
		return OK;
	int rc = email_read_shape(s->r.emails, mail, &s->shape_bytes, &s->arena, &source.shape);

	if (rc == ERR_MISSING && q->tolerates_loss) { /* it appears as an empty message */
		buf_reset(&s->shape_bytes);
		shape_encode(mime_scan_whole(&s->arena, span_of("", 0)), &s->shape_bytes);
		out->shape = arena_copy_bytes(&s->arena, buf_span(&s->shape_bytes));
		s->bytes += out->shape.len;
		return OK;
	}
	if (rc == OK && q->shapes)
		out->shape = arena_copy_bytes(&s->arena, buf_span(&s->shape_bytes));
	if (rc == OK && q->previews)
		rc = unless_tolerated(q, add_preview(s, mail->guid, source.shape, out));
	if (rc == OK && q->headers)
		rc = unless_tolerated(q, add_header(s, &source, out));
	s->bytes += out->shape.len;
	return rc;
}

static int add_email(struct emails_reader *s, uint32_t email)
{
	const struct email_view *v = s->r.emails;
	Tm__EmailsAnswer *a = &s->answer;

	if (email == 0)
		return OK;
	mail_ids_lock(v->ids);
	Tm__Email *out = describe(v, email, &s->arena);
	struct message_info mail = email_mail(v, email);

	mail_ids_unlock(v->ids);
	int rc = out == NULL ? ERR_NOT_FOUND : add_contents(s, &mail, out);

	if (rc == ERR_NOT_FOUND)
		return OK;
	if (rc != OK)
		return rc;
	a->emails = arena_more(&s->arena, a->emails, a->n_emails, sizeof(*a->emails));
	a->emails[a->n_emails++] = out;
	s->bytes += tm__email__get_packed_size(out) - out->shape.len - out->header.len;
	s->r.progress++;
	return OK;
}

/* ---- which ones ---- */

struct dated {
	int64_t received;
	guid guid;
	uint32_t email;
};

static gint oldest_first(gconstpointer a, gconstpointer b)
{
	const struct dated *x = a, *y = b;

	if (x->received != y->received)
		return x->received < y->received ? -1 : 1;
	return memcmp(x->guid.b, y->guid.b, sizeof(x->guid.b));
}

static void open_thread(struct emails_reader *s, uint64_t id)
{
	struct mail_ids *x = s->r.emails->ids;

	g_array_set_size(s->thread, 0);
	s->in_thread = 0;
	mail_ids_lock(x);
	uint32_t thread = mail_ids_find_thread(x, id);

	for (uint32_t n = thread == 0 ? 0 : mail_ids_thread_first(x, thread); n != 0;
	     n = mail_ids_all(x)[n].next) {
		const struct mail_email *e = &mail_ids_all(x)[n];
		struct dated d = { e->received, e->guid, n };

		g_array_append_val(s->thread, d);
	}
	mail_ids_unlock(x);
	g_array_sort(s->thread, oldest_first);
}

static uint32_t find_email(const struct emails_reader *s, const ProtobufCBinaryData *id)
{
	struct mail_ids *x = s->r.emails->ids;
	guid g;

	if (id->len != sizeof(g.b))
		return 0;
	memcpy(g.b, id->data, sizeof(g.b));
	mail_ids_lock(x);
	uint32_t email = mail_ids_find(x, g);

	mail_ids_unlock(x);
	return email;
}

/* False: that was all. *ret may be 0: there is none. */
static bool next_email(struct emails_reader *s, uint32_t *ret)
{
	const Tm__ReadEmails *q = s->request;

	*ret = 0;
	if (s->in_thread < s->thread->len) {
		*ret = g_array_index(s->thread, struct dated, s->in_thread++).email;
		return true;
	}
	if (s->next < q->n_guids) {
		*ret = find_email(s, &q->guids[s->next++]);
		return true;
	}
	if (s->next - q->n_guids == q->n_threads)
		return false;
	open_thread(s, q->threads[s->next++ - q->n_guids]);
	return true;
}

/* ---- the reader ---- */

static void begin_frame(struct emails_reader *s, Tm__ReadFrame *frame)
{
	arena_reset(&s->arena);
	s->bytes = 0;
	tm__emails_answer__init(&s->answer);
	s->answer.begins = !s->begun;
	s->begun = true;
	frame->emails = &s->answer;
}

static int next(struct reader *r, Tm__ReadFrame *frame)
{
	struct emails_reader *s = (struct emails_reader *)r;
	uint64_t until = clock_boot_ms() + READER_SLICE_MILLISECONDS;
	uint32_t email;
	int rc = email_view_learn(r->emails, until);

	frame->state = &r->emails->state;
	if (rc != 0)
		return rc;
	begin_frame(s, frame);
	while (next_email(s, &email)) {
		rc = add_email(s, email);
		if (rc != OK)
			return rc;
		if (s->bytes >= READ_FRAME_MAX_BYTES || clock_boot_ms() >= until)
			return 1;
	}
	frame->end = true;
	return 0;
}

static void free_reader(struct reader *r)
{
	struct emails_reader *s = (struct emails_reader *)r;

	g_array_free(s->thread, TRUE);
	arena_free(&s->arena);
	buf_free(&s->shape_bytes);
	g_free(s);
}

int emails_reader_new(struct email_view **v, const Tm__ReadEmails *request, struct reader **ret)
{
	struct emails_reader *s = g_new0(struct emails_reader, 1);

	s->r = (struct reader){
		.next = next, .free = free_reader, .emails = *v, .store = (*v)->store
	};
	*v = NULL;
	s->request = request;
	s->thread = g_array_new(FALSE, FALSE, sizeof(struct dated));
	arena_init(&s->arena);
	*ret = &s->r;
	if (request->n_guids <= EMAILS_ASKED_MAX && request->n_threads <= EMAILS_ASKED_MAX)
		return OK;
	reader_free(ret);
	return ERR_BAD_INPUT;
}
