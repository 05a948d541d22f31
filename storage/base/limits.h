/* limits.h: the limits that several modules share. HTTP, JMAP, POP3 and Sieve have their own
 * headers of limits, and a limit that only one module uses is defined there. Units come last in a
 * name. */
#ifndef STORAGE_BASE_LIMITS_H
#define STORAGE_BASE_LIMITS_H

#include <assert.h>

enum {
	/* One session. */
	SESSION_LINE_MAX_BYTES = 64 * 1024,            /* a command without its literals' bytes */
	SESSION_LONG_LINE_MAX_BYTES = 4 * 1024 * 1024, /* the highest limits.command-length */
	SESSION_LITERAL_MAX_BYTES = 64 * 1024,  /* a literal that is an argument, not a message */
	SESSION_COMMAND_MAX_BYTES = 256 * 1024, /* a command with its argument literals */
	SESSION_COMMAND_ARENA_MAX_BYTES =
		2 * 1024 * 1024,                   /* what parsing and running it may take */
	SESSION_LOGIN_INPUT_MAX_BYTES = 32 * 1024, /* before login: unread input */
	SESSION_LOGIN_LITERAL_MAX_BYTES = 8 * 1024,
	SESSION_BAD_COMMANDS_MAX = 20,          /* in a row, in each protocol; then BYE */
	SESSION_OUTPUT_HIGH_BYTES = 256 * 1024, /* above: producers pause, commands are not run */
	SESSION_OUTPUT_LOW_BYTES = 64 * 1024,
	SESSION_LOGIN_MAX_SECONDS = 180,        /* from the greeting to the login */
	SESSION_IDLE_MAX_SECONDS = 31 * 60,     /* after login (RFC 3501 5.4: at least 30 min) */
	SESSION_WRITE_STALL_MAX_SECONDS = 300,  /* a client that reads nothing */
	SESSION_WRITE_STALL_SHORT_SECONDS = 10, /* ... while its account is over its memory limit */
	SESSION_LITERAL_STALL_MAX_SECONDS = 300, /* a client that stops in the middle of one */
	SESSION_OP_DEADLINE_SECONDS = 30,
	SESSION_PROOF_MILLISECONDS = 1000, /* in a long command, to a client that may have gone */

	/* Connections. */
	CONNECTIONS_MAX = 20000,
	CONNECTIONS_PER_ADDRESS_MAX = 15000, /* default; loopback tests open 10,000 */

	CONN_READ_BYTES = 64 * 1024,        /* one read(2); shared by a loop's connections */
	CONN_INPUT_MAX_BYTES = 320 * 1024,  /* default of what a handler leaves unread */
	CONN_WIRE_SLICE_BYTES = 128 * 1024, /* encrypted or compressed at a time */
	CONN_PUMP_MAX_BYTES = 256 * 1024,   /* inflated per connection and turn */
	CONN_LINGER_SECONDS = 2,            /* reads on after our close, so no RST eats it */
	CONN_LINGER_MAX_BYTES = 1024 * 1024,
	CONN_DRAIN_SECONDS = 30, /* the same for conn_drain_at_close(), with any number of bytes */
	CONN_DEFLATE_IDLE_SECONDS = 10, /* then an idle compressor is thrown away */
	TLS_HANDSHAKE_MAX_SECONDS = 30,
	PROXY_HEADER_MAX_BYTES = 16 * 1024, /* a client certificate may stand in it */
	PROXIED_MAX = 4096, /* connections of load balancers without one, per listener and loop */
	LISTEN_BACKLOG = 4096,
	ACCEPT_BATCH_MAX = 64,           /* per listener and turn */
	ACCEPT_PAUSE_MILLISECONDS = 100, /* when there are no descriptors left */
	LOG_VALUE_MAX_BYTES = 512,
	LOG_STRANGERS_MAX_LINES = 30,    /* of who has not logged in: of each loop, */
	LOG_STRANGERS_SECONDS = 10,      /* in so long */
	LOG_FAILURES_AT_ONCE = 250,      /* lines about failed logins, */
	LOG_FAILURES_MILLISECONDS = 40,  /* and then one in so long */
	LOG_FAILURES_WAITING_MAX = 8192, /* for their turn; */
	LOG_FAILURES_OF_ADDRESS = 5,     /* of these, of one address */

	/* What a node remembers of each account (server/front/activity.h). */
	ACTIVITY_MAX_BYTES = 32 * 1024 * 1024,
	ACTIVITY_STRANGERS_MAX_BYTES = 2 * 1024 * 1024, /* of names that no account has */
	ACTIVITY_OF_KIND_MAX = 10,
	ACTIVITY_TEXT_MAX_BYTES = 240,
	ACTIVITY_QUIET_SECONDS = 2 * 86400, /* after that it is something new */
	ACTIVITY_LARGE_MESSAGES = 100,      /* changed by one command */
	ACTIVITY_SESSIONS_TOLD_MAX = 50,
	LOG_LINE_MAX_BYTES = 8 * 1024,

	/* What an account does by a service (server/net/meter.h). */
	METER_CREDIT_SECONDS = 60,          /* over which its commands are averaged */
	METER_SLOW_BYTES = 64 * 1024,       /* a second, when it has had those of the day */
	METER_REST_MAX_MILLISECONDS = 5000, /* at a time: its programs do not give up */
	METERS_MAX = 100 * 1000,            /* beside those in use: then they are forgotten */

