/* index_writer.c: the tokens of some mails in memory, until they become a segment. Those whose body
 * is known already only get its number.
 *
 * A token is kept once, and each mail that has it adds a number to one long list; only at the end
 * tokens are sorted, and the list with them. */
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/index/index_merge.h"
#include "storage/index/segment_out.h"
#include "storage/mail/collation.h"
#include "storage/mail/mail_texts.h"

#include <stdatomic.h>
#include <xxhash.h>

enum { SLOTS_FIRST = 4096, PLACE_BITS = 3 };

struct token {
	uint32_t text;   /* where it begins in `texts` */
	uint32_t hash;   /* the lower half */
	uint32_t serial; /* of the last mail that has it, */
	uint32_t last;   /* ... and where that stands in `posts` */
	uint8_t bytes;
	uint8_t class;
};

struct index_writer {
	struct text_index *index;
	struct indexed_mailbox mailbox;
	struct index_owner account;
	struct index_known known; /* when it began */
	uint32_t highest;         /* number of the account, then */
	bool broken;              /* the store can't be read */
	struct index_numbers numbers;
	guid *bodies; /* of the mails that are new here, one by one */

	struct buf texts;
	struct token *tokens;
	uint32_t *slots; /* a token's number from 1, by its hash */
	uint32_t token_count, token_capacity, slot_count;

	/* Token << PLACE_BITS | enum index_place, mail by mail. */
	uint32_t *posts;
	size_t post_count, post_capacity;
	uint32_t *mails; /* where in `posts` each begins */
	uint32_t mail_count, mail_capacity;
	struct uidset header, parts; /* as in struct segment_head */

	/* The mail at hand. */
	uint32_t serial;
	enum index_place place;
	size_t first_post;
	struct buf text; /* prepared; what is not yet cut */
	bool blank;      /* collation_search_put()'s */
	bool odd[IN_PLACES];
	bool full; /* it has more tokens than we keep */
};

struct index_writer *index_writer_new(struct text_index *x, struct indexed_mailbox m, account_id a)
{
	struct index_writer *w = mem_zalloc(1, sizeof(*w));
	struct index_list l = { 0 };

	w->index = x;
	w->mailbox = m;
	w->account = owner_account(m.partition, a);
	/* The merge may drop what is receiving messages now. */
	index_merge_free(&index_shard_of(x, m.partition)->merge);
	int rc = index_mend(x);
	if (rc == OK)
		rc = index_known_read(x->kv, NULL, m, &w->known);
	if (rc == OK)
		rc = index_list_read(x->kv, NULL, w->account, &l);
	if (rc == ERR_CORRUPT)
		atomic_store(&x->damaged, true);
	w->broken = rc < 0;
	w->highest = l.known;
	w->known.account = a;
	index_list_free(&l);
	w->slot_count = SLOTS_FIRST;
	w->slots = mem_zalloc(w->slot_count, sizeof(*w->slots));
	return w;
}

void index_writer_free(struct index_writer **ret)
{
	struct index_writer *w = *ret;

	if (w == NULL)
		return;
	buf_free(&w->texts);
	buf_free(&w->text);
	index_numbers_free(&w->numbers);
	uidset_free(&w->header);
	uidset_free(&w->parts);
	free(w->tokens);
	free(w->slots);
	free(w->posts);
	free(w->mails);
	free(w->bodies);
	free(w);
	*ret = NULL;
}

size_t index_writer_bytes(const struct index_writer *w)
{
	/* At the end there is a second list of the posts, and one of tokens to sort. */
	return w->texts.capacity + w->text.capacity +
	       w->token_capacity * (sizeof(*w->tokens) + 16) + w->slot_count * sizeof(*w->slots) +
	       (w->post_capacity * 2 + w->mail_capacity) * sizeof(uint32_t);
}

/* ---- tokens ---- */

