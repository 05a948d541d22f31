#include "tests/unit/play_world.h"

#include "tests/unit/play_node.h"
#include "tests/unit/play_office.h"

#include "server/auth/scram.h"
#include "storage/base/err.h"
#include "storage/base/flag_bits.h"
#include "storage/base/uidset.h"

#include <assert.h>
#include <glib.h>

enum { APPEND_AT_ONCE = 100 };

static struct {
	struct op_call call;
	uint64_t number, appended;
	bool done;
	uint32_t first_uid;
} other;

static void other_is_answered(struct op_call *c, const Tm__OpResult *r)
{
	(void)c;
	assert(r->outcome == TM__OUTCOME__DONE);
	other.done = true;
	if (r->what_case == TM__OP_RESULT__WHAT_UIDS)
		other.first_uid = r->uids->first_uid;
}

/* `what`: any of the union. */
static void other_does(Tm__Op__WhatCase kind, void *what)
{
	static uint8_t client[16] = { 1 };
	Tm__Op *op = &other.call.op;

	other.call = (struct op_call){ .done = other_is_answered };
	tm__op__init(op);
	op->client = (ProtobufCBinaryData){ sizeof(client), client };
	op->number = ++other.number;
	op->account = (char *)(uintptr_t) "alice";
	op->what_case = kind;
	op->put_chunk = what;
	other.done = false;
	play_office_pass(front_router(play_node_front(0)), &other.call);
	play_node_work();
	assert(other.done);
}

static struct mailbox *mailbox(const char *name)
{
	struct mailbox *m = account_mailbox_named(play_node_alice(), name);

	assert(m != NULL);
	return m;
}

/* "\Seen $Mine": words[] are the keywords of them. Returns the others. */
static uint32_t take_system(char **words, size_t *count)
{
	static const char *const names[] = { "\\Seen", "\\Answered", "\\Flagged", "\\Deleted",
					     "\\Draft" };
	uint32_t system = 0;

	*count = 0;
	for (size_t i = 0; words[i] != NULL; i++) {
		size_t k = 0;

		while (k < 5 && strcmp(words[i], names[k]) != 0)
			k++;
		if (k < 5)
			system |= 1u << k;
		else if (*words[i] != '\0')
			words[(*count)++] = words[i];
	}
	return system;
}

static void append(const char *name, const char *flags, const char *body, unsigned count)
{
	Tm__Append a = TM__APPEND__INIT;
	Tm__AppendMessage *all = g_new(Tm__AppendMessage, count);
	Tm__AppendMessage **list = g_new(Tm__AppendMessage *, count);
	uint64_t(*guids)[2] = g_malloc0_n(count, sizeof(*guids));
	char *text = g_strdup(flags);
	char *words[8] = { text, NULL };

	assert(strchr(flags, ' ') == NULL);
	for (unsigned i = 0; i < count; i++) {
		Tm__AppendMessage *m = list[i] = &all[i];

		tm__append_message__init(m);
		guids[i][0] = ++other.appended;
		m->guid = (ProtobufCBinaryData){ 16, (uint8_t *)guids[i] };
		m->size = strlen(body);
		m->body = (ProtobufCBinaryData){ m->size, (uint8_t *)(uintptr_t)body };
		m->system = take_system(words, &m->n_keywords);
		m->keywords = words;
	}
	a.name = (char *)(uintptr_t)name;
	a.messages = list;
	a.n_messages = count;
	other_does(TM__OP__WHAT_APPEND, &a);
	g_free(text);
	g_free(guids);
	g_free(list);
	g_free(all);
}

uint32_t world_append(const char *name, const char *flags, const char *body)
{
	append(name, flags, body, 1);
	return other.first_uid;
}

void world_append_many(const char *name, unsigned count)
{
	for (unsigned done = 0; done < count; done += APPEND_AT_ONCE)
		append(name, "", "x", MIN(count - done, APPEND_AT_ONCE));
}

static ProtobufCBinaryData only(uint32_t uid, struct arena *a)
{
	struct uidset set = { 0 };

	uidset_add(&set, uid);
	ProtobufCBinaryData d = uidset_encode_arena(&set, a);
	uidset_free(&set);
	return d;
}

void world_flag(const char *name, uint32_t uid, const char *flags)
{
	Tm__StoreFlags s = TM__STORE_FLAGS__INIT;
	struct arena a;
	char *text = g_strdup(flags);
	char *words[] = { text, NULL };

	arena_init(&a);
	s.mailbox = mailbox(name)->id.v;
	s.uids = only(uid, &a);
	s.mode = TM__STORE_MODE__REPLACE;
	s.system = take_system(words, &s.n_keywords);
	s.keywords = words;
	other_does(TM__OP__WHAT_STORE_FLAGS, &s);
	g_free(text);
	arena_free(&a);
}

void world_expunge(const char *name, uint32_t uid)
{
	Tm__Expunge e = TM__EXPUNGE__INIT;
	struct arena a;

	arena_init(&a);
	e.mailbox = mailbox(name)->id.v;
	e.uids = only(uid, &a);
	other_does(TM__OP__WHAT_EXPUNGE, &e);
	arena_free(&a);
}

void world_create(const char *name)
{
	Tm__CreateMailbox c = TM__CREATE_MAILBOX__INIT;

	c.name = (char *)(uintptr_t)name;
	other_does(TM__OP__WHAT_CREATE_MAILBOX, &c);
}

void world_delete(const char *name)
{
	Tm__DeleteMailbox d = TM__DELETE_MAILBOX__INIT;

	d.name = (char *)(uintptr_t)name;
	other_does(TM__OP__WHAT_DELETE_MAILBOX, &d);
}

void world_sign_out(void)
{
	Tm__ChangeAccount change = TM__CHANGE_ACCOUNT__INIT;

	change.sign_out = true;
	change.password = other.number + 1;
	other_does(TM__OP__WHAT_CHANGE_ACCOUNT, &change);
}

uint64_t world_modseq(const char *name)
{
	return mailbox(name)->pages->counters.highestmodseq;
}

void world_unload(const char *name)
{
	mailbox_unload(mailbox(name));
}

void world_begin(void)
{
	static struct scram_verifiers right;
	Tm__CreateAccount c = TM__CREATE_ACCOUNT__INIT;
	struct arena a;

	memset(&other, 0, sizeof(other));
	if (right.at[0].iterations == 0) {
		int rc = scram_make_verifiers(span_str("right"), 1, true, &right);

		assert(rc == OK);
	}
	arena_init(&a);
	c.n_verifiers = scram_to_messages(&right, &a, &c.verifiers);
	other_does(TM__OP__WHAT_CREATE_ACCOUNT, &c);
	arena_free(&a);
}
