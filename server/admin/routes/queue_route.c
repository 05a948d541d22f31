#include "server/admin/routes/queue_route.h"

#include "server/config/kept_days.h"
#include "server/front/front.h"
#include "server/jobs/kept_sweep.h"
#include "storage/base/logfmt.h"

/* The folder for deleted mail returns immediately, instead of with the next sweep. */
static void on_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct pending *p = data;
	const struct config *c = front_config(front_of(p->accounts->loop));

	if (f->outcome != TM__OUTCOME__DONE || f->account == NULL) {
		pending_failed(p, f->outcome);
	} else if (kept_days(c, f->account->keep_deleted) == 0) {
		log_info(p->change, LOG_STR("account", p->name));
		pending_no_content(p);
	} else {
		kept_sweep_order(a, p->key, c, f->account->keep_deleted);
		ask_send_op(a, pending_changed, p);
	}
}

static void on_unmarked(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct pending *p = data;

	if (r->outcome != TM__OUTCOME__DONE) {
		pending_op_failed(p, r);
		return;
	}
	(void)ask_read(a, p->key, TM__READ__WHAT_ACCOUNT_ROW);
	ask_send_read(a, on_row, p);
}

static void on_marked(void *pending, struct ask *a, const Tm__OpResult *r)
{
	if (r->outcome == TM__OUTCOME__CHANGED)
		pending_error(pending, HTTP_CONFLICT,
			      "the account has recoverable mail, which a queue does not keep; "
			      "confirm its deletion with --yes or \"delete_recoverable\":true");
	else
		pending_changed(pending, a, r);
}

void queue_put(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r);
	int is_queue = 0, may_delete = 0;
	bool is_valid = json_unpack(body, "{s:b, s?b !}", "queue", &is_queue, "delete_recoverable",
				    &may_delete) == 0;
	struct pending *p = is_valid ? pending_about(a, r, r->name) : NULL;

	json_decref(body);
	if (!is_valid)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"queue\":true} or {\"queue\":false}");
	if (p == NULL)
		return;
	Tm__ChangeQueue *op = ask_op(p->ask, p->key, TM__OP__WHAT_CHANGE_QUEUE)->change_queue;

	op->action = is_queue ? TM__CHANGE_QUEUE__ACTION__MARK : TM__CHANGE_QUEUE__ACTION__UNMARK;
	op->delete_recoverable = may_delete;
	p->change = is_queue ? "account marked as a queue" : "account is no longer a queue";
	ask_needs(p->ask, FEATURE_QUEUES);
	ask_send_op(p->ask, is_queue ? on_marked : on_unmarked, p);
}
