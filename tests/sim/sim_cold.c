/* sim_cold.c: packing and deleting (pack_job.h, CP1 to CP10) over simulated months.
 *
 * The real job (storage/packer/) runs against the real rows and simulated buckets. Between any two
 * of its actions, clients change mail, and its leadership may end; the deposed job then continues
 * days later. Backups are restored as clones or to replace the original, stores are drained, clocks
 * jump, a URL is mistyped, and buckets are down for longer than cold.keep.
 *
 * Every message of every running site must be readable every day, also in a backup that is restored
 * within the guarantee. In the end, the buckets must hold only what the last site needs.
 *
 * The guarantee requires heartbeats. So calm days separate the troubled ones, and surround each
 * backup and each restore.
 *
 * usage: sim_cold [--seeds A..B] [--mistake NAME] */
#include "tests/sim/lib/sim_loop.h"
#include "tests/sim/lib/sim_seeds.h"
#include "tests/sim/sim_cold/world.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/mail/decode.h"

#include <stdio.h>
#include <unistd.h>

enum {
	TICKS_PER_DAY = 3,
	PERIODS = 8,
	GUARANTEED_DAYS = KEEP_DAYS - 3,
	JUMP_SECONDS = 400 * 24 * 3600,
};

struct world world;
static uint64_t present_seed, next_jump_ms;
static bool is_nested; /* a deposed leader's step is suspended */

void found(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	const char *finding = g_strdup_vprintf(format, arguments);

	va_end(arguments);
	printf("seed %llu, day %llu: %s\n", (unsigned long long)present_seed,
	       (unsigned long long)(clock_boot_ms() / DAY_MS), finding);
	(void)fflush(stdout);
	_exit(1);
}

/* The names of packs follow from the seed. */
pack_id __wrap_pack_id_generate(void);
pack_id __wrap_pack_id_generate(void)
{
	pack_id id;

	be64_put(id.b, sim_next(&world.random));
	be64_put(id.b + 8, sim_next(&world.random));
	return id;
}

/* ---- time ---- */

static void run_tick(bool has_clients)
{
	sim_clock_advance(DAY_MS / TICKS_PER_DAY);
	for (unsigned i = 0; i < BUCKETS; i++)
		bucket_deliver_late(&world.buckets[i], false);
	for (guint i = 0; i < world.sites->len; i++) {
		struct site *s = world.sites->pdata[i];

		if (!s->is_running)
			continue;
		site_set_clock(s);
		for (uint64_t n = has_clients && !s->is_idle ? below(4) : 0; n > 0; n--)
			mail_act(s);
		site_run_job(s);
	}
}

static void check_sites(void)
{
	for (guint i = 0; i < world.sites->len; i++)
		if (((struct site *)world.sites->pdata[i])->is_running)
			mail_check(world.sites->pdata[i]);
}

static void run_days(uint64_t days, bool has_clients)
{
	for (uint64_t end_ms = clock_boot_ms() + days * DAY_MS; clock_boot_ms() < end_ms;) {
		for (unsigned i = 0; i < TICKS_PER_DAY; i++)
			run_tick(has_clients);
		check_sites();
	}
}

static void calm_down(void)
{
	world.is_troubled = false;
	for (guint i = 0; i < world.sites->len; i++)
		((struct site *)world.sites->pdata[i])->has_blind_replica = false;
}

void interleave(void)
{
	struct leader *l = world.actor;

	if (!world.is_troubled || !site_is_led_by(l))
		return;
	if (chance(5))
		mail_act(l->site);
	if (!chance(1))
		return;
	site_change_leader(l->site);
	if (is_nested || chance(70))
		return;
	is_nested = true;
	calm_down();
	run_days(2 + below(KEEP_DAYS + 4), true);
	is_nested = false;
	world.is_troubled = true;
	site_set_clock(l->site);
}

/* ---- events ---- */

static struct site *any_site(unsigned *ret_running)
{
	struct site *chosen = NULL;

	*ret_running = 0;
	for (guint i = 0; i < world.sites->len; i++)
		if (((struct site *)world.sites->pdata[i])->is_running &&
		    below(++*ret_running) == 0)
			chosen = world.sites->pdata[i];
	return chosen;
}

