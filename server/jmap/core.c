/* core.c: the methods of urn:ietf:params:jmap:core (RFC 8620 4, 6.3). */
#include "server/jmap/call/blob_load.h"
#include "server/jmap/call/set.h"

extern const struct jmap_method jmap_core_methods[];

static void echo(struct jmap_call *c)
{
	(void)json_object_update(c->result, (json_t *)(uintptr_t)c->arguments);
	jmap_answer(c);
}

/* ---- Blob/copy: each is read at the source, and becomes an upload ---- */

struct blob_copy {
	size_t next; /* of the ids */
	const char *id;
	struct jmap_blob blob;
	json_t *copied, *met;     /* by id */
	struct kept_blob *weight; /* of its bytes, while they go up */
};

static void copy_next(struct jmap_call *c);

static void on_stored(struct jmap_session *s, Tm__Outcome outcome, const struct jmap_blob *blob)
{
	struct jmap_call *c = jmap_call_of(s);
	const struct blob_copy *b = c->state;
	struct buf id = { 0 };

	if (blob != NULL) {
		jmap_blob_put_id(blob, &id);
		(void)json_object_set_new(b->copied, b->id, json_stringn(id.at, id.bytes));
		buf_free(&id);
	} else {
		set_refuse_outcome(c, "notCopied", b->id, outcome);
	}
	jmap_go_on(c, copy_next);
}

/* An upload is there for all accounts of its client already (upload.c). */
static void on_loaded(struct jmap_session *s, const struct buf *bytes)
{
	struct jmap_call *c = jmap_call_of(s);
	struct blob_copy *b = c->state;

	if (bytes == NULL) {
		on_stored(s,
			  blob_load_may_work_later(s) ? TM__OUTCOME__UNAVAILABLE
						      : TM__OUTCOME__GONE,
			  NULL);
	} else if (b->blob.is_upload) {
		on_stored(s, TM__OUTCOME__DONE, &b->blob);
	} else {
		b->weight = blob_load_keep(s);
		jmap_wait(c);
		jmap_upload_store(s, &b->weight->bytes, on_stored);
	}
}

static void finish_copy(struct jmap_call *c)
{
	const struct blob_copy *b = c->state;

	(void)json_object_set(c->result, "copied",
			      json_object_size(b->copied) > 0 ? b->copied : json_null());
	if (json_object_get(c->result, "notCopied") == NULL)
		(void)json_object_set_new(c->result, "notCopied", json_null());
	jmap_answer(c);
}

static void copy_next(struct jmap_call *c)
{
	struct blob_copy *b = c->state;
	const json_t *ids = json_object_get(c->arguments, "blobIds");

	kept_blob_free(&b->weight);
	do
		b->id = json_string_value(json_array_get(ids, b->next++));
	while (b->id != NULL && json_object_get(b->met, b->id) != NULL);
	if (b->id == NULL) {
		finish_copy(c);
		return;
	}
	(void)json_object_set_new(b->met, b->id, json_true());
	if (jmap_blob_read_id(span_str(b->id), &b->blob))
		blob_load(jmap_session_of_call(c), &b->blob, on_loaded);
	else
		on_stored(jmap_session_of_call(c), TM__OUTCOME__GONE, NULL);
}

static void drop_copy(void *data)
{
	kept_blob_free(&((struct blob_copy *)data)->weight);
}

static void blob_copy(struct jmap_call *c)
{
	struct blob_copy *b = c->state = arena_zalloc(jmap_arena(c), sizeof(*b));

	b->copied = jmap_keep(c, json_object());
	b->met = jmap_keep(c, json_object());
	jmap_at_end(c, drop_copy, b);
	jmap_turn_to_source(c, true);
	jmap_go_on(c, copy_next);
}

static const struct jmap_argument copy_arguments[] = {
	{ "fromAccountId", JMAP_ACCOUNT, true },
	{ "accountId", JMAP_ACCOUNT, true },
	{ "blobIds", JMAP_IDS, true },
	{ NULL, JMAP_ANY, false },
};

const struct jmap_method jmap_core_methods[] = {
	{ "Core/echo", JMAP_CORE, NULL, echo },
	{ "Blob/copy", JMAP_CORE, copy_arguments, blob_copy },
	{ NULL, 0, NULL, NULL },
};
