/* command.h: a command as values: what the parser makes and server/imap/command runs. Pure.
 *
 * Everything in it lives in the command's arena. Names of mailboxes are decoded and checked here;
 * a bad one has a fault, which the command answers with NO. What depends on the session (is QRESYNC
 * enabled? is there a saved result?) is not looked at here. */
#ifndef SERVER_IMAP_SYNTAX_COMMAND_H
#define SERVER_IMAP_SYNTAX_COMMAND_H

#include "server/imap/syntax/lexer.h"
#include "server/imap/syntax/mailbox_filter.h"
#include "server/imap/syntax/mailbox_name.h"
#include "storage/base/arena.h"
#include "storage/base/flag_bits.h"
#include "storage/base/ids.h"
#include "storage/base/quota.h"
#include "storage/base/sort_key.h"
#include "storage/mail/date.h"
#include "storage/query/fetch_items.h"
#include "storage/query/search_program.h"
#include "storage/query/seq_set.h"

enum command_kind {
	CMD_NONE, /* not known (yet) */
	CMD_APPEND,
	CMD_AUTHENTICATE,
	CMD_CANCELUPDATE,
	CMD_CAPABILITY,
	CMD_CHECK,
	CMD_CLOSE,
	CMD_COMPRESS,
	CMD_COPY,
	CMD_CREATE,
	CMD_DELETE,
	CMD_DELETEACL,
	CMD_ENABLE,
	CMD_ESEARCH,
	CMD_EXAMINE,
	CMD_EXPUNGE,
	CMD_FETCH,
	CMD_GETQUOTA,
	CMD_GETQUOTAROOT,
	CMD_GETMETADATA,
	CMD_GETACL,
	CMD_ID,
	CMD_IDLE,
	CMD_LIST,
	CMD_LISTRIGHTS,
	CMD_LOGIN,
	CMD_LOGOUT,
	CMD_LSUB,
	CMD_MOVE,
	CMD_MYRIGHTS,
	CMD_NAMESPACE,
	CMD_NOOP,
	CMD_NOTIFY,
	CMD_RENAME,
	CMD_REPLACE,
	CMD_SEARCH,
	CMD_SELECT,
	CMD_SETQUOTA,
	CMD_SETMETADATA,
	CMD_SETACL,
	CMD_SORT,
	CMD_STARTTLS,
	CMD_STATUS,
	CMD_STORE,
	CMD_SUBSCRIBE,
	CMD_THREAD,
	CMD_UNAUTHENTICATE,
	CMD_UNSELECT,
	CMD_UNSUBSCRIBE,
	CMD_XIMPORT, /* of sessions that bring mail of another server; nobody else has it */
	CMD_COUNT
};

/* Flags of STORE and APPEND. \Recent and unknown \Flags are BAD: no client can set them. */
struct flag_list {
	unsigned system;       /* enum system_flag */
	struct span *keywords; /* as written, each once (without regard to case) */
	uint32_t keyword_count;
};

/* ANNOTATION (entry (attribute value ...) ...) of STORE and APPEND. */
struct note_set {
	struct span name;
	bool shared;
	struct span value; /* .at NULL: NIL */
};
struct note_list {
	struct note_set *at;
	uint32_t count; /* at most 2 * NOTES_MAX */
};

/* AUTHENTICATE (RFC 3501 6.2.2, SASL-IR 4959). */
struct args_authenticate {
	struct span mechanism;
	bool has_initial;
	struct span initial; /* base64; no bytes: "=", the empty response */
};

struct args_login {
	struct span user;
	struct span password;
};

/* ENABLE (RFC 5161): names as written. */
struct args_enable {
	struct span *names;
	uint32_t count;
};

/* ID (RFC 2971): nil is no field. */
struct id_field {
	struct span name;
	struct span value; /* .at NULL: NIL */
};
struct args_id {
	struct id_field *fields;
	uint32_t count;
};

