/* second_factor.h: checks the codes of an account's second factor. Pure; thread: any.
 *
 *   SF1  Only the account's leader checks a code, and the verdict is committed before it is
 *        returned. So a code is valid once, and wrong codes are counted, in the whole cluster.
 *   SF2  After several wrong TOTP codes, none is checked for a time that doubles with each further
 *        one. A valid code or securing resets the count; a new password alone does not.
 *   SF3  Recovery codes are too long to guess and are always checked, so that a client that knows
 *        the password cannot lock the owner out. */
#ifndef STORAGE_CHANGE_SECOND_FACTOR_H
#define STORAGE_CHANGE_SECOND_FACTOR_H

#include "proto/op.pb-c.h"

#include <stdbool.h>

enum {
	TOTP_SECRET_BYTES = 20,
	TOTP_DIGITS = 6,
	TOTP_STEP_SECONDS = 30,
	RECOVERY_CODES = 10,
	RECOVERY_CODE_CHARACTERS = 16, /* with 80 random bits, in lower case */
	RECOVERY_HASH_BYTES = 16,
};

bool second_factor_is_valid(const Tm__SecondFactor *f);
void second_factor_hash_code(const char *code, uint8_t ret[static RECOVERY_HASH_BYTES]);
/* Forgets the wrong codes. */
void second_factor_unlock(Tm__SecondFactor *f);
/* Checks a TOTP code or a recovery code at the Unix time `now`. It changes `f` only if the verdict
 * is ACCEPTED or WRONG. */
Tm__CodeVerdict second_factor_check(Tm__SecondFactor *f, const char *code, int64_t now);

#endif
