/* lmtp_filter.c: runs the scripts of one recipient, and carries out their answer.
 * lmtp_filter_report.c describes the result.
 *
 *	begin -> on_memory() -> run() <-> on_asks() (does this mailbox exist?)
 *	                         '-> on_ran() -> tell_owner() -> claim() -> send_mails() -> store()
 *	                                                 end() <- finish() <- on_stored() <-'
 *
 * The account's memory is only read for scripts that may want it, claim() looks for the receipt
 * and claims what they send or look for, and the owner is only told of errors.
 *
 *   LF1  a message that is neither discarded, rejected nor sent on is in a mailbox before
 *        done(DONE).
 *   LF2  what is to be sent is sent before anything is stored: if it can't be, the message comes
 *        again, and nothing of it is there yet.
 *   LF3  the retry of a complete delivery does nothing, whatever the scripts decide now. An Append
 *        checks that itself, so only other answers need a query. */
#include "server/lmtp/lmtp_filter.h"

#include "server/addresses/sender_rule.h"
#include "server/front/limited.h"
#include "server/lmtp/lmtp_claim.h"
#include "server/lmtp/lmtp_decision.h"
#include "server/lmtp/lmtp_filter_private.h"
#include "server/lmtp/lmtp_forward.h"
#include "server/lmtp/lmtp_mails.h"
#include "server/lmtp/lmtp_notice.h"
#include "server/lmtp/lmtp_pauses.h"
#include "server/lmtp/lmtp_places.h"
#include "server/lmtp/lmtp_receipt.h"
#include "server/lmtp/lmtp_seen.h"
#include "server/lmtp/lmtp_store.h"
#include "server/sieve/account_memory.h"
#include "storage/base/logfmt.h"
#include "storage/base/special_use.h"

#include <assert.h>
#include <glib.h>

#define FILTER_MAGIC 0x1df117e5u

enum { PAUSE_MILLISECONDS = 200, PAUSES_MAX = 100 };

/* ---- what recipients have in common ---- */

static char *text_of(struct span s)
{
	return s.at == NULL ? g_strdup("") : g_utf8_make_valid(s.at, (gssize)s.bytes);
}

struct lmtp_filtering *lmtp_filtering_new(const struct lmtp_filters *by, bool own,
					  const struct lmtp_sender *sender)
{
	struct script_set *global = by->sieve == NULL ? NULL : script_files_take(by->files);

	if (global == NULL || (global->count == 0 && !own)) {
		script_set_drop(&global);
		return NULL;
	}
	struct lmtp_filtering *f = g_new0(struct lmtp_filtering, 1);
	f->by = by;
	f->global = global;
	f->copy = lmtp_copy_new(by->data);
	f->sender = g_strndup(sender->address.at == NULL ? "" : sender->address.at,
			      sender->address.bytes);
	f->client_name = text_of(sender->client_name);
	f->client_address = text_of(sender->client_address);
	return f;
}

void lmtp_filtering_free(struct lmtp_filtering **f)
{
	if (*f == NULL)
		return;
	script_set_drop(&(*f)->global);
	lmtp_copy_free(&(*f)->copy);
	g_free((*f)->sender);
	g_free((*f)->client_name);
	g_free((*f)->client_address);
	g_free(*f);
	*f = NULL;
}

/* ---- storing, and the end ---- */

static void forget_answer(struct filter *f)
{
	if (f->answer != NULL)
		tm__sieve_answer__free_unpacked(f->answer, NULL);
	f->answer = NULL;
	frame_files_close(&f->texts, 0);
}

static void end(struct filter *f, Tm__Outcome outcome, const char *reason)
{
	front_client_done(&f->here);
	f->o.done(f->o.data, outcome, reason);
	forget_answer(f);
	account_memory_free(&f->memory);
	g_free(f->address);
	g_free(f->marks);
	lmtp_places_free(&f->places);
	g_free(f->asked);
	f->magic = 0;
	g_free(f);
}

/* Defers the message. `why` is a constant. */
static void defer(struct filter *f, const char *why)
{
	f->o.report->obstacle = why;
	end(f, TM__OUTCOME__UNAVAILABLE, NULL);
}

static void on_claim_ended(void *data)
{
	struct filter *f = data;

	end(f, f->outcome, NULL);
}

