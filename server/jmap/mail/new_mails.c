#include "server/jmap/mail/new_mails.h"

#include "replication/router/carry.h"
#include "replication/router/upload.h"
#include "server/dialog/dialog.h"
#include "server/dialog/message_limit.h"
#include "server/jmap/call/account.h"
#include "server/jmap/form/header_form.h"
#include "server/jmap/form/ids.h"
#include "server/jmap/form/keyword.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/mail/email_facts.h"
#include "server/jmap/mail/mail_methods.h"
#include "server/jmap/mail/mailboxes.h"
#include "storage/base/guid.h"
#include "storage/base/right_bits.h"
#include "storage/mail/date.h"
#include "storage/mail/mail_build.h"

#include <glib.h>
#include <string.h>

struct new_mail {
	struct new_mail *next;
	struct jmap_call *call;
	struct new_mails *all;
	const char *name; /* as the client calls it */
	uint64_t *mailboxes;
	size_t mailbox_count;
	struct keyword_flags flags;
	bool has_date;
	int64_t received;
	guid guid; /* once its bytes are there, as is the next */
	uint64_t size;
	struct carry *carry;
	struct upload *upload;
	struct buf bytes;
	size_t put;               /* so many are on their way */
	struct mail_writer *rest; /* refills `bytes`; NULL: nothing follows */
	Tm__EmailChange *change;  /* what puts it into its mailboxes */
	jmap_step *then;
};

/* ---- what it is to be ---- */

json_t *clean_keywords(const json_t *keywords)
{
	json_t *clean = json_object(), *value;
	bool are_valid = json_is_object(keywords);
	const char *name;

	json_object_foreach ((json_t *)(uintptr_t)keywords, name, value) {
		char *lower = g_ascii_strdown(name, -1);

		are_valid = are_valid && json_is_true(value) && keyword_is_valid(name);
		(void)json_object_set_new(clean, lower, json_true());
		g_free(lower);
	}
	if (are_valid)
		return clean;
	json_decref(clean);
	return NULL;
}

json_t *clean_mailboxes(const struct jmap_call *c, const json_t *ids, const json_t *mailboxes)
{
	json_t *clean = json_object(), *value;
	bool are_valid = json_object_size(ids) > 0;
	const char *id;

	json_object_foreach ((json_t *)(uintptr_t)ids, id, value) {
		are_valid = are_valid && json_is_true(value) &&
			    json_object_get(mailboxes, set_id(c, id)) != NULL;
		(void)json_object_set_new(clean, set_id(c, id), json_true());
	}
	if (are_valid)
		return clean;
	json_decref(clean);
	return NULL;
}

static void take_mailboxes(struct new_mail *m, const json_t *ids)
{
	struct jmap_call *c = m->call;
	json_t *value;
	const char *id;

	m->mailboxes = arena_alloc(jmap_arena(c), json_object_size(ids) * sizeof(*m->mailboxes));
	json_object_foreach ((json_t *)(uintptr_t)ids, id, value)
		(void)jmap_read_mailbox_id(jmap_partition(c), id,
					   &m->mailboxes[m->mailbox_count++]);
}

static bool take_date(struct new_mail *m, const json_t *date)
{
	const char *text = json_string_value(date);
	GDateTime *at = text == NULL ? NULL : g_date_time_new_from_iso8601(text, NULL);

	if (date == NULL || json_is_null(date))
		return true;
	if (at == NULL)
		return false;
	m->has_date = true;
	m->received = g_date_time_to_unix(at);
	g_date_time_unref(at);
	return true;
}

struct new_mail *new_mail_of(struct jmap_call *c, const char *name, const json_t *object,
			     const json_t *mailboxes, json_t *wrong)
{
	struct new_mail *m = arena_zalloc(jmap_arena(c), sizeof(*m));
	json_t *said = json_object_get(object, "keywords"), *none = json_object();
	json_t *keywords = clean_keywords(said == NULL || json_is_null(said) ? none : said);
	json_t *ids = clean_mailboxes(c, json_object_get(object, "mailboxIds"), mailboxes);

	m->call = c;
	m->name = arena_strdup(jmap_arena(c), span_str(name));
	if (ids == NULL)
		property_add(wrong, "mailboxIds");
	if (keywords == NULL)
		property_add(wrong, "keywords");
	if (!take_date(m, json_object_get(object, "receivedAt")))
		property_add(wrong, "receivedAt");
	if (json_object_size(wrong) == 0) {
		take_mailboxes(m, ids);
		m->flags = keywords_flags(jmap_arena(c), keywords, NULL);
	}
	json_decref(none);
	json_decref(keywords);
	json_decref(ids);
	return json_object_size(wrong) == 0 ? m : NULL;
}

