/* log_node.h: a log with its marks and its files of bodies, in a temporary directory. */
#ifndef TESTS_UNIT_LOG_NODE_H
#define TESTS_UNIT_LOG_NODE_H

#include "tests/unit/storage_fixture.h"

#include "storage/log/marks.h"

struct node {
	struct fixture_dir dir;
	struct bulk *bulk;
	struct kv *kv;
	struct marks *marks;
	struct log *log;
};

static inline void node_open(struct node *n, unsigned partitions)
{
	char path[128];

	n->bulk = bulk_make(&n->dir);
	(void)snprintf(path, sizeof(path), "%s/marks", n->dir.path);
	n->kv = kv_make(&n->dir, true);
	ck_assert_int_eq(marks_open(path, partitions, &n->marks), OK);
	ck_assert_int_eq(log_open(n->kv, n->marks, n->bulk, partitions, &n->log), OK);
}

static inline void node_close(struct node *n)
{
	log_close(&n->log);
	marks_close(&n->marks);
	kv_close(&n->kv);
	bulk_close(&n->bulk);
}

static inline void ignore_result(struct log_write *w, void *receiver)
{
	(void)w;
	(void)receiver;
}

#endif
