#include "storage/base/encode.h"

#include "storage/base/hot_messages.h"

#include <assert.h>
#include <string.h>

/* Wire types of protobuf. */
enum wire { WIRE_VARINT = 0, WIRE_64 = 1, WIRE_BYTES = 2, WIRE_32 = 5 };

/* Fills a room from its end. Only inlined functions get its address, so it stays in registers. */
struct writer {
	uint8_t *room; /* NULL: the message did not fit */
	size_t left;   /* the output begins here */
};

static HOT_INLINE void put(struct writer *w, const void *bytes, size_t count)
{
	if (count > w->left) {
		*w = (struct writer){ 0 };
		return;
	}
	w->left -= count;
	if (count > 0)
		memcpy(w->room + w->left, bytes, count);
}

static struct writer put_long_varint(struct writer w, uint64_t v)
{
	size_t count = (size_t)(70 - __builtin_clzll(v | 1)) / 7;

	if (w.room == NULL || count > w.left)
		return (struct writer){ 0 };
	w.left -= count;
	uint8_t *at = w.room + w.left;
	for (; v >= 0x80; v >>= 7)
		*at++ = (uint8_t)(v | 0x80);
	*at = (uint8_t)v;
	return w;
}

static HOT_INLINE void put_varint(struct writer *w, uint64_t v)
{
	if (v < 0x80 && w->left > 0)
		w->room[--w->left] = (uint8_t)v;
	else
		*w = put_long_varint(*w, v);
}

static HOT_INLINE void put_tag(struct writer *w, const ProtobufCFieldDescriptor *f, enum wire type)
{
	put_varint(w, (uint64_t)f->id << 3 | type);
}

static uint64_t zigzag(int64_t v)
{
	return (uint64_t)v << 1 ^ (uint64_t)(v >> 63);
}

static struct writer put_fields(struct writer w, const ProtobufCMessage *m);

/* What has a length before it. */
static HOT_INLINE void put_long(struct writer *w, const ProtobufCFieldDescriptor *f,
				const void *member)
{
	size_t end = w->left;

	if (f->type == PROTOBUF_C_TYPE_BYTES) {
		const ProtobufCBinaryData *d = member;

		put(w, d->data, d->len);
	} else if (f->type == PROTOBUF_C_TYPE_STRING) {
		const char *text = *(const char *const *)member;

		put(w, text, text == NULL ? 0 : strlen(text));
	} else if (*(const ProtobufCMessage *const *)member != NULL) {
		*w = put_fields(*w, *(const ProtobufCMessage *const *)member);
	}
	put_varint(w, end - w->left);
}

/* The value alone; how it is to be read. */
static HOT_INLINE enum wire put_value(struct writer *w, const ProtobufCFieldDescriptor *f,
				      const void *member)
{
	switch (f->type) {
	case PROTOBUF_C_TYPE_UINT32: put_varint(w, *(const uint32_t *)member); break;
	case PROTOBUF_C_TYPE_BOOL: put_varint(w, *(const protobuf_c_boolean *)member != 0); break;
	case PROTOBUF_C_TYPE_UINT64:
	case PROTOBUF_C_TYPE_INT64: put_varint(w, *(const uint64_t *)member); break;
	case PROTOBUF_C_TYPE_ENUM:
	case PROTOBUF_C_TYPE_INT32:
		put_varint(w, (uint64_t)(int64_t) * (const int32_t *)member);
		break;
	case PROTOBUF_C_TYPE_SINT32: put_varint(w, zigzag(*(const int32_t *)member)); break;
	case PROTOBUF_C_TYPE_SINT64: put_varint(w, zigzag(*(const int64_t *)member)); break;
	case PROTOBUF_C_TYPE_FIXED32:
	case PROTOBUF_C_TYPE_SFIXED32:
	case PROTOBUF_C_TYPE_FLOAT: put(w, member, 4); return WIRE_32;
	case PROTOBUF_C_TYPE_FIXED64:
	case PROTOBUF_C_TYPE_SFIXED64:
	case PROTOBUF_C_TYPE_DOUBLE: put(w, member, 8); return WIRE_64;
	case PROTOBUF_C_TYPE_STRING:
	case PROTOBUF_C_TYPE_BYTES:
	case PROTOBUF_C_TYPE_MESSAGE: put_long(w, f, member); return WIRE_BYTES;
	}
	return WIRE_VARINT;
}
static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "fixed numbers are copied as they are");

static HOT_INLINE void put_repeated(struct writer *w, const ProtobufCFieldDescriptor *f,
				    const char *values, size_t count)
{
	bool packed = (f->flags & PROTOBUF_C_FIELD_FLAG_PACKED) != 0;
	size_t each = encode_value_bytes(f->type);
	size_t end = w->left;

	for (size_t i = count; i-- > 0 && w->room != NULL;) {
		enum wire type = put_value(w, f, values + i * each);

		if (!packed)
			put_tag(w, f, type);
	}
	if (packed && count > 0) {
		put_varint(w, end - w->left);
		put_tag(w, f, WIRE_BYTES);
	}
}

