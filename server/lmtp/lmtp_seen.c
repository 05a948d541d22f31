#include "server/lmtp/lmtp_seen.h"

#include "server/front/activity.h"
#include "server/front/front.h"

#include <glib.h>

void lmtp_seen(struct front *f, const char *account, account_id id, const char *what,
	       const char *text)
{
	char *line = g_strdelimit(g_strstrip(g_strdup(text)), "\r\n", ' ');

	activity_note(front_options(f)->activity, span_str(account),
		      &(struct activity_event){ .kind = ACTIVITY_FILTER,
						.account_id = id,
						.what = what,
						.detail = span_str(line) });
	g_free(line);
}
