#include "server/jmap/form/reference.h"

#include "server/jmap/form/json_nul.h"

#include <stdbool.h>
#include <string.h>

/* ---- how much it is ---- */

enum { VALUE_BYTES = 16 }; /* about, as text and in memory */

/* Leaves nothing if `bytes` is more than is left. */
static bool take(size_t *left, size_t bytes)
{
	bool fits = bytes <= *left;

	*left = fits ? *left - bytes : 0;
	return fits;
}

/* What is shared counts each time. */
bool jmap_weigh(const json_t *v, size_t *left)
{
	const char *name;
	json_t *one;
	size_t i;

	if (!take(left, VALUE_BYTES + json_string_length(v)))
		return false;
	json_array_foreach (v, i, one)
		if (!jmap_weigh(one, left))
			return false;
	json_object_foreach ((json_t *)(uintptr_t)v, name, one)
		if (!take(left, strlen(name)) || !jmap_weigh(one, left))
			return false;
	return true;
}

/* ---- pointers (RFC 6901) ---- */

/* The next token of *path, without its escapes; in `token`. */
static void take_token(const char **path, struct buf *token)
{
	const char *p = *path + 1;

	buf_reset(token);
	for (; *p != '\0' && *p != '/'; p++)
		if (p[0] == '~' && (p[1] == '0' || p[1] == '1'))
			buf_putc(token, *++p == '0' ? '~' : '/');
		else
			buf_putc(token, *p);
	buf_putc(token, '\0');
	*path = p;
}

/* -1: it is none. */
static ssize_t index_of(const char *token)
{
	size_t n = strspn(token, "0123456789"), v = 0;

	if (n == 0 || n > 9 || token[n] != '\0' || (token[0] == '0' && n > 1))
		return -1;
	for (; *token != '\0'; token++)
		v = v * 10 + (size_t)(*token - '0');
	return (ssize_t)v;
}

static json_t *find(const json_t *in, const char *path, size_t *left);

/* Of each item of `in`; arrays become one. */
static json_t *find_each(const json_t *in, const char *path, size_t *left)
{
	json_t *all = json_array(), *one;
	size_t i;

	json_array_foreach (in, i, one) {
		json_t *found = find(one, path, left);

		if (found == NULL || !take(left, VALUE_BYTES + json_array_size(found))) {
			json_decref(found);
			json_decref(all);
			return NULL;
		}
		if (json_is_array(found))
			(void)json_array_extend(all, found);
		else
			(void)json_array_append(all, found);
		json_decref(found);
	}
	return all;
}

/* Returns a new reference to the value at `path`, or NULL if there is no such value or *left is
 * used up. Each step is charged to *left, because a long search may have a small result. */
static json_t *find(const json_t *in, const char *path, size_t *left)
{
	struct buf token = { 0 };
	json_t *found = NULL;

	while (in != NULL && *path == '/') {
		take_token(&path, &token);
		if (!take(left, VALUE_BYTES + token.bytes)) {
			in = NULL;
		} else if (json_is_array(in) && strcmp(token.at, "*") == 0) {
			found = find_each(in, path, left);
			in = NULL;
		} else if (json_is_array(in)) {
			ssize_t i = index_of(token.at);

			in = i < 0 ? NULL : json_array_get(in, (size_t)i);
		} else {
			in = json_object_get(in, token.at);
		}
	}
	buf_free(&token);
	if (in != NULL && *path == '\0')
		found = json_incref((json_t *)(uintptr_t)in);
	return found;
}

/* ---- references ---- */

/* What the first response to this call says, if it has this name. */
static const json_t *response_to(const json_t *responses, const json_t *id, const char *name)
{
	json_t *one;
	size_t i;

	json_array_foreach (responses, i, one)
		if (json_equal(json_array_get(one, 2), id))
			return strcmp(json_string_value(json_array_get(one, 0)), name) == 0
				       ? json_array_get(one, 1)
				       : NULL;
	return NULL;
}

static json_t *resolve(const json_t *reference, const struct jmap_references *r, struct buf *why)
{
	const char *id = json_string_value(json_object_get(reference, "resultOf"));
	const char *name = json_c_string(json_object_get(reference, "name"));
	const char *path = json_c_string(json_object_get(reference, "path"));

	if (id == NULL || name == NULL || path == NULL) {
		buf_puts(why, "A result reference must have the string properties 'resultOf', "
			      "'name' and 'path'");
		return NULL;
	}
	const json_t *response =
		response_to(r->responses, json_object_get(reference, "resultOf"), name);
	json_t *found = response == NULL ? NULL : find(response, path, r->left);

	if (response == NULL)
		buf_printf(why,
			   "The result reference matches no earlier '%.100s' response with the "
			   "call id '%.100s'",
			   name, id);
	else if (found == NULL && *r->left > 0)
		buf_printf(why, "The referenced response has no value at the path '%.200s'", path);
	return found;
}

/* Set the argument that `hashed` means. */
static const char *set_referenced(json_t *to, const char *hashed, const json_t *reference,
				  const struct jmap_references *r, struct buf *why)
{
	json_t *found = resolve(reference, r, why);

	if (found != NULL && jmap_weigh(found, r->left)) {
		(void)json_object_set_new(to, hashed + 1, found);
		return NULL;
	}
	if (why->bytes == 0)
		buf_puts(why, "The result references in this request resolve to too much data");
	json_decref(found);
	return "invalidResultReference";
}

const char *jmap_references_resolve(const json_t *given, const struct jmap_references *r,
				    json_t *ret, struct buf *why)
{
	const char *name, *fault = NULL;
	json_t *v;

	json_object_foreach ((json_t *)(uintptr_t)given, name, v) {
		if (name[0] != '#') {
			(void)json_object_set(ret, name, v);
		} else if (json_object_get(given, name + 1) != NULL) {
			buf_printf(why,
				   "Argument '%.100s' is given both as a value and as a result "
				   "reference",
				   name + 1);
			fault = "invalidArguments";
		} else {
			fault = set_referenced(ret, name, v, r, why);
		}
		if (fault != NULL)
			break;
	}
	return fault;
}
