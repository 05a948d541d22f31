#include "server/admin/pending.h"

#include "server/admin/exchange.h"
#include "server/auth/account_name.h"
#include "server/auth/administrators.h"
#include "server/auth/auth.h"
#include "server/auth/stored_name.h"
#include "storage/base/account_row.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/change/logins.h"

#include <glib.h>
#include <stdlib.h>

/* ---- who waits ---- */

static void accounts_release(struct account_routes *a)
{
	if (atomic_fetch_sub(&a->holders, 1) > 1)
		return;
	(void)pthread_mutex_destroy(&a->lock);
	free(a);
}

static void unlink_waiting(struct request *r)
{
	struct account_routes *a = r->pending->accounts;

	if (r->prev != NULL)
		r->prev->next = r->next;
	else
		a->waiting = r->next;
	if (r->next != NULL)
		r->next->prev = r->prev;
	r->pending->request = NULL;
	r->pending = NULL;
}

static void link_waiting(struct request *r, struct pending *p)
{
	struct account_routes *a = p->accounts;

	r->pending = p;
	r->prev = NULL;
	r->next = a->waiting;
	if (r->next != NULL)
		r->next->prev = r;
	a->waiting = r;
}

static struct pending *wait_with(struct account_routes *a, struct request *r, struct ask *ask,
				 char *name)
{
	struct pending *p = arena_alloc(ask_arena(ask), sizeof(*p));

	*p = (struct pending){
		.ask = ask, .name = name, .key = name, .given = name, .accounts = a, .request = r
	};
	p->command_ms = r->command_ms;
	ask_for_command(ask, p->command_ms);
	p->right = r->user.right;
	if (r->self != NULL)
		p->self = arena_copy_message(ask_arena(ask), &r->self->base);
	if (r->account_key != NULL)
		p->key = arena_strdup(ask_arena(ask), span_str(r->account_key));
	if (r->account_name != NULL)
		p->name = arena_strdup(ask_arena(ask), span_str(r->account_name));
	(void)pthread_mutex_lock(&a->lock);
	bool closing = a->closing;
	if (!closing) {
		link_waiting(r, p);
		r->suspended = true;
	}
	(void)pthread_mutex_unlock(&a->lock);
	if (closing) {
		request_error(r, HTTP_SERVICE_UNAVAILABLE, "the server is shutting down");
		ask_drop(&ask);
		return NULL;
	}
	atomic_fetch_add(&a->holders, 1);
	return p;
}

/* These accounts have power over all domains. A domain token that could set their passwords, or
 * create them, would gain that power. */
bool pending_is_privileged(const struct account_routes *a, const char *name)
{
	return auth_is_master(a->auth, name) ||
	       (a->administrators != NULL && administrators_has(a->administrators, name));
}

static bool is_limited(enum admin_right right)
{
	return right == ADMIN_DOMAIN || right == ADMIN_SUPPORT;
}

/* A domain administrator has rights that support lacks, such as deleting accounts. */
bool pending_outranks(Tm__AccountRole role, enum admin_right right)
{
	if (right == ADMIN_SUPPORT)
		return role != TM__ACCOUNT_ROLE__ROLE_USER;
	return right == ADMIN_DOMAIN && role >= TM__ACCOUNT_ROLE__ROLE_SUPPORT;
}

const char *pending_why_outranked(Tm__AccountRole role)
{
	return role == TM__ACCOUNT_ROLE__ROLE_DOMAIN_ADMIN
		       ? "only an operator or an administrator of the domain can change the "
			 "account of a domain administrator"
		       : "only an operator can change an account with the role support or operator";
}

/* Returns why the request may not change the account `name`, or NULL. */
static const char *protection_of(const struct account_routes *a, const struct request *r,
				 const char *name)
{
	if (!is_limited(r->user.right) || r->method[0] == '\0')
		return NULL;
	if (pending_outranks(r->account_role, r->user.right))
		return pending_why_outranked(r->account_role);
	if (pending_is_privileged(a, name) ||
	    (r->account_name != NULL && pending_is_privileged(a, r->account_name)))
		return r->own_key == NULL
			       ? "this token cannot change a master user or an administrator"
			       : "only an operator can change a master user or an administrator";
	return NULL;
}

struct pending *pending_about(struct account_routes *a, struct request *r, struct span name)
{
	struct buf normal = { 0 };

