#include "storage/read/sort_notes.h"

#include "storage/base/mem.h"
#include "storage/mail/collation.h"
#include "storage/mailbox/sort_order.h"

#include <stdlib.h>

/* ---- reading ---- */

/* A second key by the same annotation decides nothing: its texts need no memory. */
static bool is_repeated(const Tm__SortMessages *r, size_t i)
{
	for (size_t k = 0; k < i; k++)
		if (r->notes[k]->shared == r->notes[i]->shared &&
		    strcmp(r->notes[k]->name, r->notes[i]->name) == 0)
			return true;
	return false;
}

static void read_message(struct sort_notes *n, const Tm__SortMessages *r,
			 const struct message_notes *m, uint64_t asker)
{
	buf_put(&n->uids, &m->uid, sizeof(m->uid));
	for (size_t i = 0; i < r->n_notes; i++) {
		const Tm__NoteValue *v = r->notes[i];
		const struct note *found =
			note_find(m, v->shared ? NOTE_SHARED : asker, span_str(v->name));

		if (found != NULL && !is_repeated(r, i))
			collation_put(found->value, &n->texts);
		buf_put(&n->ends, &n->texts.bytes, sizeof(n->texts.bytes));
	}
}

void sort_notes_read(struct sort_notes *n, const Tm__SortMessages *request,
		     const struct notes *notes, uint64_t asker, const struct uidset *uids)
{
	const struct message_notes *m;

	n->keys = request->n_notes;
	if (n->keys == 0)
		return;
	for (uint32_t r = 0; r < uids->count; r++)
		for (uint64_t uid = uids->at[r].lo; uid <= uids->at[r].hi; uid = m->uid + 1ULL) {
			m = notes_from(notes, (uint32_t)uid);
			if (m == NULL || m->uid > uids->at[r].hi)
				break;
			read_message(n, request, m, asker);
		}
}

void sort_notes_free(struct sort_notes *n)
{
	buf_free(&n->texts);
	buf_free(&n->ends);
	buf_free(&n->uids);
}

/* ---- ordering ---- */

#define NO_NOTES UINT32_MAX

struct item {
	const struct sort_row *row;
	uint32_t noted; /* its place in `uids`, or NO_NOTES */
	uint8_t score;
};

struct comparison {
	const struct sort_notes *notes;
	const struct sort_index *x;
	const ProtobufCBinaryData *keys;
};

static struct span text_of(const struct sort_notes *n, const struct item *it, size_t key)
{
	const size_t *ends = (const size_t *)(const void *)n->ends.at;

	if (it->noted == NO_NOTES)
		return span_of("", 0);
	size_t i = it->noted * n->keys + key, from = i == 0 ? 0 : ends[i - 1];

	return from == ends[i] ? span_of("", 0) : span_of(n->texts.at + from, ends[i] - from);
}

static int compare(const void *a, const void *b, void *data)
{
	const struct item *s = a, *t = b;
	const struct comparison *c = data;
	size_t note = 0;

	for (size_t i = 0; i < c->keys->len; i++) {
		enum sort_key key = (enum sort_key)(c->keys->data[i] & ~SORT_REVERSE);
		int how;

		if (key == SORT_NOTE) {
			how = span_compare(text_of(c->notes, s, note), text_of(c->notes, t, note));
			note++;
		} else if (key == SORT_RELEVANCY) {
			how = (int)t->score - (int)s->score;
		} else {
			how = sort_order_compare(c->x, key, s->row, t->row);
		}
		if (how != 0)
			return (c->keys->data[i] & SORT_REVERSE) != 0 ? -how : how;
	}
	return (s->row->uid > t->row->uid) - (s->row->uid < t->row->uid);
}

void sort_notes_order(const struct sort_notes *n, const struct sort_index *x,
		      const ProtobufCBinaryData *keys, const struct sort_row **rows, uint32_t count)
{
	const uint32_t *uids = (const uint32_t *)(const void *)n->uids.at;
	struct item *items = mem_zalloc(count + 1, sizeof(*items));
	size_t noted = n->uids.bytes / sizeof(*uids), at = 0;
	struct comparison c = { n, x, keys };

	for (uint32_t i = 0; i < count; i++) {
		while (at < noted && uids[at] < rows[i]->uid)
			at++;
		bool has = at < noted && uids[at] == rows[i]->uid;

		items[i] = (struct item){ rows[i], has ? (uint32_t)at : NO_NOTES,
					  search_scores_of(n->scores, rows[i]->uid) };
	}
	qsort_r(items, count, sizeof(*items), compare, &c);
	for (uint32_t i = 0; i < count; i++)
		rows[i] = items[i].row;
	free(items);
}
