/* cmd_quota.c: GETQUOTA, GETQUOTAROOT, SETQUOTA (RFC 9208). All mailboxes of an account have one
 * quota root, "user/NAME". Others than one's own are there for administrators alone: nobody else is
 * told whether an account exists.
 *
 * Steps: getquota_run() or getquotaroot_run(), read_quota(), and on_quota() answers; setquota_run()
 * sends set_quota() first, and on_set() goes on with read_quota(). */
#include "server/auth/account_name.h"
#include "server/auth/administrators.h"
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/session/owners.h"
#include "server/imap/session/place.h"
#include "storage/base/logfmt.h"

#include <glib.h>

#define ROOT_PREFIX "user/"

struct quota_state {
	char *name;        /* in the quota root */
	plain_then *run;   /* once `account` is the key for it */
	bool is_respelled; /* `account` is the other spelling of the requested name */
	char *account;
	const char *done; /* the text of the tagged OK */
	Tm__ReadQuota read;
	Tm__SetQuota set;
};

/* ---- answers ---- */

static void put_root(struct buf *out, const char *account)
{
	struct buf root = { 0 };

	buf_puts(&root, ROOT_PREFIX);
	buf_puts(&root, account);
	buf_putc(out, ' ');
	astring_put(out, buf_span(&root));
	buf_free(&root);
}

/* " STORAGE 10 512"; nothing if it is not limited. */
static void put_resource(struct buf *out, const char *name, uint64_t used, uint64_t limit)
{
	if (limit == QUOTA_NONE)
		return;
	if (out->at[out->bytes - 1] != '(')
		buf_putc(out, ' ');
	buf_printf(out, "%s %llu %llu", name, (unsigned long long)used, (unsigned long long)limit);
}

static bool has_limits(const Tm__Quota *q)
{
	struct quota limits = quota_of_row(q->limits);
	bool any = false;

	for (int i = 0; i < QUOTA_RESOURCES; i++)
		any = any || limits.limit[i] != QUOTA_NONE;
	return any;
}

/* Storage in units of 1024 octets: limits are whole ones, so usage is rounded up. */
static void put_quota(struct session *s, const char *account, const Tm__Quota *q)
{
	struct buf *out = session_out(s);
	struct quota limits = quota_of_row(q->limits);
	uint64_t bytes = limits.limit[QUOTA_BYTES];

	if (!has_limits(q))
		return; /* a list of limits has at least one (RFC 9208 5) */
	buf_puts(out, "* QUOTA");
	put_root(out, account);
	buf_puts(out, " (");
	put_resource(out, "STORAGE", (q->bytes + 1023) / 1024,
		     bytes == QUOTA_NONE ? bytes : bytes / 1024);
	put_resource(out, "MESSAGE", q->messages, limits.limit[QUOTA_MESSAGES]);
	put_resource(out, "MAILBOX", q->mailboxes, limits.limit[QUOTA_MAILBOXES]);
	buf_puts(out, ")\r\n");
}

static void answer_no_root(struct session *s)
{
	session_answer(s, RESPONSE_NO, "NONEXISTENT", "No such quota root");
}

static bool is_own(const struct session *s, const char *account)
{
	return strcmp(account, s->dialog.who.account) == 0;
}

static bool try_respelled(struct session *s, struct command *c);

static void on_quota(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct quota_state *st = c->state;

	if (f->quota != NULL)
		put_quota(s, st->name, f->quota);
	if (!f->end || (f->outcome == TM__OUTCOME__NO_ACCOUNT && !is_own(s, st->account) &&
			try_respelled(s, c)))
		return;
	if (f->outcome == TM__OUTCOME__NO_ACCOUNT)
		answer_no_root(s);
	else if (f->outcome != TM__OUTCOME__DONE)
		answer_failed(s, f->outcome, f->text, ABOUT_MAILBOX);
	else
		session_answer(s, RESPONSE_OK, NULL, st->done);
}

/* ---- which account ---- */

/* Whose quota root this is, in the command's arena; NULL: there is none of that name for this
 * session. */
static char *account_of_root(const struct session *s, struct command *c, struct span root)
{
	size_t prefix = strlen(ROOT_PREFIX);
	struct buf name = { 0 };
	char *account = NULL;

	if (root.bytes <= prefix || memcmp(root.at, ROOT_PREFIX, prefix) != 0)
		return NULL;
	if (account_name_normalise(span_of(root.at + prefix, root.bytes - prefix), &name) == 0)
		account = arena_strdup(&c->arena, buf_span(&name));
	buf_free(&name);
	if (account != NULL && strcmp(account, s->dialog.who.name) != 0 &&
	    !administrators_has(imap_service_of(s)->administrators, s->dialog.who.name))
		return NULL;
	return account;
}

/* False: it has been answered. */
static bool begin(struct session *s, struct command *c, const char *account, const char *done)
{
	struct quota_state *st = arena_zalloc(&c->arena, sizeof(*st));

	c->state = st;
	st->done = done;
	if (account != NULL)
		st->name = st->account = arena_strdup(&c->arena, span_str(account));
	if (!session_knows(s, FEATURE_QUOTAS))
		session_answer(s, RESPONSE_NO, "CANNOT",
			       "Quotas are not available until all nodes are upgraded "
			       "(tidemark node finalize)");
	else if (account == NULL)
		answer_no_root(s);
	else
		return true;
	return false;
}

