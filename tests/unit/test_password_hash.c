/* Hashes as other servers keep them. They were made by doveadm pw, openssl passwd, crypt(3) and
 * Passlib, all of the password "Grüße 1". */
#include "server/auth/auth_sizes.h"
#include "server/auth/known_passwords.h"
#include "server/auth/password_check.h"
#include "server/auth/password_hash.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <check.h>
#include <crypt.h>
#include <stdlib.h>
#include <string.h>

#define PASSWORD \
	"Gr\xc3\xbc\xc3\x9f" \
	"e 1"

static const char *const hashes[] = {
	"{SHA1}BuzMd8Yk21qevVRpkpbc9zXyIAA=",
	"{SHA}BuzMd8Yk21qevVRpkpbc9zXyIAA=",
	"{sha}BuzMd8Yk21qevVRpkpbc9zXyIAA=",
	"{SHA256}jASCAVx5eeIvDOybcEQLq2ZLx3QYpFtjlvrr3vgUFUc=",
	"{SHA256.HEX}8c0482015c7979e22f0cec9b70440bab664bc77418a45b6396faebdef8141547",
	"{SHA512}ZJzpAHwJV3cV/ubes4Cn7Jc2+cxB1GiByWqtsjyQXbFRXQ60zgcYM0EKChLck6Jm0nsljwagY4Lw3bX3"
	"YIpnlw==",
	"{PLAIN-MD5}66a3b97330f7d94ed84bf9b7cb634e2c",
	"{LDAP-MD5}ZqO5czD32U7YS/m3y2NOLA==",
	"{SSHA}1z6yFootF4Q76jBN9wc3uWrC/cQkizhU",
	"{SSHA.HEX}b4d8c5beb6bab5070e1cf95b0c39d1d76b4f814c49707eec",
	"{SSHA256}rAyoQcnLkMfMifuP5J6qkSOpveprxwBrBvDyVKUtKnRP3VnP",
	"{SSHA512}OctsQ3B8iBIJUXKuOrfzjp7O7T2/ov79rYIoFMjvZ6qLPJMMtvAYl6WFQQaUSeg+Jo/IV9Og8sTw4Zw6"
	"vdpoWCJPD7g=",
	"{SMD5}LdM+0pZYHI3A9ywitZMs6K7MgZk=",
	"{DES-CRYPT}uNLYKqpYuZsH2",
	"uNLYKqpYuZsH2",
	"{MD5}$1$4.3jZqSk$mE8kNzml7b90C3kEqoTXx1",
	"{MD5-CRYPT}$1$abcdefgh$EONd5v8VmOdzquujNxtAa.",
	"{BLF-CRYPT}$2y$05$CGDn4XynMUUR/YQmhbvwGeWnYLAbAY3ZjQ7DWNTqFAuFyhKAyhKIK",
	"{CRYPT}$2y$05$ZLJTTB2Wvz.06SOD8fXO4.VmXJtiEogXVClrj/j1u6EJVpw4DTyeq",
	"{SHA256-CRYPT}$5$rounds=1000$abcdefgh1234$ZSWNu3osDdzwXyok6p5FcbJ/LmL0yyya3SxuaHyxo99",
	"{SHA512-CRYPT}$6$abcdefgh$3OX4dzso50SfbGlqtnVfSNtB2vKIkkorcfnsqUJxqweJSXHaEtTqMIkT88Qm9Z3s"
	"XvfTvGx9BN0gX9/txLB5j0",
	"{SHA512-CRYPT.B64}JDYkVTQxZ1ljQUpUYUlsRHl2VSQ2M3EzbnRBSnV4dUV5MGp4OW1MZTM1U3g4R1NyYVFhT00"
	"2d29ELmQ5SGZiVWF1dFpGMENmbXhJNkV4NURLa1ZuME9MeVE2VjNKaURUOUNGdWNCeVUyMA==",
	"$y$j75$abcdefgh1234$O2cIhzv/cSnG8F3gYkOvrKuXojoEoV5IhmKHg37yrSA",
	"{ARGON2ID}$argon2id$v=19$m=65536,t=3,p=1$68Ttl3ErJDlunMHgJGwwVA$DfFZC509Ad6XqNrYDC3MuTnx0"
	"suHIZzryWLbVK5k3j8",
	"{ARGON2I}$argon2i$v=19$m=32768,t=4,p=1$kK6phXb8hotWALKvZgMoeA$CPGzs8dFCazdczd8VrpoCKj179U"
	"GnxFFrfkYtIA+x34",
	"{PBKDF2}$1$dHWXT26iLd.g4SyE$5000$920e0f59cdb7e2bae1601becc044d1142ce05ac6",
	"{SCRAM-SHA-1}4096,j6LBJs31bT6bngci4nkQBw==,ywJfEYiVmPwEHyzI3uolfJmyS8Y=,cYRmFFc/rCI3+nvWYl"
	"ce8JwKs+g=",
	"{SCRAM-SHA-256}4096,MpGkxPDBWpsDsf0BcgQmTA==,Ca/Uxh2xxksoii1y5aIuUPnHnT9xkZuEtKoXrxDM0LE=,"
	"zwRndD95VYUUeDNYBzqnyeVpmJH2iltVh2xYH+va1A8=",
	"{CLEARTEXT}" PASSWORD,
	"{plain.hex}4772c3bcc39f652031",
	/* From here on, they need FEATURE_HASHES. */
	"{CRAM-MD5}f19bc1d6a7430e2adc353f1fb48b5370f177f9f9fe0e3ba847251b785e85effe",
	"{HMAC-MD5.B64}8ZvB1qdDDircNT8ftItTcPF3+fn+DjuoRyUbeF6F7/4=",
	"$bcrypt-sha256$v=2,t=2b,r=4$KD6ZIDzZJOFJYY6gno3fTu$g75xqSz9dV7J.d8ybwp/GRfy6RHr4Z.",
	"$bcrypt-sha256$2b,4$.OE9ef3s9wwGvbdamW/KOe$q8YtJAOK8pYZ4ehMXc6RlF/M2SIbtVi",
	"{BLF-CRYPT}$bcrypt-sha256$2a,4$lHCtuY25fkjlFAihDCkBkO$Hla8w3whu1Ro4w/2dj81qy2qyinMW6W",
	"$pbkdf2$100$7X3v/Z/TWst5j7GWMgbg3A$ceCPqIIJHY8OvbApF9ISNHPFMQM",
	"$pbkdf2-sha256$100$9L63dk6p1VpL6R3D.H/PWQ$wADVnDnRUo5yHTwfd1aqm7OGG0I4.MDzCqgCMyXx0Ao",
	"{PBKDF2}$pbkdf2-sha512$100$5dy7tzZGKEUoJcT4v7eWUg$6lUVVeP8vwSsy7dq.BFh55RxHC3zXkkB7z89amoX"
	"/bD1Y8LDYfSOkUatJY4FQbwiFwjpiJJ7jgFuFDR0OGus1Q",
	"$argon2i$v=19$m=32768,t=4,p=1$kK6phXb8hotWALKvZgMoeA$CPGzs8dFCazdczd8VrpoCKj179UGnxFFrfkYt"
	"IA+x34",
};
enum { HASHES = sizeof(hashes) / sizeof(hashes[0]), NEWER_HASHES = 9 };

