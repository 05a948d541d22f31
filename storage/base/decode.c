#include "storage/base/decode.h"

#include "storage/base/encode.h"
#include "storage/base/hot_messages.h"

#include <stdbool.h>
#include <string.h>

enum { DECODE_DEPTH_MAX = 16, VARINT_BITS_MAX = 64 };
enum { TAG_END, TAG_FAILED }; /* no field has the number 0 */

/* The bytes of one message that are still to be decoded. Only inlined functions get its address, so
 * that it stays in registers. */
struct input {
	const uint8_t *at, *end;
	struct arena *arena;
	unsigned depth;
};

struct varint {
	const uint8_t *end; /* NULL: malformed */
	uint64_t value;
};

static __attribute__((noinline)) struct varint read_long_varint(const uint8_t *at,
								const uint8_t *end)
{
	uint64_t value = 0;

	for (unsigned shift = 0; shift < VARINT_BITS_MAX && at < end; shift += 7) {
		uint8_t byte = *at++;

		if (byte == 0)
			break; /* no encoder pads a number */
		value |= (uint64_t)(byte & 0x7f) << shift;
		if (byte < 0x80)
			return (struct varint){ at, value };
	}
	return (struct varint){ 0 };
}

static HOT_INLINE bool take_varint(struct input *in, uint64_t *ret)
{
	if (in->at != in->end && *in->at < 0x80) {
		*ret = *in->at++;
		return true;
	}
	struct varint v = read_long_varint(in->at, in->end);

	if (v.end == NULL)
		return false;
	in->at = v.end;
	*ret = v.value;
	return true;
}

/* Takes a length and that many bytes. */
static HOT_INLINE bool take_part(struct input *in, struct input *ret)
{
	uint64_t bytes;

	if (!take_varint(in, &bytes) || bytes > (size_t)(in->end - in->at))
		return false;
	*ret = (struct input){ in->at, in->at + bytes, in->arena, in->depth + 1 };
	in->at += bytes;
	return true;
}

static HOT_INLINE bool take_fixed(struct input *in, void *member, size_t bytes)
{
	if (bytes > (size_t)(in->end - in->at))
		return false;
	memcpy(member, in->at, bytes);
	in->at += bytes;
	return true;
}

static HOT_INLINE ProtobufCMessage *take_message(struct input in,
						 const ProtobufCMessageDescriptor *d);

static HOT_INLINE bool take_delimited(struct input *in, const ProtobufCFieldDescriptor *f,
				      void *member)
{
	struct input part;

	if (!take_part(in, &part))
		return false;
	struct span bytes = span_of(part.at, (size_t)(part.end - part.at));

	if (f->type == PROTOBUF_C_TYPE_STRING)
		*(char **)member = arena_strdup(in->arena, bytes);
	else if (f->type == PROTOBUF_C_TYPE_BYTES)
		*(ProtobufCBinaryData *)member = bytes.bytes == 0
							 ? (ProtobufCBinaryData){ 0 }
							 : arena_copy_bytes(in->arena, bytes);
	else
		return (*(void **)member = take_message(part, f->descriptor)) != NULL;
	return true;
}

/* Takes one value that has the wire type `wire`. Types that the schemas hardly use fail. */
static HOT_INLINE bool take_value(struct input *in, const ProtobufCFieldDescriptor *f,
				  unsigned wire, void *member)
{
	uint64_t value = 0;
	bool is_varint = wire == PROTOBUF_C_WIRE_TYPE_VARINT && take_varint(in, &value);

	switch ((int)f->type) {
	case PROTOBUF_C_TYPE_UINT64:
	case PROTOBUF_C_TYPE_INT64: *(uint64_t *)member = value; return is_varint;
	case PROTOBUF_C_TYPE_SINT64:
		*(uint64_t *)member = value >> 1 ^ -(value & 1);
		return is_varint;
	case PROTOBUF_C_TYPE_UINT32:
	case PROTOBUF_C_TYPE_INT32:
	case PROTOBUF_C_TYPE_ENUM: *(uint32_t *)member = (uint32_t)value; return is_varint;
	case PROTOBUF_C_TYPE_SINT32:
		*(uint32_t *)member = (uint32_t)value >> 1 ^ -((uint32_t)value & 1);
		return is_varint;
	case PROTOBUF_C_TYPE_BOOL:
		*(protobuf_c_boolean *)member = value != 0;
		return is_varint && value <= 1;
	case PROTOBUF_C_TYPE_FIXED32:
		return wire == PROTOBUF_C_WIRE_TYPE_32BIT && take_fixed(in, member, 4);
	case PROTOBUF_C_TYPE_FIXED64:
		return wire == PROTOBUF_C_WIRE_TYPE_64BIT && take_fixed(in, member, 8);
	case PROTOBUF_C_TYPE_STRING:
	case PROTOBUF_C_TYPE_BYTES:
	case PROTOBUF_C_TYPE_MESSAGE:
		return wire == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED &&
		       take_delimited(in, f, member);
	default: return false;
	}
}

/* Returns the place of one more element of a repeated field. */
static HOT_INLINE void *add_element(struct arena *a, const ProtobufCFieldDescriptor *f, char *m)
{
	size_t *count = (size_t *)(void *)(m + f->quantifier_offset);
	char **elements = (char **)(void *)(m + f->offset);
	size_t each = encode_value_bytes(f->type);

	*elements = *count == 0 ? arena_alloc(a, each) : arena_more(a, *elements, *count, each);
	return *elements + each * (*count)++;
}

