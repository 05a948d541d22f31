#include "server/jmap/send/identity_addresses.h"

#include "server/jmap/send/send_methods.h"

static json_t *emails_of(const json_t *identity, const char *property)
{
	json_t *emails = json_array(), *address;
	size_t i;

	json_array_foreach (json_object_get(identity, property), i, address)
		(void)json_array_append(emails, json_object_get(address, "email"));
	return emails;
}

json_t *identity_addresses_list(const Tm__MetadataList *read)
{
	struct objects identities = { 0 };
	json_t *list = json_array(), *identity;
	const char *id;

	objects_take(&identities, &identity_type, read, NULL);
	json_object_foreach (identities.all, id, identity) {
		json_t *bcc = emails_of(identity, "bcc"),
		       *reply_to = emails_of(identity, "replyTo");

		if (json_array_size(bcc) + json_array_size(reply_to) > 0)
			(void)json_array_append_new(
				list, json_pack("{s:s, s:O, s:O, s:O}", "id", id, "email",
						json_object_get(identity, "email"), "bcc", bcc,
						"reply_to", reply_to));
		json_decref(bcc);
		json_decref(reply_to);
	}
	objects_free(&identities);
	return list;
}

bool identity_addresses_clear(const Tm__MetadataList *read, const char *id, struct arena *a,
			      Tm__SetMetadata *set)
{
	struct objects identities = { 0 };

	objects_take(&identities, &identity_type, read, NULL);
	json_t *identity = json_object_get(identities.all, id);
	bool is_stored = identity != NULL;

	if (is_stored) {
		(void)json_object_set_new(identity, "bcc", json_null());
		(void)json_object_set_new(identity, "replyTo", json_null());
		objects_put(&identities, identity);
		objects_write(&identities, a, set);
	}
	objects_free(&identities);
	return is_stored;
}
