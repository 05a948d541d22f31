/* store.h: what readers ask of state/.
 *
 * Two kinds of questions. What can change (accounts, mailboxes, flags, dedup, ...) is read through
 * a snapshot, which is the pure state after applied entry C (rule S1), and the caller brings it up
 * to date with the entries after C (S4). What never changes (message rows, bodies, shapes) is
 * looked up in young first and in the newest state/ afterwards (S3), never through an older
 * snapshot; "not there" means expunged (gone_rows.h), or collected.
 *
 * Errors: ERR_NOT_FOUND, ERR_CORRUPT (a damaged block, a row that cannot be decoded), ERR_IO.
 * Thread: any that may block: these read the disk. */
#ifndef STORAGE_STATE_STORE_H
#define STORAGE_STATE_STORE_H

#include "storage/base/account_group.h"
#include "storage/base/arena.h"
#include "storage/base/buf.h"
#include "storage/base/ids.h"
#include "storage/base/quota.h"
#include "storage/base/uidset.h"
#include "storage/kv/keys.h"
#include "storage/kv/kv.h"
#include "storage/log/log.h"
#include "storage/state/rows.h"
#include "storage/state/young.h"

struct store;

/* Over a state/ and (may be NULL) the table of what is young, both the caller's. Reads which
 * generation of each of `partitions` partitions is valid. On 0 *ret owns it: store_close(). */
int store_open(struct kv *state, struct young *young, unsigned partitions, struct store **ret);
void store_close(struct store **s); /* accepts NULL, leaves NULL */
/* Returns false if store_open() found state/ damaged and had to guess a partition's generation. */
bool store_knows_generations(const struct store *s);

/* Replaces *ret with another replica's copy of the chunk with this key. Returns OK, ERR_MISSING if
 * no replica has sent an intact copy, or ERR_UNSUPPORTED if replicas cannot be asked yet. */
typedef int (*store_fetch_fn)(void *data, struct span key, struct buf *ret);
/* From now on, a read of a damaged chunk of a body or a shape falls back to `fn`, which may block.
 * Call it while nothing reads. */
void store_set_fallback(struct store *s, store_fetch_fn fn, void *data);

unsigned store_partitions(const struct store *s);
/* The rows of this partition (rule S9). Thread: any. */
struct pgen store_pgen(const struct store *s, partition_id p);
/* They are of another generation from now on. Nobody reads this partition meanwhile. */
void store_set_pgen(struct store *s, struct pgen p);

/* ---- through a snapshot ---- */

struct store_snapshot;
int store_snapshot_open(struct store *s, struct store_snapshot **ret);
void store_snapshot_close(struct store_snapshot **s); /* accepts NULL, leaves NULL */

/* The partition row; all zeros (next ids 1) if nothing was ever applied. */
int store_partition(struct store_snapshot *s, partition_id p, Tm__PartitionRow *ret);
/* C and its version. */
int store_applied(struct store_snapshot *s, partition_id p, struct log_pos *ret);

struct stored_mailbox {
	Tm__MailboxRow *row;
	Tm__CountersRow *counters;
	Tm__RightsRow *rights; /* NULL: only its owner has any */
};
struct stored_tombstone {
	struct span name; /* of a mailbox that is gone; with a NUL behind it */
	uint32_t uidvalidity;
};
struct stored_entry {
	mailbox_id mailbox; /* it may be a deleted one; 0: of the account itself */
	uint64_t reader;
	struct span name;
	Tm__MetadataRow *row;
};
struct stored_share {
	struct span owner; /* with a NUL behind it */
	Tm__ShareRow *row;
};
struct stored_account {
	Tm__AccountRow *row;
	Tm__UsageRow *usage;
	Tm__QuotaRow *quota;              /* NULL: it has no limits of its own */
	struct stored_mailbox *mailboxes; /* by id */
	size_t mailbox_count;
	struct span *subscriptions; /* names, each with a NUL behind it; by byte order */
	size_t subscription_count;
	struct span
		*declined; /* likewise: shared mailboxes that the account does not want to see */
	size_t declined_count;
	struct stored_tombstone *tombstones; /* by name, byte order */
	size_t tombstone_count;
	struct stored_entry *metadata;
	size_t metadata_count;
	struct stored_share *shares; /* by owner, byte order */
	size_t share_count;
};
/* Everything of an account but its messages and keywords, in arena memory. ERR_NOT_FOUND. */
int store_account(struct store_snapshot *s, partition_id p, struct span name, struct arena *a,
		  struct stored_account *ret);
