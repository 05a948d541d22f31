/* lmtp_store.c
 *
 *	next() -> create() -> subscribe() -> send_text() -> append() -> next()
 *
 * create() and subscribe() only for a mailbox that does not exist yet, send_text() only for a
 * message that was changed. After the last mailbox, note_receipt() records the delivery's receipt
 * unless an Append to the recipient's account has. */
#include "server/lmtp/lmtp_store.h"

#include "replication/router/upload.h"
#include "server/front/ask.h"
#include "server/imap/syntax/mailbox_name.h"
#include "server/lmtp/lmtp_origin.h"
#include "server/lmtp/lmtp_receipt.h"
#include "storage/base/arena.h"
#include "storage/base/mem.h"
#include "storage/base/special_use.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>
#include <unistd.h>

enum { STORE_MAGIC = 0x1d5704e1, PIECE_BYTES = 64 * 1024 };

struct store {
	uint32_t magic;
	struct lmtp_store_options o;
	size_t at;           /* of o.stores */
	size_t done;         /* that are durable */
	bool has_own_copy;   /* one of those is in the recipient's account */
	bool is_recorded;    /* that account has the receipt of the whole delivery */
	const char *account; /* whose the mailbox is */
	char *name;          /* of it; in the arena */

	uint64_t command_ms; /* front_command() at the beginning */
	Tm__Op op;
	void (*then)(struct store *s, Tm__Outcome outcome);
	struct arena arena; /* of this one of o.stores */
	Tm__CreateMailbox create;
	Tm__Subscribe subscribe;
	Tm__Append append;
	Tm__Receipt receipt;
	Tm__NoteReceipt note;
	Tm__AppendMessage message, *messages;
	Tm__Arrival arrival;

	struct upload *upload; /* of the changed message */
	off_t sent;
	bool all_sent;
	Tm__Outcome uploaded;
	struct loop_deferred deferred;
};

static char inbox[] = "INBOX";

static const Tm__SieveStore *now(const struct store *s)
{
	return s->o.stores[s->at];
}

/* Is the mailbox another account's? */
static bool is_others(const struct store *s)
{
	return s->account != s->o.account;
}

static bool is_last(const struct store *s)
{
	return s->at + 1 == s->o.count;
}

static bool wants_receipt(const struct store *s)
{
	return s->o.report != NULL && s->o.report->has_receipt;
}

/* ---- ops ---- */

static void on_op(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct store *s = data;

	(void)a;
	assert(s->magic == STORE_MAGIC);
	s->then(s, r->outcome);
}

static Tm__Op *begin_op(struct store *s, Tm__Op__WhatCase what)
{
	tm__op__init(&s->op);
	s->op.account = (char *)(uintptr_t)s->account;
	if (is_others(s))
		s->op.asker = (Tm__Asker *)(uintptr_t)lmtp_places_guest(s->o.places);
	else
		s->op.account_id = s->o.account_id.v;
	s->op.what_case = what;
	return &s->op;
}

/* The op is copied, because the router may need it for longer than the delivery waits (AK4). */
static void send_op(struct store *s, void (*then)(struct store *s, Tm__Outcome outcome))
{
	struct ask *a = ask_new(front_loop(s->o.front));

	if (s->o.origin != NULL && router_knows(front_router(s->o.front), FEATURE_HISTORY))
		s->op.who = s->o.origin->who;
	const Tm__Op *op = arena_copy_message(ask_arena(a), &s->op.base);

	*ask_op(a, op->account, op->what_case) = *op;
	s->then = then;
	ask_for_command(a, s->command_ms);
	ask_send_op(a, on_op, s);
}

bool lmtp_store_is_temporary(Tm__Outcome o)
{
	return o == TM__OUTCOME__UNAVAILABLE || o == TM__OUTCOME__UNKNOWN_FATE ||
	       o == TM__OUTCOME__WITHDRAWN || o == TM__OUTCOME__NO_ROOM ||
	       o == TM__OUTCOME__CHUNKS_MISSING || o == TM__OUTCOME__NOT_LEADER;
}

/* ---- the steps, the last first ---- */

static void next(struct store *s);