	/* Grammar. */
	SEARCH_NESTING_MAX_LEVELS = 50,
	SEARCH_KEYS_MAX = 2000,
	SEARCH_SOURCES_MAX = 64,      /* specifiers of an ESEARCH, each with any number of names */
	SEARCH_MAILBOXES_AT_ONCE = 4, /* of one ESEARCH */
	SORT_CRITERIA_MAX = 20,
	SORT_TEXT_MAX_BYTES = 1000,                /* of a subject or a name that is sorted by */
	SORT_INDEX_MAX_BYTES = 1024 * 1024 * 1024, /* of one mailbox; then NO [LIMIT] */
	THREAD_PARENTS_MAX = 4 * 1000 * 1000,      /* that one THREAD looks at */
	CONTEXTS_MAX = 16,                         /* of a session (RFC 5267) */
	CONTEXT_MESSAGES_MAX = 1000 * 1000,        /* in all of them */
	NOTIFY_NAMES_MAX = 2000,                   /* in one NOTIFY SET */
	NOTIFY_ACCOUNTS_MAX = 64,                  /* whose mailboxes a session watches; */
	NOTIFY_MAILBOXES_MAX = 10 * 1000,          /* they have no more, with some 100 bytes each */
	FETCH_ITEMS_MAX = 200,
	UID_SET_MAX_RANGES = 20000,
	QRESYNC_MATCH_MAX_PAIRS = 20000, /* of sequence match data; the rest is ignored */
	FLAGS_PER_COMMAND_MAX = 1100,
	EMAILS_ASKED_MAX = 10 * 1000,              /* ids of Emails or of threads, in one read */
	EMAIL_TERMS_MAX = 2000,                    /* of one filter, */
	EMAIL_FILTER_MAX_BYTES = 64 * 1024 * 1024, /* which takes a bit for each Email and term */
	MAIL_RANGES_MAX = 10 * 1000,               /* of bytes, in one read */
	EMAIL_PAST_MAX_MESSAGES = 250 * 1000, /* changed since a state; 20 MB to look at them */
	EMAIL_CHANGES_TOLD_MAX = 5000,        /* ids in one answer about changes */
	EMAIL_CHANGES_MAX = 1000,             /* in one op */
	MAILBOX_CHANGES_MAX = 1000,           /* in one op */
	EMAIL_HEADER_MAX_BYTES = 256 * 1024,
	KEYWORD_MAX_BYTES = 250,
	ID_FIELDS_MAX = 30,
	LIST_PATTERNS_MAX = 64,                   /* of one LIST; */
	LIST_PATTERNS_MAX_BYTES = 4096,           /* together, without what wildcards say twice */
	LIST_ENTRIES_MAX_BYTES = 8 * 1024 * 1024, /* of annotations that do not exist */
	LIST_STEPS_MAX = 32 * 1024 * 1024, /* for all names: some ten milliseconds of a loop */

	NOTES_AT_ONCE = 64,            /* partitions that hear of a share at the same time */
	SETACL_ATTEMPTS_MAX = 20,      /* while others change the account's names */
	KEEP_SWEEP_SECONDS = 3 * 3600, /* between looks for mail that has been kept long enough */
	KEPT_SWEEP_SECONDS = 300,      /* until accounts have a mailbox for deleted mail, or none */
	DOMAIN_SWEEP_SECONDS = 30,     /* until an interrupted change of a domain continues */
	DOMAIN_AUDIT_SECONDS = 6 * 3600, /* between comparisons of members and accounts */
	SETTLE_SWEEP_SECONDS = 60,       /* until accounts of older releases are settled */
	SHARE_SWEEP_SECONDS = 3600,      /* between looks whether something is still shared */
	GUEST_SWEEP_SECONDS = 6 * 3600,  /* between looks which readers were deleted */
	GUESTS_PAGE_MAX = 10000,         /* numbers of them, in one answer */
	GUEST_PLACES_MAX = 1000,         /* mailboxes of these, likewise */
	QUOTA_SWEEP_SECONDS = 300,       /* between searches for quota warnings that are overdue */
	OWN_NAMES_MAX = 1000,     /* of one's own mailboxes that are called like those of others */
	LIST_OWNERS_AT_ONCE = 64, /* accounts that a LIST asks at the same time */

	/* Mailboxes. */
	MAILBOX_NAME_MAX_BYTES = 1000,
	MAILBOX_LEVELS_MAX = 100,
	RETENTION_GRACE_DAYS = 7,       /* whole days until a changed retention rule takes effect */
	KEPT_LEFT_SECONDS = 30 * 86400, /* that it stays after it was turned off for all */
	KEPT_COPIED_SECONDS = 3600, /* that a copy counts as a move, if its source is expunged */
	NEW_FOLDERS_MAX = 12,       /* that an account begins with */
	ACCOUNT_NAMES_MAX_BYTES = 6000 * 1024, /* of mailboxes and subscriptions, each with */
	ACCOUNT_NAME_OVERHEAD_BYTES = 96,      /* what LIST says of it: one answer has them all */
	GONE_NAMES_MAX = 4000, /* of deleted mailboxes whose last UIDVALIDITY is known to each */
	MAILBOX_KEYWORDS_MAX = 1024,
	METADATA_NAME_MAX_BYTES = 250,
	METADATA_VALUE_MAX_BYTES = SESSION_LITERAL_MAX_BYTES,
	METADATA_ENTRIES_MAX = 200,               /* of a mailbox, and in one command */
	METADATA_ACCOUNT_MAX_BYTES = 1024 * 1024, /* names and values, each entry with */
	METADATA_OVERHEAD_BYTES = 96,             /* what it takes in memory */
	METADATA_SCRIPTS_MAX = 500,               /* of the account itself, for Sieve scripts: */
	METADATA_SCRIPTS_MAX_BYTES = 1024 * 1024, /* they have room of their own */
	NOTE_NAME_MAX_BYTES = METADATA_NAME_MAX_BYTES,
	NOTE_VALUE_MAX_BYTES = 16 * 1024,
	NOTES_MAX = 100, /* of a message: shared ones, and private ones of each reader */
	NOTES_MESSAGE_MAX_BYTES = 256 * 1024, /* of these together */
	NOTES_MAILBOX_MAX_BYTES = 64 * 1024 * 1024,
	NOTE_OVERHEAD_BYTES = 96,     /* that each counts beside name and value */
	RIGHTS_MAX_BYTES = 64 * 1024, /* of all identifiers of a mailbox: a log entry has them */
	RIGHTS_IDENTIFIER_MAX_BYTES = 300,
	ACCOUNT_GROUPS_MAX = 100,
	SHARES_WITH_ALL_MAX = 1000, /* owners that share with "anyone", or with one group */
	VANISHED_MAX_ROWS = 10000,
	VANISHED_MEMORY_MAX_BYTES = 4 * 1024 * 1024, /* per mailbox in use */

