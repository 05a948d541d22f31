#include "server/imap/command/metadata_answer.h"

#include "server/imap/syntax/response.h"
#include "storage/base/entry_name.h"
#include "storage/base/limits.h"

#include <stdio.h>

const char metadata_too_early[] =
	"METADATA is not available until all nodes are upgraded (tidemark node finalize)";

Tm__ReadMetadata *metadata_ask(const struct entries_asked *asked, struct arena *a)
{
	Tm__ReadMetadata *r = arena_alloc(a, sizeof(*r));

	tm__read_metadata__init(r);
	r->entries = arena_alloc(a, asked->count * sizeof(*r->entries));
	for (uint32_t i = 0; i < asked->count; i++)
		r->entries[r->n_entries++] = asked->entries[i].key;
	r->depth = asked->depth;
	return r;
}

/* One response while it is written: nothing stands there before its first entry. */
struct writing {
	struct session *session;
	struct buf *out;
	struct span mailbox;
	bool begun;
};

static void put_entry(struct writing *w, struct span name, struct span value)
{
	if (w->begun) {
		buf_putc(w->out, ' ');
	} else {
		buf_puts(w->out, "* METADATA ");
		if (w->mailbox.bytes == 0)
			buf_puts(w->out, "\"\"");
		else
			session_put_name(w->session, w->mailbox);
		buf_puts(w->out, " (");
		w->begun = true;
	}
	astring_put(w->out, name);
	buf_putc(w->out, ' ');
	nstring8_put(w->out, value);
}

/* Which of the entries that were asked for it answers; returns the one that names it, or NULL. */
static const struct entry_word *match(const struct entries_asked *asked, const char *name,
				      bool *answered, bool *any)
{
	const struct entry_word *named = NULL;

	*any = false;
	for (uint32_t i = 0; i < asked->count; i++) {
		if (!entry_name_is_within(name, asked->entries[i].key, asked->depth))
			continue;
		*any = answered[i] = true;
		if (strcmp(name, asked->entries[i].key) == 0)
			named = &asked->entries[i];
	}
	return named;
}

void metadata_answer_put(struct session *s, struct span name, const struct entries_asked *asked,
			 const Tm__ListedMetadata *found, size_t *longest)
{
	struct writing w = { .session = s, .out = session_out(s), .mailbox = name };
	bool answered[METADATA_ENTRIES_MAX] = { false };

	for (size_t i = 0; found != NULL && i < found->n_entries; i++) {
		const Tm__ListedEntry *e = found->entries[i];
		struct span value =
			e->value.len == 0 ? span_of("", 0) : span_of(e->value.data, e->value.len);
		bool any;
		const struct entry_word *named = match(asked, e->name, answered, &any);

		if (any && asked->has_maxsize && value.bytes > asked->maxsize)
			*longest = value.bytes > *longest ? value.bytes : *longest;
		else if (any) /* as the client writes it, if it named it */
			put_entry(&w, named != NULL ? named->written : span_str(e->name), value);
	}
	for (uint32_t i = 0; i < asked->count; i++)
		if (!answered[i])
			put_entry(&w, asked->entries[i].written, (struct span){ NULL, 0 });
	if (w.begun)
		buf_puts(w.out, ")\r\n");
}

size_t metadata_nil_bytes(const struct entries_asked *asked)
{
	size_t bytes = 0;

	for (uint32_t i = 0; i < asked->count; i++)
		bytes += asked->entries[i].written.bytes + sizeof(" \"\" NIL");
	return bytes;
}

const char *metadata_longest_code(size_t longest, struct arena *a)
{
	char code[64];

	if (longest == 0)
		return NULL;
	(void)snprintf(code, sizeof(code), "METADATA LONGENTRIES %zu", longest);
	return arena_strdup(a, span_str(code));
}
