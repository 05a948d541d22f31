/* events.c: an answer without an end that tells each new state of the client's accounts (RFC 8620
 * 7.3), as browsers' EventSource reads it.
 *
 *	a change --> on_changed() --> look() --> the leader tells the state --> "event: state"
 *	                                     `-> others' accounts (share_watch.h) --^
 *
 * The watch is registered first and the state is read afterwards, so no change is missed (rule W7).
 * Of many changes in a short time only the last is told. Each look begins with the client's own
 * account, which knows whether the login still counts, and who shares something. */
#include "server/jmap/call/share_search.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/noted_states.h"
#include "server/jmap/quota.h"
#include "server/jmap/routes.h"
#include "server/jmap/share_watch.h"
#include "storage/base/mem.h"

#include <glib.h>
#include <stdlib.h>
#include <string.h>

struct jmap_events {
	struct front_client watch; /* first; all changes of the account */
	struct jmap_session *session;
	struct loop_timer *timer;
	struct told_states told;
	struct share_watches *others;
	bool ends_after_one; /* closeafter=state */
	bool is_due, is_asking;
	uint64_t listseq; /* of the account, and 1, as of which its annotations are read; 0: not */
	enum noted_part part;                 /* of them, that is being read */
	bool has_id;                          /* the client has one */
	uint64_t ping_ms;                     /* between events; 0: none are wanted */
	uint64_t event_ms, asked_ms, sent_ms; /* when the last event came, and anything at all */
};

static uint64_t now_ms(const struct jmap_events *e)
{
	return loop_now_ms(e->session->http.dialog.loop);
}

void jmap_events_drop(struct jmap_session *s)
{
	struct jmap_events *e = s->events;

	if (e == NULL)
		return;
	front_client_done(&e->watch);
	loop_timer_free(&e->timer);
	share_watches_free(&e->others);
	told_states_end(&e->told);
	free(e);
	s->events = NULL;
}

static void finish(struct jmap_events *e)
{
	struct jmap_session *s = e->session;

	jmap_events_drop(s);
	http_end(&s->http);
	dialog_go_on(&s->http.dialog);
}

/* The session may wait for the end of a read, but no timer or watch shall find it meanwhile. */
void jmap_events_closed(struct jmap_session *s)
{
	if (s->events == NULL)
		return;
	jmap_events_drop(s);
	dialog_go_on(&s->http.dialog);
}

/* ---- what is sent ---- */

static void put(struct jmap_events *e, const struct buf *text)
{
	http_put(&e->session->http, buf_span(text));
	e->sent_ms = now_ms(e);
}

/* An id alone is no event: with it the client says later what it knows. False: that was the last
 * event. */
static bool put_news(struct jmap_events *e)
{
	struct buf text = { 0 };
	bool is_event = told_states_put_news(&e->told, &text);

	if (!is_event && !e->has_id) {
		told_states_put_id(&e->told, &text);
		buf_putc(&text, '\n');
	}
	if (text.bytes > 0)
		put(e, &text);
	if (is_event)
		e->event_ms = e->sent_ms;
	e->has_id = true;
	buf_free(&text);
	return !is_event || !e->ends_after_one;
}

static void put_ping(struct jmap_events *e)
{
	struct buf text = { 0 };

	buf_printf(&text, "event: ping\ndata: {\"interval\":%llu}\n\n",
		   (unsigned long long)e->ping_ms / 1000);
	put(e, &text);
	e->event_ms = e->sent_ms;
	buf_free(&text);
}

/* Proxies hang up on who is silent. */
static void put_comment(struct jmap_events *e)
{
	struct buf text = { 0 };

	buf_puts(&text, ":\n\n");
	put(e, &text);
	buf_free(&text);
}

/* ---- looking ---- */

/* Until something has to be done: a ping, a comment, or the look at a change that came too soon. */
static void wait(struct jmap_events *e)
{
	uint64_t now = now_ms(e), next = e->sent_ms + JMAP_EVENTS_QUIET_MILLISECONDS;

	if (e->ping_ms > 0 && e->event_ms + e->ping_ms < next)
		next = e->event_ms + e->ping_ms;
	if (e->is_due && !e->is_asking && e->asked_ms + JMAP_EVENTS_REST_MILLISECONDS < next)
		next = e->asked_ms + JMAP_EVENTS_REST_MILLISECONDS;
	loop_timer_start(e->timer, next > now ? next - now : 1, 0);
}

/* Not before the leader has answered: a client whose password counts no more is refused, and does
 * not come again. */