static void jump_clock(struct site *s)
{
	if (clock_boot_ms() < next_jump_ms)
		return;
	next_jump_ms = clock_boot_ms() + (uint64_t)2 * KEEP_DAYS * DAY_MS;
	s->clock_skew_seconds += JUMP_SECONDS;
	site_change_leader(s);
}

static void run_trouble(void)
{
	world.is_troubled = true;
	run_days(1 + below(2), true);
	calm_down();
}

static void restore_later(struct site *original, bool may_add_site)
{
	struct backup backup = site_back_up(original);

	if (chance(50))
		mail_delete_all(original);
	run_days(below(GUARANTEED_DAYS), true);
	if (!may_add_site || chance(30))
		original->is_running = false;
	struct site *restored = site_start(&backup);

	mail_check(restored);
	site_run_job(restored);
}

static void run_outage(struct bucket *b)
{
	run_days(2, false);
	for (uint64_t ticks = below(TICKS_PER_DAY); ticks > 0; ticks--)
		run_tick(false);
	b->is_down = true;
	run_days(KEEP_DAYS + below(3), false);
	for (uint64_t ticks = below(TICKS_PER_DAY); ticks > 0; ticks--)
		run_tick(false);
	b->is_down = false;
}

static void run_idle(struct site *s)
{
	s->is_idle = true;
	run_days(KEEP_DAYS + 5, true);
	s->is_idle = false;
}

/* Clients deliver mail meanwhile, but delete none, so that the store keeps its live packs. */
static void run_mistyped(struct site *s)
{
	if (!mail_is_in_store(s, "a"))
		return;
	s->is_mistyped = s->is_idle = true;
	site_configure(s, s->layout);
	for (unsigned i = 0; i < 2 * TICKS_PER_DAY; i++) {
		site_set_clock(s);
		mail_deliver(s);
		run_tick(false);
	}
	s->is_mistyped = s->is_idle = false;
	site_configure(s, s->layout);
	run_days(2, false);
}

static void run_period(void)
{
	unsigned running;
	struct site *s = any_site(&running);

	if (chance(20))
		site_configure(s, (enum layout)below(LAYOUTS));
	run_trouble();
	run_days(2, true);
	if (chance(15))
		run_mistyped(s);
	if (chance(15))
		jump_clock(s);
	if (chance(30))
		restore_later(s, running < SITES_MAX);
	else if (running > 1 && chance(15))
		s->is_running = false;
	else if (running > 1 && chance(15))
		run_idle(s);
	else if (chance(running > 1 ? 25 : 5))
		run_outage(&world.buckets[chance(25)]);
	run_days(2, true);
}

static void settle(void)
{
	unsigned running;
	struct site *last = any_site(&running);

	for (guint i = 0; i < world.sites->len; i++)
		((struct site *)world.sites->pdata[i])->is_running = world.sites->pdata[i] == last;
	for (unsigned i = 0; i < BUCKETS; i++)
		bucket_deliver_late(&world.buckets[i], true);
	for (unsigned i = 0; i < 2; i++) {
		mail_collect(last);
		run_days(KEEP_DAYS + 4, false);
	}
	mail_check_settled(last);
	mail_delete_all(last);
	run_days(KEEP_DAYS + 4, false);
	mail_check_settled(last);
}

static bool run(uint64_t seed, char why[static SIM_WHY_BYTES])
{
	why[0] = '\0';
	present_seed = seed;
	world = (struct world){ .random = { seed }, .sites = g_ptr_array_new() };
	sim_clock_set(DAY_MS);
	for (unsigned i = 0; i < BUCKETS; i++)
		bucket_init(&world.buckets[i]);
	bucket_init(&world.elsewhere);
	world.finalized_ms = below(60) * DAY_MS;
	(void)site_start(&(struct backup){ 0 });
	for (unsigned i = 0; i < PERIODS; i++)
		run_period();
	settle();
	return true;
}

int main(int argc, char **argv)
{
	mail_init();
	return sim_seeds_main(argc, argv, run);
}
