/* sign_out.h: an account was deleted or has other credentials: all front ends of the cluster hear
 * of it, and end the sessions that began before.
 *
 * In the flow: apply at the leader -> [sign_out] -> all loops of all nodes ->
 * change_sink.signed_out
 *
 * Of one's own mailboxes it is a hint: the leader refuses whoever still asks (account_lets_in()).
 * The leaders of others' mailboxes do not know the account and go by it. So it is said again, at
 * growing intervals: a node may be cut off, a login may be under way, and the leader may die before
 * it says anything. Then the next one does: all replicas remember what they apply.
 *
 * A notice may arrive after a later change and a login with its credentials, for example from a
 * leader that was cut off. The receiver must therefore check it with the current leader. */
#ifndef REPLICATION_PARTITION_SIGN_OUT_H
#define REPLICATION_PARTITION_SIGN_OUT_H

#include "proto/record.pb-c.h"
#include "replication/partition/partition.h"

struct owner;
struct sign_outs;
struct transport_message;

struct sign_outs *sign_outs_new(void);
/* Accepts NULL, leaves NULL. */
void sign_outs_free(struct sign_outs **s);

/* This record was committed: if it ends sessions, tell everybody, `now` (we led when it was made)
 * or once we lead. Thread: the partition's loop, as of all here. */
void sign_out_applied(struct partition *p, const Tm__Record *r, bool now);
/* Forgets the partition's changes of credentials. A snapshot may contain later ones, so repeating
 * them would end valid sessions. Deletions stay true. */
void sign_out_forget_changes(const struct partition *p);
/* Another node says so (PEER_SIGN_OUT): tell the loops of this one. */
void sign_out_take(const struct partition *p, const struct transport_message *m);
/* Say again what is due. Each second. */
void sign_out_repeat(struct owner *o);

#endif
