/* show_odd.c: a function for each section of the answer. People should read first what the first of
 * checks[] say. */
#include "server/admin/reports/show_odd.h"

#include "server/admin/reports/admin_json.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"

#include <glib.h>
#include <stdarg.h>
#include <stdbool.h>
#include <string.h>

enum {
	FULL_PERCENT = 90,
	MANY_FAILURES = 3,
	OF_KIND_MAX = 8,
	TIME_BYTES = 32,
	NUMBER_BYTES = 32,
	WHEN_BYTES = 80,
	RENUMBERED_SECONDS = 3600, /* UIDVALIDITYs may be so much ahead of the time */
	RECENT_SECONDS = 7 * 86400 /* older events cause no warning */
};

/* ---- words ---- */

static void say(json_t *odd, const char *what, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

static void say(json_t *odd, const char *what, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	char *text = g_strdup_vprintf(format, args);
	va_end(args);
	(void)json_array_append_new(odd, json_pack("{s:s, s:s}", "what", what, "text", text));
	g_free(text);
}

static const char *string_of(const json_t *j, const char *key)
{
	const char *s = json_string_value(json_object_get(j, key));

	return s == NULL ? "" : s;
}

/* As the server's clock shows it; of today without the date. */
static const char *time_text(json_int_t when, char ret[static TIME_BYTES])
{
	GDateTime *now = g_date_time_new_now_local();
	GDateTime *t = g_date_time_new_from_unix_local(when);
	bool today = t != NULL && g_date_time_get_year(t) == g_date_time_get_year(now) &&
		     g_date_time_get_day_of_year(t) == g_date_time_get_day_of_year(now);
	char *text = t == NULL ? NULL : g_date_time_format(t, today ? "%H:%M" : "%Y-%m-%d %H:%M");

	(void)g_strlcpy(ret, text == NULL ? "?" : text, TIME_BYTES);
	g_free(text);
	g_date_time_unref(now);
	if (t != NULL)
		g_date_time_unref(t);
	return ret;
}

static const char *time_of(const json_t *j, const char *key, char ret[static TIME_BYTES])
{
	return time_text(admin_json_number(j, key), ret);
}

/* "at 10:15", or "3 times, last at 10:15" */
static const char *when_of(const json_t *one, char ret[static WHEN_BYTES])
{
	char last[TIME_BYTES];
	long long times = admin_json_number(one, "times");

	(void)time_of(one, "last", last);
	if (times == 1)
		(void)g_snprintf(ret, WHEN_BYTES, "at %s", last);
	else
		(void)g_snprintf(ret, WHEN_BYTES, "%lld times, most recently at %s", times, last);
	return ret;
}

/* "at 10:15", or "between 09:00 and 10:15" */
static const char *period_of(const json_t *one, char ret[static WHEN_BYTES])
{
	char first[TIME_BYTES], last[TIME_BYTES];

	if (strcmp(time_of(one, "first", first), time_of(one, "last", last)) == 0)
		(void)g_snprintf(ret, WHEN_BYTES, "at %s", last);
	else
		(void)g_snprintf(ret, WHEN_BYTES, "between %s and %s", first, last);
	return ret;
}

static bool is_recent(const json_t *one)
{
	return admin_json_number(one, "last") > clock_real_seconds() - RECENT_SECONDS;
}

/* 20,000 */
static const char *count_of(json_int_t n, char ret[static NUMBER_BYTES])
{
	char digits[NUMBER_BYTES];
	size_t length = (size_t)g_snprintf(digits, sizeof(digits), "%lld", (long long)n);
	char *to = ret;

	for (size_t i = 0; i < length && to < ret + NUMBER_BYTES - 2; i++) {
		if (i > 0 && (length - i) % 3 == 0)
			*to++ = ',';
		*to++ = digits[i];
	}
	*to = '\0';
	return ret;
}

/* "Roundcube 1.6 from 192.0.2.7" */
static char *who_of(const json_t *one)
{
	const char *program = string_of(one, "program"), *address = string_of(one, "address");
	const char *service = string_of(one, "service");

	if (*program == '\0')
		program = strcmp(service, "pop3") == 0   ? "a POP3 client"
			  : strcmp(service, "rule") == 0 ? "the folder's retention rule"
			  : *service == '\0'             ? "a client or the server"
							 : "a client";
	return *address == '\0' ? g_strdup(program)
				: g_strdup_printf("%s from %s", program, address);
}

/* ---- logins ---- */

static void check_access(const json_t *a, json_t *odd)
{
	const json_t *departed = json_object_get(a, "departed");

	if (departed != NULL)
		say(odd, "departed", "The user has departed, and cannot log in: %s according to %s",
		    string_of(departed, "how"), string_of(departed, "server"));
	if (json_is_string(json_object_get(a, "blocked")))
		say(odd, "blocked", "The account is blocked: %s", string_of(a, "blocked"));
	if (json_is_true(json_object_get(a, "pause_forwarding")))
		say(odd, "paused",
		    "Forwarding and automatic replies are paused until the block ends.");
	if (json_array_size(json_object_get(a, "paused")) > 0)
		say(odd, "paused",
		    "Securing has paused settings that send mail, until they are confirmed "
		    "(tidemark account review).");
	if (json_is_true(json_object_get(a, "suspended")))
		say(odd, "suspended",
		    "The account's domain is suspended (tidemark domain resume).");
}

static const char *reason_of(const char *what)
{
	static const char *const reasons[][2] = {
		{ "password", "the password is wrong" },
		{ "blocked", "the account is blocked" },
		{ "network", "the client's address is not in the account's allowed networks "
			     "(tidemark account networks)" },
		{ "scope",
		  "the scope of the account or application password excludes this service" },
		{ "scram-no-verifier",
		  "the client chose SCRAM, which cannot verify an imported hash or an external "
		  "password (remove it from auth.mechanisms)" },
		{ "scram-app-password",
		  "the client chose SCRAM, which cannot verify an application password (remove it "
		  "from auth.mechanisms), or the password is wrong" },
		{ "other-server", "the external authentication server did not answer" },
		{ "needs-app-password",
		  "an application password is needed because of the second factor" },
		{ "revoked-app-password", "the application password has been revoked" },
		{ "needs-main-password", "an application password cannot open the console" },
		{ "code", "the password was right, but the second factor was not" },
		{ "refused-elsewhere", "the external authentication server rejected the login" },
		{ "expired", "the password has expired" },
		{ "token", "the token is not valid" },
		{ "provider", "the sign-in through the identity provider was refused" },
		{ "tls", "the client did not use TLS" },
		{ "too-many", "there were too many concurrent login attempts" },
		{ "sessions", "the account has too many sessions (limits.sessions-per-account)" },
		{ "unavailable", "the account could not be read" },
		{ "not-allowed", "the user is not allowed to log in as another account" },
		{ "mechanism",
		  "the client requested an authentication mechanism that is not offered" },
		{ "no-account", "no account has this name" },
	};

	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
		if (strcmp(reasons[i][0], what) == 0)
			return reasons[i][1];
	return what;
}

static bool is_other_name(const json_t *a, const char *tried)
{
	return *tried != '\0' && strcmp(tried, string_of(a, "name")) != 0;
}

static void check_tried(const json_t *a, const json_t *f, json_t *odd)
{
	const char *tried = string_of(f, "tried"), *name = string_of(a, "name");
	char when[WHEN_BYTES];

	say(odd, "wrong-name",
	    "A client at %s tried to log in as %s, but no account has that name; this account's "
	    "name is %s (%s)",
	    string_of(f, "address"), tried, name, when_of(f, when));
}

/* Who has typed a password wrong once and got in later needs no help. */
static bool is_over(const json_t *a, const json_t *f)
{
	size_t at;
	const json_t *login;

	json_array_foreach (json_object_get(a, "logins"), at, login) {
		if (strcmp(string_of(login, "address"), string_of(f, "address")) == 0 &&
		    admin_json_number(login, "last") > admin_json_number(f, "last"))
			return true;
	}
	return false;
}

static void check_failures(const json_t *a, json_t *odd)
{
	char first[TIME_BYTES], last[TIME_BYTES];
	size_t at;
	const json_t *f;

	json_array_foreach (json_object_get(a, "failures"), at, f) {
		long long times = admin_json_number(f, "times");

		if (is_other_name(a, string_of(f, "tried")))
			check_tried(a, f, odd);
		else if (times >= MANY_FAILURES)
			say(odd, "logins-fail",
			    "Logins from %s failed %lld times since %s, most recently at %s: %s%s",
			    string_of(f, "address"), times, time_of(f, "first", first),
			    time_of(f, "last", last), reason_of(string_of(f, "what")),
			    strcmp(string_of(f, "what"), "password") == 0
				    ? "; a phone or mail client may still have an old password"
				    : "");
		else if (!is_over(a, f))
			say(odd, "login-failed", "The last login from %s failed at %s: %s",
			    string_of(f, "address"), time_of(f, "last", last),
			    reason_of(string_of(f, "what")));
	}
}

/* ---- room ---- */

/* The folder that holds the most of it. */
static const json_t *largest(const json_t *a, const char *what)
{
	const json_t *best = NULL, *f;
	size_t at;

	json_array_foreach (json_object_get(a, "folders"), at, f) {
		if (json_is_true(json_object_get(f, "deleted_mail"))) /* counts nowhere */
			continue;
		if (best == NULL || admin_json_number(f, what) > admin_json_number(best, what))
			best = f;
	}
	return best;
}

static void check_resource(const json_t *a, const char *name, const char *of_folder, json_t *odd)
{
	const json_t *q = json_object_get(json_object_get(a, "quota"), name);
	json_int_t used = admin_json_number(q, "used"), limit = admin_json_number(q, "limit");
	const json_t *most = of_folder == NULL ? NULL : largest(a, of_folder);
	char *holds = NULL;

	if (limit <= 0 || (double)used * 100 < (double)limit * FULL_PERCENT)
		return;
	if (most != NULL && used > 0)
		holds = g_strdup_printf("; the folder %s accounts for %.0f %% of the usage",
					string_of(most, "name"),
					(double)admin_json_number(most, of_folder) * 100 /
						(double)used);
	say(odd, "quota", "The account is at %.0f %% of its quota for %s%s",
	    (double)used * 100 / (double)limit, name, holds == NULL ? "" : holds);
	g_free(holds);
}

static void check_quota(const json_t *a, json_t *odd)
{
	check_resource(a, "storage", "bytes", odd);
	check_resource(a, "messages", "messages", odd);
	check_resource(a, "mailboxes", NULL, odd);
}

/* ---- folders ---- */

static void say_invisible(json_t *odd, const char *owner, const char *folder, const char *who,
			  const char *why)
{
	static const char *const reasons[][2] = {
		{ "declined", "%s has hidden the shared folder %s of %s; subscribing to the folder "
			      "makes it visible again" },
		{ "lookup-missing",
		  "%s cannot see the folder %s of %s: the lookup right (l) is missing" },
		{ "paused", "%s cannot see the folder %s of %s: securing has paused the share" },
		{ "earlier-account", "%s cannot see the folder %s of %s: it was shared with an "
				     "earlier account of the same name; share it again" },
		{ "no-account", "%s cannot see the folder %s of %s: the account it is shared with "
				"does not exist" },
		{ "sharing-off",
		  "%s cannot see the folder %s of %s: sharing is turned off (sharing.with)" },
		{ "parent-hidden", "%s has access to the folder %s of %s, but not to its parent "
				   "folder: some clients show neither folder" },
		{ "not-subscribed", "%s has not subscribed to the folder %s of %s: some clients "
				    "show only subscribed folders" },
	};

	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++) {
		if (strcmp(reasons[i][0], why) != 0)
			continue;
		char **parts = g_strsplit(reasons[i][1], "%s", 4);

		say(odd, "share-hidden", "%s%s%s%s%s%s%s", parts[0], who, parts[1], folder,
		    parts[2], owner, parts[3]);
		g_strfreev(parts);
	}
}

