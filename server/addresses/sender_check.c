/* sender_check.c: the account's row -> its assigned addresses -> the resolver. */
#include "server/addresses/sender_check.h"

#include "server/addresses/resolver.h"
#include "server/addresses/sender_rule.h"
#include "server/auth/mail_name.h"
#include "server/front/account_entry.h"
#include "server/front/front.h"
#include "server/front/name_read.h"
#include "storage/base/account_binding.h"
#include "storage/base/entry_name.h"

#include <glib.h>

struct sender_check {
	struct front *front;
	char *address;
	char *key; /* once the row is read */
	bool minds_block;
	struct ask *ask;
	struct resolver *resolver;
	sender_check_then *then;
	void *data;
};

static void check_free(struct sender_check *c)
{
	g_free(c->address);
	g_free(c->key);
	g_free(c);
}

static void finish(struct sender_check *c, enum sender_verdict verdict)
{
	c->then(c->data, verdict);
	check_free(c);
}

static void on_resolved(void *data, const struct resolution *r)
{
	struct sender_check *c = data;
	enum sender_verdict verdict =
		r->status == RESOLVER_UNAVAILABLE ? SENDER_UNAVAILABLE : SENDER_DENIED;

	for (size_t i = 0; i < r->account_count; i++)
		if (strcmp(r->accounts[i].key, c->key) == 0)
			verdict = SENDER_ALLOWED;
	finish(c, verdict);
}

static void on_assigned(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct sender_check *c = data;
	const struct resolver_query q = resolver_query_of(RESOLVE_SENDER, c->address);

	(void)a;
	c->ask = NULL;
	if (f->outcome != TM__OUTCOME__DONE || f->metadata == NULL) {
		finish(c, SENDER_UNAVAILABLE);
		return;
	}
	char **assigned = mail_addresses_parse(account_entry(f->metadata, ENTRY_ADDRESSES));

	if (sender_is_assigned(assigned, c->address))
		finish(c, SENDER_ALLOWED);
	else if (c->address[0] == '*')
		finish(c, SENDER_DENIED);
	else
		c->resolver = resolver_start(c->front, &q, on_resolved, c);
	g_strfreev(assigned);
}

static void on_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	static char entry[] = ENTRY_ADDRESSES;
	static char *entries[] = { entry };
	struct sender_check *c = data;
	const Tm__AccountRow *row = f->account;

	if (row == NULL) {
		finish(c,
		       f->outcome == TM__OUTCOME__NO_ACCOUNT ? SENDER_DENIED : SENDER_UNAVAILABLE);
		return;
	}
	if (row->suspended != TM__SUSPENSION__NOT_SUSPENDED ||
	    (c->minds_block && (row->blocked[0] != '\0' || binding_has_departed(row->binding))) ||
	    !mail_address_is_plain(c->address)) {
		finish(c, SENDER_DENIED);
		return;
	}
	Tm__ReadMetadata *what = ask_read(a, row->name, TM__READ__WHAT_METADATA)->metadata;

	c->key = g_strdup(row->name);
	what->entries = entries;
	what->n_entries = 1;
	ask_needs(a, FEATURE_METADATA);
	ask_send_read(a, on_assigned, c);
}

static struct sender_check *check_new(struct front *f, const char *address, sender_check_then *then,
				      void *data)
{
	struct sender_check *c = g_new(struct sender_check, 1);

	*c = (struct sender_check){ .front = f,
				    .address = g_strdup(address),
				    .ask = ask_new(front_loop(f)),
				    .then = then,
				    .data = data };
	return c;
}

struct sender_check *sender_check_start(struct front *f, const char *name, const char *address,
					sender_check_then *then, void *data)
{
	struct sender_check *c = check_new(f, address, then, data);

	c->minds_block = true;
	name_read(c->ask, &(struct name_query){ .name = name }, on_account, c);
	return c;
}

struct sender_check *sender_check_start_key(struct front *f, const char *key, const char *address,
					    sender_check_then *then, void *data)
{
	struct sender_check *c = check_new(f, address, then, data);

	name_read_key(c->ask, key, &(struct name_query){ 0 }, on_account, c);
	return c;
}

struct sender_check *sender_check_start_signed(struct front *f, const char *key,
					       const char *address, sender_check_then *then,
					       void *data)
{
	struct sender_check *c = sender_check_start_key(f, key, address, then, data);

	c->minds_block = true;
	return c;
}

void sender_check_drop(struct sender_check **c)
{
	struct sender_check *gone = g_steal_pointer(c);

	if (gone == NULL)
		return;
	ask_drop(&gone->ask);
	resolver_drop(&gone->resolver);
	check_free(gone);
}
