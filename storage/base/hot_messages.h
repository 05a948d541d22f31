/* hot_messages.h: the messages of proto/ that every flag change and delivery passes through.
 *
 * For each of them, encode.c and decode.c compile their loop over the fields with the descriptors
 * as constants, which the compiler turns into faster straight code. The build
 * copies the descriptors into proto/fields.inc. The list affects only speed. */
#ifndef STORAGE_BASE_HOT_MESSAGES_H
#define STORAGE_BASE_HOT_MESSAGES_H

#include "proto/fields.inc"

#define HOT_MESSAGES(X) \
	X(changed_row) \
	X(log_entry) \
	X(change) \
	X(record) \
	X(flags_changed) \
	X(flag_group) \
	X(flag_set) \
	X(counters_row) \
	X(dedup_row) \
	X(op) \
	X(store_flags) \
	X(op_result) \
	X(store_result) \
	X(result_flags) \
	X(visitor) \
	X(read_frame) \
	X(read) \
	X(messages_added) \
	X(added_message) \
	X(message_row) \
	X(known) \
	X(changes)

/* Two arguments: the descriptors of the message's fields, and their number. */
#define HOT_FIELDS(name) \
	tm__##name##__field_descriptors, \
		sizeof(tm__##name##__field_descriptors) / sizeof(ProtobufCFieldDescriptor)

/* Builds for tests keep the loops, because unrolling them with sanitizers takes long. */
#if TIDEMARK_HOOKS
#define HOT_INLINE inline
#define HOT_UNROLL
#else
#define HOT_INLINE inline __attribute__((always_inline))
#define HOT_UNROLL _Pragma("GCC unroll 64")
#endif

#endif
