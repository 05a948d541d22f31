/* evaluate_parts.h: what the files that evaluate ops (evaluate_*.c) share. */
#ifndef STORAGE_CHANGE_EVALUATE_PARTS_H
#define STORAGE_CHANGE_EVALUATE_PARTS_H

#include "storage/change/evaluate.h"
#include "storage/change/number.h"

/* Do all nodes know it? Otherwise no record may have it. */
static inline bool eval_knows(const struct evaluation *e, enum feature f)
{
	return protocol_has(e->protocol, f);
}

/* Returns whether clients may assign these special uses. */
static inline bool eval_knows_uses(const struct evaluation *e, uint32_t uses)
{
	return (uses & ~(uint32_t)USE_SHOWN) == 0 &&
	       ((uses & USE_IMPORTANT) == 0 || eval_knows(e, FEATURE_ATOMIC_SET));
}

/* One function per op, in the file of its family. */
enum evaluated evaluate_store_flags(struct evaluation *e, const Tm__StoreFlags *op);
enum evaluated evaluate_store_notes(struct evaluation *e, const Tm__StoreNotes *op);
enum evaluated evaluate_append(struct evaluation *e, const Tm__Append *op);
enum evaluated evaluate_put_chunk(struct evaluation *e, const Tm__PutChunk *op);
enum evaluated evaluate_heal_chunk(struct evaluation *e, const Tm__HealChunk *op);
enum evaluated evaluate_copy(struct evaluation *e, const Tm__Copy *op);
enum evaluated evaluate_copy_in(struct evaluation *e, const Tm__CopyIn *op);
enum evaluated evaluate_begin_move(struct evaluation *e, const Tm__BeginMove *op);
enum evaluated evaluate_end_move(struct evaluation *e, const Tm__EndMove *op);
enum evaluated evaluate_expunge(struct evaluation *e, const Tm__Expunge *op);
enum evaluated evaluate_claim_recent(struct evaluation *e, const Tm__ClaimRecent *op);
enum evaluated evaluate_create_mailbox(struct evaluation *e, const Tm__CreateMailbox *op);
enum evaluated evaluate_import_mailbox(struct evaluation *e, const Tm__ImportMailbox *op);
enum evaluated evaluate_delete_mailbox(struct evaluation *e, const Tm__DeleteMailbox *op);
enum evaluated evaluate_rename_mailbox(struct evaluation *e, const Tm__RenameMailbox *op);
enum evaluated evaluate_subscribe(struct evaluation *e, const Tm__Subscribe *op);
enum evaluated evaluate_set_metadata(struct evaluation *e, const Tm__SetMetadata *op);
enum evaluated evaluate_set_rights(struct evaluation *e, const Tm__SetRights *op);
enum evaluated evaluate_forget_guest(struct evaluation *e, const Tm__ForgetGuest *op);
enum evaluated evaluate_note_share(struct evaluation *e, const Tm__NoteShare *op);
enum evaluated evaluate_create_account(struct evaluation *e, const Tm__CreateAccount *op);
enum evaluated evaluate_change_account(struct evaluation *e, const Tm__ChangeAccount *op);
enum evaluated evaluate_delete_account(struct evaluation *e);
enum evaluated evaluate_settle_account(struct evaluation *e);
enum evaluated evaluate_set_quota(struct evaluation *e, const Tm__SetQuota *op);
enum evaluated evaluate_keep_deleted(struct evaluation *e, const Tm__KeepDeleted *op);
/* Deletes a->kept, and leaves the account's row to the caller. False: AFTER_MOVE. */
bool eval_delete_kept(struct evaluation *e, struct account *a);
enum evaluated evaluate_follow_account(struct evaluation *e);
enum evaluated evaluate_note_account(struct evaluation *e, const Tm__NoteAccount *op);
enum evaluated evaluate_note_history(struct evaluation *e, const Tm__NoteHistory *op);
enum evaluated evaluate_change_emails(struct evaluation *e, const Tm__ChangeEmails *op);
enum evaluated evaluate_change_mailbox(struct evaluation *e, const Tm__ChangeMailbox *op);
enum evaluated evaluate_change_mailboxes(struct evaluation *e, const Tm__ChangeMailboxes *op);

