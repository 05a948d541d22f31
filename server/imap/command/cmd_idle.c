/* cmd_idle.c: IDLE (RFC 2177): the mailbox is watched, and at every hint the one question is asked
 * (sync.h) and the answer told at once. With METADATA enabled the account is watched as well; after
 * NOTIFY it tells what that has asked for. Register first, ask afterwards. DONE is answered at
 * once, with or without an owner that answers (C5).
 *
 * Steps: idle_run() sends "+", watches and asks; on_changed() is the hint, after which ask(),
 * tell_rest() and on_told() tell the news; idle_line() gets DONE, and end() answers once no
 * question is open. In between, on_notice_due() keeps the connection from being silent. */
#include "server/config/config.h"
#include "server/imap/command/commands.h"
#include "server/imap/session/metadata_news.h"
#include "server/imap/session/news.h"
#include "server/imap/session/notify.h"
#include "server/imap/session/session_metrics.h"
#include "server/imap/session/sync.h"
#include "storage/base/clock.h"

#include <glib.h>

struct idle_state {
	uint64_t told; /* T when it began */
	bool asking;
	bool again; /* a hint came meanwhile */
	bool done;  /* DONE came */
	bool bad;   /* something else came */

	struct session *session;
	struct front_client account; /* watches it, if METADATA is enabled */
	struct loop_alarm notice;
};

static void ask(struct session *s, struct command *c);

static void release(struct session *s, struct command *c)
{
	struct idle_state *st = c->state;

	s->changed_then = NULL;
	front_unwatch(&s->dialog.client);
	front_client_done(&st->account);
	loop_alarm_clear(s->dialog.loop, &st->notice);
	session_metrics_idling(imap_service_of(s)->metrics, -1);
}

static void end(struct session *s, struct command *c)
{
	struct idle_state *st = c->state;

	c->tells_highest = !st->bad && s->aware && session_is_selected(s) &&
			   view_told(&s->selected.view).v > st->told;
	session_answer_now(s, st->bad ? RESPONSE_BAD : RESPONSE_OK, NULL,
			   st->bad ? "Expected DONE" : "IDLE completed");
}

static void on_told(struct session *s, struct command *c)
{
	struct idle_state *st = c->state;

	st->asking = false;
	session_leave_gone(s);
	if (st->done) {
		end(s, c);
	} else if (st->again && !conn_is_full(s->dialog.conn)) {
		ask(s, c);
	}
}

static void tell_rest(struct session *s, struct command *c)
{
	(void)c;
	news_tell(s, on_told);
}

/* NOTIFY can say that nothing of it is told. */
static bool tells_selected(const struct session *s)
{
	return session_is_selected(s) && !notify_hides_selected(s);
}

static void ask(struct session *s, struct command *c)
{
	struct idle_state *st = c->state;

	st->asking = true;
	st->again = false;
	if (tells_selected(s))
		sync_now(s, tell_rest);
	else
		tell_rest(s, c);
}

static void on_changed(struct session *s, struct command *c)
{
	struct idle_state *st = c->state;

	st->again = true;
	if (!st->asking && !conn_is_full(s->dialog.conn)) /* else when there is room */
		ask(s, c);
}

static void on_account_changed(struct front_client *k, modseq newest)
{
	struct idle_state *st =
		(struct idle_state *)((char *)k - offsetof(struct idle_state, account));

	(void)newest;
	if (!session_is_dead(st->session) && !st->done)
		on_changed(st->session, st->session->command);
}

static void watch_account(struct session *s, struct idle_state *st)
{
	static const struct front_client_ops ops = { .mailbox_changed = on_account_changed };

	front_client_init(&st->account, s->dialog.client.front, &ops, s->dialog.client.id);
	front_watch(&st->account, s->dialog.who.account, &s->dialog.who.asker,
		    account_as_watched((account_id){ s->dialog.who.asker.account }),
		    metadata_news_known(s));
}

static void on_notice_due(struct loop_alarm *a);

/* The moments follow from the time of day and the client's address, so that they are the same for
 * all its connections, also to different nodes. */
static void schedule_notice(struct idle_state *st)
{
	const struct dialog *d = &st->session->dialog;
	const struct config *config = front_config(d->client.front);
	uint64_t period_ms = config != NULL ? config->limits.idle_notice_ms : 0;
	char address[CONN_ADDRESS_BYTES];

	if (period_ms == 0 || !dialog_is_heard(d))
		return;
	uint64_t offset_ms = g_str_hash(conn_peer_address(d->conn, address)) * UINT64_C(1000);
	uint64_t elapsed_ms = (clock_real_us() / 1000 + offset_ms) % period_ms;

	loop_alarm_set(d->loop, &st->notice, period_ms - elapsed_ms, on_notice_due);
}

/* While a question is open, another response may be incomplete. */
static void on_notice_due(struct loop_alarm *a)
{
	struct idle_state *st =
		(struct idle_state *)((char *)a - offsetof(struct idle_state, notice));
	struct session *s = st->session;

	if (dialog_is_heard(&s->dialog) && !dialog_is_overdue(&s->dialog) && !st->asking &&
	    conn_out_bytes(s->dialog.conn) == 0)
		response_status(session_out(s), (struct span){ 0 }, RESPONSE_OK, NULL,
				"Still here");
	schedule_notice(st);
}

void idle_line(struct session *s, struct command *c, struct span line)
{
	struct idle_state *st = c->state;

	st->done = c->hurried = true;
	st->bad = !span_is(line, "DONE");
	s->changed_then = NULL;
	front_unwatch(&s->dialog.client);
	front_client_done(&st->account);
	if (!st->asking)
		end(s, c);
	else
		session_hurry(s);
}

void idle_run(struct session *s, struct command *c)
{
	struct idle_state *st = arena_zalloc(&c->arena, sizeof(*st));
	struct selected *sel = &s->selected;

	st->session = s;
	c->state = st;
	c->release = release;
	session_metrics_idling(imap_service_of(s)->metrics, 1);
	response_continue(session_out(s), span_str("idling"));
	schedule_notice(st);
	if (session_is_selected(s))
		st->told = view_told(&sel->view).v;
	if (tells_selected(s))
		front_watch(&s->dialog.client, sel->account, session_asker(s, sel->account),
			    sel->mailbox, view_seen(&sel->view));
	if (s->metadata_news != NULL && s->notify == NULL) /* else that watches it */
		watch_account(s, st);
	if (tells_selected(s) || s->metadata_news != NULL || s->notify != NULL) {
		s->changed_then = on_changed;
		ask(s, c);
	}
	dialog_listen(&s->dialog);
}
