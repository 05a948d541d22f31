#include "storage/change/evaluate_push.h"

#include "storage/base/account_binding.h"
#include "storage/base/expiry_clock.h"
#include "storage/base/fair.h"
#include "storage/change/directory.h"
#include "storage/change/evaluate_directory.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/push_rows.h"

#include <assert.h>
#include <string.h>

enum { NEW_CLIENT_CREATIONS = 8 }; /* beyond PUSH_CREATION_BURST */

/* A copy of an account's row that is being changed. */
struct edit {
	const char *key;
	Tm__PushRow *row;
	bool exists; /* in the directory */
	bool erases; /* a subscription was removed */
};

/* An earlier release may have deleted an account and left its row to a later one with that name. */
static struct edit begin_edit(struct evaluation *e, const struct account *a)
{
	struct edit edit = { .key = push_row_key(e->arena, a->name) };
	const Tm__DirectoryRow *stored = eval_directory_row(e, edit.key);

	edit.exists = stored != NULL;
	if (stored != NULL && stored->push != NULL && stored->push->account == a->id.v) {
		edit.row = stored->push;
		return edit;
	}
	edit.erases = edit.exists;
	edit.row = arena_alloc(e->arena, sizeof(*edit.row));
	tm__push_row__init(edit.row);
	edit.row->account = a->id.v;
	return edit;
}

/* A row without subscriptions stays as long as it counts toward the rate limit. */
static void record_edit(struct evaluation *e, const struct edit *edit)
{
	Tm__DirectoryRow stored = TM__DIRECTORY_ROW__INIT;
	Tm__PushRow *row = edit->row;
	bool is_needed = row->n_subscriptions > 0 || row->rate_until > e->now;
	size_t kept = 0;

	if (!is_needed && !edit->exists)
		return;
	for (size_t i = 0; i < row->n_retries; i++)
		if (push_row_find(row, row->retries[i]->subscription) != NULL)
			row->retries[kept++] = row->retries[i];
	row->n_retries = kept;
	stored.push = row;
	eval_directory_put(e, edit->key, is_needed ? &stored : NULL);
	e->records[e->record_count - 1]->directory_changed->erases = edit->erases;
}

static void remove_subscription(struct edit *edit, size_t index)
{
	Tm__PushRow *row = edit->row;

	assert(index < row->n_subscriptions);
	row->n_subscriptions--;
	for (size_t i = index; i < row->n_subscriptions; i++)
		row->subscriptions[i] = row->subscriptions[i + 1];
	edit->erases = true;
}

/* ---- ChangePush ---- */

static bool is_destroyed(const Tm__ChangePush *op, const char *id)
{
	for (size_t i = 0; i < op->n_destroy; i++)
		if (strcmp(op->destroy[i], id) == 0)
			return true;
	return false;
}

static uint32_t restores_in(const Tm__DirectoryRow *partition_row)
{
	return partition_row == NULL || partition_row->push == NULL ? 0
								    : partition_row->push->restores;
}

/* A client chooses its deviceClientId freely, so its credential is the group. */
static struct fair_key subscriber_of(const Tm__PushSubscription *s)
{
	const Tm__Credential *c = s->credential;
	struct fair_key key = fair_key_of(FAIR_USERS, c == NULL ? "" : c->master, s->device);

	if (c != NULL)
		key.group += c->id + c->kind;
	return key;
}

static struct span authority_of(const char *url)
{
	const char *slashes = strstr(url, "//");
	const char *host = slashes == NULL ? url : slashes + 2;

	return span_of(host, strcspn(host, "/?#"));
}

/* A client that invents device ids usually keeps its push service. */
static bool is_new_client(const Tm__PushRow *row, const Tm__PushSubscription *s)
{
	for (size_t i = 0; i < row->n_subscriptions; i++) {
		const Tm__PushSubscription *other = row->subscriptions[i];

		if (subscriber_of(other).group == subscriber_of(s).group &&
		    (strcmp(other->device, s->device) == 0 ||
		     span_eq(authority_of(other->url), authority_of(s->url))))
			return false;
	}
	return true;
}

