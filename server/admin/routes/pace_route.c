/* pace_route.c: PUT takes {"commands":100,"traffic":BYTES}, or one of them: commands a second,
 * bytes a day. null is no limit, "default" that of the configuration. GET answers
 * {"commands":{"limit":100,"own":true},"traffic":..}. */
#include "server/admin/routes/pace_route.h"

#include "server/admin/pending.h"
#include "server/admin/reports/admin_json.h"
#include "server/admin/request.h"
#include "server/auth/auth.h"
#include "server/config/config.h"
#include "server/dialog/meters.h"
#include "server/front/front.h"

/* ---- what there is ---- */

static json_t *limit_json(uint64_t own, uint64_t in_force)
{
	return json_pack("{s:o, s:b}", "limit", admin_json_or_null((json_int_t)in_force), "own",
			 (int)(own != METER_PRESET));
}

static json_t *limits_json(const struct pending *p, const Tm__AccountRow *row)
{
	const struct config *c = front_config(front_of(p->accounts->loop));
	const struct meter_limits own = auth_own_limits(row);

	return json_pack(
		"{s:o, s:o}", "commands",
		limit_json(row->commands_max, meter_limit(own.commands, c->limits.commands)),
		"traffic", limit_json(row->traffic_max, meter_limit(own.bytes, c->limits.traffic)));
}

/* ---- what there shall be ---- */

bool pace_json_take(const json_t *j, Tm__ChangeAccount *c)
{
	const json_t *commands = json_object_get(j, "commands");
	const json_t *traffic = json_object_get(j, "traffic");

	tm__change_account__init(c);
	c->set_commands_max = commands != NULL;
	c->set_traffic_max = traffic != NULL;
	return json_object_size(j) > 0 &&
	       json_object_size(j) == (size_t)(c->set_commands_max + c->set_traffic_max) &&
	       (commands == NULL || admin_json_limit(commands, METER_PRESET, &c->commands_max)) &&
	       (traffic == NULL || admin_json_limit(traffic, METER_PRESET, &c->traffic_max));
}

static void on_set(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct pending *p = data;

	(void)a;
	if (result->outcome == TM__OUTCOME__DONE)
		pending_tell_account(p, limits_json);
	else
		pending_op_failed(p, result);
}

void pace_put(struct account_routes *a, struct request *r)
{
	json_t *j = request_body(r);
	Tm__ChangeAccount limits;
	bool good = pace_json_take(j, &limits);
	struct pending *p = good ? pending_about(a, r, r->name) : NULL;

	json_decref(j);
	if (!good)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"commands\":N,\"traffic\":BYTES} or "
			      "one of these keys; null means no limit, and \"default\" uses the "
			      "configured limit");
	if (p == NULL)
		return;
	*ask_op(p->ask, p->key, TM__OP__WHAT_CHANGE_ACCOUNT)->change_account = limits;
	ask_needs(p->ask, FEATURE_PACE);
	ask_send_op(p->ask, on_set, p);
}

void pace_get(struct account_routes *a, struct request *r)
{
	pending_tell_account(pending_about(a, r, r->name), limits_json);
}
