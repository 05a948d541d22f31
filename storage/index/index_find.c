/* index_find.c: which mails may have a needle: its pieces are looked for among the tokens, and the
 * posts of those that have them are read.
 *
 * A piece that begins where a token does is looked up; any other is searched for in all of them,
 * which is worth it only while many mails are left. */
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/index/index_private.h"
#include "storage/index/tokens.h"
#include "storage/mail/text_match.h"

#include <stdatomic.h>

enum { SCAN_WORTH_PART = 64 }; /* of a segment's mails */
enum { FUZZY_LETTERS = TOKEN_PART_BYTES / 3 };

/* What to look for in a block: "\n" stands for the begin or the end of a token. */
struct piece {
	enum token_class class;
	bool scan;
	bool fuzzy; /* among the tokens in this form */
	enum fuzzy_form form;
	struct buf pattern;
};

struct query {
	struct piece pieces[INDEX_PIECES_MAX];
	uint32_t count;
	bool exact; /* whoever has the pieces has the needle */
	unsigned places;
	struct span needle;
	struct buf memory; /* of `needle`, if it is made here */
};

/* ---- from a needle to its pieces ---- */

static void add_piece(struct query *q, enum token_class class, bool begins, struct span text,
		      bool ends)
{
	if (q->count == INDEX_PIECES_MAX)
		return;
	struct piece *p = &q->pieces[q->count++];

	*p = (struct piece){ .class = class, .scan = !begins };
	if (begins)
		buf_putc(&p->pattern, '\n');
	buf_put_span(&p->pattern, text);
	if (ends)
		buf_putc(&p->pattern, '\n');
}

static struct span part(struct span s, size_t at, size_t bytes)
{
	return span_of(s.at + at, s.bytes - at < bytes ? s.bytes - at : bytes);
}

/* True: it is all that has to be known of the run. */
static bool add_word(struct query *q, const struct token_run *r)
{
	struct span s = r->text;

	if (!r->open_front) {
		add_piece(q, TOKEN_WORD, true, part(s, 0, TOKEN_MAX_BYTES),
			  !r->open_back && s.bytes <= TOKEN_MAX_BYTES);
		return false;
	}
	if (!r->open_back) {
		size_t from = s.bytes > TOKEN_PART_BYTES ? s.bytes - TOKEN_PART_BYTES : 0;

		add_piece(q, TOKEN_WORD, false, part(s, from, TOKEN_PART_BYTES), true);
		return false;
	}
	for (size_t at = 0; at < s.bytes; at += TOKEN_PART_BYTES)
		add_piece(q, TOKEN_WORD, false, part(s, at, TOKEN_PART_BYTES), false);
	return s.bytes <= TOKEN_PART_BYTES;
}

struct dense {
	struct query *query;
	uint32_t count;
};

/* The last one is within the one before it. */
static void add_pair(void *data, enum token_class class, struct span token)
{
	struct dense *d = data;

	if (d->count++ == 0 || token.bytes > 0)
		add_piece(d->query, class, true, token, false);
}

static bool add_dense(struct query *q, const struct token_run *r)
{
	struct dense d = { .query = q };
	struct span s = token_run_without_marks(r->text);
	struct buf text = { 0 };

	buf_put_span(&text, s);
	bool good = tokens_take(&text, false, add_pair, &d);
	buf_free(&text);
	return good && s.bytes == r->text.bytes && d.count > 0 && d.count <= 2;
}

static int by_scan(const void *a, const void *b)
{
	const struct piece *x = a, *y = b;

	return (int)x->scan - (int)y->scan;
}

static void query_make(struct query *q, struct span needle)
{
	struct token_run r;
	size_t at = 0;

	q->needle = needle;
	while (q->count < INDEX_PIECES_MAX && token_run_next(needle, &at, &r)) {
		bool enough = r.class == TOKEN_WORD ? add_word(q, &r) : add_dense(q, &r);

		q->exact = enough && r.text.bytes == needle.bytes;
	}
	if (needle.bytes == 0)
		q->exact = true;
	if (q->count > 1)
		qsort(q->pieces, q->count, sizeof(*q->pieces), by_scan);
}

/* Of a long word so many letters: with their marks they are surely within one token. */
static struct span first_letters(struct span s)
{
	size_t letters = 0, at = 0;