static bool subscription_fits(const Tm__PushRow *row, const Tm__PushSubscription *s)
{
	const struct fair_limits limits = { .lanes[FAIR_USERS].capacity = PUSH_SUBSCRIPTIONS_MAX };
	struct fair_pool *pool = fair_new(&limits);

	for (size_t i = 0; i < row->n_subscriptions; i++)
		(void)fair_force(pool, subscriber_of(row->subscriptions[i]), 1);
	bool fits = fair_fits(pool, subscriber_of(s), 1);

	fair_free(&pool);
	return fits;
}

static bool may_have_subscriptions(const Tm__AccountRow *row)
{
	return !logins_are_refused(row) && !binding_has_departed(row->binding) &&
	       logins_scope_allows(row->scope, false);
}

static Tm__Outcome create_subscription(struct evaluation *e, const struct account *a,
				       Tm__PushRow *row, const Tm__PushSubscription *given)
{
	int64_t rate_until = MAX(row->rate_until, e->now) + PUSH_CREATION_INTERVAL_SECONDS;

	if (!may_have_subscriptions(a->row))
		return TM__OUTCOME__NO_PERMISSION;
	if (!e->sends_push || given->credential == NULL || push_row_find(row, given->id) != NULL)
		return TM__OUTCOME__CANNOT;
	bool is_new = is_new_client(row, given);
	int64_t burst = PUSH_CREATION_BURST + (is_new ? NEW_CLIENT_CREATIONS : 0);

	/* The last subscription is only for another credential. */
	if (!(is_new && row->n_subscriptions + 1 < PUSH_SUBSCRIPTIONS_MAX) &&
	    !subscription_fits(row, given))
		return TM__OUTCOME__LIMIT;
	if (rate_until > e->now + burst * PUSH_CREATION_INTERVAL_SECONDS)
		return TM__OUTCOME__TOO_MANY;
	Tm__PushSubscription **all =
		arena_alloc(e->arena, (row->n_subscriptions + 1) * sizeof(Tm__PushSubscription *));
	Tm__PushSubscription *s = arena_copy_message(e->arena, &given->base);

	s->stage = TM__PUSH_SUBSCRIPTION__STAGE__CREATED;
	s->created = e->now;
	s->restores = restores_in(eval_directory_row(e, PUSH_PREFIX));
	for (size_t i = 0; i < row->n_subscriptions; i++)
		all[i] = row->subscriptions[i];
	all[row->n_subscriptions++] = s;
	row->subscriptions = all;
	row->rate_until = rate_until;
	return TM__OUTCOME__DONE;
}

static Tm__Outcome update_subscription(struct evaluation *e, const Tm__PushRow *row,
				       const Tm__PushUpdate *update)
{
	Tm__PushSubscription *s = push_row_find(row, update->id);

	if (s == NULL)
		return TM__OUTCOME__GONE;
	if (update->verify)
		s->stage = TM__PUSH_SUBSCRIPTION__STAGE__VERIFIED;
	if (update->expires != 0)
		s->expires = update->expires;
	if (update->set_types) {
		s->has_types = update->has_types;
		s->n_types = update->n_types;
		s->types = update->types;
	}
	s->restores = restores_in(eval_directory_row(e, PUSH_PREFIX));
	return TM__OUTCOME__DONE;
}

/* PS2 */
static Tm__Outcome claim_codes(const Tm__PushRow *row, const Tm__ChangePush *op)
{
	for (size_t i = 0; i < op->n_send_code; i++) {
		Tm__PushSubscription *s = push_row_find(row, op->send_code[i]);

		if (s == NULL || s->stage != TM__PUSH_SUBSCRIPTION__STAGE__CREATED)
			return TM__OUTCOME__CHANGED;
		s->stage = TM__PUSH_SUBSCRIPTION__STAGE__CODE_SENT;
	}
	return TM__OUTCOME__DONE;
}

