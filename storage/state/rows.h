/* rows.h: the values behind the keys of keys.h, from bytes and to bytes. Most are the messages of
 * proto/row.proto as they are; what there is a million of has an encoding of its own. Pure; any
 * thread. */
#ifndef STORAGE_STATE_ROWS_H
#define STORAGE_STATE_ROWS_H

#include "proto/row.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/buf.h"
#include "storage/base/ids.h"
#include "storage/base/limits.h"

/* NULL: no such row (ERR_CORRUPT to the caller). The result lives in the arena. */
Tm__PartitionRow *row_partition(struct span bytes, struct arena *a);
Tm__AccountRow *row_account(struct span bytes, struct arena *a);
Tm__UsageRow *row_usage(struct span bytes, struct arena *a);
Tm__QuotaRow *row_quota(struct span bytes, struct arena *a);
Tm__MailboxRow *row_mailbox(struct span bytes, struct arena *a);
Tm__CountersRow *row_counters(struct span bytes, struct arena *a);
Tm__DedupRow *row_dedup(struct span bytes, struct arena *a);
Tm__TombstoneRow *row_tombstone(struct span bytes, struct arena *a);
Tm__MetadataRow *row_metadata(struct span bytes, struct arena *a);
Tm__NoteRow *row_note(struct span bytes, struct arena *a);
Tm__DepartureRow *row_departure(struct span bytes, struct arena *a);
Tm__PurgeRow *row_purge(struct span bytes, struct arena *a);
Tm__RightsRow *row_rights(struct span bytes, struct arena *a);
Tm__ShareRow *row_share(struct span bytes, struct arena *a);
Tm__DirectoryRow *row_directory(struct span bytes, struct arena *a);
Tm__OutboxRow *row_outbox(struct span bytes, struct arena *a);
Tm__Visitor *row_visitor(struct span bytes, struct arena *a);
Tm__HistoryRow *row_history(struct span bytes, struct arena *a);
Tm__AuditEntry *row_audit(struct span bytes, struct arena *a);
Tm__FlaggingRow *row_flagging(struct span bytes, struct arena *a);

/* Did the operator put the account into this group (without "$")? */
bool row_in_group(const Tm__AccountRow *row, const char *group);

Tm__OwnRow *row_own(struct span bytes, struct arena *a);

/* A MessageRow as plain values: what never changes about a message. */
struct message_info {
	guid guid;
	uint64_t size;        /* octets */
	int64_t internaldate; /* unix seconds */
	int32_t zone;         /* minutes east */
	int64_t savedate;
	uint64_t thread;
	uint32_t chunks;       /* of the body; 0: it stands in chunk 0 whole */
	uint32_t shape_chunks; /* the same of the shape */
	uint64_t came;         /* the account's number with which it came; 0: not known */
};

/* ERR_CORRUPT: a guid of another length. */
int message_info_of_row(const Tm__MessageRow *row, struct message_info *ret);
/* *row borrows from *m. */
void message_info_to_row(const struct message_info *m, Tm__MessageRow *row);
/* From and to the bytes of a row. */
int message_info_decode(struct span bytes, struct message_info *ret);
void message_info_put(struct buf *out, const struct message_info *m); /* tests */

/* A flags row: varint modseq, varint size, a byte of system flags, varint count, then the keyword
 * slots, ascending, the first as it is and each other as difference to the one before. */
struct flags_row {
	uint32_t uid; /* of the key; not in the row */
	uint64_t modseq;
	uint32_t size;   /* octets, as in the message row */
	uint32_t system; /* enum system_flag */
	uint32_t count;
	uint16_t slots[MAILBOX_KEYWORDS_MAX];
};
enum { FLAGS_ROW_MAX_BYTES = 10 + 5 + 1 + 2 + 2 * MAILBOX_KEYWORDS_MAX };

/* Returns the bytes written to `out`. */
size_t flags_row_put(uint8_t out[static FLAGS_ROW_MAX_BYTES], const struct flags_row *r);
/* OK or ERR_CORRUPT. Sets all but the uid; of the slots only `count`. */
int flags_row_get(struct span bytes, struct flags_row *ret);

/* A body that no message refers to, from its first chunk or last message on. */
struct candidate_row {
	int64_t when;    /* unix seconds, of the record: collected BODY_COLLECT_SECONDS later */
	uint32_t chunks; /* rows in table body */
	uint32_t shape_chunks; /* rows in table shape */
	uint64_t uploader;     /* since protocol 7: the account whose JMAP upload it is; 0: none */
	bool is_job;           /* since protocol 12: a queue has removed its last message */
};
enum { CANDIDATE_ROW_MAX_BYTES = 10 + 5 + 5 + 10 };
size_t candidate_row_put(uint8_t out[static CANDIDATE_ROW_MAX_BYTES],
			 const struct candidate_row *r);
int candidate_row_get(struct span bytes, struct candidate_row *ret);

#endif