START_TEST(each_kind_knows_right_from_wrong)
{
	struct span hash = span_str(hashes[_i]);
	const char *why = password_hash_fault(hash);

	ck_assert_msg(why == NULL, "%s: %s", hashes[_i], why);
	ck_assert_msg(password_hash_check(hash, span_str(PASSWORD)), "%s", hashes[_i]);
	ck_assert(!password_hash_check(hash, span_str("g" PASSWORD)));
	ck_assert_int_eq(password_hash_feature(hash),
			 _i < HASHES - NEWER_HASHES ? FEATURE_LOGINS : FEATURE_HASHES);
	ck_assert(!password_hash_check(hash, span_str("")));
	ck_assert(!password_hash_check(hash, span_of(PASSWORD "\0x", sizeof(PASSWORD) + 1)));
}
END_TEST

START_TEST(cram_md5_hashes_a_long_password_first)
{
	struct span hash = span_str(
		"{CRAM-MD5}8103bb3a2a4b96a9ca9cce4efecc8d22ebe7163dff7401afb5aa16d4edcf9f1f");
	char password[70];

	memset(password, 'x', sizeof(password));
	ck_assert(password_hash_check(hash, span_of(password, sizeof(password))));
	ck_assert(!password_hash_check(hash, span_of(password, sizeof(password) - 1)));
}
END_TEST

