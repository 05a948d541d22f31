#include "server/standby/standby_status.h"

#include "storage/base/metrics.h"

#include <glib.h>

enum { ABSENT_MILLISECONDS = 15 * 1000 };

bool standby_is_connected(const Tm__StandbyAnswer *status)
{
	return status->report != NULL && status->report_age_ms < ABSENT_MILLISECONDS;
}

static const char *phase_name(Tm__SitePhase phase)
{
	return phase == TM__SITE_PHASE__SITE_ACTIVE    ? "active"
	       : phase == TM__SITE_PHASE__SITE_STOPPED ? "stopped"
						       : "retired";
}

static const char *state_name(const Tm__StandbyAnswer *status, const Tm__StandbyReport *report)
{
	if (report->diverged)
		return "diverged";
	if (!standby_is_connected(status))
		return "disconnected";
	return report->synced_ms <= 0 || report->copying > 0 ? "copying" : "following";
}

json_t *standby_status_json(const Tm__StandbyAnswer *status, int64_t now_ms)
{
	Tm__StandbyReport stored = TM__STANDBY_REPORT__INIT;
	const Tm__StandbyReport *report = status->report != NULL ? status->report : &stored;
	const Tm__StandbyRow *row = status->row;

	if (row == NULL || !row->claimed)
		return json_pack("{s:s}", "state", row == NULL ? "none" : "invited");
	stored.synced_ms = row->synced_ms;
	bool is_complete = report->synced_ms > 0;
	int64_t lag_ms = MAX(0, now_ms - (is_complete ? report->synced_ms : row->created_ms));
	char *problem = g_utf8_make_valid(report->problem, -1);
	json_t *json = json_pack("{s:s, s:s, s:I, s:o, s:I, s:I, s:s}", "state",
				 state_name(status, report), "main_site", phase_name(row->phase),
				 "lag_ms", (json_int_t)lag_ms, "synced_ms",
				 is_complete ? json_integer(report->synced_ms) : json_null(),
				 "copying", (json_int_t)report->copying, "damaged",
				 (json_int_t)report->damaged, "problem", problem);

	if (report->lacks_epochs)
		(void)json_object_set_new(
			json, "warning",
			json_string("a rollback of the main site may go unnoticed "
				    "until it is upgraded and finalized"));
	g_free(problem);
	return json;
}

void standby_status_metrics(const json_t *status, struct metrics *into)
{
	const json_t *lag = json_object_get(status, "lag_ms");
	const json_t *absence = json_object_get(json_object_get(status, "max_absence"), "seconds");
	const char *phase = json_string_value(json_object_get(status, "main_site"));

	gauge_set(metrics_gauge(into, "tidemark_standby_lag_seconds", NULL,
				"Age of the standby's copy, or of the standby while its copy is "
				"incomplete; -1 without a standby."),
		  lag == NULL ? -1 : json_integer_value(lag) / 1000);
	gauge_set(
		metrics_gauge(into, "tidemark_standby_max_absence_seconds", NULL,
			      "Time for which this node can retain its log for an absent standby, "
			      "at the current rate of changes; -1 without changes or a standby."),
		absence == NULL ? -1 : json_integer_value(absence));
	gauge_set(metrics_gauge(into, "tidemark_standby_switching", NULL,
				"1 if the main site refuses changes because of a switch to its "
				"standby."),
		  phase != NULL && !g_str_equal(phase, "active"));
}
