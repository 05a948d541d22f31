#include "server/directory/directory_ask.h"

#include "storage/base/limits.h"

#include <assert.h>
#include <glib.h>

static char *copy_text(struct ask *a, const char *text)
{
	return arena_strdup(ask_arena(a), span_str(text));
}

void directory_ask_row(struct ask *a, const char *home, const char *key)
{
	directory_ask_page(a, home, "", "")->key = copy_text(a, key);
}

const Tm__DirectoryRow *directory_row_of(const Tm__ReadFrame *f)
{
	return f->directory == NULL || f->directory->n_entries == 0 ? NULL
								    : f->directory->entries[0]->row;
}

Tm__ReadDirectory *directory_ask_page(struct ask *a, const char *home, const char *prefix,
				      const char *after)
{
	Tm__ReadDirectory *read = ask_read(a, home, TM__READ__WHAT_DIRECTORY)->directory;

	read->prefix = copy_text(a, prefix);
	read->after = copy_text(a, after);
	ask_needs(a, FEATURE_DOMAINS);
	return read;
}

void directory_ask_change(struct ask *a, const char *home, const char *key, uint64_t expected,
			  const Tm__DirectoryRow *row)
{
	Tm__ChangeDirectory *op = ask_op(a, home, TM__OP__WHAT_CHANGE_DIRECTORY)->change_directory;

	op->key = copy_text(a, key);
	op->expected = expected;
	op->row = row == NULL ? NULL : arena_copy_message(ask_arena(a), &row->base);
	ask_needs(a, FEATURE_DOMAINS);
}

/* ---- all partitions ---- */

/* In the arena of its ask. */
struct scan {
	const Tm__ReadDirectory *query;
	directory_each *each;
	directory_done *done;
	void *data;
	unsigned partition, partitions;
	size_t found; /* in this partition */
};

static void on_scan_page(void *data, struct ask *a, const Tm__ReadFrame *f);

static void read_scan_page(struct scan *s, struct ask *a, char *after)
{
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_DIRECTORY_SCAN);

	read->partition = s->partition;
	*read->directory_scan = *s->query;
	read->directory_scan->after = after;
	ask_needs(a, FEATURE_DOMAINS);
	ask_send_read(a, on_scan_page, s);
}

static void on_scan_page(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct scan *s = data;
	const Tm__DirectoryPage *page = f->directory;

	if (f->outcome != TM__OUTCOME__DONE || page == NULL) {
		s->done(s->data, a,
			f->outcome == TM__OUTCOME__DONE ? TM__OUTCOME__UNAVAILABLE : f->outcome);
		return;
	}
	for (size_t i = 0; i < page->n_entries; i++)
		s->each(s->data, page->entries[i]);
	s->found += page->n_entries;
	if (page->more && (s->query->limit == 0 || s->found < s->query->limit)) {
		read_scan_page(s, a, copy_text(a, page->entries[page->n_entries - 1]->key));
	} else if (++s->partition < s->partitions) {
		s->found = 0;
		read_scan_page(s, a, s->query->after);
	} else {
		s->done(s->data, a, TM__OUTCOME__DONE);
	}
}

void directory_scan(struct ask *a, unsigned partitions, const Tm__ReadDirectory *query,
		    directory_each *each, directory_done *done, void *data)
{
	struct scan *s = arena_alloc(ask_arena(a), sizeof(*s));

	assert(partitions > 0);
	*s = (struct scan){ .query = arena_copy_message(ask_arena(a), &query->base),
			    .each = each,
			    .done = done,
			    .data = data,
			    .partitions = partitions };
	read_scan_page(s, a, s->query->after);
}
