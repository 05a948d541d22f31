/* lmtp_filter_report.c: describes what the scripts did with a message, for the log and for the
 * recipient's report (lmtp_seen.h). Nothing here changes where the message is delivered. */
#include "server/lmtp/lmtp_decision.h"
#include "server/lmtp/lmtp_filter_private.h"
#include "server/lmtp/lmtp_forward.h"
#include "server/lmtp/lmtp_origin.h"
#include "server/lmtp/lmtp_places.h"
#include "server/lmtp/lmtp_seen.h"
#include "storage/base/logfmt.h"

#include <glib.h>

static void put_word(struct buf *out, const char *word)
{
	if (out->bytes > 0)
		buf_puts(out, ", ");
	buf_puts(out, word);
}

/* What the account calls it. */
static const char *place_name(const struct filter *f, const char *mailbox)
{
	const struct lmtp_place *p = lmtp_places_get(f->places, mailbox);

	return p == NULL || p->account != NULL ? mailbox : p->name == NULL ? "INBOX" : p->name;
}

/* Nothing of it stays here. */
static bool is_sent_away(const struct filter *f)
{
	const Tm__SieveAnswer *a = f->answer;

	return a->n_mails > 0 && a->mails[0]->redirected && a->n_stores == 0 && !f->must_keep;
}

/* The line that had the last word. */
static void put_rule(const struct filter *f, struct buf *out)
{
	const Tm__SieveAnswer *a = f->answer;

	if (a->n_steps > 0)
		lmtp_decision_place(out, a->steps[a->n_steps - 1], f->o.own->name);
}

static void remember(const struct filter *f, const char *what, struct span said)
{
	struct buf text = { 0 };

	buf_put_span(&text, said);
	if (f->answer->n_steps > 0) {
		buf_puts(&text, " (");
		put_rule(f, &text);
		buf_puts(&text, ")");
	}
	buf_putc(&text, '\0');
	lmtp_seen(f->o.front, f->o.report, what, text.at);
	buf_free(&text);
}

/* Somewhere else than where all go, or there and elsewhere. */
static bool is_filed(const Tm__SieveAnswer *a)
{
	return a->n_stores > 1 || (a->n_stores == 1 && !a->stores[0]->keep);
}

/* People ask where a mail has gone; the log has it, unless it is where all go. */
void lmtp_filter_log_result(const struct filter *f)
{
	const Tm__SieveAnswer *a = f->answer;
	struct buf into = { 0 }, to = { 0 }, rule = { 0 };

	put_rule(f, &rule);
	for (size_t i = 0; i < a->n_stores; i++)
		put_word(&into, place_name(f, a->stores[i]->mailbox));
	for (size_t i = 0; i < a->n_mails; i++)
		if (!a->mails[i]->forwarded && (i >= 64 || (f->o.report->unsent >> i & 1) == 0))
			put_word(&to, a->mails[i]->recipients[0]);
	if (to.bytes > 0)
		remember(f, is_sent_away(f) ? "redirected" : "sent", buf_span(&to));
	if (is_filed(a))
		remember(f, "filed", buf_span(&into));
	if (a->n_stores + a->n_mails == 0 && !f->must_keep) {
		remember(f, "discarded", span_str(f->o.common->sender));
		log_info("discarded by a Sieve script", LOG_STR("account", f->o.name),
			 LOG_STR("recipient", f->o.address), LOG_STR("sender", f->o.common->sender),
			 LOG_SPAN("rule", buf_span(&rule)));
	} else if (a->n_mails > lmtp_forward_count(a) || is_filed(a)) {
		log_info("sorted by a Sieve script", LOG_STR("account", f->o.name),
			 LOG_STR("recipient", f->o.address), LOG_STR("sender", f->o.common->sender),
			 LOG_SPAN("into", buf_span(&into)), LOG_SPAN("sent_to", buf_span(&to)),
			 LOG_SPAN("rule", buf_span(&rule)));
	}
	buf_free(&into);
	buf_free(&to);
	buf_free(&rule);
}

static const char *name_of_place(const void *data, const char *mailbox)
{
	return place_name(data, mailbox);
}

/* It is where all go: why? */
static void put_kept(const struct filter *f, struct buf *text)
{
	if (f->without_own || f->answer->own_bad)
		buf_printf(text, "the filter \"%s\" failed", f->o.own->name);
	else if (f->must_keep && (f->forwards == 0 || f->answer->n_stores == 0))
		buf_puts(text, f->answer->good ? "a filter could not redirect the message"
					       : "a filter failed");
	else if (f->o.own->text != NULL)
		buf_printf(text, "no rule of the filter \"%s\" matched", f->o.own->name);
}

void lmtp_filter_report_decision(struct filter *f)
{
	const Tm__SieveAnswer *a = f->answer;
	struct buf text = { 0 };

	lmtp_decision_put(&text, a, f->o.own->name, name_of_place, f);
	if (text.bytes == 0 || (f->must_keep && a->n_stores == 0)) {
		buf_reset(&text);
		put_kept(f, &text);
	}
	if (a->rejected)
		buf_printf(&text, ": %s", a->reason);
	g_free(f->o.report->decision);
	f->o.report->decision = text.bytes == 0 ? NULL : g_strndup(text.at, text.bytes);
	buf_free(&text);
}

void lmtp_filter_report_rejection(struct filter *f)
{
	struct buf text = { 0 };

	lmtp_filter_report_decision(f);
	buf_printf(&text, "rejected by a filter, from %s", f->o.common->sender);
	remember(f, "refused", buf_span(&text));
	lmtp_origin_note(f->o.origin, f->o.front, f->o.message, f->o.report,
			 TM__HISTORY_KIND__NOT_KEPT);
	buf_free(&text);
}

void lmtp_filter_log_trouble(const struct filter *f, const char *what, const char *text)
{
	log_warn(what, LOG_STR("account", f->o.name), LOG_STR("recipient", f->o.address),
		 LOG_STR("why", text));
	lmtp_seen(f->o.front, f->o.report, "error", text);
}
