#include "server/console/console_routes.h"

#include "server/admin/routes/account_routes.h"
#include "server/admin/routes/api.h"

#include <glib.h>

static const struct operation operations[] = {
	{ "POST", "/session", session_post, .roles = FOR_ALL_ROLES,
	  .summary = "Sign in with `name` and `password`, or with `token`. The response sets the "
		     "session's cookie.",
	  .body = "name:string password:string token:string", .answer = "ConsoleSession",
	  .faults = "429 503" },
	{ "GET", "/session", session_get, .roles = FOR_ALL_ROLES,
	  .summary = "Get the current session.", .answer = "ConsoleSession", .faults = "429 503" },
	{ "DELETE", "/session", session_delete, .roles = FOR_ALL_ROLES, .summary = "Sign out.",
	  .status = 204, .faults = "503" },
	{ "GET", "/me", me_get, .roles = FOR_USER,
	  .summary = "Get the usage, sessions and logins of the user's own account, as in "
		     "`Account`.",
	  .answer = "name*:string quota*:Quota folders*:[Folder] sessions*:[Session] "
		    "more_sessions*:integer logins*:[Happening] failures*:[Happening] "
		    "app_passwords*:[AppPassword]",
	  .faults = "503" },
	{ "PUT", "/me/password", me_put_password, .roles = FOR_USER,
	  .summary = "Change the user's password, and end all sessions. This is refused if the "
		     "user has signed in with an application password, or if another server "
		     "checks the password.",
	  .body = "old_password*:string password*:string", .status = 204, .faults = "429 503" },
	{ "POST", "/me/app-passwords", me_post_app_password, .roles = FOR_USER,
	  .summary = "Add an application password. This is refused if the user has signed in with "
		     "one.",
	  .body = "name*:string", .answer = "name*:string password*:string", .faults = "409 503" },
	{ "DELETE", "/me/app-passwords/{app...}", me_delete_app_password, .roles = FOR_USER,
	  .summary = "Revoke an application password, and end all other sessions. This is refused "
		     "if the user has signed in with one.",
	  .answer = "name*:string", .faults = "404 409 503" },
	{ "POST", "/me/sign-out", account_kick, .roles = FOR_USER,
	  .summary = "End all sessions of the user, including this one.", .status = 204,
	  .faults = "409 503" },
	{ "GET", "/me/vacation", me_get_vacation, .roles = FOR_USER,
	  .summary = "Get the user's vacation reply.", .answer = "Vacation", .faults = "409 503" },
	{ "PUT", "/me/vacation", me_put_vacation, .roles = FOR_USER,
	  .summary = "Change the user's vacation reply. Omitted keys are left unchanged.",
	  .body = "isEnabled:boolean fromDate:string? toDate:string? subject:string? "
		  "textBody:string? htmlBody:string?",
	  .answer = "Vacation", .faults = "409 503" },
	{ "GET", "/me/settings", me_get_settings, .roles = FOR_USER,
	  .summary = "Get the settings for a mail client, the preferred servers first.",
	  .answer = "username*:string servers*:[ClientServer]" },
};

static const struct unmatched_rule unmatched[] = {
	{ "/session", FOR_ALL_ROLES, FOR_ALL_ROLES },
	{ OWN_ACCOUNT_PATH "/{rest...}", FOR_USER, FOR_USER },
	{ OWN_ACCOUNT_PATH, FOR_USER, FOR_USER },
	{ 0 },
};

const struct admin_api console_api = { operations, G_N_ELEMENTS(operations), unmatched,
				       &admin_api };