	/* Messages. */
	MESSAGE_MAX_BYTES = 1024 * 1024 * 1024,  /* that an operator can allow */
	MESSAGE_PRESET_BYTES = 64 * 1024 * 1024, /* before FEATURE_LARGE it was the most */
	MESSAGE_INLINE_MAX_BYTES = 64 * 1024,    /* larger bodies go ahead in chunks */
	MESSAGE_CHUNK_BYTES = 128 * 1024,
	UPLOAD_WINDOW_CHUNKS = 8,
	UPLOADS_AT_ONCE =
		4, /* JMAP uploads of the maximum size that the upload quota always holds */
	UPLOAD_WIDE_WINDOW_CHUNKS = 32,   /* while a loop has little else to do */
	UPLOAD_PROMPT_MILLISECONDS = 150, /* a slower answer to a chunk narrows the window */
	BODY_RUN_MILLISECONDS = 50,       /* the longest that a chunk waits for more to sync with */
	BODY_RUN_BYTES = 8 * 1024 * 1024, /* so many waiting bytes are synced immediately */
	SHAPE_INLINE_MAX_BYTES = 4 * 1024,
	SHAPE_MAX_BYTES = 256 * 1024,
	MIME_NESTING_MAX_LEVELS = 100,
	MIME_PARTS_MAX = 10000,
	MIME_FIELD_MAX_BYTES = 256 * 1024, /* of one header field; the rest of it is ignored */
	MIME_BOUNDARY_MAX_BYTES = 80,      /* RFC 2046: 70; the rest of it is ignored */
	MIME_PARAMS_MAX = 100,             /* of one Content-Type or -Disposition */
	THREAD_IDS_MAX = 100,              /* of one References or In-Reply-To */

	HTML_LINKS_MAX_BYTES = 1024 * 1024, /* of a page's links, as far as SEARCH looks at them */

	/* The index of words. */
	INDEX_CACHE_BYTES = 1024 * 1024,          /* of its store, which writes */
	INDEX_BUFFER_BYTES = 4 * 1024 * 1024,     /* ... what it has in memory beyond this */
	INDEX_WRITER_MAX_BYTES = 8 * 1024 * 1024, /* then a segment is full, about */
	INDEX_MAIL_TOKENS_MAX = 20000,            /* of one mail; beyond it is always read */
	INDEX_SEGMENT_MAX_MAILS = 1000 * 1000,    /* of what is merged */
	INDEX_BLOCK_BYTES = 16 * 1024,            /* of words in one row, */
	INDEX_BLOCK_POSTS_BYTES = 64 * 1024,      /* ... and of what is known of them, about */
	INDEX_BATCH_BYTES = 1024 * 1024,          /* written at a time by a merge */
	INDEX_MERGE_SEGMENTS = 4,                 /* at a time, */
	INDEX_MERGE_BLOCKS = 64,                  /* ... so much of them in one go */
	INDEX_PIECES_MAX = 8,                     /* of what is searched for, that are looked up */

