/* sim_storage.c: one node's log writer, marks, flusher, store and replay, and the partition over
 * them with replica, evaluation, apply, dedup and loading, on a simulated disk that crashes between
 * any two writes; against an ideal machine (lib/sim_model.h).
 *
 *	sim_storage [--seeds A..B] [--mistake NAME] [--verbose]
 *
 * A seed is a whole life: clients send ops, things happen in a random order, the disk crashes or
 * the process is killed, a new process starts over what is left, clients repeat what was not
 * answered, and at quiet moments everything is compared. Says the first seed that finds something,
 * and what. With --mistake it is the other way round: exit 0 if the mistake is found.
 *
 * The clients are in sim_storage/clients.c, flipped bits and their repair in flips.c, and the
 * checks of rows that are written late in late_rows.c. */
#include "tests/sim/lib/sim_compare.h"
#include "tests/sim/lib/sim_seeds.h"
#include "tests/sim/sim_storage/clients.h"
#include "tests/sim/sim_storage/flips.h"
#include "tests/sim/sim_storage/late_rows.h"

#include "storage/base/clock.h"
#include "storage/base/entry_name.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mistakes.h"
#include "storage/base/right_bits.h"
#include "storage/change/account.h"
#include "storage/check/check.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LIVES = 8, QUIET_STEPS = 20000, ACTIONS = 4000 };

/* ---- a process ---- */

static void finding(void *data, const char *text)
{
	struct sim *s = data;

	s->findings++;
	sim_model_wrong(&s->model, "check: %s", text);
}

static bool check(struct sim *s)
{
	struct check_result r;
	int rc = check_db(s->node->db, finding, s, &r);

	if (rc < 0 && !sim_disk_is_dead(s->disk))
		return sim_model_wrong(&s->model, "check failed: %s", err_name(rc));
	return s->findings == 0 || sim_disk_is_dead(s->disk);
}

static bool boot(struct sim *s)
{
	int rc = sim_process_open(&s->process, 1);

	s->node = s->process.node;
	if (rc < 0)
		return sim_disk_is_dead(s->disk) ||
		       sim_model_wrong(&s->model, "opening failed: %s", err_name(rc));
	if (!check(s))
		return false;
	rc = sim_process_start(&s->process);
	s->loop = s->process.loop;
	if (rc < 0 && !sim_disk_is_dead(s->disk))
		return sim_model_wrong(&s->model, "starting failed: %s", err_name(rc));
	s->partition = s->node->owners[0]->partitions[0];
	return true;
}

static void bury(struct sim *s)
{
	sim_process_bury(&s->process);
	s->node = NULL;
	s->loop = NULL;
	s->partition = NULL;
	for (unsigned i = 0; i < CLIENTS; i++)
		s->clients[i].sent = false;
}

static struct account *account_now(struct sim *s)
{
	struct account *a = accounts_find(&s->partition->accounts, account_name);

	return a != NULL && a->state == ACCOUNT_LOADED ? a : NULL;
}

static void unload_something(struct sim *s)
{
	struct account *a = account_now(s);
	uint64_t id = s->model.mailboxes[sim_below(&s->random, SIM_MAILBOXES)].id;
	struct mailbox *m = a == NULL ? NULL : account_mailbox(a, (mailbox_id){ id });

	if (m != NULL && m->loaded && m->work == NULL && !m->loading)
		mailbox_unload(m);
}

/* ---- things happen ---- */

/* Which ops are sent meanwhile. */
enum asking { NO_OPS, OPEN_OPS, NEW_OPS };

static void happen(struct sim *s, enum asking asking)
{
	uint64_t dice = sim_below(&s->random, 100);

	if (dice < 25 && asking != NO_OPS)
		storage_client_step(&s->clients[sim_below(&s->random, CLIENTS)], asking == NEW_OPS);
	else if (dice < 55)
		sim_loop_turn(s->loop);
	else if (dice < 75)
		log_step(s->node->db->log);
	else if (dice < 82 && !s->is_late)
		flusher_step(s->node->db->flusher, clock_boot_ms(), sim_chance(&s->random, 70),
			     sim_chance(&s->random, 20));
	else if (dice < 90)
		sim_workpool_run(s->node->loaders);
	else if (dice < 93)
		log_sync_marks(s->node->db->log);
	else if (dice < 96)
		unload_something(s);
	else
		sim_clock_advance(sim_below(&s->random, 300));
}

