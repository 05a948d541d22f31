#include "replication/partition/own_change.h"

#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/shared.h"
#include "storage/kv/room.h"

#include <assert.h>

enum { WAIT_MAX_MILLISECONDS = 10 * 1000 };

uint64_t own_change_version(const struct partition *p)
{
	return partition_recovered(p) && !p->stopped ? p->replica.config.version : 0;
}

static void finish(struct partition *p, int rc)
{
	struct own_change *c = p->own.present;

	p->own.present = NULL;
	c->done(c, rc);
}

static bool lacks_room(const struct partition *p)
{
	const struct db *db = p->owner->node->db;

	return db_is_short(db) || room_is_scarce(db->room) || partition_lacks_room(p);
}

void own_change_offer(struct partition *p, struct own_change *c)
{
	assert(p->own.present == NULL && c->version != 0);
	c->seq.v = 0;
	c->expires_ms = owner_now_ms(p->owner) + WAIT_MAX_MILLISECONDS;
	p->own.present = c;
	if (own_change_version(p) != c->version)
		own_change_settle(p);
	else if (c->needs_room && lacks_room(p))
		finish(p, ERR_NO_SPACE);
	else if (!node_knows(p->owner->node, c->feature) || !partition_may_store(p, c->feature))
		finish(p, ERR_UNSUPPORTED);
	else
		owner_ready(p->owner, p);
}

void own_change_propose(struct partition *p)
{
	struct own_change *c = p->own.present;

	if (c->seq.v != 0)
		return;
	if (own_change_version(p) != c->version) {
		own_change_settle(p);
		return;
	}
	struct batch *b = batch_take(&p->owner->pool, p, p->id);
	Tm__Change *change = arena_alloc(&b->arena, sizeof(*change));

	/* The batch may outlive the job's wait, so it gets a copy. */
	tm__change__init(change);
	change->records = arena_alloc(&b->arena, sizeof(Tm__Record *));
	change->records[change->n_records++] = arena_copy_message(&b->arena, &c->record->base);
	batch_add_change(b, change);
	partition_submit(p, b, false);
	c->seq = p->replica.log.last;
}

void own_change_settle(struct partition *p)
{
	const struct own_change *c = p->own.present;
	uint64_t version = own_change_version(p);

	if (atomic_load(&p->own.version) != version) {
		atomic_store(&p->own.version, version);
		atomic_store(&p->own.version_changed, true);
	}
	if (c == NULL)
		return;
	if (version != c->version)
		finish(p, ERR_NOT_LEADER);
	else if (c->seq.v != 0 && c->seq.v < p->apply_next.v)
		finish(p, OK);
	else if (owner_now_ms(p->owner) > c->expires_ms)
		finish(p, ERR_TIMED_OUT);
}
