/* coordinator.c: the way of answers, news and events to the inboxes of those whom they concern.
 *
 * Nothing here is unbounded: an answer has its request (one read and one swap a partition at a
 * time), news and events come as fast as rows of etcd change. */
#include "replication/coordinator/coordinator.h"

#include "storage/base/inbox.h"
#include "storage/base/mem.h"

#include <stdlib.h>
#include <string.h>

struct told {
	struct message message; /* first */
	const struct coordinator_sink *sink;
	union {
		struct coordinator_answer answer;
		struct coordinator_event event;
		struct {
			unsigned loop;
			struct coordinator_news *news;
		} map;
	} u;
};

static void tell(const struct coordinator_sink *s, struct inbox *to,
		 void (*deliver)(struct message *m, void *receiver),
		 void (*drop)(struct message *m), const struct told *what)
{
	struct told *t = mem_alloc(sizeof(*t));

	*t = *what;
	t->message = (struct message){ .deliver = deliver, .drop = drop };
	t->sink = s;
	inbox_force_one(to, &t->message);
}

static void drop_told(struct message *m)
{
	free(m);
}

static void deliver_answer(struct message *m, void *receiver)
{
	struct told *t = (struct told *)m;

	(void)receiver;
	t->sink->answer(t->sink->data, &t->u.answer);
	free(t);
}

void coordinator_tell_answer(const struct coordinator_sink *s, const struct coordinator_answer *a)
{
	tell(s, s->loops[a->partition.v % s->loop_count], deliver_answer, drop_told,
	     &(struct told){ .u.answer = *a });
}

static void deliver_event(struct message *m, void *receiver)
{
	struct told *t = (struct told *)m;

	(void)receiver;
	t->sink->event(t->sink->data, &t->u.event);
	free(t);
}

void coordinator_tell_event(const struct coordinator_sink *s, const struct coordinator_event *e)
{
	tell(s, s->control, deliver_event, drop_told, &(struct told){ .u.event = *e });
}

static void drop_news(struct message *m)
{
	free(((struct told *)m)->u.map.news);
	free(m);
}

static void deliver_news(struct message *m, void *receiver)
{
	struct told *t = (struct told *)m;

	(void)receiver;
	t->sink->news(t->sink->data, t->u.map.loop, t->u.map.news);
	drop_news(m);
}

void coordinator_tell_news(const struct coordinator_sink *s, const struct coordinator_news *n)
{
	size_t bytes = sizeof(*n) + n->count * sizeof(n->news[0]);

	for (unsigned i = 0; n->count > 0 && i < s->loop_count; i++) {
		struct coordinator_news *copy = mem_alloc(bytes);

		memcpy(copy, n, bytes);
		tell(s, s->loops[i], deliver_news, drop_news,
		     &(struct told){ .u.map = { .loop = i, .news = copy } });
	}
}

bool configuration_eq(const struct configuration *a, const struct configuration *b)
{
	if (a->version != b->version || a->leader.v != b->leader.v ||
	    a->learner.v != b->learner.v || a->follower_count != b->follower_count)
		return false;
	for (unsigned i = 0; i < a->follower_count; i++)
		if (a->followers[i].v != b->followers[i].v)
			return false;
	if (a->former_count != b->former_count || a->loss != b->loss)
		return false;
	for (unsigned i = 0; i < RESUMPTIONS_MAX; i++)
		if (a->resumed[i].seq.v != b->resumed[i].seq.v ||
		    a->resumed[i].version != b->resumed[i].version)
			return false;
	for (unsigned i = 0; i < a->former_count; i++)
		if (a->former[i].node.v != b->former[i].node.v ||
		    a->former[i].version != b->former[i].version)
			return false;
	return true;
}

bool configuration_has_member(const struct configuration *c, node_id node)
{
	bool is = c->leader.v == node.v;

	for (unsigned i = 0; i < c->follower_count; i++)
		is = is || c->followers[i].v == node.v;
	return is && node.v != 0;
}

void configuration_add_former(struct configuration *c, struct former_member f)
{
	bool fits = f.node.v != 0 && f.version != 0 && f.version < c->version &&
		    c->former_count < FORMER_MEMBERS_MAX && !configuration_has_member(c, f.node);

	for (unsigned i = 0; i < c->former_count; i++)
		fits = fits && c->former[i].node.v != f.node.v;
	if (fits)
		c->former[c->former_count++] = f;
}

unsigned configuration_others(const struct configuration *c,
			      node_id ret[static CONFIGURATION_OTHERS_MAX])
{
	unsigned count = 0;

	for (unsigned i = 0; i < c->follower_count; i++)
		ret[count++] = c->followers[i];
	if (c->learner.v != 0)
		ret[count++] = c->learner;
	for (unsigned i = 0; i < c->former_count && count < CONFIGURATION_OTHERS_MAX; i++)
		if (c->former[i].node.v != c->learner.v)
			ret[count++] = c->former[i].node;
	return count;
}
