/* remote_private.h: what the parts of remote.c know of each other. Thread: the loop's. */
#ifndef REPLICATION_PARTITION_REMOTE_PRIVATE_H
#define REPLICATION_PARTITION_REMOTE_PRIVATE_H

#include "proto/read.pb-c.h"
#include "replication/partition/op_header.h"
#include "replication/partition/peer_frame.h"
#include "storage/base/arena.h"

#include <glib.h>
#include <stdint.h>

struct partition;
struct remote_feeds;
struct remote_ops;
struct remote_reads;

struct remote_table {
	struct remote_ops *ops;
	struct remote_reads *reads;
	struct remote_feeds *feeds;
	GHashTable *headers;
};

/* Which request of which front end. */
struct remote_key {
	uint64_t request;
	struct peer_address front;
};

/* For a GHashTable. */
guint remote_key_hash(gconstpointer key);
gboolean remote_key_equal(gconstpointer a, gconstpointer b);

struct remote_table *remote_table_of(const struct node *n, unsigned loop);
/* NULL: there is no such partition, or it is another loop's. */
struct partition *remote_partition(const struct node *n, unsigned loop, uint32_t id);
/* When a job that comes now is given up. */
uint64_t remote_expires_ms(void);

/* ---- remote_ops.c ---- */

struct remote_ops *remote_ops_new(void);
/* Accepts NULL, leaves NULL; so does the next. */
void remote_ops_free(struct remote_ops **o);
void remote_ops_tick(struct remote_ops *o, uint64_t now_ms);
void remote_op_take(struct node *n, const struct peer_frame *f);

/* ---- remote_headers.c ---- */

GHashTable *remote_headers_new(void);
void remote_headers_tick(GHashTable *headers, uint64_t now_ms);
/* `op` was decoded from `f`. Remembers its header, or adds the remembered one from `a`. */
enum op_header_state remote_header_resolve(GHashTable *headers, const struct peer_frame *f,
					   Tm__Op *op, struct arena *a, uint64_t now_ms);

/* ---- remote_feeds.c ---- */

struct remote_feeds *remote_feeds_new(void);
void remote_feeds_free(struct remote_feeds **t);
void remote_feeds_tick(struct remote_feeds *t, uint64_t now_ms);
/* As read_changes_now(), but without the rows that `front` has already been sent. The caller must
 * send the answer. Returns false if the read cannot be answered from a feed. */
bool remote_feed_answer(struct remote_feeds *t, struct partition *p, struct peer_address front,
			const Tm__Read *read, struct arena *a, Tm__ReadFrame *ret);

/* ---- remote_reads.c ---- */

struct remote_reads *remote_reads_new(void);
void remote_reads_free(struct remote_reads **r);
void remote_reads_tick(struct remote_reads *r, uint64_t now_ms);
/* A new one. */
void remote_read_take(struct node *n, const struct peer_frame *f);
/* Credit for one that runs, or its end. */
void remote_read_steer(struct node *n, const struct peer_frame *f);

/* ---- remote_watches.c ---- */

void remote_watch_take(struct node *n, const struct peer_frame *f);

#endif
