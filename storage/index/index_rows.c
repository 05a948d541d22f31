#include "storage/index/index_rows.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"

#include <assert.h>

enum { CODE_BOTH = 2, CODE_OTHER = 3 };

/* ---- keys ---- */

struct span index_key_owner(struct index_key *k, enum index_table t, struct index_owner o)
{
	k->at[0] = (uint8_t)t;
	be16_put(k->at + 1, o.partition.v);
	be64_put(k->at + 3, o.id);
	be32_put(k->at + 11, o.uidvalidity);
	return span_of(k->at, INDEX_OWNER_BYTES);
}

struct span index_key_body(struct index_key *k, struct index_owner o, guid body)
{
	index_key_owner(k, INDEX_BODIES, o);
	memcpy(k->at + INDEX_OWNER_BYTES, body.b, sizeof(body.b));
	return span_of(k->at, INDEX_OWNER_BYTES + sizeof(body.b));
}

struct span index_key_segment(struct index_key *k, enum index_table t, struct index_owner o,
			      uint32_t segment)
{
	index_key_owner(k, t, o);
	be32_put(k->at + INDEX_OWNER_BYTES, segment);
	return span_of(k->at, INDEX_OWNER_BYTES + 4);
}

struct span index_key_block(struct index_key *k, enum index_table t, struct index_owner o,
			    uint32_t segment, uint32_t block)
{
	index_key_segment(k, t, o, segment);
	be32_put(k->at + INDEX_OWNER_BYTES + 4, block);
	return span_of(k->at, INDEX_BLOCK_KEY_BYTES);
}

struct kv_range index_key_range(struct index_key k[static 2], enum index_table t, partition_id p)
{
	assert(p.v < UINT16_MAX);
	index_key_owner(&k[0], t, (struct index_owner){ .partition = p });
	index_key_owner(&k[1], t, (struct index_owner){ .partition = { (uint16_t)(p.v + 1) } });
	return (struct kv_range){ span_of(k[0].at, INDEX_PARTITION_BYTES),
				  span_of(k[1].at, INDEX_PARTITION_BYTES) };
}

bool index_key_get(struct span key, struct index_owner *ret)
{
	const uint8_t *k = (const uint8_t *)key.at;

	if (key.bytes < INDEX_OWNER_BYTES)
		return false;
	*ret = (struct index_owner){ .partition = { be16_get(k + 1) },
				     .id = be64_get(k + 3),
				     .uidvalidity = be32_get(k + 11) };
	return true;
}

/* ---- reading values ---- */

struct reading {
	const uint8_t *at, *end;
	bool good;
};

static struct reading reading_of(struct span row)
{
	const uint8_t *at = (const uint8_t *)row.at;

	return (struct reading){ at, at + row.bytes, row.bytes > 0 };
}

static uint32_t number(struct reading *r)
{
	uint64_t v = 0;

	r->good = r->good && varint_get(&r->at, r->end, &v) && v <= UINT32_MAX;
	return r->good ? (uint32_t)v : 0;
}

static struct span counted(struct reading *r)
{
	uint32_t bytes = number(r);

	r->good = r->good && (size_t)(r->end - r->at) >= bytes;
	if (!r->good)
		return span_of("", 0);
	r->at += bytes;
	return span_of(r->at - bytes, bytes);
}

/* ---- lists ---- */

void index_list_put(const struct index_list *l, struct buf *out)
{
	buf_put_varint(out, l->known);
	buf_put_varint(out, l->next_id);
	buf_put_varint(out, l->unfinished);
	buf_put_varint(out, l->count);
	for (uint32_t i = 0; i < l->count; i++) {
		buf_put_varint(out, l->at[i].id);
		buf_put_varint(out, l->at[i].mails);
		buf_put_varint(out, l->at[i].lo);
		buf_put_varint(out, l->at[i].hi);
	}
}

