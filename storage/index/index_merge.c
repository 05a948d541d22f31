#include "storage/index/index_merge.h"

#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/index/segment_out.h"

#include <assert.h>
#include <stdatomic.h>

#define GONE UINT32_MAX
/* So many mails of a segment stand for all. The first ones are enough if none of them is gone. */
enum { SAMPLES = 32, FIRST_SAMPLES = 8 };
enum { DELETED_SINGLY_MAX_BLOCKS = 16 };
enum { FREED_PART = 8, SMALL_STORE_BYTES = 256 << 20 };

/* A segment on its way into another one: at one of its tokens. */
struct source {
	uint32_t id;
	struct segment_head head;
	uint32_t *numbers; /* places of its mails in the new segment, or GONE */
	uint32_t mails;

	uint32_t next_block;
	struct buf words, posts; /* of the block at hand */
	enum token_class class;
	struct span token; /* absent: there are no more */
	const uint8_t *length_at, *lengths_end;
	struct span token_posts;
};

struct index_merge {
	struct text_index *index;
	struct index_owner owner;
	struct buf gone; /* uint32_t: numbers that have no mail any more */
	uint32_t count;
	struct source sources[INDEX_MERGE_SEGMENTS];
	struct index_segment to;
	struct segment_out out;
};

void index_merge_free(struct index_merge **ret)
{
	struct index_merge *g = *ret;

	if (g == NULL)
		return;
	for (uint32_t i = 0; i < g->count; i++) {
		segment_head_free(&g->sources[i].head);
		free(g->sources[i].numbers);
		buf_free(&g->sources[i].words);
		buf_free(&g->sources[i].posts);
	}
	segment_out_free(&g->out);
	buf_free(&g->gone);
	free(g);
	*ret = NULL;
}

/* ---- reading a segment ---- */

static int read_block(struct index_merge *g, struct source *s)
{
	struct index_key k;
	uint64_t bytes = 0;
	int rc =
		kv_get(g->index->kv, NULL, KV_MESSAGE,
		       index_key_block(&k, INDEX_WORDS, g->owner, s->id, s->next_block), &s->words);

	if (rc == OK)
		rc = kv_get(g->index->kv, NULL, KV_MESSAGE,
			    index_key_block(&k, INDEX_POSTS, g->owner, s->id, s->next_block),
			    &s->posts);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? ERR_CORRUPT : rc;
	const uint8_t *at = (const uint8_t *)s->posts.at, *end = at + s->posts.bytes;

	if (s->words.bytes < 2 || !varint_get(&at, end, &bytes) || (uint64_t)(end - at) < bytes)
		return ERR_CORRUPT;
	s->class = s->next_block < s->head.dense ? TOKEN_WORD : TOKEN_DENSE;
	s->next_block++;
	s->length_at = at;
	s->lengths_end = at + bytes;
	s->token = span_of(s->words.at, 0);
	s->token_posts = span_of(s->lengths_end, 0);
	return OK;
}

static int next_token(struct index_merge *g, struct source *s)
{
	const char *end = s->words.at + s->words.bytes;
	uint64_t bytes = 0;

	if (s->token.at == NULL || s->token.at + s->token.bytes + 1 == end) {
		if (s->next_block == s->head.blocks) {
			s->token = (struct span){ NULL, 0 };
			return OK;
		}
		int rc = read_block(g, s);
		if (rc < 0)
			return rc;
		end = s->words.at + s->words.bytes;
	}
	const char *at = s->token.at + s->token.bytes + 1;
	const char *lf = at < end ? memchr(at, '\n', (size_t)(end - at)) : NULL;
	const char *posts = s->token_posts.at + s->token_posts.bytes;

	if (lf == NULL || !varint_get(&s->length_at, s->lengths_end, &bytes) ||
	    (uint64_t)(s->posts.at + s->posts.bytes - posts) < bytes)
		return ERR_CORRUPT;
	s->token = span_of(at, (size_t)(lf - at));
	s->token_posts = span_of(posts, bytes);
	return OK;
}

