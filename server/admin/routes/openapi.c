/* openapi.c: one row for each thing that can be asked for; openapi_schema.h says how bodies and
 * answers are written. Which tokens may do it is not written here: admin_user_may() is asked. */
#include "server/admin/routes/openapi.h"

#include "server/admin/list_query.h"
#include "server/admin/routes/openapi_schema.h"

#include <glib.h>
#include <string.h>

#define TEXT     "text" /* an answer that is no JSON, also if it is a 503 */
#define PASSWORD "password/:string? hash/:string"
#define CSV      "csv"
#define DOMAIN_SETTINGS \
	"max_accounts:count? max_aliases:count? max_storage:size? default_quota:size? " \
	"catch_all:[string] alias_of:string?"
#define PRESET "null selects the default from the server's configuration."

static const struct operation {
	const char *path, *method, *summary;
	const char *body; /* NULL: there is none */
	int status;       /* of success */
	const char *answer;
	const char *faults; /* statuses that it has besides those of all */
} operations[] = {
	{ "/healthz", "GET", "Check that the process is alive.", NULL, 200, TEXT, "" },
	{ "/readyz", "GET",
	  "Check that the node has finished recovery and that its disk is healthy.", NULL, 200,
	  TEXT, "503" },
	{ "/serving", "GET",
	  "Check that the node accepts new clients. Intended for load balancers.", NULL, 200, TEXT,
	  "503" },
	{ "/metrics", "GET", "Get metrics in the Prometheus text format.", NULL, 200, TEXT, "" },
	{ "/status", "GET", "Get a short status summary of this node.", NULL, 200,
	  "node*:integer cluster*:string partitions*:integer recovered*:integer stopped*:integer "
	  "ready*:boolean",
	  "" },
	{ "/openapi.json", "GET", "Get this OpenAPI description.", NULL, 200, "", "" },
	{ "/domains", "GET", "List the domains by name. A domain token sees only its own.", NULL,
	  200, "domains*:[Domain] next:string", "400 409 503" },
	{ "/domains", "POST",
	  "Add a domain. It adopts the existing accounts and aliases whose names end in it. The "
	  "fields are described in `Domain`.",
	  "name*:string " DOMAIN_SETTINGS, 201, "Domain", "409 503" },
	{ "/domains/{domain}", "GET", "Get a domain with its limits and its state.", NULL, 200,
	  "Domain", "404 409 503" },
	{ "/domains/{domain}", "PUT",
	  "Change a domain. Omitted keys are left unchanged. A limit cannot be lower than what the "
	  "domain has. A domain token can change only `catch_all`.",
	  DOMAIN_SETTINGS, 200, "Domain", "404 409 503" },
	{ "/domains/{domain}", "DELETE",
	  "Delete a domain with its accounts, their mail, its aliases and its tokens. If `state` "
	  "is "
	  "still `deleting`, the deletion continues in the background; GET then returns 404 when "
	  "it "
	  "is complete. Repeating the request resumes an interrupted deletion immediately.",
	  NULL, 202, "Domain", "404 409 503" },
	{ "/domains/{domain}/suspend", "POST",
	  "Stop logins, sending and forwarding for a domain, and close its sessions. `mail` "
	  "selects what happens to incoming mail; the default is `accept`.",
	  "mail:accept|defer|reject", 200, "Domain", "404 409 503" },
	{ "/domains/{domain}/resume", "POST", "End the suspension of a domain.", NULL, 200,
	  "Domain", "404 409 503" },
	{ "/domains/{domain}/dns", "GET",
	  "List the DNS records that lead mail servers and mail clients to this server.", NULL, 200,
	  "records*:[DnsRecord] warning*:string?", "" },
	{ "/usage/domains", "GET", "Get the current usage of each domain, for billing.", NULL, 200,
	  "domains*:[DomainUsage]", "400 503" },
	{ "/usage/domains.csv", "GET", "Get /usage/domains as CSV with a heading row.", NULL, 200,
	  CSV, "400 503" },
	{ "/usage/accounts", "GET", "Get the current usage of each account, for billing.", NULL,
	  200, "accounts*:[AccountUsage]", "400 503" },
	{ "/usage/accounts.csv", "GET", "Get /usage/accounts as CSV with a heading row.", NULL, 200,
	  CSV, "400 503" },
	{ "/accounts", "GET",
	  "List the accounts by name. A domain token sees only the accounts of its domain.", NULL,
	  200, "accounts*:[ListedAccount] next:string", "400 503" },
	{ "/accounts", "POST",
	  "Create an account with a password, or with a password hash from another server "
	  "({SCHEME}...). A null `password` creates an account without a password. The response "
	  "contains the `name` in lower case. "
	  "The other keys are optional, and have the same "
	  "meaning as in the routes below /accounts/{name}. A domain token cannot set `groups` or "
	  "`limits`.",
	  "name*:string " PASSWORD
	  " quota:NewQuota limits:NewLimits groups:[string] blocked:string? "
	  "networks:[string] names:/|.|INBOX/|INBOX.? keep_deleted:days?",
	  201, "name*:string", "409 503" },
	{ "/accounts/{name}", "GET",
	  "Get the details of an account for support staff: warnings, usage, folders, sessions, "
	  "failed logins, scripts, groups and login restrictions.",
	  NULL, 200, "Account", "404 503" },
	{ "/accounts/{name}", "PUT",
	  "Change an account's password, given in the same way as when creating an account. The "
	  "account's sessions are closed.",
	  PASSWORD, 204, NULL, "404 409 503" },
	{ "/accounts/{name}", "DELETE", "Delete an account with all its mail.", NULL, 204, NULL,
	  "404 503" },
	{ "/accounts/{name}/access", "PUT",
	  "Block an account, or restrict its logins to certain networks (192.0.2.0/24). `blocked` "
	  "is a one-line reason that is shown to clients that try to log in. Setting `blocked` to "
	  "null and `networks` to [] removes the restrictions. Omitted keys are left unchanged. A "
	  "domain token cannot change the operator's block or list of networks, and a "
	  "note is appended to its reason.",
	  "blocked:string? networks:[string]", 204, NULL, "404 409 503" },
	{ "/accounts/{name}/addresses", "GET",
	  "List the addresses that an account may send from by JMAP, in addition to its own "
	  "address.",
	  NULL, 200, "addresses*:[string]", "404 503" },
	{ "/accounts/{name}/addresses", "PUT",
	  "Set the addresses that an account may send from by JMAP. *@example.org means all "
	  "addresses of a domain. A domain token can only assign addresses in its own domain.",
	  "addresses*:[string]", 204, NULL, "404 409 503" },
	{ "/accounts/{name}/erase", "POST",
	  "Start erasing a deleted account from the files of all nodes, together with all other "
	  "deleted accounts. If an account with this name exists, the request fails unless "
	  "`earlier` is true; the existing account is never changed. Follow the progress at "
	  "/erasures/{id}.",
	  "earlier:boolean", 202, "Erasure", "404 409 503" },
	{ "/accounts/{name}/groups", "PUT", "Set the groups that an account belongs to.",
	  "groups*:[string]", 204, NULL, "404 503" },
	{ "/accounts/{name}/history", "GET",
	  "Get an account's history, oldest first, including who made each change. `events` lists "
	  "messages that arrived or were moved or deleted; `flags` lists flag changes.",
	  NULL, 200, "name*:string folders*:[HistoryFolder] events*:[Event] flags*:[Flagging]",
	  "404 409 503" },
	{ "/accounts/{name}/keep-deleted", "GET",
	  "Get the number of days for which expunged messages stay in the account's folder for "
	  "deleted mail. 0 means that there is no such folder. `own` is true if the value was set "
	  "for this account.",
	  NULL, 200, "days*:days own*:boolean", "404 409 503" },
	{ "/accounts/{name}/keep-deleted", "PUT",
	  "Set the number of days for which expunged messages stay in the account's folder for "
	  "deleted mail. 0 deletes the folder with its contents. " PRESET,
	  "days*:days?", 204, NULL, "404 409 503" },
	{ "/accounts/{name}/kick", "POST",
	  "Close all sessions of an account. Its clients can log in again.", NULL, 204, NULL,
	  "404 409 503" },
	{ "/cold", "GET",
	  "Get each node's report on the old mail in object stores, without a request to a store.",
	  NULL, 200, "Cold", "" },
	{ "/cold/check", "POST",
	  "Start comparing the stores with the nodes' data, on all reachable nodes. With `read`, "
	  "also "
	  "verify every pack. `GET /cold` shows the progress and the result.",
	  "read:boolean", 202, "Cold", "" },
	{ "/scrub", "GET",
	  "Get the progress of the scrubber and the known damage of each node. `silent` lists the "
	  "nodes that did not answer. Until an upgrade is finalized, only this node answers.",
	  NULL, 200, "node*:integer nodes*:[Scrub] silent*:[integer] imap:ImapListener", "" },
	{ "/scrub", "POST",
	  "Verify all data now, and repair the damage: on the node `node`, or else on all "
	  "reachable nodes.",
	  "node:integer", 202, NULL, "404 503" },
	{ "/accounts/{name}/import", "POST",
	  "Get a secret that lets `tidemark import` log in to the account on this node for five "
	  "minutes.",
	  NULL, 200, "secret*:string", "404 503" },
	{ "/accounts/{name}/limits", "GET",
	  "Get an account's rate limits, which apply per service and node: `commands` is in "
	  "commands per second, and `traffic` is in bytes per day.",
	  NULL, 200, "Limits", "404 409 503" },
	{ "/accounts/{name}/limits", "PUT",
	  "Change one or both rate limits of an account. The new limits apply from the next login.",
	  "commands:limit traffic:limit", 200, "Limits", "404 409 503" },
	{ "/accounts/{name}/names", "GET",
	  "Get the style in which an account's clients see mailbox names: the hierarchy "
	  "separator, and whether all mailboxes are below INBOX. `own` is true if the style was "
	  "set for this account.",
	  NULL, 200, "names*:/|.|INBOX/|INBOX. own*:boolean", "404 409 503" },
	{ "/accounts/{name}/names", "PUT",
	  "Set the style in which an account's clients see mailbox names. " PRESET,
	  "names*:/|.|INBOX/|INBOX.?", 204, NULL, "404 409 503" },
	{ "/accounts/{name}/quota", "GET", "Get an account's quota usage and limits.", NULL, 200,
	  "Quota", "404 409 503" },
	{ "/accounts/{name}/quota", "PUT",
	  "Change some or all quota limits of an account. `storage` is in bytes and is rounded up "
	  "to a multiple of 1024.",
	  "storage:limit messages:limit mailboxes:limit", 200, "Quota", "404 409 503" },
	{ "/accounts/{name}/quota", "DELETE",
	  "Reset an account's quota limits to the configured defaults.", NULL, 200, "Quota",
	  "404 409 503" },
	{ "/accounts/{name}/app-passwords", "GET",
	  "List an account's application passwords, without the secrets.", NULL, 200,
	  "app_passwords*:[AppPassword]", "404 503" },
	{ "/accounts/{name}/app-passwords", "POST",
	  "Add an application password. The response contains the generated `password`, which is "
	  "shown only once. If the request contains a `hash` from another server, no password is "
	  "generated.",
	  "name*:string hash:string", 200, "name*:string password:string", "404 409 503" },
	{ "/accounts/{name}/app-passwords/{app}", "DELETE",
	  "Revoke an application password. All sessions of the account are closed.", NULL, 200,
	  "name*:string", "404 409 503" },
	{ "/tokens", "GET", "List the tokens that are stored in the cluster.", NULL, 200,
	  "tokens*:[Token] next:string", "400 503" },
	{ "/tokens", "POST",
	  "Create a token. `rights` is read, all or domain:example.org. The token cannot be "
	  "retrieved again.",
	  "name*:string rights*:string", 201,
	  "name*:string rights*:string created*:time token*:string", "409 503" },
	{ "/tokens/{token}", "DELETE", "Revoke a token.", NULL, 204, NULL, "404 503" },
	{ "/accounts/{name}/rename", "POST",
	  "Rename an account, and close its sessions. No mail is moved. The old name receives "
	  "mail and logs in until it is released. A domain token can only rename within its "
	  "domain.",
	  "name*:string", 200, "name*:string", "404 409 503" },
	{ "/accounts/{name}/role", "PUT",
	  "Set an account's role in the web console, and end its console sessions. `domain-admin` "
	  "applies to the account's own domain. Only an operator can grant `support` and "
	  "`operator`, or change an account that has one of them. Support cannot change an "
	  "account that has any role.",
	  "role*:" ACCOUNT_ROLES, 204, NULL, "404 409 503" },
	{ "/accounts/{name}/trace", "GET",
	  "Show what happened to each message, the most recent first. `since` is the start of the "
	  "history, and `total` is the number of matches.",
	  NULL, 200,
	  "name*:string since*:time total*:integer mails*:[TracedMail] folder_steps*:[Step]",
	  "404 409 503" },
	{ "/accounts/{name}/restore", "POST",
	  "Move messages out of the account's folder for deleted mail, or out of the Trash or "
	  "Junk folder with the id `from`. The body is the field "
	  "`restore` of a `TracedMail`. If the folder does not exist, the messages go to INBOX.",
	  "uids*:string folder:string from:integer", 200, "folder*:string", "404 409 503" },
	{ "/chunks/{name}/{id}", "GET",
	  "Get one stored chunk of a message, for `tidemark restore`. Its ID is EMAILID-N. "
	  "N counts from 0, and the MIME structure follows the body. `size` is that of the "
	  "message, and `content` is base64, or null if the chunk is unreadable.",
	  NULL, 200, "size*:integer chunks*:integer content*:string?", "404 409 503" },
	{ "/chunks/{name}/{id}", "PUT",
	  "Heal a message in place: store one chunk again on all replicas, as GET has returned it "
	  "from a backup. The status is 409 if it contradicts what is known of the message.",
	  "size*:integer content*:string", 204, NULL, "404 409 503" },
	{ "/former-names/{name}", "DELETE",
	  "Release a former name of a renamed account, so that it can be used again.", NULL, 204,
	  NULL, "404 409 503" },
	{ "/aliases", "GET",
	  "List the aliases by name. A domain token sees only the aliases of its domain.", NULL,
	  200, "aliases*:[ListedAlias] next:string", "400 503" },
	{ "/aliases", "POST",
	  "Create an alias with 1 to 100 targets: accounts, other aliases or outside addresses. "
	  "The accounts among them may send as the alias.",
	  "name*:string targets*:[string]", 201, "Alias", "409 503" },
	{ "/aliases/{name}", "GET", "Get an alias, and check whether its mail is delivered.", NULL,
	  200, "Alias", "404 409 503" },
	{ "/aliases/{name}", "PUT", "Replace the targets of an alias.", "targets*:[string]", 200,
	  "Alias", "404 409 503" },
	{ "/aliases/{name}", "DELETE", "Delete an alias.", NULL, 204, NULL, "404 409 503" },
	{ "/busy", "GET",
	  "List today's commands and bytes on this node, per account and service. A domain token "
	  "sees only the accounts of its domain.",
	  NULL, 200, "accounts*:[Busy]", "" },
	{ "/erasures/{id}", "GET",
	  "Get the progress of an erasure. A node that has missed the erasure, or has restarted, "
	  "starts it now.",
	  NULL, 200, "Erasure", "409 503" },
	{ "/sharing", "GET",
	  "List the accounts that share mailboxes with all users although they are not in "
	  "`sharing.accounts`.",
	  NULL, 200, "anyone*:[string]", "503" },
	{ "/cluster", "GET",
	  "Get this node's view of the partitions, the nodes and etcd. Later versions may add "
	  "fields.",
	  NULL, 200,
	  "node*:integer cluster*:string boot*:string partition_count*:integer protocol*:integer "
	  "ready*:boolean why*:string min_insync:integer copies:integer replace_after_ms:integer "
	  "nodes:[object] placer:object boots:[string] coordinator*:object partitions*:[object] "
	  "elsewhere*:[object] probes*:object repairing:boolean",
	  "503" },
	{ "/cluster/health", "GET",
	  "Get the problems of the cluster with advice, its nodes, and the partitions that are "
	  "moving. `time` is in milliseconds since 1970. `healthy` ignores warnings.",
	  NULL, 200,
	  "time*:integer node*:integer healthy*:boolean partition_count*:integer "
	  "problems*:[Problem] nodes*:[NodeHealth] moving*:[Move]",
	  "503" },
	{ "/cluster/reach", "GET", "List the nodes that cannot reach each other.", NULL, 200,
	  "nodes*:[Reach]", "503" },
	{ "/cluster/owner/{name}", "GET",
	  "Get the partition of an account, and the leader of that partition.", NULL, 200,
	  "partition*:integer leader*:integer", "503" },
	{ "/cluster/nodes/{id}", "POST",
	  "Change the state of a node. Prefer `tidemark node`, which waits for the result and "
	  "prints the next step.",
	  "state*:member|draining|removed|lost", 204, NULL, "404 409 503" },
	{ "/cluster/accept", "POST",
	  "Recover the cluster after etcd has lost data. The field `etcd` is the URL of the new "
	  "etcd. Prefer `tidemark node recover`.",
	  "etcd:string", 204, NULL, "409 503" },
	{ "/cluster/finalize", "POST",
	  "Finalize an upgrade after all nodes have been upgraded. Prefer `tidemark node "
	  "finalize`.",
	  NULL, 204, NULL, "409 503" },
	{ "/copy", "GET",
	  "Get the state of the copy of the data directory that `tidemark backup` uses.", NULL, 200,
	  "state*:none|in-work|ready|failed directory*:string error*:string uidvalidity*:integer "
	  "after*:string",
	  "" },
	{ "/copy", "POST", "Start making a copy of the data directory.", NULL, 202, NULL,
	  "409 503" },
	{ "/copy", "PUT",
	  "Record that a backup was made from the copy. `oldest` is the time of the oldest "
	  "retained backup. `complete` is false if the backup lacks mail or has damaged files.",
	  "taken*:string oldest:time complete:boolean", 204, NULL, "404 409 503" },
	{ "/copy", "DELETE", "Remove the copy of the data directory.", NULL, 204, NULL,
	  "404 409 503" },
	/* Only the web console has the rest. */
	{ "/session", "POST",
	  "Sign in with `name` and `password`, or with `token`. The response sets the session's "
	  "cookie.",
	  "name:string password:string token:string", 200, "ConsoleSession", "429 503" },
	{ "/session", "GET", "Get the current session.", NULL, 200, "ConsoleSession", "429 503" },
	{ "/session", "DELETE", "Sign out.", NULL, 204, NULL, "503" },
	{ "/me", "GET",
	  "Get the usage, sessions and logins of the user's own account, as in `Account`.", NULL,
	  200,
	  "name*:string quota*:Quota folders*:[Folder] sessions*:[Session] more_sessions*:integer "
	  "logins*:[Happening] failures*:[Happening] app_passwords*:[AppPassword]",
	  "503" },
	{ "/me/password", "PUT",
	  "Change the user's password, and end all sessions. This is refused if the user has "
	  "signed "
	  "in with an application password, or if another server checks the password.",
	  "old_password*:string password*:string", 204, NULL, "429 503" },
	{ "/me/app-passwords", "GET", "List the user's application passwords.", NULL, 200,
	  "app_passwords*:[AppPassword]", "503" },
	{ "/me/app-passwords", "POST",
	  "Add an application password. This is refused if the user has signed in with one.",
	  "name*:string", 200, "name*:string password*:string", "409 503" },
	{ "/me/app-passwords/{app}", "DELETE",
	  "Revoke an application password, and end all other sessions. This is refused if the user "
	  "has signed in with one.",
	  NULL, 200, "name*:string", "404 409 503" },
	{ "/me/sign-out", "POST", "End all sessions of the user, including this one.", NULL, 204,
	  NULL, "409 503" },
	{ "/me/vacation", "GET", "Get the user's vacation reply.", NULL, 200, "Vacation",
	  "409 503" },
	{ "/me/vacation", "PUT",
	  "Change the user's vacation reply. Omitted keys are left unchanged.",
	  "isEnabled:boolean fromDate:string? toDate:string? subject:string? textBody:string? "
	  "htmlBody:string?",
	  200, "Vacation", "409 503" },
	{ "/me/settings", "GET", "Get the settings for a mail client, the preferred servers first.",
	  NULL, 200, "username*:string servers*:[ClientServer]", "" },
};

