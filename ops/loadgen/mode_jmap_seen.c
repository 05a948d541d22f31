/* mode_jmap_seen.c: clients set and clear $seen by Email/set. In `jmap-changes` each then asks what
 * has changed since, and only that is timed. */
#include "ops/loadgen/jmap_marks.h"

#include <glib.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct follower {
	struct marker marker;
	bool is_asking;               /* for changes */
	char since[JMAP_STATE_BYTES]; /* empty: the first change only brings a state */
};

static void prepare(struct load *l)
{
	struct marks *m = l->state = bench_alloc(1, sizeof(*m));

	marks_make(l, m, jmap_accounts_open(l));
	for (unsigned i = 0; i < l->options->clients; i++) {
		struct follower *f = l->clients[i].state = bench_alloc(1, sizeof(*f));

		f->marker = marker_of_client(&l->clients[i], m);
	}
}

static bool next(struct client *c)
{
	struct follower *f = c->state;

	f->is_asking = false;
	marker_post(&f->marker, c);
	return true;
}

static enum answer answered(struct client *c, char *answer)
{
	struct follower *f = c->state;

	return marker_answered(&f->marker, c, answer) ? ANSWER_COUNTS : ANSWER_NO;
}

static void verify(struct load *l)
{
	marks_verify(l, l->state);
}

static void release(struct load *l)
{
	marks_free(l, l->state);
	free(l->state);
}

const struct mode mode_jmap_seen_shared = {
	.name = "jmap-seen-shared",
	.what = "all clients set and clear $seen in one account, by Email/set",
	.wants = SPEAKS_JMAP | SHARED_ACCOUNT,
	.prepare = prepare,
	.enter = jmap_enter,
	.next = next,
	.answered = answered,
	.verify = verify,
	.free = release,
};

const struct mode mode_jmap_seen_own = {
	.name = "jmap-seen-own",
	.what = "as jmap-seen-shared, with one account per client",
	.wants = SPEAKS_JMAP,
	.prepare = prepare,
	.enter = jmap_enter,
	.next = next,
	.answered = answered,
	.verify = verify,
	.free = release,
};

/* ---- changes ---- */

/* Its own change is told, and nothing else if it is alone in the account. */
static bool are_changes_right(const struct client *c, const json_t *changes)
{
	const struct marker *k = &((const struct follower *)c->state)->marker;
	const json_t *updated = json_object_get(changes, "updated");
	bool is_told = !k->is_certain;
	bool is_alone = k->step == 1 && c->load->options->at_command == NULL;

	for (size_t i = 0; i < json_array_size(updated); i++)
		if (g_strcmp0(json_string_value(json_array_get(updated, i)),
			      k->account->emails[k->n]) == 0)
			is_told = true;
	return is_told && (!is_alone || json_array_size(updated) == 1) &&
	       json_array_size(json_object_get(changes, "created")) == 0 &&
	       json_array_size(json_object_get(changes, "destroyed")) == 0;
}

static enum answer changes_told(struct client *c, const char *answer)
{
	struct follower *f = c->state;
	json_t *all = json_loads(answer, 0, NULL);
	const json_t *changes = jmap_response(all, 0, "Email/changes");
	bool is_answered = changes != NULL && jmap_string_of(answer, "\"newState\"", f->since);

	if (is_answered && !are_changes_right(c, changes))
		load_wrong(c->load, &c->load->wrong,
			   "client %u changed %s, but Email/changes returned %s", c->index,
			   f->marker.account->emails[f->marker.n], answer);
	json_decref(all);
	return is_answered ? ANSWER_COUNTS : ANSWER_NO;
}

static enum answer changes_answered(struct client *c, char *answer)
{
	struct follower *f = c->state;
	char call[TEXT_MAX_BYTES];

	if (f->is_asking)
		return changes_told(c, answer);
	if (!marker_answered(&f->marker, c, answer))
		return ANSWER_NO;
	if (f->since[0] == '\0') {
		memcpy(f->since, f->marker.state, sizeof(f->since));
		return ANSWER_OTHER;
	}
	(void)snprintf(call, sizeof(call),
		       "[\"Email/changes\",{\"accountId\":\"%s\",\"sinceState\":\"%s\"},\"c\"]",
		       f->marker.account->id, f->since);
	jmap_post(&c->wire, f->marker.account, call);
	f->is_asking = true;
	c->intended_us = now_us();
	return ANSWER_MORE;
}

const struct mode mode_jmap_changes = {
	.name = "jmap-changes",
	.what = "Email/changes after one change",
	.wants = SPEAKS_JMAP,
	.prepare = prepare,
	.enter = jmap_enter,
	.next = next,
	.answered = changes_answered,
	.verify = verify,
	.free = release,
};
