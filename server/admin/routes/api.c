/* api.c: one row for each operation of the admin API. server/admin/operation.h explains the
 * columns. */
#include "server/admin/routes/api.h"

#include "server/admin/reports/scope_json.h"
#include "server/admin/routes/access_routes.h"
#include "server/admin/routes/account_list.h"
#include "server/admin/routes/account_routes.h"
#include "server/admin/routes/account_show.h"
#include "server/admin/routes/addresses_route.h"
#include "server/admin/routes/alias_list.h"
#include "server/admin/routes/alias_routes.h"
#include "server/admin/routes/app_password_routes.h"
#include "server/admin/routes/audit_route.h"
#include "server/admin/routes/binding_routes.h"
#include "server/admin/routes/busy_route.h"
#include "server/admin/routes/certificate_routes.h"
#include "server/admin/routes/chunk_routes.h"
#include "server/admin/routes/cleanup_routes.h"
#include "server/admin/routes/cluster_routes.h"
#include "server/admin/routes/cold_route.h"
#include "server/admin/routes/copy_routes.h"
#include "server/admin/routes/dkim_routes.h"
#include "server/admin/routes/dns_route.h"
#include "server/admin/routes/domain_routes.h"
#include "server/admin/routes/erase_routes.h"
#include "server/admin/routes/factor_routes.h"
#include "server/admin/routes/forwarding_routes.h"
#include "server/admin/routes/health_route.h"
#include "server/admin/routes/history_route.h"
#include "server/admin/routes/keep_route.h"
#include "server/admin/routes/names_route.h"
#include "server/admin/routes/open_pages.h"
#include "server/admin/routes/openapi.h"
#include "server/admin/routes/openapi_schema.h"
#include "server/admin/routes/pace_route.h"
#include "server/admin/routes/pause_routes.h"
#include "server/admin/routes/provider_link_routes.h"
#include "server/admin/routes/queue_route.h"
#include "server/admin/routes/quota_routes.h"
#include "server/admin/routes/reach_routes.h"
#include "server/admin/routes/rename_routes.h"
#include "server/admin/routes/restore_route.h"
#include "server/admin/routes/review_route.h"
#include "server/admin/routes/role_route.h"
#include "server/admin/routes/saved_settings.h"
#include "server/admin/routes/scrub_route.h"
#include "server/admin/routes/secure_route.h"
#include "server/admin/routes/sending_routes.h"
#include "server/admin/routes/sharing_routes.h"
#include "server/admin/routes/standby_routes.h"
#include "server/admin/routes/token_routes.h"
#include "server/admin/routes/trace_route.h"
#include "server/admin/routes/unmatched.h"
#include "server/admin/routes/usage_routes.h"
#include "server/admin/routes/vacation_routes.h"

#include <glib.h>

#define PASSWORD "password/:string? hash/:string"
#define DOMAIN_SETTINGS \
	"max_accounts:count? max_aliases:count? max_storage:size? default_quota:size? " \
	"catch_all:[string] alias_of:string?"
#define PRESET "null selects the default from the server's configuration."

/* clang-format off */
#define BY_DOMAIN { "domain", QUERY_TEXT, "List only this domain." }
#define PAGING \
	{ "limit", QUERY_PAGE_SIZE, "The size of a page. Without it, everything is returned." }, \
	{ "after", QUERY_TEXT, "List only the names after this one. For the next page, pass the " \
			       "field `next` of the response, which the last page does not have." }, \
	{ "search", QUERY_TEXT, "List only the names that contain this text, in any case." }
#define AUDIT_PAGING \
	{ "limit", QUERY_PAGE_SIZE, "The size of a page: 50 by default, and never above 100." }, \
	{ "after", QUERY_TEXT, "The `next` of the previous page." }
/* clang-format on */

static const struct query_parameter domain_query[] = { PAGING, { 0 } };
static const struct query_parameter plan_query[] = {
	{ "drain", QUERY_TEXT, "Assume that the node with this id is being drained." },
	{ "by", QUERY_TEXT, "Assume that the cluster balances by `size` or by `count`." },
	{ 0 },
};
static const struct query_parameter usage_query[] = { BY_DOMAIN, { 0 } };
static const struct query_parameter token_query[] = { BY_DOMAIN, PAGING, { 0 } };
static const struct query_parameter audit_query[] = { BY_DOMAIN, AUDIT_PAGING, { 0 } };
static const struct query_parameter account_audit_query[] = {
	{ "resets", QUERY_BOOLEAN, "List only the entries of the kind `reset`." },
	AUDIT_PAGING,
	{ 0 },
};
static const struct query_parameter account_query[] = {
	BY_DOMAIN,
	{ "with_role", QUERY_BOOLEAN, "List only the accounts whose role is not `user`." },
	{ "by_alias", QUERY_BOOLEAN,
	  "Also list the accounts that have an alias that contains `search`." },
	PAGING,
	{ 0 },
};
static const struct query_parameter alias_query[] = {
	BY_DOMAIN,
	{ "target", QUERY_TEXT, "List only the aliases that name this account." },
	PAGING,
	{ 0 },
};
static const struct query_parameter trace_query[] = {
	{ "search", QUERY_TEXT,
	  "Words in any order, each a part of the subject, the sender's name, an address, the "
	  "Message-ID or a folder's name." },
	{ "since", QUERY_TEXT,
	  "List only messages with an event since this time, in seconds since 1970." },
	{ "limit", QUERY_TEXT, "The number of messages, at most 200. The default is 50." },
	{ "offset", QUERY_TEXT, "The `next` of the previous page." },
	{ "message_id", QUERY_TEXT, "A whole Message-ID." },
	{ "subject", QUERY_TEXT, "Words of a subject, in any order." },
	{ "address", QUERY_TEXT,
	  "Words of the sender's name, the From address or an envelope address." },
	{ "folder", QUERY_TEXT, "The present or a former name of a folder." },
	{ "complete", QUERY_BOOLEAN,
	  "With `true`, the answer has all steps with all their fields, and the subjects of "
	  "messages from other accounts that you may read. Messages are in the order of their "
	  "arrival, and a page ends after 50,000 steps instead of `limit` messages. Only for "
	  "staff." },
	{ 0 },
};

