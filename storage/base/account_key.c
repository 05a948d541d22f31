#include "storage/base/account_key.h"

#include "storage/base/limits.h"

#include <stdio.h>
#include <string.h>

char *account_key_numbered(const char *name, uint32_t number, struct arena *a)
{
	char key[ACCOUNT_NAME_MAX_BYTES + 1];
	struct span kept = utf8_cut(span_str(name), sizeof(key) - sizeof(" 4294967295"));

	(void)snprintf(key, sizeof(key), "%.*s %u", (int)kept.bytes, kept.at, number);
	return arena_strdup(a, span_str(key));
}

bool account_key_is_unused(const char *key)
{
	return strcmp(key + strcspn(key, " "), " 0") == 0;
}

struct span account_key_first_name(const char *key)
{
	return span_of(key, strcspn(key, " "));
}
