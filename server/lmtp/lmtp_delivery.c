/* lmtp_delivery.c
 *
 *   LD1  a recipient is answered once, when its Append is; answers go out in the order of RCPT.
 *   LD2  250 is said only for an Append that was answered DONE: then it is durable.
 *   LD3  a partition that takes nothing for LMTP_CHUNK_STALL_SECONDS is given up, so that it does
 *        not hold up the others. Waiting for a busy network (N11) does not count. */
#include "server/lmtp/lmtp_delivery.h"

#include "replication/router/upload.h"
#include "server/auth/mail_name.h"
#include "server/lmtp/lmtp_filter.h"
#include "server/lmtp/lmtp_origin.h"
#include "server/lmtp/lmtp_receipt.h"
#include "server/lmtp/lmtp_store.h"
#include "server/sieve/scripts.h"
#include "storage/base/arena.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/pause.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

#define DELIVERY_MAGIC  0x1d371e4bu
#define RECIPIENT_MAGIC 0x4ec1b1e7u

enum recipient_state {
	RECIPIENT_WAITS, /* for its partition's upload */
	RECIPIENT_READY, /* may be sent */
	RECIPIENT_SENT,  /* its Append is under way */
	RECIPIENT_KNOWN, /* `outcome` is */
};

/* Another RCPT command that has led to the same account. */
struct further_address {
	char *address, *folder; /* as for lmtp_receipt_compute() */
};

struct lmtp_recipient {
	uint32_t magic;
	char *address;
	char *original; /* the address that the sender has used, if it differs; or NULL */
	bool is_alias, is_bound;
	char *account; /* its key */
	char *name;
	bool is_suspended;
	uint32_t paused;
	account_id account_id;
	char *folder; /* NULL: INBOX */
	unsigned names;
	struct lmtp_script own;
	struct memory_charge script_charge;
	char *reason; /* of the scripts, to reject it; NULL: they don't */
	struct lmtp_report report;
	struct further_address *further; /* those whose receipts are still to be recorded */
	size_t further_count;

	/* Once it belongs to a delivery. */
	struct lmtp_delivery *delivery;
	struct part *part;
	enum recipient_state state;
	Tm__Outcome outcome;
	uint64_t command_ms;        /* front_command() when it was SENT */
	struct front_client client; /* while SENT */
	struct op_call call;
	Tm__Append append;
	Tm__AppendMessage copy, *message; /* its part's, with what is said of this one */
	Tm__Arrival arrival;
};

/* The share of the recipients in one partition that have the same header. */
struct part {
	struct lmtp_delivery *delivery;
	partition_id id;
	const char *original; /* for its own X-Original-To; or NULL */
	char shared_payer[sizeof("(partition 65535, 65535)")]; /* see payer_of() */
	struct upload *upload;                                 /* NULL: given up */
	bool blocked;
	uint64_t blocked_since_ms;
	struct arena arena;
	Tm__AppendMessage message;
};

struct lmtp_delivery {
	uint32_t magic;
	struct front *front;
	struct lmtp_delivery_owner owner;
	bool dropped;
	bool finished;
	bool too_big;
	uint64_t max_bytes;
	uint64_t bytes;

	struct lmtp_filtering *filtering;
	struct lmtp_origin *origin;
	struct lmtp_recipient **recipients;
	size_t count;
	size_t answered;  /* of recipients, from the first */
	size_t in_flight; /* SENT */
	size_t late; /* Appends that the router still holds, although their recipient is KNOWN */
	struct part *parts;
	size_t part_count;

	struct loop_deferred deferred;
	struct loop_alarm stall;
};

/* ---- recipients ---- */

static char *must_strdup(struct span s)
{
	char *z = mem_alloc(s.bytes + 1);

	if (s.bytes != 0)
		memcpy(z, s.at, s.bytes);
	z[s.bytes] = '\0';
	return z;
}