static void finish(struct filter *f, Tm__Outcome outcome)
{
	f->outcome = outcome;
	if (f->claim != NULL)
		lmtp_claim_end(&f->claim, outcome == TM__OUTCOME__DONE, on_claim_ended, f);
	else
		end(f, outcome, NULL);
}

static void on_stored(void *data, Tm__Outcome outcome)
{
	finish(data, outcome);
}

static void store(struct filter *f, Tm__SieveStore *const *stores, size_t count)
{
	const struct lmtp_store_options o = { .front = f->o.front,
					      .account = f->o.account,
					      .account_id = f->o.account_id,
					      .origin = f->o.origin,
					      .report = f->o.report,
					      .message = f->o.message,
					      .stores = stores,
					      .count = count,
					      .texts = &f->texts,
					      .places = f->places,
					      .original = f->o.common->copy,
					      .unshared_original = f->o.unshared_original,
					      .done = on_stored,
					      .data = f };

	lmtp_store_begin(&o);
}

/* As if there were no script. */
static void keep(struct filter *f)
{
	tm__sieve_store__init(&f->keep);
	f->keep.mailbox = (char *)(uintptr_t)(f->o.folder == NULL ? "INBOX" : f->o.folder);
	f->kept = &f->keep;
	store(f, &f->kept, 1);
}

static bool has_own(const struct filter *f)
{
	return f->o.own->text != NULL && !f->without_own;
}

/* Applies FW1, and adds the result to the report. */
static void end_forwarding(struct filter *f)
{
	struct lmtp_report *report = f->o.report;
	struct buf to = { 0 };
	size_t sent = lmtp_forward_put_sent(&to, f->answer, report);

	if (lmtp_forward_count(f->answer) < f->forwards)
		lmtp_seen(f->o.front, report, "not-forwarded",
			  lmtp_claim_is_limited(f->claim)
				  ? "the limit on forwarded messages is reached"
				  : "the message was forwarded before");
	if (sent == 0)
		return;
	if (sent == f->forwards && !f->o.own->forwarding.keeps_copy && !f->must_keep)
		lmtp_forward_drop_copy(f->answer);
	bool has_copy = f->answer->n_stores > 0 || f->must_keep;
	struct buf scripts = { 0 };

	if (!has_copy)
		lmtp_decision_put(&scripts, f->answer, f->o.own->name, NULL, NULL);
	else if (report->decision != NULL)
		buf_puts(&scripts, report->decision);
	buf_puts(&scripts, scripts.bytes > 0 ? "; " : "");
	buf_putc(&scripts, '\0');
	buf_putc(&to, '\0');
	g_free(report->decision);
	report->decision = g_strconcat(scripts.at, "forwarded to ", to.at,
				       has_copy ? "" : " without keeping a copy", NULL);
	lmtp_seen(f->o.front, report, "forwarded", to.at);
	log_info("forwarded", LOG_STR("account", f->o.name), LOG_STR("recipient", f->o.address),
		 LOG_STR("sender", f->o.common->sender), LOG_STR("sent_to", to.at));
	buf_free(&scripts);
	buf_free(&to);
}

static void store_all(struct filter *f)
{
	const Tm__SieveAnswer *a = f->answer;

	if (a != NULL) {
		if (lmtp_pauses_amend_answer(&f->o, f->places, f->answer))
			f->must_keep = true;
		lmtp_filter_log_result(f);
		lmtp_filter_report_decision(f);
		end_forwarding(f);
	}
	if (a == NULL || (f->must_keep && a->n_stores == 0))
		keep(f);
	else
		store(f, a->stores, a->n_stores);
}

/* ---- errors ---- */

/* Of what is wrong with the script. */
static void tell_owner(struct filter *f, const char *why, unsigned about, void (*then)(void *data))
{
	const struct lmtp_script *own = f->o.own;
	const struct lmtp_notice_options o = { .front = f->o.front,
					       .account = f->o.account,
					       .account_id = f->o.account_id,
					       .address = f->address,
					       .hostname = f->o.common->by->hostname,
					       .name = span_str(own->name),
					       .script = span_of(own->text, own->bytes),
					       .why = why,
					       .about = about,
					       .done = then,
					       .data = f };

	lmtp_notice_begin(&o);
}

/* ---- mails that the scripts send ---- */

