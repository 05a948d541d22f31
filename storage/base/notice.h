/* notice.h: a committed change on which the server may act, such as by sending a quota warning.
 * The partition's leader reports it once, after the commit. A leader that dies in between reports
 * nothing. */
#ifndef STORAGE_BASE_NOTICE_H
#define STORAGE_BASE_NOTICE_H

#include "storage/base/ids.h"
#include "storage/base/quota.h"

enum notice_kind {
	NOTICE_QUOTA,    /* the account is fuller than its last warning says */
	NOTICE_SPAM,     /* a user has moved or copied messages into the Junk mailbox */
	NOTICE_HAM,      /* ... or from there into a mailbox other than the Trash */
	NOTICE_SECURITY, /* a way into the account has changed, which its owner should know */
	/* These two have only `account`. */
	NOTICE_CHANGE, /* something in the account has changed */
	NOTICE_PUSH,   /* its push subscriptions have changed; all replicas report this */
	NOTICE_LEADER, /* this node now leads `partition`, and may have missed notices */
};

enum security_event {
	SECURITY_FORWARDING,
	SECURITY_APP_PASSWORD,
	SECURITY_FACTOR_ADDED,
	SECURITY_PROVIDER_LINKED,
	SECURITY_FACTOR_REMOVED, /* by staff, as are the next two */
	SECURITY_PASSWORD_RESET,
	SECURITY_SECURED,
};

struct notice {
	struct notice *next;
	enum notice_kind kind;
	const char *account; /* as in Op.account */
	const char *name;    /* the account's name for users */
	account_id account_id;
	partition_id partition; /* NOTICE_LEADER */

	/* NOTICE_QUOTA */
	struct quota_level level;
	uint32_t warned; /* as in UsageRow */

	/* NOTICE_SPAM and NOTICE_HAM: the new messages, whose UIDs are consecutive. */
	mailbox_id mailbox;
	uint32_t first_uid, count;

	/* NOTICE_SECURITY */
	enum security_event event;
	const char *detail; /* the new addresses, or the application password's name; or NULL */
};

#endif