/* Is it what a field has that was never set? Then it is left out. Of those of which a message has
 * one at most, a number is there if it was chosen, also as 0. */
static HOT_INLINE bool is_unset(const ProtobufCFieldDescriptor *f, const void *member)
{
	if ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0)
		return f->type == PROTOBUF_C_TYPE_MESSAGE && *(void *const *)member == NULL;
	if (f->type == PROTOBUF_C_TYPE_STRING) {
		const char *text = *(const char *const *)member;

		return text == NULL || *text == '\0';
	}
	if (f->type == PROTOBUF_C_TYPE_BYTES)
		return ((const ProtobufCBinaryData *)member)->len == 0;
	return encode_value_bytes(f->type) == 8 ? *(const uint64_t *)member == 0
						: *(const uint32_t *)member == 0;
}

static HOT_INLINE void put_field(struct writer *w, const ProtobufCFieldDescriptor *f, const char *m)
{
	const char *member = m + f->offset;

	if ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 &&
	    *(const uint32_t *)(m + f->quantifier_offset) != f->id)
		return;
	if (f->label == PROTOBUF_C_LABEL_REPEATED)
		put_repeated(w, f, *(const char *const *)member,
			     *(const size_t *)(m + f->quantifier_offset));
	else if (!is_unset(f, member))
		put_tag(w, f, put_value(w, f, member));
}

/* Newer versions' fields, which this one has read and does not know. */
static HOT_INLINE void put_unknown(struct writer *w, const ProtobufCMessage *m)
{
	for (unsigned i = m->n_unknown_fields; i-- > 0;) {
		const ProtobufCMessageUnknownField *u = &m->unknown_fields[i];

		put(w, u->data, u->len);
		put_varint(w, (uint64_t)u->tag << 3 | (uint64_t)u->wire_type);
	}
}

static HOT_INLINE void put_unrolled(struct writer *w, const ProtobufCFieldDescriptor *fields,
				    size_t count, const char *m)
{
	HOT_UNROLL
	for (size_t i = count; i > 0; i--)
		put_field(w, &fields[i - 1], m);
}

#define DEFINE_PUT(name) \
	static __attribute__((noinline)) struct writer put_hot_##name(struct writer w, \
								      const char *m) \
	{ \
		put_unrolled(&w, HOT_FIELDS(name), m); \
		return w; \
	}
HOT_MESSAGES(DEFINE_PUT)

static __attribute__((noinline)) struct writer put_any(struct writer w, const ProtobufCMessage *m)
{
	put_unknown(&w, m);
	for (unsigned i = m->descriptor->n_fields; i-- > 0 && w.room != NULL;)
		put_field(&w, &m->descriptor->fields[i], (const char *)m);
	return w;
}

#define PUT_IF_HOT(name) \
	if (m->descriptor == &tm__##name##__descriptor) \
		return put_hot_##name(w, (const char *)m);

static struct writer put_fields(struct writer w, const ProtobufCMessage *m)
{
	if (m->n_unknown_fields > 0)
		return put_any(w, m);
	HOT_MESSAGES(PUT_IF_HOT)
	return put_any(w, m);
}

bool encode_into(const ProtobufCMessage *m, uint8_t room[static ENCODE_ROOM_BYTES],
		 struct span *ret)
{
	struct writer w = put_fields((struct writer){ room, ENCODE_ROOM_BYTES }, m);

	*ret = span_of(room + w.left, ENCODE_ROOM_BYTES - w.left);
	return w.room != NULL;
}

void encode_sized(const ProtobufCMessage *m, uint8_t *to, size_t bytes)
{
	struct writer w = put_fields((struct writer){ to, bytes }, m);

	assert(w.room == to && w.left == 0);
}

struct span encode_arena(struct arena *a, const ProtobufCMessage *m)
{
	uint8_t room[ENCODE_ROOM_BYTES];
	struct span s;

	if (encode_into(m, room, &s))
		return arena_copy(a, s);
	size_t bytes = protobuf_c_message_get_packed_size(m);
	uint8_t *at = arena_alloc(a, bytes);

	encode_sized(m, at, bytes);
	return span_of(at, bytes);
}

void encode_buf(struct buf *to, const ProtobufCMessage *m)
{
	uint8_t room[ENCODE_ROOM_BYTES];
	struct span s;

	if (encode_into(m, room, &s)) {
		buf_put_span(to, s);
		return;
	}
	size_t bytes = protobuf_c_message_get_packed_size(m);

	buf_reserve(to, bytes);
	encode_sized(m, (uint8_t *)to->at + to->bytes, bytes);
	to->bytes += bytes;
}
