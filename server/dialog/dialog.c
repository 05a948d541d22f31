/* dialog.c: the life of a dialog: from the greeting to the last thing that it waited for. Logins
 * are in dialog_login.c, ops and reads in dialog_ask.c, sign-outs in dialog_sign_out.c.
 *
 *	TAKING --dialog_wait()--> waiting --dialog_go_on()--> TAKING ... --> closed --> end
 *
 * drive() takes what there is; whatever ends a wait comes back to it. A call of the protocol that
 * ends its own wait does not, so the stack does not grow with pipelined commands. */
#include "server/config/config.h"
#include "server/dialog/dialog_private.h"
#include "server/dialog/service_latency.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <stdlib.h>

#define DIALOG_MAGIC  0xd1a10600u
#define SERVICE_MAGIC 0xd1a10601u

static const char *const end_texts[] = {
	[DIALOG_STOPPING] = "The server is shutting down",
	[DIALOG_SIGNED_OUT] =
		"Signed out by the operator, or because the password was changed; log in again",
	[DIALOG_NONSENSE] = "Too many invalid commands",
	[DIALOG_UNKNOWN] = "It is unknown whether the command was executed; please check",
	[DIALOG_UNCONFIRMED] = "The account is temporarily unavailable; log in again",
};

void dialog_service_init(struct dialog_service *s, const struct dialog_protocol *p,
			 struct account_sessions *accounts, struct gauge *sessions)
{
	assert(p->session_bytes >= sizeof(struct dialog));
	assert(p->line_max_bytes < SESSION_LOGIN_INPUT_MAX_BYTES); /* a line can wait to be taken */
	*s = (struct dialog_service){ SERVICE_MAGIC, p, accounts, sessions, NULL };
}

void dialog_service_measure(struct dialog_service *s, struct metrics *m)
{
	s->latency = service_latency(m, s->protocol->name);
}

static struct dialog *dialog_of(struct conn *c)
{
	struct dialog *d = conn_data(c);

	assert(d != NULL && d->magic == DIALOG_MAGIC && d->conn == c);
	return d;
}

struct dialog *dialog_of_client(struct front_client *k)
{
	struct dialog *d = (struct dialog *)((char *)k - offsetof(struct dialog, client));

	assert(d->magic == DIALOG_MAGIC);
	return d;
}

static const struct dialog_protocol *protocol_of(const struct dialog *d)
{
	return d->service->protocol;
}

static bool is_stranger(const struct dialog *d)
{
	return protocol_of(d)->login_done != NULL && d->who.account == NULL;
}

bool dialog_is_waiting(const struct dialog *d)
{
	if (d->moved != NULL)
		return true;
	return !d->listening && !d->challenged &&
	       (d->waiting || d->op_then != NULL || d->read_then != NULL || d->attempt != NULL ||
		d->more != NULL);
}

/* ---- what is said ---- */

bool dialog_is_heard(const struct dialog *d)
{
	return d->conn != NULL && !conn_is_closing(d->conn);
}

bool dialog_has_hung_up(const struct dialog *d)
{
	return !dialog_is_heard(d) || conn_input_ended(d->conn);
}

struct buf *dialog_out(struct dialog *d)
{
	d->answered = true;
	if (dialog_is_heard(d))
		return conn_out(d->conn);
	buf_reset(&d->unheard);
	return &d->unheard;
}

struct arena *dialog_arena(struct dialog *d)
{
	return &d->arena;
}

void dialog_close(struct dialog *d)
{
	if (dialog_is_heard(d))
		conn_close(d->conn);
}

static const char *silence_text(const struct dialog *d)
{
	if (is_stranger(d))
		return "Timed out waiting for login";
	return d->partial ? "Timed out waiting for the rest of the command"
			  : "Autologout: idle for too long";
}

static void close_with_text(struct dialog *d, enum dialog_end why, const char *text)
{
	if (dialog_is_heard(d) && protocol_of(d)->bye != NULL)
		protocol_of(d)->bye(d, why, text);
	dialog_close(d);
}

void dialog_bye(struct dialog *d, enum dialog_end why)
{
	close_with_text(d, why, why == DIALOG_SILENT ? silence_text(d) : end_texts[why]);
}

void dialog_count_bad(struct dialog *d)
{
	d->is_bad = true;
	if (++d->bad >= SESSION_BAD_COMMANDS_MAX)
		dialog_bye(d, DIALOG_NONSENSE);
}

/* ---- deadlines ---- */

