/* evaluate_account.c: accounts. A new account gets its first mailboxes in the same
 * change. */
#include "storage/base/special_use.h"
#include "storage/change/domain_rows.h"
#include "storage/change/evaluate_audit.h"
#include "storage/change/evaluate_directory.h"
#include "storage/change/evaluate_names.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/evaluate_push.h"
#include "storage/change/evaluate_restore.h"
#include "storage/change/kept.h"
#include "storage/change/logins.h"
#include "storage/change/outbox.h"
#include "storage/change/pauses.h"
#include "storage/change/provider_link.h"
#include "storage/change/second_factor.h"

#include <string.h>

static Tm__AccountRow *account_row(struct evaluation *e, uint64_t id, const char *name,
				   int64_t created)
{
	Tm__AccountRow *row = arena_alloc(e->arena, sizeof(*row));

	tm__account_row__init(row);
	row->id = id;
	row->name = eval_strdup(e, name);
	row->created = created;
	return row;
}

static void take_settings(Tm__AccountRow *row, const Tm__AccountRow *settings)
{
	row->n_groups = settings->n_groups;
	row->groups = settings->groups;
	row->blocked = settings->blocked;
	row->n_networks = settings->n_networks;
	row->networks = settings->networks;
	row->networks_by_domain = settings->networks_by_domain;
	row->scope = settings->scope;
	row->scope_by_domain = settings->scope_by_domain;
	row->names = settings->names;
	row->commands_max = settings->commands_max;
	row->traffic_max = settings->traffic_max;
	row->keep_deleted = settings->keep_deleted;
	if (settings->origin[0] != '\0')
		restore_close_account(row, settings->origin);
}

static void record_quota(struct evaluation *e, const struct account *a, const struct quota *q)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_QUOTA_CHANGED);

	r->quota_changed->account = a->id.v;
	r->quota_changed->row = quota_to_row(q, e->arena);
	eval_add(e, r);
}

void eval_create_account(struct evaluation *e, struct account *a, const Tm__CreateAccount *op)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_ACCOUNT_CHANGED);
	Tm__AccountChanged *c = r->account_changed;
	struct usage none = { 0 };

	a->id.v = e->accounts->work.next_account++;
	a->usage = none;
	c->row = account_row(e, a->id.v, a->name, e->now);
	c->row->n_verifiers = op->n_verifiers;
	c->row->verifiers = op->verifiers;
	c->row->hash = op->hash;
	c->row->password = op->password;
	c->row->current_name = op->name;
	c->row->settled = eval_knows(e, FEATURE_SETTLE);
	if (op->audit != NULL && eval_knows(e, FEATURE_CREDENTIALS)) {
		c->row->password_set = e->now;
		c->row->password_set_by = op->audit->by;
	}
	if (op->settings != NULL)
		take_settings(c->row, op->settings);
	c->usage = eval_usage(e, &none);
	eval_touch_account(e, a, true);
	c->partition = eval_partition_row(e);
	eval_add(e, r);
}

static enum evaluated too_early(struct evaluation *e)
{
	return evaluated(e, TM__OUTCOME__CANNOT, "Not available until the cluster is finalized");
}

/* Mail programs show what is subscribed: else mail that is moved to the Trash vanishes. */
static void create_folders(struct evaluation *e, struct account *a)
{
	unsigned taken = 0;

	for (size_t i = 0; e->new_folders != NULL && e->new_folders[i] != NULL; i++) {
		unsigned use = special_use_of_name(e->new_folders[i]) & ~taken;

		(void)eval_create(e, a, e->new_folders[i], use);
		eval_subscribe(e, a, e->new_folders[i], true, false);
		taken |= use;
	}
}

enum evaluated evaluate_create_account(struct evaluation *e, const Tm__CreateAccount *op)
{
	struct account *a = accounts_get(e->accounts, e->op->account, e->now_ms);
	enum evaluated rc;