START_TEST(what_cannot_be_used_is_refused)
{
	static const char *const bad[] = {
		"",
		"secret",
		"{",
		"{SHA",
		"{SHA}",
		"{PLAIN}",
		"{NTLM}x",
		"{SHA}x",
		"{SHA}BuzMd8Yk21qevVRpkpbc9zXyIA==",
		"{SHA.hex}0",
		"{SHA.rot13}BuzMd8Yk21qevVRpkpbc9zXyIAA=",
		"{SSHA}x",
		"{MD5-CRYPT}$6$abcdefgh$x",
		"{SHA512-CRYPT}$5$abcdefgh$x",
		"{SHA512-CRYPT}!$6$abcdefgh$x",
		"!",
		"*",
		"!!",
		"$apr1$abcdefgh$1v4431BJIzYjx3YJzBxM7/",
		"$2y$31$CGDn4XynMUUR/YQmhbvwGeWnYLAbAY3ZjQ7DWNTqFAuFyhKAyhKIK",
		"$6$rounds=999999999$abcdefgh$x",
		"{ARGON2ID}$argon2id$v=19$m=4194304,t=3,p=1$68Ttl3ErJDlunMHgJGwwVA$DfFZ",
		"{ARGON2ID}$argon2id$",
		"{ARGON2ID}x",
		"{PBKDF2}$1$x$0$920e0f59cdb7e2bae1601becc044d1142ce05ac6",
		"{PBKDF2}$1$x",
		"{SCRAM-SHA-256}4096,x",
		"{SCRAM-SHA-256}",
		"{PLAIN.hex}00",
		"{CRAM-MD5}66a3b97330f7d94ed84bf9b7cb634e2c",
		"$bcrypt-sha256$",
		"$bcrypt-sha256$2b,31$.OE9ef3s9wwGvbdamW/KOe$q8YtJAOK8pYZ4ehMXc6RlF/M2SIbtVi",
		"$bcrypt-sha256$2b,4$.OE9ef3s9wwGvbdamW/KOe$",
		"$pbkdf2$100$7X3v$",
		"$pbkdf2$0$7X3v$ceCPqIIJHY8OvbApF9ISNHPFMQM",
		"$pbkdf2$999999999$7X3v$ceCPqIIJHY8OvbApF9ISNHPFMQM",
	};
	char text[PASSWORD_HASH_MAX_BYTES + 20];

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		ck_assert_msg(password_hash_fault(span_str(bad[i])) != NULL, "%s", bad[i]);
		ck_assert(!password_hash_check(span_str(bad[i]), span_str("secret")));
	}
	memset(text, 'x', sizeof(text));
	memcpy(text, "{PLAIN}", 7);
	ck_assert_ptr_nonnull(password_hash_fault(span_of(text, sizeof(text))));
}
END_TEST

