#include "server/lmtp/lmtp_mails.h"

#include "server/addresses/sender_check.h"
#include "server/config/config.h"
#include "server/lmtp/lmtp_sender.h"
#include "storage/base/logfmt.h"
#include "storage/mail/ascii_domains.h"

#include <glib.h>
#include <sys/mman.h>
#include <sys/stat.h>

struct mails {
	struct lmtp_mails_options o;
	size_t at;
	enum lmtp_mails_end end;

	/* The current message, if its header is checked or converted. */
	struct span mapped;
	struct buf header; /* a copy, which the check rewrites */
	struct span body;  /* in `mapped` */
	char *sender;      /* of the envelope, while the author is verified */
	bool is_author_checked;
};

static void next(struct mails *s);

static void unmap_file(struct span *mapped)
{
	if (mapped->bytes > 0)
		(void)munmap((void *)(uintptr_t)mapped->at, mapped->bytes);
	*mapped = (struct span){ 0 };
}

static void log_unsent(const struct mails *s, const Tm__SieveMail *m, enum relay_said said,
		       const char *why)
{
	log_warn(said == RELAY_REFUSED ? "the relay refuses a mail of a Sieve script"
				       : "the relay takes no mail of a Sieve script now",
		 LOG_STR("account", s->o.account), LOG_STR("recipient", m->recipients[0]),
		 LOG_STR("why", why));
	char *text = g_strdup_printf("%s: %s", m->recipients[0], why);
	lmtp_seen(s->o.front, s->o.report, m->forwarded ? "not-forwarded" : "not-sent", text);
	g_free(text);
}

/* Only a redirected message has to arrive somewhere: a reply was tried, and that is all (RFC 5230
 * 4.7, RFC 5435 3.8). */
static void on_said(void *data, const struct relay_answer *answer)
{
	enum relay_said said = answer->said;
	struct mails *s = data;
	const Tm__SieveMail *m = s->o.answer->mails[s->at++];

	buf_free(&s->header);
	s->body = (struct span){ 0 };
	s->is_author_checked = false;
	unmap_file(&s->mapped);
	lmtp_claim_tell(s->o.claim, m, said);
	if (said != RELAY_SENT) {
		log_unsent(s, m, said, answer->reply.text);
		s->o.report->unsent |= s->at <= 64 ? UINT64_C(1) << (s->at - 1) : 0;
	}
	if (m->redirected && said == RELAY_UNAVAILABLE && (!m->forwarded || s->o.may_defer_forward))
		s->end = LMTP_MAILS_DEFERRED;
	else if (m->redirected && !m->forwarded && said == RELAY_REFUSED &&
		 s->end == LMTP_MAILS_SENT)
		s->end = LMTP_MAILS_REFUSED;
	next(s);
}

static void send_current(struct mails *s, const char *sender, int file)
{
	const Tm__SieveMail *m = s->o.answer->mails[s->at];
	const struct relay_mail mail = { .account = s->o.account,
					 .sender = sender,
					 .recipients = m->recipients,
					 .count = m->n_recipients,
					 .text = file,
					 .header = buf_span(&s->header),
					 .body = s->body,
					 .is_author_checked = s->is_author_checked };

	relay_send(s->o.relay, front_loop(s->o.front), &mail, on_said, s);
}

static void on_author_verified(void *data, enum sender_verdict verdict)
{
	struct mails *s = data;

	s->is_author_checked = verdict == SENDER_ALLOWED;
	send_current(s, s->sender, -1);
	g_clear_pointer(&s->sender, g_free);
}

/* A DKIM signature needs the account's right to the final From address. lmtp_sender_check() also
 * accepts any address under which the mail has arrived, and skips the operator's scripts.
 * A stranger has written a redirected message, whatever a script has made of its From field. */
static void verify_and_send(struct mails *s, const char *sender)
{
	const struct config *c = front_config(s->o.front);
	bool may_sign = c != NULL && c->mta.keys != NULL && !s->o.answer->mails[s->at]->redirected;
	char *author = may_sign ? lmtp_author_of(buf_span(&s->header)) : NULL;

	s->sender = g_strdup(sender);
	if (author != NULL)
		(void)sender_check_start_signed(s->o.front, s->o.account, author,
						on_author_verified, s);
	else
		on_author_verified(s, SENDER_DENIED);
	g_free(author);
}

