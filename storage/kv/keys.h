/* keys.h: every key of `state/` and `log/`. Format 1, big-endian, so that RocksDB's byte order is
 * the order of the numbers.
 *
 * state/: partition (2) | generation (4) | table (1) | fields of the table
 * log/:   partition (2) | table (1) | fields
 *
 * Generation 0 belongs to no rows; under it stands the partition's pointer (rule S9).
 *
 * `enum table` lists each table's key fields and the type of its value, which is mostly a message
 * of proto/row.proto. The tables of a partition hold:
 *
 *   pointer       the generation of the valid rows.
 *   partition     C, the last UIDVALIDITY, the next account and mailbox ids, and the round (CP6).
 *   dedup         the number and result of a client's last op (O5).
 *   visitor       a client's software, address and account. The row is deleted with the dedup row,
 *                 or by an erasure unless the partition can prove that the account exists.
 *   outbox        the messages of an unfinished MOVE to another account.
 *   directory     domains, members, names, tokens and push subscriptions (directory.h).
 *   pack          an object in a store: its state, size, live bytes and round of death.
 *
 * The tables of an account hold:
 *
 *   account       its current and former names, SCRAM verifiers or imported hash, application
 *                 passwords, settings and last login.
 *   usage         its size and number of messages, the last quota warning, and a counter of changes
 *                 to mailbox names and subscriptions.
 *   quota         its own limits. They are separate because a password change overwrites the whole
 *                 account row.
 *   subscription  a subscribed name, or a shared mailbox that the user has declined to see.
 *   tombstone     the last UIDVALIDITY of a name that no longer exists. When old rows are deleted,
 *                 the row with the empty name preserves their maximum.
 *   share         a hint that an owner may have shared a mailbox. An outdated one costs LIST only
 *                 one lookup.
 *   threadref     the thread id for the hash of a Message-ID.
 *   receipt       the digest of a recent delivery (receipt_rows.h).
 *   history       the account history (cut_history.c).
 *   flagging      the flag history, whose recent runs are in flag_log (flaggings.h).
 *   departure     the expunge records for JMAP (departures.h).
 *   audit         its audit log. Account 0 has the other logs and the indexes (audit_rows.h).
 *
 * The tables of a mailbox hold:
 *
 *   mailbox       its name, UIDVALIDITY and special use.
 *   counters      UIDNEXT, HIGHESTMODSEQ and the other values that change often.
 *   rights        its ACL, which is separate so that a RENAME of many mailboxes need not rewrite
 *                 it.
 *   keyword       the name for a keyword's slot.
 *   metadata      mailbox and account annotations, which are loaded with the account's mailbox
 *                 names.
 *   vanished      the UIDs that one op has expunged.
 *   purge         the mark of a deleted mailbox that still has rows.
 *
 * The tables of messages hold:
 *
 *   message       what never changes: the body id, size, dates and thread id.
 *   flags         the mod-sequence, size, system flags and keyword slots. There are millions of
 *                 these rows, so they have a compact encoding of their own.
 *   own           a user's private \Seen flags and mod-sequences, which are in memory only while
 *                 that user has the mailbox in use (own_state.h).
 *   note          an annotation and its mod-sequence, which are loaded with the messages.
 *   body          up to 128 KiB of a body; shape holds as much of its MIME structure.
 *   cold          a packed body's location, key, header and preview. The table shares the family of
 *                 message, which has no blob files.
 *   bodyref       a reference from a message to its body.
 *   candidate     the mark of an unreferenced body (S12), and the account of a JMAP upload.
 *
 * Pure; any thread. */
#ifndef STORAGE_KV_KEYS_H
#define STORAGE_KV_KEYS_H

#include "storage/base/bytes.h"
#include "storage/base/ids.h"
#include "storage/base/limits.h"
#include "storage/kv/kv.h"

enum { KEYS_FORMAT = 1 };

/* Numbers are for ever. The fields of each, in this order, stand in keys.c and here:
 * a account 8, m mailbox 8, u uid 4, q modseq 8, g guid 16, n chunk 4, c client 16, h hash 8,
 * s keyword slot 2, r reader 8, * a name up to the end of the key. */
