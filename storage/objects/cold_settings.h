/* cold_settings.h: the `cold:` section of the configuration, except for the stores' addresses.
 * Plain data that is copied by value. */
#ifndef STORAGE_OBJECTS_COLD_SETTINGS_H
#define STORAGE_OBJECTS_COLD_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

enum {
	OBJECT_STORES_MAX = 16,
	OBJECT_STORE_NAME_MAX_BYTES = 32, /* letters, digits, - and _ */
};

struct cold_settings {
	unsigned store_count; /* 0: no store is configured */
	/* The store that receives new packs. It never drains. Empty if there is none. */
	char write[OBJECT_STORE_NAME_MAX_BYTES + 1];
	bool read_only;            /* no packs, heartbeats, rounds or deletions */
	uint64_t after_ms;         /* the minimum age of a packed body, by INTERNALDATE */
	uint32_t keep_rounds;      /* cold.keep, one round for each day; 0: forever */
	uint64_t cache_bytes;      /* 0: no cache */
	uint64_t bytes_per_second; /* of this node's background transfers; 0: no limit */
	uint64_t timeout_ms;       /* how long a reader waits for a store */

	/* cold.test */
	uint64_t round_ms;   /* the minimum time between two rounds, and between two scans */
	uint64_t min_age_ms; /* the minimum time since a packed body arrived */
	uint64_t min_bytes;  /* a packed body exceeds its header by at least this size */
};

#endif
