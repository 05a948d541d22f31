/* cut_private.h: the cut's inside; for cut*.c alone.
 *
 *   cut.c           begins, takes entries, writes the batch; results of ops
 *   cut_message.c   messages
 *   cut_body.c      bodies, and who still refers to them
 *   cut_shared.c    large bodies that get a second owner
 *   cut_cold.c      bodies in packs
 *   cut_mailbox.c   mailboxes and accounts
 *   cut_own.c       what one reader has for himself
 *   cut_history.c   what happened, and who did it
 *   cut_flagging.c  the same of flags
 *   cut_receipts.c  which deliveries have arrived
 *   cut_departures.c  what programs are told that follow an account
 *
 * All functions write into the overlay only, and leave it half done if they fail: the cut is given
 * up then. Thread: as cut.h. */
#ifndef STORAGE_STATE_CUT_PRIVATE_H
#define STORAGE_STATE_CUT_PRIVATE_H

#include "proto/record.pb-c.h"
#include "storage/log/entry_group.h"
#include "storage/state/cut.h"
#include "storage/state/overlay.h"
#include "storage/state/rows.h"
#include "storage/state/visitor_cache.h"

#include <glib.h>

/* A body that got or lost something in this cut: is it a candidate at its end (CU3)? */
struct touched {
	guid guid; /* first: the key */
	int64_t when;
	uint32_t chunks, shape_chunks; /* at least as many rows */
	uint64_t uploader;             /* as in struct candidate_row */
	bool is_job;                   /* likewise */
	bool is_referenced;            /* by a message that this cut has added, and not removed */
};

struct remembered;

/* What this cut adds to the history (cut_history.c). */
struct cut_history {
	const Tm__Change *change;         /* the present one */
	const Tm__MessagesCopied *copied; /* by it; NULL: nothing */
	struct remembered *first;         /* rows of the present entry */
	GHashTable *rows;                 /* the same, by account and mailbox */
	struct visitor_cache *visitors;   /* `own_visitors`, or the partition's */
	struct visitor_cache own_visitors;
	GHashTable *sums; /* how much accounts have, by their number */
	int rc;
};

struct hour;

/* Likewise, of flags (cut_flagging.c). */
struct cut_flagging {
	GHashTable *hours; /* struct hour, by mailbox */
	struct hour *last; /* the one that was used last, or NULL */
	uint64_t hour;     /* since 1970 */
	unsigned names;    /* how often a keyword got another name */
};

struct cut {
	struct kv *state;
	struct gone_rows *gone; /* NULL: nobody reads */
	struct overlay *rows;
	struct kv_batch *batch;
	struct arena arena; /* of the present entry */
	struct arena kept;  /* of the cut: what was touched */
	struct pgen p;
	Tm__PartitionRow partition;
	GHashTable *touched; /* struct touched, by guid */
	GArray *shared;      /* guid: for kv_bulk_put_shared() */
	GArray *news;        /* struct cut_news */
	struct deletion_times deletions;
	size_t header_bytes;
	int64_t when; /* of the present entry */
	const struct log_entry *entry;
	struct entry_group group; /* of the entries so far; none is open where a cut ends */
	struct cut_history history;
	struct cut_flagging flagging;
	struct key key, key2;
	struct flags_row flags;
};

/* ---- for all records ---- */

/* Never NULL, also if empty. */
static inline struct span data_span(ProtobufCBinaryData d)
{
	return d.len == 0 ? span_of("", 0) : span_of(d.data, d.len);
}

/* A row's bytes, in the arena of the present entry. */
struct span cut_pack(struct cut *c, const ProtobufCMessage *m);
/* NULL: there is no such row any more. */
void cut_put_or_delete(struct cut *c, enum table t, struct span key, const ProtobufCMessage *row);
int cut_guid(ProtobufCBinaryData d, guid *ret);
/* All keys of a table that begin with the first `fields` fields; uses key and key2. */
struct kv_range cut_range(struct cut *c, const struct key_parts *parts, unsigned fields);

