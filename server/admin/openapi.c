/* openapi.c: one row for each thing that can be asked for; openapi_schema.h says how bodies and
 * answers are written. Which tokens may do it is not written here: admin_user_may() is asked. */
#include "server/admin/openapi.h"

#include "server/admin/openapi_schema.h"

#include <glib.h>
#include <microhttpd.h>
#include <string.h>

#define TEXT     "text" /* an answer that is no JSON, also if it is a 503 */
#define PASSWORD "password/:string? hash/:string"
#define PRESET   "null: as the server's configuration says."

static const struct operation {
	const char *path, *method, *summary;
	const char *body; /* NULL: there is none */
	int status;       /* of success */
	const char *answer;
	const char *faults; /* statuses that it has besides those of all */
} operations[] = {
	{ "/healthz", "GET", "Does the process live?", NULL, 200, TEXT, "" },
	{ "/readyz", "GET", "Is everything recovered, and the disk in order?", NULL, 200, TEXT,
	  "503" },
	{ "/serving", "GET", "Are new clients welcome? For load balancers.", NULL, 200, TEXT,
	  "503" },
	{ "/metrics", "GET", "Metrics in Prometheus' text format.", NULL, 200, TEXT, "" },
	{ "/status", "GET", "This node in a few words.", NULL, 200,
	  "node*:integer cluster*:string partitions*:integer recovered*:integer stopped*:integer "
	  "ready*:boolean",
	  "" },
	{ "/openapi.json", "GET", "This description.", NULL, 200, "", "" },
	{ "/accounts", "GET", "All accounts. A token for a domain sees those of the domain.", NULL,
	  200, "accounts*:[ListedAccount]", "400 503" },
	{ "/accounts", "POST",
	  "Create an account, with a password, or the hash that another server had of it "
	  "({SCHEME}...). Password null: it has none. The answer has the name in lower case.",
	  "name*:string " PASSWORD, 201, "name*:string", "409 503" },
	{ "/accounts/{name}", "GET",
	  "All that support needs about it: what is odd, usage, folders, sessions, failed logins, "
	  "scripts, groups, who may log in.",
	  NULL, 200, "Account", "404 503" },
	{ "/accounts/{name}", "PUT",
	  "Change its password, as when it is created. Its sessions end.", PASSWORD, 204, NULL,
	  "404 409 503" },
	{ "/accounts/{name}", "DELETE", "Delete it with all its mail.", NULL, 204, NULL,
	  "404 503" },
	{ "/accounts/{name}/access", "PUT",
	  "Block it, with a reason in one line that is told to who logs in, or name the networks "
	  "(192.0.2.0/24) from which one may log in. blocked null, and networks [], allow it "
	  "again. "
	  "What is not sent stays as it is.",
	  "blocked:string? networks:[string]", 204, NULL, "404 409 503" },
	{ "/accounts/{name}/addresses", "GET",
	  "The addresses from which it may send by JMAP, beside its own.", NULL, 200,
	  "addresses*:[string]", "404 503" },
	{ "/accounts/{name}/addresses", "PUT",
	  "The same from now on; *@example.org stands for all of a domain. A token for one domain "
	  "can give only addresses of that.",
	  "addresses*:[string]", 204, NULL, "404 409 503" },
	{ "/accounts/{name}/groups", "PUT", "In which groups it is from now on.",
	  "groups*:[string]", 204, NULL, "404 503" },
	{ "/accounts/{name}/history", "GET",
	  "What happened to its mail, the oldest first, and who did it: what came, was moved or "
	  "deleted (events), and which flags were set and cleared (flags).",
	  NULL, 200, "name*:string folders*:[HistoryFolder] events*:[Event] flags*:[Flagging]",
	  "404 409 503" },
	{ "/accounts/{name}/keep-deleted", "GET",
	  "For how many days its owner finds deleted mail in a folder. 0: there is none. own: it "
	  "was set for this account.",
	  NULL, 200, "days*:days own*:boolean", "404 409 503" },
	{ "/accounts/{name}/keep-deleted", "PUT",
	  "The same from now on. With 0 the folder goes, with all that is in it. " PRESET,
	  "days*:days?", 204, NULL, "404 409 503" },
	{ "/accounts/{name}/kick", "POST", "End its sessions; it can log in again.", NULL, 204,
	  NULL, "404 409 503" },
	{ "/accounts/{name}/import", "POST",
	  "A secret with which `tidemark import` logs in to this node for five minutes.", NULL, 200,
	  "secret*:string", "404 503" },
	{ "/accounts/{name}/limits", "GET",
	  "How much its programs may do by one service on a node: commands a second, bytes a day "
	  "(traffic).",
	  NULL, 200, "Limits", "404 409 503" },
	{ "/accounts/{name}/limits", "PUT",
	  "Change these limits, or one of them. They count from the next login on.",
	  "commands:limit traffic:limit", 200, "Limits", "404 409 503" },
	{ "/accounts/{name}/names", "GET",
	  "How its programs see names of mailboxes: what separates folders, and whether all are "
	  "below INBOX. own: it was set for this account.",
	  NULL, 200, "names*:/|.|INBOX/|INBOX. own*:boolean", "404 409 503" },
	{ "/accounts/{name}/names", "PUT", "The same from now on. " PRESET,
	  "names*:/|.|INBOX/|INBOX.?", 204, NULL, "404 409 503" },
	{ "/accounts/{name}/quota", "GET", "Its usage and limits.", NULL, 200, "Quota",
	  "404 409 503" },
	{ "/accounts/{name}/quota", "PUT",
	  "New limits, or some of them. storage: bytes; it is rounded up to 1024.",
	  "storage:limit messages:limit mailboxes:limit", 200, "Quota", "404 409 503" },
	{ "/accounts/{name}/quota", "DELETE", "Its limits are those of the configuration again.",
	  NULL, 200, "Quota", "404 409 503" },
	{ "/accounts/{name}/app-passwords", "GET",
	  "Its application passwords, without the secrets.", NULL, 200,
	  "app_passwords*:[AppPassword]", "404 503" },
	{ "/accounts/{name}/app-passwords", "POST",
	  "One more. The answer has the password, which is shown once; not if its hash was sent, "
	  "which another server had of it.",
	  "name*:string hash:string", 200, "name*:string password:string", "404 409 503" },
	{ "/accounts/{name}/app-passwords/{app}", "DELETE", "Revoke it. All sessions end.", NULL,
	  200, "name*:string", "404 409 503" },
	{ "/busy", "GET",
	  "What the programs of each account did today by this node, for each service: commands "
	  "and bytes. A token for a domain sees its accounts.",
	  NULL, 200, "accounts*:[Busy]", "" },
	{ "/sharing", "GET",
	  "Accounts that share mailboxes with everybody, though the configuration does not name "
	  "them.",
	  NULL, 200, "anyone*:[string]", "503" },
	{ "/cluster", "GET",
	  "What this node knows of partitions, nodes and etcd. Later versions say more.", NULL, 200,
	  "node*:integer cluster*:string boot*:string partition_count*:integer protocol*:integer "
	  "ready*:boolean why*:string min_insync:integer copies:integer replace_after_ms:integer "
	  "nodes:[object] placer:object boots:[string] coordinator*:object partitions*:[object] "
	  "elsewhere*:[object]",
	  "503" },
	{ "/cluster/reach", "GET", "Which nodes do not answer each other.", NULL, 200,
	  "nodes*:[Reach]", "503" },
	{ "/cluster/owner/{name}", "GET", "The partition of an account, and who leads it.", NULL,
	  200, "partition*:integer leader*:integer", "503" },
	{ "/cluster/nodes/{id}", "POST",
	  "Use `tidemark node` instead, which waits and says what to do next.",
	  "state*:member|draining|removed|lost", 204, NULL, "404 409 503" },
	{ "/cluster/accept", "POST", "Use `tidemark node recover` instead. etcd: where it is now.",
	  "etcd:string", 204, NULL, "409 503" },
	{ "/cluster/finalize", "POST",
	  "Use `tidemark node finalize` instead: after an upgrade of all nodes.", NULL, 204, NULL,
	  "409 503" },
	{ "/copy", "GET", "What is known of the copy of the data directory. For `tidemark backup`.",
	  NULL, 200,
	  "state*:none|in-work|ready|failed directory*:string error*:string uidvalidity*:integer "
	  "after*:string",
	  "" },
	{ "/copy", "POST", "Begin such a copy.", NULL, 202, NULL, "409 503" },
	{ "/copy", "PUT", "A backup was made of it; oldest: when the oldest one there is from.",
	  "taken*:string oldest:time", 204, NULL, "404 409 503" },
	{ "/copy", "DELETE", "Remove the copy.", NULL, 204, NULL, "404 409 503" },
};

