#include "server/admin/audit.h"

#include "server/admin/dispatch.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

/* Names the change of a request whose method and path do not. Returns NULL for other requests. */
static const char *action_of(const struct request *r, const json_t *body)
{
	const struct operation *o = dispatch_operation(r, r->method);

	if (o == NULL)
		return NULL;
	return o->action_of != NULL ? o->action_of(body) : o->action;
}

/* The texts of a vacation reply and the chunks of a message are private, too. */
bool audit_is_secret(const char *key)
{
	static const char *const words[] = {
		"password", "hash", "secret",  "token", "key",
		"subject",  "Body", "content", "code",  "certificate"
	};

	for (size_t i = 0; i < G_N_ELEMENTS(words); i++)
		if (strstr(key, words[i]) != NULL)
			return true;
	return false;
}

/* Strings have no quotes, because the log would escape them. */
static void put_value(struct buf *out, const json_t *value)
{
	char *text =
		json_is_string(value) ? NULL : json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);

	buf_puts(out, text != NULL ? text : json_is_string(value) ? json_string_value(value) : "?");
	free(text);
}

/* Writes "blocked: unpaid; networks: [192.0.2.0/24]". */
static void put_values(struct buf *out, json_t *body)
{
	const char *key;
	const json_t *value, *item;
	size_t at;

	json_object_foreach (body, key, value) {
		buf_printf(out, "%s%s: ", out->bytes == 0 ? "" : "; ", key);
		if (audit_is_secret(key) && !json_is_null(value)) {
			buf_puts(out, "(hidden)");
		} else if (json_is_array(value)) {
			buf_putc(out, '[');
			json_array_foreach (value, at, item) {
				buf_puts(out, at == 0 ? "" : ", ");
				put_value(out, item);
			}
			buf_putc(out, ']');
		} else {
			put_value(out, value);
		}
	}
}

void audit_log(const struct request *r)
{
	/* The body of an invalid request can have a secret anywhere. After 503, the change may
	 * have been made. */
	bool is_valid = r->status < HTTP_BAD_REQUEST || r->status == HTTP_SERVICE_UNAVAILABLE;
	json_t *body = is_valid && r->body.bytes > 0 ? request_body(r) : NULL;
	const char *action = is_valid ? action_of(r, body) : NULL;
	char address[REQUEST_ADDRESS_BYTES];
	struct buf values = { 0 };

	assert(r->status != 0 && r->method[0] != '\0');
	request_peer(r, address);
	put_values(&values, body);
	struct span rest = buf_span(&values), part = utf8_cut(rest, LOG_VALUE_MAX_BYTES);
	const struct log_field first = values.bytes > 0 ? LOG_SPAN("values", part) : LOG_END;

	log_info("admin change", LOG_STR("by", r->user.name),
		 LOG_STR("from", r->client != NULL ? r->client : address),
		 LOG_STR("method", r->method), LOG_STR("path", r->path.at),
		 LOG_U64("status", (uint64_t)r->status),
		 action != NULL ? LOG_STR("action", action) : first,
		 action != NULL ? first : LOG_END);
	while (part.bytes > 0 && part.bytes < rest.bytes) { /* a long list */
		rest = span_of(rest.at + part.bytes, rest.bytes - part.bytes);
		part = utf8_cut(rest, LOG_VALUE_MAX_BYTES);
		log_info("admin change, continued", LOG_STR("path", r->path.at),
			 LOG_SPAN("values", part));
	}
	buf_free(&values);
	json_decref(body);
}
