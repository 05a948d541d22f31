#include "server/push/push_url.h"

#include "server/config/network.h"
#include "storage/base/err.h"

#include <curl/curl.h>
#include <glib.h>
#include <string.h>

#define SCHEME "https://"

/* ---- addresses ---- */

/* IANA's special-purpose ranges that are not globally reachable, multicast, IPv6 ranges that tunnel
 * to an IPv4 address, and the public address of Azure's metadata service. */
static const char *const reserved[] = {
	"0.0.0.0/8",     "10.0.0.0/8",      "100.64.0.0/10",  "127.0.0.0/8",    "169.254.0.0/16",
	"172.16.0.0/12", "192.0.0.0/24",    "192.0.2.0/24",   "192.88.99.0/24", "192.168.0.0/16",
	"198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "224.0.0.0/3",    "168.63.129.16",
	"2001::/23",     "2001:db8::/32",   "2002::/16",      "3fff::/20",
};

static bool is_in(const char *network, const struct network *address)
{
	struct network n;

	return network_parse(span_str(network), &n) == OK && network_has(&n, address->address);
}

static bool is_in_any(const char *const *networks, size_t count, const struct network *address)
{
	for (size_t i = 0; i < count; i++)
		if (is_in(networks[i], address))
			return true;
	return false;
}

static bool is_public(const struct network *address)
{
	return (is_in("0.0.0.0/0", address) || is_in("2000::/3", address)) &&
	       !is_in_any(reserved, G_N_ELEMENTS(reserved), address);
}

bool push_address_is_allowed(const struct config_push *c, const char *address)
{
	static const uint8_t ipv4_prefix[12] = { [10] = 0xff, [11] = 0xff };
	struct network a;

	if (strchr(address, '/') != NULL || network_parse(span_str(address), &a) != OK ||
	    is_in_any(c->deny.at, c->deny.count, &a))
		return false;
	if (is_in("64:ff9b::/96", &a)) /* NAT64 connects to the IPv4 address in the last bytes */
		memcpy(a.address, ipv4_prefix, sizeof(ipv4_prefix));
	return !is_in_any(c->deny.at, c->deny.count, &a) &&
	       (is_in_any(c->allow.at, c->allow.count, &a) || is_public(&a));
}

/* ---- URLs ---- */

static bool has_part(CURLU *url, CURLUPart part)
{
	char *text = NULL;
	bool has = curl_url_get(url, part, &text, 0) == CURLUE_OK;

	curl_free(text);
	return has;
}

static bool has_url_characters(const char *url)
{
	for (; *url != '\0'; url++)
		if (!g_ascii_isgraph(*url) || *url == '\\')
			return false;
	return true;
}

/* Finds the host, in lower case, and the port, both for g_free(). The parser is that of the library
 * which sends the requests, and it normalizes addresses such as 0x7f.1. */
static bool split_url(const char *text, char **ret_host, char **ret_port)
{
	CURLU *url = curl_url();
	char *host = NULL, *port = NULL;
	bool is_valid = url != NULL && g_str_has_prefix(text, SCHEME) &&
			text[strlen(SCHEME)] != '/' && has_url_characters(text) &&
			curl_url_set(url, CURLUPART_URL, text, 0) == CURLUE_OK &&
			!has_part(url, CURLUPART_USER) && !has_part(url, CURLUPART_PASSWORD) &&
			!has_part(url, CURLUPART_ZONEID) &&
			curl_url_get(url, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
			curl_url_get(url, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK &&
			has_url_characters(host) && strcmp(port, "0") != 0;

	if (is_valid) {
		*ret_host = g_ascii_strdown(host, -1);
		*ret_port = g_strdup(port);
	}
	curl_free(host);
	curl_free(port);
	curl_url_cleanup(url);
	return is_valid;
}

/* Returns false for a host that certainly has no allowed address. Modifies `host`. */
static bool may_be_allowed(const struct config_push *c, char *host)
{
	size_t bytes = strlen(host);

	if (bytes > 0 && (host[bytes - 1] == '.' || host[bytes - 1] == ']'))
		host[bytes - 1] = '\0';
	if (host[0] == '[')
		return push_address_is_allowed(c, host + 1);
	if (strcmp(host, "localhost") == 0 || g_str_has_suffix(host, ".localhost"))
		return push_address_is_allowed(c, "127.0.0.1") || push_address_is_allowed(c, "::1");
	return host[strspn(host, "0123456789.")] != '\0' || push_address_is_allowed(c, host);
}

const char *push_url_flaw(const struct config_push *c, const char *url)
{
	char *host, *port;

	if (!g_str_has_prefix(url, SCHEME))
		return "must begin with " SCHEME;
	if (!split_url(url, &host, &port))
		return "must be a valid URL in ASCII, without a user name or password";
	bool is_allowed = may_be_allowed(c, host);

	g_free(host);
	g_free(port);
	return is_allowed ? NULL : "must lead to a public address that this server allows";
}

char *push_url_origin(const char *url)
{
	char *host, *port;

	if (!split_url(url, &host, &port))
		return NULL;
	char *origin = g_strconcat(SCHEME, host, strcmp(port, "443") == 0 ? NULL : ":", port, NULL);

	g_free(host);
	g_free(port);
	return origin;
}
