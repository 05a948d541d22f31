#include "server/auth/login_share.h"

#include "server/auth/auth_private.h"
#include "storage/base/clock.h"

struct fair_key login_share_key(struct auth *a, const struct auth_peer *peer, const char *name)
{
	bool is_failing = throttle_is_failing(a->throttle, peer->address, clock_boot_ms());

	return fair_address_key(is_failing ? FAIR_FAILING : FAIR_UNVERIFIED, peer->address,
				peer->shared || peer->loopback ? name : NULL);
}
