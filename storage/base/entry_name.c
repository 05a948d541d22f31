#include "storage/base/entry_name.h"

#include <string.h>

bool entry_name_is_private(const char *name)
{
	static const char private[] = "/private/";

	return strncmp(name, private, sizeof(private) - 1) == 0;
}

bool entry_name_is_within(const char *name, const char *asked, uint32_t depth)
{
	size_t bytes = strlen(asked);
	uint32_t levels = 0;

	if (strncmp(name, asked, bytes) != 0 || (name[bytes] != '\0' && name[bytes] != '/'))
		return false;
	for (const char *p = name + bytes; *p != '\0'; p++)
		levels += *p == '/';
	return levels <= depth;
}

enum entry_room entry_name_room(const char *name)
{
	if (strcmp(name, ENTRY_SIEVE_DONE) == 0 || strcmp(name, ENTRY_SIEVE_SENT) == 0 ||
	    entry_name_is_within(name, ENTRY_SENDING, UINT32_MAX))
		return ENTRY_ROOM_MEMORY;
	if (entry_name_is_within(name, ENTRY_JMAP, UINT32_MAX))
		return ENTRY_ROOM_JMAP;
	if (strcmp(name, ENTRY_SIEVE_LIST) == 0 ||
	    entry_name_is_within(name, ENTRY_SIEVE_SCRIPTS, UINT32_MAX))
		return ENTRY_ROOM_SCRIPTS;
	return ENTRY_ROOM_MAILBOXES;
}

bool entry_keep_days(struct span value, uint32_t *ret)
{
	size_t digits = value.bytes;
	uint32_t days = 0;

	if (digits > 1 && (value.at[digits - 1] == 'd' || value.at[digits - 1] == 'D'))
		digits--;
	for (size_t i = 0; i < digits; i++) {
		if (value.at[i] < '0' || value.at[i] > '9')
			return false;
		days = days * 10 + (uint32_t)(value.at[i] - '0');
	}
	if (digits == 0 || digits > 5)
		return false;
	*ret = days;
	return true;
}

struct rule_change entry_rule_change(struct span value)
{
	uint64_t numbers[2] = { 0, 0 };
	size_t n = 0;

	for (size_t i = 0; i < value.bytes; i++) {
		char c = value.at[i];

		if (c == ' ' && n == 0)
			n++;
		else if (c >= '0' && c <= '9' && numbers[n] <= UINT32_MAX)
			numbers[n] = numbers[n] * 10 + (uint64_t)(c - '0');
		else
			return (struct rule_change){ 0 };
	}
	if (n == 0 || numbers[0] > UINT32_MAX || numbers[1] > UINT32_MAX)
		return (struct rule_change){ 0 };
	return (struct rule_change){ (uint32_t)numbers[0], (uint32_t)numbers[1] };
}
