/* push_account.c: one check of an account.
 *
 *	read the states -> read the row -> check master users -> send -> write the row, if necessary
 *
 * The row is read last and for every check, so nothing is sent to a subscription that had ended by
 * then, and no change after a verification counts as one before it. */
#include "server/auth/auth.h"
#include "server/directory/directory_ask.h"
#include "server/front/name_read.h"
#include "server/jmap/pusher_private.h"
#include "storage/base/clock.h"
#include "storage/base/expiry_clock.h"
#include "storage/base/metrics.h"
#include "storage/change/logins.h"
#include "storage/change/push_rows.h"

#include <assert.h>

enum {
	CHECKPOINT_SECONDS = 30, /* a new leader repeats the messages of about this time */
	RECHECK_SECONDS = 2,     /* after a failed read or write */
};

/* In the arena of the account's ask, which is wiped. */
struct push_check {
	struct push_account *account;
	const Tm__PushRow *row;
	size_t next;        /* the subscription whose master user is checked */
	uint32_t unchecked; /* a bit for each subscription whose master user could not be read */
	Tm__ChangePush *op; /* what has to be written */
	int64_t next_check; /* unix seconds */
};
static_assert(PUSH_SUBSCRIPTIONS_MAX <= 32, "each subscription has a bit");

static struct pusher *pusher_of(const struct push_account *a)
{
	return a->partition->pusher;
}

/* ---- the end of a check ---- */

static void count_subscriptions(struct push_account *a, size_t count)
{
	gauge_add(pusher_of(a)->subscriptions, (int64_t)count - (int64_t)a->subscription_count);
	a->subscription_count = count;
}

static void drop_progress(struct push_account *a)
{
	push_states_free(&a->states);
	g_clear_pointer(&a->targets, g_ptr_array_unref);
	a->has_new_states = false;
	a->checkpoint_at = 0;
}

void push_account_stop(struct push_account *a)
{
	ask_drop(&a->ask);
	drop_progress(a);
	count_subscriptions(a, 0);
	loop_alarm_clear(front_loop(pusher_of(a)->front), &a->alarm);
}

static void on_account_alarm(struct loop_alarm *alarm)
{
	pusher_wake((struct push_account *)alarm, PUSH_INDIRECT);
}

static void read_push_row(struct push_account *a);

/* Ends the check within a callback of its ask. The next one is at the latest at the unix time. */
static void end_check(struct push_account *a, int64_t next_check)
{
	int64_t seconds = CLAMP(next_check - clock_real_seconds(), 1, PUSH_LIFETIME_SECONDS);

	loop_alarm_set(front_loop(pusher_of(a)->front), &a->alarm, (uint64_t)seconds * 1000,
		       on_account_alarm);
	if (a->has_new_states) {
		read_push_row(a);
		return;
	}
	a->ask = NULL;
	pusher_checked(a, true);
}

static void end_failed_check(struct push_account *a)
{
	a->has_new_states = false;
	end_check(a, clock_real_seconds() + RECHECK_SECONDS);
}

/* ---- targets ---- */

static struct push_target *target_of(const struct push_check *k, const Tm__PushSubscription *s)
{
	GPtrArray *targets = k->account->targets;

	for (guint i = 0; i < targets->len; i++)
		if (strcmp(((struct push_target *)targets->pdata[i])->id, s->id) == 0)
			return targets->pdata[i];
	g_ptr_array_add(targets, push_target_new(k->account, k->row, s->id));
	return targets->pdata[targets->len - 1];
}

static void drop_ended_targets(const struct push_check *k)
{
	GPtrArray *targets = k->account->targets;

	for (guint i = targets->len; i-- > 0;)
		if (push_row_find(k->row, ((struct push_target *)targets->pdata[i])->id) == NULL)
			(void)g_ptr_array_remove_index(targets, i);
}

static void check_again_at(struct push_check *k, int64_t when)
{
	k->next_check = MIN(k->next_check, when);
}

/* RFC 9749, section 5. A higher version is from a node that has reloaded first. */
static bool has_old_key(struct pusher *p, const Tm__PushSubscription *s)
{
	if (s->key_version < front_config(p->front)->push.key_version)
		return true;
	vapid_key_load(front_options(p->front)->auth, s->key_version, &p->vapid);
	return p->vapid.hash != s->key_hash;
}

static void add_id(struct arena *arena, char ***ids, size_t *count, char *id)
{
	*ids = arena_more(arena, *ids, *count, sizeof(**ids));
	(*ids)[(*count)++] = id;
}

