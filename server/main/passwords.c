#include "server/main/passwords.h"

#include "server/admin/reports/scope_json.h"
#include "storage/backup/changes.h"
#include "storage/base/account_row.h"
#include "storage/base/base64.h"
#include "storage/base/err.h"
#include "storage/base/wipe.h"
#include "storage/state/store.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

static void put_bytes(struct buf *out, const ProtobufCBinaryData *b)
{
	buf_putc(out, ',');
	base64_put(out, span_of(b->data, b->len));
}

/* As password_hash.h reads it: that of the best mechanism, which comes first. */
static json_t *hash_json(const Tm__AccountRow *row)
{
	struct buf text = { 0 };

	if (row->hash[0] != '\0')
		return json_string(row->hash);
	if (row->n_verifiers == 0)
		return json_null();
	const Tm__Verifier *v = row->verifiers[0];
	for (size_t i = 1; i < row->n_verifiers; i++)
		if (strcmp(row->verifiers[i]->mechanism, "SCRAM-SHA-256") == 0)
			v = row->verifiers[i];
	buf_printf(&text, "{%s}%u", v->mechanism, v->iterations);
	put_bytes(&text, &v->salt);
	put_bytes(&text, &v->stored_key);
	put_bytes(&text, &v->server_key);
	json_t *j = json_stringn(text.at, text.bytes);
	buf_wipe(&text);
	return j;
}

static json_t *base64_json(const ProtobufCBinaryData *b)
{
	struct buf text = { 0 };

	base64_put(&text, span_of(b->data, b->len));
	buf_putc(&text, '\0');
	json_t *j = json_string(text.at);

	buf_wipe(&text);
	return j;
}

/* Returns the body for PUT /accounts/NAME/second-factor. */
static json_t *factor_backup_json(const Tm__SecondFactor *f)
{
	return json_pack("{s:o, s:o}", "secret", base64_json(&f->secret), "recovery_hashes",
			 base64_json(&f->recovery_hashes));
}

static const char *limited_scope(Tm__LoginScope scope)
{
	return scope == TM__LOGIN_SCOPE__SCOPE_ALL ? NULL : scope_name(scope);
}

static int print_one(void *data, const Tm__AccountRow *row)
{
	json_t *apps = json_array();

	(void)data;
	for (size_t i = 0; i < row->n_app_passwords; i++) {
		const Tm__AppPassword *app = row->app_passwords[i];

		(void)json_array_append_new(apps, json_pack("{s:s, s:s, s:s*}", "name", app->name,
							    "hash", app->hash, "scope",
							    limited_scope(app->scope)));
	}
	json_t *j = json_pack("{s:s, s:o, s:o, s:s*}", "name", account_current_name(row), "hash",
			      hash_json(row), "app_passwords", apps, "scope",
			      limited_scope(row->scope));

	if (row->second_factor != NULL)
		(void)json_object_set_new(j, "second_factor",
					  factor_backup_json(row->second_factor));
	int rc = json_dumpf(j, stdout, JSON_COMPACT) == 0 && putchar('\n') != EOF ? OK : ERR_IO;

	json_decref(j);
	return rc;
}

int passwords_print(struct db *db)
{
	struct store_snapshot *s = NULL;
	struct db_partition part;
	struct arena a;
	int rc = OK;

	for (unsigned p = 0; rc == OK && p < db->identity.partitions; p++)
		rc = changes_settle(db, (partition_id){ (uint16_t)p }, &part);
	arena_init(&a);
	if (rc == OK)
		rc = store_snapshot_open(db->store, &s);
	for (unsigned p = 0; rc == OK && p < db->identity.partitions; p++)
		rc = store_accounts(s, (partition_id){ (uint16_t)p }, &a, print_one, NULL);
	store_snapshot_close(&s);
	arena_free(&a);
	return rc;
}