static int copy_posts(struct index_merge *g, const struct source *s)
{
	const uint8_t *at = (const uint8_t *)s->token_posts.at, *end = at + s->token_posts.bytes;
	uint32_t before = 0;
	struct post p;

	while (at < end) {
		if (!post_get(&at, end, &before, &p) || p.mail >= s->mails)
			return ERR_CORRUPT;
		p.mail = s->numbers[p.mail];
		if (p.mail != GONE)
			segment_out_post(&g->out, p);
	}
	return OK;
}

/* ---- a slice of work ---- */

static int compare(const struct source *a, const struct source *b)
{
	if (a->class != b->class)
		return a->class < b->class ? -1 : 1;
	return span_compare(a->token, b->token);
}

/* The lowest token of all, with the posts of all that have it. */
static int merge_token(struct index_merge *g, const struct source *lowest)
{
	char text[TOKEN_MAX_BYTES];
	struct source low = { .class = lowest->class, .token = span_of(text, lowest->token.bytes) };
	int rc = lowest->token.bytes > sizeof(text) ? ERR_CORRUPT : OK;

	if (rc == OK)
		memcpy(text, lowest->token.at, lowest->token.bytes);
	for (uint32_t i = 0; rc == OK && i < g->count; i++) {
		struct source *s = &g->sources[i];

		if (s->token.at == NULL || compare(s, &low) != 0)
			continue;
		rc = copy_posts(g, s);
		if (rc == OK)
			rc = next_token(g, s);
	}
	return rc < 0 ? rc : segment_out_token(&g->out, low.class, low.token);
}

/* 1: there is more to do. */
static int merge_slice(struct index_merge *g)
{
	uint32_t end = g->out.head.blocks + INDEX_MERGE_BLOCKS;
	int rc = OK;

	while (rc == OK && g->out.head.blocks < end) {
		const struct source *lowest = NULL;

		for (uint32_t i = 0; i < g->count; i++) {
			const struct source *s = &g->sources[i];

			if (s->token.at != NULL && (lowest == NULL || compare(s, lowest) < 0))
				lowest = s;
		}
		if (lowest == NULL)
			return 0;
		rc = merge_token(g, lowest);
	}
	return rc < 0 ? rc : 1;
}

/* ---- begin and end ---- */

static void take_number(struct index_merge *g, struct source *s, uint32_t number, bool exists)
{
	s->numbers[s->mails++] = exists ? g->to.mails++ : GONE;
	if (!exists)
		buf_put(&g->gone, &number, sizeof(number));
}

/* Its mails that exist get their new places. */
static int open_source(struct index_merge *g, struct source *s, const struct uidset *exists)
{
	struct buf row = { 0 };
	struct index_key k;
	struct uidset *const to[] = { &g->out.head.numbers, &g->out.head.header,
				      &g->out.head.parts };
	int rc = kv_get(g->index->kv, NULL, KV_SMALL,
			index_key_segment(&k, INDEX_HEADS, g->owner, s->id), &row);

	if (rc == ERR_NOT_FOUND || (rc == OK && !segment_head_get(buf_span(&row), &s->head)))
		rc = ERR_CORRUPT;
	buf_free(&row);
	if (rc < 0)
		return rc;
	s->numbers = mem_alloc(uidset_size(&s->head.numbers) * sizeof(*s->numbers));
	for (uint32_t i = 0; i < s->head.numbers.count; i++)
		for (uint64_t n = s->head.numbers.at[i].lo; n <= s->head.numbers.at[i].hi; n++)
			take_number(g, s, (uint32_t)n, uidset_has(exists, (uint32_t)n));
	struct uidset *const from[] = { &s->head.numbers, &s->head.header, &s->head.parts };
	for (int i = 0; i < 3; i++) {
		uidset_intersect(from[i], exists);
		uidset_union(to[i], from[i]);
	}
	return next_token(g, s);
}

