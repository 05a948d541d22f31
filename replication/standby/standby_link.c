#include "replication/standby/standby_link.h"

#include "storage/base/clock.h"
#include "storage/base/hex.h"

#include <glib.h>
#include <string.h>

#define ERROR_PREFIX "{\"error\":"

enum { CONNECT_SECONDS = 5, SILENCE_SECONDS = 10, STATUS_OK = 200, STATUS_FORBIDDEN = 403 };

static size_t on_body(char *at, size_t size, size_t count, void *data)
{
	struct buf *body = data;

	if (body->bytes + size * count > 2 * (size_t)STANDBY_RESPONSE_MAX_BYTES)
		return 0;
	buf_put(body, at, size * count);
	return size * count;
}

static int on_progress(void *data, curl_off_t expected, curl_off_t received, curl_off_t to_send,
		       curl_off_t sent)
{
	const struct standby_link *l = data;

	(void)expected;
	(void)received;
	(void)to_send;
	(void)sent;
	return (l->cancel != NULL && atomic_load(l->cancel)) ||
	       (l->deadline_ms != 0 && clock_boot_ms() > l->deadline_ms);
}

static bool open_curl(struct standby_link *l)
{
	l->curl = curl_easy_init();
	if (l->curl == NULL)
		return false;
	l->headers = curl_slist_append(NULL, "Content-Type: " STANDBY_CONTENT_TYPE);
	(void)curl_easy_setopt(l->curl, CURLOPT_HTTPHEADER, l->headers);
	(void)curl_easy_setopt(l->curl, CURLOPT_NOSIGNAL, 1L);
	(void)curl_easy_setopt(l->curl, CURLOPT_PROXY, "");
	(void)curl_easy_setopt(l->curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_SECONDS);
	(void)curl_easy_setopt(l->curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
	(void)curl_easy_setopt(l->curl, CURLOPT_LOW_SPEED_TIME, (long)SILENCE_SECONDS);
	(void)curl_easy_setopt(l->curl, CURLOPT_WRITEFUNCTION, on_body);
	(void)curl_easy_setopt(l->curl, CURLOPT_NOPROGRESS, 0L);
	(void)curl_easy_setopt(l->curl, CURLOPT_XFERINFOFUNCTION, on_progress);
	(void)curl_easy_setopt(l->curl, CURLOPT_XFERINFODATA, l);
	return true;
}

bool standby_link_open(struct standby_link *l, const char *token, const char *const *sources,
		       size_t source_count)
{
	const char *slash = strchr(token, '/');

	*l = (struct standby_link){ 0 };
	if (slash == NULL || strlen(slash + 1) != 2 * sizeof(l->key.b) ||
	    !hex_read(slash + 1, l->key.b, sizeof(l->key.b)))
		return false;
	GString *list = g_string_new_len(token, source_count == 0 ? slash - token : 0);

	for (size_t i = 0; i < source_count; i++)
		g_string_append_printf(list, "%s%s", i == 0 ? "" : ",", sources[i]);
	l->addresses = g_strsplit(list->str, ",", 0);
	l->count = g_strv_length(l->addresses);
	(void)g_string_free(list, TRUE);
	for (unsigned i = 0; i < l->count; i++)
		if (!g_regex_match_simple("^([A-Za-z0-9._-]+|\\[[0-9A-Fa-f:.]+\\]):[0-9]{1,5}\\z",
					  l->addresses[i], G_REGEX_RAW, 0))
			return false;
	return l->count > 0 && open_curl(l);
}

void standby_link_close(struct standby_link *l)
{
	curl_easy_cleanup(l->curl);
	curl_slist_free_all(l->headers);
	g_strfreev(l->addresses);
	*l = (struct standby_link){ 0 };
}

void standby_link_put_token(const struct standby_link *l, struct buf *out)
{
	for (unsigned i = 0; i < l->count; i++)
		buf_printf(out, "%s%c", l->addresses[i], i + 1 < l->count ? ',' : '/');
	hex_put(out, l->key.b, sizeof(l->key.b));
}

/* Returns NULL, or why the request has failed. */
static const char *post(struct standby_link *l, struct span body, struct buf *ret)
{
	char *url = g_strdup_printf("http://%s" STANDBY_PATH, l->addresses[l->current]);
	long status = 0;

	(void)curl_easy_setopt(l->curl, CURLOPT_URL, url);
	(void)curl_easy_setopt(l->curl, CURLOPT_POSTFIELDSIZE, (long)body.bytes);
	(void)curl_easy_setopt(l->curl, CURLOPT_POSTFIELDS, body.at);
	(void)curl_easy_setopt(l->curl, CURLOPT_WRITEDATA, ret);
	CURLcode code = curl_easy_perform(l->curl);

	g_free(url);
	if (code != CURLE_OK)
		return code == CURLE_ABORTED_BY_CALLBACK ? "no response" : curl_easy_strerror(code);
	(void)curl_easy_getinfo(l->curl, CURLINFO_RESPONSE_CODE, &status);
	l->was_refused |= ret->bytes >= strlen(ERROR_PREFIX) &&
			  memcmp(ret->at, ERROR_PREFIX, strlen(ERROR_PREFIX)) == 0;
	if (status == STATUS_FORBIDDEN)
		return "the key was rejected: the token was used or replaced, or the standby was "
		       "removed";
	return status == STATUS_OK ? NULL
				   : "the server is unavailable, or this is not its standby port";
}

Tm__StandbyResponse *standby_link_call(struct standby_link *l, const Tm__StandbyRequest *request,
				       struct arena *a)
{
	struct buf sent = { 0 }, received = { 0 };
	Tm__StandbyResponse *response = NULL;

	standby_seal(&l->key, &request->base, (struct span){ 0 }, &sent);
	const char *error = post(l, buf_span(&sent), &received);

	if (error == NULL) {
		response = standby_unseal(&l->key, &tm__standby_response__descriptor,
					  buf_span(&sent), &received, a);
		error = response == NULL ? "the response is not authentic" : response->error;
	}
	buf_free(&sent);
	buf_free(&received);
	if (*error == '\0')
		return response;
	(void)g_snprintf(l->error, sizeof(l->error), "%s: %s", l->addresses[l->current], error);
	l->current = (l->current + 1) % l->count;
	return NULL;
}
