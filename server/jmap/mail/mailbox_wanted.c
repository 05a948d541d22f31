#include "server/jmap/mail/mailbox_wanted.h"

#include "server/dialog/mailbox_ref.h"
#include "server/imap/syntax/mailbox_name.h"
#include "server/jmap/call/account.h"
#include "server/jmap/call/set.h"
#include "server/jmap/mail/mail_methods.h"

#include <string.h>

/* ---- where it stands ---- */

/* False: it names no mailbox. */
static bool find_parent(struct jmap_call *c, const json_t *id, const struct shown_mailbox **ret)
{
	*ret = NULL;
	if (json_is_string(id))
		*ret = mailbox_tree_find(mailboxes_last(c), jmap_partition(c),
					 set_id(c, json_string_value(id)));
	return *ret != NULL || json_is_null(id);
}

/* By IMAP it has to be reached under this name, and no other mailbox. */
static bool is_reachable(struct jmap_call *c, struct span path)
{
	if (c->shared != NULL)
		return strlen(c->shared->prefix) + path.bytes <= MAILBOX_NAME_MAX_BYTES;
	struct place p = place_for(c->dialog->client.front, c->account, path, jmap_arena(c));

	return p.account == c->account && p.name != NULL && span_eq(span_str(p.name), path);
}

/* By the rules of IMAP. NULL: no mailbox can be called so. */
static char *path_of(struct jmap_call *c, const struct shown_mailbox *parent, struct span name)
{
	struct mailbox_name checked;
	struct buf path = { 0 };

	if (parent != NULL)
		buf_printf(&path, "%s/", parent->path);
	buf_put_span(&path, name);
	mailbox_name_from_utf8(buf_span(&path), jmap_arena(c), &checked);
	char *good = checked.fault == MAILBOX_NAME_GOOD && is_reachable(c, checked.utf8)
			     ? arena_strdup(jmap_arena(c), checked.utf8)
			     : NULL;

	buf_free(&path);
	return good;
}

/* A name keeps the "/" of levels without a mailbox (rule JE3), but gets none. */
static const char *take_place(struct jmap_call *c, const struct shown_mailbox *now,
			      const json_t *wanted, Tm__ChangeMailbox *op)
{
	const json_t *said = json_object_get(wanted, "name");
	struct span name = span_of(json_string_value(said), json_string_length(said));
	bool is_kept = now != NULL && span_eq(name, span_str(now->name));
	const struct shown_mailbox *parent;

	if (name.bytes == 0 || (!is_kept && memchr(name.at, '/', name.bytes) != NULL))
		return "name";
	if (!find_parent(c, json_object_get(wanted, "parentId"), &parent))
		return "parentId";
	if (is_kept && parent == now->parent)
		return NULL;
	for (const struct shown_mailbox *above = parent; above != NULL; above = above->parent)
		if (above == now)
			return "parentId";
	char *path = path_of(c, parent, name);

	if (path == NULL)
		return "name";
	op->name = path;
	return NULL;
}

/* ---- the rest ---- */

/* INBOX has its role by its name. */
static bool take_role(const struct shown_mailbox *now, const json_t *role, Tm__ChangeMailbox *op)
{
	const char *had = now == NULL || now->role == NULL ? "" : now->role;

	if (json_is_null(role) ? had[0] == '\0'
			       : had[0] != '\0' && json_is_string(role) &&
					 strcmp(json_string_value(role), had) == 0)
		return true;
	op->set_use = true;
	op->special_use = json_is_string(role) ? mailbox_use_of_role(json_string_value(role)) : 0;
	return strcmp(had, "inbox") != 0 && (op->special_use != 0 || json_is_null(role));
}

static bool take_order(const struct shown_mailbox *now, const json_t *order, Tm__ChangeMailbox *op)
{
	json_int_t number = json_integer_value(order);

	op->order = (uint32_t)number;
	op->set_order = order != NULL && (now == NULL || number != now->sort_order);
	return order == NULL || json_is_null(order) ||
	       (json_is_integer(order) && number >= 0 && number <= INT32_MAX);
}

const char *mailbox_wanted(struct jmap_call *c, const struct shown_mailbox *now,
			   const json_t *wanted, Tm__ChangeMailbox *op)
{
	const json_t *subscribed = json_object_get(wanted, "isSubscribed");

	op->mailbox = now == NULL ? 0 : now->id;
	op->subscribed = json_is_true(subscribed);
	op->set_subscribed = now == NULL || op->subscribed != now->subscribed;
	if (!json_is_boolean(subscribed))
		return "isSubscribed";
	if (!take_role(now, json_object_get(wanted, "role"), op))
		return "role";
	if (!take_order(now, json_object_get(wanted, "sortOrder"), op))
		return "sortOrder";
	return take_place(c, now, wanted, op);
}