	if ((op->hash[0] != '\0' && !eval_knows(e, FEATURE_LOGINS)) ||
	    (op->name[0] != '\0' && !eval_knows(e, FEATURE_ALIASES)) ||
	    (logins_op_has_scope(e->op) && !eval_knows(e, FEATURE_LOGIN_SCOPES)) ||
	    (op->settings != NULL && op->settings->origin[0] != '\0' &&
	     !eval_knows(e, FEATURE_RESTORE_SETTINGS)) ||
	    ((op->limits != NULL || op->settings != NULL) && !eval_knows(e, FEATURE_DOMAINS)))
		return too_early(e);
	if (a->state == ACCOUNT_LOADING) {
		e->needs_account = e->op->account;
		return NEEDS_ACCOUNT;
	}
	if (a->names_in_flight)
		return NEXT_BATCH;
	if (a->state == ACCOUNT_LOADED)
		return evaluated(e, TM__OUTCOME__NAME_EXISTS, "The account already exists");
	if (!eval_name_is_free(e, op->name[0] != '\0' ? op->name : e->op->account, &rc))
		return rc;
	if (op->name[0] != '\0')
		eval_name_new_account(e, op->name);
	eval_create_account(e, a, op);
	eval_create(e, a, "INBOX", 0);
	create_folders(e, a);
	eval_audit(e, a->id.v, op->audit);
	if (op->limits != NULL) {
		struct quota limits = quota_of_row(op->limits);

		record_quota(e, a, &limits);
	}
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

/* A record with its row, to be changed. */
static Tm__Record *changed_account(struct evaluation *e, const struct account *a)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_ACCOUNT_CHANGED);

	/* The account's own is freed when the record is applied, which is read after that. */
	r->account_changed->row = arena_copy_message(e->arena, &a->row->base);
	return r;
}

/* Ends the account's sessions in the web console permanently. */
static void raise_access_version(const struct evaluation *e, Tm__AccountRow *row)
{
	if (eval_knows(e, FEATURE_ROLES))
		row->access_version++;
}

/* The credentials are a hash of the row, so undoing a change would revive the event tickets and
 * import secrets from before it. */
static void keep_logins_ended(const struct evaluation *e, const struct account *a,
			      Tm__AccountRow *row)
{
	if (account_credentials(row) != a->credentials && eval_knows(e, FEATURE_LOGINS))
		row->password = a->credentials;
}

static void change_access(const struct evaluation *e, Tm__AccountRow *row,
			  const Tm__ChangeAccount *op)
{
	if (op->set_blocked)
		row->blocked = op->blocked;
	if (op->set_block_pauses || row->blocked[0] == '\0')
		row->block_pauses = op->block_pauses && row->blocked[0] != '\0';
	if (op->set_networks) {
		row->n_networks = op->n_networks;
		row->networks = op->networks;
		row->networks_by_domain = op->networks_by_domain && eval_knows(e, FEATURE_SET_BY);
	}
	if (op->set_scope) {
		row->scope = op->scope;
		row->scope_by_domain = op->scope_by_domain;
	}
	if (row->blocked[0] != '\0' || row->n_networks > 0 ||
	    row->scope != TM__LOGIN_SCOPE__SCOPE_ALL)
		raise_access_version(e, row);
}

static void change_pace(Tm__AccountRow *row, const Tm__ChangeAccount *op)
{
	if (op->set_commands_max)
		row->commands_max = op->commands_max;
	if (op->set_traffic_max)
		row->traffic_max = op->traffic_max;
}

static Tm__Outcome remove_factor(const struct evaluation *e, Tm__AccountRow *row, int64_t max_age)
{
	if (row->second_factor == NULL)
		return TM__OUTCOME__GONE;
	if (max_age != 0 && (row->role != TM__ACCOUNT_ROLE__ROLE_USER ||
			     e->now - row->second_factor->created > max_age))
		return TM__OUTCOME__NO_PERMISSION;
	row->second_factor = NULL;
	row->access_version++;
	return TM__OUTCOME__DONE;
}

/* Does what securing adds to the change of the credentials. */
static Tm__Outcome secure_settings(struct evaluation *e, const struct account *a,
				   Tm__AccountRow *row, const Tm__ChangeAccount *op)
{
	if (row->second_factor != NULL)
		second_factor_unlock(row->second_factor);
	provider_link_secure(row);
	e->result->has_paused = eval_knows(e, FEATURE_PAUSES);
	if (e->result->has_paused)
		row->paused = pauses_due(a);
	return op->remove_factor ? remove_factor(e, row, op->factor_max_age) : TM__OUTCOME__DONE;
}

