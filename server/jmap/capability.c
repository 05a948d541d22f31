#include "server/jmap/capability.h"

#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/mail/email_filter.h"
#include "server/jmap/script/script_methods.h"
#include "server/push/vapid.h"

#include <stddef.h>
#include <string.h>

static json_t *core(const struct jmap_offer *o)
{
	return json_pack("{s:I,s:i,s:i,s:i,s:i,s:i,s:i,s:[s]}", "maxSizeUpload",
			 (json_int_t)o->upload_max_bytes, "maxConcurrentUpload", UPLOADS_AT_ONCE,
			 "maxSizeRequest", JMAP_REQUEST_MAX_BYTES, "maxConcurrentRequests",
			 JMAP_REQUESTS_AT_ONCE, "maxCallsInRequest", JMAP_REQUEST_MAX_CALLS,
			 "maxObjectsInGet", JMAP_GET_MAX_OBJECTS, "maxObjectsInSet",
			 JMAP_SET_MAX_OBJECTS, "collationAlgorithms", "i;unicode-casemap");
}

/* RFC 8621 1.3.1; null: any number. Attachments grow by a third in base64, and by its line ends. */
static json_t *mail(const struct jmap_offer *o)
{
	json_int_t attached = (json_int_t)(o->upload_max_bytes / 10 * 7);

	return json_pack("{s:n, s:n, s:i, s:I, s:o, s:b}", "maxMailboxesPerEmail",
			 "maxMailboxDepth", "maxSizeMailboxName", MAILBOX_NAME_MAX_BYTES,
			 "maxSizeAttachmentsPerEmail", attached, "emailQuerySortOptions",
			 email_sort_options(), "mayCreateTopLevelMailbox", 1);
}

/* RFC 8621 1.3.2 */
static json_t *submission(const struct jmap_offer *o)
{
	(void)o;
	return json_pack("{s:i, s:{}}", "maxDelayedSend", 0, "submissionExtensions");
}

/* RFC 9749 3 */
static json_t *web_push(const struct jmap_offer *o)
{
	struct vapid_key key = { .hash = 0 };
	struct buf text = { 0 };

	vapid_key_load(o->auth, o->push_key_version, &key);
	vapid_put_public_key(&key, &text);
	explicit_bzero(&key, sizeof(key));
	json_t *capability = json_pack("{s:s%}", "applicationServerKey", text.at, text.bytes);

	buf_free(&text);
	return capability;
}

static json_t *nothing_more(const struct jmap_offer *o)
{
	(void)o;
	return json_object();
}

/* A capability has a row when all of it works. */
static const struct {
	const char *name;
	enum jmap_capability bit;
	json_t *(*server)(const struct jmap_offer *o);  /* NULL: {} */
	json_t *(*account)(const struct jmap_offer *o); /* NULL: it is none of accounts */
} capabilities[] = {
	{ "urn:ietf:params:jmap:core", JMAP_CORE, core, NULL },
	{ "urn:ietf:params:jmap:mail", JMAP_MAIL, NULL, mail },
	{ "urn:ietf:params:jmap:submission", JMAP_SUBMISSION, NULL, submission },
	{ "urn:ietf:params:jmap:vacationresponse", JMAP_VACATION, NULL, nothing_more },
	{ "urn:ietf:params:jmap:quota", JMAP_QUOTA, NULL, nothing_more },
	{ "urn:ietf:params:jmap:sieve", JMAP_SIEVE, jmap_sieve_server, jmap_sieve_account },
	{ "urn:ietf:params:jmap:webpush-vapid", JMAP_WEB_PUSH, web_push, NULL },
};

enum { COUNT = sizeof(capabilities) / sizeof(capabilities[0]) };

unsigned jmap_capabilities_with(bool has_sieve, bool has_relay)
{
	unsigned all = JMAP_CORE | JMAP_MAIL | JMAP_QUOTA;

	if (has_relay)
		all |= JMAP_SUBMISSION;
	if (has_sieve)
		all |= has_relay ? JMAP_SIEVE | JMAP_VACATION : JMAP_SIEVE;
	return all;
}

unsigned jmap_capability_named(const char *name)
{
	for (size_t i = 0; i < COUNT; i++)
		if (strcmp(capabilities[i].name, name) == 0)
			return capabilities[i].bit;
	return 0;
}

json_t *jmap_server_capabilities(const struct jmap_offer *o)
{
	json_t *all = json_object();

	for (size_t i = 0; i < COUNT; i++)
		if ((o->capabilities & capabilities[i].bit) != 0)
			(void)json_object_set_new(all, capabilities[i].name,
						  capabilities[i].server == NULL
							  ? json_object()
							  : capabilities[i].server(o));
	return all;
}

json_t *jmap_account_capabilities(const struct jmap_offer *o)
{
	json_t *all = json_object();

	for (size_t i = 0; i < COUNT; i++)
		if (capabilities[i].account != NULL && (o->capabilities & capabilities[i].bit) != 0)
			(void)json_object_set_new(all, capabilities[i].name,
						  capabilities[i].account(o));
	return all;
}

json_t *jmap_shared_capabilities(const struct jmap_offer *o)
{
	json_t *all = mail(o);

	(void)json_object_set_new(all, "mayCreateTopLevelMailbox", json_false());
	return json_pack("{s:o}", "urn:ietf:params:jmap:mail", all);
}
