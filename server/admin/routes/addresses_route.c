/* addresses_route.c: PUT takes {"addresses":["info@example.org","*@example.net"]}, and GET answers
 * the same. They are kept in ENTRY_ADDRESSES, spelled as names of accounts are. */
#include "server/admin/routes/addresses_route.h"

#include "server/admin/pending.h"
#include "server/admin/reports/admin_json.h"
#include "server/admin/request.h"
#include "server/admin/sender_audit.h"
#include "server/auth/account_name.h"
#include "server/auth/mail_name.h"
#include "server/front/account_entry.h"
#include "storage/base/entry_name.h"

#include <glib.h>

static char entry[] = ENTRY_ADDRESSES;

/* Append them, a line each. Returns the status that refuses them; 0: none does. */
static unsigned take_addresses(const struct request *r, const json_t *list, struct buf *out)
{
	const json_t *one;
	size_t i;

	if (!json_is_array(list) || json_array_size(list) > MAIL_ADDRESSES_MAX)
		return HTTP_BAD_REQUEST;
	json_array_foreach (list, i, one) {
		const char *address = json_string_value(one);

		buf_puts(out, i > 0 ? "\n" : "");
		size_t at = out->bytes;

		if (address == NULL || !mail_address_is_plain(address) ||
		    account_name_normalise(span_str(address), out) < 0)
			return HTTP_BAD_REQUEST;
		if (r->user.right == ADMIN_DOMAIN &&
		    !admin_user_has(&r->user, span_of(out->at + at, out->bytes - at)))
			return HTTP_FORBIDDEN;
	}
	return 0;
}

static void send_change(struct pending *p, const struct request *r, struct span lines)
{
	Tm__SetMetadata *set = ask_op(p->ask, p->key, TM__OP__WHAT_SET_METADATA)->set_metadata;

	account_entry_set(ask_arena(p->ask), set, entry, lines);
	ask_needs(p->ask, FEATURE_EMAILS);
	p->change = "addresses of an account changed";
	sender_audit_send_op(p, r, lines, pending_changed);
}

void addresses_put(struct account_routes *a, struct request *r)
{
	json_t *j = request_body(r);
	struct buf lines = { 0 };
	unsigned refusal = take_addresses(
		r, json_object_size(j) == 1 ? json_object_get(j, "addresses") : NULL, &lines);
	struct pending *p = refusal == 0 ? pending_about(a, r, r->name) : NULL;

	if (refusal == HTTP_FORBIDDEN)
		request_error(r, HTTP_FORBIDDEN,
			      "this token can only assign addresses in its own domain");
	else if (refusal != 0)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send "
			      "{\"addresses\":[\"info@example.org\",\"*@example.net\",..]} with at "
			      "most 50 email addresses");
	if (p != NULL)
		send_change(p, r, buf_span(&lines));
	buf_free(&lines);
	json_decref(j);
}

static void on_read(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	(void)a;
	if (f->outcome != TM__OUTCOME__DONE || f->metadata == NULL) {
		pending_failed(data, f->outcome);
		return;
	}
	char **all = mail_addresses_parse(account_entry(f->metadata, entry));

	pending_json(data, HTTP_OK,
		     json_pack("{s:o}", "addresses", admin_json_strings(all, g_strv_length(all))));
	g_strfreev(all);
}

void addresses_get(struct account_routes *a, struct request *r)
{
	static char *entries[] = { entry };
	struct pending *p = pending_about(a, r, r->name);

	if (p == NULL)
		return;
	Tm__ReadMetadata *what = ask_read(p->ask, p->key, TM__READ__WHAT_METADATA)->metadata;

	what->entries = entries;
	what->n_entries = 1;
	ask_needs(p->ask, FEATURE_METADATA);
	ask_send_read(p->ask, on_read, p);
}
