#include "storage/index/index_sorted.h"

#include "storage/base/err.h"
#include "storage/index/index_private.h"

static struct kv_range range_above(struct indexed_mailbox m, uint32_t above, struct index_key *lo,
				   struct index_key *hi)
{
	struct index_owner o = owner_mailbox(m);

	return (struct kv_range){ index_key_segment(lo, INDEX_SORTED, o, above + 1),
				  index_key_segment(hi, INDEX_SORTED, o, UINT32_MAX) };
}

void index_sorted_delete(struct kv_batch *b, struct indexed_mailbox m)
{
	struct index_key lo, hi;

	kv_batch_delete_range(b, KV_SMALL, range_above(m, 0, &lo, &hi));
}

static uint32_t uid_of(struct span key)
{
	return be32_get((const uint8_t *)key.at + INDEX_OWNER_BYTES);
}

static int keep_uid(void *data, struct span key, struct span value)
{
	(void)value;
	*(uint32_t *)data = uid_of(key);
	return OK;
}

uint32_t text_index_sorted_known(struct text_index *x, struct indexed_mailbox m)
{
	struct index_key lo, hi;
	uint32_t known = 0;

	pthread_rwlock_rdlock(&x->lock);
	if (index_is_readable(x, m.partition))
		(void)kv_last(x->kv, KV_SMALL, range_above(m, 0, &lo, &hi), keep_uid, &known);
	pthread_rwlock_unlock(&x->lock);
	return known;
}

int text_index_put_sorted(struct text_index *x, struct indexed_mailbox m, uint32_t upto,
			  struct span chunk)
{
	struct index_key k;
	int rc = index_mend(x);

	if (rc < 0)
		return rc;
	struct kv_batch *b = kv_batch_new(x->kv);

	kv_batch_put(b, KV_SMALL, index_key_segment(&k, INDEX_SORTED, owner_mailbox(m), upto),
		     chunk);
	rc = index_write(x, b);
	kv_batch_free(&b);
	return rc;
}

struct chunks {
	int (*fn)(void *data, uint32_t upto, struct span chunk);
	void *data;
};

static int give_chunk(void *data, struct span key, struct span value)
{
	const struct chunks *c = data;

	return c->fn(c->data, uid_of(key), value);
}

int text_index_sorted(struct text_index *x, struct indexed_mailbox m, uint32_t above,
		      int (*fn)(void *data, uint32_t upto, struct span chunk), void *data)
{
	struct chunks c = { fn, data };
	struct index_key lo, hi;
	int rc = OK;

	pthread_rwlock_rdlock(&x->lock);
	if (index_is_readable(x, m.partition) && above < UINT32_MAX - 1)
		rc = kv_iterate(x->kv, NULL, KV_SMALL, range_above(m, above, &lo, &hi), give_chunk,
				&c);
	pthread_rwlock_unlock(&x->lock);
	return rc;
}