/* ---- parameters ---- */

static const char *parameter_text(const char *name)
{
	if (strcmp(name, "app") == 0)
		return "The name of an application password.";
	return strcmp(name, "id") == 0 ? "The number of a node." : "The name of an account.";
}

static json_t *parameter_json(const char *name, const char *in, const char *text)
{
	return json_pack("{s:s, s:s, s:b, s:s, s:{s:s}}", "name", name, "in", in, "required",
			 strcmp(in, "path") == 0, "description", text, "schema", "type", "string");
}

/* What stands in braces, and what may follow a question mark. */
static json_t *parameters_of(const struct operation *o)
{
	json_t *all = json_array();

	for (const char *p = o->path; (p = strchr(p, '{')) != NULL; p++) {
		char *name = g_strndup(p + 1, strcspn(p + 1, "}"));

		(void)json_array_append_new(all,
					    parameter_json(name, "path", parameter_text(name)));
		g_free(name);
	}
	if (strcmp(o->path, "/accounts") == 0 && strcmp(o->method, "GET") == 0)
		(void)json_array_append_new(
			all,
			parameter_json("domain", "query", "Only the accounts of this domain."));
	return all;
}

/* ---- tokens ---- */

/* With an account of its domain in it. */
static void put_path(const char *path, struct buf *to)
{
	for (; *path != '\0'; path++) {
		if (*path != '{') {
			buf_putc(to, *path);
			continue;
		}
		buf_puts(to, "a@b");
		path += strcspn(path, "}");
	}
	buf_putc(to, '\0');
}

