#include "server/jmap/mail/mailbox_tree.h"

#include "server/jmap/form/header_form.h"
#include "server/jmap/form/ids.h"
#include "storage/base/right_bits.h"

#include <glib.h>
#include <string.h>

/* In the order in which people look for them. */
static const struct {
	unsigned use; /* 0: INBOX */
	const char *name;
} roles[] = {
	{ 0, "inbox" },
	{ USE_DRAFTS, "drafts" },
	{ USE_SENT, "sent" },
	{ USE_ARCHIVE, "archive" },
	{ USE_JUNK, "junk" },
	{ USE_TRASH, "trash" },
	{ USE_FLAGGED, "flagged" },
	{ USE_ALL, "all" },
	{ USE_IMPORTANT, "important" },
};

/* Clients have cached the default orders, so they never change. The last roles share one. */
enum { ORDER_WITHOUT_ROLE = 9 };

static bool is_inbox(const Tm__MailboxRow *row)
{
	return strcmp(row->name, "INBOX") == 0;
}

/* The first role that is still free. */
static void give_role(struct shown_mailbox *m, const Tm__MailboxRow *row, unsigned *given)
{
	m->sort_order = ORDER_WITHOUT_ROLE;
	for (unsigned i = 0; i < G_N_ELEMENTS(roles); i++) {
		bool has = i == 0 ? is_inbox(row) : (row->special_use & roles[i].use) != 0;

		if (!has || (*given & 1u << i) != 0)
			continue;
		*given |= 1u << i;
		m->role = roles[i].name;
		m->sort_order = MIN(i + 1, ORDER_WITHOUT_ROLE - 1);
		return;
	}
}

/* The nearest one above, and what is left of the name. */
static void hang_up(struct shown_mailbox *m, const char *name, GHashTable *by_name)
{
	char *above = g_strdup(name);

	m->name = name;
	for (char *slash; m->parent == NULL && (slash = strrchr(above, '/')) != NULL;) {
		*slash = '\0';
		m->parent = g_hash_table_lookup(by_name, above);
		if (m->parent != NULL)
			m->name = name + (slash - above) + 1;
	}
	g_free(above);
}

static int compare_ids(const void *left, const void *right)
{
	uint64_t a = (*(const struct shown_mailbox *const *)left)->id;
	uint64_t b = (*(const struct shown_mailbox *const *)right)->id;

	return (a > b) - (a < b);
}

/* Of others' mailboxes only INBOX has a role, and it is subscribed only if the client says so
 * (rule H8). */
struct mailbox_tree mailbox_tree_make(const Tm__MailboxList *l, struct arena *a)
{
	struct mailbox_tree t = { arena_zalloc(a, (l->n_mailboxes + 1) * sizeof(*t.at)),
				  arena_alloc(a, (l->n_mailboxes + 1) * sizeof(*t.by_id)), 0 };
	GHashTable *by_name = g_hash_table_new(g_str_hash, g_str_equal);
	GHashTable *subscribed = g_hash_table_new(g_str_hash, g_str_equal);
	unsigned given = 0;

	for (size_t i = 0; i < l->n_subscriptions; i++)
		(void)g_hash_table_add(subscribed, l->subscriptions[i]);
	for (size_t i = 0; i < l->n_mailboxes; i++) {
		const Tm__MailboxRow *row = l->mailboxes[i]->row;
		struct shown_mailbox *m = t.by_id[i] = &t.at[t.count++];
		bool is_own = l->mailboxes[i]->rights == 0;

		m->id = row->id;
		m->changed = row->changed;
		m->path = row->name;
		m->rights = is_own ? RIGHTS_ALL : l->mailboxes[i]->rights;
		m->subscribed =
			(is_own && is_inbox(row)) || g_hash_table_contains(subscribed, row->name);
		hang_up(m, row->name, by_name);
		if (is_inbox(row))
			m->name = "Inbox";
		give_role(m, row, &given);
		if (!is_own && !is_inbox(row))
			m->role = NULL;
		(void)g_hash_table_insert(by_name, row->name, m);
	}
	g_hash_table_unref(subscribed);
	g_hash_table_unref(by_name);
	qsort(t.by_id, t.count, sizeof(*t.by_id), compare_ids);
	return t;
}

