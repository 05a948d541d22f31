/* clients.c: ops of an owner, of guests whose rights come and go, and of one client that changes
 * these and the quota; each is repeated until it is answered, and the model hears of it. */
#include "tests/sim/sim_storage/clients.h"

#include "tests/sim/lib/sim_compare.h"

#include "storage/base/flag_bits.h"

#include <assert.h>
#include <string.h>

/* ---- rights, quota and the like ---- */

static bool is_setter(const struct client *c)
{
	return c == &c->sim->clients[SETTER];
}

static bool is_guest(const struct client *c)
{
	return c >= &c->sim->clients[GUESTS] && !is_setter(c);
}

/* What is in force begins to change, or has changed, while others wait for answers. */
static void note_force(struct sim *s)
{
	for (unsigned i = 0; i < CLIENTS; i++) {
		s->clients[i].could |= sim_setting_could(&s->setting);
		s->clients[i].surely &= sim_setting_surely(&s->setting);
	}
}

static void begin_setting(struct sim *s)
{
	const struct sim_mailbox *boxes = s->model.mailboxes;

	sim_setting_draw(&s->setting, &s->random, boxes[0].count + boxes[1].count);
	note_force(s);
}

static void setting_answered(struct sim *s, const Tm__OpResult *r)
{
	bool done = r->outcome == TM__OUTCOME__DONE;

	if (!done && r->outcome != TM__OUTCOME__UNAVAILABLE && r->outcome != TM__OUTCOME__NO_ROOM)
		sim_model_wrong(&s->model, "a setting was refused: %d", (int)r->outcome);
	if (done && s->setting.what == TM__OP__WHAT_SET_RIGHTS)
		sim_model_setting(&s->model, s->setting.mailbox);
	else if (done && sim_setting_renews(&s->setting))
		sim_model_setting(&s->model, SIM_MAILBOXES);
	sim_setting_answered(&s->setting, done);
	note_force(s);
}

/* Does the answer agree with what was in force? */
static bool agrees(const struct client *c, const Tm__OpResult *r)
{
	struct sim_model *m = &c->sim->model;
	unsigned needs = c->ask.kind == SIM_MOVE ? SIM_MAY_0 | SIM_MAY_1
			 : c->ask.mailbox == 0   ? SIM_MAY_0
						 : SIM_MAY_1;

	if (!is_guest(c))
		needs = 0;
	if (c->ask.kind == SIM_ANNOTATE && !c->ask.for_all && r->outcome == TM__OUTCOME__DONE)
		needs = 0; /* who may read may have notes of his own */
	if (r->outcome == TM__OUTCOME__OVER_QUOTA && (c->surely & SIM_UNLIMITED) != 0)
		return sim_model_wrong(m, "over a quota that there was not");
	if (r->outcome == TM__OUTCOME__DONE && (c->could & needs) != needs)
		return sim_model_wrong(m, "a right that was taken away is back");
	if ((r->outcome == TM__OUTCOME__NO_PERMISSION || r->outcome == TM__OUTCOME__NO_MAILBOX) &&
	    (c->surely & needs) == needs)
		return sim_model_wrong(m, "a right that was given is gone");
	return true;
}

/* ---- asking ---- */

static void answer(struct op_job *j, const Tm__OpResult *r)
{
	struct client *c = (struct client *)((char *)j - offsetof(struct client, job));
	struct sim *s = c->sim;

	if (sim_disk_is_dead(s->disk) || r == NULL || !c->sent)
		return; /* who answers is dead already */
	c->sent = false;
	if (r->outcome == TM__OUTCOME__UNKNOWN_FATE) {
		if (!kv_is_unreadable(s->node->db->state_kv)) /* otherwise it asks again */
			sim_model_wrong(&s->model, "unknown fate on a disk that works");
		return;
	}
	if (c->state == UPLOADING) {
		c->state = r->outcome == TM__OUTCOME__DONE ? ASKING : IDLE;
		return;
	}
	if (r->outcome == TM__OUTCOME__CHUNKS_MISSING) {
		c->state = UPLOADING; /* certainly did not happen */
		c->number++;
		return;
	}
	c->state = IDLE; /* a refusal is certain, also of what was sent to one that died */
	if (is_setter(c))
		setting_answered(s, r);
	else if (r->outcome != TM__OUTCOME__UNAVAILABLE && agrees(c, r))
		sim_model_answered(&s->model, &c->ask, r);
}

static ProtobufCBinaryData encode_range(struct client *c)
{
	size_t n = varint_put(c->uids, 1);

	n += varint_put(c->uids + n, c->ask.lo - 1);
	n += varint_put(c->uids + n, c->ask.hi - c->ask.lo);
	return (ProtobufCBinaryData){ n, c->uids };
}

