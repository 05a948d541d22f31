#include "server/admin/routes/factor_routes.h"

#include "storage/base/base64.h"
#include "storage/base/err.h"
#include "storage/base/wipe.h"
#include "storage/change/second_factor.h"

json_t *factor_json(const Tm__AccountRow *row)
{
	const Tm__SecondFactor *f = row->second_factor;

	if (f == NULL)
		return NULL;
	return json_pack("{s:I, s:i}", "created", (json_int_t)f->created, "recovery_codes",
			 (int)(f->recovery_hashes.len / RECOVERY_HASH_BYTES));
}

static void on_factor_changed(void *pending, struct ask *a, const Tm__OpResult *r)
{
	if (r->outcome == TM__OUTCOME__GONE)
		pending_error(pending, HTTP_CONFLICT, "the account has no second factor");
	else if (r->outcome == TM__OUTCOME__NAME_EXISTS)
		pending_error(pending, HTTP_CONFLICT, "the account already has a second factor");
	else
		pending_changed(pending, a, r);
}

/* Removes the second factor if `factor` is NULL. */
static void set_factor(struct account_routes *a, struct request *r, const Tm__SecondFactor *factor)
{
	if (r->own_key != NULL && g_strcmp0(r->own_key, r->account_key) == 0) {
		request_error(
			r, HTTP_FORBIDDEN,
			"to change your own second factor, you must give your password and a code");
		return;
	}
	struct pending *p = pending_about(a, r, r->name);

	if (p == NULL)
		return;
	Tm__ChangeFactor *c = ask_op(p->ask, p->key, TM__OP__WHAT_CHANGE_FACTOR)->change_factor;

	c->by_operator = true;
	if (factor == NULL) {
		c->action = TM__CHANGE_FACTOR__ACTION__REMOVE;
		p->change = "second factor removed";
	} else {
		c->action = TM__CHANGE_FACTOR__ACTION__ENABLE;
		c->factor = arena_copy_message(ask_arena(p->ask), &factor->base);
		p->change = "second factor restored";
	}
	ask_needs(p->ask, FEATURE_SECOND_FACTOR);
	ask_send_op(p->ask, on_factor_changed, p);
}

static ProtobufCBinaryData binary_data_of(const struct buf *b)
{
	return (ProtobufCBinaryData){ b->bytes, (uint8_t *)b->at };
}

void factor_put(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r);
	const char *secret_text = NULL, *hashes_text = NULL;
	struct buf secret = { 0 }, hashes = { 0 };
	Tm__SecondFactor factor = TM__SECOND_FACTOR__INIT;

	if (json_unpack(body, "{s:s, s:s !}", "secret", &secret_text, "recovery_hashes",
			&hashes_text) == 0 &&
	    base64_take(span_str(secret_text), &secret) == OK &&
	    base64_take(span_str(hashes_text), &hashes) == OK) {
		factor.secret = binary_data_of(&secret);
		factor.recovery_hashes = binary_data_of(&hashes);
	}
	if (second_factor_is_valid(&factor))
		set_factor(a, r, &factor);
	else
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send the \"second_factor\" that tidemarkd "
			      "--passwords prints");
	buf_wipe(&secret);
	buf_free(&hashes);
	json_decref(body);
}

void factor_delete(struct account_routes *a, struct request *r)
{
	set_factor(a, r, NULL);
}
