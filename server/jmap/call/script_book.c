#include "server/jmap/call/script_book.h"

#include "server/jmap/form/ids.h"

#include <stdio.h>
#include <stdlib.h>
#include <xxhash.h>

/* ---- annotations ---- */

struct script_text script_text_of(struct span bytes)
{
	struct script_text t = { .bytes = bytes.bytes == 0 ? span_str("") : bytes };
	XXH128_canonical_t hash;

	XXH128_canonicalFromHash(&hash, XXH3_128bits(t.bytes.at, t.bytes.bytes));
	memcpy(t.hash.b, hash.digest, sizeof(t.hash.b));
	return t;
}

struct script_book *script_book_read(struct arena *a, const Tm__MetadataList *all)
{
	struct script_book *b = arena_zalloc(a, sizeof(*b));
	struct buf text = { 0 };

	b->listseq = all->changed;
	script_entries_list(all, &b->list);
	for (unsigned n = 1; n <= SCRIPTS_MAX; n++) {
		buf_reset(&text);
		(void)script_entries_text(all, n, &text);
		b->stored[n] = text.bytes;
		for (struct script *s = b->list.at; s < b->list.at + b->list.count; s++) {
			if (s->number != n)
				continue;
			s->name = arena_copy(a, s->name);
			b->texts[n] = script_text_of(arena_copy(a, buf_span(&text)));
		}
	}
	buf_free(&text);
	return b;
}

void script_book_change(struct arena *a, const struct script_book *before,
			const struct script_book *after, Tm__SetMetadata *set)
{
	set->expected = before->listseq + 1;
	for (unsigned n = 1; n <= SCRIPTS_MAX; n++)
		if (before->texts[n].bytes.at != after->texts[n].bytes.at)
			script_entries_set_text(a, set, n, after->texts[n].bytes,
						before->stored[n]);
	script_entries_set_list(a, set, &after->list);
}

/* ---- ids ---- */

static const char *id_of(const struct script *s, char text[static JMAP_ID_BYTES])
{
	(void)snprintf(text, JMAP_ID_BYTES, "S%u-%llu", s->number, (unsigned long long)s->made);
	return text;
}

json_t *script_book_id(const struct script *s)
{
	char id[JMAP_ID_BYTES];

	return json_string(id_of(s, id));
}

struct script *script_book_find(struct script_book *b, const char *id)
{
	char text[JMAP_ID_BYTES];

	for (size_t i = 0; i < b->list.count; i++)
		if (strcmp(id_of(&b->list.at[i], text), id) == 0)
			return &b->list.at[i];
	return NULL;
}

const struct script_text *script_book_blob(const struct script_book *b,
					   const struct jmap_blob *blob)
{
	for (size_t i = 0; i < b->list.count; i++) {
		const struct script_text *t = &b->texts[b->list.at[i].number];

		if (memcmp(t->hash.b, blob->mail.b, sizeof(t->hash.b)) == 0)
			return t;
	}
	return NULL;
}

/* ---- what is shown ---- */

json_t *script_book_object(const struct script_book *b, const struct script *s)
{
	const struct jmap_blob blob = { .is_script = true, .mail = b->texts[s->number].hash };
	struct buf id = { 0 };

	jmap_blob_put_id(&blob, &id);
	json_t *object =
		json_pack("{s:o,s:s%,s:s%,s:b}", "id", script_book_id(s), "name", s->name.at,
			  s->name.bytes, "blobId", id.at, id.bytes, "isActive", s->active);

	buf_free(&id);
	return object;
}

json_t *script_book_objects(const struct script_book *b)
{
	json_t *all = json_array();

	for (size_t i = 0; i < b->list.count; i++)
		(void)json_array_append_new(all, script_book_object(b, &b->list.at[i]));
	return all;
}

json_t *script_book_state(const struct script_book *b)
{
	json_t *all = script_book_objects(b);
	char *text = json_dumps(all, JSON_COMPACT);
	json_t *state =
		json_sprintf("%016llx", (unsigned long long)XXH3_64bits(text, strlen(text)));

	free(text);
	json_decref(all);
	return state;
}
