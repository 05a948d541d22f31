#include "server/jmap/send/objects.h"

#include "server/front/account_entry.h"
#include "storage/base/entry_name.h"

#include <glib.h>
#include <stdlib.h>

enum { LOG_MAX_CHANGES = 150, ID_MAX_BYTES = 32 };
enum { LOG_NUMBER, LOG_KIND, LOG_ID };

#define NUMBER_MAX (1ll << 62)

/* ---- reading ---- */

static void ask_for(struct arena *a, Tm__ReadMetadata *what, const char *entry)
{
	what->entries = arena_more(a, what->entries, what->n_entries, sizeof(*what->entries));
	what->entries[what->n_entries++] = (char *)(uintptr_t)entry;
}

void objects_ask(struct arena *a, Tm__ReadMetadata *what, const struct object_type *t, bool whole)
{
	if (what->n_entries == 0) {
		ask_for(a, what, ENTRY_ADDRESSES);
		ask_for(a, what, ENTRY_SUBMITTED);
	}
	ask_for(a, what, t->entry);
	what->depth = whole;
}

static bool is_id(const char *id)
{
	size_t n = id == NULL ? 0 : strspn(id, "abcdefghijklmnopqrstuvwxyz0123456789");

	return n > 0 && n <= ID_MAX_BYTES && id[n] == '\0';
}

static json_int_t number_of(const json_t *change)
{
	return json_integer_value(json_array_get(change, LOG_NUMBER));
}

static const char *text_of(const json_t *change, size_t which)
{
	return json_string_value(json_array_get(change, which));
}

/* Of its first change only the number counts: the list tells what came after that. */
static json_t *read_log(struct span text)
{
	json_t *log = json_loadb(text.bytes == 0 ? "" : text.at, text.bytes, 0, NULL), *one;
	bool is_good = json_array_size(log) > 0;
	size_t i;

	json_array_foreach (log, i, one)
		is_good = is_good && number_of(one) >= 0 && number_of(one) < NUMBER_MAX &&
			  text_of(one, LOG_KIND) != NULL && is_id(text_of(one, LOG_ID));
	if (is_good)
		return log;
	json_decref(log);
	return json_pack("[[i,s,s]]", 0, "", "none");
}

static void take_object(struct objects *o, const Tm__ListedEntry *e)
{
	size_t n = strlen(o->type->entry);

	if (strncmp(e->name, o->type->entry, n) != 0 || e->name[n] != '/' ||
	    !is_id(e->name + n + 1) || e->value.len == 0)
		return;
	json_t *object = json_loadb((const char *)e->value.data, e->value.len, 0, NULL);

	if (json_object_set_new(object, "id", json_string(e->name + n + 1)) == 0)
		(void)json_object_set(o->all, e->name + n + 1, object);
	json_decref(object);
}

void objects_take(struct objects *o, const struct object_type *t, const Tm__MetadataList *read,
		  const json_t *listed)
{
	objects_free(o);
	*o = (struct objects){ .type = t,
			       .all = json_object(),
			       .log = read_log(account_entry(read, t->entry)),
			       .dirty = json_object(),
			       .listseq = read->changed };
	for (size_t i = 0; read->n_mailboxes > 0 && i < read->mailboxes[0]->n_entries; i++)
		take_object(o, read->mailboxes[0]->entries[i]);
	if (t->complete != NULL)
		t->complete(o, listed);
}

void objects_free(struct objects *o)
{
	json_decref(o->all);
	json_decref(o->log);
	json_decref(o->dirty);
	*o = (struct objects){ .type = NULL };
}

static json_t *state_at(const struct objects *o, size_t i)
{
	return json_sprintf("%x-%llx", o->base,
			    (unsigned long long)number_of(json_array_get(o->log, i)));
}

json_t *objects_state(const struct objects *o)
{
	return state_at(o, json_array_size(o->log) - 1);
}

json_t *objects_list(const struct objects *o)
{
	json_t *list = json_array(), *one;
	const char *id;

	json_object_foreach (o->all, id, one)
		(void)json_array_append(list, one);
	return list;
}

size_t objects_bytes(const json_t *object)
{
	return json_dumpb(object, NULL, 0, JSON_COMPACT);
}

