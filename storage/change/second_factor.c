#include "storage/change/second_factor.h"

#include <liboath/oath.h>
#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <string.h>

enum {
	DRIFT_STEPS = 1, /* in each direction (RFC 6238, 5.2) */
	FAILURES_BEFORE_LOCK = 5,
	LOCK_FIRST_SECONDS = 60,
	LOCK_DOUBLINGS_MAX = 10, /* 17 hours */
};

bool second_factor_is_valid(const Tm__SecondFactor *f)
{
	return f != NULL && f->secret.len == TOTP_SECRET_BYTES &&
	       f->recovery_hashes.len % RECOVERY_HASH_BYTES == 0 &&
	       f->recovery_hashes.len / RECOVERY_HASH_BYTES <= RECOVERY_CODES;
}

void second_factor_hash_code(const char *code, uint8_t ret[static RECOVERY_HASH_BYTES])
{
	uint8_t hash[SHA256_DIGEST_LENGTH];

	(void)SHA256((const uint8_t *)code, strlen(code), hash);
	memcpy(ret, hash, RECOVERY_HASH_BYTES);
}

static bool use_recovery_code(ProtobufCBinaryData *hashes, const char *code)
{
	uint8_t hash[RECOVERY_HASH_BYTES];

	second_factor_hash_code(code, hash);
	for (size_t at = 0; at + sizeof(hash) <= hashes->len; at += sizeof(hash)) {
		if (CRYPTO_memcmp(hashes->data + at, hash, sizeof(hash)) != 0)
			continue;
		hashes->len -= sizeof(hash);
		memmove(hashes->data + at, hashes->data + hashes->len, sizeof(hash));
		return true;
	}
	return false;
}

static void count_wrong_code(Tm__SecondFactor *f, int64_t now)
{
	if (f->failures < FAILURES_BEFORE_LOCK + LOCK_DOUBLINGS_MAX)
		f->failures++;
	if (f->failures >= FAILURES_BEFORE_LOCK)
		f->locked_until =
			now + ((int64_t)LOCK_FIRST_SECONDS << (f->failures - FAILURES_BEFORE_LOCK));
}

static Tm__CodeVerdict use_totp_code(Tm__SecondFactor *f, const char *code, int64_t now)
{
	uint64_t step = 0;

	if (now < f->locked_until)
		return TM__CODE_VERDICT__CODE_LOCKED;
	if (oath_totp_validate3((const char *)f->secret.data, f->secret.len, now, TOTP_STEP_SECONDS,
				0, DRIFT_STEPS, NULL, &step, code) < 0) {
		count_wrong_code(f, now);
		return TM__CODE_VERDICT__CODE_WRONG;
	}
	if (step <= f->used_step)
		return TM__CODE_VERDICT__CODE_USED;
	f->used_step = step;
	return TM__CODE_VERDICT__CODE_ACCEPTED;
}

void second_factor_unlock(Tm__SecondFactor *f)
{
	f->failures = 0;
	f->locked_until = 0;
}

Tm__CodeVerdict second_factor_check(Tm__SecondFactor *f, const char *code, int64_t now)
{
	Tm__CodeVerdict verdict = TM__CODE_VERDICT__CODE_UNKNOWN;

	if (strlen(code) == TOTP_DIGITS)
		verdict = use_totp_code(f, code, now);
	else if (use_recovery_code(&f->recovery_hashes, code))
		verdict = TM__CODE_VERDICT__CODE_ACCEPTED;
	if (verdict == TM__CODE_VERDICT__CODE_ACCEPTED)
		second_factor_unlock(f);
	return verdict;
}
