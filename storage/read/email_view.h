/* email_view.h: an account's mail as RFC 8621 sees it, in one state: pins of several mailboxes,
 * taken in one turn, and the account's mail_ids, which say what of it is one Email.
 *
 * In the flow: read_emails.c of the partition takes the pins -> [email_view] -> the readers behind
 * ReadEmails, QueryEmails, ReadMailBytes and ReadMailboxes. Each of them first lets the view learn
 * the messages that mail_ids does not know yet (email_view_learn()), and then asks it under
 * mail_ids_lock().
 *
 * Thread: the partition's loop makes it; then its reader's. */
#ifndef STORAGE_READ_EMAIL_VIEW_H
#define STORAGE_READ_EMAIL_VIEW_H

#include "storage/base/bits.h"
#include "storage/base/flag_bits.h"
#include "storage/mail/shape.h"
#include "storage/mailbox/mail_ids.h"
#include "storage/read/reader_kinds.h"

#include <glib.h>

struct email_box {
	struct reader r; /* its pin, and the rows that go meanwhile; it never runs */
	uint32_t box;    /* mail_ids_box() */
	bool trash;
	log_seq changed;  /* the last entry that changed the mailbox: names the state of the pin */
	log_seq placed;   /* ... which of its messages are visible */
	uint32_t scanned; /* state/ was read up to this UID */
};

struct email_view {
	struct mail_ids *ids;
	struct email_box *boxes;
	size_t count, capacity;
	size_t learnt;    /* of these mail_ids knows all messages */
	uint32_t *box_of; /* place in `boxes` + 1, by mail_ids_box(); 0: it is not in the view */
	uint32_t box_count;
	bool whole;                         /* nothing visible is left out */
	uint32_t email_count, thread_count; /* numbers are below them, once all is learnt */
	Tm__EmailState state;
	struct store *store;
	partition_id partition;
	account_id account;
	uint64_t reader; /* whose \Seen the pins have (own_state.h) */
	/* Of a guest: the numbers of all mailboxes that may be read, also of those that are left
	 * out here. The view owns it. NULL: all may. */
	GHashTable *readable;
	struct text_index *index; /* NULL: there is none */
};

/* Without a mailbox. Takes a reference to `ids`. Never NULL. */
struct email_view *email_view_new(struct mail_ids *ids, struct store *store, partition_id p,
				  account_id a);
/* Takes over *pin. The others as in struct mailbox (storage/change/account.h). */
void email_view_add(struct email_view *v, struct mailbox_pages **pin, uint32_t uidvalidity,
		    log_seq changed, log_seq placed, bool trash);
void email_view_free(struct email_view **v); /* accepts NULL, leaves NULL */
/* As reader_stay(). */
void email_view_stay(struct email_view *v, struct gone_rows *g);

/* 1: it takes longer than until then (clock_boot_ms()), ask again; 0: mail_ids has all messages;
 * negative: the store failed. Not under the lock. */
int email_view_learn(struct email_view *v, uint64_t until);

/* Would that neither wait nor read anything? Thread: the partition's loop. */
bool email_view_is_at_hand(struct email_view *v);

/* The stored shape of a mail (email_mail()); it lives in `a` and in `bytes`, which is replaced.
 * ERR_NOT_FOUND: the mail has gone. Not under the lock. */
int email_read_shape(const struct email_view *v, const struct message_info *mail, struct buf *bytes,
		     struct arena *a, const struct shape **ret);

/* ---- under mail_ids_lock(), after email_view_learn() ---- */

/* The visible messages of one mailbox, ascending by UID. */
struct email_walk {
	struct pages_cursor at;
	const struct mail_row *row, *end;
};

void email_walk_start(const struct email_view *v, const struct email_box *b,
		      struct email_walk *ret);
/* NULL: there are no more. *email is the number of its Email. */
const struct page_entry *email_walk_next(struct email_walk *w, uint32_t *email);

/* NULL: this place is not visible. */
const struct page_entry *email_at(const struct email_view *v, const struct mail_place *p,
				  const struct email_box **box);
/* The next place of an Email; NULL: it was the last one. */
const struct mail_place *email_next_place(const struct email_view *v, const struct mail_place *p);
/* By what its mail can be read: guid, size and shape_chunks are set. */
struct message_info email_mail(const struct email_view *v, uint32_t email);
/* Is one of its messages visible? */
bool email_is_there(const struct email_view *v, uint32_t email);

/* Is this mailbox among those of an IN_MAILBOX? NULL names all. Needs no lock. */
bool email_term_names(const Tm__EmailTerm *in, uint64_t mailbox);

/* On what the results of a query depend, beside the mails themselves. Needs no lock. */
enum query_depends { ON_PLACES, ON_KEYWORDS, ON_KEYWORDS_OF_THREADS };
enum query_depends query_depends_on(const Tm__QueryEmails *q);

/* Does it name one flag or one keyword? NULL does not. */
bool email_keyword_is_good(const Tm__EmailKeyword *k);
/* Room for all Emails, and for all threads. */
struct bits email_bits(const struct email_view *v);
struct bits thread_bits(const struct email_view *v);
/* Add those with a message in this mailbox. */
void email_bits_of_box(const struct email_view *v, const struct email_box *b, struct bits *to);
/* Those with this keyword, as ReadEmails tells it, or as their thread has it. `all`: every Email of
 * the view. */
void email_bits_of_keyword(const struct email_view *v, const Tm__EmailKeyword *k,
			   const struct bits *all, struct bits *to);

#endif