struct lmtp_recipient *lmtp_recipient_new(struct span address,
					  const struct resolved_account *account, bool is_alias,
					  const char *folder)
{
	struct lmtp_recipient *r = mem_zalloc(1, sizeof(*r));

	r->magic = RECIPIENT_MAGIC;
	r->address = must_strdup(address);
	r->is_alias = is_alias;
	r->account = must_strdup(span_str(account->key));
	r->name = must_strdup(span_str(account->name));
	r->account_id = account->id;
	r->is_suspended = account->row->suspended != TM__SUSPENSION__NOT_SUSPENDED;
	r->paused = pause_in_force(account->row);
	r->report = (struct lmtp_report){ .account = r->account,
					  .account_id = account->id,
					  .address = r->address };
	r->folder = folder == NULL ? NULL : must_strdup(span_str(folder));
	if (account->is_full) {
		r->state = RECIPIENT_KNOWN;
		r->outcome = TM__OUTCOME__OVER_QUOTA;
	}
	return r;
}

void lmtp_recipient_set_names(struct lmtp_recipient *r, unsigned names)
{
	r->names = names;
}

void lmtp_recipient_set_original(struct lmtp_recipient *r, struct span address)
{
	assert(r->original == NULL);
	if (address.bytes > 0 && !span_eq(address, span_str(r->address)))
		r->report.address = r->original = must_strdup(address);
}

void lmtp_recipient_set_bound(struct lmtp_recipient *r, bool is_bound)
{
	r->is_bound = is_bound;
}

bool lmtp_recipient_is_bound(const struct lmtp_recipient *r)
{
	return r->is_bound;
}

void lmtp_recipient_set_scripts(struct lmtp_recipient *r, const struct scripts_result *read,
				struct memory_charge charge)
{
	assert(r->own.text == NULL && r->own.away == NULL);
	r->script_charge = charge;
	if (read->text.at != NULL)
		r->own = (struct lmtp_script){ .name = must_strdup(read->name),
					       .text = must_strdup(read->text),
					       .bytes = read->text.bytes };
	if (read->away.bytes > 0)
		r->own.away = must_strdup(read->away);
	forwarding_parse(read->forwarding, &r->own.forwarding);
}

void lmtp_recipient_merge(struct lmtp_recipient *r, struct lmtp_recipient *other)
{
	assert(strcmp(r->account, other->account) == 0);
	if (r->further_count < LMTP_FURTHER_ADDRESSES_MAX) {
		r->further = mem_resize(r->further, r->further_count + 1, sizeof(*r->further));
		r->further[r->further_count++] =
			(struct further_address){ must_strdup(span_str(other->report.address)),
						  g_steal_pointer(&other->folder) };
	}
	lmtp_recipient_free(other);
}

static void drop_last_address(struct lmtp_recipient *r)
{
	r->further_count--;
	free(r->further[r->further_count].address);
	free(r->further[r->further_count].folder);
}

void lmtp_recipient_free(struct lmtp_recipient *r)
{
	assert(r->magic == RECIPIENT_MAGIC && r->state != RECIPIENT_SENT);
	while (r->further_count > 0)
		drop_last_address(r);
	free(r->further);
	free(r->address);
	free(r->original);
	free(r->account);
	free(r->name);
	free(r->folder);
	free(r->own.name);
	free(r->own.text);
	free(r->own.away);
	forwarding_clear(&r->own.forwarding);
	memory_charge_lower(&r->script_charge, 0);
	free(r->reason);
	lmtp_report_free(&r->report);
	r->magic = 0;
	free(r);
}

const char *lmtp_recipient_address(const struct lmtp_recipient *r)
{
	return r->address;
}

const char *lmtp_recipient_original(const struct lmtp_recipient *r)
{
	return r->original;
}

const char *lmtp_recipient_account(const struct lmtp_recipient *r)
{
	return r->account;
}

const char *lmtp_recipient_name(const struct lmtp_recipient *r)
{
	return r->name;
}

const char *lmtp_recipient_reason(const struct lmtp_recipient *r)
{
	return r->reason;
}

/* ---- the end ---- */

