#include "storage/change/undelivered.h"

#include "storage/base/limits.h"
#include "storage/base/time_units.h"

#include <assert.h>
#include <glib.h>

static_assert(UNDELIVERED_SENDER_HOUR_MAX_EVENTS <= UINT8_MAX, "the count fits a bucket");

unsigned undelivered_admit(struct undelivered *u, const char *sender, int64_t now)
{
	uint32_t hour = (uint32_t)(now / HOUR_SECONDS);
	uint8_t *of_sender = &u->by_sender[g_str_hash(sender) % UNDELIVERED_BUCKETS];

	if (u->hour != hour)
		*u = (struct undelivered){ .hour = hour };
	int room = MIN(UNDELIVERED_HOUR_MAX_EVENTS - u->events,
		       UNDELIVERED_SENDER_HOUR_MAX_EVENTS - *of_sender);

	assert(room >= 0);
	if (room > 0) {
		u->events++;
		(*of_sender)++;
	}
	return (unsigned)room;
}
