/* identity.c: Identity (RFC 8621 6). Each address of senders_listed() has one that can't be
 * destroyed, and is kept only once it was changed. An identity allows nothing: each submission is
 * checked by senders.h. */
#include "server/jmap/call/set.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/send/send_methods.h"
#include "storage/base/entry_name.h"

#include <glib.h>
#include <xxhash.h>

static const char *const properties[] = {
	"id",        "name", "email", "replyTo", "bcc", "textSignature", "htmlSignature",
	"mayDelete", NULL,
};

static const struct property_rule property_rules[] = {
	{ "email", "must be a string, and cannot change after the identity is created" },
	{ "name", "must be a string without NUL" },
	{ "textSignature", "must be a string without NUL" },
	{ "htmlSignature", "must be a string without NUL" },
	{ "replyTo", "must be null or an array of EmailAddress objects" },
	{ "bcc", "must be null or an array of EmailAddress objects" },
	{ NULL, "is unknown or read-only" },
};

/* ---- what one looks like ---- */

static bool mend_addresses(json_t *list)
{
	json_t *one;
	size_t i;

	json_array_foreach (list, i, one) {
		const json_t *name = json_object_get(one, "name");

		if (name == NULL)
			(void)json_object_set_new(one, "name", json_null());
		if (json_object_size(one) != 2 || !json_is_string(json_object_get(one, "email")) ||
		    (name != NULL && !json_is_null(name) && !json_is_string(name)))
			return false;
	}
	return json_is_array(list);
}

/* Give it what is missing. Adds invalid properties to the set `wrong`, which may be NULL, and
 * returns whether there are none. */
static bool mend(json_t *identity, json_t *wrong)
{
	static const char *const texts[] = { "name", "textSignature", "htmlSignature" };
	static const char *const lists[] = { "replyTo", "bcc" };
	json_t *found = json_object(), *value;

	patch_differences(NULL, identity, properties, found);
	for (size_t i = 0; i < G_N_ELEMENTS(texts); i++) {
		value = json_object_get(identity, texts[i]);
		if (value == NULL || json_is_null(value))
			(void)json_object_set_new(identity, texts[i], json_string(""));
		else if (!json_is_string(value))
			property_add(found, texts[i]);
	}
	for (size_t i = 0; i < G_N_ELEMENTS(lists); i++) {
		value = json_object_get(identity, lists[i]);
		if (value == NULL)
			(void)json_object_set_new(identity, lists[i], json_null());
		else if (!json_is_null(value) && !mend_addresses(value))
			property_add(found, lists[i]);
	}
	if (!json_is_string(json_object_get(identity, "email")))
		property_add(found, "email");
	bool is_valid = json_object_size(found) == 0;

	(void)json_object_update_new(wrong, found);
	return is_valid;
}

static void add_listed(struct objects *o, json_t *all, const json_t *listed)
{
	json_t *email = json_array_get(listed, 0);
	const char *text = json_string_value(json_array_get(listed, 1));
	char *id = g_strdup_printf("a%016llx", (unsigned long long)XXH3_64bits(text, strlen(text)));
	json_t *identity = json_incref(json_object_get(o->all, id));

	if (identity == NULL)
		identity = json_pack("{s:s}", "id", id);
	(void)json_object_set(identity, "email", email);
	(void)json_object_set_new(identity, "mayDelete", json_false());
	(void)mend(identity, NULL);
	(void)json_object_set_new(all, id, identity);
	o->base = XXH32(id, strlen(id), o->base);
	if (strcmp(json_string_value(email), text) != 0)
		o->base = XXH32(json_string_value(email), json_string_length(email), o->base);
	g_free(id);
}

