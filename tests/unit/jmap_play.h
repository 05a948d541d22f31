/* jmap_play.h: method calls of JMAP in a test, on the account of play_world.h. Include it once in a
 * test program, and name that in CMakeLists.txt beside the others that play sessions.
 *
 *	jmap_talk("[\"Core/echo\",{\"a\":1},\"0\"]", "[[\"Core/echo\",{\"a\":1},\"0\"]]");
 *
 * ACCOUNT is the id of the account that has logged in: "{\"accountId\":\"" ACCOUNT "\"}". */
#ifndef TESTS_UNIT_JMAP_PLAY_H
#define TESTS_UNIT_JMAP_PLAY_H

#include "tests/unit/play.h"

#include "server/jmap/capability.h"
#include "server/jmap/jmap.h"

#include <jansson.h>

#define ACCOUNT    "A0-1"
#define JMAP_LOGIN "Authorization: Basic YWxpY2U6cmlnaHQ=\r\n" /* alice:right */

static struct jmap *jmap;
static struct conn *jmap_conn;
static char *jmap_said; /* the last answer, or the responses of it */

static void jmap_play_begin(void)
{
	play_begin();
	jmap = jmap_create(&(struct jmap_options){ .accounts = play_service->dialog.accounts });
	jmap_conn = play_conns[play_count++] = fake_conn_open(play_loop, &dialog_handler, jmap);
}

static void jmap_play_end(void)
{
	free(jmap_said);
	jmap_said = NULL;
	play_end();
	jmap_free(&jmap);
}

/* The body of the answer; its status has to be this. */
static const char *jmap_body(const char *status)
{
	const char *answer = fake_conn_take(jmap_conn), *end = strstr(answer, "\r\n\r\n");

	ck_assert_msg(strncmp(answer + strlen("HTTP/1.1 "), status, 3) == 0, "not %s: '%s'", status,
		      answer);
	ck_assert_ptr_nonnull(end);
	return end + 4;
}

/* Parses the body of the answer, which has the status 200 and may be chunked. */
static json_t *jmap_answer_json(void)
{
	const char *body = jmap_body("200");
	GString *text = g_string_new(body[0] == '{' ? body : "");
	char *data;

	for (size_t n; body[0] != '{' && (n = strtoul(body, &data, 16)) > 0; body = data + n + 4)
		g_string_append_len(text, data + 2, (gssize)n);
	json_t *answer = json_loads(text->str, 0, NULL);

	g_string_free(text, TRUE);
	return answer;
}

/* Send these calls, and return the responses. */
static const char *jmap_responses(const char *calls)
{
	const char *mail = "urn:ietf:params:jmap:mail";
	char *body = g_strdup_printf("{\"using\":[\"urn:ietf:params:jmap:core\"%s%s%s],"
				     "\"methodCalls\":[%s]}",
				     jmap_capability_named(mail) == 0 ? "" : ",\"",
				     jmap_capability_named(mail) == 0 ? "" : mail,
				     jmap_capability_named(mail) == 0 ? "" : "\"", calls);
	char *request = g_strdup_printf("POST /jmap/api HTTP/1.1\r\nHost: jmap\r\n" JMAP_LOGIN
					"Content-Type: application/json\r\n"
					"Content-Length: %zu\r\n\r\n%s",
					strlen(body), body);

	say(jmap_conn, request);
	json_t *answer = jmap_answer_json();

	free(jmap_said);
	jmap_said = json_dumps(json_object_get(answer, "methodResponses"), JSON_COMPACT);
	ck_assert_ptr_nonnull(jmap_said);
	json_decref(answer);
	g_free(request);
	g_free(body);
	return jmap_said;
}

#define jmap_talk(calls, responses) ck_assert_str_eq(jmap_responses(calls), (responses))
/* Only a part of the responses is looked at. */
#define jmap_talk_part(calls, part) \
	do { \
		const char *said_ = jmap_responses(calls); \
		ck_assert_msg(strstr(said_, (part)) != NULL, "no '%s' in '%s'", (part), said_); \
	} while (0)

#endif