bool new_mail_is_dated(const struct new_mail *m, int64_t received)
{
	return m->has_date && m->received != received;
}

static const struct shown_mailbox *mailbox_of(const struct new_mail *m, size_t i)
{
	return mailbox_tree_at(mailboxes_last(m->call), m->mailboxes[i]);
}

/* The leader decides again (rule A1). */
static bool may_be_added(const struct new_mail *m)
{
	for (size_t i = 0; i < m->mailbox_count; i++)
		if ((mailbox_of(m, i)->rights & RIGHT_INSERT) == 0)
			return false;
	return true;
}

/* ---- its bytes ---- */

/* Of mail that comes without a date: when the last server got it. */
static void take_received(struct new_mail *m)
{
	struct span header =
		header_of_mail(span_of(m->bytes.at, MIN(m->bytes.bytes, EMAIL_HEADER_MAX_BYTES)));
	struct mail_date d;
	struct header_field f = { .name = { NULL, 0 } };

	while (!m->has_date && header_field_next(&header, &f) && !span_is(f.name, "Received"))
		;
	const char *date = m->has_date || !span_is(f.name, "Received")
				   ? NULL
				   : memrchr(f.value.at, ';', f.value.bytes);

	if (date == NULL)
		return;
	f.value.bytes -= (size_t)(date + 1 - f.value.at);
	f.value.at = date + 1;
	m->has_date = mail_date_parse(f.value, &d) == 0;
	m->received = m->has_date ? d.unix_seconds : 0;
}

static void drop_mail(void *data)
{
	struct new_mail *m = data;

	carry_drop(&m->carry);
	upload_drop(&m->upload);
	mail_writer_free(&m->rest);
	buf_free(&m->bytes);
}

void new_mail_set_rest(struct new_mail *m, struct mail_writer *rest)
{
	m->rest = rest;
}

static void end_mail(struct new_mail *m, Tm__Outcome outcome);

/* Replaces the bytes that were uploaded with the writer's next ones. */
static void refill(struct new_mail *m)
{
	buf_reset(&m->bytes);
	m->put = 0;
	if (!mail_writer_put(m->rest, &m->bytes, MESSAGE_CHUNK_BYTES))
		mail_writer_free(&m->rest);
	m->size += m->bytes.bytes;
}

static void put_more(void *data)
{
	struct new_mail *m = data;

	while (m->put < m->bytes.bytes || m->rest != NULL) {
		if (m->put == m->bytes.bytes)
			refill(m);
		Tm__Outcome outcome = m->size > message_limit(m->call->dialog->client.front)
					      ? TM__OUTCOME__TOO_BIG
					      : upload_outcome(m->upload);
		size_t n = MIN(m->bytes.bytes - m->put, MESSAGE_CHUNK_BYTES);

		if (outcome != TM__OUTCOME__DONE) {
			upload_drop(&m->upload);
			end_mail(m, outcome);
			return;
		}
		m->put += n;
		if (!upload_put(m->upload, span_of(m->bytes.at + m->put - n, n)))
			return;
	}
	upload_finish(m->upload);
}

/* ---- its ops ---- */

/* It is the same in all mailboxes. */
static Tm__AppendMessage *message_of(struct arena *a, const struct new_mail *m)
{
	Tm__AppendMessage *message = arena_alloc(a, sizeof(*message));

	tm__append_message__init(message);
	upload_fill(m->upload, a, message);
	message->system = m->flags.system;
	message->keywords = m->flags.names;
	message->n_keywords = m->flags.count;
	message->has_date = m->has_date;
	message->internaldate = m->received;
	return message;
}

/* One op for each of its mailboxes. */
static Tm__EmailChange *change_of(struct arena *a, const struct new_mail *m, Tm__Op__WhatCase what)
{
	Tm__EmailChange *change = arena_alloc(a, sizeof(*change));

	tm__email_change__init(change);
	change->ops = arena_alloc(a, m->mailbox_count * sizeof(*change->ops));
	for (size_t i = 0; i < m->mailbox_count; i++) {
		Tm__Op *op = change->ops[change->n_ops++] = arena_alloc(a, sizeof(*op));

		tm__op__init(op);
		op->what_case = what;
		arena_add_member(a, &op->base, what);
	}
	return change;
}

static void plan_append(struct arena *a, struct new_mail *m)
{
	Tm__AppendMessage **messages = arena_alloc(a, sizeof(*messages));

	messages[0] = message_of(a, m);
	m->guid = upload_body(m->upload).guid;
	m->size = messages[0]->size;
	m->change = change_of(a, m, TM__OP__WHAT_APPEND);
	for (size_t i = 0; i < m->mailbox_count; i++) {
		Tm__Append *op = m->change->ops[i]->append;

		op->mailbox = m->mailboxes[i];
		op->messages = messages;
		op->n_messages = 1;
	}
}

