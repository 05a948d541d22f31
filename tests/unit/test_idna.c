/* The two spellings of an international domain: storage/base/idna.h. */
#include "storage/base/idna.h"

#include <check.h>
#include <glib.h>
#include <stdlib.h>

static const struct {
	const char *given, *ascii, *unicode;
} domains[] = {
	{ "bücher.test", "xn--bcher-kva.test", "bücher.test" },
	{ "BÜCHER.Test", "xn--bcher-kva.test", "bücher.test" },
	{ "bu\u0308cher.test", "xn--bcher-kva.test", "bücher.test" },
	{ "XN--BCHER-KVA.test", "XN--BCHER-KVA.test", "bücher.test" },
	{ "faß.test", "xn--fa-hia.test", "faß.test" },
	{ "例え。テスト", "xn--r8jz45g.xn--zckzah", "例え.テスト" },
	{ "bücher.xn--zckzah", "xn--bcher-kva.xn--zckzah", "bücher.テスト" },
	{ "Example.org", "Example.org", "example.org" },
	{ "[127.0.0.1]", "[127.0.0.1]", "[127.0.0.1]" },
	{ "xn--example-.org", "xn--example-.org", NULL },
	{ "xn--bcher-2pa.test", "xn--bcher-2pa.test", NULL }, /* encodes an uppercase letter */
	{ "a\uff20bücher.test", NULL, NULL },
	{ "bü cher.test", NULL, NULL },
	{ "b\xfc"
	  "cher.test",
	  NULL, NULL },
	{ "\u00ad", NULL, NULL },
};

START_TEST(a_domain_has_one_spelling_of_each_kind)
{
	char *ascii = idna_to_ascii(domains[_i].given);
	char *unicode = idna_to_unicode(domains[_i].given);

	ck_assert_pstr_eq(ascii, domains[_i].ascii);
	ck_assert_pstr_eq(unicode, domains[_i].unicode);
	g_free(ascii);
	g_free(unicode);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("idna");
	TCase *all = tcase_create("all");

	tcase_add_loop_test(all, a_domain_has_one_spelling_of_each_kind, 0, G_N_ELEMENTS(domains));
	suite_add_tcase(suite, all);
	SRunner *runner = srunner_create(suite);
	srunner_run_all(runner, CK_NORMAL);
	int failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
