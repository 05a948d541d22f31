/* s3_store.c: translates attempts into S3 requests, and responses into errors. */
#include "storage/objects/s3_store.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/objects/s3_http.h"
#include "storage/objects/s3_xml.h"

#include <glib.h>
#include <stdlib.h>

struct s3_store {
	struct object_backend backend;
	char *bucket, *prefix; /* as in struct store_url */
	struct s3_http *http;  /* NULL: the credentials could not be read */
	char *credentials_flaw;
};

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
	} else if (r->status == 401 || r->status == 403) {
		rc = ERR_DENIED;
		advice = "the store refuses the request; check the credentials and the region: ";
	} else if (r->status == 429 || r->status == 408 || (r->status >= 500 && r->status != 501)) {
		rc = ERR_BUSY;
		a->may_retry = true;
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
	char *url = g_strconcat(s->bucket, "/", s->prefix, a->name, NULL);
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

static int request_page(struct s3_store *s, struct object_attempt *a, struct s3_listing *listing,
			struct s3_response *r)
{
	GString *url = g_string_new(s->bucket);

	g_string_append(url, "/?");
	if (listing->token.bytes > 0) {
		buf_putc(&listing->token, '\0');
		put_encoded(url, "continuation-token=", listing->token.at);
		g_string_append_c(url, '&');
	}
	put_encoded(url, "list-type=2&prefix=", s->prefix);
	put_encoded(url, "", a->name);
	if (a->after[0] != '\0') {
		put_encoded(url, "&start-after=", s->prefix);
		put_encoded(url, "", a->after);
	}
	int rc = s3_http_request(s->http, url->str, a, r);

	g_string_free(url, true);
	if (rc == OK && r->status != 200)
		return error_of_response(a, r);
	if (rc == OK && s3_parse_listing(buf_span(&r->body), listing) != OK)
		return object_attempt_fail(a, ERR_IO,
					   "the response is not the listing of a bucket; check "
					   "that the URL names an S3 endpoint and a bucket");
	return rc;
}

/* A versioned bucket may send pages without a key, which only a token can continue. */
static int request_listing(struct s3_store *s, struct object_attempt *a, struct s3_response *r)
{
	struct s3_listing listing = { .base = s->prefix, .prefix = a->name, .page = a->page };
	int rc;

	while ((rc = request_page(s, a, &listing, r)) == OK && listing.token.bytes > 0) {
		if (object_attempt_is_cancelled(a) || clock_boot_ms() >= a->deadline_ms) {
			rc = object_attempt_fail(a, ERR_TIMED_OUT, "the listing does not end");
			break;
		}
	}
	buf_free(&listing.token);
	return rc;
}

static int request_lifecycle(struct s3_store *s, struct object_attempt *a, struct s3_response *r)
{
	char *url = g_strconcat(s->bucket, "/?lifecycle=", NULL);
	char *prefix = g_strconcat(s->prefix, a->name, NULL);
	int rc = s3_http_request(s->http, url, a, r);
	bool has_none = r->status == 404 || r->status == 405 || r->status == 501;

	if (rc == OK && r->status != 200 && !has_none)
		rc = error_of_response(a, r);
	else if (rc == OK && !has_none &&
		 s3_parse_lifecycle(buf_span(&r->body), prefix, a->rules) != OK)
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
	g_free(s->bucket);
	g_free(s->prefix);
	g_free(s->credentials_flaw);
	free(s);
}

struct object_backend *s3_store_new(const struct s3_store_options *o, struct buf *why)
{
	struct s3_store *s = mem_zalloc(1, sizeof(*s));
	struct s3_credentials credentials;
	size_t before = why->bytes;

	s->backend = (struct object_backend){ s3_attempt, s3_free };
	s->bucket = g_strdup(o->url->bucket);
	s->prefix = g_strdup(o->url->prefix);
	if (s3_credentials_read(o->credentials, &credentials, why) == OK)
		s->http = s3_http_new(o->region == NULL ? "us-east-1" : o->region, o->ca,
				      &credentials);
	else
		s->credentials_flaw = g_strndup(why->at + before, why->bytes - before);
	return &s->backend;
}