static void on_resolved(struct session *s, struct command *c)
{
	struct quota_state *st = c->state;

	if (c->owner_outcome != TM__OUTCOME__DONE) {
		answer_failed(s, c->owner_outcome, NULL, ABOUT_MAILBOX);
		return;
	}
	st->account = command_text(c, "%s", owners_key(s, st->name));
	st->run(s, c);
}

/* Finds the key for st->name, and continues with `run`. */
static void resolve(struct session *s, struct command *c, plain_then *run)
{
	struct quota_state *st = c->state;

	st->run = run;
	owners_want_key(s, st->name);
	owners_look_up(s, false, on_resolved);
}

/* Repeats the command with the other spelling of the domain. Returns false if there is none
 * left. */
static bool try_respelled(struct session *s, struct command *c)
{
	struct quota_state *st = c->state;
	char *other = st->is_respelled ? NULL : account_name_respelled(st->name);

	if (other == NULL)
		return false;
	st->name = arena_strdup(&c->arena, span_str(other));
	st->is_respelled = true;
	g_free(other);
	resolve(s, c, st->run);
	return true;
}

/* ---- the commands ---- */

static void read_quota(struct session *s, struct command *c)
{
	struct quota_state *st = c->state;
	Tm__Read *r = session_read(s);

	tm__read_quota__init(&st->read);
	r->what_case = TM__READ__WHAT_QUOTA;
	r->quota = &st->read;
	if (!is_own(s, st->account)) {
		r->account = st->account;
		r->asker = NULL; /* an administrator, who is another account */
	}
	session_send_read(s, on_quota);
}

void getquota_run(struct session *s, struct command *c)
{
	const char *account = account_of_root(s, c, c->imap->u.quota.root);

	if (begin(s, c, account, "GETQUOTA completed"))
		resolve(s, c, read_quota);
}

/* Also of a mailbox that does not exist yet. */
void getquotaroot_run(struct session *s, struct command *c)
{
	const struct mailbox_name *name = &c->imap->u.mailbox.mailbox;
	struct buf *out = session_out(s);

	if (name->fault != MAILBOX_NAME_GOOD) {
		answer_bad_name(s, name);
		return;
	}
	if (!begin(s, c, s->dialog.who.name, "GETQUOTAROOT completed"))
		return;
	buf_puts(out, "* QUOTAROOT ");
	session_put_name(s, name->utf8);
	if (place_of(s, name->utf8, &c->arena).account != s->dialog.who.account) {
		buf_puts(out, "\r\n"); /* its owner's limits are nobody else's business */
		session_answer(s, RESPONSE_OK, NULL, "GETQUOTAROOT completed");
		return;
	}
	put_root(out, s->dialog.who.name);
	buf_puts(out, "\r\n");
	resolve(s, c, read_quota);
}

static void on_set(struct session *s, struct command *c, const Tm__OpResult *r)
{
	const struct quota_state *st = c->state;

	if (session_ends_with(s, r->outcome, false))
		return;
	if (r->outcome == TM__OUTCOME__NO_ACCOUNT && try_respelled(s, c))
		return;
	if (r->outcome == TM__OUTCOME__NO_ACCOUNT) {
		answer_no_root(s);
	} else if (r->outcome != TM__OUTCOME__DONE) {
		answer_failed(s, r->outcome, r->text, ABOUT_MAILBOX);
	} else {
		log_info("quota changed", LOG_SESSION(s->dialog.id), LOG_STR("account", st->name),
			 LOG_STR("by", s->dialog.who.name));
		read_quota(s, c);
	}
}

static void set_quota(struct session *s, struct command *c)
{
	struct quota_state *st = c->state;
	struct quota limits = c->imap->u.quota.limits;
	uint64_t *bytes = &limits.limit[QUOTA_BYTES];
	Tm__Op *op = session_op(s);

	if (*bytes != QUOTA_NONE)
		*bytes = *bytes < QUOTA_MAX / 1024 ? *bytes * 1024 : QUOTA_MAX;
	tm__set_quota__init(&st->set);
	st->set.limits = quota_to_row(&limits, &c->arena);
	st->set.about = (1u << QUOTA_RESOURCES) - 1; /* what is not named is not limited any more */
	op->what_case = TM__OP__WHAT_SET_QUOTA;
	op->set_quota = &st->set;
	op->account = st->account;
	op->asker = is_own(s, st->account) ? &s->dialog.who.asker : NULL;
	session_send_member_op(s, on_set);
}

void setquota_run(struct session *s, struct command *c)
{
	const struct args_quota *a = &c->imap->u.quota;

	if (!administrators_has(imap_service_of(s)->administrators, s->dialog.who.name))
		session_answer(s, RESPONSE_NO, "NOPERM", "Only administrators can set quotas");
	else if (a->unknown)
		session_answer(
			s, RESPONSE_NO, "CANNOT",
			"Unsupported resource: only STORAGE, MESSAGE and MAILBOX can be limited");
	else if (begin(s, c, account_of_root(s, c, a->root), "SETQUOTA completed"))
		resolve(s, c, set_quota);
}
