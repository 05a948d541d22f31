#include "server/jobs/entry_sweep.h"

#include "server/auth/binding.h"
#include "server/auth/binding_check.h"
#include "server/auth/binding_problems.h"
#include "server/auth/vanishing.h"
#include "server/config/config.h"
#include "storage/base/account_binding.h"
#include "storage/base/account_filter.h"
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/logfmt.h"

enum {
	PAGE_NAMES = 50,
	SEARCHES_PER_PAUSE = 5,
	PAUSE_MILLISECONDS = 500, /* and up to a second more */
	WATCH_MILLISECONDS = 5000,
	MISSING_MAX = 100, /* in a round; a sample does not show so few in a large directory */
};

struct entry_sweep {
	struct front *front;
	struct gauge *vanished;
	struct loop_alarm watch;
	bool has_witnesses, is_weighing;

	/* The round. */
	struct sweep *sweep;
	struct loop_alarm pause;
	unsigned searches;
	void (*after_pause)(struct entry_sweep *s);
	bool is_whole;
	uint64_t began_us;
	struct arena arena;
	GPtrArray *accounts, *missing; /* of Tm__ListedAccount, in `arena` */
	size_t next, page_end;         /* in `accounts` */
	size_t next_missing;
	struct entry_list *found; /* for the page */
};

static void ignore_loop_end(void *data)
{
	(void)data; /* The sweep owns everything. */
}

/* ---- between the rounds ---- */

static void on_witnesses(void *data, enum vanishing how, const struct entry_list *found)
{
	struct entry_sweep *s = data;

	(void)found;
	s->is_weighing = false;
	s->has_witnesses = s->has_witnesses || how != VANISHING_UNKNOWN;
}

static void renew_witnesses(struct entry_sweep *s)
{
	if (s->is_weighing)
		return;
	s->is_weighing = true;
	vanishing_weigh(s->front, NULL,
			&(struct vanishing_requester){ on_witnesses, ignore_loop_end, s });
}

/* Finds the first witnesses, and notices when vanished entries are back or confirmed. */
static void on_watch(struct loop_alarm *alarm)
{
	struct entry_sweep *s =
		(struct entry_sweep *)((char *)alarm - offsetof(struct entry_sweep, watch));

	if (front_is_stopping(s->front))
		return;
	const struct users *users = binding_directory(s->front);
	bool has_vanished = binding_problems_has(binding_problems_of(s->front), BINDING_VANISHED);

	gauge_set(s->vanished, has_vanished);
	if (users != NULL && (!s->has_witnesses || has_vanished ||
			      users_directory_state(users) == DIRECTORY_IS_DOUBTED))
		renew_witnesses(s);
	loop_alarm_set(front_loop(s->front), &s->watch, WATCH_MILLISECONDS, on_watch);
}

/* ---- the end of a round ---- */

static void end_reading(struct entry_sweep *s)
{
	if (s->is_whole)
		binding_problems_expire(binding_problems_of(s->front), s->began_us);
	log_debug("entries of the LDAP directory reread", LOG_U64("accounts", s->next),
		  LOG_U64("missing", s->missing->len));
	g_ptr_array_set_size(s->accounts, 0);
	g_ptr_array_set_size(s->missing, 0);
	arena_free(&s->arena);
	arena_init(&s->arena);
	s->next = s->page_end = s->next_missing = 0;
	s->is_whole = true;
	sweep_rest(s->sweep);
}

static void on_pause_over(struct loop_alarm *alarm)
{
	struct entry_sweep *s =
		(struct entry_sweep *)((char *)alarm - offsetof(struct entry_sweep, pause));

	s->after_pause(s);
}

static void throttle_before(struct entry_sweep *s, void (*next)(struct entry_sweep *s))
{
	if (front_is_stopping(s->front))
		return;
	s->after_pause = next;
	if (++s->searches % SEARCHES_PER_PAUSE == 0)
		loop_alarm_set(front_loop(s->front), &s->pause, PAUSE_MILLISECONDS, on_pause_over);
	else
		next(s);
}

static void on_missing_checked(void *data, const struct binding_result *r);

static void start_check(struct entry_sweep *s, const Tm__ListedAccount *a,
			void (*done)(void *data, const struct binding_result *r))
{
	binding_check(s->front, &(struct binding_request){ .key = a->name,
							   .id = { a->id },
							   .found = s->found,
							   .done = done,
							   .data = s });
}

static void check_next_missing(struct entry_sweep *s)
{
	if (front_is_stopping(s->front) || s->next_missing == s->missing->len)
		end_reading(s);
	else
		start_check(s, s->missing->pdata[s->next_missing++], on_missing_checked);
}

static void on_missing_checked(void *data, const struct binding_result *r)
{
	struct entry_sweep *s = data;

	if (r->finding == BINDING_UNKNOWN) {
		s->is_whole = false;
		end_reading(s);
	} else {
		throttle_before(s, check_next_missing);
	}
}

static void finish_pages(struct entry_sweep *s)
{
	struct binding_problems *problems = binding_problems_of(s->front);
	g_autofree char *text = g_strdup_printf("%u of %u accounts on one node have no entry",
						s->missing->len, s->accounts->len);

	if (s->missing->len == 0)
		renew_witnesses(s);
	if (s->missing->len > TEST_BOUND("TIDEMARK_LDAP_MISSING_MAX", MISSING_MAX)) {
		binding_problems_note(problems, BINDING_VANISHED, VANISHED_IN_ROUND, text);
		end_reading(s);
		return;
	}
	binding_problems_clear(problems, VANISHED_IN_ROUND);
	check_next_missing(s);
}

/* ---- the pages ---- */

