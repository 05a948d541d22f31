#include "server/admin/reports/health_standby.h"

#include "server/admin/reports/admin_json.h"

#include <glib.h>

enum { LAG_WARNING_MILLISECONDS = 60 * 1000 };

/* The texts have no numbers, so that all nodes report the same. */
static const char *why_behind(const json_t *standby)
{
	if (g_str_equal(admin_json_text(standby, "state"), "disconnected"))
		return "the standby is not connected";
	if (admin_json_number(standby, "synced_ms") == 0)
		return "the standby's copy is incomplete";
	if (admin_json_number(standby, "lag_ms") > LAG_WARNING_MILLISECONDS)
		return "the standby is more than a minute behind";
	return admin_json_number(standby, "damaged") > 0 ? "the standby has damaged data" : NULL;
}

void health_check_standby(const struct health *h)
{
	const json_t *standby = json_object_get(h->cluster, "standby");
	const char *phase = admin_json_text(standby, "main_site");
	json_int_t since = admin_json_number(standby, "synced_ms") / 1000;

	if (standby == NULL)
		return;
	if (g_str_equal(phase, "retired"))
		health_report(h, "site_in_use", 0, 0,
			      json_string("this site was retired by a switch to its standby"));
	else if (g_str_equal(phase, "stopped"))
		health_report(h, "site_writable", 0, 0,
			      json_string("this site is stopped for a switch to its standby"));
	else if (g_str_equal(admin_json_text(standby, "state"), "diverged"))
		health_report(h, "standby_follows", 0, since,
			      json_string("the standby has stopped, because this site has lost "
					  "changes"));
	else if (why_behind(standby) != NULL)
		health_report(h, "standby", 0, since, json_string(why_behind(standby)));
}
