/* s3_store.c: translates attempts into S3 requests, and responses into errors.
 *
 * https://HOST/FIRST/REST names the bucket FIRST, or a bucket in HOST with the prefix FIRST/REST.
 * Objects have the same URLs in both cases, but listings and lifecycle rules do not. The first
 * listing that succeeds decides which is meant. */
#include "storage/objects/s3_store.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/objects/s3_http.h"
#include "storage/objects/s3_xml.h"

#include <glib.h>
#include <stdlib.h>
#include <string.h>

struct s3_address {
	char *bucket, *prefix; /* as in struct store_url */
};

struct s3_store {
	struct object_backend backend;
	struct s3_address in_path, in_host;     /* by where the bucket is named */
	const struct s3_address *_Atomic known; /* one of the two; NULL: not decided yet */
	struct s3_http *http;                   /* NULL: the credentials could not be read */
	char *credentials_flaw;
};

/* Returns true for the statuses and codes that the AWS SDKs retry. */
static bool is_transient(long status, const char *code)
{
	static const char *const codes[] = { "BandwidthLimitExceeded",
					     "IDPCommunicationError",
					     "InternalError",
					     "LimitExceededException",
					     "OperationAborted",
					     "PriorRequestNotComplete",
					     "ProvisionedThroughputExceededException",
					     "RequestLimitExceeded",
					     "RequestTimeout",
					     "RequestTimeoutException",
					     "ServiceUnavailable",
					     "SlowDown",
					     "TooManyRequestsException",
					     "TransactionInProgressException",
					     NULL };

	return status == 429 || status == 408 || (status >= 500 && status != 501) ||
	       strstr(code, "Throttl") != NULL || g_strv_contains(codes, code);
}

static int error_of_response(struct object_attempt *a, const struct s3_response *r)
{
	static const char *const full[] = { "QuotaExceeded", "XMinioStorageFull",
					    "InsufficientCapacity",
					    "XMinioAdminBucketQuotaExceeded", NULL };
	const char *advice = "";
	struct s3_error e;
	int rc = ERR_IO;

	s3_parse_error(buf_span(&r->body), &e);
	if (r->status == 507 || g_strv_contains(full, e.code)) {
		rc = ERR_NO_SPACE;
		advice = "the store is full: ";
	} else if (is_transient(r->status, e.code)) {
		rc = ERR_BUSY;
		a->may_retry = true;
		a->retry_after_ms = r->retry_after_ms;
	} else if (strcmp(e.code, "InvalidObjectState") == 0 && a->method == OBJECT_GET) {
		rc = ERR_UNSUPPORTED;
		advice = "the object is archived; restore it at the provider: ";
	} else if (r->is_skewed || strcmp(e.code, "RequestTimeTooSkewed") == 0) {
		rc = ERR_DENIED;
		a->may_retry = r->is_skewed;
		advice = "this machine's clock differs from the store's: ";
	} else if (r->status == 407) {
		rc = ERR_DENIED;
		advice = "the proxy refuses the request; check its user name and password: ";
	} else if (r->status == 401 || r->status == 403) {
		rc = ERR_DENIED;
		advice = "the store refuses the request; check the credentials and the region: ";
	} else if (strcmp(e.code, "NoSuchKey") == 0 && a->method == OBJECT_GET) {
		rc = ERR_NOT_FOUND;
	} else if (r->status == 404) {
		advice = "the bucket does not exist; check the URL: ";
	} else if (r->status / 100 == 3) {
		advice = "redirects are not followed; use the endpoint of the bucket's region: ";
	}
	if (strcmp(e.code, "NoSuchKey") == 0 && a->method == OBJECT_DELETE)
		return OK;
	return object_attempt_fail(a, rc, "%sHTTP %ld%s%s%s%s", advice, r->status,
				   e.code[0] == '\0' ? "" : " ", e.code,
				   e.message[0] == '\0' ? "" : ": ", e.message);
}

static int request_object(struct s3_store *s, struct object_attempt *a, struct s3_response *r)
{
	char *url = g_strconcat(s->in_path.bucket, "/", s->in_path.prefix, a->name, NULL);
	int rc = s3_http_request(s->http, url, a, r);

	g_free(url);
	if (rc != OK)
		return rc;
	if (r->status / 100 != 2 && !(a->method == OBJECT_GET && r->status == 416))
		return error_of_response(a, r);
	if (a->call->received < a->bytes)
		return object_attempt_fail(a, ERR_CORRUPT, "the object is shorter than expected");
	return OK;
}

static void put_encoded(GString *url, const char *before, const char *value)
{
	g_string_append(url, before);
	g_string_append_uri_escaped(url, value, NULL, false);
}

static int request_page(struct s3_store *s, const struct s3_address *at, struct object_attempt *a,
			struct s3_listing *listing, struct s3_response *r)
{
	GString *url = g_string_new(at->bucket);

	g_string_append(url, "/?");
	if (listing->token.bytes > 0) {
		buf_putc(&listing->token, '\0');
		put_encoded(url, "continuation-token=", listing->token.at);
		g_string_append_c(url, '&');
	}
	put_encoded(url, "list-type=2&prefix=", at->prefix);
	put_encoded(url, "", a->name);
	if (a->after[0] != '\0') {
		put_encoded(url, "&start-after=", at->prefix);
		put_encoded(url, "", a->after);
	}
	int rc = s3_http_request(s->http, url->str, a, r);

	g_string_free(url, true);
	if (rc != OK || (r->status == 200 && s3_parse_listing(buf_span(&r->body), listing) == OK))
		return rc;
	struct s3_error e;

