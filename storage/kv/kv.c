/* kv.c: the calls of kv.h, checked, handed to the back end. */
#include "storage/kv/kv.h"

#include "storage/base/crash_point.h"
#include "storage/base/err.h"

#include <assert.h>

/* Tests fail the disk here, whichever back end it is. */
static int read_fault(struct kv *kv)
{
	int rc = kv->is_log ? FAULT_POINT("log.read") : FAULT_POINT("state.read");

	if (rc < 0)
		kv->unreadable = true;
	return rc;
}

static int write_fault(const struct kv *kv)
{
	return kv->is_log ? FAULT_POINT("log.write") : FAULT_POINT("state.write");
}

static void assert_range(struct kv_range r)
{
	assert(r.lo.bytes > 0 && r.hi.bytes > 0);
}

void kv_close(struct kv **kv)
{
	if (*kv != NULL)
		(*kv)->ops->close(*kv);
	*kv = NULL;
}

int kv_snapshot(struct kv *kv, struct kv_snapshot **ret)
{
	int rc = read_fault(kv);

	return rc < 0 ? rc : kv->ops->snapshot(kv, ret);
}

void kv_release(struct kv *kv, struct kv_snapshot **s)
{
	if (*s != NULL)
		kv->ops->release(kv, *s);
	*s = NULL;
}

int kv_get(struct kv *kv, const struct kv_snapshot *s, enum kv_family f, struct span key,
	   struct buf *ret)
{
	int rc = read_fault(kv);

	return rc < 0 ? rc : kv->ops->get(kv, s, f, key, ret);
}

int kv_has(struct kv *kv, const struct kv_snapshot *s, enum kv_family f, struct span key)
{
	struct buf value = { 0 };
	int rc = read_fault(kv);

	if (rc == OK)
		rc = kv->ops->has != NULL ? kv->ops->has(kv, s, f, key)
					  : kv->ops->get(kv, s, f, key, &value);
	buf_free(&value);
	if (rc == ERR_NOT_FOUND)
		return 0;
	return rc < 0 ? rc : 1;
}

int kv_get_place(struct kv *kv, struct span key, const struct bulk_place *p, struct buf *ret)
{
	int rc = read_fault(kv);

	assert(kv->ops->get_place != NULL);
	return rc < 0 ? rc : kv->ops->get_place(kv, key, p, ret);
}

int kv_get_tier(struct kv *kv, enum kv_tier t, enum kv_family f, struct span key, struct buf *ret)
{
	int rc = read_fault(kv);

	return rc < 0 ? rc : kv->ops->get_tier(kv, t, f, key, ret);
}

int kv_get_prefix(struct kv *kv, enum kv_tier t, struct span key, size_t wanted, struct buf *ret)
{
	if (kv->ops->get_prefix == NULL)
		return kv_get_tier(kv, t, KV_BODY, key, ret);
	int rc = read_fault(kv);

	return rc < 0 ? rc : kv->ops->get_prefix(kv, t, key, wanted, ret);
}

int kv_get_many(struct kv *kv, enum kv_tier t, enum kv_family f, const struct span *keys,
		size_t count, kv_found_fn fn, void *data)
{
	int rc = read_fault(kv);

	return rc < 0 || count == 0 ? rc : kv->ops->get_many(kv, t, f, keys, count, fn, data);
}

int kv_iterate(struct kv *kv, const struct kv_snapshot *s, enum kv_family f, struct kv_range range,
	       kv_row_fn fn, void *data)
{
	int rc = read_fault(kv);

	assert_range(range);
	return rc < 0 ? rc : kv->ops->iterate(kv, s, f, range, fn, data);
}

int kv_last(struct kv *kv, enum kv_family f, struct kv_range range, kv_row_fn fn, void *data)
{
	int rc = read_fault(kv);

	assert_range(range);
	return rc < 0 ? rc : kv->ops->last(kv, f, range, fn, data);
}

struct kv_batch *kv_batch_new(struct kv *kv)
{
	return kv->ops->batch_new(kv);
}

