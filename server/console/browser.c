/* browser.c: the rules that protect a browser's user from other sites.
 *
 * A change needs a header that no page of another origin can send without a preflight request,
 * which is never granted. Over plain HTTP the Host must be ours, so that a foreign name that
 * resolves to this machine gets nothing; over TLS the certificate has that effect. */
#include "server/config/network.h"
#include "server/console/console_private.h"
#include "storage/base/err.h"

#define CHANGE_HEADER "X-Tidemark-Console"

static const char *const security_headers[][2] = {
	{ "Content-Security-Policy",
	  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
	  "connect-src 'self'; form-action 'none'; base-uri 'none'; frame-ancestors 'none'; "
	  "require-trusted-types-for 'script'" },
	{ "X-Frame-Options", "DENY" },
	{ "X-Content-Type-Options", "nosniff" },
	{ "Referrer-Policy", "same-origin" },
	{ "Cross-Origin-Opener-Policy", "same-origin" },
	{ "Cross-Origin-Resource-Policy", "same-origin" },
};

void browser_add_headers(struct request *r)
{
	for (size_t i = 0; i < G_N_ELEMENTS(security_headers); i++)
		request_add_header(r, security_headers[i][0], security_headers[i][1]);
}

/* ---- reverse proxies ---- */

struct forwarded {
	const char *address, *scheme; /* NULL: the header is missing */
};

/* The proxy's own value is the last one, after those that the client has sent. */
static const char *last_value(const struct request *r, const char *name)
{
	const char *value = request_last_header(r, name);
	const char *comma = value == NULL ? NULL : strrchr(value, ',');

	return comma == NULL ? value : comma + 1 + strspn(comma + 1, " \t");
}

static bool is_trusted_address(const struct config *c, const char *address)
{
	return network_is_loopback(address) || config_networks_have(&c->limits.trusted, address);
}

/* Returns false if a proxy has sent something other than an IP address. */
static bool find_browser(struct request *r, const struct config *c)
{
	static const char mapped[] = "::ffff:";
	struct visit *v = r->gate_state;
	struct forwarded f = { NULL, NULL };
	struct network parsed;

	request_peer(r, v->client);
	if (is_trusted_address(c, v->client) || config_networks_have(&c->proxy.ingress, v->client))
		f = (struct forwarded){ last_value(r, "X-Forwarded-For"),
					last_value(r, "X-Forwarded-Proto") };
	if (f.address != NULL) {
		if (strchr(f.address, '/') != NULL ||
		    network_parse(span_str(f.address), &parsed) != OK)
			return false;
		(void)g_strlcpy(v->client, f.address, sizeof(v->client));
	}
	if (g_str_has_prefix(v->client, mapped) && strchr(v->client, '.') != NULL)
		memmove(v->client, v->client + strlen(mapped), sizeof(v->client) - strlen(mapped));
	v->is_shared = is_trusted_address(c, v->client);
	v->is_https = f.scheme != NULL ? g_ascii_strcasecmp(f.scheme, "https") == 0
				       : v->access->only_tokens;
	r->client = v->client;
	return true;
}

/* ---- other sites ---- */

/* Returns true if the URL, which may be NULL, names this host and port. */
static bool url_has_host(const char *url, const char *host)
{
	const char *scheme_end = url == NULL ? NULL : strstr(url, "://");

	if (scheme_end == NULL || host == NULL)
		return false;
	const char *rest = scheme_end + strlen("://");
	const char *default_port = g_str_has_prefix(url, "https:") ? ":443" : ":80";
	size_t n = strlen(host);

	return g_ascii_strncasecmp(rest, host, n) == 0 &&
	       (rest[n] == '\0' || strcmp(rest + n, default_port) == 0);
}

static bool is_cross_site(const struct request *r, const struct config *c)
{
	const char *site = request_header(r, "Sec-Fetch-Site");
	const char *origin = request_header(r, "Origin");
	const char *origin_host = origin == NULL ? NULL : strstr(origin, "://");

	if (site != NULL && strcmp(site, "same-origin") != 0 && strcmp(site, "none") != 0)
		return true;
	return origin != NULL && !url_has_host(origin, request_header(r, "Host")) &&
	       (origin_host == NULL || !url_has_host(c->console.url, origin_host + strlen("://")));
}

/* browser_check() has accepted the Origin, which browsers send with every change. */
bool browser_start_page(const struct request *r, char ret[static START_PAGE_BYTES])
{
	const struct visit *v = r->gate_state;
	const char *origin = request_header(r, "Origin"), *host = request_header(r, "Host");
	int bytes = origin != NULL ? g_snprintf(ret, START_PAGE_BYTES, "%s/", origin)
				   : g_snprintf(ret, START_PAGE_BYTES, "http%s://%s/",
						v->is_https ? "s" : "", host == NULL ? "" : host);

	return bytes < START_PAGE_BYTES &&
	       g_regex_match_simple("^https?://[][A-Za-z0-9_.:-]+/\\z", ret, 0, 0);
}

void browser_check(struct request *r, const char *method)
{
	const struct visit *v = r->gate_state;
	const struct config *c = console_config(v->console);
	bool changes = v->is_api && !request_is_get(method);
	const char *why = NULL;

	if (!find_browser(r, c))
		why = "the header X-Forwarded-For must end in an IP address";
	else if (!v->is_https && !network_is_loopback(v->client))
		why = "the console needs HTTPS; a reverse proxy must send X-Forwarded-Proto: https";
	else if (!v->access->only_tokens && !access_host_is_local(r) &&
		 !url_has_host(c->console.url, request_header(r, "Host")))
		why = "the Host header must be localhost, the address of this port, or the host of "
		      "console.url";
	else if (v->is_api && is_cross_site(r, c))
		why = "requests from other sites are not allowed; behind a reverse proxy, set "
		      "console.url";
	else if (changes && request_header(r, CHANGE_HEADER) == NULL)
		why = "a change needs the header " CHANGE_HEADER;
	if (why != NULL)
		access_refuse(v->access, r, HTTP_FORBIDDEN, why);
	else if (changes && !access_body_is_json(r))
		access_refuse(v->access, r, HTTP_UNSUPPORTED_MEDIA_TYPE,
			      "the Content-Type must be " REQUEST_JSON);
}
