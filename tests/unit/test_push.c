/* Web push without a network: the rule for URLs and addresses, and the encryption. */
#include "server/push/push_encrypt.h"
#include "server/push/push_url.h"
#include "storage/base/base64.h"
#include "storage/base/err.h"

#include <check.h>
#include <glib.h>

static const struct config_push defaults;

/* ---- addresses ---- */

static void check_addresses(const struct config_push *c, const char *list, bool is_allowed)
{
	char **addresses = g_strsplit(list, " ", -1);

	for (char **a = addresses; *a != NULL; a++)
		ck_assert_msg(push_address_is_allowed(c, *a) == is_allowed, "%s", *a);
	g_strfreev(addresses);
}

START_TEST(only_public_addresses_are_allowed)
{
	check_addresses(&defaults,
			"1.0.0.0 9.255.255.255 11.0.0.0 100.63.255.255 100.128.0.0 172.15.255.255 "
			"172.32.0.0 198.20.0.0 223.255.255.255 ::ffff:11.0.0.1 2001:200::1 2a00::1 "
			"64:ff9b::11.0.0.1",
			true);
	check_addresses(
		&defaults,
		"0.0.0.0 0.1.2.3 10.0.0.1 100.64.0.0 100.127.255.255 127.0.0.1 127.9.9.9 "
		"168.63.129.16 169.254.169.254 172.16.0.0 172.31.255.255 192.0.0.192 192.0.2.1 "
		"192.88.99.1 192.168.0.1 198.19.255.255 198.51.100.1 203.0.113.1 224.0.0.1 "
		"240.0.0.1 255.255.255.255 :: ::1 ::11.0.0.1 ::ffff:127.0.0.1 ::ffff:a00:1 "
		"64:ff9b::10.0.0.1 64:ff9b:1::1 100::1 2001::1 2001:db8::1 2002:7f00:1::1 "
		"3fff::1 fc00::1 fd00:ec2::254 fe80::1 fe80::1%lo fec0::1 ff02::1 "
		"11.0.0.0/8 example.org 11.1",
		false);
}
END_TEST

START_TEST(deny_overrides_allow)
{
	const char *allow[] = { "10.0.0.0/8", "fd00::/8" };
	const char *deny[] = { "10.1.0.0/16", "11.0.0.0/8", "2a00::/16" };
	const struct config_push c = { .allow = { allow, 2 }, .deny = { deny, 3 } };

	check_addresses(&c, "10.0.0.1 ::ffff:10.2.0.1 fd00::1 12.0.0.1 2a01::1", true);
	check_addresses(&c, "10.1.0.1 11.0.0.1 ::ffff:11.0.0.1 64:ff9b::11.0.0.1 2a00::1 127.0.0.1",
			false);
}
END_TEST

/* ---- URLs ---- */

START_TEST(bad_urls_are_refused)
{
	static const char *const urls[] = {
		"",
		"http://push.example.org/",
		"file:///etc/passwd",
		" https://push.example.org/",
		"https://",
		"https:///push.example.org/",
		"https://joe:secret@push.example.org/",
		"https://push.example.org@10.0.0.1/",
		"https://push.example.org\\@10.0.0.1/",
		"https://push.example.org/a b",
		"https://push.example.org/\r\nHost: other",
		"https://push.example.org:0/",
		"https://push.example.org:65536/",
		"https://gr\xc3\xbcn.example/",
		"https://localhost/",
		"https://A.LocalHost.:8443/",
		"https://127.0.0.1/",
		"https://127.0.0.1./",
		"https://127.1/",
		"https://0x7f.1/",
		"https://017700000001/",
		"https://2130706433/",
		"https://%31%30.0.0.1/",
		"https://[::1]/",
		"https://[::ffff:10.0.0.1]/",
		"https://[2a00::1%25eth0]/",
	};

	for (size_t i = 0; i < G_N_ELEMENTS(urls); i++)
		ck_assert_msg(push_url_flaw(&defaults, urls[i]) != NULL, "%s", urls[i]);
}
END_TEST

START_TEST(good_urls_have_an_origin)
{
	static const char *const cases[][2] = {
		{ "https://Push.Example.org/a:b@c?d=e#f", "https://push.example.org" },
		{ "https://push.example.org:443", "https://push.example.org" },
		{ "https://11.0.0.1:8443/", "https://11.0.0.1:8443" },
		{ "https://[2a00::1]/", "https://[2a00::1]" },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
		char *origin = push_url_origin(cases[i][0]);

		ck_assert_pstr_eq(push_url_flaw(&defaults, cases[i][0]), NULL);
		ck_assert_pstr_eq(origin, cases[i][1]);
		g_free(origin);
	}
}
END_TEST

/* ---- encryption ---- */

static void decode_into(const char *text, uint8_t *to, size_t bytes)
{
	struct buf decoded = { 0 };

	ck_assert_int_eq(base64url_take(span_str(text), &decoded), OK);
	ck_assert_uint_eq(decoded.bytes, bytes);
	memcpy(to, decoded.at, bytes);
	buf_free(&decoded);
}

START_TEST(the_example_of_rfc_8291)
{
	const struct span text = span_str("When I grow up, I want to be a watermelon");
	uint8_t point[P256_POINT_BYTES], auth[PUSH_AUTH_BYTES];
	const struct push_keys keys = { span_of(point, sizeof(point)),
					span_of(auth, sizeof(auth)) };
	struct buf body = { 0 }, encoded = { 0 };
	struct push_nonce nonce;

	decode_into("BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcx"
		    "aOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4",
		    point, sizeof(point));
	decode_into("BTBZMqHH6r4Tts7J_aSIgg==", auth, sizeof(auth));
	decode_into("DGv6ra1nlYgDCS1FRnbzlw", nonce.salt, sizeof(nonce.salt));
	decode_into("yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw", nonce.key.secret,
		    sizeof(nonce.key.secret));
	p256_complete(&nonce.key);
	ck_assert(push_encrypt(&keys, &nonce, text, &body));
	base64url_put(&encoded, buf_span(&body));
	buf_putc(&encoded, '\0');
	ck_assert_str_eq(encoded.at,
			 "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27ml"
			 "mlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_yl95bQpu6cVPT"
			 "pK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN");
	point[P256_POINT_BYTES - 1] ^= 1; /* no longer on the curve */
	ck_assert(!push_encrypt(&keys, &nonce, text, &body));
	buf_free(&body);
	buf_free(&encoded);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("push");
	TCase *all = tcase_create("all");

	tcase_set_timeout(all, 120);
	tcase_add_test(all, only_public_addresses_are_allowed);
	tcase_add_test(all, deny_overrides_allow);
	tcase_add_test(all, bad_urls_are_refused);
	tcase_add_test(all, good_urls_have_an_origin);
	tcase_add_test(all, the_example_of_rfc_8291);
	suite_add_tcase(s, all);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
