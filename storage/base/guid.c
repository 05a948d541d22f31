#include "storage/base/guid.h"

#include "storage/base/bytes.h"
#include "storage/base/clock.h"

#include <stdlib.h>
#include <sys/random.h>

guid guid_draw_random(void)
{
	guid g;

	if (getrandom(g.b, sizeof(g.b), 0) != (ssize_t)sizeof(g.b))
		abort();
	return g;
}

guid guid_draw_ordered(void)
{
	const uint64_t ms = clock_real_us() / 1000;
	guid g = guid_draw_random();

	be16_put(g.b, (uint16_t)(ms >> 32));
	be32_put(g.b + sizeof(uint16_t), (uint32_t)ms);
	return g;
}

uint64_t guid_fold(const uint8_t id[static sizeof(guid)])
{
	return be64_get(id) ^ be64_get(id + sizeof(uint64_t));
}
