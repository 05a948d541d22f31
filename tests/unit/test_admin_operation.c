/* The rows of the admin API decide who may use an operation, and how its path is parsed. */
#include "server/admin/operation.h"
#include "server/admin/routes/unmatched.h"
#include "server/console/console_routes.h"

#include <check.h>
#include <glib.h>

static const struct operation rows[] = {
	{ "GET", "/accounts/{name}/new", .summary = "" },
	{ "PUT", "/accounts/{name}/new", .summary = "" },
	{ "PUT", "/accounts/{name}/open/{item...}", .roles = FOR_DOMAIN },
	{ "PUT", "/domains/{domain}/open", .roles = FOR_DOMAIN },
};
static const struct admin_api api = { rows, G_N_ELEMENTS(rows), admin_unmatched, NULL };

static bool permits(enum admin_right right, const char *method, const char *path)
{
	const struct admin_user user = { .right = right, .domain = "example.org" };

	return operation_permits(&api, &user, method, path);
}

START_TEST(a_row_without_roles_is_only_for_the_operator)
{
	static const char *const methods[] = { "GET", "HEAD", "PUT" };
	enum admin_right right = (enum admin_right)_i;

	for (size_t i = 0; i < G_N_ELEMENTS(methods); i++)
		ck_assert(permits(right, methods[i], "/accounts/joe@example.org/new") ==
			  (right == ADMIN_ALL));
}
END_TEST

START_TEST(a_domain_token_stays_in_its_domain)
{
	ck_assert(permits(ADMIN_DOMAIN, "PUT", "/accounts/joe@example.org/open/x"));
	ck_assert(!permits(ADMIN_DOMAIN, "PUT", "/accounts/joe@other.example/open/x@example.org"));
	ck_assert(!permits(ADMIN_DOMAIN, "PUT", "/accounts//open/x"));
	ck_assert(permits(ADMIN_DOMAIN, "PUT", "/domains/example.org/open"));
	ck_assert(!permits(ADMIN_DOMAIN, "PUT", "/domains/other.example/open"));
	ck_assert(!permits(ADMIN_DOMAIN, "PUT", "/domains//open"));
}
END_TEST

/* Each pattern is also a path that it matches. */
START_TEST(no_row_hides_another)
{
	const struct operation *o;
	struct path_parameters p;
	size_t count = 0;

	while ((o = operation_at(&console_api, count++)) != NULL) {
		ck_assert_msg(operation_find(&console_api, o->method, o->path, &p) == o, "%s",
			      o->path);
		ck_assert(o->run != NULL && o->summary != NULL);
		ck_assert(!o->is_public || strcmp(o->method, "GET") == 0);
	}
	ck_assert_uint_gt(count, console_api.count);
}
END_TEST

/* The audit log can fail after a trace is complete (AE3). */
START_TEST(an_error_replaces_the_answer)
{
	struct request r = { 0 };

	request_json(&r, HTTP_OK, json_pack("{s:s}", "subject", "private"));
	request_error(&r, HTTP_SERVICE_UNAVAILABLE, "later");
	ck_assert_int_eq(r.status, HTTP_SERVICE_UNAVAILABLE);
	ck_assert(span_eq(buf_span(&r.answer), span_str("{\"error\":\"later\"}\n")));
	buf_free(&r.answer);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("admin_operation");
	TCase *all = tcase_create("all");

	tcase_set_timeout(all, 120);
	tcase_add_loop_test(all, a_row_without_roles_is_only_for_the_operator, ADMIN_NOTHING,
			    ADMIN_SELF + 1);
	tcase_add_test(all, a_domain_token_stays_in_its_domain);
	tcase_add_test(all, no_row_hides_another);
	tcase_add_test(all, an_error_replaces_the_answer);
	suite_add_tcase(s, all);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
