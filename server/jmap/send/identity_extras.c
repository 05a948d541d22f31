#include "server/jmap/send/identity_extras.h"

#include "server/jmap/send/send_methods.h"

static json_t *emails_of(const json_t *identity, const char *property)
{
	json_t *emails = json_array(), *address;
	size_t i;

	json_array_foreach (json_object_get(identity, property), i, address)
		(void)json_array_append(emails, json_object_get(address, "email"));
	return emails;
}

/* These two return NULL if the identity has none. */
static json_t *addresses_of_identity(const json_t *identity)
{
	json_t *bcc = emails_of(identity, "bcc"), *reply_to = emails_of(identity, "replyTo");
	bool has_some = json_array_size(bcc) + json_array_size(reply_to) > 0;
	json_t *j = has_some ? json_pack("{s:O, s:O}", "bcc", bcc, "reply_to", reply_to) : NULL;

	json_decref(bcc);
	json_decref(reply_to);
	return j;
}

static json_t *signature_of_identity(const json_t *identity)
{
	json_t *text = json_object_get(identity, "textSignature");
	json_t *html = json_object_get(identity, "htmlSignature");

	if (json_string_length(text) + json_string_length(html) == 0)
		return NULL;
	return json_pack("{s:O, s:O}", "text", text, "html", html);
}

json_t *identity_extras_list(const Tm__MetadataList *read, enum identity_extra extra)
{
	struct objects identities = { 0 };
	json_t *list = json_array(), *identity;
	const char *id;

	objects_take(&identities, &identity_type, read, NULL);
	json_object_foreach (identities.all, id, identity) {
		json_t *j = extra == IDENTITY_ADDRESSES ? addresses_of_identity(identity)
							: signature_of_identity(identity);

		if (j == NULL)
			continue;
		(void)json_object_set_new(j, "id", json_string(id));
		(void)json_object_set(j, "email", json_object_get(identity, "email"));
		(void)json_array_append_new(list, j);
	}
	objects_free(&identities);
	return list;
}

bool identity_extras_clear(const Tm__MetadataList *read, const char *id, enum identity_extra extra,
			   struct arena *a, Tm__SetMetadata *set)
{
	struct objects identities = { 0 };

	objects_take(&identities, &identity_type, read, NULL);
	json_t *identity = json_object_get(identities.all, id);
	bool is_stored = identity != NULL;

	if (is_stored) {
		(void)json_object_update_new(identity,
					     extra == IDENTITY_ADDRESSES
						     ? json_pack("{s:n, s:n}", "bcc", "replyTo")
						     : json_pack("{s:s, s:s}", "textSignature", "",
								 "htmlSignature", ""));
		objects_put(&identities, identity);
		objects_write(&identities, a, set);
	}
	objects_free(&identities);
	return is_stored;
}