static void end(struct store *s, Tm__Outcome outcome)
{
	const struct lmtp_store_options o = s->o;

	if (outcome == TM__OUTCOME__DONE && !s->has_own_copy && o.origin != NULL)
		lmtp_origin_note(o.origin, o.front, o.message, o.report,
				 TM__HISTORY_KIND__NOT_KEPT);
	upload_drop(&s->upload);
	arena_free(&s->arena);
	s->magic = 0;
	free(s);
	o.done(o.data, outcome);
}

static void append(struct store *s);
static void begin_message(struct store *s);

static void be_inbox(struct store *s)
{
	s->account = s->o.account;
	s->name = inbox;
}

static void on_appended(struct store *s, Tm__Outcome outcome)
{
	if (outcome == TM__OUTCOME__DONE) {
		s->done++;
		s->has_own_copy = s->has_own_copy || !is_others(s);
		s->is_recorded = is_last(s) && !is_others(s);
	} else if (outcome == TM__OUTCOME__LIMIT && s->message.n_keywords > 0) {
		s->message.n_keywords = 0; /* the mailbox has no room for their names */
		append(s);
		return;
	} else if (is_others(s) && !lmtp_store_is_temporary(outcome)) {
		upload_drop(&s->upload);
		be_inbox(s);
		begin_message(s);
		return;
	} else if (lmtp_store_is_temporary(outcome) || s->done == 0) {
		end(s, outcome);
		return;
	}
	upload_drop(&s->upload);
	arena_reset(&s->arena);
	s->at++;
	next(s);
}

static void append(struct store *s)
{
	Tm__Op *op = begin_op(s, TM__OP__WHAT_APPEND);

	tm__append__init(&s->append);
	s->messages = &s->message;
	s->append.name = s->name;
	s->append.fall_back_inbox = s->name != inbox && !is_others(s);
	s->append.messages = &s->messages;
	s->append.n_messages = 1;
	if (wants_receipt(s)) {
		const Tm__Receipt *whole = &s->o.report->receipt;

		s->receipt = is_last(s) ? *whole : lmtp_receipt_of_copy(whole, s->at, s->name);
		s->append.receipt = &s->receipt;
	}
	op->append = &s->append;
	send_op(s, on_appended);
}

static void fill(struct store *s)
{
	if (s->o.origin != NULL && s->message.arrival != NULL) {
		lmtp_origin_tell(s->o.origin, s->o.front, &s->message, s->o.report, &s->arrival);
		if (is_others(s) || s->has_own_copy) /* the account counts each action once */
			s->arrival.n_actions = 0;
		s->message.arrival = &s->arrival;
	}
	s->message.system = now(s)->system;
	s->message.keywords = now(s)->keywords;
	s->message.n_keywords = now(s)->n_keywords;
	append(s);
}

/* We may have been in upload_finish(). */
static void on_uploaded(struct loop_deferred *d)
{
	struct store *s = (struct store *)((char *)d - offsetof(struct store, deferred));

	if (s->uploaded != TM__OUTCOME__DONE) {
		end(s, s->uploaded);
		return;
	}
	tm__append_message__init(&s->message);
	upload_fill(s->upload, &s->arena, &s->message);
	fill(s);
}

static void on_stored(void *data, Tm__Outcome outcome)
{
	struct store *s = data;

	s->uploaded = outcome;
	loop_defer(front_loop(s->o.front), &s->deferred, on_uploaded);
}

/* -1: it is up already. */
static int file_to_send(const struct store *s)
{
	uint32_t text = now(s)->text;

	if (text > 0 && text <= s->o.texts->count)
		return s->o.texts->at[text - 1];
	return is_others(s) ? lmtp_copy_file(s->o.original) : -1;
}

/* As much as the window takes; it may also be ready after all was sent. */
static void send_text(void *data)
{
	struct store *s = data;
	char piece[PIECE_BYTES];
	ssize_t n;

	if (s->all_sent)
		return;
	while ((n = pread(file_to_send(s), piece, sizeof(piece), s->sent)) > 0) {
		s->sent += n;
		if (!upload_put(s->upload, span_of(piece, (size_t)n)))
			return; /* until it is ready */
	}
	s->all_sent = true;
	upload_finish(s->upload);
}

void lmtp_store_put_original(struct upload *u, const char *address)
{
	if (address == NULL)
		return;
	g_autofree char *field = g_strdup_printf("X-Original-To: %s\r\n", address);

	(void)upload_put(u, span_str(field)); /* it fits any window */
}

