/* followed.h: what a client that said NOTIFY (RFC 5465) knows of the mailboxes of one account:
 * their names, and how many messages they had when that was told.
 *
 * Nothing queues up for it. When something has changed, the account's leader is asked for the state
 * of what changed (ListMailboxes.since), and the difference to what the client knows is told:
 * nothing is missed, however many hints, nodes and leaders are lost meanwhile, and what goes back
 * before it was told is not mentioned.
 *
 * What the session itself does is noted with the followed_own_ functions: its client knows that.
 *
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_SESSION_FOLLOWED_H
#define SERVER_IMAP_SESSION_FOLLOWED_H

#include "server/imap/session/notify_filter.h"
#include "server/imap/session/session.h"

/* What STATUS says of a mailbox. */
struct mailbox_numbers {
	uint64_t modseq;
	uint32_t uidvalidity, uidnext, messages, unseen;
};

struct followed_mailbox {
	char *name;
	uint64_t id; /* 0: just made by this session, and known by its name */
	struct mailbox_numbers now;
	uint16_t uses;   /* special ones */
	uint8_t events;  /* enum notify_event */
	uint8_t owed;    /* enum status_item: they differ from what the client knows */
	bool readable;   /* has `now` */
	bool told;       /* the client knows them, but for what is owed */
	bool own_unseen; /* `now` is of what this session did, but for UNSEEN, which it knows */
};

struct followed {
	struct front_client watch; /* of all that the account has; first */
	struct session *session;
	struct followed *next;
	const struct followed *own; /* one's own account: it has the subscriptions */
	char *account;              /* session->dialog.who.account itself, if it is that */
	const struct notify_filter *filter;
	bool named;    /* some group may mean its mailboxes */
	bool due;      /* something has changed since it was asked */
	bool filtered; /* since then, too, other mailboxes are wanted */
	bool owes;     /* some mailbox that was left does */

	/* As of the last answer. */
	uint64_t seq, listseq;       /* 0: there was none */
	struct followed_mailbox *at; /* by name */
	size_t count;
	char **subscriptions; /* of one's own account; by name */
	char **declined;      /* likewise: others' mailboxes that are not to be shown */
	size_t declined_count;
	size_t subscription_count;
	size_t name_bytes; /* the memory of `at`, `subscriptions` and `declined` */
	char **elsewhere;  /* those of others' mailboxes that have just changed, to be told; NULL:
				 none */
	struct metadata_known *metadata; /* metadata_news.h, but of one's own; NULL: not asked */
};

struct followed *followed_new(struct session *s, const char *account, const struct followed *own,
			      const struct notify_filter *f);
void followed_free(struct followed *f);

/* See to it that `due` is set when something changes; whenever it was not so, it is due now. */
void followed_watch(struct followed *f);
/* The session leaves this loop. */
void followed_unwatch(struct followed *f);

/* What is wanted has changed. What was not told before is no news. */
void followed_filter(struct followed *f, const struct notify_filter *filter);

/* Tell what is new in an answer. */
void followed_take(struct followed *f, const Tm__MailboxList *list);
/* STATUS of all whose messages are watched (RFC 5465 3.1). */
void followed_put_status(const struct followed *f);
/* "* LIST" as it is now, of a name in the account; `old`: it was called so. */
void followed_put_list(const struct followed *f, const char *name, const char *old);

/* Whoever had it selected knows it as it was told there. */
void followed_left(struct followed *f, const struct selected *sel);

/* `id` 0: it is not known, and it may have messages. */
void followed_own_created(struct followed *f, const char *name, uint64_t id, uint32_t uidvalidity);
void followed_own_deleted(struct followed *f, const char *name);
void followed_own_renamed(struct followed *f, const char *from, const char *to);
void followed_own_subscribed(struct followed *f, const char *name, bool on);
void followed_own_added(struct followed *f, const Tm__UidResult *r, uint32_t messages);

/* ---- between followed.c and followed_names.c ---- */

struct followed_mailbox *followed_find(const struct followed *f, const char *name);
/* enum notify_event. */
unsigned followed_wants(const struct followed *f, const char *name);
/* As the client names it; the bytes are in `out`, or `name` itself. */
struct span followed_full_name(const struct followed *f, const char *name, struct buf *out);
/* A list of all names: tell what is new in it. */
void followed_take_names(struct followed *f, const Tm__MailboxList *list);
void followed_free_names(struct followed_mailbox *at, size_t count);

#endif