static bool is_for_console(const struct operation *o)
{
	return strcmp(o->path, "/session") == 0 || strcmp(o->path, "/me") == 0 ||
	       g_str_has_prefix(o->path, "/me/");
}

/* ---- parameters ---- */

static const char *parameter_text(const char *name)
{
	if (strcmp(name, "token") == 0)
		return "The name of a token.";
	if (strcmp(name, "domain") == 0)
		return "The name of a domain, in its Unicode or its ASCII spelling.";
	if (strcmp(name, "app") == 0)
		return "The name of an application password.";
	return strcmp(name, "id") == 0 ? "The ID of the node, the erasure or the chunk."
				       : "The name of the account or the alias.";
}

static json_t *parameter_json(const char *name, const char *in, const char *text)
{
	return json_pack("{s:s, s:s, s:b, s:s, s:{s:s}}", "name", name, "in", in, "required",
			 strcmp(in, "path") == 0, "description", text, "schema", "type", "string");
}

/* list_query.h */
static void add_query_parameters(json_t *all, const char *path)
{
	bool has_all = strcmp(path, "/accounts") == 0 || strcmp(path, "/tokens") == 0 ||
		       strcmp(path, "/aliases") == 0;

	if (has_all || g_str_has_prefix(path, "/usage/"))
		(void)json_array_append_new(
			all, parameter_json("domain", "query", "List only this domain."));
	if (strcmp(path, "/aliases") == 0)
		(void)json_array_append_new(
			all, parameter_json("target", "query",
					    "List only the aliases that name this account."));
	if (strcmp(path, "/accounts") == 0) {
		json_t *flag = parameter_json("with_role", "query",
					      "List only the accounts whose role is not `user`.");

		(void)json_object_set_new(flag, "schema", json_pack("{s:s}", "type", "boolean"));
		(void)json_array_append_new(all, flag);
	}
	if (!has_all && strcmp(path, "/domains") != 0)
		return;
	json_t *limit = parameter_json("limit", "query",
				       "The size of a page. Without it, everything is returned.");

	(void)json_object_set_new(limit, "schema",
				  json_pack("{s:s, s:s, s:i, s:i}", "type", "integer", "format",
					    "int64", "minimum", 1, "maximum", LIST_LIMIT_MAX));
	(void)json_array_append_new(all, limit);
	(void)json_array_append_new(
		all,
		parameter_json(
			"after", "query",
			"List only the names after this one. For the next page, pass the field "
			"`next` of the response, which the last page does not have."));
	(void)json_array_append_new(
		all, parameter_json("search", "query",
				    "List only the names that contain this text, in any case."));
}

