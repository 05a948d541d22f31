#include "server/admin/account_list.h"

#include "server/admin/admin_json.h"
#include "server/admin/quota_json.h"
#include "storage/base/limits.h"
#include "storage/base/name_style.h"

#include <assert.h>
#include <microhttpd.h>
#include <stdlib.h>
#include <string.h>

/* In the arena of the pending request, whose own ask is never sent. */
struct account_list {
	struct pending *pending;
	struct admin_user user; /* who sees it */
	unsigned next;          /* partition that nobody has begun */
	unsigned readers;
	bool failed;
	json_t *accounts;
};

/* One of the asks that are under way at once: page after page of a partition, then another. */
struct reader {
	struct account_list *list;
	unsigned partition;
	char after[ACCOUNT_NAME_MAX_BYTES + 1];
};

/* ---- the end ---- */

static int by_name(const void *a, const void *b)
{
	const char *x = json_string_value(json_object_get(*(json_t *const *)a, "name"));
	const char *y = json_string_value(json_object_get(*(json_t *const *)b, "name"));

	return strcmp(x, y);
}

static void list_end(struct account_list *l)
{
	struct ask *a = l->pending->ask;

	if (l->failed) {
		json_decref(l->accounts);
		pending_error(l->pending, MHD_HTTP_SERVICE_UNAVAILABLE,
			      "cannot list the accounts: some partitions do not answer");
	} else {
		admin_json_sort(l->accounts, by_name); /* they come partition by partition */
		pending_json(l->pending, MHD_HTTP_OK, json_pack("{s:o}", "accounts", l->accounts));
	}
	ask_drop(&a);
}

/* ---- a page ---- */

static const char *name_of(const Tm__ListedAccount *a)
{
	return a->current_name[0] != '\0' ? a->current_name : a->name;
}

static json_t *account_json(const Tm__ListedAccount *a)
{
	json_t *j = json_pack("{s:s, s:I}", "name", name_of(a), "created", (json_int_t)a->created);
	struct quota limits = quota_of_row(a->limits);

	if (a->usage != NULL) {
		(void)json_object_set_new(j, "storage", json_integer((json_int_t)a->usage->bytes));
		(void)json_object_set_new(j, "messages",
					  json_integer((json_int_t)a->usage->messages));
	}
	if (a->limits != NULL)
		(void)json_object_set_new(j, "quota", quota_limits_json(&limits));
	if (a->n_groups > 0)
		(void)json_object_set_new(j, "groups", admin_json_strings(a->groups, a->n_groups));
	if (a->blocked[0] != '\0')
		(void)json_object_set_new(j, "blocked", json_string(a->blocked));
	if (a->names > 0 && a->names <= NAME_STYLES)
		(void)json_object_set_new(j, "names", json_string(name_styles[a->names - 1]));
	if (a->n_networks > 0)
		(void)json_object_set_new(j, "networks",
					  admin_json_strings(a->networks, a->n_networks));
	return j;
}

static void take_page(struct reader *k, const Tm__AccountList *page)
{
	for (size_t i = 0; i < page->n_accounts; i++) {
		const Tm__ListedAccount *a = page->accounts[i];

		if (k->list->user.right != ADMIN_DOMAIN ||
		    admin_user_has(&k->list->user, span_str(name_of(a))))
			(void)json_array_append_new(k->list->accounts, account_json(a));
		(void)snprintf(k->after, sizeof(k->after), "%s", a->name);
	}
}

/* ---- asking ---- */

static void on_page(void *data, struct ask *a, const Tm__ReadFrame *f);

static void read_page(struct reader *k, struct ask *a)
{
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_ACCOUNTS);

	read->partition = k->partition;
	read->accounts->after = k->after;
	ask_send_read(a, on_page, k);
}

static void on_page(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct reader *k = data;
	struct account_list *l = k->list;

	if (f->outcome != TM__OUTCOME__DONE || f->accounts == NULL)
		l->failed = true;
	else
		take_page(k, f->accounts);
	if (!l->failed && f->accounts->more) {
		read_page(k, a);
	} else if (!l->failed && l->next < l->pending->accounts->partitions) {
		k->partition = l->next++;
		k->after[0] = '\0';
		read_page(k, a);
	} else if (--l->readers == 0) {
		list_end(l);
	}
}

void account_list_answer(struct pending *p, const struct admin_user *u)
{
	struct account_list *l = arena_zalloc(ask_arena(p->ask), sizeof(*l));
	unsigned partitions = p->accounts->partitions;
	unsigned readers = partitions < ACCOUNT_LIST_READS ? partitions : ACCOUNT_LIST_READS;

	assert(partitions > 0);
	l->pending = p;
	l->user = *u;
	l->accounts = json_array();
	l->next = l->readers = readers; /* from the first answer on all of it is the loop's */
	for (unsigned i = 0; i < readers; i++) {
		struct ask *a = ask_new(p->accounts->loop);
		struct reader *k = arena_zalloc(ask_arena(a), sizeof(*k));

		k->list = l;
		k->partition = i;
		read_page(k, a);
	}
}
