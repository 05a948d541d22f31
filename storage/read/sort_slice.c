#include "storage/read/sort_slice.h"

#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <assert.h>

enum {
	/* The more at once, the nearer to each other stand their bodies. */
	AT_ONCE_MAX = 128 * 1024,
	AT_ONCE_MIN = 1024, /* if their texts are as long as texts can be */
	TEXTS_MAX_BYTES = 64 * 1024 * 1024,
	STEP_MESSAGES = 1024,
};

struct by_body {
	uint64_t begins; /* the id, as a number */
	struct sliced *message;
};

struct sliced {
	uint32_t uid, size;
	guid body;
	int64_t arrival, sent;
	uint64_t message_id;
	uint32_t shape_chunks;
	uint32_t at; /* in slice->texts: parents, and behind them the texts */
	uint16_t bytes[SORT_TEXTS];
	uint16_t parent_count;
	bool reply;
	bool found; /* its row, and then its shape, too */
};
static_assert(SORT_TEXT_MAX_BYTES <= UINT16_MAX && THREAD_IDS_MAX <= UINT16_MAX, "they fit");

void sort_slice_free(struct sort_slice *s)
{
	free(s->at);
	free(s->by_body);
	buf_free(&s->texts);
	sort_maker_free(&s->maker);
	arena_free(&s->arena);
}

void sort_slice_init(struct sort_slice *s)
{
	*s = (struct sort_slice){
		.most = AT_ONCE_MAX,
		.most_bytes = TEST_BOUND("TIDEMARK_SORT_TEXTS_MAX_BYTES", TEXTS_MAX_BYTES),
	};
	arena_init(&s->arena);
}

static void grow(struct sort_slice *s)
{
	s->capacity = s->capacity == 0 ? 64 : s->capacity * 2;
	s->at = mem_resize(s->at, s->capacity, sizeof(*s->at));
	s->by_body = mem_resize(s->by_body, s->capacity, sizeof(*s->by_body));
}

void sort_slice_begin(struct sort_slice *s)
{
	s->count = s->with_row = s->found = s->made = 0;
	s->has_lost = false;
	buf_reset(&s->texts);
	buf_reserve(&s->texts, 1); /* the empty text stands somewhere, too */
}

static void add_message(struct sort_slice *s, uint32_t uid, uint32_t size)
{
	if (s->count == s->capacity)
		grow(s);
	s->at[s->count].uid = uid;
	s->at[s->count].size = size;
	s->at[s->count++].found = false;
}

static void set_row(struct sliced *m, const struct message_info *info)
{
	m->body = info->guid;
	m->arrival = info->internaldate;
	m->shape_chunks = info->shape_chunks;
	m->found = true;
}

bool sort_slice_take(struct sort_slice *s, struct pages_walk *w)
{
	const struct page_entry *e;

	sort_slice_begin(s);
	while (s->count < s->most && (e = pages_walk_next(w)) != NULL)
		add_message(s, e->uid, e->size);
	return s->count > 0;
}

void sort_slice_put(struct sort_slice *s, uint32_t uid, const struct message_info *info)
{
	add_message(s, uid, (uint32_t)info->size);
	set_row(&s->at[s->count - 1], info);
	s->with_row = s->count;
}

/* ---- rows ---- */

static int take_row(void *data, msg_uid uid, const struct message_info *info)
{
	struct sort_slice *s = data;

	for (; s->with_row < s->count; s->with_row++) { /* they come ascending */
		struct sliced *m = &s->at[s->with_row];

		if (m->uid != uid.v)
			continue;
		set_row(m, info);
		return OK;
	}
	return ERR_CORRUPT;
}

static int compare_bodies(const void *a, const void *b)
{
	const struct by_body *x = a, *y = b;

	if (x->begins != y->begins)
		return x->begins < y->begins ? -1 : 1;
	return memcmp(x->message->body.b, y->message->body.b, sizeof(x->message->body.b));
}

/* All have been looked for. */
static void order_by_body(struct sort_slice *s)
{
	s->found = 0;
	for (uint32_t i = 0; i < s->count; i++)
		if (s->at[i].found)
			s->by_body[s->found++] =
				(struct by_body){ be64_get(s->at[i].body.b), &s->at[i] };
	qsort(s->by_body, s->found, sizeof(*s->by_body), compare_bodies);
}

