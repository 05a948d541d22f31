#include "server/users/ldap_link.h"

#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/resolve.h"

#include <assert.h>
#include <curl/curl.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openldap.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
	RESOLVE_WAIT_MILLISECONDS = 2000,
	ADDRESSES_MAX = 16, /* of one host */
	/* The kernel gives up on a connection attempt or on unacknowledged data after this time,
	 * such as after a firewall has forgotten an idle connection. */
	UNREACHABLE_MILLISECONDS = 4000,
};

struct ldap_link {
	/* Fixed. */
	const struct ldap_options *options;
	const char *password;
	struct ldap_service *service;

	/* Written under the lock, by the link's own thread. */
	pthread_mutex_t lock;
	int fd; /* -1: none; libldap has a duplicate, which it may close at any time */
	uint64_t deadline_ms;

	/* The link's own thread only. */
	LDAP *handle; /* NULL: closed */
	const char *url;
	bool is_bound_for_search;
	unsigned address_turn; /* selects the address that is tried first */
	char failure[400];
};

struct ldap_link *ldap_link_new(const struct ldap_options *o, const char *password,
				struct ldap_service *service)
{
	struct ldap_link *l = g_new(struct ldap_link, 1);
	int version = 0;

	assert(o->bind_dn == NULL || password[0] != '\0');
	*l = (struct ldap_link){ .options = o,
				 .password = password,
				 .service = service,
				 .fd = -1,
				 .deadline_ms = UINT64_MAX };
	pthread_mutex_init(&l->lock, NULL);
	/* The first call initializes libldap, which is not thread-safe. */
	(void)ldap_get_option(NULL, LDAP_OPT_PROTOCOL_VERSION, &version);
	return l;
}

void ldap_link_free(struct ldap_link **l)
{
	if (*l == NULL)
		return;
	ldap_link_close(*l);
	pthread_mutex_destroy(&(*l)->lock);
	g_clear_pointer(l, g_free);
}

LDAP *ldap_link_handle(const struct ldap_link *l)
{
	assert(l->handle != NULL);
	return l->handle;
}

/* ---- failures ---- */

const char *ldap_link_failure(const struct ldap_link *l)
{
	return l->failure;
}

int ldap_link_distrust(struct ldap_link *l, const char *why)
{
	(void)g_strlcpy(l->failure, why, sizeof(l->failure));
	return LDAP_NO_SUCH_OBJECT;
}

static int fail_to_connect(struct ldap_link *l, const char *why)
{
	(void)snprintf(l->failure, sizeof(l->failure), "cannot connect: %s", why);
	return LDAP_CONNECT_ERROR;
}

/* Returns `rc`, and records it if it is a failure. */
static int record_result(struct ldap_link *l, const char *step, int rc)
{
	char *message = NULL;

	if (rc == LDAP_SUCCESS)
		return rc;
	(void)ldap_get_option(l->handle, LDAP_OPT_DIAGNOSTIC_MESSAGE, (void *)&message);
	(void)snprintf(l->failure, sizeof(l->failure), "%s: %s%s%s", step, ldap_err2string(rc),
		       message == NULL ? "" : ": ", message == NULL ? "" : message);
	ldap_memfree(message);
	return rc;
}

/* ---- the socket and its deadline ---- */

void ldap_link_set_deadline(struct ldap_link *l, uint64_t deadline_ms)
{
	pthread_mutex_lock(&l->lock);
	l->deadline_ms = deadline_ms;
	pthread_mutex_unlock(&l->lock);
}

void ldap_link_enforce(struct ldap_link *l, uint64_t now_ms)
{
	pthread_mutex_lock(&l->lock);
	if (l->fd >= 0 && l->deadline_ms < now_ms)
		(void)shutdown(l->fd, SHUT_RDWR);
	pthread_mutex_unlock(&l->lock);
}

static void replace_socket(struct ldap_link *l, int fd)
{
	pthread_mutex_lock(&l->lock);
	if (l->fd >= 0)
		(void)close(l->fd);
	l->fd = fd;
	pthread_mutex_unlock(&l->lock);
}

static int connect_to_address(struct ldap_link *l, const char *address, int port_number)
{
	const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
					.ai_socktype = SOCK_STREAM };
	const int on = 1, unreachable_ms = UNREACHABLE_MILLISECONDS;
	char port[16];
	struct addrinfo *to = NULL;
	int rc = LDAP_SUCCESS;

	(void)snprintf(port, sizeof(port), "%d", port_number);
	if (getaddrinfo(address, port, &hints, &to) != 0)
		return fail_to_connect(l, "the address is invalid");
	replace_socket(l, socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
	if (l->fd < 0 || setsockopt(l->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) < 0 ||
	    setsockopt(l->fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unreachable_ms,
		       sizeof(unreachable_ms)) < 0 ||
	    connect(l->fd, to->ai_addr, to->ai_addrlen) < 0)
		rc = fail_to_connect(l, g_strerror(errno));
	freeaddrinfo(to);
	return rc;
}