static void on_mailed(void *data, enum lmtp_mails_end how)
{
	struct filter *f = data;

	if (how == LMTP_MAILS_DEFERRED) {
		f->o.report->obstacle =
			f->forwards > 0
				? "the account forwards the message, but the relay is unavailable"
				: "a filter redirects the message, but the relay is unavailable";
		finish(f, TM__OUTCOME__UNAVAILABLE);
		return;
	}
	f->must_keep = f->must_keep || how == LMTP_MAILS_REFUSED;
	store_all(f);
}

static void send_mails(struct filter *f)
{
	const struct lmtp_mails_options o = { .front = f->o.front,
					      .relay = f->o.common->by->relay,
					      .account = f->o.account,
					      .report = f->o.report,
					      .own_address = f->address,
					      .recipient = f->o.is_alias ? NULL : f->o.address,
					      .original_recipient = f->o.original,
					      .claim = f->claim,
					      .answer = f->answer,
					      .texts = &f->texts,
					      .original = f->o.common->copy,
					      .may_defer_forward =
						      lmtp_forward_may_wait(f->o.origin),
					      .done = on_mailed,
					      .data = f };

	if (f->answer->n_mails > 0)
		lmtp_mails_begin(&o);
	else
		store_all(f);
}

static void on_told_of_limits(void *data)
{
	send_mails(data);
}

static void on_claim(struct filter *f)
{
	static const char why[] = "The script sends too many messages. Messages that it redirects "
				  "beyond the limit stay in your INBOX.";

	if (lmtp_claim_is_limited(f->claim))
		limited_note(front_options(f->o.front)->limited, LIMITED_FORWARDS, f->o.name);
	if (lmtp_claim_is_limited(f->claim) && has_own(f))
		tell_owner(f, why, 1, on_told_of_limits);
	else
		send_mails(f);
}

static void begin_memory(struct filter *f);

static void on_pause(struct loop_alarm *a)
{
	begin_memory((struct filter *)((char *)a - offsetof(struct filter, pause)));
}

/* The scripts run again, when it is clear what became of the other delivery. */
static void wait_for_another(struct filter *f)
{
	if (f->pauses++ == PAUSES_MAX) {
		defer(f, "another delivery of the same message is still in progress");
		return;
	}
	forget_answer(f);
	loop_alarm_set(front_loop(f->o.front), &f->pause, PAUSE_MILLISECONDS, on_pause);
}

static void on_claimed(void *data, enum lmtp_claimed how, struct lmtp_claim *claim)
{
	struct filter *f = data;

	f->claim = claim;
	switch (how) {
	case LMTP_CLAIM_KEEP:
		f->must_keep = true;
		on_claim(f);
		return;
	case LMTP_CLAIMED: on_claim(f); return;
	case LMTP_CLAIM_AGAIN:
	case LMTP_CLAIM_LATER: wait_for_another(f); return;
	case LMTP_CLAIM_FAILED: end(f, TM__OUTCOME__UNAVAILABLE, NULL); return;
	}
}

static void begin_claim(struct filter *f)
{
	const struct lmtp_filters *by = f->o.common->by;

	if (f->memory == NULL)
		f->memory = account_memory_new(f->o.front, f->o.account, f->o.account_id);
	const struct lmtp_claim_options o = { .account = f->o.account,
					      .memory = f->memory,
					      .relay = by->relay,
					      .answer = f->answer,
					      .marks = f->marks,
					      .mark_count = f->mark_count,
					      .hour_max = by->hour_max,
					      .day_max = by->day_max,
					      .done = on_claimed,
					      .data = f };

	lmtp_claim_begin(&o);
}

/* A suspended domain sends nothing. A message that would have been redirected is kept instead. */
static void withhold_mails(struct filter *f)
{
	for (size_t i = 0; i < f->answer->n_mails; i++)
		f->must_keep = f->must_keep || f->answer->mails[i]->redirected;
	f->o.report->unsent = UINT64_MAX;
	lmtp_seen(f->o.front, f->o.report, "not-sent", "the domain is suspended");
	store_all(f);
}

