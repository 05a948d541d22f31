#include "server/admin/routes/openapi_schema.h"

#include "server/admin/reports/scope_json.h"

#include <assert.h>
#include <glib.h>
#include <stdbool.h>
#include <string.h>

/* ---- words for types ---- */

static const struct word {
	const char *name, *description;
} words[] = {
	{ "integer", NULL },
	{ "time", "Seconds since 1970." },
	{ "bytes", "Bytes." },
	{ "days", "Days." },
};

/* Without the format, code generators choose a 32-bit type. `description` may be NULL. */
static json_t *integer_schema(const char *description)
{
	return json_pack("{s:s, s:s, s:s*}", "type", "integer", "format", "int64", "description",
			 description);
}

static json_t *minimum_schema(int minimum, const char *description)
{
	json_t *number = integer_schema(description);

	(void)json_object_set_new(number, "minimum", json_integer(minimum));
	return number;
}

static json_t *limit_schema(void)
{
	json_t *number = minimum_schema(1, NULL);

	(void)json_object_set_new(number, "nullable", json_true());
	return json_pack("{s:[o, {s:s, s:[s]}], s:s}", "oneOf", number, "type", "string", "enum",
			 "default", "description",
			 "null means no limit. \"default\" selects the limit from the server's "
			 "configuration.");
}

/* "a|b" */
static json_t *choice_schema(const char *type)
{
	char **all = g_strsplit(type, "|", -1);
	json_t *values = json_array();

	for (size_t i = 0; all[i] != NULL; i++)
		(void)json_array_append_new(values, json_string(all[i]));
	g_strfreev(all);
	return json_pack("{s:s, s:o}", "type", "string", "enum", values);
}

static json_t *plain_schema(const char *type)
{
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
		if (strcmp(words[i].name, type) == 0)
			return integer_schema(words[i].description);
	if (strcmp(type, "limit") == 0)
		return limit_schema();
	if (strcmp(type, "count") == 0)
		return minimum_schema(0, NULL);
	if (strcmp(type, "size") == 0)
		return minimum_schema(1, "Bytes; rounded up to a multiple of 1024.");
	if (strchr(type, '|') != NULL)
		return choice_schema(type);
	if (g_ascii_isupper(*type))
		return json_pack("{s:o}", "$ref", json_sprintf("#/components/schemas/%s", type));
	return json_pack("{s:s}", "type", type);
}

/* "[string]?"; it is cut. */
static json_t *type_schema(char *type)
{
	size_t n = strlen(type);
	bool may_be_null = type[n - 1] == '?';
	json_t *schema;

	if (may_be_null)
		type[--n] = '\0';
	if (*type == '[') {
		type[n - 1] = '\0';
		schema = json_pack("{s:s, s:o}", "type", "array", "items", plain_schema(type + 1));
	} else {
		schema = plain_schema(type);
	}
	if (may_be_null) {
		(void)json_object_set_new(schema, "nullable", json_true());
		/* Does nothing without an "enum", which has to name it, too. */
		(void)json_array_append_new(json_object_get(schema, "enum"), json_null());
	}
	return schema;
}

/* ---- objects ---- */

struct object {
	json_t *properties, *required;
	json_t *one_of;   /* the names of which exactly one is there; NULL: none */
	bool has_options; /* some properties have no mark */
};

/* "storage*:integer?"; it is cut. */
static void add_property(struct object *o, char *text)
{
	char *type = strchr(text, ':');

	assert(type != NULL && type > text);
	char *mark = type - 1;
	*type++ = '\0';
	o->has_options = o->has_options || (*mark != '*' && *mark != '/');
	if (*mark == '/' && o->one_of == NULL)
		o->one_of = json_array();
	if (*mark == '*' || *mark == '/') {
		bool always = *mark == '*';

		*mark = '\0';
		(void)json_array_append_new(always ? o->required : o->one_of, json_string(text));
	}
	(void)json_object_set_new(o->properties, text, type_schema(type));
}

static struct object parse(const char *properties)
{
	struct object o = { json_object(), json_array(), NULL, false };
	char **all = g_strsplit(properties, " ", -1);

	for (size_t i = 0; all[i] != NULL; i++)
		if (*all[i] != '\0')
			add_property(&o, all[i]);
	g_strfreev(all);
	return o;
}