/* ---- opening and closing ---- */

static bool set_number(LDAP *handle, int option, int value)
{
	return ldap_set_option(handle, option, &value) == LDAP_OPT_SUCCESS;
}

/* A referral would send passwords to a server that the configuration does not name. */
static int create_handle(struct ldap_link *l, const char *url)
{
	ber_len_t message_max = OUTSIDE_ANSWER_MAX_BYTES;
	Sockbuf *stream = NULL;
	int fd = fcntl(l->fd, F_DUPFD_CLOEXEC, 0);

	if (fd < 0)
		return fail_to_connect(l, g_strerror(errno));
	if (ldap_init_fd(fd, LDAP_PROTO_TCP, url, &l->handle) != LDAP_SUCCESS) {
		(void)close(fd);
		return fail_to_connect(l, "libldap cannot use the connection");
	}
	if (!set_number(l->handle, LDAP_OPT_PROTOCOL_VERSION, LDAP_VERSION3) ||
	    !set_number(l->handle, LDAP_OPT_DEREF, LDAP_DEREF_NEVER) ||
	    ldap_set_option(l->handle, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) != LDAP_OPT_SUCCESS ||
	    ldap_get_option(l->handle, LDAP_OPT_SOCKBUF, (void *)&stream) != LDAP_OPT_SUCCESS)
		return fail_to_connect(l, "libldap rejects an option");
	(void)ber_sockbuf_ctrl(stream, LBER_SB_OPT_SET_MAX_INCOMING, &message_max);
	return LDAP_SUCCESS;
}

/* With GnuTLS, libldap ignores a minimum version, and leaks memory for a list of priorities. */
static bool has_current_tls(LDAP *handle)
{
	char *version = NULL;

	(void)ldap_get_option(handle, LDAP_OPT_X_TLS_VERSION, (void *)&version);
	bool is_current =
		version != NULL && g_regex_match_simple("^TLSv?1\\.[2-9]$", version, 0, 0);

	ldap_memfree(version);
	return is_current;
}

/* The handle gets its own context, so neither ldap.conf nor the environment can weaken the checks.
 * The certificate's common name applies only if it has no alternative names. */
static bool configure_tls(LDAP *handle, const char *ca)
{
	/* libldap initializes TLS at its first use, without a lock. */
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

	pthread_mutex_lock(&lock);
	if (ca == NULL)
		ca = curl_version_info(CURLVERSION_NOW)->cainfo;
	bool is_set = set_number(handle, LDAP_OPT_X_TLS_REQUIRE_CERT, LDAP_OPT_X_TLS_HARD) &&
		      set_number(handle, LDAP_OPT_X_TLS_REQUIRE_SAN, LDAP_OPT_X_TLS_TRY) &&
		      ldap_set_option(handle, LDAP_OPT_X_TLS_CACERTFILE, ca) == LDAP_OPT_SUCCESS &&
		      set_number(handle, LDAP_OPT_X_TLS_NEWCTX, 0);

	pthread_mutex_unlock(&lock);
	return is_set;
}

static int secure_link(struct ldap_link *l, bool is_implicit)
{
	if (!is_implicit && !l->options->starttls)
		return LDAP_SUCCESS;
	if (!configure_tls(l->handle, l->options->ca))
		return fail_to_connect(l, "the CA certificates cannot be loaded; check ldap.ca, or "
					  "install the package ca-certificates");
	int rc =
		is_implicit ? ldap_install_tls(l->handle) : ldap_start_tls_s(l->handle, NULL, NULL);

	if (rc == LDAP_SUCCESS && !has_current_tls(l->handle))
		return fail_to_connect(l, "the server does not support TLS 1.2 or later");
	return record_result(l, "TLS failed (check ldap.ca and the certificate's host name)", rc);
}

static int open_address(struct ldap_link *l, const LDAPURLDesc *parts, const char *address)
{
	int rc = connect_to_address(l, address, parts->lud_port);

	if (rc == LDAP_SUCCESS)
		rc = create_handle(l, l->url);
	if (rc == LDAP_SUCCESS)
		rc = secure_link(l, strcmp(parts->lud_scheme, "ldaps") == 0);
	if (rc != LDAP_SUCCESS)
		ldap_link_close(l);
	return rc;
}

/* The name of an Active Directory domain has the addresses of all its controllers. One that accepts
 * the connection and then stalls must leave time for the others. */
