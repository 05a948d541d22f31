#include "server/imap/session/view_cache.h"

#include "storage/base/err.h"

#include <xxhash.h>

enum { WORTH_KEEPING_BYTES = 64 }; /* some 30 ranges are as fast to make as to find */

static int make(struct span uids, struct view *ret)
{
	struct uidset all = { 0 };
	int rc = uidset_decode(uids, UINT32_MAX, &all);

	if (rc == OK)
		view_reset(ret, &all, 0, (modseq){ 0 });
	uidset_free(&all);
	return rc;
}

/* In its place in the cache, if it is not there already. */
static int keep(struct view_cache *c, struct span uids, const struct view **ret)
{
	size_t n = XXH3_64bits(uids.at, uids.bytes) % VIEW_CACHE_VIEWS;
	struct buf *kept = &c->at[n].uids;

	*ret = &c->at[n].view;
	if (span_eq(uids, buf_span(kept)))
		return OK;
	int rc = make(uids, &c->at[n].view);

	if (rc == OK) {
		buf_free(kept); /* it may have been a long one */
		buf_put_span(kept, uids);
	}
	return rc;
}

int view_cache_reset(struct view_cache *c, struct span uids, uint32_t uidnext, modseq seen,
		     struct view *ret)
{
	const struct view *kept;
	int rc = uids.bytes < WORTH_KEEPING_BYTES ? make(uids, ret) : keep(c, uids, &kept);

	if (rc != OK)
		return rc;
	if (uids.bytes >= WORTH_KEEPING_BYTES)
		view_copy(ret, kept);
	view_advance(ret, seen, uidnext);
	return OK;
}

void view_cache_free(struct view_cache *c)
{
	for (size_t i = 0; i < VIEW_CACHE_VIEWS; i++) {
		buf_free(&c->at[i].uids);
		view_free(&c->at[i].view);
	}
}
