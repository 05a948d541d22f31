#include "server/directory/directory_client.h"

#include "storage/base/workpool.h"

#include <glib.h>
#include <pthread.h>

struct directory_client {
	struct loop *loop;
	enum feature needs;
	uint32_t read_ms;

	pthread_mutex_t lock;
	pthread_cond_t answered;
	bool is_stopped;
};

/* On the caller's stack. Once the client is stopped, the caller may have returned. */
struct call_result {
	bool is_answered;
	Tm__Outcome outcome;
	struct arena *arena;
	Tm__DirectoryPage *page;
};

/* In the arena of the ask. */
struct blocking_call {
	struct directory_client *client;
	struct call_result *result;
};

struct directory_client *directory_client_new(struct loop *l, enum feature needs, uint32_t read_ms)
{
	struct directory_client *c = g_new(struct directory_client, 1);

	*c = (struct directory_client){ .loop = l, .needs = needs, .read_ms = read_ms };
	(void)pthread_mutex_init(&c->lock, NULL);
	(void)pthread_cond_init(&c->answered, NULL);
	return c;
}

void directory_client_stop(struct directory_client *c)
{
	(void)pthread_mutex_lock(&c->lock);
	c->is_stopped = true;
	(void)pthread_cond_broadcast(&c->answered);
	(void)pthread_mutex_unlock(&c->lock);
}

void directory_client_free(struct directory_client *c)
{
	(void)pthread_cond_destroy(&c->answered);
	(void)pthread_mutex_destroy(&c->lock);
	g_free(c);
}

static void complete_call(const struct blocking_call *call, Tm__Outcome outcome,
			  const Tm__DirectoryPage *page)
{
	struct directory_client *c = call->client;

	(void)pthread_mutex_lock(&c->lock);
	if (!c->is_stopped) {
		call->result->is_answered = true;
		call->result->outcome = outcome;
		if (page != NULL)
			call->result->page = arena_copy_message(call->result->arena, &page->base);
		(void)pthread_cond_broadcast(&c->answered);
	}
	(void)pthread_mutex_unlock(&c->lock);
}

static void on_call_frame(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	bool lacks_page = f->outcome == TM__OUTCOME__DONE && f->directory == NULL;

	(void)a;
	complete_call(data, lacks_page ? TM__OUTCOME__UNAVAILABLE : f->outcome, f->directory);
}

static void on_call_result(void *data, struct ask *a, const Tm__OpResult *r)
{
	(void)a;
	complete_call(data, r->outcome, NULL);
}

/* The question is a read if the result has an arena. */
static void send_and_wait(struct directory_client *c, struct ask *a, struct call_result *result)
{
	struct blocking_call *call = arena_alloc(ask_arena(a), sizeof(*call));

	*call = (struct blocking_call){ c, result };
	ask_needs(a, c->needs);
	if (result->arena != NULL)
		ask_send_read(a, on_call_frame, call);
	else
		ask_send_op(a, on_call_result, call);
	workpool_wait_begin();
	(void)pthread_mutex_lock(&c->lock);
	while (!result->is_answered && !c->is_stopped)
		(void)pthread_cond_wait(&c->answered, &c->lock);
	(void)pthread_mutex_unlock(&c->lock);
	workpool_wait_end();
}

Tm__Outcome directory_client_page(struct directory_client *c, const char *home, unsigned partition,
				  const Tm__ReadDirectory *query, struct arena *a,
				  Tm__DirectoryPage **ret)
{
	struct call_result result = { .outcome = TM__OUTCOME__UNAVAILABLE,
				      .arena = a,
				      .page = arena_alloc(a, sizeof(Tm__DirectoryPage)) };
	struct ask *ask = ask_new(c->loop);
	Tm__ReadDirectory *copy = arena_copy_message(ask_arena(ask), &query->base);

	tm__directory_page__init(result.page);
	if (home != NULL) {
		ask_read(ask, home, TM__READ__WHAT_DIRECTORY)->directory = copy;
	} else {
		Tm__Read *read = ask_read(ask, NULL, TM__READ__WHAT_DIRECTORY_SCAN);

		read->partition = partition;
		read->directory_scan = copy;
	}
	ask_within(ask, c->read_ms);
	send_and_wait(c, ask, &result);
	*ret = result.page;
	return result.outcome;
}

Tm__Outcome directory_client_row(struct directory_client *c, const char *home, const char *key,
				 struct arena *a, Tm__DirectoryRow **ret)
{
	Tm__ReadDirectory query = TM__READ_DIRECTORY__INIT;
	Tm__DirectoryPage *page;

	query.key = arena_strdup(a, span_str(key));
	Tm__Outcome outcome = directory_client_page(c, home, 0, &query, a, &page);

	if (page->n_entries > 0) {
		*ret = page->entries[0]->row;
	} else {
		*ret = arena_alloc(a, sizeof(**ret));
		tm__directory_row__init(*ret);
	}
	return outcome;
}

Tm__Outcome directory_client_change(struct directory_client *c, const char *home,
				    const Tm__ChangeDirectory *change)
{
	struct call_result result = { .outcome = TM__OUTCOME__UNKNOWN_FATE };
	struct ask *a = ask_new(c->loop);
	Tm__Op *op = ask_op(a, home, TM__OP__WHAT_CHANGE_DIRECTORY);

	op->change_directory = arena_copy_message(ask_arena(a), &change->base);
	send_and_wait(c, a, &result);
	return result.outcome;
}
