/* account.h: what the owner of a partition keeps in memory of an account and its mailboxes.
 *
 * In the flow: rows of state/ -> load.c -> [account, mailbox] -> evaluate_*.c reads, apply.c
 * changes. An account is loaded whole (names, counters, keyword names: small rows); a mailbox's
 * pages only when an op or a read needs them, and dropped under a budget.
 *
 * A mailbox has two states of its pages: `pages`, which is committed and may be pinned, and, while
 * a batch that changes it is evaluated or in flight, `work`, a copy that shares all unchanged
 * pages. A batch that commits makes `work` the new `pages`; one that does not is simply dropped,
 * so there is nothing to roll back. The same goes for `usage` and `number`.
 *
 * Thread: the partition's loop, for everything here. */
#ifndef STORAGE_CHANGE_ACCOUNT_H
#define STORAGE_CHANGE_ACCOUNT_H

#include "proto/op.pb-c.h"
#include "proto/row.pb-c.h"
#include "storage/base/account_number.h"
#include "storage/base/arena.h"
#include "storage/base/ids.h"
#include "storage/base/quota.h"
#include "storage/change/flag_runs.h"
#include "storage/change/metadata.h"
#include "storage/change/undelivered.h"
#include "storage/change/waste.h"
#include "storage/mailbox/all_uids.h"
#include "storage/mailbox/mail_ids.h"
#include "storage/mailbox/own_state.h"
#include "storage/mailbox/pages.h"
#include "storage/mailbox/ring.h"
#include "storage/mailbox/sort_index.h"
#include "storage/mailbox/vanished.h"

#include <glib.h>
#include <stdbool.h>
#include <stdint.h>

struct account;

struct mailbox {
	mailbox_id id;
	struct account *account;
	char *name;
	uint32_t uidvalidity;
	uint32_t special_use;
	int64_t created;
	uint64_t came, changed_row;    /* the account's numbers in its row */
	uint64_t arrived, entered;     /* no new mail came with a higher number; nor a copy */
	struct new_copies *new_copies; /* NULL: it has received none since it was loaded */
	GArray *former;                /* of its row; uint32_t; NULL: empty */
	Tm__RightsRow *rights;         /* of others (rights.h); malloc'ed; NULL: they have none */
	bool deleted;                  /* takes no ops and no reads any more (S12) */

	struct mailbox_pages *pages; /* never NULL; without messages unless `loaded` */
	struct mailbox_pages *work;  /* of the batch in evaluation or in flight, else NULL */
	struct ring *ring;           /* NULL while the messages are not loaded */
	struct vanished *vanished;   /* likewise */
	struct all_uids all_uids;    /* of `pages`, when somebody selected it */
	struct sort_index *sorted;   /* when somebody sorted it; NULL: nobody has */
	struct own_state *own;       /* of readers who are there; counted, if it is not `loaded` */
	bool loaded;                 /* the messages are there */
	bool loading;                /* a reader is at it */
	struct uidset copied;        /* lately, to other mailboxes (kept.h) */
	int64_t copied_since;        /* unix seconds */
	uint64_t used_ms;            /* boot time of the last use; for the budget */
	log_seq changed;             /* by this entry of the log; 0: not since it is in memory */
	log_seq placed;              /* likewise, which messages it has without \Deleted */
	uint64_t deleted_after; /* 1 + those with \Deleted after its last record; 0: not known */
	struct flag_run flag_run;
	bool *used_keywords;          /* by slot, since a queue last dropped some; or NULL */
	struct mailbox *next_touched; /* list of the batch */
};

struct usage {
	uint64_t bytes;
	uint64_t messages;
	uint64_t listseq;
	uint64_t number; /* these two: number.h */
	uint64_t since;
	uint32_t warned; /* warned.h */
	bool is_queue;
};

/* A note that somebody may share something with the account: his number, and his listseq when that
 * was said. */
struct share_note {
	uint64_t account, listseq;
	char owner[];
};

enum account_state {
	ACCOUNT_LOADING, /* ops and reads are parked */
	ACCOUNT_LOADED,
	ACCOUNT_ABSENT, /* there is no such account (kept for a while: strangers may ask) */
};

struct account {
	char *name;            /* lower case, NFC */
	mailbox_id as_watched; /* account_all_as_watched() */
	enum account_state state;
	log_seq loaded; /* the last entry by then; of later ones mailbox.changed tells */
	account_id id;
	Tm__AccountRow *row;  /* malloc'ed by protobuf-c; NULL unless loaded */
	uint64_t credentials; /* of `row` */
	struct usage usage;
	uint64_t number; /* the highest modseq that was given in it (number.h) */
	/* No departure (storage/state/departures.h) has a higher number, or a later entry. */
	uint64_t departed_number;
	log_seq departed_seq;
	uint64_t loaded_number;  /* `number` when the account was loaded (new_copies.h) */
	struct usage work_usage; /* valid while has_work, as is the next */
	uint64_t work_number;
	struct quota quota;        /* its own limits */
	struct waste waste;        /* as the leader knows it */
	struct waste removed_jobs; /* of a queue, in addition */
	struct undelivered undelivered;
	bool has_work;
	bool names_in_flight; /* a batch that changes names is in flight: nothing else meanwhile */
	GTree *by_name;       /* char * -> struct mailbox *; owns them */
	GHashTable *by_id;    /* uint64_t * -> struct mailbox * */
	struct mailbox *changed; /* of these: the last that an op changed; or NULL */
	struct mailbox *kept;    /* of these: with what was deleted lately (kept.h); or NULL */
	GTree *subscriptions;    /* char * -> char *; owns them */
	GTree *declined;    /* likewise: mailboxes that others share, and it does not want to see */
	GTree *shares;      /* char * -> struct share_note *; owns them */
	size_t names_bytes; /* of all four, as ACCOUNT_NAMES_MAX_BYTES counts */
	GHashTable *tombstones;    /* char * -> uidvalidity of a gone name; "": of forgotten ones */
	struct metadata *metadata; /* NULL: none */
	struct mail_ids *mail_ids; /* NULL until a client asks for Emails */
	uint64_t used_ms;
	struct account *next_touched;
	bool touched;
};

