/* sim_domains.c: administrators create and delete the accounts of one domain, change their quotas,
 * and suspend, resume and finally delete the domain. Meanwhile ops are delayed for minutes, also
 * beyond the death of their sender, and the disk crashes between any two writes. Once, the accounts
 * differ from the member rows, as after a restore from backups of different times.
 *
 *	sim_domains [--seeds A..B] [--mistake NAME]
 *
 * After every step, each account must be covered by a member row, and the totals must be within the
 * limits. In quiet moments, the member rows and the suspensions must match the accounts exactly. */
#include "tests/sim/lib/sim_process.h"
#include "tests/sim/lib/sim_random.h"
#include "tests/sim/lib/sim_seeds.h"

#include "replication/partition/partition_private.h"
#include "server/directory/domain_work.h"
#include "server/directory/members.h"
#include "server/jobs/domain_sweep.h"
#include "storage/base/clock.h"
#include "storage/change/directory.h"
#include "storage/change/domain_rows.h"
#include "storage/check/check.h"

#include <stdio.h>
#include <string.h>
#include <sys/random.h>

enum {
	PARTITIONS = 4,
	NAMES = 7,
	MAX_ACCOUNTS = 4,
	QUOTA_UNIT = 1024,
	TOTAL = 10 * QUOTA_UNIT,
	DELAYED_MAX = 4,
	REQUESTS_MAX = 4,
	LIVES = 6,
	STEPS = 2500,
	QUIET_STEPS = 200000,
	SWEEP_SECONDS = 5,
	AUDIT_MILLISECONDS = 100 * 1000,
};

static char domain[] = "example.org";

/* An op that the network has delayed. */
struct delayed_op {
	struct op_call *call; /* NULL: its sender has died, and `copy` is sent instead */
	Tm__Op *copy;         /* NULL: the slot is free */
};

static struct {
	struct sim_random random, drawn;
	struct sim_process process;
	struct front *front;
	struct arena arena;   /* for the whole seed */
	struct arena scratch; /* for one check */
	char names[NAMES][32];
	bool is_outside[NAMES]; /* it was created after the domain had been deleted */
	struct delayed_op delayed[DELAYED_MAX];
	bool delays, is_deleting, is_burying;
	bool is_restoring; /* the accounts are from another time than the member rows */
	bool was_restored; /* so the limits may be exceeded */
	unsigned requests;
	char why[SIM_WHY_BYTES];
} sim;

/* Ids that are drawn are the same for a seed. */
ssize_t getrandom(void *buffer, size_t length, unsigned flags)
{
	(void)flags;
	for (size_t i = 0; i < length; i++)
		((uint8_t *)buffer)[i] = (uint8_t)sim_next(&sim.drawn);
	return (ssize_t)length;
}

static bool found_fault(const char *what, const char *name)
{
	if (sim.why[0] == '\0')
		(void)snprintf(sim.why, sizeof(sim.why), "%s: %s", what, name);
	return false;
}

/* ---- the network ---- */

void __real_router_op(struct router *r, struct op_call *c);
void __wrap_router_op(struct router *r, struct op_call *c);

void __wrap_router_op(struct router *r, struct op_call *c)
{
	struct delayed_op *slot = &sim.delayed[sim_below(&sim.random, DELAYED_MAX)];

	for (unsigned i = 0; i < NAMES; i++)
		if (c->op.what_case == TM__OP__WHAT_CREATE_ACCOUNT && !c->op.reserved &&
		    !sim.is_restoring && strcmp(c->op.account, sim.names[i]) == 0)
			sim.is_outside[i] = true;
	if (sim.is_burying)
		return;
	if (sim.delays && slot->copy == NULL && sim_chance(&sim.random, c->op.reserved ? 25 : 4))
		*slot = (struct delayed_op){ c, arena_copy_message(&sim.arena, &c->op.base) };
	else
		__real_router_op(r, c);
}

static void on_orphan_result(struct op_call *c, const Tm__OpResult *r)
{
	(void)c;
	(void)r;
	sim.requests--;
}

static void deliver_delayed(struct delayed_op *slot)
{
	struct delayed_op late = *slot;

	*slot = (struct delayed_op){ 0 };
	if (late.copy != NULL && late.call == NULL) {
		late.call = arena_alloc(&sim.arena, sizeof(*late.call));
		*late.call = (struct op_call){ .op = *late.copy, .done = on_orphan_result };
		sim.requests++;
	}
	if (late.call != NULL)
		__real_router_op(front_router(sim.front), late.call);
}

