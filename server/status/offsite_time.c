#include "server/status/offsite_time.h"

#include <errno.h>
#include <glib.h>
#include <stdbool.h>
#include <stdio.h>

int64_t offsite_time_read(const char *data_directory)
{
	char *path = g_build_filename(data_directory, "offsite", NULL);
	FILE *f = fopen(path, "re");
	bool is_absent = f == NULL && errno == ENOENT;
	char line[32] = "";
	gint64 seconds = 0;

	g_free(path);
	if (f == NULL)
		return is_absent ? -1 : 0;
	if (fgets(line, sizeof(line), f) != NULL)
		(void)g_ascii_string_to_signed(g_strchomp(line), 10, 0, G_MAXINT64, &seconds, NULL);
	(void)fclose(f);
	return seconds;
}