/* All accounts of a partition, by name; the row lives in `a`, which is reset before each call. */
int store_accounts(struct store_snapshot *s, partition_id p, struct arena *a,
		   int (*fn)(void *data, const Tm__AccountRow *row), void *data);
struct account_range {
	const char *from;   /* the first key */
	const char *needle; /* rows that do not contain these bytes are skipped without decoding */
};
/* Like store_accounts(), for some of them. */
int store_some_accounts(struct store_snapshot *s, partition_id p, const struct account_range *which,
			struct arena *a, int (*fn)(void *data, const Tm__AccountRow *row),
			void *data);
/* Reads only the row of an account, into `a`. ERR_NOT_FOUND. */
int store_account_row(struct store_snapshot *s, partition_id p, struct span name, struct arena *a,
		      Tm__AccountRow **ret);
/* Who may share something with an account, by name; the row lives in `a`. */
int store_shares(struct store_snapshot *s, partition_id p, account_id account, struct arena *a,
		 int (*fn)(void *data, struct span owner, const Tm__ShareRow *row), void *data);
/* Of the account `a`; *quota is NULL if it has no limits of its own. */
int store_usage(struct store_snapshot *s, partition_id p, account_id a, struct arena *arena,
		Tm__UsageRow **usage, Tm__QuotaRow **quota);
/* Returns ERR_NOT_FOUND unless the account itself has this annotation. */
int store_find_entry(struct store_snapshot *s, partition_id p, account_id a, struct span name);
/* Was there an account of this number? True only if there was: an older state says false. */
int store_was_deleted(struct store_snapshot *s, partition_id p, account_id a, bool *ret);
struct account_counts {
	uint64_t existing, deleted; /* the latter since the partition was created */
	uint64_t deleted_in[GROUPS];
};
int store_count_accounts(struct store_snapshot *s, partition_id p, struct account_counts *ret);
/* Who a client is; *ret lives in `a`. ERR_NOT_FOUND. */
int store_visitor(struct store_snapshot *s, partition_id p, client_id c, struct arena *a,
		  const Tm__Visitor **ret);
/* Of all accounts of a partition: a million in less than a second. */
int store_usages(struct store_snapshot *s, partition_id p,
		 int (*fn)(void *data, const Tm__UsageRow *usage, const struct quota *own),
		 void *data);
/* For tests. ERR_NOT_FOUND: no mailbox of that name ever went. */
int store_tombstone(struct store_snapshot *s, partition_id p, account_id a, struct span name,
		    uint32_t *uidvalidity);
int store_threadref(struct store_snapshot *s, partition_id p, account_id a, uint64_t hash,
		    uint64_t *thread);
/* The newest; ERR_WOULD_WAIT if only the disk can tell. Thread: any. */
int store_threadref_in_memory(struct store *s, partition_id p, account_id a, uint64_t hash,
			      uint64_t *thread);
/* The result's fields live in `a`. */
int store_dedup(struct store_snapshot *s, partition_id p, client_id c, struct arena *a,
		Tm__DedupRow *ret);
/* Returns false if memory alone proves that the client has no row. Thread: any. */
bool store_may_have_dedup(struct store *s, partition_id p, client_id c);
/* All of them, for a start; each row lives in `a`, which is reset before each call. */
int store_dedups(struct store_snapshot *s, partition_id p, struct arena *a,
		 int (*fn)(void *data, client_id c, const Tm__DedupRow *row), void *data);