static bool all_idle(const struct sim *s)
{
	for (unsigned i = 0; i < CLIENTS; i++)
		if (s->clients[i].state != IDLE)
			return false;
	return true;
}

/* ---- a quiet moment: everything must be as the ideal machine says ---- */

static bool same_bodies(struct sim *s, const struct sim_mailbox *want)
{
	for (size_t i = 0; i < want->count; i++) {
		const struct sim_message *m = &want->messages[i];
		struct message_info info;
		struct buf b = { 0 };
		char text[BODY_MAX_BYTES];
		size_t bytes = sim_body_bytes(m->body);
		int rc = store_message(s->node->db->store, s->partition->id,
				       (mailbox_id){ want->id }, (msg_uid){ m->uid }, &info);

		if (rc == OK)
			rc = store_body(s->node->db->store, s->partition->id, info.guid, 0, bytes,
					&b);
		sim_body_text(m->body, text);
		bool same = rc == OK && span_eq(buf_span(&b), span_of(text, bytes)) &&
			    guid_eq(info.guid, sim_body_guid(m->body));
		buf_free(&b);
		if (!same)
			return sim_model_wrong(&s->model, "the body of uid %u is not there",
					       m->uid);
	}
	return true;
}

static bool compare_all(struct sim *s)
{
	struct account *a = account_now(s);

	if (s->partition->stopped)
		return sim_model_wrong(&s->model, "the partition has stopped");
	if (!sim_model_settle(&s->model))
		return false;
	if (a != NULL && a->number != s->model.given)
		return sim_model_wrong(&s->model, "the account is at number %llu, not %llu",
				       (unsigned long long)a->number,
				       (unsigned long long)s->model.given);
	for (unsigned i = 0; a != NULL && i < SIM_MAILBOXES; i++) {
		const struct sim_mailbox *want = &s->model.mailboxes[i];
		const struct mailbox *m = account_mailbox(a, (mailbox_id){ want->id });

		if (m == NULL)
			return sim_model_wrong(&s->model, "a mailbox is not there");
		if (!sim_compare_mailbox(&s->model, want, m) || !same_bodies(s, want))
			return false;
	}
	return a == NULL || sim_setting_compare(&s->setting, &s->model, a);
}

/* ---- one op after the other ---- */

static void choose_seen(struct sim *s, unsigned mailbox, bool own)
{
	const char *value = own ? "own" : "common";
	Tm__SetMetadata set = TM__SET_METADATA__INIT;
	Tm__SetMetadataEntry entry = TM__SET_METADATA_ENTRY__INIT, *all = &entry;

	set.mailbox = (char *)(uintptr_t)(mailbox == 0 ? "INBOX" : "Box");
	set.entries = &all;
	set.n_entries = 1;
	entry.name = (char *)(uintptr_t)ENTRY_SEEN;
	entry.value = (ProtobufCBinaryData){ strlen(value), (uint8_t *)(uintptr_t)value };
	while (storage_ask_now(&s->clients[0], TM__OP__WHAT_SET_METADATA, &set) !=
	       TM__OUTCOME__DONE)
		; /* there may be no space for a while */
	sim_model_switch_seen(&s->model, mailbox);
}

/* An op that changes nothing, but wants all that the reader has for himself. */
static void load(struct client *c, unsigned mailbox)
{
	Tm__StoreFlags none = TM__STORE_FLAGS__INIT;

	none.mailbox = c->sim->model.mailboxes[mailbox].id;
	(void)storage_ask_now(c, TM__OP__WHAT_STORE_FLAGS, &none);
}

