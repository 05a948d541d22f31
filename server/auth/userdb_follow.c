/* userdb_follow.c
 *
 *	look_up_entry() -> on_entry() -> on_groups_set() -> on_current_quota() -> on_quota_set()
 *	-> record_origin()
 *
 * If the answer does not fit the account's binding, binding_check() decides, and the lookup is
 * repeated. What a userdb without ids reports is recorded by report_presence().
 *
 * The steps that have nothing to change are skipped. If one fails, the next lookup repeats it. */
#include "server/auth/userdb_follow.h"

#include "server/auth/account_name.h"
#include "server/auth/attempt.h"
#include "server/auth/binding_check.h"
#include "server/auth/binding_problems.h"
#include "server/config/config.h"
#include "server/directory/members.h"
#include "server/front/ask.h"
#include "storage/base/account_binding.h"
#include "storage/base/account_row.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/names.h"

#include <glib.h>

struct following {
	struct front *front;
	struct userdb_requester requester;
	char *key, *name;
	char **groups; /* of the account */
	account_id id;
	bool is_respelled; /* `name` is the other spelling of the domain */
	bool skips_cache;
	struct binding_state binding;
	char *used_name, *heir;
	bool had_other_answer;      /* the name has found another entry than the bound one */
	bool has_checked;           /* the binding, or has reported the account's presence */
	uint32_t copied, specified; /* limits, as in SetQuota.about: earlier, and in the entry */
	struct quota quota;         /* of the entry */
	enum userdb_verdict verdict;
};

static struct users *users_of(const struct front *f)
{
	const struct auth *auth = front_options(f)->auth;

	return auth == NULL ? NULL : auth->users;
}

bool userdb_is_followed(const struct front *f, const Tm__AccountRow *row)
{
	const struct config *c = front_config(f);

	if (c == NULL || !account_is_external(row) || users_of(f) == NULL ||
	    !users_know(users_of(f), USERS_NAME) || binding_exempts(f, account_current_name(row)))
		return false;
	if (c->users.follow_userdb || account_binding(row)->removed_by[0] != '\0')
		return true;
	return binding_directory(f) != NULL &&
	       users_directory_state(users_of(f)) != DIRECTORY_FAILS;
}

static bool copies_settings(const struct following *w)
{
	return front_config(w->front)->users.follow_userdb;
}

static void free_following(struct following *w)
{
	g_free(w->key);
	g_free(w->name);
	g_free(w->used_name);
	g_free(w->heir);
	g_strfreev(w->groups);
	g_free(w);
}

static void finish_following(struct following *w, enum userdb_verdict verdict)
{
	w->requester.done(w->requester.data, verdict, w->heir);
	free_following(w);
}

/* ---- the quota ---- */

static void on_origin_recorded(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct following *w = data;

	(void)a;
	(void)r;
	finish_following(w, w->verdict);
}

static void record_origin(struct following *w, struct ask *a)
{
	if (w->copied == w->specified) {
		finish_following(w, w->verdict);
		return;
	}
	Tm__Op *op = ask_op(a, w->key, TM__OP__WHAT_NOTE_ACCOUNT);

	op->account_id = w->id.v;
	op->note_account->set_userdb_limits = true;
	op->note_account->userdb_limits = w->specified;
	ask_needs(a, FEATURE_LOGIN_TIME);
	ask_send_op(a, on_origin_recorded, w);
}

/* If the quota cannot be changed, such as beyond the domain's total, the previous one applies. */
static void on_quota_set(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct following *w = data;

	if (r->outcome != TM__OUTCOME__DONE) {
		log_warn("cannot apply the quota from the userdb", LOG_STR("account", w->name),
			 LOG_STR("why", r->text));
		finish_following(w, w->verdict);
		return;
	}
	log_info("quota changed to that in the userdb", LOG_STR("account", w->name));
	w->verdict = USERDB_CHANGED;
	record_origin(w, a);
}

