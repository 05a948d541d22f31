/* JMAP as HTTP sees it: who is let in, what there is by which URL, and how requests follow each
 * other. */
#include "tests/unit/jmap_play.h"

#include "server/http/http_limits.h"

#define HOST  "Host: mail\r\n"
#define JSON  "Content-Type: application/json\r\n"
#define EMPTY "{\"using\":[],\"methodCalls\":[]}" /* 29 bytes */

static void asks(const char *request)
{
	say(jmap_conn, request);
}

/* The answer has this status, and these words somewhere. */
static void answers(const char *status, const char *part)
{
	const char *answer = fake_conn_take(jmap_conn);

	ck_assert_msg(strncmp(answer + strlen("HTTP/1.1 "), status, 3) == 0, "not %s: '%s'", status,
		      answer);
	ck_assert_msg(strstr(answer, part) != NULL, "no '%s' in '%s'", part, answer);
}

/* ---- who ---- */

START_TEST(strangers_are_asked_who_they_are)
{
	asks("GET /.well-known/jmap HTTP/1.1\r\n" HOST "\r\n");
	answers("401", "WWW-Authenticate: Basic realm=\"Tidemark\"");
	asks("GET /.well-known/jmap HTTP/1.1\r\n" HOST "Authorization: Basic YWxpY2U6d3Jvbmc=\r\n"
	     "\r\n"); /* alice:wrong */
	answers("401", "Authentication failed");
	asks("GET /.well-known/jmap HTTP/1.1\r\n" HOST "Authorization: Basic ?\r\n\r\n");
	answers("401", "does not contain valid Basic or Bearer credentials");
	asks("GET /.well-known/jmap HTTP/1.1\r\n" HOST "Authorization: Digest a\r\n\r\n");
	answers("401", "does not contain valid Basic or Bearer credentials");
	ck_assert(!fake_conn_is_closed(jmap_conn));
}
END_TEST

START_TEST(the_session_says_what_there_is)
{
	asks("GET /.well-known/jmap HTTP/1.1\r\n" HOST JMAP_LOGIN "\r\n");
	json_t *session = json_loads(jmap_body("200"), 0, NULL);
	json_t *account = json_object_get(json_object_get(session, "accounts"), ACCOUNT);

	ck_assert_str_eq(json_string_value(json_object_get(session, "username")), "alice");
	ck_assert_str_eq(json_string_value(json_object_get(session, "apiUrl")),
			 "http://mail/jmap/api");
	ck_assert(json_is_true(json_object_get(account, "isPersonal")));
	ck_assert(json_is_false(json_object_get(account, "isReadOnly")));
	ck_assert(json_is_object(json_object_get(json_object_get(session, "capabilities"),
						 "urn:ietf:params:jmap:core")));
	json_decref(session);
}
END_TEST

/* All that is asked after it has the same state, unless something changes. */
START_TEST(responses_name_the_state_of_the_session)
{
	asks("GET /.well-known/jmap HTTP/1.1\r\n" HOST JMAP_LOGIN "\r\n");
	json_t *session = json_loads(jmap_body("200"), 0, NULL);
	asks("POST /jmap/api HTTP/1.1\r\n" HOST JMAP_LOGIN JSON "Content-Length: 29\r\n\r\n" EMPTY);
	json_t *response = json_loads(jmap_body("200"), 0, NULL);

	ck_assert(json_equal(json_object_get(session, "state"),
			     json_object_get(response, "sessionState")));
	json_decref(session);
	json_decref(response);
}
END_TEST

START_TEST(another_password_ends_what_is_remembered)
{
	jmap_talk("", "[]");
	fake_fail_read(TM__OUTCOME__SIGNED_OUT);
	asks("GET /jmap/download/" ACCOUNT
	     "/B0123456789abcdef0123456789abcdef/x HTTP/1.1\r\n" HOST JMAP_LOGIN "\r\n");
	answers("401", "log in again");
	ck_assert(fake_conn_is_closed(jmap_conn));
}
END_TEST

/* ---- requests ---- */

START_TEST(requests_follow_each_other)
{
	asks("POST /jmap/api HTTP/1.1\r\n" HOST JMAP_LOGIN JSON "Content-Length: 29\r\n\r\n" EMPTY
	     "GET /nothing HTTP/1.1\r\n" HOST "\r\n"
	     "POST /jmap/api HTTP/1.1\r\n" HOST JMAP_LOGIN JSON "Content-Length: 3\r\n\r\nfoo"
	     "GET /nothing HTTP/1.1\r\n" HOST "Connection: close\r\n\r\n"
	     "GET /nothing HTTP/1.1\r\n" HOST "\r\n");
	const char *at = fake_conn_take(jmap_conn);
	const char *const parts[] = { "HTTP/1.1 200 ", "HTTP/1.1 404 ", "HTTP/1.1 400 ", ":notJSON",
				      "HTTP/1.1 404 " };

	for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
		at = strstr(at, parts[i]);
		ck_assert_msg(at != NULL, "no %s", parts[i]);
		at++;
	}
	ck_assert_ptr_null(strstr(at, "HTTP/1.1"));
	ck_assert(fake_conn_is_closed(jmap_conn));
}
END_TEST

