/* read_copies.c: the reader behind COPY and MOVE to another account: messages as a CopyIn wants
 * them, each behind the chunks that it is made of. What can change of them comes from the pin.
 *
 * An answer that was cut is gone on with from the message, and the chunk of it, that came last. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/read/look_ahead.h"
#include "storage/state/store_body.h"

#include <glib.h>

enum { ROW_BYTES = 64 };

struct copies_reader {
	struct reader r; /* first */
	const Tm__ReadCopies *request;
	const Tm__ReadPosition *from; /* NULL: from the beginning; or when it has been reached */
	struct uidset uids;
	struct pages_walk walk;
	bool started;
	struct look_ahead ahead;
	uint32_t chunk; /* the next of the body at hand */
	struct buf slice;

	/* The frame. */
	struct arena arena;
	size_t bytes;
	GPtrArray *messages, *chunks, *names;
	uint16_t name_of[MAILBOX_KEYWORDS_MAX]; /* slot -> its place in `names`, and 1 */
	Tm__CopiesAnswer answer;
	Tm__ReadPosition position;
};

/* The message at hand, or NULL if there are no more. */
static int current(struct copies_reader *c, struct looked_up **ret)
{
	int rc = OK;

	while (rc == OK && !look_ahead_current(&c->ahead, ret)) {
		look_ahead_take(&c->ahead, &c->walk, false);
		rc = look_ahead_read(&c->ahead, &c->r);
	}
	return rc;
}

/* ---- chunks ---- */

static void put_chunk(struct copies_reader *c, const struct message_info *m, bool shape, uint32_t n,
		      struct span bytes)
{
	Tm__PutChunk *p = arena_alloc(&c->arena, sizeof(*p));
	struct span copy = arena_copy(&c->arena, bytes);
	struct span g = arena_copy(&c->arena, span_of(m->guid.b, sizeof(m->guid.b)));

	tm__put_chunk__init(p);
	p->guid = (ProtobufCBinaryData){ g.bytes, (uint8_t *)(uintptr_t)g.at };
	p->shape = shape;
	p->n = n;
	p->bytes = (ProtobufCBinaryData){ copy.bytes, (uint8_t *)(uintptr_t)copy.at };
	g_ptr_array_add(c->chunks, p);
	c->bytes += bytes.bytes;
}

static uint32_t chunk_count(uint64_t bytes)
{
	return (uint32_t)((bytes + MESSAGE_CHUNK_BYTES - 1) / MESSAGE_CHUNK_BYTES);
}

static int put_body_chunk(struct copies_reader *c, const struct message_info *m)
{
	uint64_t at = (uint64_t)c->chunk * MESSAGE_CHUNK_BYTES;
	uint64_t left = m->size - at;

	buf_reset(&c->slice);
	int rc = store_body(c->r.store, c->r.partition, m->guid, at,
			    left < MESSAGE_CHUNK_BYTES ? (size_t)left : MESSAGE_CHUNK_BYTES,
			    &c->slice);
	if (rc == OK)
		put_chunk(c, m, false, c->chunk++, buf_span(&c->slice));
	return rc;
}

static int put_shape(struct copies_reader *c, const struct message_info *m, uint32_t *count)
{
	buf_reset(&c->slice);
	int rc = store_shape(c->r.store, c->r.partition, m, &c->slice);

	*count = chunk_count(c->slice.bytes);
	for (uint32_t n = 0; rc == OK && n < *count; n++) {
		size_t at = (size_t)n * MESSAGE_CHUNK_BYTES;
		size_t left = c->slice.bytes - at;

		put_chunk(c, m, true, n,
			  span_of(c->slice.at + at,
				  left < MESSAGE_CHUNK_BYTES ? left : MESSAGE_CHUNK_BYTES));
	}
	return rc;
}

/* ---- rows ---- */