static void on_current_quota(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct following *w = data;
	uint32_t different = 0;

	if (f->outcome != TM__OUTCOME__DONE || f->quota == NULL) {
		finish_following(w, w->verdict);
		return;
	}
	const struct quota own = quota_of_row(f->quota->own);

	for (int i = 0; i < QUOTA_RESOURCES; i++)
		different |= own.limit[i] != w->quota.limit[i] ? 1u << i : 0;
	different &= w->copied | w->specified;
	if (different == 0) {
		record_origin(w, a);
		return;
	}
	Tm__Op *op = ask_op(a, w->key, TM__OP__WHAT_SET_QUOTA);

	op->account_id = w->id.v;
	op->set_quota->about = different;
	op->set_quota->limits = quota_to_row(&w->quota, ask_arena(a));
	member_send_op(a, on_quota_set, w);
}

static void compare_quota(struct following *w)
{
	for (int i = 0; i < QUOTA_RESOURCES; i++)
		w->specified |= w->quota.limit[i] != QUOTA_PRESET ? 1u << i : 0;
	if ((w->copied | w->specified) == 0) {
		finish_following(w, w->verdict);
		return;
	}
	struct ask *a = ask_new(front_loop(w->front));

	(void)ask_read(a, w->key, TM__READ__WHAT_QUOTA);
	ask_needs(a, FEATURE_QUOTAS);
	ask_send_read(a, on_current_quota, w);
}

/* ---- the groups ---- */

/* An entry can also match by an alias. Its groups then belong to another account. */
static bool is_own_entry(const struct following *w, const struct users_answer *entry)
{
	g_autofree char *name = binding_normal_name(entry->account);

	return w->binding.entry[0] != '\0' || (name != NULL && account_name_same(name, w->name));
}

/* An older node would remove a group that needs hyphens, and each change ends the sessions. */
static char *normal_group(const struct following *w, const struct users_answer *entry, size_t i)
{
	g_autofree char *hyphenated = account_name_hyphenated(entry->groups[i]);
	char *group = binding_normal_name(router_knows(front_router(w->front), FEATURE_GROUP_NAMES)
						  ? hyphenated
						  : entry->groups[i]);

	if (group == NULL && !entry->is_cached)
		log_warn("ignoring a group from the userdb, because its name is invalid",
			 LOG_STR("account", w->name), LOG_STR("group", entry->groups[i]));
	return group;
}

/* Returns the valid names in their normal form, sorted and each once, for g_strfreev(). */
static char **normal_groups(const struct following *w, const struct users_answer *entry)
{
	size_t total =
		is_own_entry(w, entry) ? g_strv_length((char **)(uintptr_t)entry->groups) : 0;
	char **groups = g_new0(char *, total + 1);
	size_t count = 0;

	for (size_t i = 0; i < total; i++) {
		char *group = normal_group(w, entry, i);

		if (group != NULL && !g_strv_contains((const char *const *)groups, group))
			groups[count++] = group;
		else
			g_free(group);
	}
	names_sort(groups, count);
	if (count > ACCOUNT_GROUPS_MAX && !entry->is_cached)
		log_warn("ignoring some groups from the userdb, because there are too many",
			 LOG_STR("account", w->name), LOG_I64("groups", (int64_t)count));
	while (count > ACCOUNT_GROUPS_MAX)
		g_free(g_steal_pointer(&groups[--count]));
	return groups;
}

static void on_groups_set(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct following *w = data;

	(void)a;
	if (r->outcome == TM__OUTCOME__DONE) {
		log_info("groups changed to those in the userdb", LOG_STR("account", w->name));
		w->verdict = USERDB_CHANGED;
	} else {
		log_warn("cannot apply the groups from the userdb", LOG_STR("account", w->name),
			 LOG_STR("why", r->text));
	}
	compare_quota(w);
}

static void send_groups(struct following *w, char *const *groups)
{
	struct ask *a = ask_new(front_loop(w->front));
	Tm__Op *op = ask_op(a, w->key, TM__OP__WHAT_CHANGE_ACCOUNT);
	Tm__ChangeAccount *change = op->change_account;

	op->account_id = w->id.v;
	change->set_groups = true;
	change->groups = arena_alloc(ask_arena(a), ACCOUNT_GROUPS_MAX * sizeof(*groups));
	for (; *groups != NULL; groups++)
		change->groups[change->n_groups++] = arena_strdup(ask_arena(a), span_str(*groups));
	ask_send_op(a, on_groups_set, w);
}

