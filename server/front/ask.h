/* ask.h: one op or one read, one callback, done.
 *
 *	struct ask *a = ask_new(loop);
 *	Tm__Op *op = ask_op(a, "joe", TM__OP__WHAT_SET_QUOTA);
 *	op->set_quota->about = 1;
 *	ask_send_op(a, on_set, data);                    -> on_set(data, a, result)
 *
 * It is for what needs an answer and is no client that stays: a job, a page of the admin port, a
 * sweep. A session has a front_client of its own (front.h).
 *
 *   AK1  The ask owns the question. What the question points to comes from ask_arena(), or outlives
 *        the ask. What the callback needs can be there, too.
 *   AK2  The callback may ask further: it calls ask_op() or ask_read() again and sends that. If it
 *        returns without that, the ask has ended: `a` is gone, and what was in its arena is wiped.
 *   AK3  Each question is answered once, never from within the call that sent it.
 *   AK4  All ops of an ask come from one client, one after the other. Each happens once or not at
 *        all. A result other than UNKNOWN_FATE is certain. UNKNOWN_FATE comes 40 s after the op
 *        was sent at the latest.
 *   AK5  All questions of an ask belong to one command (front.h): by default the one for which the
 *        front is working when the first is sent.
 *
 * Thread: any, one at a time, until it is sent. From then on the loop's, where callbacks come. If
 * the loop ends before it has taken the question, the answer is UNAVAILABLE, on main's thread; a
 * callback that uses the loop has to look at that first. */
#ifndef SERVER_FRONT_ASK_H
#define SERVER_FRONT_ASK_H

#include "proto/op.pb-c.h"
#include "proto/read.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/features.h"
#include "storage/base/ids.h"

struct ask;
struct loop;

/* What they are told is valid during the call. */
typedef void ask_op_then(void *data, struct ask *a, const Tm__OpResult *r);
typedef void ask_read_then(void *data, struct ask *a, const Tm__ReadFrame *f);

/* Never NULL. The caller owns it until it is sent, and ask_drop()s it if it never is. */
struct ask *ask_new(struct loop *l);
/* Lives as long as the ask. */
struct arena *ask_arena(struct ask *a);

/* ---- the question ---- */

/* To be filled in: `what`, which is there and initialised (op->set_quota), and the asker, if it is
 * not the server itself. `account`: normalised; copied. */
Tm__Op *ask_op(struct ask *a, const char *account, Tm__Op__WhatCase what);
/* Likewise. `account` NULL: read->partition says where (ACCOUNTS, GUESTS, NODE). */
Tm__Read *ask_read(struct ask *a, const char *account, Tm__Read__WhatCase what);
/* Returns the partition of an account name. Only in a callback whose outcome is not UNAVAILABLE. */
partition_id ask_partition_of(struct ask *a, const char *account);
/* Unless all nodes know it the question is not sent, and answered CANNOT. */
void ask_needs(struct ask *a, enum feature f);
/* The read ends with UNAVAILABLE if it is not answered within `ms`. Only for ask_send_read(). */
void ask_within(struct ask *a, uint32_t ms);
/* Names the command of AK5, for an ask that is first sent from a timer or another thread. */
void ask_for_command(struct ask *a, uint64_t command_ms);

/* The op is sent with this client id and the number 1, so that any node can withdraw it. */
void ask_as_client(struct ask *a, client_id id);
/* Sets the op aside, with the feature that it needs, so that other questions can precede it. */
Tm__Op *ask_save_op(struct ask *a);
/* Makes the saved op the question again. */
Tm__Op *ask_restore_op(struct ask *a, const Tm__Op *saved);
struct loop *ask_loop(const struct ask *a);

/* ---- the answer ---- */

/* NULL: nobody wants to know. */
void ask_send_op(struct ask *a, ask_op_then *then, void *data);
/* For an answer of one frame, the one with `end`. */
void ask_send_read(struct ask *a, ask_read_then *then, void *data);
/* For each frame of the answer. The last one has `end`; further questions only then. (So far only
 * tests want that.) */
void ask_send_frames(struct ask *a, ask_read_then *then, void *data);

/* Keeps the ask and its arena alive without a question (AK2), while its owner waits for other asks.
 * ask_release() ends it, unless it has been sent again or its callback is running. */
void ask_hold(struct ask *a);
void ask_release(struct ask *a);

/* No callback comes any more. An op that was sent goes on, a read does not. Accepts NULL, leaves
 * NULL. Whoever keeps the pointer for this forgets it when the ask ends (AK2). Thread: the loop's,
 * once it is sent. */
void ask_drop(struct ask **a);

#endif
