/* op_table.c: one row for each op. Each column has a function in op_table.h. */
#include "storage/change/op_table.h"

#include "storage/base/flag_bits.h"
#include "storage/base/right_bits.h"
#include "storage/change/directory.h"
#include "storage/change/evaluate_audit.h"
#include "storage/change/evaluate_binding.h"
#include "storage/change/evaluate_console.h"
#include "storage/change/evaluate_directory.h"
#include "storage/change/evaluate_names.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/evaluate_push.h"
#include "storage/change/evaluate_queue.h"
#include "storage/change/evaluate_receipt.h"
#include "storage/change/evaluate_restore.h"
#include "storage/change/evaluate_sending.h"
#include "storage/change/logins.h"
#include "storage/change/pauses.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static bool append_has_uids(const Tm__Append *op)
{
	return op->n_messages > 0 && op->messages[0]->uid != 0;
}

static bool store_sets_deleted(const Tm__StoreFlags *op)
{
	return op->mode != TM__STORE_MODE__REMOVE && (op->system & FLAG_DELETED) != 0;
}

static unsigned store_rights(const Tm__StoreFlags *op)
{
	bool others = (op->system & ~(uint32_t)FLAG_SEEN) != 0 || op->n_keywords > 0;

	return ((op->system & FLAG_SEEN) != 0 ? RIGHT_SEEN : 0u) | (others ? RIGHT_WRITE : 0u);
}

/* Flag changes may accompany a deletion: clients mark a message as seen when they move it to the
 * trash. An op without steps passes, so that the client learns that its Emails do not exist. */
static bool emails_free_space(const Tm__ChangeEmails *op)
{
	bool frees = false, sets_flags = false;

	for (size_t i = 0; i < op->n_changes; i++) {
		sets_flags = sets_flags || op->changes[i]->keywords != NULL;
		for (size_t k = 0; k < op->changes[i]->n_ops; k++) {
			const Tm__Op *step = op->changes[i]->ops[k];

			if (op_frees_space(step))
				frees = true;
			else if (step->what_case == TM__OP__WHAT_STORE_FLAGS)
				sets_flags = true;
			else
				return false;
		}
	}
	return frees || !sets_flags;
}

static bool only_deletes_mailboxes(const Tm__ChangeMailboxes *op)
{
	for (size_t i = 0; i < op->n_changes; i++)
		if (!op->changes[i]->destroy)
			return false;
	return true;
}

/* The operator must be able to block or secure the account that fills the disk, to take its role
 * away, and to remove a recovery folder, without which deleting mail frees nothing. */
static bool account_change_frees_space(const Tm__ChangeAccount *op)
{
	return op->secure || (op->set_blocked && op->blocked[0] != '\0') ||
	       (op->set_role && op->role == TM__ACCOUNT_ROLE__ROLE_USER) ||
	       (op->set_keep_deleted && op->keep_deleted == 1);
}

/* A full disk must not keep a leaver's sessions open. */
static bool reports_departure(const Tm__ChangeBinding *op)
{
	return op->disabled == TM__CHANGE_BINDING__VERDICT__APPLIES ||
	       op->removed == TM__CHANGE_BINDING__VERDICT__APPLIES;
}

/* The operator must be able to suspend or delete the domain that fills the disk. */
static bool domain_change_frees_space(const Tm__ChangeDomain *op)
{
	return op->action != TM__CHANGE_DOMAIN__ACTION__ADD &&
	       op->action != TM__CHANGE_DOMAIN__ACTION__RESTORE &&
	       op->action != TM__CHANGE_DOMAIN__ACTION__SET;
}

#define NO_FORMAT              ((struct op_format){ 0 })
#define NEEDS(f)               ((struct op_format){ .feature = (f) })
#define PREFERS(f)             ((struct op_format){ .feature = (f), .is_optional = true })
#define NEEDS_IF(condition, f) ((condition) ? NEEDS(f) : NO_FORMAT)

/* An earlier release would ignore a pause. A full disk must not prevent it, though. */
static struct op_format account_change_format(const Tm__Op *op)
{
	static_assert(FEATURE_LOGIN_SCOPES >= FEATURE_PAUSES, "the first covers the second");
	if (logins_op_has_scope(op))
		return NEEDS(FEATURE_LOGIN_SCOPES);
	if (op->change_account->secure || op->change_account->block_pauses)
		return PREFERS(FEATURE_PAUSES);
	return NO_FORMAT;
}

