/* fair_key.c: decides what counts as one client and as one group. */
#include "storage/base/fair.h"

#include <arpa/inet.h>
#include <string.h>
#include <xxhash.h>

static uint64_t hash_text(const char *text)
{
	return XXH64(text, strlen(text), 0);
}

struct fair_key fair_key_of(enum fair_lane lane, const char *group, const char *client)
{
	return (struct fair_key){ lane, hash_text(group), hash_text(client) };
}

/* A key may end with a blank and a number (account_key.h). */
struct fair_key fair_account_key(enum fair_lane lane, const char *account)
{
	const char *at = strrchr(account, '@');
	uint64_t client = hash_text(account);

	return (struct fair_key){ lane, at == NULL ? client : XXH64(at, strcspn(at, " "), 0),
				  client };
}

struct fair_key fair_address_key(enum fair_lane lane, const char *address, const char *user)
{
	struct in6_addr ip;
	uint8_t *four = ip.s6_addr + 12;
	bool is_six = inet_pton(AF_INET6, address, &ip) == 1;

	if (user != NULL || (!is_six && inet_pton(AF_INET, address, four) != 1))
		return fair_key_of(lane, address, user == NULL ? "" : user);
	if (is_six && !IN6_IS_ADDR_V4MAPPED(&ip))
		return (struct fair_key){ lane, XXH64(&ip, 6, 0), XXH64(&ip, 8, 0) };
	return (struct fair_key){ lane, XXH64(four, 3, 0), XXH64(four, 4, 0) };
}