static void slots_double(struct index_writer *w)
{
	uint32_t count = w->slot_count * 2;
	uint32_t *slots = mem_zalloc(count, sizeof(*slots));

	for (uint32_t i = 0; i < w->token_count; i++) {
		uint32_t at = w->tokens[i].hash & (count - 1);

		while (slots[at] != 0)
			at = (at + 1) & (count - 1);
		slots[at] = i + 1;
	}
	free(w->slots);
	w->slots = slots;
	w->slot_count = count;
}

static bool token_is(const struct index_writer *w, const struct token *t, uint32_t hash,
		     struct span text)
{
	return t->hash == hash && t->bytes == text.bytes &&
	       memcmp(w->texts.at + t->text, text.at, text.bytes) == 0;
}

/* Its number; a new one is added. A text has one class only. */
static uint32_t token_number(struct index_writer *w, enum token_class class, struct span text)
{
	uint32_t hash = (uint32_t)XXH3_64bits(text.at, text.bytes);
	uint32_t at = hash & (w->slot_count - 1);

	for (; w->slots[at] != 0; at = (at + 1) & (w->slot_count - 1))
		if (token_is(w, &w->tokens[w->slots[at] - 1], hash, text))
			return w->slots[at] - 1;
	if (w->token_count == w->token_capacity) {
		w->token_capacity = w->token_capacity == 0 ? 1024 : w->token_capacity * 2;
		w->tokens = mem_resize(w->tokens, w->token_capacity, sizeof(*w->tokens));
	}
	w->tokens[w->token_count] = (struct token){ .text = (uint32_t)w->texts.bytes,
						    .hash = hash,
						    .bytes = (uint8_t)text.bytes,
						    .class = (uint8_t) class };
	buf_put_span(&w->texts, text);
	w->slots[at] = ++w->token_count;
	if (w->token_count > w->slot_count / 2)
		slots_double(w);
	return w->token_count - 1;
}

static void add_token(void *data, enum token_class class, struct span text)
{
	struct index_writer *w = data;

	if (w->post_count - w->first_post >= INDEX_MAIL_TOKENS_MAX) {
		w->full = true;
		return;
	}
	uint32_t number = token_number(w, class, text);
	struct token *t = &w->tokens[number];

	if (t->serial == w->serial) {
		w->posts[t->last] |= w->place;
		return;
	}
	if (w->post_count == w->post_capacity) {
		w->post_capacity = w->post_capacity == 0 ? 4096 : w->post_capacity * 2;
		w->posts = mem_resize(w->posts, w->post_capacity, sizeof(*w->posts));
	}
	t->serial = w->serial;
	t->last = (uint32_t)w->post_count;
	w->posts[w->post_count++] = number << PLACE_BITS | w->place;
}

/* ---- mails ---- */

static bool add_text(void *data, enum mail_text_kind kind, struct span utf8, bool more)
{
	static const enum index_place places[] = {
		[MAIL_FIELD] = IN_FIELD,
		[MAIL_ADDRESS] = IN_NAMED,
		[MAIL_VALUE] = IN_NAMED,
		[MAIL_PART] = IN_PART,
	};
	struct index_writer *w = data;

	w->place = places[kind];
	collation_search_put(utf8, &w->blank, &w->text);
	w->blank = w->blank && more;
	if (!tokens_take(&w->text, more, add_token, w)) {
		w->odd[w->place] = true;
		buf_reset(&w->text);
	}
	return w->full;
}

bool index_writer_add_copy(struct index_writer *w, uint32_t uid, guid body)
{
	struct buf row = { 0 };
	struct index_key k;
	uint32_t number = 0;

	for (uint32_t i = 0; i < w->mail_count && number == 0; i++)
		if (memcmp(w->bodies[i].b, body.b, sizeof(body.b)) == 0)
			number = w->highest + 1 + i;
	if (number == 0 && !w->broken &&
	    kv_get(w->index->kv, NULL, KV_SMALL, index_key_body(&k, w->account, body), &row) ==
		    OK &&
	    row.bytes == 4)
		number = be32_get((const uint8_t *)row.at);
	buf_free(&row);
	if (number != 0)
		index_numbers_add(&w->numbers, uid, number);
	return number != 0;
}