/* A number is drawn first: segments may be added while this one grows. */
static int merge_begin(struct text_index *x, struct index_owner o, struct index_list *l,
		       uint32_t at, uint32_t count, const struct uidset *exists)
{
	struct index_merge *g = mem_zalloc(1, sizeof(*g));
	int rc = OK;

	index_shard_of(x, o.partition)->merge = g;
	g->index = x;
	g->owner = o;
	g->to.id = l->next_id++;
	segment_out_begin(&g->out, x, o, g->to.id);
	if (l->unfinished != 0)
		index_segment_delete(g->out.batch, o, l->unfinished);
	l->unfinished = g->to.id;
	index_list_write(g->out.batch, o, l);
	rc = index_write(x, g->out.batch);
	for (uint32_t i = 0; rc == OK && i < count; i++) {
		g->sources[i].id = l->at[at + i].id;
		g->count++;
		rc = open_source(g, &g->sources[i], exists);
	}
	return rc;
}

static void compact_segments(struct index_merge *g, uint32_t first, uint32_t last)
{
	static const enum index_table tables[] = { INDEX_WORDS, INDEX_POSTS };
	struct index_key lo, hi;

	for (int i = 0; i < 2; i++)
		(void)kv_compact(
			g->index->kv, KV_MESSAGE,
			(struct kv_range){ index_key_segment(&lo, tables[i], g->owner, first),
					   index_key_segment(&hi, tables[i], g->owner, last + 1) });
}

static void compact_all_segments(struct text_index *x)
{
	static const uint8_t lo = INDEX_POSTS, hi = INDEX_WORDS + 1;

	static_assert(INDEX_POSTS < INDEX_WORDS, "the range includes both tables");
	atomic_store(&x->freed_blocks, 0);
	(void)kv_compact(x->kv, KV_MESSAGE, (struct kv_range){ span_of(&lo, 1), span_of(&hi, 1) });
}

/* Compacting even a narrow range can rewrite most of the store, because the newest table spans it.
 * So a compaction has to free 1/FREED_PART of the store. In a small store the merges add up to
 * that. In a large one, RocksDB's own compactions keep the share of garbage small. */
static void free_space(struct index_merge *g, uint32_t first, uint32_t last, uint64_t blocks)
{
	struct text_index *x = g->index;
	uint64_t bytes = 0;

	if (blocks < INDEX_MERGE_BLOCKS || !kv_figure(x->kv, "rocksdb.live-sst-files-size", &bytes))
		return;
	uint64_t needed_blocks = bytes / FREED_PART / INDEX_BLOCK_BYTES;

	if (bytes > TEST_BOUND("TIDEMARK_SMALL_INDEX_BYTES", SMALL_STORE_BYTES)) {
		if (blocks >= needed_blocks)
			compact_segments(g, first, last);
	} else if (atomic_fetch_add(&x->freed_blocks, blocks) + blocks >= needed_blocks) {
		compact_all_segments(x);
	}
}

static void after_merge(struct index_merge *g)
{
	uint32_t first = UINT32_MAX, last = 0, blocks = 0;

	atomic_fetch_add(&g->index->segments, g->to.mails > 0);
	atomic_fetch_add(&g->index->mails, g->to.mails);
	for (uint32_t i = 0; i < g->count; i++) {
		const struct source *s = &g->sources[i];

		atomic_fetch_sub(&g->index->segments, 1);
		atomic_fetch_sub(&g->index->mails, s->mails);
		blocks += s->head.blocks;
		first = s->id < first ? s->id : first;
		last = s->id > last ? s->id : last;
	}
	free_space(g, first, last, blocks);
}

/* What is gone has no number any more. */
static int delete_bodies(struct index_merge *g)
{
	struct buf body = { 0 };
	struct index_key k;
	int rc = OK;

	for (size_t at = 0; rc == OK && at < g->gone.bytes; at += sizeof(uint32_t)) {
		uint32_t number;
		guid id;

		memcpy(&number, g->gone.at + at, sizeof(number));
		rc = kv_get(g->index->kv, NULL, KV_SMALL,
			    index_key_segment(&k, INDEX_IDS, g->owner, number), &body);
		if (rc == OK && body.bytes == sizeof(id)) {
			memcpy(&id, body.at, sizeof(id));
			kv_batch_delete(g->out.batch, KV_SMALL, index_key_body(&k, g->owner, id));
		}
		kv_batch_delete(g->out.batch, KV_SMALL,
				index_key_segment(&k, INDEX_IDS, g->owner, number));
	}
	buf_free(&body);
	return rc == ERR_NOT_FOUND ? ERR_CORRUPT : rc;
}