static int read_rows(struct sort_slice *s, struct reader *r)
{
	uint32_t from = s->with_row, n = s->count - from;
	msg_uid uids[STEP_MESSAGES];

	if (n > STEP_MESSAGES)
		n = STEP_MESSAGES;
	for (uint32_t i = 0; i < n; i++)
		uids[i].v = s->at[from + i].uid;
	int rc = reader_rows(r, uids, n, take_row, s);

	s->with_row = from + n;
	return rc;
}

/* ---- facts ---- */

static void keep_facts(struct sort_slice *s, struct sliced *m, const struct sort_facts *f)
{
	m->sent = f->sent;
	m->message_id = f->message_id;
	m->reply = f->reply;
	m->parent_count = (uint16_t)f->parent_count;
	while (s->texts.bytes % sizeof(*f->parents) != 0)
		buf_putc(&s->texts, '\0');
	m->at = (uint32_t)s->texts.bytes;
	buf_put(&s->texts, f->parents, f->parent_count * sizeof(*f->parents));
	for (unsigned i = 0; i < SORT_TEXTS; i++) {
		char room[SORT_TEXT_MAX_BYTES];
		struct span text = sort_text_cut(f->texts[i], room);

		m->bytes[i] = (uint16_t)text.bytes;
		buf_put_span(&s->texts, text);
	}
}

struct step {
	struct sort_slice *slice;
	const struct by_body *at;
};

static int take_shape(void *data, size_t i, struct span bytes)
{
	struct step *step = data;
	struct sort_slice *s = step->slice;
	struct sliced *m = step->at[i].message;
	struct sort_facts f = { .arrival = m->arrival };
	const struct shape *shape;

	arena_reset(&s->arena);
	if (bytes.bytes == 0) {
		s->has_lost = true;
		sort_facts_make_lost(&f);
	} else {
		int rc = shape_decode_top(bytes, &s->arena, &shape);

		if (rc != OK)
			return rc;
		sort_facts_make(&s->maker, shape, &f);
	}
	keep_facts(s, m, &f);
	m->found = true;
	return OK;
}

int sort_slice_read_shapes(struct sort_slice *s, struct store *store, partition_id p)
{
	if (s->made == 0)
		order_by_body(s);
	struct step step = { s, s->by_body + s->made };
	uint32_t left = s->found - s->made, n = left < STEP_MESSAGES ? left : STEP_MESSAGES;
	struct shape_name names[STEP_MESSAGES];

	for (uint32_t i = 0; i < n; i++) {
		struct sliced *m = step.at[i].message;

		names[i] = (struct shape_name){ m->body, m->shape_chunks };
		m->found = false; /* its body may be gone */
	}
	s->made += n;
	int rc = store_shapes(store, p, names, n, take_shape, &step);

	return rc == OK ? s->made < s->found : rc;
}

/* Of messages with very long texts fewer are taken at a time: from now on, and these once more. */
static bool is_too_much(struct sort_slice *s)
{
	if (s->texts.bytes <= s->most_bytes || s->most == AT_ONCE_MIN)
		return false;
	s->most = AT_ONCE_MIN;
	s->count = s->with_row = s->found = s->made = 0;
	return true;
}

int sort_slice_read(struct sort_slice *s, struct reader *r)
{
	if (s->with_row < s->count) {
		int rc = read_rows(s, r);

		return rc == OK ? 1 : rc;
	}
	int rc = sort_slice_read_shapes(s, r->store, r->partition);

	return rc >= 0 && is_too_much(s) ? 0 : rc;
}

/* ---- adding ---- */

/* Its texts stand behind each other. */
static struct sort_facts facts_of(const struct sort_slice *s, const struct sliced *m)
{
	const char *at = s->texts.at + m->at;
	struct sort_facts f = { .uid = m->uid,
				.size = m->size,
				.arrival = m->arrival,
				.sent = m->sent,
				.reply = m->reply,
				.message_id = m->message_id,
				.parents = (const uint64_t *)(const void *)at,
				.parent_count = m->parent_count };

	at += m->parent_count * sizeof(*f.parents);
	for (unsigned i = 0; i < SORT_TEXTS; at += m->bytes[i++])
		f.texts[i] = span_of(at, m->bytes[i]);
	return f;
}

void sort_slice_add(struct sort_slice *s, struct sort_index *x)
{
	for (uint32_t i = 0; i < s->count; i++) {
		struct sort_facts f;

		if (!s->at[i].found || s->at[i].uid <= sort_index_known(x))
			continue;
		f = facts_of(s, &s->at[i]);
		sort_index_add(x, &f);
	}
	if (s->count > 0)
		sort_index_know(x, s->at[s->count - 1].uid);
}