int cut_put_counters(struct cut *c, uint64_t account, uint64_t mailbox, const Tm__CountersRow *row);
void cut_put_usage(struct cut *c, uint64_t account, const Tm__UsageRow *row); /* accepts NULL */
void cut_tell(struct cut *c, struct cut_news n);
void cut_take_partition(struct cut *c, const Tm__PartitionRow *row); /* likewise */

/* Keys found by a walk, which must be over before the overlay changes. */
struct found_keys {
	struct cut *c;
	struct found_key {
		struct found_key *next;
		struct span key;
	} * first;
};
int cut_keep_key(void *data, struct span key, struct span value); /* kv_row_fn */

/* ---- the history ---- */

void cut_history_init(struct cut_history *h);
void cut_history_free(struct cut_history *h);
/* Forget the cut before. */
void cut_history_reset(struct cut_history *h);
/* The records that follow are of this change. */
void cut_history_begin(struct cut *c, const Tm__Change *change);
/* Something happened to a mailbox: an event to be filled in, with what lives as long as the entry.
 * NULL: nobody wants to remember this change. */
Tm__HistoryEvent *cut_remember(struct cut *c, uint64_t account, uint64_t mailbox,
			       Tm__HistoryKind kind);
/* Rows of the present entry; what is too much for an account goes. */
int cut_history_put(struct cut *c);
/* How much each account has by now. */
void cut_history_sum(struct cut *c);
/* The client is forgotten. */
void cut_forget_visitor(struct cut *c, client_id client);
int cut_history_forgotten(struct cut *c, const Tm__HistoryForgotten *r);
/* The account is deleted. */
void cut_history_drop(struct cut *c, account_id a);
void cut_history_noted(struct cut *c, const Tm__HistoryNoted *r);

/* ---- cut_receipts.c ---- */

int cut_receipt_noted(struct cut *c, const Tm__ReceiptNoted *r);
/* Deletes the account's expired receipts. */
int cut_receipts_forgotten(struct cut *c, account_id a, int64_t now);

/* ---- cut_audit.c ---- */

int cut_audit_noted(struct cut *c, const Tm__AuditNoted *r);
/* Deletes the lists of an account, or those of `domain` if `account` is 0. */
int cut_audit_drop(struct cut *c, uint64_t account, const char *domain);

/* Who made the present change; NULL: it is not known. */
int cut_visitor(struct cut *c, Tm__Visitor **ret);

void cut_flagging_init(struct cut_flagging *f);
void cut_flagging_free(struct cut_flagging *f);
void cut_flagging_reset(struct cut_flagging *f);
int cut_remember_flags(struct cut *c, const Tm__FlagsChanged *r);
int cut_remember_seen(struct cut *c, const Tm__OwnChanged *r);
/* All rows that were added to. */
void cut_flagging_put(struct cut *c);
int cut_flagging_forgotten(struct cut *c, const Tm__HistoryForgotten *r);
void cut_flagging_drop(struct cut *c, account_id a); /* as cut_history_drop() */
/* The name of a keyword, valid until the next look at a row; ERR_NOT_FOUND: it has none. */
int cut_keyword(struct cut *c, uint64_t mailbox, uint32_t slot, struct span *ret);

/* ---- departures (departures.h) ---- */

enum { DEPARTURE_MAILS = 256 }; /* in a row, at most */

struct departing {
	uint64_t account, number, mailbox;
};
struct departed {
	const struct message_info *info;
	uint32_t uid;
	bool hidden;
};
struct departing cut_departing(const Tm__MessagesExpunged *r);
/* DEPARTURE_MAILS at most. */
int cut_departed(struct cut *c, const struct departing *from, const struct departed *mails,
		 size_t count);
int cut_departures_hidden(struct cut *c, const Tm__FlagsChanged *r);
int cut_departures_mailbox(struct cut *c, const Tm__MailboxDeleted *r);
/* Before the rows of its messages go. */
int cut_departures_purged(struct cut *c, const Tm__MailboxPurged *r);
int cut_departures_forgotten(struct cut *c, uint64_t account, int64_t now);