static json_t *tokens_of(const struct operation *o)
{
	static const struct {
		const char *name;
		struct admin_user user;
	} tokens[] = { { "read", { .right = ADMIN_READ } },
		       { "domain", { .right = ADMIN_DOMAIN, .domain = "b" } },
		       { "all", { .right = ADMIN_ALL } } };
	struct request r = { 0 };
	json_t *names = json_array();

	put_path(o->path, &r.path);
	for (size_t i = 0; i < sizeof(tokens) / sizeof(tokens[0]); i++) {
		r.user = tokens[i].user;
		if (admin_user_may(&r, o->method))
			(void)json_array_append_new(names, json_string(tokens[i].name));
	}
	buf_free(&r.path);
	return names;
}

/* "For tokens with these rights: read, all." */
static json_t *tokens_text(const json_t *names)
{
	GString *text = g_string_new("For tokens with these rights:");
	size_t i;
	const json_t *name;

	json_array_foreach (names, i, name)
		g_string_append_printf(text, "%s %s", i == 0 ? "" : ",", json_string_value(name));
	json_t *j = json_sprintf("%s.", text->str);
	(void)g_string_free(text, TRUE);
	return j;
}

/* ---- answers ---- */

static const struct fault {
	int status;
	const char *description;
} faults[] = {
	{ 400, "What was sent is not as described; the text says what to send." },
	{ 401, "The token is missing, or counts no more." },
	{ 403, "This token may not do that." },
	{ 404, "There is no such account, or no such thing of it." },
	{ 409,
	  "It exists already, there is no room for it, or it does not fit the state of things. "
	  "The text says which." },
	{ 413, "The body is too large." },
	{ 415, "The Content-Type of the body is not application/json." },
	{ 503,
	  "Not possible now; try again later. The text says if it is unknown whether something "
	  "was changed." },
};

static bool has_fault(const struct operation *o, int status)
{
	char digits[8];

	(void)g_snprintf(digits, sizeof(digits), "%d", status);
	switch (status) {
	case 400:
		if (o->body != NULL || strchr(o->path, '{') != NULL)
			return true;
		break;
	case 401:
	case 403: return true;
	case 413:
	case 415: return o->body != NULL;
	default: break;
	}
	return strstr(o->faults, digits) != NULL;
}

static json_t *content_of(const char *type, json_t *schema)
{
	return json_pack("{s:{s:o}}", type, "schema", schema);
}

static json_t *text_content(void)
{
	return content_of("text/plain", json_pack("{s:s}", "type", "string"));
}