struct shown_mailbox *mailbox_tree_at(const struct mailbox_tree *t, uint64_t number)
{
	const struct shown_mailbox wanted = { .id = number }, *key = &wanted;
	struct shown_mailbox **found =
		bsearch(&key, t->by_id, t->count, sizeof(*t->by_id), compare_ids);

	return found == NULL ? NULL : *found;
}

const struct shown_mailbox *mailbox_tree_find(const struct mailbox_tree *t, partition_id p,
					      const char *id)
{
	uint64_t number;

	return jmap_read_mailbox_id(p, id, &number) ? mailbox_tree_at(t, number) : NULL;
}

/* RFC 8621 2. INBOX keeps its name and cannot go. */
static json_t *rights_json(const struct shown_mailbox *m)
{
	static const struct {
		const char *name;
		unsigned needs;
	} all[] = {
		{ "mayReadItems", RIGHT_LOOKUP | RIGHT_READ },
		{ "mayAddItems", RIGHT_INSERT },
		{ "mayRemoveItems", RIGHT_DELETE | RIGHT_EXPUNGE },
		{ "maySetSeen", RIGHT_SEEN },
		{ "maySetKeywords", RIGHT_WRITE },
		{ "mayCreateChild", RIGHT_CREATE },
		{ "mayRename", RIGHT_DELETE_MAILBOX },
		{ "mayDelete", RIGHT_DELETE_MAILBOX },
		{ "maySubmit", RIGHT_POST },
	};
	unsigned has = m->rights;
	json_t *rights = json_object();

	if (strcmp(m->path, "INBOX") == 0)
		has &= ~(unsigned)RIGHT_DELETE_MAILBOX;
	for (size_t i = 0; i < G_N_ELEMENTS(all); i++)
		(void)json_object_set_new_nocheck(
			rights, all[i].name, json_boolean((has & all[i].needs) == all[i].needs));
	return rights;
}

json_t *mailbox_json(partition_id p, const struct shown_mailbox *m)
{
	char id[JMAP_ID_BYTES], parent[JMAP_ID_BYTES];

	return json_pack("{s:s, s:o, s:s?, s:s?, s:i, s:b, s:o}", "id",
			 jmap_mailbox_id(p, m->id, id), "name", header_text_json(span_str(m->name)),
			 "parentId",
			 m->parent == NULL ? NULL : jmap_mailbox_id(p, m->parent->id, parent),
			 "role", m->role, "sortOrder", (int)m->sort_order, "isSubscribed",
			 (int)m->subscribed, "myRights", rights_json(m));
}

static int compare_count(const void *number, const void *count)
{
	uint64_t a = *(const uint64_t *)number;
	uint64_t b = (*(const Tm__MailboxCount *const *)count)->mailbox;

	return (a > b) - (a < b);
}

void mailbox_add_counts(json_t *mailbox, const struct shown_mailbox *m,
			const Tm__MailboxCounts *counts)
{
	static const Tm__MailboxCount none = TM__MAILBOX_COUNT__INIT;
	const Tm__MailboxCount *const *found =
		counts == NULL || counts->n_mailboxes == 0
			? NULL
			: bsearch(&m->id, counts->mailboxes, counts->n_mailboxes,
				  sizeof(*counts->mailboxes), compare_count);
	const Tm__MailboxCount *n = found == NULL ? &none : *found;

	(void)json_object_update_new(
		mailbox,
		json_pack("{s:I, s:I, s:I, s:I}", "totalEmails", (json_int_t)n->emails,
			  "unreadEmails", (json_int_t)n->unread_emails, "totalThreads",
			  (json_int_t)n->threads, "unreadThreads", (json_int_t)n->unread_threads));
}

unsigned mailbox_use_of_role(const char *role)
{
	for (size_t i = 0; i < G_N_ELEMENTS(roles); i++)
		if (strcmp(roles[i].name, role) == 0)
			return roles[i].use;
	return 0;
}

void mailbox_names_add(partition_id p, const struct mailbox_tree *t, json_t *to)
{
	char id[JMAP_ID_BYTES];

	for (size_t i = 0; i < t->count; i++)
		(void)json_object_set_new(to, jmap_mailbox_id(p, t->at[i].id, id),
					  json_string(t->at[i].path));
}
