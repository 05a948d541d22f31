/* keep_route.c: PUT takes {"days":30}; 0: there is no such folder; null: as the configuration says.
 * GET answers {"days":30,"own":true}. */
#include "server/admin/routes/keep_route.h"

#include "server/admin/pending.h"
#include "server/admin/request.h"
#include "server/admin/restrictions.h"
#include "server/config/kept_days.h"
#include "server/front/front.h"
#include "server/jobs/kept_sweep.h"

enum { DAYS_MAX = 3650 };

static const struct config *config_of(const struct pending *p)
{
	return front_config(front_of(p->accounts->loop));
}

static json_t *days_json(const struct pending *p, const Tm__AccountRow *row)
{
	return json_pack("{s:I, s:b}", "days",
			 (json_int_t)kept_days(config_of(p), row->keep_deleted), "own",
			 (int)(row->keep_deleted != 0));
}

bool keep_json_take(const json_t *days, uint32_t *ret)
{
	json_int_t n = json_integer_value(days);
	bool good = json_is_null(days) || (json_is_integer(days) && n >= 0 && n <= DAYS_MAX);

	*ret = json_is_integer(days) ? (uint32_t)n + 1 : 0;
	return good;
}

/* The folder comes or goes at once, instead of with the next look (kept_sweep.h). */
static void on_set(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct pending *p = data;

	if (result->outcome != TM__OUTCOME__DONE) {
		pending_op_failed(p, result);
		return;
	}
	kept_sweep_order(a, p->key, config_of(p), p->days);
	ask_send_op(a, pending_changed, p);
}

void keep_put(struct account_routes *a, struct request *r)
{
	uint32_t days = 0;
	json_t *root = request_body(r);
	bool good =
		json_object_size(root) == 1 && keep_json_take(json_object_get(root, "days"), &days);
	struct pending *p = good ? pending_about(a, r, r->name) : NULL;

	json_decref(root);
	if (!good)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"days\":N}; 0 turns off the folder for "
			      "deleted mail, and null uses the configured default");
	if (p == NULL)
		return;
	Tm__ChangeAccount change = TM__CHANGE_ACCOUNT__INIT;

	change.set_keep_deleted = true;
	change.keep_deleted = days;
	p->days = days;
	p->change = "how long deleted mail can be found changed";
	restrictions_change(p, r->user.right, &change, on_set);
}

void keep_get(struct account_routes *a, struct request *r)
{
	pending_tell_account(pending_about(a, r, r->name), days_json);
}