static void check_shares(const json_t *a, json_t *odd)
{
	const json_t *f, *share;
	size_t at, i;

	json_array_foreach (json_object_get(a, "folders"), at, f) {
		json_array_foreach (json_object_get(f, "shared_with"), i, share)
			say_invisible(odd, string_of(a, "name"), string_of(f, "name"),
				      string_of(share, "who"), string_of(share, "why"));
	}
	json_array_foreach (json_object_get(a, "shared_by_others"), at, f)
		say_invisible(odd, string_of(f, "owner"), string_of(f, "folder"),
			      string_of(a, "name"), string_of(f, "why"));
}

static void check_folders(const json_t *a, json_t *odd)
{
	const json_t *f;
	size_t at;

	json_array_foreach (json_object_get(a, "folders"), at, f) {
		if (*string_of(f, "special_use") != '\0' &&
		    !json_is_true(json_object_get(f, "subscribed")))
			say(odd, "not-subscribed",
			    "The folder %s (%s) is not subscribed: some clients will hide it or "
			    "create a duplicate",
			    string_of(f, "name"), string_of(f, "special_use"));
	}
}

/* ---- mails ---- */

/* "a client from 192.0.2.7 at 10:15" is `by`. */
static void say_messages(json_t *odd, const json_t *c, const char *by, bool is_recoverable)
{
	const char *what = string_of(c, "what");
	json_int_t count = admin_json_number(c, "messages");
	bool is_move = strcmp(what, "moved") == 0;
	char n[NUMBER_BYTES];
	const char *verb = is_move                        ? "moved"
			   : strcmp(what, "removed") == 0 ? "moved or deleted"
			   : is_recoverable               ? "deleted"
							  : "permanently deleted";

	say(odd, what, "%s %s %s (%s) by %s%s", count_of(count, n),
	    count == 1 ? "message was" : "messages were", verb, string_of(c, "detail"), by,
	    is_move && json_is_true(json_object_get(c, "large"))
		    ? ": clients will download them again"
		    : "");
}

