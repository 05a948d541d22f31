/* record_table.h: one row for each change record (proto/record.proto): the account and mailbox
 * that it concerns, the rows that it carries, and its effect on an account in memory. A record
 * without a row fails the build. Private to apply.c.
 *
 * The compiler also demands a case for each record in apply_to_pages(), which changes a mailbox's
 * messages in memory, and in storage/state/cut.c, which writes the record's rows to RocksDB. */
#ifndef STORAGE_CHANGE_RECORD_TABLE_H
#define STORAGE_CHANGE_RECORD_TABLE_H

/* X(name, field, account id, mailbox id, counters, usage, partition row, effect on the account)
 *
 * The columns are expressions of `m`, which is the record's field, and of the account `a`.
 * The mailbox id is that of the mailbox whose counters the record carries. The account id is 0 for
 * records that do not change a loaded account by its id. */
/* clang-format off */
#define RECORD_TABLE(X) \
	X(MESSAGES_ADDED, messages_added, m->account, m->mailbox, m->counters, m->usage, NULL, OK) \
	X(MESSAGES_COPIED, messages_copied, m->account, m->target, m->counters, m->usage, \
	  NULL, OK) \
	X(FLAGS_CHANGED, flags_changed, m->account, m->mailbox, m->counters, NULL, NULL, OK) \
	X(MESSAGES_EXPUNGED, messages_expunged, m->account, m->mailbox, m->counters, m->usage, \
	  NULL, OK) \
	X(RECENT_CLAIMED, recent_claimed, m->account, m->mailbox, m->counters, NULL, NULL, OK) \
	X(KEYWORDS_DROPPED, keywords_dropped, m->account, m->mailbox, m->counters, NULL, NULL, OK) \
	X(NOTES_CHANGED, notes_changed, m->account, m->mailbox, m->counters, m->usage, NULL, OK) \
	X(OWN_CHANGED, own_changed, m->account, m->mailbox, m->counters, NULL, NULL, OK) \
	X(RIGHTS_CHANGED, rights_changed, m->account, m->mailbox, m->counters, m->usage, NULL, \
	  change_rights(a, m)) \
	X(MAILBOX_CREATED, mailbox_created, m->account, 0, NULL, m->usage, m->partition, \
	  create_mailbox(a, m)) \
	X(MAILBOX_DELETED, mailbox_deleted, m->account, 0, NULL, m->usage, NULL, \
	  delete_mailbox(a, m)) \
	X(MAILBOX_RENAMED, mailbox_renamed, m->account, 0, NULL, m->usage, m->partition, \
	  rename_mailboxes(a, m)) \
	X(NAMES_FORGOTTEN, names_forgotten, m->account, 0, NULL, NULL, NULL, forget_names(a, m)) \
	X(SUBSCRIBED, subscribed, m->account, 0, NULL, m->usage, NULL, change_subscription(a, m)) \
	X(QUOTA_CHANGED, quota_changed, m->account, 0, NULL, NULL, NULL, change_quota(a, m)) \
	X(METADATA_CHANGED, metadata_changed, m->account, 0, NULL, m->usage, NULL, \
	  change_metadata(a, m)) \
	X(SHARE_NOTED, share_noted, m->account, 0, NULL, m->usage, NULL, note_share(a, m)) \
	X(ACCOUNT_CHANGED, account_changed, 0, 0, NULL, m->usage, m->partition, OK) \
	X(ACCOUNT_DELETED, account_deleted, 0, 0, NULL, NULL, NULL, OK) \
	X(CHUNK_STORED, chunk_stored, 0, 0, NULL, NULL, NULL, OK) \
	X(MAILBOX_PURGED, mailbox_purged, 0, 0, NULL, NULL, NULL, OK) \
	X(BODIES_COLLECTED, bodies_collected, 0, 0, NULL, NULL, NULL, OK) \
	X(PACK_BEGUN, pack_begun, 0, 0, NULL, NULL, NULL, OK) \
	X(BODIES_PACKED, bodies_packed, 0, 0, NULL, NULL, NULL, OK) \
	X(COLD_ROUND, cold_round, 0, 0, NULL, NULL, NULL, OK) \
	X(BODIES_RECALLED, bodies_recalled, 0, 0, NULL, NULL, NULL, OK) \
	X(PACK_EXAMINED, pack_examined, 0, 0, NULL, NULL, NULL, OK) \
	X(DEDUP_EXPIRED, dedup_expired, 0, 0, NULL, NULL, NULL, OK) \
	X(OUTBOX_CHANGED, outbox_changed, 0, 0, NULL, NULL, NULL, OK) \
	X(DIRECTORY_CHANGED, directory_changed, 0, 0, NULL, NULL, NULL, OK) \
	X(HISTORY_NOTED, history_noted, 0, 0, NULL, NULL, NULL, OK) \
	X(RECEIPT_NOTED, receipt_noted, 0, 0, NULL, NULL, NULL, OK) \
	X(AUDIT_NOTED, audit_noted, 0, 0, NULL, NULL, NULL, OK) \
	X(HISTORY_FORGOTTEN, history_forgotten, 0, 0, NULL, NULL, NULL, OK) \
	X(ENTRY_PIECE, entry_piece, 0, 0, NULL, NULL, NULL, OK)

/* Returns one column of the row of record `r`, or `none` for a record of an unknown kind. The
 * switch has no default, so a missing row is an error. */
#define RETURN_COLUMN(COLUMN, none) \
	switch (r->what_case) { \
	RECORD_TABLE(COLUMN) \
	case TM__RECORD__WHAT__NOT_SET: \
	case _TM__RECORD__WHAT__CASE_IS_INT_SIZE: break; \
	} \
	return none

#define RECORD_CASE(name, field, value) \
	case TM__RECORD__WHAT_##name: { \
		__typeof__(r->field) m = r->field; \
		(void)m; \
		return value; \
	}
#define ACCOUNT(name, field, account, ...) RECORD_CASE(name, field, account)
#define MAILBOX(name, field, account, mailbox, ...) RECORD_CASE(name, field, mailbox)
#define COUNTERS(name, field, account, mailbox, counters, ...) RECORD_CASE(name, field, counters)
#define USAGE(name, field, account, mailbox, counters, usage, ...) RECORD_CASE(name, field, usage)
#define PARTITION_ROW(name, field, account, mailbox, counters, usage, row, effect) \
	RECORD_CASE(name, field, row)
#define EFFECT(name, field, account, mailbox, counters, usage, row, effect) \
	RECORD_CASE(name, field, effect)
/* clang-format on */

#endif