static void look_up_entry(struct following *w);

/* A cached entry only prompts a new lookup, because another node may have applied a newer one. */
static void compare_groups(struct following *w, const struct users_answer *entry)
{
	g_auto(GStrv) groups = entry->groups == NULL ? NULL : normal_groups(w, entry);

	if (groups == NULL || (entry->is_cached && w->skips_cache) ||
	    g_strv_equal((const char *const *)groups, (const char *const *)w->groups)) {
		compare_quota(w);
	} else if (entry->is_cached) {
		w->skips_cache = true;
		look_up_entry(w);
	} else {
		send_groups(w, groups);
	}
}

/* ---- the entry ---- */

static void on_loop_ended(void *data)
{
	struct following *w = data;

	w->requester.gone(w->requester.data);
	free_following(w);
}

/* Without the option, only a recorded removal refuses anything. */
static void finish_without_entry(struct following *w, enum userdb_verdict verdict)
{
	finish_following(w, copies_settings(w) || w->binding.is_removed ? verdict : w->verdict);
}

static void on_presence_reported(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct following *w = data;

	(void)a;
	if (r->outcome == TM__OUTCOME__DONE && w->binding.is_removed) {
		binding_log_status(w->name, "enabled");
		w->binding.is_removed = false;
		w->verdict = USERDB_CHANGED;
	}
	look_up_entry(w);
}

static void on_absence_reported(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct following *w = data;

	(void)a;
	if (r->outcome == TM__OUTCOME__DONE)
		binding_log_status(w->name, "removed");
	finish_following(w, USERDB_REMOVED);
}

/* All sources together are one server here, because all must deny an account. */
static void report_presence(struct following *w, bool is_present)
{
	struct ask *a = ask_new(front_loop(w->front));

	w->has_checked = true;
	binding_ask_report(a, w->key, w->id, "", (struct users_server){ "userdb", false })
		->removed = binding_verdict_of(!is_present);
	ask_send_op(a, is_present ? on_presence_reported : on_absence_reported, w);
}

static void take_present_entry(struct following *w, const struct binding_result *r)
{
	if (w->binding.is_removed || strcmp(w->binding.entry, r->entry) != 0)
		w->verdict = USERDB_CHANGED;
	w->binding.is_removed = false;
	(void)g_strlcpy(w->binding.entry, r->entry, sizeof(w->binding.entry));
	g_free(w->name);
	w->name = g_utf8_strdown(r->name, -1);
	look_up_entry(w);
}

static void on_binding_compared(void *data, const struct binding_result *r)
{
	struct following *w = data;

	if (r->has_changed)
		w->verdict = USERDB_CHANGED;
	switch (r->finding) {
	case BINDING_PRESENT:
	case BINDING_DISABLED:
		if (r->entry != NULL) {
			take_present_entry(w, r);
			return;
		}
		break;
	case BINDING_REMOVED: finish_following(w, USERDB_REMOVED); return;
	case BINDING_REPLACED: finish_following(w, USERDB_REPLACED); return;
	case BINDING_INHERITED:
		w->heir = g_strdup(r->name);
		finish_following(w, USERDB_INHERITED);
		return;
	case BINDING_NONE:
	case BINDING_UNKNOWN: break;
	}
	if (w->binding.entry[0] == '\0')
		look_up_entry(w);
	else if (r->finding == BINDING_UNKNOWN && w->had_other_answer)
		finish_following(w, USERDB_UNAVAILABLE);
	else
		finish_without_entry(w,
				     r->finding == BINDING_NONE ? w->verdict : USERDB_UNAVAILABLE);
}

static bool is_bound_entry(const struct following *w, const struct users_answer *a)
{
	return a->said == USERS_YES && g_strcmp0(a->entry, w->binding.entry) == 0;
}

