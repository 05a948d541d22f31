#include "storage/objects/s3_http.h"

#include "storage/base/clock.h"
#include "storage/base/curl_why.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/objects/s3_signature.h"

#include <curl/curl.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
	RESPONSE_MAX_BYTES = 4 * 1024 * 1024, /* a page of 1,000 objects has about 400 KiB */
	TRANSFER_BUFFER_BYTES = 256 * 1024,
	IDLE_CONNECTIONS_MAX = 80,
	RETRY_AFTER_MAX_SECONDS = 3600,
	SKEW_MIN_SECONDS = 60, /* stores tolerate five to fifteen minutes */
};

struct s3_http {
	char *region, *ca;
	struct s3_credentials credentials;
	GAsyncQueue *idle;            /* CURLM, each with its open connection */
	_Atomic int64_t skew_seconds; /* the store's clock minus this machine's */
};

struct s3_transfer {
	CURL *easy;
	struct object_attempt *attempt;
	struct s3_response *response;
	size_t sent;
	uint64_t position; /* GET: the offset in the object of the next byte that arrives */
	uint64_t active_ms;
	int64_t skew_seconds; /* with which the request was signed */
	bool has_enough;
	const char *flaw; /* of the response */
};

static void close_idle(void *multi)
{
	(void)curl_multi_cleanup(multi);
}

struct s3_http *s3_http_new(const char *region, const char *ca, struct s3_credentials *credentials)
{
	struct s3_http *h = mem_zalloc(1, sizeof(*h));

	(void)curl_global_init(CURL_GLOBAL_DEFAULT);
	h->region = g_strdup(region);
	h->ca = g_strdup(ca);
	h->credentials = *credentials;
	*credentials = (struct s3_credentials){ 0 };
	h->idle = g_async_queue_new_full(close_idle);
	return h;
}

void s3_http_free(struct s3_http *h)
{
	g_async_queue_unref(h->idle);
	s3_credentials_free(&h->credentials);
	g_free(h->region);
	g_free(h->ca);
	free(h);
	curl_global_cleanup();
}

static size_t on_upload(char *to, size_t one, size_t count, void *data)
{
	struct s3_transfer *t = data;
	size_t bytes = MIN(one * count, t->attempt->data.bytes - t->sent);

	if (bytes > 0)
		memcpy(to, t->attempt->data.at + t->sent, bytes);
	t->sent += bytes;
	t->active_ms = clock_boot_ms();
	return bytes;
}

static size_t on_header_line(const char *line, size_t one, size_t count, void *data)
{
	static const char range[] = "content-range: bytes ";
	struct s3_transfer *t = data;
	char text[64] = "";

	t->active_ms = clock_boot_ms();
	memcpy(text, line, MIN(one * count, sizeof(text) - 1));
	if (g_ascii_strncasecmp(text, range, strlen(range)) == 0)
		t->position = g_ascii_strtoull(text + strlen(range), NULL, 10);
	return one * count;
}

/* Copies the requested range, also from a server that sends the whole object instead. Returns false
 * to end the transfer. */
static bool take_object_bytes(struct s3_transfer *t, const char *from, size_t bytes)
{
	struct object_attempt *a = t->attempt;
	size_t *received = &a->call->received;

	if (t->position > a->offset + *received) {
		t->flaw = "the store sent another range than the requested one";
		return false;
	}
	size_t skipped = (size_t)MIN(a->offset + *received - t->position, bytes);
	size_t taken = MIN(bytes - skipped, a->bytes - *received);

	memcpy((char *)a->to + *received, from + skipped, taken);
	*received += taken;
	t->position += bytes;
	t->has_enough = skipped + taken < bytes;
	return !t->has_enough;
}

static size_t on_body_bytes(const char *from, size_t one, size_t count, void *data)
{
	struct s3_transfer *t = data;
	struct s3_response *r = t->response;
	size_t bytes = one * count;

	t->active_ms = clock_boot_ms();
	(void)curl_easy_getinfo(t->easy, CURLINFO_RESPONSE_CODE, &r->status);
	if (t->attempt->method == OBJECT_GET && (r->status == 200 || r->status == 206))
		return take_object_bytes(t, from, bytes) ? bytes : 0;
	if (r->body.bytes + bytes > RESPONSE_MAX_BYTES) {
		t->flaw = "the response is too large";
		return 0;
	}
	buf_put(&r->body, from, bytes);
	return bytes;
}