static struct op_format account_restore_format(const Tm__Op *op)
{
	const Tm__AccountRow *row = op->restore_account->row;

	if (row == NULL)
		return NO_FORMAT;
	enum feature newest = restore_newest_feature(row);

	if (newest > FEATURE_RESTORE_SETTINGS)
		return NEEDS(newest);
	return NEEDS_IF(logins_op_has_scope(op), FEATURE_LOGIN_SCOPES);
}

bool op_changes_standby_row(const Tm__Op *op)
{
	return op->what_case == TM__OP__WHAT_CHANGE_DIRECTORY &&
	       strcmp(op->change_directory->key, STANDBY_ROW_KEY) == 0;
}

static struct op_format directory_change_format(const Tm__Op *op)
{
	if (op_changes_standby_row(op))
		return NEEDS(FEATURE_STANDBY);
	return NEEDS_IF(op->change_directory->row != NULL, FEATURE_DOMAINS);
}

static enum evaluated unknown_op(struct evaluation *e)
{
	return evaluated(e, TM__OUTCOME__CANNOT, "Unknown operation");
}

/* clang-format off */
#define NO_STEP ((struct op_step){ .kind = STEP_FORBIDDEN })
#define ADDS ((struct op_step){ .kind = STEP_ADDS_MESSAGES })
#define NAMES(box, uids, rights) ((struct op_step){ STEP_NAMES_MESSAGES, box, uids, rights })

/* X(name, access, is an import, frees space, as a step of ChangeEmails, stored format, evaluation)
 *
 * The columns are expressions of `op` and `e`. A move frees space because clients delete by moving
 * to the trash. An expunge as a step needs RIGHT_DELETE because no \Deleted flag precedes it.
 * NOTE_AUDIT is bounded, and must record the changes that a full disk still allows.
 * The console's ops may use the reserve because an operator must sign in to free space.
 * partition_evaluate.c handles WITHDRAW before the evaluation. */