/* The most of each that is taken, and a little more. */
START_TEST(what_would_take_minutes_or_gigabytes_is_refused)
{
	static const struct {
		const char *hash, *why;
	} costs[] = {
		{ "$y$jDT$abcdefgh1234$O2cIhzv/cSnG8F3gYkOvrKuXojoEoV5IhmKHg37yrSA", NULL },
		{ "$y$jET$abcdefgh1234$O2cIhzv/cSnG8F3gYkOvrKuXojoEoV5IhmKHg37yrSA", "memory" },
		{ "$y$jz5$abcdefgh1234$O2cIhzv/cSnG8F3gYkOvrKuXojoEoV5IhmKHg37yrSA",
		  "unsupported parameters" },
		{ "$y$j75/$abcdefgh1234$O2cIhzv/cSnG8F3gYkOvrKuXojoEoV5IhmKHg37yrSA",
		  "unsupported parameters" },
		{ "$7$EU..../....abcdefgh$x", NULL },
		{ "$7$FU..../....abcdefgh$x", "memory" },
		{ "$7$zU..../....abcdefgh$x", "memory" },
		{ "$7$EU....1....abcdefgh$x", "rounds" },
		{ "$7$6zzzzz/....abcdefgh$x", "memory" },
		{ "$2b$15$CGDn4XynMUUR/YQmhbvwGeWnYLAbAY3ZjQ7DWNTqFAuFyhKAyhKIK", NULL },
		{ "$2b$16$CGDn4XynMUUR/YQmhbvwGeWnYLAbAY3ZjQ7DWNTqFAuFyhKAyhKIK", "rounds" },
		{ "$5$rounds=5000000$abcdefgh$x", NULL },
		{ "$5$rounds=5000001$abcdefgh$x", "rounds" },
		{ "$sha1$4000000000$abcdefgh$Z9ZzZPyXaT4bBmP1x1X1x1X1x1X1", "not" },
		{ "{ARGON2ID}$argon2id$v=19$m=262144,t=8,p=16$c2FsdHNhbHQ$DfFZ", NULL },
		{ "{ARGON2ID}$argon2id$v=19$m=262145,t=1,p=1$c2FsdHNhbHQ$DfFZ", "memory" },
		{ "{ARGON2ID}$argon2id$v=19$m=262144,t=9,p=1$c2FsdHNhbHQ$DfFZ", "rounds" },
		{ "{ARGON2ID}$argon2id$v=19$m=64,t=99999999999999999999,p=1$c2FsdHNhbHQ$DfFZ",
		  "rounds" },
		{ "{ARGON2ID}$argon2id$v=19$m=65536,t=3,p=17$c2FsdHNhbHQ$DfFZ", "threads" },
		{ "{ARGON2ID}$argon2id$v=19$m=65536,t=3$c2FsdHNhbHQ$DfFZ",
		  "not a valid Argon2 hash" },
	};

	for (size_t i = 0; i < sizeof(costs) / sizeof(costs[0]); i++) {
		const char *why = password_hash_fault(span_str(costs[i].hash));

		ck_assert_msg((why == NULL) == (costs[i].why == NULL), "%s: %s", costs[i].hash,
			      why);
		ck_assert_msg(why == NULL || strstr(why, costs[i].why) != NULL, "%s: %s",
			      costs[i].hash, why);
	}
}
END_TEST

/* What crypt(3) makes by itself can be used. */
START_TEST(usual_costs_are_taken)
{
	static const char *const kinds[] = { "$y$", "$gy$", "$7$", "$2b$", "$6$", "$5$", "$1$" };
	char setting[CRYPT_GENSALT_OUTPUT_SIZE];
	struct crypt_data data = { 0 };

	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
		ck_assert_ptr_nonnull(
			crypt_gensalt_rn(kinds[i], 0, NULL, 0, setting, sizeof(setting)));
		const char *hash = crypt_r("secret", setting, &data);
		ck_assert_ptr_nonnull(hash);
		ck_assert_msg(password_hash_check(span_str(hash), span_str("secret")), "%s: %s",
			      hash, password_hash_fault(span_str(hash)));
	}
}
END_TEST