static void carry_out_answer(struct filter *f)
{
	if (f->answer != NULL && f->answer->rejected) {
		lmtp_filter_report_rejection(f);
		end(f, TM__OUTCOME__DONE, f->answer->reason);
	} else if (f->answer != NULL && f->answer->n_mails > 0 && f->o.is_suspended) {
		withhold_mails(f);
	} else if (f->answer != NULL && f->answer->n_mails + f->answer->n_marks > 0) {
		begin_claim(f);
	} else {
		store_all(f);
	}
}

static void on_receipt(void *data, Tm__Outcome outcome)
{
	struct filter *f = data;
	struct front *front = f->o.front;
	uint64_t outer = front_set_command(front, f->command_ms);

	if (outcome == TM__OUTCOME__GONE)
		carry_out_answer(f);
	else
		end(f, outcome, NULL);
	(void)front_set_command(front, outer);
}

/* Returns true if a single Append to the recipient's account carries out the answer. */
static bool only_stores_once(const struct filter *f)
{
	const Tm__SieveAnswer *a = f->answer;

	if (a == NULL)
		return true;
	if (a->rejected || a->n_mails + a->n_marks > 0 || a->n_stores != 1)
		return false;
	const struct lmtp_place *p = lmtp_places_get(f->places, a->stores[0]->mailbox);

	return p == NULL || p->account == NULL;
}

/* LF3 */
static void claim(struct filter *f)
{
	if (f->o.report->has_receipt && !only_stores_once(f))
		lmtp_receipt_find(&(struct lmtp_receipt_query){
			f->o.front, f->o.origin, f->o.report, f->command_ms, on_receipt, f });
	else
		carry_out_answer(f);
}

static void on_told(void *data)
{
	claim(data);
}

/* ---- does it exist? ---- */

static void on_found(void *data, bool exists)
{
	const struct filter *f = data;
	const struct lmtp_place *p = lmtp_places_get(f->places, f->asked);
	struct buf uses = { 0 };

	if (p != NULL)
		special_use_put(&uses, p->uses);
	buf_putc(&uses, '\0');
	sieve_run_tell(f->run, exists, uses.at);
	buf_free(&uses);
}

static void on_asks(void *data, const char *mailbox)
{
	struct filter *f = data;

	g_free(f->asked);
	f->asked = g_strdup(mailbox);
	struct front *front = f->o.front;
	uint64_t outer = front_set_command(front, f->command_ms);

	lmtp_places_find(f->places, mailbox, on_found, f);
	(void)front_set_command(front, outer);
}

/* It is only here so that the server waits for us. */
static void on_op(struct front_client *k, struct op_call *c, const Tm__OpResult *r)
{
	(void)k;
	(void)c;
	(void)r;
}

static void on_frame(struct front_client *k, struct read_call *c, const Tm__ReadFrame *r)
{
	(void)k;
	(void)c;
	(void)r;
}

static const struct front_client_ops ops = { .op_done = on_op, .read_frame = on_frame };

/* ---- the scripts ---- */

static void run(struct filter *f);

static void on_stopped(struct filter *f)
{
	lmtp_filter_log_trouble(f, "Sieve scripts were stopped",
				"they take too much time or memory");
	if (has_own(f)) {
		f->without_own = true;
		run(f);
	} else {
		claim(f); /* there is no answer: it is kept */
	}
}

static void act_on_answer(struct filter *f, enum sieve_end how)
{
	const Tm__SieveAnswer *a = f->answer;

	if (how == SIEVE_ABSENT) {
		defer(f, "the server cannot run Sieve scripts");
		return;
	}
	if (how == SIEVE_STOPPED) {
		on_stopped(f);
		return;
	}
	f->forwards = lmtp_forward_count(a);
	f->must_keep = !a->good && a->n_mails == 0; /* to discard it was not what they wanted */
	if (!a->good)
		lmtp_filter_log_trouble(f, "a Sieve script has an error",
					a->own_bad ? a->own_text : a->text);
	if (f->without_own)
		tell_owner(f, "The script takes too much time or memory.", 0, on_told);
	else if (a->own_bad)
		tell_owner(f, a->own_text, 0, on_told);
	else
		claim(f);
}

static void on_ran(void *data, enum sieve_end how, Tm__SieveAnswer *a,
		   const struct frame_files *texts)
{
	struct filter *f = data;
	struct front *front = f->o.front;
	uint64_t outer = front_set_command(front, f->command_ms);

	f->answer = a;
	f->texts = *texts;
	act_on_answer(f, how);
	(void)front_set_command(front, outer);
}

