#include "server/admin/routes/quota_routes.h"

#include "server/admin/pending.h"
#include "server/admin/reports/quota_json.h"
#include "server/directory/members.h"
#include "storage/base/logfmt.h"

#include <string.h>

static void on_quota(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct pending *p = data;

	(void)a;
	if (f->outcome == TM__OUTCOME__DONE && f->quota != NULL)
		pending_json(p, HTTP_OK, quota_json(p->name, f->quota));
	else
		pending_failed(p,
			       f->outcome == TM__OUTCOME__DONE ? TM__OUTCOME__CANNOT : f->outcome);
}

static void read_quota(struct pending *p)
{
	(void)ask_read(p->ask, p->key, TM__READ__WHAT_QUOTA);
	ask_needs(p->ask, FEATURE_QUOTAS);
	ask_send_read(p->ask, on_quota, p);
}

static void on_set(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct pending *p = data;

	(void)a;
	if (result->outcome != TM__OUTCOME__DONE) {
		pending_op_failed(p, result);
		return;
	}
	log_info("quota changed", LOG_STR("account", p->name));
	read_quota(p);
}

/* `about`: the resources that get other limits. */
static void set_quota(struct pending *p, unsigned about, const struct quota *limits)
{
	Tm__SetQuota *set = ask_op(p->ask, p->key, TM__OP__WHAT_SET_QUOTA)->set_quota;

	set->limits = quota_to_row(limits, ask_arena(p->ask));
	set->about = about;
	ask_needs(p->ask, FEATURE_QUOTAS);
	member_send_op(p->ask, on_set, p);
}

void quota_route_put(struct account_routes *a, struct request *r)
{
	json_t *j = request_body(r);
	struct quota limits;
	unsigned about;
	bool good = quota_json_take(j, &limits, &about);
	struct pending *p = good ? pending_about(a, r, r->name) : NULL;

	json_decref(j);
	if (!good)
		request_error(
			r, HTTP_BAD_REQUEST,
			"invalid request body: send "
			"{\"storage\":BYTES,\"messages\":N,\"mailboxes\":N} or some of these keys; "
			"null means no limit, and \"default\" uses the configured limit");
	if (p != NULL)
		set_quota(p, about, &limits);
}

void quota_route_get(struct account_routes *a, struct request *r)
{
	struct pending *p = pending_about(a, r, r->name);

	if (p != NULL)
		read_quota(p);
}

void quota_route_reset(struct account_routes *a, struct request *r)
{
	const struct quota presets = quota_all(QUOTA_PRESET);
	struct pending *p = pending_about(a, r, r->name);

	if (p != NULL)
		set_quota(p, (1u << QUOTA_RESOURCES) - 1, &presets);
}