#define OP_TABLE(X) \
	X(PUT_CHUNK, OP_OWNER_ONLY, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_put_chunk(e, op->put_chunk)) \
	X(HEAL_CHUNK, OP_OWNER_ONLY, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_heal_chunk(e, op->heal_chunk)) \
	X(APPEND, OP_GUESTS, append_has_uids(op->append), false, ADDS, \
	  NEEDS_IF(op->append->receipt != NULL, FEATURE_RECEIPTS), evaluate_append(e, op->append)) \
	X(COPY, OP_GUESTS, false, op->copy->move != 0, NAMES(op->copy->source, op->copy->uids, 0), \
	  NO_FORMAT, evaluate_copy(e, op->copy)) \
	X(COPY_IN, OP_GUESTS, false, false, ADDS, NO_FORMAT, evaluate_copy_in(e, op->copy_in)) \
	X(BEGIN_MOVE, OP_GUESTS, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_begin_move(e, op->begin_move)) \
	X(END_MOVE, OP_OWNER_ONLY, false, true, NO_STEP, NO_FORMAT, \
	  evaluate_end_move(e, op->end_move)) \
	X(STORE_FLAGS, OP_GUESTS, op->store_flags->modseq != 0, \
	  store_sets_deleted(op->store_flags), \
	  NAMES(op->store_flags->mailbox, op->store_flags->uids, store_rights(op->store_flags)), \
	  NO_FORMAT, evaluate_store_flags(e, op->store_flags)) \
	X(STORE_NOTES, OP_GUESTS, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_store_notes(e, op->store_notes)) \
	X(EXPUNGE, OP_GUESTS, op->expunge->imported, true, \
	  NAMES(op->expunge->mailbox, op->expunge->uids, RIGHT_DELETE), NO_FORMAT, \
	  evaluate_expunge(e, op->expunge)) \
	X(CLAIM_RECENT, OP_GUESTS, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_claim_recent(e, op->claim_recent)) \
	X(CHANGE_EMAILS, OP_GUESTS, false, emails_free_space(op->change_emails), NO_STEP, \
	  NO_FORMAT, evaluate_change_emails(e, op->change_emails)) \
	X(CREATE_MAILBOX, OP_GUESTS_NAMING, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_create_mailbox(e, op->create_mailbox)) \
	X(IMPORT_MAILBOX, OP_OWNER_ONLY, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_import_mailbox(e, op->import_mailbox)) \
	X(DELETE_MAILBOX, OP_GUESTS, false, true, NO_STEP, NO_FORMAT, \
	  evaluate_delete_mailbox(e, op->delete_mailbox)) \
	X(RENAME_MAILBOX, OP_GUESTS_NAMING, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_rename_mailbox(e, op->rename_mailbox)) \
	X(CHANGE_MAILBOX, OP_GUESTS, false, op->change_mailbox->destroy, NO_STEP, NO_FORMAT, \
	  evaluate_change_mailbox(e, op->change_mailbox)) \
	X(CHANGE_MAILBOXES, OP_GUESTS, false, only_deletes_mailboxes(op->change_mailboxes), \
	  NO_STEP, NO_FORMAT, evaluate_change_mailboxes(e, op->change_mailboxes)) \
	X(SUBSCRIBE, OP_OWNER_ONLY, false, !op->subscribe->on && !op->subscribe->decline, NO_STEP, \
	  NO_FORMAT, evaluate_subscribe(e, op->subscribe)) \
	X(SET_METADATA, OP_GUESTS, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_set_metadata(e, op->set_metadata)) \
	X(SET_RIGHTS, OP_GUESTS, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_set_rights(e, op->set_rights)) \
	X(NOTE_SHARE, OP_GUESTS, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_note_share(e, op->note_share)) \
	X(FORGET_GUEST, OP_OWNER_ONLY, false, true, NO_STEP, NO_FORMAT, \
	  evaluate_forget_guest(e, op->forget_guest)) \
	X(CREATE_ACCOUNT, OP_OWNER_ONLY, false, false, NO_STEP, \
	  NEEDS_IF(logins_op_has_scope(op), FEATURE_LOGIN_SCOPES), \
	  evaluate_create_account(e, op->create_account)) \
	X(CHANGE_ACCOUNT, OP_OWNER_ONLY, false, account_change_frees_space(op->change_account), \
	  NO_STEP, account_change_format(op), evaluate_change_account(e, op->change_account)) \
	X(RESTORE_ACCOUNT, OP_OWNER_ONLY, false, false, NO_STEP, account_restore_format(op), \
	  evaluate_restore_account(e, op->restore_account)) \
	X(CHANGE_NAMES, OP_OWNER_ONLY, false, op->change_names->rename_to[0] == '\0', NO_STEP, \
	  NO_FORMAT, evaluate_change_names(e, op->change_names)) \
	X(CHANGE_FACTOR, OP_OWNER_ONLY, false, !op->change_factor->by_operator, NO_STEP, \
	  NO_FORMAT, evaluate_change_factor(e, op->change_factor)) \
	X(CHANGE_PROVIDER_LINK, OP_OWNER_ONLY, false, \
	  op->change_provider_link->action != TM__CHANGE_PROVIDER_LINK__ACTION__SET, NO_STEP, \
	  PREFERS(FEATURE_OPENID), evaluate_change_provider_link(e, op->change_provider_link)) \
	X(CHANGE_PAUSE, OP_OWNER_ONLY, false, op->change_pause->pause_shares, NO_STEP, NO_FORMAT, \
	  evaluate_change_pause(e, op->change_pause)) \
	X(END_SESSION, OP_OWNER_ONLY, false, true, NO_STEP, NO_FORMAT, \
	  evaluate_end_session(e, op->end_session)) \
	X(PUT_NAME, OP_OWNER_ONLY, false, false, NO_STEP, NEEDS(FEATURE_DOMAINS), \
	  evaluate_put_name(e, op->put_name)) \
	X(DELETE_ACCOUNT, OP_OWNER_ONLY, false, true, NO_STEP, NO_FORMAT, \
	  evaluate_delete_account(e)) \
	X(SETTLE_ACCOUNT, OP_OWNER_ONLY, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_settle_account(e)) \
	X(FOLLOW_ACCOUNT, OP_GUESTS, false, false, NO_STEP, NO_FORMAT, evaluate_follow_account(e)) \
	X(NOTE_ACCOUNT, OP_OWNER_ONLY, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_note_account(e, op->note_account)) \
	X(CHANGE_BINDING, OP_OWNER_ONLY, false, reports_departure(op->change_binding), NO_STEP, \
	  NEEDS(FEATURE_BINDING), evaluate_change_binding(e, op->change_binding)) \
	X(CHANGE_QUEUE, OP_OWNER_ONLY, false, false, NO_STEP, NEEDS(FEATURE_QUEUES), \
	  evaluate_change_queue(e, op->change_queue)) \
	X(SET_QUOTA, OP_OWNER_ONLY, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_set_quota(e, op->set_quota)) \
	X(COUNT_RECIPIENTS, OP_OWNER_ONLY, false, op->count_recipients->reset, NO_STEP, \
	  NEEDS_IF(op->count_recipients->domain[0] != '\0', FEATURE_DOMAINS), \
	  evaluate_count_recipients(e, op->count_recipients)) \
	X(NOTE_HISTORY, OP_OWNER_ONLY, false, false, NO_STEP, NO_FORMAT, \
	  evaluate_note_history(e, op->note_history)) \
	X(NOTE_RECEIPT, OP_OWNER_ONLY, false, false, NO_STEP, NEEDS(FEATURE_RECEIPTS), \
	  evaluate_note_receipt(e, op->note_receipt)) \
	X(NOTE_AUDIT, OP_OWNER_ONLY, false, true, NO_STEP, NO_FORMAT, \
	  evaluate_note_audit(e, op->note_audit)) \
	X(KEEP_DELETED, OP_OWNER_ONLY, false, op->keep_deleted->name[0] == '\0', NO_STEP, \
	  NO_FORMAT, evaluate_keep_deleted(e, op->keep_deleted)) \
	X(CHANGE_PUSH, OP_OWNER_ONLY, false, op->change_push->n_destroy > 0, NO_STEP, \
	  NEEDS(FEATURE_DOMAINS), evaluate_change_push(e, op->change_push)) \
	X(CHANGE_DIRECTORY, OP_OWNER_ONLY, false, op->change_directory->row == NULL, NO_STEP, \
	  directory_change_format(op), evaluate_change_directory(e, op->change_directory)) \
	X(CHANGE_DOMAIN, OP_OWNER_ONLY, false, domain_change_frees_space(op->change_domain), \
	  NO_STEP, \
	  NEEDS_IF(op->change_domain->action == TM__CHANGE_DOMAIN__ACTION__ADD, FEATURE_DOMAINS), \
	  evaluate_change_domain(e, op->change_domain)) \
	X(RESERVE_MEMBER, OP_OWNER_ONLY, false, op->reserve_member->share == NULL, NO_STEP, \
	  NO_FORMAT, evaluate_reserve_member(e, op->reserve_member)) \
	X(CONFIRM_MEMBER, OP_OWNER_ONLY, false, true, NO_STEP, NO_FORMAT, \
	  evaluate_confirm_member(e, op->confirm_member)) \
	X(APPLY_DOMAIN, OP_OWNER_ONLY, false, true, NO_STEP, NO_FORMAT, \
	  evaluate_apply_domain(e, op->apply_domain)) \
	X(WITHDRAW, OP_OWNER_ONLY, false, true, NO_STEP, NO_FORMAT, unknown_op(e)) \
	X(_NOT_SET, OP_OWNER_ONLY, false, false, NO_STEP, NO_FORMAT, unknown_op(e))