/* ---- changing ---- */

static json_int_t next_number(const struct objects *o)
{
	json_int_t last = number_of(json_array_get(o->log, json_array_size(o->log) - 1));

	return MAX(last + 1, g_get_real_time());
}

static void note(struct objects *o, const char *kind, const char *id)
{
	(void)json_array_append_new(o->log, json_pack("[I,s,s]", next_number(o), kind, id));
	while (json_array_size(o->log) > LOG_MAX_CHANGES)
		(void)json_array_remove(o->log, 0);
	/* Was it there when it was read? */
	if (json_object_get(o->dirty, id) == NULL)
		(void)json_object_set_new(o->dirty, id, json_boolean(strcmp(kind, "created") != 0));
}

void objects_add(struct objects *o, char letter, json_t *object)
{
	(void)json_object_set_new(
		object, "id", json_sprintf("%c%llx", letter, (unsigned long long)next_number(o)));
	objects_put(o, object);
}

void objects_put(struct objects *o, json_t *object)
{
	const char *id = json_string_value(json_object_get(object, "id"));

	note(o, json_object_get(o->all, id) == NULL ? "created" : "updated", id);
	(void)json_object_set(o->all, id, object);
}

void objects_remove(struct objects *o, const char *id)
{
	if (json_object_get(o->all, id) == NULL)
		return;
	note(o, "destroyed", id);
	(void)json_object_del(o->all, id);
}

bool objects_have_changed(const struct objects *o)
{
	return json_object_size(o->dirty) > 0;
}

static void write_one(struct arena *a, Tm__SetMetadata *set, const char *entry, const json_t *value)
{
	char *text = value == NULL ? NULL : json_dumps(value, JSON_COMPACT);

	account_entry_set(a, set, entry, span_str(text == NULL ? "" : text));
	free(text);
}

void objects_write(const struct objects *o, struct arena *a, Tm__SetMetadata *set)
{
	const char *id;
	json_t *was_there;

	set->expected = o->listseq + 1;
	write_one(a, set, o->type->entry, o->log);
	json_object_foreach (o->dirty, id, was_there) {
		const json_t *object = json_object_get(o->all, id);
		char *entry = g_strconcat(o->type->entry, "/", id, NULL);

		if (object != NULL || json_is_true(was_there))
			write_one(a, set, entry, object);
		g_free(entry);
	}
}

/* ---- what has changed ---- */

/* `kinds`: by id, what the client is to hear. */
static void add_change(json_t *kinds, const json_t *change)
{
	const char *id = text_of(change, LOG_ID), *kind = text_of(change, LOG_KIND);
	const char *was = json_string_value(json_object_get(kinds, id));

	if (g_strcmp0(was, "destroyed") == 0)
		(void)json_object_set_new(kinds, id, json_string("updated"));
	else if (g_strcmp0(was, "created") != 0)
		(void)json_object_set_new(kinds, id, json_string(kind));
	else if (strcmp(kind, "destroyed") == 0)
		(void)json_object_del(kinds, id);
}

static bool is_state_at(const struct objects *o, size_t i, const json_t *state)
{
	json_t *there = state_at(o, i);
	bool is_same = json_equal(there, state);

	json_decref(there);
	return is_same;
}

json_t *objects_changes(const struct objects *o, const json_t *since, size_t most)
{
	size_t at = 0, count = json_array_size(o->log);

	while (at < count && !is_state_at(o, at, since))
		at++;
	if (at == count)
		return NULL;
	json_t *kinds = json_object(), *kind;
	const char *id;

	for (; at + 1 < count; at++) {
		const json_t *change = json_array_get(o->log, at + 1);

		if (json_object_size(kinds) == most &&
		    json_object_get(kinds, text_of(change, LOG_ID)) == NULL)
			break;
		add_change(kinds, change);
	}
	json_t *all = json_pack("{s:O,s:o,s:b,s:[],s:[],s:[]}", "oldState", since, "newState",
				state_at(o, at), "hasMoreChanges", at + 1 < count, "created",
				"updated", "destroyed");

	json_object_foreach (kinds, id, kind)
		(void)json_array_append_new(json_object_get(all, json_string_value(kind)),
					    json_string(id));
	json_decref(kinds);
	return all;
}