static size_t set_keywords(struct client *c)
{
	size_t n = 0;

	for (unsigned i = 0; i < SIM_KEYWORDS; i++)
		if ((c->ask.keywords & (1u << i)) != 0)
			c->keywords[n++] = (char *)(uintptr_t)sim_keyword(i);
	return n;
}

static void make_append(struct client *c)
{
	guid g = sim_body_guid(c->ask.body);
	size_t bytes = sim_body_bytes(c->ask.body);

	assert(bytes <= sizeof(c->body));
	memcpy(c->guid, g.b, sizeof(c->guid));
	sim_body_text(c->ask.body, c->body);
	tm__append__init(&c->append);
	tm__append_message__init(&c->message);
	c->messages[0] = &c->message;
	c->append.mailbox = c->sim->model.mailboxes[c->ask.mailbox].id;
	c->append.messages = c->messages;
	c->append.n_messages = 1;
	c->message.guid = (ProtobufCBinaryData){ 16, c->guid };
	c->message.size = bytes;
	c->message.chunks = c->ask.chunks;
	if (c->ask.chunks == 0)
		c->message.body = (ProtobufCBinaryData){ bytes, (uint8_t *)c->body };
	c->message.shape = (ProtobufCBinaryData){ 5, (uint8_t *)(uintptr_t) "shape" };
	c->message.system = c->ask.system;
	c->message.n_keywords = set_keywords(c);
	c->message.keywords = c->keywords;
	c->op.what_case = TM__OP__WHAT_APPEND;
	c->op.append = &c->append;
}

static void make_chunk(struct client *c)
{
	make_append(c);
	tm__put_chunk__init(&c->chunk);
	c->chunk.guid = c->message.guid;
	c->chunk.bytes = (ProtobufCBinaryData){ c->message.size, (uint8_t *)c->body };
	c->op.client.len = 0;
	c->op.what_case = TM__OP__WHAT_PUT_CHUNK;
	c->op.put_chunk = &c->chunk;
}

static void make_store(struct client *c)
{
	tm__store_flags__init(&c->store);
	c->store.mailbox = c->sim->model.mailboxes[c->ask.mailbox].id;
	c->store.uids = encode_range(c);
	c->store.mode = c->ask.mode;
	c->store.system = c->ask.system;
	c->store.n_keywords = set_keywords(c);
	c->store.keywords = c->keywords;
	c->store.conditional = c->ask.conditional;
	c->store.unchangedsince = c->ask.unchangedsince;
	c->op.what_case = TM__OP__WHAT_STORE_FLAGS;
	c->op.store_flags = &c->store;
}

static void make_notes(struct client *c)
{
	make_store(c);
	c->store.system = 0;
	c->store.n_keywords = 0;
	tm__store_notes__init(&c->notes);
	tm__note_value__init(&c->value);
	c->values[0] = &c->value;
	c->value.name = (char *)(uintptr_t)SIM_NOTE_NAME;
	c->value.shared = c->ask.for_all;
	c->value.remove = c->ask.value == 0;
	c->value.value = (ProtobufCBinaryData){ c->ask.value, (uint8_t *)(uintptr_t)SIM_NOTE_TEXT };
	c->notes.which = &c->store;
	c->notes.values = c->values;
	c->notes.n_values = 1;
	c->op.what_case = TM__OP__WHAT_STORE_NOTES;
	c->op.store_notes = &c->notes;
}

static void make_expunge(struct client *c)
{
	tm__expunge__init(&c->expunge);
	c->expunge.mailbox = c->sim->model.mailboxes[c->ask.mailbox].id;
	c->expunge.uids = encode_range(c);
	c->expunge.only_deleted = c->ask.only_deleted;
	c->op.what_case = TM__OP__WHAT_EXPUNGE;
	c->op.expunge = &c->expunge;
}

static void make_move(struct client *c)
{
	tm__copy__init(&c->copy);
	c->copy.source = c->sim->model.mailboxes[c->ask.mailbox].id;
	c->copy.uids = encode_range(c);
	c->copy.target = (char *)(uintptr_t)(c->ask.mailbox == 0 ? "Box" : "INBOX");
	c->copy.move = true;
	c->op.what_case = TM__OP__WHAT_COPY;
	c->op.copy = &c->copy;
}

static void make_op(struct client *c)
{
	switch (c->ask.kind) {
	case SIM_APPEND: c->state == UPLOADING ? make_chunk(c) : make_append(c); break;
	case SIM_STORE: make_store(c); break;
	case SIM_ANNOTATE: make_notes(c); break;
	case SIM_EXPUNGE: make_expunge(c); break;
	case SIM_MOVE: make_move(c); break;
	}
}

