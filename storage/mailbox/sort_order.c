/* sort_order.c: many rows are not compared in pairs, which would read two texts from far apart in
 * memory each time. They are sorted by a number: the first key, or the first bytes of its text.
 * Rows with the same number are then sorted by the next bytes, or by the next key. */
#include "storage/mailbox/sort_order.h"

#include "storage/base/mem.h"
#include "storage/base/rank_sort.h"

enum { RANK_TEXT_BYTES = 7 }; /* a rank's last byte is how many the text has, up to one more */

static enum sort_key key_of(uint8_t key)
{
	return (enum sort_key)(key & ~SORT_REVERSE);
}

/* -1: the key is a number. */
static int text_index(enum sort_key key)
{
	switch (key) {
	case SORT_SUBJECT: return SORT_TEXT_SUBJECT;
	case SORT_FROM: return SORT_TEXT_FROM;
	case SORT_TO: return SORT_TEXT_TO;
	case SORT_CC: return SORT_TEXT_CC;
	case SORT_DISPLAY_FROM: return SORT_TEXT_DISPLAY_FROM;
	case SORT_DISPLAY_TO: return SORT_TEXT_DISPLAY_TO;
	case SORT_ARRIVAL:
	case SORT_SIZE:
	case SORT_DATE:
	case SORT_NOTE:
	case SORT_RELEVANCY:
	case SORT_KEYS: break;
	}
	return -1;
}

static int64_t number_of(const struct sort_row *r, enum sort_key key)
{
	if (key == SORT_SIZE)
		return r->size;
	return key == SORT_DATE ? r->sent : r->arrival;
}

/* ---- two rows ---- */

int sort_order_compare(const struct sort_index *x, enum sort_key key, const struct sort_row *a,
		       const struct sort_row *b)
{
	int text = text_index(key);

	if (text >= 0 && a->texts[text] == b->texts[text])
		return 0;
	if (text >= 0)
		return span_compare(sort_index_text(x, a->texts[text]),
				    sort_index_text(x, b->texts[text]));
	int64_t m = number_of(a, key), n = number_of(b, key);

	return (m > n) - (m < n);
}

bool sort_order_precedes(const struct sort_index *x, const uint8_t *keys, size_t key_count,
			 const struct sort_row *a, const struct sort_row *b)
{
	for (size_t i = 0; i < key_count; i++) {
		int how = sort_order_compare(x, key_of(keys[i]), a, b);

		if (how != 0)
			return (how < 0) != ((keys[i] & SORT_REVERSE) != 0);
	}
	return a->uid < b->uid;
}

/* ---- many ---- */

struct sorting {
	const struct sort_index *index;
	const struct sort_row **rows; /* as they came, by UID; items are places in it */
	const uint8_t *keys_end;
	struct ranked *spare;
};

static uint64_t text_rank(struct span text, size_t from)
{
	size_t left = text.bytes - from;
	uint8_t rank[RANK_TEXT_BYTES + 1] = { 0 };

	if (left > RANK_TEXT_BYTES)
		memcpy(rank, text.at + from, sizeof(rank));
	else if (left > 0)
		memcpy(rank, text.at + from, left);
	rank[RANK_TEXT_BYTES] = (uint8_t)(left > RANK_TEXT_BYTES ? RANK_TEXT_BYTES + 1 : left);
	return be64_get(rank);
}

static bool have_one_text(const struct sorting *s, const struct ranked *at, uint32_t count,
			  int text)
{
	for (uint32_t i = 1; i < count; i++)
		if (s->rows[at[i].item]->texts[text] != s->rows[at[0].item]->texts[text])
			return false;
	return true;
}

static void rank_all(const struct sorting *s, struct ranked *at, uint32_t count, uint8_t key,
		     size_t from)
{
	uint64_t reverse = (key & SORT_REVERSE) != 0 ? UINT64_MAX : 0;
	int text = text_index(key_of(key));

	for (uint32_t i = 0; i < count; i++) {
		const struct sort_row *r = s->rows[at[i].item];
		uint64_t rank = text >= 0
					? text_rank(sort_index_text(s->index, r->texts[text]), from)
					: (uint64_t)number_of(r, key_of(key)) ^ (uint64_t)1 << 63;

		at[i].rank = rank ^ reverse;
	}
}

/* These rows are equal in all keys before `key`, and in the first `from` bytes of its text. Calls
 * nest once for each key, and for each RANK_TEXT_BYTES of SORT_TEXT_MAX_BYTES of a text. */
static void sort_from(const struct sorting *s, struct ranked *at, uint32_t count,
		      const uint8_t *key, size_t from)
{
	if (count < 2 || key == s->keys_end)
		return;
	int text = text_index(key_of(*key));

	if (text >= 0 && have_one_text(s, at, count, text)) { /* also if their texts have ended */
		sort_from(s, at, count, key + 1, 0);
		return;
	}
	rank_all(s, at, count, *key, from);
	rank_sort(at, s->spare, count);
	for (uint32_t first = 0, end = 1; first < count; first = end++) {
		while (end < count && at[end].rank == at[first].rank)
			end++;
		if (text >= 0)
			sort_from(s, at + first, end - first, key, from + RANK_TEXT_BYTES);
		else
			sort_from(s, at + first, end - first, key + 1, 0);
	}
}

void sort_order_make(const struct sort_index *x, const uint8_t *keys, size_t key_count,
		     const struct sort_row **rows, uint32_t count)
{
	struct ranked *order = mem_resize(NULL, (size_t)count * 2, sizeof(*order));
	struct sorting s = { x, mem_resize(NULL, count, sizeof(*rows)), keys + key_count,
			     order + count };

	for (uint32_t i = 0; i < count; i++) {
		s.rows[i] = rows[i];
		order[i].item = i;
	}
	sort_from(&s, order, count, keys, 0);
	for (uint32_t i = 0; i < count; i++)
		rows[i] = s.rows[order[i].item];
	free(s.rows);
	free(order);
}
