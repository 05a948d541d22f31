#include "server/jmap/call/blob_load.h"

#include "server/jmap/call/blob_read.h"
#include "storage/base/mem.h"

struct blob_load {
	struct jmap_blob blob;
	blob_then *then;
	struct blob_extent extent;
	struct kept_blob *loaded; /* NULL: blob_load_keep() has taken it */
	enum blob_result result;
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
	if (l != NULL)
		kept_blob_free(&l->loaded);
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

/* A known size is charged at once, so that concurrent loads do not all fail halfway. That happens
 * with the first piece, because the client can write any size into the id of an upload. */
static bool add_piece(struct jmap_session *s, struct span piece)
{
	const struct blob_extent *e = &s->load->extent;
	struct kept_blob *b = s->load->loaded;

	if (!memory_charge_raise(&b->charge, dialog_payer(&s->http.dialog),
				 e->has_size ? e->range.bytes : b->bytes.bytes + piece.bytes))
		return false;
	buf_put_span(&b->bytes, piece);
	return true;
}

static void on_located(struct jmap_session *s, enum blob_result result)
{
	if (result == BLOB_DONE)
		blob_read(s, &s->load->blob, &s->load->extent, add_piece, finish);
	else
		finish(s, result);
}

void blob_load(struct jmap_session *s, const struct jmap_blob *b, blob_then *then)
{
	struct blob_load *l = s->load = mem_zalloc(1, sizeof(*l));

	*l = (struct blob_load){ .blob = *b, .then = then };
	l->loaded = mem_zalloc(1, sizeof(*l->loaded));
	blob_locate(s, b, false, &l->extent, on_located);
}