static void serve_subscription(struct push_check *k, size_t index)
{
	const struct push_account *a = k->account;
	const Tm__PushSubscription *s = k->row->subscriptions[index];
	struct push_target *t = target_of(k, s);
	int64_t now = clock_real_seconds(), lag = expiry_lag(PUSH_LIFETIME_SECONDS);
	bool is_paused = s->restores < a->partition->restores &&
			 !front_config(pusher_of(a)->front)->push.resume_restored;

	if (t->is_gone || push_end_time(s) <= now - lag || has_old_key(pusher_of(a), s)) {
		push_post_cancel(&t->post);
		t->is_gone = true;
		add_id(ask_arena(a->ask), &k->op->destroy, &k->op->n_destroy, s->id);
		return;
	}
	if (push_end_time(s) <= now) { /* by a clock that may be wrong */
		check_again_at(k, now + RECHECK_SECONDS);
		return;
	}
	check_again_at(k, push_end_time(s));
	if ((k->unchecked >> index & 1) != 0) {
		t->is_behind = true;
		check_again_at(k, now + RECHECK_SECONDS);
	} else if (is_paused || s->stage != TM__PUSH_SUBSCRIPTION__STAGE__VERIFIED) {
		push_target_skip(t);
		if (!is_paused && s->stage == TM__PUSH_SUBSCRIPTION__STAGE__CREATED)
			add_id(ask_arena(a->ask), &k->op->send_code, &k->op->n_send_code, s->id);
	} else {
		push_target_send_changes(t, s);
		if (t->is_behind && t->post == NULL)
			check_again_at(k, t->not_before);
	}
}

/* ---- the checkpoint ---- */

static Tm__PushRow *make_checkpoint(const struct push_check *k)
{
	const struct push_account *a = k->account;
	struct arena *arena = ask_arena(a->ask);
	Tm__PushRow *c = arena_alloc(arena, sizeof(*c));
	char *states = told_states_id(push_states_current(a->states));

	tm__push_row__init(c);
	/* The previous checkpoint is safer than one without some of the shared accounts. */
	c->states = push_states_are_partial(a->states) && k->row->states[0] != '\0'
			    ? k->row->states
			    : arena_strdup(arena, span_str(states));
	c->retries = arena_alloc(arena, (a->targets->len + 1) * sizeof(Tm__PushRetry *));
	for (guint i = 0; i < a->targets->len; i++) {
		const struct push_target *t = a->targets->pdata[i];

		if (!t->is_behind && t->sending == NULL && t->error == NULL)
			continue;
		Tm__PushRetry *retry = c->retries[c->n_retries++] =
			arena_alloc(arena, sizeof(*retry));

		tm__push_retry__init(retry);
		retry->subscription = arena_strdup(arena, span_str(t->id));
		retry->not_before = t->not_before;
		retry->permanent = t->is_permanent;
		retry->error = arena_strdup(arena, span_str(t->error == NULL ? "" : t->error));
	}
	g_free(states);
	return c;
}

static bool is_stored(const Tm__PushRow *checkpoint, const Tm__PushRow *row)
{
	for (size_t i = 0; i < checkpoint->n_retries; i++) {
		const Tm__PushRetry *retry = checkpoint->retries[i];
		const Tm__PushRetry *stored = push_row_retry(row, retry->subscription);

		if (stored == NULL || stored->not_before != retry->not_before)
			return false;
	}
	return checkpoint->n_retries == row->n_retries &&
	       strcmp(checkpoint->states, row->states) == 0;
}

static bool has_posts(const struct push_account *a)
{
	for (guint i = 0; i < a->targets->len; i++)
		if (((const struct push_target *)a->targets->pdata[i])->post != NULL)
			return true;
	return false;
}

/* Returns whether the checkpoint has to be written now. */
static bool plan_checkpoint(struct push_check *k)
{
	struct push_account *a = k->account;
	int64_t now = clock_real_seconds();
	bool is_current = k->row->n_subscriptions == 0 || is_stored(k->op->checkpoint, k->row);

	if (is_current && !has_posts(a)) {
		a->checkpoint_at = 0;
		return false;
	}
	bool is_due = a->checkpoint_at != 0 && a->checkpoint_at <= now;

	if (a->checkpoint_at == 0 || is_due)
		a->checkpoint_at = now + CHECKPOINT_SECONDS;
	check_again_at(k, a->checkpoint_at);
	return is_due && !is_current;
}

/* ---- writing the row ---- */

static void on_row_written(void *data, struct ask *ask, const Tm__OpResult *r)
{
	const struct push_check *k = data;

	(void)ask;
	if (r->outcome != TM__OUTCOME__DONE) {
		end_failed_check(k->account);
		return;
	}
	for (size_t i = 0; i < k->op->n_send_code; i++) {
		const Tm__PushSubscription *s = push_row_find(k->row, k->op->send_code[i]);

		push_target_send_code(target_of(k, s), s);
	}
	end_check(k->account, k->next_check);
}

