#include "storage/objects/s3_xml.h"

#include "storage/base/err.h"

#include <glib.h>
#include <string.h>

enum { XML_PATH_MAX_BYTES = 256, XML_TEXT_MAX_BYTES = 4096 };

struct xml_walk {
	const char *root;
	GString *path, *text;
	unsigned roots;
	s3_element_fn *element;
	void *data;
};

static void refuse_xml(GError **error)
{
	g_set_error_literal(error, G_MARKUP_ERROR, G_MARKUP_ERROR_INVALID_CONTENT, "unexpected");
}

static void on_element_start(GMarkupParseContext *context, const char *name,
			     G_GNUC_UNUSED const char **attributes,
			     G_GNUC_UNUSED const char **values, void *data, GError **error)
{
	struct xml_walk *w = data;

	g_string_truncate(w->text, 0);
	if (g_markup_parse_context_get_element_stack(context)->next != NULL)
		g_string_append_printf(w->path, "/%s", name);
	else if (strcmp(name, w->root) != 0 || w->roots++ > 0)
		refuse_xml(error);
	if (w->path->len > XML_PATH_MAX_BYTES)
		refuse_xml(error);
}

static void on_element_end(G_GNUC_UNUSED GMarkupParseContext *context,
			   G_GNUC_UNUSED const char *name, void *data, G_GNUC_UNUSED GError **error)
{
	struct xml_walk *w = data;
	const char *slash = strrchr(w->path->str, '/');

	w->element(w->data, w->path->str, w->text->str);
	g_string_truncate(w->text, 0);
	g_string_truncate(w->path, slash == NULL ? 0 : (size_t)(slash - w->path->str));
}

static void on_element_text(G_GNUC_UNUSED GMarkupParseContext *context, const char *text,
			    gsize bytes, void *data, GError **error)
{
	struct xml_walk *w = data;

	if (w->text->len + bytes > XML_TEXT_MAX_BYTES)
		refuse_xml(error);
	else
		g_string_append_len(w->text, text, (gssize)bytes);
}

bool s3_walk_xml(struct span xml, const char *root, s3_element_fn *element, void *data)
{
	static const GMarkupParser parser = { .start_element = on_element_start,
					      .end_element = on_element_end,
					      .text = on_element_text };

	if (xml.bytes == 0 || !g_utf8_validate_len(xml.at, xml.bytes, NULL))
		return false;
	struct xml_walk w = { root, g_string_new(""), g_string_new(""), 0, element, data };
	GMarkupParseContext *context =
		g_markup_parse_context_new(&parser, G_MARKUP_TREAT_CDATA_AS_TEXT, &w, NULL);
	bool is_whole = g_markup_parse_context_parse(context, xml.at, (gssize)xml.bytes, NULL) &&
			g_markup_parse_context_end_parse(context, NULL);

	g_markup_parse_context_free(context);
	g_string_free(w.path, true);
	g_string_free(w.text, true);
	return is_whole && w.roots == 1;
}

static void on_error_element(void *data, const char *path, const char *text)
{
	struct s3_error *e = data;

	if (strcmp(path, "/Code") == 0)
		g_strlcpy(e->code, text, sizeof(e->code));
	else if (strcmp(path, "/Message") == 0)
		g_strlcpy(e->message, text, sizeof(e->message));
}

void s3_parse_error(struct span xml, struct s3_error *ret)
{
	*ret = (struct s3_error){ 0 };
	(void)s3_walk_xml(xml, "Error", on_error_element, ret);
}

struct listing_parser {
	struct s3_listing *listing;
	char key[XML_TEXT_MAX_BYTES + 1];
	guint64 bytes;
	bool has_size, is_truncated, is_last, is_invalid;
};

static void add_listed_object(struct listing_parser *p)
{
	struct s3_listing *l = p->listing;
	const char *name = g_str_has_prefix(p->key, l->base) ? p->key + strlen(l->base) : "";
	struct object_entry entry = { .bytes = p->bytes };

	if (!p->has_size || !g_str_has_prefix(name, l->prefix)) {
		p->is_invalid = true;
		return;
	}
	buf_reset(&l->page->next);
	buf_puts(&l->page->next, name);
	if (object_name_is_valid(span_str(name)) && strchr(name + strlen(l->prefix), '/') == NULL) {
		g_strlcpy(entry.name, name, sizeof(entry.name));
		buf_put(&l->page->entries, &entry, sizeof(entry));
	}
	p->key[0] = '\0';
	p->has_size = false;
}

static void on_listing_element(void *data, const char *path, const char *text)
{
	struct listing_parser *p = data;

	if (strcmp(path, "/Contents/Key") == 0) {
		g_strlcpy(p->key, text, sizeof(p->key));
	} else if (strcmp(path, "/Contents/Size") == 0) {
		p->has_size = g_ascii_string_to_unsigned(text, 10, 0, INT64_MAX, &p->bytes, NULL);
	} else if (strcmp(path, "/Contents") == 0) {
		add_listed_object(p);
	} else if (strcmp(path, "/IsTruncated") == 0) {
		p->is_truncated |= g_ascii_strcasecmp(text, "true") == 0;
		p->is_last |= g_ascii_strcasecmp(text, "false") == 0;
	} else if (strcmp(path, "/NextContinuationToken") == 0) {
		buf_reset(&p->listing->token);
		buf_puts(&p->listing->token, text);
	}
}

int s3_parse_listing(struct span xml, struct s3_listing *listing)
{
	struct listing_parser p = { .listing = listing };
	struct buf *next = &listing->page->next;

	buf_reset(&listing->token);
	if (!s3_walk_xml(xml, "ListBucketResult", on_listing_element, &p) || p.is_invalid ||
	    p.is_truncated == p.is_last)
		return ERR_BAD_INPUT;
	if (p.is_last || next->bytes > 0)
		buf_reset(&listing->token);
	if (p.is_last)
		buf_reset(next);
	return p.is_last || next->bytes + listing->token.bytes > 0 ? OK : ERR_BAD_INPUT;
}
