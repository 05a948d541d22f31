/* front_fixture.h: a whole node with its front, for tests of what asks by front_op() and
 * front_read(): the test's own thread runs the loop while it waits. */
#ifndef TESTS_UNIT_FRONT_FIXTURE_H
#define TESTS_UNIT_FRONT_FIXTURE_H

#include "replication/node.h"
#include "server/front/front.h"
#include "storage/base/err.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

static struct {
	char dir[64];
	struct node *node;
	struct loop *loop;
	struct front *front;
	struct front_options options;
	bool op_is_done;
} f;

static inline void await(const bool *there)
{
	while (!*there)
		(void)uv_run(loop_uv(f.loop), UV_RUN_ONCE);
}

static inline void fixture_op_done(struct front_client *k, struct op_call *c, const Tm__OpResult *r)
{
	(void)k;
	(void)c;
	ck_assert_int_eq(r->outcome, TM__OUTCOME__DONE);
	f.op_is_done = true;
}

static inline void fixture_op_late(struct front_client *k, struct op_call *c)
{
	(void)k;
	ck_abort_msg("op %d was not answered", (int)c->op.what_case);
}

/* Of the account ann. */
static inline void send_op(Tm__Op__WhatCase what, void *body)
{
	static const struct front_client_ops client_ops = { .op_done = fixture_op_done,
							    .op_late = fixture_op_late };
	struct front_client client;
	struct op_call call = { 0 };

	f.op_is_done = false;
	front_client_init(&client, f.front, &client_ops, client_id_draw());
	tm__op__init(&call.op);
	call.op.account = (char *)(uintptr_t) "ann";
	call.op.what_case = what;
	call.op.put_chunk = body;
	front_op(&client, &call);
	await(&f.op_is_done);
	front_client_done(&client);
}

static inline void start(void)
{
	struct node_options o = { .db = { .dir = f.dir, .partitions = 2 } };
	struct buf why = { 0 };

	ck_assert_int_eq(loop_create(0, &f.loop), OK);
	ck_assert_int_eq(node_open(&o, &f.node, &why), OK);
	f.options.loop_count = 1;
	f.front = front_create(f.loop, &f.options);
	void *fronts[] = { f.front };
	ck_assert_int_eq(node_attach(f.node, &f.loop, 1, front_sink(), fronts), OK);
	front_set_router(f.front, node_router(f.node, 0));
	ck_assert_int_eq(node_start(f.node), OK);
	buf_free(&why);
}

static inline void stop(void)
{
	ck_assert_uint_eq(front_clients(f.front), 0);
	loop_stop(f.loop);
	loop_run(f.loop);
	node_close(&f.node);
	front_free(&f.front);
	loop_destroy(&f.loop);
}

static inline void make_dir(void)
{
	strcpy(f.dir, "/tmp/tidemark-test-XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(f.dir));
}

static inline void remove_dir(void)
{
	char command[128];

	(void)snprintf(command, sizeof(command), "rm -rf %s", f.dir);
	ck_assert_int_eq(system(command), 0);
}

#endif