static void serve_subscriptions(struct push_check *k)
{
	struct push_account *a = k->account;
	bool is_empty = k->row->n_subscriptions == 0;

	a->has_new_states = false;
	drop_ended_targets(k);
	for (size_t i = 0; i < k->row->n_subscriptions; i++)
		serve_subscription(k, i);
	if (is_empty)
		check_again_at(k, k->row->rate_until);
	k->op->checkpoint = make_checkpoint(k);
	if (plan_checkpoint(k) || k->op->n_destroy + k->op->n_send_code > 0 ||
	    (is_empty && k->row->rate_until <= clock_real_seconds())) {
		Tm__Op *op = ask_op(a->ask, a->key, TM__OP__WHAT_CHANGE_PUSH);

		op->change_push = k->op;
		op->account_id = k->row->account;
		ask_send_op(a->ask, on_row_written, k);
		return;
	}
	if (is_empty || (a->checkpoint_at == 0 && k->op->checkpoint->n_retries == 0 &&
			 !push_states_watch_shares(a->states)))
		drop_progress(a);
	end_check(a, k->next_check);
}

/* ---- master users (PS1) ---- */

static void check_next_master(struct push_check *k);

static void on_master_row(void *data, struct ask *ask, const Tm__ReadFrame *f)
{
	struct push_check *k = data;
	const Tm__PushSubscription *s = k->row->subscriptions[k->next];

	(void)ask;
	if (f->outcome != TM__OUTCOME__DONE && f->outcome != TM__OUTCOME__NO_ACCOUNT)
		k->unchecked |= 1U << k->next;
	else if (s->credential->master_stamp != (f->account == NULL ? 0 : logins_stamp(f->account)))
		target_of(k, s)->is_gone = true;
	k->next++;
	check_next_master(k);
}

static void check_next_master(struct push_check *k)
{
	const struct auth *auth = front_options(pusher_of(k->account)->front)->auth;

	for (; k->next < k->row->n_subscriptions; k->next++) {
		const Tm__PushSubscription *s = k->row->subscriptions[k->next];
		const struct name_query query = { .name = s->credential->master,
						  .within_ms = NAME_READ_BRIEF_MILLISECONDS };

		if (query.name[0] == '\0')
			continue;
		if (auth_is_master(auth, query.name)) {
			name_read(k->account->ask, &query, on_master_row, k);
			return;
		}
		target_of(k, s)->is_gone = true;
	}
	serve_subscriptions(k);
}

/* ---- reading ---- */

static void on_orphan_deleted(void *account, struct ask *ask, const Tm__OpResult *r)
{
	(void)ask;
	(void)r;
	end_failed_check(account);
}

/* An earlier release has deleted the row's account, unless the states are out of date. */
static void delete_orphan(struct push_account *a, const Tm__DirectoryRow *row)
{
	if (a->due != PUSH_NOT_DUE) {
		end_failed_check(a);
		return;
	}
	directory_ask_change(a->ask, a->key, push_row_key(ask_arena(a->ask), a->key), row->version,
			     NULL);
	ask_send_op(a->ask, on_orphan_deleted, a);
}

static void on_push_row(void *account, struct ask *ask, const Tm__ReadFrame *f)
{
	struct push_account *a = account;
	const Tm__DirectoryRow *row = directory_row_of(f);

	if (f->outcome != TM__OUTCOME__DONE) {
		end_failed_check(a);
	} else if (row == NULL) {
		a->ask = NULL;
		push_account_stop(a);
		pusher_checked(a, false);
	} else if (row->push == NULL || row->push->account != push_states_account(a->states)) {
		delete_orphan(a, row);
	} else {
		struct push_check *k = arena_zalloc(ask_arena(ask), sizeof(*k));

		k->account = a;
		k->row = arena_copy_message(ask_arena(ask), &row->push->base);
		k->op = arena_alloc(ask_arena(ask), sizeof(*k->op));
		k->next_check = INT64_MAX;
		tm__change_push__init(k->op);
		count_subscriptions(a, k->row->n_subscriptions);
		check_next_master(k);
	}
}

static void read_push_row(struct push_account *a)
{
	directory_ask_row(a->ask, a->key, push_row_key(ask_arena(a->ask), a->key));
	ask_send_read(a->ask, on_push_row, a);
}

static void on_states_read(void *account, struct ask *ask, Tm__Outcome outcome)
{
	(void)ask;
	if (outcome == TM__OUTCOME__DONE || outcome == TM__OUTCOME__NO_ACCOUNT)
		read_push_row(account);
	else
		end_failed_check(account);
}

static void on_share_changed(void *account)
{
	pusher_wake(account, PUSH_INDIRECT);
}

/* The check that has asked for the state does not wait for it, and may have ended. */
static void on_share_answered(void *account, bool differs)
{
	struct push_account *a = account;

	(void)differs;
	a->has_new_states = true;
	if (a->ask != NULL)
		return;
	a->ask = ask_new(front_loop(pusher_of(a)->front));
	read_push_row(a);
}

void push_account_check(struct push_account *a)
{
	const struct pusher *p = pusher_of(a);

	assert(a->ask == NULL && a->partition->is_scanned);
	if (a->states == NULL) {
		a->states = push_states_new(&(struct push_states_owner){
			p->front, a->key, p->capabilities, a, on_states_read, on_share_changed,
			on_share_answered });
		a->targets = g_ptr_array_new_with_free_func(push_target_free);
	}
	a->ask = ask_new(front_loop(p->front));
	push_states_read(a->states, a->ask);
}