/* After each range deletion, RocksDB sorts all those in its memtable again. Lone messages cause
 * many small merges, whose rows are therefore deleted one by one. */
static void delete_source(struct index_merge *g, const struct source *s)
{
	struct kv_batch *b = g->out.batch;
	struct index_key k;

	if (s->head.blocks > DELETED_SINGLY_MAX_BLOCKS) {
		index_segment_delete(b, g->owner, s->id);
		return;
	}
	kv_batch_delete(b, KV_SMALL, index_key_segment(&k, INDEX_HEADS, g->owner, s->id));
	for (uint32_t i = 0; i < s->head.blocks; i++) {
		kv_batch_delete(b, KV_MESSAGE,
				index_key_block(&k, INDEX_WORDS, g->owner, s->id, i));
		kv_batch_delete(b, KV_MESSAGE,
				index_key_block(&k, INDEX_POSTS, g->owner, s->id, i));
	}
}

static int merge_end(struct index_merge *g)
{
	struct index_list l = { 0 };
	uint32_t at = 0;
	int rc = index_list_read(g->index->kv, NULL, g->owner, &l);

	while (rc == OK && at < l.count && l.at[at].id != g->sources[0].id)
		at++;
	if (rc == OK && (l.unfinished != g->to.id || at + g->count > l.count))
		rc = ERR_CORRUPT;
	if (rc == OK)
		rc = delete_bodies(g);
	if (rc == OK) {
		g->to.lo = uidset_min(&g->out.head.numbers);
		g->to.hi = uidset_max(&g->out.head.numbers);
		index_list_replace(&l, at, g->count, g->to.mails > 0 ? &g->to : NULL);
		l.unfinished = 0;
		segment_out_end(&g->out);
		if (g->to.mails == 0)
			index_segment_delete(g->out.batch, g->owner, g->to.id);
		for (uint32_t i = 0; i < g->count; i++)
			delete_source(g, &g->sources[i]);
		index_list_write(g->out.batch, g->owner, &l);
		rc = index_write(g->index, g->out.batch);
	}
	index_list_free(&l);
	if (rc == OK)
		after_merge(g);
	return rc;
}

/* ---- which ---- */

struct living {
	const struct index_life *life;
	struct uidset exist;
	uint32_t asked;
};

static int ask(void *data, struct span key, struct span value)
{
	struct living *l = data;
	guid body;

	if (value.bytes != sizeof(body))
		return ERR_CORRUPT;
	memcpy(&body, value.at, sizeof(body));
	int rc = l->life->lives(l->life->data, body);
	if (rc > 0)
		uidset_add(&l->exist, be32_get((const uint8_t *)key.at + INDEX_OWNER_BYTES));
	l->asked++;
	return rc < 0 ? rc : OK;
}

/* Which of these numbers have a mail? */
static int ask_range(struct text_index *x, struct index_owner o, uint32_t lo, uint64_t hi,
		     struct living *l)
{
	struct index_key from, to;
	uint32_t end = hi < UINT32_MAX ? (uint32_t)hi + 1 : UINT32_MAX;
	struct kv_range range = { index_key_segment(&from, INDEX_IDS, o, lo),
				  index_key_segment(&to, INDEX_IDS, o, end) };

	return kv_iterate(x->kv, NULL, KV_SMALL, range, ask, l);
}

/* Each round of samples is spread over the whole segment. */
static int is_half_gone(struct text_index *x, struct index_owner o, const struct index_segment *s,
			const struct index_life *life)
{
	const uint64_t step = (s->hi - s->lo) / SAMPLES + 1, rounds = SAMPLES / FIRST_SAMPLES;
	struct living l = { .life = life };
	int rc = OK;

	for (uint64_t round = 0; rc == OK && round < rounds; round++) {
		if (l.asked >= FIRST_SAMPLES && l.asked == uidset_size(&l.exist))
			break;
		for (uint64_t n = s->lo + round * step; rc == OK && n <= s->hi; n += rounds * step)
			rc = ask_range(x, o, (uint32_t)n, n, &l);
	}
	bool half = l.asked > 2 * uidset_size(&l.exist);

	uidset_free(&l.exist);
	return rc < 0 ? rc : half;
}

