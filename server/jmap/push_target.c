/* push_target.c: sends one subscription what it lacks, one request at a time. A failed message is
 * not repeated: the retry sends the states of its own time. After a permanent error, only a new
 * change causes a request. */
#include "server/jmap/pusher_private.h"
#include "storage/base/clock.h"
#include "storage/change/push_rows.h"

#include <assert.h>
#include <stdlib.h>

enum {
	BACKOFF_MAX_SECONDS = 600,
	ACCOUNTS_PER_MESSAGE = 10, /* their states fit PUSH_TEXT_MAX_BYTES */
};

struct push_target *push_target_new(struct push_account *a, const Tm__PushRow *row, const char *id)
{
	struct push_target *t = g_new0(struct push_target, 1);
	const Tm__PushRetry *retry = push_row_retry(row, id);

	t->account = a;
	t->id = g_strdup(id);
	t->known =
		g_strdup(retry == NULL && row->states[0] != '\0' ? row->states : TOLD_STATES_NONE);
	if (retry != NULL && retry->error[0] != '\0') {
		t->failures = 1;
		t->not_before = retry->not_before;
		t->is_permanent = retry->permanent;
		t->error = g_strdup(retry->error);
	}
	return t;
}

void push_target_free(void *target)
{
	struct push_target *t = target;

	push_post_cancel(&t->post);
	g_free(t->id);
	g_free(t->known);
	g_free(t->sending);
	g_free(t->rejected);
	g_free(t->error);
	g_free(t);
}

/* ---- results ---- */

/* The clock has whole seconds, so one is added. The jitter separates the retries of subscriptions
 * that failed together. */
static void delay_retry(struct push_target *t, const struct push_result *r)
{
	int64_t backoff = MIN((int64_t)1 << MIN(t->failures, 10U), BACKOFF_MAX_SECONDS);
	int64_t now = clock_real_seconds();

	t->failures++;
	t->error = g_strdup(r->error);
	t->not_before = now + 1 + CLAMP(r->retry_after_seconds, backoff, PUSH_LIFETIME_SECONDS) +
			g_random_int_range(0, (int32_t)backoff / 2 + 2);
	if (r->retry_after_seconds > backoff) /* the next leader must wait as well */
		t->account->checkpoint_at = now;
}

/* 408 and 425 ask the client to repeat its request. */
static bool is_permanent_error(const struct push_result *r)
{
	return r->outcome == PUSH_REJECTED && r->status >= 400 && r->status != 408 &&
	       r->status != 425 && r->retry_after_seconds == 0;
}

static void on_push_result(void *target, const struct push_result *r)
{
	struct push_target *t = target;
	char *sent = g_steal_pointer(&t->sending);

	t->post = NULL;
	g_clear_pointer(&t->error, g_free);
	g_free(t->rejected);
	t->rejected = is_permanent_error(r) ? g_strdup(sent) : NULL;
	t->is_permanent = is_permanent_error(r) || sent == NULL; /* PS2 */
	if (r->outcome == PUSH_ACCEPTED)
		t->failures = 0;
	else if (r->outcome == PUSH_GONE)
		t->is_gone = true;
	else
		delay_retry(t, r);
	if (t->error != NULL && sent == NULL) /* so `account show` can explain a missing code */
		t->account->checkpoint_at = clock_real_seconds();
	if (r->outcome != PUSH_ACCEPTED || t->is_behind)
		pusher_wake(t->account, PUSH_DIRECT);
	if (r->outcome == PUSH_ACCEPTED && sent != NULL) {
		g_free(t->known);
		t->known = g_steal_pointer(&sent);
	}
	g_free(sent);
}

/* ---- messages ---- */

/* Takes the reference to `object`. */
static void post_object(struct push_target *t, const Tm__PushSubscription *s, json_t *object,
			enum push_lane lane, bool is_urgent)
{
	struct pusher *p = t->account->partition->pusher;
	char *text = json_dumps(object, JSON_COMPACT);
	const struct push_message m = {
		.config = front_config(p->front),
		.account = t->account->key,
		.url = s->url,
		.keys = { span_of(s->p256dh.data, s->p256dh.len),
			  span_of(s->auth.data, s->auth.len) },
		.text = span_str(text),
		.vapid = &p->vapid,
		.lane = lane,
		.is_urgent = is_urgent,
		.expires = push_end_time(s),
	};

	assert(t->post == NULL);
	vapid_key_load(front_options(p->front)->auth, s->key_version, &p->vapid);
	t->post = push_send(p->sender, &m, front_loop(p->front), on_push_result, t);
	free(text);
	json_decref(object);
}

void push_target_send_code(struct push_target *t, const Tm__PushSubscription *s)
{
	post_object(t, s,
		    json_pack("{s:s,s:s,s:s}", "@type", "PushVerification", "pushSubscriptionId",
			      s->id, "verificationCode", s->code),
		    PUSH_LANE_VERIFICATION, true);
}

void push_target_skip(struct push_target *t)
{
	g_free(t->known);
	t->known = told_states_id(push_states_current(t->account->states));
	t->is_behind = false;
}

/* Returns false if the news of some accounts have to wait for the next message. */
static bool collect_news(struct told_states *told, const struct told_states *current)
{
	const char *account;
	json_t *states;

	json_object_foreach (current->news, account, states) {
		if (json_object_size(told->news) == ACCOUNTS_PER_MESSAGE)
			return false;
		told_states_take_account(told, account, states);
	}
	return true;
}

static bool announces_delivery(const struct told_states *told)
{
	const char *account;
	json_t *states;

	json_object_foreach (told->news, account, states)
		if (json_object_get(states, "EmailDelivery") != NULL)
			return true;
	return false;
}

static void begin_told(struct told_states *told, const struct push_target *t,
		       const Tm__PushSubscription *s)
{
	GString *types = g_string_new(s->has_types ? "" : "*");

	for (size_t i = 0; s->has_types && i < s->n_types; i++)
		g_string_append_printf(types, "%s%s", i > 0 ? "," : "", s->types[i]);
	told_states_begin(told, push_states_current(t->account->states)->own, types->str,
			  span_str(t->known));
	(void)g_string_free(types, TRUE);
}

void push_target_send_changes(struct push_target *t, const Tm__PushSubscription *s)
{
	const struct push_states *states = t->account->states;
	struct told_states told;

	assert(s->stage == TM__PUSH_SUBSCRIPTION__STAGE__VERIFIED); /* PS2 */
	t->is_behind = true;
	if (t->post != NULL || clock_real_seconds() < t->not_before)
		return;
	begin_told(&told, t, s);
	t->is_behind = !collect_news(&told, push_states_current(states));
	/* The id of the current states omits accounts that are no longer shared. */
	char *known = told_states_id(t->is_behind || push_states_are_partial(states)
					     ? &told
					     : push_states_current(states));
	bool is_urgent = announces_delivery(&told);
	json_t *change = told_states_take_change(&told);

	told_states_end(&told);
	if (change != NULL && !t->is_behind && g_strcmp0(known, t->rejected) == 0) {
		json_decref(change);
		g_free(known);
		return;
	}
	if (change != NULL) {
		t->sending = known;
		post_object(t, s, change, t->failures > 0 ? PUSH_LANE_RETRY : PUSH_LANE_CHANGE,
			    is_urgent);
		return;
	}
	g_free(t->known);
	t->known = known;
	g_clear_pointer(&t->error, g_free);
}
