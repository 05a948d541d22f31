#include "storage/base/decode.h"

#include "storage/base/encode.h"

#include <stdbool.h>
#include <string.h>

enum { DECODE_DEPTH_MAX = 16, VARINT_BITS_MAX = 64 };

/* The bytes of one message that are still to be decoded. */
struct input {
	const uint8_t *at, *end;
	struct arena *arena;
	unsigned depth;
};

static inline bool take_varint(struct input *in, uint64_t *ret)
{
	uint64_t value = 0;

	for (unsigned shift = 0; shift < VARINT_BITS_MAX && in->at < in->end; shift += 7) {
		uint8_t byte = *in->at++;

		value |= (uint64_t)(byte & 0x7f) << shift;
		if (byte < 0x80) {
			*ret = value;
			return byte != 0 || shift == 0; /* no encoder pads a number */
		}
	}
	return false;
}

/* Takes a length and that many bytes. */
static inline bool take_part(struct input *in, struct input *ret)
{
	uint64_t bytes;

	if (!take_varint(in, &bytes) || bytes > (size_t)(in->end - in->at))
		return false;
	*ret = (struct input){ in->at, in->at + bytes, in->arena, in->depth + 1 };
	in->at += bytes;
	return true;
}

static bool take_fixed(struct input *in, void *member, size_t bytes)
{
	if (bytes > (size_t)(in->end - in->at))
		return false;
	memcpy(member, in->at, bytes);
	in->at += bytes;
	return true;
}

static ProtobufCMessage *take_message(struct input *in, const ProtobufCMessageDescriptor *d);

static bool take_delimited(struct input *in, const ProtobufCFieldDescriptor *f, void *member)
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
		return (*(void **)member = take_message(&part, f->descriptor)) != NULL;
	return true;
}

/* Takes one value that has the wire type `wire`. Types that the schemas hardly use fail. */
static inline bool take_value(struct input *in, const ProtobufCFieldDescriptor *f, unsigned wire,
			      void *member)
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
static void *add_element(struct arena *a, const ProtobufCFieldDescriptor *f, char *m)
{
	size_t *count = (size_t *)(void *)(m + f->quantifier_offset);
	char **elements = (char **)(void *)(m + f->offset);
	size_t each = encode_value_bytes(f->type);

	*elements = arena_more(a, *elements, *count, each);
	return *elements + each * (*count)++;
}

static bool take_repeated(struct input *in, const ProtobufCFieldDescriptor *f, unsigned wire,
			  char *m)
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

/* The fields must arrive in the order of their numbers, which is the order of the descriptor. So
 * no field but a repeated one can occur twice. */
static ProtobufCMessage *take_message(struct input *in, const ProtobufCMessageDescriptor *d)
{
	const ProtobufCFieldDescriptor *f = d->fields;
	unsigned left = d->n_fields;

	if (in->depth > DECODE_DEPTH_MAX)
		return NULL;
	ProtobufCMessage *message = arena_alloc(in->arena, d->sizeof_message);
	char *m = (char *)message;

	d->message_init(message);
	while (in->at < in->end) {
		uint64_t tag;

		if (!take_varint(in, &tag))
			return NULL;
		for (; left > 0 && f->id < tag >> 3; left--)
			f++;
		if (left == 0 || f->id != tag >> 3)
			return NULL;
		if (f->label == PROTOBUF_C_LABEL_REPEATED) {
			if (!take_repeated(in, f, tag & 7, m))
				return NULL;
			continue;
		}
		if ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
			uint32_t *chosen = (uint32_t *)(void *)(m + f->quantifier_offset);

			if (*chosen != 0)
				return NULL;
			*chosen = f->id;
		}
		if (f->label != PROTOBUF_C_LABEL_NONE &&
		    (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0)
			return NULL;
		if (!take_value(in, f, tag & 7, m + f->offset))
			return NULL;
		f++;
		left--;
	}
	return message;
}

void *decode_arena(const ProtobufCMessageDescriptor *d, struct arena *a, struct span bytes)
{
	const uint8_t *at = (const uint8_t *)bytes.at;
	struct input in = { at, bytes.bytes == 0 ? at : at + bytes.bytes, a, 0 };
	ProtobufCMessage *m = take_message(&in, d);

	return m != NULL ? m : protobuf_c_message_unpack(d, &a->pb, bytes.bytes, at);
}