bool index_list_get(struct span row, struct index_list *ret)
{
	struct reading r = reading_of(row);
	struct index_list l = { 0 };

	l.known = number(&r);
	l.next_id = number(&r);
	l.unfinished = number(&r);
	l.count = number(&r);
	if (!r.good || l.count > row.bytes)
		return false;
	l.at = mem_zalloc(l.count, sizeof(*l.at));
	for (uint32_t i = 0; i < l.count; i++) {
		l.at[i].id = number(&r);
		l.at[i].mails = number(&r);
		l.at[i].lo = number(&r);
		l.at[i].hi = number(&r);
	}
	if (r.good && r.at == r.end)
		*ret = l;
	else
		index_list_free(&l);
	return l.at != NULL;
}

void index_list_free(struct index_list *l)
{
	free(l->at);
	*l = (struct index_list){ 0 };
}

void index_list_replace(struct index_list *l, uint32_t at, uint32_t count,
			const struct index_segment *with)
{
	uint32_t more = with != NULL ? 1 : 0;
	struct index_segment *to = mem_zalloc(l->count - count + more, sizeof(*to));

	if (at > 0)
		memcpy(to, l->at, at * sizeof(*to));
	if (with != NULL)
		to[at] = *with;
	if (l->count > at + count)
		memcpy(to + at + more, l->at + at + count, (l->count - at - count) * sizeof(*to));
	free(l->at);
	l->at = to;
	l->count += more - count;
}

/* ---- heads ---- */

static void set_put(const struct uidset *s, struct buf *out)
{
	struct buf set = { 0 };

	uidset_encode(s, &set);
	buf_put_varint(out, set.bytes);
	buf_put_span(out, buf_span(&set));
	buf_free(&set);
}

void segment_head_put(const struct segment_head *h, struct buf *out)
{
	buf_put_varint(out, h->blocks);
	buf_put_varint(out, h->dense);
	set_put(&h->numbers, out);
	set_put(&h->header, out);
	set_put(&h->parts, out);
	buf_put_span(out, buf_span(&h->firsts));
}

bool segment_head_get(struct span row, struct segment_head *ret)
{
	struct reading r = reading_of(row);
	struct segment_head h = { 0 };
	struct uidset *const sets[] = { &h.numbers, &h.header, &h.parts };
	uint32_t firsts = 0;

	h.blocks = number(&r);
	h.dense = number(&r);
	for (int i = 0; i < 3; i++) {
		struct span set = counted(&r);

		r.good = r.good && uidset_decode(set, UINT32_MAX, sets[i]) == OK;
	}
	if (r.good)
		buf_put(&h.firsts, r.at, (size_t)(r.end - r.at));
	for (size_t i = 0; i < h.firsts.bytes; i++)
		firsts += h.firsts.at[i] == '\0';
	if (r.good && firsts == h.blocks && h.dense <= h.blocks) {
		*ret = h;
		return true;
	}
	segment_head_free(&h);
	return false;
}

void segment_head_free(struct segment_head *h)
{
	uidset_free(&h->numbers);
	uidset_free(&h->header);
	uidset_free(&h->parts);
	buf_free(&h->firsts);
	*h = (struct segment_head){ 0 };
}

/* ---- posts ---- */

void post_put(struct buf *out, uint32_t *before, struct post p)
{
	static const uint8_t codes[IN_PLACES + 1] = {
		CODE_OTHER, 0, 1, CODE_BOTH, CODE_OTHER, CODE_OTHER, CODE_OTHER, CODE_OTHER
	};
	uint8_t code = codes[p.places];

	buf_put_varint(out, (uint64_t)(p.mail - *before) << 2 | code);
	if (code == CODE_OTHER)
		buf_putc(out, (char)p.places);
	*before = p.mail + 1;
}

bool post_get(const uint8_t **at, const uint8_t *end, uint32_t *before, struct post *ret)
{
	static const uint8_t places[] = { IN_PART, IN_FIELD, IN_PART | IN_FIELD };
	uint64_t v;

	if (!varint_get(at, end, &v) || (v >> 2) + *before >= UINT32_MAX)
		return false;
	ret->mail = *before + (uint32_t)(v >> 2);
	if ((v & 3) != CODE_OTHER)
		ret->places = places[v & 3];
	else if (*at == end)
		return false;
	else
		ret->places = *(*at)++ & IN_PLACES;
	*before = ret->mail + 1;
	return true;
}