static void begin_message(struct store *s)
{
	const struct upload_owner owner = { .data = s,
					    .ready = send_text,
					    .stored = on_stored,
					    .payer = { front_options(s->o.front)->memory,
						       s->o.account },
					    .command_ms = s->command_ms };

	if (file_to_send(s) < 0) {
		s->message = *s->o.message;
		fill(s);
		return;
	}
	s->sent = 0;
	s->all_sent = false;
	s->upload = upload_begin(front_router(s->o.front), s->account, 0, false, &owner);
	lmtp_store_put_original(s->upload, s->o.unshared_original);
	send_text(s);
}

static void on_subscribed(struct store *s, Tm__Outcome outcome)
{
	(void)outcome; /* it is there, that is enough */
	begin_message(s);
}

static void subscribe(struct store *s)
{
	tm__subscribe__init(&s->subscribe);
	s->subscribe.name = s->name;
	s->subscribe.on = true;
	begin_op(s, TM__OP__WHAT_SUBSCRIBE)->subscribe = &s->subscribe;
	send_op(s, on_subscribed);
}

static void on_created(struct store *s, Tm__Outcome outcome)
{
	if (outcome == TM__OUTCOME__DONE) {
		subscribe(s);
	} else if (lmtp_store_is_temporary(outcome)) {
		end(s, outcome);
	} else {
		if (outcome != TM__OUTCOME__NAME_EXISTS)
			s->name = inbox;
		begin_message(s);
	}
}

static void create(struct store *s)
{
	tm__create_mailbox__init(&s->create);
	s->create.name = s->name;
	s->create.special_use = special_use_bit(span_str(now(s)->use));
	if (!router_knows(front_router(s->o.front), FEATURE_ATOMIC_SET))
		s->create.special_use &= ~(uint32_t)USE_IMPORTANT;
	begin_op(s, TM__OP__WHAT_CREATE_MAILBOX)->create_mailbox = &s->create;
	send_op(s, on_created);
}

/* The name as it is kept; INBOX if none can be called so. */
static void find_mailbox(struct store *s)
{
	const char *asked = now(s)->mailbox;
	const struct lmtp_place *p =
		s->o.places == NULL ? NULL : lmtp_places_get(s->o.places, asked);
	struct mailbox_name name;

	be_inbox(s);
	if (p != NULL && p->name == NULL)
		return;
	mailbox_name_from_utf8(span_str(p == NULL ? asked : p->name), &s->arena, &name);
	if (name.fault != MAILBOX_NAME_GOOD)
		return;
	if (p != NULL && p->account != NULL)
		s->account = p->account;
	if (is_others(s) || !mailbox_name_is_inbox(name.utf8))
		s->name = arena_strdup(&s->arena, name.utf8);
}

static void on_receipt_noted(struct store *s, Tm__Outcome outcome)
{
	(void)outcome; /* the delivery is complete without it */
	end(s, TM__OUTCOME__DONE);
}

static void note_receipt(struct store *s)
{
	tm__note_receipt__init(&s->note);
	s->note.receipt = &s->o.report->receipt;
	s->account = s->o.account;
	begin_op(s, TM__OP__WHAT_NOTE_RECEIPT)->note_receipt = &s->note;
	send_op(s, on_receipt_noted);
}

static void next(struct store *s)
{
	if (s->at == s->o.count) {
		if (wants_receipt(s) && !s->is_recorded)
			note_receipt(s);
		else
			end(s, TM__OUTCOME__DONE);
		return;
	}
	find_mailbox(s);
	if (now(s)->create && s->name != inbox && !is_others(s))
		create(s);
	else
		begin_message(s);
}

static void on_begun(struct loop_deferred *d)
{
	next((struct store *)((char *)d - offsetof(struct store, deferred)));
}

void lmtp_store_begin(const struct lmtp_store_options *o)
{
	struct store *s = mem_zalloc(1, sizeof(*s));

	s->magic = STORE_MAGIC;
	s->o = *o;
	s->command_ms = front_command(o->front);
	arena_init(&s->arena);
	loop_defer(front_loop(o->front), &s->deferred, on_begun);
}