/* ---- the administrators ---- */

static void on_result(void *data, struct ask *a, const Tm__OpResult *r)
{
	(void)data;
	(void)a;
	(void)r;
	sim.requests--;
}

static void on_worked(void *data, const Tm__DomainRow *row)
{
	(void)row;
	on_result(data, NULL, NULL);
}

/* Sometimes the node that got the request dies here, and leaves the work to the sweep. */
static void on_domain_changed(void *data, struct ask *a, const Tm__OpResult *r)
{
	if (r->outcome == TM__OUTCOME__DONE && sim_chance(&sim.random, 70))
		domain_work_start(sim.front, domain, 1000, on_worked, data);
	else
		on_result(data, a, r);
}

static void change_domain(Tm__ChangeDomain__Action action)
{
	struct ask *a = ask_new(sim.process.loop);
	struct arena *arena = ask_arena(a);
	Tm__ChangeDomain *op =
		ask_op(a, domain_home(arena, domain), TM__OP__WHAT_CHANGE_DOMAIN)->change_domain;

	op->name = domain;
	op->action = action;
	op->suspension = sim_chance(&sim.random, 70)
				 ? TM__SUSPENSION__NOT_SUSPENDED
				 : (Tm__Suspension)(1 + sim_below(&sim.random, 3));
	op->limits = arena_alloc(arena, sizeof(*op->limits));
	tm__domain_limits__init(op->limits);
	op->limits->accounts = quota_to_limit(MAX_ACCOUNTS, arena);
	op->limits->storage = quota_to_limit(TOTAL, arena);
	op->limits->default_quota = quota_to_limit(QUOTA_UNIT, arena);
	sim.requests++;
	ask_send_op(a, on_domain_changed, NULL);
}

static void change_account(void)
{
	struct ask *a = ask_new(sim.process.loop);
	const char *name = sim.names[sim_below(&sim.random, NAMES)];
	struct quota q = quota_all(QUOTA_PRESET);
	uint64_t dice = sim_below(&sim.random, 100), units = sim_below(&sim.random, 7);

	if (units != 0)
		q.limit[QUOTA_BYTES] = units == 6 ? QUOTA_NONE : units * QUOTA_UNIT;
	Tm__QuotaRow *limits = quota_to_row(&q, ask_arena(a));

	if (dice < 45) {
		ask_op(a, name, TM__OP__WHAT_CREATE_ACCOUNT)->create_account->limits = limits;
	} else if (dice < 75) {
		Tm__SetQuota *op = ask_op(a, name, TM__OP__WHAT_SET_QUOTA)->set_quota;

		op->limits = limits;
		op->about = 1u << QUOTA_BYTES;
	} else {
		(void)ask_op(a, name, TM__OP__WHAT_DELETE_ACCOUNT);
	}
	sim.requests++;
	if (sim.is_restoring)
		ask_send_op(a, on_result, NULL);
	else
		member_send_op(a, on_result, NULL);
}

/* ---- what must hold ---- */

static struct partition *partition_of(const char *name)
{
	return node_partition(sim.process.node, node_partition_of(sim.process.node, name));
}

static Tm__DirectoryRow *stored_row(const char *key)
{
	return directory_get(partition_of(domain_home(&sim.scratch, domain))->accounts.directory,
			     key, &sim.scratch);
}

static const Tm__DomainRow *stored_domain(void)
{
	const Tm__DirectoryRow *row = stored_row(domain_key(&sim.scratch, domain));

	return row == NULL ? NULL : row->domain;
}

static const Tm__MemberRow *stored_member(unsigned i)
{
	const Tm__DirectoryRow *row = stored_row(member_key(&sim.scratch, domain, sim.names[i]));

	return row == NULL ? NULL : row->member;
}

/* Returns NULL if it is not in memory. */
static const struct account *known_account(unsigned i)
{
	const struct account *a =
		accounts_find(&partition_of(sim.names[i])->accounts, sim.names[i]);

	return a == NULL || a->state == ACCOUNT_LOADING ? NULL : a;
}

static bool is_recovered(void)
{
	for (unsigned i = 0; i < PARTITIONS; i++)
		if (!partition_recovered(
			    node_partition(sim.process.node, (partition_id){ (uint16_t)i })))
			return false;
	return true;
}

