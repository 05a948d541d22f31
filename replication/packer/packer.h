/* packer.h: runs the jobs (storage/packer/pack_job.h) of all partitions that this node leads.
 *
 * A fixed number of threads take turns over the partitions, one step at a time. So the node's
 * requests, memory and bandwidth are bounded however many partitions it leads. Until a store is
 * configured there is only one thread, which reads the rows of packs.
 *
 * There are eight threads, each with one request in flight. They share 320 MiB of memory and
 * cold.bandwidth. A change of the configuration or a shutdown cancels a request without waiting for
 * it.
 *
 * Thread: any, unless a function states otherwise. No function waits for a store. */
#ifndef REPLICATION_PACKER_PACKER_H
#define REPLICATION_PACKER_PACKER_H

#include "storage/packer/pack_status.h"

struct node;
struct packer; /* opaque */
struct store_witnesses;

/* The services of the server. They run on the packer's threads, and may block. */
struct packer_hooks {
	/* As in struct pack_host. */
	void (*find_witnesses)(void *data, const char *store, struct store_witnesses *ret);
	/* Reports that other stores than before may hold this node's live packs. */
	void (*use_changed)(void *data);
	void *data;
};

/* The node's partitions exist. Thread: main, as for the next four. */
struct packer *packer_new(struct node *n);
/* Call it before the start. Without hooks, no thread runs. */
void packer_set_hooks(struct packer *p, const struct packer_hooks *hooks);
/* Starts the threads. Call it after the start and after each reload. */
void packer_configure(struct packer *p);
/* Cancels the jobs and waits for the threads. The loops must have ended. Accepts NULL. */
void packer_stop(struct packer *p);
/* Call it after the loops' inboxes were dropped. Accepts NULL, leaves NULL. */
void packer_free(struct packer **packer);

/* Returns false if this node does not lead the partition. The counts are zero until the job's first
 * step has ended. */
bool packer_status(struct packer *p, partition_id partition, struct pack_status *ret);
/* Returns the number of unknown objects that this process has found. */
uint64_t packer_unknown_total(struct packer *p);

/* Makes all jobs list their stores and read a sample now. */
void packer_inspect_now(struct packer *p);
void packer_inspect_partition(struct packer *p, partition_id partition);
/* Passes a chunk to pack_job_suspect(). Reads of clients do so by themselves. */
void packer_suspect(struct packer *p, partition_id partition, struct pack_sample chunk);
/* Returns true until the inspections that were requested with the functions above have ended. */
bool packer_is_inspecting(struct packer *p);

#endif