static int open_any_address(struct ldap_link *l, const LDAPURLDesc *parts)
{
	char addresses[ADDRESSES_MAX][RESOLVED_BYTES];
	unsigned count =
		resolve_all(parts->lud_host, RESOLVE_WAIT_MILLISECONDS, addresses, ADDRESSES_MAX);
	const uint64_t deadline_ms = l->deadline_ms;
	const unsigned first = l->address_turn;
	int rc = fail_to_connect(l, "the host name cannot be resolved");

	for (unsigned i = 0; rc != LDAP_SUCCESS && i < count && clock_boot_ms() < deadline_ms;
	     i++) {
		if (i + 1 < count)
			ldap_link_set_deadline(
				l, MIN(deadline_ms, clock_boot_ms() + UNREACHABLE_MILLISECONDS));
		l->address_turn = first + i;
		rc = open_address(l, parts, addresses[l->address_turn % count]);
		if (rc != LDAP_SUCCESS)
			l->address_turn = first + i + 1;
		ldap_link_set_deadline(l, deadline_ms);
	}
	return rc;
}

int ldap_link_open(struct ldap_link *l, const char *url)
{
	LDAPURLDesc *parts = NULL;

	if (l->handle != NULL && strcmp(l->url, url) == 0)
		return LDAP_SUCCESS;
	ldap_link_close(l);
	if (ldap_url_parse(url, &parts) != LDAP_URL_SUCCESS)
		return fail_to_connect(l, "the URL is invalid");
	l->url = url;
	int rc = open_any_address(l, parts);

	ldap_free_urldesc(parts);
	return rc;
}

void ldap_link_close(struct ldap_link *l)
{
	if (l->handle != NULL) {
		(void)shutdown(l->fd, SHUT_RD); /* so that nothing waits for the server */
		(void)ldap_unbind_ext(l->handle, NULL, NULL);
		l->address_turn++;
	}
	l->handle = NULL;
	l->is_bound_for_search = false;
	replace_socket(l, -1);
}

/* ---- operations ---- */

static int bind_for_search(struct ldap_link *l)
{
	const char *dn = l->options->bind_dn, *password = dn == NULL ? "" : l->password;
	struct berval secret = { strlen(password), (char *)(uintptr_t)password };
	int rc = ldap_service_begin_bind(l->service, l->deadline_ms);

	if (rc == LDAP_SUCCESS) {
		rc = ldap_sasl_bind_s(ldap_link_handle(l), dn, LDAP_SASL_SIMPLE, &secret, NULL,
				      NULL, NULL);
		ldap_service_end_bind(l->service, rc);
	}
	return record_result(l, "the bind as ldap.bind-dn failed", rc);
}

static bool reports_expiry(LDAP *handle, LDAPControl **controls)
{
	LDAPControl *policy =
		ldap_control_find(LDAP_CONTROL_PASSWORDPOLICYRESPONSE, controls, NULL);
	LDAPPasswordPolicyError error = PP_noError;

	return policy != NULL &&
	       ldap_parse_passwordpolicy_control(handle, policy, NULL, NULL, &error) ==
		       LDAP_SUCCESS &&
	       error == PP_passwordExpired;
}

/* ldap_sasl_bind_s() would drop the controls of the response. */
static int await_bind(LDAP *handle, int id, bool *ret_is_expired)
{
	LDAPMessage *response = NULL;
	LDAPControl **controls = NULL;
	int result = LDAP_OTHER;

	if (ldap_result(handle, id, LDAP_MSG_ALL, NULL, &response) != LDAP_RES_BIND) {
		(void)ldap_msgfree(response);
		return LDAP_SERVER_DOWN;
	}
	int rc = ldap_parse_result(handle, response, &result, NULL, NULL, NULL, &controls, 1);

	*ret_is_expired = rc == LDAP_SUCCESS && reports_expiry(handle, controls);
	ldap_controls_free(controls);
	return rc == LDAP_SUCCESS ? result : rc;
}

int ldap_link_bind(struct ldap_link *l, const char *dn, struct span password, bool *ret_is_expired)
{
	struct berval secret = { password.bytes, (char *)(uintptr_t)password.at };
	char oid[] = LDAP_CONTROL_PASSWORDPOLICYREQUEST;
	LDAPControl policy = { .ldctl_oid = oid };
	int id = 0;

	assert(dn[0] != '\0' && password.bytes > 0); /* such a bind succeeds: RFC 4513 5.1 */
	l->is_bound_for_search = false;
	int rc = ldap_sasl_bind(ldap_link_handle(l), dn, LDAP_SASL_SIMPLE, &secret,
				(LDAPControl *[]){ &policy, NULL }, NULL, &id);

	if (rc == LDAP_SUCCESS)
		rc = await_bind(l->handle, id, ret_is_expired);
	return record_result(l, "the user's bind failed", rc);
}

int ldap_link_search(struct ldap_link *l, const struct ldap_query *query, LDAPMessage **ret)
{
	*ret = NULL;
	if (!l->is_bound_for_search) {
		int rc = bind_for_search(l);

		if (rc != LDAP_SUCCESS)
			return rc;
		l->is_bound_for_search = true;
	}
	return record_result(l, "the search failed",
			     ldap_search_ext_s(l->handle, query->base, LDAP_SCOPE_SUBTREE,
					       query->filter, (char **)(uintptr_t)query->attributes,
					       0, NULL, NULL, NULL, query->entries_max, ret));
}
