#include "server/admin/access.h"

#include "server/admin/admin.h"
#include "server/admin/dispatch.h"
#include "server/admin/peer_user.h"
#include "server/admin/stored_token.h"
#include "server/admin/token_check.h"
#include "storage/base/byte_order_mark.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/hex.h"
#include "storage/base/logfmt.h"
#include "storage/base/random.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
	NEW_TOKEN_BYTES = 32, /* written as twice as many digits */
};

/* ---- the token ---- */

int admin_make_token(const char *file)
{
	uint8_t random[NEW_TOKEN_BYTES];
	char line[2 * NEW_TOKEN_BYTES + 2];

	if (access(file, F_OK) == 0)
		return OK;
	random_fill(random, sizeof(random));
	hex_write(line, random, sizeof(random));
	line[sizeof(line) - 2] = '\n';
	int rc = file_replace(file, line, sizeof(line) - 1);
	OPENSSL_cleanse(random, sizeof(random));
	OPENSSL_cleanse(line, sizeof(line));
	return rc;
}

/* Its first line, without what ends it; 0: there is none that will do. */
static size_t read_token(const char *file, char *ret, size_t room)
{
	int fd = file == NULL ? -1 : open(file, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

	if (fd < 0)
		return 0;
	ssize_t got = read(fd, ret, room);
	(void)close(fd);
	struct span text = without_byte_order_mark(span_of(ret, got < 0 ? 0 : (size_t)got));
	size_t n = 0;

	memmove(ret, text.at, text.bytes);
	while (n < text.bytes && ret[n] > ' ' && ret[n] <= '~')
		n++;
	return n < ADMIN_TOKEN_MIN_BYTES ? 0 : n;
}

bool access_has_token(const char *file)
{
	char token[ADMIN_TOKEN_MAX_BYTES];
	size_t n = read_token(file, token, sizeof(token));

	OPENSSL_cleanse(token, sizeof(token));
	return n > 0;
}

static bool is_our_token(const struct access *a, struct span said)
{
	char token[ADMIN_TOKEN_MAX_BYTES];
	size_t n = read_token(a->token_file, token, sizeof(token));
	bool is_right = n > 0 && said.bytes == n && CRYPTO_memcmp(said.at, token, n) == 0;

	OPENSSL_cleanse(token, sizeof(token));
	return is_right;
}

struct span access_bearer(const struct request *r)
{
	static const char scheme[] = "Bearer ";
	const char *said = request_header(r, "Authorization");

	if (said == NULL || !span_is(span_of(said, strnlen(said, sizeof(scheme) - 1)), scheme))
		return span_str("");
	return span_str(said + sizeof(scheme) - 1);
}

/* The files come first, so that their tokens need no leader unless they belong to a domain. */
bool access_take_token(const struct access *a, struct request *r, struct span token)
{
	if (token.bytes == 0)
		return false;
	if (is_our_token(a, token)) {
		r->user = (struct admin_user){ .right = ADMIN_ALL, .name = "admin-token" };
		return true;
	}
	if (!admin_user_find(a->tokens_file, token, &r->user) &&
	    !stored_token_name(token, r->user.name))
		return false;
	if (r->user.right == ADMIN_NOTHING || r->user.right == ADMIN_DOMAIN)
		r->token = TOKEN_UNCHECKED;
	return true;
}

/* ---- who it is ---- */

static bool is_ours(int fd, struct log_field *ret_user)
{
	uid_t user;

	*ret_user = LOG_END;
	if (peer_user(fd, &user) != OK)
		return false;
	*ret_user = LOG_U64("user", user);
	return user == 0 || user == geteuid();
}

/* Whose request it is: r->user. */
static bool is_known(const struct access *a, struct request *r, struct log_field *ret_user)
{
	if (!a->is_private && access_take_token(a, r, access_bearer(r)))
		return true;
	if (!a->is_private && (a->only_tokens || !is_ours(r->socket, ret_user)))
		return false;
	r->user = (struct admin_user){ .right = ADMIN_ALL, .name = ADMIN_LOCAL_USER };
	return true;
}

/* ---- what a browser may be made to do ---- */

/* The address alone: what a Host without brackets and port says. */
static bool address_is_ours(const char *host, int fd)
{
	struct sockaddr_storage at = { 0 };
	const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)&at;
	const struct sockaddr_in *four = (const struct sockaddr_in *)&at;
	socklen_t n = sizeof(at);
	struct in6_addr a;
	struct in_addr b;

	if (getsockname(fd, (struct sockaddr *)&at, &n) < 0)
		return false;
	if (inet_pton(AF_INET6, host, &a) == 1)
		return IN6_IS_ADDR_LOOPBACK(&a) ||
		       (at.ss_family == AF_INET6 && IN6_ARE_ADDR_EQUAL(&a, &six->sin6_addr));
	if (inet_pton(AF_INET, host, &b) != 1)
		return false;
	if (ntohl(b.s_addr) >> 24 == IN_LOOPBACKNET)
		return true;
	if (at.ss_family == AF_INET6)
		return IN6_IS_ADDR_V4MAPPED(&six->sin6_addr) &&
		       memcmp(six->sin6_addr.s6_addr + 12, &b, sizeof(b)) == 0;
	return b.s_addr == four->sin_addr.s_addr;
}

