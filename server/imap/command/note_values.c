#include "server/imap/command/note_values.h"

#include "storage/base/limits.h"

const char notes_too_early[] =
	"Annotations are not available until all nodes are upgraded (tidemark node finalize)";

const char *note_values_fault(const struct session *s, const struct note_list *l, const char **text)
{
	if (l->count > 0 && !session_knows(s, FEATURE_NOTES)) {
		*text = notes_too_early;
		return "CANNOT";
	}
	for (uint32_t i = 0; i < l->count; i++)
		if (l->at[i].value.bytes > NOTE_VALUE_MAX_BYTES) {
			*text = "Annotation too large";
			return "ANNOTATE TOOBIG";
		}
	return NULL;
}

Tm__NoteValue **note_values(struct command *c, const struct note_list *l, size_t *count)
{
	Tm__NoteValue **at = arena_alloc(&c->arena, (l->count + 1) * sizeof(*at));

	for (uint32_t i = 0; i < l->count; i++) {
		const struct note_set *from = &l->at[i];
		Tm__NoteValue *v = arena_alloc(&c->arena, sizeof(*v));

		tm__note_value__init(v);
		v->name = arena_strdup(&c->arena, from->name);
		v->shared = from->shared;
		v->remove = from->value.at == NULL;
		v->value = (ProtobufCBinaryData){ from->value.bytes,
						  (uint8_t *)(uintptr_t)from->value.at };
		at[i] = v;
	}
	*count = l->count;
	return at;
}