START_TEST(some_need_not_be_kept)
{
	struct scram_verifiers v;
	struct buf password = { 0 };

	ck_assert(password_hash_is_plain(span_str("{PLAIN.b64}c2VjcmV0"), &password));
	ck_assert(span_eq(buf_span(&password), span_str("secret")));
	ck_assert(!password_hash_is_plain(span_str(hashes[0]), &password));
	ck_assert(!password_hash_is_scram(span_str(hashes[0]), &v));
	ck_assert(password_hash_is_scram(
		span_str(
			"{SCRAM-SHA-256}4096,MpGkxPDBWpsDsf0BcgQmTA==,Ca/Uxh2xxksoii1y5aIuUPnHnT9xk"
			"ZuEtKoXrxDM0LE=,zwRndD95VYUUeDNYBzqnyeVpmJH2iltVh2xYH+va1A8="),
		&v));
	ck_assert(scram_check_password(&v.at[SCRAM_SHA_256], span_str(PASSWORD)));
	ck_assert_uint_eq(v.at[SCRAM_SHA_1].iterations, 0);
	buf_free(&password);
}
END_TEST

START_TEST(the_first_login_makes_verifiers)
{
	struct password_check c = { .accept = true, .iterations = 4096 };
	Tm__AccountRow row = TM__ACCOUNT_ROW__INIT;

	row.hash = (char *)(uintptr_t)hashes[0];
	password_check_take(&c, &row);
	ck_assert(!password_check(&c, span_str("wrong")));
	ck_assert(!c.has_made);
	ck_assert(password_check(&c, span_str(PASSWORD)));
	ck_assert(c.has_made);
	ck_assert(scram_check_password(&c.made.at[SCRAM_SHA_256], span_str(PASSWORD)));
	password_check_free(&c);
}
END_TEST

START_TEST(an_application_password_opens_too)
{
	struct password_check c = { .accept = true };
	Tm__AccountRow row = TM__ACCOUNT_ROW__INIT;
	Tm__AppPassword phone = TM__APP_PASSWORD__INIT, *apps[] = { &phone };
	struct buf hash = { 0 };

	password_hash_make(span_str("abcd-efgh"), &hash);
	buf_putc(&hash, '\0');
	phone.name = (char *)(uintptr_t) "phone";
	phone.hash = hash.at;
	row.hash = (char *)(uintptr_t)hashes[0];
	row.app_passwords = apps;
	row.n_app_passwords = 1;
	password_check_take(&c, &row);
	buf_free(&hash);
	ck_assert(password_check(&c, span_str("abcd-efgh")));
	ck_assert_str_eq(c.app->name, "phone");
	ck_assert(!c.has_made);
	ck_assert(!password_check(&c, span_str("abcd-efgi")));
	password_check_free(&c);
}
END_TEST

static const uint64_t hour_ms = KNOWN_PASSWORD_SECONDS * UINT64_C(1000);

/* Of the same account, of another one, later. */
START_TEST(a_right_password_is_known_for_a_while)
{
	struct known_passwords *k = known_passwords_new(64);
	struct span mine = span_str("salt of mine"), other = span_str("another salt");

	ck_assert(!known_passwords_has(k, mine, span_str(PASSWORD), 1000));
	known_passwords_add(k, mine, span_str(PASSWORD), 1000);
	ck_assert(known_passwords_has(k, mine, span_str(PASSWORD), 1000 + hour_ms - 1));
	ck_assert(!known_passwords_has(k, mine, span_str(PASSWORD), 1000 + hour_ms));
	ck_assert(!known_passwords_has(k, other, span_str(PASSWORD), 1000));
	ck_assert(!known_passwords_has(k, mine, span_str("wrong"), 1000));
	for (uint32_t i = 0; i < 4096; i++)
		known_passwords_add(k, span_of(&i, sizeof(i)), span_str(PASSWORD), 2000 + i);
	ck_assert(!known_passwords_has(k, mine, span_str(PASSWORD), 2000));
	known_passwords_free(&k);
}
END_TEST