static bool has_lost_a_name(const struct entry_sweep *s, const Tm__ListedAccount *a, const char *id)
{
	for (size_t i = 0; i < a->n_former_names; i++)
		if (entry_holding(s->found, a->former_names[i], id, NULL) != NULL)
			return true;
	return false;
}

/* Returns whether the account needs binding_check() now. A newly missing one is set aside. */
static bool differs_from_entry(struct entry_sweep *s, const Tm__ListedAccount *a)
{
	const Tm__Binding *b = binding_or_empty(a->binding);
	const char *name = listed_account_name(a);
	const struct user_entry *own = entry_list_find(s->found, b->entry);
	const struct user_entry *holder = entry_holding(s->found, name, b->entry, NULL);
	bool is_disabled = b->disabled_by[0] != '\0', is_removed = b->removed_by[0] != '\0';

	if (own != NULL || holder != NULL)
		binding_problems_note_entry(binding_problems_of(s->front),
					    own != NULL ? own : holder);
	if (b->entry[0] == '\0')
		return holder != NULL ? holder->id[0] != '\0' || holder->is_disabled != is_disabled
				      : binding_may_be_orphan(s->front, a->last_login);
	if (own != NULL)
		return is_removed || own->is_disabled != is_disabled ||
		       !entry_has_address(own, name) || has_lost_a_name(s, a, b->entry);
	if (!is_removed && (holder != NULL || front_config(s->front)->users.follow_userdb))
		g_ptr_array_add(s->missing, (void *)(uintptr_t)a);
	return is_removed && holder != NULL;
}

static void read_next_page(struct entry_sweep *s);

static void compare_page(void *data, const struct binding_result *r)
{
	struct entry_sweep *s = data;

	(void)r;
	while (s->next < s->page_end && !front_is_stopping(s->front)) {
		const Tm__ListedAccount *a = s->accounts->pdata[s->next++];

		if (differs_from_entry(s, a)) {
			start_check(s, a, compare_page);
			return;
		}
		binding_problems_clear(binding_problems_of(s->front), a->name);
	}
	entry_list_unref(&s->found);
	throttle_before(s, read_next_page);
}

static void on_entries_of_page(void *data, const struct users_answer *a)
{
	struct entry_sweep *s = data;

	if (a->said != USERS_YES && !a->is_doubted) {
		s->is_whole = false;
		end_reading(s);
		return;
	}
	s->found = a->said == USERS_YES ? entry_list_ref(a->entries) : entry_list_new();
	compare_page(s, NULL);
}

static void read_next_page(struct entry_sweep *s)
{
	if (front_is_stopping(s->front))
		return;
	if (s->next == s->accounts->len) {
		finish_pages(s);
		return;
	}
	struct entry_list *wanted = entry_list_new();

	while (s->page_end < s->accounts->len && wanted->entries->len < PAGE_NAMES) {
		const Tm__ListedAccount *a = s->accounts->pdata[s->page_end++];

		entry_list_want(wanted, binding_or_empty(a->binding)->entry, listed_account_name(a),
				a->former_names, a->n_former_names);
	}
	users_ask(binding_directory(s->front),
		  &(struct users_question){
			  .about = USERS_ENTRIES, .account = "", .entries = wanted },
		  &(struct users_asker){ .loop = front_loop(s->front),
					 .done = on_entries_of_page,
					 .gone = ignore_loop_end,
					 .data = s });
	entry_list_unref(&wanted);
}

/* ---- the list ---- */

static void list_external(const struct front *f, Tm__ListAccounts *l)
{
	(void)f;
	l->external = true;
}

static void collect_account(void *data, struct sweep *sweep, struct ask *a,
			    const Tm__ListedAccount *one)
{
	struct entry_sweep *s = data;
	Tm__ListedAccount light = *one;

	light.usage = NULL;
	light.limits = NULL;
	light.n_groups = light.n_networks = 0;
	if (!binding_exempts(s->front, listed_account_name(one)))
		g_ptr_array_add(s->accounts, arena_copy_message(&s->arena, &light.base));
	sweep_next(sweep, a);
}

static void note_partition(void *data, unsigned partition, bool whole)
{
	struct entry_sweep *s = data;

	(void)partition;
	s->is_whole = s->is_whole && whole;
}

static void begin_reading(void *data, struct sweep *sweep)
{
	struct entry_sweep *s = data;

	s->sweep = sweep;
	s->began_us = clock_real_us();
	s->searches = 0;
	read_next_page(s);
}

static void free_entry_sweep(void *data)
{
	struct entry_sweep *s = data;

	entry_list_unref(&s->found);
	g_ptr_array_unref(s->accounts);
	g_ptr_array_unref(s->missing);
	arena_free(&s->arena);
	g_free(s);
}

struct sweep *entry_sweep_new(struct front *f, unsigned seconds)
{
	static const struct sweep_kind kind = { .needs = FEATURE_BINDING,
						.list = list_external,
						.account = collect_account,
						.end_partition = note_partition,
						.end_round = begin_reading,
						.free = free_entry_sweep };

	(void)seconds;
	if (front_config(f)->ldap.servers.count == 0)
		return NULL;
	struct entry_sweep *s = g_new(struct entry_sweep, 1);

	*s = (struct entry_sweep){ .front = f,
				   .is_whole = true,
				   .accounts = g_ptr_array_new(),
				   .missing = g_ptr_array_new() };
	arena_init(&s->arena);
	s->vanished = metrics_gauge(front_options(f)->metrics, "tidemark_ldap_vanished", NULL,
				    "1 if many accounts have lost their LDAP entries, and the node "
				    "defers their mail until an operator confirms it.");
	loop_alarm_set(front_loop(f), &s->watch, 0, on_watch);
	return sweep_new(f, &kind, (unsigned)(front_config(f)->ldap.reread_ms / 1000), s);
}
