#include "server/jmap/script/script_methods.h"

#include "server/jmap/call/few.h"
#include "server/jmap/script/script_check.h"

#include <glib.h>

/* ---- the capability (RFC 9661 1.2.1) ---- */

json_t *jmap_sieve_server(const struct jmap_offer *o)
{
	(void)o;
	return json_pack("{s:s}", "implementation", "Tidemark");
}

json_t *jmap_sieve_account(const struct jmap_offer *o)
{
	char **names = g_strsplit(o->sieve_extensions, " ", 0);
	/* Notifications need the relay, as redirect does. */
	bool sends = g_strv_contains((const char *const *)names, "enotify");
	json_t *extensions = json_array();

	for (char **name = names; *name != NULL; name++)
		if (**name != '\0')
			(void)json_array_append_new(extensions, json_string(*name));
	g_strfreev(names);
	return json_pack("{s:i,s:i,s:i,s:i,s:o,s:o,s:n}", "maxSizeScriptName",
			 SCRIPT_NAME_MAX_BYTES, "maxSizeScript", SCRIPT_MAX_BYTES,
			 "maxNumberScripts", SCRIPTS_MAX, "maxNumberRedirects",
			 sends ? (int)o->sieve_redirects_max : 0, "sieveExtensions", extensions,
			 "notificationMethods", sends ? json_pack("[s]", "mailto") : json_null(),
			 "externalLists");
}

/* ---- /get and /query ---- */

static const char *const properties[] = { "id", "name", "blobId", "isActive", NULL };
static const char *const sorts[] = { "name", "isActive", NULL };
static const struct few_condition conditions[] = {
	{ "name", FEW_CONTAINS, "name" },
	{ "isActive", FEW_SAME_BOOLEAN, "isActive" },
	{ NULL, FEW_SAME_TEXT, NULL },
};
static const struct few_type script_type = { properties, conditions, sorts, false };

void jmap_read_scripts(struct jmap_call *c, jmap_read_then *then)
{
	script_entries_ask_all(jmap_arena(c), jmap_read(c, TM__READ__WHAT_METADATA)->metadata);
	jmap_send_read(c, then);
}

struct script_book *jmap_take_scripts(struct jmap_call *c, const Tm__ReadFrame *f)
{
	if (f->end && f->outcome == TM__OUTCOME__DONE && f->metadata != NULL)
		return script_book_read(jmap_arena(c), f->metadata);
	if (f->end)
		jmap_refuse_outcome(c, f->outcome);
	return NULL;
}

static void on_scripts(struct jmap_call *c, const Tm__ReadFrame *f)
{
	const struct script_book *b = jmap_take_scripts(c, f);

	if (b == NULL)
		return;
	json_t *all = jmap_keep(c, script_book_objects(b));
	const char *state = json_string_value(jmap_keep(c, script_book_state(b)));

	if (c->method->arguments == get_arguments)
		few_get(c, &script_type, all, state);
	else
		few_query(c, &script_type, all, state);
}

static void list_scripts(struct jmap_call *c)
{
	jmap_read_scripts(c, on_scripts);
}

/* ---- /validate ---- */

static void on_checked(struct jmap_call *c, const char *error, struct span text)
{
	if (error != NULL && strcmp(error, "blobNotFound") == 0) {
		jmap_refuse(c, "invalidArguments", "blobId: %.*s", (int)text.bytes, text.at);
		return;
	}
	(void)json_object_set_new(c->result, "error",
				  error == NULL ? json_null()
						: json_pack("{s:s,s:s%}", "type", "invalidSieve",
							    "description", text.at, text.bytes));
	jmap_answer(c);
}

static void validate(struct jmap_call *c)
{
	script_check_blob(script_check_new(c),
			  json_string_value(json_object_get(c->arguments, "blobId")), on_checked);
}

/* ---- what there is ---- */

static const struct jmap_argument script_set_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true },
	{ "ifInState", JMAP_STRING, false },
	{ "create", JMAP_OBJECT, false },
	{ "update", JMAP_OBJECT, false },
	{ "destroy", JMAP_STRINGS, false },
	{ "onSuccessActivateScript", JMAP_STRING, false },
	{ "onSuccessDeactivateScript", JMAP_BOOLEAN, false },
	{ NULL, JMAP_ANY, false },
};

static const struct jmap_argument validate_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true },
	{ "blobId", JMAP_STRING, true },
	{ NULL, JMAP_ANY, false },
};

const struct jmap_method jmap_script_methods[] = {
	{ "SieveScript/get", JMAP_SIEVE, get_arguments, list_scripts },
	{ "SieveScript/query", JMAP_SIEVE, few_query_arguments, list_scripts },
	{ "SieveScript/set", JMAP_SIEVE, script_set_arguments, jmap_script_set },
	{ "SieveScript/validate", JMAP_SIEVE, validate_arguments, validate },
	{ NULL, 0, NULL, NULL },
};
