#include "storage/change/watch.h"

#include "storage/base/limits.h"

#include <glib.h>

struct watch {
	mailbox_id id;  /* first: the key */
	GArray *fronts; /* struct watching_front */
	modseq newest;
	bool gone;
	bool queued;
	bool for_all;    /* what is queued, */
	GArray *readers; /* or else for whom: uint64_t */
	struct watch *next_queued;
};

struct watching_front {
	struct peer_address front;
	uint64_t until_ms;
	modseq told;
};

struct watches {
	GHashTable *by_mailbox;
	struct watch *queued;
	uint64_t earliest_ms; /* no watch expires before this time */
};

static void watch_free(gpointer data)
{
	struct watch *w = data;

	g_array_free(w->fronts, TRUE);
	g_array_free(w->readers, TRUE);
	g_free(w);
}

struct watches *watches_new(void)
{
	struct watches *w = g_new0(struct watches, 1);

	w->by_mailbox = g_hash_table_new_full(g_int64_hash, g_int64_equal, NULL, watch_free);
	return w;
}

void watches_free(struct watches **w)
{
	if (*w == NULL)
		return;
	g_hash_table_destroy((*w)->by_mailbox);
	g_free(*w);
	*w = NULL;
}

static struct watching_front *find_front(const struct watch *w, struct peer_address front,
					 guint *index)
{
	for (guint i = 0; i < w->fronts->len; i++) {
		struct watching_front *f = &g_array_index(w->fronts, struct watching_front, i);

		if (peer_address_eq(f->front, front)) {
			*index = i;
			return f;
		}
	}
	return NULL;
}

bool watch_add(struct watches *ws, mailbox_id m, struct peer_address front, uint64_t until_ms,
	       modseq known)
{
	struct watch *w = g_hash_table_lookup(ws->by_mailbox, &m.v);
	guint index;

	ws->earliest_ms = MIN(ws->earliest_ms, until_ms);
	if (w == NULL) {
		w = g_new0(struct watch, 1);
		w->id = m;
		w->fronts = g_array_new(FALSE, FALSE, sizeof(struct watching_front));
		w->readers = g_array_new(FALSE, FALSE, sizeof(uint64_t));
		g_hash_table_insert(ws->by_mailbox, &w->id.v, w);
	}
	struct watching_front *f = find_front(w, front, &index);
	if (f != NULL) {
		f->until_ms = until_ms;
		return false;
	}
	struct watching_front new = { front, until_ms, known };
	g_array_append_val(w->fronts, new);
	return true;
}

/* One that is queued is freed by watch_tell(). */
static bool is_unused(const struct watch *w)
{
	return w->fronts->len == 0 && !w->queued;
}

void watch_remove(struct watches *ws, mailbox_id m, struct peer_address front)
{
	struct watch *w = g_hash_table_lookup(ws->by_mailbox, &m.v);
	guint index;

	if (w == NULL || find_front(w, front, &index) == NULL)
		return;
	g_array_remove_index_fast(w->fronts, index);
	if (is_unused(w))
		g_hash_table_remove(ws->by_mailbox, &m.v);
}

bool watch_has_news(const struct watches *ws, mailbox_id m, struct peer_address front, modseq known,
		    modseq *newest)
{
	const struct watch *w = g_hash_table_lookup(ws->by_mailbox, &m.v);
	guint index;
	const struct watching_front *f = w == NULL ? NULL : find_front(w, front, &index);

	if (f == NULL || !(w->gone || f->told.v > known.v))
		return false;
	*newest = w->gone ? (modseq){ 0 } : w->newest;
	return true;
}

void watch_expire(struct watches *ws, uint64_t now_ms)
{
	GHashTableIter it;
	gpointer value;

	if (now_ms <= ws->earliest_ms)
		return;
	ws->earliest_ms = UINT64_MAX;
	g_hash_table_iter_init(&it, ws->by_mailbox);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		struct watch *w = value;

		for (guint i = w->fronts->len; i-- > 0;) {
			uint64_t until_ms =
				g_array_index(w->fronts, struct watching_front, i).until_ms;

			if (until_ms < now_ms)
				g_array_remove_index_fast(w->fronts, i);
			else
				ws->earliest_ms = MIN(ws->earliest_ms, until_ms);
		}
		if (is_unused(w))
			g_hash_table_iter_remove(&it);
	}
}

/* For whom is what is queued? */
static void add_reader(struct watch *w, uint64_t reader)
{
	w->for_all = w->for_all || reader == READER_ALL || w->readers->len == HINT_READERS_MAX;
	for (guint i = 0; !w->for_all && i < w->readers->len; i++)
		if (g_array_index(w->readers, uint64_t, i) == reader)
			return;
	if (!w->for_all)
		g_array_append_val(w->readers, reader);
}

void watch_changed(struct watches *ws, mailbox_id m, modseq newest, uint64_t reader)
{
	struct watch *w = g_hash_table_lookup(ws->by_mailbox, &m.v);

	if (w == NULL)
		return;
	w->newest = newest;
	w->gone = w->gone || newest.v == 0;
	add_reader(w, reader);
	if (w->queued)
		return;
	w->queued = true;
	w->next_queued = ws->queued;
	ws->queued = w;
}

bool watch_pending(const struct watches *ws)
{
	return ws->queued != NULL;
}

void watch_tell(struct watches *ws,
		void (*fn)(void *data, struct peer_address front, const struct hint *h), void *data)
{
	while (ws->queued != NULL) {
		struct watch *w = ws->queued;
		struct hint h = {
			.mailbox = w->id,
			.newest = w->gone ? (modseq){ 0 } : w->newest,
			.readers = (const uint64_t *)(void *)w->readers->data,
			.reader_count = w->for_all ? 0 : w->readers->len,
		};

		ws->queued = w->next_queued;
		for (guint i = w->fronts->len; i > 0; i--) {
			struct watching_front *f =
				&g_array_index(w->fronts, struct watching_front, i - 1);

			h.before = f->told;
			f->told = h.newest;
			fn(data, f->front, &h);
		}
		w->queued = false;
		w->for_all = false;
		g_array_set_size(w->readers, 0);
		if (w->fronts->len == 0)
			g_hash_table_remove(ws->by_mailbox, &w->id.v);
	}
}
