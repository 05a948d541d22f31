#include "server/jmap/call/get.h"

#include "server/dialog/dialog.h"
#include "server/jmap/form/state.h"

const struct jmap_argument get_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true },
	{ "ids", JMAP_IDS, false },
	{ "properties", JMAP_NAMES, false },
	{ NULL, JMAP_ANY, false },
};

const struct jmap_argument changes_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true },
	{ "sinceState", JMAP_STRING, true },
	{ "maxChanges", JMAP_UNSIGNED, false },
	{ NULL, JMAP_ANY, false },
};

partition_id jmap_partition(const struct jmap_call *c)
{
	return router_partition(front_router(c->dialog->client.front), c->account);
}

void jmap_set_state(struct jmap_call *c, const Tm__ReadFrame *f, const char *member)
{
	if (f->state != NULL)
		(void)json_object_set_new(c->result, member, jmap_state(f->state));
}

void jmap_set_missing(struct jmap_call *c, const char *ids, const char *id)
{
	json_t *missing = json_array(), *found = json_object(), *one;
	size_t i;

	json_array_foreach (json_object_get(c->result, "list"), i, one)
		(void)json_object_set(found, json_string_value(json_object_get(one, id)), one);
	json_array_foreach (json_object_get(c->arguments, ids), i, one)
		if (json_object_get(found, json_string_value(one)) == NULL) {
			(void)json_array_append(missing, one);
			(void)json_object_set(found, json_string_value(one), one); /* once */
		}
	json_decref(found);
	(void)json_object_set_new(c->result, "notFound", missing);
}

void jmap_answer_found(struct jmap_call *c)
{
	jmap_set_missing(c, "ids", "id");
	jmap_answer(c);
}