/* The header of a redirected message is not converted, because that would break its DKIM
 * signature. */
static void send_with_header(struct mails *s, const char *sender)
{
	const Tm__SieveMail *m = s->o.answer->mails[s->at];
	const struct config *c = front_config(s->o.front);
	char *own = NULL;

	if (m->vacation && c != NULL && c->sieve.vacation_sender == CONFIG_VACATION_SENDER_ACCOUNT)
		sender = own = lmtp_quote_address(s->o.own_address);
	if (!m->redirected) {
		struct buf ascii = { 0 };

		mail_put_ascii_domains(&ascii, buf_span(&s->header));
		buf_free(&s->header);
		s->header = ascii;
	}
	verify_and_send(s, sender);
	g_free(own);
}

/* An empty envelope sender stays empty, because it prevents mail loops. A redirect keeps its
 * envelope sender, which no script can change. */
static void on_sender_checked(void *data, const char *author)
{
	struct mails *s = data;
	const Tm__SieveMail *m = s->o.answer->mails[s->at];

	send_with_header(s, m->redirected || m->sender[0] == '\0' ? m->sender : author);
}

/* Returns an empty span if the file cannot be mapped. */
static struct span map_file(int file)
{
	struct stat st;

	if (fstat(file, &st) < 0 || st.st_size == 0)
		return (struct span){ 0 };
	void *at = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, file, 0);

	return at == MAP_FAILED ? (struct span){ 0 } : span_of(at, (size_t)st.st_size);
}

/* A script can edit the header before it redirects the message. */
static bool has_original_authors(const struct mails *s)
{
	struct span original = lmtp_copy_text(s->o.original), mapped = { 0 };

	if (original.bytes == 0)
		original = mapped = map_file(lmtp_copy_file(s->o.original));
	bool are_same = lmtp_same_authors(s->mapped, original);

	unmap_file(&mapped);
	return are_same;
}

/* The messages of the operator's scripts keep their senders, and so do unedited redirects. */
static void check_and_send(struct mails *s)
{
	static const struct relay_answer unreadable = { .said = RELAY_UNAVAILABLE,
							.reply = { "the message cannot be read" } };
	const Tm__SieveMail *m = s->o.answer->mails[s->at];
	int file = s->o.texts->at[m->text - 1];
	const struct lmtp_sender_options check = { .front = s->o.front,
						   .account = s->o.account,
						   .own_address = s->o.own_address,
						   .recipient = s->o.recipient,
						   .only_author =
							   m->own ? NULL : s->o.original_recipient,
						   .text = &s->header,
						   .done = on_sender_checked,
						   .data = s };
	bool needs_header = m->own || !m->redirected;

	if (needs_header)
		s->mapped = map_file(file);
	if (needs_header && s->mapped.bytes == 0) {
		on_said(s, &unreadable);
	} else if (!needs_header || (m->redirected && has_original_authors(s))) {
		send_current(s, m->sender, file);
	} else {
		size_t bytes = lmtp_header_bytes(s->mapped);

		buf_put(&s->header, s->mapped.at, bytes);
		s->body = span_of(s->mapped.at + bytes, s->mapped.bytes - bytes);
		if (m->own || (m->vacation && check.only_author != NULL))
			lmtp_sender_check(&check);
		else
			send_with_header(s, m->sender);
	}
}

static void next(struct mails *s)
{
	const Tm__SieveAnswer *a = s->o.answer;

	if (s->at < a->n_mails && s->end != LMTP_MAILS_DEFERRED) {
		check_and_send(s);
		return;
	}
	const struct lmtp_mails_options o = s->o;
	enum lmtp_mails_end how = s->end;

	for (size_t i = s->at; i < a->n_mails; i++) /* they come again */
		lmtp_claim_tell(o.claim, a->mails[i], RELAY_UNAVAILABLE);
	g_free(s);
	o.done(o.data, how);
}

void lmtp_mails_begin(const struct lmtp_mails_options *o)
{
	struct mails *s = g_new0(struct mails, 1);

	s->o = *o;
	next(s);
}