	for (; at < s.bytes; at++)
		if (((unsigned char)s.at[at] & 0xc0) != 0x80 && letters++ == FUZZY_LETTERS)
			break;
	return span_of(s.at, at);
}

static void query_make_fuzzy(struct query *q, struct span word, enum fuzzy_form form)
{
	struct token_run r;
	size_t at = 0;

	buf_printf(&q->memory, "\n%d\n", (int)form); /* no other needle has line feeds */
	buf_put_span(&q->memory, word);
	q->needle = buf_span(&q->memory);
	while (q->count < INDEX_PIECES_MAX && token_run_next(word, &at, &r)) {
		if (r.class == TOKEN_DENSE) {
			(void)add_dense(q, &r);
			continue;
		}
		struct span letters = first_letters(r.text);

		add_piece(q, TOKEN_WORD, false, letters, false);
		q->pieces[q->count - 1].fuzzy = true;
		q->pieces[q->count - 1].form = form;
		q->exact = letters.bytes == word.bytes;
	}
	if (q->count > 1)
		qsort(q->pieces, q->count, sizeof(*q->pieces), by_scan);
}

static void query_free(struct query *q)
{
	buf_free(&q->memory);
	for (uint32_t i = 0; i < q->count; i++)
		buf_free(&q->pieces[i].pattern);
}

/* ---- a segment ---- */

/* Mails by their numbers. */
struct bits {
	uint64_t *at;
	uint32_t size, set;
};

static struct bits bits_new(uint32_t size)
{
	return (struct bits){ .at = mem_zalloc(size / 64 + 1, 8), .size = size };
}

struct look {
	struct index_recent *recent;
	uint32_t epoch; /* its, before the snapshot */
	struct kv *kv;
	const struct kv_snapshot *snapshot;
	struct index_owner owner;
	uint32_t segment;
	const struct piece *piece;
	unsigned places;
	struct bits bits;
	struct buf posts, letters;
};

static int take_posts(struct look *k, struct span posts)
{
	const uint8_t *at = (const uint8_t *)posts.at, *end = at + posts.bytes;
	uint32_t before = 0;
	struct post p;

	while (at < end) {
		if (!post_get(&at, end, &before, &p) || p.mail >= k->bits.size)
			return ERR_CORRUPT;
		uint64_t bit = (uint64_t)1 << (p.mail % 64);

		if ((p.places & k->places) == 0 || (k->bits.at[p.mail / 64] & bit) != 0)
			continue;
		k->bits.at[p.mail / 64] |= bit;
		k->bits.set++;
	}
	return OK;
}

/* The posts of a block, of which some are wanted, ascending. */
struct block_posts {
	const uint8_t *length_at, *lengths_end;
	const char *at, *end;
	uint32_t next; /* token */
};

static int open_posts(struct look *k, uint32_t block, struct block_posts *ret)
{
	struct index_key key;
	uint64_t bytes = 0;
	int rc = kv_get(k->kv, k->snapshot, KV_MESSAGE,
			index_key_block(&key, INDEX_POSTS, k->owner, k->segment, block), &k->posts);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? ERR_CORRUPT : rc;
	const uint8_t *at = (const uint8_t *)k->posts.at, *end = at + k->posts.bytes;

	if (!varint_get(&at, end, &bytes) || (uint64_t)(end - at) < bytes)
		return ERR_CORRUPT;
	*ret = (struct block_posts){ .length_at = at,
				     .lengths_end = at + bytes,
				     .at = (const char *)at + bytes,
				     .end = (const char *)end };
	return OK;
}

static int posts_of(struct look *k, struct block_posts *b, uint32_t token)
{
	uint64_t bytes = 0;

	for (; b->next <= token; b->next++) {
		b->at += bytes;
		if (!varint_get(&b->length_at, b->lengths_end, &bytes) ||
		    (uint64_t)(b->end - b->at) < bytes)
			return ERR_CORRUPT;
	}
	struct span posts = span_of(b->at, bytes);
	b->at += bytes;
	return take_posts(k, posts);
}

static uint32_t count_lines(const char *at, const char *end)
{
	uint32_t count = 0;

	for (; at < end; at++)
		count += *at == '\n';
	return count;
}

