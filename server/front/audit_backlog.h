/* audit_backlog.h: counts the changes and logins whose audit entries are not stored yet, so that a
 * node that stops can wait for them. All functions that change it accept NULL. Thread: any. */
#ifndef SERVER_FRONT_AUDIT_BACKLOG_H
#define SERVER_FRONT_AUDIT_BACKLOG_H

#include <assert.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

/* {0} is valid. It must outlive the loops. */
struct audit_backlog {
	_Atomic unsigned count;
	_Atomic bool is_closed; /* set before the node reads `count` for the first time */
};

static inline void audit_backlog_add(struct audit_backlog *b)
{
	if (b != NULL)
		atomic_fetch_add(&b->count, 1);
}

static inline void audit_backlog_remove(struct audit_backlog *b)
{
	unsigned before = b == NULL ? 1 : atomic_fetch_sub(&b->count, 1);

	assert(before > 0);
}

/* Adds a change that has not begun. Returns false if it must not, because the node is stopping. */
static inline bool audit_backlog_admit(struct audit_backlog *b)
{
	audit_backlog_add(b);
	if (b == NULL || !atomic_load(&b->is_closed))
		return true;
	audit_backlog_remove(b);
	return false;
}

#endif