/* What is told unasked is no sign of life. */
static uint64_t idle_time_left(const struct dialog *d)
{
	const struct config *config = front_config(d->client.front);
	uint64_t ms = config != NULL ? config->limits.idle_ms : SESSION_IDLE_MAX_SECONDS * 1000ull;
	uint64_t gone_ms = loop_now_ms(d->loop) - d->heard_ms;

	if (protocol_of(d)->idle_seconds > 0)
		ms = protocol_of(d)->idle_seconds * 1000ull;
	return gone_ms < ms ? ms - gone_ms : 1;
}

bool dialog_is_overdue(const struct dialog *d)
{
	return idle_time_left(d) == 1;
}

/* A command may take minutes. A client that has shut its side may wait for the answer, or be gone;
 * if the buffer is full, it is not even known whether it has. */
static bool may_be_gone(const struct dialog *d)
{
	return conn_input_ended(d->conn) || conn_input_is_full(d->conn);
}

/* Ops and reads have deadlines of their own. */
static uint64_t time_left(const struct dialog *d, bool waiting)
{
	if (waiting)
		return protocol_of(d)->prove != NULL && may_be_gone(d) ? SESSION_PROOF_MILLISECONDS
								       : 0;
	if (is_stranger(d))
		return visitor_login_ms(&d->who, d->client.front);
	unsigned idle_seconds = protocol_of(d)->idle_seconds;
	bool is_impatient = idle_seconds > 0 && idle_seconds < SESSION_LITERAL_STALL_MAX_SECONDS;

	return d->partial && !is_impatient ? SESSION_LITERAL_STALL_MAX_SECONDS * 1000ull
					   : idle_time_left(d);
}

/* ---- taking ---- */

bool dialog_take_line(struct dialog *d, struct span in)
{
	const struct dialog_protocol *p = protocol_of(d);
	struct span line = { 0 };
	size_t used = 0;
	enum line how = line_take(&d->lines, in, p->line_max_bytes, &line, &used);

	conn_consume(d->conn, used);
	if (how == LINE_MORE)
		return used > 0;
	if (d->challenged)
		dialog_respond(d, line);
	else
		p->line(d, how, line);
	return true;
}

/* False: what was taken last is not answered yet. Of a long command, such as a message, all parts
 * but the last are taken without an answer. */
static bool finish_last(struct dialog *d)
{
	if (dialog_is_waiting(d))
		return false;
	if (!d->taken)
		return true;
	if (d->answered && d->service->latency != NULL)
		histogram_record_ns(d->service->latency, clock_boot_ns() - d->taken_ns);
	if (d->answered && dialog_is_heard(d))
		conn_count_command(d->conn);
	if (!d->is_bad && !d->partial && !d->lines.skipping)
		d->bad = 0;
	d->taken = d->answered = d->is_bad = false;
	d->heard_ms = loop_now_ms(d->loop);
	return true;
}

static bool take(struct dialog *d, struct span in)
{
	const struct dialog_protocol *p = protocol_of(d);

	if (!d->partial && !d->listening)
		arena_reset(&d->arena);
	if (d->service->latency != NULL)
		d->taken_ns = clock_boot_ns();
	if (!d->partial)
		d->client.command_ms = p->is_impatient ? ROUTER_IMPATIENT_COMMAND : d->input_ms;
	struct front *front = d->client.front; /* The command may move the dialog. */
	uint64_t outer = front_set_command(front, d->client.command_ms);

	d->taken = p->take != NULL ? p->take(d, in) : dialog_take_line(d, in);
	(void)front_set_command(front, outer);
	return d->taken;
}

/* False: there is nothing that can be taken. */
static bool take_next(struct dialog *d)
{
	const struct dialog_protocol *p = protocol_of(d);
	struct span in = conn_input(d->conn);

	if (d->stopping && !d->partial) {
		dialog_bye(d, DIALOG_STOPPING);
		return false;
	}
	if (in.bytes > 0 || d->partial)
		return take(d, in);
	return p->unasked != NULL && p->unasked(d);
}

/* All that can be taken now is taken. */
static void expect(struct dialog *d)
{
	struct conn *c = d->conn;

	if (conn_input_ended(c))
		conn_close(c);
	else if (conn_input(c).bytes > 0 || d->partial)
		conn_wants_more(c);
	else if (!d->listening)
		arena_free(&d->arena);
}

static void drive(struct dialog *d)
{
	bool more = !dialog_is_login_in_doubt(d), idle = finish_last(d);

	d->calling++;
	while (more && idle && dialog_is_heard(d) && !conn_is_full(d->conn)) {
		more = take_next(d);
		if (more)
			idle = finish_last(d);
	}
	d->calling--;
	if (d->moved != NULL || !dialog_is_heard(d))
		return;
	conn_set_deadline(d->conn, time_left(d, !idle));
	if (!more && idle && !dialog_is_login_in_doubt(d))
		expect(d);
}