/* A new account without a mailbox, as a record; there is none of its name. */
void eval_create_account(struct evaluation *e, struct account *a, const Tm__CreateAccount *op);
/* A new mailbox, as a record; its name is free. It has the rights of the one above it. Returns its
 * id. */
uint64_t eval_create(struct evaluation *e, struct account *a, const char *name,
		     uint32_t special_use);
/* Like eval_create(), with the given rights for guests (NULL: none). Returns the mailbox's row. */
const Tm__MailboxRow *eval_create_with_rights(struct evaluation *e, struct account *a,
					      const char *name, uint32_t special_use,
					      const Tm__RightsRow *rights);
/* Like eval_create(), with the UIDVALIDITY that it has on another server, and the op's result. */
enum evaluated eval_create_as(struct evaluation *e, struct account *a, const char *name,
			      uint32_t uidvalidity);
/* Why mail of other servers is refused while not all nodes know it. */
extern const char eval_no_imports[];
/* May it have this mod-sequence from another server? There are as many left for changes here. */
bool eval_may_import_modseq(uint64_t q);
extern const char eval_modseq_too_high[];
/* Subscribe to a name, or end that, as a record. */
void eval_subscribe(struct evaluation *e, struct account *a, const char *name, bool on,
		    bool declined);
/* Changes a subscription, if necessary, of a name whose mailbox has its row in another record. */
void eval_subscribe_name(struct evaluation *e, struct account *a, const char *name, bool on);
/* The most that the records of a rename may take, alone in their batch. It covers all names of an
 * account before and after the rename. */
enum { RENAME_RECORDS_MAX_BYTES = 2 * ACCOUNT_NAMES_MAX_BYTES };
/* Returns an upper bound for the records that rename a mailbox and move its subscription. */
size_t eval_rename_bytes(const struct mailbox *m, const char *name);
/* Describes the renaming of one mailbox for eval_rename(). `name` is in the arena. */
Tm__RenamedMailbox *eval_renamed(struct evaluation *e, const struct mailbox *m, char *name);
/* Renames mailboxes, as a record. Their new names are free once all of them are renamed. */
void eval_rename(struct evaluation *e, struct account *a, Tm__RenamedMailbox **mailboxes,
		 size_t count);
/* Checks ChangeMailbox.based_on. If it returns false, the outcome is set. */
bool eval_is_based_on_current(struct evaluation *e, const struct account *a,
			      const Tm__ChangeMailbox *op);
/* Expunge messages that exist, as a record; at least one. Returns the record's cause, which is
 * REQUESTED unless the caller changes it. */
Tm__Cause *eval_take_out(struct evaluation *e, struct account *a, struct mailbox *m,
			 const struct uidset *uids);
/* Checks that eval_keep() can run in this batch, alongside `other_bytes` of the op's other records.
 * Changes nothing. Unless it returns EVALUATED, the op must return the same value. */
enum evaluated eval_prepare_keep(struct evaluation *e, struct mailbox *from,
				 const struct uidset *uids, size_t other_bytes);
/* Copies messages that are about to leave `from` to the recovery folder, if they must be kept
 * (kept.h). Requires eval_prepare_keep(), and cannot fail. */
void eval_keep(struct evaluation *e, struct mailbox *from, const struct uidset *uids);
/* Delete it with all that is in it, as records and the op's result. */
enum evaluated eval_delete(struct evaluation *e, struct account *a, struct mailbox *m);
/* Prepares eval_keep_and_delete(), which may follow if this returns EVALUATED with the outcome
 * DONE. *kept_count is the number of messages that the op copies to the recovery folder so far. */
