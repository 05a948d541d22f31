/* names_route.c: PUT takes {"names":"INBOX."}; null: as the configuration says. GET answers
 * {"names":"INBOX.","own":true}; `own` is false if the configuration says it. */
#include "server/admin/routes/names_route.h"

#include "server/admin/pending.h"
#include "server/admin/request.h"
#include "storage/base/name_style.h"

bool names_json_take(const json_t *names, uint32_t *ret)
{
	bool good = json_is_null(names);
	unsigned style = 0;

	*ret = 0;
	if (json_is_string(names) && name_style_of(span_str(json_string_value(names)), &style)) {
		good = true;
		*ret = style + 1;
	}
	return good;
}

static json_t *names_json(const struct pending *p, const Tm__AccountRow *row)
{
	bool own = row->names > 0 && row->names <= NAME_STYLES;
	unsigned style = own ? row->names - 1 : p->accounts->names;

	return json_pack("{s:s, s:b}", "names", name_styles[style], "own", (int)own);
}

void names_put(struct account_routes *a, struct request *r)
{
	uint32_t names = 0;
	json_t *root = request_body(r);
	bool good = json_object_size(root) == 1 &&
		    names_json_take(json_object_get(root, "names"), &names);
	struct pending *p = good ? pending_about(a, r, r->name) : NULL;

	json_decref(root);
	if (!good)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"names\":..} with \"/\", \".\", "
			      "\"INBOX/\" or \"INBOX.\"; null uses the configured default");
	if (p == NULL)
		return;
	Tm__ChangeAccount *c = ask_op(p->ask, p->key, TM__OP__WHAT_CHANGE_ACCOUNT)->change_account;

	c->set_names = true;
	c->names = names;
	ask_needs(p->ask, FEATURE_NAMES); /* other nodes would show others */
	p->change = "names of an account's mailboxes changed";
	ask_send_op(p->ask, pending_changed, p);
}

void names_get(struct account_routes *a, struct request *r)
{
	pending_tell_account(pending_about(a, r, r->name), names_json);
}