/* ---- its end ---- */

static void end(struct dialog *d)
{
	d->calling++;
	if (protocol_of(d)->end != NULL)
		protocol_of(d)->end(d);
	d->calling--;
}

static void free_dialog(struct dialog *d)
{
	dialog_lower_charge(d, 0);
	visitor_free(&d->who);
	arena_free(&d->arena);
	buf_free(&d->unheard);
	buf_free(&d->user);
	d->magic = 0;
	free(d);
}

static void free_if_done(struct dialog *d)
{
	if (!dialog_is_waiting(d))
		end(d);
	if (dialog_is_waiting(d))
		return;
	front_client_done(&d->client);
	free_dialog(d);
}

/* ---- waiting ---- */

static void proceed(struct dialog *d)
{
	if (dialog_is_waiting(d))
		return;
	if (d->conn == NULL)
		free_if_done(d);
	else
		drive(d);
}

void dialog_wait(struct dialog *d)
{
	d->waiting = true;
	d->listening = false;
}

void dialog_go_on(struct dialog *d)
{
	d->waiting = d->listening = false;
	if (d->calling == 0)
		proceed(d);
}

void dialog_listen(struct dialog *d)
{
	d->listening = true;
	if (d->calling == 0)
		proceed(d);
}

void dialog_wake(struct dialog *d)
{
	if (d->calling == 0 && d->conn != NULL)
		proceed(d);
}

void dialog_enter(struct dialog *d)
{
	d->calling++;
}

void dialog_leave(struct dialog *d)
{
	if (--d->calling == 0)
		proceed(d);
}

static void say_more(struct dialog *d)
{
	while (d->more != NULL && dialog_is_heard(d) && !conn_is_full(d->conn))
		if (!d->more(d))
			d->more = NULL;
}

void dialog_say_more(struct dialog *d, bool (*more)(struct dialog *d))
{
	d->more = more;
	say_more(d);
}

/* ---- to another loop ---- */

struct loop *dialog_better_loop(const struct dialog *d, const char *account)
{
	const struct front_options *o = front_options(d->client.front);
	int owner = router_owner_loop(front_router(d->client.front), account);

	if (owner < 0 || (unsigned)owner >= o->loop_count || (unsigned)owner == loop_index(d->loop))
		return NULL;
	return o->loops[owner];
}

void dialog_move(struct dialog *d, struct loop *to, void (*moved)(struct dialog *d))
{
	assert(d->op_then == NULL && d->read_then == NULL && d->attempt == NULL);
	d->moved = moved;
	dialog_suspend_login_check(d);
	front_client_leave(&d->client);
	conn_move(d->conn, to);
}

static void on_moved(struct conn *c)
{
	struct dialog *d = dialog_of(c);
	void (*moved)(struct dialog * d) = d->moved;

	d->moved = NULL;
	d->loop = conn_loop(c);
	d->calling++;
	front_client_enter(&d->client, front_of(d->loop));
	dialog_check_login(d);
	struct front *front = d->client.front;
	uint64_t outer = front_set_command(front, d->client.command_ms);

	if (dialog_is_heard(d))
		moved(d);
	(void)front_set_command(front, outer);
	d->calling--;
	drive(d);
}

/* ---- TLS ---- */

bool dialog_offers_tls(const struct dialog *d)
{
	return front_options(d->client.front)->tls != NULL && !conn_is_tls(d->conn);
}

void dialog_start_tls(struct dialog *d)
{
	assert(dialog_offers_tls(d));
	conn_start_tls(d->conn, front_options(d->client.front)->tls);
}

/* ---- the front ---- */

static void on_stop(struct front_client *k, bool now)
{
	struct dialog *d = dialog_of_client(k);

	d->stopping = true;
	if (now || !dialog_is_waiting(d))
		dialog_bye(d, DIALOG_STOPPING);
}

static void on_retire(struct front_client *k, bool ends_all)
{
	struct dialog *d = dialog_of_client(k);

	if (ends_all || d->who.account != NULL)
		close_with_text(d, DIALOG_STOPPING, "Mail has moved to another site");
}

static void on_mailbox_changed(struct front_client *k, modseq newest)
{
	struct dialog *d = dialog_of_client(k);

	if (protocol_of(d)->mailbox_changed != NULL)
		protocol_of(d)->mailbox_changed(d, newest);
}