static void say_change(json_t *odd, const json_t *c, bool is_recoverable)
{
	const char *what = string_of(c, "what"), *detail = string_of(c, "detail");
	char when[WHEN_BYTES];
	char *who = who_of(c);
	char *by = g_strconcat(who, " ", period_of(c, when), NULL);

	if (strcmp(what, "folder-deleted") == 0 && *string_of(c, "guest") != '\0')
		say(odd, "folder-deleted", "A folder was deleted (%s) by %s", detail, by);
	else if (strcmp(what, "folder-deleted") == 0)
		say(odd, "folder-deleted", "Folder %s was deleted by %s", detail, by);
	else if (strcmp(what, "folder-renamed") == 0)
		say(odd, "folder-renamed",
		    "A folder was renamed (%s) by %s: clients will download it again", detail, by);
	else
		say_messages(odd, c, by, is_recoverable);
	g_free(by);
	g_free(who);
}

/* Returns whether users expect a retention rule in the folder, as in Trash and Junk. */
static bool is_emptied_as_usual(const json_t *a, const char *name)
{
	const json_t *f;
	size_t at;

	json_array_foreach (json_object_get(a, "folders"), at, f)
		if (strcmp(string_of(f, "name"), name) == 0)
			return json_is_true(json_object_get(f, "deleted_mail")) ||
			       strstr(string_of(f, "special_use"), "\\Trash") != NULL ||
			       strstr(string_of(f, "special_use"), "\\Junk") != NULL;
	return false;
}