void kv_batch_free(struct kv_batch **b)
{
	if (*b != NULL)
		(*b)->kv->ops->batch_free(*b);
	*b = NULL;
}

void kv_batch_clear(struct kv_batch *b)
{
	b->kv->ops->batch_clear(b);
}

void kv_batch_put(struct kv_batch *b, enum kv_family f, struct span key, struct span value)
{
	b->kv->ops->batch_put(b, f, key, value, span_of("", 0));
}

void kv_batch_put2(struct kv_batch *b, enum kv_family f, struct span key, struct span head,
		   struct span tail)
{
	b->kv->ops->batch_put(b, f, key, head, tail);
}

void kv_batch_put_place(struct kv_batch *b, enum kv_family f, struct span key,
			const struct bulk_place *p)
{
	assert(b->kv->ops->batch_put_place != NULL);
	b->kv->ops->batch_put_place(b, f, key, p);
}

void kv_batch_delete(struct kv_batch *b, enum kv_family f, struct span key)
{
	b->kv->ops->batch_delete(b, f, key);
}

void kv_batch_delete_range(struct kv_batch *b, enum kv_family f, struct kv_range range)
{
	assert_range(range);
	b->kv->ops->batch_delete_range(b, f, range);
}

int kv_write(struct kv *kv, struct kv_batch *b, bool sync)
{
	int rc = write_fault(kv);

	assert(b->kv == kv);
	return rc < 0 ? rc : kv->ops->write(kv, b, sync);
}

int kv_flush(struct kv *kv)
{
	int rc = FAULT_POINT("state.flush");

	return rc < 0 ? rc : kv->ops->flush(kv);
}

int kv_must_reopen(struct kv *kv)
{
	return kv->ops->must_reopen == NULL ? OK : kv->ops->must_reopen(kv);
}

int kv_reopen(struct kv *kv, struct kv **ret)
{
	return kv->ops->reopen(kv, ret);
}

int kv_replace(struct kv *kv, struct kv **with)
{
	return kv->ops->replace(kv, with);
}

uint32_t kv_epoch(struct kv *kv)
{
	return kv->ops->epoch == NULL ? 1 : kv->ops->epoch(kv);
}

int kv_flush_since(struct kv *kv, uint32_t epoch)
{
	int rc = kv_flush(kv);

	return rc == OK && epoch != kv_epoch(kv) ? ERR_MISSING : rc;
}

uint64_t kv_tidy(struct kv *kv, bool hurry)
{
	return kv->ops->tidy(kv, hurry);
}

void kv_rest(struct kv *kv, bool rests)
{
	if (kv->ops->rest != NULL)
		kv->ops->rest(kv, rests);
}

int kv_compact(struct kv *kv, enum kv_family f, struct kv_range range)
{
	assert_range(range);
	return kv->ops->compact(kv, f, range);
}

int kv_copy(struct kv *kv, const char *to)
{
	int rc = FAULT_POINT("state.flush");

	return rc < 0 ? rc : kv->ops->copy(kv, to);
}

int kv_erase(struct kv *kv, struct kv_erasure *e)
{
	e->written_bytes = 0;
	return kv->ops->erase(kv, e);
}

int kv_new_manifest(struct kv *kv)
{
	return kv->ops->new_manifest(kv);
}

bool kv_is_unreadable(const struct kv *kv)
{
	return kv->unreadable;
}

bool kv_figure(struct kv *kv, const char *name, uint64_t *ret)
{
	return kv->ops->figure(kv, name, ret);
}

bool kv_is_damaged(struct kv *kv)
{
	return kv->ops->is_damaged != NULL && kv->ops->is_damaged(kv);
}

size_t kv_files(struct kv *kv, struct kv_file **ret)
{
	*ret = NULL;
	return kv->ops->files == NULL ? 0 : kv->ops->files(kv, ret);
}

int kv_create_beside(struct kv *kv, struct kv **ret)
{
	return kv->ops->create_beside(kv, ret);
}

int kv_renew(struct kv *kv, uint32_t last)
{
	return kv->ops->renew(kv, last);
}
