#include "server/jobs/sweep.h"

#include "storage/base/logfmt.h"

#include <glib.h>
#include <stddef.h>

struct sweep {
	const struct sweep_kind *kind;
	void *data;
	struct front *front;
	struct loop_alarm alarm; /* until the next round */
	unsigned seconds;

	/* Of the round. */
	unsigned partition;
	unsigned done;
	bool failed; /* in this partition */

	/* Of the page, which lives as long as its ask. */
	const Tm__AccountList *page;
	size_t next; /* of its accounts */
};

static void on_alarm(struct loop_alarm *a);

void sweep_rest(struct sweep *s)
{
	if (s->done > 0)
		log_info(s->kind->said, LOG_U64(s->kind->counted, s->done));
	if (!front_is_stopping(s->front))
		loop_alarm_set(front_loop(s->front), &s->alarm, s->seconds * 1000ull, on_alarm);
}

static void on_page(void *data, struct ask *a, const Tm__ReadFrame *f);

static void ask_page(struct sweep *s, const char *after)
{
	struct ask *a = ask_new(front_loop(s->front));
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_ACCOUNTS);

	read->partition = s->partition;
	read->accounts->after = arena_strdup(ask_arena(a), span_str(after));
	s->kind->list(s->front, read->accounts);
	ask_send_read(a, on_page, s);
}

static unsigned next_partition(const struct sweep *s, unsigned from)
{
	return s->kind->all_partitions ? from : router_next_led(front_router(s->front), from);
}

/* The next that is wanted, from s->partition on. */
static void begin_partition(struct sweep *s)
{
	const struct router *r = front_router(s->front);

	s->partition = next_partition(s, s->partition);
	while (s->partition < router_partitions(r) && s->kind->wants != NULL &&
	       !s->kind->wants(s->data, s->partition))
		s->partition = next_partition(s, s->partition + 1);
	s->failed = false;
	if (s->partition >= router_partitions(r) && s->kind->end_round != NULL)
		s->kind->end_round(s->data, s);
	else if (s->partition >= router_partitions(r) || front_is_stopping(s->front))
		sweep_rest(s);
	else if (s->kind->partition != NULL)
		s->kind->partition(s->data, s, s->partition);
	else
		ask_page(s, "");
}

static void end_partition(struct sweep *s)
{
	if (s->kind->end_partition != NULL)
		s->kind->end_partition(s->data, s->partition, !s->failed);
	s->partition++;
	begin_partition(s);
}

void sweep_next(struct sweep *s, struct ask *a)
{
	const Tm__AccountList *page = s->page;

	if (front_is_stopping(s->front))
		sweep_rest(s);
	else if (a == NULL)
		end_partition(s);
	else if (s->next < page->n_accounts)
		s->kind->account(s->data, s, a, page->accounts[s->next++]);
	else if (page->more && page->n_accounts > 0)
		ask_page(s, page->accounts[page->n_accounts - 1]->name);
	else
		end_partition(s);
}

static void on_page(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	static const Tm__AccountList nothing = TM__ACCOUNT_LIST__INIT;
	struct sweep *s = data;
	bool there = f->outcome == TM__OUTCOME__DONE && f->accounts != NULL;

	s->failed |= !there;
	s->page = arena_copy_message(ask_arena(a), there ? &f->accounts->base : &nothing.base);
	s->next = 0;
	sweep_next(s, a);
}

static void on_alarm(struct loop_alarm *a)
{
	struct sweep *s = (struct sweep *)((char *)a - offsetof(struct sweep, alarm));

	s->partition = 0;
	s->done = 0;
	if (router_knows(front_router(s->front), s->kind->needs))
		begin_partition(s);
	else
		sweep_rest(s);
}

struct front *sweep_front(const struct sweep *s)
{
	return s->front;
}

void sweep_count(struct sweep *s, unsigned done)
{
	s->done += done;
}

static void sweep_failed(struct sweep *s)
{
	s->failed = true;
}

void sweep_on_op(void *sweep, struct ask *a, const Tm__OpResult *r)
{
	struct sweep *s = sweep;

	if (r->outcome == TM__OUTCOME__DONE)
		sweep_count(s, 1);
	else if (r->outcome != TM__OUTCOME__NO_ACCOUNT)
		sweep_failed(s);
	sweep_next(s, a);
}

struct sweep *sweep_new(struct front *f, const struct sweep_kind *k, unsigned seconds, void *data)
{
	struct sweep *s = g_new0(struct sweep, 1);

	s->kind = k;
	s->data = data;
	s->front = f;
	s->seconds = seconds == 0 ? k->seconds : seconds;
	loop_alarm_set(front_loop(f), &s->alarm, s->seconds * 1000ull, on_alarm);
	return s;
}

void sweep_free(struct sweep **s)
{
	if (*s != NULL && (*s)->kind->free != NULL)
		(*s)->kind->free((*s)->data);
	g_free(*s);
	*s = NULL;
}