/* `in` is of one message, which gets the keywords of the new mail. */
static void plan_copy(struct arena *a, struct new_mail *m, Tm__CopyIn *in)
{
	Tm__CopiedFlags *flags = in->flags[0];

	in->keywords = m->flags.names;
	in->n_keywords = flags->n_keywords = m->flags.count;
	flags->system = m->flags.system;
	flags->keywords = arena_alloc(a, (m->flags.count + 1) * sizeof(*flags->keywords));
	for (uint32_t i = 0; i < m->flags.count; i++)
		flags->keywords[i] = i;
	m->change = change_of(a, m, TM__OP__WHAT_COPY_IN);
	for (size_t i = 0; i < m->mailbox_count; i++) {
		Tm__CopyIn *op = m->change->ops[i]->copy_in;

		*op = *in;
		op->target = arena_strdup(a, span_str(mailbox_of(m, i)->path));
		if (set_leader_is_atomic(m->call))
			op->target_mailbox = m->mailboxes[i];
	}
}

static void add(struct new_mails *all, struct new_mail *m)
{
	if (all->first == NULL)
		all->first = m;
	else
		all->last->next = m;
	all->last = m;
	all->count++;
}

/* A full disk fails the whole call. Otherwise a call that replaces a draft would continue, and
 * destroy the old version without having stored the new one. */
static void refuse_disk_full(struct jmap_call *c)
{
	jmap_refuse_outcome(c, TM__OUTCOME__NO_ROOM);
}

/* DONE: its bytes are there, and it has its change. */
static void end_mail(struct new_mail *m, Tm__Outcome outcome)
{
	buf_free(&m->bytes);
	mail_writer_free(&m->rest);
	if (outcome == TM__OUTCOME__NO_ROOM) {
		jmap_go_on(m->call, refuse_disk_full);
		return;
	}
	if (outcome == TM__OUTCOME__DONE && !set_fits(&m->all->op_bytes, m->change))
		outcome = TM__OUTCOME__TOO_MANY;
	if (outcome == TM__OUTCOME__DONE)
		add(m->all, m);
	else
		set_refuse_outcome(m->call, "notCreated", m->name, outcome);
	jmap_go_on(m->call, m->then);
}

/* False: it is refused. */
static bool begin_mail(struct new_mail *m, struct new_mails *all, jmap_step *then)
{
	m->all = all;
	m->then = then;
	jmap_at_end(m->call, drop_mail, m);
	if (!may_be_added(m))
		end_mail(m, TM__OUTCOME__NO_PERMISSION);
	else if (m->size > message_limit(m->call->dialog->client.front))
		end_mail(m, TM__OUTCOME__TOO_BIG);
	else
		return true;
	return false;
}

static void on_stored(void *data, Tm__Outcome outcome)
{
	struct new_mail *m = data;

	if (outcome == TM__OUTCOME__DONE)
		plan_append(jmap_arena(m->call), m);
	end_mail(m, outcome);
}

void new_mail_store(struct jmap_call *c, struct new_mails *all, struct new_mail *m,
		    struct buf *bytes, jmap_step *then)
{
	const struct upload_owner owner = { .data = m,
					    .ready = put_more,
					    .stored = on_stored,
					    .counts = true,
					    .payer = dialog_payer(c->dialog),
					    .command_ms = c->dialog->client.command_ms };

	m->bytes = *bytes;
	m->size = bytes->bytes;
	*bytes = (struct buf){ 0 };
	if (!begin_mail(m, all, then))
		return;
	take_received(m);
	m->upload = upload_begin(front_router(c->dialog->client.front), c->account, m->bytes.bytes,
				 true, &owner);
	jmap_wait(c);
	put_more(m);
}

static void on_carried(void *data, const Tm__OpResult *r)
{
	struct new_mail *m = data;
	struct arena *a = jmap_arena(m->call);

	if (r->outcome == TM__OUTCOME__DONE)
		plan_copy(a, m, arena_copy_message(a, &carry_cargo(m->carry)->base));
	m->carry = NULL;
	end_mail(m, r->outcome);
}

