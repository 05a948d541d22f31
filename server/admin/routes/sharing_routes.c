#include "server/admin/routes/sharing_routes.h"

#include "server/admin/pending.h"
#include "server/config/config.h"
#include "server/front/front.h"
#include "server/front/name_read.h"
#include "storage/base/account_row.h"

#include <string.h>

/* Every partition has an account of this name, which knows who shares something with "anyone"
 * (node_system_account()): one of them says it all. */
#define HOLDER "/anyone/"

static bool may_share(const struct config *c, const char *account)
{
	return c == NULL || c->sharing.anyone == CONFIG_ANYONE_EVERYBODY ||
	       config_strings_has(&c->sharing.accounts, account);
}

/* Allocated in the arena of the pending request. */
struct owner_list {
	struct pending *pending;
	const char **names; /* the accounts' keys, from `named` on */
	size_t count, named;
};

static void name_next_owner(struct owner_list *l, struct ask *a);

/* The key replaces the name of an account whose partition is unavailable. */
static void on_owner(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct owner_list *l = data;

	if (f->account != NULL)
		l->names[l->named] =
			arena_strdup(ask_arena(a), span_str(account_current_name(f->account)));
	l->named = f->account != NULL || f->outcome == TM__OUTCOME__NO_ACCOUNT ? l->named + 1
									       : l->count;
	name_next_owner(l, a);
}

static void name_next_owner(struct owner_list *l, struct ask *a)
{
	if (l->named < l->count) {
		name_read_key(a, l->names[l->named],
			      &(struct name_query){ .within_ms = NAME_READ_BRIEF_MILLISECONDS },
			      on_owner, l);
		return;
	}
	json_t *names = json_array();

	for (size_t i = 0; i < l->count; i++)
		(void)json_array_append_new(names, json_string(l->names[i]));
	pending_json(l->pending, HTTP_OK, json_pack("{s:o}", "anyone", names));
}

static void add_owner(struct owner_list *l, struct arena *arena, const char *key)
{
	l->names = arena_more(arena, l->names, l->count, sizeof(*l->names));
	l->names[l->count++] = arena_strdup(arena, span_str(key));
}

static void on_page(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct pending *p = data;

	if (f->outcome != TM__OUTCOME__DONE || f->accounts == NULL) {
		pending_failed(p, f->outcome);
		return;
	}
	const struct config *c = front_config(front_of(p->accounts->loop));
	struct owner_list *l = arena_zalloc(ask_arena(a), sizeof(*l));

	l->pending = p;
	for (size_t i = 0; i < f->accounts->n_accounts; i++) {
		const Tm__ListedAccount *holder = f->accounts->accounts[i];

		for (size_t k = 0;
		     strncmp(holder->name, HOLDER, strlen(HOLDER)) == 0 && k < holder->n_shares;
		     k++)
			if (!may_share(c, holder->shares[k]->owner))
				add_owner(l, ask_arena(a), holder->shares[k]->owner);
	}
	name_next_owner(l, a);
}

void sharing_get(struct account_routes *a, struct request *r)
{
	struct pending *p = pending_about_all(a, r);

	if (p == NULL)
		return;
	Tm__ListAccounts *list = ask_read(p->ask, NULL, TM__READ__WHAT_ACCOUNTS)->accounts;

	list->after = arena_strdup(ask_arena(p->ask), span_str(HOLDER));
	list->shares = true;
	ask_send_read(p->ask, on_page, p);
}
