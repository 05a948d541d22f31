/* fake_store.h: what readers of one mailbox ask of storage/state/store.h, answered from memory, so
 * that a test says what is there and which call fails. Include it in one .c file of a program
 * that does not open a real store. */
#ifndef TESTS_UNIT_FAKE_STORE_H
#define TESTS_UNIT_FAKE_STORE_H

#include "storage/base/err.h"
#include "storage/mail/mime_scan.h"
#include "storage/mailbox/pages.h"
#include "storage/state/store_body.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

enum { FAKE_MESSAGES_MAX = 2000 };

struct fake_message {
	struct message_info info;
	struct buf body;
	struct buf shape;
	bool gone;     /* expunged: no row */
	bool no_shape; /* collected between row and shape */
};

struct store {
	struct fake_message at[FAKE_MESSAGES_MAX + 1]; /* by uid */
	uint32_t calls;
	uint32_t fail_at; /* the n-th call fails; 0: none */
	int error;        /* with this; OK: ERR_IO */
	uint32_t rows_read, bodies_read;
};

static inline struct store *fake_store_new(void)
{
	return calloc(1, sizeof(struct store));
}

static inline void fake_store_free(struct store *s)
{
	for (uint32_t i = 0; i <= FAKE_MESSAGES_MAX; i++) {
		buf_free(&s->at[i].body);
		buf_free(&s->at[i].shape);
	}
	free(s);
}

/* A message with these bytes, also in the pages (no flags, modseq = uid + 1). Its guid is its
 * uid. */
static inline struct fake_message *fake_add(struct store *s, struct mailbox_pages *p, uint32_t uid,
					    struct span bytes)
{
	struct fake_message *m = &s->at[uid];
	struct arena a;

	arena_init(&a);
	buf_put_span(&m->body, bytes);
	shape_encode(mime_scan_whole(&a, bytes), &m->shape);
	arena_free(&a);
	memcpy(m->info.guid.b, &uid, sizeof(uid));
	m->info.size = bytes.bytes;
	m->info.thread = 0xabc0000000000000u + uid;
	ck_assert_int_eq(pages_append(p, uid, 0, uid + 1, (uint32_t)bytes.bytes), OK);
	p->counters.uidnext = uid + 1;
	p->counters.exists++;
	return m;
}

static inline int fake_call(struct store *s)
{
	int error = s->error == OK ? ERR_IO : s->error;

	return ++s->calls == s->fail_at ? error : OK;
}

static inline struct fake_message *fake_of(struct store *s, guid g)
{
	uint32_t uid;

	memcpy(&uid, g.b, sizeof(uid));
	return &s->at[uid];
}

/* What is not in memory is for the test to say: fail_at, and ERR_WOULD_WAIT as the error. */
struct store *store_in_memory(struct store *s)
{
	return s;
}

int store_messages(struct store *s, partition_id p, mailbox_id m, const msg_uid *uids, size_t count,
		   int (*fn)(void *data, msg_uid uid, const struct message_info *info), void *data)
{
	int failed = fake_call(s);

	(void)p;
	(void)m;
	if (failed)
		return failed;
	for (size_t i = 0; i < count; i++) {
		if (i > 0)
			ck_assert_uint_lt(uids[i - 1].v, uids[i].v);
		s->rows_read++;
		if (s->at[uids[i].v].gone)
			continue;
		int rc = fn(data, uids[i], &s->at[uids[i].v].info);
		if (rc != OK)
			return rc;
	}
	return OK;
}

int store_body(struct store *s, partition_id p, guid g, uint64_t offset, size_t length,
	       struct buf *out)
{
	struct fake_message *m = fake_of(s, g);
	int failed = fake_call(s);

	(void)p;
	if (failed)
		return failed;
	s->bodies_read++;
	ck_assert_uint_le(offset + length, m->body.bytes);
	buf_put(out, m->body.at + offset, length);
	return OK;
}

/* No body is cold, and no reader has a view. */
int store_body_local(struct store *s, partition_id p, guid g, uint64_t offset, size_t length,
		     struct buf *out) __attribute__((alias("store_body")));
int store_body_try(struct store *s, partition_id p, guid g, uint64_t offset, size_t length,
		   struct buf *out) __attribute__((alias("store_body")));

bool store_is_view(const struct store *s)
{
	(void)s;
	return false;
}

int store_body_is_cold(struct store *s, partition_id p, guid g)
{
	(void)s, (void)p, (void)g;
	return 0;
}

int store_preview(struct store *s, partition_id p, guid g, struct buf *out)
{
	(void)s, (void)p, (void)g, (void)out;
	return ERR_NOT_FOUND;
}

bool store_plan_read(struct store *view, partition_id p, guid g, uint64_t offset, uint64_t length)
{
	(void)view, (void)p, (void)g, (void)offset, (void)length;
	abort();
}

bool store_body_is_suspect(const struct store *s, guid g)
{
	(void)s, (void)g;
	return false;
}

void store_prefetch(struct store *view)
{
	(void)view;
	abort();
}

int store_shape(struct store *s, partition_id p, const struct message_info *info, struct buf *out)
{
	struct fake_message *m = fake_of(s, info->guid);
	int failed = fake_call(s);

	(void)p;
	if (failed)
		return failed;
	if (m->no_shape)
		return ERR_NOT_FOUND;
	buf_put_span(out, buf_span(&m->shape));
	return OK;
}

int store_shapes(struct store *s, partition_id p, const struct shape_name *names, size_t count,
		 int (*fn)(void *data, size_t i, struct span shape), void *data)
{
	int failed = fake_call(s);

	(void)p;
	if (failed)
		return failed;
	for (size_t i = 0; i < count; i++) {
		struct fake_message *m = fake_of(s, names[i].body);
		int rc = m->no_shape ? OK : fn(data, i, buf_span(&m->shape));

		if (rc != OK)
			return rc;
	}
	return OK;
}

#endif
