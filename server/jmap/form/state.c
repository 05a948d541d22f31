#include "server/jmap/form/state.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

json_t *jmap_state(const Tm__EmailState *s)
{
	if (s->subscribed != 0)
		return json_sprintf("%u-%" PRIu64 "s%x", s->uidvalidity, s->number, s->subscribed);
	return json_sprintf("%u-%" PRIu64, s->uidvalidity, s->number);
}

bool jmap_read_state(const char *text, Tm__EmailState *ret)
{
	tm__email_state__init(ret);
	if (sscanf(text, "%" SCNu32 "-%" SCNu64 "s%" SCNx32, &ret->uidvalidity, &ret->number,
		   &ret->subscribed) < 2)
		return false;
	json_t *same = jmap_state(ret);
	bool is_state = strcmp(json_string_value(same), text) == 0;

	json_decref(same);
	return is_state;
}