	/* Ops and the log. */
	OWN_PAGE_MESSAGES = 256, /* UIDs of a row of what one reader has for himself: stored so */
	OP_MESSAGES_MAX = 10000,
	COPY_MESSAGES_MAX = 100 * 1000,
	/* For the unfinished commands and unread responses of one account (memory_budget.h). */
	ACCOUNT_MEMORY_MAX_BYTES = 64 * 1024 * 1024,
	APPEND_MESSAGES_MAX = 10 * 1000,  /* SAVELIMIT (RFC 9738), which is about both */
	CATENATE_PIECES_MAX = 1000,       /* of one message */
	CARRY_WINDOW_BYTES = 1024 * 1024, /* of a copy to another account: bodies on their way */
	SLICE_MESSAGES = 1000,            /* of a MOVE, and of what a RENAME of INBOX moves */
	LOG_ENTRY_MAX_BYTES = 192 * 1024,
	LOG_GROUP_MAX_ENTRIES = 64, /* for what is larger than one (entry_group.h) */
	BATCH_OPS_MAX = 512,
	INBOX_MAX_MESSAGES = 65536,
	PARTITION_WAITING_MAX_OPS = 32768,
	LOSS_MARGIN = 1 << 20, /* ids, UIDVALIDITYs: more than a lost end of a log can have given */
	GATHER_MIN_MICROSECONDS = 2500, /* replication/partition/gather.h */
	GATHER_MAX_MICROSECONDS = 20000,
	PENDING_MAX_BYTES = 64 * 1024 * 1024,
	FLUSH_BYTES = 8 * 1024 * 1024,
	FLUSH_MILLISECONDS = 1000,
	/* Entries that change only flags wait for up to FLUSH_PHASES turns of the flusher (S16).
	 * The sizes bound the replay after a restart or a failover. */
	FLUSH_PHASES = 10,
	FLUSH_QUIET_TURNS = 2,
	FLUSH_LATE_BYTES = 12 * 1024 * 1024,
	FLUSH_LATE_PARTITION_BYTES = 2 * 1024 * 1024,
	LOG_RETRY_MILLISECONDS = 500,               /* on a full disk */
	ROOM_RESERVE_MAX_BYTES = 128 * 1024 * 1024, /* for what makes room (storage/kv/room.h); */
	ROOM_RESERVE_PART = 16,                     /* ... of a small disk a 16th, and */
	ROOM_LOW_PART = 4,          /* it is short when a 4th of that is free beside it */
	REOPEN_MILLISECONDS = 1000, /* between attempts to open state/ again, */
	REOPEN_MAX_FAILURES = 15,   /* of 2 s, not for want of room: the disk failed, ... */
	REOPEN_CALM_MILLISECONDS = 60 * 1000, /* ... unless it was fine for so long in between */
	JOURNAL_SEGMENT_BYTES = 16 * 1024 * 1024,
	BULK_FILE_BYTES = 256 * 1024 * 1024, /* about */
	MARKS_SYNC_MILLISECONDS = 1000,
	PERSIST_CHECK_MILLISECONDS = 1000,      /* how often truncation looks at the disk */
	PERSIST_CHECK_BYTES = 32 * 1024 * 1024, /* ... at once, if so much may be there */
	LOG_UNFLUSHED_MAX_BYTES = 256 * 1024 * 1024,
	LOG_UNFLUSHED_MAX_ENTRIES = 200000,
	LOG_UNFLUSHED_MAX_SECONDS = 300,
	RING_MAX_CHANGES = 1024,
	VIEW_CACHE_VIEWS = 16, /* of a loop */
	READ_FRAME_MAX_BYTES = 128 * 1024,
	READ_CREDIT_FRAMES = 4,
	READ_SILENCE_SECONDS = 30, /* of a front end, then its read is dropped */
	GONE_ROWS_MAX =
		1000 * 1000, /* of expunged messages, for who still reads them: 72 bytes each */
	GONE_ROWS_BATCH = 4096,
	WATCH_RENEW_MILLISECONDS = 10 * 1000,
	WATCH_LEASE_SECONDS = 35,        /* three renewals */
	WATCH_AGAIN_MILLISECONDS = 1000, /* then what was not answered is asked for again */
	HINT_READERS_MAX = 256,          /* of one turn; a change for more is told to all */
	SIGN_OUT_KEEP_SECONDS = 1024,    /* a deleted account or a changed password is said again */
	SIGN_OUTS_MAX = 1024,            /* that are repeated at a time, by one loop */
	FEED_KEEP_MILLISECONDS = 5000,   /* a leader forgets an unused feed after this time */
	REMOTE_RESULT_SECONDS = 60,      /* how long an op's answer is kept to be repeated */
	DEDUP_KEEP_SECONDS = 24 * 3600,
	DEDUP_LASTING_SECONDS = 30 * 24 * 3600, /* of what arrives by a MOVE between accounts */
	OUTBOX_MOVES_MAX = 1000,                /* of a partition, to other accounts, at a time */
	OUTBOX_LOOK_MILLISECONDS = 1000, /* then the leader goes on with a move, and again after */
	OUTBOX_LOOK_MAX_MILLISECONDS = 30 * 1000, /* ... twice as long each time, up to this */
	THREADS_KEEP_SECONDS = 5,                 /* in memory; the rows stay */
	BODY_COLLECT_SECONDS = 3600,
	WASTE_SLACK_BYTES = 256 * 1024 * 1024, /* that an account may have beside its quota: */
	WASTE_MUCH_BYTES = 64 * 1024 * 1024,   /* of all in a partition; then it goes soon */
	WASTE_QUIET_SECONDS = 60,              /* ... what has become mail; an upload when its */
	UPLOAD_QUIET_SECONDS = SESSION_LITERAL_STALL_MAX_SECONDS + 30, /* client must have gone */
	WASTE_SLOTS = 10,                     /* deleted bodies and uploads count so many, */
	WASTE_SLOT_SECONDS = 15,              /* of this length */
	JOB_COLLECT_SECONDS = 5,              /* for the body of a job that a queue has removed */
	JOB_OVERDUE_SECONDS = 60,             /* after that, such bodies count as waste (S14) */
	BODY_COLLECT_SHORT_SECONDS = 60,      /* on a full disk */
	FLUSH_SHORT_SECONDS = 20,             /* ... until what was deleted is flushed */
	INDEX_BATCH_MESSAGES = 1000,          /* of a mailbox, into the search index at a time; */
	INDEX_TURN_MESSAGES = 100,            /* ... its turn comes when so many wait, */
	INDEX_QUIET_MILLISECONDS = 10 * 1000, /* ... or so long after the last one came */
	INDEX_UNMERGED_MAX = 32,              /* segments of an account, while others wait */
	INDEX_WANTED_MESSAGES = 100,          /* read by a search: then the rest comes first */
	INDEX_MERGE_BYTES = 32 * 1024 * 1024, /* on the disk, for a while, about */
	INDEX_SPARED_BYTES =
		16 * 1024 * 1024,       /* while so much of a full disk is free; with less, */
	INDEX_SPARED_SECONDS = 10,      /* ... so long, the index gives its room */
	INDEX_WAITING_MAX = 100 * 1000, /* mailboxes; of more, partitions are looked through */
	INDEX_SWEEP_MILLISECONDS = 3600 * 1000,
	JANITOR_INTERVAL_MILLISECONDS = 60 * 1000,
	JANITOR_HURRY_MILLISECONDS = 5 * 1000, /* ... on a full disk */
	JANITOR_RESULTS_INTERVAL_MILLISECONDS = 3600 * 1000,
	JANITOR_BODIES_MAX = 1000, /* in one round of a partition */
	JANITOR_CHUNKS_MAX = 4096, /* of these bodies, about */
	JANITOR_RESULTS_MAX = 1000,
	JANITOR_PURGES_MAX = 8,        /* mailboxes */
	JANITOR_PURGE_MESSAGES = 1000, /* of each */
	JANITOR_HISTORIES_MAX = 100,   /* accounts */

