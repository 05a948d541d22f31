#include "server/auth/newcomer.h"

#include "server/auth/account_name.h"
#include "server/auth/auth.h"
#include "server/auth/binding.h"
#include "server/auth/binding_check.h"
#include "server/auth/entry_account.h"
#include "server/auth/stored_name.h"
#include "server/directory/members.h"
#include "server/front/ask.h"
#include "storage/base/account_row.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <glib.h>

#define NEWCOMER_MAGIC 0x3e3c03e7u

struct coming {
	uint32_t magic;
	struct front *front;
	struct users *users;
	struct newcomer_asker asker;
	char *account;
	char *asked;
	bool is_cached, skips_cache;
	bool is_vouched_for; /* by a token, so no entry is needed */
};

static bool may_create(const struct front *f)
{
	return auth_newcomers(front_options(f)->auth) != NULL;
}

struct users *newcomer_server(const struct front *f)
{
	struct users *directory = binding_directory(f);

	if (may_create(f))
		return auth_newcomers(front_options(f)->auth);
	return directory != NULL && users_directory_state(directory) == DIRECTORY_ANSWERS
		       ? directory
		       : NULL;
}

static void end(struct coming *n, enum newcomer how)
{
	struct newcomer_asker asker = n->asker;

	assert(n->magic == NEWCOMER_MAGIC);
	char *account = n->account;
	n->magic = 0;
	g_free(n->asked);
	g_free(n);
	asker.done(asker.data, how, account);
	g_free(account);
}

static void on_created(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct coming *n = data;
	bool made = result->outcome == TM__OUTCOME__DONE;

	(void)a;
	if (made)
		log_info("account created, as another server knows it",
			 LOG_STR("account", n->account));
	else if (result->outcome == TM__OUTCOME__DOMAIN_REFUSES)
		log_warn("cannot create an account that another server knows",
			 LOG_STR("account", n->account), LOG_STR("why", result->text));
	end(n, made || result->outcome == TM__OUTCOME__NAME_EXISTS ? NEWCOMER_HERE
								   : NEWCOMER_UNAVAILABLE);
}

/* Without a password: the other server has it. */
static void on_stored_name(void *data, struct ask *a, const Tm__ReadFrame *f, const char *name)
{
	struct coming *n = data;
	Tm__Outcome outcome = f->outcome;

	g_free(n->account);
	n->account = g_strdup(name);
	if (outcome != TM__OUTCOME__NO_ACCOUNT) {
		end(n, outcome == TM__OUTCOME__DONE ? NEWCOMER_HERE : NEWCOMER_UNAVAILABLE);
		return;
	}
	(void)ask_op(a, n->account, TM__OP__WHAT_CREATE_ACCOUNT);
	member_send_op(a, on_created, n);
}

/* The account may already exist under the other spelling of its domain. */
static void create(struct coming *n)
{
	if (!may_create(n->front)) {
		end(n, NEWCOMER_UNKNOWN);
		return;
	}
	stored_name_find(ask_new(front_loop(n->front)), &(struct name_query){ .name = n->account },
			 on_stored_name, n);
}

static struct coming *coming_new(struct front *f, const char *account,
				 const struct newcomer_asker *a)
{
	struct coming *n = g_new0(struct coming, 1);

	n->magic = NEWCOMER_MAGIC;
	n->front = f;
	n->asker = *a;
	n->account = g_strdup(account);
	n->asked = g_strdup(account);
	return n;
}

void newcomer_make(struct front *f, const char *account, const struct newcomer_asker *a)
{
	create(coming_new(f, account, a));
}

/* An address may be another name of somebody: his mail belongs where he logs in. */
static bool take_called(struct coming *n, const char *called)
{
	struct buf name = { 0 };
	bool good = account_name_normalise(span_str(called), &name) == OK &&
		    account_name_fault(buf_span(&name)) == NULL;

	if (good) {
		g_free(n->account);
		n->account = g_strndup(name.at, name.bytes);
	}
	buf_free(&name);
	return good;
}

static void on_gone(void *data)
{
	struct coming *n = data;

	n->asker.gone(n->asker.data);
	g_free(n->account);
	g_free(n->asked);
	g_free(n);
}

static void ask_about_newcomer(struct coming *n);

/* A cached entry is outdated if its account has lost the name, or its user. */
static void on_account_of_newcomer(void *data, enum entry_account how, const Tm__AccountRow *row)
{
	struct coming *n = data;
	bool is_outdated =
		how == ENTRY_BOUND && n->is_cached &&
		(row->binding->removed_by[0] != '\0' || !account_answers_to(row, n->account));

	if (is_outdated && !n->skips_cache) {
		n->skips_cache = true;
		ask_about_newcomer(n);
	} else if (how == ENTRY_BOUND && !is_outdated) {
		g_free(n->account);
		n->account = g_strdup(account_current_name(row));
		end(n, NEWCOMER_HERE);
	} else if (how == ENTRY_UNBOUND || how == ENTRY_AMBIGUOUS) {
		create(n);
	} else {
		if (how == ENTRY_NAME_TAKEN) /* The check reports the case to the operator. */
			binding_check(n->front, &(struct binding_request){ .key = row->name,
									   .id = { row->id } });
		end(n, NEWCOMER_UNAVAILABLE);
	}
}

static void on_said(void *data, const struct users_answer *a)
{
	struct coming *n = data;
	enum users_said said = a->said;

	n->is_cached = a->is_cached;
	if (said == USERS_YES && !n->is_vouched_for && !take_called(n, a->account))
		said = USERS_NO;
	if (!may_create(n->front) &&
	    (said != USERS_YES || !account_name_same(n->account, n->asked)))
		said = USERS_NO;
	if (said == USERS_YES && a->entry != NULL && binding_directory(n->front) != NULL)
		entry_account_find(n->front, a->entry, a->account, NULL, true,
				   &(struct entry_requester){ on_account_of_newcomer, on_gone, n });
	else if (said == USERS_YES || (said == USERS_NO && n->is_vouched_for))
		create(n);
	else
		end(n, said == USERS_NO ? NEWCOMER_UNKNOWN : NEWCOMER_UNAVAILABLE);
}

static void ask_about_newcomer(struct coming *n)
{
	const struct users_question q = { .about = USERS_NAME,
					  .account = n->asked,
					  .skips_cache = n->skips_cache };
	const struct users_asker asker = {
		.loop = front_loop(n->front), .done = on_said, .gone = on_gone, .data = n
	};

	users_ask(n->users, &q, &asker);
}

void newcomer_find(struct users *u, struct front *f, const char *account,
		   const struct newcomer_asker *a)
{
	struct coming *n = coming_new(f, account, a);

	n->users = u;
	ask_about_newcomer(n);
}

void newcomer_find_or_make(struct users *u, struct front *f, const char *account,
			   const struct newcomer_asker *a)
{
	struct coming *n = coming_new(f, account, a);

	n->is_vouched_for = true;
	n->users = u;
	ask_about_newcomer(n);
}