START_TEST(a_body_in_pieces)
{
	asks("POST /jmap/api HTTP/1.1\r\n" HOST JMAP_LOGIN JSON
	     "Expect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n");
	expect(jmap_conn, "HTTP/1.1 100 Continue\r\n\r\n");
	asks("A\r\n{\"using\":[\r\n");
	asks("13\r\n],\"methodCalls\":[]}\r\n");
	expect(jmap_conn, "");
	asks("0\r\n\r\n");
	answers("200", "\"methodResponses\":[]");
	ck_assert(!fake_conn_is_closed(jmap_conn));
}
END_TEST

/* Nobody's body is taken before it is known who that is. */
START_TEST(strangers_send_no_bodies)
{
	asks("POST /jmap/api HTTP/1.1\r\n" HOST JSON
	     "Expect: 100-continue\r\nContent-Length: 29\r\n\r\n");
	answers("401", "Connection: close");
	ck_assert(fake_conn_is_closed(jmap_conn));
}
END_TEST

START_TEST(an_answer_before_the_body_ends_the_connection)
{
	asks("POST /jmap/api HTTP/1.1\r\n" HOST JSON "Content-Length: 29\r\n\r\n{\"using\"");
	answers("401", "Connection: close");
	ck_assert(fake_conn_is_closed(jmap_conn));
}
END_TEST

START_TEST(what_is_too_large)
{
	asks("POST /jmap/api HTTP/1.1\r\n" HOST JMAP_LOGIN JSON "Content-Length: 10000001\r\n\r\n");
	answers("413", "maxSizeRequest");
}
END_TEST

START_TEST(methods_and_types)
{
	asks("GET /jmap/api HTTP/1.1\r\n" HOST "\r\n");
	answers("405", "Allow: POST, OPTIONS");
	asks("DELETE /.well-known/jmap HTTP/1.1\r\n" HOST "\r\n");
	answers("405", "Allow: GET, HEAD, OPTIONS");
	asks("OPTIONS /jmap/api HTTP/1.1\r\n" HOST "Origin: https://webmail\r\n\r\n");
	answers("204", "Access-Control-Allow-Headers: Authorization");
	asks("POST /jmap/api HTTP/1.1\r\n" HOST JMAP_LOGIN
	     "Content-Type: text/plain\r\nContent-Length: 29\r\n\r\n" EMPTY);
	answers("415", "notJSON");
	asks("POST /jmap/upload/" ACCOUNT " HTTP/1.1\r\n" HOST JMAP_LOGIN "Content-Length: 0\r\n"
	     "\r\n");
	answers("201", "\"size\":0}");
}
END_TEST

START_TEST(a_head_alone)
{
	asks("HEAD /.well-known/jmap HTTP/1.1\r\n" HOST JMAP_LOGIN "\r\n");
	ck_assert_str_eq(jmap_body("200"), "");
	asks("GET /nothing HTTP/1.1\r\n" HOST "\r\n");
	answers("404", "Access-Control-Allow-Origin: *");
}
END_TEST

START_TEST(nonsense_ends_it)
{
	asks("EHLO mail\r\n\r\n");
	answers("400", "Connection: close");
	ck_assert(fake_conn_is_closed(jmap_conn));
}
END_TEST

START_TEST(the_silent_are_left)
{
	ck_assert_uint_le(fake_conn_deadline_ms(jmap_conn), SESSION_LOGIN_MAX_SECONDS * 1000);
	jmap_talk("", "[]");
	ck_assert_uint_eq(fake_conn_deadline_ms(jmap_conn), HTTP_IDLE_MAX_SECONDS * 1000);
	fake_conn_deadline(jmap_conn);
	expect(jmap_conn, "");
	ck_assert(fake_conn_is_closed(jmap_conn));
}
END_TEST

START_TEST(a_client_may_go_at_any_time)
{
	fake_hold(true);
	asks("GET /.well-known/jmap HTTP/1.1\r\n" HOST JMAP_LOGIN "\r\n");
	fake_conn_die(jmap_conn);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("jmap_http");
	TCase *t = tcase_create("http");

	tcase_add_checked_fixture(t, jmap_play_begin, jmap_play_end);
	tcase_add_test(t, strangers_are_asked_who_they_are);
	tcase_add_test(t, the_session_says_what_there_is);
	tcase_add_test(t, responses_name_the_state_of_the_session);
	tcase_add_test(t, another_password_ends_what_is_remembered);
	tcase_add_test(t, requests_follow_each_other);
	tcase_add_test(t, a_body_in_pieces);
	tcase_add_test(t, strangers_send_no_bodies);
	tcase_add_test(t, an_answer_before_the_body_ends_the_connection);
	tcase_add_test(t, what_is_too_large);
	tcase_add_test(t, methods_and_types);
	tcase_add_test(t, a_head_alone);
	tcase_add_test(t, nonsense_ends_it);
	tcase_add_test(t, the_silent_are_left);
	tcase_add_test(t, a_client_may_go_at_any_time);
	suite_add_tcase(suite, t);
	return play_run(suite);
}
