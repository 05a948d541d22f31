#include "server/addresses/bound_address.h"

#include "server/auth/mail_name.h"
#include "storage/base/base64.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <assert.h>
#include <glib.h>
#include <inttypes.h>
#include <string.h>

#define SUFFIX           ".tidemark.invalid"
#define LABEL_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789+-_.@"

enum {
	SUFFIX_BYTES = sizeof(SUFFIX) - 1,
	BOUND_ADDRESS_MAX_BYTES = 254, /* RFC 5321 4.5.3.1.3, which Exim enforces */
	BOUND_LABEL_MAX_BYTES = 100,
};

bool bound_address_has_domain(struct span domain)
{
	return domain.bytes > SUFFIX_BYTES &&
	       span_is(span_of(span_end(domain) - SUFFIX_BYTES, SUFFIX_BYTES), SUFFIX);
}

bool bound_address_occurs_in(const char *address)
{
	return strcasestr(address, SUFFIX) != NULL;
}

static bool is_text(struct span text)
{
	for (size_t i = 0; i < text.bytes; i++)
		if (g_ascii_iscntrl(text.at[i]))
			return false;
	return text.bytes == 0 || g_utf8_validate_len(text.at, text.bytes, NULL);
}

/* ---- writing ---- */

static void put_field(struct buf *out, char tag, const char *text)
{
	buf_printf(out, ".%c", tag);
	base64url_put(out, span_str(text));
}

bool bound_address_put(struct buf *out, const struct bound_address *b, const char *label)
{
	struct buf fields = { 0 };

	assert(b->id.v != 0);
	if (label[strspn(label, LABEL_CHARACTERS)] != '\0' || !mail_address_is_plain(label) ||
	    strlen(label) > BOUND_LABEL_MAX_BYTES)
		label = "account@hosted";
	size_t fields_max_bytes = BOUND_ADDRESS_MAX_BYTES - 1 - strlen(label) - SUFFIX_BYTES;

	buf_printf(&fields, "%" PRIu64, b->id.v);
	if (strcmp(b->key, label) != 0)
		put_field(&fields, 'k', b->key);
	if (b->detail != NULL && is_text(span_str(b->detail)))
		put_field(&fields, 'd', b->detail);
	size_t bytes = fields.bytes;

	if (strcmp(b->original, label) != 0 && is_text(span_str(b->original)))
		put_field(&fields, 'o', b->original);
	if (fields.bytes <= fields_max_bytes)
		bytes = fields.bytes;
	if (bytes <= fields_max_bytes)
		buf_printf(out, "%.*s=%s" SUFFIX, (int)bytes, fields.at, label);
	buf_free(&fields);
	return bytes <= fields_max_bytes;
}

/* ---- parsing ---- */

const char *bound_address_decode(const char *base64url, struct arena *a)
{
	struct buf text = { 0 };
	const char *value = NULL;

	if (base64url_take(span_str(base64url), &text) == OK && is_text(buf_span(&text)))
		value = text.bytes == 0 ? "" : arena_strdup(a, buf_span(&text));
	buf_free(&text);
	return value;
}

static bool take_field(const char *field, struct arena *a, struct bound_address *b)
{
	const char **value = field[0] == 'k'   ? &b->key
			     : field[0] == 'd' ? &b->detail
			     : field[0] == 'o' ? &b->original
					       : NULL;

	if (value != NULL)
		*value = bound_address_decode(field + 1, a);
	return value != NULL && *value != NULL;
}

bool bound_address_parse(struct span local, struct span domain, struct arena *a,
			 struct bound_address *ret)
{
	char text[BOUND_ADDRESS_MAX_BYTES + 1];

	if (!bound_address_has_domain(domain) || local.bytes == 0 ||
	    local.bytes + domain.bytes >= sizeof(text) || !is_text(local) || !is_text(domain))
		return false;
	(void)g_snprintf(text, sizeof(text), "%.*s@%.*s", (int)local.bytes, local.at,
			 (int)(domain.bytes - SUFFIX_BYTES), domain.at);
	char *label = text, *fields = strsep(&label, "=");
	guint64 id;

	if (label == NULL ||
	    !g_ascii_string_to_unsigned(strsep(&fields, "."), 10, 1, UINT64_MAX, &id, NULL))
		return false;
	label = arena_strdup(a, span_str(label));
	*ret = (struct bound_address){ .key = label, .id = { id }, .original = label };
	while (fields != NULL)
		if (!take_field(strsep(&fields, "."), a, ret))
			return false;
	/* The keys of the system's own accounts begin with a slash. */
	return ret->key[0] != '\0' && ret->key[0] != '/' &&
	       strlen(ret->key) <= ACCOUNT_NAME_MAX_BYTES && ret->original[0] != '\0';
}