static Tm__Outcome change_row(struct evaluation *e, const struct account *a, struct edit *edit,
			      const Tm__ChangePush *op)
{
	Tm__PushRow *row = edit->row;
	int64_t now = e->now - expiry_lag(PUSH_LIFETIME_SECONDS);

	for (size_t i = row->n_subscriptions; i-- > 0;)
		if (push_end_time(row->subscriptions[i]) <= now ||
		    is_destroyed(op, row->subscriptions[i]->id))
			remove_subscription(edit, i);
	if (op->checkpoint != NULL) {
		const Tm__PushRow *checkpoint = arena_copy_message(e->arena, &op->checkpoint->base);

		row->states = checkpoint->states;
		row->n_retries = checkpoint->n_retries;
		row->retries = checkpoint->retries;
		for (size_t i = 0; !eval_knows(e, FEATURE_CREDENTIALS) && i < row->n_retries; i++)
			row->retries[i]->permanent = false;
	}
	if (op->create != NULL)
		return create_subscription(e, a, row, op->create);
	if (op->update != NULL)
		return update_subscription(e, row, op->update);
	return claim_codes(row, op);
}

enum evaluated evaluate_change_push(struct evaluation *e, const Tm__ChangePush *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_PUSH))
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	struct edit edit = begin_edit(e, a);
	Tm__Outcome outcome = change_row(e, a, &edit, op);

	if (outcome != TM__OUTCOME__DONE)
		return evaluated(e, outcome, NULL);
	size_t bytes = tm__push_row__get_packed_size(edit.row) + DIRECTORY_KEY_MAX_BYTES;

	if (bytes > DIRECTORY_ROW_MAX_BYTES)
		return evaluated(e, TM__OUTCOME__TOO_BIG, NULL);
	if (bytes + DIRECTORY_KEY_MAX_BYTES > batch_room(e->batch))
		return NEXT_BATCH;
	record_edit(e, &edit);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

/* ---- changes of the account ---- */

static bool is_revoked(const Tm__Credential *c, const Tm__AccountRow *changed,
		       enum revocation revocation)
{
	if (c == NULL || revocation == REVOKES_ALL || !may_have_subscriptions(changed))
		return true;
	if (c->kind == TM__CREDENTIAL__KIND__APP_PASSWORD)
		return logins_find_app_password(changed, c->id) == NULL;
	return revocation == REVOKES_PASSWORD && c->kind == TM__CREDENTIAL__KIND__PASSWORD &&
	       c->master[0] == '\0';
}

void eval_revoke_push(struct evaluation *e, const struct account *a, const Tm__AccountRow *changed,
		      enum revocation revocation)
{
	struct edit edit = begin_edit(e, a);

	for (size_t i = edit.row->n_subscriptions; i-- > 0;)
		if (is_revoked(edit.row->subscriptions[i]->credential, changed, revocation))
			remove_subscription(&edit, i);
	if (edit.erases)
		record_edit(e, &edit);
}

void eval_delete_push(struct evaluation *e, const struct account *a)
{
	const char *key = push_row_key(e->arena, a->name);

	if (eval_directory_row(e, key) != NULL)
		eval_directory_put(e, key, NULL);
}

/* ---- restores ---- */

Tm__Record *push_restore_record(const struct directory *d, struct arena *a)
{
	Tm__ReadDirectory any = TM__READ_DIRECTORY__INIT;
	Tm__PushRow push = TM__PUSH_ROW__INIT;
	Tm__DirectoryRow row = TM__DIRECTORY_ROW__INIT;
	Tm__DirectoryChanged change = TM__DIRECTORY_CHANGED__INIT;
	Tm__Record record = TM__RECORD__INIT;

	any.prefix = change.key = push_row_key(a, "");
	any.limit = 1;
	if (directory_page(d, &any, a)->n_entries == 0)
		return NULL;
	push.restores = restores_in(directory_get(d, PUSH_PREFIX, a)) + 1;
	row.version = push.restores;
	row.push = &push;
	change.row = &row;
	record.what_case = TM__RECORD__WHAT_DIRECTORY_CHANGED;
	record.directory_changed = &change;
	return arena_copy_message(a, &record.base);
}