	/* Bodies in an object store (proto/cold.proto). */
	COLD_PACK_ID_BYTES = 16,
	COLD_KEY_BYTES = 32,
	COLD_ROW_STORE_MAX_BYTES = 64,      /* the name of a store in a row */
	COLD_HEADER_MAX_BYTES = 64 * 1024,  /* of a packed body stay local */
	COLD_RECORD_MAX_BYTES = 160 * 1024, /* encoded, so that it fits into one log entry */

	/* What happened to an account's mail (storage/state/cut_history.c). */
	HISTORY_MAX_BYTES = 4 << 20,     /* of each account; then the older half goes */
	HISTORY_ROW_OVERHEAD_BYTES = 40, /* a key, and what the store needs */
	DEPARTURES_MAX_BYTES = 4 << 20,  /* likewise: some 100,000 mails */
	DEPARTURES_DAYS = 30,            /* so long they are kept, and an account is followed */
	HISTORY_TEXT_MAX_BYTES = 200,    /* of a subject, a Message-ID, an address, a name */
	HISTORY_PAGE_MAX_BYTES = 64 * 1024,
	HISTORY_ACTIONS_MAX = 4, /* of one delivery */
	HISTORY_SOURCE_UIDS_MAX_BYTES = 1024,
	/* Failed deliveries to one account (storage/change/undelivered.h). */
	UNDELIVERED_MAX_BYTES = 1 << 20, /* in addition to HISTORY_MAX_BYTES */
	UNDELIVERED_HOUR_MAX_EVENTS = 300,
	UNDELIVERED_SENDER_HOUR_MAX_EVENTS = 30,
	/* Who set and cleared flags (storage/state/flaggings.h). */
	FLAGGING_MAX_BYTES = 1 << 20, /* of each account; then half goes, first what machines did */
	FLAGGING_ROWS_MAX = 1024,     /* mailboxes of an account in an hour */
	FLAGGING_ROW_MAX_EVENTS = 256, /* of a mailbox in an hour */
	FLAGGING_ROW_MAX_VISITORS = 32,
	FLAGGING_ROW_MAX_NAMES = 64,    /* of keywords */
	FLAGGING_MAX_NAMES = 8,         /* that one change is told with */
	FLAGGING_ROW_MAX_RANGES = 4096, /* of UIDs */
	FLAGGING_JOINED_RANGES = 32,    /* of what was joined */
	FLAGGING_JOINED_SECONDS = 60,
	FLAG_RUN_PAUSE_SECONDS = 2,   /* a mailbox's next change then begins a new row */
	FLAG_LOG_FOLD_CHANGES = 1024, /* of an account between two folds, on average */

	/* The admin port, about the cluster. */
	CLUSTER_VIEW_MILLISECONDS = 2000,     /* a loop that does not answer by then is stuck */
	CLUSTER_FIGURES_MILLISECONDS = 1000,  /* how old what /metrics shows may be */
	QUEUE_KEYWORD_SECONDS = 120,          /* an unused keyword stays one to two times as long */
	QUEUE_SESSIONS_FACTOR = 25,           /* times limits.sessions-per-account */
	QUEUE_FOLDERS_MAX = 50,               /* that are reported of one queue, the oldest first */
	ACCOUNT_FIGURES_MILLISECONDS = 60000, /* of accounts, which all are looked at */
	CLUSTER_WISH_MILLISECONDS = 10 * 1000,
	NODE_REACHED_MILLISECONDS = 2000, /* a peer that has not answered for so long is away */
	REACH_MILLISECONDS = 500,         /* how old what /serving says may be */
	TAKEOVER_PATIENCE_MILLISECONDS = 15 * 1000, /* accounts without a leader wait for one */

	/* The coordinator: etcd. */
	COORDINATOR_VALUE_MAX_BYTES = 512, /* JSON of one key */
	COORDINATOR_WHY_MAX_BYTES = 160,
	NODE_ADDRESS_MAX_BYTES = 128,
	NODE_ZONE_MAX_BYTES = 32,
	ETCD_ENDPOINTS_MAX = 9,
	ETCD_ENDPOINT_MAX_BYTES = 256,
	ETCD_BATCH_MAX_SWAPS = 50, /* in one txn */
	ETCD_TXN_MAX_ROWS = 128,   /* ... that etcd takes */
	ETCD_PAGE_MAX_ROWS = 1000, /* of a list */
	ETCD_ANSWER_MAX_BYTES = 4 * 1024 * 1024,
	ETCD_WATCH_MAX_BYTES = 16 * 1024 * 1024, /* of one message of the stream */
	ETCD_WRITES_MAX = 20000,         /* rows that wait to be written; more are dropped */
	ETCD_ANSWER_MILLISECONDS = 1000, /* the first time; doubled with each repeat up to */
	ETCD_ANSWER_MAX_MILLISECONDS = 4000,
	ETCD_REPEAT_MILLISECONDS = 500, /* doubled with each repeat up to */
	ETCD_REPEAT_MAX_MILLISECONDS = 4000,
	ETCD_SILENT_MILLISECONDS = 3000, /* without an answer: not healthy */
	ETCD_WATCH_SILENCE_MILLISECONDS = 6000,
	ETCD_LIST_MILLISECONDS = 60 * 1000,        /* how often everything is listed again */
	ETCD_MEMBERS_MILLISECONDS = 15 * 1000,     /* how often each member is looked at */
	ETCD_MEMBER_AGAIN_MILLISECONDS = 4 * 1000, /* ... one that did not answer */
	ETCD_MEMBER_SILENT_MILLISECONDS = 10 * 1000,
	ETCD_PLACER_LEASE_SECONDS = 10,
	ETCD_PLACER_KEEPALIVE_MILLISECONDS = 3000,

