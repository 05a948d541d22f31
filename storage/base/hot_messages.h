/* hot_messages.h: the messages of proto/ that every flag change and delivery passes through.
 *
 * For each of them, encode.c and decode.c compile their loop over the fields with the descriptors
 * as constants, which the compiler turns into faster straight code. The build
 * copies the descriptors into proto/fields.inc. The list affects only speed. */
#ifndef STORAGE_BASE_HOT_MESSAGES_H
#define STORAGE_BASE_HOT_MESSAGES_H

#include "proto/fields.inc"

#define HOT_MESSAGES(X) \
	X(changed_row, Tm__ChangedRow, TM__CHANGED_ROW__INIT) \
	X(log_entry, Tm__LogEntry, TM__LOG_ENTRY__INIT) \
	X(change, Tm__Change, TM__CHANGE__INIT) \
	X(record, Tm__Record, TM__RECORD__INIT) \
	X(flags_changed, Tm__FlagsChanged, TM__FLAGS_CHANGED__INIT) \
	X(flag_group, Tm__FlagGroup, TM__FLAG_GROUP__INIT) \
	X(flag_set, Tm__FlagSet, TM__FLAG_SET__INIT) \
	X(counters_row, Tm__CountersRow, TM__COUNTERS_ROW__INIT) \
	X(dedup_row, Tm__DedupRow, TM__DEDUP_ROW__INIT) \
	X(op, Tm__Op, TM__OP__INIT) \
	X(store_flags, Tm__StoreFlags, TM__STORE_FLAGS__INIT) \
	X(op_result, Tm__OpResult, TM__OP_RESULT__INIT) \
	X(store_result, Tm__StoreResult, TM__STORE_RESULT__INIT) \
	X(result_flags, Tm__ResultFlags, TM__RESULT_FLAGS__INIT) \
	X(visitor, Tm__Visitor, TM__VISITOR__INIT) \
	X(read_frame, Tm__ReadFrame, TM__READ_FRAME__INIT) \
	X(read, Tm__Read, TM__READ__INIT) \
	X(messages_added, Tm__MessagesAdded, TM__MESSAGES_ADDED__INIT) \
	X(added_message, Tm__AddedMessage, TM__ADDED_MESSAGE__INIT) \
	X(message_row, Tm__MessageRow, TM__MESSAGE_ROW__INIT) \
	X(known, Tm__Known, TM__KNOWN__INIT) \
	X(changes, Tm__Changes, TM__CHANGES__INIT)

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
