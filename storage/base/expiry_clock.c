#include "storage/base/expiry_clock.h"

#include "storage/base/clock.h"
#include "storage/base/crash_point.h"

#include <pthread.h>

enum { ROUND_TRIP_MAX_MILLISECONDS = CLOCK_TOLERANCE_SECONDS * 1000 / 2 };

static struct {
	pthread_mutex_t lock; /* all below */
	bool is_started;
	struct clock_history history;
} expiry = { .lock = PTHREAD_MUTEX_INITIALIZER };

/* A suspension between two of the calls would look like a jump. */
static struct clock_sample sample_clocks(void)
{
	struct clock_sample now;

	do {
		now.uptime = (int64_t)(clock_boot_ms() / 1000);
		now.time = clock_real_seconds();
	} while ((int64_t)(clock_boot_ms() / 1000) > now.uptime + 1);
	return now;
}

/* Takes the lock. Every caller checks the clocks itself, so no deletion can follow a jump before
 * that is recorded. */
static struct clock_sample lock_and_observe(void)
{
	(void)pthread_mutex_lock(&expiry.lock);
	struct clock_sample now = sample_clocks();

	if (expiry.is_started)
		clock_history_observe(&expiry.history, now);
	return now;
}

int64_t expiry_cutoff(int64_t period_seconds)
{
	struct clock_sample now = lock_and_observe();
	int64_t lag = clock_history_lag(&expiry.history, now, period_seconds);

	(void)pthread_mutex_unlock(&expiry.lock);
	return now.time - lag - period_seconds;
}

int64_t expiry_lag(int64_t period_seconds)
{
	struct clock_sample now = lock_and_observe();
	int64_t lag = clock_history_lag(&expiry.history, now, period_seconds);

	(void)pthread_mutex_unlock(&expiry.lock);
	return lag;
}

struct clock_sample expiry_clock_history(struct clock_history *ret)
{
	struct clock_sample now = lock_and_observe();

	*ret = expiry.history;
	(void)pthread_mutex_unlock(&expiry.lock);
	return now;
}

struct clock_figures expiry_clock_figures(void)
{
	struct clock_history history;
	struct clock_sample now = expiry_clock_history(&history);

	return clock_history_figures(&history, now);
}

bool expiry_clock_start(struct span saved)
{
	if (TEST_BOUND("TIDEMARK_TRUST_CLOCK", 0) != 0) /* The test ages data with a jump. */
		return true;
	struct clock_sample now = lock_and_observe();

	clock_history_init(&expiry.history, now);
	bool is_intact = saved.bytes == 0 || clock_history_restore(&expiry.history, now, saved);

	expiry.is_started = true;
	(void)pthread_mutex_unlock(&expiry.lock);
	return is_intact;
}

/* An answer that has waited, for example while this node was suspended, shows a past time. */
void expiry_clock_note_peer(int64_t time, uint64_t sent_ms)
{
	struct clock_sample now = lock_and_observe();

	if (expiry.is_started && time > 0 &&
	    clock_boot_ms() - sent_ms <= ROUND_TRIP_MAX_MILLISECONDS)
		clock_history_note_peer(&expiry.history, now, time);
	(void)pthread_mutex_unlock(&expiry.lock);
}
