#include "server/config/config_digest.h"

#include "server/config/option.h"

#include <assert.h>
#include <glib.h>

enum { DIGEST_HEX_DIGITS = 12 };

static int compare_items(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Returns what identifies the store on every node. The caller frees it. */
static char *store_item(const struct config_store *s)
{
	const char *url = g_str_has_prefix(s->url, "file:") ? "file:" : s->url;
	int length = (int)strlen(url) - g_str_has_suffix(url, "/");

	return g_strdup_printf("%s %.*s %d", s->name, length, url, s->drain);
}

static void put_sorted_list(const struct option *o, const struct config *c, struct buf *out)
{
	GPtrArray *items = g_ptr_array_new_with_free_func(g_free);

	if (o->type == OPTION_STORES) {
		for (size_t i = 0; i < c->cold.store_count; i++)
			g_ptr_array_add(items, store_item(&c->cold.stores[i]));
	} else {
		const struct config_strings *list = option_at_const(o, c);

		for (size_t i = 0; i < list->count; i++)
			g_ptr_array_add(items, g_strdup(list->at[i]));
	}
	g_ptr_array_sort(items, compare_items);
	for (guint i = 0; i < items->len; i++) {
		buf_puts(out, items->pdata[i]);
		buf_putc(out, '\0');
	}
	g_ptr_array_unref(items);
}

/* Appends what must be equal. Returns false if the option has no digest. */
static bool put_compared(const struct option *o, const struct config *c,
			 const struct config_digest_visitor *v, struct buf *out)
{
	switch (o->equal) {
	case EQUAL_NOTHING: return false;
	case EQUAL_SCRIPTS:
		assert(o->type == OPTION_STRINGS);
		return v->put_scripts(v->data, option_at_const(o, c), out);
	case EQUAL_PRESENCE:
		assert(o->type == OPTION_STRING);
		buf_puts(out, *(const char *const *)option_at_const(o, c) != NULL ? "set" : "");
		break;
	case EQUAL_VALUE:
		if (o->type == OPTION_STRINGS || o->type == OPTION_STORES)
			put_sorted_list(o, c, out);
		else
			option_put_value(o, c, out);
		break;
	}
	return true;
}

void config_visit_digests(const struct config *c, const struct config_digest_visitor *v)
{
	struct buf text = { 0 };

	for (size_t i = 0; i < option_count(); i++) {
		const struct option *o = option_row(i);

		buf_reset(&text);
		buf_printf(&text, "%s=", o->path);
		if (!put_compared(o, c, v, &text))
			continue;
		char *hex = g_compute_checksum_for_data(G_CHECKSUM_SHA256, (const guchar *)text.at,
							text.bytes);

		hex[DIGEST_HEX_DIGITS] = '\0';
		v->each(v->data, o->path, g_ascii_strtoll(hex, NULL, 16));
		g_free(hex);
	}
	buf_free(&text);
}
