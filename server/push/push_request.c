#include "server/push/push_request.h"

#include "server/push/push_url.h"
#include "storage/base/crash_point.h"
#include "storage/base/curl_why.h"

#include <glib.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>

enum { TIMEOUT_MILLISECONDS = 10 * 1000, RESPONSE_MAX_BYTES = 64 * 1024, QUOTE_MIN_BYTES = 8 };

/* ---- the address rule ---- */

static bool admit_address(struct push_request *r, const char *address)
{
	bool is_allowed = push_address_is_allowed(r->config, address);

	r->has_allowed |= is_allowed;
	r->has_denied |= !is_allowed;
	return is_allowed;
}

/* libcurl calls this for each address before it connects. */
static curl_socket_t open_socket(void *request, curlsocktype purpose, struct curl_sockaddr *to)
{
	char address[NI_MAXHOST];

	(void)purpose;
	if (getnameinfo(&to->addr, to->addrlen, address, sizeof(address), NULL, 0,
			NI_NUMERICHOST) != 0 ||
	    !admit_address(request, address))
		return CURL_SOCKET_BAD;
	return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
}

/* A reused connection may be older than the configuration. */
/* NOLINTNEXTLINE(readability-non-const-parameter): libcurl defines the signature. */
static int check_connection(void *request, char *peer, char *local, int peer_port, int local_port)
{
	(void)local;
	(void)peer_port;
	(void)local_port;
	return admit_address(request, peer) ? CURL_PREREQFUNC_OK : CURL_PREREQFUNC_ABORT;
}

static void restrict_transfer(struct push_request *r)
{
	(void)curl_easy_setopt(r->easy, CURLOPT_PROTOCOLS_STR, "https");
	(void)curl_easy_setopt(r->easy, CURLOPT_FOLLOWLOCATION, 0L);
	(void)curl_easy_setopt(r->easy, CURLOPT_PROXY, "");
	(void)curl_easy_setopt(r->easy, CURLOPT_OPENSOCKETFUNCTION, open_socket);
	(void)curl_easy_setopt(r->easy, CURLOPT_OPENSOCKETDATA, r);
	(void)curl_easy_setopt(r->easy, CURLOPT_PREREQFUNCTION, check_connection);
	(void)curl_easy_setopt(r->easy, CURLOPT_PREREQDATA, r);
	(void)curl_easy_setopt(
		r->easy, CURLOPT_TIMEOUT_MS,
		(long)TEST_BOUND("TIDEMARK_PUSH_MILLISECONDS", TIMEOUT_MILLISECONDS));
	(void)curl_easy_setopt(r->easy, CURLOPT_NOSIGNAL, 1L);
	/* Otherwise a timeout waits for getaddrinfo(), and so do all other transfers. */
	(void)curl_easy_setopt(r->easy, CURLOPT_QUICK_EXIT, 1L);
	/* With a directory of certificates, libcurl parses the CA file for each connection. */
	(void)curl_easy_setopt(r->easy, CURLOPT_CAPATH, NULL);
	(void)curl_easy_setopt(r->easy, CURLOPT_CA_CACHE_TIMEOUT, r->ca_max_age_seconds);
	if (r->config->ca != NULL)
		(void)curl_easy_setopt(r->easy, CURLOPT_CAINFO, r->config->ca);
}

/* ---- the request ---- */

/* NOLINTNEXTLINE(readability-non-const-parameter): libcurl defines the signature. */
static size_t take_response(char *at, size_t one, size_t count, void *request)
{
	struct push_request *r = request;

	for (size_t i = 0; i < one * count && r->response_bytes + i + 1 < sizeof(r->reason); i++)
		r->reason[r->response_bytes + i] = g_ascii_isprint(at[i]) ? at[i] : ' ';
	r->response_bytes += one * count;
	return r->response_bytes > RESPONSE_MAX_BYTES ? 0 : one * count;
}

