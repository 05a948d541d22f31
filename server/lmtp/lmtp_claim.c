#include "server/lmtp/lmtp_claim.h"

#include "server/lmtp/lmtp_store.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <glib.h>

#define CLAIM_MAGIC 0xc1a1a5e7u

/* What is to become of a mail. */
enum verdict {
	SEND,
	DROP, /* there was a reply already */
	TOO_MANY,
	IN_CIRCLES, /* the account has sent it on before */
};

struct lmtp_claim {
	uint32_t magic;
	struct lmtp_claim_options o;
	enum lmtp_claimed how;
	enum verdict *verdicts; /* of the answer's mails */
	bool limited;           /* one was TOO_MANY */

	/* For the end. */
	GPtrArray *sent, *free; /* marks to set, and to take back */
	uint32_t unsent;        /* that count as sent */
	bool stored;
	void (*ended)(void *data);
	void *ended_data;
};

/* Marks of a redirected message (SieveMail.marks). */
enum { MARK_GONE, MARK_MESSAGE, MARK_WAY, MARKS_OF_REDIRECT };

static void claim_free(struct lmtp_claim *c)
{
	g_free(c->verdicts);
	g_ptr_array_free(c->sent, TRUE);
	g_ptr_array_free(c->free, TRUE);
	c->magic = 0;
	g_free(c);
}

/* ---- is it the first of its kind? ---- */

static bool was_known(const struct lmtp_claim *c, uint64_t id)
{
	for (size_t i = 0; i < c->o.mark_count; i++)
		if (c->o.marks[i] == id)
			return true;
	return false;
}

static enum lmtp_claimed look_for_others(const struct lmtp_claim *c, const struct marks *now)
{
	const Tm__SieveAnswer *a = c->o.answer;

	for (size_t i = 0; i < a->n_marks; i++) {
		uint64_t id = a->marks[i]->id;

		if (marks_have(now, id) && !was_known(c, id))
			return LMTP_CLAIM_AGAIN;
		if (marks_have(now, marks_reserved(id)))
			return LMTP_CLAIM_LATER;
	}
	return LMTP_CLAIMED;
}

/* ---- may it be sent? ---- */

/* Counts the recipients if the verdict is SEND. */
static enum verdict judge(const struct lmtp_claim *c, const Tm__SieveMail *m, struct memory *now)
{
	if (m->redirected && m->n_marks == MARKS_OF_REDIRECT &&
	    marks_have(&now->marks, m->marks[MARK_MESSAGE]->id) &&
	    !marks_have(&now->marks, m->marks[MARK_WAY]->id))
		return IN_CIRCLES;
	if (!m->redirected && m->n_marks > 0 && marks_have(&now->marks, m->marks[0]->id))
		return DROP;
	const struct send_limits limits = { { c->o.hour_max, c->o.day_max } };

	return !m->own || send_counter_take(&now->sent, (uint32_t)m->n_recipients, limits)
		       ? SEND
		       : TOO_MANY;
}

/* That it went to somebody is noted when it has. */
static void note_mail(const Tm__SieveMail *m, struct memory *now)
{
	for (size_t i = m->redirected ? MARK_MESSAGE : 0; i < m->n_marks; i++)
		marks_add(&now->marks, m->marks[i]->id, m->marks[i]->until);
}

static bool note(void *data, struct memory *now)
{
	struct lmtp_claim *c = data;
	const Tm__SieveAnswer *a = c->o.answer;
	bool changed = a->n_marks > 0;

	c->how = look_for_others(c, &now->marks);
	if (c->how != LMTP_CLAIMED)
		return false;
	for (size_t i = 0; i < a->n_mails; i++) {
		c->verdicts[i] = judge(c, a->mails[i], now);
		if (c->verdicts[i] == TOO_MANY && send_counter_refuse(&now->sent))
			changed = true;
		if (c->verdicts[i] != SEND)
			continue;
		note_mail(a->mails[i], now);
		changed = true;
	}
	for (size_t i = 0; i < a->n_marks; i++)
		marks_add(&now->marks, marks_reserved(a->marks[i]->id),
			  now->now + MARKS_RESERVED_SECONDS);
	return changed;
}

/* ---- what follows ---- */

static void tell_unsent(struct lmtp_claim *c, const Tm__SieveMail *m, enum verdict v)
{
	if (v == TOO_MANY) {
		c->limited = true;
		relay_tell_limited(c->o.relay);
		log_warn("an account's Sieve scripts send too many mails",
			 LOG_STR("account", c->o.account), LOG_STR("recipient", m->recipients[0]));
	} else if (v == IN_CIRCLES) {
		log_info("a Sieve script does not send on what comes again",
			 LOG_STR("account", c->o.account), LOG_STR("recipient", m->recipients[0]));
	}
}