enum table {
	TABLE_POINTER = 1,      /* -                 small: see generation.h; generation 0 */
	TABLE_PARTITION = 2,    /* -                 small: PartitionRow */
	TABLE_ACCOUNT = 3,      /* *                 small: AccountRow */
	TABLE_USAGE = 4,        /* a                 small: UsageRow */
	TABLE_MAILBOX = 5,      /* a m               small: MailboxRow */
	TABLE_COUNTERS = 6,     /* a m               small: CountersRow */
	TABLE_KEYWORD = 7,      /* m s               small: the name */
	TABLE_SUBSCRIPTION = 8, /* a *               small: empty, or SUBSCRIPTION_DECLINED */
	TABLE_TOMBSTONE = 9,    /* a *               small: TombstoneRow */
	TABLE_THREADREF = 10,   /* a h               small: thread (8) */
	TABLE_DEDUP = 11,       /* c                 small: DedupRow */
	TABLE_VANISHED = 12,    /* m q               small: encoded uid set */
	TABLE_BODYREF = 13,     /* g m u             small: empty */
	TABLE_CANDIDATE = 14,   /* g                 small: struct candidate_row */
	TABLE_PURGE = 15, /* a m               small: PurgeRow; a deleted mailbox with rows left */
	TABLE_MESSAGE = 16,  /* m u               message: MessageRow */
	TABLE_FLAGS = 17,    /* m u               flags: struct flags_row */
	TABLE_BODY = 18,     /* g n               body: up to MESSAGE_CHUNK_BYTES */
	TABLE_SHAPE = 19,    /* g n               body: as above */
	TABLE_QUOTA = 20,    /* a                 small: QuotaRow, if the account has limits */
	TABLE_METADATA = 21, /* a m r *          small: MetadataRow; m 0: of the account itself */
	TABLE_RIGHTS = 22,   /* a m               small: RightsRow, if others may do something */
	TABLE_NOTE = 23,     /* m u r *           small: NoteRow, an annotation of a message */
	TABLE_SHARE = 24,    /* a *               small: ShareRow, by the owner's name */
	TABLE_OWN = 25,      /* m r n             small: OwnRow; n: UID / 256 */
	TABLE_OUTBOX = 26,   /* c                 small: OutboxRow */
	TABLE_VISITOR = 27,  /* c                 small: Visitor, of who changed something lately */
	TABLE_HISTORY = 28,  /* a q m             small: HistoryRow; q: the log entry's number */
	TABLE_FLAGGING = 29, /* a q m             small: FlaggingRow; q: the hour since 1970 */
	TABLE_DEPARTURE = 30, /* a q m u          small: DepartureRow; q: the account's number */
	TABLE_DIRECTORY = 31, /* *                small: DirectoryRow */
	TABLE_FLAG_LOG = 32,  /* a q m h     small: FlaggingRow; q: hour, h: first modseq */
	TABLE_COLD = 33,      /* g                 message: ColdRow */
	TABLE_PACK = 34,      /* g *               small: PackRow; the pack's id and store */
	TABLE_AUDIT = 35,     /* a h n q           small: AuditEntry, or a count (4) */
	TABLE_RECEIPT = 36,   /* a h               small: see receipt_rows.h */
	TABLE_LAST = TABLE_RECEIPT,
};

/* One replica's rows on this node. */
struct pgen {
	partition_id partition;
	uint32_t generation;
};

/* A key taken apart. Fields that the table does not have are left alone. */
/* The value of a subscription that is none: the account does not want to see this mailbox. */
#define SUBSCRIPTION_DECLINED "declined"

struct key_parts {
	struct pgen p;
	enum table table;
	account_id account;
	mailbox_id mailbox;
	msg_uid uid;
	modseq modseq;
	guid guid;
	client_id client;
	uint64_t hash;
	uint64_t reader; /* 0: the owner of the mailbox; of notes also NOTE_SHARED */
	uint32_t chunk;
	uint16_t slot;
	struct span name;
};

enum { KEY_MAX_BYTES = 2 + 4 + 1 + 8 + MAILBOX_NAME_MAX_BYTES };

/* Memory for one key; only the first bytes of it are ever written. */
struct key {
	size_t bytes;
	uint8_t at[KEY_MAX_BYTES];
};

