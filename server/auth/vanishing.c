#include "server/auth/vanishing.h"

#include "server/auth/binding.h"
#include "server/auth/binding_problems.h"
#include "server/config/config.h"
#include "server/front/name_read.h"
#include "storage/base/account_binding.h"
#include "storage/base/account_filter.h"

enum { SAMPLE_ENTRIES = 100, MANY_MIN = 5, MANY_DIVISOR = 10, SILENT_PARTITIONS_MAX = 3 };

struct weighing {
	struct front *front;
	struct vanishing_requester requester;
	struct entry_list *sample;
	size_t bound; /* the entries in `sample` that have an id */
	unsigned partition, partitions_left, silent;
};

static void free_weighing(struct weighing *w)
{
	entry_list_unref(&w->sample);
	g_free(w);
}

static void finish_weighing(struct weighing *w, enum vanishing how, const struct entry_list *found)
{
	w->requester.done(w->requester.data, how, found);
	free_weighing(w);
}

static void finish_with_many(struct weighing *w, size_t missing)
{
	g_autofree char *text =
		g_strdup_printf("%zu of %zu checked accounts have no entry", missing, w->bound);

	binding_problems_note(binding_problems_of(w->front), BINDING_VANISHED, VANISHED_IN_SAMPLE,
			      text);
	finish_weighing(w, VANISHING_MANY, NULL);
}

/* Without users.follow-userdb, missing entries accumulate, because no removal is recorded. */
static void judge_sample(struct weighing *w, const struct entry_list *found)
{
	struct entry_list *witnesses = entry_list_new();
	size_t missing = 0;

	for (size_t i = 0; i < w->sample->entries->len; i++) {
		const struct user_entry *e = entry_list_at(w->sample, i);

		if (entry_list_find(found, e->id) == NULL)
			missing += e->id[0] != '\0';
		else if (witnesses->entries->len < WITNESSES_ENOUGH)
			(void)entry_list_add(witnesses, e->id, e->name);
	}
	bool is_empty = w->bound > 1 && missing == w->bound;

	if (!is_empty)
		witnesses_set(users_witnesses(binding_directory(w->front)), witnesses);
	entry_list_unref(&witnesses);
	if (is_empty || (front_config(w->front)->users.follow_userdb && missing >= MANY_MIN &&
			 missing * MANY_DIVISOR > w->bound)) {
		finish_with_many(w, missing);
		return;
	}
	binding_problems_clear(binding_problems_of(w->front), VANISHED_IN_SAMPLE);
	finish_weighing(w, VANISHING_FEW, found);
}

static void on_sample_read(void *data, const struct users_answer *a)
{
	struct weighing *w = data;

	if (a->said == USERS_YES)
		judge_sample(w, a->entries);
	else if (a->is_doubted)
		finish_with_many(w, w->bound);
	else
		finish_weighing(w, VANISHING_UNKNOWN, NULL);
}

static void on_weighing_gone(void *data)
{
	struct weighing *w = data;

	w->requester.gone(w->requester.data);
	free_weighing(w);
}

static void read_sample(struct weighing *w)
{
	struct users *users = binding_directory(w->front);
	const struct users_question q = { .about = USERS_ENTRIES,
					  .account = "",
					  .entries = w->sample,
					  .trusts_absence = w->bound < 2 };
	const struct users_asker asker = { .loop = front_loop(w->front),
					   .done = on_sample_read,
					   .gone = on_weighing_gone,
					   .data = w };

	if (front_is_stopping(w->front) || (w->silent > 0 && w->bound < 2)) {
		finish_weighing(w, VANISHING_UNKNOWN, NULL);
	} else if (w->bound == 0) {
		judge_sample(w, w->sample);
	} else {
		witnesses_set(users_witnesses(users), w->sample);
		users_ask(users, &q, &asker);
	}
}

/* ---- the sample: a hash assigns the partitions, so any of them will do ---- */

static void list_for_sample(struct weighing *w, struct ask *a, const char *after);

static void on_sample_page(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct weighing *w = data;
	const Tm__AccountList *page = f->accounts;

	for (size_t i = 0; page != NULL && i < page->n_accounts && w->bound < SAMPLE_ENTRIES; i++) {
		const Tm__Binding *b = binding_or_empty(page->accounts[i]->binding);

		if (b->entry[0] == '\0' || b->removed_by[0] != '\0' ||
		    entry_list_find(w->sample, b->entry) != NULL)
			continue;
		(void)entry_list_add(w->sample, b->entry, listed_account_name(page->accounts[i]));
		w->bound++;
	}
	w->silent += page == NULL;
	bool wants_more = w->bound < SAMPLE_ENTRIES && w->silent < SILENT_PARTITIONS_MAX;

	if (wants_more && page != NULL && page->more && page->n_accounts > 0) {
		list_for_sample(w, a, page->accounts[page->n_accounts - 1]->name);
	} else if (wants_more && --w->partitions_left > 0) {
		w->partition = (w->partition + 1) % router_partitions(front_router(w->front));
		list_for_sample(w, a, "");
	} else {
		read_sample(w);
	}
}

static void list_for_sample(struct weighing *w, struct ask *a, const char *after)
{
	char *copy = arena_strdup(ask_arena(a), span_str(after));
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_ACCOUNTS);

	read->partition = w->partition;
	read->accounts->after = copy;
	read->accounts->external = true;
	ask_within(a, 2 * NAME_READ_BRIEF_MILLISECONDS);
	ask_send_read(a, on_sample_page, w);
}

void vanishing_weigh(struct front *f, const struct entry_list *wanted,
		     const struct vanishing_requester *requester)
{
	unsigned partitions = router_partitions(front_router(f));
	struct weighing *w = g_new(struct weighing, 1);

	*w = (struct weighing){ .front = f,
				.requester = *requester,
				.sample = entry_list_new(),
				.partition = g_random_int() % partitions,
				.partitions_left = partitions };
	for (size_t i = 0; wanted != NULL && i < wanted->entries->len; i++) {
		const struct user_entry *e = entry_list_at(wanted, i);

		(void)entry_list_add(w->sample, e->id, e->name);
		w->bound += e->id[0] != '\0';
	}
	list_for_sample(w, ask_new(front_loop(f)), "");
}
