#include "server/jmap/mail/mail_methods.h"

#include "server/jmap/call/set.h"
#include "server/jmap/form/ids.h"

/* Each once; those that can't be ids of Emails are not found. */
void email_guids_put(struct arena *a, const json_t *ids, Tm__ReadEmails *what)
{
	json_t *seen = json_object(), *one;
	size_t i;

	what->guids = arena_alloc(a, (json_array_size(ids) + 1) * sizeof(*what->guids));
	json_array_foreach (ids, i, one) {
		const char *id = json_string_value(one);
		guid g;

		if (json_object_get(seen, id) != NULL || !jmap_read_email_id(id, &g))
			continue;
		(void)json_object_set_new(seen, id, json_true());
		what->guids[what->n_guids++] = arena_copy_bytes(a, span_of(g.b, sizeof(g.b)));
	}
	json_decref(seen);
}

/* ---- what there is ---- */

static const struct jmap_argument email_get_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true },
	{ "ids", JMAP_IDS, false },
	{ "properties", JMAP_NAMES, false },
	{ "bodyProperties", JMAP_NAMES, false },
	{ "fetchTextBodyValues", JMAP_BOOLEAN, false },
	{ "fetchHTMLBodyValues", JMAP_BOOLEAN, false },
	{ "fetchAllBodyValues", JMAP_BOOLEAN, false },
	{ "maxBodyValueBytes", JMAP_UNSIGNED, false },
	{ NULL, JMAP_ANY, false },
};

static const struct jmap_argument mailbox_set_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true }, { "ifInState", JMAP_STRING, false },
	{ "create", JMAP_OBJECT, false },    { "update", JMAP_OBJECT, false },
	{ "destroy", JMAP_STRINGS, false },  { "onDestroyRemoveEmails", JMAP_BOOLEAN, false },
	{ NULL, JMAP_ANY, false },
};

static const struct jmap_argument parse_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true },
	{ "blobIds", JMAP_IDS, true },
	{ "properties", JMAP_NAMES, false },
	{ "bodyProperties", JMAP_NAMES, false },
	{ "fetchTextBodyValues", JMAP_BOOLEAN, false },
	{ "fetchHTMLBodyValues", JMAP_BOOLEAN, false },
	{ "fetchAllBodyValues", JMAP_BOOLEAN, false },
	{ "maxBodyValueBytes", JMAP_UNSIGNED, false },
	{ NULL, JMAP_ANY, false },
};

static const struct jmap_argument copy_arguments[] = {
	{ "fromAccountId", JMAP_ACCOUNT, true },
	{ "ifFromInState", JMAP_STRING, false },
	{ "accountId", JMAP_ACCOUNT, true },
	{ "ifInState", JMAP_STRING, false },
	{ "create", JMAP_OBJECT, true },
	{ "onSuccessDestroyOriginal", JMAP_BOOLEAN, false },
	{ "destroyFromIfInState", JMAP_STRING, false },
	{ NULL, JMAP_ANY, false },
};

static const struct jmap_argument import_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true },
	{ "ifInState", JMAP_STRING, false },
	{ "emails", JMAP_OBJECT, true },
	{ NULL, JMAP_ANY, false },
};

static const struct jmap_argument snippet_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true },
	{ "filter", JMAP_OBJECT, false },
	{ "emailIds", JMAP_IDS, true },
	{ NULL, JMAP_ANY, false },
};

static const struct jmap_argument query_changes_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true },
	{ "filter", JMAP_OBJECT, false },
	{ "sort", JMAP_ARRAY, false },
	{ "sinceQueryState", JMAP_STRING, true },
	{ "maxChanges", JMAP_UNSIGNED, false },
	{ "upToId", JMAP_STRING, false },
	{ "calculateTotal", JMAP_BOOLEAN, false },
	{ "collapseThreads", JMAP_BOOLEAN, false },
	{ "sortAsTree", JMAP_BOOLEAN, false },
	{ "filterAsTree", JMAP_BOOLEAN, false },
	{ NULL, JMAP_ANY, false },
};

static const struct jmap_argument mailbox_query_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true },
	{ "filter", JMAP_OBJECT, false },
	{ "sort", JMAP_ARRAY, false },
	{ "position", JMAP_INT, false },
	{ "anchor", JMAP_STRING, false },
	{ "anchorOffset", JMAP_INT, false },
	{ "limit", JMAP_UNSIGNED, false },
	{ "calculateTotal", JMAP_BOOLEAN, false },
	{ "sortAsTree", JMAP_BOOLEAN, false },
	{ "filterAsTree", JMAP_BOOLEAN, false },
	{ NULL, JMAP_ANY, false },
};

static const struct jmap_argument email_query_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true },
	{ "filter", JMAP_OBJECT, false },
	{ "sort", JMAP_ARRAY, false },
	{ "position", JMAP_INT, false },
	{ "anchor", JMAP_STRING, false },
	{ "anchorOffset", JMAP_INT, false },
	{ "limit", JMAP_UNSIGNED, false },
	{ "calculateTotal", JMAP_BOOLEAN, false },
	{ "collapseThreads", JMAP_BOOLEAN, false },
	{ NULL, JMAP_ANY, false },
};

const struct jmap_method jmap_mail_methods[] = {
	{ "Mailbox/get", JMAP_MAIL, get_arguments, jmap_mailbox_get },
	{ "Mailbox/query", JMAP_MAIL, mailbox_query_arguments, jmap_mailbox_query },
	{ "Mailbox/changes", JMAP_MAIL, changes_arguments, jmap_changes },
	{ "Mailbox/queryChanges", JMAP_MAIL, query_changes_arguments, jmap_mailbox_query_changes },
	{ "Mailbox/set", JMAP_MAIL, mailbox_set_arguments, jmap_mailbox_set },
	{ "Thread/get", JMAP_MAIL, get_arguments, jmap_thread_get },
	{ "Thread/changes", JMAP_MAIL, changes_arguments, jmap_changes },
	{ "Email/get", JMAP_MAIL, email_get_arguments, jmap_email_get },
	{ "Email/query", JMAP_MAIL, email_query_arguments, jmap_email_query },
	{ "Email/changes", JMAP_MAIL, changes_arguments, jmap_changes },
	{ "Email/queryChanges", JMAP_MAIL, query_changes_arguments, jmap_email_query_changes },
	{ "Email/set", JMAP_MAIL, set_arguments, jmap_email_set },
	{ "Email/copy", JMAP_MAIL, copy_arguments, jmap_email_copy },
	{ "Email/parse", JMAP_MAIL, parse_arguments, jmap_email_parse },
	{ "Email/import", JMAP_MAIL, import_arguments, jmap_email_import },
	{ "SearchSnippet/get", JMAP_MAIL, snippet_arguments, jmap_snippet_get },
	{ NULL, 0, NULL, NULL },
};