static struct loop *loop_of(const struct lmtp_delivery *d)
{
	return front_loop(d->front);
}

static void delivery_free(struct lmtp_delivery *d)
{
	assert(d->in_flight == 0 && d->late == 0);
	loop_undefer(loop_of(d), &d->deferred);
	loop_alarm_clear(loop_of(d), &d->stall);
	for (size_t i = 0; i < d->part_count; i++) {
		upload_drop(&d->parts[i].upload);
		arena_free(&d->parts[i].arena);
	}
	for (size_t i = 0; i < d->count; i++)
		lmtp_recipient_free(d->recipients[i]);
	lmtp_filtering_free(&d->filtering);
	lmtp_origin_free(&d->origin);
	free(d->recipients);
	free(d->parts);
	d->magic = 0;
	free(d);
}

/* The last Append to end frees it otherwise. */
static void drop_delivery(struct lmtp_delivery *d)
{
	d->dropped = true;
	if (d->in_flight == 0 && d->late == 0)
		delivery_free(d);
}

static void know(struct lmtp_recipient *r, Tm__Outcome outcome)
{
	r->state = RECIPIENT_KNOWN;
	r->outcome = outcome;
}

/* ---- appending ---- */

static void on_appended(struct front_client *k, struct op_call *c, const Tm__OpResult *result);
static void on_append_late(struct front_client *k, struct op_call *c);

static void ignore_frame(struct front_client *k, struct read_call *c, const Tm__ReadFrame *f)
{
	(void)k;
	(void)c;
	(void)f;
}

static const struct front_client_ops recipient_ops = {
	.op_done = on_appended,
	.op_late = on_append_late,
	.read_frame = ignore_frame,
};

static void send_append(struct lmtp_delivery *d, struct lmtp_recipient *r)
{
	static char inbox[] = "INBOX";

	tm__op__init(&r->call.op);
	tm__append__init(&r->append);
	r->copy = r->part->message;
	r->message = &r->copy;
	if (r->copy.arrival != NULL) {
		lmtp_origin_tell(d->origin, d->front, &r->part->message, &r->report, &r->arrival);
		r->copy.arrival = &r->arrival;
	}
	r->append.name = r->folder != NULL ? r->folder : inbox;
	r->append.fall_back_inbox = r->folder != NULL;
	r->append.messages = &r->message;
	r->append.n_messages = 1;
	r->append.receipt = r->report.has_receipt ? &r->report.receipt : NULL;
	r->call.op.account = r->account;
	r->call.op.account_id = r->account_id.v;
	r->call.op.what_case = TM__OP__WHAT_APPEND;
	r->call.op.append = &r->append;
	front_client_init(&r->client, d->front, &recipient_ops, client_id_draw());
	r->client.who = d->origin->who;
	front_op(&r->client, &r->call);
}

static void on_filtered(void *data, Tm__Outcome outcome, const char *reason);

static void begin_filter(struct lmtp_delivery *d, struct lmtp_recipient *r)
{
	const struct lmtp_filter_options o = { .front = d->front,
					       .common = d->filtering,
					       .origin = d->origin,
					       .report = &r->report,
					       .address = r->address,
					       .original = r->original,
					       .unshared_original = r->part->original,
					       .is_alias = r->is_alias,
					       .account = r->account,
					       .name = r->name,
					       .is_suspended = r->is_suspended,
					       .paused = r->paused,
					       .account_id = r->account_id,
					       .folder = r->folder,
					       .names = r->names,
					       .own = &r->own,
					       .message = &r->part->message,
					       .done = on_filtered,
					       .data = r };

	lmtp_filter_begin(&o);
}

static void on_found_in_full_account(void *data, Tm__Outcome outcome)
{
	on_filtered(data, outcome == TM__OUTCOME__GONE ? TM__OUTCOME__OVER_QUOTA : outcome, NULL);
}

