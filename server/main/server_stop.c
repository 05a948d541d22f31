/* server_stop.c: the end: clients get their answers and a good-bye, as long as that takes no time,
 * and the loops end. */
#include "replication/node.h"
#include "server/front/front.h"
#include "server/main/server.h"
#include "server/main/server_private.h"
#include "server/net/listener.h"
#include "server/net/net.h"
#include "server/relay/relay.h"
#include "server/sieve/sieve.h"
#include "server/status/systemd.h"
#include "storage/base/clock.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum {
	GOODBYE_MILLISECONDS = 3000,   /* for the answers under way, and to read them and the BYE */
	LAST_WORDS_MILLISECONDS = 200, /* to read a BYE that comes instead of an answer */
	ANSWERS_MILLISECONDS = 2000,   /* for what nobody is there to hear any more */
	CHANGES_MILLISECONDS = 10 * 1000, /* for admin changes and their audit entries */
	LOGINS_MILLISECONDS = 3000,       /* for the entries of master logins since then */
	STOP_MILLISECONDS = 60 * 1000,    /* for all of it: TimeoutStopSec of ops/systemd */
};

enum stop_stage {
	STOP_AFTER_ANSWERS, /* whoever waits for nothing is told good-bye, others after that */
	STOP_NOW,           /* all are */
	STOP_DROP,          /* connections are closed, whether the good-bye was read or not */
};

struct stop_message {
	struct message message;
	struct front *front;
	enum stop_stage stage;
	_Atomic unsigned *undelivered;
};

static void stop_front(struct message *m, void *receiver)
{
	struct stop_message *s = (struct stop_message *)m;

	(void)receiver;
	if (s->stage == STOP_DROP)
		net_drop_all(front_loop(s->front));
	else
		front_stop(s->front, s->stage == STOP_NOW);
	atomic_fetch_sub(s->undelivered, 1);
	free(s);
}

static void drop_stop_message(struct message *m)
{
	free(m);
}

static void tell_fronts(struct server *s, enum stop_stage stage)
{
	for (unsigned i = 0; i < s->loop_count; i++) {
		struct stop_message *m = mem_zalloc(1, sizeof(*m));

		m->message.deliver = stop_front;
		m->message.drop = drop_stop_message;
		m->front = s->fronts[i];
		m->stage = stage;
		m->undelivered = &s->undelivered_stops;
		atomic_fetch_add(m->undelivered, 1);
		inbox_force_one(loop_inbox(s->loops[i]), &m->message);
	}
}

static bool nobody_is_connected(const struct server *s)
{
	struct net_figures f;

	net_figures(s->net, &f);
	return f.connections == 0;
}

/* A client whose connection is gone stays until its op or read is answered; an upload that was
 * given up, until its chunks are. A loop that lags may still have admin requests in its inbox. */
static bool nobody_waits(const struct server *s)
{
	if (atomic_load(&s->undelivered_stops) > 0)
		return false;
	for (unsigned i = 0; i < s->loop_count; i++)
		if (front_clients(s->fronts[i]) > 0)
			return false;
	return node_is_idle(s->node);
}

static bool is_all_audited(const struct server *s)
{
	return atomic_load(&s->audits.count) == 0;
}

static void wait_for_clients(const struct server *s, bool (*done)(const struct server *s),
			     uint64_t milliseconds)
{
	uint64_t end = clock_boot_ms() + milliseconds;

	while (!done(s) && clock_boot_ms() < end)
		server_nap();
}

/* First all may have their answers, then their good-bye; then what is still asked of the stores is
 * waited for, and at last, if the disk does not answer, no longer. */
static void say_goodbye(struct server *s)
{
	for (unsigned i = 0; i < s->listener_count; i++)
		listener_stop(s->listeners[i]);
	tell_fronts(s, STOP_AFTER_ANSWERS);
	wait_for_clients(s, nobody_is_connected, GOODBYE_MILLISECONDS);
	sieve_stop(s->sieve);
	relay_stop(s->relay);
	tell_fronts(s, STOP_NOW);
	wait_for_clients(s, nobody_is_connected, LAST_WORDS_MILLISECONDS);
	tell_fronts(s, STOP_DROP);
	wait_for_clients(s, is_all_audited, LOGINS_MILLISECONDS);
	wait_for_clients(s, nobody_waits, ANSWERS_MILLISECONDS);
	if (nobody_waits(s))
		return;
	node_abandon(s->node);
	wait_for_clients(s, nobody_waits, ANSWERS_MILLISECONDS);
}

/* systemd would kill the process when TimeoutStopSec is over: it is told to wait longer. */
void server_leave(struct server *s)
{
	sigset_t enough;
	uint64_t ms = s->config.proxy.drain_ms;
	struct timespec time = { .tv_sec = (time_t)(ms / 1000),
				 .tv_nsec = (long)(ms % 1000) * 1000000 };
	char state[64];

	atomic_store(&s->leaving, true);
	if (ms == 0 || server_failed(s) || server_refused(s))
		return;
	log_info("waiting for load balancers to send clients elsewhere",
		 LOG_U64("seconds", ms / 1000));
	(void)snprintf(state, sizeof(state), "EXTEND_TIMEOUT_USEC=%llu",
		       (unsigned long long)(ms + STOP_MILLISECONDS) * 1000);
	systemd_tell(state);
	sigemptyset(&enough);
	sigaddset(&enough, SIGTERM);
	sigaddset(&enough, SIGINT);
	(void)sigtimedwait(&enough, NULL, &time);
}

/* This precedes the handover, because the other nodes may be stopping too. */
void server_finish_changes(struct server *s)
{
	atomic_store(&s->audits.is_closed, true);
	if (is_all_audited(s))
		return;
	log_info("waiting for changes and their audit entries");
	wait_for_clients(s, is_all_audited, CHANGES_MILLISECONDS);
	if (!is_all_audited(s))
		log_warn("the audit log may lack an entry",
			 LOG_STR("why", "a change or its entry is unfinished at shutdown"));
}

void server_stop_threads(struct server *s)
{
	if (!s->started) {
		for (unsigned i = 0; s->loops != NULL && i < s->loop_count; i++)
			if (s->loops[i] != NULL)
				loop_give_up(s->loops[i]);
		return;
	}
	say_goodbye(s);
	for (unsigned i = 0; i < s->loop_count; i++)
		loop_stop(s->loops[i]);
	for (unsigned i = 0; i < s->loop_count; i++)
		loop_join(s->loops[i]);
}