/* Where a walk through an account's history goes on: behind the row with these. Number 0: from the
 * oldest one. */
struct history_place {
	account_id account;
	uint64_t number;
	mailbox_id mailbox;
};
/* The rows in the order of what happened; they live in `a`. */
int store_history(struct store_snapshot *s, partition_id p, const struct history_place *from,
		  struct arena *a,
		  int (*fn)(void *data, uint64_t number, mailbox_id m, Tm__HistoryRow *row),
		  void *data);
/* Whose flags changed, by the hour; likewise. */
int store_flagging(struct store_snapshot *s, partition_id p, const struct history_place *from,
		   struct arena *a,
		   int (*fn)(void *data, uint64_t hour, mailbox_id m, Tm__FlaggingRow *row),
		   void *data);
/* How old each account's is (unix seconds), for those that have one; some are told twice. */
int store_histories(struct store_snapshot *s, partition_id p,
		    int (*fn)(void *data, account_id a, int64_t oldest), void *data);
/* The same of departures (departures.h); 0: there are none any more. */
int store_departures(struct store_snapshot *s, partition_id p,
		     int (*fn)(void *data, account_id a, int64_t oldest), void *data);
/* An account's mailboxes; the rows live in `a`. */
int store_mailbox_names(struct store_snapshot *s, partition_id p, account_id account,
			struct arena *a, int (*fn)(void *data, Tm__MailboxRow *row), void *data);

/* All MOVEs to other accounts that are under way; likewise. */
int store_outbox(struct store_snapshot *s, partition_id p, struct arena *a,
		 int (*fn)(void *data, client_id move, const Tm__OutboxRow *row), void *data);

/* All rows of the directory, in key order; likewise. */
int store_directory(struct store_snapshot *s, partition_id p, struct arena *a,
		    int (*fn)(void *data, const char *key, const Tm__DirectoryRow *row),
		    void *data);

/* All mailboxes of a partition, by account and number; the row lives in `a`, which is reset before
 * each call. */
int store_mailboxes(struct store_snapshot *s, partition_id p, struct arena *a,
		    int (*fn)(void *data, account_id account, const Tm__MailboxRow *row),
		    void *data);
/* UIDVALIDITY and UIDNEXT of one; ERR_NOT_FOUND. */
int store_numbers(struct store_snapshot *s, partition_id p, account_id a, mailbox_id m,
		  uint32_t *uidvalidity, uint32_t *uidnext);
/* Its messages from a uid on, ascending. A positive answer ends it with OK. */
int store_messages_from(struct store_snapshot *s, partition_id p, mailbox_id m, msg_uid from,
			int (*fn)(void *data, msg_uid uid, const struct message_info *info),
			void *data);
/* Looks up one message. A walk reads a block of every level instead, even for a recent one. */
int store_message_at(struct store_snapshot *s, partition_id p, mailbox_id m, msg_uid uid,
		     struct message_info *ret);

/* Names of a mailbox's keyword slots, ascending. */
int store_keywords(struct store_snapshot *s, partition_id p, mailbox_id m,
		   int (*fn)(void *data, uint16_t slot, struct span name), void *data);
/* Every message of a mailbox, ascending by uid: a million in less than half a second. The row is
 * valid during the call. A negative answer ends it and is returned. */
int store_flags(struct store_snapshot *s, partition_id p, mailbox_id m,
		int (*fn)(void *data, const struct flags_row *row), void *data);
/* Only those with a uid in `range`. */
int store_some_flags(struct store_snapshot *s, partition_id p, mailbox_id m, struct uid_range range,
		     int (*fn)(void *data, const struct flags_row *row), void *data);
/* Annotations of a mailbox's messages, ascending by uid. `key` has uid, reader and name; both are
 * valid during the call. */
int store_notes(struct store_snapshot *s, partition_id p, mailbox_id m,
		int (*fn)(void *data, const struct key_parts *key, const Tm__NoteRow *row),
		void *data);
