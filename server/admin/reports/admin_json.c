#include "server/admin/reports/admin_json.h"

#include "storage/base/mem.h"

#include <string.h>

json_t *admin_json_strings(char *const *at, size_t count)
{
	json_t *list = json_array();

	for (size_t i = 0; i < count; i++)
		(void)json_array_append_new(list, json_string(at[i]));
	return list;
}

json_int_t admin_json_number(const json_t *j, const char *key)
{
	return json_integer_value(json_object_get(j, key));
}

json_t *admin_json_or_null(json_int_t n)
{
	return n == 0 ? json_null() : json_integer(n);
}

bool admin_json_limit(const json_t *j, uint64_t preset, uint64_t *ret)
{
	const char *word = json_string_value(j);

	if (json_is_null(j))
		*ret = UINT64_MAX;
	else if (word != NULL && strcmp(word, "default") == 0)
		*ret = preset;
	else if (json_is_integer(j) && json_integer_value(j) > 0)
		*ret = (uint64_t)json_integer_value(j);
	else
		return false;
	return true;
}

void admin_json_sort(json_t *list, int (*compare)(const void *a, const void *b))
{
	size_t n = json_array_size(list);
	json_t **all = mem_zalloc(n, sizeof(json_t *));

	for (size_t i = 0; i < n; i++)
		all[i] = json_incref(json_array_get(list, i));
	qsort(all, n, sizeof(json_t *), compare);
	for (size_t i = 0; i < n; i++)
		(void)json_array_set_new(list, i, all[i]);
	free(all);
}

const char *admin_json_text(const json_t *j, const char *key)
{
	const char *text = json_string_value(json_object_get(j, key));

	return text != NULL ? text : "";
}

/* Returns 0 if no UID begins at *at. */
static uint32_t take_uid(const char **at)
{
	uint64_t uid = 0;

	for (; **at >= '0' && **at <= '9' && uid <= UINT32_MAX; (*at)++)
		uid = uid * 10 + (uint64_t)(**at - '0');
	return uid <= UINT32_MAX ? (uint32_t)uid : 0;
}

bool admin_json_uids(const json_t *j, struct uidset *to)
{
	for (const char *at = json_string_value(j); at != NULL; at++) {
		uint32_t first = take_uid(&at), last = first;

		if (*at == ':') {
			at++;
			last = take_uid(&at);
		}
		if (first == 0 || last < first)
			return false;
		uidset_add_range(to, first, last);
		if (*at != ',')
			return *at == '\0';
	}
	return false;
}
