#include "server/jmap/push_object.h"

#include "server/jmap/call/set.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/form/utc_date.h"
#include "server/push/push_encrypt.h"
#include "server/push/push_url.h"
#include "storage/base/base64.h"
#include "storage/base/err.h"
#include "storage/base/wipe.h"
#include "storage/change/push_rows.h"

#include <glib.h>
#include <openssl/crypto.h>

#define TYPES_RULE "must be null or an array of at most 64 type names"

static bool is_absent(const json_t *value)
{
	return value == NULL || json_is_null(value);
}

/* Returns NULL unless the value is a string of 1 to `max_bytes` bytes without a NUL. */
static const char *text_within(const json_t *value, size_t max_bytes)
{
	const char *text = json_string_value(value);
	size_t bytes = json_string_length(value);

	return text != NULL && bytes > 0 && bytes <= max_bytes && strlen(text) == bytes ? text
											: NULL;
}

json_t *push_object_json(const Tm__PushSubscription *s)
{
	json_t *types = s->has_types ? json_array() : json_null();
	bool is_verified = s->stage == TM__PUSH_SUBSCRIPTION__STAGE__VERIFIED;

	for (size_t i = 0; i < s->n_types; i++)
		(void)json_array_append_new(types, json_string(s->types[i]));
	return json_pack("{s:s,s:s,s:s?,s:o,s:o}", "id", s->id, "deviceClientId", s->device,
			 "verificationCode", is_verified ? s->code : NULL, "expires",
			 utc_date_json(s->expires), "types", types);
}

/* ---- properties that can be updated ---- */

static bool read_expiry(const struct push_rules *rules, const json_t *value, int64_t *ret)
{
	int64_t wanted = rules->latest_expiry;

	if (!is_absent(value) && !utc_date_read(value, &wanted))
		return false;
	*ret = CLAMP(wanted, 1, rules->latest_expiry);
	return true;
}

/* Names of types that this server does not have are valid, and never match. */
static bool read_types(const struct push_rules *rules, const json_t *value, Tm__PushUpdate *ret)
{
	size_t count = json_array_size(value), total_bytes = 0;

	ret->set_types = true;
	ret->has_types = !is_absent(value);
	if ((ret->has_types && !json_is_array(value)) || count > PUSH_TYPES_MAX)
		return false;
	ret->types = arena_alloc(rules->arena, (count + 1) * sizeof(*ret->types));
	for (size_t i = 0; i < count; i++) {
		const char *name = text_within(json_array_get(value, i), PUSH_TYPES_MAX_BYTES);

		if (name == NULL || strpbrk(name, ",*") != NULL)
			return false;
		total_bytes += strlen(name);
		ret->types[ret->n_types++] = arena_strdup(rules->arena, span_str(name));
	}
	return total_bytes <= PUSH_TYPES_MAX_BYTES;
}

/* ---- creation ---- */

/* Returns no bytes if the value is not base64url. */
static ProtobufCBinaryData read_key(struct arena *arena, const json_t *value)
{
	const char *text = text_within(value, (size_t)2 * P256_POINT_BYTES);
	ProtobufCBinaryData key = { 0 };
	struct buf bytes = { 0 };

	if (text != NULL && base64url_take(span_str(text), &bytes) == OK)
		key = arena_copy_bytes(arena, buf_span(&bytes));
	buf_wipe(&bytes);
	return key;
}

static bool read_keys(struct arena *arena, const json_t *keys, Tm__PushSubscription *ret)
{
	if (is_absent(keys))
		return true;
	ret->p256dh = read_key(arena, json_object_get(keys, "p256dh"));
	ret->auth = read_key(arena, json_object_get(keys, "auth"));
	return ret->auth.len == PUSH_AUTH_BYTES &&
	       p256_is_point(span_of(ret->p256dh.data, ret->p256dh.len));
}

static void require(bool is_valid, const char *property, json_t *invalid)
{
	if (!is_valid)
		property_add(invalid, property);
}