static json_t *schema_of(const struct object *o)
{
	json_t *schema = json_pack("{s:s}", "type", "object");

	if (json_object_size(o->properties) > 0)
		(void)json_object_set(schema, "properties", o->properties);
	json_decref(o->properties);
	if (json_array_size(o->required) > 0) /* an empty one is not allowed */
		(void)json_object_set(schema, "required", o->required);
	json_decref(o->required);
	return schema;
}

json_t *openapi_answer(const char *properties)
{
	if (g_ascii_isupper(*properties))
		return plain_schema(properties);
	struct object o = parse(properties);

	return schema_of(&o);
}

/* Demands exactly one of the names. Code generators would turn a plain "oneOf" into a union of
 * types, but ignore it within "not". */
static void require_one_of(json_t *schema, const json_t *names)
{
	json_t *choices = json_array();

	for (size_t i = 0; i < json_array_size(names); i++)
		(void)json_array_append_new(
			choices, json_pack("{s:[O]}", "required", json_array_get(names, i)));
	(void)json_object_set_new(schema, "not", json_pack("{s:{s:o}}", "not", "oneOf", choices));
}

json_t *openapi_body(const char *properties)
{
	struct object o = parse(properties);
	size_t fewest = json_array_size(o.required) + (o.one_of != NULL);
	bool may_be_empty = fewest == 0 && json_object_size(o.properties) == 1;
	json_t *schema = schema_of(&o);

	(void)json_object_set_new(schema, "additionalProperties", json_false());
	if (!may_be_empty)
		(void)json_object_set_new(schema, "minProperties",
					  json_integer(fewest == 0 ? 1 : (json_int_t)fewest));
	if (o.one_of != NULL && o.has_options)
		require_one_of(schema, o.one_of);
	else if (o.one_of != NULL)
		(void)json_object_set_new(schema, "maxProperties",
					  json_integer((json_int_t)fewest));
	json_decref(o.one_of);
	return schema;
}

/* ---- those with a name ---- */

