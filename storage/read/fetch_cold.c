/* fetch_cold.c: what FETCH does in addition when bodies may be in an object store. It prefetches
 * the next messages, and verifies a message before its literals begin. */
#include "storage/base/err.h"
#include "storage/read/body_access.h"
#include "storage/read/fetch_private.h"

static bool is_own_header(const struct fetch_part *p)
{
	return p->section.part_count == 0 &&
	       (p->section.kind == SECTION_HEADER || section_is_filtered(&p->section));
}

/* Returns false if the prefetch is full. */
static bool plan_message(struct fetch_reader *f, const struct message_info *m)
{
	const struct shape *shape = NULL;
	struct buf shape_bytes = { 0 };
	bool fits = true;
	struct arena a;

	if (f->needs_shape && store_body_is_cold(f->r.store, f->r.partition, m->guid) != 1)
		return true;
	arena_init(&a);
	if (f->needs_shape && store_shape(f->r.store, f->r.partition, m, &shape_bytes) == OK)
		(void)shape_decode(buf_span(&shape_bytes), &a, &shape);
	for (uint32_t i = 0; fits && i < f->items.part_count && (shape != NULL || !f->needs_shape);
	     i++) {
		struct section_range r = fetch_stored_range(shape, m, &f->items.parts[i]);

		fits = store_plan_read(f->r.store, f->r.partition, m->guid, r.offset, r.bytes);
	}
	arena_free(&a);
	buf_free(&shape_bytes);
	return fits;
}

void fetch_prefetch(struct fetch_reader *f)
{
	struct look_ahead *l = &f->ahead;
	bool needs_bodies = false;

	for (uint32_t i = 0; i < f->items.part_count; i++)
		needs_bodies = needs_bodies || !is_own_header(&f->items.parts[i]);
	if (!needs_bodies || !look_ahead_begin_plan(l))
		return;
	while (l->planned < l->count &&
	       (!l->at[l->planned].found || plan_message(f, &l->at[l->planned].info)))
		l->planned++;
	store_prefetch(f->r.store);
}

int fetch_verify_rest(struct fetch_reader *f, const struct looked_up *m)
{
	const struct stored_body b = { f->r.store, f->r.partition, m->info.guid, f->r.stop };
	/* A filtered literal has been read once already, for its length. */
	int rc = f->in_literal && !f->filtering ? body_verify(&b, f->rest.offset, f->rest.bytes)
						: OK;

	for (uint32_t i = f->part; rc == OK && i < f->items.part_count; i++) {
		struct section_range r = fetch_stored_range(f->shape, &m->info, &f->items.parts[i]);

		rc = body_verify(&b, r.offset, r.bytes);
	}
	return rc;
}
