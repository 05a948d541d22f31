#include "server/jmap/mail/email_content.h"

#include "storage/mail/body_lists.h"

static json_t *list_json(const struct part_maker *m, const struct body_list *l)
{
	json_t *list = json_array();

	for (size_t i = 0; i < l->count && !m->call->is_out_of_memory; i++)
		(void)json_array_append_new(list, part_json(m, l->at[i], false));
	return list;
}

static void add_values(const struct part_maker *m, const struct body_list *l, json_t *values)
{
	for (size_t i = 0; i < l->count; i++)
		part_add_value(m, l->at[i], values);
}

static void add_all_values(const struct part_maker *m, const struct shape_part *p, json_t *values)
{
	part_add_value(m, p, values);
	for (const struct shape_part *s = p->child; p->kind == SHAPE_MULTIPART && s != NULL;
	     s = s->next)
		add_all_values(m, s, values);
}

static void set_values(const struct part_maker *m, const struct shape *s,
		       const struct body_lists *l, json_t *email)
{
	const struct email_wanted *w = m->wanted;
	json_t *values = json_object();

	if (w->text_values)
		add_values(m, &l->text, values);
	if (w->html_values)
		add_values(m, &l->html, values);
	if (w->all_values)
		add_all_values(m, s->root, values);
	(void)json_object_set_new(email, "bodyValues", values);
}

static void set_parts(const struct part_maker *m, const struct shape *s, struct arena *a,
		      json_t *email)
{
	unsigned want = m->wanted->email;
	struct body_lists l = { .text = { NULL, 0 } };

	body_lists_make(s, a, &l);
	if ((want & EMAIL_HAS_ATTACHMENT) != 0)
		(void)json_object_set_new(email, "hasAttachment",
					  json_boolean(shape_has_file(s, a)));
	if ((want & EMAIL_BODY_STRUCTURE) != 0)
		(void)json_object_set_new(email, "bodyStructure", part_json(m, s->root, true));
	if ((want & EMAIL_TEXT_BODY) != 0)
		(void)json_object_set_new(email, "textBody", list_json(m, &l.text));
	if ((want & EMAIL_HTML_BODY) != 0)
		(void)json_object_set_new(email, "htmlBody", list_json(m, &l.html));
	if ((want & EMAIL_ATTACHMENTS) != 0)
		(void)json_object_set_new(email, "attachments", list_json(m, &l.files));
	if ((want & EMAIL_BODY_VALUES) != 0)
		set_values(m, s, &l, email);
}

void email_content(const struct part_maker *m, struct span header, const struct shape *s,
		   json_t *email)
{
	struct arena a;

	headers_to_json(m->call, &m->wanted->headers, header, email);
	if ((m->wanted->email & EMAIL_HEADERS) != 0)
		(void)json_object_set_new(email, "headers", all_headers_json(m->call, header));
	if (s == NULL)
		return;
	arena_init(&a);
	set_parts(m, s, &a, email);
	arena_free(&a);
}
