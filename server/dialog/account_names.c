#include "server/dialog/account_names.h"

#include "server/config/config.h"
#include "server/front/front.h"
#include "storage/base/name_style.h"

unsigned account_names(const struct front *f, uint32_t own)
{
	const struct config *config = front_config(f);

	if (!router_knows(front_router(f), FEATURE_NAMES)) /* older nodes would show others */
		return NAMES_PLAIN;
	if (own > 0 && own <= NAME_STYLES)
		return own - 1;
	return config == NULL ? NAMES_PLAIN : (unsigned)config->accounts.names;
}
