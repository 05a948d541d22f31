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
size_t encode_value_bytes(ProtobufCType type);

#endif