/* SELECT and EXAMINE with their parameters (RFC 7162). */
struct args_select {
	struct mailbox_name mailbox;
	bool condstore;
	bool annotate; /* RFC 5257 4.2 */
	bool qresync;
	uint32_t uidvalidity; /* the rest: only with qresync */
	modseq modseq;
	bool has_known_uids;
	struct seq_set known_uids; /* without "*" */
	bool has_match; /* sequence match data: without "*", the same number of numbers */
	struct seq_set match_seqs;
	struct seq_set match_uids;
};

/* CREATE (USE: RFC 6154). */
struct args_create {
	struct mailbox_name mailbox;
	bool has_use;
	unsigned special_use; /* enum special_use */
	bool unknown_use;     /* an attribute that we do not know: NO [USEATTR] */
};

/* DELETE, SUBSCRIBE, UNSUBSCRIBE, GETACL, MYRIGHTS. */
struct args_mailbox {
	struct mailbox_name mailbox;
};

struct args_rename {
	struct mailbox_name from;
	struct mailbox_name to;
};

/* STATUS (RFC 3501 6.3.10, 7162, 8438, 7889, 8474, 9208): bits of `items`. */
enum status_item {
	STATUS_MESSAGES = 1 << 0,
	STATUS_RECENT = 1 << 1,
	STATUS_UIDNEXT = 1 << 2,
	STATUS_UIDVALIDITY = 1 << 3,
	STATUS_UNSEEN = 1 << 4,
	STATUS_HIGHESTMODSEQ = 1 << 5,
	STATUS_SIZE = 1 << 6,
	STATUS_APPENDLIMIT = 1 << 7,
	STATUS_MAILBOXID = 1 << 8,
	STATUS_DELETED = 1 << 9, /* RFC 9208, as the next */
	STATUS_DELETED_STORAGE = 1 << 10,
};
struct args_status {
	struct mailbox_name mailbox;
	unsigned items;
};

/* An annotation's name (RFC 5464). */
struct entry_word {
	struct span written;
	char *key; /* in lower case */
};
/* Of GETMETADATA and of LIST (RFC 9590). */
struct entries_asked {
	struct entry_word *entries;
	uint32_t count;
	uint32_t depth; /* levels below these; UINT32_MAX: all */
	bool has_maxsize;
	uint32_t maxsize;
};
struct entry_value {
	struct entry_word name;
	struct span value; /* .at NULL: NIL */
};
/* GETMETADATA and SETMETADATA. */
struct args_metadata {
	bool of_server; /* the mailbox's name is empty, and `mailbox` nothing */
	struct mailbox_name mailbox;
	struct entries_asked asked; /* GETMETADATA */
	struct entry_value *values; /* SETMETADATA */
	uint32_t value_count;
};

/* LIST (RFC 3501 6.3.8; LIST-EXTENDED 5258; LIST-STATUS 5819; SPECIAL-USE 6154; LIST-METADATA 9590)
 * and LSUB. */
enum list_select {
	LIST_SELECT_SUBSCRIBED = 1 << 0,
	LIST_SELECT_REMOTE = 1 << 1,
	LIST_SELECT_RECURSIVEMATCH = 1 << 2, /* never without SUBSCRIBED */
	LIST_SELECT_SPECIAL_USE = 1 << 3,
};
enum list_return {
	LIST_RETURN_SUBSCRIBED = 1 << 0,
	LIST_RETURN_CHILDREN = 1 << 1,
	LIST_RETURN_SPECIAL_USE = 1 << 2,
	LIST_RETURN_STATUS = 1 << 3,   /* status_items */
	LIST_RETURN_METADATA = 1 << 4, /* metadata */
	LIST_RETURN_MYRIGHTS = 1 << 5,
};
struct args_list {
	bool extended; /* selection options, a list of patterns or RETURN were given */
	unsigned select;
	unsigned ret;
	unsigned status_items;
	struct entries_asked metadata;
	bool utf8;             /* so they are written: */
	struct span reference; /* raw; list_pattern_make() takes both */
	struct span *patterns; /* raw; at least one */
	uint32_t pattern_count;
};

/* APPEND (RFC 3501 6.3.11, MULTIAPPEND 3502, CATENATE 4469) and REPLACE (8508). The bytes of the
 * messages are not here: the parser hands them out as they come (parser.h). */
