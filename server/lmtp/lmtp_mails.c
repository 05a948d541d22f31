#include "server/lmtp/lmtp_mails.h"

#include "server/lmtp/lmtp_seen.h"
#include "storage/base/logfmt.h"

#include <glib.h>

struct mails {
	struct lmtp_mails_options o;
	size_t at;
	enum lmtp_mails_end end;
};

static void next(struct mails *s);

static void log_unsent(const struct mails *s, const Tm__SieveMail *m, enum relay_said said,
		       const char *why)
{
	log_warn(said == RELAY_REFUSED ? "the relay refuses a mail of a Sieve script"
				       : "the relay takes no mail of a Sieve script now",
		 LOG_STR("account", s->o.account), LOG_STR("recipient", m->recipients[0]),
		 LOG_STR("why", why));
	char *text = g_strdup_printf("%s: %s", m->recipients[0], why);
	lmtp_seen(s->o.front, s->o.account, s->o.account_id, "not-sent", text);
	g_free(text);
}

/* Only a redirected message has to arrive somewhere: a reply was tried, and that is all (RFC 5230
 * 4.7, RFC 5435 3.8). */
static void on_said(void *data, const struct relay_answer *answer)
{
	enum relay_said said = answer->said;
	struct mails *s = data;
	const Tm__SieveMail *m = s->o.answer->mails[s->at++];

	lmtp_claim_tell(s->o.claim, m, said);
	if (said != RELAY_SENT)
		log_unsent(s, m, said, answer->reply.text);
	if (m->redirected && said == RELAY_UNAVAILABLE)
		s->end = LMTP_MAILS_DEFERRED;
	else if (m->redirected && said == RELAY_REFUSED && s->end == LMTP_MAILS_SENT)
		s->end = LMTP_MAILS_REFUSED;
	next(s);
}

static void next(struct mails *s)
{
	const Tm__SieveAnswer *a = s->o.answer;

	if (s->at < a->n_mails && s->end != LMTP_MAILS_DEFERRED) {
		const Tm__SieveMail *m = a->mails[s->at];
		const struct relay_mail mail = { .sender = m->sender,
						 .recipients = m->recipients,
						 .count = m->n_recipients,
						 .text = s->o.texts->at[m->text - 1] };
		relay_send(s->o.relay, front_loop(s->o.front), &mail, on_said, s);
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
