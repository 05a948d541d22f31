/* features.h: what all nodes of the cluster know (D5).
 *
 * A node of an older release refuses or misunderstands what came after it. So that is neither
 * written nor sent until every node has been upgraded and the cluster is finalized. The router
 * says whether it may be (router_knows()), an evaluation (eval_knows()), and elsewhere in
 * replication node_knows(). A node that is alone knows everything. Pure.
 *
 * To add a feature, add a line with its name and the version after the last released one, and raise
 * PROTOCOL_NEWEST to that version. Check the feature both where an op or a read is sent, because an
 * older leader ignores fields that it does not know, and where a record is written. */
#ifndef STORAGE_BASE_FEATURES_H
#define STORAGE_BASE_FEATURES_H

#include <stdbool.h>

/* Each feature is the version of the protocol that it came with. Released are 1 and 5 to 11: what
 * they speak is closed. 2 to 4 never were, and know what 1 knows. */
enum feature {
	FEATURE_LARGE = 5,    /* messages above MESSAGE_PRESET_BYTES, log entries in groups */
	FEATURE_QUOTAS = 5,   /* limits of accounts */
	FEATURE_METADATA = 5, /* annotations of mailboxes, Sieve scripts among them */
	FEATURE_NOTES = 5,    /* annotations of messages */
	FEATURE_SHARING = 5,  /* rights, \Seen of each reader, copies between accounts */
	FEATURE_FORGET = 5,   /* names of deleted mailboxes are forgotten */
	FEATURE_SORT = 5,     /* SORT and THREAD, and texts compared as these do */
	FEATURE_BINARY = 5,   /* parts without their transfer encoding */
	FEATURE_PREVIEW = 5,  /* FETCH PREVIEW */
	FEATURE_REPLACE = 5,  /* an Append that expunges another message */
	FEATURE_NEWS = 5,   /* watches of all that an account has, lists of what changed (NOTIFY) */
	FEATURE_REV2 = 5,   /* what reads answer beside, for IMAP4rev2 */
	FEATURE_IMPORT = 5, /* mail from other servers, with the UIDs that it has there */
	FEATURE_LOGINS = 5, /* hashes of other servers, application passwords */

	FEATURE_ACCESS = 6,  /* accounts that are blocked, or opened from some addresses only */
	FEATURE_DECLINE = 6, /* shared mailboxes that an account does not want to see */
	FEATURE_NAMES = 6,   /* accounts that see names of mailboxes as another server had them */
	FEATURE_SETTLE = 6,  /* older accounts: their first folders are subscribed, too */
	FEATURE_SILENT = 6,  /* nodes say which others do not answer them */
	FEATURE_REREAD = 6,  /* what is being uploaded can be read again */
	FEATURE_SEEN = 6,  /* nodes say what they have seen of an account; lists with all rights */
	FEATURE_FUZZY = 6, /* SEARCH=FUZZY */
	FEATURE_HISTORY = 6, /* what happened to an account's mail, and who did it */
	FEATURE_KEPT = 6,    /* mailboxes with what was deleted lately */
	FEATURE_PACE = 6,    /* limits of its own for what an account's programs do */
	FEATURE_EMAILS = 6,  /* reads of mail as RFC 8621 sees it */
	FEATURE_NUMBER = 6,  /* what came, changed and went says with which number */

	FEATURE_REPAIR = 7,     /* nodes fetch intact copies of damaged data from each other */
	FEATURE_ERASURE = 7,    /* deleted data is erased from all files by a deadline */
	FEATURE_UPLOADS = 7,    /* uploads have a quota and can be deleted early */
	FEATURE_SET_BY = 7,     /* an account records who has set its networks */
	FEATURE_OVERFLOW = 7,   /* a full recovery folder purges nothing */
	FEATURE_ATOMIC_SET = 7, /* the leader evaluates a whole JMAP update */
	FEATURE_CAUSES = 7,     /* the history records the cause of each event */
	FEATURE_HASHES = 7,     /* CRAM-MD5 password hashes, and those of Python's Passlib */
	FEATURE_STREAMS = 7,    /* log entries of many partitions are replicated as one batch */
	FEATURE_FLAG_LOG = 7,   /* the flag history is appended to, not rewritten */
	FEATURE_BODY_LANE = 7,  /* large message bodies bypass the control lane */
	FEATURE_FAN_OUT = 7,    /* a mailbox's changes are sent once to each front-end loop */
	FEATURE_DOMAINS = 7,    /* domains with limits, and admin tokens in the cluster */
	FEATURE_ALIASES = 7,    /* aliases, and accounts that were renamed */
	FEATURE_WARNINGS = 7,   /* an account records which quota warnings it has received */
	FEATURE_LOGIN_TIME = 7, /* an account records its last login, and limits from a userdb */