enum evaluated eval_prepare_delete(struct evaluation *e, struct mailbox *m, uint64_t *kept_count);
/* Like eval_delete(), but the messages stay recoverable (kept.h). */
enum evaluated eval_keep_and_delete(struct evaluation *e, struct account *a, struct mailbox *m);
/* Returns the special use that the name of a new mailbox implies, or 0. */
uint32_t eval_obvious_use(const struct evaluation *e, const char *name);
/* Does a mailbox other than `except` (may be NULL) have one of these special uses? */
bool eval_use_is_taken(const struct account *a, uint32_t uses, const struct mailbox *except);
/* A mailbox's row, to be changed. */
Tm__MailboxRow *eval_mailbox_row(struct evaluation *e, const struct mailbox *m);
/* The account's usage, with the next listseq. */
Tm__UsageRow *eval_next_listseq(struct evaluation *e, struct account *a);
/* Is there room for one more annotation of this mailbox, or for another value? 0: of a new one.
 * *added_bytes sums up the op's new annotations. False: the answer is said. */
bool eval_may_annotate(struct evaluation *e, const struct account *a, uint64_t mailbox,
		       const char *name, struct span value, size_t *added_bytes);
/* Set it, as a record that also has the mailbox's new row. `name` NULL: the row alone. */
void eval_annotate(struct evaluation *e, struct account *a, Tm__MailboxRow *row, const char *name,
		   struct span value);
/* What INBOX is annotated with, for the mailbox that it is renamed to (RFC 5464 4.1): before it is
 * made, may that be; and then the record. */
enum evaluated eval_may_copy_metadata(struct evaluation *e, const struct account *a, uint64_t from,
				      bool *ret);
void eval_copy_metadata(struct evaluation *e, struct account *a, uint64_t from, uint64_t to);
Tm__PartitionRow *eval_partition_row(struct evaluation *e);

/* May it have so much more of each? False: the answer is said. */
bool eval_has_room(struct evaluation *e, const struct account *a, const struct quota *more);
/* Returns whether the account is within its quota, or exceeds it by only a few small messages. */
bool eval_has_slack(const struct evaluation *e, const struct account *a);
/* May it take so much more of the disk, beside its mail or for it (waste.h)? */
bool eval_may_waste(struct evaluation *e, struct account *a, uint64_t bytes);
/* It does, and no message has it. */
void eval_waste(struct evaluation *e, struct account *a, uint64_t bytes);
/* So much of its mail goes. */
void eval_expunged(struct evaluation *e, struct account *a, uint64_t bytes);
/* The same for a queue, whose waste counts only while the janitor is behind (S14). */
void eval_removed_jobs(struct evaluation *e, struct account *a, uint64_t bytes);

/* The answer is known: say it. */
enum evaluated evaluated(struct evaluation *e, Tm__Outcome outcome, const char *text);
/* The op's account, loaded and there; otherwise *ret is NULL and the return value is what
 * evaluate_*() has to return. */
enum evaluated eval_account(struct evaluation *e, struct account **ret);
/* The same for an op of JMAP: a guest who sees nothing of it is told NO_MAILBOX (guest_view.h). */
enum evaluated eval_view(struct evaluation *e, struct account **ret);
/* A mailbox by id, with its pages loaded. */
enum evaluated eval_mailbox(struct evaluation *e, struct account *a, uint64_t id,
			    struct mailbox **ret);
/* The same, of the op's account. */
enum evaluated eval_own_mailbox(struct evaluation *e, uint64_t id, struct mailbox **ret);
enum evaluated eval_pages(struct evaluation *e, struct mailbox *m);
/* What who asks may do with it: bits of enum right. */
unsigned eval_rights(const struct evaluation *e, const struct mailbox *m);
/* Replaces the rights of a loaded mailbox, as a record. `row` is in the arena, or NULL. */
void eval_replace_rights(struct evaluation *e, struct mailbox *m, Tm__RightsRow *row);
/* May the account share `more` mailboxes, at least one? False: the answer is said. */
bool eval_may_share_more(struct evaluation *e, const struct account *a, size_t more);
/* Has the caller all of `needs`? False: the answer is said; a caller who may not look it up is
 * told that it does not exist. */
