#include "server/sieve/script_entries.h"

#include <stdio.h>

enum { ENTRY_NAME_BYTES = 64 };

static void put_entry_name(char name[static ENTRY_NAME_BYTES], unsigned number, unsigned piece)
{
	if (piece == 0)
		(void)snprintf(name, ENTRY_NAME_BYTES, SCRIPT_ENTRY "%u", number);
	else
		(void)snprintf(name, ENTRY_NAME_BYTES, SCRIPT_ENTRY "%u/%u", number, piece + 1);
}

/* ---- reading ---- */

static void ask_for(struct arena *a, Tm__ReadMetadata *what, const char *name)
{
	what->entries = arena_more(a, what->entries, what->n_entries, sizeof(*what->entries));
	what->entries[what->n_entries++] = arena_strdup(a, span_str(name));
}

void script_entries_ask(struct arena *a, Tm__ReadMetadata *what, unsigned number)
{
	char name[ENTRY_NAME_BYTES];

	what->depth = 1;
	ask_for(a, what, SCRIPT_LIST_ENTRY);
	put_entry_name(name, number, 0);
	if (number != 0)
		ask_for(a, what, name);
}

void script_entries_ask_all(struct arena *a, Tm__ReadMetadata *what)
{
	what->depth = 2;
	ask_for(a, what, SCRIPT_LIST_ENTRY);
	ask_for(a, what, ENTRY_SIEVE_SCRIPTS);
}

static const Tm__ListedEntry *entry_named(const Tm__MetadataList *all, const char *name)
{
	const Tm__ListedMetadata *own = all->n_mailboxes == 0 ? NULL : all->mailboxes[0];

	for (size_t i = 0; own != NULL && i < own->n_entries; i++)
		if (strcmp(own->entries[i]->name, name) == 0)
			return own->entries[i];
	return NULL;
}

void script_entries_list(const Tm__MetadataList *all, struct script_list *ret)
{
	const Tm__ListedEntry *e = entry_named(all, SCRIPT_LIST_ENTRY);

	ret->count = 0;
	if (e != NULL)
		script_list_parse(span_of(e->value.data, e->value.len), ret);
}

bool script_entries_text(const Tm__MetadataList *all, unsigned number, struct buf *out)
{
	char name[ENTRY_NAME_BYTES];

	for (unsigned piece = 0; piece < SCRIPT_PIECES_MAX; piece++) {
		put_entry_name(name, number, piece);
		const Tm__ListedEntry *e = entry_named(all, name);

		if (e == NULL)
			return piece > 0;
		buf_put(out, e->value.data, e->value.len);
	}
	return true;
}

/* ---- changing ---- */

/* value.at == NULL: it goes. */
static void set_entry(struct arena *a, Tm__SetMetadata *set, const char *name, struct span value)
{
	Tm__SetMetadataEntry *e = arena_alloc(a, sizeof(*e));

	tm__set_metadata_entry__init(e);
	e->name = arena_strdup(a, span_str(name));
	e->remove = value.at == NULL;
	e->value = (ProtobufCBinaryData){ value.bytes, (uint8_t *)(uintptr_t)value.at };
	set->entries = arena_more(a, set->entries, set->n_entries, sizeof(*set->entries));
	set->entries[set->n_entries++] = e;
}

/* An op takes METADATA_ENTRIES_MAX entries: so pieces that neither text has are not named. */
void script_entries_set_text(struct arena *a, Tm__SetMetadata *set, unsigned number,
			     struct span text, size_t old_bytes)
{
	char name[ENTRY_NAME_BYTES];

	for (unsigned piece = 0; piece < SCRIPT_PIECES_MAX; piece++) {
		size_t n = text.bytes < METADATA_VALUE_MAX_BYTES ? text.bytes
								 : METADATA_VALUE_MAX_BYTES;
		bool goes = text.at == NULL || (piece > 0 && n == 0);

		if (goes && piece > 0 && old_bytes <= (size_t)piece * METADATA_VALUE_MAX_BYTES)
			return;
		put_entry_name(name, number, piece);
		set_entry(a, set, name, goes ? (struct span){ 0 } : span_of(text.at, n));
		if (!goes)
			text = span_of(text.at + n, text.bytes - n);
	}
}

void script_entries_set_list(struct arena *a, Tm__SetMetadata *set, const struct script_list *l)
{
	struct buf text = { 0 };

	script_list_put(l, &text);
	set_entry(a, set, SCRIPT_LIST_ENTRY,
		  l->count == 0 ? (struct span){ 0 } : arena_copy(a, buf_span(&text)));
	buf_free(&text);
}
