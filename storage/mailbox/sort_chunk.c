/* sort_chunk.c: numbers are varints, but for hashes, which are 8 bytes:
 *
 *   chunk = 1 (byte) | number of texts, and each: length, bytes | number of messages, and each:
 *   message = uid, as distance to the one before | size | arrival | sent, as distance to it
 *             | Message-ID | texts, the first from 1 (0: empty)
 *             | twice the number of parents, plus 1 for a reply | parents
 *
 * Distances of dates may be negative: they are folded (1: -1, 2: 1, 3: -2, ...). */
#include "storage/mailbox/sort_chunk.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

enum { FORMAT = 1 };

static uint64_t fold(int64_t n)
{
	return (uint64_t)n << 1 ^ (n < 0 ? UINT64_MAX : 0);
}

static int64_t unfold(uint64_t n)
{
	return (int64_t)(n >> 1 ^ ((n & 1) != 0 ? UINT64_MAX : 0));
}

static void put_hash(struct buf *out, uint64_t hash)
{
	uint8_t bytes[8];

	be64_put(bytes, hash);
	buf_put(out, bytes, sizeof(bytes));
}

static void put_row(const struct sort_index *x, const struct sort_row *r, uint32_t before,
		    struct buf *out)
{
	const uint64_t *parents = sort_index_parents(x, r);

	buf_put_varint(out, r->uid - before);
	buf_put_varint(out, r->size);
	buf_put_varint(out, fold(r->arrival));
	buf_put_varint(out, fold((int64_t)((uint64_t)r->sent - (uint64_t)r->arrival)));
	put_hash(out, r->message_id);
	for (unsigned i = 0; i < SORT_TEXTS; i++)
		buf_put_varint(out, r->texts[i]);
	buf_put_varint(out, (uint64_t)r->parent_count * 2 + r->reply);
	for (uint32_t i = 0; i < r->parent_count; i++)
		put_hash(out, parents[i]);
}

void sort_chunk_put(struct sort_index *x, struct buf *out)
{
	uint32_t texts = sort_index_texts(x), before = 0;
	struct uidset all = { 0 };
	const struct sort_row **rows;

	uidset_add_range(&all, 1, UINT32_MAX);
	uint32_t count = sort_index_rows(x, &all, &rows);

	buf_putc(out, FORMAT);
	buf_put_varint(out, texts == 0 ? 0 : texts - 1);
	for (uint32_t i = 1; i < texts; i++) {
		struct span text = sort_index_text(x, i);

		buf_put_varint(out, text.bytes);
		buf_put_span(out, text);
	}
	buf_put_varint(out, count);
	for (uint32_t i = 0; i < count; before = rows[i++]->uid)
		put_row(x, rows[i], before, out);
	free(rows);
	uidset_free(&all);
}

/* ---- reading ---- */

struct chunk {
	const uint8_t *at, *end;
	bool good;
	struct span *texts;
	uint32_t *numbers; /* of the texts, in the index; 0: not known yet */
	uint32_t text_count;
	uint64_t parents[THREAD_IDS_MAX];
};

/* 0 if there is none, or a higher one. */
static uint64_t number(struct chunk *c, uint64_t max)
{
	uint64_t n = 0;

	c->good = c->good && varint_get(&c->at, c->end, &n) && n <= max;
	return c->good ? n : 0;
}

static const uint8_t *bytes(struct chunk *c, size_t n)
{
	static const uint8_t none[8] = { 0 };
	const uint8_t *at = c->at;

	c->good = c->good && (size_t)(c->end - c->at) >= n;
	c->at += c->good ? n : 0;
	return c->good ? at : none;
}

static void get_texts(struct chunk *c)
{
	c->text_count = (uint32_t)number(c, (uint64_t)(c->end - c->at)) + 1;
	c->texts = mem_zalloc(c->text_count, sizeof(*c->texts));
	c->numbers = mem_zalloc(c->text_count, sizeof(*c->numbers));
	for (uint32_t i = 1; i < c->text_count && c->good; i++) {
		size_t n = number(c, SORT_TEXT_MAX_BYTES);

		c->texts[i] = span_of(bytes(c, n), n);
	}
}

static struct sort_row get_row(struct chunk *c, uint32_t before)
{
	struct sort_row r = { .uid = before + (uint32_t)number(c, UINT32_MAX - before) };

	c->good = c->good && r.uid > before;
	r.size = (uint32_t)number(c, UINT32_MAX);
	r.arrival = unfold(number(c, UINT64_MAX));
	r.sent = (int64_t)((uint64_t)r.arrival + (uint64_t)unfold(number(c, UINT64_MAX)));
	r.message_id = be64_get(bytes(c, 8));
	for (unsigned i = 0; i < SORT_TEXTS; i++)
		r.texts[i] = (uint32_t)number(c, c->text_count - 1);
	uint64_t parents = number(c, THREAD_IDS_MAX * 2 + 1);

	r.reply = (parents & 1) != 0;
	r.parent_count = (uint32_t)(parents / 2);
	for (uint32_t i = 0; i < r.parent_count; i++)
		c->parents[i] = be64_get(bytes(c, 8));
	return r;
}

static void add_row(struct sort_index *x, struct chunk *c, struct sort_row r)
{
	for (unsigned i = 0; i < SORT_TEXTS; i++) {
		uint32_t *n = &c->numbers[r.texts[i]];

		if (r.texts[i] != 0 && *n == 0)
			*n = sort_index_intern(x, c->texts[r.texts[i]]);
		r.texts[i] = *n;
	}
	sort_index_add_row(x, &r, c->parents);
}

/* `x` NULL: only look whether all is well. */
static void get_rows(struct chunk *c, struct sort_index *x)
{
	uint32_t count = (uint32_t)number(c, (uint64_t)(c->end - c->at)), uid = 0;

	for (uint32_t i = 0; i < count && c->good; i++) {
		struct sort_row r = get_row(c, uid);

		uid = r.uid;
		if (x != NULL && uid > sort_index_known(x))
			add_row(x, c, r);
	}
}

int sort_chunk_take(struct sort_index *x, struct span chunk)
{
	struct chunk c = { .at = (const uint8_t *)chunk.at };

	c.end = c.at + chunk.bytes;
	c.good = chunk.bytes > 0 && *c.at++ == FORMAT;
	if (c.good)
		get_texts(&c);
	const uint8_t *rows = c.at;

	get_rows(&c, NULL);
	bool good = c.good && c.at == c.end;

	c.at = rows;
	if (good) {
		(void)sort_index_intern(x, span_of("", 0)); /* has number 0 */
		sort_index_expect(x, c.texts + 1, c.text_count - 1);
		get_rows(&c, x);
	}
	free(c.texts);
	free(c.numbers);
	return good ? OK : ERR_CORRUPT;
}