/* No crash is due: let everything end, and look. */
static bool be_quiet(struct sim *s)
{
	for (unsigned i = 0; i < QUIET_STEPS && !all_idle(s) && s->model.why[0] == '\0'; i++)
		happen(s, OPEN_OPS);
	if (!all_idle(s) && s->model.why[0] == '\0')
		return sim_model_wrong(&s->model, s->partition->stopped
							  ? "the partition has stopped"
							  : "an op is never answered");
	if (s->model.why[0] != '\0')
		return false;
	for (unsigned i = 0; i < SIM_MAILBOXES; i++) {
		load(&s->clients[0], i);
		load(&s->clients[GUESTS], i);
	}
	if (!compare_all(s))
		return false;
	if (sim_chance(&s->random, 30)) {
		unsigned mailbox = (unsigned)sim_below(&s->random, SIM_MAILBOXES);

		choose_seen(s, mailbox, !s->model.mailboxes[mailbox].own_seen);
	}
	flusher_step(s->node->db->flusher, clock_boot_ms(), true, sim_chance(&s->random, 50));
	return check(s) && compare_all(s);
}

/* ---- a life ---- */

/* Somebody may always read: what the owner has for himself stays apart from what all see. */
static void share(struct sim *s, unsigned mailbox)
{
	Tm__SetRights set = TM__SET_RIGHTS__INIT;
	Tm__RightsEntry entry = TM__RIGHTS_ENTRY__INIT;

	entry.identifier = (char *)(uintptr_t) "eve";
	entry.account = sim_guest()->account + 1;
	entry.rights = RIGHT_LOOKUP | RIGHT_READ;
	set.name = (char *)(uintptr_t)(mailbox == 0 ? "INBOX" : "Box");
	set.entry = &entry;
	storage_ask_now(&s->clients[0], TM__OP__WHAT_SET_RIGHTS, &set);
	sim_model_setting(&s->model, mailbox);
}

static void setup(struct sim *s)
{
	Tm__CreateAccount account = TM__CREATE_ACCOUNT__INIT;
	Tm__CreateMailbox mailbox = TM__CREATE_MAILBOX__INIT;

	mailbox.name = (char *)(uintptr_t) "Box";
	storage_ask_now(&s->clients[0], TM__OP__WHAT_CREATE_ACCOUNT, &account);
	storage_ask_now(&s->clients[0], TM__OP__WHAT_CREATE_MAILBOX, &mailbox);
	s->model.mailboxes[0].id = account_mailbox_named(account_now(s), "INBOX")->id.v;
	s->model.given = account_now(s)->number;
	for (unsigned i = 0; i < SIM_MAILBOXES; i++)
		share(s, i);
	sim_model_settle(&s->model);
	choose_seen(s, 1, true);
}

/* Until the disk crashes, or for some time; then only the process is killed. */
static bool live_and_die(struct sim *s)
{
	uint64_t actions = 1 + sim_below(&s->random, ACTIONS);

	if (sim_chance(&s->random, 70))
		sim_disk_crash_after(s->disk, 1 + sim_below(&s->random, 150));
	/* Early, too, when what the last life left open is asked again. */
	uint64_t full_at = sim_chance(&s->random, 40) ? sim_below(&s->random, 60) : UINT64_MAX;

	for (uint64_t n = 0; n < actions && !sim_disk_is_dead(s->disk) && s->model.why[0] == '\0';
	     n++) {
		happen(s, NEW_OPS);
		if (n == full_at || (sim_chance(&s->random, 1) && sim_chance(&s->random, 20)))
			sim_disk_full(s->disk, 1 + (unsigned)sim_below(&s->random, 20));
	}
	bury(s);
	sim_disk_revive(s->disk, sim_chance(&s->random, 40));
	return s->model.why[0] == '\0';
}

/* It recovers, writes down what it found in the log, and dies before anybody asks again: what an op
 * came to stands in a row alone. */
static bool recover_and_die(struct sim *s)
{
	if (!boot(s))
		return false;
	for (int i = 0; i < 200; i++)
		happen(s, NO_OPS);
	bury(s);
	sim_disk_revive(s->disk, sim_chance(&s->random, 40));
	return true;
}

/* Boot until it stays up: a crash may come while it recovers. */
static bool boot_again(struct sim *s)
{
	if (sim_chance(&s->random, 40) && !recover_and_die(s))
		return false;
	while (sim_chance(&s->random, 20)) {
		sim_disk_crash_after(s->disk, 1 + sim_below(&s->random, 6));
		if (!boot(s))
			return false;
		for (int i = 0; i < 30 && s->loop != NULL; i++)
			happen(s, OPEN_OPS);
		bury(s);
		sim_disk_revive(s->disk, sim_chance(&s->random, 40));
	}
	return boot(s);
}