struct append_piece {
	struct span url; /* as written; .at NULL: a literal */
};
/* What a message had on another server: IMPORTED (UID n MODSEQ n SAVEDATE "date"). */
struct imported {
	uint32_t uid; /* 0: it was not said */
	modseq modseq;
	bool has_savedate;
	struct mail_date savedate;
};

struct append_message {
	struct flag_list flags;
	bool has_date;
	struct mail_date date;
	struct imported imported;
	struct note_list notes;
	/* Its literal; with CATENATE the last one so far. */
	uint64_t bytes;
	bool waits;                  /* a synchronising literal: the client waits for "+" */
	bool binary;                 /* a literal8 (RFC 3516) */
	struct append_piece *pieces; /* CATENATE: put together of these, in their order */
	uint32_t piece_count;
	bool open;     /* there may come more of them */
	bool enclosed; /* the literal stands in UTF8 (...) (RFC 6855 4) */
};
struct args_append {
	struct mailbox_name mailbox;
	struct append_message *messages;
	uint32_t count;
	bool literal_comes; /* of the last message: it is next */
	uint32_t replaced;  /* REPLACE: number or UID of the one that goes; 0: none */
};

/* PARTIAL (RFC 9394): places in a result from 1 on, as written, in any order. */
struct partial_range {
	uint32_t from, to;
	bool backwards; /* counted from the end: -1 is the last */
};

/* ESEARCH's RETURN (...) (RFC 4731, 5182, 5267, 6203, 9394), bits of args_search.want. */
enum search_return {
	SEARCH_RETURN_MIN = 1 << 0,
	SEARCH_RETURN_MAX = 1 << 1,
	SEARCH_RETURN_ALL = 1 << 2,
	SEARCH_RETURN_COUNT = 1 << 3,
	SEARCH_RETURN_SAVE = 1 << 4,
	SEARCH_RETURN_PARTIAL = 1 << 5,
	SEARCH_RETURN_UPDATE = 1 << 6,
	SEARCH_RETURN_CONTEXT = 1 << 7,   /* a hint, of which nothing is made */
	SEARCH_RETURN_RELEVANCY = 1 << 8, /* RFC 6203 */
	/* Those that make an ESEARCH response. */
	SEARCH_RETURN_ANSWERED = SEARCH_RETURN_MIN | SEARCH_RETURN_MAX | SEARCH_RETURN_ALL |
				 SEARCH_RETURN_COUNT | SEARCH_RETURN_PARTIAL |
				 SEARCH_RETURN_RELEVANCY,
};

/* SEARCH, ESEARCH, SORT, THREAD. */
struct args_search {
	struct mailbox_filter *sources; /* ESEARCH (RFC 7377); none: the selected mailbox */
	uint32_t source_count;
	bool extended; /* RETURN (...) was given: ESEARCH */
	unsigned want; /* enum search_return; RETURN () is ALL */
	struct partial_range partial;
	bool has_items;
	struct fetch_items items; /* UPDATE: of new messages in the result */
	struct search_program program;
	struct span keys;        /* SORT: enum sort_key, with SORT_REVERSE */
	struct note_list notes;  /* for each SORT_NOTE in `keys`, without a value */
	enum thread_kind thread; /* THREAD */
};

/* CANCELUPDATE. */
struct args_tags {
	struct span *at;
	uint32_t count;
};

struct args_fetch {
	struct seq_set set;
	struct fetch_items items;
	bool has_changedsince;
	modseq changedsince;
	bool vanished; /* only with uid and CHANGEDSINCE */
	bool has_partial;
	struct partial_range partial; /* only with uid */
};

enum store_mode { STORE_REPLACE, STORE_ADD, STORE_REMOVE };
struct args_store {
	struct seq_set set;
	enum store_mode mode;
	bool silent;
	struct flag_list flags;
	struct note_list notes; /* STORE ANNOTATION, instead of flags, if there are some */
	bool conditional;
	modseq unchangedsince;
	modseq imported; /* what changes gets this one, as another server has it; 0: a new one */
};

/* XIMPORT mailbox (UIDVALIDITY n [UIDNEXT n] [HIGHESTMODSEQ n] [REPLACES n]). */
struct args_import {
	struct mailbox_name mailbox;
	uint32_t uidvalidity, uidnext, replaces;
	modseq highestmodseq;
};

