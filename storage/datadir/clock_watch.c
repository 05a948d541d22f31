#include "storage/datadir/clock_watch.h"

#include "storage/base/err.h"
#include "storage/base/expiry_clock.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/base/periodic.h"

#include <glib.h>
#include <stdlib.h>

enum { CHECK_MILLISECONDS = 1000, SAVE_SECONDS = 600, RETRY_SECONDS = 10 };

struct clock_watch {
	/* Fixed at the start. */
	char *path;
	struct periodic *thread;

	/* The thread's, while it runs. */
	struct clock_figures last;
	int64_t save_at; /* as uptime */
};

static void log_faults(struct clock_figures last, struct clock_figures f)
{
	if (f.jump != last.jump && f.jump != 0)
		log_warn("the clock has jumped; deletion by age ignores the jump",
			 LOG_STR("direction", f.jump > 0 ? "forward" : "back"),
			 LOG_U64("seconds", (uint64_t)llabs(f.jump)));
	if (f.ahead > 0 && last.ahead == 0)
		log_warn("the clock is ahead of another node's; deletion by age follows that node",
			 LOG_U64("seconds", (uint64_t)f.ahead));
}

static uint64_t check_clock(void *data)
{
	struct clock_watch *w = data;
	struct clock_history history;
	struct clock_sample now = expiry_clock_history(&history);
	struct clock_figures f = clock_history_figures(&history, now);

	if (f.changes != w->last.changes || now.uptime >= w->save_at) {
		struct buf bytes = { 0 };

		clock_history_put(&history, now, &bytes);
		int rc = file_replace(w->path, bytes.at, bytes.bytes);

		w->save_at = now.uptime + (rc == OK ? SAVE_SECONDS : RETRY_SECONDS);
		buf_free(&bytes);
	}
	log_faults(w->last, f);
	w->last = f;
	return CHECK_MILLISECONDS;
}

int clock_watch_start(const char *dir, struct clock_watch **ret)
{
	struct clock_watch *w = g_new0(struct clock_watch, 1);
	g_autofree char *saved = NULL;
	gsize bytes = 0;

	w->path = g_build_filename(dir, "clock", NULL);
	w->thread = periodic_new("clock-watch", check_clock, w);
	(void)g_file_get_contents(w->path, &saved, &bytes, NULL);
	if (!expiry_clock_start(span_of(saved, bytes)))
		log_warn("the record of the clock is damaged; earlier jumps are forgotten",
			 LOG_STR("file", w->path));
	int rc = periodic_start(w->thread);

	if (rc == OK)
		*ret = w;
	else
		clock_watch_stop(&w);
	return rc;
}

void clock_watch_stop(struct clock_watch **watch)
{
	struct clock_watch *w = g_steal_pointer(watch);

	if (w == NULL)
		return;
	periodic_stop(w->thread);
	w->save_at = 0;
	(void)check_clock(w);
	periodic_free(&w->thread);
	g_free(w->path);
	g_free(w);
}