static const struct named {
	const char *name, *description, *properties;
} schemas[] = {
	{ "Error", "A human-readable description of the error.", "error*:string" },
	{ "ListedAccount",
	  "`storage` and `messages` are the account's usage. `quota` contains its limits; null "
	  "means no limit. An omitted field has its default: for example, the account is not "
	  "blocked, belongs to no group and has the role `user`. `alias` is the one by which the "
	  "account was found.",
	  "name*:string created*:time storage:bytes messages:integer quota:QuotaLimits "
	  "suspended:boolean groups:[string] blocked:string names:string networks:[string] "
	  "scope:" LOGIN_SCOPES " alias:string last_login:time role:" ACCOUNT_ROLES " "
	  "locked:[string] entry:string detached:boolean departed:Departure" },
	{ "Departure",
	  "An external `server` has reported that the account's user is disabled or removed. It "
	  "ends all logins. `entry` in an account is the id of its LDAP entry.",
	  "how*:string server*:string time*:time" },
	{ "Domain",
	  "`name` is the ASCII spelling. `mail` tells what happens to incoming mail. A null limit "
	  "means no limit. `max_storage` bounds `allocated`, the sum of the accounts' storage "
	  "quotas. "
	  "`default_quota` is given to accounts that are created without one. `catch_all` lists "
	  "the "
	  "addresses that receive the mail for unknown recipients. With `alias_of`, an address "
	  "leads to the same local part in that domain. `aliases` includes former names of "
	  "accounts. "
	  "`busy` is true until the last change has reached all accounts. `deletion` is present "
	  "while the domain is being deleted, and `restoring` until its restore is complete.",
	  "name*:string unicode_name*:string state*:active|suspended|deleting|deleted "
	  "mail*:accept|defer|reject created*:time max_accounts*:integer? max_aliases*:integer? "
	  "max_storage*:bytes? default_quota*:bytes? catch_all*:[string] alias_of*:string? "
	  "accounts*:integer aliases*:integer allocated*:bytes busy*:boolean deletion:Deletion "
	  "restoring:boolean" },
	{ "Deletion", "The progress of a deletion, counted in accounts and aliases.",
	  "total*:integer remaining*:integer" },
	{ "DomainUsage",
	  "The sums over the accounts of a domain. `allocated` adds up the finite storage quotas. "
	  "`domain` is empty for the accounts without a domain. `aliases` is 0 for a domain that "
	  "has not been added.",
	  "domain*:string state*:active|suspended|deleting|not-added accounts*:integer "
	  "aliases*:integer messages*:integer storage*:bytes allocated*:bytes "
	  "max_storage*:bytes?" },
	{ "AccountUsage", "`quota` is the storage quota; null means no limit.",
	  "domain*:string account*:string created*:time messages*:integer storage*:bytes "
	  "quota*:bytes?" },
	{ "NewQuota", "The quota limits of a new account; at least one. `storage` is in bytes.",
	  "storage:limit messages:limit mailboxes:limit" },
	{ "NewLimits", "The rate limits of a new account; at least one.",
	  "commands:limit traffic:limit" },
	{ "QuotaLimits", "Quota limits. null means no limit. `storage` is in bytes.",
	  "storage*:integer? messages*:integer? mailboxes*:integer?" },
	{ "Usage",
	  "Usage of one resource. A null `limit` means no limit. `own` is true if the limit was "
	  "set for this account, and false if it comes from the server's configuration.",
	  "used*:integer limit*:integer? own*:boolean" },
	{ "Quota", "An account's quota usage and limits. `storage` is in bytes.",
	  "name*:string storage*:Usage messages*:Usage mailboxes*:Usage" },
	{ "Limit",
	  "One rate limit. null means no limit. `own` is true if the limit was set for this "
	  "account, and false if it comes from the server's configuration.",
	  "limit*:integer? own*:boolean" },
	{ "Limits",
	  "An account's rate limits. `commands` is per second; `traffic` is in bytes per day.",
	  "commands*:Limit traffic*:Limit" },
	{ "SendPeriod", "Recipients. `own` is true if the limit replaces the configured one.",
	  "used*:integer limit*:integer? own*:boolean" },
	{ "SendCounter",
	  "`reached` is true if no further recipient is allowed now. `last_refused` "
	  "is null if nothing was refused within 24 hours.",
	  "hour*:SendPeriod day*:SendPeriod reached*:boolean last_refused*:time?" },
	{ "Sending",
	  "The counters that apply. `forwards` includes automatic replies. `smtp` is "
	  "true if SMTP submission is counted and limited.",
	  "smtp*:boolean account:SendCounter forwards:SendCounter domain:SendCounter "
	  "aliases:SendCounter" },
	{ "AppPassword",
	  "An application password. `last_used` is null if the password was never used.",
	  "name*:string created*:time created_by*:string? last_used*:time? scope*:" LOGIN_SCOPES },
	{ "Secured",
	  "`password` is present if it was generated. `warnings` name what the server could not "
	  "end.",
	  "name*:string password_changed*:boolean password:string warnings*:[string] "
	  "review*:Review" },
	{ "Review",
	  "`second_factor` is the time of its enrollment. `unread` names the fields that could not "
	  "be read, and are empty for that reason. `paused` names the settings that send no mail "
	  "until they are confirmed. The time of a change is null if it preceded protocol 11.",
	  "forwarding*:[string] forwarding_changed*:time? filters*:[ReviewedFilter] "
	  "vacation*:boolean vacation_changed*:time? paused*:[string] "
	  "signatures*:[ReviewedSignature] "
	  "identities*:[ReviewedIdentity] shares*:[ReviewedShare] retention*:[ReviewedRetention] "
	  "second_factor*:time? unread*:[string]" },
	{ "ReviewedIdentity", "A JMAP identity that has Bcc or Reply-To addresses.",
	  "id*:string email*:string bcc*:[string] reply_to*:[string] changed*:time?" },
	{ "ReviewedSignature", "A JMAP identity that has a signature.",
	  "id*:string email*:string text*:string html*:string changed*:time?" },
	{ "ReviewedRetention", "A folder whose retention period a client has set.",
	  "folder*:string days*:integer changed*:time?" },
	{ "ReviewedFilter",
	  "A Sieve script. `more_actions` counts the actions that are not listed.",
	  "name*:string active*:boolean actions*:[FilterAction] more_actions*:integer "
	  "changed*:time?" },
	{ "FilterAction",
	  "A command that sends or diverts mail. `target` is as written in the script, and may be "
	  "empty.",
	  "command*:redirect|notify|fileinto|include|vacation|discard|reject|ereject "
	  "target*:string" },
	{ "ReviewedShare",
	  "A user or group with rights to folders. `id` differs from `who` for a renamed account.",
	  "id*:string who*:string folders*:[string] paused_folders*:[string] changed*:time?" },
	{ "AuditEntry",
	  "`text` is a sentence for people. In a `reset`, staff has set or obtained a credential, "
	  "and in a `reading`, it has seen subjects or logged in as a master user. "
	  "`count` exceeds 1 in a summary of old "
	  "entries, whose `by` is null if they are of several people. Only the operator sees the "
	  "`address` of its staff.",
	  "time*:time kind*:change|reset|reading text*:string by*:string? role*:string? "
	  "address*:string? account*:string? domain*:string? count*:integer" },
	{ "Account",
	  "`odd` lists warnings that need attention; read these first. `password` is true if the "
	  "account has a password. `blocked` is the reason why the account is blocked, or null. "
	  "`locked` names what the caller cannot change here despite its role: account, access, "
	  "scope, name or second-factor. "
	  "`networks` lists the networks that logins are allowed from; an empty "
	  "list allows all networks. `more_sessions` is the number of sessions omitted from "
	  "`sessions`. `today` covers the time since midnight UTC. `logins`, `failures` (failed "
	  "logins), `filters` and `changes` (to messages and folders) list recent events, newest "
	  "first. If `history` is true, `filters` and `changes` come from the account history. All "
	  "other events are complete only since `activity_since`, when a node last started. "
	  "`nodes_missing` lists the nodes that did not answer. `partition` and `id` together "
	  "identify the account; a new account that reuses the name has a different `id`. "
	  "`renamed` is true if the account has been renamed, or has reused a released name. "
	  "`former_names` still receive mail and log in, until they are released. A restored "
	  "account has an `origin`, and is closed while `restoring` is true. `paused` is as in "
	  "`Review`, and `pause_forwarding` belongs to the block. `queue_folders` is present if "
	  "the account is a queue.",
	  "name*:string renamed*:boolean former_names*:[string] partition*:integer id*:integer "
	  "created*:time password*:boolean suspended*:boolean blocked*:string? networks*:[string] "
	  "scope*:" LOGIN_SCOPES " "
	  "role*:" ACCOUNT_ROLES " second_factor:SecondFactor origin:string restoring:boolean "
	  "locked:[string] entry:string detached:boolean departed:Departure "
	  "provider_link:ProviderLink paused:[string] pause_forwarding:boolean secured:time? "
	  "password_set*:time? password_set_by*:string? password_last_used*:time? "
	  "groups*:[string] app_passwords*:[AppPassword] quota*:Quota folders*:[Folder] "
	  "shared_by_others*:[Received] scripts*:[Script] forwarding*:Forwarding "
	  "sessions*:[Session] "
	  "more_sessions*:integer today*:[Today] logins*:[Happening] failures*:[Happening] "
	  "history*:boolean activity_since*:time push_subscriptions*:[PushSubscription] "
	  "filters*:[Happening] changes*:[Happening] nodes_missing*:[integer] sending:Sending "
	  "queue:boolean queue_folders:[QueueFolder] odd*:[Odd]" },
	{ "QueueFolder",
	  "One of a queue's first 50 folders. `oldest` is when its first job arrived there, or "
	  "null if it is empty.",
	  "name*:string jobs*:integer oldest*:time?" },
	{ "ListedAlias",
	  "`targets` lists accounts under their current names, other aliases and outside "
	  "addresses. `deleted_targets` lists accounts that have been deleted since.",
	  "name*:string targets*:[string] deleted_targets*:[string] created*:time" },
	{ "Alias",
	  "Like `ListedAlias`. `dead_ends` lists the addresses that the alias leads to but that "
	  "receive no mail. `problem` is the reason why mail for the alias is refused, or null.",
	  "name*:string targets*:[string] deleted_targets*:[string] created*:time "
	  "dead_ends*:[string] problem*:string?" },
	{ "Odd",
	  "A warning. The field `what` is a machine-readable code; `text` is a human-readable "
	  "sentence.",
	  "what*:string text*:string" },
	{ "Folder",
	  "`special_use` is an attribute such as \\Sent. `deleted_mail` is true for the folder "
	  "from which the owner can recover deleted mail.",
	  "name*:string messages*:integer unread*:integer bytes*:bytes special_use*:string? "
	  "deleted_mail*:boolean subscribed*:boolean created*:time uidvalidity*:integer "
	  "shared_with*:[Guest]" },
	{ "Guest",
	  "The field `who` is an account, a group ($staff) or anyone. `rights` contains the "
	  "letters of RFC 4314. `visible` is true if the guest's clients can list the folder. The "
	  "field `why` is a code for the reason why the folder may be hidden, or null.",
	  "who*:string rights*:string visible:boolean why:string?" },
	{ "Received",
	  "A folder that another account shares with this account. The fields have the same "
	  "meaning as in `Guest`.",
	  "owner*:string folder*:string rights*:string visible*:boolean why*:string?" },
	{ "Script", "A Sieve script.", "name*:string bytes*:bytes active*:boolean" },
	{ "PushSubscription",
	  "A JMAP client's subscription to web push. `service` is the origin of its URL. "
	  "`credential` is password, app-password or token. `paused` is true after a restore. "
	  "`error` is that of the last request, and may be half a minute old. `retry_at` is null "
	  "if it is not retried.",
	  "id*:string device*:string service*:string credential*:string app_password*:string? "
	  "master*:string? verified*:boolean paused*:boolean created*:time expires*:time "
	  "error*:string? retry_at*:time?" },
	{ "Session",
	  "An open session. `program` is the name that the client reports; it may be empty.",
	  "node*:integer service*:string address*:string program*:string since*:time" },
	{ "Today",
	  "Today's activity of an account's clients for one service on one node. `slowed` is the "
	  "number of times that the clients were throttled by a rate limit.",
	  "node*:integer service*:string commands*:integer traffic*:bytes slowed*:integer "
	  "commands_limit*:integer? traffic_limit*:integer?" },
	{ "Happening",
	  "A recent event. The field `what` is a machine-readable code. `tried` is the name with "
	  "which a client tried to log in, or the address of a failed delivery. `guest` is the "
	  "other account that made a change. "
	  "`messages` is the number of messages affected. `large` "
	  "is true for a bulk change. Strings may be empty.",
	  "what*:string service*:string address*:string program*:string detail*:string "
	  "guest:string "
	  "tried*:string large*:boolean times*:integer messages*:integer first*:time last*:time" },
	{ "HistoryFolder", "A folder that currently exists.",
	  "id*:integer name*:string deleted_mail*:boolean sent_mail*:boolean "
	  "trash_or_junk*:boolean" },
	{ "Cause",
	  "Why messages arrived or were expunged. For a copy or a move between accounts, `account` "
	  "is the other account, `name` is the target folder, and `folder` and `uids` identify the "
	  "source. A domain token sees these three only for the accounts of its domain.",
	  "what*:requested|moved-out|moved-in|copied-in|replaced|folder-full|unknown "
	  "account:string name:string folder:integer uids:string" },
	{ "Action", "One result of a delivery or a submission, as in `Happening`.",
	  "what*:string detail*:string" },
	{ "Event",
	  "`folder` and `other_folder` are folder ids; an id that is not in `folders` belongs to "
	  "a deleted folder. In `what`, the value `copied` means that messages were copied from "
	  "`other_folder` to `folder`. `expunged` means that messages were removed from `folder`; "
	  "if they were moved, `other_folder` is the destination. `not-kept` means that a filter "
	  "discarded or rejected a message. `uids` is a set as in IMAP (1:3,5); `other_uids` "
	  "lists the UIDs in `other_folder` in the same order. `name` and `new_name` are the "
	  "names of a deleted or renamed folder. `deferred` means that the MTA must retry a "
	  "delivery, and `submitted` that a JMAP client tried to send a message. If `at_limit` is "
	  "true, further failed deliveries of that hour may be missing.",
	  "number*:integer when*:time "
	  "what*:came|copied|expunged|folder-deleted|folder-renamed|not-kept|deferred|submitted|"
	  "unknown "
	  "folder:integer modseq:integer uids:string other_folder:integer other_uids:string "
	  "name:string new_name:string who:Visitor mails:[Mail] cause:Cause at_limit:boolean" },
	{ "Flagging",
	  "Flags that were set and cleared between the times `when` and `until`. If `some` is "
	  "true, `uids` lists only some of the affected messages.",
	  "when*:time until*:time what*:string changes*:integer folder:integer modseq:integer "
	  "last_modseq:integer uids:string some:boolean set:[string] cleared:[string] "
	  "who:Visitor" },
	{ "Visitor",
	  "The client that made a change, as far as it is known. `account` is the account that "
	  "logged in. `session` is the session number in the log.",
	  "service:string program:string address:string account:string session:integer" },
	{ "Mail",
	  "`sender`, `recipient` and `queue_id` are the values reported by the MTA that delivered "
	  "the message. `decision` describes what a Sieve filter did with the message.",
	  "message_id:string subject:string from:string size:bytes sender:string recipient:string "
	  "from_name:string queue_id:string decision:string flags:[string] actions:[Action]" },
	{ "Token", "`rights` is read, all or domain:example.org.",
	  "name*:string rights*:string created*:time created_by*:string? last_used*:time?" },
	{ "Busy", "An account's activity for one service since midnight UTC.",
	  "name*:string service*:string commands*:integer traffic*:bytes" },
	{ "Erasure", "`done` is true when the erasure is done on all nodes and the standby.",
	  "id*:integer done*:boolean nodes*:[NodeErasure] standby:pending|unreachable|done" },
	{ "Standby",
	  "The standby has all changes before `synced_ms`, which is null while its copy is "
	  "incomplete. `copying` counts the partitions that need a snapshot.",
	  "state*:none|invited|copying|following|disconnected|diverged "
	  "main_site:active|stopped|retired lag_ms:integer synced_ms:integer? copying:integer "
	  "damaged:integer problem:string warning:string max_absence:StandbyAbsence?" },
	{ "StandbyAbsence",
	  "At the current rate of changes, the option `limit` lets this node retain its log for an "
	  "absent standby for `seconds`. It is null while nothing changes.",
	  "seconds*:integer limit*:retained-log|retained-log-size|retained-log-entries "
	  "node*:integer" },
	{ "NodeErasure",
	  "`activity` describes for people what the node is doing or waiting for. A node that is "
	  "not `reached` has not confirmed the erasure.",
	  "node*:integer reached*:boolean done*:boolean activity*:string" },
	{ "Cold",
	  "`partitions` is the number in the cluster. `silent` lists the nodes that did not "
	  "answer. "
	  "Until an upgrade is finalized, only this node answers. `backup` is this node's last "
	  "complete backup, or 0.",
	  "node*:integer partitions*:integer nodes*:[ColdNode] silent*:[integer] backup*:time "
	  "imap:ImapListener" },
	{ "ImapListener", "The first IMAP listener of the node that has answered.",
	  "address*:string port*:integer tls*:boolean" },
	{ "ColdNode",
	  "The sums over the `partitions` that the node leads, as of their last round or pack. "
	  "`write` is empty if no store receives packs. `keep_days` is 0 for forever. `missing`, "
	  "`damaged`, `unknown` and `failures` describe the last listings. `problems` names at "
	  "most "
	  "16 packs of each partition, and 1,000 in all. `unread` counts the partitions whose rows "
	  "are not included yet, and `read` lists those whose rows are.",
	  "read:[integer] "
	  "unread:integer node*:integer write*:string read_only*:boolean keep_days*:days "
	  "partitions*:integer "
	  "due_bodies*:integer due_bytes*:bytes missing*:integer damaged*:integer unknown*:integer "
	  "stores*:[ColdStore] packing_paused*:[ColdReason] deletion_paused*:[ColdReason] "
	  "failures*:[ColdReason] problems*:[ColdProblem] check*:ColdCheck" },
	{ "ColdStore",
	  "`heartbeat` is the oldest among the partitions that have live packs, 0 if one of them "
	  "has none, and null if there are no live packs. `failure` is why the node's last request "
	  "has failed, or empty. `wrong` is true if the URL does not lead to the cluster's packs. "
	  "`identities` and `witnesses` name some of the objects by which the partitions recognize "
	  "the store. `rules` is the worst lifecycle rule. The live numbers omit the "
	  "`lost_packs` and `lost_bodies`.",
	  "wrong:boolean rules:harmless|unreadable|archive|delete rules_advice:string "
	  "identities:[string] witnesses:[string] "
	  "name*:string configured*:boolean drain*:boolean failure*:string packs*:integer "
	  "live_packs*:integer lost_packs:integer lost_bodies:integer "
	  "live_bytes*:bytes unused_bytes*:bytes dead_bytes*:bytes expired_bytes*:bytes "
	  "heartbeat*:time?" },
	{ "ColdReason",
	  "A sentence for the operator, and the number of partitions that it concerns.",
	  "reason*:string partitions*:integer" },
	{ "ColdProblem", "A live pack that cannot be read.",
	  "store*:string object*:string state*:missing|damaged|archived" },
	{ "ColdAffected",
	  "Unreadable messages of one mailbox. `uids` is a set as in IMAP. `lost` is false if the "
	  "loss is not proven, as for an archived pack or a store with a wrong identity.",
	  "account*:string mailbox*:string uidvalidity*:integer uids*:string count*:integer "
	  "lost*:boolean" },
	{ "ColdCheck",
	  "The node's running or last check; `started` is 0 if there was none. `partitions` lists "
	  "those that were checked completely. `problems` are the findings of `read`. "
	  "`affected` is filled in at the end, with up to 3 MB; `affected_count` counts all "
	  "messages.",
	  "running*:boolean read*:boolean started*:time read_bytes*:bytes intact_bodies*:integer "
	  "unreadable_bodies*:integer partitions*:[integer] problems*:[ColdProblem] "
	  "failures*:[ColdReason] warnings*:[string] affected:[ColdAffected] "
	  "affected_count:integer" },
	{ "Scrub",
	  "`requested` is true until a requested scrub has ended. `started` and `finished` are 0 "
	  "before the first pass. `found` and `repaired` count since the node's start. `affected` "
	  "lists the first 1,000 items that are unreadable on this node and could not be repaired. "
	  "`stopped` is the number of partitions that damage has stopped. `complete` is true if "
	  "the last pass could account for all data.",
	  "node*:integer state*:idle|verifying|rebuilding requested*:boolean period*:integer "
	  "started*:time finished*:time verified*:bytes total*:bytes found*:integer "
	  "repaired*:integer damage*:[Damage] affected_count*:integer affected*:[Affected] "
	  "stopped*:integer complete:boolean" },
	{ "Damage",
	  "A damaged file, or a damaged part of a message in a file. `file` is empty if it is not "
	  "known. `obstacle` is the reason why the last repair failed.",
	  "directory*:state|bulk|log|words|. file*:string since*:time obstacle:string" },
	{ "Affected",
	  "An unreadable message, or else a whole mailbox, account or partition. `id` is the "
	  "EMAILID.",
	  "partition*:integer account:string mailbox:string uidvalidity:integer uid:integer "
	  "id:string size:bytes saved:time" },
	{ "DnsRecord", "A DNS record, with its value as in a zone file.",
	  "name*:string type*:MX|TXT|SRV|CNAME value*:string" },
	{ "DkimKey", "Only the active key signs. The records of all listed keys belong in the DNS.",
	  "selector*:string state*:active|next|retired created*:time record*:DnsRecord" },
	{ "Certificate",
	  "A TLS certificate of a domain. `name` is the first of its host names. Only an upload "
	  "returns `warnings`.",
	  "name*:string names*:[string] expires*:time uploaded*:time warnings:[string]" },
	{ "Problem",
	  "`check` is a machine-readable code. `impact` describes what users notice. `advice` has "
	  "one command or instruction per line. A warning will become a problem within days. "
	  "`detail` is `what` with exact figures, if there are any.",
	  "check*:string what*:string detail*:string impact*:string advice*:string since*:time? "
	  "severity*:problem|warning" },
	{ "NodeHealth",
	  "`holds` and `leads` count partitions. `metrics` has the main metrics at the time "
	  "`sampled`, in milliseconds since 1970, each summed by at most one label. `probes` "
	  "has the measured state of its disk, lanes and commits. These values are null if the "
	  "node has sent no report. `console` is the URL of the node's web console.",
	  "id*:integer address*:string zone*:string state*:up|down|draining holds*:integer "
	  "leads*:integer disk_free*:bytes? disk_total*:bytes? sampled*:integer? "
	  "metrics*:object? probes*:object? "
	  "console*:string?" },
	{ "Backups",
	  "The backups of a cluster. `lacking` lists the partitions that have no complete backup "
	  "of a current replica from the last three hours. If there are any, `detail` describes "
	  "them, and `node` is the node that holds the most of them, or 0.",
	  "nodes*:[NodeBackups] lacking*:[integer] detail:string node:integer" },
	{ "NodeBackups", "The partitions of which a node has made such a backup.",
	  "id*:integer partitions*:[integer]" },
	{ "Placement",
	  "The placement plan, with estimated sizes. It is provisional unless `complete`. "
	  "`unplaced` counts the partitions with a replica that fits on no disk, `missing` those "
	  "of them that stay under-replicated, and `crowded` those with too many replicas in one "
	  "zone. `capacity` and `after_loss` are absent while a disk is unknown.",
	  "by*:size|count complete*:boolean moving_bytes*:bytes unplaced*:integer "
	  "unplaced_bytes*:bytes missing*:integer crowded*:integer capacity:Capacity "
	  "after_loss:Capacity nodes*:[NodeShare]" },
	{ "Capacity",
	  "How many more bytes of stored mail the cluster can take; negative if it has too much. "
	  "`node` has the smallest disk that limits this. `lost` is the node whose loss is "
	  "assumed, and each partition then has `copies` replicas.",
	  "bytes*:integer node*:integer copies*:integer lost:integer" },
	{ "NodeShare",
	  "A node's replicas: the `share` that its weight calls for, and how many are `planned`. "
	  "`weight` is 0 if the cluster balances by count.",
	  "id*:integer weight*:bytes share*:integer planned*:integer arriving*:integer "
	  "leaving*:integer lacks_space*:boolean" },
	{ "Move", "A partition that is being copied to another node.",
	  "partition*:integer from*:integer to*:integer percent*:integer?" },
	{ "TracedMail",
	  "A message, with the fields of `Mail`. If `count` exceeds 1, it stands for several "
	  "messages without a recorded subject. `folders` lists where it is now. For a deleted "
	  "message, `restore` is the body for /accounts/{name}/restore, or else `undelete` is the "
	  "command that searches the backups.",
	  "message_id:string subject:string from:string size:bytes sender:string recipient:string "
	  "from_name:string queue_id:string decision:string flags:[string] actions:[Action] "
	  "count*:integer "
	  "steps*:[Step] notes*:[string] folders*:[string] restore*:object? undelete*:string?" },
	{ "Step",
	  "An event. `what` is a machine-readable code; `by` describes the client. Only a complete "
	  "trace has the optional fields. `folder` and `to` are the names at that time. `account` "
	  "is the other account of a copy or a move. The other fields are those of `Event`, `Mail` "
	  "and `Flagging`; `until` and `changes` also describe repeated deferrals.",
	  "when*:time what*:string text*:string by*:string folder:string to:string "
	  "folder_id:integer to_id:integer modseq:integer who:Visitor cause:string account:string "
	  "decision:string flags:[string] set:[string] cleared:[string] until:time changes:integer "
	  "some:boolean" },
	{ "ActionCount", "How often the account history has recorded an `Action`.",
	  "what*:string detail*:string times*:integer" },
	{ "SecondFactor", "An account's second factor. `recovery_codes` counts the unused ones.",
	  "created*:time recovery_codes*:integer" },
	{ "ProviderLink", "The user of an OpenID Connect provider who may sign in to the console.",
	  "issuer*:string sub*:string created*:time made_by*:first-sign-in|owner|operator" },
	{ "ProviderFlow",
	  "The browser must visit `url`. It then sends `flow_token` with the provider's response, "
	  "within ten minutes.",
	  "url*:string flow_token*:string" },
	{ "ConsoleSession",
	  "A session of the web console. `account` is false for a token. `domain` is that of a "
	  "domain administrator. `app_password` is true if the user signed in with one. With "
	  "`must_enroll`, the session can only set up a second factor. With `by_provider`, "
	  "a confirmation from /me/confirmation can replace the current password in requests. "
	  "`cannot_send` is true if the scope of the account or password forbids sending.",
	  "name*:string role*:" ACCOUNT_ROLES "|read-only domain*:string? account*:boolean "
	  "app_password*:boolean can_change_password*:boolean min_password_length*:integer "
	  "expires*:time node*:integer version*:string must_enroll*:boolean by_provider*:boolean "
	  "cannot_send*:boolean" },
	{ "Forwarding",
	  "`to` is empty if the account does not forward. If the server cannot forward, "
	  "`available` is false and `why` has the reason. Only an `Account` has `last_failure`.",
	  "to*:[string] keep_copy*:boolean available*:boolean why:string last_failure:time" },
	{ "Vacation",
	  "The VacationResponse of RFC 8621. `available` is false if the server sends no replies, "
	  "because sieve.enabled or sending.relay is not set.",
	  "isEnabled*:boolean fromDate*:string? toDate*:string? subject*:string? textBody*:string? "
	  "htmlBody*:string? available*:boolean" },
	{ "ClientServer", "A server to which mail clients connect.",
	  "protocol*:imap|pop3|smtp host*:string port*:integer security*:SSL|STARTTLS" },
	{ "Reach",
	  "`silent` lists the IDs of the nodes that this node cannot reach. `etcd` is 0 if this "
	  "node can reach etcd.",
	  "node*:integer silent*:[integer] etcd*:integer" },
};

json_t *openapi_schemas(void)
{
	json_t *all = json_object();

	for (size_t i = 0; i < sizeof(schemas) / sizeof(schemas[0]); i++) {
		json_t *one = openapi_answer(schemas[i].properties);

		(void)json_object_set_new(one, "description", json_string(schemas[i].description));
		(void)json_object_set_new(all, schemas[i].name, one);
	}
	return all;
}