void new_mail_copy(struct jmap_call *c, struct new_mails *all, struct new_mail *m,
		   const Tm__Email *original, jmap_step *then)
{
	const struct visitor *who = &c->dialog->who;
	const struct jmap_shared *from = c->shared_from;
	struct uidset uid = { 0 };
	const struct carry_order order = { .from_account = from == NULL ? who->account : from->name,
					   .from_asker = from == NULL ? &who->asker : &from->asker,
					   .mailbox = { original->places[0]->mailbox },
					   .uids = &uid,
					   .to_account = c->account,
					   .to_mailbox = "",
					   .command_ms = c->dialog->client.command_ms,
					   .ahead_only = true };

	memcpy(m->guid.b, original->guid.data, sizeof(m->guid.b));
	m->size = original->size;
	if (!begin_mail(m, all, then))
		return;
	uidset_add(&uid, original->places[0]->uid);
	m->carry = carry_begin(front_router(c->dialog->client.front), &order, on_carried, m);
	uidset_free(&uid);
	jmap_wait(c);
}

/* ---- the op ---- */

/* Keywords that a guest may not set are left out (rule H5), which the client has to know. */
static void tell_created(const struct new_mail *m, const Tm__Email *e)
{
	bool has_all = e->n_places == 0 ||
		       (e->system == m->flags.system && e->n_keywords == m->flags.count);
	json_t *facts = email_facts(jmap_partition(m->call), e,
				    EMAIL_BLOB_ID | EMAIL_THREAD_ID | EMAIL_SIZE |
					    (has_all ? 0 : EMAIL_KEYWORDS));

	set_created(m->call, m->name, json_string_value(json_object_get(facts, "id")), facts);
}

/* It is where the client may not read, or was taken away at once: its thread is not known. */
static void tell_unseen(struct new_mail *m)
{
	Tm__Email e = TM__EMAIL__INIT;

	e.guid = (ProtobufCBinaryData){ sizeof(m->guid.b), m->guid.b };
	e.thread = guid_fold(m->guid.b);
	e.size = m->size;
	tell_created(m, &e);
}

static void finish(struct jmap_call *c)
{
	struct new_mails *all = c->state;

	for (struct new_mail *m = all->first; m != NULL; m = m->next)
		if (json_object_get(json_object_get(c->result, "created"), m->name) == NULL &&
		    json_object_get(json_object_get(c->result, "notCreated"), m->name) == NULL)
			tell_unseen(m);
	all->then(c);
}

static void on_facts(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct new_mails *all = c->state;

	for (size_t i = 0; f->emails != NULL && i < f->emails->n_emails; i++)
		for (const struct new_mail *m = all->first; m != NULL; m = m->next)
			if (memcmp(m->guid.b, f->emails->emails[i]->guid.data, sizeof(guid)) == 0)
				tell_created(m, f->emails->emails[i]);
	if (f->end && f->outcome != TM__OUTCOME__DONE)
		jmap_refuse_outcome(c, f->outcome);
	else if (f->end)
		finish(c);
}

/* Threads are known afterwards. */
static void read_facts(struct jmap_call *c, const Tm__EmailsResult *r)
{
	struct new_mails *all = c->state;
	struct arena *a = jmap_arena(c);
	Tm__ReadEmails *what = jmap_read(c, TM__READ__WHAT_EMAILS)->emails;
	size_t i = 0;

	what->guids = arena_alloc(a, all->count * sizeof(*what->guids));
	for (const struct new_mail *m = all->first; m != NULL; m = m->next, i++) {
		if (r->outcomes[i] == TM__OUTCOME__DONE)
			what->guids[what->n_guids++] =
				arena_copy_bytes(a, span_of(m->guid.b, sizeof(m->guid.b)));
		else
			set_refuse_outcome(c, "notCreated", m->name, r->outcomes[i]);
	}
	jmap_send_read(c, on_facts);
}

static void on_added(struct jmap_call *c, const Tm__OpResult *r)
{
	struct new_mails *all = c->state;

	if (!set_take(c, all->states, r))
		return;
	if (r->outcome == TM__OUTCOME__DONE && r->emails->n_outcomes == all->count)
		read_facts(c, r->emails);
	else
		jmap_refuse_outcome(c, r->outcome);
}

void new_mails_add(struct jmap_call *c, struct new_mails *all, jmap_step *then)
{
	struct arena *a = jmap_arena(c);

	all->then = then;
	if (all->count == 0) {
		then(c);
		return;
	}
	Tm__Op *op = jmap_op(c, TM__OP__WHAT_CHANGE_EMAILS);
	Tm__ChangeEmails *all_of = op->change_emails;

	all_of->changes = arena_alloc(a, all->count * sizeof(*all_of->changes));
	for (const struct new_mail *m = all->first; m != NULL; m = m->next)
		all_of->changes[all_of->n_changes++] = m->change;
	set_ask_states(c, op, all->states);
	jmap_send_op(c, on_added);
}
