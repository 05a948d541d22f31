/* sim_moves.c: people move mail between accounts of three partitions, while front ends die in the
 * middle of it, the disk crashes between any two writes, memory is forgotten, late copies of ops
 * come in, and one account is often full. In quiet moments each mail must be there exactly once,
 * with every flag and annotation that a STORE was answered for. In one of the accounts \Seen is
 * each reader's own.
 *
 *	sim_moves [--seeds A..B] [--mistake NAME]
 *
 * Who moves it stands in sim_moves/people.c. What those leave who die, the leader of the source has
 * to end. */
#include "tests/sim/lib/sim_seeds.h"
#include "tests/sim/sim_moves/people.h"

#include "storage/base/clock.h"
#include "storage/base/entry_name.h"
#include "storage/base/err.h"
#include "storage/base/flag_bits.h"
#include "storage/change/outbox.h"
#include "storage/change/upload_table.h"
#include "storage/check/check.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

/* Ids that are drawn are the same for a seed. */
static struct sim_random drawn;

ssize_t getrandom(void *at, size_t bytes, unsigned flags)
{
	(void)flags;
	for (size_t i = 0; i < bytes; i++)
		((uint8_t *)at)[i] = (uint8_t)sim_next(&drawn);
	return (ssize_t)bytes;
}

bool moves_wrong(struct sim *s, const char *fmt, ...)
{
	va_list args;

	if (s->why[0] != '\0')
		return false;
	va_start(args, fmt);
	vsnprintf(s->why, sizeof(s->why), fmt, args);
	va_end(args);
	return false;
}

/* ---- a process ---- */

static void finding(void *data, const char *text)
{
	moves_wrong(data, "check: %s", text);
}

static bool check(struct sim *s)
{
	struct check_result r;
	int rc = check_db(s->process.node->db, finding, s, &r);

	if (rc < 0 && !sim_disk_is_dead(s->disk))
		return moves_wrong(s, "check failed: %s", err_name(rc));
	return s->why[0] == '\0';
}

static bool boot(struct sim *s)
{
	int rc = sim_process_open(&s->process, ACCOUNTS);

	s->life++;
	if (rc < 0)
		return sim_disk_is_dead(s->disk) ||
		       moves_wrong(s, "opening failed: %s", err_name(rc));
	if (!check(s))
		return false;
	rc = sim_process_start(&s->process);
	return rc == OK || sim_disk_is_dead(s->disk) ||
	       moves_wrong(s, "starting failed: %s", err_name(rc));
}

static void bury(struct sim *s)
{
	sim_process_bury(&s->process);
	for (unsigned i = 0; i < CARRIERS; i++)
		s->carriers[i].carry = NULL;
	for (unsigned i = 0; i < STRANGERS; i++) {
		s->strangers[i].waits = false;
		s->strangers[i].step = IDLE;
	}
	s->marker.waits = false;
}

/* As if another replica led from now on, that has heard of nothing but what the log says. */
static void forget(struct sim *s)
{
	struct partition *p = moves_partition_at(s, (unsigned)sim_below(&s->random, ACCOUNTS));

	upload_table_free(&p->accounts.uploads);
	p->accounts.uploads = upload_table_new();
}

static void happen(struct sim *s, bool new_ones)
{
	uint64_t dice = sim_below(&s->random, 1000);
	struct node *n = s->process.node;

	if (dice < 100 && new_ones)
		moves_carrier_step(&s->carriers[sim_below(&s->random, CARRIERS)]);
	else if (dice < 250)
		moves_stranger_step(&s->strangers[sim_below(&s->random, STRANGERS)], new_ones);
	else if (dice < 280 && new_ones)
		moves_mark(&s->marker);
	else if (dice < 300 && new_ones)
		moves_late_copy(s);
	else if (dice < 302 && new_ones)
		forget(s);
	else if (dice < 550)
		sim_loop_turn(s->process.loop);
	else if (dice < 750)
		log_step(n->db->log);
	else if (dice < 800)
		flusher_step(n->db->flusher, clock_boot_ms(), true, sim_chance(&s->random, 20));
	else if (dice < 880)
		sim_workpool_run(n->loaders);
	else if (dice < 960)
		sim_workpool_run(n->readers);
	else if (dice < 998)
		sim_clock_advance(sim_below(&s->random, 300));
	else
		sim_clock_advance(sim_below(&s->random, 200 * 1000)); /* dedup forgets */
}

/* ---- quiet moments ---- */