	/* Between nodes. A frame is what nanomsg carries. */
	TRANSPORT_CONTROL_FRAME_MAX_BYTES = 256 * 1024,
	PEER_SHORT_ANSWER_MAX_BYTES = 16 * 1024, /* of a read: goes with the answers of ops */
	TRANSPORT_BULK_CHUNK_BYTES = 128 * 1024,
	TRANSPORT_BULK_FRAME_MAX_BYTES =
		128 * 1024 + 16 * 1024,          /* a chunk and what it belongs to */
	HEARTBEAT_FRAME_MAX_BYTES = 1024 * 1024, /* with 65,535 partitions; 4 KiB with 256 */
	TRANSPORT_ENVELOPE_MAX_BYTES = 128,      /* around one message: envelope, header and tag */
	TRANSPORT_PEER_QUEUE_MAX_BYTES = 8 * 1024 * 1024,  /* per channel and peer, unsent */
	TRANSPORT_BULK_QUEUE_MAX_BYTES = 24 * 1024 * 1024, /* the same in the bulk lane */
	TRANSPORT_QUEUES_MAX_BYTES = 64 * 1024 * 1024,     /* per channel */
	TRANSPORT_CHANNELS_MAX = 32,                       /* of a lane */
	TRANSPORT_SPREAD_PEERS_MAX = 16, /* with more peers, each of them uses one channel */
	TRANSPORT_QUEUE_MAX_MILLISECONDS = 1000,         /* unless frames still arrive */
	TRANSPORT_RECEIVED_MAX_BYTES = 64 * 1024 * 1024, /* per channel: delivered, not freed */
	TRANSPORT_CLOSE_MILLISECONDS = 500,              /* to send what waits, at the end */
	PEER_FRAME_MAX_BYTES = 6 * 1024 * 1024, /* of an op, a read or an answer, in pieces */
	PEER_ASSEMBLIES_MAX = 64,               /* of a loop: frames of which pieces are missing; */
	PEER_ASSEMBLIES_MAX_BYTES = 4 * PEER_FRAME_MAX_BYTES, /* together */
	PEER_ASSEMBLY_MILLISECONDS = 5000,                    /* then the rest was lost */
	/* nanomsg has 512 sockets a process; each lane has one more, which it binds. */
	LINK_CONTROL_SOCKETS_MAX = 200,
	LINK_BULK_SOCKETS_MAX = 100,
	LINK_CONTROL_SEND_BYTES = 128 * 1024, /* the socket buffers that nanomsg requests */
	LINK_BULK_SEND_BYTES = 2 * 1024 * 1024,
	LINK_SPARE_CONNECTIONS = 64,   /* of strangers, beyond two for each peer */
	LINK_NODE_CONNECTIONS_MAX = 2, /* of a node that has proved who it is */
	LINK_GUARD_MILLISECONDS = 1000,
	LINK_RECONNECT_MILLISECONDS = 20,
	LINK_FRAMES_PER_TURN = 64,            /* taken before others have their turn */
	LINK_CHALLENGE_MIN_MILLISECONDS = 50, /* between two to one peer, doubled up to the next */
	LINK_CHALLENGE_MAX_MILLISECONDS = 1000,
	LINK_REDIAL_MILLISECONDS = 1000, /* a connection that gets nowhere is given up */
	LINK_PROOF_MILLISECONDS = 1000,  /* so long nothing of what was sent arrives, though the */
	LINK_SLOWEST_BYTES_PER_MILLISECOND = 128, /* ... peer is heard: nor does it, beyond this */
	LINK_DIAL_AGAIN_MILLISECONDS = 100, /* while there is no socket, or no address of a name */
	PEER_ADDRESS_MAX_BYTES = 100,
	RESOLVE_NAME_MAX_BYTES = 253,
	RESOLVE_NAMES_MAX = 2048,               /* that are remembered: of all peers, and of etcd */
	RESOLVE_THREADS_MAX = 16,               /* look-ups at a time */
	RESOLVE_AGAIN_MILLISECONDS = 10 * 1000, /* a name is asked for again when it is used, */
	RESOLVE_REPEAT_MILLISECONDS = 1000,     /* ... or so soon after it was not found */
	RESOLVE_FIRST_MILLISECONDS = 200,       /* is waited for by who can wait */
	PEER_DROP_LOG_MILLISECONDS = 60 * 1000,
	HEARTBEAT_MILLISECONDS = 100,
	HEARTBEAT_PROMISE_MILLISECONDS = 1000,
	HEARTBEAT_LATE_MILLISECONDS =
		300, /* an own tick that comes this late clears all suspicion */
	HEARTBEAT_STUCK_MILLISECONDS = 3000, /* a loop or an fsync that takes this long is dead */
	HEARTBEAT_PROBE_MILLISECONDS = 500,
	HEARTBEAT_SILENT_MILLISECONDS = 1000,
	HEARTBEAT_UNHEARD_MILLISECONDS =
		500,                /* who is heard and answers nothing does not hear us */
	HEARTBEAT_PEERS_MAX = 1024, /* in one life of a process */
	HEARTBEAT_RECENT_BEATS = 64,

