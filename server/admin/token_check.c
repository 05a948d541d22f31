#include "server/admin/token_check.h"

#include "server/admin/stored_token.h"
#include "server/directory/directory_ask.h"
#include "server/directory/domain_find.h"
#include "storage/base/clock.h"
#include "storage/change/ended_sessions.h"
#include "storage/change/logins.h"

#include <assert.h>

/* In the arena of its ask. */
struct token_check {
	struct pending *pending;
	struct span token;
	struct admin_user user;
	const Tm__TokenRow *row;           /* NULL for a token from the file */
	const Tm__ConsoleSession *session; /* NULL unless the token is from a cookie */
};

static void reject(const struct token_check *c)
{
	pending_authenticated(c->pending, &(const struct admin_user){ .right = ADMIN_NOTHING });
}

/* A token from the file has no domain number, so its time of creation decides. */
static bool is_void(const struct token_check *c, const Tm__DomainRow *domain)
{
	if (c->row != NULL)
		return stored_token_is_void(c->row, domain);
	return domain != NULL && domain->deleted != 0 &&
	       (token_domain_is_gone(domain) || c->user.created_ms <= domain->deleted);
}

static void on_token_domain(void *data, struct ask *a, Tm__Outcome outcome,
			    const Tm__DomainRow *domain)
{
	const struct token_check *c = data;

	(void)a;
	if (outcome != TM__OUTCOME__DONE)
		pending_failed(c->pending, TM__OUTCOME__UNAVAILABLE);
	else if (is_void(c, domain))
		reject(c);
	else
		pending_authenticated(c->pending, &c->user);
}

/* The write names the row's version, so it cannot bring a revoked token back. */
static void record_token_use(const struct token_check *c, uint64_t version)
{
	Tm__TokenRow row = *c->row;

	row.last_used = clock_real_seconds();
	if (!logins_time_is_stale(c->row->last_used, row.last_used))
		return;
	struct ask *a = ask_new(ask_loop(c->pending->ask));

	stored_token_ask_change(a, c->user.name, version,
				arena_copy_message(ask_arena(a), &row.base));
	ask_needs(a, FEATURE_CREDENTIALS);
	ask_send_op(a, NULL, NULL);
}

static void on_token_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct token_check *c = data;
	const Tm__DirectoryRow *row = directory_row_of(f);

	if (f->outcome != TM__OUTCOME__DONE && f->outcome != TM__OUTCOME__CANNOT) {
		pending_failed(c->pending, TM__OUTCOME__UNAVAILABLE);
		return;
	}
	if (row == NULL || row->token == NULL || !stored_token_matches(row->token, c->token) ||
	    (c->session != NULL && ended_sessions_has(row->token->ended_sessions, c->session))) {
		reject(c);
		return;
	}
	c->row = arena_copy_message(ask_arena(a), &row->token->base);
	record_token_use(c, row->version);
	if (c->row->domain[0] == '\0') {
		c->user.right = c->row->read_only ? ADMIN_READ : ADMIN_ALL;
		pending_authenticated(c->pending, &c->user);
	} else if (admin_user_narrow(&c->user, c->row->domain)) {
		domain_find(a, c->row->domain, on_token_domain, c);
	} else {
		reject(c);
	}
}

void token_check_start(struct account_routes *a, struct request *r, struct span token)
{
	const struct admin_user user = r->user;

	assert(user.right == ADMIN_NOTHING || user.right == ADMIN_DOMAIN);
	r->user.right = ADMIN_NOTHING; /* until the check has succeeded */
	struct pending *p = pending_about_all(a, r);

	if (p == NULL)
		return;
	struct token_check *c = arena_alloc(ask_arena(p->ask), sizeof(*c));

	*c = (struct token_check){ p, arena_copy(ask_arena(p->ask), token), user, NULL, NULL };
	if (r->console_session != NULL)
		c->session = arena_copy_message(ask_arena(p->ask), &r->console_session->base);
	if (user.right == ADMIN_DOMAIN) {
		domain_find(p->ask, c->user.domain, on_token_domain, c);
	} else {
		stored_token_ask(p->ask, c->user.name);
		ask_send_read(p->ask, on_token_row, c);
	}
}