static void find_in_full_account(struct lmtp_delivery *d, struct lmtp_recipient *r)
{
	lmtp_receipt_find(&(struct lmtp_receipt_query){
		d->front, d->origin, &r->report, r->command_ms, on_found_in_full_account, r });
}

static void send_ready_ones(struct lmtp_delivery *d)
{
	for (size_t i = d->answered; i < d->count && d->in_flight < LMTP_APPENDS_MAX; i++) {
		struct lmtp_recipient *r = d->recipients[i];
		if (r->state != RECIPIENT_READY)
			continue;
		r->state = RECIPIENT_SENT;
		r->command_ms = front_command(d->front);
		d->in_flight++;
		if (r->part == NULL)
			find_in_full_account(d, r);
		else if (d->filtering != NULL &&
			 (d->filtering->global->count > 0 || r->own.text != NULL ||
			  r->own.away != NULL || r->own.forwarding.count > 0))
			begin_filter(d, r);
		else
			send_append(d, r);
	}
}

const char *lmtp_recipient_obstacle(const struct lmtp_recipient *r, Tm__Outcome outcome)
{
	static const struct {
		Tm__Outcome outcome;
		const char *text;
	} texts[] = {
		{ TM__OUTCOME__OVER_QUOTA, "the account is over quota" },
		{ TM__OUTCOME__TOO_BIG, "the message is too large" },
		{ TM__OUTCOME__NO_ACCOUNT, "no such account" },
		{ TM__OUTCOME__NO_ROOM, "the server's disk is full" },
		{ TM__OUTCOME__UNAVAILABLE,
		  "the account's partition is unavailable, or the memory limit is reached" },
		{ TM__OUTCOME__UNKNOWN_FATE,
		  "the server did not confirm that it stored the message" },
	};

	assert(outcome != TM__OUTCOME__DONE);
	if (r->report.obstacle != NULL)
		return r->report.obstacle;
	for (size_t i = 0; i < G_N_ELEMENTS(texts); i++)
		if (texts[i].outcome == outcome)
			return texts[i].text;
	return lmtp_store_is_temporary(outcome) ? "the account's partition is unavailable"
						: "the account has reached a limit";
}

void lmtp_recipient_record_failure(struct lmtp_recipient *r, bool is_deferred)
{
	const struct lmtp_delivery *d = r->delivery;
	const Tm__AppendMessage *m =
		r->part == NULL || r->part->upload == NULL ? NULL : &r->part->message;
	const char *what = is_deferred ? "deferred" : "refused";
	const char *why = lmtp_recipient_obstacle(r, r->outcome);
	char *detail = g_strdup_printf("%s, from %s",
				       r->outcome == TM__OUTCOME__OVER_QUOTA ? "mailbox full" : why,
				       d->origin->sender);

	assert(r->state == RECIPIENT_KNOWN && r->reason == NULL);
	lmtp_report_drop(&r->report, "filed");
	lmtp_seen(d->front, &r->report, what, detail);
	g_free(detail);
	if (r->report.obstacle == NULL && lmtp_store_is_temporary(r->outcome))
		return; /* the partition would not accept the note either */
	g_free(r->report.decision);
	r->report.decision = g_strdup_printf("%s: %s", what, why);
	lmtp_origin_note(d->origin, d->front, m, &r->report,
			 is_deferred ? TM__HISTORY_KIND__DEFERRED : TM__HISTORY_KIND__NOT_KEPT);
}

/* Send what may be sent, answer what may be answered. May free `d`. */
static void go_on(struct lmtp_delivery *d)
{
	struct lmtp_delivery_owner owner = d->owner;

	if (d->dropped) {
		drop_delivery(d);
		return;
	}
	send_ready_ones(d);
	while (d->answered < d->count && d->recipients[d->answered]->state == RECIPIENT_KNOWN) {
		struct lmtp_recipient *r = d->recipients[d->answered++];

		owner.answer(owner.data, r, r->outcome);
	}
	if (d->answered == d->count) {
		drop_delivery(d);
		owner.done(owner.data);
	}
}