/* What one reader has for himself, by page (storage/mailbox/own_state.h); the row lives in `a`. */
int store_own(struct store_snapshot *s, partition_id p, mailbox_id m, uint64_t reader,
	      struct arena *a, int (*fn)(void *data, uint32_t page, const Tm__OwnRow *row),
	      void *data);
/* Who has something for himself of a mailbox, as the keys of tables own and note say it: in no
 * particular order, and often more than once. A negative answer ends it and is returned. */
int store_guests(struct store_snapshot *s, partition_id p,
		 int (*fn)(void *data, mailbox_id m, uint64_t reader), void *data);
/* All mailboxes of a partition, by account. */
int store_owners(struct store_snapshot *s, partition_id p,
		 int (*fn)(void *data, account_id a, mailbox_id m), void *data);
/* Vanished rows with a modseq above `since`, ascending; the uids are encoded (uidset.h). */
int store_vanished(struct store_snapshot *s, partition_id p, mailbox_id m, modseq since,
		   int (*fn)(void *data, modseq q, struct span uids), void *data);

/* Bodies without a message, ordered by id: those above `after`, or all if it is NULL. */
int store_candidates(struct store_snapshot *s, partition_id p, const guid *after,
		     int (*fn)(void *data, guid g, const struct candidate_row *row), void *data);
/* 1: a message has this body; 0. */
int store_has_mail(struct store_snapshot *s, partition_id p, guid body);
/* Finds one of the messages that have this body. ERR_NOT_FOUND. */
int store_message_of_body(struct store_snapshot *s, partition_id p, guid body,
			  struct message_info *ret);
/* Deleted mailboxes that still have rows. */
int store_purges(struct store_snapshot *s, partition_id p,
		 int (*fn)(void *data, account_id a, mailbox_id m), void *data);
/* The uid of the n-th message (from 1) of a mailbox, for purging in slices; ERR_NOT_FOUND: it has
 * fewer. */
int store_nth_uid(struct store_snapshot *s, partition_id p, mailbox_id m, size_t n, msg_uid *ret);

/* ---- newest: what never changes ---- */

/* The same store for who must not wait for a disk: what only it could tell is ERR_WOULD_WAIT. Only
 * for the following functions; lives as long as `s`. */
struct store *store_in_memory(struct store *s);

int store_message(struct store *s, partition_id p, mailbox_id m, msg_uid uid,
		  struct message_info *ret);
/* Many at once, `uids` ascending; fn is called ascending for those that are there. */
int store_messages(struct store *s, partition_id p, mailbox_id m, const msg_uid *uids, size_t count,
		   int (*fn)(void *data, msg_uid uid, const struct message_info *info), void *data);
/* Append bytes [offset, offset + length) of a body to `out`; all of them, or ERR_NOT_FOUND if a
 * chunk is neither local nor packed. The caller keeps within the message's size. A cold body blocks
 * for up to cold.timeout, except for its header, and ERR_UNAVAILABLE means that it exists but
 * cannot be read now (store_body.h). */
int store_body(struct store *s, partition_id p, guid g, uint64_t offset, size_t length,
	       struct buf *out);
/* Appends one chunk of a shape. */
int store_shape_chunk(struct store *s, partition_id p, guid g, uint32_t n, struct buf *out);
/* Append a whole shape. */
int store_shape(struct store *s, partition_id p, const struct message_info *m, struct buf *out);
/* Those of many messages, ascending by guid, as they stand on the disk: so it is several times
 * faster. fn is called for those that are there, in no particular order. */
struct shape_name {
	guid body;
	uint32_t chunks; /* message_info.shape_chunks */
};
int store_shapes(struct store *s, partition_id p, const struct shape_name *names, size_t count,
		 int (*fn)(void *data, size_t i, struct span shape), void *data);
/* Which chunks 0 .. count - 1 are there: present[i] is set. For tests. */
int store_chunks(struct store *s, partition_id p, guid g, bool shape, uint32_t count,
		 bool *present);

#endif
