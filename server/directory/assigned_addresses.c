/* assigned_addresses.c: lists the accounts that have assigned addresses, and then rewrites their
 * lists one at a time, with a compare-and-swap. */
#include "server/directory/assigned_addresses.h"

#include "server/directory/account_scan.h"
#include "server/directory/domain_find.h"
#include "server/front/account_entry.h"
#include "storage/base/account_filter.h"
#include "storage/base/entry_name.h"
#include "storage/base/logfmt.h"

enum { CONFLICTS_MAX = 20 };

static char entry[] = ENTRY_ADDRESSES;

struct revocation {
	struct front *front;
	const char *domain;
	struct arena arena;
	GPtrArray *keys; /* in the arena */
	guint at;
	unsigned conflicts; /* of the current account */
	void (*done)(void *data, bool is_complete);
	void *data;
};

static void end_revocation(struct revocation *r, bool is_complete)
{
	r->done(r->data, is_complete);
	g_ptr_array_free(r->keys, TRUE);
	arena_free(&r->arena);
	g_free(r);
}

static void read_addresses(struct revocation *r);

static void next_account(struct revocation *r)
{
	r->at++;
	r->conflicts = 0;
	read_addresses(r);
}

static void on_written(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct revocation *r = data;

	(void)a;
	if (result->outcome == TM__OUTCOME__DONE)
		log_info("sender addresses revoked", LOG_STR("account", r->keys->pdata[r->at]),
			 LOG_STR("domain", r->domain));
	if (result->outcome == TM__OUTCOME__DONE || result->outcome == TM__OUTCOME__NO_ACCOUNT)
		next_account(r);
	else if (result->outcome == TM__OUTCOME__CHANGED && r->conflicts++ < CONFLICTS_MAX)
		read_addresses(r);
	else
		end_revocation(r, false);
}

/* Appends the lines of `value` whose addresses are in other domains. */
static void put_remaining(struct buf *out, struct span value, const char *domain, struct arena *a)
{
	for (char *rest = value.bytes == 0 ? NULL : arena_strdup(a, value); rest != NULL;) {
		const char *address = strsep(&rest, "\n");

		if (g_strcmp0(domain_of_address(a, address), domain) != 0)
			buf_printf(out, "%s%s", out->bytes > 0 ? "\n" : "", address);
	}
}

static void on_addresses(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct revocation *r = data;
	struct buf remaining = { 0 };

	if (f->outcome == TM__OUTCOME__NO_ACCOUNT) {
		next_account(r);
		return;
	}
	if (f->outcome != TM__OUTCOME__DONE || f->metadata == NULL) {
		end_revocation(r, false);
		return;
	}
	struct span value = account_entry(f->metadata, entry);

	put_remaining(&remaining, value, r->domain, ask_arena(a));
	if (remaining.bytes == value.bytes) {
		next_account(r);
	} else {
		Tm__Op *op = ask_op(a, r->keys->pdata[r->at], TM__OP__WHAT_SET_METADATA);

		op->account_id = f->metadata->account;
		op->set_metadata->expected = f->metadata->changed + 1;
		account_entry_set(ask_arena(a), op->set_metadata, entry, buf_span(&remaining));
		ask_send_op(a, on_written, r);
	}
	buf_free(&remaining);
}

static void read_addresses(struct revocation *r)
{
	static char *entries[] = { entry };

	if (r->at == r->keys->len || front_is_stopping(r->front)) {
		end_revocation(r, r->at == r->keys->len);
		return;
	}
	struct ask *a = ask_new(front_loop(r->front));
	Tm__ReadMetadata *what =
		ask_read(a, r->keys->pdata[r->at], TM__READ__WHAT_METADATA)->metadata;

	what->entries = entries;
	what->n_entries = 1;
	ask_send_read(a, on_addresses, r);
}

static void add_account(void *data, const Tm__ListedAccount *account)
{
	struct revocation *r = data;

	if (g_strcmp0(domain_of_address(&r->arena, listed_account_name(account)), r->domain) != 0)
		g_ptr_array_add(r->keys, arena_strdup(&r->arena, span_str(account->name)));
}

static void on_scanned(void *data, bool is_complete)
{
	if (is_complete)
		read_addresses(data);
	else
		end_revocation(data, false);
}

void assigned_addresses_revoke(struct front *f, const char *domain,
			       void (*done)(void *data, bool is_complete), void *data)
{
	struct revocation *r = g_new(struct revocation, 1);
	Tm__ListAccounts filter = TM__LIST_ACCOUNTS__INIT;

	*r = (struct revocation){
		.front = f, .domain = domain, .keys = g_ptr_array_new(), .done = done, .data = data
	};
	arena_init(&r->arena);
	filter.names_only = true;
	filter.with_entry = entry;
	account_scan(
		&(struct account_scan_options){ .loop = front_loop(f),
						.partitions = router_partitions(front_router(f)),
						.filter = &filter,
						.each = add_account,
						.done = on_scanned,
						.data = r });
}