static void add_trace_parameters(json_t *all)
{
	static const char *const texts[][2] = {
		{ "search", "A part of a subject, an address, a Message-ID or a folder's name." },
		{ "since",
		  "List only messages with an event since this time, in seconds since 1970." },
		{ "limit", "The number of messages, at most 200. The default is 50." },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(texts); i++)
		(void)json_array_append_new(all, parameter_json(texts[i][0], "query", texts[i][1]));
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
	if (strcmp(o->method, "GET") == 0)
		add_query_parameters(all, o->path);
	if (g_str_has_suffix(o->path, "/trace"))
		add_trace_parameters(all);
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
		buf_puts(to, g_str_has_prefix(path, "{domain}") ? "b" : "a@b");
		path += strcspn(path, "}");
	}
	buf_putc(to, '\0');
}

static const struct {
	const char *token; /* NULL: no token has these rights */
	struct admin_user user;
} sample_users[] = { { "read", { .right = ADMIN_READ } },
		     { "domain", { .right = ADMIN_DOMAIN, .domain = "b" } },
		     { "all", { .right = ADMIN_ALL } },
		     { NULL, { .right = ADMIN_SUPPORT } },
		     { NULL, { .right = ADMIN_SELF } } };

/* Lists the roles, or the rights of the tokens, that may use the operation. */
static json_t *users_of(const struct operation *o, bool as_roles)
{
	bool needs_account = is_for_console(o) && strcmp(o->path, "/session") != 0;
	struct request r = { 0 };
	json_t *names = json_array();

	put_path(o->path, &r.path);
	for (size_t i = 0; i < G_N_ELEMENTS(sample_users); i++) {
		r.user = sample_users[i].user;
		const char *name = as_roles ? admin_user_role(&r.user) : sample_users[i].token;
		bool may = needs_account ? as_roles && r.user.right != ADMIN_READ
					 : is_for_console(o) || admin_user_may(&r, o->method);

		if (name != NULL && may)
			(void)json_array_append_new(names, json_string(name));
	}
	buf_free(&r.path);
	return names;
}

