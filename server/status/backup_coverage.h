/* backup_coverage.h: when this cluster node last made a complete backup of a current replica of
 * each partition. A replica is current if it is a member, and its leader serves and is reachable.
 * The health checks and the alert combine these times of all nodes.
 *
 * DIR/covered has one time for each partition, on a line of its own. A standalone node needs
 * neither the file nor the metric, because each of its backups has all partitions.
 *
 * Thread: any but a loop's. */
#ifndef SERVER_STATUS_BACKUP_COVERAGE_H
#define SERVER_STATUS_BACKUP_COVERAGE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct backup_coverage;
struct data_copy;
struct metrics;
struct node;

/* Never returns NULL. The metric reads the result, so free it after the last rendering. */
struct backup_coverage *backup_coverage_new(struct node *n, struct data_copy *copy,
					    struct metrics *m);
/* Accepts NULL, and leaves NULL. */
void backup_coverage_free(struct backup_coverage **c);

/* These two call data_copy_begin() and data_copy_taken(), and return their results. */
int backup_coverage_begin(struct backup_coverage *c);
int backup_coverage_taken(struct backup_coverage *c, const char *name, int64_t oldest,
			  bool is_complete);

/* Returns the partitions that were backed up after `since`, as a string for the caller: partition P
 * is bit P % 4 of hexadecimal digit P / 4. Returns NULL for a standalone node, and if an earlier
 * release has made the last backup. */
json_t *backup_coverage_json(struct backup_coverage *c, int64_t since);

#endif