/* The account's own address comes first: programs take that one. */
static void complete(struct objects *o, const json_t *listed)
{
	json_t *all = json_object(), *one;
	const char *id;
	void *next;
	size_t i;

	json_object_foreach_safe(o->all, next, id, one)
	{
		(void)json_object_set_new(one, "mayDelete", json_true());
		if (!mend(one, NULL))
			(void)json_object_del(o->all, id);
	}
	json_array_foreach (listed, i, one)
		add_listed(o, all, one);
	(void)json_object_update_missing(all, o->all);
	json_decref(o->all);
	o->all = all;
}

const struct object_type identity_type = { "Identity", ENTRY_IDENTITIES, complete };

/* ---- /set ---- */

static void prepare(struct jmap_call *c, jmap_step *then)
{
	json_t *addresses = json_array(), *one;
	const char *name;

	json_object_foreach (json_object_get(c->arguments, "create"), name, one)
		(void)json_array_append(addresses, json_object_get(one, "email"));
	senders_check(c, addresses, then);
}

/* `before`: NULL for a new one. All are measured once, as a call may name a thousand. */
static json_t *take_room(struct jmap_call *c, const json_t *before, const json_t *after)
{
	enum { ADDED_BYTES = 100 }; /* id and mayDelete */
	struct object_call *o = c->state;
	const json_t *all = o->objects.all;
	size_t was = before == NULL ? 0 : objects_bytes(before), bytes = objects_bytes(after);

	if (o->bytes == 0)
		o->bytes = objects_bytes(all);
	if (bytes + ADDED_BYTES > METADATA_VALUE_MAX_BYTES)
		return set_error("tooLarge",
				 "An identity, including its signatures, must not exceed 64 KiB");
	if ((before == NULL && json_object_size(all) >= JMAP_IDENTITIES_MAX) ||
	    (bytes > was && o->bytes - was + bytes > JMAP_IDENTITIES_MAX_BYTES))
		return set_error("overQuota", "The account has reached its limit on the number or "
					      "total size of identities");
	o->bytes = o->bytes - was + bytes + (before == NULL ? ADDED_BYTES : 0);
	return NULL;
}

static json_t *create(struct jmap_call *c, json_t *identity)
{
	json_t *wrong = json_object();

	if (json_object_get(identity, "id") != NULL)
		property_add(wrong, "id");
	if (json_object_get(identity, "mayDelete") != NULL)
		property_add(wrong, "mayDelete");
	(void)mend(identity, wrong);
	json_t *error = set_properties_error(property_rules, wrong);

	json_decref(wrong);
	if (error != NULL)
		return error;
	switch (senders_allow(c, json_string_value(json_object_get(identity, "email")))) {
	case SENDER_DENIED:
		return set_error("forbiddenFrom",
				 "This account is not allowed to send from the address in 'email'");
	case SENDER_UNAVAILABLE:
		return set_error(
			"serverUnavailable",
			"The address in 'email' cannot be verified right now; try again later");
	case SENDER_ALLOWED: break;
	}
	error = take_room(c, NULL, identity);
	(void)json_object_set_new(identity, "mayDelete", json_true());
	if (error == NULL)
		objects_add(&((struct object_call *)c->state)->objects, 'i', identity);
	return error;
}

static json_t *update(struct jmap_call *c, const json_t *before, json_t *after)
{
	static const char *const mutable[] = { "name",          "replyTo",       "bcc",
					       "textSignature", "htmlSignature", NULL };
	json_t *wrong = json_object();

	patch_differences(before, after, mutable, wrong);
	(void)mend(after, wrong);
	json_t *error = set_properties_error(property_rules, wrong);

	json_decref(wrong);
	return error != NULL ? error : take_room(c, before, after);
}

static json_t *destroy(struct jmap_call *c, const json_t *identity)
{
	(void)c;
	return json_is_true(json_object_get(identity, "mayDelete"))
		       ? NULL
		       : set_error("forbidden", "This identity cannot be destroyed because the "
						"operator assigned its address to the account");
}

const struct object_rules identity_rules = {
	.type = &identity_type,
	.few = { .properties = properties },
	.prepare = prepare,
	.create = create,
	.update = update,
	.destroy = destroy,
};
