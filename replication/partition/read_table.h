/* read_table.h: one row for each read (proto/read.proto): what it concerns, whether a guest may
 * send it, and how the leader answers it. A read without a row fails the build. */
#ifndef REPLICATION_PARTITION_READ_TABLE_H
#define REPLICATION_PARTITION_READ_TABLE_H

#include "proto/read.pb-c.h"

#include <stdbool.h>
#include <stdlib.h>

/* For the last four scopes the leader loads the account and checks the login first. */
enum read_scope {
	READ_OF_PARTITION, /* routed by partition number; all others are routed by account name */
	READ_OF_BODY,      /* a stored body, by its id */
	READ_OF_DIRECTORY,
	READ_OF_ACCOUNT,
	READ_OF_MAILBOXES, /* all mailboxes of the account in one state, as JMAP needs them */
	READ_OF_CHANGES,   /* only the changes of one mailbox */
	READ_OF_MESSAGES,  /* messages of one mailbox; reader_new() creates the reader */
};

/* X(name, scope, open to guests, answer)
 *
 * read.c evaluates the answer with the partition `p`, the account `a` and the job `j`. It is false
 * if the read has to wait for data to be loaded. A read that is open to guests checks their rights
 * itself. */
/* clang-format off */
#define NEVER_WAITS(call) ((call), true)
#define READ_TABLE(X) \
	X(_NOT_SET, READ_OF_CHANGES, true, find_mailbox(p, a, j)) \
	X(FETCH, READ_OF_MESSAGES, true, find_mailbox(p, a, j)) \
	X(SEARCH, READ_OF_MESSAGES, true, find_mailbox(p, a, j)) \
	X(SORT, READ_OF_MESSAGES, true, find_mailbox(p, a, j)) \
	X(COPIES, READ_OF_MESSAGES, true, find_mailbox(p, a, j)) \
	X(EMAILS, READ_OF_MAILBOXES, true, read_of_mailboxes(p, a, j, read_start_emails)) \
	X(QUERY, READ_OF_MAILBOXES, true, read_of_mailboxes(p, a, j, read_start_query)) \
	X(MAIL_BYTES, READ_OF_MAILBOXES, true, read_of_mailboxes(p, a, j, read_start_mail_bytes)) \
	X(EMAIL_CHANGES, READ_OF_MAILBOXES, true, read_of_mailboxes(p, a, j, read_start_changes)) \
	X(MAILBOXES, READ_OF_MAILBOXES, true, read_of_mailboxes(p, a, j, read_start_counts)) \
	X(OVERVIEW, READ_OF_MAILBOXES, true, read_of_mailboxes(p, a, j, NULL)) \
	X(LIST, READ_OF_ACCOUNT, true, read_list(p, a, j)) \
	X(RIGHTS, READ_OF_ACCOUNT, true, NEVER_WAITS(read_rights(a, j))) \
	X(METADATA, READ_OF_ACCOUNT, true, NEVER_WAITS(read_metadata(p, a, j))) \
	X(ACCOUNT_ROW, READ_OF_ACCOUNT, false, NEVER_WAITS(read_account_row(p, a, j))) \
	X(QUOTA, READ_OF_ACCOUNT, false, NEVER_WAITS(read_quota(p, a, j))) \
	X(HISTORY, READ_OF_ACCOUNT, false, NEVER_WAITS(begin_history(p, a, j))) \
	X(AUDIT, READ_OF_ACCOUNT, false, NEVER_WAITS(begin_audit(p, a->id, j))) \
	X(AUDIT_SCAN, READ_OF_PARTITION, false, NEVER_WAITS(begin_audit(p, (account_id){ 0 }, j))) \
	X(BODY, READ_OF_BODY, false, NEVER_WAITS(begin_body(p, j))) \
	X(CHUNK, READ_OF_BODY, false, NEVER_WAITS(begin_chunk(p, j))) \
	X(DIRECTORY, READ_OF_DIRECTORY, false, NEVER_WAITS(read_directory(p, j))) \
	X(DIRECTORY_SCAN, READ_OF_PARTITION, false, NEVER_WAITS(read_directory(p, j))) \
	X(ACCOUNTS, READ_OF_PARTITION, false, NEVER_WAITS(begin_accounts(p, j))) \
	X(GUESTS, READ_OF_PARTITION, false, NEVER_WAITS(begin_guests(p, j))) \
	X(ERASURE, READ_OF_PARTITION, false, NEVER_WAITS(read_erasure(p, j))) \
	X(STANDBY, READ_OF_PARTITION, false, NEVER_WAITS(read_standby(p, j))) \
	X(NODE, READ_OF_PARTITION, false, NEVER_WAITS(read_node(p, j)))

/* Returns one column of the read's row. The switch has no default, so a missing row is an error. */
#define READ_RETURN_COLUMN(read, COLUMN) \
	switch ((read)->what_case) { \
	READ_TABLE(COLUMN) \
	case _TM__READ__WHAT__CASE_IS_INT_SIZE: break; \
	} \
	abort()

#define READ_SCOPE(name, scope, guests, answer) case TM__READ__WHAT_##name: return scope;
#define READ_GUESTS(name, scope, guests, answer) case TM__READ__WHAT_##name: return guests;
#define READ_ANSWER(name, scope, guests, answer) case TM__READ__WHAT_##name: return answer;
/* clang-format on */

/* NOLINTBEGIN(bugprone-branch-clone): rows repeat the values of a column. */
static inline enum read_scope read_scope_of(const Tm__Read *read)
{
	READ_RETURN_COLUMN(read, READ_SCOPE);
}

static inline bool read_is_open_to_guests(const Tm__Read *read)
{
	READ_RETURN_COLUMN(read, READ_GUESTS);
}
/* NOLINTEND(bugprone-branch-clone) */

#endif
