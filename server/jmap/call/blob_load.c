#include "server/jmap/call/blob_load.h"

#include "server/jmap/call/blob_read.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"

/* The wait is bounded, because calls that keep several blobs can wait for each other. */
enum { WAIT_MAX_MILLISECONDS = 20 * 1000, RETRY_MILLISECONDS = 50 };

struct blob_load {
	struct jmap_blob blob;
	blob_then *then;
	struct blob_extent extent;
	struct kept_blob *loaded; /* NULL: blob_load_keep() has taken it */
	enum blob_result result;

	/* For the wait for memory. */
	size_t kept_bytes;    /* of the call's other blobs */
	size_t refused_bytes; /* 0: the last read had enough memory */
	uint64_t until_ms;
	struct loop_timer *timer; /* NULL: it has not waited */
};

void kept_blob_free(struct kept_blob **b)
{
	if (*b == NULL)
		return;
	buf_free(&(*b)->bytes);
	memory_charge_lower(&(*b)->charge, 0);
	free(*b);
	*b = NULL;
}

static void free_load(struct blob_load *l)
{
	if (l == NULL)
		return;
	kept_blob_free(&l->loaded);
	loop_timer_free(&l->timer);
	free(l);
}

void blob_load_drop(struct jmap_session *s)
{
	free_load(s->load);
	s->load = NULL;
}

bool blob_load_may_work_later(const struct jmap_session *s)
{
	return s->loaded->result == BLOB_UNAVAILABLE;
}

struct kept_blob *blob_load_keep(struct jmap_session *s)
{
	struct kept_blob *b = s->loaded->loaded;

	s->loaded->loaded = NULL;
	return b;
}

/* The callback may load the next blob. */
static void finish(struct jmap_session *s, enum blob_result result)
{
	struct blob_load *l = s->loaded = s->load;

	s->load = NULL;
	l->result = result;
	l->then(s, result == BLOB_DONE ? &l->loaded->bytes : NULL);
	free_load(l);
}

/* A known size is charged up front, so that concurrent loads do not all fail halfway. That happens
 * with the first piece, because the client can write any size into the id of an upload. */
static bool add_piece(struct jmap_session *s, struct span piece)
{
	const struct blob_extent *e = &s->load->extent;
	struct kept_blob *b = s->load->loaded;
	size_t bytes = e->has_size ? e->range.bytes : b->bytes.bytes + piece.bytes;

	if (!memory_charge_raise(&b->charge, dialog_payer(&s->http.dialog), bytes)) {
		s->load->refused_bytes = bytes;
		return false;
	}
	buf_put_span(&b->bytes, piece);
	return true;
}

static void on_read(struct jmap_session *s, enum blob_result result);

static void on_timer(void *data)
{
	struct jmap_session *s = data;
	struct blob_load *l = s->load;
	struct dialog *d = &s->http.dialog;

	if (!dialog_is_heard(d))
		return;
	enum memory_outlook outlook =
		memory_outlook(dialog_payer(d), l->kept_bytes, l->refused_bytes);

	if (outlook == MEMORY_DOES_NOT_FIT || loop_now_ms(d->loop) >= l->until_ms) {
		finish(s, BLOB_UNAVAILABLE);
	} else if (outlook == MEMORY_FITS_SOON) {
		loop_timer_start(l->timer, RETRY_MILLISECONDS, 0);
	} else {
		l->refused_bytes = 0;
		blob_read(s, &l->blob, &l->extent, add_piece, on_read);
	}
}

static void on_read(struct jmap_session *s, enum blob_result result)
{
	struct blob_load *l = s->load;
	struct loop *loop = s->http.dialog.loop;

	if (result != BLOB_UNAVAILABLE || l->refused_bytes == 0) {
		finish(s, result);
		return;
	}
	buf_free(&l->loaded->bytes);
	memory_charge_lower(&l->loaded->charge, 0);
	if (l->timer == NULL) {
		l->timer = loop_timer_new(loop, on_timer, s);
		l->until_ms = loop_now_ms(loop) + WAIT_MAX_MILLISECONDS;
	}
	loop_timer_start(l->timer, RETRY_MILLISECONDS, 0);
}

static void on_located(struct jmap_session *s, enum blob_result result)
{
	if (result == BLOB_DONE)
		blob_read(s, &s->load->blob, &s->load->extent, add_piece, on_read);
	else
		finish(s, result);
}

void blob_load_another(struct jmap_session *s, const struct jmap_blob *b, size_t kept_bytes,
		       blob_then *then)
{
	struct blob_load *l = s->load = mem_zalloc(1, sizeof(*l));

	*l = (struct blob_load){ .blob = *b, .then = then, .kept_bytes = kept_bytes };
	l->loaded = mem_zalloc(1, sizeof(*l->loaded));
	l->loaded->charge.is_brief = true;
	blob_locate(s, b, false, &l->extent, on_located);
}

void blob_load(struct jmap_session *s, const struct jmap_blob *b, blob_then *then)
{
	blob_load_another(s, b, 0, then);
}
