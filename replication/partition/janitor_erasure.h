/* janitor_erasure.h: makes the janitor delete the remaining rows of deleted accounts early, and
 * finds out when none are left. The erasure of files (storage/erase/eraser.h) waits for that.
 *
 * While a collection runs, each round of the janitor is a scan that also takes:
 *
 *   - unreferenced bodies of any age. Only a JMAP upload names its account, so this includes
 *     other accounts' expunged messages, but not an upload that an existing account may still use.
 *   - stored results of ops that name a deleted account or may contain its keywords.
 *   - the rows of table visitor whose account this partition cannot prove to exist, such as those
 *     of guests. A session that continues names itself again with its next change.
 *   - if messages are erased too, the history that is past its retention.
 *
 * The collection is complete after a scan that found none of these and no deleted mailbox. A body
 * that may belong to a deleted account, but is being read or uploaded, delays the completion; an
 * upload only while it is open, and until it has stalled for UPLOAD_QUIET_SECONDS. A requester
 * waits only for uploads and results that are as old as its request, so neither later requests nor
 * a new leader prolong its wait.
 *
 * Thread: the partition's loop, and during a scan the loader that runs it. */
#ifndef REPLICATION_PARTITION_JANITOR_ERASURE_H
#define REPLICATION_PARTITION_JANITOR_ERASURE_H

#include "storage/state/store.h"

struct partition;

/* Embedded in the janitor; only janitor_erasure.c uses the fields. */
struct janitor_erasure {
	struct partition *partition;
	uint32_t id; /* random; tickets of another leader or start are void */

	/* The loop's. Collections are numbered from 1. */
	uint32_t wanted, running, completed;
	uint32_t settled;     /* the last one with a scan that found nothing to delete */
	int64_t clean_before; /* what that scan had to wait for is not older */
	bool awaits_upload;   /* the running collection has met one that it must wait for */
	uint64_t next_scan_ms;

	/* Of the running collection; the loader's during a scan. */
	bool includes_messages;
	uint64_t mailbox_limit; /* mailboxes with this or a higher id were created later */
	int64_t before;         /* rows from this time on cannot be a deleted account's */
	bool has_cursor;        /* the previous scan stopped after the body `cursor` */
	guid cursor;
	bool makes_anonymous;     /* all nodes know FEATURE_ANONYMOUS */
	client_id last_anonymous; /* the clients up to this one were examined in earlier scans */
	bool found_work;          /* in this scan, or in those that it continues */
	int64_t oldest_awaited;   /* likewise: the time of a row that must stay yet, or INT64_MAX */

	/* Of a scan. */
	struct store_snapshot *snapshot;
	struct account_counts accounts;
};

void janitor_erasure_init(struct janitor_erasure *e, struct partition *p);
/* Implements janitor_erase(). */
bool janitor_erasure_request(struct janitor_erasure *e, uint32_t age_seconds, uint64_t *ticket);
/* Starts a requested collection between two scans. If it returns true, the next scan has to wait
 * until all applied entries are in state/. */
bool janitor_erasure_start(struct janitor_erasure *e);
bool janitor_erasure_is_due(const struct janitor_erasure *e, uint64_t now_ms);
bool janitor_erasure_awaits_upload(const struct janitor_erasure *e);
/* Returns whether the next round is a scan of a collection. */
bool janitor_erasure_prepare(struct janitor_erasure *e);

/* ---- a scan, on the loader ---- */

/* `s` stays open for the following functions. */
int janitor_erasure_begin_scan(struct janitor_erasure *e, struct store_snapshot *s);

enum body_kind {
	BODY_IGNORED,
	BODY_EXPIRED, /* the janitor takes it in any case */
	BODY_MESSAGE, /* it has a MIME structure */
	BODY_UPLOAD,
	BODY_ABANDONED, /* a JMAP upload of a deleted account */
	BODY_UNDECIDED, /* a JMAP upload whose account could not be read */
};
/* Returns the body after which the scan continues, or NULL if it starts with the first. */
const guid *janitor_erasure_cursor(const struct janitor_erasure *e);
/* `usual` is BODY_EXPIRED or BODY_IGNORED, as the janitor would decide by itself. */
enum body_kind janitor_erasure_classify(const struct janitor_erasure *e,
					const struct candidate_row *row, enum body_kind usual);
/* `is_last` means that the scan does not see the following deleted mailboxes. */
void janitor_erasure_note_purge(struct janitor_erasure *e, mailbox_id m, bool is_last);
enum client_fate {
	CLIENT_KEPT,
	CLIENT_ANONYMOUS, /* its visitor is deleted, and its result stays for a retry */
	CLIENT_EXPIRED,   /* both are deleted */
};
/* Returns an enum client_fate or an error. */
int janitor_erasure_judge_client(struct janitor_erasure *e, client_id c, const Tm__DedupRow *row);
/* Returns whether a history that begins at `oldest` is to be cut at `before` now. */
bool janitor_erasure_forgets(struct janitor_erasure *e, int64_t oldest, int64_t before);

/* ---- its results, on the loop ---- */

/* Returns whether to delete a body now. `when` is its row's time, and `is_needed` the janitor's own
 * judgment. */
bool janitor_erasure_collects(struct janitor_erasure *e, guid g, enum body_kind kind, int64_t when,
			      bool is_needed);
/* Records that a client is made anonymous. The clients of a collection are passed in key order. */
void janitor_erasure_note_anonymous(struct janitor_erasure *e, client_id c);
/* `last_body` is NULL if the scan has seen all bodies. */
void janitor_erasure_end_scan(struct janitor_erasure *e, const guid *last_body,
			      bool has_more_results);

#endif