/* ---- bodies ---- */

/* It got or lost something at `when`: looked at again when the cut ends. */
struct touched *cut_touch_body(struct cut *c, guid g, int64_t when);
/* All that was touched becomes a candidate, or is none any more (CU3). */
int cut_resolve_bodies(struct cut *c);
/* Sets *ret to true if a message refers to the body. */
int cut_body_is_used(struct cut *c, guid g, bool *ret);
/* Returns the body's row of table candidate, or ERR_NOT_FOUND. It lacks what is only `touched`. */
int cut_stored_candidate(struct cut *c, guid g, struct candidate_row *ret);
/* These two find out whether a large body becomes shared (BG1). Call them before the change. */
void cut_note_chunk_owner(struct cut *c, guid g, const Tm__ChunkStored *r);
void cut_note_message_owner(struct cut *c, account_id a, const struct message_info *info);
/* Adds what they have found to the batch. */
void cut_put_shared(struct cut *c);
void cut_delete_chunks(struct cut *c, guid g, bool shape, uint32_t count);
/* Deletes the body's location and key, if it has them, and debits its pack. */
int cut_forget_location(struct cut *c, guid g);
/* One reference less. The message's own rows are the caller's. */
void cut_forget_message(struct cut *c, mailbox_id m, msg_uid uid, const struct message_info *info,
			bool is_job);

/* ---- one per kind of record (proto/record.proto) ---- */

int cut_chunk_stored(struct cut *c, const Tm__ChunkStored *r);
int cut_keywords_dropped(struct cut *c, const Tm__KeywordsDropped *r);
int cut_bodies_collected(struct cut *c, const Tm__BodiesCollected *r);
int cut_pack_begun(struct cut *c, const Tm__PackBegun *r);
int cut_bodies_packed(struct cut *c, const Tm__BodiesPacked *r);
int cut_cold_round(struct cut *c, const Tm__ColdRound *r);
/* Deletes the location of a packed body if `n` is its last chunk and all its chunks are local. */
int cut_recall_healed(struct cut *c, guid g, uint32_t n);
int cut_bodies_recalled(struct cut *c, const Tm__BodiesRecalled *r);
int cut_pack_examined(struct cut *c, const Tm__PackExamined *r);
int cut_messages_added(struct cut *c, const Tm__MessagesAdded *r);
int cut_messages_copied(struct cut *c, const Tm__MessagesCopied *r);
/* `next` is the record that directly follows in the same entry, or NULL. */
int cut_flags_changed(struct cut *c, const Tm__FlagsChanged *r, const Tm__Record *next);
int cut_notes_changed(struct cut *c, const Tm__NotesChanged *r);
int cut_messages_expunged(struct cut *c, const Tm__MessagesExpunged *r);
int cut_mailbox_created(struct cut *c, const Tm__MailboxCreated *r);
int cut_mailbox_deleted(struct cut *c, const Tm__MailboxDeleted *r);
int cut_mailbox_renamed(struct cut *c, const Tm__MailboxRenamed *r);
int cut_names_forgotten(struct cut *c, const Tm__NamesForgotten *r);
int cut_rights_changed(struct cut *c, const Tm__RightsChanged *r);
int cut_share_noted(struct cut *c, const Tm__ShareNoted *r);
int cut_subscribed(struct cut *c, const Tm__Subscribed *r);
int cut_metadata_changed(struct cut *c, const Tm__MetadataChanged *r);
int cut_account_changed(struct cut *c, const Tm__AccountChanged *r);
int cut_account_deleted(struct cut *c, const Tm__AccountDeleted *r);
int cut_quota_changed(struct cut *c, const Tm__QuotaChanged *r);
int cut_own_changed(struct cut *c, const Tm__OwnChanged *r);
/* After the messages are gone: nobody keeps rows about pages without any. */
int cut_clean_own(struct cut *c, const Tm__MessagesExpunged *r);
int cut_mailbox_purged(struct cut *c, const Tm__MailboxPurged *r);

#endif
