#include "server/jmap/form/patch.h"

#include "storage/base/buf.h"

#include <glib.h>
#include <string.h>

/* Takes the next part of a JSON Pointer: "a~1b" is "a/b". False: it was the last one. */
static bool take_token(const char **path, struct buf *ret)
{
	buf_reset(ret);
	for (; **path != '/' && **path != '\0'; ++*path) {
		bool escaped = **path == '~' && ((*path)[1] == '0' || (*path)[1] == '1');

		*path += escaped;
		buf_putc(ret, !escaped ? **path : **path == '0' ? '~' : '/');
	}
	buf_putc(ret, '\0');
	if (**path == '\0')
		return false;
	++*path;
	return true;
}

/* "keywords" and "keywords/$seen" contradict each other. */
static bool is_there(const json_t *patch, const char *path, const char *end)
{
	return json_object_getn(patch, path, (size_t)(end - path)) != NULL;
}

/* All parts but the last have to be there, and not in an array, nor in the patch. */
static bool apply_one(json_t *object, const json_t *patch, const char *path, json_t *value)
{
	struct buf token = { 0 };
	const char *rest = path;
	json_t *at = object;

	while (json_is_object(at) && take_token(&rest, &token))
		at = is_there(patch, path, rest - 1) ? NULL : json_object_get(at, token.at);
	bool is_object = json_is_object(at);

	if (is_object && json_is_null(value) && at != object)
		(void)json_object_del(at, token.at);
	else if (is_object)
		(void)json_object_set_new(at, token.at, json_deep_copy(value));
	buf_free(&token);
	return is_object;
}

json_t *patch_apply(const json_t *object, const json_t *patch)
{
	json_t *after = json_is_object(patch) ? json_deep_copy(object) : NULL, *value;
	const char *path;

	json_object_foreach ((json_t *)(uintptr_t)patch, path, value) {
		if (!apply_one(after, patch, path, value)) {
			json_decref(after);
			return NULL;
		}
	}
	return after;
}

static bool is_in(const char *const *names, const char *name)
{
	while (*names != NULL && strcmp(*names, name) != 0)
		names++;
	return *names != NULL;
}

char *patch_first_name(const char *path)
{
	struct buf token = { 0 };

	(void)take_token(&path, &token);
	char *name = g_strdup(token.at);

	buf_free(&token);
	return name;
}

void property_add(json_t *properties, const char *name)
{
	(void)json_object_set_new(properties, name, json_true());
}

void patch_differences(const json_t *before, const json_t *after, const char *const *except,
		       json_t *properties)
{
	const char *name;
	json_t *value;

	json_object_foreach ((json_t *)(uintptr_t)after, name, value)
		if (!is_in(except, name) && !json_equal(value, json_object_get(before, name)))
			property_add(properties, name);
}