START_TEST(what_is_known_opens_nothing_else)
{
	struct known_passwords *k = known_passwords_new(64);
	struct password_check c = { .accept = true, .known = k };
	struct scram_verifiers v;

	ck_assert_int_eq(scram_make_verifiers(span_str(PASSWORD), 4096, false, &v), OK);
	c.verifier = v.at[SCRAM_SHA_256];
	ck_assert(!password_check(&c, span_str("wrong")));
	ck_assert(!password_check(&c, span_str("wrong")));
	ck_assert(password_check(&c, span_str(PASSWORD)));
	ck_assert(known_passwords_has(k, span_of(c.verifier.stored_key, 32), span_str(PASSWORD),
				      clock_boot_ms()));
	ck_assert(password_check(&c, span_str(PASSWORD)));
	c.accept = false; /* it was disabled */
	ck_assert(!password_check(&c, span_str(PASSWORD)));
	c.accept = true;
	ck_assert_int_eq(scram_make_verifiers(span_str("new"), 4096, false, &v), OK);
	c.verifier = v.at[SCRAM_SHA_256];
	ck_assert(!password_check(&c, span_str(PASSWORD)));
	known_passwords_free(&k);
}
END_TEST

START_TEST(threads_grow_with_cores_as_far_as_memory_allows)
{
	const uint64_t gib = UINT64_C(1) << 30;
	struct auth_sizes tiny = auth_sizes_for(1, gib / 4), large = auth_sizes_for(64, 256 * gib);
	struct auth_sizes tight = auth_sizes_for(64, 8 * gib);

	ck_assert(tiny.threads == 2 && tiny.hash_threads == 2 && tiny.known_logins == 1 << 14);
	ck_assert(large.threads == 64 && large.hash_threads == 32 && large.known_logins == 1 << 20);
	ck_assert(tight.threads == 64 && tight.hash_threads == 4 && tight.known_logins == 1 << 18);
}
END_TEST

START_TEST(a_larger_table_knows_more_passwords)
{
	enum { USERS = KNOWN_LOGINS_PER_CORE + 2000 };
	struct known_passwords *k = known_passwords_new(8 * KNOWN_LOGINS_PER_CORE);
	unsigned known = 0;

	for (uint32_t i = 0; i < USERS; i++)
		known_passwords_add(k, span_of(&i, sizeof(i)), span_str(PASSWORD), 1000);
	for (uint32_t i = 0; i < USERS; i++)
		known += known_passwords_has(k, span_of(&i, sizeof(i)), span_str(PASSWORD), 1000);
	ck_assert_uint_gt(known, KNOWN_LOGINS_PER_CORE);
	known_passwords_free(&k);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("password_hash");
	TCase *tc = tcase_create("all");

	tcase_set_timeout(tc, 120);
	tcase_add_loop_test(tc, each_kind_knows_right_from_wrong, 0, HASHES);
	tcase_add_test(tc, cram_md5_hashes_a_long_password_first);
	tcase_add_test(tc, what_cannot_be_used_is_refused);
	tcase_add_test(tc, what_would_take_minutes_or_gigabytes_is_refused);
	tcase_add_test(tc, usual_costs_are_taken);
	tcase_add_test(tc, some_need_not_be_kept);
	tcase_add_test(tc, the_first_login_makes_verifiers);
	tcase_add_test(tc, an_application_password_opens_too);
	tcase_add_test(tc, a_right_password_is_known_for_a_while);
	tcase_add_test(tc, what_is_known_opens_nothing_else);
	tcase_add_test(tc, threads_grow_with_cores_as_far_as_memory_allows);
	tcase_add_test(tc, a_larger_table_knows_more_passwords);
	suite_add_tcase(s, tc);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
