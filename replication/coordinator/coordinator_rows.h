/* coordinator_rows.h: the keys and values that the cluster keeps in etcd. Pure.
 *
 *	/tidemark/<cluster uuid>/meta         {"partitions":256,"protocol":1,"keys":1,
 *	                                       "recovered":1766225687000}, if it ever was;
 *	                                       "by_size":true, if nodes have weights
 *	/tidemark/<cluster uuid>/node/3       {"boot":"<32 hex>","address":"10.0.0.3:7000",
 *	                                       "zone":"a","protocol":1,"state":"member"};
 *	                                       "aside":true while it is set aside;
 *	                                       "disk" and "weight" in bytes, if they are set
 *	/tidemark/<cluster uuid>/part/00017   {"version":5,"leader":1,"followers":[2,3],"learner":4,
 *	                                       "former":[[5,3]],"swap":"1:<boot id>:17"};
 *	                                       "loss":4, or "lossy":true for "loss":5;
 *	                                       "resumed":[[SEQ,VERSION]], if it was (R22);
 *	                                       "growing":true until it had min_insync members
 *	/tidemark/<cluster uuid>/placer       {"swap":"1:<boot id>:18"}, under a lease
 *
 * meta also has "secret":"<64 hex>" (struct cluster_meta). A value is at most
 * COORDINATOR_VALUE_MAX_BYTES; "learner", "former", "loss" and empty texts are left out. What is
 * read may have fields of a later version, which are ignored; what we know must be right, or the
 * row is unreadable (ERR_BAD_INPUT).
 *
 * "swap" identifies the request that wrote the value (E3): it consists of the node id, the boot id
 * and a counter. */
#ifndef REPLICATION_COORDINATOR_COORDINATOR_ROWS_H
#define REPLICATION_COORDINATOR_COORDINATOR_ROWS_H

#include "replication/coordinator/coordinator.h"
#include "storage/base/buf.h"
#include "storage/base/bytes.h"

/* Who proposed a value: by this name its proposer knows its own swap again. */
enum { SWAP_NAME_BYTES = 80 };
struct swap_name {
	char text[SWAP_NAME_BYTES]; /* "node:boot:counter" */
};
struct swap_name swap_name_make(node_id node, const char *boot, uint64_t counter);

/* ---- keys ---- */

void row_key_meta(struct buf *out, const char *cluster);
void row_key_node(struct buf *out, const char *cluster, node_id id);
void row_key_part(struct buf *out, const char *cluster, partition_id p);
void row_key_placer(struct buf *out, const char *cluster);
/* From `from` up to, without, `to`: meta, every node, every partition; not the placer. */
void row_key_all(struct buf *from, struct buf *to, const char *cluster);

/* What a key names; of `row` the kind and the id are set. ERR_NOT_FOUND: nothing that we know. */
int row_key_take(struct span key, const char *cluster, struct coordinator_row *row);

/* ---- values ---- */

/* Appended. What does not fit is our bug (asserted). */
void row_put_config(struct buf *out, const struct configuration *c, const struct swap_name *swap);
void row_put_meta(struct buf *out, const struct cluster_meta *m);
void row_put_node(struct buf *out, const struct node_row *n);
void row_put_placer(struct buf *out, const struct swap_name *swap);

/* `swap` may be NULL; it is empty if the value names none (written by an operator). */
int row_take_config(struct span value, struct configuration *ret, struct swap_name *swap);
/* `cluster` and `id` are the key's and are left alone. */
int row_take_meta(struct span value, struct cluster_meta *ret);
int row_take_node(struct span value, struct node_row *ret);

#endif