/* 1: all mails have it. */
static int look_at_block(void *data, struct span key, struct span words)
{
	struct look *k = data;
	struct span pattern = buf_span(&k->piece->pattern);

	if (k->piece->fuzzy) {
		buf_reset(&k->letters);
		fuzzy_letters_put(words, k->piece->form, &k->letters);
		words = buf_span(&k->letters);
	}
	const char *at = words.at, *end = at + words.bytes, *counted = at, *hit;
	struct block_posts posts = { 0 };
	uint32_t lines = 0;
	int rc = OK;

	if (key.bytes != INDEX_BLOCK_KEY_BYTES)
		return ERR_CORRUPT;
	while (rc == OK && at < end &&
	       (hit = memmem(at, (size_t)(end - at), pattern.at, pattern.bytes)) != NULL) {
		const char *token = hit + (*pattern.at == '\n');

		if (posts.at == NULL)
			rc = open_posts(k, be32_get((const uint8_t *)key.at + key.bytes - 4),
					&posts);
		lines += count_lines(counted, token);
		counted = token;
		if (rc == OK)
			rc = lines == 0 ? ERR_CORRUPT : posts_of(k, &posts, lines - 1);
		at = memchr(token, '\n', (size_t)(end - token));
		if (at == NULL)
			rc = ERR_CORRUPT;
	}
	return rc == OK && k->bits.set == k->bits.size ? 1 : rc;
}

/* Which blocks may have tokens that begin so: [*from, *to). */
static void find_blocks(const struct segment_head *h, const struct piece *p, uint32_t *from,
			uint32_t *to)
{
	struct span begin = span_of(p->pattern.at + 1, p->pattern.bytes - 1);
	const char *first = h->firsts.at;
	uint32_t end = p->class == TOKEN_WORD ? h->dense : h->blocks;

	if (begin.bytes > 0 && begin.at[begin.bytes - 1] == '\n')
		begin.bytes--;
	*from = *to = p->class == TOKEN_WORD ? 0 : h->dense;
	for (uint32_t i = 0; i < end; i++, first += strlen(first) + 1) {
		struct span token = span_str(first);

		if (i < *from)
			continue;
		if (token.bytes > begin.bytes)
			token.bytes = begin.bytes;
		int order = span_compare(token, begin);

		if (order > 0)
			break;
		if (order < 0)
			*from = i;
		*to = i + 1;
	}
}

static int look_for_piece(struct look *k, const struct segment_head *h)
{
	struct index_key lo, hi;
	uint32_t from = 0, to = h->dense;

	if (!k->piece->scan)
		find_blocks(h, k->piece, &from, &to);
	if (from == to)
		return OK;
	struct kv_range range = {
		index_key_block(&lo, INDEX_WORDS, k->owner, k->segment, from),
		index_key_block(&hi, INDEX_WORDS, k->owner, k->segment, to),
	};
	return kv_iterate(k->kv, k->snapshot, KV_MESSAGE, range, look_at_block, k);
}

static void keep_common(struct bits *b, const struct bits *other)
{
	b->set = 0;
	for (uint32_t i = 0; i <= b->size / 64; i++) {
		b->at[i] &= other->at[i];
		b->set += (uint32_t)__builtin_popcountll(b->at[i]);
	}
}

/* The mails that have all pieces, in *ret, which has all of them at first. */
static int look_for_all(struct look *k, const struct query *q, const struct segment_head *h,
			struct bits *ret)
{
	int rc = OK;

	for (uint32_t i = 0; rc == OK && i < q->count && ret->set > 0; i++) {
		k->piece = &q->pieces[i];
		if (i > 0 && k->piece->scan && ret->set < ret->size / SCAN_WORTH_PART)
			break;
		k->bits = bits_new(ret->size);
		rc = look_for_piece(k, h);
		keep_common(ret, &k->bits);
		free(k->bits.at);
	}
	buf_free(&k->posts);
	buf_free(&k->letters);
	return rc;
}

/* ---- all segments ---- */

static void add_found(const struct segment_head *h, const struct bits *b, struct uidset *to)
{
	uint32_t place = 0;

	for (uint32_t i = 0; i < h->numbers.count; i++) {
		uint32_t lo = h->numbers.at[i].lo, count = h->numbers.at[i].hi - lo + 1;

		for (uint32_t j = 0; j < count; j++, place++)
			if ((b->at[place / 64] >> (place % 64) & 1) != 0)
				uidset_add(to, lo + j);
	}
}

