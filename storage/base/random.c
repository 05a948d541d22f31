#include "storage/base/random.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

/* Up to this size, getrandom() is never partial. It is interrupted only early after a boot. */
enum { RANDOM_MAX_BYTES = 256 };

void random_fill(void *to, size_t bytes)
{
	ssize_t filled;

	assert(bytes <= RANDOM_MAX_BYTES);
	do
		filled = getrandom(to, bytes, 0);
	while (filled < 0 && errno == EINTR);
	if (filled != (ssize_t)bytes)
		abort();
}
