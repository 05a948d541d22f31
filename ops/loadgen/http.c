#include "ops/loadgen/http.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* The value of a field in a head, each line of which ends with LF. `name` has its colon. */
static const char *field_of(const char *head, const char *end, const char *name)
{
	size_t bytes = strlen(name);

	for (const char *at = head; at < end;
	     at = (const char *)memchr(at, '\n', (size_t)(end - at)) + 1)
		if ((*at | 0x20) == name[0] && strncasecmp(at, name, bytes) == 0)
			return at + bytes + strspn(at + bytes, " ");
	return NULL;
}

/* Go through the chunks from `at` on, and copy their data to *to, if `to` is not NULL. Returns
 * where the response ends; NULL: not all has come. */
static char *walk_chunks(char *at, const char *end, char **to)
{
	for (;;) {
		char *data = memchr(at, '\n', (size_t)(end - at));

		if (data++ == NULL)
			return NULL;
		size_t bytes = strtoul(at, NULL, 16), left = (size_t)(end - data);

		if (left < 2 || left - 2 < bytes)
			return NULL;
		if (to != NULL)
			*to = (char *)memmove(*to, data, bytes) + bytes;
		at = data + bytes + 2;
		if (bytes == 0)
			return at;
	}
}

/* The body is moved to where the head was, which makes room for its NUL. */
bool http_next(struct wire *w, struct http_response *ret)
{
	if (w->in.bytes == w->taken)
		return false;
	char *head = w->in.at + w->taken, *end = w->in.at + w->in.bytes, *to = head;
	char *body = memmem(head, (size_t)(end - head), "\r\n\r\n", 4);

	if (body == NULL)
		return false;
	body += 4;
	const char *length = field_of(head, body, "content-length:");
	bool is_chunked = length == NULL && field_of(head, body, "transfer-encoding:") != NULL;
	size_t bytes = length == NULL ? 0 : strtoul(length, NULL, 10);

	if (is_chunked ? walk_chunks(body, end, NULL) == NULL : (size_t)(end - body) < bytes)
		return false;
	ret->status = (unsigned)strtoul(head + strcspn(head, " \r"), NULL, 10);
	const char *place = ret->status / 100 == 3 ? field_of(head, body, "location:") : NULL;

	ret->location[0] = '\0';
	if (place != NULL)
		(void)snprintf(ret->location, sizeof(ret->location), "%.*s",
			       (int)strcspn(place, "\r"), place);
	if (is_chunked) {
		end = walk_chunks(body, end, &to);
	} else {
		to = (char *)memmove(head, body, bytes) + bytes;
		end = body + bytes;
	}
	*to = '\0';
	w->taken = (size_t)(end - w->in.at);
	ret->body = head;
	ret->bytes = (size_t)(to - head);
	return true;
}

char *http_next_line(struct wire *w, size_t *bytes)
{
	if (w->in.bytes == w->taken)
		return NULL;
	char *line = w->in.at + w->taken, *end = memchr(line, '\n', w->in.bytes - w->taken);

	if (end == NULL)
		return NULL;
	*end = '\0';
	*bytes = (size_t)(end - line);
	w->taken += *bytes + 1;
	return line;
}