static json_t *fault_json(const char *description, bool is_text)
{
	return json_pack("{s:s, s:o}", "description", description, "content",
			 is_text ? text_content()
				 : content_of(REQUEST_JSON, openapi_answer("Error")));
}

static json_t *good_json(const struct operation *o)
{
	json_t *good = json_pack("{s:s}", "description", "Done.");

	if (o->answer == NULL)
		return good;
	if (strcmp(o->answer, TEXT) == 0)
		(void)json_object_set_new(good, "content", text_content());
	else
		(void)json_object_set_new(good, "content",
					  content_of(REQUEST_JSON, openapi_answer(o->answer)));
	return good;
}

static json_t *responses_of(const struct operation *o)
{
	bool is_text = o->answer != NULL && strcmp(o->answer, TEXT) == 0;
	json_t *all = json_object();
	char status[8];

	(void)g_snprintf(status, sizeof(status), "%d", o->status);
	(void)json_object_set_new(all, status, good_json(o));
	for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
		if (!has_fault(o, faults[i].status))
			continue;
		(void)g_snprintf(status, sizeof(status), "%d", faults[i].status);
		(void)json_object_set_new(
			all, status,
			fault_json(faults[i].description, is_text && faults[i].status == 503));
	}
	(void)json_object_set_new(all, "default", fault_json("Why not.", false));
	return all;
}

/* ---- all of it ---- */

/* "get_accounts_name_quota": generators name functions after it. */
static json_t *id_of(const struct operation *o)
{
	GString *id = g_string_new(NULL);

	for (const char *p = o->method; *p != '\0'; p++)
		g_string_append_c(id, g_ascii_tolower(*p));
	for (const char *p = o->path; *p != '\0'; p++)
		if (g_ascii_isalnum(*p))
			g_string_append_c(id, *p);
		else if (*p != '}' && id->str[id->len - 1] != '_')
			g_string_append_c(id, '_');
	json_t *j = json_string(id->str);
	(void)g_string_free(id, TRUE);
	return j;
}

static json_t *operation_json(const struct operation *o)
{
	json_t *tokens = tokens_of(o);
	json_t *j = json_pack("{s:o, s:s, s:o, s:o, s:o, s:o}", "operationId", id_of(o), "summary",
			      o->summary, "description", tokens_text(tokens), "x-tokens", tokens,
			      "parameters", parameters_of(o), "responses", responses_of(o));

	if (o->body != NULL)
		(void)json_object_set_new(
			j, "requestBody",
			json_pack("{s:b, s:o}", "required", 1, "content",
				  content_of(REQUEST_JSON, openapi_body(o->body))));
	return j;
}

static json_t *paths_json(void)
{
	json_t *paths = json_object();

	for (size_t i = 0; i < sizeof(operations) / sizeof(operations[0]); i++) {
		const struct operation *o = &operations[i];
		char *method = g_ascii_strdown(o->method, -1);

		if (json_object_get(paths, o->path) == NULL)
			(void)json_object_set_new(paths, o->path, json_object());
		(void)json_object_set_new(json_object_get(paths, o->path), method,
					  operation_json(o));
		g_free(method);
	}
	return paths;
}

static json_t *description(void)
{
	json_t *info =
		json_pack("{s:s, s:s, s:s}", "title", "Tidemark", "version", "1", "description",
			  "Accounts and the cluster. `tidemark token` makes tokens; one with the "
			  "right domain "
			  "is for the accounts of one domain, whose names end with @ and the "
			  "domain. Names in "
			  "a path are percent-encoded. Later versions may add to answers.");

	return json_pack("{s:s, s:o, s:[{s:[]}], s:{s:{s:{s:s, s:s}}, s:o}, s:o}", "openapi",
			 "3.0.3", "info", info, "security", "token", "components",
			 "securitySchemes", "token", "type", "http", "scheme", "bearer", "schemas",
			 openapi_schemas(), "paths", paths_json());
}

bool openapi_route(struct request *r, const char *method)
{
	if (r->bad_path || strcmp(r->path.at, "/openapi.json") != 0)
		return false;
	if (request_is_get(method))
		request_json(r, MHD_HTTP_OK, description());
	else
		request_not_allowed(r, "GET, HEAD");
	return true;
}