enum evaluated evaluate_change_account(struct evaluation *e, const Tm__ChangeAccount *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if ((op->set_groups && !eval_knows(e, FEATURE_SHARING)) ||
	    ((op->set_blocked || op->set_networks) && !eval_knows(e, FEATURE_ACCESS)) ||
	    (logins_op_has_scope(e->op) && !eval_knows(e, FEATURE_LOGIN_SCOPES)) ||
	    (op->set_role && !eval_knows(e, FEATURE_ROLES)) ||
	    (op->secure && !eval_knows(e, FEATURE_CREDENTIALS)) ||
	    ((op->remove_factor || op->block_pauses) && !eval_knows(e, FEATURE_PAUSES)) ||
	    (op->set_names && !eval_knows(e, FEATURE_NAMES)) ||
	    (op->set_keep_deleted && !eval_knows(e, FEATURE_KEPT)) ||
	    ((op->set_commands_max || op->set_traffic_max) && !eval_knows(e, FEATURE_PACE)) ||
	    (logins_are_new(op) && !eval_knows(e, FEATURE_LOGINS)))
		return too_early(e);
	if (a->row->restoring && !op->set_keep_deleted) /* RV1 */
		return evaluated(
			e, TM__OUTCOME__DOMAIN_REFUSES,
			"The account is being restored; repeat `tidemark restore --into` first");
	if (a->row->queue != NULL && op->set_keep_deleted && op->keep_deleted != KEEP_NO_DAYS)
		return evaluated(e, TM__OUTCOME__DOMAIN_REFUSES, /* QA2 */
				 "The account is a queue, which keeps no deleted messages");
	Tm__Record *r = changed_account(e, a);
	Tm__AccountRow *row = r->account_changed->row;
	Tm__Outcome outcome = TM__OUTCOME__DONE;
	enum revocation revocation = REVOKES_NOTHING;

	if (op->set_groups) {
		row->n_groups = op->n_groups;
		row->groups = op->groups;
	} else if (op->set_blocked || op->set_networks || op->set_scope) {
		change_access(e, row, op);
		keep_logins_ended(e, a, row);
	} else if (op->set_role) {
		if (row->role != op->role)
			raise_access_version(e, row);
		row->role = op->role;
	} else if (op->set_names) {
		row->names = op->names;
	} else if (op->set_keep_deleted) {
		row->keep_deleted = op->keep_deleted;
	} else if (op->set_commands_max || op->set_traffic_max) {
		change_pace(row, op);
	} else {
		outcome = logins_change(row, op, e->arena, e->now);
		revocation = logins_revoked_by(op);
		if (outcome == TM__OUTCOME__DONE && eval_knows(e, FEATURE_CREDENTIALS))
			logins_record_creator(row, op, e->now);
		if (outcome == TM__OUTCOME__DONE && eval_knows(e, FEATURE_REVOKED_APPS))
			logins_record_revoked(row, a->row, e->arena);
		if (outcome == TM__OUTCOME__DONE && op->secure)
			outcome = secure_settings(e, a, row, op);
	}
	if (outcome != TM__OUTCOME__DONE)
		return evaluated(e, outcome, NULL);
	eval_touch_account(e, a, true);
	eval_add(e, r);
	eval_revoke_push(e, a, row, revocation);
	eval_audit(e, a->id.v, op->audit);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

enum evaluated evaluate_apply_domain(struct evaluation *e, const Tm__ApplyDomain *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_DOMAINS))
		return too_early(e);
	struct quota own = a->quota;
	Tm__MemberRow *member = arena_alloc(e->arena, sizeof(*member));

	if (a->row->suspended != op->suspended) {
		Tm__Record *r = changed_account(e, a);

		r->account_changed->row->suspended = op->suspended;
		raise_access_version(e, r->account_changed->row);
		keep_logins_ended(e, a, r->account_changed->row);
		eval_touch_account(e, a, true);
		eval_add(e, r);
		eval_revoke_push(e, a, r->account_changed->row, REVOKES_NOTHING);
	}
	if (op->quota != NULL && own.limit[QUOTA_BYTES] > QUOTA_MAX) {
		own.limit[QUOTA_BYTES] = quota_of_limit(op->quota);
		eval_touch_account(e, a, true);
		record_quota(e, a, &own);
	}
	tm__member_row__init(member);
	member->confirmed =
		member_share_new(e->arena, TM__MEMBER_KIND__MEMBER_ACCOUNT, own.limit[QUOTA_BYTES]);
	return eval_domain_result(e, TM__OUTCOME__DONE, NULL, member);
}

