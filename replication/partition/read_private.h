/* read_private.h: what read.c (which read it is, reads of messages), read_run.c (on a thread, frame
 * by frame) and read_account.c (reads of an account) share. Thread: the partition's loop. */
#ifndef REPLICATION_PARTITION_READ_PRIVATE_H
#define REPLICATION_PARTITION_READ_PRIVATE_H

#include "replication/partition/read.h"

struct email_view;
struct reader;

/* By its number, or by its name if that is 0; NULL: there is none. */
struct mailbox *read_mailbox_asked(const struct account *a, const Tm__Read *read);
/* Answered, without data. The job is its owner's again. */
void read_end(struct read_job *j, Tm__Outcome outcome, const char *text);
/* It waits for its turn. */
void read_push(struct partition *p, struct read_job *j);
/* Another member leads, and goes on. */
void read_send_elsewhere(const struct partition *p, struct read_job *j);
/* DONE: it may go on; NOT_LEADER: it is asked for again, from where it is. */
Tm__Outcome read_may_go_on(struct partition *p, const struct read_job *j, const struct reader *r);

/* Has this reader something of his own (storage/mailbox/own_state.h) that is not there yet? Then it
 * is being loaded. The mailbox is. */
bool read_needs_own(struct partition *p, struct mailbox *m, uint64_t reader);

/* ---- read_run.c ---- */

/* One frame, for one credit. */
void read_send_frame(struct read_job *j, Tm__ReadFrame *f);
/* A thread reads, as long as there are credits. */
void read_begin_run(struct partition *p, struct read_job *j, struct reader *reader);
/* Short and without the store: all frames here and now. */
void read_inline(struct partition *p, struct read_job *j, struct reader *reader);
/* A few messages that are in memory are read faster than a thread wakes up. */
void read_begin_at_once(struct partition *p, struct read_job *j, struct reader *reader);
/* The frame that waited for a proof of leadership. */
void read_tell_frame(struct read_run *r);

/* ---- read_node.c ---- */

void read_erasure(struct partition *p, struct read_job *j);
/* standby_feed.c */
void read_standby(struct partition *p, struct read_job *j);
/* partition_directory.c */
void read_directory(const struct partition *p, struct read_job *j);

/* ---- read_account.c ---- */

/* These answer the reads of their names. read_list() returns false if it has to wait for a load. */
bool read_list(struct partition *p, struct account *a, struct read_job *j);
void read_rights(const struct account *a, struct read_job *j);
void read_metadata(struct partition *p, struct account *a, struct read_job *j);
/* Ends a read of ReadAccount.name that the account does not answer to, and returns true. */
bool read_refuses_name(struct partition *p, const struct account *a, struct read_job *j);
void read_account_row(const struct partition *p, struct account *a, struct read_job *j);
void read_loaded_queues(struct partition *p, struct read_job *j);
void read_quota(struct partition *p, const struct account *a, struct read_job *j);
/* The account's mailboxes as the caller sees them; in the owner's arena. False: they have to be
 * loaded first. */
bool read_make_list(struct partition *p, struct account *a, const struct read_job *j,
		    const Tm__ListMailboxes *what, Tm__MailboxList *ret);
/* Of these, what its owner has of others' mailboxes: who may share some, and the subscriptions and
 * declined names that begin with one of `below`. False: as above. */
bool read_make_sharing(struct partition *p, struct account *a, char *const *below, size_t count,
		       Tm__MailboxList *ret);
/* Likewise in the owner's arena. */
Tm__Quota *read_make_quota(struct partition *p, const struct account *a);
/* Is the reader's own HIGHESTMODSEQ of the mailbox known? Else it is being loaded or counted. */
bool read_knows_own(struct partition *p, struct mailbox *m, uint64_t reader);
/* Does an account in memory answer a search for somebody in a group? */
bool read_found_member(struct partition *p, struct read_job *j);

/* ---- read_mailboxes.c ---- */

struct read_start {
	struct partition *partition;
	const struct account *account;
	struct email_view **view; /* the new reader takes it over */
	const Tm__Read *read;
};

/* Creates the reader for one kind of read. Returns an error if the request is invalid. */
typedef int read_start_fn(const struct read_start *s, struct reader **ret);
int read_start_emails(const struct read_start *s, struct reader **ret);
int read_start_query(const struct read_start *s, struct reader **ret);
int read_start_mail_bytes(const struct read_start *s, struct reader **ret);
int read_start_changes(const struct read_start *s, struct reader **ret);
int read_start_counts(const struct read_start *s, struct reader **ret);

/* Answers a read of the scope READ_OF_MAILBOXES. Returns false if it has to wait for a load.
 * `start` is NULL for the overview, which needs no reader. */
bool read_of_mailboxes(struct partition *p, struct account *a, struct read_job *j,
		       read_start_fn *start);
/* May its guest still read all mailboxes that `r` reads? */
bool read_sees_all(const struct account *a, const Tm__Read *read, const struct reader *r);

#endif
