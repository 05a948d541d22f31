#include "storage/change/upload_quota.h"

#include "storage/base/hash_key.h"
#include "storage/base/limits.h"

#include <assert.h>
#include <glib.h>

struct uploader {
	uint64_t account; /* first: the key */
	uint64_t chunks;
	GQueue uploads; /* struct stored_upload, oldest first; never empty */
};

struct stored_upload {
	guid guid; /* first: the key */
	struct uploader *uploader;
	uint32_t chunks;
	int64_t when;
	GList link;
};

struct upload_quota {
	GHashTable *uploads;   /* struct stored_upload */
	GHashTable *uploaders; /* struct uploader */
};

struct upload_quota *upload_quota_new(void)
{
	struct upload_quota *q = g_new0(struct upload_quota, 1);

	q->uploads = g_hash_table_new_full(guid_hash, guid_equal, g_free, NULL);
	q->uploaders = g_hash_table_new_full(g_int64_hash, g_int64_equal, g_free, NULL);
	return q;
}

void upload_quota_free(struct upload_quota **q)
{
	if (*q == NULL)
		return;
	g_hash_table_destroy((*q)->uploads);
	g_hash_table_destroy((*q)->uploaders);
	g_free(*q);
	*q = NULL;
}

static struct uploader *uploader_of(struct upload_quota *q, account_id a)
{
	struct uploader *r = g_hash_table_lookup(q->uploaders, &a.v);

	if (r == NULL) {
		r = g_new0(struct uploader, 1);
		r->account = a.v;
		g_hash_table_add(q->uploaders, r);
	}
	return r;
}

void upload_quota_add(struct upload_quota *q, account_id a, guid g, uint32_t chunks, int64_t when)
{
	struct stored_upload *u = g_hash_table_lookup(q->uploads, &g);

	if (u == NULL) {
		u = g_new0(struct stored_upload, 1);
		*u = (struct stored_upload){ .guid = g,
					     .uploader = uploader_of(q, a),
					     .link = { .data = u } };
		g_hash_table_add(q->uploads, u);
	} else {
		g_queue_unlink(&u->uploader->uploads, &u->link);
	}
	g_queue_push_tail_link(&u->uploader->uploads, &u->link);
	u->when = when;
	if (chunks > u->chunks) {
		u->uploader->chunks += chunks - u->chunks;
		u->chunks = chunks;
	}
}

static gint oldest_first(gconstpointer left, gconstpointer right, gpointer data)
{
	const struct stored_upload *a = left, *b = right;

	(void)data;
	return (a->when > b->when) - (a->when < b->when);
}

void upload_quota_sort(struct upload_quota *q)
{
	GHashTableIter it;
	gpointer r;

	g_hash_table_iter_init(&it, q->uploaders);
	while (g_hash_table_iter_next(&it, &r, NULL))
		g_queue_sort(&((struct uploader *)r)->uploads, oldest_first, NULL);
}

void upload_quota_remove(struct upload_quota *q, guid g)
{
	struct stored_upload *u = g_hash_table_lookup(q->uploads, &g);

	if (u == NULL)
		return;
	struct uploader *r = u->uploader;

	assert(r->chunks >= u->chunks);
	r->chunks -= u->chunks;
	g_queue_unlink(&r->uploads, &u->link);
	g_hash_table_remove(q->uploads, u);
	if (r->uploads.length == 0)
		g_hash_table_remove(q->uploaders, r);
}

bool upload_quota_excess(const struct upload_quota *q, account_id a, uint64_t max_bytes, guid *ret)
{
	const struct uploader *r = g_hash_table_lookup(q->uploaders, &a.v);

	if (r == NULL || r->uploads.length < 2 || r->chunks * MESSAGE_CHUNK_BYTES <= max_bytes)
		return false;
	*ret = ((const struct stored_upload *)r->uploads.head->data)->guid;
	return true;
}