/* Ends the mail whose words begin at w->first_post, and returns its number. */
static uint32_t append_mail(struct index_writer *w, uint32_t uid, guid body)
{
	uint32_t number = w->highest + 1 + w->mail_count;

	if (w->mail_count == w->mail_capacity) {
		w->mail_capacity = w->mail_capacity == 0 ? 256 : w->mail_capacity * 2;
		w->mails = mem_resize(w->mails, w->mail_capacity, sizeof(*w->mails));
		w->bodies = mem_resize(w->bodies, w->mail_capacity, sizeof(*w->bodies));
	}
	w->bodies[w->mail_count] = body;
	w->mails[w->mail_count++] = (uint32_t)w->first_post;
	index_numbers_add(&w->numbers, uid, number);
	return number;
}

int index_writer_add(struct index_writer *w, uint32_t uid, guid body,
		     const struct mail_source *source)
{
	memset(w->odd, 0, sizeof(w->odd));
	buf_reset(&w->text);
	w->serial++;
	w->full = false;
	w->first_post = w->post_count;
	int rc = mail_texts_all(source, add_text, w);
	if (rc < 0) {
		w->post_count = w->first_post;
		return rc;
	}
	uint32_t number = append_mail(w, uid, body);

	if (w->odd[IN_FIELD] || w->odd[IN_NAMED] || (w->full && w->place != IN_PART))
		uidset_add(&w->header, number);
	if (w->odd[IN_PART] || w->full)
		uidset_add(&w->parts, number);
	return OK;
}

void index_writer_add_unreadable(struct index_writer *w, uint32_t uid, guid body)
{
	w->first_post = w->post_count;
	uint32_t number = append_mail(w, uid, body);

	uidset_add(&w->header, number);
	uidset_add(&w->parts, number);
}

/* ---- a segment ---- */

/* A token on its way to its place: most are told apart by their first bytes. */
struct sorted {
	uint64_t begin;
	const char *text;
	uint32_t token;
	uint8_t bytes, class;
};

static int in_order(const void *a, const void *b)
{
	const struct sorted *x = a, *y = b;

	if (x->class != y->class)
		return x->class < y->class ? -1 : 1;
	if (x->begin != y->begin)
		return x->begin < y->begin ? -1 : 1;
	return span_compare(span_of(x->text, x->bytes), span_of(y->text, y->bytes));
}

static struct sorted *sort_tokens(const struct index_writer *w)
{
	struct sorted *s = mem_alloc(w->token_count * sizeof(*s));

	for (uint32_t i = 0; i < w->token_count; i++) {
		const struct token *t = &w->tokens[i];
		uint8_t begin[8] = { 0 };

		memcpy(begin, w->texts.at + t->text, t->bytes < 8 ? t->bytes : 8);
		s[i] = (struct sorted){ be64_get(begin), w->texts.at + t->text, i, t->bytes,
					t->class };
	}
	if (w->token_count > 0)
		qsort(s, w->token_count, sizeof(*s), in_order);
	return s;
}

/* The posts of each token together, as mail << PLACE_BITS | places; from[i]: where those of token i
 * end. */
static uint32_t *posts_by_token(const struct index_writer *w, uint32_t *ends)
{
	uint32_t *by = mem_alloc(w->post_count * sizeof(*by));
	uint32_t sum = 0;

	for (size_t i = 0; i < w->post_count; i++)
		ends[w->posts[i] >> PLACE_BITS]++;
	for (uint32_t i = 0; i < w->token_count; i++) {
		uint32_t count = ends[i];

		ends[i] = sum;
		sum += count;
	}
	for (uint32_t m = 0; m < w->mail_count; m++) {
		size_t end = m + 1 < w->mail_count ? w->mails[m + 1] : w->post_count;

		for (size_t i = w->mails[m]; i < end; i++)
			by[ends[w->posts[i] >> PLACE_BITS]++] =
				m << PLACE_BITS | (w->posts[i] & IN_PLACES);
	}
	return by;
}

