/* mailbox_get.c: Mailbox/get (RFC 8621 2.1). */
#include "server/jmap/form/ids.h"
#include "server/jmap/form/state.h"
#include "server/jmap/mail/mail_methods.h"
#include "server/jmap/mail/mailboxes.h"

#include <glib.h>

static const char *const properties[] = {
	"id",           "name",        "parentId",     "role",         "sortOrder",     "myRights",
	"isSubscribed", "totalEmails", "unreadEmails", "totalThreads", "unreadThreads",
};
enum { COUNTED_FROM = 7 }; /* the last four are counted */

/* Twake Mail requests these extensions of another server (rule B3). They are always null. */
static const char *const workarounds[] = { "namespace", "rights", NULL };

struct mailbox_get {
	json_t *nulls; /* the requested workarounds */
	unsigned want; /* bits by index */
	partition_id partition;
};

/* 0: it is none. */
static unsigned bit_of(const char *name)
{
	for (unsigned i = 0; i < G_N_ELEMENTS(properties); i++)
		if (strcmp(properties[i], name) == 0)
			return 1u << i;
	return 0;
}

/* Only what is wanted. */
static void leave_out(const struct mailbox_get *g, json_t *mailbox)
{
	for (unsigned i = 1; i < G_N_ELEMENTS(properties); i++)
		if ((g->want & 1u << i) == 0)
			(void)json_object_del(mailbox, properties[i]);
}

static void add_mailbox(struct jmap_call *c, const struct mailboxes *all,
			const struct shown_mailbox *m)
{
	const struct mailbox_get *g = c->state;
	json_t *mailbox = mailbox_json(g->partition, m);

	if (all->counts != NULL)
		mailbox_add_counts(mailbox, m, all->counts);
	leave_out(g, mailbox);
	(void)json_object_update(mailbox, g->nulls);
	jmap_append(c, json_object_get(c->result, "list"), mailbox);
}

/* Each once, in the order of the ids. */
static void on_mailboxes(struct jmap_call *c, const struct mailboxes *m)
{
	const struct mailbox_get *g = c->state;
	const json_t *ids = json_object_get(c->arguments, "ids"), *id;
	bool *is_listed = arena_zalloc(jmap_arena(c), m->tree.count + 1);
	size_t i;

	(void)json_object_set_new(c->result, "list", json_array());
	for (i = 0; ids == NULL && i < m->tree.count && !c->is_out_of_memory; i++)
		add_mailbox(c, m, &m->tree.at[i]);
	json_array_foreach (ids, i, id) {
		const struct shown_mailbox *one =
			mailbox_tree_find(&m->tree, g->partition, json_string_value(id));

		if (one == NULL || is_listed[one - m->tree.at])
			continue;
		is_listed[one - m->tree.at] = true;
		add_mailbox(c, m, one);
	}
	(void)json_object_set_new(c->result, "state", jmap_state(m->state));
	jmap_answer_found(c);
}

void jmap_mailbox_get(struct jmap_call *c)
{
	struct mailbox_get *g = arena_zalloc(jmap_arena(c), sizeof(*g));
	const json_t *names = json_object_get(c->arguments, "properties");
	json_t *one;
	size_t i;

	g->nulls = jmap_keep(c, json_object());
	g->want = names == NULL ? ~0u : 0;
	json_array_foreach (names, i, one) {
		unsigned bit = bit_of(json_string_value(one));

		if (jmap_has_workarounds(c) &&
		    g_strv_contains(workarounds, json_string_value(one))) {
			(void)json_object_set_new(g->nulls, json_string_value(one), json_null());
		} else if (bit == 0) {
			jmap_refuse(c, "invalidArguments", "Unknown property '%s' in 'properties'",
				    json_string_value(one));
			return;
		}
		g->want |= bit;
	}
	g->partition = jmap_partition(c);
	c->state = g;
	mailboxes_read(c, g->want >> COUNTED_FROM != 0, on_mailboxes);
}