static bool has_deleted_mail(const json_t *a)
{
	const json_t *f;
	size_t at;

	json_array_foreach (json_object_get(a, "folders"), at, f)
		if (json_is_true(json_object_get(f, "deleted_mail")))
			return true;
	return false;
}

/* Users know of the single messages that they move and delete. They do not know of those that a
 * POP3 client, a retention rule or another user takes away. */
static void check_changes(const json_t *a, json_t *odd)
{
	const json_t *c;
	size_t at;

	json_array_foreach (json_object_get(a, "changes"), at, c) {
		const char *service = string_of(c, "service");
		bool is_rule = strcmp(service, "rule") == 0;

		if (!is_recent(c) || (is_rule && is_emptied_as_usual(a, string_of(c, "detail"))))
			continue;
		if (json_is_true(json_object_get(c, "large")) || is_rule ||
		    strcmp(service, "pop3") == 0 || *string_of(c, "guest") != '\0' ||
		    g_str_has_prefix(string_of(c, "what"), "folder-"))
			say_change(odd, c, has_deleted_mail(a));
	}
}

/* When it got another UIDVALIDITY than at its beginning; 0: it did not. They are times, or after a
 * loss that the operator has accepted, times and a margin. */
static json_int_t renumbered_at(const json_t *folder, json_int_t now)
{
	json_int_t created = admin_json_number(folder, "created"),
		   is = admin_json_number(folder, "uidvalidity");
	json_int_t when = is > now + RENUMBERED_SECONDS ? is - LOSS_MARGIN : is;

	return created > 0 && when > created + RENUMBERED_SECONDS ? when : 0;
}