static const struct operation operations[] = {
	{ "GET", "/healthz", open_page_health, .roles = FOR_READ_ONLY, .is_public = true,
	  .summary = "Check that the process is alive.", .answer = ANSWER_TEXT },
	{ "GET", "/readyz", open_page_ready, .roles = FOR_READ_ONLY, .is_public = true,
	  .summary = "Check that the node has finished recovery, passes its probes, and has a disk "
		     "that is neither full nor damaged.",
	  .answer = ANSWER_TEXT, .faults = "503" },
	{ "GET", "/serving", open_page_serving, .roles = FOR_READ_ONLY, .is_public = true,
	  .summary = "Check that the node accepts new clients. Intended for load balancers.",
	  .answer = ANSWER_TEXT, .faults = "503" },
	{ "GET", "/metrics", open_page_metrics, .roles = FOR_READ_ONLY, .is_public = true,
	  .summary = "Get metrics in the Prometheus text format.", .answer = ANSWER_TEXT },
	{ "GET", "/status", open_page_status, .roles = FOR_READ_ONLY, .is_public = true,
	  .summary = "Get a short status summary of this node.",
	  .answer = "node*:integer cluster*:string partitions*:integer recovered*:integer "
		    "stopped*:integer ready*:boolean imap:ImapListener" },
	{ "GET", "/openapi.json", openapi_get, .roles = FOR_ALL_ROLES,
	  .summary = "Get this OpenAPI description.", .answer = "" },
	{ "GET", "/domains", domains_list, .roles = FOR_STAFF,
	  .summary = "List the domains by name. A domain token sees only its own.",
	  .query = domain_query, .answer = "domains*:[Domain] next:string",
	  .faults = "400 409 503" },
	{ "POST", "/domains", domains_post, .audit = "added the domain {.name}",
	  .summary = "Add a domain. It adopts the existing accounts and aliases whose names end "
		     "in it. The fields are described in `Domain`.",
	  .body = "name*:string " DOMAIN_SETTINGS, .status = 201, .answer = "Domain",
	  .faults = "409 503" },
	{ "GET", "/domains/{domain}", domains_get, .roles = FOR_STAFF,
	  .summary = "Get a domain with its limits and its state.", .answer = "Domain",
	  .faults = "404 409 503" },
	{ "GET", "/domains/{domain}/hosted", domains_get_hosted, .roles = FOR_STAFF,
	  .summary = "Check whether a domain is added or in lmtp.domains. Without `mta_lookup`, "
		     "the MTA has its own list of domains.",
	  .answer = "hosted*:boolean mta_lookup*:boolean", .faults = "503" },
	{ "PUT", "/domains/{domain}", domains_put, .roles = FOR_DOMAIN,
	  .audit = "changed the domain {domain} ({values})",
	  .summary = "Change a domain. Omitted keys are left unchanged. A limit cannot be lower "
		     "than what the domain has. A domain token can change only `catch_all`.",
	  .body = DOMAIN_SETTINGS, .answer = "Domain", .faults = "404 409 503" },
	{ "DELETE", "/domains/{domain}", domains_delete, .audit = "deleted the domain {domain}",
	  .audit_flags = AUDIT_REMOVAL,
	  .summary = "Delete a domain with its accounts, their mail, its aliases and its tokens. "
		     "If `state` is still `deleting`, the deletion continues in the background; "
		     "GET then returns 404 when it is complete. Repeating the request resumes an "
		     "interrupted deletion immediately.",
	  .status = 202, .answer = "Domain", .faults = "404 409 503" },
	{ "POST", "/domains/{domain}/suspend", domains_suspend,
	  .audit = "suspended the domain {domain}",
	  .summary = "Stop logins, sending and forwarding for a domain, and close its sessions. "
		     "`mail` selects what happens to incoming mail; the default is `accept`.",
	  .body = "mail:accept|defer|reject", .answer = "Domain", .faults = "404 409 503" },
	{ "POST", "/domains/{domain}/resume", domains_resume,
	  .audit = "ended the suspension of the domain {domain}",
	  .summary = "End the suspension of a domain.", .answer = "Domain",
	  .faults = "404 409 503" },
	{ "POST", "/domains/{domain}/settings", saved_domain_post,
	  .audit = "began to restore the domain {domain}",
	  .summary = "For `tidemark restore`: add a deleted domain again, still without its "
		     "settings. `content` is its row from `tidemarkd --get-settings`.",
	  .body = "content*:object", .status = 201, .answer = "Domain", .faults = "409 503" },
	{ "PUT", "/domains/{domain}/dkim", saved_dkim_put,
	  .audit = "restored the DKIM keys of {domain}",
	  .summary =
		  "For `tidemark restore`: set the DKIM keys of a domain that is being restored.",
	  .body = "content*:object", .status = 204, .faults = "404 409 503" },
	{ "PUT", "/domains/{domain}/settings", saved_domain_put,
	  .audit = "restored the settings of the domain {domain}",
	  .summary = "For `tidemark restore`: apply the row of a domain that is being restored, "
		     "and end its restore.",
	  .body = "content*:object", .answer = "Domain", .faults = "404 409 503" },
	{ "GET", "/domains/{domain}/dns", dns_get, .roles = FOR_STAFF,
	  .summary = "List the DNS records to publish: MX, SPF, DKIM, DMARC and those for mail "
		     "clients. `operator_records` belong in the operator's own zones.",
	  .answer = "records*:[DnsRecord] operator_records*:[DnsRecord] warning*:string?",
	  .faults = "503" },
	{ "GET", "/domains/{domain}/sending", sending_route_get, .roles = FOR_STAFF,
	  .summary = "Get a domain's recipient counts and sending limits.", .answer = "Sending",
	  .faults = "404 409 503" },
	{ "PUT", "/domains/{domain}/sending", sending_route_put,
	  .summary = "Change the number of recipients to which a whole domain may send.",
	  .audit = "changed the sending limits of {domain}", .body = "hour:limit day:limit",
	  .answer = "Sending", .faults = "404 409 503" },
	{ "DELETE", "/domains/{domain}/sending", sending_route_reset, .roles = FOR_SUPPORT,
	  .summary = "Clear a domain's recipient counts. Its limits stay.",
	  .audit = "cleared the recipient counts of {domain}", .answer = "Sending",
	  .faults = "404 409 503" },
	{ "GET", "/domains/{domain}/dkim", dkim_get, .roles = FOR_STAFF,
	  .summary = "List a domain's public DKIM keys.", .answer = "keys*:[DkimKey]",
	  .faults = "404 409 503" },
	{ "POST", "/domains/{domain}/dkim/rotate", dkim_rotate, .roles = FOR_DOMAIN,
	  .summary = "Generate the next DKIM key, unless it exists. It signs only after its "
		     "activation. A domain without keys gets an active one.",
	  .audit = "created a DKIM key for {domain}", .answer = "keys*:[DkimKey]",
	  .faults = "404 409 503" },
	{ "POST", "/domains/{domain}/dkim/activate", dkim_activate, .roles = FOR_DOMAIN,
	  .summary = "Sign with the next DKIM key, and retire the active one. Publish the next "
		     "key's record first.",
	  .audit = "activated the next DKIM key of {domain}", .answer = "keys*:[DkimKey]",
	  .faults = "404 409 503" },
	{ "POST", "/domains/{domain}/dkim/import", dkim_upload, .roles = FOR_DOMAIN,
	  .extra_body_bytes = 4096,
	  .summary = "Sign with an existing RSA key, in PEM, and retire the active one. The record "
		     "of its selector must be published already.",
	  .audit = "imported a DKIM key for {domain}", .body = "selector*:string key*:string",
	  .answer = "keys*:[DkimKey]", .faults = "404 409 503" },
	{ "GET", "/domains/{domain}/certificates", certificates_get, .roles = FOR_STAFF,
	  .summary = "List a domain's TLS certificates.", .answer = "certificates*:[Certificate]",
	  .faults = "404 409 503" },
	{ "POST", "/domains/{domain}/certificates", certificates_post, .roles = FOR_DOMAIN,
	  .extra_body_bytes = 8192,
	  .summary =
		  "Upload a TLS certificate with its chain, and its private key, in PEM. It "
		  "replaces one with the same first name. All its names must belong to the domain. "
		  "The operator may also include names of its domain aliases.",
	  .audit = "uploaded a certificate for {domain}", .body = "certificate*:string key*:string",
	  .answer = "Certificate", .faults = "404 409 503" },
	{ "DELETE", "/domains/{domain}/certificates/{host...}", certificates_delete,
	  .roles = FOR_DOMAIN, .summary = "Delete the TLS certificate with this first name.",
	  .audit = "deleted a certificate of {domain}", .status = 204, .faults = "404 409 503" },
	{ "GET", "/usage/domains", usage_by_domain, .roles = FOR_STAFF,
	  .summary = "Get the current usage of each domain, for billing.", .query = usage_query,
	  .answer = "domains*:[DomainUsage]", .faults = "400 503" },
	{ "GET", "/usage/domains.csv", usage_by_domain_csv, .roles = FOR_STAFF,
	  .summary = "Get /usage/domains as CSV with a heading row.", .query = usage_query,
	  .answer = ANSWER_CSV, .faults = "400 503" },
	{ "GET", "/usage/accounts", usage_by_account, .roles = FOR_STAFF,
	  .summary = "Get the current usage of each account, for billing.", .query = usage_query,
	  .answer = "accounts*:[AccountUsage]", .faults = "400 503" },
	{ "GET", "/usage/accounts.csv", usage_by_account_csv, .roles = FOR_STAFF,
	  .summary = "Get /usage/accounts as CSV with a heading row.", .query = usage_query,
	  .answer = ANSWER_CSV, .faults = "400 503" },
	{ "GET", "/accounts", account_list_route, .roles = FOR_STAFF,
	  .summary = "List the accounts by name. A domain token sees only the accounts of its "
		     "domain.",
	  .query = account_query, .answer = "accounts*:[ListedAccount] next:string",
	  .faults = "400 503" },
	{ "POST", "/accounts", account_post, .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .action = "create-account", .audit = "created the account {name}",
	  .summary = "Create an account with a password, or with a password hash from another "
		     "server ({SCHEME}...). A null `password` creates an account without a "
		     "password. The response contains the `name` in lower case. The other keys "
		     "are optional, and have the same meaning as in the routes below "
		     "/accounts/{name}. A domain token cannot set `groups` or `limits`. "
		     "With `origin`, the operator begins a restore: the account stays closed "
		     "until PUT /accounts/{name}/settings.",
	  .body = "name*:string " PASSWORD
		  " quota:NewQuota limits:NewLimits groups:[string] blocked:string? "
		  "networks:[string] names:/|.|INBOX/|INBOX.? keep_deleted:days? origin:string "
		  "scope:" LOGIN_SCOPES,
	  .status = 201, .answer = "name*:string", .faults = "409 503" },
	{ "GET", "/accounts/{name}", account_show, .roles = FOR_STAFF,
	  .summary = "Get the details of an account for support staff: warnings, usage, folders, "
		     "sessions, failed logins, scripts, groups and login restrictions.",
	  .answer = "Account", .faults = "404 503" },
	{ "PUT", "/accounts/{name}", account_put, .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .action = "set-password", .audit = "reset the password of {name}",
	  .audit_flags = AUDIT_RESET,
	  .summary = "Change an account's password, given in the same way as when creating an "
		     "account. The account's sessions are closed.",
	  .body = PASSWORD, .status = 204, .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}", account_delete, .roles = FOR_DOMAIN,
	  .action = "delete-account", .audit = "deleted the account {name}",
	  .audit_flags = AUDIT_REMOVAL, .summary = "Delete an account with all its mail.",
	  .status = 204, .faults = "404 503" },
	{ "PUT", "/accounts/{name}/access", access_put, .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .action_of = access_action, .audit_of = access_sentence,
	  .summary = "Block an account, or restrict its logins to certain networks "
		     "(192.0.2.0/24). `blocked` is a one-line reason that is shown to clients "
		     "that try to log in. Setting `blocked` to null and `networks` to [] removes "
		     "the restrictions. Omitted keys are left unchanged. A domain token cannot "
		     "change the operator's block or list of networks, and a note is appended to "
		     "its reason. With `pause_forwarding`, neither the account's forwarding nor "
		     "its scripts or vacation reply send mail until the block ends. "
		     "`scope` limits logins to SMTP (`send-only`), or forbids SMTP and "
		     "JMAP submissions (`no-send`). A domain token cannot change the operator's.",
	  .body = "blocked:string? pause_forwarding:boolean networks:[string] scope:" LOGIN_SCOPES,
	  .status = 204, .faults = "404 409 503" },
	{ "GET", "/accounts/{name}/addresses", addresses_get, .roles = FOR_STAFF,
	  .summary = "List the addresses that an account may send from, in addition to "
		     "its own address.",
	  .answer = "addresses*:[string]", .faults = "404 503" },
	{ "PUT", "/accounts/{name}/addresses", addresses_put, .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .audit = "set the additional sender addresses of {name} to {.addresses}",
	  .summary = "Set the addresses that an account may send from. *@example.org "
		     "means all addresses of a domain. A domain token can only assign addresses "
		     "in its own domain.",
	  .body = "addresses*:[string]", .status = 204, .faults = "404 409 503" },
	{ "GET", "/accounts/{name}/app-passwords", app_password_list,
	  .roles = FOR_STAFF | FOR_OWNER,
	  .summary = "List an account's application passwords, without the secrets.",
	  .answer = "app_passwords*:[AppPassword]", .faults = "404 503" },
	{ "POST", "/accounts/{name}/app-passwords", app_password_post, .roles = FOR_DOMAIN,
	  .audit = "created the application password \"{.name}\" for {name}",
	  .audit_flags = AUDIT_RESET,
	  .summary = "Add an application password. The response contains the generated "
		     "`password`, which is shown only once. If the request contains a `hash` from "
		     "another server, no password is generated. An account can have at most five "
		     "such imported ones. In the console, staff must add their `password` to a "
		     "request for their own account.",
	  .body = "name*:string hash:string scope:" LOGIN_SCOPES,
	  .answer = "name*:string password:string", .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}/app-passwords/{app...}", app_password_delete,
	  .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .audit = "revoked the application password \"{item}\" of {name}",
	  .summary = "Revoke an application password. All sessions of the account are closed.",
	  .answer = "name*:string", .faults = "404 409 503" },
	{ "GET", "/accounts/{name}/binding", binding_get,
	  .summary = "Look an account up in the LDAP directory. `entry` is the id that it is bound "
		     "to, and `missing` is true if no user has that id. A PUT would bind it to "
		     "`candidate`, unless there is an `obstacle`.",
	  .answer = "name*:string entry*:string? missing*:boolean candidate*:string? "
		    "obstacle*:string?",
	  .faults = "404 409 503" },
	{ "PUT", "/accounts/{name}/binding", binding_put,
	  .audit = "bound {name} to its entry in the directory", .audit_flags = AUDIT_RESET,
	  .summary = "Bind an account to the LDAP entry that has its name, unless its own entry "
		     "still exists. This also ends a departure and a detachment.",
	  .status = 204, .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}/binding", binding_delete,
	  .audit = "detached {name} from the directory",
	  .summary = "Make an account local, so that no external server checks its password, "
		     "renames it or locks it out. This also ends a departure.",
	  .status = 204, .faults = "404 409 503" },
	{ "POST", "/accounts/{name}/departure", departure_post,
	  .audit = "confirmed the departure of {name}",
	  .summary = "Record that the user has left, if the account's LDAP entry is missing, even "
		     "while many are. The account's mail stays.",
	  .status = 204, .faults = "404 409 503" },
	{ "POST", "/accounts/{name}/secure", secure_post, .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .audit = "secured the account {name}", .audit_flags = AUDIT_RESET,
	  .summary =
		  "Replace a stolen password, and end all application passwords, sessions, "
		  "access tokens, push subscriptions and open submissions. Without `password`, "
		  "one is generated, unless the account has no local password. Forwarding, sending "
		  "by scripts, the vacation reply and recent shares are paused. "
		  "`remove_second_factor` is for operators, and for support within "
		  "console.removable-factor-age.",
	  .body = "password:string remove_second_factor:boolean", .answer = "Secured",
	  .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}/pauses/{setting...}", pause_confirm_setting,
	  .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER,
	  .audit = "confirmed the paused {item} of {name}",
	  .summary = "Confirm the `forwarding`, `filters` or `vacation` that securing has paused.",
	  .status = 204, .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}/share-pauses/{id...}", pause_confirm_share,
	  .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER,
	  .audit = "confirmed the paused shares of {name} with {item}",
	  .summary = "Give the user or group of a `ReviewedShare` the rights that securing has "
		     "paused.",
	  .status = 204, .faults = "404 409 503" },
	{ "GET", "/accounts/{name}/review", review_get,
	  .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER,
	  .summary = "List the settings that an intruder may have left in an account.",
	  .answer = "Review", .faults = "404 503" },
	{ "GET", "/accounts/{name}/tokens", token_list_of_account,
	  .summary =
		  "List the tokens that an account has created, also under a former name or "
		  "through another of them. Securing, blocking and deleting it leave them valid.",
	  .answer = "tokens*:[Token]", .faults = "404 503" },
	{ "DELETE", "/accounts/{name}/active-filter", cleanup_filter,
	  .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER,
	  .audit = "turned off the filters of {name}",
	  .summary = "Deactivate an account's active Sieve script, without deleting it.",
	  .status = 204, .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}/filters/{script...}", cleanup_filter,
	  .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER,
	  .audit = "deleted the filter \"{item}\" of {name}",
	  .summary = "Delete a Sieve script, even if it is active.", .status = 204,
	  .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}/shares/{id...}", cleanup_share,
	  .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER,
	  .audit = "stopped sharing the folders of {name} with {item}",
	  .summary = "Remove a user or group, given by the `id` of a `ReviewedShare`, from the "
		     "ACLs of all folders.",
	  .status = 204, .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}/identity-addresses/{id...}", cleanup_identity,
	  .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER,
	  .audit = "removed Bcc and Reply-To addresses of {name}",
	  .summary = "Remove the Bcc and Reply-To addresses of a `ReviewedIdentity`.",
	  .status = 204, .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}/identity-signatures/{id...}", cleanup_signature,
	  .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER, .audit = "removed a signature of {name}",
	  .summary = "Remove the text and the HTML of a `ReviewedSignature`.", .status = 204,
	  .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}/retention/{folder...}", cleanup_retention,
	  .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER,
	  .audit = "stopped the automatic deletion in the folder \"{item}\" of {name}",
	  .summary = "Stop deleting a folder's old messages automatically.", .status = 204,
	  .faults = "404 409 503" },
	{ "GET", "/accounts/{name}/audit", audit_get, .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER,
	  .summary = "List an account's entries in the audit log, the newest first.",
	  .query = account_audit_query, .answer = "entries*:[AuditEntry] next:string",
	  .faults = "400 404 409 503" },
	{ "POST", "/accounts/{name}/erase", erase_post,
	  .audit = "started the erasure of the deleted account {name}",
	  .audit_flags = AUDIT_REMOVAL,
	  .summary = "Start erasing a deleted account from the files of all nodes, together with "
		     "all other deleted accounts. If an account with this name exists, the "
		     "request fails unless `earlier` is true; the existing account is never "
		     "changed. Follow the progress at /erasures/{id}.",
	  .body = "earlier:boolean", .status = 202, .answer = "Erasure", .faults = "404 409 503" },
	{ "GET", "/accounts/{name}/forwarding", forwarding_route_get,
	  .roles = FOR_STAFF | FOR_OWNER,
	  .summary = "Get the addresses to which an account forwards its mail.",
	  .answer = "Forwarding", .faults = "404 409 503" },
	{ "PUT", "/accounts/{name}/forwarding", forwarding_route_put,
	  .roles = FOR_DOMAIN | FOR_OWNER, .action = "set-forwarding",
	  .audit = "set the forwarding of {name} to {.to}", .audit_flags = AUDIT_RESET,
	  .summary = "Forward an account's incoming mail to at most four addresses. `keep_copy` is "
		     "true by default. The status is 409 if the server cannot forward.",
	  .body = "to*:[string] keep_copy:boolean", .status = 204, .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}/forwarding", forwarding_route_delete,
	  .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER, .action = "stop-forwarding",
	  .audit = "stopped the forwarding of {name}",
	  .summary = "Stop forwarding an account's mail.", .status = 204, .faults = "404 409 503" },
	{ "PUT", "/accounts/{name}/groups", account_put_groups,
	  .audit = "set the groups of {name} to {.groups}",
	  .summary = "Set the groups that an account belongs to.", .body = "groups*:[string]",
	  .status = 204, .faults = "404 503" },
	{ "GET", "/accounts/{name}/history", history_get, .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .is_lengthy = true, .audit = "viewed the subjects and senders of the messages of {name}",
	  .summary = "Get an account's history, oldest first, including who made each change. "
		     "`events` lists messages that arrived or were moved or deleted; `flags` "
		     "lists flag changes.",
	  .answer = "name*:string folders*:[HistoryFolder] events*:[Event] flags*:[Flagging]",
	  .faults = "404 409 503" },
	{ "POST", "/accounts/{name}/import", account_allow_import, .roles = FOR_DOMAIN,
	  .audit = "obtained access to the mail of {name} for an import or a restore",
	  .audit_flags = AUDIT_RESET,
	  .summary = "Get a secret that lets `tidemark import` log in to the account on this node "
		     "for five minutes, unless its password or login restrictions change.",
	  .answer = "secret*:string", .faults = "404 503" },
	{ "GET", "/accounts/{name}/keep-deleted", keep_get, .roles = FOR_STAFF | FOR_OWNER,
	  .summary = "Get the number of days for which expunged messages stay in the account's "
		     "folder for deleted mail. 0 means that there is no such folder. `own` is "
		     "true if the value was set for this account.",
	  .answer = "days*:days own*:boolean", .faults = "404 409 503" },
	{ "PUT", "/accounts/{name}/keep-deleted", keep_put, .roles = FOR_DOMAIN,
	  .audit = "changed how long the deleted mail of {name} is kept ({values})",
	  .summary = "Set the number of days for which expunged messages stay in the account's "
		     "folder for deleted mail. 0 deletes the folder with its contents. " PRESET,
	  .body = "days*:days?", .status = 204, .faults = "404 409 503" },
	{ "POST", "/accounts/{name}/kick", account_kick, .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .audit = "ended all sessions of {name}",
	  .summary = "Close all sessions of an account. Its clients can log in again.",
	  .status = 204, .faults = "404 409 503" },
	{ "GET", "/accounts/{name}/limits", pace_get, .roles = FOR_STAFF,
	  .summary = "Get an account's rate limits, which apply per service and node: `commands` "
		     "is in commands per second, and `traffic` is in bytes per day.",
	  .answer = "Limits", .faults = "404 409 503" },
	{ "PUT", "/accounts/{name}/limits", pace_put,
	  .audit = "changed the rate limits of {name} ({values})",
	  .summary = "Change one or both rate limits of an account. The new limits apply from the "
		     "next login.",
	  .body = "commands:limit traffic:limit", .answer = "Limits", .faults = "404 409 503" },
	{ "GET", "/accounts/{name}/sending", sending_route_get, .roles = FOR_STAFF | FOR_OWNER,
	  .summary = "Get an account's recipient counts and sending limits.", .answer = "Sending",
	  .faults = "404 409 503" },
	{ "PUT", "/accounts/{name}/sending", sending_route_put,
	  .summary = "Change the number of recipients to which an account may send.",
	  .audit = "changed the sending limits of {name}", .body = "hour:limit day:limit",
	  .answer = "Sending", .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}/sending", sending_route_reset,
	  .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .summary =
		  "Clear an account's recipient counts. Its limits and its domain's counts stay.",
	  .audit = "cleared the recipient counts of {name}", .answer = "Sending",
	  .faults = "404 409 503" },
	{ "GET", "/accounts/{name}/names", names_get, .roles = FOR_STAFF,
	  .summary = "Get the style in which an account's clients see mailbox names: the "
		     "hierarchy separator, and whether all mailboxes are below INBOX. `own` is "
		     "true if the style was set for this account.",
	  .answer = "names*:/|.|INBOX/|INBOX. own*:boolean", .faults = "404 409 503" },
	{ "PUT", "/accounts/{name}/names", names_put, .roles = FOR_DOMAIN,
	  .audit = "changed the style of the folder names of {name}",
	  .summary = "Set the style in which an account's clients see mailbox names. " PRESET,
	  .body = "names*:/|.|INBOX/|INBOX.?", .status = 204, .faults = "404 409 503" },
	{ "PUT", "/accounts/{name}/queue", queue_put,
	  .audit = "changed whether {name} is a queue ({values})",
	  .summary = "Mark an account as a queue, or remove the mark. Marking deletes its folder "
		     "for deleted mail. If that has messages, the request fails with 409 unless "
		     "`delete_recoverable` is true.",
	  .body = "queue*:boolean delete_recoverable:boolean", .status = 204,
	  .faults = "404 409 503" },
	{ "GET", "/accounts/{name}/quota", quota_route_get, .roles = FOR_STAFF,
	  .summary = "Get an account's quota usage and limits.", .answer = "Quota",
	  .faults = "404 409 503" },
	{ "PUT", "/accounts/{name}/quota", quota_route_put, .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .audit = "changed the quota of {name} ({values})",
	  .summary = "Change some or all quota limits of an account. `storage` is in bytes and is "
		     "rounded up to a multiple of 1024.",
	  .body = "storage:limit messages:limit mailboxes:limit", .answer = "Quota",
	  .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}/quota", quota_route_reset, .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .action = "reset-quota", .audit = "returned the quota of {name} to the default",
	  .summary = "Reset an account's quota limits to the configured defaults.",
	  .answer = "Quota", .faults = "404 409 503" },
	{ "POST", "/accounts/{name}/rename", rename_post, .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .audit = "renamed {name} to {.name}",
	  .summary = "Rename an account, and close its sessions. No mail is moved. The old name "
		     "receives mail and logs in until it is released. A domain token can only "
		     "rename within its domain.",
	  .body = "name*:string", .answer = "name*:string", .faults = "404 409 503" },
	{ "POST", "/accounts/{name}/restore", restore_post,
	  .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER,
	  .audit = "restored deleted messages of {name}",
	  .summary = "Move messages out of the account's folder for deleted mail, or out of the "
		     "Trash or Junk folder with the id `from`. The body is the field `restore` of "
		     "a `TracedMail`. If the folder does not exist, the messages go to INBOX.",
	  .body = "uids*:string folder:string from:integer", .answer = "folder*:string",
	  .faults = "404 409 503" },
	{ "PUT", "/accounts/{name}/role", role_put, .roles = FOR_DOMAIN,
	  .audit = "gave {name} the role {.role}",
	  .summary = "Set an account's role in the web console, and end its console sessions. "
		     "`domain-admin` applies to the account's own domain. Only an operator can "
		     "grant `support` and `operator`, or change an account that has one of them. "
		     "Support cannot change an account that has any role.",
	  .body = "role*:" ACCOUNT_ROLES, .status = 204, .faults = "404 409 503" },
	{ "PUT", "/accounts/{name}/settings", saved_account_put, .extra_body_bytes = 81920,
	  .audit = "restored the settings of {name}", .audit_flags = AUDIT_RESET,
	  .summary = "For `tidemark restore`: give an account that is being restored all settings "
		     "and credentials from a backup, and open it, in one step.",
	  .body = "content*:object", .status = 204, .faults = "404 409 503" },
	{ "PUT", "/accounts/{name}/second-factor", factor_put,
	  .audit = "restored the second factor of {name}", .audit_flags = AUDIT_RESET,
	  .summary = "Restore the second factor that `tidemarkd --passwords` has printed from a "
		     "backup. The account's sessions are closed.",
	  .body = "secret*:string recovery_hashes*:string", .status = 204,
	  .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}/second-factor", factor_delete,
	  .audit = "removed the second factor of {name}", .audit_flags = AUDIT_RESET,
	  .summary = "Remove an account's second factor. Its sessions are closed.", .status = 204,
	  .faults = "404 409 503" },
	{ "PUT", "/accounts/{name}/provider-link", provider_link_put,
	  .audit = "linked {name} to the user {.sub} of the identity provider",
	  .audit_flags = AUDIT_RESET,
	  .summary = "Let the user with this `sub` at openid.issuer sign in to the console as the "
		     "account. Replacing a link ends the account's console sessions.",
	  .body = "sub*:string", .status = 204, .faults = "404 409 503" },
	{ "DELETE", "/accounts/{name}/provider-link", provider_link_delete,
	  .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER,
	  .audit = "removed the link of {name} to the identity provider",
	  .summary = "Remove the link, and end the account's console sessions. The next sign-in "
		     "links an account again that has no role and no local password.",
	  .status = 204, .faults = "404 409 503" },
	{ "GET", "/accounts/{name}/trace", trace_get, .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER,
	  .is_lengthy = true, .audit = "viewed the subjects and senders of the messages of {name}",
	  .summary =
		  "Show what happened to each message, the most recent first. `since` is the "
		  "start of the history, and `total` is the number of matches. Only "
		  "`complete` adds the fields from `folders` on. `matching` counts the messages "
		  "that match at any time, and `nameless` all of which nothing but steps is "
		  "known. `at_limit` is the last time when too many deliveries failed to record "
		  "them all, or 0. `truncated` is true if the history is too long to be followed "
		  "whole.",
	  .query = trace_query,
	  .answer = "name*:string since*:time total*:integer mails*:[TracedMail] "
		    "next:integer folder_steps*:[Step] folders:[HistoryFolder] matching:integer "
		    "nameless:integer at_limit:time actions:[ActionCount] truncated:boolean",
	  .faults = "404 409 503" },
	{ "GET", "/accounts/{name}/vacation", vacation_route_get,
	  .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER,
	  .summary = "Get an account's vacation reply.", .answer = "Vacation",
	  .faults = "404 409 503" },
	{ "PUT", "/accounts/{name}/vacation", vacation_route_put,
	  .roles = FOR_DOMAIN | FOR_SUPPORT | FOR_OWNER,
	  .audit = "changed the vacation reply of {name}",
	  .summary = "Change an account's vacation reply. Omitted keys are left unchanged.",
	  .body = "isEnabled:boolean fromDate:string? toDate:string? subject:string? "
		  "textBody:string? htmlBody:string?",
	  .answer = "Vacation", .faults = "404 409 503" },
	{ "DELETE", "/former-names/{name...}", former_name_delete,
	  .roles = FOR_DOMAIN | FOR_SUPPORT, .audit = "released the former name {name}",
	  .summary = "Release a former name of a renamed account, so that it can be used again.",
	  .status = 204, .faults = "404 409 503" },
	{ "GET", "/aliases", alias_list, .roles = FOR_STAFF,
	  .summary = "List the aliases by name. A domain token sees only the aliases of its "
		     "domain.",
	  .query = alias_query, .answer = "aliases*:[ListedAlias] next:string",
	  .faults = "400 503" },
	{ "POST", "/aliases", aliases_post, .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .audit = "created the alias {name} for {.targets}",
	  .summary = "Create an alias with 1 to 100 targets: accounts, other aliases or outside "
		     "addresses. The accounts among them may send as the alias.",
	  .body = "name*:string targets*:[string]", .status = 201, .answer = "Alias",
	  .faults = "409 503" },
	{ "GET", "/aliases/{name...}", aliases_get, .roles = FOR_STAFF,
	  .summary = "Get an alias, and check whether its mail is delivered.", .answer = "Alias",
	  .faults = "404 409 503" },
	{ "PUT", "/aliases/{name...}", aliases_put, .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .audit = "set the targets of the alias {name} to {.targets}",
	  .summary = "Replace the targets of an alias. Its `deleted_targets` are removed, unless "
		     "the request lists them.",
	  .body = "targets*:[string] deleted_targets:[string]", .answer = "Alias",
	  .faults = "404 409 503" },
	{ "DELETE", "/aliases/{name...}", aliases_delete, .roles = FOR_DOMAIN | FOR_SUPPORT,
	  .audit = "deleted the alias {name}", .summary = "Delete an alias.", .status = 204,
	  .faults = "404 409 503" },
	{ "GET", "/tokens", token_list,
	  .summary = "List the tokens that are stored in the cluster.", .query = token_query,
	  .answer = "tokens*:[Token] next:string", .faults = "400 503" },
	{ "POST", "/tokens", token_post,
	  .audit = "created the token {.name} with the rights {.rights}",
	  .summary = "Create a token. `rights` is read, all or domain:example.org. The token "
		     "cannot be retrieved again.",
	  .body = "name*:string rights*:string", .status = 201,
	  .answer = "name*:string rights*:string created*:time created_by*:string? "
		    "last_used*:time? token*:string",
	  .faults = "409 503" },
	{ "DELETE", "/tokens/{token...}", token_delete, .audit = "revoked the token {item}",
	  .summary = "Revoke a token.", .status = 204, .faults = "404 503" },
	{ "GET", "/audit", audit_get, .roles = FOR_DOMAIN, .is_lengthy = true,
	  .summary = "List the entries of the audit log, the newest first. A domain token sees "
		     "only those of its domain.",
	  .query = audit_query, .answer = "entries*:[AuditEntry] next:string",
	  .faults = "400 409 503" },
	{ "GET", "/busy", busy_get, .roles = FOR_STAFF,
	  .summary = "List the commands and bytes on this node since midnight UTC, per account and "
		     "service. A domain token sees only the accounts of its domain.",
	  .answer = "accounts*:[Busy]" },
	{ "GET", "/erasures/{id...}", erasure_get,
	  .summary = "Get the progress of an erasure. A node that has missed the erasure, or has "
		     "restarted, starts it now.",
	  .answer = "Erasure", .faults = "409 503" },
	{ "GET", "/sharing", sharing_get, .roles = FOR_READ_ONLY,
	  .summary = "List the accounts that share mailboxes with all users although they are not "
		     "in `sharing.accounts`.",
	  .answer = "anyone*:[string]", .faults = "503" },
	{ "GET", "/cluster", cluster_get, .roles = FOR_READ_ONLY,
	  .summary = "Get this node's view of the partitions, the nodes and etcd. Later versions "
		     "may add fields.",
	  .answer = "node*:integer cluster*:string boot*:string partition_count*:integer "
		    "protocol*:integer ready*:boolean why*:string min_insync:integer "
		    "copies:integer replace_after_ms:integer nodes:[object] placer:object "
		    "boots:[string] coordinator*:object partitions*:[object] elsewhere*:[object] "
		    "probes*:object repairing:boolean orchestrated:boolean standby:Standby "
		    "placement:Placement",
	  .faults = "503" },
	{ "GET", "/cluster/health", health_get, .roles = FOR_READ_ONLY,
	  .summary = "Get the problems of the cluster with advice, its nodes, and the partitions "
		     "that are moving. `time` is in milliseconds since 1970. `healthy` ignores "
		     "warnings.",
	  .answer = "time*:integer node*:integer healthy*:boolean partition_count*:integer "
		    "problems*:[Problem] nodes*:[NodeHealth] moving*:[Move] standby:Standby "
		    "backups:Backups placement:Placement",
	  .faults = "503" },
	{ "GET", "/cluster/reach", reach_get, .roles = FOR_READ_ONLY,
	  .summary = "List the nodes that cannot reach each other.", .answer = "nodes*:[Reach]",
	  .faults = "503" },
	{ "GET", "/cluster/owner/{name...}", cluster_get_owner, .roles = FOR_READ_ONLY,
	  .summary = "Get the partition of an account, and the leader of that partition.",
	  .answer = "partition*:integer leader*:integer", .faults = "503" },
	{ "POST", "/cluster/nodes/{id...}", cluster_post_node,
	  .audit = "set the state of node {item} to {.state}",
	  .summary = "Change the state of a node. Prefer `tidemark node`, which waits for the "
		     "result and prints the next step. The states `aside` and `not-aside` are "
		     "independent of the others.",
	  .body = "state*:member|draining|removed|lost|aside|not-aside", .status = 204,
	  .faults = "404 409 503" },
	{ "GET", "/cluster/plan", cluster_get_plan, .roles = FOR_READ_ONLY,
	  .summary =
		  "Get the moves that are due, or that a change would cause. It changes nothing.",
	  .query = plan_query, .answer = "Placement", .faults = "400 404 503" },
	{ "POST", "/cluster/balance", cluster_post_balance,
	  .audit = "set the cluster to balance by {.by}",
	  .summary = "Place replicas in proportion to the nodes' weights, or in equal numbers.",
	  .body = "by*:size|count", .status = 204, .faults = "409 503" },
	{ "POST", "/cluster/weights/{id...}", cluster_post_weight,
	  .audit = "changed the weight of node {item}",
	  .summary = "Set the weight of a node. With null, it is the size of the node's disk.",
	  .body = "bytes*:bytes?", .status = 204, .faults = "404 409 503" },
	{ "POST", "/cluster/accept", cluster_post_accept,
	  .audit = "recovered the cluster after etcd had lost data",
	  .summary = "Recover the cluster after etcd has lost data. The field `etcd` is the URL "
		     "of the new etcd. Prefer `tidemark node recover`.",
	  .body = "etcd:string", .status = 204, .faults = "409 503" },
	{ "POST", "/cluster/finalize", cluster_post_finalize, .audit = "finalized the upgrade",
	  .summary = "Finalize an upgrade after all nodes have been upgraded. Prefer `tidemark "
		     "node finalize`.",
	  .status = 204, .faults = "409 503" },
	{ "GET", "/standby", standby_get, .roles = FOR_READ_ONLY,
	  .summary = "Get the state and the lag of the standby, which also serves this route.",
	  .answer = "Standby", .faults = "503" },
	{ "POST", "/standby", standby_post, .audit = "created a token for a standby",
	  .summary = "Let one standby join within an hour, with the token HOST:PORT/KEY. It adds "
		     "`config_content` to its configuration file.",
	  .body = "config_content:string", .status = 201, .answer = "key*:string port*:integer",
	  .faults = "409 503" },
	{ "DELETE", "/standby", standby_delete, .audit = "removed the standby",
	  .summary = "Remove the standby, or revoke its token.", .status = 204,
	  .faults = "409 503" },
	{ "POST", "/standby/resume", standby_post_resume,
	  .audit = "canceled the switch to the standby",
	  .summary =
		  "Accept changes again after an unfinished switch. A retired site needs `force`.",
	  .body = "force:boolean", .status = 204, .faults = "409 503" },
	{ "GET", "/cold", cold_get, .roles = FOR_READ_ONLY,
	  .summary = "Get each node's report on the old mail in object stores, without a request "
		     "to a store.",
	  .answer = "Cold" },
	{ "POST", "/cold/check", cold_post_check, .audit_flags = AUDIT_NEVER,
	  .summary = "Start comparing the stores with the nodes' data, on all reachable nodes. "
		     "With `read`, also verify every pack. `GET /cold` shows the progress and the "
		     "result.",
	  .body = "read:boolean", .status = 202, .answer = "Cold" },
	{ "GET", "/scrub", scrub_get, .roles = FOR_READ_ONLY,
	  .summary = "Get the progress of the scrubber and the known damage of each node. "
		     "`silent` lists the nodes that did not answer. Until an upgrade is "
		     "finalized, only this node answers.",
	  .answer = "node*:integer nodes*:[Scrub] silent*:[integer] imap:ImapListener" },
	{ "POST", "/scrub", scrub_post, .audit_flags = AUDIT_NEVER,
	  .summary = "Verify all data now, and repair the damage: on the node `node`, or else on "
		     "all reachable nodes.",
	  .body = "node:integer", .status = 202, .faults = "404 503" },
	{ "GET", "/copy", copy_get,
	  .summary = "Get the state of the copy of the data directory that `tidemark backup` uses. "
		     "`clocks` has the current `time` of each clock that the node has seen, `age` "
		     "seconds ago.",
	  .answer = "state*:none|in-work|ready|failed directory*:string error*:string "
		    "uidvalidity*:integer after*:string clocks*:[object]" },
	{ "POST", "/copy", copy_post, .audit_flags = AUDIT_NEVER,
	  .summary = "Start making a copy of the data directory.", .status = 202,
	  .faults = "409 503" },
	{ "PUT", "/copy", copy_put, .audit_flags = AUDIT_NEVER,
	  .summary = "Record that a backup was made from the copy. `oldest` is the time of the "
		     "oldest retained backup. `complete` is false if the backup lacks mail or has "
		     "damaged files.",
	  .body = "taken*:string oldest:time complete:boolean", .status = 204,
	  .faults = "404 409 503" },
	{ "DELETE", "/copy", copy_delete, .audit_flags = AUDIT_NEVER,
	  .summary = "Remove the copy of the data directory.", .status = 204,
	  .faults = "404 409 503" },
	{ "GET", "/chunks/{name}/{id...}", chunk_route,
	  .summary = "Get one stored chunk of a message, for `tidemark restore`. Its ID is "
		     "EMAILID-N. N counts from 0, and the MIME structure follows the body. `size` "
		     "is that of the message, and `content` is base64, or null if the chunk is "
		     "unreadable.",
	  .answer = "size*:integer chunks*:integer content*:string?", .faults = "404 409 503" },
	{ "PUT", "/chunks/{name}/{id...}", chunk_route, .audit_flags = AUDIT_NEVER,
	  .summary = "Heal a message in place: store one chunk again on all replicas, as GET has "
		     "returned it from a backup. The status is 409 if it contradicts what is "
		     "known of the message.",
	  .body = "size*:integer content*:string",
	  .extra_body_bytes = (size_t)MESSAGE_CHUNK_BYTES / 3 * 4, .status = 204,
	  .faults = "404 409 503" },
};

const struct admin_api admin_api = { operations, G_N_ELEMENTS(operations), admin_unmatched, NULL };
