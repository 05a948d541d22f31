#include "server/jmap/form/utc_date.h"

#include <glib.h>

json_t *utc_date_json(int64_t unix_seconds)
{
	GDateTime *at = g_date_time_new_from_unix_utc(unix_seconds);
	char *text = at == NULL ? NULL : g_date_time_format(at, "%Y-%m-%dT%H:%M:%SZ");
	json_t *j = json_string(text == NULL ? "1970-01-01T00:00:00Z" : text);

	g_free(text);
	if (at != NULL)
		g_date_time_unref(at);
	return j;
}

bool utc_date_read(const json_t *date, int64_t *ret)
{
	const char *text = json_string_value(date);
	GDateTime *at = text == NULL ? NULL : g_date_time_new_from_iso8601(text, NULL);

	if (at == NULL)
		return false;
	*ret = g_date_time_to_unix(at);
	g_date_time_unref(at);
	return true;
}
