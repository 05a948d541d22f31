/* sim_cluster.c: a cluster of real replicas in a simulated world (sim_cluster/world.h).
 *
 *	sim_cluster [--seeds A..B] [--seed N] [--mistake NAME | --mistakes] [--measure] [--verbose]
 *	            [--pair | --narrow | --links | --slow]
 *
 * A seed is a whole life: 16 seconds of misfortunes, then calm, in which everything must become
 * available again. Says the first seed that finds something, and what. With --mistake it is the
 * other way round: exit 0 if the mistake is found. --mistakes prints the table of all. --measure
 * only counts how long clients wait while something is missing, and how often members change.
 * --pair simulates two nodes instead of three to five, mostly with min_insync 1. --narrow
 * simulates links that are full or lose entries, and no other faults (sim_cluster/narrow.c).
 * --links simulates ten minutes with one bad link (sim_cluster/link_faults.c), and --slow with one
 * slow node (sim_cluster/slow_faults.c). */
#include "tests/sim/sim_cluster/world.h"

#include "storage/base/logfmt.h"
#include "storage/base/mistakes.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { MISTAKE_SEEDS = 20000 };

static const char *const mistakes[] = {
	"commit-by-majority",
	"acks-of-older-versions",
	"previous-not-compared",
	"lower-version-obeyed",
	"adopted-not-durable",
	"restart-in-old-version",
	"provisional-does-not-count",
	"ack-before-sync",
	"evaluate-before-recovery",
	"evaluate-after-hand-over",
	"lease-too-long",
	"promise-in-any-version",
	"lease-before-pin",
	"lease-during-hand-over",
	"yield-forgotten",
	"refused-too-soon",
	"promise-while-taking-over",
	"takeover-despite-promise",
	"claim-despite-promise",
	"deposed-but-deaf",
	"no-dedup",
	"older-numbers-taken",
	"leaders-disk-not-waited-for",
	"proposed-before-adopted",
	"apply-beyond-verified",
	"ack-names-the-end",
	"shrunk-before-swapped",
	"late-swap-is-done",
	"late-swap-is-failed",
	"short-log-unnoticed",
	"mark-within-the-log",
	"takeover-after-start",
	"acks-before-config",
	"append-cuts-what-agrees",
	"stale-reads-of-etcd",
	"join-without-everything",
	"old-copy-leads",
	"old-snapshot-installed",
	"swap-does-not-compare",
	"restarted-nodes-report-nothing",
	"recoveries-count-from-reports",
	"stream-version-assumed",
	"stream-never-left",
	"stream-commits-all",
	"stream-renames-entries",
	"removes-without-comparing",
	"grows-without-comparing",
	"released-without-loss",
	"restart-not-noticed",
	"discards-silently",
	"resumption-not-recorded",
	"any-clean-stop-counts",
};

struct totals {
	uint64_t commits, reads, crashes, takeovers, snapshots, hand_overs, damages, excused;
	uint64_t rollbacks, set_aside;
	uint64_t could_ms, dead_ms, restless_ms, longest_ms, longest_seed; /* patient lives */
	uint64_t slow, slowest, slowest_seed; /* to become available again; s */
};

static void add(struct totals *t, const struct world *w)
{
	t->commits += w->commits;
	t->reads += w->reads;
	t->crashes += w->crashes;
	t->takeovers += w->takeovers;
	t->snapshots += w->snapshots;
	t->hand_overs += w->hand_overs;
	t->damages += w->damages;
	t->rollbacks += w->rollback.count;
	t->set_aside += w->rollback.set_aside;
	t->excused += w->excused;
	t->could_ms += w->could_ms;
	t->dead_ms += w->dead_ms;
	t->restless_ms += w->restless_ms;
	if (w->longest_ms > t->longest_ms) {
		t->longest_ms = w->longest_ms;
		t->longest_seed = w->seed;
	}
	t->slow += w->settled_after > 10;
	if (w->settled_after <= t->slowest)
		return;
	t->slowest = w->settled_after;
	t->slowest_seed = w->seed;
}

static bool is_pair, is_narrow, has_link_fault, has_slow_fault;
static bool measures; /* how long clients wait, and finds nothing wrong with it */

/* Empty: nothing was found. */
static void run_seed(uint64_t seed, bool verbose, struct totals *t, char why[static 256])
{
	struct world *w = calloc(1, sizeof(*w));

	if (w == NULL)
		abort();
	w->seed = seed;
	w->verbose = verbose;
	w->is_pair = is_pair;
	w->is_narrow = is_narrow;
	w->has_link_fault = has_link_fault;
	w->has_slow_fault = has_slow_fault;
	w->measures = measures;
	w->chatty = verbose && getenv("SIM_MESSAGES") != NULL;
	world_run(w);
	strcpy(why, w->failure);
	add(t, w);
	world_free(w);
}

/* What a child process has to say. */
struct found {
	uint64_t seed;
	char why[256];
};

/* In a process of its own, because a mistake may also run into an assertion. */
static void search(struct found *f, uint64_t from, uint64_t to)
{
	struct totals t = { 0 };
	int status;
	pid_t pid = fork();

	if (pid == 0) {
		if (freopen("/dev/null", "w", stderr) == NULL)
			_exit(2);
		for (f->seed = from; f->seed <= to && f->why[0] == '\0'; f->seed++)
			run_seed(f->seed, false, &t, f->why);
		f->seed--;
		_exit(0);
	}
	if (pid < 0 || waitpid(pid, &status, 0) != pid)
		abort();
	if (WIFSIGNALED(status))
		strcpy(f->why, "an assertion of the replica");
}

