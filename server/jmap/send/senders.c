#include "server/jmap/send/senders.h"

#include "server/auth/mail_name.h"
#include "server/auth/sender_rule.h"
#include "server/dialog/dialog.h"
#include "server/front/account_entry.h"
#include "storage/base/entry_name.h"

#include <glib.h>

/* ---- what the configuration and the operator say ---- */

json_t *senders_listed(const struct config *c, const char *account, const Tm__MetadataList *read)
{
	char **given = mail_addresses_parse(account_entry(read, ENTRY_ADDRESSES));
	char *domain = g_utf8_strdown(sender_domain_of(c, account), -1);
	char *own = strchr(account, '@') != NULL ? g_strdup(account)
						 : g_strconcat(account, "@", domain, NULL);
	json_t *all = json_pack("[s]", own);

	for (char **one = given; *one != NULL; one++)
		(void)json_array_append_new(all, json_string(*one));
	g_free(own);
	g_free(domain);
	g_strfreev(given);
	return all;
}

void senders_take(struct senders *s, const struct jmap_call *c, const Tm__MetadataList *read)
{
	json_decref(s->listed);
	g_strfreev(s->assigned);
	s->listed = senders_listed(front_config(c->dialog->client.front), c->account, read);
	s->assigned = mail_addresses_parse(account_entry(read, ENTRY_ADDRESSES));
}

/* ---- addresses ---- */

/* Returns the result of sender_rivals() as an array, or NULL. */
static json_t *rivals_of(const struct jmap_call *c, const char *address)
{
	const struct senders *s = c->state;
	char **names = sender_rivals(front_config(c->dialog->client.front), c->account, s->assigned,
				     address);
	json_t *rivals = names == NULL ? NULL : json_array();

	for (size_t i = 0; names != NULL && names[i] != NULL; i++)
		(void)json_array_append_new(rivals, json_string(names[i]));
	g_strfreev(names);
	return rivals;
}

enum sender_right senders_allow(const struct jmap_call *c, const char *address)
{
	const struct senders *s = c->state;
	json_t *rivals = rivals_of(c, address), *one;
	enum sender_right right = rivals == NULL ? SENDER_FORBIDDEN : SENDER_ALLOWED;
	size_t i;

	json_array_foreach (rivals, i, one) {
		const json_t *exists = json_object_get(s->exists, json_string_value(one));

		if (right != SENDER_FORBIDDEN && !json_is_false(exists))
			right = json_is_true(exists) ? SENDER_FORBIDDEN : SENDER_UNKNOWN;
	}
	json_decref(rivals);
	return right;
}

/* ---- other accounts ---- */

static void look_up(struct jmap_call *c);

static void on_row(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct senders *s = c->state;
	bool is_known = f->outcome == TM__OUTCOME__DONE || f->outcome == TM__OUTCOME__NO_ACCOUNT;

	if (!f->end)
		return;
	if (is_known)
		(void)json_object_iter_set_new(s->exists, s->next,
					       json_boolean(f->outcome == TM__OUTCOME__DONE));
	s->next = is_known ? json_object_iter_next(s->exists, s->next) : NULL;
	jmap_go_on(c, look_up);
}

static void look_up(struct jmap_call *c)
{
	struct senders *s = c->state;

	if (s->next == NULL) {
		s->then(c);
		return;
	}
	Tm__Read *read = jmap_read(c, TM__READ__WHAT_ACCOUNT_ROW);

	read->account = arena_strdup(jmap_arena(c), span_str(json_object_iter_key(s->next)));
	read->asker = NULL;
	jmap_send_read(c, on_row);
}

void senders_check(struct jmap_call *c, json_t *addresses, jmap_step *then)
{
	struct senders *s = c->state;
	json_t *address, *name;
	size_t i, k;

	json_decref(s->exists);
	s->exists = json_object();
	json_array_foreach (addresses, i, address) {
		json_t *rivals = rivals_of(c, json_string_value(address));

		json_array_foreach (rivals, k, name)
			(void)json_object_set_new(s->exists, json_string_value(name), json_null());
		json_decref(rivals);
	}
	json_decref(addresses);
	s->next = json_object_iter(s->exists);
	s->then = then;
	jmap_go_on(c, look_up);
}

void senders_free(struct senders *s)
{
	json_decref(s->listed);
	g_strfreev(s->assigned);
	json_decref(s->exists);
}