/* Ends the state SENT, but records the further receipts of a complete delivery first. If that
 * fails, all the account's addresses are deferred, so that their retry begins with the first. */
static void finish_recipient(void *data, Tm__Outcome outcome)
{
	struct lmtp_recipient *r = data;
	struct lmtp_delivery *d = r->delivery;

	assert(r->magic == RECIPIENT_MAGIC && r->state == RECIPIENT_SENT);
	if (outcome == TM__OUTCOME__DONE && r->reason == NULL && r->report.has_receipt &&
	    r->further_count > 0) {
		const struct further_address *last = &r->further[r->further_count - 1];
		const Tm__Receipt receipt = lmtp_receipt_compute(d->origin->digest, r->account,
								 last->address, last->folder);

		drop_last_address(r);
		lmtp_receipt_add(&(struct lmtp_receipt_query){ d->front, d->origin, &r->report,
							       r->command_ms, finish_recipient, r },
				 &receipt);
		return;
	}
	d->in_flight--;
	know(r, outcome);
	go_on(d);
}

static struct lmtp_recipient *recipient_of_client(struct front_client *k)
{
	struct lmtp_recipient *r =
		(struct lmtp_recipient *)((char *)k - offsetof(struct lmtp_recipient, client));

	assert(r->magic == RECIPIENT_MAGIC);
	return r;
}

static void on_appended(struct front_client *k, struct op_call *c, const Tm__OpResult *result)
{
	struct lmtp_recipient *r = recipient_of_client(k);
	(void)c;

	front_client_done(&r->client);
	if (r->state == RECIPIENT_SENT) {
		finish_recipient(r, result->outcome);
		return;
	}
	assert(r->delivery->late > 0);
	r->delivery->late--;
	go_on(r->delivery);
}

/* A5: the MTA gets 451, and the delivery lingers. */
static void on_append_late(struct front_client *k, struct op_call *c)
{
	struct lmtp_recipient *r = recipient_of_client(k);
	(void)c;

	assert(r->state == RECIPIENT_SENT);
	r->delivery->in_flight--;
	r->delivery->late++;
	know(r, TM__OUTCOME__UNKNOWN_FATE);
	go_on(r->delivery);
}

static void on_filtered(void *data, Tm__Outcome outcome, const char *reason)
{
	struct lmtp_recipient *r = data;

	assert(r->magic == RECIPIENT_MAGIC && r->state == RECIPIENT_SENT);
	r->reason = reason == NULL ? NULL : must_strdup(span_str(reason));
	finish_recipient(r, outcome);
}

/* ---- uploading ---- */

/* What comes of all the part's recipients that nothing has become of yet. */
static void settle_part(struct part *p, enum recipient_state state, Tm__Outcome outcome)
{
	struct lmtp_delivery *d = p->delivery;

	for (size_t i = 0; i < d->count; i++) {
		struct lmtp_recipient *r = d->recipients[i];
		if (r->part != p || r->state != RECIPIENT_WAITS)
			continue;
		r->state = state;
		r->outcome = outcome;
	}
}

static void give_up(struct part *p, Tm__Outcome outcome)
{
	upload_drop(&p->upload);
	p->blocked = false;
	settle_part(p, RECIPIENT_KNOWN, outcome);
}

static void on_deferred(struct loop_deferred *def)
{
	struct lmtp_delivery *d =
		(struct lmtp_delivery *)((char *)def - offsetof(struct lmtp_delivery, deferred));

	assert(d->magic == DELIVERY_MAGIC && d->finished);
	go_on(d);
}

static void on_stored(void *data, Tm__Outcome outcome)
{
	struct part *p = data;
	struct lmtp_delivery *d = p->delivery;

	assert(d->magic == DELIVERY_MAGIC && d->finished);
	if (outcome == TM__OUTCOME__DONE) {
		tm__append_message__init(&p->message);
		upload_fill(p->upload, &p->arena, &p->message);
		settle_part(p, RECIPIENT_READY, outcome);
	} else {
		settle_part(p, RECIPIENT_KNOWN, outcome);
	}
	loop_defer(loop_of(d), &d->deferred, on_deferred); /* we may be in upload_finish() */
}

