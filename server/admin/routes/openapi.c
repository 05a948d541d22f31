/* openapi.c: describes the rows of server/admin/operation.h. */
#include "server/admin/routes/openapi.h"

#include "server/admin/list_query.h"
#include "server/admin/operation.h"
#include "server/admin/routes/openapi_schema.h"

#include <glib.h>
#include <string.h>

/* ---- parameters ---- */

static const char *parameter_text(const char *name)
{
	if (strcmp(name, "token") == 0)
		return "The name of a token.";
	if (strcmp(name, "domain") == 0)
		return "The name of a domain, in its Unicode or its ASCII spelling.";
	if (strcmp(name, "app") == 0)
		return "The name of an application password.";
	if (strcmp(name, "script") == 0)
		return "The name of a Sieve script.";
	if (strcmp(name, "folder") == 0)
		return "The name of a folder.";
	if (strcmp(name, "host") == 0)
		return "The host name of a certificate.";
	return strcmp(name, "id") == 0 ? "The ID of the node, erasure, chunk, share or identity."
				       : "The name of the account or the alias.";
}

static json_t *parameter_json(const char *name, const char *in, const char *text)
{
	return json_pack("{s:s, s:s, s:b, s:s, s:{s:s}}", "name", name, "in", in, "required",
			 strcmp(in, "path") == 0, "description", text, "schema", "type", "string");
}

static json_t *query_json(const struct query_parameter *q)
{
	json_t *j = parameter_json(q->name, "query", q->description);

	if (q->type == QUERY_BOOLEAN)
		(void)json_object_set_new(j, "schema", json_pack("{s:s}", "type", "boolean"));
	if (q->type == QUERY_PAGE_SIZE)
		(void)json_object_set_new(j, "schema",
					  json_pack("{s:s, s:s, s:i, s:i}", "type", "integer",
						    "format", "int64", "minimum", 1, "maximum",
						    LIST_LIMIT_MAX));
	return j;
}

/* What stands in braces, and what may follow a question mark. */
static json_t *parameters_of(const struct operation *o)
{
	json_t *all = json_array();

	for (const char *p = o->path; (p = strchr(p, '{')) != NULL; p++) {
		char *name = g_strndup(p + 1, strcspn(p + 1, ".}"));

		(void)json_array_append_new(all,
					    parameter_json(name, "path", parameter_text(name)));
		g_free(name);
	}
	for (const struct query_parameter *q = o->query; q != NULL && q->name != NULL; q++)
		(void)json_array_append_new(all, query_json(q));
	return all;
}

/* ---- tokens ---- */

/* Lists the roles, or the rights of the tokens, that may use the operation. Every account acts as
 * `user` on itself, whatever its role. */
static json_t *users_of(const struct operation *o, bool as_roles)
{
	static const struct {
		const char *token; /* NULL: no token has these rights */
		struct admin_user user;
	} users[] = { { "read", { .right = ADMIN_READ } },
		      { "domain", { .right = ADMIN_DOMAIN } },
		      { "all", { .right = ADMIN_ALL } },
		      { NULL, { .right = ADMIN_SUPPORT } },
		      { NULL, { .right = ADMIN_SELF } } };
	bool needs_account = strcmp(o->path, OWN_ACCOUNT_PATH) == 0 ||
			     g_str_has_prefix(o->path, OWN_ACCOUNT_PATH "/");
	json_t *names = json_array();

	for (size_t i = 0; i < G_N_ELEMENTS(users); i++) {
		enum admin_right right = users[i].user.right;
		const char *name = as_roles ? admin_user_role(&users[i].user) : users[i].token;
		bool may = needs_account ? as_roles && right != ADMIN_READ
					 : roles_include(o->roles, right);

		if (name != NULL && may)
			(void)json_array_append_new(names, json_string(name));
	}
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
	case 403:
	case 429: return true;
	case 413:
	case 415: return o->body != NULL;
	default: break;
	}
	return o->faults != NULL && strstr(o->faults, digits) != NULL;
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
	if (strcmp(o->answer, ANSWER_TEXT) == 0)
		(void)json_object_set_new(good, "content", text_content());
	else if (strcmp(o->answer, ANSWER_CSV) == 0)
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
	bool is_text = o->answer != NULL && strcmp(o->answer, ANSWER_TEXT) == 0;
	json_t *all = json_object();
	char status[8];

	(void)g_snprintf(status, sizeof(status), "%d", o->status != 0 ? o->status : HTTP_OK);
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
static json_t *id_of(const struct operation *o, const char *path)
{
	GString *id = g_string_new(NULL);

	for (const char *p = o->method; *p != '\0'; p++)
		g_string_append_c(id, g_ascii_tolower(*p));
	for (const char *p = path; *p != '\0'; p++)
		if (g_ascii_isalnum(*p))
			g_string_append_c(id, *p);
		else if (*p != '}' && id->str[id->len - 1] != '_')
			g_string_append_c(id, '_');
	json_t *j = json_string(id->str);
	(void)g_string_free(id, TRUE);
	return j;
}

static json_t *operation_json(const struct operation *o, const char *path)
{
	json_t *tokens = users_of(o, false);
	json_t *j = json_pack("{s:o, s:s, s:o, s:o, s:o, s:o}", "operationId", id_of(o, path),
			      "summary", o->summary, "description", tokens_text(tokens), "x-tokens",
			      tokens, "parameters", parameters_of(o), "responses", responses_of(o));

	(void)json_object_set_new(j, "x-roles", users_of(o, true));
	if (o->is_public)
		(void)json_object_set_new(j, "x-public", json_true());
	if (o->action != NULL)
		(void)json_object_set_new(j, "x-audit-action", json_string(o->action));
	if (o->body != NULL)
		(void)json_object_set_new(
			j, "requestBody",
			json_pack("{s:b, s:o}", "required", 1, "content",
				  content_of(REQUEST_JSON, openapi_body(o->body))));
	return j;
}

static void add_operation(json_t *paths, const struct operation *o)
{
	char *method = g_ascii_strdown(o->method, -1);
	GString *path = g_string_new(o->path);

	(void)g_string_replace(path, "...}", "}", 1);
	if (json_object_get(paths, path->str) == NULL)
		(void)json_object_set_new(paths, path->str, json_object());
	(void)json_object_set_new(json_object_get(paths, path->str), method,
				  operation_json(o, path->str));
	(void)g_string_free(path, TRUE);
	g_free(method);
}

/* OP3 */
static void add_own_operation(json_t *paths, const struct operation *o, const char *suffix)
{
	char *path = g_strconcat(OWN_ACCOUNT_PATH, suffix, NULL);
	struct operation own = *o;

	own.path = path;
	add_operation(paths, &own);
	g_free(path);
}

static json_t *paths_json(const struct admin_api *api)
{
	json_t *paths = json_object();
	const struct operation *o;

	for (size_t i = 0; (o = operation_at(api, i)) != NULL; i++)
		add_operation(paths, o);
	for (size_t i = 0; (o = operation_at(api, i)) != NULL; i++)
		if (operation_own_suffix(api, o) != NULL)
			add_own_operation(paths, o, operation_own_suffix(api, o));
	return paths;
}

static json_t *description(const struct admin_api *api)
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
			      "schemas", openapi_schemas(), "paths", paths_json(api));

	if (api->base != NULL)
		(void)json_object_set_new(j, "servers", json_pack("[{s:s}]", "url", "/api"));
	return j;
}

void openapi_get(struct account_routes *a, struct request *r)
{
	(void)a;
	request_json(r, HTTP_OK, description(r->options->api));
}
