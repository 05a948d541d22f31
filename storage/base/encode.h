/* encode.h: messages of proto/ as bytes, the same that protobuf-c makes, but in one pass. That one
 * goes through a message for its length, and again through each part of it. Here it is written from
 * its end to its beginning, so each part's length is known when it is wanted. That takes room of
 * which the size is known before: protobuf-c says the size of a message of over ENCODE_ROOM_BYTES.
 * It does not pack it, since it moves a long field once for each message around it.
 * Thread: any. */
#ifndef STORAGE_BASE_ENCODE_H
#define STORAGE_BASE_ENCODE_H

#include "storage/base/arena.h"
#include "storage/base/buf.h"

#include <stdbool.h>

enum { ENCODE_ROOM_BYTES = 8192 };

/* Into the end of `room`, where *ret is then; false: it does not fit. */
bool encode_into(const ProtobufCMessage *m, uint8_t room[static ENCODE_ROOM_BYTES],
		 struct span *ret);
/* `bytes` is what protobuf_c_message_get_packed_size() says. */
void encode_sized(const ProtobufCMessage *m, uint8_t *to, size_t bytes);

struct span encode_arena(struct arena *a, const ProtobufCMessage *m);
/* Behind what is there. */
void encode_buf(struct buf *to, const ProtobufCMessage *m);

/* Returns the size of a value of this type in a decoded message. */
static inline size_t encode_value_bytes(ProtobufCType type)
{
	switch (type) {
	case PROTOBUF_C_TYPE_BOOL: return sizeof(protobuf_c_boolean);
	case PROTOBUF_C_TYPE_ENUM:
	case PROTOBUF_C_TYPE_INT32:
	case PROTOBUF_C_TYPE_SINT32:
	case PROTOBUF_C_TYPE_UINT32:
	case PROTOBUF_C_TYPE_FIXED32:
	case PROTOBUF_C_TYPE_SFIXED32:
	case PROTOBUF_C_TYPE_FLOAT: return 4;
	case PROTOBUF_C_TYPE_BYTES: return sizeof(ProtobufCBinaryData);
	case PROTOBUF_C_TYPE_INT64:
	case PROTOBUF_C_TYPE_SINT64:
	case PROTOBUF_C_TYPE_UINT64:
	case PROTOBUF_C_TYPE_FIXED64:
	case PROTOBUF_C_TYPE_SFIXED64:
	case PROTOBUF_C_TYPE_DOUBLE:
	case PROTOBUF_C_TYPE_STRING:
	case PROTOBUF_C_TYPE_MESSAGE: break;
	}
	return 8; /* a number or a pointer */
}
static_assert(sizeof(void *) == 8, "a pointer is as long as a number of 64 bits");

#endif