/* SETACL, DELETEACL, LISTRIGHTS (RFC 4314). */
struct args_rights {
	struct mailbox_name mailbox;
	struct span identifier; /* as written */
	enum store_mode mode;   /* SETACL: */
	unsigned rights;        /* enum right */
};

/* COPY, MOVE (RFC 6851). */
struct args_copy {
	struct seq_set set;
	struct mailbox_name mailbox;
};

/* EXPUNGE: no set. UID EXPUNGE (RFC 4315): a set of UIDs. */
struct args_expunge {
	struct seq_set set;
};

/* GETQUOTA and SETQUOTA (RFC 9208). */
struct args_quota {
	struct span root;
	struct quota
		limits; /* as written, STORAGE in units of 1024 octets; QUOTA_NONE: not named */
	bool unknown;   /* a resource was named that is not limited here */
};

/* NOTIFY (RFC 5465). */
enum notify_event {
	NOTIFY_MESSAGE_NEW = 1 << 0,
	NOTIFY_MESSAGE_EXPUNGE = 1 << 1, /* never without the one before */
	NOTIFY_FLAG_CHANGE = 1 << 2,     /* nor this and the next without both */
	NOTIFY_ANNOTATION_CHANGE = 1 << 3,
	NOTIFY_OF_MESSAGES = (1 << 4) - 1,
	NOTIFY_MAILBOX_NAME = 1 << 4,
	NOTIFY_SUBSCRIPTION_CHANGE = 1 << 5,
	NOTIFY_MAILBOX_METADATA = 1 << 6,
	NOTIFY_SERVER_METADATA = 1 << 7,
};
enum { NOTIFY_EVENTS = 8 };
struct notify_event_name {
	const char *name;
	unsigned event;
};
extern const struct notify_event_name notify_event_names[NOTIFY_EVENTS];
/* Of which mailboxes. */
enum notify_of {
	NOTIFY_SELECTED,
	NOTIFY_SELECTED_DELAYED,
	NOTIFY_PERSONAL,
	NOTIFY_SUBSCRIBED,
	NOTIFY_SUBTREE,   /* of `names` */
	NOTIFY_MAILBOXES, /* `names` */
};
struct notify_group {
	enum notify_of of;
	unsigned events; /* enum notify_event; 0: NONE */
	struct mailbox_name *names;
	uint32_t name_count;
};
struct args_notify {
	struct notify_group *groups;
	uint32_t group_count; /* 0: NOTIFY NONE */
	bool status;
	bool unknown_event;
	bool has_items;
	struct fetch_items items; /* of new messages in the selected mailbox */
};

/* COMPRESS (RFC 4978). */
struct args_compress {
	struct span algorithm;
};

struct imap_command {
	enum command_kind kind;
	bool uid; /* UID COPY, ... (command_table.c); ESEARCH */
	struct span tag;
	const char *name; /* "FETCH", constant; for logs and metrics */
	union {
		struct args_append append; /* REPLACE too */
		struct args_authenticate authenticate;
		struct args_compress compress;
		struct args_copy copy; /* MOVE too */
		struct args_create create;
		struct args_enable enable;
		struct args_expunge expunge;
		struct args_fetch fetch;
		struct args_id id;
		struct args_list list; /* LSUB too */
		struct args_login login;
		struct args_mailbox mailbox;
		struct args_notify notify;
		struct args_quota quota;
		struct args_metadata metadata;
		struct args_rename rename;
		struct args_rights rights;
		struct args_search search; /* ESEARCH, SORT, THREAD too */
		struct args_select select; /* EXAMINE too */
		struct args_status status;
		struct args_store store;
		struct args_import import;
		struct args_tags tags;
	} u;
};

/* The bytes of a message come next. */
static inline bool command_awaits_message(const struct imap_command *c)
{
	return (c->kind == CMD_APPEND || c->kind == CMD_REPLACE) && c->u.append.literal_comes;
}

/* Its name without "UID", e.g. "FETCH"; "NONE". Thread: any. */
const char *command_kind_name(enum command_kind kind);

#endif