static bool is_quiet(struct sim *s)
{
	bool quiet = !s->marker.waits;

	for (unsigned i = 0; i < CARRIERS; i++)
		quiet = quiet && s->carriers[i].carry == NULL;
	for (unsigned i = 0; i < STRANGERS; i++)
		quiet = quiet && s->strangers[i].step == IDLE;
	for (unsigned i = 0; i < ACCOUNTS; i++)
		quiet = quiet && partition_recovered(moves_partition_at(s, i)) &&
			outbox_count(moves_partition_at(s, i)->accounts.outbox) == 0 &&
			moves_partition_at(s, i)->ops_waiting == 0 &&
			!moves_partition_at(s, i)->evaluated_in_flight;
	return quiet;
}

/* An op that changes nothing, but wants the messages as their owner sees them. */
static void load(struct sim *s, unsigned account)
{
	Tm__Op op = TM__OP__INIT;
	Tm__StoreFlags none = TM__STORE_FLAGS__INIT;

	none.mailbox = s->boxes[account];
	op.account = s->names[account];
	op.what_case = TM__OP__WHAT_STORE_FLAGS;
	op.store_flags = &none;
	const struct asked *a = moves_ask(s, account, &op, NULL, NULL);
	for (unsigned i = 0; i < QUIET_STEPS && !a->answered_already; i++)
		happen(s, false);
}

static bool has_mark(const struct mailbox_pages *p, const struct page_entry *e, enum mark mark)
{
	const struct message_notes *notes = notes_of(&p->notes, e->uid);
	uint32_t system = pages_flags(p, e).system;

	switch (mark) {
	case FLAGGED: return (system & FLAG_FLAGGED) != 0;
	case SEEN: return (system & FLAG_SEEN) != 0;
	case NOTE_FOR_ALL: return note_find(notes, NOTE_SHARED, span_str(note_name)) != NULL;
	case NOTE_FOR_ONE: return note_find(notes, READER_OWNER, span_str(note_name)) != NULL;
	case MARKS: break;
	}
	return false;
}

static bool count_mails(struct sim *s, unsigned account, unsigned count[static MAILS + 1])
{
	const struct mailbox_pages *p = moves_pages_of(s, account);
	struct pages_cursor c;
	const struct page_entry *e;

	if (p == NULL)
		return moves_wrong(s, "the messages of %s cannot be loaded", s->names[account]);
	pages_start(p, &c);
	while ((e = pages_next(&c, UINT32_MAX)) != NULL) {
		struct message_info info;
		unsigned mail =
			moves_find_info(s, account, e->uid, &info) ? moves_mail_of(info.guid) : 0;

		if (mail == 0)
			return moves_wrong(s, "uid %u of %s has no row", e->uid, s->names[account]);
		count[mail]++;
		for (enum mark k = 0; k < MARKS; k++)
			if (s->marked[mail][k] && !has_mark(p, e, k))
				return moves_wrong(s, "mail %u has lost mark %d", mail, (int)k);
	}
	return true;
}

static bool be_quiet(struct sim *s)
{
	unsigned count[MAILS + 1] = { 0 };

	sim_disk_crash_after(s->disk, 0);
	for (unsigned i = 0; i < QUIET_STEPS && !is_quiet(s) && s->why[0] == '\0'; i++)
		happen(s, false);
	if (s->why[0] != '\0')
		return false;
	if (!is_quiet(s))
		return moves_wrong(s, "a move never ends");
	for (unsigned i = 0; i < ACCOUNTS; i++) { /* at once: time passes, and memory is freed */
		for (unsigned n = 0; n < 20 && moves_pages_of(s, i) == NULL; n++)
			load(s, i); /* it may time out */
		if (!count_mails(s, i, count))
			return false;
	}
	for (unsigned i = 1; i <= MAILS; i++)
		if (count[i] != 1)
			return moves_wrong(s, "mail %u is there %u times", i, count[i]);
	flusher_step(s->process.node->db->flusher, clock_boot_ms(), true, true);
	return check(s);
}

/* ---- a life ---- */

static void on_setup(void *data, const Tm__OpResult *r)
{
	assert(r->outcome == TM__OUTCOME__DONE);
	*(bool *)data = true;
}

static void setup_op(struct sim *s, unsigned account, Tm__Op *op)
{
	uint8_t client[16];
	bool done = false;

	op->account = s->names[account];
	op->client = moves_new_id(s, client);
	op->number = 1;
	moves_ask(s, account, op, on_setup, &done);
	while (!done) {
		sim_loop_turn(s->process.loop);
		log_step(s->process.node->db->log);
		sim_workpool_run(s->process.node->loaders);
	}
}

static void append(struct sim *s, unsigned account, unsigned mail)
{
	Tm__Op op = TM__OP__INIT;
	Tm__Append what = TM__APPEND__INIT;
	Tm__AppendMessage m = TM__APPEND_MESSAGE__INIT, *all = &m;
	guid g = sim_body_guid(mail);
	char text[TEXT_MAX_BYTES];

	sim_body_text(mail, text);
	what.name = (char *)(uintptr_t) "INBOX";
	what.n_messages = 1;
	what.messages = &all;
	m.guid = (ProtobufCBinaryData){ sizeof(g.b), g.b };
	m.size = sim_body_bytes(mail);
	m.body = (ProtobufCBinaryData){ m.size, (uint8_t *)text };
	m.shape = (ProtobufCBinaryData){ 5, (uint8_t *)(uintptr_t) "shape" };
	op.what_case = TM__OP__WHAT_APPEND;
	op.append = &what;
	setup_op(s, account, &op);
}