	/* Replication. */
	REPLICA_TICK_MILLISECONDS = 100,
	LEASE_MILLISECONDS = 700,                 /* what the leader makes of it, from sending it */
	REPLICA_JITTER_MILLISECONDS = 300,        /* at most, between followers that suspect */
	REPLICA_UNANSWERED_MILLISECONDS = 3000,   /* an Append; then its follower is lost */
	REPLICA_REPEAT_MILLISECONDS = 200,        /* without progress; then a question, */
	REPLICA_REPEAT_MAX_MILLISECONDS = 800,    /* ... and the longest pause between two */
	REPLICA_DOUBTFUL_MILLISECONDS = 400,      /* a follower that may be about to be lost, too */
	REPLICA_CUT_OFF_MILLISECONDS = 10 * 1000, /* who hears too few takes over only then */
	REPLICA_ALONE_MILLISECONDS = 30 * 1000,   /* then a read-only configuration */
	REPLICA_HOPE_MILLISECONDS = 10 * 1000,    /* then changes are refused at once */
	REPLICA_ASK_MILLISECONDS = 300,        /* before a takeover: does the coordinator answer? */
	REPLICA_HAND_OVER_MILLISECONDS = 5000, /* to let everything commit */
	REPLICA_SWAP_MILLISECONDS = 200,       /* ... for the swap; then the leader goes on */
	REPLICA_READ_MILLISECONDS = 1000,      /* between reads of the configuration */
	LOG_KEEP_BYTES = 256 * 1024 * 1024,    /* of all logs, for peers that were away */
	LOG_KEEP_MIN_BYTES = 512 * 1024,       /* ... of each at least */
	LOG_KEEP_SECONDS = 24 * 3600,          /* ... but not of one where nothing happens */
	REPLICA_WINDOW_ENTRIES = 256,          /* on their way to one follower */
	REPLICA_CATCH_UP_ENTRIES = 8,  /* ... and to one that lags, unless they fit one frame */
	REPLICA_JOIN_LAG_ENTRIES = 64, /* a learner this near becomes provisional */

	/* Snapshots for learners. */
	SNAPSHOT_PIECE_BYTES = 128 * 1024,        /* of rows in one message */
	SNAPSHOT_WINDOW_BYTES = 1024 * 1024,      /* of one transfer: on its way, or waits */
	SNAPSHOT_ROW_MAX_BYTES = 1024 * 1024,     /* key and value */
	SNAPSHOT_RECEIVING_MAX = 8,               /* transfers of a node at a time; others wait */
	SNAPSHOT_VERIFY_BYTES = 16 * 1024 * 1024, /* read by one job */
	SNAPSHOT_REPEAT_MILLISECONDS = 500,       /* pieces without a credit, doubled up to */
	SNAPSHOT_REPEAT_MAX_MILLISECONDS = 4000,
	SNAPSHOT_CREDIT_MILLISECONDS = 1000, /* a learner says where it is at least as often */
	SNAPSHOT_SILENCE_SECONDS = 120,      /* of the other side, then a transfer ends */

	/* The placer. */
	NODE_GONE_SECONDS = 600,           /* silent so long: what it held is made anew */
	PARTITION_UNWANTED_SECONDS = 600,  /* others have all copies so long: this one is deleted */
	PARTITION_IN_THE_WAY_SECONDS = 30, /* ... and on a full disk, one after the other */
	PLACER_TICK_MILLISECONDS = 100,
	PLACER_PLAN_MILLISECONDS = 1000,             /* between two plans */
	PLACER_REPEAT_MILLISECONDS = 1000,           /* of an order that nothing came of */
	PLACER_LEADER_REST_MILLISECONDS = 30 * 1000, /* a leader that is not the planned one */
	PLACER_MOVING_MAX_PARTITIONS = 32,           /* at a time, or one a node; of these */
	PLACER_MOVING_MAX_PER_LEARNER = 16,          /* to one node */
	PLACER_WISHES_MAX = 64,
	PLACER_WISH_MILLISECONDS =
		10 * 1000,                   /* then whoever wishes is told that it may take long */
	PLACE_LEFT_MILLISECONDS = 15 * 1000, /* who asked to leave is not taken on again before */
	PLACE_SEARCH_MAX_STEPS = 64,         /* for the best of many that are good enough */

	/* Configuration. */
	CLUSTER_COPIES_MAX = 3, /* a fourth while a partition moves */
	CLUSTER_KEY_FILE_MAX_BYTES = 512,
	NODES_AT_ONCE_MAX = 1000, /* that a cluster is made with */
	CONFIG_FILE_MAX_BYTES = 1024 * 1024,
	CONFIG_ERRORS_MAX = 20, /* told at once */
	CONFIG_LIST_MAX = 64,   /* listeners of a service, certificates */

	/* Accounts and authentication. */
	ACCOUNT_NAME_MAX_BYTES = 255,
	PASSWORD_MAX_BYTES = 1024,
	PASSWORD_HASH_MAX_BYTES = 1024,     /* "{SCHEME}...", of another server */
	PASSWORD_HASH_ITERATIONS = 5000000, /* of those that say how many; 1 to 3 s */
	PASSWORD_HASH_KIB = 256 * 1024,     /* of memory, Argon2 */
	KNOWN_LOGINS_PER_CORE = 16384,      /* passwords that were right lately, */
	KNOWN_PASSWORD_SECONDS = 3600,      /* and are not computed again for so long */
	APP_PASSWORDS_MAX = 50,
	APP_PASSWORD_USE_SECONDS = 3600, /* their last use is known as exactly as this */
	LAST_LOGIN_SECONDS = 3600,       /* the precision of an account's last login */
	AUTH_LINE_MAX_BYTES = 12288,     /* a response of AUTHENTICATE (RFC 4422 4) */
	AUTH_STEPS_MAX = 8,              /* responses in one exchange */
	AUTH_WAITING_PER_THREAD = 4096,  /* steps that wait for the pool */
	SCRAM_ITERATIONS_MIN = 4096,     /* RFC 7677 4 */
	SCRAM_ITERATIONS_MAX = 1000000,
	THROTTLE_PAIR_FREE = 3, /* failures that cost nothing */
	THROTTLE_ADDRESS_FREE = 20,
	THROTTLE_SHARED_FREE = 200, /* ... of this machine's own address */
	THROTTLE_PAIR_WAITING = 8,  /* attempts that may wait; others are refused */
	THROTTLE_ADDRESS_WAITING = 32,
	THROTTLE_SHARED_WAITING = 256,
	THROTTLE_KNOWN_AT_ONCE = 8, /* looked at together, of a pair that was right before */
	THROTTLE_NEWCOMER_MILLISECONDS = 1000, /* between two that come when there is no room */
	THROTTLE_LOOK_MILLISECONDS = 20,       /* who waits looks again at first, */
	THROTTLE_LOOK_MAX_MILLISECONDS = 1000, /* and later */
	THROTTLE_KNOWN_MAX_MILLISECONDS = 2000,
	THROTTLE_HALF_SECONDS = 120,

