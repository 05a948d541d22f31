#include "server/main/setting_changes.h"

#include "server/admin/reports/row_json.h"
#include "server/main/stored_settings.h"
#include "storage/backup/changes.h"
#include "storage/base/err.h"

#include <glib.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- printing ---- */

static bool is_about_settings(const Tm__Record *r)
{
	static const Tm__Record__WhatCase kinds[] = {
		TM__RECORD__WHAT_ACCOUNT_CHANGED,   TM__RECORD__WHAT_ACCOUNT_DELETED,
		TM__RECORD__WHAT_MAILBOX_CREATED,   TM__RECORD__WHAT_MAILBOX_DELETED,
		TM__RECORD__WHAT_RIGHTS_CHANGED,    TM__RECORD__WHAT_METADATA_CHANGED,
		TM__RECORD__WHAT_DIRECTORY_CHANGED,
	};

	for (size_t i = 0; i < G_N_ELEMENTS(kinds); i++)
		if (r->what_case == kinds[i])
			return true;
	return false;
}

static int print_record(partition_id p, struct log_pos at, const Tm__Record *r)
{
	const ProtobufCFieldDescriptor *member =
		protobuf_c_message_descriptor_get_field(&tm__record__descriptor, r->what_case);
	const void *const *message = (const void *)((const char *)r + member->offset);

	return stored_settings_print_line(json_pack(
		"{s:i, s:[I, I], s:o}", "partition", (int)p.v, "position", (json_int_t)at.version,
		(json_int_t)at.seq.v, member->name, row_to_json(*message)));
}

static int print_entry(partition_id p, struct log_pos at, const Tm__LogEntry *entry)
{
	int rc = OK;

	for (size_t i = 0; rc == OK && i < entry->n_changes; i++) {
		const Tm__Change *c = entry->changes[i];

		for (size_t k = 0; rc == OK && k < c->n_records; k++)
			if (is_about_settings(c->records[k]))
				rc = print_record(p, at, c->records[k]);
	}
	return rc;
}

int setting_changes_print(const char *path)
{
	int rc = changes_each(path, print_entry);

	return rc == OK && fflush(stdout) != 0 ? ERR_IO : rc;
}

/* ---- storing ---- */

struct settings_writer {
	struct kv_batch *batch;
	struct arena arena;
	struct key key;
	struct pgen p;
};

/* Deletes the row if `row` is NULL. */
static void put_row(struct settings_writer *w, struct span key, const void *row)
{
	if (row == NULL) {
		kv_batch_delete(w->batch, KV_SMALL, key);
		return;
	}
	void *packed = arena_alloc(&w->arena, protobuf_c_message_get_packed_size(row) + 1);

	kv_batch_put(w->batch, KV_SMALL, key,
		     span_of(packed, protobuf_c_message_pack(row, packed)));
}

static bool put_account(struct settings_writer *w, const Tm__AccountChanged *c)
{
	if (c->row == NULL || strlen(c->row->name) > ACCOUNT_NAME_MAX_BYTES)
		return false;
	put_row(w, key_account(&w->key, w->p, span_str(c->row->name)), c->row);
	return true;
}

static bool put_rights(struct settings_writer *w, const Tm__RightsChanged *c)
{
	put_row(w,
		key_rights(&w->key, w->p, (account_id){ c->account }, (mailbox_id){ c->mailbox }),
		c->row);
	return true;
}

static bool put_metadata(struct settings_writer *w, const Tm__MetadataChanged *c)
{
	for (size_t i = 0; i < c->n_entries; i++) {
		const Tm__MetadataEntry *e = c->entries[i];

		if (strlen(e->name) > METADATA_NAME_MAX_BYTES)
			return false;
		put_row(w,
			key_metadata(&w->key, w->p, (account_id){ c->account },
				     (mailbox_id){ e->mailbox }, e->reader, span_str(e->name)),
			e->row);
	}
	return true;
}

static bool put_directory(struct settings_writer *w, const Tm__DirectoryChanged *c)
{
	struct key_parts parts = { .p = w->p, .table = TABLE_DIRECTORY, .name = span_str(c->key) };

	if (parts.name.bytes > DIRECTORY_KEY_MAX_BYTES)
		return false;
	put_row(w, key_put(&w->key, &parts), c->row);
	return true;
}

/* Returns NULL if the line has no valid record of this kind. */
static const void *record_in(struct settings_writer *w, json_t *line, Tm__Record__WhatCase kind)
{
	const ProtobufCFieldDescriptor *member =
		protobuf_c_message_descriptor_get_field(&tm__record__descriptor, kind);

	return row_from_json(member->descriptor, json_object_get(line, member->name), &w->arena);
}

static bool put_record(struct settings_writer *w, json_t *line)
{
	const void *c;

	if ((c = record_in(w, line, TM__RECORD__WHAT_ACCOUNT_CHANGED)) != NULL)
		return put_account(w, c);
	if ((c = record_in(w, line, TM__RECORD__WHAT_RIGHTS_CHANGED)) != NULL)
		return put_rights(w, c);
	if ((c = record_in(w, line, TM__RECORD__WHAT_METADATA_CHANGED)) != NULL)
		return put_metadata(w, c);
	c = record_in(w, line, TM__RECORD__WHAT_DIRECTORY_CHANGED);
	return c != NULL && put_directory(w, c);
}

static int put_line(struct db *db, struct settings_writer *w, json_t *line)
{
	const json_t *number = json_object_get(line, "partition");
	json_int_t p = json_integer_value(number);

	if (!json_is_integer(number) || p < 0 || p >= db->identity.partitions)
		return ERR_BAD_INPUT;
	w->p = store_pgen(db->store, (partition_id){ (uint16_t)p });
	kv_batch_clear(w->batch);
	arena_reset(&w->arena);
	return put_record(w, line) ? kv_write(db->state_kv, w->batch, false) : ERR_BAD_INPUT;
}

int setting_changes_put(struct db *db)
{
	struct settings_writer w = { .batch = kv_batch_new(db->state_kv) };
	char *text = NULL;
	size_t capacity = 0;
	int rc = changes_forget_log(db);

	arena_init(&w.arena);
	while (rc == OK && getline(&text, &capacity, stdin) > 0) {
		json_t *line = json_loads(text, 0, NULL);

		rc = put_line(db, &w, line);
		json_decref(line);
	}
	if (rc == OK)
		rc = ferror(stdin) ? ERR_IO : kv_flush(db->state_kv);
	free(text);
	arena_wipe(&w.arena);
	kv_batch_free(&w.batch);
	return rc;
}
