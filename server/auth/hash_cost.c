#include "server/auth/hash_cost.h"

#include "storage/base/limits.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* Argon2 goes over its memory so often in a second or two, if it is as large as may be. Scrypt and
 * yescrypt take as long for one pass as Argon2 for four. */
enum { PASSES_MAX = 8, PASSES_OF_SCRYPT = 4 };
enum { BCRYPT_COST_MAX = 15, ARGON2_LANES_MAX = 16 /* each is a thread */ };

static const char too_many_rounds[] = "the hash uses too many rounds";
static const char too_much_memory[] = "the hash needs too much memory to verify";

static const char *memory_fault(uint64_t kib, uint64_t passes)
{
	if (kib > PASSWORD_HASH_KIB)
		return too_much_memory;
	return passes > PASSES_MAX * (uint64_t)PASSWORD_HASH_KIB / (kib == 0 ? 1 : kib)
		       ? too_many_rounds
		       : NULL;
}

/* ---- scrypt and yescrypt ---- */

/* A digit of crypt(3); 64: it is none. */
static unsigned digit(char c)
{
	static const char digits[] =
		"./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
	const char *at = c == '\0' ? NULL : strchr(digits, c);

	return at == NULL ? 64 : (unsigned)(at - digits);
}

/* N = 2^log2 blocks of r * 128 bytes. */
static const char *blocks_fault(unsigned log2, uint64_t r, uint64_t passes)
{
	if (log2 > 32)
		return too_much_memory;
	return memory_fault((r << log2) / 8, passes * PASSES_OF_SCRYPT);
}

/* "$y$j9T$salt$hash": j, N and r, as crypt_gensalt(3) writes them. With more letters there would
 * be more parameters, or larger ones. */
static const char *yescrypt_fault(const char *parameters)
{
	enum { ONE_LETTER = 48 };
	unsigned n = parameters[0] == 'j' ? digit(parameters[1]) : 64;
	unsigned r = n < ONE_LETTER ? digit(parameters[2]) : 64;

	if (r >= ONE_LETTER || parameters[3] != '$')
		return "the yescrypt hash has unsupported parameters";
	return blocks_fault(n + 1, r + 1, 1);
}

/* Five digits, the lowest first. */
static uint64_t number(const char *digits)
{
	uint64_t n = 0;

	for (int i = 4; i >= 0; i--)
		n = n << 6 | digit(digits[i]);
	return n;
}

/* "$7$", N, five digits for r and five for p, the salt. */
static const char *scrypt_fault(const char *parameters)
{
	enum { DIGITS = 11 };

	for (int i = 0; i < DIGITS; i++)
		if (digit(parameters[i]) == 64)
			return "the value is not a valid scrypt hash";
	return blocks_fault(digit(parameters[0]), number(parameters + 1), number(parameters + 6));
}

/* ---- others of crypt(3) ---- */

static const char *bcrypt_fault(const char *parameters)
{
	const char *cost = strchr(parameters, '$'); /* behind the a, b or y */

	return cost != NULL && strtoul(cost + 1, NULL, 10) > BCRYPT_COST_MAX ? too_many_rounds
									     : NULL;
}

static const char *sha_fault(const char *parameters)
{
	static const char rounds[] = "rounds=";

	if (strncmp(parameters, rounds, sizeof(rounds) - 1) != 0)
		return NULL;
	return strtoul(parameters + sizeof(rounds) - 1, NULL, 10) > PASSWORD_HASH_ITERATIONS
		       ? too_many_rounds
		       : NULL;
}

static const char *md5_fault(const char *parameters)
{
	(void)parameters;
	return NULL;
}

const char *hash_cost_fault_crypt(const char *hash)
{
	static const struct {
		const char *begins;
		const char *(*fault)(const char *parameters);
	} kinds[] = {
		{ "$y$", yescrypt_fault }, { "$gy$", yescrypt_fault }, { "$7$", scrypt_fault },
		{ "$2", bcrypt_fault },    { "$6$", sha_fault },       { "$5$", sha_fault },
		{ "$1$", md5_fault },
	};

	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
		if (strncmp(hash, kinds[i].begins, strlen(kinds[i].begins)) == 0)
			return kinds[i].fault(hash + strlen(kinds[i].begins));
	return "the hash type is not supported";
}

/* ---- Argon2 ---- */

/* "$argon2id$v=19$m=65536,t=3,p=1$salt$hash"; those of before 2016 have no version. */
const char *hash_cost_fault_argon2(const char *hash)
{
	const char *memory = strstr(hash, "$m=");
	const char *times = memory == NULL ? NULL : strstr(memory, ",t=");
	const char *lanes = times == NULL ? NULL : strstr(times, ",p=");
	unsigned dollars = 0;

	for (const char *p = hash; *p != '\0'; p++)
		dollars += *p == '$';
	if (lanes == NULL || dollars < 4 || dollars > 5)
		return "the value is not a valid Argon2 hash";
	if (strtoul(lanes + 3, NULL, 10) > ARGON2_LANES_MAX)
		return "the hash needs too many threads to verify";
	return memory_fault(strtoul(memory + 3, NULL, 10), strtoul(times + 3, NULL, 10));
}