struct account *account_new(const char *name);
void account_free(struct account **a);
/* There is no such account (any more): everything goes, pins that are out stay valid. */
void account_set_absent(struct account *a);

/* NULL if there is none (or it is deleted). */
struct mailbox *account_mailbox(const struct account *a, mailbox_id id);
struct mailbox *account_mailbox_named(const struct account *a, const char *name);
/* Returns the mailbox with this id or, if the id is 0, with this name; NULL if there is none. */
struct mailbox *account_target(const struct account *a, uint64_t id, const char *name);
/* May it have `more` names, that add `bytes` bytes? */
bool account_has_room(const struct account *a, size_t more, size_t bytes);
/* The nearest that exists above this name; NULL: none does. */
struct mailbox *account_mailbox_above(const struct account *a, const char *name);
/* Does any mailbox have a name below "name/"? */
bool account_has_inferiors(const struct account *a, const char *name);
/* The last uidvalidity that a gone mailbox of this name had, or perhaps had; 0: none. */
uint32_t account_tombstone(const struct account *a, const char *name);

/* Put a mailbox in; facts from `row`, counters into its (not loaded) pages. */
struct mailbox *account_add_mailbox(struct account *a, const Tm__MailboxRow *row,
				    const Tm__CountersRow *counters);
/* Mail may have come with its last change. False: only copies of mail that the account has. */
void mailbox_note_arrival(struct mailbox *m, bool is_new);
/* As its row says it, in the arena; the name is the mailbox's own. */
Tm__MailboxRow *mailbox_to_row(const struct mailbox *m, struct arena *a);
/* Frees the mailbox's name for another mailbox. account_rename_mailbox() must follow. */
void account_release_name(struct account *a, const struct mailbox *m);
void account_rename_mailbox(struct account *a, struct mailbox *m, const Tm__MailboxRow *row);
/* Its messages are known: from a reader (takes the three over), or none, if it is new. */
void mailbox_set_loaded(struct mailbox *m, struct mailbox_pages **pages,
			struct vanished **vanished);
void mailbox_set_loaded_empty(struct mailbox *m);
/* The work states of the mailbox, and of all who have something of their own: made, if it has none;
 * committed; given up. */
void mailbox_begin_work(struct mailbox *m);
void mailbox_publish_work(struct mailbox *m);
void mailbox_drop_work(struct mailbox *m);
/* Forget the messages, keep counters and keyword names. Not while there is work. */
void mailbox_unload(struct mailbox *m);
/* Takes it out and frees it; pins stay valid. */
void account_remove_mailbox(struct account *a, struct mailbox *m);
void account_set_tombstone(struct account *a, const char *name, uint32_t uidvalidity);
/* There are too many gone names: those up to which uidvalidity are to be forgotten? 0: none. */
uint32_t account_names_to_forget(const struct account *a);
/* They are; from now on any name may have had it. */
void account_forget_names(struct account *a, uint32_t up_to);
void account_set_row(struct account *a, const Tm__AccountRow *row);
void account_subscribe(struct account *a, const char *name, bool on);
void account_decline(struct account *a, const char *name, bool on);
/* NULL: it is forgotten. */
void account_note_share(struct account *a, const char *owner, const Tm__ShareRow *row);
/* What this identifier may do with the account's mailboxes, all together, including paused
 * rights; `account`: its number, if it is an account. */
unsigned account_gives(const struct account *a, const char *identifier, uint64_t account);
void mailbox_set_rights(struct mailbox *m, const Tm__RightsRow *row); /* NULL: none */

/* Names the credentials of an account: another number after each change of its password, or when it
 * is disabled. Never 0. All versions compute the same, since nodes compare it (Asker). */
uint64_t account_credentials(const Tm__AccountRow *row);
/* May who asks still act? True for nobody in particular (NULL). The account is loaded. */
bool account_lets_in(const struct account *a, const Tm__Asker *who);

struct usage usage_of_row(const Tm__UsageRow *row);
/* The usage that the next op has to start from. */
struct usage account_usage_now(const struct account *a);
/* The pages that the next op has to start from: work, if there is one. */
struct mailbox_pages *mailbox_now(const struct mailbox *m);

#endif
