#include "server/addresses/recipient_names.h"

#include "server/auth/account_name.h"
#include "server/auth/mail_name.h"
#include "storage/base/err.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

static void add_name(struct recipient_names *names, struct span raw)
{
	struct buf name = { 0 };

	assert(names->count < RECIPIENT_NAMES_MAX);
	if (account_name_normalise(raw, &name) == OK)
		names->at[names->count++] = g_strndup(name.at, name.bytes);
	buf_free(&name);
}

static void add_address(struct recipient_names *names, struct span local, struct span domain)
{
	struct buf address = { 0 };
	size_t first = names->count;

	buf_put_span(&address, local);
	buf_putc(&address, '@');
	buf_put_span(&address, domain);
	add_name(names, buf_span(&address));
	buf_free(&address);
	char *other = names->count > first ? account_name_respelled(names->at[first]) : NULL;

	if (other != NULL)
		add_name(names, span_str(other));
	g_free(other);
}

static void add_forms(struct recipient_names *names, struct span local, struct span domain,
		      bool is_local_domain)
{
	if (domain.bytes != 0)
		add_address(names, local, domain);
	if (domain.bytes == 0 || is_local_domain)
		add_name(names, local);
}

struct recipient_names recipient_names_of(struct span local, struct span domain,
					  bool is_local_domain, const char *delimiters)
{
	size_t base = mail_local_base(delimiters, local);
	struct recipient_names names = { .count = 0 };

	add_forms(&names, local, domain, is_local_domain);
	names.with_detail = names.count;
	if (base < local.bytes)
		add_forms(&names, span_of(local.at, base), domain, is_local_domain);
	return names;
}

void recipient_names_free(struct recipient_names *names)
{
	for (size_t i = 0; i < names->count; i++)
		g_free(names->at[i]);
	*names = (struct recipient_names){ .count = 0 };
}
