#include "server/jmap/send/senders.h"

#include "server/addresses/sender_rule.h"
#include "server/auth/mail_name.h"
#include "server/dialog/dialog.h"
#include "server/front/account_entry.h"
#include "storage/base/account_key.h"
#include "storage/base/entry_name.h"

#include <glib.h>

/* ---- what the configuration and the operator say ---- */

static json_t *address_of(const struct config *c, struct span account)
{
	char *name = g_strndup(account.at, account.bytes);
	char *domain = g_utf8_strdown(sender_domain_of(c, name), -1);
	json_t *address =
		strchr(name, '@') != NULL ? json_string(name) : json_sprintf("%s@%s", name, domain);

	g_free(domain);
	g_free(name);
	return address;
}

json_t *senders_listed(const struct config *c, const char *key, const char *name,
		       const Tm__MetadataList *read)
{
	char **given = mail_addresses_parse(account_entry(read, ENTRY_ADDRESSES));
	json_t *all = json_pack("[[o, o]]", address_of(c, span_str(name)),
				address_of(c, account_key_first_name(key)));

	const json_t *own = json_array_get(all, 0);
	bool is_renamed = !json_equal(json_array_get(own, 0), json_array_get(own, 1));

	for (char **one = given; *one != NULL; one++) {
		bool is_taken =
			is_renamed && strcmp(*one, json_string_value(json_array_get(own, 1))) == 0;

		(void)json_array_append_new(all,
					    json_pack("[s, s+]", *one, *one, is_taken ? " " : ""));
	}
	g_strfreev(given);
	return all;
}

void senders_take(struct senders *s, const struct jmap_call *c, const Tm__MetadataList *read)
{
	const struct dialog *d = c->dialog;

	json_decref(s->listed);
	s->listed =
		senders_listed(front_config(d->client.front), d->who.account, d->who.name, read);
}

/* ---- addresses ---- */

enum sender_verdict senders_allow(const struct jmap_call *c, const char *address)
{
	const struct senders *s = c->state;
	const json_t *verdict = address == NULL ? NULL : json_object_get(s->verdicts, address);

	if (json_is_null(verdict))
		return SENDER_UNAVAILABLE;
	return json_is_true(verdict) ? SENDER_ALLOWED : SENDER_DENIED;
}

static void look_up(struct jmap_call *c);

static void on_verdict(void *data, enum sender_verdict verdict)
{
	struct jmap_call *c = data;
	struct senders *s = c->state;
	bool is_known = verdict != SENDER_UNAVAILABLE;

	s->check = NULL;
	if (!dialog_is_heard(c->dialog))
		return;
	if (is_known)
		(void)json_object_iter_set_new(s->verdicts, s->next,
					       json_boolean(verdict == SENDER_ALLOWED));
	s->next = is_known ? json_object_iter_next(s->verdicts, s->next) : NULL;
	jmap_go_on(c, look_up);
}

static void look_up(struct jmap_call *c)
{
	struct senders *s = c->state;

	if (s->next == NULL) {
		s->then(c);
		return;
	}
	jmap_wait(c);
	s->check = sender_check_start_key(c->dialog->client.front, c->account,
					  json_object_iter_key(s->next), on_verdict, c);
}

void senders_check(struct jmap_call *c, json_t *addresses, jmap_step *then)
{
	struct senders *s = c->state;
	json_t *address;
	size_t i;

	json_decref(s->verdicts);
	s->verdicts = json_object();
	json_array_foreach (addresses, i, address)
		if (json_is_string(address))
			(void)json_object_set_new(s->verdicts, json_string_value(address),
						  json_null());
	json_decref(addresses);
	s->next = json_object_iter(s->verdicts);
	s->then = then;
	jmap_go_on(c, look_up);
}

void senders_free(struct senders *s)
{
	sender_check_drop(&s->check);
	json_decref(s->listed);
	json_decref(s->verdicts);
}
