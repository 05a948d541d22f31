#include "server/console/console_routes.h"

#include "server/admin/reports/scope_json.h"
#include "server/admin/routes/account_routes.h"
#include "server/admin/routes/api.h"

#include <glib.h>

#define PROVIDER_RESPONSE "flow_token*:string state*:string authorization_code*:string iss:string"

static const struct operation operations[] = {
	{ "POST", "/session", session_post, .roles = FOR_ALL_ROLES, .audit_flags = AUDIT_NEVER,
	  .summary =
		  "Sign in with `name` and `password`, or with `token`. The response sets the "
		  "session's cookie. An account with a second factor also needs a TOTP or recovery "
		  "`code`; without one, the 401 response has `code_required`. After "
		  "/session/provider, send `flow_token` with the provider's `state`, `iss` and "
		  "`authorization_code`. A 401 response then has a new `flow_token` to send with "
		  "`code`, or `fresh_required` if the sign-in must be repeated with `fresh`.",
	  .body = "name:string password:string code:string token:string flow_token:string "
		  "state:string authorization_code:string iss:string",
	  .answer = "ConsoleSession", .faults = "409 429 503" },
	{ "POST", "/session/provider", session_begin_provider, .roles = FOR_ALL_ROLES,
	  .audit_flags = AUDIT_NEVER,
	  .summary = "Begin a sign-in through the identity provider. This needs no session. With "
		     "`fresh`, the user must authenticate there again.",
	  .body = "fresh:boolean", .answer = "ProviderFlow", .faults = "409 429 503" },
	{ "GET", "/session", session_get, .roles = FOR_ALL_ROLES,
	  .summary = "Get the current session.", .answer = "ConsoleSession", .faults = "429 503" },
	{ "DELETE", "/session", session_delete, .roles = FOR_ALL_ROLES, .audit_flags = AUDIT_NEVER,
	  .summary = "Sign out. The status is 202 if the cluster cannot store the sign-out yet.",
	  .status = 204, .faults = "503" },
	{ "GET", "/me", me_get, .roles = FOR_USER,
	  .summary = "Get the usage, sessions and logins of the user's own account, as in "
		     "`Account`.",
	  .answer =
		  "name*:string quota*:Quota folders*:[Folder] sessions*:[Session] "
		  "more_sessions*:integer logins*:[Happening] failures*:[Happening] "
		  "forwarding*:Forwarding paused:[string] scope:string second_factor:SecondFactor "
		  "provider_link:ProviderLink password*:boolean password_set*:time? "
		  "password_set_by*:string? password_last_used*:time? app_passwords*:[AppPassword]",
	  .faults = "503" },
	{ "PUT", "/me/password", me_put_password, .roles = FOR_USER,
	  .audit = "changed their password",
	  .summary = "Change the user's password, and end all sessions. This is refused if the "
		     "user has signed in with an application password, or if another server "
		     "checks the password.",
	  .body = "old_password*:string password*:string", .status = 204, .faults = "429 503" },
	{ "POST", "/me/app-passwords", me_post_app_password, .roles = FOR_USER,
	  .audit = "created the application password \"{.name}\"",
	  .summary = "Add an application password. This is refused if the user has signed in with "
		     "one. The request's `password` is the user's main password.",
	  .body = "name*:string password*:string scope:" LOGIN_SCOPES,
	  .answer = "name*:string password*:string", .faults = "409 429 503" },
	{ "DELETE", "/me/app-passwords/{app...}", me_delete_app_password, .roles = FOR_USER,
	  .audit = "revoked the application password \"{item}\"",
	  .summary = "Revoke an application password, and end all other sessions. This is refused "
		     "if the user has signed in with one.",
	  .answer = "name*:string", .faults = "404 409 503" },
	{ "POST", "/me/second-factor", me_begin_factor, .roles = FOR_USER,
	  .audit_flags = AUDIT_NEVER,
	  .summary = "Generate a TOTP secret in base32, without changing the account. `qr_code` "
		     "has the rows of a QR code for `uri`, with 1 for black.",
	  .body = "password*:string", .answer = "secret*:string uri*:string qr_code*:[string]",
	  .faults = "409 429 503" },
	{ "PUT", "/me/second-factor", me_enable_factor, .roles = FOR_USER,
	  .audit = "set up a second factor",
	  .summary = "Enable the second factor with that secret and its current code, and end all "
		     "other sessions. The recovery codes are shown only once.",
	  .body = "password*:string secret*:string code*:string",
	  .answer = "recovery_codes*:[string]", .faults = "409 429 503" },
	{ "POST", "/me/second-factor/recovery-codes", me_renew_recovery_codes, .roles = FOR_USER,
	  .audit = "created new recovery codes", .summary = "Replace the user's recovery codes.",
	  .body = "password*:string code*:string", .answer = "recovery_codes*:[string]",
	  .faults = "409 429 503" },
	{ "POST", "/me/second-factor/remove", me_remove_factor, .roles = FOR_USER,
	  .audit = "removed the second factor",
	  .summary = "Remove the user's second factor, and end all other sessions.",
	  .body = "password*:string code*:string", .status = 204, .faults = "409 429 503" },
	{ "POST", "/me/confirmation", me_begin_confirmation, .roles = FOR_USER,
	  .audit_flags = AUDIT_NEVER,
	  .summary = "Have the identity provider authenticate the session's user again.",
	  .answer = "ProviderFlow", .faults = "409 429 503" },
	{ "PUT", "/me/confirmation", me_finish_confirmation, .roles = FOR_USER,
	  .audit_flags = AUDIT_NEVER,
	  .summary = "Exchange the provider's response for a confirmation. For `seconds`, this "
		     "session can send it in place of the user's current password.",
	  .body = PROVIDER_RESPONSE, .answer = "confirmation*:string seconds*:integer",
	  .faults = "409 429 503" },
	{ "POST", "/me/provider-link", me_begin_link, .roles = FOR_USER, .audit_flags = AUDIT_NEVER,
	  .summary = "Begin to link the user's account to the identity provider.",
	  .body = "password*:string", .answer = "ProviderFlow", .faults = "409 429 503" },
	{ "PUT", "/me/provider-link", me_finish_link, .roles = FOR_USER,
	  .audit = "linked their account to the identity provider",
	  .summary = "Link the account to the user in the provider's response, who must have the "
		     "account's name there.",
	  .body = PROVIDER_RESPONSE, .status = 204, .faults = "409 429 503" },
	{ "POST", "/me/secure", me_post_secure, .roles = FOR_USER, .audit = "secured their account",
	  .summary = "Secure the user's account, as /accounts/{name}/secure does. The response "
		     "sets a new cookie.",
	  .body = "old_password*:string password:string", .answer = "Secured",
	  .faults = "409 429 503" },
	{ "POST", "/me/sign-out", account_kick, .roles = FOR_USER, .audit = "signed out everywhere",
	  .summary = "End all sessions of the user, including this one.", .status = 204,
	  .faults = "409 503" },
	{ "GET", "/me/settings", me_get_settings, .roles = FOR_USER,
	  .summary = "Get the settings for a mail client, the preferred servers first.",
	  .answer = "username*:string servers*:[ClientServer]" },
	{ "GET", "/me/apple-profile", me_get_apple_profile, .roles = FOR_USER,
	  .summary = "Get a configuration profile for Apple devices, without a password. `profile` "
		     "is the text of the .mobileconfig file.",
	  .answer = "profile*:string", .faults = "409" },
	{ "POST", "/me/apple-profile", me_post_apple_profile, .roles = FOR_USER,
	  .audit = "created the application password \"{.name}\" for an Apple device",
	  .summary = "Add an application password, as /me/app-passwords does, and get a "
		     "configuration profile that contains it. It cannot be retrieved again.",
	  .body = "name*:string password*:string", .answer = "profile*:string",
	  .faults = "409 429 503" },
};

static const struct unmatched_rule unmatched[] = {
	{ "/session", FOR_ALL_ROLES, FOR_ALL_ROLES },
	{ "/session/provider", FOR_ALL_ROLES, FOR_ALL_ROLES },
	{ OWN_ACCOUNT_PATH "/{rest...}", FOR_USER, FOR_USER },
	{ OWN_ACCOUNT_PATH, FOR_USER, FOR_USER },
	{ 0 },
};

const struct admin_api console_api = { operations, G_N_ELEMENTS(operations), unmatched,
				       &admin_api };