/* Returns one column of the op's row. The switch has no default, so a missing row is an error. */
#define RETURN_COLUMN(COLUMN) \
	switch (op->what_case) { \
	OP_TABLE(COLUMN) \
	case _TM__OP__WHAT__CASE_IS_INT_SIZE: break; \
	} \
	abort()

#define ACCESS(name, access, ...) case TM__OP__WHAT_##name: return access;
#define IMPORT(name, access, import, ...) case TM__OP__WHAT_##name: return import;
#define FREES(name, access, import, frees, ...) case TM__OP__WHAT_##name: return frees;
#define STEP(name, access, import, frees, step, ...) case TM__OP__WHAT_##name: return step;
#define FORMAT(name, access, import, frees, step, format, call) \
	case TM__OP__WHAT_##name: return format;
#define CALL(name, access, import, frees, step, format, call) case TM__OP__WHAT_##name: return call;
/* clang-format on */

/* NOLINTBEGIN(bugprone-branch-clone): rows repeat the values of a column. */
enum op_access op_access_of(const Tm__Op *op)
{
	RETURN_COLUMN(ACCESS);
}

bool op_is_import(const Tm__Op *op)
{
	RETURN_COLUMN(IMPORT);
}

bool op_frees_space(const Tm__Op *op)
{
	RETURN_COLUMN(FREES);
}

struct op_step op_as_step(const Tm__Op *op)
{
	RETURN_COLUMN(STEP);
}

struct op_format op_format_of(const Tm__Op *op)
{
	RETURN_COLUMN(FORMAT);
}

enum evaluated op_dispatch(struct evaluation *e, const Tm__Op *op)
{
	RETURN_COLUMN(CALL);
}
/* NOLINTEND(bugprone-branch-clone) */
