/* auth_address.c: whom a client means that logs in with a mail address, bert@example.org. An
 * account that is called so comes first, here or at another server, and alone decides. Else it is
 * bert, if mail for that address comes there, and then only that account's own passwords open it.
 *
 *	row of bert@example.org -> row of bert -> [does another server know the first?] -> a step
 *
 * A name with an international domain is first replaced by the spelling that exists:
 *
 *	row of kim@xn--bcher-kva.example -> row of kim@bücher.example -> as above
 *
 * All is asked in any case, so that time does not tell which names there are. */
#include "server/auth/account_name.h"
#include "server/auth/attempt.h"
#include "server/auth/login_share.h"
#include "server/auth/mail_name.h"
#include "server/directory/domain_find.h"

#include <assert.h>
#include <glib.h>

enum { OTHER_MILLISECONDS = 1000 }; /* for a row that only time is taken for */

static char *ascii_spelling_of(const char *name)
{
	const char *at = strrchr(name, '@');

	return at == NULL || g_str_is_ascii(at) ? NULL : account_name_respelled(name);
}

/* A certificate and a token are for the name that they state; so is what a master user enters. */
void attempt_find_other(struct auth_attempt *t)
{
	struct span other = mail_name_short(front_config(t->peer.front), attempt_name(t));

	if (!t->no_such_name)
		t->ascii_name = ascii_spelling_of(t->name.at);
	if (other.at == NULL || t->imports || t->no_such_name || t->acts_for.bytes != 0 ||
	    sasl_takes_tokens(t->sasl) || strcmp(t->mechanism, "EXTERNAL") == 0)
		return;
	buf_put_span(&t->other, other);
	buf_putc(&t->other, '\0');
}

struct span attempt_ascii_name(const struct auth_attempt *t)
{
	return t->ascii_name != NULL ? span_str(t->ascii_name) : attempt_name(t);
}

/* All spellings fail together. */
struct span attempt_throttled(const struct auth_attempt *t)
{
	struct span other = mail_name_short(front_config(t->peer.front), attempt_name(t));

	return other.at == NULL ? attempt_ascii_name(t) : other;
}

static Tm__AccountRow *copy_row(const Tm__AccountRow *row)
{
	size_t bytes = tm__account_row__get_packed_size(row);
	uint8_t *packed = g_malloc(bytes + 1);

	(void)tm__account_row__pack(row, packed);
	Tm__AccountRow *copy = tm__account_row__unpack(NULL, bytes, packed);
	g_free(packed);
	assert(copy != NULL);
	return copy;
}

static void on_slow(void *data)
{
	struct auth_attempt *t = data;

	assert(t->magic == ATTEMPT_MAGIC && t->state == READING);
	front_read_cancel(&t->client, &t->read);
}

/* There is such an account: the other row is read for the time alone, which a partition without a
 * leader must not make long. */
static void limit_time(struct auth_attempt *t)
{
	struct loop *l = front_loop(t->peer.front);

	t->timer = loop_timer_new(l, on_slow, t);
	loop_timer_start(t->timer, OTHER_MILLISECONDS, 0);
}

static struct buf *wanted_name(struct auth_attempt *t)
{
	return t->entering && t->acts_for.bytes != 0 ? &t->acts_for : &t->name;
}

void attempt_find_row(struct auth_attempt *t)
{
	assert(t->respelled == NULL && !t->is_reading_respelled);
	t->respelled = account_name_respelled(wanted_name(t)->at);
	attempt_read_row(t, wanted_name(t)->at);
}

static void weigh_spelling(struct auth_attempt *t, Tm__Outcome outcome)
{
	bool exists = outcome == TM__OUTCOME__DONE;
	bool is_decided = t->is_reading_respelled && t->has_given_spelling;
	struct buf *name = wanted_name(t);

	loop_timer_free(&t->timer);
	if (!is_decided && !exists && outcome != TM__OUTCOME__NO_ACCOUNT) {
		attempt_finish(t, AUTH_UNAVAILABLE);
		return;
	}
	if (!t->is_reading_respelled) {
		t->is_reading_respelled = true;
		t->has_given_spelling = exists;
		attempt_read_row(t, t->respelled);
		if (exists)
			limit_time(t);
		return;
	}
	if (!is_decided && exists) {
		buf_reset(name);
		buf_put(name, t->respelled, strlen(t->respelled) + 1);
	}
	g_clear_pointer(&t->respelled, g_free);
	t->is_reading_respelled = false;
	attempt_read_row(t, name->at);
}

