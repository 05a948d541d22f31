#include "server/users/userdb_quota.h"

#include <glib.h>
#include <string.h>

/* Returns the factor of a unit such as "M", "MB" or "MiB", or 0 if it is not a unit. */
static uint64_t unit_factor(const char *unit)
{
	static const char letters[] = "bkmgt";
	const char *letter = unit[0] == '\0' ? NULL : strchr(letters, g_ascii_tolower(unit[0]));

	if (letter == NULL || (unit[1] != '\0' && g_ascii_strcasecmp(unit + 1, "b") != 0 &&
			       g_ascii_strcasecmp(unit + 1, "ib") != 0))
		return 0;
	return UINT64_C(1) << (10 * (letter - letters));
}

/* A number without a unit is multiplied by `factor`. For Dovecot, 0 means no limit. */
static bool parse_limit(const char *text, uint64_t factor, uint64_t *ret)
{
	char *unit = NULL;

	if (g_ascii_strcasecmp(text, "unlimited") == 0)
		text = "0";
	if (!g_ascii_isdigit(text[0]))
		return false;
	uint64_t number = g_ascii_strtoull(text, &unit, 10);

	unit += strspn(unit, " ");
	if (unit[0] != '\0')
		factor = unit_factor(unit);
	if (factor == 0 || number > QUOTA_MAX / factor)
		return false;
	*ret = number == 0 ? QUOTA_NONE : number * factor;
	return true;
}

static bool parse_rule_part(const char *part, struct quota *q)
{
	if (g_str_has_prefix(part, "bytes="))
		return parse_limit(part + strlen("bytes="), 1, &q->limit[QUOTA_BYTES]);
	if (g_str_has_prefix(part, "storage="))
		return parse_limit(part + strlen("storage="), 1024, &q->limit[QUOTA_BYTES]);
	if (g_str_has_prefix(part, "messages="))
		return parse_limit(part + strlen("messages="), 1, &q->limit[QUOTA_MESSAGES]);
	if (strcmp(part, "ignore") != 0)
		return part[0] == '\0';
	q->limit[QUOTA_BYTES] = q->limit[QUOTA_MESSAGES] = QUOTA_NONE;
	return true;
}

/* The mailbox "*" stands for the whole account: "*:storage=1G:messages=5000". */
static bool parse_rule(const char *rule, struct quota *q)
{
	if (!g_str_has_prefix(rule, "*:"))
		return strchr(rule, ':') != NULL;
	char **parts = g_strsplit(rule + 2, ":", -1);
	bool is_valid = true;

	for (char **part = parts; *part != NULL; part++)
		is_valid = parse_rule_part(*part, q) && is_valid;
	g_strfreev(parts);
	return is_valid;
}

/* Dovecot 2.4 also accepts a setting below the name of a quota root: "quota/User/storage_size". */
static bool is_setting(const char *name, const char *setting)
{
	const char *last = strrchr(name, '/');

	if (last != NULL && !g_str_has_prefix(name, "quota/"))
		return false;
	name = last == NULL ? name : last + 1;
	if (g_str_has_prefix(name, "quota_"))
		return strcmp(name + strlen("quota_"), setting) == 0;
	return last != NULL && strcmp(name, setting) == 0;
}

static bool parse_quota_field(const char *name, const char *value, struct quota *q)
{
	if (value[0] == '\0') /* an empty column in SQL */
		return true;
	if (g_str_has_prefix(name, "quota_rule"))
		return parse_rule(value, q);
	if (is_setting(name, "storage_size"))
		return parse_limit(value, 1, &q->limit[QUOTA_BYTES]);
	if (is_setting(name, "message_count"))
		return parse_limit(value, 1, &q->limit[QUOTA_MESSAGES]);
	return true;
}

const char *userdb_quota_parse(char *const *fields, struct quota *ret)
{
	const char *invalid = NULL;

	*ret = quota_all(QUOTA_PRESET);
	for (; *fields != NULL; fields++) {
		char **pair = g_strsplit(*fields, "=", 2);

		if (pair[0] != NULL && pair[1] != NULL &&
		    !parse_quota_field(pair[0], g_strstrip(pair[1]), ret))
			invalid = *fields;
		g_strfreev(pair);
	}
	return invalid;
}