static void choose_own_seen(struct sim *s, unsigned account)
{
	Tm__Op op = TM__OP__INIT;
	Tm__SetMetadata set = TM__SET_METADATA__INIT;
	Tm__SetMetadataEntry entry = TM__SET_METADATA_ENTRY__INIT, *all = &entry;

	set.mailbox = (char *)(uintptr_t) "INBOX";
	set.entries = &all;
	set.n_entries = 1;
	entry.name = (char *)(uintptr_t)ENTRY_SEEN;
	entry.value = (ProtobufCBinaryData){ 3, (uint8_t *)(uintptr_t) "own" };
	op.what_case = TM__OP__WHAT_SET_METADATA;
	op.set_metadata = &set;
	setup_op(s, account, &op);
}

static void setup_account(struct sim *s, unsigned i)
{
	Tm__Op op = TM__OP__INIT;
	Tm__CreateAccount create = TM__CREATE_ACCOUNT__INIT;
	Tm__SetQuota quota = TM__SET_QUOTA__INIT;
	Tm__QuotaRow limits = TM__QUOTA_ROW__INIT;
	Tm__QuotaLimit messages = TM__QUOTA_LIMIT__INIT;

	op.what_case = TM__OP__WHAT_CREATE_ACCOUNT;
	op.create_account = &create;
	setup_op(s, i, &op);
	s->boxes[i] =
		account_mailbox_named(
			accounts_find(&moves_partition_at(s, i)->accounts, s->names[i]), "INBOX")
			->id.v;
	if (i + 1 < ACCOUNTS)
		return;
	messages.limit = FULL;
	limits.messages = &messages;
	quota.limits = &limits;
	quota.about = 1u << QUOTA_MESSAGES;
	op.what_case = TM__OP__WHAT_SET_QUOTA;
	op.set_quota = &quota;
	setup_op(s, i, &op);
}

static void setup(struct sim *s)
{
	for (unsigned i = 0; i < ACCOUNTS; i++)
		for (unsigned n = 0; s->names[i][0] == '\0'; n++) {
			char name[16];

			(void)snprintf(name, sizeof(name), "a%u", n);
			if (node_partition_of(s->process.node, name).v == i)
				strcpy(s->names[i], name);
		}
	for (unsigned i = 0; i < ACCOUNTS; i++)
		setup_account(s, i);
	choose_own_seen(s, 1);
	for (unsigned i = 1; i <= MAILS; i++)
		append(s, i % (ACCOUNTS - 1), i);
}

static bool live_and_die(struct sim *s)
{
	uint64_t actions = 1 + sim_below(&s->random, ACTIONS);

	if (sim_chance(&s->random, 60))
		sim_disk_crash_after(s->disk, 1 + sim_below(&s->random, 150));
	for (uint64_t i = 0; i < actions && !sim_disk_is_dead(s->disk) && s->why[0] == '\0'; i++)
		happen(s, true);
	if (!sim_disk_is_dead(s->disk) && sim_chance(&s->random, 50) && !be_quiet(s))
		return false;
	bury(s);
	sim_disk_revive(s->disk, sim_chance(&s->random, 40));
	return s->why[0] == '\0';
}

static bool lives(struct sim *s)
{
	if (!boot(s))
		return false;
	setup(s);
	for (unsigned i = 0; i < LIVES; i++)
		if (!live_and_die(s) || !boot(s))
			return false;
	return be_quiet(s);
}

/* True if nothing was found; else `why` says what. */
static bool run_seed(uint64_t seed, char why[static 256])
{
	struct sim *s = calloc(1, sizeof(*s));

	if (s == NULL)
		abort();
	s->random.state = seed;
	drawn.state = ~seed;
	s->disk = sim_disk_new(sim_next(&s->random));
	s->process.disk = s->disk;
	sim_clock_set(1000);
	for (unsigned i = 0; i < CARRIERS; i++)
		s->carriers[i].sim = s;
	for (unsigned i = 0; i < STRANGERS; i++)
		s->strangers[i].sim = s;
	s->marker.sim = s;
	bool fine = lives(s) && s->why[0] == '\0';
	memcpy(why, s->why, sizeof(s->why));
	return fine; /* its process ends: what it asked for may still be pointed to */
}

/* ---- the program ---- */

int main(int argc, char **argv)
{
	return sim_seeds_main(argc, argv, run_seed);
}
