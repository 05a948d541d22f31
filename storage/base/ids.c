#include "storage/base/ids.h"

#include "storage/base/random.h"

#include <string.h>
#include <xxhash.h>

mailbox_id account_all_as_watched(const char *name)
{
	return (mailbox_id){ XXH64(name, strlen(name), 0) | (uint64_t)3 << 62 };
}

client_id client_id_draw(void)
{
	client_id id;

	random_fill(id.b, sizeof(id.b));
	return id;
}
