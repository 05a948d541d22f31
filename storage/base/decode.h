/* decode.h: decodes the messages of proto/ into an arena, with the same result as protobuf-c but in
 * one pass. Only the input that our own encoders produce takes that path. Unknown fields, a message
 * that occurs twice and malformed input are left to protobuf-c. Thread: any. */
#ifndef STORAGE_BASE_DECODE_H
#define STORAGE_BASE_DECODE_H

#include "storage/base/arena.h"

/* Returns a message of type `d` that lives in `a` and does not refer to `bytes`, or NULL if the
 * bytes are malformed. Unlike protobuf-c, it always refuses a field with the number 0. */
void *decode_arena(const ProtobufCMessageDescriptor *d, struct arena *a, struct span bytes);

#endif