static uint32_t name_index(struct copies_reader *c, uint16_t slot)
{
	if (c->name_of[slot] == 0) {
		struct span name = keywords_name(c->r.pin->keywords, slot);

		g_ptr_array_add(c->names, arena_strdup(&c->arena, name));
		c->name_of[slot] = (uint16_t)c->names->len;
		c->bytes += name.bytes + 4;
	}
	return c->name_of[slot] - 1u;
}

/* Returns their octets. */
static size_t put_notes(struct copies_reader *c, Tm__CopiedMessage *to)
{
	size_t bytes = 0;

	to->notes = notes_taken_along(notes_of(&c->r.pin->notes, to->uid), c->r.asker, &c->arena,
				      &to->n_notes);
	for (size_t i = 0; i < to->n_notes; i++)
		bytes += note_bytes(strlen(to->notes[i]->name), to->notes[i]->value.len);
	return bytes;
}

static void put_row(struct copies_reader *c, const struct looked_up *m, uint32_t shape_chunks)
{
	Tm__CopiedMessage *to = arena_alloc(&c->arena, sizeof(*to));
	struct message_info *info = arena_alloc(&c->arena, sizeof(*info));
	struct flag_set set = flag_sets_get(c->r.pin->sets, m->entry->set);

	*info = m->info;
	info->chunks = chunk_count(info->size); /* also what stood in the row of an Append */
	info->shape_chunks = shape_chunks;
	info->savedate = 0;
	tm__copied_message__init(to);
	to->uid = m->entry->uid;
	to->row = arena_alloc(&c->arena, sizeof(*to->row));
	message_info_to_row(info, to->row);
	to->system = set.system;
	to->keywords = arena_alloc(&c->arena, (set.count + 1) * sizeof(*to->keywords));
	for (uint32_t i = 0; i < set.count; i++)
		to->keywords[to->n_keywords++] = name_index(c, set.keywords[i]);
	g_ptr_array_add(c->messages, to);
	c->bytes += ROW_BYTES + 2 * (size_t)set.count + put_notes(c, to);
}

/* ---- frames ---- */

static bool is_full(const struct copies_reader *c, uint64_t until)
{
	return c->bytes >= READ_FRAME_MAX_BYTES || clock_boot_ms() >= until ||
	       (c->r.stop != NULL && *c->r.stop);
}

static void prefetch_bodies(struct copies_reader *c)
{
	struct look_ahead *l = &c->ahead;

	if (!look_ahead_begin_plan(l))
		return;
	for (; l->planned < l->count; l->planned++) {
		const struct looked_up *m = &l->at[l->planned];

		if (m->found &&
		    !store_plan_read(c->r.store, c->r.partition, m->info.guid, 0, m->info.size))
			break;
	}
	store_prefetch(c->r.store);
}

/* The message at hand, or a part of it. */
static int put_message(struct copies_reader *c, const struct looked_up *m, uint64_t until)
{
	uint32_t shape_chunks = m->info.shape_chunks == 0 ? 1 : m->info.shape_chunks;
	int rc = OK;

	if (c->r.has_view && c->request->chunks && c->chunk == 0)
		prefetch_bodies(c);
	while (rc == OK && c->request->chunks && c->chunk < chunk_count(m->info.size)) {
		rc = put_body_chunk(c, &m->info);
		if (rc == OK && is_full(c, until))
			return OK;
	}
	if (rc == OK && c->request->chunks)
		rc = put_shape(c, &m->info, &shape_chunks);
	if (rc == OK)
		put_row(c, m, shape_chunks);
	if (rc != OK && rc != ERR_NOT_FOUND) /* expunged, and collected */
		return rc;
	c->chunk = 0;
	c->ahead.next++;
	return OK;
}

static void start(struct copies_reader *c)
{
	const Tm__ReadPosition *from = c->from;

	c->started = true;
	if (from != NULL && from->uid > 1)
		uidset_remove_range(&c->uids, 1, from->uid - 1);
	pages_walk_start(c->r.pin, &c->uids, &c->walk);
}

