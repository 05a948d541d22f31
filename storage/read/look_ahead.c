#include "storage/read/look_ahead.h"

#include "storage/base/err.h"

void look_ahead_take(struct look_ahead *l, struct pages_walk *w, bool found)
{
	const struct page_entry *e;

	l->count = l->next = l->planned = 0;
	while (l->count < LOOK_AHEAD_MESSAGES && (e = pages_walk_next(w)) != NULL)
		l->at[l->count++] = (struct looked_up){ .entry = e, .found = found };
	l->ended = l->count == 0;
}

static int row_is_there(void *data, msg_uid uid, const struct message_info *info)
{
	struct look_ahead *l = data;

	for (; l->next < l->count; l->next++) { /* they come ascending */
		if (l->at[l->next].entry->uid != uid.v)
			continue;
		l->at[l->next].info = *info;
		l->at[l->next].found = true;
		return OK;
	}
	return ERR_CORRUPT;
}

int look_ahead_read(struct look_ahead *l, struct reader *r)
{
	msg_uid uids[LOOK_AHEAD_MESSAGES];

	if (l->count == 0)
		return OK;
	for (unsigned i = 0; i < l->count; i++)
		uids[i].v = l->at[i].entry->uid;
	int rc = reader_rows(r, uids, l->count, row_is_there, l);

	/* After an error, such as ERR_WOULD_WAIT, a row that was not found may still exist. */
	for (l->next = 0; rc == OK && l->next < l->count; l->next++)
		l->some_gone = l->some_gone || !l->at[l->next].found;
	l->next = 0;
	return rc;
}

bool look_ahead_current(struct look_ahead *l, struct looked_up **ret)
{
	while (l->next < l->count && !l->at[l->next].found)
		l->next++;
	*ret = l->next < l->count ? &l->at[l->next] : NULL;
	return *ret != NULL || l->ended;
}

bool look_ahead_begin_plan(struct look_ahead *l)
{
	if (l->next < l->planned || l->next + 1 >= l->count)
		return false;
	l->planned = l->next;
	return true;
}
