#include "server/jmap/mail/mailbox_wanted.h"

#include "server/dialog/mailbox_ref.h"
#include "server/imap/syntax/mailbox_name.h"
#include "server/jmap/call/account.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/mail/mail_methods.h"

#include <string.h>

/* ---- where it stands ---- */

/* By IMAP it has to be reached under this name, and no other mailbox. */
static bool is_reachable(struct jmap_call *c, struct span path, struct arena *a)
{
	if (c->shared != NULL)
		return strlen(c->shared->prefix) + path.bytes <= MAILBOX_NAME_MAX_BYTES;
	struct place p = place_for(c->dialog->client.front, c->account, path, a);

	return p.account == c->account && p.name != NULL && span_eq(span_str(p.name), path);
}

void mailbox_wanted_set_path(struct jmap_call *c, struct mailbox_wanted *w, const char *parent_path,
			     struct arena *a)
{
	struct mailbox_name checked;
	struct buf path = { 0 };

	if (parent_path != NULL)
		buf_printf(&path, "%s/", parent_path);
	buf_put_span(&path, w->name);
	mailbox_name_from_utf8(buf_span(&path), a, &checked);
	if (checked.fault == MAILBOX_NAME_GOOD && is_reachable(c, checked.utf8, a))
		w->op.name = arena_strdup(a, checked.utf8);
	else
		property_add(w->wrong, "name");
	buf_free(&path);
}

static bool keeps_name(const struct mailbox_wanted *w)
{
	return w->now != NULL && span_eq(w->name, span_str(w->now->name));
}

bool mailbox_wanted_stays(const struct mailbox_wanted *w, const struct shown_mailbox *parent)
{
	return keeps_name(w) && parent == w->now->parent;
}

void mailbox_wanted_base_on(struct mailbox_wanted *w, const struct shown_mailbox *m,
			    struct arena *a)
{
	if (m == NULL)
		return;
	Tm__MailboxVersion *version = arena_alloc(a, sizeof(*version));

	tm__mailbox_version__init(version);
	version->mailbox = m->id;
	version->changed = m->changed;
	w->op.based_on = arena_more(a, w->op.based_on, w->op.n_based_on, sizeof(version));
	w->op.based_on[w->op.n_based_on++] = version;
}

/* A name keeps the "/" of levels without a mailbox (rule JE3), but gets none. */
static void take_place(struct mailbox_wanted *w, const json_t *wanted)
{
	const json_t *name = json_object_get(wanted, "name");
	const json_t *parent = json_object_get(wanted, "parentId");

	w->name = span_str(json_is_string(name) ? json_string_value(name) : "");
	w->parent_id = json_string_value(parent);
	if (w->name.bytes == 0 || (!keeps_name(w) && strchr(w->name.at, '/') != NULL))
		property_add(w->wrong, "name");
	if (w->parent_id == NULL && !json_is_null(parent))
		property_add(w->wrong, "parentId");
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

/* `wanted` has all settable properties, except that a new mailbox may lack `sortOrder`. */
static void take_properties(struct mailbox_wanted *w, const json_t *wanted)
{
	const json_t *subscribed = json_object_get(wanted, "isSubscribed");
	Tm__ChangeMailbox *op = &w->op;

	op->mailbox = w->now == NULL ? 0 : w->now->id;
	op->subscribed = json_is_true(subscribed);
	op->set_subscribed = w->now == NULL || op->subscribed != w->now->subscribed;
	take_place(w, wanted);
	if (!take_role(w->now, json_object_get(wanted, "role"), op))
		property_add(w->wrong, "role");
	if (!take_order(w->now, json_object_get(wanted, "sortOrder"), op))
		property_add(w->wrong, "sortOrder");
	if (!json_is_boolean(subscribed))
		property_add(w->wrong, "isSubscribed");
}

bool mailbox_wanted_read(struct jmap_call *c, const struct mailboxes *all,
			 const struct shown_mailbox *now, json_t *given, struct mailbox_wanted *ret)
{
	static const char *const settable[] = { "name",         "parentId",  "role",
						"isSubscribed", "sortOrder", NULL };
	json_t *before = NULL, *wanted;

	*ret = (struct mailbox_wanted){ .now = now, .wrong = json_object() };
	tm__change_mailbox__init(&ret->op);
	if (now == NULL) {
		ret->requested = json_copy(given);
		wanted = json_pack("{s:n, s:n, s:b}", "parentId", "role", "isSubscribed", 1);
		(void)json_object_update(wanted, given);
	} else {
		before = mailbox_json(jmap_partition(c), now);
		mailbox_add_counts(before, now, all->counts);
		ret->requested = patch_apply(before, given);
		wanted = json_incref(ret->requested);
	}
	if (wanted != NULL) {
		take_properties(ret, wanted);
		patch_differences(before, wanted, settable, ret->wrong);
	}
	/* A guest's new mailbox gets the default order, which the response reports. */
	if (now == NULL && c->shared != NULL)
		ret->op.set_order = false;
	json_decref(before);
	json_decref(wanted);
	return ret->requested != NULL;
}

void mailbox_wanted_free(struct mailbox_wanted *w)
{
	json_decref(w->requested);
	json_decref(w->wrong);
	*w = (struct mailbox_wanted){ .now = NULL };
}