/* The op once more, or for the first time, to the process that runs now. */
static void send(struct client *c)
{
	tm__op__init(&c->op);
	c->op.client = (ProtobufCBinaryData){ sizeof(c->id), c->id };
	c->op.number = c->number;
	c->op.account = (char *)(uintptr_t)account_name;
	c->op.asker = is_guest(c) ? (Tm__Asker *)(uintptr_t)sim_guest() : NULL;
	if (is_setter(c))
		sim_setting_fill(&c->sim->setting, &c->op);
	else
		make_op(c);
	c->job = (struct op_job){ .op = &c->op, .reply = answer, .expires_ms = UINT64_MAX };
	c->sent = partition_offer_op(c->sim->partition, &c->job) == OK;
}

static void draw_uids(struct sim *s, struct sim_ask *a)
{
	uint32_t uidnext = s->model.mailboxes[a->mailbox].uidnext + 3;

	a->lo = 1 + (uint32_t)sim_below(&s->random, uidnext);
	a->hi = a->lo + (uint32_t)sim_below(&s->random, 5);
}

static struct sim_ask draw(struct sim *s, unsigned reader)
{
	struct sim_ask a = { .mailbox = (unsigned)sim_below(&s->random, SIM_MAILBOXES),
			     .reader = reader };
	uint64_t dice = s->is_late ? 50 : sim_below(&s->random, 100);

	a.system = (uint32_t)sim_below(&s->random, FLAG_SYSTEM_ALL + 1);
	a.keywords = sim_chance(&s->random, 30) ? (uint32_t)sim_below(&s->random, 8) : 0;
	draw_uids(s, &a);
	if (dice < 35) {
		a.kind = SIM_APPEND;
		a.body = ++s->bodies;
		a.chunks = sim_chance(&s->random, 30);
	} else if (dice < 80) {
		a.kind = dice < 68 ? SIM_STORE : SIM_ANNOTATE;
		a.value = (unsigned)sim_below(&s->random, SIM_VALUES);
		a.for_all = sim_chance(&s->random, 40);
		a.mode = (Tm__StoreMode)sim_below(&s->random, 3);
		a.conditional = sim_chance(&s->random, 50);
		a.unchangedsince = sim_highest(&s->model.mailboxes[a.mailbox], reader) +
				   sim_below(&s->random, 6) - (sim_chance(&s->random, 30) ? 1 : 0);
	} else if (dice < 90) {
		a.kind = SIM_EXPUNGE;
		a.only_deleted = sim_chance(&s->random, 50);
	} else {
		a.kind = SIM_MOVE;
		a.hi = a.lo + (uint32_t)sim_below(&s->random, 2);
	}
	return a;
}

void storage_client_step(struct client *c, bool new_ones)
{
	if (c->sent)
		return;
	if (c->state == IDLE) {
		if (!new_ones || (c->sim->is_late && is_setter(c)))
			return;
		c->number++;
		c->could = sim_setting_could(&c->sim->setting);
		c->surely = sim_setting_surely(&c->sim->setting);
		c->state = ASKING;
		if (is_setter(c)) {
			begin_setting(c->sim);
		} else {
			c->ask = draw(c->sim, is_guest(c) ? SIM_GUEST : SIM_OWNER);
			if (c->ask.kind == SIM_APPEND && c->ask.chunks > 0)
				c->state = UPLOADING;
		}
	}
	send(c);
}

/* ---- one op after the other ---- */

static void answer_now(struct op_job *j, const Tm__OpResult *r)
{
	struct client *c = (struct client *)((char *)j - offsetof(struct client, job));

	assert(r != NULL);
	c->sent = false;
	c->outcome = r->outcome;
	if (r->what_case == TM__OP_RESULT__WHAT_MAILBOX)
		c->sim->model.mailboxes[1].id = r->mailbox->mailbox;
}

Tm__Outcome storage_ask_now(struct client *c, Tm__Op__WhatCase what, void *body)
{
	struct sim *s = c->sim;

	tm__op__init(&c->op);
	c->op.client = (ProtobufCBinaryData){ sizeof(c->id), c->id };
	c->op.number = ++c->number;
	c->op.account = (char *)(uintptr_t)account_name;
	c->op.asker = is_guest(c) ? (Tm__Asker *)(uintptr_t)sim_guest() : NULL;
	c->op.what_case = what;
	c->op.put_chunk = body; /* any of the union */
	c->job = (struct op_job){ .op = &c->op, .reply = answer_now, .expires_ms = UINT64_MAX };
	c->sent = true;
	partition_offer_op(s->partition, &c->job);
	while (c->sent) {
		sim_loop_turn(s->loop);
		log_step(s->node->db->log);
		sim_workpool_run(s->node->loaders);
		sim_clock_advance(1);
	}
	return c->outcome;
}