static const struct front_client_ops client_ops = {
	.op_done = dialog_on_op_done,
	.op_late = dialog_on_op_late,
	.read_frame = dialog_on_read_frame,
	.mailbox_changed = on_mailbox_changed,
	.signed_out = dialog_on_signed_out,
	.reloaded = dialog_on_reloaded,
	.stop = on_stop,
	.retire = on_retire,
};

/* ---- the connection ---- */

static void on_open(struct conn *c)
{
	char peer[CONN_ADDRESS_BYTES];
	struct dialog_service *service = conn_data(c);
	const struct dialog_protocol *p = service->protocol;
	struct front *front = front_of(conn_loop(c));

	assert(service->magic == SERVICE_MAGIC);
	struct dialog *d = mem_zalloc(1, p->session_bytes);
	d->magic = DIALOG_MAGIC;
	d->service = service;
	d->conn = c;
	d->loop = conn_loop(c);
	d->heard_ms = loop_now_ms(d->loop);
	d->id = front_draw_session_id(front);
	visitor_init(&d->who, p->name, service->accounts, d->loop);
	arena_init(&d->arena);
	conn_set_data(c, d);
	conn_set_input_max(c, SESSION_LOGIN_INPUT_MAX_BYTES);
	gauge_add(service->sessions, 1);
	log_debug("connection opened", LOG_SESSION(d->id), LOG_STR("service", p->name),
		  LOG_STR("peer", conn_peer(c, peer)));
	front_client_init(&d->client, front, &client_ops, (client_id){ { 0 } });
	if (dialog_is_heard(d) && p->greet != NULL) /* else the server stops, and has said so */
		p->greet(d);
	if (dialog_is_heard(d))
		conn_set_deadline(c, time_left(d, false));
}

static void on_input(struct conn *c)
{
	struct dialog *d = dialog_of(c);

	d->heard_ms = d->input_ms = loop_now_ms(d->loop);
	if (protocol_of(d)->more_came != NULL)
		protocol_of(d)->more_came(d);
	drive(d);
}

static void on_eof(struct conn *c)
{
	drive(dialog_of(c));
}

static void on_tls(struct conn *c)
{
	struct dialog *d = dialog_of(c);

	buf_reset(&d->user);
	d->lines = (struct line_reader){ 0 };
	if (protocol_of(d)->tls_began != NULL)
		protocol_of(d)->tls_began(d);
	drive(d);
}

static void on_drained(struct conn *c)
{
	struct dialog *d = dialog_of(c);

	dialog_give_owed_credits(d);
	say_more(d);
	if (protocol_of(d)->has_room != NULL)
		protocol_of(d)->has_room(d);
	drive(d);
}

static enum conn_buffer_policy on_buffers(struct conn *c, size_t bytes)
{
	return dialog_charge_buffers(dialog_of(c), bytes);
}

static void on_deadline(struct conn *c)
{
	struct dialog *d = dialog_of(c);
	bool waiting = dialog_is_waiting(d);

	if (waiting && protocol_of(d)->prove != NULL)
		protocol_of(d)->prove(d);
	else if (is_stranger(d) || conn_out_bytes(c) == 0)
		dialog_bye(d, DIALOG_SILENT);
	else
		d->heard_ms = loop_now_ms(d->loop); /* it still reads */
	if (dialog_is_heard(d))
		conn_set_deadline(c, time_left(d, waiting));
}

static void on_closed(struct conn *c, enum conn_end why)
{
	char peer[CONN_ADDRESS_BYTES];
	struct dialog *d = dialog_of(c);

	log_debug("connection closed", LOG_SESSION(d->id), LOG_STR("why", conn_end_name(why)),
		  LOG_STR("peer", conn_peer(c, peer)));
	gauge_add(d->service->sessions, -1);
	(void)visitor_caller(&d->who, c, d->id); /* for what it still does */
	visitor_gone(&d->who);
	memory_charge_lower(&d->buffers, 0);
	d->conn = NULL;
	d->loop = conn_loop(c);
	d->listening = d->challenged = false;
	d->more = NULL;
	d->moved = NULL;
	dialog_drop_login(d);
	dialog_drop_login_check(d);
	dialog_drop_read(d);
	d->calling++;
	if (protocol_of(d)->closed != NULL)
		protocol_of(d)->closed(d, why);
	d->calling--;
	free_if_done(d);
}

const struct conn_handler dialog_handler = {
	.on_open = on_open,
	.on_input = on_input,
	.on_eof = on_eof,
	.on_tls = on_tls,
	.on_drained = on_drained,
	.on_buffers = on_buffers,
	.on_deadline = on_deadline,
	.on_moved = on_moved,
	.on_closed = on_closed,
};