static int find_in_segment(struct look *k, const struct query *q, struct found *f)
{
	struct segment_head h = { 0 };
	struct buf row = { 0 };
	struct index_key key;
	int rc = kv_get(k->kv, k->snapshot, KV_SMALL,
			index_key_segment(&key, INDEX_HEADS, k->owner, k->segment), &row);

	if (rc == ERR_NOT_FOUND || (rc == OK && !segment_head_get(buf_span(&row), &h)))
		rc = ERR_CORRUPT;
	buf_free(&row);
	if (rc < 0)
		return rc;
	struct bits all = bits_new((uint32_t)uidset_size(&h.numbers));
	memset(all.at, 0xff, (all.size / 64 + 1) * 8);
	all.set = all.size;
	rc = look_for_all(k, q, &h, &all);
	if (rc == OK) {
		add_found(&h, &all, &f->maybe);
		if (q->exact)
			add_found(&h, &all, &f->sure);
		if ((q->places & IN_FIELD) != 0)
			uidset_union(&f->maybe, &h.header);
		if ((q->places & IN_PART) != 0)
			uidset_union(&f->maybe, &h.parts);
	}
	free(all.at);
	segment_head_free(&h);
	return rc;
}

static int find_or_remember(struct look *k, const struct query *q, struct found *all)
{
	struct recent_key key = { k->owner, k->segment, q->places, q->needle };
	struct found f = { 0 };

	if (index_recent_get(k->recent, &key, all))
		return OK;
	int rc = find_in_segment(k, q, &f);
	if (rc == OK) {
		index_recent_put(k->recent, k->epoch, &key, &f);
		found_add(all, &f);
	}
	found_free(&f);
	return rc;
}

/* `numbers`: only segments that have some of these; NULL: all. */
static int find_in_all(struct look *k, const struct query *q, const struct index_numbers *numbers,
		       struct found *f, uint32_t *known)
{
	struct index_list l = { 0 };
	int rc = index_list_read(k->kv, k->snapshot, k->owner, &l);

	*known = l.known;
	k->places = q->places;
	for (uint32_t i = 0; rc == OK && i < l.count; i++) {
		k->segment = l.at[i].id;
		if (numbers == NULL || index_numbers_meet(numbers, l.at[i].lo, l.at[i].hi))
			rc = find_or_remember(k, q, f);
	}
	index_list_free(&l);
	return rc;
}

/* ---- a mailbox ---- */

static int find(struct look *k, const struct query *q, struct indexed_mailbox m,
		struct text_hits *hits)
{
	struct index_numbers numbers = { 0 };
	struct index_known known = { 0 };
	struct found f = { 0 };
	uint32_t highest;
	int rc = index_known_read(k->kv, k->snapshot, m, &known);

	if (rc == OK && known.known > 0)
		rc = index_numbers_read(k->kv, k->snapshot, m, &numbers);
	k->owner = owner_account(m.partition, known.account);
	if (rc == OK && numbers.count > 0)
		rc = find_in_all(k, q, &numbers, &f, &highest);
	if (rc == OK) {
		hits->known = known.known;
		index_numbers_uids(&numbers, &f.maybe, &hits->maybe);
		index_numbers_uids(&numbers, &f.sure, &hits->sure);
	}
	index_numbers_free(&numbers);
	found_free(&f);
	return rc;
}

static int find_bodies(struct look *k, const struct query *q, struct indexed_mailbox m,
		       struct text_hits *hits)
{
	struct found f = { 0 };

	k->owner = owner_account(m.partition, m.account);
	int rc = find_in_all(k, q, NULL, &f, &hits->known);
	if (rc == OK) {
		uidset_copy(&hits->maybe, &f.maybe);
		uidset_copy(&hits->sure, &f.sure);
	}
	found_free(&f);
	return rc;
}

/* Mails with this word somewhere have a page, or speak of it. */
static void pages_query(struct query *q)
{
	*q = (struct query){ .places = IN_PART | IN_FIELD, .needle = span_str("\nHTML\n") };
	add_piece(q, TOKEN_WORD, true, span_str("HTML"), true);
}

/* What the index before knows of mails that this one lacks. */
static int find_old(struct look *k, const struct query *q, struct indexed_mailbox m,
		    struct text_hits *hits)
{
	struct found f = { 0 }, pages = { 0 };
	struct query html;
	uint32_t known = 0, same;

