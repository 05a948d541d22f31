/* parse.c: from bytes to a Request object.
 *
 * A JSON library makes some 80 times as much of "{},{},{}" as it has bytes: so commas and brackets
 * are counted before it sees the text. */
#include "server/jmap/parse.h"

#include "server/jmap/capability.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/json_nul.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

static json_t *refuse(struct jmap_problem *p, const char *type, const char *why)
{
	p->type = type;
	buf_puts(&p->why, why);
	return NULL;
}

static json_t *refuse_limit(struct jmap_problem *p, const char *limit, const char *why)
{
	p->limit = limit;
	return refuse(p, "limit", why);
}

/* ---- the text ---- */

/* Where the string that begins at `p` ends, or the text. */
static const char *skip_string(const char *p, const char *end)
{
	for (p++; p < end && *p != '"'; p++)
		if (*p == '\\')
			p++;
	return p;
}

/* Returns the number of values, or SIZE_MAX if it is more than a request can need. */
static size_t count_values(struct span text)
{
	const char *end = span_end(text);
	size_t values = 0, levels = 0;

	for (const char *p = text.at; p < end; p++) {
		if (*p == '"')
			p = skip_string(p, end);
		else if (*p == '[' || *p == '{')
			levels++, values++;
		else if ((*p == ']' || *p == '}') && levels > 0)
			levels--;
		else if (*p == ',')
			values++;
		if (values > JMAP_REQUEST_MAX_VALUES || levels > JMAP_REQUEST_MAX_LEVELS)
			return SIZE_MAX;
	}
	return values;
}

size_t jmap_parse_cost_bytes(struct span text)
{
	enum { VALUE_BYTES = 128 };
	size_t values = count_values(text);

	return values == SIZE_MAX ? 0 : text.bytes + values * VALUE_BYTES;
}

static json_t *load_json(struct span text, json_error_t *error)
{
	enum { FLAGS = JSON_REJECT_DUPLICATES | JSON_DECODE_ANY | JSON_ALLOW_NUL };
	json_t *value = json_loadb(text.at, text.bytes, FLAGS, error);
	struct buf copy = { 0 };

	if (value != NULL || json_error_code(error) != json_error_null_byte_in_key)
		return value;
	json_put_without_nul_names(&copy, text);
	value = json_loadb(copy.at, copy.bytes, FLAGS, error);
	buf_free(&copy);
	return value;
}

/* ---- the object ---- */

static bool is_call(const json_t *v)
{
	return json_array_size(v) == 3 && json_is_string(json_array_get(v, 0)) &&
	       json_is_object(json_array_get(v, 1)) && json_is_string(json_array_get(v, 2));
}

static bool are_calls(const json_t *v)
{
	json_t *one;
	size_t i;

	json_array_foreach (v, i, one)
		if (!is_call(one))
			return false;
	return json_is_array(v);
}

static bool are_created_ids(json_t *v)
{
	const char *name;
	json_t *one;

	json_object_foreach (v, name, one)
		if (json_c_string(one) == NULL)
			return false;
	return v == NULL || json_is_null(v) || json_is_object(v);
}

/* False: one of them is not here, or no name. */
static bool take_using(const json_t *names, unsigned *using, struct jmap_problem *p)
{
	json_t *one;
	size_t i;

	*using = 0;
	json_array_foreach (names, i, one) {
		const char *name = json_c_string(one);
		unsigned bit = name == NULL ? 0 : jmap_capability_named(name);

		*using |= bit;
		if (bit != 0)
			continue;
		refuse(p, name == NULL ? "notRequest" : "unknownCapability",
		       name == NULL ? "'using' must be an array of strings"
				    : "This server does not support the capability ");
		buf_puts(&p->why, name == NULL ? "" : name);
		return false;
	}
	return true;
}

/* NULL: it is a Request. */
static const char *fault_of(const json_t *r)
{
	if (!json_is_object(r))
		return "The request must be a JSON object";
	if (!json_is_array(json_object_get(r, "using")))
		return "'using' must be an array of strings";
	if (!are_calls(json_object_get(r, "methodCalls")))
		return "'methodCalls' must be an array of [name, arguments, call id]";
	if (!are_created_ids(json_object_get(r, "createdIds")))
		return "'createdIds' must be an object whose values are strings";
	return NULL;
}

static bool check(const json_t *r, unsigned *using, struct jmap_problem *p)
{
	const char *fault = fault_of(r);

	if (fault != NULL) {
		refuse(p, "notRequest", fault);
		return false;
	}
	if (json_array_size(json_object_get(r, "methodCalls")) > JMAP_REQUEST_MAX_CALLS) {
		refuse_limit(p, "maxCallsInRequest",
			     "'methodCalls' has more calls than maxCallsInRequest allows");
		return false;
	}
	return take_using(json_object_get(r, "using"), using, p);
}

json_t *jmap_parse(struct span text, unsigned *using, struct jmap_problem *problem)
{
	json_error_t error;

	*problem = (struct jmap_problem){ 0 };
	if (text.bytes > JMAP_REQUEST_MAX_BYTES)
		return refuse_limit(problem, "maxSizeRequest",
				    "The request exceeds maxSizeRequest");
	if (count_values(text) == SIZE_MAX)
		return refuse_limit(problem, "maxSizeRequest",
				    "The request contains too many JSON values");
	json_t *r = load_json(text, &error);

	if (r == NULL) {
		refuse(problem, "notJSON", "");
		buf_printf(&problem->why, "Invalid JSON at line %d: %s", error.line, error.text);
	} else if (!check(r, using, problem)) {
		json_decref(r);
		r = NULL;
	}
	return r;
}
