/* kv_journal_private.h: the inside of kv_journal.h, whose invariants are in kv_journal.c. */
#ifndef STORAGE_KV_KV_JOURNAL_PRIVATE_H
#define STORAGE_KV_KV_JOURNAL_PRIVATE_H

#include "storage/kv/journal_files.h"
#include "storage/kv/journal_index.h"
#include "storage/kv/journal_row.h"
#include "storage/kv/kv_journal.h"

#include <pthread.h>

struct segment {
	struct journal_file file;
	uint64_t bytes; /* of the rows of the index */
};

/* A reader that does not hold the lock, and the oldest segment that it may need. */
struct reading {
	uint32_t oldest;
	struct reading *next;
};

struct kv_journal {
	struct kv kv;

	/* Fixed at open. */
	char *dir;
	uint32_t segment_bytes;
	bool read_only;

	/* Under `lock`; only the writer changes them, except `readings`. */
	pthread_mutex_t lock;
	struct journal_index index;
	struct segment *segments; /* oldest first; the last is the one that is written */
	size_t count;
	uint64_t live_bytes; /* of the rows of the index */
	struct reading *readings;

	/* The writer's. */
	struct journal_file *spare; /* no longer needed */
	size_t spare_count;
	struct journal_page page;
	bool begun;      /* the last segment is of this run */
	bool frugal;     /* room is wanted */
	bool erasing;    /* no file is reused or kept for reuse */
	int failed;      /* a disk error that had no caller; the next write returns it */
	uint32_t unsure; /* at open: no later write says that what stands from here on was synced */
	uint32_t newest; /* the highest number that was given */
	uint32_t stamp;
	struct kv_batch *carried;
	bool carrying; /* the oldest segment's rows from this key on: */
	struct journal_key carry_from;
};

struct journal_batch {
	struct kv_batch head;
	struct buf rows; /* behind a page that journal_file_write() wants */
};

struct window {
	struct reading reading;
	size_t ahead; /* the size of one read */
	struct buf buf;
	uint32_t segment, at; /* what is in it; segment 0: nothing */
};

static inline struct kv_journal *journal_of(struct kv *kv)
{
	return (struct kv_journal *)kv;
}

static inline struct buf *rows_of(struct kv_batch *b)
{
	return &((struct journal_batch *)b)->rows;
}

/* ---- kv_journal.c ---- */

struct segment *journal_segment_of(struct kv_journal *k, uint32_t number);
void journal_segment_add(struct kv_journal *k, const struct journal_file *f);
void journal_spare_add(struct kv_journal *k, const struct journal_file *f);
void journal_set_aside(struct kv_journal *k);
int journal_segment_begin(struct kv_journal *k);
void journal_take_in(struct kv_journal *k, const uint8_t *rows, size_t bytes, uint32_t at);
void journal_batch_clear(struct kv_batch *b);
void journal_batch_put(struct kv_batch *b, enum kv_family f, struct span key, struct span head,
		       struct span tail);
int journal_put_down(struct kv_journal *k, struct buf *rows, bool sync);

/* ---- kv_journal_read.c ---- */

void journal_window_open(struct kv_journal *k, struct window *w);
void journal_window_close(struct kv_journal *k, struct window *w);
int journal_window_read(struct kv_journal *k, struct window *w, const struct journal_place *p,
			struct journal_row *ret);
int journal_get(struct kv *kv, const struct kv_snapshot *s, enum kv_family f, struct span key,
		struct buf *ret);
int journal_last(struct kv *kv, enum kv_family f, struct kv_range range, kv_row_fn fn, void *data);
int journal_iterate(struct kv *kv, const struct kv_snapshot *s, enum kv_family f,
		    struct kv_range range, kv_row_fn fn, void *data);

/* ---- kv_journal_carry.c ---- */

int journal_carry(struct kv_journal *k, size_t bytes, bool sync);
uint64_t journal_tidy(struct kv *kv, bool hurry);
int journal_erase(struct kv *kv, struct kv_erasure *e);
int journal_renew(struct kv *kv, uint32_t last);

/* ---- kv_journal_replay.c ---- */

int journal_recover(struct kv_journal *k, struct buf *why);

#endif