static void drop_mails(struct lmtp_claim *c)
{
	Tm__SieveAnswer *a = c->o.answer;
	size_t left = 0;

	for (size_t i = 0; i < a->n_mails; i++) {
		Tm__SieveMail *m = a->mails[i];

		if (c->verdicts[i] == SEND) {
			a->mails[left++] = m;
			continue;
		}
		tell_unsent(c, m, c->verdicts[i]);
		if (m->redirected)
			c->how = LMTP_CLAIM_KEEP;
		tm__sieve_mail__free_unpacked(m, NULL);
	}
	a->n_mails = left;
}

/* Without a mark there is no reply. Other messages wait if the account can be asked later, because
 * each retry of the delivery would send them again. A deleted account sends nothing. */
static void go_on_without(struct lmtp_claim *c, Tm__Outcome outcome)
{
	const Tm__SieveAnswer *a = c->o.answer;
	bool waits = a->n_marks > 0;

	log_warn("an account can't remember what its Sieve scripts do",
		 LOG_STR("account", c->o.account));
	for (size_t i = 0; i < a->n_mails; i++) {
		const Tm__SieveMail *m = a->mails[i];
		bool sends =
			(m->redirected || m->n_marks == 0) && outcome != TM__OUTCOME__NO_ACCOUNT;

		waits = waits || sends;
		c->verdicts[i] = sends ? SEND : DROP;
	}
	c->how = waits && lmtp_store_is_temporary(outcome) ? LMTP_CLAIM_FAILED : LMTP_CLAIMED;
}

static void on_noted(void *data, Tm__Outcome outcome)
{
	struct lmtp_claim *c = data;
	const struct lmtp_claim_options o = c->o;

	if (outcome != TM__OUTCOME__DONE)
		go_on_without(c, outcome);
	if (c->how == LMTP_CLAIMED)
		drop_mails(c);
	enum lmtp_claimed how = c->how;
	if (how != LMTP_CLAIMED && how != LMTP_CLAIM_KEEP) {
		claim_free(c);
		c = NULL;
	}
	o.done(o.data, how, c);
}

void lmtp_claim_begin(const struct lmtp_claim_options *o)
{
	struct lmtp_claim *c = g_new0(struct lmtp_claim, 1);

	c->magic = CLAIM_MAGIC;
	c->o = *o;
	c->verdicts = g_new0(enum verdict, o->answer->n_mails + 1);
	c->sent = g_ptr_array_new();
	c->free = g_ptr_array_new();
	account_memory_change(o->memory, note, on_noted, c);
}

bool lmtp_claim_is_limited(const struct lmtp_claim *c)
{
	return c->limited;
}

/* ---- the end ---- */

void lmtp_claim_tell(struct lmtp_claim *c, const Tm__SieveMail *m, enum relay_said said)
{
	assert(c->magic == CLAIM_MAGIC);
	if (said != RELAY_SENT && m->own)
		c->unsent += (uint32_t)m->n_recipients;
	if (m->n_marks == 0)
		return;
	if (said == RELAY_SENT && m->redirected)
		g_ptr_array_add(c->sent, m->marks[MARK_GONE]);
	else if (said != RELAY_SENT && !m->redirected)
		g_ptr_array_add(c->free, m->marks[0]);
}

static bool settle(void *data, struct memory *now)
{
	const struct lmtp_claim *c = data;
	const Tm__SieveAnswer *a = c->o.answer;

	for (size_t i = 0; i < a->n_marks; i++) {
		marks_remove(&now->marks, marks_reserved(a->marks[i]->id));
		if (c->stored)
			marks_add(&now->marks, a->marks[i]->id, a->marks[i]->until);
	}
	for (size_t i = 0; i < c->sent->len; i++) {
		const Tm__SieveMark *m = c->sent->pdata[i];
		marks_add(&now->marks, m->id, m->until);
	}
	for (size_t i = 0; i < c->free->len; i++)
		marks_remove(&now->marks, ((const Tm__SieveMark *)c->free->pdata[i])->id);
	send_counter_refund(&now->sent, c->unsent);
	return a->n_marks + c->sent->len + c->free->len + c->unsent > 0;
}

static void on_settled(void *data, Tm__Outcome outcome)
{
	struct lmtp_claim *c = data;
	void (*ended)(void *data) = c->ended;
	void *ended_data = c->ended_data;

	if (outcome != TM__OUTCOME__DONE)
		log_warn("an account can't remember what its Sieve scripts have done",
			 LOG_STR("account", c->o.account));
	claim_free(c);
	ended(ended_data);
}

void lmtp_claim_end(struct lmtp_claim **claim, bool stored, void (*done)(void *data), void *data)
{
	struct lmtp_claim *c = *claim;

	assert(c->magic == CLAIM_MAGIC);
	*claim = NULL;
	c->stored = stored;
	c->ended = done;
	c->ended_data = data;
	account_memory_change(c->o.memory, settle, on_settled, c);
}
