#include "server/main/stored_settings.h"

#include "server/admin/reports/row_json.h"
#include "storage/backup/changes.h"
#include "storage/base/entry_name.h"
#include "storage/base/err.h"
#include "storage/base/special_use.h"
#include "storage/change/pauses.h"
#include "storage/state/store.h"

#include <glib.h>
#include <stdio.h>

struct settings_walk {
	struct store_snapshot *snapshot;
	partition_id partition;
	struct arena arena;
};

int stored_settings_print_line(json_t *j)
{
	if (j == NULL)
		return ERR_CORRUPT;
	int rc = json_dumpf(j, stdout, JSON_COMPACT) == 0 && putchar('\n') != EOF ? OK : ERR_IO;

	json_decref(j);
	return rc;
}

static void set_annotation(json_t *all, struct span name, struct span value)
{
	char *text = g_base64_encode((const guchar *)value.at, value.bytes);

	(void)json_object_setn_new(all, name.at, name.bytes, json_string(text));
	g_free(text);
}

static json_t *stored_annotations(const struct stored_account *a, uint64_t mailbox)
{
	json_t *all = json_object();

	for (size_t i = 0; i < a->metadata_count; i++) {
		const struct stored_entry *e = &a->metadata[i];

		if (e->mailbox.v == mailbox && e->reader == 0)
			set_annotation(all, e->name,
				       span_of(e->row->value.data, e->row->value.len));
	}
	return all;
}

static json_t *stored_folder(const struct stored_account *a, const struct stored_mailbox *m)
{
	json_t *annotations = stored_annotations(a, m->row->id);
	struct buf uses = { 0 };

	special_use_put(&uses, m->row->special_use & USE_SHOWN);
	if (uses.bytes > 0)
		set_annotation(annotations, span_str(ENTRY_SPECIAL_USE), buf_span(&uses));
	buf_free(&uses);
	if (m->counters->seen_chosen)
		set_annotation(annotations, span_str(ENTRY_SEEN),
			       span_str(m->counters->own_seen ? "own" : "common"));
	return json_pack("{s:I, s:b, s:o, s:o}", "id", (json_int_t)m->row->id, "kept",
			 (m->row->special_use & USE_KEPT) != 0, "rights", row_to_json(m->rights),
			 "annotations", annotations);
}

static json_t *stored_names(const struct span *names, size_t count)
{
	json_t *list = json_array();

	for (size_t i = 0; i < count; i++)
		(void)json_array_append_new(list, json_stringn(names[i].at, names[i].bytes));
	return list;
}

static bool has_sending_script(const struct stored_account *a)
{
	bool has = false;

	for (size_t i = 0; !has && i < a->metadata_count; i++) {
		const struct stored_entry *e = &a->metadata[i];
		g_autofree char *name = g_strndup(e->name.at, e->name.bytes);

		has = e->mailbox.v == 0 &&
		      pauses_is_sending_script(name,
					       span_of(e->row->value.data, e->row->value.len));
	}
	return has;
}

static int print_stored_account(void *data, const Tm__AccountRow *row)
{
	struct settings_walk *w = data;
	struct stored_account a;
	int rc = store_account(w->snapshot, w->partition, span_str(row->name), &w->arena, &a);

	if (rc != OK)
		return rc;
	json_t *folders = json_object();

	for (size_t i = 0; i < a.mailbox_count; i++)
		(void)json_object_set_new(folders, a.mailboxes[i].row->name,
					  stored_folder(&a, &a.mailboxes[i]));
	return stored_settings_print_line(
		json_pack("{s:o, s:b, s:o, s:o, s:o, s:o, s:o}", "account", row_to_json(row),
			  "scripts_send", has_sending_script(&a), "quota", row_to_json(a.quota),
			  "annotations", stored_annotations(&a, 0), "subscriptions",
			  stored_names(a.subscriptions, a.subscription_count), "declined",
			  stored_names(a.declined, a.declined_count), "folders", folders));
}

static int print_directory_row(void *data, const char *key, const Tm__DirectoryRow *row)
{
	(void)data;
	return stored_settings_print_line(
		json_pack("{s:s, s:o}", "key", key, "row", row_to_json(row)));
}

static int print_partition_settings(struct db *db, struct settings_walk *w)
{
	struct db_partition settled;
	Tm__PartitionRow row = TM__PARTITION_ROW__INIT;
	int rc = changes_settle(db, w->partition, &settled);

	if (rc == OK)
		rc = store_snapshot_open(db->store, &w->snapshot);
	if (rc == OK)
		rc = store_partition(w->snapshot, w->partition, &row);
	if (rc == OK)
		rc = stored_settings_print_line(
			json_pack("{s:i, s:[I, I]}", "partition", (int)w->partition.v, "position",
				  (json_int_t)row.applied_version, (json_int_t)row.applied_seq));
	if (rc == OK)
		rc = store_directory(w->snapshot, w->partition, &w->arena, print_directory_row,
				     NULL);
	if (rc == OK)
		rc = store_accounts(w->snapshot, w->partition, &w->arena, print_stored_account, w);
	store_snapshot_close(&w->snapshot);
	return rc;
}

int stored_settings_print(struct db *db)
{
	struct settings_walk w = { 0 };
	int rc = OK;

	arena_init(&w.arena);
	for (unsigned p = 0; rc == OK && p < db->identity.partitions; p++) {
		w.partition.v = (uint16_t)p;
		rc = print_partition_settings(db, &w);
	}
	arena_wipe(&w.arena);
	return rc == OK && fflush(stdout) != 0 ? ERR_IO : rc;
}