static void begin_answer(struct http_session *s)
{
	http_add_field(s, "Cache-Control: no-store");
	http_add_field(s, "X-Accel-Buffering: no"); /* else nginx waits for more */
	http_begin(s, 200, "text/event-stream");
}

static void tell(struct jmap_events *e)
{
	if (!http_has_begun(&e->session->http))
		begin_answer(&e->session->http);
	if (put_news(e))
		wait(e);
	else
		finish(e);
}

/* What changes once the answer has begun has to be news: so it waits for the first states of all
 * accounts, but not for long. */
static void tell_if_ready(struct jmap_events *e)
{
	if (http_has_begun(&e->session->http) ||
	    (!e->is_asking && !share_watches_are_asking(e->others)))
		tell(e);
}

static void on_other(void *data, bool differs)
{
	struct jmap_events *e = data;

	if (differs)
		share_lists_expire(jmap_of(e->session)->shares,
				   share_key_of(&e->session->http.dialog));
	tell_if_ready(e);
}

/* A look that has failed is repeated. */
static void end_look(struct jmap_events *e, bool is_done)
{
	e->is_asking = false;
	e->is_due = e->is_due || !is_done;
	if (!is_done)
		e->listseq = 0;
	if (!http_has_begun(&e->session->http))
		loop_timer_start(e->timer, JMAP_EVENTS_OPEN_MILLISECONDS, 0);
	tell_if_ready(e);
}

static struct noted_account noted_account_of(const struct jmap_events *e)
{
	const struct dialog *d = &e->session->http.dialog;

	return (struct noted_account){ front_config(d->client.front),
				       jmap_offer_of(e->session).capabilities, d->who.account,
				       d->who.name };
}

static void read_noted(struct jmap_events *e, enum noted_part from);

static void on_noted(struct dialog *d, const Tm__ReadFrame *f)
{
	struct jmap_events *e = ((struct jmap_session *)d)->events;

	if (e == NULL) /* it has ended meanwhile */
		return;
	if (f->metadata == NULL) {
		end_look(e, false);
		return;
	}
	const struct noted_account account = noted_account_of(e);

	noted_states_take(&account, &e->told, e->part, f->metadata);
	read_noted(e, e->part + 1);
}

static void read_noted(struct jmap_events *e, enum noted_part from)
{
	const struct noted_account account = noted_account_of(e);
	struct dialog *d = &e->session->http.dialog;

	for (e->part = from; e->part < NOTED_PARTS; e->part++) {
		if (noted_states_ask(&account, &e->told, e->part, dialog_arena(d),
				     dialog_read(d, TM__READ__WHAT_METADATA)->metadata)) {
			dialog_send_read(d, on_noted);
			return;
		}
	}
	end_look(e, true);
}

static void on_state(struct dialog *d, const Tm__ReadFrame *f)
{
	struct jmap_events *e = ((struct jmap_session *)d)->events;

	if (e == NULL) /* it has ended meanwhile */
		return;
	if (f->overview == NULL) {
		end_look(e, false);
		return;
	}
	const struct jmap_guest guest = { d->client.front, d->who.account, f->overview };
	bool is_known = e->listseq == f->overview->sharing->listseq + 1;

	told_states_take_mail(&e->told, e->told.own, f->state, f->overview->arrived, false);
	told_states_take(&e->told, "Quota", jmap_quota_state(f->quota));
	share_watches_look(e->others, &guest);
	e->listseq = f->overview->sharing->listseq + 1;
	read_noted(e, is_known ? NOTED_PARTS : NOTED_OBJECTS);
}

static void look(struct jmap_events *e)
{
	struct dialog *d = &e->session->http.dialog;

	arena_reset(dialog_arena(d));
	e->is_due = false;
	e->is_asking = true;
	e->asked_ms = now_ms(e);
	Tm__ReadOverview *what = dialog_read(d, TM__READ__WHAT_OVERVIEW)->overview;

	what->state = true;
	jmap_ask_sharing(what);
	dialog_send_read(d, on_state);
}

/* Of a change that has come, if the client reads, and the last look is long enough ago. */
static void look_if_due(struct jmap_events *e)
{
	if (e->is_due && !e->is_asking && !conn_is_full(e->session->http.dialog.conn) &&
	    now_ms(e) >= e->asked_ms + JMAP_EVENTS_REST_MILLISECONDS)
		look(e);
}

