#include "server/status/erasure_metrics.h"

#include "storage/base/clock.h"
#include "storage/base/metrics.h"
#include "storage/erase/aside_keeper.h"
#include "storage/erase/eraser.h"

#include <stdio.h>

static double pending_seconds(void *eraser)
{
	int64_t oldest = eraser_figures(eraser).oldest_deletion, now = clock_real_seconds();

	if (oldest == 0)
		return 0;
	return now > oldest ? (double)(now - oldest) : 1;
}

static double deadline_seconds(void *eraser)
{
	return (double)eraser_figures(eraser).deadline_seconds;
}

static double is_running(void *eraser)
{
	return eraser_figures(eraser).is_running;
}

static double blocking_items(void *eraser)
{
	return eraser_figures(eraser).blocking_items;
}

static double passes(void *eraser)
{
	return (double)eraser_figures(eraser).passes;
}

static double written_bytes(void *eraser)
{
	return (double)eraser_figures(eraser).written_bytes;
}

static void collect_aside(void *eraser, struct metrics *into)
{
	for (enum aside_reason reason = 0; (int)reason < ASIDE_REASONS; reason++) {
		struct aside_figures f = aside_keeper_figures(eraser_aside_keeper(eraser), reason);
		char label[32];

		(void)snprintf(label, sizeof(label), "reason=\"%s\"", aside_reason_name(reason));
		gauge_set(metrics_gauge(into, "tidemark_aside_items", label,
					"Items in aside/ of the data directory, by `reason`."),
			  (int64_t)f.items);
		gauge_set(
			metrics_gauge(
				into, "tidemark_aside_bytes", label,
				"Size of the files in aside/ of the data directory, by `reason`."),
			(int64_t)f.bytes);
	}
}

void erasure_metrics_register(struct metrics *m, struct eraser *e)
{
	metrics_collector(m, collect_aside, e);
	metrics_callback(
		m, METRIC_GAUGE, "tidemark_erasure_pending_seconds", "",
		"Age of the oldest deletion that is not yet erased from this node's files; "
		"0 if there is none.",
		pending_seconds, e);
	metrics_callback(m, METRIC_GAUGE, "tidemark_erasure_deadline_seconds", "",
			 "The value of erasure.deadline.", deadline_seconds, e);
	metrics_callback(m, METRIC_GAUGE, "tidemark_erasure_running", "",
			 "1 while this node is erasing deleted data.", is_running, e);
	metrics_callback(m, METRIC_GAUGE, "tidemark_erasure_blocking_items", "",
			 "Items in aside/ that must be deleted before an erasure is complete.",
			 blocking_items, e);
	metrics_callback(m, METRIC_COUNTER, "tidemark_erasure_passes_total", "",
			 "Completed erasure passes.", passes, e);
	metrics_callback(m, METRIC_COUNTER, "tidemark_erasure_written_bytes_total", "",
			 "Bytes that erasure passes have rewritten.", written_bytes, e);
}
