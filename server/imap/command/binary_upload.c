#include "server/imap/command/binary_upload.h"

#include "server/front/ask.h"

struct binary_upload {
	struct assembly *all;
	void (*done)(struct session *s, Tm__Outcome outcome);
	uint32_t message; /* of all, that is at hand */

	struct uploaded from;
	uint64_t at; /* so much of it was read */
	struct binary_coder coder;
	struct buf out;
	struct upload *to;
	uint64_t written;
	struct ask *ask; /* a piece is being read; NULL: none is */
	bool waits;      /* for room in the upload */
};

static void go_on(struct binary_upload *b);

/* False: the window is full. */
static bool put(struct binary_upload *b)
{
	bool room = b->out.bytes == 0 || upload_put(b->to, buf_span(&b->out));

	b->written += b->out.bytes;
	buf_reset(&b->out);
	return room;
}

static void take(struct binary_upload *b, struct span bytes)
{
	b->at += bytes.bytes;
	binary_coder_feed(&b->coder, bytes, &b->out);
	b->waits = !put(b);
	if (!b->waits)
		go_on(b);
}

static void on_piece(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct binary_upload *b = data;

	(void)a;
	b->ask = NULL;
	if (session_is_dead(b->all->session))
		return;
	if (f->outcome == TM__OUTCOME__DONE && f->body.len > 0)
		take(b, span_of(f->body.data, f->body.len));
	else
		b->done(b->all->session,
			f->outcome == TM__OUTCOME__DONE || f->outcome == TM__OUTCOME__GONE
				? TM__OUTCOME__UNAVAILABLE
				: f->outcome);
}

static void ask_piece(struct binary_upload *b)
{
	struct ask *a = ask_new(front_loop(b->all->session->dialog.client.front));
	Tm__ReadBody *piece = ask_read(a, b->all->account, TM__READ__WHAT_BODY)->body;
	uint64_t left = b->from.size - b->at;

	piece->guid = (ProtobufCBinaryData){ sizeof(b->from.guid.b), b->from.guid.b };
	piece->at = b->at;
	piece->bytes = left < MESSAGE_CHUNK_BYTES ? (uint32_t)left : MESSAGE_CHUNK_BYTES;
	ask_needs(a, FEATURE_REREAD);
	ask_send_read(a, on_piece, b);
	b->ask = a;
}

static void end_message(struct binary_upload *b)
{
	binary_coder_end(&b->coder, &b->out);
	binary_coder_free(&b->coder);
	(void)put(b);
	if (b->written > b->all->limit)
		b->done(b->all->session, TM__OUTCOME__TOO_BIG);
	else
		upload_finish(b->to);
}

static void go_on(struct binary_upload *b)
{
	if (b->at == b->from.size)
		end_message(b);
	else if (b->from.bytes != NULL)
		take(b, span_of(b->from.bytes, (size_t)b->from.size));
	else
		ask_piece(b);
}

/* ---- one message after the other ---- */

static void on_ready(void *data)
{
	struct binary_upload *b = data;

	if (!b->waits || session_is_dead(b->all->session))
		return;
	b->waits = false;
	go_on(b);
}

static void on_stored(void *data, Tm__Outcome outcome);

static void next_message(struct binary_upload *b)
{
	struct assembly *a = b->all;
	struct upload_owner owner = { .data = b,
				      .ready = on_ready,
				      .stored = on_stored,
				      .unstored_bytes = &a->unstored_bytes,
				      .counts = true,
				      .payer = dialog_payer(&a->session->dialog),
				      .command_ms = a->session->dialog.client.command_ms };

	while (b->message < a->count && !upload_has_nul(a->uploads[b->message]))
		b->message++;
	if (b->message == a->count) {
		b->done(a->session, TM__OUTCOME__DONE);
		return;
	}
	b->from = upload_body(a->uploads[b->message]);
	b->at = b->written = 0;
	binary_coder_init(&b->coder, upload_binary_parts(a->uploads[b->message]));
	b->to = upload_begin(session_router(a->session), a->account, b->from.size, b->message > 0,
			     &owner);
	go_on(b);
}

static void on_stored(void *data, Tm__Outcome outcome)
{
	struct binary_upload *b = data;

	if (session_is_dead(b->all->session))
		return;
	if (outcome != TM__OUTCOME__DONE) {
		b->done(b->all->session, outcome);
		return;
	}
	upload_drop(&b->all->uploads[b->message]);
	b->all->uploads[b->message++] = b->to;
	b->to = NULL;
	next_message(b);
}

bool binary_upload_can(const struct assembly *a)
{
	bool known = session_knows(a->session, FEATURE_REREAD);

	for (uint32_t i = 0; i < a->count; i++)
		if (upload_has_nul(a->uploads[i]) &&
		    (upload_binary_parts(a->uploads[i]) == NULL ||
		     (!known && upload_body(a->uploads[i]).bytes == NULL)))
			return false;
	return true;
}

void binary_upload_begin(struct binary_upload **ret, struct assembly *a, struct command *c,
			 void (*done)(struct session *s, Tm__Outcome outcome))
{
	struct binary_upload *b = *ret = arena_zalloc(&c->arena, sizeof(*b));

	b->all = a;
	b->done = done;
	next_message(b);
}

void binary_upload_drop(struct binary_upload **bb)
{
	struct binary_upload *b = *bb;

	if (b == NULL)
		return;
	*bb = NULL;
	ask_drop(&b->ask);
	upload_drop(&b->to);
	binary_coder_free(&b->coder);
	buf_free(&b->out);
}