static bool needs_binding_check(const struct following *w, const struct users_answer *a)
{
	const struct users *directory = binding_directory(w->front);

	if (directory == NULL || w->has_checked ||
	    users_directory_state(directory) == DIRECTORY_FAILS)
		return false;
	if (w->binding.entry[0] == '\0')
		return w->binding.is_bindable && a->said == USERS_YES && a->entry != NULL &&
		       a->entry[0] != '\0';
	if (a->said == USERS_UNAVAILABLE && !a->is_doubted)
		return false;
	return w->binding.is_removed || !is_bound_entry(w, a);
}

static void take_entry(struct following *w, const struct users_answer *a)
{
	w->quota = a->quota;
	if (copies_settings(w))
		compare_groups(w, a);
	else
		finish_following(w, w->verdict);
}

static void follow_unbound(struct following *w, const struct users_answer *a)
{
	bool records = !w->has_checked && router_knows(front_router(w->front), FEATURE_BINDING);
	bool is_news = w->binding.is_removed ||
		       (!w->binding.is_known && a->entry == NULL && copies_settings(w));

	if (a->said == USERS_YES && a->entry != NULL && a->entry[0] == '\0')
		binding_problems_note(binding_problems_of(w->front), BINDING_NO_ID, NO_ID_SUBJECT,
				      w->name);
	if (a->said == USERS_NO && records && w->binding.is_known && !w->binding.is_removed &&
	    copies_settings(w)) {
		report_presence(w, false);
	} else if (a->said != USERS_YES) {
		finish_without_entry(w, a->said == USERS_NO ? USERDB_REMOVED : USERDB_UNAVAILABLE);
	} else if (w->binding.is_removed && a->is_cached && !w->skips_cache) {
		w->skips_cache = true;
		look_up_entry(w);
	} else if (records && is_news && !(w->binding.is_removed && a->is_cached)) {
		report_presence(w, true);
	} else if (w->binding.is_removed) {
		finish_following(w, USERDB_UNAVAILABLE);
	} else {
		take_entry(w, a);
	}
}

static void on_entry(void *data, const struct users_answer *a)
{
	struct following *w = data;
	char *other =
		a->said == USERS_NO && !w->is_respelled ? account_name_respelled(w->name) : NULL;

	if (other != NULL) {
		g_free(w->name);
		w->name = other;
		w->is_respelled = true;
		look_up_entry(w);
	} else if (needs_binding_check(w, a)) {
		w->has_checked = true;
		w->had_other_answer = w->binding.entry[0] != '\0' && a->said == USERS_YES &&
				      !is_bound_entry(w, a);
		binding_check(w->front, &(struct binding_request){ .key = w->key,
								   .id = w->id,
								   .used_name = w->used_name,
								   .done = on_binding_compared,
								   .gone = on_loop_ended,
								   .data = w });
	} else if (w->binding.entry[0] == '\0' || binding_directory(w->front) == NULL) {
		follow_unbound(w, a);
	} else if (is_bound_entry(w, a) && !w->binding.is_removed) {
		if (!a->is_cached)
			witnesses_add(users_witnesses(users_of(w->front)), a->entry, w->name);
		take_entry(w, a);
	} else if (a->is_cached && !w->skips_cache && !w->binding.is_removed) {
		w->skips_cache = true;
		look_up_entry(w);
	} else {
		finish_without_entry(w, USERDB_UNAVAILABLE);
	}
}

static void look_up_entry(struct following *w)
{
	const struct users_question q = { .about = USERS_NAME,
					  .account = w->name,
					  .wants_quota = copies_settings(w),
					  .skips_cache = w->skips_cache };
	const struct users_asker asker = {
		.loop = front_loop(w->front), .done = on_entry, .gone = on_loop_ended, .data = w
	};

	users_ask(users_of(w->front), &q, &asker);
}

void userdb_follow(struct front *f, const struct userdb_account *account,
		   const struct userdb_requester *requester)
{
	struct following *w = g_new(struct following, 1);

	*w = (struct following){ .front = f,
				 .requester = *requester,
				 .key = g_strdup(account->key),
				 .name = g_strdup(account->name),
				 .groups = names_copy(account->groups, account->group_count),
				 .id = account->id,
				 .binding = account->binding,
				 .used_name = g_strdup(account->used_name),
				 .copied = account->userdb_limits,
				 .verdict = USERDB_KNOWN };
	look_up_entry(w);
}