static HOT_INLINE bool take_repeated(struct input *in, const ProtobufCFieldDescriptor *f,
				     unsigned wire, char *m)
{
	struct input part;

	if ((f->flags & PROTOBUF_C_FIELD_FLAG_PACKED) == 0)
		return take_value(in, f, wire, add_element(in->arena, f, m));
	if (wire != PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED || !take_part(in, &part))
		return false;
	wire = f->type == PROTOBUF_C_TYPE_FIXED64   ? PROTOBUF_C_WIRE_TYPE_64BIT
	       : f->type == PROTOBUF_C_TYPE_FIXED32 ? PROTOBUF_C_WIRE_TYPE_32BIT
						    : PROTOBUF_C_WIRE_TYPE_VARINT;
	while (part.at < part.end)
		if (!take_value(&part, f, wire, add_element(in->arena, f, m)))
			return false;
	return true;
}

static HOT_INLINE bool take_single(struct input *in, const ProtobufCFieldDescriptor *f,
				   unsigned wire, char *m)
{
	if ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0)
		return f->label == PROTOBUF_C_LABEL_NONE && take_value(in, f, wire, m + f->offset);
	uint32_t *chosen = (uint32_t *)(void *)(m + f->quantifier_offset);

	if (*chosen != 0)
		return false;
	*chosen = f->id;
	return take_value(in, f, wire, m + f->offset);
}

static HOT_INLINE uint64_t take_tag(struct input *in)
{
	uint64_t tag;

	if (in->at == in->end)
		return TAG_END;
	return take_varint(in, &tag) && tag != TAG_END ? tag : TAG_FAILED;
}

/* Takes the field if `tag` belongs to it, and returns the tag that follows. The fields must arrive
 * in the order of their numbers, which is the order of the descriptor. So no field but a repeated
 * one can occur twice. */
static HOT_INLINE uint64_t take_field(struct input *in, const ProtobufCFieldDescriptor *f,
				      uint64_t tag, char *m)
{
	if (f->label != PROTOBUF_C_LABEL_REPEATED && tag >> 3 == f->id)
		return take_single(in, f, tag & 7, m) ? take_tag(in) : TAG_FAILED;
	while (f->label == PROTOBUF_C_LABEL_REPEATED && tag >> 3 == f->id)
		tag = take_repeated(in, f, tag & 7, m) ? take_tag(in) : TAG_FAILED;
	return tag;
}

static HOT_INLINE bool take_unrolled(struct input *in, const ProtobufCFieldDescriptor *fields,
				     size_t count, char *m)
{
	uint64_t tag = take_tag(in);

	HOT_UNROLL
	for (size_t i = 0; i < count; i++)
		tag = take_field(in, &fields[i], tag, m);
	return tag == TAG_END;
}

#define DEFINE_TAKE(name) \
	static __attribute__((noinline)) ProtobufCMessage *take_hot_##name( \
		const uint8_t *at, const uint8_t *end, struct arena *a, unsigned depth) \
	{ \
		struct input in = { at, end, a, depth }; \
		void *m = arena_alloc(a, tm__##name##__descriptor.sizeof_message); \
\
		tm__##name##__init(m); \
		return take_unrolled(&in, HOT_FIELDS(name), m) ? m : NULL; \
	}
HOT_MESSAGES(DEFINE_TAKE)

static __attribute__((noinline)) ProtobufCMessage *take_any(struct input in,
							    const ProtobufCMessageDescriptor *d)
{
	ProtobufCMessage *m = arena_alloc(in.arena, d->sizeof_message);
	uint64_t tag = take_tag(&in);

	d->message_init(m);
	for (unsigned i = 0; i < d->n_fields && tag != TAG_END; i++)
		tag = take_field(&in, &d->fields[i], tag, (char *)m);
	return tag == TAG_END ? m : NULL;
}

#define TAKE_IF_HOT(name) \
	if (d == &tm__##name##__descriptor) \
		return take_hot_##name(in.at, in.end, in.arena, in.depth);

static HOT_INLINE ProtobufCMessage *take_message(struct input in,
						 const ProtobufCMessageDescriptor *d)
{
	if (in.depth > DECODE_DEPTH_MAX)
		return NULL;
	HOT_MESSAGES(TAKE_IF_HOT)
	return take_any(in, d);
}

/* protobuf-c accepts the number 0 for an unknown field if it is padded, but not as it writes it. A
 * message with such a field would be unreadable once it is stored or passed on. */
static bool has_field_zero(const ProtobufCMessage *m)
{
	for (unsigned i = 0; i < m->n_unknown_fields; i++)
		if (m->unknown_fields[i].tag == 0)
			return true;
	for (unsigned i = 0; i < m->descriptor->n_fields; i++) {
		const ProtobufCFieldDescriptor *f = &m->descriptor->fields[i];
		const void *member = (const char *)m + f->offset;
		const void *quantifier = (const char *)m + f->quantifier_offset;
		const ProtobufCMessage *const *parts = member;
		size_t count = 1;

		if (f->type != PROTOBUF_C_TYPE_MESSAGE)
			continue;
		if (f->label == PROTOBUF_C_LABEL_REPEATED) {
			parts = *(const ProtobufCMessage *const *const *)member;
			count = *(const size_t *)quantifier;
		} else if ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
			count = *(const uint32_t *)quantifier == f->id;
		}
		for (size_t k = 0; k < count; k++)
			if (parts[k] != NULL && has_field_zero(parts[k]))
				return true;
	}
	return false;
}

void *decode_arena(const ProtobufCMessageDescriptor *d, struct arena *a, struct span bytes)
{
	const uint8_t *at = (const uint8_t *)bytes.at;
	struct input in = { at, bytes.bytes == 0 ? at : at + bytes.bytes, a, 0 };
	ProtobufCMessage *m = take_message(in, d);

	if (m != NULL)
		return m;
	m = protobuf_c_message_unpack(d, &a->pb, bytes.bytes, at);
	return m == NULL || has_field_zero(m) ? NULL : m;
}
