/* busy_route.c: the figures grow until midnight UTC: two answers tell who is busy now. */
#include "server/admin/routes/busy_route.h"

#include "server/admin/pending.h"
#include "server/dialog/meters.h"

struct busy_list {
	const struct admin_user *user; /* who sees it */
	json_t *accounts;
};

static void put_meter(void *data, const char *name, const struct meter *m)
{
	const struct busy_list *l = data;

	if (l->user->right == ADMIN_DOMAIN && !admin_user_has(l->user, span_str(name)))
		return;
	json_t *one = json_pack("{s:s, s:s, s:I, s:I}", "name", name, "service", m->service,
				"commands", (json_int_t)atomic_load(&m->commands), "traffic",
				(json_int_t)atomic_load(&m->bytes));

	if (one != NULL)
		(void)json_array_append_new(l->accounts, one);
}

void busy_get(struct account_routes *a, struct request *r)
{
	struct busy_list l = { &r->user, json_array() };

	meters_each(a->meters, put_meter, &l);
	request_json(r, HTTP_OK, json_pack("{s:o}", "accounts", l.accounts));
}
