#include "server/sieve/forwarding.h"

#include <glib.h>

#define NO_COPY "no-copy"

void forwarding_ask(struct arena *a, Tm__ReadMetadata *what)
{
	static char entry[] = ENTRY_FORWARDING;

	what->entries = arena_more(a, what->entries, what->n_entries, sizeof(*what->entries));
	what->entries[what->n_entries++] = entry;
}

void forwarding_parse(struct span value, struct mail_forwarding *ret)
{
	*ret = (struct mail_forwarding){ .keeps_copy = true };
	if (value.bytes == 0)
		return;
	char *text = g_strndup(value.at, value.bytes), **lines = g_strsplit(text, "\n", -1);

	ret->keeps_copy = g_strcmp0(lines[0], NO_COPY) != 0;
	for (size_t i = 1; i < g_strv_length(lines) && ret->count < FORWARDING_TARGETS_MAX; i++)
		ret->to[ret->count++] = g_strdup(lines[i]);
	g_strfreev(lines);
	g_free(text);
}

void forwarding_put(const struct mail_forwarding *f, struct buf *out)
{
	if (f->count > 0)
		buf_puts(out, f->keeps_copy ? "copy" : NO_COPY);
	for (size_t i = 0; i < f->count; i++)
		buf_printf(out, "\n%s", f->to[i]);
}

void forwarding_clear(struct mail_forwarding *f)
{
	while (f->count > 0)
		g_free(f->to[--f->count]);
}
