/* jmap.c: which methods there are, and what there is by which URL. */
#include "server/jmap/jmap.h"

#include "server/autoconfig/autoconfig.h"
#include "server/autoconfig/autodiscover.h"
#include "server/dialog/message_limit.h"
#include "server/http/http_logins.h"
#include "server/jmap/call/account_open.h"
#include "server/jmap/call/blob_load.h"
#include "server/jmap/call/blob_read.h"
#include "server/jmap/call/request.h"
#include "server/jmap/call/share_list.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/routes.h"
#include "server/jmap/send/sending.h"
#include "server/jmap/ticket.h"

#include <glib.h>

/* Each capability has its own list. */
extern const struct jmap_method jmap_core_methods[], jmap_push_methods[], jmap_mail_methods[],
	jmap_send_methods[], jmap_quota_methods[], jmap_script_methods[];

static const struct jmap_method *const methods[] = {
	jmap_core_methods,
	jmap_push_methods,
	jmap_mail_methods,
	jmap_send_methods,
	jmap_quota_methods,
	jmap_script_methods,
	NULL,
};

static const struct http_route routes[] = {
	{ .path = "/.well-known/jmap", .methods = HTTP_GET, .run = jmap_session_get },
	{ .path = "/jmap/api",
	  .methods = HTTP_POST,
	  .body_max_bytes = JMAP_REQUEST_MAX_BYTES,
	  .too_large =
		  "{\"type\":\"" JMAP_PROBLEM "limit\",\"limit\":\"maxSizeRequest\",\"status\":413,"
		  "\"detail\":\"The request exceeds maxSizeRequest\"}",
	  .run = jmap_api_post },
	{ .path = "/jmap/download/", .methods = HTTP_GET, .run = jmap_download_get },
	{ .path = "/jmap/events",
	  .methods = HTTP_GET,
	  .knows = jmap_ticket_read,
	  .run = jmap_events_get },
	{ .path = "/jmap/upload/",
	  .methods = HTTP_POST,
	  .body_limit = message_limit,
	  .too_large =
		  "{\"type\":\"" JMAP_PROBLEM "limit\",\"limit\":\"maxSizeUpload\",\"status\":413,"
		  "\"detail\":\"The upload exceeds the maximum message size\"}",
	  .run = jmap_upload_post,
	  .take_body = jmap_upload_take },
	{ .path = "/.well-known/autoconfig/mail/config-v1.1.xml",
	  .methods = HTTP_GET,
	  .is_public = true,
	  .run = autoconfig_get },
	{ .path = "/mail/config-v1.1.xml",
	  .methods = HTTP_GET,
	  .is_public = true,
	  .run = autoconfig_get },
	{ .path = "/autodiscover/autodiscover.xml",
	  .methods = HTTP_POST,
	  .is_public = true,
	  .body_max_bytes = AUTODISCOVER_REQUEST_MAX_BYTES,
	  .run = autodiscover_post },
	{ .path = "/Autodiscover/Autodiscover.xml",
	  .methods = HTTP_POST,
	  .is_public = true,
	  .body_max_bytes = AUTODISCOVER_REQUEST_MAX_BYTES,
	  .run = autodiscover_post },
	{ .path = "/AutoDiscover/AutoDiscover.xml",
	  .methods = HTTP_POST,
	  .is_public = true,
	  .body_max_bytes = AUTODISCOVER_REQUEST_MAX_BYTES,
	  .run = autodiscover_post },
	{ .path = NULL },
};

static void closed(struct http_session *s)
{
	account_open_closed(jmap_session_of(s));
	jmap_api_closed(jmap_session_of(s));
	jmap_request_closed(jmap_session_of(s));
	jmap_events_closed(jmap_session_of(s));
	jmap_upload_closed(jmap_session_of(s));
}

static void end(struct http_session *s)
{
	jmap_request_drop(jmap_session_of(s));
	jmap_download_drop(jmap_session_of(s));
	jmap_events_drop(jmap_session_of(s));
	jmap_upload_drop(jmap_session_of(s));
	blob_load_drop(jmap_session_of(s));
	blob_read_drop(jmap_session_of(s));
	jmap_api_drop(jmap_session_of(s));
}

/* Web pages of all sites may ask, and have to bring the password themselves. What is sent is data:
 * no browser shall take it for a page, whatever a mail holds. */
static const struct http_site site = {
	.name = "jmap",
	.session_bytes = sizeof(struct jmap_session),
	.routes = routes,
	.fields =
		"Access-Control-Allow-Origin: *\r\n"
		"X-Content-Type-Options: nosniff\r\n"
		"Content-Security-Policy: sandbox; default-src 'none'; frame-ancestors 'none'\r\n",
	.closed = closed,
	.end = end,
	.prove = jmap_events_prove,
};

struct jmap *jmap_create(const struct jmap_options *o)
{
	struct jmap *j = g_new0(struct jmap, 1);

	http_service_begin(&j->http, &site, o->accounts, o->metrics);
	j->sieve = o->sieve;
	j->parsers = o->parsers;
	if (o->relay != NULL)
		j->sending = sending_service_new(o->relay, o->metrics);
	j->shares = share_lists_new();
	jmap_methods_begin(j, methods, o->metrics);
	return j;
}

void jmap_sign_out(struct jmap *j, partition_id p, account_id a, uint64_t credentials)
{
	http_logins_sign_out(j->http.logins, p, a, credentials);
}

void jmap_free(struct jmap **j)
{
	if (*j == NULL)
		return;
	http_service_end(&(*j)->http);
	share_lists_free(&(*j)->shares);
	jmap_methods_end(*j);
	sending_service_free(&(*j)->sending);
	g_free(*j);
	*j = NULL;
}