	FEATURE_COLD = 8,       /* message bodies move into packs in an object store */
	FEATURE_INDEX_COPY = 8, /* a partition's snapshot contains its search index */
	FEATURE_ROLES = 8,      /* accounts have roles in the web console */
	FEATURE_PUSH = 8,       /* accounts have JMAP push subscriptions */

	FEATURE_LOST_BODIES = 9, /* snapshots and repairs carry chunks that are lost */
	FEATURE_HEAL = 9,        /* a restore replaces a lost body under its message's UID */
	FEATURE_ROLLBACK = 9,    /* replicas report committed entries that their leader lacks */
	FEATURE_LANE_PROBES = 9, /* nodes probe each lane to each peer */
	FEATURE_ANONYMOUS = 9,   /* an erasure deletes who a client is, and keeps its result */
	FEATURE_STORE_ID = 9,    /* the rows of packs record the identity of their store */

	FEATURE_CREDENTIALS = 10,   /* credentials record their creator, and can all be ended */
	FEATURE_AUDIT = 10,         /* the audit log is replicated */
	FEATURE_SECOND_FACTOR = 10, /* accounts have a second factor for the web console */
	FEATURE_SIGN_OUTS = 10,     /* sign-outs from the web console are replicated */
	FEATURE_SEND_LIMITS = 10,   /* accounts and domains count their recipients */
	FEATURE_DOMAIN_KEYS = 10,   /* domains have DKIM keys and certificates */
	FEATURE_FORWARDING = 10,    /* deliveries apply an account's forwarding */
	FEATURE_SENDER_NAMES = 10,  /* the history records the names of senders */
	FEATURE_BOUND_ADDRESS = 10, /* LMTP accepts addresses that are bound to an account */
	FEATURE_STANDBY = 10,       /* a standby site pulls the committed entries */

	FEATURE_SITE_HISTORY = 11,     /* each start and leadership has a random id */
	FEATURE_ALIAS_FIELD = 11,      /* CountRecipients has a field for the alias */
	FEATURE_RECEIPTS = 11,         /* a retried delivery is stored once */
	FEATURE_LARGE_RENAME = 11,     /* a rename may cover all mailboxes of an account */
	FEATURE_STANDBY_REPAIR = 11,   /* the standby supplies chunks that the main site has lost */
	FEATURE_LOGIN_SCOPES = 11,     /* logins can be limited to sending, or to all else */
	FEATURE_DISABLED_USERS = 11,   /* accounts record that another server disabled them */
	FEATURE_RESTORE_SETTINGS = 11, /* one op restores all settings of an account or a domain */
	FEATURE_PAUSES = 11,           /* securing pauses what an intruder may have left */
	FEATURE_COMPRESSED_BODIES = 11,  /* bulk/ has compressed files */
	FEATURE_PARTITIONED_TABLES = 11, /* the tables of state/ have partitioned indexes */
	FEATURE_ORDERED_IDS = 11,        /* leaders do not take the start of a guid for random */
	FEATURE_AUDIT_REPLACING = 11,    /* an audit entry that is replaced counts only once */

	FEATURE_BAD_LINKS = 12,    /* nodes report bad links and slowness, which leaders avoid */
	FEATURE_BINDING = 12,      /* accounts are bound to LDAP entries, and record departures */
	FEATURE_REVOKED_APPS = 12, /* accounts remember their revoked application passwords */
	FEATURE_GROUP_NAMES = 12,  /* LDAP groups whose names have slashes apply */
	FEATURE_SET_ASIDE = 12,    /* the operator can set a node aside */
	FEATURE_EXPIRY_TIME = 12,  /* records name the time by which receipts expire */
	FEATURE_DISKS = 12,        /* nodes report their disks, and can have weights */
	FEATURE_FILE_GROUPS = 12,  /* compressed files have the bodies of one group of accounts */
	FEATURE_OPENID = 12,       /* accounts are linked to users of an identity provider */
	FEATURE_QUEUES = 12,       /* accounts can be marked as queues */
	PROTOCOL_NEWEST = 12,      /* the highest version above */
};

/* `protocol`: the version that the cluster is finalized for. */
static inline bool protocol_has(unsigned protocol, enum feature f)
{
	return protocol >= (unsigned)f;
}

#endif