static bool check_limits(void)
{
	uint64_t accounts = 0, allocated = 0;

	arena_reset(&sim.scratch);
	const Tm__DomainRow *d = is_recovered() ? stored_domain() : NULL;

	if (d == NULL || sim.is_restoring)
		return true;
	for (unsigned i = 0; i < NAMES; i++) {
		const struct account *a = known_account(i);
		Tm__DomainTotals share = member_totals(stored_member(i));

		accounts += share.accounts;
		allocated += share.allocated;
		if (a != NULL && a->state == ACCOUNT_LOADED && !sim.is_outside[i] &&
		    (share.accounts == 0 || a->quota.limit[QUOTA_BYTES] > share.allocated))
			return found_fault("an account exceeds its reservation", sim.names[i]);
	}
	if (accounts != d->totals->accounts || allocated != d->totals->allocated)
		return found_fault("the totals are not the sum of the members", domain);
	return sim.was_restored || (accounts <= MAX_ACCOUNTS && allocated <= TOTAL) ||
	       found_fault("a limit is exceeded", domain);
}

static bool check_exact(unsigned i)
{
	const struct account *a = known_account(i);
	const Tm__MemberRow *m = stored_member(i);

	if (sim.is_outside[i])
		return sim.is_deleting ||
		       found_fault("created without a reservation", sim.names[i]);
	if (a->state == ACCOUNT_ABSENT)
		return m == NULL || found_fault("a member has no account", sim.names[i]);
	if (member_totals(m).allocated != a->quota.limit[QUOTA_BYTES])
		return found_fault("a member has the wrong quota", sim.names[i]);
	return a->row->suspended == stored_domain()->suspension ||
	       found_fault("an account has the wrong suspension", sim.names[i]);
}

/* ---- steps ---- */

static void step(bool is_busy)
{
	uint64_t dice = sim_below(&sim.random, 1000);
	struct node *n = sim.process.node;
	bool may_ask = is_busy && sim.requests < REQUESTS_MAX;

	sim.delays = is_busy;
	if (dice < 60 && may_ask)
		change_account();
	else if (dice < 64 && may_ask)
		change_domain(sim.is_deleting ? TM__CHANGE_DOMAIN__ACTION__DELETE
					      : TM__CHANGE_DOMAIN__ACTION__SUSPEND);
	else if (dice < (is_busy ? 70 : 100) && dice >= 64)
		deliver_delayed(&sim.delayed[sim_below(&sim.random, DELAYED_MAX)]);
	else if (dice < 550)
		sim_loop_turn(sim.process.loop);
	else if (dice < 750)
		log_step(n->db->log);
	else if (dice < 790)
		flusher_step(n->db->flusher, clock_boot_ms(), true, sim_chance(&sim.random, 20));
	else if (dice < 880)
		sim_workpool_run(n->loaders);
	else if (dice < 960)
		sim_workpool_run(n->readers);
	else if (dice < 999 || !is_busy)
		sim_clock_advance(sim_below(&sim.random, 500));
	else
		sim_clock_advance(sim_below(&sim.random, 200 * 1000ull)); /* dedup forgets */
	if (!sim_disk_is_dead(sim.process.disk))
		(void)check_limits();
}

static bool is_settled(void)
{
	bool is_idle = sim.requests == 0 && is_recovered();

	for (unsigned i = 0; i < DELAYED_MAX; i++)
		is_idle = is_idle && sim.delayed[i].copy == NULL;
	for (unsigned i = 0; is_idle && i < NAMES; i++)
		is_idle = stored_member(i) == NULL || stored_member(i)->ticket.len == 0;
	return is_idle && stored_domain() != NULL && !domain_has_work(stored_domain());
}

static void on_loaded(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	(void)f;
	on_result(data, a, NULL);
}

/* Returns true if all accounts are in memory; otherwise loads one. */
static bool load_accounts(void)
{
	for (unsigned i = 0; i < NAMES; i++) {
		if (known_account(i) != NULL)
			continue;
		struct ask *a = ask_new(sim.process.loop);

		(void)ask_read(a, sim.names[i], TM__READ__WHAT_ACCOUNT_ROW);
		sim.requests++;
		ask_send_read(a, on_loaded, NULL);
		return false;
	}
	return true;
}

