/* option_doubt.c: values that are valid but probably not what the operator meant. They cause a
 * warning instead of an error, because a configuration that once started must keep starting. */
#include "server/config/kept_days.h"
#include "server/config/option.h"
#include "storage/base/idna.h"
#include "storage/base/special_use.h"

#include <glib.h>
#include <string.h>

static const uint64_t THREE_MONTHS_MS = UINT64_C(90) * 86400000;
enum { SMALL_SIZE_BYTES = 1024 * 1024 };

static const char *duration_doubt(const struct option *o, struct span text, uint64_t ms)
{
	bool may_mean_months =
		ms != 0 && o->max >= THREE_MONTHS_MS && span_is(option_unit_of(text), "m");

	if (o->is_retention && retention_is_too_short(ms))
		return may_mean_months
			       ? "is less than an hour, because m means minutes, so no messages "
				 "are "
				 "deleted; write months as days, such as 90d"
			       : "is less than an hour, so no messages are deleted; specify days, "
				 "such as 30d";
	return may_mean_months ? "may be a mistake, because m means minutes; write months as days, "
				 "such as 90d"
			       : NULL;
}

/* Other servers count quotas in kilobytes or megabytes. */
static const char *size_doubt(const struct option *o, struct span text, uint64_t bytes)
{
	bool is_small = o->min == 0 && bytes != 0 && bytes < SMALL_SIZE_BYTES;

	return is_small && option_unit_of(text).bytes == 0
		       ? "has no unit, so it is a number of bytes; add a unit such as M or G"
		       : NULL;
}

static const char *domain_doubt(const char *domain)
{
	char *ascii = idna_to_ascii(domain);
	bool is_literal = domain[0] == '[';
	bool is_domain = ascii != NULL && ascii[strspn(ascii, LETTERS_AND_DIGITS "-_.")] == '\0' &&
			 ascii[0] != '.' && !g_str_has_suffix(ascii, ".");

	g_free(ascii);
	return is_domain || is_literal
		       ? NULL
		       : "matches no recipient; list each domain in the form example.org";
}

/* Detects "Sent Drafts Trash". */
static const char *folder_doubt(const char *name)
{
	char **words = g_strsplit(name, " ", -1);
	unsigned uses = 0;

	for (char **word = words; *word != NULL; word++)
		uses |= special_use_of_name(*word);
	g_strfreev(words);
	return (uses & (uses - 1)) != 0 ? "is one folder; separate several folders with commas"
					: NULL;
}

static const char *last_of(const struct config_strings *list)
{
	return list->count == 0 ? "" : list->at[list->count - 1];
}

const char *option_doubt(const struct option *o, struct span text, const struct config *c)
{
	const void *value = option_at_const(o, c);

	if (o->type == OPTION_DURATION)
		return duration_doubt(o, text, *(const uint64_t *)value);
	if (o->type == OPTION_SIZE)
		return size_doubt(o, text, *(const uint64_t *)value);
	if (value == &c->delivery.domains)
		return domain_doubt(last_of(value));
	return value == &c->accounts.folders ? folder_doubt(last_of(value)) : NULL;
}