/* "For tokens with these rights: read, all." */
static json_t *tokens_text(const json_t *names)
{
	GString *text =
		g_string_new(json_array_size(names) > 0 ? "Allowed for tokens with these rights:"
							: "Allowed only for a signed-in account");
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
	{ 400, "The request is invalid. The `error` field describes the expected input." },
	{ 401, "The token is missing or no longer valid." },
	{ 403, "The token does not have the right to make this request." },
	{ 404, "The account or the requested object does not exist." },
	{ 409, "The object already exists, a limit has been reached, or the request conflicts with "
	       "the current state. The `error` field gives the reason." },
	{ 413, "The request body is too large." },
	{ 415, "The Content-Type of the body is not application/json." },
	{ 429, "Too many requests or login attempts are in progress; try again later." },
	{ 503, "Temporarily unavailable; try again later. If it is unknown whether the change was "
	       "made, the `error` field says so." },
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
	else if (strcmp(o->answer, CSV) == 0)
		(void)json_object_set_new(
			good, "content",
			content_of("text/csv", json_pack("{s:s}", "type", "string")));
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
	(void)json_object_set_new(
		all, "default",
		fault_json("The request failed. The `error` field gives the reason.", false));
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
	json_t *tokens = users_of(o, false);
	json_t *j = json_pack("{s:o, s:s, s:o, s:o, s:o, s:o}", "operationId", id_of(o), "summary",
			      o->summary, "description", tokens_text(tokens), "x-tokens", tokens,
			      "parameters", parameters_of(o), "responses", responses_of(o));

	(void)json_object_set_new(j, "x-roles", users_of(o, true));
	if (o->body != NULL)
		(void)json_object_set_new(
			j, "requestBody",
			json_pack("{s:b, s:o}", "required", 1, "content",
				  content_of(REQUEST_JSON, openapi_body(o->body))));
	return j;
}