	s3_parse_error(buf_span(&r->body), &e);
	if (r->status != 200 || e.code[0] != '\0')
		return error_of_response(a, r);
	return object_attempt_fail(a, ERR_IO,
				   "the response is not the listing of a bucket; check that the "
				   "URL names an S3 endpoint and a bucket");
}

/* A versioned bucket may send pages without a key, which only a token can continue. */
static int request_listing_at(struct s3_store *s, const struct s3_address *at,
			      struct object_attempt *a, struct s3_response *r)
{
	struct s3_listing listing = { .base = at->prefix, .prefix = a->name, .page = a->page };
	int rc;

	while ((rc = request_page(s, at, a, &listing, r)) == OK && listing.token.bytes > 0) {
		if (object_attempt_is_cancelled(a) || clock_boot_ms() >= a->deadline_ms) {
			rc = object_attempt_fail(a, ERR_TIMED_OUT, "the listing does not end");
			break;
		}
	}
	buf_free(&listing.token);
	return rc;
}

/* If neither address works, reports the failure of the first one. */
static int request_listing(struct s3_store *s, struct object_attempt *a, struct s3_response *r)
{
	const struct s3_address *known = s->known, *at = known != NULL ? known : &s->in_path;
	int rc = request_listing_at(s, at, a, r);

	if (known == NULL && (rc == ERR_IO || rc == ERR_DENIED) && !a->may_retry) {
		char why[OBJECT_WHY_BYTES];
		int first = rc;

		memcpy(why, a->call->why, sizeof(why));
		buf_reset(&a->page->entries);
		buf_reset(&a->page->next);
		at = &s->in_host;
		rc = request_listing_at(s, at, a, r);
		if ((rc == ERR_IO || rc == ERR_DENIED) && !a->may_retry)
			return object_attempt_fail(a, first, "%s", why);
		if (rc == OK)
			a->call->why[0] = '\0';
	}
	if (rc == OK)
		s->known = at;
	return rc;
}

/* Sets s->known by means of a listing. */
static int find_address(struct s3_store *s, struct object_attempt *a, struct s3_response *r)
{
	struct object_page page = { 0 };

	a->page = &page;
	a->after = "";
	int rc = request_listing(s, a, r);

	a->page = NULL;
	buf_free(&page.entries);
	buf_free(&page.next);
	return rc;
}

static int request_lifecycle(struct s3_store *s, struct object_attempt *a, struct s3_response *r)
{
	int rc = s->known == NULL ? find_address(s, a, r) : OK;

	if (rc != OK)
		return rc;
	const struct s3_address *at = s->known;
	char *url = g_strconcat(at->bucket, "/?lifecycle=", NULL);
	char *prefix = g_strconcat(at->prefix, a->name, NULL);

	rc = s3_http_request(s->http, url, a, r);
	bool has_none = r->status == 404 || r->status == 405 || r->status == 501;

	if (rc == OK && r->status != 200 && !has_none)
		rc = error_of_response(a, r);
	else if (rc == OK && !has_none &&
		 s3_parse_lifecycle(buf_span(&r->body), prefix, a->rules, &a->worst_rule) != OK)
		rc = object_attempt_fail(a, ERR_IO, "the response has no lifecycle rules");
	g_free(prefix);
	g_free(url);
	return rc;
}

static int s3_attempt(struct object_backend *b, struct object_attempt *a)
{
	struct s3_store *s = (struct s3_store *)b;
	struct s3_response r = { 0 };

	if (s->http == NULL)
		return object_attempt_fail(a, ERR_DENIED, "%s", s->credentials_flaw);
	int rc = a->method == OBJECT_LIST        ? request_listing(s, a, &r)
		 : a->method == OBJECT_LIFECYCLE ? request_lifecycle(s, a, &r)
						 : request_object(s, a, &r);

	buf_free(&r.body);
	return rc;
}

static void s3_free(struct object_backend *b)
{
	struct s3_store *s = (struct s3_store *)b;

	if (s->http != NULL)
		s3_http_free(s->http);
	g_free(s->in_path.bucket);
	g_free(s->in_path.prefix);
	g_free(s->in_host.bucket);
	g_free(s->in_host.prefix);
	g_free(s->credentials_flaw);
	free(s);
}

static void set_addresses(struct s3_store *s, const struct store_url *url)
{
	const char *host = strstr(url->bucket, "://") + 3, *first = strchr(host, '/');
	char *name = g_strndup(host, strcspn(host, ":/"));

	s->in_path = (struct s3_address){ g_strdup(url->bucket), g_strdup(url->prefix) };
	if (first == NULL || strchr(name, '.') == NULL || g_hostname_is_ip_address(name))
		s->known = &s->in_path;
	else
		s->in_host =
			(struct s3_address){ g_strndup(url->bucket, (size_t)(first - url->bucket)),
					     g_strconcat(first + 1, "/", url->prefix, NULL) };
	g_free(name);
}

struct object_backend *s3_store_new(const struct s3_store_options *o, struct buf *why)
{
	struct s3_store *s = mem_zalloc(1, sizeof(*s));
	struct s3_credentials credentials;
	size_t before = why->bytes;

	s->backend = (struct object_backend){ s3_attempt, s3_free };
	set_addresses(s, o->url);
	if (s3_credentials_read(o->credentials, &credentials, why) == OK)
		s->http = s3_http_new(o->region == NULL ? "us-east-1" : o->region, o->ca,
				      &credentials);
	else
		s->credentials_flaw = g_strndup(why->at + before, why->bytes - before);
	return &s->backend;
}