static void check_uidvalidity(const json_t *a, json_t *odd)
{
	json_int_t now = clock_real_seconds(), newest = 0;
	const json_t *f, *one = NULL;
	char others[NUMBER_BYTES + 24] = "", at_time[TIME_BYTES];
	size_t at, count = 0;

	json_array_foreach (json_object_get(a, "folders"), at, f) {
		json_int_t when = renumbered_at(f, now);

		if (when == 0 || when < now - RECENT_SECONDS)
			continue;
		count++;
		one = when > newest ? f : one;
		newest = when > newest ? when : newest;
	}
	if (count == 0)
		return;
	if (count > 1)
		(void)g_snprintf(others, sizeof(others), " and %zu other folders", count - 1);
	say(odd, "uidvalidity",
	    "%s%s got a new UIDVALIDITY at %s: clients will download all messages there again",
	    string_of(one, "name"), others, time_text(newest, at_time));
}

static void check_filters(const json_t *a, json_t *odd)
{
	static const struct {
		const char *what, *warning, *before, *after; /* the detail is between the two */
	} texts[] = {
		{ "error", "filter", "A Sieve filter has an error (",
		  "): messages are delivered to INBOX" },
		{ "refused", "refused", "Incoming messages were rejected: ", "" },
		{ "deferred", "deferred",
		  "Incoming messages were deferred: ", "; the MTA retries them" },
		{ "recipient-unknown", "recipient-unknown", "Messages to ",
		  " were rejected, because no account has that address" },
		{ "recipient-deferred", "deferred", "Messages to ",
		  " were deferred, because the account could not be looked up; the MTA retries "
		  "them" },
		{ "discarded", "filter", "A Sieve filter discarded messages from ", "" },
		{ "redirected", "filter", "A Sieve filter redirects messages to ",
		  " without keeping a copy" },
		{ "not-forwarded", "forwarding", "Forwarding failed: ", "" },
		{ "not-sent", "filter", "A Sieve filter could not send a message to ", "" },
		{ "submission-failed", "submission-failed",
		  "A JMAP client could not send a message to ", "" },
	};
	const json_t *f;
	size_t at;
	char when[WHEN_BYTES];

	json_array_foreach (json_object_get(a, "filters"), at, f) {
		const char *tried = string_of(f, "tried");

		for (size_t i = 0; is_recent(f) && i < G_N_ELEMENTS(texts); i++)
			if (strcmp(texts[i].what, string_of(f, "what")) == 0)
				say(odd, texts[i].warning, "%s%s%s (%s)", texts[i].before,
				    *tried != '\0' ? tried : string_of(f, "detail"), texts[i].after,
				    when_of(f, when));
	}
}

