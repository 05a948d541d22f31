/* account_find.c: turn of the throttle -> row of the name -> row of the other name -> [another
 * server]. An international domain adds the row of the name's other spelling. All rows are read in
 * any case. */
#include "server/auth/account_find.h"

#include "server/auth/account_name.h"
#include "server/auth/auth_private.h"
#include "server/auth/mail_name.h"
#include "server/directory/domain_find.h"
#include "server/front/name_read.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <glib.h>

#define FIND_MAGIC 0xf17da000u

struct account_find {
	uint32_t magic;
	struct account_find_options options;
	struct auth *auth; /* NULL: nobody logs in here, so nobody waits */
	char *asker, *name, *other;
	char *respelled; /* NULL: `name` has one spelling, or the other has been read */
	Tm__AccountRow *row, *other_row; /* in `arena`; NULL: there is none */
	struct arena arena;

	struct throttle_turn turn;
	bool refused;
	struct loop_timer *timer;
	struct ask *ask; /* NULL: none is under way */
	bool second;     /* it is about the other name */
	bool asking;     /* another server: it cannot be taken back */
	bool dropped;
};

static uint64_t now_ms(const struct account_find *f)
{
	return loop_now_ms(front_loop(f->options.front));
}

static void find_free(struct account_find *f)
{
	f->magic = 0;
	g_free(f->asker);
	g_free(f->name);
	g_free(f->other);
	g_free(f->respelled);
	arena_free(&f->arena);
	g_free(f);
}

static void end(struct account_find *f, Tm__Outcome outcome, const Tm__AccountRow *row)
{
	const struct account_find_options o = f->options;
	bool unknown = outcome == TM__OUTCOME__NO_ACCOUNT;

	if (unknown)
		log_info("asked for an account that does not exist", LOG_SESSION(o.session),
			 LOG_STR("account", f->asker), LOG_STR("name", f->name));
	if (f->auth != NULL)
		throttle_over(f->auth->names, &f->turn, unknown ? THROTTLE_WRONG : THROTTLE_NOTHING,
			      now_ms(f));
	loop_timer_free(&f->timer);
	o.done(o.data, outcome, row);
	find_free(f);
}

/* ---- where it may be ---- */

static void end_with_other(struct account_find *f)
{
	end(f, f->other_row != NULL ? TM__OUTCOME__DONE : TM__OUTCOME__NO_ACCOUNT, f->other_row);
}

static void on_said(void *data, const struct users_answer *a)
{
	struct account_find *f = data;

	assert(f->magic == FIND_MAGIC && f->asking);
	if (f->dropped)
		find_free(f);
	else if (a->said == USERS_NO)
		end_with_other(f);
	else
		end(f, a->said == USERS_YES ? TM__OUTCOME__NO_ACCOUNT : TM__OUTCOME__UNAVAILABLE,
		    NULL);
}

static void on_gone(void *data)
{
	find_free(data);
}

/* It is the whole name of no account here. */
static void ask_others(struct account_find *f)
{
	struct users *u = f->auth == NULL ? NULL : f->auth->users;
	const struct users_question q = { .about = USERS_NAME, .account = f->name };
	const struct users_asker asker = {
		.loop = front_loop(f->options.front), .done = on_said, .gone = on_gone, .data = f
	};

	if (f->other == NULL || u == NULL || !users_know(u, USERS_PASSWORD)) {
		end_with_other(f);
	} else if (!users_know(u, USERS_NAME)) { /* it alone decides */
		end(f, TM__OUTCOME__NO_ACCOUNT, NULL);
	} else {
		f->asking = true;
		users_ask(u, &q, &asker);
	}
}

/* An added domain that lmtp.domains does not list never falls back to names without a domain. */
static void on_domain(void *data, struct ask *a, Tm__Outcome outcome, const Tm__DomainRow *row)
{
	struct account_find *f = data;

	(void)a;
	f->ask = NULL;
	if (outcome != TM__OUTCOME__DONE)
		end(f, outcome, NULL);
	else if (domain_is_added(row))
		end(f, TM__OUTCOME__NO_ACCOUNT, NULL);
	else
		ask_others(f);
}