/* Returns 1 if any message of the segment is deleted, 0 or an error. */
static int has_deleted_mail(struct text_index *x, struct index_owner o,
			    const struct index_segment *s, const struct index_life *life)
{
	struct living l = { .life = life };
	int rc = s->id < *life->erase_below ? ask_range(x, o, s->lo, s->hi, &l) : OK;
	bool has = l.asked > uidset_size(&l.exist);

	uidset_free(&l.exist);
	return rc < 0 ? rc : has;
}

/* The smallest INDEX_MERGE_SEGMENTS neighbours of which none has more mails than the others
 * together, so that each mail is moved a few times only. How many, from *at on. */
static uint32_t choose(const struct index_list *l, uint32_t *at)
{
	uint64_t least = UINT64_MAX;
	uint32_t found = 0;

	for (uint32_t i = 0; i + INDEX_MERGE_SEGMENTS <= l->count; i++) {
		uint64_t sum = 0, most = 0;

		for (uint32_t j = i; j < i + INDEX_MERGE_SEGMENTS; j++) {
			sum += l->at[j].mails;
			most = l->at[j].mails > most ? l->at[j].mails : most;
		}
		if (most * 2 <= sum && sum <= INDEX_SEGMENT_MAX_MAILS && sum < least) {
			least = sum;
			*at = i;
			found = INDEX_MERGE_SEGMENTS;
		}
	}
	return found;
}

static int look_for_work(struct text_index *x, struct index_owner o, const struct index_life *life)
{
	struct living living = { .life = life };
	struct index_list l = { 0 };
	uint32_t at = 0, count = 0;
	int rc = index_list_read(x->kv, NULL, o, &l);

	if (life != NULL && life->erase_below != NULL && *life->erase_below == 0)
		*life->erase_below = l.next_id;
	if (rc == OK)
		count = choose(&l, &at);
	for (uint32_t i = 0;
	     rc == OK && count == 0 && life != NULL && life->thorough && i < l.count; i++) {
		rc = life->erase_below != NULL ? has_deleted_mail(x, o, &l.at[i], life)
					       : is_half_gone(x, o, &l.at[i], life);
		at = i;
		count = rc > 0;
		rc = rc < 0 ? rc : OK;
	}
	if (rc == OK && count > 0 && life != NULL)
		rc = ask_range(x, o, l.at[at].lo, l.at[at + count - 1].hi, &living);
	if (rc == OK && count > 0 && life != NULL)
		rc = merge_begin(x, o, &l, at, count, &living.exist);
	uidset_free(&living.exist);
	index_list_free(&l);
	return rc < 0 ? rc : count > 0;
}

static bool is_same(struct index_owner a, struct index_owner b)
{
	return a.partition.v == b.partition.v && a.id == b.id;
}

int text_index_merge(struct text_index *x, partition_id p, account_id a,
		     const struct index_life *life)
{
	struct index_owner o = owner_account(p, a);
	struct index_shard *shard = index_shard_of(x, p);
	int rc = index_mend(x);
	bool begun = shard->merge != NULL && is_same(shard->merge->owner, o);

	if (rc == OK && life == NULL)
		return begun ? 1 : look_for_work(x, o, NULL);
	if (!begun)
		index_merge_free(&shard->merge);
	if (rc == OK)
		rc = begun ? 1 : look_for_work(x, o, life);
	if (rc > 0)
		rc = merge_slice(shard->merge);
	if (rc > 0)
		return 1;
	bool ends = rc == 0 && shard->merge != NULL;
	if (ends)
		rc = merge_end(shard->merge);
	if (rc == ERR_CORRUPT)
		atomic_store(&x->damaged, true);
	index_merge_free(&shard->merge);
	return rc < 0 ? rc : ends;
}
