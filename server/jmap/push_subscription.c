/* push_subscription.c: PushSubscription/get and /set (RFC 8620 7.2). This server posts nothing to
 * addresses that clients name: there are no subscriptions, and none can be made. Clients learn that
 * from a SetError, and use the event source. */
#include "server/jmap/call/set.h"

static void push_get(struct jmap_call *c)
{
	const json_t *ids = json_object_get(c->arguments, "ids");

	(void)json_object_set_new(c->result, "list", json_array());
	(void)json_object_set_new(c->result, "notFound",
				  ids == NULL ? json_array() : json_deep_copy(ids));
	jmap_answer(c);
}

static void push_set(struct jmap_call *c)
{
	const char *id;
	json_t *one;
	size_t i;

	if (!set_is_small(c))
		return;
	json_object_foreach (json_object_get(c->arguments, "create"), id, one)
		set_refuse(c, "notCreated", id, "forbidden",
			   "This server does not support push subscriptions; use eventSourceUrl "
			   "instead");
	json_object_foreach (json_object_get(c->arguments, "update"), id, one)
		set_refuse(c, "notUpdated", id, "notFound", "The push subscription does not exist");
	json_array_foreach (json_object_get(c->arguments, "destroy"), i, one)
		set_refuse(c, "notDestroyed", json_string_value(one), "notFound",
			   "The push subscription does not exist");
	set_answer_as_it_is(c);
}

/* They belong to no account, and have no state. */
static const struct jmap_argument get_arguments[] = {
	{ "ids", JMAP_IDS, false },
	{ "properties", JMAP_NAMES, false },
	{ NULL, JMAP_ANY, false },
};

static const struct jmap_argument push_set_arguments[] = {
	{ "create", JMAP_OBJECT, false },
	{ "update", JMAP_OBJECT, false },
	{ "destroy", JMAP_STRINGS, false },
	{ NULL, JMAP_ANY, false },
};

const struct jmap_method jmap_push_methods[] = {
	{ "PushSubscription/get", JMAP_CORE, get_arguments, push_get },
	{ "PushSubscription/set", JMAP_CORE, push_set_arguments, push_set },
	{ NULL, 0, NULL, NULL },
};