	k->owner = owner_mailbox(m);
	int rc = find_in_all(k, q, NULL, &f, &known);
	pages_query(&html);
	if (rc == OK && known > hits->known && (q->places & IN_PART) != 0)
		rc = find_in_all(k, &html, NULL, &pages, &same);
	query_free(&html);
	if (rc == OK && known > hits->known) {
		uidset_union(&f.maybe, &pages.maybe);
		uidset_subtract(&f.sure, &pages.maybe);
		if (hits->known > 0) {
			uidset_remove_range(&f.maybe, 1, hits->known);
			uidset_remove_range(&f.sure, 1, hits->known);
		}
		uidset_union(&hits->maybe, &f.maybe);
		uidset_union(&hits->sure, &f.sure);
		hits->known = known;
	}
	found_free(&f);
	found_free(&pages);
	return rc;
}

typedef int find_fn(struct look *k, const struct query *q, struct indexed_mailbox m,
		    struct text_hits *hits);

static int find_in_store(struct text_index *x, struct kv *kv, find_fn *fn, const struct query *q,
			 struct indexed_mailbox m, struct text_hits *hits)
{
	struct look k = { .recent = &x->recent, .epoch = index_recent_epoch(&x->recent), .kv = kv };
	struct kv_snapshot *s = NULL;
	int rc = kv_snapshot(kv, &s);

	k.snapshot = s;
	if (rc == OK)
		rc = fn(&k, q, m, hits);
	kv_release(kv, &s);
	return rc;
}

static const unsigned places[] = {
	[INDEX_HEADER] = IN_FIELD | IN_NAMED,
	[INDEX_BODY] = IN_PART,
	[INDEX_TEXT] = IN_FIELD | IN_PART,
};

/* Takes over what the query holds. */
static int answer(struct text_index *x, struct indexed_mailbox m, enum index_scope scope,
		  struct query *q, struct text_hits *ret)
{
	bool all = (scope & INDEX_ALL_BODIES) != 0;
	struct text_hits hits = { 0 };
	int rc = OK;

	q->places = places[scope & ~(unsigned)INDEX_ALL_BODIES];
	q->exact = q->exact && (q->places & IN_NAMED) == 0;
	pthread_rwlock_rdlock(&x->lock);
	if (index_is_readable(x, m.partition))
		rc = find_in_store(x, x->kv, all ? find_bodies : find, q, m, &hits);
	if (rc == ERR_CORRUPT)
		atomic_store(&x->damaged, true);
	if (rc == OK && x->old != NULL && !all)
		(void)find_in_store(x, x->old, find_old, q, m, &hits); /* else they are read */
	pthread_rwlock_unlock(&x->lock);
	query_free(q);
	if (rc < 0)
		text_hits_free(&hits);
	else
		*ret = hits;
	return rc;
}

int text_index_find(struct text_index *x, struct indexed_mailbox m, enum index_scope scope,
		    const struct text_needle *n, struct text_hits *ret)
{
	struct query q = { 0 };

	query_make(&q, text_needle_folded(n));
	return answer(x, m, scope, &q, ret);
}

int text_index_find_fuzzy(struct text_index *x, struct indexed_mailbox m, enum index_scope scope,
			  struct span word, enum fuzzy_form form, struct text_hits *ret)
{
	struct query q = { 0 };

	query_make_fuzzy(&q, word, form);
	return answer(x, m, scope, &q, ret);
}

uint32_t text_index_number(struct text_index *x, struct indexed_mailbox m, guid body)
{
	struct buf row = { 0 };
	struct index_key k;
	uint32_t number = 0;

	pthread_rwlock_rdlock(&x->lock);
	if (index_is_readable(x, m.partition) &&
	    kv_get(x->kv, NULL, KV_SMALL,
		   index_key_body(&k, owner_account(m.partition, m.account), body), &row) == OK &&
	    row.bytes == 4)
		number = be32_get((const uint8_t *)row.at);
	pthread_rwlock_unlock(&x->lock);
	buf_free(&row);
	return number;
}

void text_hits_free(struct text_hits *h)
{
	uidset_free(&h->maybe);
	uidset_free(&h->sure);
	*h = (struct text_hits){ 0 };
}
