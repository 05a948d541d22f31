#include "storage/change/accounts.h"

#include "storage/base/domain_filter.h"
#include "storage/change/directory.h"
#include "storage/change/outbox.h"
#include "storage/change/threads.h"
#include "storage/change/upload_quota.h"
#include "storage/change/upload_table.h"
#include "storage/change/watch.h"

void accounts_open(struct accounts *a)
{
	*a = (struct accounts){
		.by_name = g_hash_table_new(g_str_hash, g_str_equal),
		.by_id = g_hash_table_new(g_int64_hash, g_int64_equal),
		.threads = threads_new(),
		.watches = watches_new(),
		.uploads = upload_table_new(),
		.upload_quota = upload_quota_new(),
		.outbox = outbox_new(),
		.directory = directory_new(),
		.domains = domain_filter_new(),
	};
}

void accounts_close(struct accounts *a)
{
	accounts_forget(a);
	g_hash_table_destroy(a->by_name);
	g_hash_table_destroy(a->by_id);
	threads_free(&a->threads);
	watches_free(&a->watches);
	upload_table_free(&a->uploads);
	upload_quota_free(&a->upload_quota);
	outbox_free(&a->outbox);
	directory_free(&a->directory);
	domain_filter_unref(&a->domains);
}

void accounts_forget(struct accounts *a)
{
	GHashTableIter it;
	gpointer value;

	a->recent = NULL;
	g_hash_table_iter_init(&it, a->by_name);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		struct account *one = value;

		g_hash_table_iter_steal(&it);
		account_free(&one);
	}
	g_hash_table_remove_all(a->by_id);
}

struct account *accounts_find(const struct accounts *a, const char *name)
{
	if (a->recent != NULL && strcmp(a->recent->name, name) == 0)
		return a->recent;
	return g_hash_table_lookup(a->by_name, name);
}

struct account *accounts_get(struct accounts *a, const char *name, uint64_t now_ms)
{
	struct account *one = accounts_find(a, name);

	if (one == NULL) {
		one = account_new(name);
		g_hash_table_insert(a->by_name, one->name, one);
	}
	one->used_ms = now_ms;
	if (one->state == ACCOUNT_LOADED)
		a->recent = one;
	return one;
}

struct account *accounts_by_id(const struct accounts *a, account_id id)
{
	if (a->recent != NULL && a->recent->id.v == id.v && a->recent->state == ACCOUNT_LOADED)
		return a->recent;
	return id.v == 0 ? NULL : g_hash_table_lookup(a->by_id, &id.v);
}

void accounts_index(struct accounts *a, struct account *one)
{
	if (one->state == ACCOUNT_LOADED)
		g_hash_table_replace(a->by_id, &one->id.v, one);
}

void accounts_unindex(struct accounts *a, struct account *one)
{
	if (a->recent == one)
		a->recent = NULL;
	if (one->state == ACCOUNT_LOADED)
		g_hash_table_remove(a->by_id, &one->id.v);
}