/* No Host at all is HTTP/1.0, which no browser speaks. */
bool access_host_is_local(const struct request *r)
{
	const char *host = request_header(r, "Host");
	char name[INET6_ADDRSTRLEN + 1];

	if (host == NULL)
		return true;
	bool in_brackets = host[0] == '[';
	const char *at = host + in_brackets;
	size_t n = strcspn(at, in_brackets ? "]" : ":");
	const char *port = at + n + (in_brackets && at[n] == ']');
	if (n >= sizeof(name) || (*port != '\0' && *port != ':'))
		return false;
	for (const char *p = port; *p != '\0'; p++)
		if (p > port && (*p < '0' || *p > '9'))
			return false;
	memcpy(name, at, n);
	name[n] = '\0';
	return span_is(span_str(name), "localhost") || address_is_ours(name, r->socket);
}

static bool has_body(const struct request *r)
{
	const char *length = request_header(r, "Content-Length");

	return (length != NULL && strcmp(length, "0") != 0) ||
	       request_header(r, "Transfer-Encoding") != NULL;
}

bool access_body_is_json(const struct request *r)
{
	const char *type = request_header(r, "Content-Type");

	if (type == NULL)
		return !has_body(r);
	return span_is(span_of(type, strcspn(type, "; \t")), REQUEST_JSON);
}

/* ---- all of it ---- */

static void log_refusal(struct access *a, const struct request *r, const char *why,
			struct log_field user)
{
	bool is_known = user.kind != LOG_KIND_END;
	uint64_t left_out;

	if (log_limit_allows(&a->refusals, clock_boot_ms(), &left_out))
		log_warn("admin request refused", LOG_STR("path", r->path.at), LOG_STR("why", why),
			 is_known ? user : LOG_LEFT_OUT(left_out),
			 is_known ? LOG_LEFT_OUT(left_out) : LOG_END);
}

void access_refuse(struct access *a, struct request *r, int status, const char *why)
{
	request_error(r, status, why);
	log_refusal(a, r, why, r->user.name[0] != '\0' ? LOG_STR("by", r->user.name) : LOG_END);
}

static void refuse_request(struct access *a, struct request *r, int status, const char *why,
			   struct log_field user)
{
	request_error(r, status, why);
	log_refusal(a, r, why, user);
}

/* The user of a closed socket is unknown (peer_user.h). This happens to root's own requests if they
 * time out while the server is paused. */
static bool is_abandoned(const struct access *a, const struct request *r, struct log_field user)
{
	return !a->only_tokens && user.kind == LOG_KIND_END && access_bearer(r).bytes == 0 &&
	       peer_is_local_and_closed(r->socket);
}

/* These two log the wording of earlier releases, because operators' log filters match it. */
static void refuse_unknown(struct access *a, struct request *r, struct log_field user)
{
	request_error(r, HTTP_UNAUTHORIZED,
		      a->only_tokens
			      ? "not authorized: this request needs a token (see `tidemark token`)"
			      : "not authorized: run this as root or as the server's user "
				"on the server's machine, or send the token in the file "
				"admin-token of the data directory");
	if (is_abandoned(a, r, user)) {
		uint64_t left_out;

		if (log_limit_allows(&a->abandoned, clock_boot_ms(), &left_out))
			log_info("admin request ignored: its client has disconnected",
				 LOG_STR("path", r->path.at), LOG_LEFT_OUT(left_out));
		return;
	}
	log_refusal(a, r,
		    a->only_tokens
			    ? "not authorized: this needs a token (tidemark token)"
			    : "not authorized: this needs root or the server's own user on its "
			      "machine, or the token in the file admin-token of the data "
			      "directory",
		    user);
}

static void refuse_token(struct access *a, struct request *r)
{
	request_error(r, HTTP_FORBIDDEN, "this token does not have the right to make this request");
	log_refusal(a, r, "this token may not do that", LOG_STR("token", r->user.name));
}

static void authorize(struct access *a, struct request *r, const char *method,
		      struct log_field user)
{
	bool changes = !request_is_get(method);

	if (!dispatch_permits(r, method))
		refuse_token(a, r);
	else if (changes && request_header(r, "Origin") != NULL)
		refuse_request(a, r, HTTP_FORBIDDEN, "requests from browsers are not allowed",
			       user);
	else if (changes && !access_body_is_json(r))
		refuse_request(a, r, HTTP_UNSUPPORTED_MEDIA_TYPE,
			       "the Content-Type must be " REQUEST_JSON, user);
}

void access_check(struct access *a, struct request *r, const char *method)
{
	bool has_names = a->is_private || a->only_tokens;
	struct log_field user = LOG_END;

	if (!has_names && !access_host_is_local(r))
		refuse_request(a, r, HTTP_FORBIDDEN,
			       "the Host header must be localhost or the address of this port",
			       user);
	else if (!is_known(a, r, &user))
		refuse_unknown(a, r, user);
	else if (r->token == TOKEN_DECIDED)
		authorize(a, r, method, user);
}

/* A revoked token is refused even from root, so that a control panel that runs as root does not
 * gain rights by it. */
bool access_confirm(struct access *a, struct account_routes *routes, struct request *r,
		    const char *method)
{
	if (r->token == TOKEN_UNCHECKED) {
		r->token = TOKEN_CHECKED;
		if (routes->loop != NULL) {
			token_check_start(routes, r, access_bearer(r));
			return false;
		}
		r->user.right = ADMIN_NOTHING; /* a standby has no leader to ask */
	}
	if (r->token == TOKEN_CHECKED && r->user.right == ADMIN_NOTHING)
		refuse_request(a, r, HTTP_UNAUTHORIZED,
			       "not authorized: this token is unknown or revoked, or its domain "
			       "has been deleted",
			       LOG_END);
	else if (r->token == TOKEN_CHECKED)
		authorize(a, r, method, LOG_END);
	r->token = TOKEN_DECIDED;
	return r->status == 0;
}
