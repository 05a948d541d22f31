#include "server/dialog/message_limit.h"

#include "server/config/config.h"
#include "storage/base/limits.h"

static uint64_t as_all_nodes(const struct front *f, uint64_t wanted)
{
	if (wanted > MESSAGE_PRESET_BYTES && !router_knows(front_router(f), FEATURE_LARGE))
		return MESSAGE_PRESET_BYTES;
	return wanted;
}

uint64_t message_limit(const struct front *f)
{
	const struct config *c = front_config(f);

	return as_all_nodes(f, c == NULL ? MESSAGE_PRESET_BYTES : c->limits.message_bytes);
}

uint64_t message_limit_imported(const struct front *f)
{
	return as_all_nodes(f, MESSAGE_MAX_BYTES);
}
