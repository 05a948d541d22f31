/* The quota fields of Dovecot's userdb. */
#include "server/users/userdb_quota.h"

#include <check.h>
#include <glib.h>

START_TEST(test_fields)
{
	static const struct {
		const char *fields;
		uint64_t bytes, messages;
		bool is_valid;
	} cases[] = {
		{ "uid=1\tquota=maildir:User\tnologin", QUOTA_PRESET, QUOTA_PRESET, true },
		{ "quota_rule=*:bytes=10240", 10240, QUOTA_PRESET, true },
		{ "quota_rule=*:storage=10", 10240, QUOTA_PRESET, true },
		{ "quota_rule=*:storage=10240B", 10240, QUOTA_PRESET, true },
		{ "quota_rule=*:storage=2GB:messages=50", UINT64_C(2) << 30, 50, true },
		{ "quota_rule=*:bytes=1M\tquota_rule2=Trash:storage=+1M", 1 << 20, QUOTA_PRESET,
		  true },
		{ "quota_rule=*:bytes=0", QUOTA_NONE, QUOTA_PRESET, true },
		{ "quota_rule=*:ignore", QUOTA_NONE, QUOTA_NONE, true },
		{ "quota_rule=", QUOTA_PRESET, QUOTA_PRESET, true },
		{ "quota_storage_size=5 MiB\tquota_message_count=7", 5 << 20, 7, true },
		{ "quota_storage_size=unlimited", QUOTA_NONE, QUOTA_PRESET, true },
		{ "quota/User quota/storage_size=1k", 1024, QUOTA_PRESET, true },
		{ "mailbox/Trash/quota_storage_size=1k", QUOTA_PRESET, QUOTA_PRESET, true },
		{ "quota_rule=*:bytes=-1", QUOTA_PRESET, QUOTA_PRESET, false },
		{ "quota_rule=*:bytes=1.5G", QUOTA_PRESET, QUOTA_PRESET, false },
		{ "quota_rule=*:bytes=99999999999T", QUOTA_PRESET, QUOTA_PRESET, false },
		{ "quota_rule=1G", QUOTA_PRESET, QUOTA_PRESET, false },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
		char **fields = g_strsplit(cases[i].fields, "\t", -1);
		struct quota q;
		bool is_valid = userdb_quota_parse(fields, &q) == NULL;

		ck_assert_msg(is_valid == cases[i].is_valid &&
				      q.limit[QUOTA_BYTES] == cases[i].bytes &&
				      q.limit[QUOTA_MESSAGES] == cases[i].messages,
			      "%s", cases[i].fields);
		g_strfreev(fields);
	}
}
END_TEST

int main(void)
{
	Suite *s = suite_create("userdb_quota");
	TCase *tc = tcase_create("all");

	tcase_add_test(tc, test_fields);
	suite_add_tcase(s, tc);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
