/* index_writer.c: the tokens of some mails in memory, until they become a segment. Those whose body
 * is known already only get its number.
 *
 * A token is kept once, and each mail that has it adds a number to one long list; only at the end
 * tokens are sorted, and the list with them. */
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/prefetch.h"
#include "storage/index/index_merge.h"
#include "storage/index/segment_out.h"
#include "storage/index/token_table.h"
#include "storage/mail/collation.h"
#include "storage/mail/mail_texts.h"

#include <stdatomic.h>

enum { PLACE_BITS = 3, PREFETCH_DISTANCE = 8 };

struct index_writer {
	struct text_index *index;
	struct indexed_mailbox mailbox;
	struct index_owner account;
	struct index_known known; /* when it began */
	uint32_t highest;         /* number of the account, then */
	bool broken;              /* the store can't be read */
	struct index_numbers numbers;
	guid *bodies; /* of the mails that are new here, one by one */

	struct token_table table; /* last_post: the index of its last post, plus one */

	/* Token << PLACE_BITS | enum index_place, mail by mail. */
	uint32_t *posts;
	size_t post_count, post_capacity;
	uint32_t *mails; /* where in `posts` each begins */
	uint32_t mail_count, mail_capacity;
	struct uidset header, parts; /* as in struct segment_head */

	/* The mail at hand. */
	struct token_batch batch;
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
	return w;
}

void index_writer_free(struct index_writer **ret)
{
	struct index_writer *w = *ret;

	if (w == NULL)
		return;
	token_table_free(&w->table);
	buf_free(&w->text);
	index_numbers_free(&w->numbers);
	uidset_free(&w->header);
	uidset_free(&w->parts);
	free(w->posts);
	free(w->mails);
	free(w->bodies);
	free(w);
	*ret = NULL;
}

size_t index_writer_bytes(const struct index_writer *w)
{
	/* At the end there is a second list of the posts. */
	return token_table_bytes(&w->table) + w->text.capacity +
	       (w->post_capacity * 2 + w->mail_capacity) * sizeof(uint32_t);
}

/* ---- tokens ---- */

static void add_post(struct index_writer *w, uint32_t number)
{
	struct table_token *t = &w->table.tokens[number];

	if (t->last_post > w->first_post) { /* the message has it already */
		w->posts[t->last_post - 1] |= w->place;
		return;
	}
	if (w->post_count == w->post_capacity) {
		w->post_capacity = w->post_capacity == 0 ? 4096 : w->post_capacity * 2;
		w->posts = mem_resize(w->posts, w->post_capacity, sizeof(*w->posts));
	}
	w->posts[w->post_count++] = number << PLACE_BITS | w->place;
	t->last_post = (uint32_t)w->post_count;
}

static void post_batch(struct index_writer *w)
{
	token_table_number(&w->table, &w->batch);
	for (unsigned i = 0; i < w->batch.count && !w->full; i++) {
		w->full = w->post_count - w->first_post >= INDEX_MAIL_TOKENS_MAX;
		if (!w->full)
			add_post(w, w->batch.at[i].number);
	}
	w->batch.count = 0;
}

static void add_token(void *data, enum token_class class, struct span text)
{
	struct index_writer *w = data;

	if (!w->full && token_batch_add(&w->batch, class, text))
		post_batch(w);
}

/* Removes the posts of a message that could not be read to its end. */
static void drop_posts(struct index_writer *w)
{
	while (w->post_count > w->first_post)
		w->table.tokens[w->posts[--w->post_count] >> PLACE_BITS].last_post = 0;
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
	post_batch(w);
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
	w->full = false;
	w->first_post = w->post_count;
	int rc = mail_texts_all(source, add_text, w);
	if (rc < 0) {
		drop_posts(w);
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

/* The posts of each token together, as mail << PLACE_BITS | places; from[i]: where those of token i
 * end. */
static uint32_t *posts_by_token(const struct index_writer *w, uint32_t *ends)
{
	uint32_t *by = mem_alloc(w->post_count * sizeof(*by));
	uint32_t sum = 0;

	for (size_t i = 0; i < w->post_count; i++)
		ends[w->posts[i] >> PLACE_BITS]++;
	for (uint32_t i = 0; i < w->table.count; i++) {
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
	uint32_t *ends = mem_zalloc(w->table.count, sizeof(*ends));
	uint32_t *posts = posts_by_token(w, ends);
	uint32_t *sorted = token_table_sort(&w->table);
	int rc = OK;

	for (uint32_t i = 0; rc == OK && i < w->table.count; i++) {
		uint32_t t = sorted[i];

		if (i + 2 * PREFETCH_DISTANCE < w->table.count) {
			uint32_t soon = sorted[i + PREFETCH_DISTANCE];
			uint32_t later = sorted[i + 2 * PREFETCH_DISTANCE];

			prefetch(&w->table.tokens[later], 1);
			prefetch(&ends[later], 1);
			prefetch(token_table_text(&w->table, soon).at, 1);
			prefetch(&posts[ends[soon]], 1);
		}
		for (uint32_t p = t == 0 ? 0 : ends[t - 1]; p < ends[t]; p++) {
			unsigned places = posts[p] & IN_PLACES;

			if (places & IN_FIELD)
				places &= ~(unsigned)IN_NAMED;
			segment_out_post(o, (struct post){ posts[p] >> PLACE_BITS, places });
		}
		rc = segment_out_token(o, (enum token_class)w->table.tokens[t].class,
				       token_table_text(&w->table, t));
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
