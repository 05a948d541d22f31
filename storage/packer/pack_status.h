/* pack_status.h: what a leader's job (pack_job.h) knows about its partition. Plain data. */
#ifndef STORAGE_PACKER_PACK_STATUS_H
#define STORAGE_PACKER_PACK_STATUS_H

#include "storage/objects/cold_settings.h"
#include "storage/pack/pack_format.h"

enum {
	PACK_REASON_BYTES = 400,
	PACK_PROBLEMS_MAX = 16,
	PACK_SUSPECTS_MAX = 4096, /* that wait for one inspection */
};

/* The partition's packs in one store, as of the last round or pack. */
struct pack_store_status {
	char name[OBJECT_STORE_NAME_MAX_BYTES + 1];
	uint64_t packs, live_packs; /* `packs` counts all states */
	uint64_t lost_packs;        /* all their bodies are lost; `live_packs` omits them */
	uint64_t lost_bodies;       /* in all packs; `live_bytes` omits them */
	uint64_t unknown_packs;     /* dead rows of objects that this cluster did not write */
	uint64_t live_bytes;        /* of the bodies in live packs */
	uint64_t unused_bytes;      /* the rest of the live packs */
	uint64_t dead_bytes;
	uint64_t expired_bytes; /* of dead packs that the last round should have deleted */
	int64_t heartbeat_time; /* of the newest heartbeat, in unix seconds; 0: there is none */
	uint64_t identity;      /* of the store (CP10); 0: no row has one */
	pack_id live_id;        /* of one of the live packs, if there are any */
};

/* Lost packs count, because their objects may return. */
static inline bool pack_store_has_mail(const struct pack_store_status *s)
{
	return s != NULL && s->live_packs + s->lost_packs > 0;
}

/* One chunk of a packed body. */
struct pack_sample {
	guid body;
	uint32_t chunk;
};

enum pack_fault { PACK_DAMAGED, PACK_MISSING, PACK_ARCHIVED };

/* A live pack that cannot be read. */
struct pack_problem {
	char store[OBJECT_STORE_NAME_MAX_BYTES + 1];
	char object[PACK_OBJECT_NAME_BYTES];
	pack_id id;
	enum pack_fault fault;
};

struct pack_status {
	uint64_t round;
	int64_t round_time; /* unix seconds; 0: there was no round */
	/* The backlog as of the last scan, less what has moved since. */
	uint64_t due_bodies, due_bytes;
	/* Sentences for the operator; empty if nothing is paused. */
	char packing_paused[PACK_REASON_BYTES];
	char deletion_paused[PACK_REASON_BYTES];

	bool has_stores; /* the rows were read, so that `stores` is valid */
	unsigned store_count;
	struct pack_store_status stores[OBJECT_STORES_MAX];
	unsigned wrong_count; /* the stores whose identity is wrong */
	char wrong_stores[OBJECT_STORES_MAX][OBJECT_STORE_NAME_MAX_BYTES + 1];

	uint64_t unknown_objects; /* found by this job */
	uint64_t listed_unknown;  /* in the last listings */
	uint64_t inspections;     /* listings with a sample that this job has ended */
	uint64_t missing, damaged;
	unsigned problem_count; /* the first of the unreadable packs */
	struct pack_problem problems[PACK_PROBLEMS_MAX];
	char inspection_failure[PACK_REASON_BYTES]; /* why the last one was incomplete, or empty */
};

static inline bool pack_status_has_lost(const struct pack_status *s)
{
	for (unsigned i = 0; i < s->store_count; i++)
		if (s->stores[i].lost_bodies > 0)
			return true;
	return false;
}

#endif
