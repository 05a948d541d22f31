#include "server/admin/reports/health_clocks.h"

#include "server/admin/reports/admin_json.h"
#include "storage/base/clock_history.h"
#include "storage/base/time_units.h"

#include <glib.h>
#include <math.h>

/* Returns "3 minutes", "5 hours" or "40 days". The caller frees it. */
static char *duration_text(double seconds)
{
	if (seconds >= 2 * DAY_SECONDS)
		return g_strdup_printf("%.0f days", seconds / DAY_SECONDS);
	if (seconds >= 2 * HOUR_SECONDS)
		return g_strdup_printf("%.0f hours", seconds / HOUR_SECONDS);
	return seconds >= 120 ? g_strdup_printf("%.0f minutes", seconds / 60)
			      : g_strdup("over a minute");
}

/* Returns by how much the node's clock is ahead of the earliest one, or -1 if that is unknown. */
static double lead_of(const struct health *h, const json_t *node)
{
	return health_metric(health_summary(h, admin_json_number(node, "id")),
			     "tidemark_clock_ahead_seconds", "", -1);
}

static gint compare_leads(gconstpointer a, gconstpointer b)
{
	double x = *(const double *)a, y = *(const double *)b;

	return (x > y) - (x < y);
}

/* The median clock is taken to be right, and of two the earlier one. */
static double median_lead(const struct health *h)
{
	g_autoptr(GArray) leads = g_array_new(FALSE, FALSE, sizeof(double));
	const json_t *node;
	size_t i;

	json_array_foreach (h->nodes, i, node) {
		double lead = lead_of(h, node);

		if (lead >= 0)
			g_array_append_val(leads, lead);
	}
	g_array_sort(leads, compare_leads);
	return leads->len == 0 ? 0 : g_array_index(leads, double, (leads->len - 1) / 2);
}

static void report_difference(const struct health *h, json_int_t id, double seconds)
{
	g_autofree char *size = duration_text(fabs(seconds));

	health_report(h, "clock_agrees", id, 0,
		      json_sprintf("node %lld: the clock is %s %s the other nodes'", id, size,
				   seconds > 0 ? "ahead of" : "behind"));
}

static void report_jump(const struct health *h, json_int_t id, double seconds)
{
	g_autofree char *size = duration_text(fabs(seconds));

	health_report(h, "clock_steady", id, 0,
		      json_sprintf("node %lld: the clock has jumped %s by %s", id,
				   seconds > 0 ? "forward" : "back", size));
}

void health_check_clocks(const struct health *h)
{
	double median = median_lead(h);
	const json_t *node;
	size_t i;

	json_array_foreach (h->nodes, i, node) {
		json_int_t id = admin_json_number(node, "id");
		double lead = lead_of(h, node);
		double jump =
			health_metric(health_summary(h, id), "tidemark_clock_jump_seconds", "", 0);

		if (lead >= 0 && fabs(lead - median) > CLOCK_TOLERANCE_SECONDS)
			report_difference(h, id, lead - median);
		else if (jump != 0)
			report_jump(h, id, jump);
	}
}
