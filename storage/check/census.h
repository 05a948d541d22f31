/* census.h: everything that state/ holds of one partition, as sorted arrays of plain values, for
 * check_census.c. Rows that cannot be decoded, or belong to no table or generation, are reported
 * while reading. One owner, no locks. */
#ifndef STORAGE_CHECK_CENSUS_H
#define STORAGE_CHECK_CENSUS_H

#include "proto/cold.pb-c.h"
#include "storage/base/arena.h"
#include "storage/kv/keys.h"
#include "storage/kv/kv.h"
#include "storage/state/rows.h"

#include <stdarg.h>

struct census_account {
	account_id id;
	struct span name;
};
struct census_usage {
	account_id account;
	uint64_t bytes;
	uint64_t messages;
	uint64_t number;
};
struct census_mailbox {
	account_id account;
	mailbox_id id;
	struct span name;
	uint32_t uidvalidity;
	bool kept; /* counts in no usage (storage/change/kept.h) */
};
struct census_counters {
	account_id account;
	mailbox_id mailbox;
	const Tm__CountersRow *row;
};
struct census_purge {
	account_id account;
	mailbox_id mailbox;
	uint64_t number; /* 0: its row is empty */
};
struct census_keyword {
	mailbox_id mailbox;
	uint16_t slot;
};
struct census_vanished {
	mailbox_id mailbox;
	modseq modseq;
	struct span uids;
};
struct census_bodyref {
	guid guid;
	mailbox_id mailbox;
	msg_uid uid;
};
struct census_candidate {
	guid guid;
	struct candidate_row row;
};
struct census_message {
	mailbox_id mailbox;
	msg_uid uid;
	struct message_info info;
};
struct census_flags {
	mailbox_id mailbox;
	msg_uid uid;
	uint64_t modseq;
	uint32_t size;
	uint32_t system;
};
struct census_slot { /* a keyword slot that some message of the mailbox carries */
	mailbox_id mailbox;
	uint16_t slot;
};
struct census_body { /* all chunks of one body or shape */
	guid guid;
	uint32_t chunks;
	bool gap;         /* their numbers are not 0, 1, 2, ... */
	bool short_chunk; /* one before the last is not full */
	uint64_t bytes;
};
struct census_pack_name {
	guid id;
	const char *store;
};
struct census_location { /* of a packed body */
	guid guid;       /* first, for searches */
	struct census_pack_name pack;
	uint64_t size, offset, packed_bytes;
};
struct census_pack {
	struct census_pack_name name; /* first, for searches */
	Tm__PackRow row;              /* only its numbers are valid */
};
struct census_rights {
	account_id account;
	mailbox_id mailbox;
};
struct census_owned { /* something of an account: subscription, tombstone, threadref,
		       * quota, share */
	account_id account;
	enum table table;
};
struct census_metadata { /* an annotation */
	account_id account;
	mailbox_id mailbox; /* 0: of the account itself */
};
struct census_note { /* an annotation of a message */
	mailbox_id mailbox;
	msg_uid uid;
	size_t bytes; /* as it counts */
	uint64_t modseq;
	bool own; /* one reader's */
};

struct census_own { /* what a reader has for himself of some messages */
	mailbox_id mailbox;
	uint32_t page;
};

/* In the order of their keys. `at` is an array of the struct above. */
struct census_list {
	void *at;
	size_t count, capacity;
};

/* What the history of an account has, and what its row 0 says. */
struct census_history {
	uint64_t account, said, found;
};

struct census {
	struct pgen p;
	Tm__PartitionRow partition;
	bool has_partition;
	struct arena arena;
	struct arena scratch; /* of one row */
	struct census_list accounts, usages, mailboxes, counters, purges, keywords, vanished,
		bodyrefs, candidates, messages, flags, slots, bodies, shapes, owned, metadata,
		notes, rights, own, locations, packs;
	struct census_history history; /* while reading, as the next */
	struct flags_row row;
	uint64_t digest; /* See struct partition_digest. */

	void (*finding)(void *data, const char *text);
	void *data;
	uint64_t findings;
};

/* Reads everything of the partition. OK even if there were findings; an error only if it cannot be
 * read. On 0 the caller census_free()s it. */
int census_read(struct kv *state, struct pgen p, void (*finding)(void *data, const char *text),
		void *data, struct census *c);
void census_free(struct census *c);

/* Report something: "partition N: ..." */
void census_say(struct census *c, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

#endif
