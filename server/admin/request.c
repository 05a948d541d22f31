#include "server/admin/request.h"

#include "server/http/http_parse.h"
#include "server/net/conn.h"
#include "storage/base/wipe.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Decodes form encoding. Text with an invalid escape is taken literally. */
static char *decode_parameter(const char *text)
{
	char *spaced = g_strdelimit(g_strdup(text), "+", ' ');
	char *decoded = g_uri_unescape_string(spaced, NULL);

	if (decoded == NULL)
		return spaced;
	g_free(spaced);
	return decoded;
}

/* A parameter without "=" has the value NULL. */
static GPtrArray *parse_query(struct span query)
{
	GPtrArray *pairs = g_ptr_array_new_with_free_func(g_free);
	char *text = g_strndup(query.at, query.bytes), *rest = text;

	for (char *value; (value = strsep(&rest, "&")) != NULL;) {
		g_ptr_array_add(pairs, decode_parameter(strsep(&value, "=")));
		g_ptr_array_add(pairs, value == NULL ? NULL : decode_parameter(value));
	}
	g_free(text);
	return pairs;
}

void request_begin(struct request *r, const struct http_head *h, const struct conn *c)
{
	static_assert(REQUEST_ADDRESS_BYTES == (int)CONN_ADDRESS_BYTES, "the address fits");
	*r = (struct request){ .magic = REQUEST_MAGIC,
			       .socket = conn_duplicate_socket(c),
			       .headers = g_ptr_array_new_with_free_func(g_free),
			       .query = parse_query(h->query) };
	if (!conn_is_unix(c))
		(void)conn_peer_address(c, r->peer);
	for (const struct http_field *f = h->fields; f < h->fields + h->field_count; f++) {
		g_ptr_array_add(r->headers, g_strndup(f->name.at, f->name.bytes));
		g_ptr_array_add(r->headers, g_strndup(f->value.at, f->value.bytes));
	}
	r->bad_path = !http_decode(h->path, &r->path);
	buf_putc(&r->path, '\0');
}

void request_end(struct request *r)
{
	assert(r->magic == REQUEST_MAGIC && r->pending == NULL);
	if (r->socket >= 0)
		(void)close(r->socket);
	g_ptr_array_unref(r->headers);
	g_ptr_array_unref(r->query);
	buf_free(&r->path);
	buf_wipe(&r->body);
	g_free(r->account);
	g_free(r->account_key);
	g_free(r->account_name);
	json_decref(r->gathered);
	buf_wipe(&r->answer_headers);
	buf_free(&r->answer);
	r->magic = 0;
}

const char *request_below(const struct request *r, const char *page)
{
	size_t n = strlen(page);
	bool is_below = strncmp(r->path.at, page, n) == 0 &&
			(r->path.at[n] == '\0' || r->path.at[n] == '/');

	return is_below ? r->path.at + n : NULL;
}

bool request_is_get(const char *method)
{
	return strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0;
}

static const char *find_value(const GPtrArray *pairs, const char *name, bool wants_last)
{
	const char *value = NULL;

	for (unsigned i = 0; i < pairs->len && (value == NULL || wants_last); i += 2)
		if (g_ascii_strcasecmp(pairs->pdata[i], name) == 0)
			value = pairs->pdata[i + 1];
	return value;
}

const char *request_header(const struct request *r, const char *name)
{
	return find_value(r->headers, name, false);
}

const char *request_last_header(const struct request *r, const char *name)
{
	return find_value(r->headers, name, true);
}

const char *request_parameter(const struct request *r, const char *name)
{
	return find_value(r->query, name, false);
}

unsigned request_parameter_count(const struct request *r)
{
	unsigned count = 0;

	for (unsigned i = 0; i < r->query->len; i += 2)
		count += *(const char *)r->query->pdata[i] != '\0';
	return count;
}

void request_peer(const struct request *r, char ret[static REQUEST_ADDRESS_BYTES])
{
	memcpy(ret, r->peer, sizeof(r->peer));
}

json_t *request_body(const struct request *r)
{
	return json_loadb(r->body.at == NULL ? "" : r->body.at, r->body.bytes,
			  JSON_REJECT_DUPLICATES, NULL);
}

void request_add_header(struct request *r, const char *name, const char *value)
{
	assert(strpbrk(value, "\r\n") == NULL);
	buf_printf(&r->answer_headers, "%s: %s\r\n", name, value);
}

void request_text(struct request *r, int status, const char *text)
{
	r->status = status;
	r->type = "text/plain; charset=utf-8";
	buf_printf(&r->answer, "%s\n", text);
}

void request_json(struct request *r, int status, json_t *j)
{
	char *text = json_dumps(j, JSON_COMPACT);

	r->status = status;
	r->type = REQUEST_JSON;
	buf_printf(&r->answer, "%s\n", text == NULL ? "{}" : text);
	free(text);
	json_decref(j);
}

void request_gathered(struct request *r, int status, json_t *j)
{
	if (r->refine != NULL && status == HTTP_OK) {
		r->status = status;
		r->gathered = j;
	} else {
		request_json(r, status, j);
	}
}

void request_error(struct request *r, int status, const char *what)
{
	buf_reset(&r->answer); /* An error can follow a complete answer, and must not reveal it. */
	request_json(r, status, json_pack("{s:s}", "error", what));
}

void request_not_allowed(struct request *r, const char *allow)
{
	r->allow = allow;
	request_error(r, HTTP_METHOD_NOT_ALLOWED, "method not allowed");
}