static void keep_working(struct sim *s)
{
	happen(s, NEW_OPS);
}

/* Bits flip while clients work, and state/ is rebuilt. A partition that has met the damage
 * meanwhile has stopped, and needs a restart. */
static bool survive_flips(struct sim *s)
{
	if (!flips_repair(s, keep_working))
		return false;
	if (s->partition->stopped || atomic_load(&s->partition->flush.error) != OK ||
	    kv_is_unreadable(s->node->db->state_kv) || sim_chance(&s->random, 30)) {
		bury(s);
		sim_disk_revive(s->disk, sim_chance(&s->random, 40));
		if (!boot(s))
			return false;
	}
	return be_quiet(s);
}

static bool lives(struct sim *s)
{
	if (!boot(s))
		return false;
	setup(s);
	for (unsigned i = 0; i < LIVES; i++) {
		if (!live_and_die(s) || !boot_again(s))
			return false;
		if (sim_chance(&s->random, 50) && !be_quiet(s))
			return false;
	}
	return be_quiet(s) && late_rows_check(s, keep_working) && be_quiet(s) && survive_flips(s);
}

/* True if nothing was found; else `why` says what. */
static bool run_seed(uint64_t seed, char why[static 256])
{
	struct sim *s = calloc(1, sizeof(*s));

	if (s == NULL)
		abort();
	s->random.state = seed;
	s->disk = sim_disk_new(sim_next(&s->random));
	s->process.disk = s->disk;
	sim_clock_set(1000);
	sim_model_init(&s->model);
	sim_setting_init(&s->setting);
	for (unsigned i = 0; i < CLIENTS; i++) {
		s->clients[i].sim = s;
		s->clients[i].id[0] = (uint8_t)(i + 1);
	}
	bool fine = lives(s) && s->model.why[0] == '\0';
	snprintf(why, 256, "%s", s->model.why);
	if (s->node != NULL)
		bury(s);
	sim_model_free(&s->model);
	sim_disk_free(&s->disk);
	free(s);
	return fine;
}

/* ---- the program ---- */

static int find_mistake(const char *name, uint64_t from, uint64_t to)
{
	if (!mistake_set(name)) {
		fprintf(stderr, "there is no mistake %s (or no hooks in this build)\n", name);
		return 2;
	}
	for (uint64_t seed = from; seed <= to; seed++)
		if (!sim_seed_is_fine(run_seed, seed)) {
			printf("mistake %s: found after %llu seeds\n", name,
			       (unsigned long long)(seed - from + 1));
			return 0;
		}
	printf("mistake %s: NOT found in seeds %llu..%llu\n", name, (unsigned long long)from,
	       (unsigned long long)to);
	return 1;
}

static int find_bugs(uint64_t from, uint64_t to)
{
	for (uint64_t seed = from; seed <= to; seed++) {
		char why[256];

		if (!run_seed(seed, why)) {
			printf("seed %llu: %s\n", (unsigned long long)seed, why);
			return 1;
		}
	}
	printf("seeds %llu..%llu: nothing found\n", (unsigned long long)from,
	       (unsigned long long)to);
	return 0;
}

int main(int argc, char **argv)
{
	uint64_t from = 1;
	uint64_t to = 200;
	const char *mistake = NULL;
	bool verbose = false;

	for (int i = 1; i < argc; i++) {
		if (strcmp(argv[i], "--seeds") == 0 && i + 1 < argc) {
			sim_seeds_read(argv[++i], &from, &to);
		} else if (strcmp(argv[i], "--mistake") == 0 && i + 1 < argc) {
			mistake = argv[++i];
		} else if (strcmp(argv[i], "--verbose") == 0) {
			verbose = true;
		} else {
			fprintf(stderr, "usage: sim_storage [--seeds A..B] [--mistake NAME] "
					"[--verbose]\n");
			return 2;
		}
	}
	if (!verbose)
		log_set_fd(open("/dev/null", O_WRONLY | O_CLOEXEC));
	return mistake != NULL ? find_mistake(mistake, from, to) : find_bugs(from, to);
}
