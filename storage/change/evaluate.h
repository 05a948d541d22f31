/* evaluate.h: what an op turns out to do, decided against the newest state (W5).
 *
 * In the flow: op -> [evaluate_op] -> change records and a result, in the batch. The records are
 * applied to the `work` states at once, so the next op of the batch sees them (apply.h). Rights,
 * limits, uids, modseqs, dates and uidvalidities are decided here and nowhere else.
 *
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_EVALUATE_H
#define STORAGE_CHANGE_EVALUATE_H

#include "proto/op.pb-c.h"
#include "proto/record.pb-c.h"
#include "storage/base/features.h"
#include "storage/change/accounts.h"
#include "storage/change/batch.h"

enum evaluated {
	EVALUATED,     /* the result is complete; there may be records */
	NEEDS_ACCOUNT, /* e->needs_account has to be loaded */
	NEEDS_MAILBOX, /* e->needs_mailbox's pages have to be loaded */
	NEEDS_OWN,     /* what who asks has for himself of e->needs_mailbox has to be loaded */
	NEEDS_THREADS, /* what the partition's `threads` want has to be looked up */
	NEXT_BATCH,    /* it must not be in this batch, or does not fit */
	AFTER_MOVE,    /* a message that it would change is on its way to another account */
	AFTER_MEMBER,  /* another change of the same member of a domain is in progress */
	AFTER_RECORDS, /* the records prepare the op, which is evaluated again after their commit */
};

struct sharing_rules;

struct evaluation {
	struct accounts *accounts;
	struct batch *batch;
	struct arena *arena;        /* the batch's */
	int64_t now;                /* unix seconds */
	uint64_t now_ms;            /* of the loop */
	struct flag_groups *groups; /* four, as scratch memory */
	unsigned protocol;          /* eval_knows() */
	/* Limits of accounts that have none of their own. NULL: not all nodes know quotas yet. */
	const struct quota_presets *presets;
	uint64_t upload_quota_bytes;       /* of each account; 0: no limit */
	const struct sharing_rules *rules; /* NULL: everything may be shared */
	bool own_seen;                     /* \Seen is each reader's own where nobody has chosen */
	bool remembers;                    /* it gets into the accounts' history */
	bool subjects;                     /* ... with what people wrote */
	bool sends_push;                   /* this node sends push messages */
	bool imports;                      /* the op brings what another server has */
	uint64_t reader;                   /* who asks, as rows of his name him (own_state.h) */
	const char *const *new_folders; /* of new accounts, beside INBOX; ends with NULL; or NULL */
	const Tm__Op *op;
	Tm__OpResult *result;
	Tm__Record **records; /* in the arena */
	unsigned record_count;
	const char *needs_account;
	struct mailbox *needs_mailbox;
	uint64_t needs_reader;
};

/* Evaluate e->op; fills e->result (initialised here). */
enum evaluated evaluate_op(struct evaluation *e);

#endif
