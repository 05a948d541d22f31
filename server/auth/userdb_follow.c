/* userdb_follow.c
 *
 *	look_up_entry() -> on_entry() -> on_groups_set() -> on_current_quota() -> on_quota_set()
 *	-> record_origin()
 *
 * The steps that have nothing to change are skipped. If one fails, the next lookup repeats it. */
#include "server/auth/userdb_follow.h"

#include "server/auth/account_name.h"
#include "server/auth/attempt.h"
#include "server/config/config.h"
#include "server/directory/members.h"
#include "server/front/ask.h"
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

	return c != NULL && c->users.follow_userdb && !attempt_has_password(row) &&
	       users_of(f) != NULL && users_know(users_of(f), USERS_NAME) &&
	       !config_strings_has(&c->sharing.accounts, account_current_name(row));
}

static void free_following(struct following *w)
{
	g_free(w->key);
	g_free(w->name);
	g_strfreev(w->groups);
	g_free(w);
}

static void finish_following(struct following *w, enum userdb_verdict verdict)
{
	const struct userdb_requester requester = w->requester;

	free_following(w);
	requester.done(requester.data, verdict);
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

/* Returns the normal form for g_free(), or NULL if the name is invalid. */
static char *normal_name(const char *name)
{
	struct buf normal = { 0 };
	bool is_valid = account_name_normalise(span_str(name), &normal) == OK;
	char *text = is_valid ? g_strndup(normal.at, normal.bytes) : NULL;

	buf_free(&normal);
	return text;
}

/* An entry can also match by an alias. Its groups then belong to another account. */
static bool is_own_entry(const struct following *w, const struct users_answer *entry)
{
	g_autofree char *name = normal_name(entry->account);

	return name != NULL && account_name_same(name, w->name);
}

/* An older node would remove a group that needs hyphens, and each change ends the sessions. */
static char *normal_group(const struct following *w, const struct users_answer *entry, size_t i)
{
	g_autofree char *hyphenated = account_name_hyphenated(entry->groups[i]);
	char *group = normal_name(router_knows(front_router(w->front), FEATURE_GROUP_NAMES)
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
	} else if (a->said == USERS_YES) {
		w->quota = a->quota;
		compare_groups(w, a);
	} else {
		finish_following(w, a->said == USERS_NO ? USERDB_REMOVED : USERDB_UNAVAILABLE);
	}
}

static void on_loop_ended(void *data)
{
	struct following *w = data;

	w->requester.gone(w->requester.data);
	free_following(w);
}

static void look_up_entry(struct following *w)
{
	const struct users_question q = { .about = USERS_NAME,
					  .account = w->name,
					  .wants_quota = true,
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
				 .copied = account->userdb_limits,
				 .verdict = USERDB_KNOWN };
	look_up_entry(w);
}