static bool any_blocked(const struct lmtp_delivery *d)
{
	for (size_t i = 0; i < d->part_count; i++)
		if (d->parts[i].blocked)
			return true;
	return false;
}

static void tell_ready(struct lmtp_delivery *d)
{
	if (any_blocked(d))
		return;
	loop_alarm_clear(loop_of(d), &d->stall);
	d->owner.ready(d->owner.data);
}

static void on_ready(void *data)
{
	struct part *p = data;
	bool was_blocked = p->blocked;

	p->blocked = false;
	if (was_blocked && !p->delivery->finished)
		tell_ready(p->delivery);
}

static void on_stall(struct loop_alarm *a)
{
	struct lmtp_delivery *d =
		(struct lmtp_delivery *)((char *)a - offsetof(struct lmtp_delivery, stall));
	uint64_t now = loop_now_ms(loop_of(d));

	assert(d->magic == DELIVERY_MAGIC);
	for (size_t i = 0; i < d->part_count; i++) {
		struct part *p = &d->parts[i];
		if (p->blocked && router_is_throttling(front_router(d->front), p->id))
			p->blocked_since_ms = now;
		if (p->blocked &&
		    now - p->blocked_since_ms >= (uint64_t)LMTP_CHUNK_STALL_SECONDS * 1000)
			give_up(p, TM__OUTCOME__UNAVAILABLE);
	}
	if (any_blocked(d))
		loop_alarm_set(loop_of(d), &d->stall, 1000, on_stall);
	else
		tell_ready(d);
}

/* A message for several recipients is charged to none of them, so that one account at its limit
 * does not defer the message for the others. */
static struct memory_payer payer_of(const struct part *p)
{
	const struct lmtp_delivery *d = p->delivery;

	return (struct memory_payer){ front_options(d->front)->memory,
				      d->count == 1 ? d->recipients[0]->account : p->shared_payer };
}

static struct part *part_of(struct lmtp_delivery *d, const struct lmtp_recipient *r,
			    const char *original)
{
	partition_id id = router_partition(front_router(d->front), r->account);

	for (size_t i = 0; i < d->part_count; i++)
		if (d->parts[i].id.v == id.v && g_strcmp0(d->parts[i].original, original) == 0)
			return &d->parts[i];
	struct part *p = &d->parts[d->part_count++];
	*p = (struct part){ .delivery = d, .id = id, .original = original };
	arena_init(&p->arena);
	if (original == NULL)
		(void)g_snprintf(p->shared_payer, sizeof(p->shared_payer), "(partition %u)", id.v);
	else /* Many copies must not exhaust one share. */
		(void)g_snprintf(p->shared_payer, sizeof(p->shared_payer), "(partition %u, %zu)",
				 id.v, d->part_count);
	const struct upload_owner owner = {
		.data = p, .ready = on_ready, .stored = on_stored, .payer = payer_of(p)
	};
	p->upload = upload_begin(front_router(d->front), r->account, 0, false, &owner);
	return p;
}

static bool put_to_parts(struct lmtp_delivery *d, struct span bytes)
{
	uint64_t now = loop_now_ms(loop_of(d));

	if (d->filtering != NULL)
		lmtp_copy_put(d->filtering->copy, bytes);
	for (size_t i = 0; i < d->part_count; i++) {
		struct part *p = &d->parts[i];
		if (p->upload == NULL || upload_put(p->upload, bytes) || p->blocked)
			continue;
		p->blocked = true;
		p->blocked_since_ms = now;
	}
	if (!any_blocked(d))
		return true;
	if (!loop_alarm_is_set(&d->stall))
		loop_alarm_set(loop_of(d), &d->stall, 1000, on_stall);
	return false;
}

/* Returns the address for the recipient's own X-Original-To, or NULL. If the MTA has not expanded
 * an alias, that is the address of RCPT. */