static json_t *paths_json(bool for_console)
{
	json_t *paths = json_object();

	for (size_t i = 0; i < sizeof(operations) / sizeof(operations[0]); i++) {
		const struct operation *o = &operations[i];

		if (is_for_console(o) && !for_console)
			continue;
		char *method = g_ascii_strdown(o->method, -1);

		if (json_object_get(paths, o->path) == NULL)
			(void)json_object_set_new(paths, o->path, json_object());
		(void)json_object_set_new(json_object_get(paths, o->path), method,
					  operation_json(o));
		g_free(method);
	}
	return paths;
}

static json_t *description(bool for_console)
{
	json_t *info = json_pack(
		"{s:s, s:s, s:s}", "title", "Tidemark", "version", "1", "description",
		"The admin API manages accounts and the cluster. Create tokens with `tidemark "
		"token`. A domain token (a token with the right `domain`) is restricted to the "
		"accounts whose names end in @ and its domain. Names in a path must be "
		"percent-encoded. Later versions may add fields to responses. `x-roles` lists the "
		"roles that may make a request in the web console. The console serves this API "
		"below "
		"/api, with additional routes that its /api/openapi.json describes. There, a "
		"session's "
		"cookie can replace the token, and every change needs the header "
		"X-Tidemark-Console.");
	json_t *j = json_pack("{s:s, s:o, s:[{s:[]}], s:{s:{s:{s:s, s:s}}, s:o}, s:o}", "openapi",
			      "3.0.3", "info", info, "security", "token", "components",
			      "securitySchemes", "token", "type", "http", "scheme", "bearer",
			      "schemas", openapi_schemas(), "paths", paths_json(for_console));

	if (for_console)
		(void)json_object_set_new(j, "servers", json_pack("[{s:s}]", "url", "/api"));
	return j;
}

bool openapi_route(struct request *r, const char *method)
{
	if (r->bad_path || strcmp(r->path.at, "/openapi.json") != 0)
		return false;
	if (request_is_get(method))
		request_json(r, HTTP_OK, description(r->gate_state != NULL));
	else
		request_not_allowed(r, "GET, HEAD");
	return true;
}