static bool be_quiet(void)
{
	sim_disk_crash_after(sim.process.disk, 0);
	for (unsigned n = 0; !is_settled() || !load_accounts(); n++) {
		if (n == QUIET_STEPS || sim.why[0] != '\0')
			return found_fault("the work never ends", domain);
		step(false);
	}
	for (unsigned i = 0; i < NAMES; i++)
		if (!check_exact(i))
			return false;
	return sim.why[0] == '\0';
}

/* ---- lives ---- */

static void on_finding(void *data, const char *text)
{
	(void)data;
	(void)found_fault("check", text);
}

static bool boot(void)
{
	struct sim_process *p = &sim.process;
	struct check_result result;

	if (sim_process_open(p, PARTITIONS) != OK ||
	    check_db(p->node->db, on_finding, NULL, &result) != OK)
		return found_fault("cannot open", "the node");
	loop_create(0, &p->loop);
	sim.front = front_create(p->loop, &(struct front_options){ .loop_count = 1 });
	if (node_attach(p->node, &p->loop, 1, front_sink(), (void *[]){ sim.front }) != OK)
		return found_fault("cannot attach", "the node");
	front_set_router(sim.front, node_router(p->node, 0));
	(void)domain_sweep_new(sim.front, SWEEP_SECONDS);
	return node_start(p->node) == OK || found_fault("cannot start", "the node");
}

/* What the process had in memory is leaked, as if it had been killed. */
static void bury(void)
{
	sim.is_burying = true;
	front_stop(sim.front, true);
	sim_process_bury(&sim.process);
	sim.is_burying = false;
	sim.requests = 0;
	for (unsigned i = 0; i < DELAYED_MAX; i++)
		sim.delayed[i].call = NULL;
	sim_disk_revive(sim.process.disk, sim_chance(&sim.random, 40));
}

static bool live_and_die(void)
{
	uint64_t steps = 1 + sim_below(&sim.random, STEPS);

	if (sim_chance(&sim.random, 50))
		sim_disk_crash_after(sim.process.disk, 1 + sim_below(&sim.random, 150));
	for (uint64_t i = 0; i < steps && !sim_disk_is_dead(sim.process.disk) && sim.why[0] == '\0';
	     i++)
		step(true);
	if (!sim_disk_is_dead(sim.process.disk) && sim_chance(&sim.random, 30) && !be_quiet())
		return false;
	bury();
	return sim.why[0] == '\0';
}

/* Changes accounts without the domain's knowledge, and leaves them to the audit. */
static bool restore(void)
{
	if (!be_quiet())
		return false;
	sim.is_restoring = sim.was_restored = true;
	for (unsigned i = 0; i < NAMES; i++)
		change_account();
	while (sim.requests > 0)
		step(false);
	for (uint64_t end_ms = clock_boot_ms() + AUDIT_MILLISECONDS; clock_boot_ms() < end_ms;)
		step(false);
	bool is_fine = be_quiet();

	sim.is_restoring = false;
	return is_fine;
}

static bool lives(void)
{
	if (!boot())
		return false;
	change_domain(TM__CHANGE_DOMAIN__ACTION__ADD);
	if (!be_quiet())
		return false;
	for (unsigned i = 0; i < LIVES; i++) {
		if (i + 2 == LIVES && !restore())
			return false;
		sim.is_deleting = i + 1 == LIVES;
		if (!live_and_die() || !boot())
			return false;
	}
	change_domain(TM__CHANGE_DOMAIN__ACTION__DELETE);
	return be_quiet() &&
	       (!domain_is_added(stored_domain()) || found_fault("not deleted", domain));
}

static bool run_seed(uint64_t seed, char why[static SIM_WHY_BYTES])
{
	sim.random.state = seed;
	sim.drawn.state = ~seed;
	g_random_set_seed((guint32)seed);
	arena_init(&sim.arena);
	arena_init(&sim.scratch);
	sim.process.disk = sim_disk_new(sim_next(&sim.random));
	sim_clock_set(1000);
	for (unsigned i = 0; i < NAMES; i++)
		(void)snprintf(sim.names[i], sizeof(sim.names[i]), "u%u@%s", i, domain);
	bool is_fine = lives() && sim.why[0] == '\0';

	memcpy(why, sim.why, sizeof(sim.why));
	return is_fine;
}

int main(int argc, char **argv)
{
	return sim_seeds_main(argc, argv, run_seed);
}
