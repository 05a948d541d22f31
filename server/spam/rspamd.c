#include "server/spam/rspamd.h"

#include "storage/base/curl_why.h"

#include <glib.h>
#include <string.h>

static size_t keep_beginning(char *at, size_t one, size_t count, void *data)
{
	struct rspamd_answer *a = data;
	size_t used = strlen(a->why), bytes = MIN(one * count, sizeof(a->why) - 1 - used);

	memcpy(a->why + used, at, bytes);
	a->why[used + bytes] = '\0';
	return one * count;
}

/* A response with status 204 has no body, so rspamd's reason is only in the status line. */
static size_t keep_reason(char *at, size_t one, size_t count, void *data)
{
	static const char prefix[] = "HTTP/1.1 204 ";
	const size_t skipped = sizeof(prefix) - 1;
	struct rspamd_answer *a = data;

	if (one * count > skipped && memcmp(at, prefix, skipped) == 0) {
		(void)keep_beginning(at + skipped, 1, one * count - skipped, a);
		(void)g_strchomp(a->why);
	}
	return one * count;
}

static int abort_if_closing(void *server, curl_off_t to_get, curl_off_t got, curl_off_t to_send,
			    curl_off_t sent)
{
	(void)to_get;
	(void)got;
	(void)to_send;
	(void)sent;
	return atomic_load(((const struct rspamd_server *)server)->is_closing);
}

static struct curl_slist *add_field(struct curl_slist *header, const char *name, const char *value)
{
	char *line = g_strdup_printf("%s: %s", name, value);

	header = curl_slist_append(header, g_strdelimit(line, "\r\n", ' '));
	g_free(line);
	return header;
}

/* rspamd reports a message that it already knows with status 208 or 404, depending on its version
 * and on its cache. Without a store for its statistics, it blames the "learn conditions". */
static enum rspamd_outcome outcome_of(CURL *easy, CURLcode rc, const struct rspamd_answer *a)
{
	curl_off_t began = 0;

	(void)curl_easy_getinfo(easy, CURLINFO_PRETRANSFER_TIME_T, &began);
	if (rc != CURLE_OK)
		return began == 0 || rc == CURLE_COULDNT_CONNECT ? RSPAMD_UNREACHABLE
								 : RSPAMD_FAILED;
	if (a->status == 200)
		return RSPAMD_LEARNED;
	if (a->status == 502 || a->status == 503) /* from a reverse proxy */
		return RSPAMD_UNREACHABLE;
	if (strstr(a->why, "learn conditions denied") != NULL)
		return RSPAMD_FAILED;
	return a->status / 100 == 2 || strstr(a->why, "already learned") != NULL ? RSPAMD_IGNORED
										 : RSPAMD_FAILED;
}

static void set_request(CURL *easy, const struct rspamd_server *server, struct span message,
			struct rspamd_answer *answer)
{
	(void)curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)message.bytes);
	(void)curl_easy_setopt(easy, CURLOPT_POSTFIELDS, message.bytes == 0 ? "" : message.at);
	(void)curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, keep_beginning);
	(void)curl_easy_setopt(easy, CURLOPT_WRITEDATA, answer);
	(void)curl_easy_setopt(easy, CURLOPT_HEADERFUNCTION, keep_reason);
	(void)curl_easy_setopt(easy, CURLOPT_HEADERDATA, answer);
	(void)curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, abort_if_closing);
	(void)curl_easy_setopt(easy, CURLOPT_XFERINFODATA, server);
	(void)curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
	(void)curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)server->timeout_ms);
	(void)curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
	(void)curl_easy_setopt(easy, CURLOPT_PROXY, "");
}

void rspamd_learn(const struct rspamd_server *server, bool is_spam, const char *recipient,
		  struct span message, struct rspamd_answer *ret)
{
	CURL *easy = curl_easy_init();

	*ret = (struct rspamd_answer){ .outcome = RSPAMD_UNREACHABLE };
	if (easy == NULL)
		return;
	char *url = g_build_path("/", server->url, is_spam ? "learnspam" : "learnham", NULL);
	struct curl_slist *header = curl_slist_append(NULL, "Expect:"); /* rspamd sends no 100 */

	header = add_field(header, "Content-Type", "message/rfc822");
	header = add_field(header, "Deliver-To", recipient);
	/* This disables the stock learn condition, whose refusal would look like a failure. */
	header = add_field(header, "Learn-Type", "bulk");
	if (server->password != NULL)
		header = add_field(header, "Password", server->password);
	(void)curl_easy_setopt(easy, CURLOPT_URL, url);
	(void)curl_easy_setopt(easy, CURLOPT_HTTPHEADER, header);
	set_request(easy, server, message, ret);
	CURLcode rc = curl_easy_perform(easy);

	(void)curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &ret->status);
	ret->outcome = outcome_of(easy, rc, ret);
	if (rc != CURLE_OK)
		(void)g_strlcpy(ret->why, curl_why(easy, rc), sizeof(ret->why));
	curl_easy_cleanup(easy);
	curl_slist_free_all(header);
	g_free(url);
}