/* The operator's first ones, the user's, the operator's last ones. */
static void run(struct filter *f)
{
	const struct lmtp_filtering *c = f->o.common;
	const struct sieve_owner owner = { f, f->o.account, on_asks, on_ran };
	size_t before = c->global->before_count, after = c->global->count - before;
	struct span text = lmtp_copy_text(c->copy);
	Tm__SieveScript own, away = TM__SIEVE_SCRIPT__INIT;
	Tm__SieveScript **all = g_new(Tm__SieveScript *, c->global->count + 1);
	Tm__SieveRequest q;

	tm__sieve_request__init(&q);
	tm__sieve_script__init(&own);
	own.text.data = (uint8_t *)f->o.own->text;
	own.text.len = f->o.own->bytes;
	q.scripts = all;
	for (size_t i = 0; i < before; i++)
		all[q.n_scripts++] = c->global->at[i];
	if (has_own(f))
		all[q.n_scripts++] = &own;
	for (size_t i = 0; i < after; i++)
		all[q.n_scripts++] = c->global->at[before + i];
	if (f->o.own->away != NULL) {
		away.text =
			(ProtobufCBinaryData){ strlen(f->o.own->away), (uint8_t *)f->o.own->away };
		q.away = &away;
	}
	q.forward_to = (char **)(uintptr_t)f->o.own->forwarding.to;
	q.n_forward_to = f->o.own->forwarding.count;
	lmtp_pauses_restrict_request(f->o.paused, &q);
	q.sender = c->sender;
	q.client_name = c->client_name;
	q.client_address = c->client_address;
	q.recipient = (char *)(uintptr_t)f->o.address;
	if (f->o.original != NULL)
		q.original_recipient = (char *)(uintptr_t)f->o.original;
	q.address = f->address;
	if (f->o.folder != NULL)
		q.keep_in = (char *)(uintptr_t)f->o.folder;
	q.marks = f->marks;
	q.n_marks = f->mark_count;
	q.message.data = (uint8_t *)(uintptr_t)text.at;
	q.message.len = text.bytes;
	f->run = sieve_run(c->by->sieve, front_loop(f->o.front), &q,
			   text.bytes > 0 ? -1 : lmtp_copy_file(c->copy), &owner);
	g_free(all);
}

/* ---- the beginning ---- */

static void on_memory(void *data, Tm__Outcome outcome)
{
	struct filter *f = data;

	if (outcome != TM__OUTCOME__DONE) {
		end(f, TM__OUTCOME__UNAVAILABLE, NULL);
		return;
	}
	const struct marks *m = &account_memory_get(f->memory)->marks;
	g_free(f->marks);
	f->marks = g_memdup2(m->id, m->count * sizeof(m->id[0]));
	f->mark_count = m->count;
	run(f);
}

static void begin_memory(struct filter *f)
{
	if (f->memory == NULL)
		f->memory = account_memory_new(f->o.front, f->o.account, f->o.account_id);
	account_memory_read(f->memory, on_memory, f);
}

/* joe, or joe@example.org, at the domain that the mail was sent to; else at this server. */
static char *own_address(const struct lmtp_filter_options *o)
{
	const char *domain = strrchr(o->address, '@');

	if (strchr(o->name, '@') != NULL)
		return g_strdup(o->name);
	if (o->is_alias)
		return g_strconcat(o->name, "@", sender_domain_of(front_config(o->front), o->name),
				   NULL);
	return g_strconcat(o->name, "@", domain == NULL ? o->common->by->hostname : domain + 1,
			   NULL);
}

void lmtp_filter_begin(const struct lmtp_filter_options *o)
{
	struct filter *f = g_new0(struct filter, 1);

	f->magic = FILTER_MAGIC;
	f->o = *o;
	f->command_ms = front_command(o->front);
	f->address = own_address(o);
	front_client_init(&f->here, o->front, &ops, (client_id){ { 0 } });
	f->places = lmtp_places_new(o->front, o->account, o->names);
	if (o->common->global->want_marks || o->own->away != NULL || o->own->forwarding.count > 0 ||
	    marks_are_wanted(span_of(o->own->text, o->own->bytes)))
		begin_memory(f);
	else
		run(f);
}
