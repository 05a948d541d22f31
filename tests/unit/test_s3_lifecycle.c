/* Which lifecycle rules endanger the packs below "mail/c/", in the forms of AWS and of Google. */
#include "storage/base/err.h"
#include "storage/objects/s3_xml.h"

#include <check.h>
#include <glib.h>
#include <stdlib.h>

#define ENABLED      "<Status>Enabled</Status>"
#define EXPIRES      ENABLED "<Expiration><Days>9</Days></Expiration>"
#define MOVES(class) ENABLED "<Transition><StorageClass>" class "</StorageClass></Transition>"
#define TAG          "<Tag><Key>k</Key><Value>v</Value></Tag>"
#define DELETES_IF(condition) \
	"<Action><Delete/></Action><Condition><Age>9</Age>" condition "</Condition>"

static const struct {
	const char *rule;
	enum rules_verdict verdict;
} cases[] = {
	{ EXPIRES, RULES_DELETE },
	{ "<Filter/>" EXPIRES, RULES_DELETE },
	{ "<Prefix></Prefix>" EXPIRES, RULES_DELETE },
	{ "<Prefix>ma</Prefix>" EXPIRES, RULES_DELETE },
	{ "<Filter><Prefix>mail/c/7/</Prefix></Filter>" EXPIRES, RULES_DELETE },
	{ "<Filter><Prefix>logs/</Prefix></Filter>" EXPIRES, RULES_HARMLESS },
	{ "<Filter><And><Prefix>mail/</Prefix><ObjectSizeGreaterThan>99</ObjectSizeGreaterThan>"
	  "</And></Filter>" EXPIRES,
	  RULES_DELETE },
	{ "<Filter><And><Prefix>mail/d/</Prefix></And></Filter>" EXPIRES, RULES_HARMLESS },
	{ "<Filter>" TAG "</Filter>" EXPIRES, RULES_HARMLESS },
	{ "<Filter><And><Prefix>mail/</Prefix>" TAG "</And></Filter>" EXPIRES, RULES_HARMLESS },
	{ "<Filter><Tag><Key/><Value/></Tag></Filter>" EXPIRES, RULES_DELETE },
	{ "<Status>Disabled</Status><Expiration><Days>9</Days></Expiration>", RULES_HARMLESS },
	{ ENABLED "<Expiration><Date>2030-01-01T00:00:00Z</Date></Expiration>", RULES_DELETE },
	{ ENABLED "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker>"
		  "</Expiration><NoncurrentVersionExpiration><NoncurrentDays>9</NoncurrentDays>"
		  "</NoncurrentVersionExpiration>",
	  RULES_HARMLESS },
	{ MOVES("GLACIER"), RULES_ARCHIVE },
	{ MOVES("STANDARD_IA"), RULES_HARMLESS },
	{ EXPIRES "</Rule><Rule>" MOVES("GLACIER"), RULES_DELETE },

	{ DELETES_IF(""), RULES_DELETE },
	{ DELETES_IF("<IsLive>true</IsLive>"), RULES_DELETE },
	{ DELETES_IF("<IsLive>false</IsLive>"), RULES_HARMLESS },
	{ DELETES_IF("<NumberOfNewerVersions>0</NumberOfNewerVersions>"), RULES_DELETE },
	{ DELETES_IF("<NumberOfNewerVersions>2</NumberOfNewerVersions>"), RULES_HARMLESS },
	{ DELETES_IF("<DaysSinceNoncurrentTime>7</DaysSinceNoncurrentTime>"), RULES_HARMLESS },
	{ DELETES_IF("<MatchesPrefix>logs/</MatchesPrefix>"), RULES_HARMLESS },
	{ DELETES_IF("<MatchesPrefix>mail</MatchesPrefix><MatchesPrefix>x</MatchesPrefix>"),
	  RULES_DELETE },
	{ DELETES_IF("<MatchesPrefix>\n <Prefix>logs/</Prefix>\n</MatchesPrefix>"),
	  RULES_HARMLESS },
	{ DELETES_IF("<MatchesPrefix><Prefix>x</Prefix><Prefix>mail/</Prefix></MatchesPrefix>"),
	  RULES_DELETE },
	{ DELETES_IF("<MatchesSuffix><Suffix>.log</Suffix></MatchesSuffix>"), RULES_HARMLESS },
	{ DELETES_IF("<MatchesSuffix>0a</MatchesSuffix>"), RULES_DELETE },
	{ "<Action><SetStorageClass>ARCHIVE</SetStorageClass></Action><Condition><Age>9</Age>"
	  "</Condition>",
	  RULES_HARMLESS },
};

START_TEST(a_rule_is_harmful_if_it_can_match_a_current_pack)
{
	char *xml = g_strdup_printf(
		"<LifecycleConfiguration><Rule>%s</Rule></LifecycleConfiguration>", cases[_i].rule);
	struct store_rules worst;
	struct buf lines = { 0 };

	ck_assert_int_eq(s3_parse_lifecycle(span_str(xml), "mail/c/", &lines, &worst), OK);
	ck_assert_msg(worst.verdict == cases[_i].verdict, "%s", cases[_i].rule);
	ck_assert_int_eq(lines.bytes == 0, worst.verdict == RULES_HARMLESS);
	buf_free(&lines);
	g_free(xml);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("s3_lifecycle");
	TCase *t = tcase_create("rules");

	tcase_add_loop_test(t, a_rule_is_harmful_if_it_can_match_a_current_pack, 0,
			    (int)G_N_ELEMENTS(cases));
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