static void on_timer(void *data)
{
	struct jmap_events *e = data;
	uint64_t now = now_ms(e);

	if (!http_has_begun(&e->session->http)) {
		tell(e);
		return;
	}
	if (conn_is_full(e->session->http.dialog.conn)) { /* the client has enough to read */
		loop_timer_start(e->timer, JMAP_EVENTS_QUIET_MILLISECONDS, 0);
		return;
	}
	look_if_due(e);
	if (e->ping_ms > 0 && now >= e->event_ms + e->ping_ms)
		put_ping(e);
	else if (now >= e->sent_ms + JMAP_EVENTS_QUIET_MILLISECONDS)
		put_comment(e);
	wait(e);
}

static void on_due(void *data)
{
	struct jmap_events *e = data;

	e->is_due = true;
	if (http_has_begun(&e->session->http))
		wait(e);
}

static void on_changed(struct front_client *k, modseq newest)
{
	struct jmap_events *e = (struct jmap_events *)k;

	(void)newest;
	on_due(e);
	if (http_has_begun(&e->session->http) && dialog_is_heard(&e->session->http.dialog))
		look_if_due(e);
}

void jmap_events_prove(struct http_session *s)
{
	struct jmap_events *e = jmap_session_of(s)->events;

	if (e != NULL && http_has_begun(s))
		put_comment(e);
}

static void on_stop(struct front_client *k, bool now)
{
	struct jmap_events *e = (struct jmap_events *)k;

	(void)now;
	if (!http_has_begun(&e->session->http))
		begin_answer(&e->session->http);
	finish(e);
}

static const struct front_client_ops watch_ops = { .mailbox_changed = on_changed, .stop = on_stop };

/* ---- the request ---- */

/* The value of "name=value", with a NUL; false: it is not there. */
static bool take_query(const struct http_session *s, const char *name, struct buf *ret)
{
	bool is_there = http_query(http_head_of(s)->query, name, ret);

	buf_putc(ret, '\0');
	return is_there;
}

static uint64_t read_ping(const char *text)
{
	uint64_t seconds = strtoull(text, NULL, 10);

	if (seconds == 0)
		return 0;
	return 1000 * CLAMP(seconds, JMAP_PING_MIN_SECONDS, JMAP_PING_MAX_SECONDS);
}

/* False: it has to be more than that. */
static bool read_query(const struct http_session *s, struct jmap_events *e)
{
	struct buf types = { 0 }, after = { 0 }, ping = { 0 };
	bool is_good = take_query(s, "types", &types) && take_query(s, "closeafter", &after) &&
		       take_query(s, "ping", &ping) && ping.at[0] != '\0' &&
		       ping.at[strspn(ping.at, "0123456789")] == '\0' &&
		       (strcmp(after.at, "no") == 0 || strcmp(after.at, "state") == 0);

	if (is_good) {
		char own[JMAP_ID_BYTES];

		told_states_begin(&e->told, jmap_own_id(&s->dialog, own), types.at,
				  http_field(http_head_of(s), "Last-Event-ID"));
		e->has_id = e->told.was_here;
		e->ping_ms = read_ping(ping.at);
		e->ends_after_one = after.at[0] == 's';
	}
	buf_free(&types);
	buf_free(&after);
	buf_free(&ping);
	return is_good;
}

static void begin(struct jmap_events *e)
{
	struct dialog *d = &e->session->http.dialog;

	dialog_wait(d);
	e->timer = loop_timer_new(d->loop, on_timer, e);
	e->others = share_watches_new(
		&(struct share_watcher){ d->client.front, &e->told, e, on_due, on_other });
	e->event_ms = e->sent_ms = now_ms(e);
	front_client_init(&e->watch, d->client.front, &watch_ops, d->client.id);
	front_watch(&e->watch, d->who.account, &d->who.asker,
		    account_all_as_watched(d->who.account), (modseq){ 0 });
	look(e);
}

void jmap_events_get(struct http_session *hs)
{
	struct jmap_session *s = jmap_session_of(hs);
	struct jmap_events *e = s->events = mem_zalloc(1, sizeof(*e));
	bool is_head = http_head_of(hs)->method == HTTP_HEAD;

	e->session = s;
	if (!read_query(hs, e)) {
		jmap_events_drop(s);
		http_refuse(hs, 400,
			    "The URL must have valid query parameters 'types', 'closeafter' "
			    "('state' or 'no') and 'ping'");
		return;
	}
	if (front_is_stopping(s->http.dialog.client.front)) {
		jmap_events_drop(s);
		http_refuse(hs, 503, "The server is shutting down");
		return;
	}
	if (is_head) {
		begin_answer(hs);
		jmap_events_drop(s);
		http_end(hs);
	} else {
		begin(e);
	}
}