static const char *own_original(const struct lmtp_recipient *r)
{
	const char *address = r->original == NULL && r->is_alias ? r->address : r->original;

	return address != NULL && mail_address_is_valid(address) ? address : NULL;
}

static void put_originals(struct lmtp_delivery *d)
{
	for (size_t i = 0; i < d->part_count; i++) {
		struct part *p = &d->parts[i];

		if (p->upload != NULL)
			lmtp_store_put_original(p->upload, p->original);
	}
}

struct lmtp_delivery *lmtp_delivery_begin(const struct lmtp_delivery_options *o)
{
	struct lmtp_delivery *d = mem_zalloc(1, sizeof(*d));

	assert(o->count > 0);
	*d = (struct lmtp_delivery){ .magic = DELIVERY_MAGIC,
				     .front = o->front,
				     .owner = o->owner,
				     .max_bytes = o->max_bytes,
				     .filtering = o->filtering,
				     .origin = o->origin,
				     .recipients = o->recipients,
				     .count = o->count };
	d->parts = mem_zalloc(o->count,
			      sizeof(*d->parts)); /* they must not move: owners point to them */
	for (size_t i = 0; i < d->count; i++) {
		struct lmtp_recipient *r = d->recipients[i];

		r->delivery = d;
		if (r->state != RECIPIENT_KNOWN)
			r->part = part_of(d, r, o->has_original ? NULL : own_original(r));
	}
	if (d->filtering != NULL && d->part_count > 0)
		lmtp_copy_set_payer(d->filtering->copy, payer_of(&d->parts[0]));
	(void)put_to_parts(d, o->head); /* it fits any window */
	put_originals(d);
	return d;
}

bool lmtp_delivery_put(struct lmtp_delivery *d, struct span bytes)
{
	assert(d->magic == DELIVERY_MAGIC && !d->finished);
	if (bytes.bytes == 0)
		return !any_blocked(d);
	d->bytes += bytes.bytes;
	if (d->too_big)
		return true;
	lmtp_origin_hear(d->origin, bytes);
	if (d->bytes > d->max_bytes) {
		d->too_big = true;
		for (size_t i = 0; i < d->part_count; i++)
			give_up(&d->parts[i], TM__OUTCOME__TOO_BIG);
		loop_alarm_clear(loop_of(d), &d->stall);
		return true;
	}
	return put_to_parts(d, bytes);
}

uint64_t lmtp_delivery_bytes(const struct lmtp_delivery *d)
{
	return d->bytes;
}

bool lmtp_delivery_is_too_big(const struct lmtp_delivery *d)
{
	return d->too_big;
}

/* An account that was full at RCPT has no part. The first attempt may have filled it. */
static void compute_receipts(struct lmtp_delivery *d)
{
	for (size_t i = 0; i < d->count; i++) {
		struct lmtp_recipient *r = d->recipients[i];

		r->report.receipt = lmtp_receipt_compute(d->origin->digest, r->account,
							 r->report.address, r->folder);
		r->report.has_receipt = true;
		if (r->part == NULL)
			r->state = RECIPIENT_READY;
	}
}

void lmtp_delivery_finish(struct lmtp_delivery *d)
{
	assert(d->magic == DELIVERY_MAGIC && !d->finished);
	d->finished = true;
	if (d->origin->digest != NULL && !d->too_big)
		compute_receipts(d);
	loop_alarm_clear(loop_of(d), &d->stall);
	for (size_t i = 0; i < d->part_count; i++)
		if (d->parts[i].upload != NULL)
			upload_finish(d->parts[i].upload);
	loop_defer(loop_of(d), &d->deferred, on_deferred); /* where all were given up */
}

void lmtp_delivery_drop(struct lmtp_delivery **d)
{
	struct lmtp_delivery *gone = *d;

	*d = NULL;
	if (gone == NULL)
		return;
	assert(gone->magic == DELIVERY_MAGIC && !gone->dropped);
	drop_delivery(gone);
}