	if (account_name_normalise(name, &normal) != 0) {
		request_error(r, HTTP_BAD_REQUEST, "invalid account name");
		buf_free(&normal);
		return NULL;
	}
	struct ask *ask = ask_new(a->loop);
	char *copy = arena_strdup(ask_arena(ask), buf_span(&normal));
	const char *protection = protection_of(a, r, copy);

	buf_free(&normal);
	if (protection != NULL) {
		request_error(r, HTTP_FORBIDDEN, protection);
		ask_drop(&ask);
		return NULL;
	}
	return wait_with(a, r, ask, copy);
}

struct pending *pending_about_all(struct account_routes *a, struct request *r)
{
	struct ask *ask = ask_new(a->loop);

	return wait_with(a, r, ask, arena_strdup(ask_arena(ask), span_str("")));
}

struct ask *pending_new_ask(const struct pending *p)
{
	struct ask *ask = ask_new(p->accounts->loop);

	ask_for_command(ask, p->command_ms);
	return ask;
}

/* ---- answers ---- */

/* The request, under the lock until end_answer(); NULL: nobody waits any more. */
static struct request *begin_answer(struct pending *p)
{
	(void)pthread_mutex_lock(&p->accounts->lock);
	struct request *r = p->request;
	if (r != NULL)
		unlink_waiting(r);
	return r;
}

static void end_answer(struct pending *p, struct request *answered)
{
	struct account_routes *a = p->accounts;

	if (answered != NULL)
		exchange_resume(answered);
	(void)pthread_mutex_unlock(&a->lock);
	accounts_release(a);
}

void pending_json(struct pending *p, int status, json_t *j)
{
	struct request *r = begin_answer(p);

	if (r == NULL)
		json_decref(j);
	else
		request_gathered(r, status, j);
	end_answer(p, r);
}

void pending_document(struct pending *p, const char *type, struct buf *body)
{
	struct request *r = begin_answer(p);

	if (r != NULL) {
		r->status = HTTP_OK;
		r->type = type;
		buf_put_span(&r->answer, buf_span(body));
	}
	buf_free(body);
	end_answer(p, r);
}

void pending_error(struct pending *p, int status, const char *what)
{
	struct request *r = begin_answer(p);

	if (r != NULL)
		request_error(r, status, what);
	end_answer(p, r);
}

void pending_no_content(struct pending *p)
{
	struct request *r = begin_answer(p);

	if (r != NULL)
		r->status = HTTP_NO_CONTENT;
	end_answer(p, r);
}

void pending_authenticated(struct pending *p, const struct admin_user *user)
{
	struct request *r = begin_answer(p);

	if (r != NULL)
		r->user = *user;
	end_answer(p, r);
}

void pending_resume(struct pending *p, void (*update)(struct request *r, void *data), void *data)
{
	struct request *r = begin_answer(p);

	if (r != NULL)
		update(r, data);
	end_answer(p, r);
}

void pending_failed(struct pending *p, Tm__Outcome outcome)
{
	if (outcome == TM__OUTCOME__CANNOT)
		pending_error(p, HTTP_CONFLICT,
			      "not available until all nodes are upgraded and the cluster is "
			      "finalized");
	else if (outcome == TM__OUTCOME__NAME_EXISTS)
		pending_error(p, HTTP_CONFLICT, "the account already exists");
	else if (outcome == TM__OUTCOME__NO_ACCOUNT)
		pending_error(p, HTTP_NOT_FOUND, "no such account");
	else if (outcome == TM__OUTCOME__SIGNED_OUT && p->self != NULL)
		pending_error(p, HTTP_UNAUTHORIZED, "the session has ended; sign in again");
	else if (outcome == TM__OUTCOME__NO_ROOM)
		pending_error(p, HTTP_SERVICE_UNAVAILABLE, "the disk is full; nothing was changed");
	else if (outcome == TM__OUTCOME__UNKNOWN_FATE)
		pending_error(p, HTTP_SERVICE_UNAVAILABLE,
			      "it is unknown whether the change was made; please check");
	else
		pending_error(p, HTTP_SERVICE_UNAVAILABLE,
			      "temporarily unavailable; nothing was changed");
}

void pending_op_failed(struct pending *p, const Tm__OpResult *r)
{
	if (r->outcome != TM__OUTCOME__DOMAIN_REFUSES) {
		pending_failed(p, r->outcome);
		return;
	}
	char *why = g_strdup(r->text);

	why[0] = g_ascii_tolower(why[0]);
	pending_error(p, HTTP_CONFLICT, why);
	g_free(why);
}