/* There is no Topic: a StateChange cannot replace an earlier one, which may name other types. */
static void make_header(struct push_request *r, const char *authorization)
{
	char *credentials = g_strconcat("Authorization: ", authorization, NULL);
	const char *const lines[] = {
		credentials,
		"Content-Type: application/json",
		"TTL: 86400",
		r->is_urgent ? "Urgency: high" : "Urgency: normal",
		"User-Agent: Tidemark",
		"Expect:",
	};

	for (size_t i = 0; i < G_N_ELEMENTS(lines); i++)
		r->header = curl_slist_append(r->header, lines[i]);
	if (r->keys.p256dh.bytes > 0)
		r->header = curl_slist_append(r->header, "Content-Encoding: aes128gcm");
	g_free(credentials);
}

static bool make_body(struct push_request *r)
{
	struct push_nonce nonce;

	if (r->keys.p256dh.bytes == 0) {
		buf_put_span(&r->body, r->text);
		return true;
	}
	push_nonce_generate(&nonce);
	bool is_encrypted = push_encrypt(&r->keys, &nonce, r->text, &r->body);

	explicit_bzero(&nonce, sizeof(nonce));
	return is_encrypted;
}

CURL *push_request_begin(struct push_request *r, const char *authorization)
{
	r->easy = make_body(r) ? curl_easy_init() : NULL;
	if (r->easy == NULL)
		return NULL;
	make_header(r, authorization);
	restrict_transfer(r);
	(void)curl_easy_setopt(r->easy, CURLOPT_URL, r->url);
	(void)curl_easy_setopt(r->easy, CURLOPT_HTTPHEADER, r->header);
	(void)curl_easy_setopt(r->easy, CURLOPT_POSTFIELDSIZE, (long)r->body.bytes);
	(void)curl_easy_setopt(r->easy, CURLOPT_POSTFIELDS, r->body.at);
	(void)curl_easy_setopt(r->easy, CURLOPT_WRITEFUNCTION, take_response);
	(void)curl_easy_setopt(r->easy, CURLOPT_WRITEDATA, r);
	return r->easy;
}

/* ---- the response ---- */

static enum push_outcome outcome_of_status(long status)
{
	if (status / 100 == 2)
		return PUSH_ACCEPTED;
	if (status == 404 || status == 410)
		return PUSH_GONE;
	if (status == 429)
		return PUSH_THROTTLED;
	return status < 500 ? PUSH_REJECTED : PUSH_FAILED;
}

/* The URL is enough to send to the device, and some services quote it. */
static void mask_url(char *text, const char *url)
{
	size_t url_bytes = strlen(url);

	for (char *at = text; *at != '\0';) {
		size_t bytes = 0;

		while (at[bytes] != '\0' && memmem(url, url_bytes, at, bytes + 1) != NULL)
			bytes++;
		if (bytes >= QUOTE_MIN_BYTES)
			memset(at, '*', bytes);
		at += bytes >= QUOTE_MIN_BYTES ? bytes : 1;
	}
}

/* A status counts even if the rest of the response is too long or never arrives. */
void push_request_end(struct push_request *r, CURLcode rc, struct push_result *ret)
{
	curl_off_t retry_after = 0;
	long status = 0;

	*ret = (struct push_result){ .outcome = PUSH_FAILED };
	if (r->easy != NULL) {
		(void)curl_easy_getinfo(r->easy, CURLINFO_RESPONSE_CODE, &status);
		(void)curl_easy_getinfo(r->easy, CURLINFO_RETRY_AFTER, &retry_after);
	}
	if (status >= 200) {
		ret->outcome = outcome_of_status(status);
		ret->status = status;
		ret->retry_after_seconds = MAX(retry_after, 0);
		mask_url(g_strstrip(r->reason), r->url);
		(void)g_snprintf(ret->error, sizeof(ret->error), "HTTP status %ld%s%s", status,
				 r->reason[0] == '\0' ? "" : ": ", r->reason);
	} else if (r->has_denied && !r->has_allowed) {
		ret->outcome = PUSH_DENIED;
		(void)g_strlcpy(ret->error, "The address is not public, or is in push.deny",
				sizeof(ret->error));
	} else {
		(void)g_strlcpy(ret->error,
				r->easy == NULL ? curl_easy_strerror(rc) : curl_why(r->easy, rc),
				sizeof(ret->error));
	}
	curl_easy_cleanup(r->easy);
	r->easy = NULL;
	g_clear_pointer(&r->header, curl_slist_free_all);
	buf_free(&r->body);
}