static void check_pace(const json_t *a, json_t *odd)
{
	char commands[NUMBER_BYTES];
	const json_t *t;
	size_t at;

	json_array_foreach (json_object_get(a, "today"), at, t) {
		json_int_t most = admin_json_number(t, "traffic_limit");

		if (admin_json_number(t, "slowed") == 0)
			continue;
		say(odd, "slowed",
		    "The account's %s clients were throttled on node %lld today: %s commands, %.1f "
		    "GB%s",
		    string_of(t, "service"), (long long)admin_json_number(t, "node"),
		    count_of(admin_json_number(t, "commands"), commands),
		    (double)admin_json_number(t, "traffic") / (1 << 30),
		    most > 0 && admin_json_number(t, "traffic") > most
			    ? ", which exceeds limits.traffic"
			    : "; the command rate exceeded limits.commands");
	}
}

static void check_push(const json_t *a, json_t *odd)
{
	const json_t *s;
	size_t at;

	json_array_foreach (json_object_get(a, "push_subscriptions"), at, s) {
		if (json_is_true(json_object_get(s, "paused")))
			say(odd, "push",
			    "Push messages to %s are paused, because the data was restored from a "
			    "backup; see push.resume-restored",
			    string_of(s, "service"));
		else if (string_of(s, "error")[0] != '\0')
			say(odd, "push", "The last push message to %s was not delivered: %s",
			    string_of(s, "service"), string_of(s, "error"));
	}
}

static void check_nodes(const json_t *a, json_t *odd)
{
	const json_t *n;
	size_t at;

	json_array_foreach (json_object_get(a, "nodes_missing"), at, n)
		say(odd, "node-missing",
		    "Node %lld is unreachable, so its sessions and recent activity are missing "
		    "from this report",
		    (long long)json_integer_value(n));
}

/* Who shares fifty folders wants to read the rest, too. */
static void cut(json_t *odd, size_t most)
{
	size_t more = 0;

	for (; json_array_size(odd) > most; more++)
		(void)json_array_remove(odd, json_array_size(odd) - 1);
	if (more > 0)
		say(odd, "more", "... and %zu more warnings of this kind", more);
}

static void check_sending(const json_t *a, json_t *odd)
{
	static const struct {
		const char *key, *what, *limit, *consequence;
	} counters[] = {
		{ "account", "sending-limit", "The account's sending limit",
		  "If the user did not send this mail, the password was stolen: secure the "
		  "account" },
		{ "domain", "domain-sending-limit", "The domain's sending limit",
		  "It applies to all accounts of the domain together" },
		{ "forwards", "forwarding-limit", "The limit on forwards and automatic replies",
		  "Messages beyond it stay in INBOX" },
	};
	char when[TIME_BYTES];

	for (size_t i = 0; i < G_N_ELEMENTS(counters); i++) {
		const json_t *c = json_object_get(json_object_get(a, "sending"), counters[i].key);
		json_int_t refused = admin_json_number(c, "last_refused");

		if (json_is_true(json_object_get(c, "reached")))
			say(odd, counters[i].what, "%s is reached. %s.", counters[i].limit,
			    counters[i].consequence);
		else if (refused != 0)
			say(odd, counters[i].what, "%s held back mail at %s. %s.",
			    counters[i].limit, time_text(refused, when), counters[i].consequence);
	}
}

json_t *show_odd(const json_t *account)
{
	static void (*const checks[])(const json_t *a, json_t *odd) = {
		check_access,   check_sending, check_quota,   check_pace,
		check_failures, check_filters, check_changes, check_uidvalidity,
		check_shares,   check_folders, check_push,    check_nodes,
	};
	json_t *odd = json_array();

	for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]); i++) {
		size_t before = json_array_size(odd);

		checks[i](account, odd);
		cut(odd, before + OF_KIND_MAX);
	}
	return odd;
}