static int put_tokens(const struct index_writer *w, struct segment_out *o)
{
	uint32_t *ends = mem_zalloc(w->token_count, sizeof(*ends));
	uint32_t *posts = posts_by_token(w, ends);
	struct sorted *sorted = sort_tokens(w);
	int rc = OK;

	for (uint32_t i = 0; rc == OK && i < w->token_count; i++) {
		uint32_t t = sorted[i].token;

		for (uint32_t p = t == 0 ? 0 : ends[t - 1]; p < ends[t]; p++) {
			unsigned places = posts[p] & IN_PLACES;

			if (places & IN_FIELD)
				places &= ~(unsigned)IN_NAMED;
			segment_out_post(o, (struct post){ posts[p] >> PLACE_BITS, places });
		}
		rc = segment_out_token(o, (enum token_class)sorted[i].class,
				       span_of(sorted[i].text, sorted[i].bytes));
	}
	free(sorted);
	free(posts);
	free(ends);
	return rc;
}

static int put_segment(struct index_writer *w, struct index_list *l, struct segment_out *o)
{
	int rc = put_tokens(w, o);

	if (rc < 0)
		return rc;
	uidset_add_range(&o->head.numbers, w->highest + 1, w->highest + w->mail_count);
	uidset_copy(&o->head.header, &w->header);
	uidset_copy(&o->head.parts, &w->parts);
	segment_out_end(o);
	index_list_replace(l, l->count, 0,
			   &(struct index_segment){ .id = l->next_id++,
						    .mails = w->mail_count,
						    .lo = w->highest + 1,
						    .hi = w->highest + w->mail_count });
	l->known = w->highest + w->mail_count;
	index_list_write(o->batch, w->account, l);
	return OK;
}

static void put_bodies(const struct index_writer *w, struct kv_batch *b)
{
	struct index_key k;
	uint8_t number[4];

	for (uint32_t i = 0; i < w->mail_count; i++) {
		be32_put(number, w->highest + 1 + i);
		kv_batch_put(b, KV_SMALL, index_key_body(&k, w->account, w->bodies[i]),
			     span_of(number, sizeof(number)));
		kv_batch_put(b, KV_SMALL,
			     index_key_segment(&k, INDEX_IDS, w->account, w->highest + 1 + i),
			     span_of(w->bodies[i].b, sizeof(w->bodies[i].b)));
	}
}

/* It began anew meanwhile, or lost the last ones. */
static bool is_outdated(const struct index_writer *w, const struct index_list *l)
{
	struct index_known now;

	return w->broken || index_known_read(w->index->kv, NULL, w->mailbox, &now) < 0 ||
	       now.known != w->known.known || l->known != w->highest;
}

/* What an earlier attempt has left under the same number is overwritten, or never looked at. */
static int write_segment(struct index_writer *w, uint32_t upto)
{
	struct index_list l = { 0 };
	struct segment_out o;
	int rc = index_list_read(w->index->kv, NULL, w->account, &l);

	if (rc < 0)
		return rc;
	if (is_outdated(w, &l)) {
		index_list_free(&l);
		return ERR_NOT_FOUND;
	}
	segment_out_begin(&o, w->index, w->account, l.next_id);
	if (w->mail_count > 0)
		rc = put_segment(w, &l, &o);
	w->known.known = upto;
	if (rc == OK)
		rc = index_numbers_append(w->index->kv, o.batch, w->mailbox, &w->known,
					  &w->numbers);
	if (rc == OK) {
		put_bodies(w, o.batch);
		rc = index_write(w->index, o.batch);
	}
	if (rc == OK && w->mail_count > 0) {
		atomic_fetch_add(&w->index->segments, 1);
		atomic_fetch_add(&w->index->mails, w->mail_count);
	}
	segment_out_free(&o);
	index_list_free(&l);
	return rc;
}

int index_writer_finish(struct index_writer **w, uint32_t upto)
{
	int rc = index_mend((*w)->index);

	if (rc == OK)
		rc = write_segment(*w, upto);
	if (rc == ERR_CORRUPT)
		atomic_store(&(*w)->index->damaged, true);
	if (rc == OK)
		index_old_done((*w)->index, (*w)->mailbox, upto);
	index_writer_free(w);
	return rc;
}