static struct curl_slist *request_headers(const struct s3_http *h, const char *url,
					  const struct s3_transfer *t)
{
	const struct object_attempt *a = t->attempt;
	struct s3_signed_request request = { .method = a->method == OBJECT_PUT      ? "PUT"
						       : a->method == OBJECT_DELETE ? "DELETE"
										    : "GET",
					     .url = url,
					     .body = a->data,
					     .seconds = clock_real_seconds() + t->skew_seconds };
	char **lines = s3_signature_headers(&h->credentials, h->region, &request);
	struct curl_slist *list = NULL;

	for (size_t i = 0; lines[i] != NULL; i++)
		list = curl_slist_append(list, lines[i]);
	g_strfreev(lines);
	return list;
}

static void set_endpoint_options(const struct s3_http *h, CURL *easy)
{
	const char *proxy = h->credentials.keys[S3_PROXY];

	(void)curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
	(void)curl_easy_setopt(easy, CURLOPT_PROXY, proxy == NULL ? "" : proxy);
	(void)curl_easy_setopt(easy, CURLOPT_NOPROXY, "");
	(void)curl_easy_setopt(easy, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
	(void)curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
	(void)curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L); /* never wait for a name server */
	(void)curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	(void)curl_easy_setopt(easy, CURLOPT_USERAGENT, "tidemark");
	if (h->ca != NULL) {
		(void)curl_easy_setopt(easy, CURLOPT_CAINFO, h->ca);
		(void)curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
	}
}

static void set_transfer_options(struct s3_transfer *t)
{
	const struct object_attempt *a = t->attempt;
	char range[48];

	(void)curl_easy_setopt(t->easy, CURLOPT_HEADERFUNCTION, on_header_line);
	(void)curl_easy_setopt(t->easy, CURLOPT_HEADERDATA, t);
	(void)curl_easy_setopt(t->easy, CURLOPT_WRITEFUNCTION, on_body_bytes);
	(void)curl_easy_setopt(t->easy, CURLOPT_WRITEDATA, t);
	if (a->method == OBJECT_PUT) {
		(void)curl_easy_setopt(t->easy, CURLOPT_UPLOAD, 1L);
		(void)curl_easy_setopt(t->easy, CURLOPT_INFILESIZE_LARGE,
				       (curl_off_t)a->data.bytes);
		(void)curl_easy_setopt(t->easy, CURLOPT_READFUNCTION, on_upload);
		(void)curl_easy_setopt(t->easy, CURLOPT_READDATA, t);
		/* OS1: libcurl would send the request again if a reused connection failed. */
		(void)curl_easy_setopt(t->easy, CURLOPT_FRESH_CONNECT, 1L);
	} else if (a->method == OBJECT_DELETE) {
		(void)curl_easy_setopt(t->easy, CURLOPT_CUSTOMREQUEST, "DELETE");
	} else if (a->method == OBJECT_GET) {
		(void)snprintf(range, sizeof(range), "%" PRIu64 "-%" PRIu64, a->offset,
			       a->offset + a->bytes - 1);
		(void)curl_easy_setopt(t->easy, CURLOPT_RANGE, range);
		(void)curl_easy_setopt(t->easy, CURLOPT_BUFFERSIZE, (long)TRANSFER_BUFFER_BYTES);
	}
}

/* Runs the transfer until it ends, is cancelled or times out. */
static CURLcode run_transfer(CURLM *multi, struct s3_transfer *t)
{
	int running = 1, queued;

	t->active_ms = clock_boot_ms();
	while (curl_multi_perform(multi, &running) == CURLM_OK && running > 0) {
		if (object_attempt_is_cancelled(t->attempt))
			return CURLE_ABORTED_BY_CALLBACK;
		if (object_attempt_is_overdue(t->attempt, t->active_ms))
			return CURLE_OPERATION_TIMEDOUT;
		(void)curl_multi_poll(multi, NULL, 0, OBJECT_CANCEL_MILLISECONDS / 2, NULL);
	}
	const CURLMsg *done = curl_multi_info_read(multi, &queued);

	return done == NULL ? CURLE_FAILED_INIT : done->data.result;
}

