#include "server/jmap/call/arguments.h"

#include "server/jmap/form/jmap_limits.h"

#include <string.h>

#define INT_MAX_VALUE ((1ll << 53) - 1) /* RFC 8620 1.3 */

static const char *const kinds[] = {
	[JMAP_ANY] = "anything",
	[JMAP_ACCOUNT] = "an account id",
	[JMAP_STRING] = "a string",
	[JMAP_BOOLEAN] = "true or false",
	[JMAP_INT] = "an integer",
	[JMAP_UNSIGNED] = "a non-negative integer",
	[JMAP_STRINGS] = "an array of strings",
	[JMAP_IDS] = "an array of ids",
	[JMAP_NAMES] = "an array of names",
	[JMAP_OBJECT] = "an object",
	[JMAP_ARRAY] = "an array",
};

static bool is_int(const json_t *v, json_int_t least)
{
	return json_is_integer(v) && json_integer_value(v) >= least &&
	       json_integer_value(v) <= INT_MAX_VALUE;
}

static bool are_strings(const json_t *v)
{
	size_t i;
	json_t *one;

	if (!json_is_array(v))
		return false;
	json_array_foreach (v, i, one)
		if (!json_is_string(one))
			return false;
	return true;
}

static bool is_kind(enum jmap_type type, const json_t *v)
{
	switch (type) {
	case JMAP_ANY: return true;
	case JMAP_ACCOUNT:
	case JMAP_STRING: return json_is_string(v);
	case JMAP_BOOLEAN: return json_is_boolean(v);
	case JMAP_INT: return is_int(v, -INT_MAX_VALUE);
	case JMAP_UNSIGNED: return is_int(v, 0);
	case JMAP_STRINGS:
	case JMAP_NAMES:
	case JMAP_IDS: return are_strings(v);
	case JMAP_OBJECT: return json_is_object(v);
	case JMAP_ARRAY: return json_is_array(v);
	}
	return false;
}

static const struct jmap_argument *find(const struct jmap_argument *want, const char *name)
{
	for (; want->name != NULL; want++)
		if (strcmp(want->name, name) == 0)
			return want;
	return NULL;
}

static const char *check_one(const struct jmap_argument *a, json_t *arguments, struct buf *why)
{
	const json_t *v = json_object_get(arguments, a->name);

	if ((v == NULL || json_is_null(v)) && !a->is_needed) {
		(void)json_object_del(arguments, a->name);
		return NULL;
	}
	if (v == NULL) {
		buf_printf(why, "Required argument '%s' is missing", a->name);
		return "invalidArguments";
	}
	if (!is_kind(a->type, v)) {
		buf_printf(why, "Argument '%s' must be %s", a->name, kinds[a->type]);
		return "invalidArguments";
	}
	size_t most = a->type == JMAP_IDS ? JMAP_GET_MAX_OBJECTS : JMAP_PROPERTIES_MAX;

	if ((a->type == JMAP_IDS || a->type == JMAP_NAMES) && json_array_size(v) > most) {
		buf_printf(why, "Argument '%s' has more than %zu items", a->name, most);
		return "requestTooLarge";
	}
	return NULL;
}

const char *jmap_arguments_check(const struct jmap_argument *want, json_t *arguments,
				 struct buf *why)
{
	const char *name, *fault = NULL;
	json_t *v;

	if (want == NULL)
		return NULL;
	json_object_foreach (arguments, name, v) {
		if (find(want, name) != NULL)
			continue;
		buf_printf(why, "Unknown argument '%.100s'", name);
		return "invalidArguments";
	}
	for (; want->name != NULL && fault == NULL; want++)
		fault = check_one(want, arguments, why);
	return fault;
}