static void read_row(struct account_find *f, struct ask *a, const char *name);

/* The ask has ended when this returns, unless it asks once more. */
static void on_row(void *data, struct ask *a, const Tm__ReadFrame *frame)
{
	struct account_find *f = data;
	bool there = frame->outcome == TM__OUTCOME__DONE && frame->account != NULL;
	Tm__AccountRow **row = f->second ? &f->other_row : &f->row;

	assert(f->magic == FIND_MAGIC);
	f->ask = NULL;
	if (there && *row == NULL)
		*row = arena_copy_message(&f->arena, &frame->account->base);
	if (!there && frame->outcome != TM__OUTCOME__NO_ACCOUNT && f->row == NULL) {
		end(f, frame->outcome, NULL);
	} else if (f->respelled != NULL) {
		read_row(f, a, f->respelled);
		g_clear_pointer(&f->respelled, g_free);
	} else if (!f->second && f->other != NULL) {
		f->second = true;
		read_row(f, a, f->other);
	} else if (f->row != NULL) {
		end(f, TM__OUTCOME__DONE, f->row);
	} else if (f->other != NULL && mail_domains_are_open(front_config(f->options.front))) {
		domain_find(a, strrchr(f->name, '@') + 1, on_domain, f);
		f->ask = a;
	} else {
		ask_others(f);
	}
}

static void read_row(struct account_find *f, struct ask *a, const char *name)
{
	name_read(a, &(struct name_query){ .name = name }, on_row, f);
	f->ask = a;
}

/* ---- its turn ---- */

static void take_turn(struct account_find *f, uint64_t ms);

static void on_timer(void *data)
{
	struct account_find *f = data;

	assert(f->magic == FIND_MAGIC);
	if (f->refused)
		end(f, TM__OUTCOME__LIMIT, NULL);
	else
		take_turn(f, throttle_again(f->auth->names, &f->turn, now_ms(f)));
}

static void take_turn(struct account_find *f, uint64_t ms)
{
	f->refused = ms == THROTTLE_REFUSED;
	if (ms == 0)
		read_row(f, ask_new(front_loop(f->options.front)), f->name);
	else /* who is refused hears so not from within the call that asked */
		loop_timer_start(f->timer, f->refused ? 1 : ms, 0);
}

struct account_find *account_find_begin(const struct account_find_options *o)
{
	struct account_find *f = g_new0(struct account_find, 1);
	struct span other = mail_name_short(front_config(o->front), span_str(o->name));
	const struct throttle_from from = { .address = o->asker };

	f->magic = FIND_MAGIC;
	f->options = *o;
	arena_init(&f->arena);
	f->auth = front_options(o->front)->auth;
	f->asker = g_strdup(o->asker);
	f->name = g_strdup(o->name);
	f->respelled = account_name_respelled(o->name);
	f->other = other.at == NULL ? NULL : g_strndup(other.at, other.bytes);
	f->timer = loop_timer_new(front_loop(o->front), on_timer, f);
	take_turn(f, f->auth == NULL ? 0
				     : throttle_begin(f->auth->names, &f->turn, span_str(f->asker),
						      &from, now_ms(f)));
	return f;
}

void account_find_drop(struct account_find **ff)
{
	struct account_find *f = *ff;

	*ff = NULL;
	if (f == NULL)
		return;
	assert(f->magic == FIND_MAGIC);
	ask_drop(&f->ask);
	loop_timer_free(&f->timer);
	if (f->auth != NULL) /* whoever does not wait for the answer may have heard enough */
		throttle_over(f->auth->names, &f->turn, THROTTLE_WRONG, now_ms(f));
	f->dropped = true;
	if (!f->asking)
		find_free(f);
}
