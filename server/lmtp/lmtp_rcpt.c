/* lmtp_rcpt.c: RCPT: whose mail is it? What may be meant by an address is asked for, account by
 * account, the most exact first. */
#include "server/auth/auth.h"
#include "server/auth/mail_name.h"
#include "server/auth/newcomer.h"
#include "server/config/config.h"
#include "server/dialog/account_names.h"
#include "server/front/activity.h"
#include "server/lmtp/lmtp_names.h"
#include "server/lmtp/lmtp_private.h"
#include "server/sieve/scripts.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"

#include <glib.h>
#include <stdlib.h>

void lmtp_candidates_free(struct candidates *c)
{
	recipient_names_free(&c->names);
	buf_free(&c->address);
	buf_free(&c->original);
	buf_free(&c->folder);
	*c = (struct candidates){ 0 };
}

/* A folder that can not be one is left away: then it is INBOX. */
static void set_folder(struct candidates *c, struct span folder)
{
	if (folder.bytes == 0 || folder.bytes > MAILBOX_NAME_MAX_BYTES ||
	    span_is(folder, "INBOX") || !g_utf8_validate(folder.at, (gssize)folder.bytes, NULL))
		return;
	char *nfc = g_utf8_normalize(folder.at, (gssize)folder.bytes, G_NORMALIZE_NFC);
	buf_puts(&c->folder, nfc);
	buf_putc(&c->folder, '\0');
	g_free(nfc);
}

/* Is the part before this domain enough? */
static bool is_ours(const struct lmtp *lm, struct span domain)
{
	const struct mail_domains ours = {
		.none = lm->whole_address,
		.at = lm->domains,
		.count = domain.bytes == 0 ? 0 : lm->domain_count,
	};

	return mail_domains_has(&ours, domain);
}

static void find_candidates(struct candidates *c, const struct lmtp_address *a,
			    bool is_local_domain)
{
	struct buf local = { 0 };

	lmtp_put_local(&local, a);
	buf_put_span(&c->address, a->whole);
	c->is_foreign = !is_local_domain;
	c->names = recipient_names_of(buf_span(&local), a->domain, is_local_domain);
	const char *plus = local.bytes == 0 ? NULL : memchr(local.at, '+', local.bytes);
	if (plus != NULL)
		set_folder(c, span_of(plus + 1, local.bytes - (size_t)(plus - local.at) - 1));
	buf_free(&local);
}

static void on_account(struct dialog *d, const Tm__ReadFrame *f);

static bool sends_replies(struct lmtp_session *s)
{
	return lmtp_of(s)->filters.sieve != NULL && lmtp_of(s)->filters.relay != NULL;
}

static void look_up(struct lmtp_session *s)
{
	static char script_list[] = SCRIPT_LIST_ENTRY, away[] = ENTRY_AWAY;
	struct candidates *c = &s->lookup;
	Tm__Read *r = dialog_read(&s->dialog, TM__READ__WHAT_ACCOUNT_ROW);

	if (lmtp_of(s)->filters.sieve != NULL)
		r->account_row->entry = script_list;
	if (sends_replies(s))
		r->account_row->or_entry = away;
	r->account = c->names.at[c->at];
	r->room_for = s->size;
	dialog_send_read(&s->dialog, on_account);
}

/* As it is stored: people write it as their programs show it. */
static char *folder_of(const struct candidates *c)
{
	char *stored = c->style == 0 ? NULL : lmtp_name_stored(c->folder.at, c->style);

	return stored != NULL ? stored : g_strdup(c->folder.at);
}

/* `full`: there is no room for this message. It is accepted all the same, since clients take a 552
 * here for too many recipients (RFC 5321 4.5.3.1.10), and refused behind the message. */
static void add_recipient(struct lmtp_session *s, bool full)
{
	struct candidates *c = &s->lookup;
	bool has_folder = c->at >= c->names.with_detail && c->folder.bytes != 0 &&
			  front_config(s->dialog.client.front)->delivery.detail_folders;
	char *folder = has_folder ? folder_of(c) : NULL;
	struct lmtp_recipient *r =
		lmtp_recipient_new(buf_span(&c->address), c->names.at[c->at], c->id, folder, full);

	g_free(folder);
	lmtp_recipient_set_names(r, c->style);
	lmtp_recipient_set_original(r, buf_span(&c->original));

	if (s->recipient_count == s->recipient_capacity) {
		size_t capacity = s->recipient_capacity == 0 ? 4 : 2 * s->recipient_capacity;
		s->recipients =
			mem_resize(s->recipients, capacity, sizeof(struct lmtp_recipient *));
		s->recipient_capacity = capacity;
	}
	s->recipients[s->recipient_count++] = r;
}

static void looked_up(struct lmtp_session *s, const char *answer)
{
	lmtp_candidates_free(&s->lookup);
	lmtp_reply(s, answer);
	dialog_go_on(&s->dialog);
}

/* Counts, logs and remembers a recipient that is not accepted, and sends the reply. `what` is a
 * constant for `tidemark account show`; NULL if users need not know. */
static void refuse(struct lmtp_session *s, const char *code, const char *text, const char *what,
		   const char *why)
{
	const struct candidates *c = &s->lookup;
	char *answer = g_strconcat(code, " ", text, NULL);

	counter_add(code[0] == '4' ? lmtp_of(s)->deferred : lmtp_of(s)->unknown, 1);
	log_info("not delivered", LOG_SESSION(s->dialog.id),
		 LOG_SPAN("recipient", buf_span(&c->address)),
		 LOG_SPAN("sender", buf_span(&s->sender)), LOG_STR("reply", code),
		 LOG_STR("why", why));
	if (what != NULL && c->names.count > 0)
		activity_note_stranger(
			front_options(s->dialog.client.front)->activity, span_str(c->names.at[0]),
			&(struct activity_event){ .kind = ACTIVITY_FILTER, .what = what });
	lmtp_candidates_free(&s->lookup);
	lmtp_reply(s, answer);
	g_free(answer);
}