/* Several nodes may report a login of the same hour. Only the first report is written. */
enum evaluated evaluate_note_account(struct evaluation *e, const Tm__NoteAccount *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_LOGIN_TIME) ||
	    (op->set_disabled_elsewhere && !eval_knows(e, FEATURE_DISABLED_USERS)))
		return too_early(e);
	int64_t login = op->login < e->now ? op->login : e->now;
	bool is_new_login = login > 0 && logins_time_is_stale(a->row->last_login, login);
	bool is_new_use = op->by_password && eval_knows(e, FEATURE_CREDENTIALS) &&
			  login >= a->row->password_set &&
			  logins_time_is_stale(a->row->password_used, login);

	if (!is_new_login && !is_new_use && !op->set_userdb_limits && !op->set_disabled_elsewhere)
		return evaluated(e, TM__OUTCOME__DONE, NULL);
	Tm__Record *r = changed_account(e, a);

	if (is_new_login)
		r->account_changed->row->last_login = login;
	if (is_new_use)
		r->account_changed->row->password_used = login;
	if (op->set_userdb_limits)
		r->account_changed->row->userdb_limits = op->userdb_limits;
	if (op->set_disabled_elsewhere)
		r->account_changed->row->disabled_elsewhere = op->disabled_elsewhere;
	r->account_changed->same_credentials = true;
	eval_touch_account(e, a, true);
	eval_add(e, r);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

/* ---- accounts that programs follow (storage/state/departures.h) ---- */

/* That one was there is written down once a day. */
enum evaluated evaluate_follow_account(struct evaluation *e)
{
	struct account *a;
	enum evaluated rc = eval_view(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_NUMBER))
		return too_early(e);
	if (!account_wants_follower(a, e->now))
		return evaluated(e, TM__OUTCOME__DONE, NULL);
	Tm__Record *r = changed_account(e, a);

	r->account_changed->row->follower_came = e->now;
	if (!account_is_followed(a, e->now))
		r->account_changed->row->followed = number_next(a) - 1;
	eval_touch_account(e, a, true);
	eval_add(e, r);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

/* ---- accounts of older releases ---- */

/* The folders that the account began with. */
struct first_folders {
	const char *names[NEW_FOLDERS_MAX];
	size_t count;
	bool subscribed; /* one of them at least */
};

static bool is_first(const struct account *a, const struct mailbox *m)
{
	return m->created == a->row->created && strcmp(m->name, "INBOX") != 0 &&
	       strchr(m->name, '/') == NULL;
}

static struct first_folders first_folders(const struct account *a)
{
	struct first_folders f = { .count = 0 };
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, a->by_id);
	while (f.count < NEW_FOLDERS_MAX && g_hash_table_iter_next(&it, NULL, &value)) {
		const struct mailbox *m = value;

		if (!is_first(a, m))
			continue;
		f.names[f.count++] = m->name;
		f.subscribed |= g_tree_lookup(a->subscriptions, m->name) != NULL;
	}
	return f;
}

/* Then its subscriptions are those of the other server, also if that had none. */
static bool is_imported(const struct account *a)
{
	struct metadata_walk w = metadata_from(a->metadata, 0);
	const struct metadata_entry *m;

	while ((m = metadata_next(&w)) != NULL)
		if (strncmp(m->name, ENTRY_IMPORT, strlen(ENTRY_IMPORT)) == 0)
			return true;
	return false;
}

/* An owner who has subscribed one of them has looked at them, and chosen. */
enum evaluated evaluate_settle_account(struct evaluation *e)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_SETTLE))
		return too_early(e);
	if (a->row->settled)
		return evaluated(e, TM__OUTCOME__DONE, NULL);
	struct first_folders f = first_folders(a);
	Tm__Record *r = changed_account(e, a);

	if (!f.subscribed && !is_imported(a))
		for (size_t i = 0; i < f.count; i++)
			eval_subscribe(e, a, f.names[i], true, false);
	r->account_changed->row->settled = true;
	eval_touch_account(e, a, true);
	eval_add(e, r);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

enum evaluated evaluate_delete_account(struct evaluation *e)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (outbox_has_account(e->accounts->outbox, a->id))
		return AFTER_MOVE;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_ACCOUNT_DELETED);

	r->account_deleted->account = a->id.v;
	r->account_deleted->name = eval_strdup(e, a->name);
	eval_touch_account(e, a, true);
	eval_add(e, r);
	eval_delete_push(e, a);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
