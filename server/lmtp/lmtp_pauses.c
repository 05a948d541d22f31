#include "server/lmtp/lmtp_pauses.h"

#include "server/lmtp/lmtp_decision.h"
#include "server/lmtp/lmtp_places.h"
#include "server/lmtp/lmtp_seen.h"
#include "storage/base/pause.h"

#include <glib.h>

void lmtp_pauses_restrict_request(uint32_t paused, Tm__SieveRequest *q)
{
	if ((paused & PAUSE_VACATION) != 0)
		q->away = NULL;
	if ((paused & PAUSE_FORWARDING) != 0)
		q->n_forward_to = 0;
	q->pauses_scripts = (paused & PAUSE_FILTERS) != 0;
}

static void report_withheld(const struct lmtp_filter_options *o, const char *target)
{
	char *text = g_strconcat(target, ": sending by filters is paused", NULL);

	lmtp_seen(o->front, o->report, "not-sent", text);
	g_free(text);
}

static bool is_for_other_account(const struct lmtp_places *places, const Tm__SieveStore *s)
{
	const struct lmtp_place *p = lmtp_places_get(places, s->mailbox);

	return p != NULL && p->account != NULL && p->name != NULL;
}

/* A global script's copy in another account does not replace the recipient's. */
static void ensure_own_copy(const struct lmtp_filter_options *o, const struct lmtp_places *places,
			    Tm__SieveAnswer *a)
{
	for (size_t i = 0; i < a->n_stores; i++)
		if (!is_for_other_account(places, a->stores[i]))
			return;
	if (a->n_stores > 0)
		lmtp_decision_add_keep(a, o->folder == NULL ? "INBOX" : o->folder);
}

bool lmtp_pauses_amend_answer(const struct lmtp_filter_options *o, const struct lmtp_places *places,
			      Tm__SieveAnswer *a)
{
	bool needs_copy = false;

	for (size_t i = 0; i < a->n_withheld; i++) {
		const Tm__SieveMail *m = a->withheld[i];

		report_withheld(o, m->recipients[0]);
		needs_copy = needs_copy || m->redirected;
	}
	for (size_t i = a->n_stores; (o->paused & PAUSE_FILTERS) != 0 && i-- > 0;) {
		const Tm__SieveStore *s = a->stores[i];

		if (!is_for_other_account(places, s) || lmtp_decision_is_global(a, s->mailbox))
			continue;
		report_withheld(o, s->mailbox);
		lmtp_decision_withhold(a, i);
		needs_copy = true;
	}
	if (needs_copy)
		ensure_own_copy(o, places, a);
	if ((o->paused & PAUSE_FORWARDING) != 0 && o->own->forwarding.count > 0)
		lmtp_seen(o->front, o->report, "not-forwarded", "the forwarding is paused");
	return needs_copy;
}