static void refuse_unknown(struct lmtp_session *s)
{
	refuse(s, "550 5.1.1", "no such account", "recipient-unknown",
	       s->lookup.is_foreign && !lmtp_of(s)->whole_address
		       ? "no such account, and the domain is not in lmtp.domains"
		       : "no such account");
}

static void defer_recipient(struct lmtp_session *s, const char *why)
{
	refuse(s, "451 4.3.0", "temporary lookup failure, try again later", "recipient-deferred",
	       why);
	dialog_go_on(&s->dialog);
}

static void try_next(struct lmtp_session *s)
{
	if (++s->lookup.at < s->lookup.names.count) {
		look_up(s);
		return;
	}
	refuse_unknown(s);
	dialog_go_on(&s->dialog);
}

static void on_newcomer(void *data, enum newcomer how, const char *account)
{
	struct lmtp_session *s = lmtp_session_of(data);
	char **name = &s->lookup.names.at[s->lookup.at];

	if (!dialog_is_heard(&s->dialog)) {
		dialog_go_on(&s->dialog);
	} else if (how == NEWCOMER_HERE) {
		g_free(*name);
		*name = g_strdup(account);
		look_up(s);
	} else if (how == NEWCOMER_UNKNOWN) {
		try_next(s);
	} else {
		defer_recipient(s, "the external authentication server did not answer");
	}
}

/* Of a recipient that is to get the mail: the scripts that will look at it. */
static void on_script(void *data, const struct scripts_result *r)
{
	struct lmtp_session *s = lmtp_session_of(data);
	const struct memory_payer payer = { dialog_payer(&s->dialog).budget,
					    s->lookup.names.at[s->lookup.at] };
	struct memory_charge charge = { 0 };

	s->scripts = NULL;
	s->script_bytes += r->text.bytes + r->away.bytes;
	if (r->outcome != TM__OUTCOME__DONE) {
		defer_recipient(s, "the account's partition is unavailable");
	} else if (s->script_bytes > SCRIPTS_MAX_BYTES) {
		refuse(s, "452 4.5.3", "too many recipients", NULL,
		       "too many recipients with scripts");
		dialog_go_on(&s->dialog);
	} else if (!memory_charge_raise(&charge, payer, r->text.bytes + r->away.bytes)) {
		refuse(s, "452 4.3.1", "insufficient memory, try again later", "recipient-deferred",
		       "the memory limit is reached");
		dialog_go_on(&s->dialog);
	} else {
		add_recipient(s, false);
		lmtp_recipient_set_scripts(s->recipients[s->recipient_count - 1], r, charge);
		looked_up(s, "250 2.1.5 ok");
	}
}

/* `scripts`: he has some; those of others need not be read. */
static void accept_recipient(struct lmtp_session *s, bool full, bool scripts)
{
	const struct candidates *c = &s->lookup;

	if (full || !scripts || lmtp_of(s)->filters.sieve == NULL) {
		add_recipient(s, full);
		looked_up(s, "250 2.1.5 ok");
	} else {
		const struct scripts_wish wish = { .verb = SCRIPTS_GET_ACTIVE,
						   .account = c->names.at[c->at],
						   .with_away = sends_replies(s) };

		dialog_wait(&s->dialog);
		s->scripts = scripts_ask(s->dialog.client.front, &wish, on_script, s);
	}
}

static void on_gone(void *data)
{
	dialog_gone(&lmtp_session_of(data)->dialog);
}

static void on_account(struct dialog *d, const Tm__ReadFrame *f)
{
	struct lmtp_session *s = lmtp_session_of(d);
	struct candidates *c = &s->lookup;
	struct auth *auth = front_options(d->client.front)->auth;
	struct users *users = auth == NULL ? NULL : auth_newcomers(auth);
	const struct newcomer_asker asker = { on_newcomer, on_gone, s };
	bool full = f->outcome == TM__OUTCOME__OVER_QUOTA;

	if ((full || f->outcome == TM__OUTCOME__DONE) && f->account != NULL) {
		if (f->account->disabled) {
			refuse(s, "550 5.2.1", "account disabled", NULL, "the account is disabled");
			dialog_go_on(d);
			return;
		}
		c->id.v = f->account->id;
		c->style = account_names(d->client.front, f->account->names);
		accept_recipient(s, full, f->has_entry);
	} else if (f->outcome != TM__OUTCOME__NO_ACCOUNT) {
		defer_recipient(s, "the account's partition is unavailable");
	} else if (users == NULL || !users_know(users, USERS_NAME)) {
		try_next(s);
	} else { /* another server may know it */
		dialog_wait(d);
		newcomer_find(users, d->client.front, c->names.at[c->at], &asker);
	}
}

void lmtp_run_rcpt(struct lmtp_session *s, const struct lmtp_command *c)
{
	if (!s->in_mail) {
		lmtp_reply(s, "503 5.5.1 send MAIL first");
	} else if (s->delivery != NULL) {
		lmtp_reply(s, "503 5.5.1 message transfer already started");
	} else if (s->recipient_count >= LMTP_RECIPIENTS_MAX) {
		lmtp_reply(s, "452 4.5.3 too many recipients");
	} else {
		lmtp_put_original(&s->lookup.original, c->original);
		find_candidates(&s->lookup, &c->address, is_ours(lmtp_of(s), c->address.domain));
		if (s->lookup.names.count == 0)
			refuse_unknown(s);
		else
			look_up(s);
	}
}