bool eval_may(struct evaluation *e, const struct mailbox *m, unsigned needs);
/* May the caller make a mailbox of this name? The nearest one above it says so. */
bool eval_may_create(struct evaluation *e, const struct account *a, const char *name);
/* A record of one kind, zeroed and initialised, in the arena. */
Tm__Record *eval_record(struct evaluation *e, Tm__Record__WhatCase what);
/* So many bytes of records can be logged as one change: in one log entry, or in several that belong
 * together where all nodes know these. */
bool eval_fits(const struct evaluation *e, size_t bytes);
/* Records an event that changed no mailbox. Returns false if its rate limit is reached. */
bool eval_note_history(struct evaluation *e, struct account *a, const Tm__Arrival *said,
		       Tm__HistoryKind kind);
/* What the history may say of a message that came; NULL: nothing. */
Tm__Arrival *eval_arrival(const struct evaluation *e, const Tm__Arrival *said);
/* Returns whether records may have the history fields of FEATURE_CAUSES. */
bool eval_records_causes(const struct evaluation *e);
/* Notes a change for the mailbox's flag history, and returns the value for FlagsChanged.run. */
uint64_t eval_flag_run(const struct evaluation *e, struct mailbox *m, uint64_t seq);
/* Returns `text`, or a copy that is cut to the length that the history allows. */
char *eval_history_text(const struct evaluation *e, const char *text);
/* The next modseq of a mailbox, for a change that everybody is told. Nothing else is to raise it:
 * the account's other mailboxes draw from the same number (number.h). */
uint64_t eval_next_modseq(const struct evaluation *e, const struct account *a,
			  struct mailbox_counters *c);
/* What who asks knows as the mailbox's HIGHESTMODSEQ, or more if what he has for himself is not
 * there. */
uint64_t eval_modseq_seen(const struct evaluation *e, const struct mailbox *m);
/* One more message in a mailbox's counters. */
void eval_count_message(struct mailbox_counters *c, uint32_t system, uint64_t size);
/* Take the record into the change and apply it to the work states. */
void eval_add(struct evaluation *e, Tm__Record *r);
/* The work state of a mailbox: made now if it is the first change in this batch. */
struct mailbox_pages *eval_work(struct evaluation *e, struct mailbox *m);
/* The batch changes the account's usage or names. */
void eval_touch_account(struct evaluation *e, struct account *a, bool names);

Tm__CountersRow *eval_counters(struct evaluation *e, const struct mailbox_counters *c);
Tm__UsageRow *eval_usage(struct evaluation *e, const struct usage *u);
Tm__FlagSet *eval_flag_set(struct evaluation *e, struct flag_set set);
/* Groups of messages by numbers in `sets`, as a record has them. */
Tm__FlagGroup **eval_groups(struct evaluation *e, const struct flag_sets *sets,
			    const struct flag_groups *groups);
ProtobufCBinaryData eval_copy_bytes(struct evaluation *e, struct span s);
char *eval_strdup(struct evaluation *e, const char *z);

/* Keyword names of an op -> slots of the mailbox's table, ascending, no slot twice; names that are
 * new get a slot in the work state and stand in *new_names. False: the table is full. `create`
 * false: unknown names are left out. */
struct slots {
	uint16_t *at;
	uint32_t count;
	Tm__KeywordName **new_names;
	size_t new_count;
};
/* Ascending, each once, as struct flag_set has them. */
void eval_sort_slots(struct slots *s);
bool eval_keywords(struct evaluation *e, struct mailbox *m, char **names, size_t count, bool create,
		   struct slots *ret);

#endif