/* The family that holds a table. */
enum kv_family table_family(enum table t);
/* Does the number stand for a table? */
bool table_is_known(unsigned t);
/* "flags", for messages to people. */
const char *table_name(enum table t);

/* Write the key of `parts`; the result points into *k. */
struct span key_put(struct key *k, const struct key_parts *parts);
/* Only the first `fields` fields: what all keys with them begin with (0: the whole table). */
struct span key_put_prefix(struct key *k, const struct key_parts *parts, unsigned fields);
/* False if it is no key of this format. ret->name points into `key`. */
bool key_get(struct span key, struct key_parts *ret);
/* What all keys of a generation begin with. */
enum { KEY_GENERATION_BYTES = 2 + 4 };
struct span key_generation(struct key *k, struct pgen p);
/* The lowest key above all keys that begin with `prefix` (which may be in *k itself). */
struct span key_after(struct key *k, struct span prefix);

/* Shorthands for the keys that are used most. */
struct span key_pointer(struct key *k, partition_id p);
struct span key_partition(struct key *k, struct pgen p);
struct span key_account(struct key *k, struct pgen p, struct span name);
struct span key_usage(struct key *k, struct pgen p, account_id a);
struct span key_quota(struct key *k, struct pgen p, account_id a);
struct span key_mailbox(struct key *k, struct pgen p, account_id a, mailbox_id m);
struct span key_counters(struct key *k, struct pgen p, account_id a, mailbox_id m);
struct span key_keyword(struct key *k, struct pgen p, mailbox_id m, uint16_t slot);
struct span key_subscription(struct key *k, struct pgen p, account_id a, struct span name);
struct span key_tombstone(struct key *k, struct pgen p, account_id a, struct span name);
struct span key_metadata(struct key *k, struct pgen p, account_id a, mailbox_id m, uint64_t reader,
			 struct span name);
struct span key_rights(struct key *k, struct pgen p, account_id a, mailbox_id m);
struct span key_share(struct key *k, struct pgen p, account_id a, struct span owner);
struct span key_outbox(struct key *k, struct pgen p, client_id c);
struct span key_visitor(struct key *k, struct pgen p, client_id c);
struct span key_history(struct key *k, struct pgen p, account_id a, uint64_t number, mailbox_id m);
struct span key_flagging(struct key *k, struct pgen p, account_id a, uint64_t hour, mailbox_id m);
struct span key_own(struct key *k, struct pgen p, mailbox_id m, uint64_t reader, uint32_t page);
struct span key_threadref(struct key *k, struct pgen p, account_id a, uint64_t hash);
struct span key_dedup(struct key *k, struct pgen p, client_id c);
struct span key_vanished(struct key *k, struct pgen p, mailbox_id m, modseq q);
struct span key_bodyref(struct key *k, struct pgen p, guid g, mailbox_id m, msg_uid uid);
struct span key_candidate(struct key *k, struct pgen p, guid g);
struct span key_cold(struct key *k, struct pgen p, guid g);
struct span key_purge(struct key *k, struct pgen p, account_id a, mailbox_id m);
struct span key_message(struct key *k, struct pgen p, mailbox_id m, msg_uid uid);
struct span key_flags(struct key *k, struct pgen p, mailbox_id m, msg_uid uid);
struct span key_body(struct key *k, struct pgen p, guid g, bool shape, uint32_t n);

/* ---- log/ ---- */

enum log_table {
	LOG_TABLE_VERSION = 1,    /* -   adopted version (8) */
	LOG_TABLE_BASE = 2,       /* -   seq (8), version (8) of the entry before the first */
	LOG_TABLE_ENTRY = 3,      /* seq 8   version (8), the entry's bytes */
	LOG_TABLE_GENERATION = 4, /* -  the highest generation that was drawn (4) */
	LOG_TABLE_CONFIG = 5,     /* -   the configuration of the adopted version (log.h) */
};

struct span log_key_version(struct key *k, partition_id p);
struct span log_key_base(struct key *k, partition_id p);
struct span log_key_generation(struct key *k, partition_id p);
struct span log_key_config(struct key *k, partition_id p);
struct span log_key_entry(struct key *k, partition_id p, log_seq seq);
/* False if it is no key of an entry. */
bool log_key_entry_get(struct span key, partition_id *p, log_seq *seq);

#endif