static int transfer_result(const struct s3_http *h, const struct s3_transfer *t, CURLcode code)
{
	struct object_attempt *a = t->attempt;
	long os_error = 0, proxy_status = 0;

	(void)curl_easy_getinfo(t->easy, CURLINFO_RESPONSE_CODE, &t->response->status);
	if (code == CURLE_OK || t->has_enough)
		return OK;
	if (code == CURLE_ABORTED_BY_CALLBACK)
		return ERR_CLOSED;
	if (t->flaw != NULL)
		return object_attempt_fail(a, ERR_IO, "%s", t->flaw);
	if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE)
		return object_attempt_fail(a, ERR_IO, "cannot verify the store's certificate: %s",
					   curl_why(t->easy, code));
	(void)curl_easy_getinfo(t->easy, CURLINFO_HTTP_CONNECTCODE, &proxy_status);
	a->may_retry = proxy_status / 100 != 4;
	a->was_unanswered = t->response->status < 200;
	if (proxy_status >= 300)
		return object_attempt_fail(a, a->may_retry ? ERR_TIMED_OUT : ERR_DENIED,
					   "the proxy does not connect to the store: HTTP %ld",
					   proxy_status);
	if (code == CURLE_OPERATION_TIMEDOUT)
		return object_attempt_fail(a, ERR_TIMED_OUT, "the store did not answer in time");
	(void)curl_easy_getinfo(t->easy, CURLINFO_OS_ERRNO, &os_error);
	if (code == CURLE_COULDNT_CONNECT && os_error != 0)
		return object_attempt_fail(a, ERR_TIMED_OUT, "cannot connect%s: %s",
					   h->credentials.keys[S3_PROXY] == NULL ? ""
										 : " to the proxy",
					   g_strerror((int)os_error));
	return object_attempt_fail(a, a->was_unanswered ? ERR_TIMED_OUT : ERR_IO, "%s",
				   curl_why(t->easy, code));
}

/* Returns the time in a header of the response, or -1. */
static int64_t header_time(CURL *easy, const char *name)
{
	struct curl_header *header = NULL;

	if (curl_easy_header(easy, name, 0, CURLH_HEADER, -1, &header) != CURLHE_OK ||
	    strchr(header->value, ':') == NULL)
		return -1;
	return curl_getdate(header->value, NULL);
}

/* A date in Retry-After refers to the store's clock. */
static uint64_t retry_after_ms(CURL *easy)
{
	int64_t until = header_time(easy, "Retry-After"), now = header_time(easy, "Date");
	curl_off_t seconds = 0;

	if (until >= 0 && now >= 0)
		seconds = until - now;
	else
		(void)curl_easy_getinfo(easy, CURLINFO_RETRY_AFTER, &seconds);
	return (uint64_t)CLAMP(seconds, 0, RETRY_AFTER_MAX_SECONDS) * 1000;
}

/* Adopts the store's time if it has refused a request that was signed with another time. The error
 * code is not examined, because the providers use different ones. */
static bool correct_clock(struct s3_http *h, const struct s3_transfer *t)
{
	long status = t->response->status;
	int64_t date =
		status == 400 || status == 401 || status == 403 ? header_time(t->easy, "Date") : -1;
	int64_t skew = date - clock_real_seconds(), used = t->skew_seconds;

	if (date < 0 || llabs(skew - used) < SKEW_MIN_SECONDS)
		return false;
	if (atomic_compare_exchange_strong(&h->skew_seconds, &used, skew) &&
	    llabs(skew) >= SKEW_MIN_SECONDS)
		log_warn(
			"the clock differs from the object store's; check the time synchronization",
			LOG_I64("store_ahead_seconds", skew));
	return true;
}

int s3_http_request(struct s3_http *h, const char *url, struct object_attempt *a,
		    struct s3_response *response)
{
	struct s3_transfer t = { .easy = curl_easy_init(),
				 .attempt = a,
				 .response = response,
				 .skew_seconds = h->skew_seconds };
	struct curl_slist *headers = request_headers(h, url, &t);
	CURLM *multi = g_async_queue_try_pop(h->idle);
	int rc;

	if (multi == NULL && (multi = curl_multi_init()) != NULL)
		(void)curl_multi_setopt(multi, CURLMOPT_MAXCONNECTS, 1L);
	buf_reset(&response->body);
	if (multi == NULL || t.easy == NULL) {
		rc = object_attempt_fail(a, ERR_IO, "cannot start a request");
	} else {
		(void)curl_easy_setopt(t.easy, CURLOPT_URL, url);
		(void)curl_easy_setopt(t.easy, CURLOPT_HTTPHEADER, headers);
		set_endpoint_options(h, t.easy);
		set_transfer_options(&t);
		(void)curl_multi_add_handle(multi, t.easy);
		rc = transfer_result(h, &t, run_transfer(multi, &t));
		response->retry_after_ms = rc == OK ? retry_after_ms(t.easy) : 0;
		response->is_skewed = rc == OK && correct_clock(h, &t);
		(void)curl_multi_remove_handle(multi, t.easy);
	}
	curl_easy_cleanup(t.easy);
	curl_slist_free_all(headers);
	if (rc == OK && g_async_queue_length(h->idle) < IDLE_CONNECTIONS_MAX)
		g_async_queue_push_front(h->idle, multi);
	else
		close_idle(multi);
	return rc;
}
