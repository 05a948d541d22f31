#include "server/jmap/mail/email_repeated.h"

#include "server/jmap/form/jmap_limits.h"

#include <string.h>

struct repeated {
	void *state; /* of the call */
	json_t *patches;
	jmap_step *then;
};

/* A client has the texts that it has asked for, not all. */
static bool is_repeated(const char *name, const json_t *said, const json_t *is)
{
	const char *part;
	json_t *text;

	if (strcmp(name, "bodyValues") != 0 || !json_is_object(said))
		return json_equal(said, is);
	json_object_foreach ((json_t *)(uintptr_t)said, part, text)
		if (!json_equal(text, json_object_get(is, part)))
			return false;
	return true;
}

static void on_objects(struct jmap_call *c, json_t *list, const Tm__EmailState *state)
{
	const struct repeated *r = c->state;
	json_t *email, *value;
	const char *name;
	size_t i;

	(void)state;
	json_array_foreach (list, i, email) {
		const char *id = json_string_value(json_object_get(email, "id"));
		json_t *patch = json_object_get(r->patches, id);

		json_object_foreach (email, name, value)
			if (is_repeated(name, json_object_get(patch, name), value))
				(void)json_object_del(patch, name);
	}
	c->state = r->state;
	r->then(c);
}

/* Does the patch name something of the mail itself? It is wanted then. */
static bool want_repeated(struct jmap_call *c, json_t *patch, json_t *names, struct email_wanted *w)
{
	bool repeats = false;
	const char *name;
	json_t *value;

	json_object_foreach (patch, name, value) {
		if (!email_is_of_content(name))
			continue;
		repeats = true;
		if (json_object_get(names, name) != NULL ||
		    json_object_size(names) == JMAP_PROPERTIES_MAX)
			continue;
		(void)json_object_set_new(names, name, json_true());
		(void)email_want(arena_strdup(jmap_arena(c), span_str(name)), jmap_arena(c), w);
	}
	w->all_values |= json_object_size(json_object_get(patch, "bodyValues")) > 0;
	return repeats;
}

void email_repeated_drop(struct jmap_call *c, json_t *patches, jmap_step *then)
{
	json_t *ids = jmap_keep(c, json_array()), *names = jmap_keep(c, json_object()), *patch;
	struct email_wanted w = { .part = PART_DEFAULT };
	const char *id;

	json_object_foreach (patches, id, patch)
		if (want_repeated(c, patch, names, &w))
			(void)json_array_append_new(ids, json_string(id));
	if (json_array_size(ids) == 0) {
		then(c);
		return;
	}
	struct repeated *r = arena_alloc(jmap_arena(c), sizeof(*r));

	*r = (struct repeated){ c->state, patches, then };
	c->state = r;
	email_objects_read(c, ids, &w, on_objects);
}
