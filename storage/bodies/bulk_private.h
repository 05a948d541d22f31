/* bulk_private.h: the state of bulk.h, shared by its files.
 *
 *   bulk.c        the list of files, and the writing of landing files
 *   bulk_read.c   reads chunks
 *   bulk_files.c  creates, links, trims and removes whole files */
#ifndef STORAGE_BODIES_BULK_PRIVATE_H
#define STORAGE_BODIES_BULK_PRIVATE_H

#include "storage/base/direct_write.h"
#include "storage/bodies/bulk.h"
#include "storage/bodies/chunk_cache.h"

#include <pthread.h>

struct needed_file {
	uint32_t number;
	uint32_t references; /* above 0 */
};

struct bulk {
	/* Fixed. */
	char *dir;
	struct chunk_cache *decompressed;
	uint64_t file_bytes;
	uint32_t last_inherited; /* this process writes only files above it */

	/* Set once. */
	const struct compression_gate *_Atomic gate;
	_Atomic bool compresses, is_announced;
	_Atomic bool has_groups, are_groups_announced;

	/* Held while the directory is listed or linked, or loses a file. It precedes `lock`. */
	pthread_mutex_t directory_lock;

	pthread_mutex_t lock;
	struct bulk_file *files; /* ascending; `ended` is valid only for compressed files */
	size_t count;
	struct bulk_reader *readers;
	uint64_t now;
	uint32_t highest;           /* of all numbers */
	struct needed_file *needed; /* by log/; ascending */
	size_t needed_count;
	uint32_t ended; /* landing files up to this one get no more chunks */
	bool adding;    /* the newest one does, at this moment */

	/* The log writer's. */
	int fd;             /* -1: the file is not made yet */
	uint32_t number;    /* of the file that is written; 0: none */
	uint64_t end;       /* behind what was added */
	uint64_t kept_from; /* the page cache has let go of what is before */
	struct span *added; /* stands from `added_at` to `end` */
	size_t added_count;
	uint64_t added_at;
	struct direct_write direct;
};

/* Reads the list of the files that are no longer written from the directory. The caller holds
 * directory_lock. */
int bulk_refresh_files(struct bulk *b);

/* The caller of these holds `lock`. */

/* Returns NULL if the file is not listed. */
struct bulk_file *bulk_listed_file(const struct bulk *b, uint32_t number);
/* Returns the entry of the file, and adds an empty one if necessary. */
struct bulk_file *bulk_list_file(struct bulk *b, uint32_t number);
void bulk_unlist_file(struct bulk *b, uint32_t number);

#endif