	/* Accounts that another server knows. */
	OUTSIDE_WAITING_MAX = 8192,           /* questions that wait for an answer */
	OUTSIDE_AT_ONCE_MAX = 64,             /* HTTP requests */
	OUTSIDE_ANSWER_MAX_BYTES = 64 * 1024, /* of one */
	OUTSIDE_CACHE_ENTRIES = 65536,        /* logins that are remembered */
	OUTSIDE_AGAIN_MILLISECONDS = 1000,    /* then a lost connection is made again */
	OUTSIDE_SILENCE_MILLISECONDS = 30000, /* without any answer: the server is down */
	OUTSIDE_WHY_MAX_BYTES = 200,          /* of a reason that is shown to people */

	/* Admin. */
	ADMIN_BODY_MAX_BYTES = 16 * 1024,
	ADMIN_CONNECTIONS_MAX = 256,
	ADMIN_CONNECTIONS_SPARE = 32, /* of these, kept free by closing unauthenticated ones */
	ADMIN_IDLE_MAX_SECONDS = 30,
	DIRECTORY_KEY_MAX_BYTES = 600,
	DIRECTORY_ROW_MAX_BYTES = 64 * 1024,
	ACCOUNTS_PAGE_MAX = 300, /* names in one answer */
	ACCOUNT_LIST_READS = 16, /* partitions asked at once */

	/* LMTP. */
	LMTP_LINE_MAX_BYTES = 4096,
	LMTP_ADDRESS_MAX_BYTES = 1024,
	LMTP_RECIPIENTS_MAX = 1000,
	LMTP_FURTHER_ADDRESSES_MAX = 49, /* with receipts, per account; Postfix sends 50 RCPTs */
	LMTP_APPENDS_MAX = 32,           /* of one message at a time */
	LMTP_IDLE_MAX_SECONDS = 300,     /* RFC 5321 4.5.3.2.7 */
	LMTP_CHUNK_STALL_SECONDS = 30,   /* a partition that takes nothing: 451 */
};
static_assert(ACCOUNT_NAMES_MAX_BYTES < PEER_FRAME_MAX_BYTES, "a LIST fits one answer");
static_assert(ETCD_PAGE_MAX_ROWS * (2 * COORDINATOR_VALUE_MAX_BYTES + 512) < ETCD_ANSWER_MAX_BYTES,
	      "a page fits an answer");
static_assert(SESSION_LINE_MAX_BYTES < SESSION_COMMAND_ARENA_MAX_BYTES, "a line fits its arena");
static_assert(SESSION_COMMAND_MAX_BYTES < SESSION_COMMAND_ARENA_MAX_BYTES, "so does a command");
static_assert(SESSION_LONG_LINE_MAX_BYTES < PEER_FRAME_MAX_BYTES, "its sets fit one request");
static_assert(AUTH_LINE_MAX_BYTES < SESSION_LOGIN_INPUT_MAX_BYTES, "a response can be read");
static_assert(SESSION_COMMAND_MAX_BYTES < CONN_INPUT_MAX_BYTES, "a command fits its connection");
static_assert(LEASE_MILLISECONDS * 102 < HEARTBEAT_PROMISE_MILLISECONDS * 100,
	      "clocks drift by 1 %");
static_assert(MESSAGE_INLINE_MAX_BYTES + SHAPE_INLINE_MAX_BYTES < LOG_ENTRY_MAX_BYTES, "fits");
static_assert(LOG_ENTRY_MAX_BYTES + TRANSPORT_ENVELOPE_MAX_BYTES <
		      TRANSPORT_CONTROL_FRAME_MAX_BYTES,
	      "an entry fits a frame");
static_assert(LINK_CONTROL_SOCKETS_MAX + LINK_BULK_SOCKETS_MAX + 3 <= 512,
	      "nanomsg's NN_MAX_SOCKETS");
static_assert(SNAPSHOT_PIECE_BYTES + 128 + TRANSPORT_ENVELOPE_MAX_BYTES <
		      TRANSPORT_BULK_FRAME_MAX_BYTES,
	      "a piece fits a frame");
static_assert(SNAPSHOT_WINDOW_BYTES % SNAPSHOT_PIECE_BYTES == 0, "whole pieces");
static_assert(PEER_FRAME_MAX_BYTES + 64 * 1024 < TRANSPORT_PEER_QUEUE_MAX_BYTES,
	      "the pieces of a frame fit a queue");
static_assert(MESSAGE_CHUNK_BYTES + 1024 < LOG_ENTRY_MAX_BYTES, "a chunk fits an entry");
static_assert(COLD_HEADER_MAX_BYTES <= MESSAGE_CHUNK_BYTES, "the header is in the first chunk");
static_assert(COLD_RECORD_MAX_BYTES + 1024 < LOG_ENTRY_MAX_BYTES, "the record fits an entry");

#endif