/* Some of its chunks came before the cut. */
static void go_on(struct copies_reader *c, const struct looked_up *m)
{
	if (c->from != NULL && m->entry->uid == c->from->uid &&
	    c->from->part <= chunk_count(m->info.size))
		c->chunk = c->from->part;
	c->from = NULL;
}

static void hand_out(struct copies_reader *c, const struct looked_up *next, Tm__ReadFrame *frame)
{
	tm__copies_answer__init(&c->answer);
	c->answer.special_use = c->r.special_use;
	c->answer.n_messages = c->messages->len;
	c->answer.messages = (Tm__CopiedMessage **)c->messages->pdata;
	c->answer.n_keywords = c->names->len;
	c->answer.keywords = (char **)c->names->pdata;
	c->answer.n_chunks = c->chunks->len;
	c->answer.chunks = (Tm__PutChunk **)c->chunks->pdata;
	frame->copies = &c->answer;
	tm__read_position__init(&c->position);
	c->position.changes_told = true;
	c->position.uid = next == NULL ? UINT32_MAX : next->entry->uid;
	c->position.part = c->chunk;
	frame->position = &c->position;
	frame->end = next == NULL;
}

static int next(struct reader *r, Tm__ReadFrame *frame)
{
	struct copies_reader *c = (struct copies_reader *)r;
	uint64_t until = clock_boot_ms() + READER_SLICE_MILLISECONDS;
	struct looked_up *m = NULL;

	arena_reset(&c->arena);
	c->bytes = 0;
	g_ptr_array_set_size(c->messages, 0);
	g_ptr_array_set_size(c->chunks, 0);
	g_ptr_array_set_size(c->names, 0);
	memset(c->name_of, 0, sizeof(c->name_of));
	if (!c->started)
		start(c);
	int rc = current(c, &m);
	while (rc == OK && m != NULL && !is_full(c, until)) {
		go_on(c, m);
		rc = put_message(c, m, until);
		if (rc == OK)
			rc = current(c, &m);
	}
	if (rc != OK)
		return rc;
	hand_out(c, m, frame);
	return !frame->end;
}

static int measure(struct reader *r, Tm__ReadFrame *frame)
{
	struct copies_reader *c = (struct copies_reader *)r;
	const struct page_entry *e;

	tm__copies_answer__init(&c->answer);
	pages_walk_start(c->r.pin, &c->uids, &c->walk);
	while ((e = pages_walk_next(&c->walk)) != NULL) {
		c->answer.count++;
		c->answer.bytes += e->size;
	}
	frame->copies = &c->answer;
	frame->end = true;
	return 0;
}

static void free_reader(struct reader *r)
{
	struct copies_reader *c = (struct copies_reader *)r;

	uidset_free(&c->uids);
	buf_free(&c->slice);
	arena_free(&c->arena);
	g_ptr_array_free(c->messages, TRUE);
	g_ptr_array_free(c->chunks, TRUE);
	g_ptr_array_free(c->names, TRUE);
	g_free(c);
}

int copies_reader_new(const Tm__Read *read, struct reader **ret)
{
	struct uidset uids = { 0 };
	const Tm__ReadCopies *request = read->copies;

	if (uidset_decode(span_of(request->uids.data, request->uids.len), COPY_MESSAGES_MAX,
			  &uids) != OK)
		return ERR_BAD_INPUT;
	struct copies_reader *c = g_new0(struct copies_reader, 1);
	c->r.next = request->measure ? measure : next;
	c->r.free = free_reader;
	c->r.needs_store = !request->measure;
	c->request = request;
	c->from = read->from;
	c->uids = uids;
	arena_init(&c->arena);
	c->messages = g_ptr_array_new();
	c->chunks = g_ptr_array_new();
	c->names = g_ptr_array_new();
	*ret = &c->r;
	return OK;
}
