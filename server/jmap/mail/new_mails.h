/* new_mails.h: the mails that a call makes. Their bytes go up one after the other; then one op puts
 * each into its mailboxes, whole or not at all (ChangeEmails).
 *
 * In the flow: Email/import, /copy, /set -> [new_mails] -> the leader -> "created" and
 * "notCreated".
 *
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_MAIL_NEW_MAILS_H
#define SERVER_JMAP_MAIL_NEW_MAILS_H

#include "server/jmap/call/set.h"
#include "storage/base/buf.h"

struct mail_writer;
struct new_mail;

struct email_create;

/* {0} is an empty list. First in what call->state points to. */
struct new_mails {
	struct new_mail *first, *last;
	size_t count;
	size_t op_bytes; /* of what puts them into their mailboxes */
	struct set_states *states;
	jmap_step *then;
	struct email_create *create; /* emails_create() */
};

/* What a new mail is told to be: `object` has mailboxIds, keywords and receivedAt; `mailboxes` has
 * all that there are, by id. Adds the invalid ones to the set `wrong`; returns NULL unless that set
 * is empty. */
struct new_mail *new_mail_of(struct jmap_call *c, const char *name, const json_t *object,
			     const json_t *mailboxes, json_t *wrong);
/* Send its bytes up, which are taken over, and call `then`. It is refused if they are too many,
 * or if the client may not add mail to one of its mailboxes. */
void new_mail_store(struct jmap_call *c, struct new_mails *all, struct new_mail *m,
		    struct buf *bytes, jmap_step *then);
/* Before new_mail_store(): the writer, which is taken over, supplies the bytes after those. */
void new_mail_set_rest(struct new_mail *m, struct mail_writer *rest);
/* The same as new_mail_store() for a mail of fromAccountId, which keeps its id, thread and date
 * (rule K4). */
void new_mail_copy(struct jmap_call *c, struct new_mails *all, struct new_mail *m,
		   const Tm__Email *original, jmap_step *then);
/* Is it told to have another date? */
bool new_mail_is_dated(const struct new_mail *m, int64_t received);
/* Put all that was stored into its mailboxes, say what became of each, and call `then`; at once, if
 * there are none. */
void new_mails_add(struct jmap_call *c, struct new_mails *all, jmap_step *then);

/* All that the argument `create` describes; then `then`. `mailboxes`: as above, for as long as the
 * call. */
void emails_create(struct jmap_call *c, const json_t *mailboxes, jmap_step *then);

/* With creation ids resolved, and only `true`. NULL: one is no mailbox, or there is none. */
json_t *clean_mailboxes(const struct jmap_call *c, const json_t *ids, const json_t *mailboxes);
/* In lower case. NULL: one is no keyword. */
json_t *clean_keywords(const json_t *keywords);

/* Requirements (struct property_rule) that several Email methods share. */
#define RULE_MAILBOX_IDS \
	"must list at least one mailbox, and map only ids of existing mailboxes to true"
#define RULE_KEYWORDS "must map valid keywords to true"
#define RULE_UTC_DATE "must be a UTCDate such as 2024-05-01T12:00:00Z"

#endif
