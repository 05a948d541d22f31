/* entry_account.c
 *
 *	the id's account -> [the entry] -> the accounts of its name and addresses -> [bind one] */
#include "server/auth/entry_account.h"

#include "server/auth/account_name.h"
#include "server/auth/binding.h"
#include "server/auth/stored_name.h"
#include "storage/base/account_binding.h"
#include "storage/base/account_row.h"

enum { MATCHED_ADDRESSES_MAX = 100 };

struct entry_search {
	struct front *front;
	struct entry_requester requester;
	char *id, *name;
	char **addresses; /* NULL: they are unknown, so nothing is bound */
	size_t next;      /* 0 stands for the name, which precedes the addresses */
	struct arena arena;
	const Tm__AccountRow *namesake; /* has the name, and is bound to another entry */
	const Tm__AccountRow *match;
	bool may_bind, has_several, is_local;
};

static void free_entry_search(struct entry_search *s)
{
	g_free(s->id);
	g_free(s->name);
	g_strfreev(s->addresses);
	arena_free(&s->arena);
	g_free(s);
}

static void finish_entry_search(struct entry_search *s, enum entry_account how,
				const Tm__AccountRow *row)
{
	s->requester.done(s->requester.data, how, row);
	free_entry_search(s);
}

static void finish_unbound(struct entry_search *s)
{
	if (s->namesake != NULL)
		finish_entry_search(s, ENTRY_NAME_TAKEN, s->namesake);
	else
		finish_entry_search(s, s->has_several ? ENTRY_AMBIGUOUS : ENTRY_UNBOUND, NULL);
}

/* Without a binding, only the account with the entry's name may be opened. */
static void on_account_after_binding(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct entry_search *s = data;
	g_autofree char *name = binding_normal_name(s->name);

	(void)a;
	if (f->account != NULL)
		finish_entry_search(s, ENTRY_BOUND, f->account);
	else if (name != NULL && account_name_same(name, account_current_name(s->match)))
		finish_unbound(s);
	else
		finish_entry_search(s, ENTRY_UNAVAILABLE, NULL);
}

/* A concurrent request may have bound it, so the id's row decides. */
static void on_binding_sent(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct entry_search *s = data;

	(void)r;
	name_read(a, &(struct name_query){ .name = s->id }, on_account_after_binding, data);
}

static void read_next_address(struct entry_search *s, struct ask *a);

static void note_account_of_address(struct entry_search *s, const Tm__AccountRow *row,
				    const char *address)
{
	bool has_entry_name = s->next == 1;

	if (account_is_bound(row)) {
		if (has_entry_name)
			s->namesake = arena_copy_message(&s->arena, &row->base);
	} else if (!account_is_bindable(row) || binding_exempts(s->front, address)) {
		s->is_local = s->is_local || has_entry_name;
	} else if (s->match == NULL) {
		s->match = arena_copy_message(&s->arena, &row->base);
	} else if (strcmp(s->match->name, row->name) != 0) {
		s->has_several = true;
	}
}

static void on_account_of_address(void *data, struct ask *a, const Tm__ReadFrame *f,
				  const char *address)
{
	struct entry_search *s = data;

	if (f->account == NULL && f->outcome != TM__OUTCOME__NO_ACCOUNT) {
		finish_entry_search(s, ENTRY_UNAVAILABLE, NULL);
	} else if (f->account != NULL && account_answers_to(f->account, s->id)) {
		finish_entry_search(s, ENTRY_BOUND, f->account);
	} else {
		if (f->account != NULL)
			note_account_of_address(s, f->account, address);
		read_next_address(s, a);
	}
}

/* Returns false if there is nothing to read or to bind. */
static bool send_next_step(struct entry_search *s, struct ask *a)
{
	size_t count = s->addresses == NULL ? 0 : g_strv_length(s->addresses);

	while (s->next <= MIN(count, MATCHED_ADDRESSES_MAX)) {
		size_t at = s->next++;
		g_autofree char *name =
			binding_normal_name(at == 0 ? s->name : s->addresses[at - 1]);

		if (name != NULL) {
			stored_name_find(a,
					 &(struct name_query){
						 .name = arena_strdup(&s->arena, span_str(name)) },
					 on_account_of_address, s);
			return true;
		}
	}
	if (!s->may_bind || s->match == NULL || s->has_several || s->is_local || count == 0 ||
	    s->id[0] == '\0')
		return false;
	binding_send_entry(a, s->match, s->id, TM__CHANGE_BINDING__ACTION__BIND, on_binding_sent,
			   s);
	return true;
}

static void read_next_address(struct entry_search *s, struct ask *a)
{
	if (!send_next_step(s, a))
		finish_unbound(s);
}

static void on_searched_entry(void *data, const struct users_answer *answer)
{
	struct entry_search *s = data;
	const struct user_entry *e =
		answer->said == USERS_YES ? entry_list_find(answer->entries, s->id) : NULL;
	struct ask *a = ask_new(front_loop(s->front));

	if (e != NULL)
		s->addresses = g_strdupv(e->addresses);
	if (!send_next_step(s, a)) {
		ask_drop(&a);
		finish_unbound(s);
	}
}

static void on_entry_search_gone(void *data)
{
	struct entry_search *s = data;

	s->requester.gone(s->requester.data);
	free_entry_search(s);
}

static void on_account_of_id(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct entry_search *s = data;
	struct users *users = binding_directory(s->front);

	if (f->account != NULL) {
		finish_entry_search(s, ENTRY_BOUND, f->account);
	} else if (f->outcome != TM__OUTCOME__NO_ACCOUNT) {
		finish_entry_search(s, ENTRY_UNAVAILABLE, NULL);
	} else if (s->addresses != NULL || s->id[0] == '\0' ||
		   users_directory_state(users) == DIRECTORY_FAILS) {
		read_next_address(s, a);
	} else {
		struct entry_list *wanted = entry_list_new();

		(void)entry_list_add(wanted, s->id, s->name);
		users_ask(users,
			  &(struct users_question){
				  .about = USERS_ENTRIES, .account = s->name, .entries = wanted },
			  &(struct users_asker){ .loop = front_loop(s->front),
						 .done = on_searched_entry,
						 .gone = on_entry_search_gone,
						 .data = s });
		entry_list_unref(&wanted);
	}
}

void entry_account_find(struct front *f, const char *id, const char *name, char *const *addresses,
			bool may_bind, const struct entry_requester *requester)
{
	struct entry_search *s = g_new(struct entry_search, 1);

	*s = (struct entry_search){ .front = f,
				    .requester = *requester,
				    .may_bind = may_bind,
				    .id = g_strdup(id),
				    .name = g_strdup(name),
				    .addresses = g_strdupv((char **)(uintptr_t)addresses) };
	arena_init(&s->arena);
	name_read(ask_new(front_loop(f)),
		  &(struct name_query){ .name = id[0] != '\0' ? id : NO_ENTRY_ID },
		  on_account_of_id, s);
}