static void keep(struct auth_attempt *t, const Tm__ReadFrame *f)
{
	t->found = copy_row(f->account);
	attempt_take_own_names(t, f);
}

/* It is no account's whole name here. */
static void take_other(struct auth_attempt *t)
{
	buf_free(&t->name);
	t->name = t->other;
	t->other = (struct buf){ 0 };
}

static void go_on(struct auth_attempt *t)
{
	Tm__AccountRow *row = t->found;

	t->found = NULL;
	if (row != NULL && !t->found_whole)
		take_other(t);
	attempt_give(t, row);
	if (row != NULL)
		tm__account_row__free_unpacked(row, NULL);
}

static void drop_found(struct auth_attempt *t)
{
	if (t->found != NULL)
		tm__account_row__free_unpacked(t->found, NULL);
	t->found = NULL;
}

static void on_known(void *data, const struct users_answer *a)
{
	struct auth_attempt *t = data;

	assert(t->magic == ATTEMPT_MAGIC && t->state == ASKING);
	t->state = QUEUED;
	if (t->dropped) {
		attempt_end(t);
	} else if (a->said == USERS_UNAVAILABLE && t->found != NULL) {
		t->cause = "other-server";
		attempt_finish(t, AUTH_UNAVAILABLE);
	} else if (attempt_take_entry_name(t, a)) {
		if (a->said != USERS_NO)
			drop_found(t);
		go_on(t);
	}
}

static void on_gone(void *data)
{
	attempt_free(data);
}

/* Another server that checks passwords may know the whole name. If it can't be asked about names,
 * it alone decides. */
static void ask_others(struct auth_attempt *t)
{
	struct users *u = t->auth->users;
	const struct users_question q = { .about = USERS_NAME,
					  .account = t->name.at,
					  .login = login_share_key(t->auth, &t->peer, t->name.at) };
	const struct users_asker asker = {
		.loop = front_loop(t->peer.front), .done = on_known, .gone = on_gone, .data = t
	};

	if (u != NULL && users_know(u, USERS_PASSWORD) && users_know(u, USERS_NAME)) {
		t->state = ASKING;
		users_ask(u, &q, &asker);
		return;
	}
	if (u != NULL && users_know(u, USERS_PASSWORD))
		drop_found(t);
	go_on(t);
}

static void take_domain(struct auth_attempt *t, const Tm__DomainRow *row)
{
	if (domain_is_added(row))
		drop_found(t);
	ask_others(t);
}

static void on_domain(void *data, struct ask *a, Tm__Outcome outcome, const Tm__DomainRow *row)
{
	struct auth_attempt *t = data;

	(void)a;
	assert(t->magic == ATTEMPT_MAGIC && t->state == ASKING);
	t->state = QUEUED;
	if (t->dropped)
		attempt_end(t);
	else if (outcome != TM__OUTCOME__DONE)
		attempt_finish(t, AUTH_UNAVAILABLE);
	else
		take_domain(t, row);
}

/* An added domain that lmtp.domains does not list never falls back to names without a domain. */
static void check_domain(struct auth_attempt *t)
{
	const char *domain = strrchr(t->name.at, '@') + 1;
	const Tm__DomainRow *row = NULL;

	if (!mail_domains_are_open(front_config(t->peer.front)) ||
	    domain_cached(t->peer.front, domain, &row)) {
		take_domain(t, row);
		return;
	}
	t->state = ASKING;
	domain_find(ask_new(front_loop(t->peer.front)), domain, on_domain, t);
}

bool attempt_weigh(struct auth_attempt *t, const Tm__ReadFrame *f)
{
	bool there = f->outcome == TM__OUTCOME__DONE && f->account != NULL;

	if (t->respelled != NULL) {
		weigh_spelling(t, f->outcome);
		return true;
	}
	if (t->other.bytes == 0 || t->entering || t->is_resolving)
		return false;
	if (!there && !t->found_whole && f->outcome != TM__OUTCOME__NO_ACCOUNT) {
		attempt_finish(t, AUTH_UNAVAILABLE); /* The missing row would decide. */
		return true;
	}
	if (!t->weighing) { /* this is the row of the whole name */
		t->weighing = true;
		t->found_whole = there;
		if (there)
			keep(t, f);
		attempt_read_row(t, t->other.at);
		if (there)
			limit_time(t);
		return true;
	}
	loop_timer_free(&t->timer);
	if (!t->found_whole && there && attempt_has_password(f->account))
		keep(t, f);
	if (t->found_whole)
		go_on(t);
	else
		check_domain(t);
	return true;
}