static void on_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct pending *p = data;

	(void)a;
	if (f->outcome == TM__OUTCOME__DONE && f->account != NULL)
		pending_json(p, HTTP_OK, p->tell(p, f->account));
	else
		pending_failed(p, f->outcome);
}

void pending_tell_account(struct pending *p, pending_tell *tell)
{
	if (p == NULL)
		return;
	p->tell = tell;
	(void)ask_read(p->ask, p->key, TM__READ__WHAT_ACCOUNT_ROW);
	ask_send_read(p->ask, on_account, p);
}

void pending_changed(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct pending *p = data;

	(void)a;
	if (result->outcome != TM__OUTCOME__DONE) {
		pending_op_failed(p, result);
		return;
	}
	log_info(p->change, LOG_STR("account", p->name));
	pending_no_content(p);
}

/* ---- from the name to the key ---- */

/* An account that was renamed into another domain no longer belongs to the old domain's token. */
static bool is_visible(const struct request *r, const Tm__AccountRow *row)
{
	return r->user.right != ADMIN_DOMAIN ||
	       admin_user_has(&r->user, span_str(account_current_name(row)));
}

static void on_resolved(void *data, struct ask *a, const Tm__ReadFrame *f, const char *name)
{
	struct pending *p = data;
	struct request *r = begin_answer(p);

	if (r != NULL && f->account != NULL && !is_visible(r, f->account)) {
		request_error(r, HTTP_FORBIDDEN,
			      "this name belongs to an account of a different domain");
	} else if (r != NULL) {
		r->account = g_strdup(name);
		r->account_key = g_strdup(name_read_key_of(name, f, ask_arena(a)));
		r->is_alias = name_row_is_alias(f->name_row);
		if (f->account != NULL) {
			r->account_name = g_strdup(account_current_name(f->account));
			r->account_role = f->account->role;
			r->account_id = f->account->id;
			r->account_has_password = logins_have_password(f->account);
		}
	}
	end_answer(p, r);
}

static void on_stored_name(void *data, struct ask *a, const Tm__ReadFrame *f, const char *name)
{
	if (f->outcome == TM__OUTCOME__DONE || f->outcome == TM__OUTCOME__NO_ACCOUNT)
		on_resolved(data, a, f, name);
	else
		pending_failed(data, f->outcome);
}

static bool is_valid_name(struct span name)
{
	struct buf normal = { 0 };
	bool is_valid = account_name_normalise(name, &normal) == 0;

	buf_free(&normal);
	return is_valid;
}

static bool resolve(struct account_routes *a, struct request *r, struct span *name,
		    uint32_t within_ms)
{
	if (r->account != NULL) {
		*name = span_str(r->account);
		return true;
	}
	if (!is_valid_name(*name))
		return true;
	struct pending *p = pending_about(a, r, *name);

	if (p != NULL)
		stored_name_find(p->ask,
				 &(struct name_query){ .name = p->name, .within_ms = within_ms },
				 within_ms == 0 ? on_stored_name : on_resolved, p);
	return false;
}

bool pending_resolve(struct account_routes *a, struct request *r, struct span *name)
{
	return resolve(a, r, name, 0);
}

bool pending_resolve_briefly(struct account_routes *a, struct request *r, struct span *name)
{
	return resolve(a, r, name, NAME_READ_BRIEF_MILLISECONDS);
}

/* ---- life ---- */

struct account_routes *account_routes_new(const struct admin_options *o)
{
	struct account_routes *a = mem_zalloc(1, sizeof(*a));

	a->auth = o->auth;
	a->administrators = o->administrators;
	a->loop = o->loop;
	a->front = o->front;
	a->partitions = o->partitions;
	a->names = o->names;
	a->node = o->node;
	a->activity = o->activity;
	a->meters = o->meters;
	a->sieve = o->sieve;
	a->has_relay = o->has_relay;
	a->data = o->data;
	a->cluster = o->cluster;
	a->holders = 1;
	(void)pthread_mutex_init(&a->lock, NULL);
	return a;
}

void account_routes_stop(struct account_routes *a)
{
	(void)pthread_mutex_lock(&a->lock);
	a->closing = true;
	while (a->waiting != NULL) {
		struct request *r = a->waiting;
		unlink_waiting(r);
		request_error(r, HTTP_SERVICE_UNAVAILABLE, "the server is shutting down");
		exchange_resume(r);
	}
	(void)pthread_mutex_unlock(&a->lock);
}

void account_routes_free(struct account_routes **a)
{
	struct account_routes *gone = *a;

	*a = NULL;
	if (gone != NULL)
		accounts_release(gone);
}
