/* mail_ids.h: which messages of an account are one Email, and which Emails are one thread (RFC
 * 8621), in memory. Derived from what never changes of a message, so it is never wrong: a reader
 * adds the messages that are new.
 *
 * In the flow: storage/read/email_view.c reads message rows -> [mail_ids] -> Emails and threads by
 * numbers, so that all that is asked of them is a matter of bits.
 *
 * It is one for the whole account, since copies are in several mailboxes. Numbers begin with 1 and
 * keep their meaning as long as it lives. An expunged message stays in it; what is there now, the
 * caller's pins say. If most are gone it is made again (mail_ids_is_wasteful()).
 *
 * Threads: the owner's loop holds one reference with the account, each reader under way another.
 * Between mail_ids_lock() and mail_ids_unlock() it is the caller's; mail_ids_ref(),
 * mail_ids_unref(), mail_ids_bytes() and mail_ids_is_wasteful() need no lock. */
#ifndef STORAGE_MAILBOX_MAIL_IDS_H
#define STORAGE_MAILBOX_MAIL_IDS_H

#include "storage/base/ids.h"
#include "storage/mailbox/kept_lists.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct mail_ids;
struct sort_index;

struct mail_ids *mail_ids_new(void);
struct mail_ids *mail_ids_ref(struct mail_ids *x);
void mail_ids_unref(struct mail_ids **x); /* accepts NULL, leaves NULL */
size_t mail_ids_bytes(const struct mail_ids *x);

/* Is the caller's the only reference beside the account's? Then its lock is free, and stays so as
 * long as the owner's loop makes no other. */
bool mail_ids_is_free(const struct mail_ids *x);
void mail_ids_lock(struct mail_ids *x);
void mail_ids_unlock(struct mail_ids *x);

/* A message as it is put in. */
struct mail_fact {
	uint32_t uid;
	uint32_t size; /* octets */
	int64_t received;
	guid guid;
	uint64_t thread;
	uint64_t came; /* as in its row, like the next */
	uint32_t shape_chunks;
};

/* One of an Email's messages. */
struct mail_place {
	uint32_t box; /* mail_ids_box() */
	uint32_t uid;
	uint32_t more; /* the next place, for mail_ids_place(); 0: this was the last */
};

struct mail_email {
	guid guid;
	int64_t received;
	uint32_t size;
	uint32_t thread; /* number */
	uint32_t next;   /* another Email of its thread; 0: none */
	struct mail_place at;
};

/* What else is known of an Email. */
enum mail_mark {
	MAIL_LONG_SHAPE = 1 << 0,  /* in two chunks; else in one */
	MAIL_FILES_KNOWN = 1 << 1, /* the next is right */
	MAIL_HAS_FILE = 1 << 2,    /* shape_has_file() */
};

/* A message of a mailbox. */
struct mail_row {
	uint32_t uid;
	uint32_t email;
	uint64_t came;
};

struct mail_box {
	mailbox_id id;
	/* All messages up to `known` are there that the mailbox has had since this entry of the
	 * log. */
	uint32_t known;
	log_seq as_of;
	struct mail_row *rows; /* ascending by uid */
	uint32_t count, capacity;
};

/* The number of a mailbox, from 0; it is new if need be. */
uint32_t mail_ids_box(struct mail_ids *x, mailbox_id m);
uint32_t mail_ids_boxes(const struct mail_ids *x); /* how many there are */
/* Valid until another one is new. The caller may change `known` and `as_of`. */
struct mail_box *mail_ids_box_at(struct mail_ids *x, uint32_t box);
/* NULL: it is not there. */
const struct mail_row *mail_box_row(const struct mail_box *m, uint32_t uid);
/* Put a message in, if it is not there. It is cheap above all others. */
void mail_ids_add(struct mail_ids *x, uint32_t box, const struct mail_fact *f);

/* One above the highest number of an Email, of a thread. */
uint32_t mail_ids_emails(const struct mail_ids *x);
uint32_t mail_ids_threads(const struct mail_ids *x);
/* All Emails, by number; valid until one is added. */
const struct mail_email *mail_ids_all(const struct mail_ids *x);
/* Bits of enum mail_mark, by number; likewise. */
uint8_t *mail_ids_marks(struct mail_ids *x);
const struct mail_place *mail_ids_place(const struct mail_ids *x, uint32_t place);
/* 0: there is none. */
uint32_t mail_ids_find(const struct mail_ids *x, guid g);
uint32_t mail_ids_find_thread(const struct mail_ids *x, uint64_t thread);
uint64_t mail_ids_thread_id(const struct mail_ids *x, uint32_t thread);
/* The first Email of a thread; the others follow by `next`. */
uint32_t mail_ids_thread_first(const struct mail_ids *x, uint32_t thread);

/* What sorts need of Emails, with their numbers instead of UIDs. It is made when it is asked for,
 * and has a lock of its own. */
struct sort_index *mail_ids_sorted(struct mail_ids *x);

/* The last answers to queries. */
struct kept_lists *mail_ids_lists(struct mail_ids *x);

/* So many messages are left of those in it: is it worth its memory? Thread: a reader's. */
void mail_ids_note_left(struct mail_ids *x, uint64_t messages);
bool mail_ids_is_wasteful(const struct mail_ids *x);

#endif