/* Without the mistake the same life must be a good one, or it proves nothing. */
static bool is_innocent(uint64_t seed)
{
	struct totals t = { 0 };
	char why[256];

	(void)mistake_set(NULL);
	run_seed(seed, false, &t, why);
	return why[0] == '\0';
}

static int find_mistake(const char *name, uint64_t from, uint64_t to)
{
	struct found *f =
		mmap(NULL, sizeof(*f), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (!mistake_set(name)) {
		fprintf(stderr, "sim_cluster: no such mistake: %s\n", name);
		return 2;
	}
	if (f == MAP_FAILED)
		abort();
	search(f, from, to);
	bool found = f->why[0] != '\0' && is_innocent(f->seed);
	if (f->why[0] != '\0' && !found)
		printf("%-28s %6" PRIu64 "  ALSO WITHOUT IT: %s\n", name, f->seed, f->why);
	else if (found)
		printf("%-28s %6" PRIu64 "  %s\n", name, f->seed, f->why);
	else
		printf("%-28s NOT FOUND in %" PRIu64 "..%" PRIu64 "\n", name, from, to);
	fflush(stdout);
	munmap(f, sizeof(*f));
	return found ? 0 : 1;
}

static int find_mistakes(uint64_t from, uint64_t to)
{
	int worst = 0;

	printf("%-28s %6s  %s\n", "mistake", "seed", "found by");
	for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++)
		if (find_mistake(mistakes[i], from, to) != 0)
			worst = 1;
	return worst;
}

static volatile uint64_t running; /* for the handler */

static void on_abort(int signo)
{
	char line[64];
	int n = snprintf(line, sizeof(line), "seed %" PRIu64 ": assertion\n", running);

	(void)signo;
	if (write(STDOUT_FILENO, line, (size_t)n) < 0)
		_exit(3);
	_exit(1);
}

static int find_bugs(uint64_t from, uint64_t to, bool verbose)
{
	struct totals t = { 0 };
	char why[256];

	if (signal(SIGABRT, on_abort) == SIG_ERR)
		return 2;
	for (running = from; running <= to; running++) {
		run_seed(running, verbose, &t, why);
		if (why[0] != '\0') {
			printf("seed %" PRIu64 ": %s\n", running, why);
			return 1;
		}
	}
	printf("seeds %" PRIu64 "..%" PRIu64 ": nothing found; %" PRIu64 " commits, %" PRIu64
	       " reads, %" PRIu64 " crashes, %" PRIu64 " recoveries of leaders, %" PRIu64
	       " hand-overs asked for, %" PRIu64 " snapshots, %" PRIu64 " damaged logs, %" PRIu64
	       " lives that nobody undamaged survived; available again after 10 s but for %" PRIu64
	       ", after at most %" PRIu64 " s (seed %" PRIu64 ")\n",
	       from, to, t.commits, t.reads, t.crashes, t.takeovers, t.hand_overs, t.snapshots,
	       t.damages, t.excused, t.slow, t.slowest, t.slowest_seed);
	printf("with something missing: could serve for %" PRIu64 " s, did not for %" PRIu64
	       " s; the longest that a client waited: %" PRIu64 " ms (seed %" PRIu64
	       "); members changed without end for %" PRIu64 " s\n",
	       t.could_ms / 1000, t.dead_ms / 1000, t.longest_ms, t.longest_seed,
	       t.restless_ms / 1000);
	printf("%" PRIu64 " disks rolled back, %" PRIu64 " copies set aside\n", t.rollbacks,
	       t.set_aside);
	return 0;
}

static int usage(void)
{
	fprintf(stderr,
		"usage: sim_cluster [--seeds A..B] [--seed N] [--mistake NAME | "
		"--mistakes] [--measure] [--verbose] [--pair | --narrow | --links | --slow]\n");
	return 2;
}

int main(int argc, char **argv)
{
	uint64_t from = 1, to = 0;
	const char *mistake = NULL;
	bool verbose = false, table = false;

	for (int i = 1; i < argc; i++) {
		bool more = i + 1 < argc;

		if (strcmp(argv[i], "--seeds") == 0 && more) {
			if (sscanf(argv[++i], "%" SCNu64 "..%" SCNu64, &from, &to) != 2)
				return usage();
		} else if (strcmp(argv[i], "--seed") == 0 && more) {
			from = to = strtoull(argv[++i], NULL, 10);
		} else if (strcmp(argv[i], "--mistake") == 0 && more) {
			mistake = argv[++i];
		} else if (strcmp(argv[i], "--mistakes") == 0) {
			table = true;
		} else if (strcmp(argv[i], "--measure") == 0) {
			measures = true;
		} else if (strcmp(argv[i], "--pair") == 0) {
			is_pair = true;
		} else if (strcmp(argv[i], "--narrow") == 0) {
			is_narrow = true;
		} else if (strcmp(argv[i], "--links") == 0) {
			has_link_fault = true;
		} else if (strcmp(argv[i], "--slow") == 0) {
			has_link_fault = has_slow_fault = true;
		} else if (strcmp(argv[i], "--verbose") == 0) {
			verbose = true;
		} else {
			return usage();
		}
	}
	log_set_level(LOG_LEVEL_ERROR); /* the placers tell what they do */
	if (to == 0)
		to = mistake != NULL || table ? MISTAKE_SEEDS : 200;
	if (table)
		return find_mistakes(from, to);
	return mistake != NULL ? find_mistake(mistake, from, to) : find_bugs(from, to, verbose);
}