json_t *push_object_read_new(const struct push_rules *rules, const json_t *object,
			     Tm__PushSubscription *ret)
{
	static const char *const known[] = { "deviceClientId", "url",   "keys", "verificationCode",
					     "expires",        "types", NULL };
	const char *device =
		text_within(json_object_get(object, "deviceClientId"), PUSH_DEVICE_MAX_BYTES);
	const char *url = text_within(json_object_get(object, "url"), PUSH_URL_MAX_BYTES);
	const char *url_flaw = url == NULL ? "must be a URL of at most 2048 bytes"
					   : push_url_flaw(rules->config, url);
	const struct property_rule requirements[] = {
		{ "deviceClientId", "must be a string of 1 to 255 bytes" },
		{ "url", url_flaw },
		{ "keys", "must be null or have 'p256dh' (an uncompressed P-256 point) and 'auth' "
			  "(16 bytes) in base64url" },
		{ "verificationCode", "must be null in a new subscription" },
		{ "expires", "must be null or a UTCDate in the future" },
		{ "types", TYPES_RULE },
		{ NULL, "cannot be set" },
	};
	Tm__PushUpdate types = TM__PUSH_UPDATE__INIT;
	json_t *invalid = json_object();

	patch_differences(NULL, object, known, invalid);
	require(device != NULL, "deviceClientId", invalid);
	require(url_flaw == NULL, "url", invalid);
	require(read_keys(rules->arena, json_object_get(object, "keys"), ret), "keys", invalid);
	require(is_absent(json_object_get(object, "verificationCode")), "verificationCode",
		invalid);
	require(read_expiry(rules, json_object_get(object, "expires"), &ret->expires) &&
			ret->expires > rules->now,
		"expires", invalid);
	require(read_types(rules, json_object_get(object, "types"), &types), "types", invalid);
	json_t *error = set_properties_error(requirements, invalid);

	json_decref(invalid);
	if (error != NULL || device == NULL || url == NULL)
		return error;
	ret->device = arena_strdup(rules->arena, span_str(device));
	ret->url = arena_strdup(rules->arena, span_str(url));
	ret->has_types = types.has_types;
	ret->n_types = types.n_types;
	ret->types = types.types;
	return NULL;
}

/* ---- updates ---- */

static bool is_right_code(const Tm__PushSubscription *s, const json_t *code)
{
	size_t bytes = strlen(s->code);

	return json_string_length(code) == bytes &&
	       CRYPTO_memcmp(json_string_value(code), s->code, bytes) == 0;
}

static json_t *key_json(ProtobufCBinaryData key)
{
	struct buf text = { 0 };

	base64url_put(&text, span_of(key.data, key.len));
	json_t *json = json_stringn(text.at, text.bytes);

	buf_wipe(&text);
	return json;
}

/* A patch may repeat the values of immutable properties (RFC 8620, section 5.3). */
static json_t *whole_object(const Tm__PushSubscription *s)
{
	json_t *object = push_object_json(s);

	(void)json_object_set_new(object, "url", json_string(s->url));
	(void)json_object_set_new(object, "keys",
				  s->auth.len == 0
					  ? json_null()
					  : json_pack("{s:o,s:o}", "p256dh", key_json(s->p256dh),
						      "auth", key_json(s->auth)));
	return object;
}

static void read_changes(const struct push_rules *rules, const Tm__PushSubscription *s,
			 const json_t *patch, Tm__PushUpdate *ret, json_t *invalid)
{
	const json_t *code = json_object_get(patch, "verificationCode");
	const json_t *expires = json_object_get(patch, "expires");
	const json_t *types = json_object_get(patch, "types");

	ret->id = s->id;
	ret->verify = is_right_code(s, code);
	require(code == NULL || ret->verify ||
			(json_is_null(code) && s->stage != TM__PUSH_SUBSCRIPTION__STAGE__VERIFIED),
		"verificationCode", invalid);
	require(expires == NULL || read_expiry(rules, expires, &ret->expires), "expires", invalid);
	require(types == NULL || read_types(rules, types, ret), "types", invalid);
}

json_t *push_object_read_patch(const struct push_rules *rules, const Tm__PushSubscription *s,
			       const json_t *patch, Tm__PushUpdate *ret)
{
	static const char *const mutable[] = { "verificationCode", "expires", "types", NULL };
	static const struct property_rule requirements[] = {
		{ "verificationCode", "must be the code that was sent to the subscription's URL" },
		{ "expires", "must be null or a UTCDate" },
		{ "types", TYPES_RULE },
		{ NULL, "cannot be changed" },
	};
	json_t *before = whole_object(s), *after = patch_apply(before, patch);
	json_t *invalid = json_object(), *error;

	if (after == NULL) {
		error = set_error("invalidPatch", "The update is not a valid PatchObject");
	} else {
		patch_differences(before, after, mutable, invalid);
		read_changes(rules, s, patch, ret, invalid);
		error = set_properties_error(requirements, invalid);
	}
	json_decref(invalid);
	json_decref(after);
	json_decref(before);
	return error;
}
