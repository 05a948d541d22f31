#include "server/admin/reports/dns_records.h"

#include "server/config/client_settings.h"
#include "server/config/network.h"

#include <glib.h>
#include <string.h>

enum { HTTPS_PORT = 443, TXT_STRING_MAX_BYTES = 255 };

/* Returns 0 if the service is off, or reachable only from this machine. */
static unsigned public_port(const struct config_listens *on)
{
	for (size_t i = 0; i < on->count; i++)
		if (!network_is_loopback(on->at[i].address))
			return on->at[i].port;
	return 0;
}

static const char *final_dot(const char *host)
{
	return g_str_has_suffix(host, ".") ? "" : ".";
}

/* Steals `name` and `value`. */
static void add_record(json_t *records, json_t *name, const char *type, json_t *value)
{
	(void)json_array_append_new(
		records, json_pack("{s:o, s:s, s:o}", "name", name, "type", type, "value", value));
}

json_t *dns_dkim_record(const char *domain, const Tm__DkimKey *key)
{
	char *text = g_strconcat("v=DKIM1; k=rsa; p=", key->public_key, NULL);
	GString *value = g_string_new(NULL);

	for (size_t at = 0; at < strlen(text); at += TXT_STRING_MAX_BYTES)
		g_string_append_printf(value, "%s\"%.*s\"", at == 0 ? "" : " ",
				       TXT_STRING_MAX_BYTES, text + at);
	json_t *record = json_pack("{s:s++, s:s, s:s}", "name", key->selector, "._domainkey.",
				   domain, "type", "TXT", "value", value->str);

	(void)g_string_free(value, TRUE);
	g_free(text);
	return record;
}

/* SPF (RFC 7208), DKIM (RFC 6376) and DMARC (RFC 7489). The policies are lenient, because the
 * domain may have other senders. */
static void add_sender_records(json_t *records, const char *domain, const Tm__DkimRow *dkim)
{
	add_record(records, json_string(domain), "TXT", json_string("\"v=spf1 mx ~all\""));
	if (dkim != NULL) {
		const Tm__DkimKey *keys[] = { dkim->active, dkim->next, dkim->retired };

		for (size_t i = 0; i < G_N_ELEMENTS(keys); i++)
			if (keys[i] != NULL)
				(void)json_array_append_new(records,
							    dns_dkim_record(domain, keys[i]));
	}
	add_record(records, json_sprintf("_dmarc.%s", domain), "TXT",
		   json_string("\"v=DMARC1; p=none\""));
}

/* RFC 6186, RFC 8314, RFC 5804 and RFC 8620. Clients prefer the lowest priority. */
static void add_client_records(json_t *records, const struct config *c, const char *domain)
{
	const char *host = config_public_host(c), *mta = config_mta_host(c);
	unsigned https = public_port(&c->jmap_tls);

	if (https == 0 &&
	    c->jmap.count > 0) /* a reverse proxy is assumed to use the standard port */
		https = HTTPS_PORT;
	const struct {
		const char *name;
		unsigned priority, port;
		const char *host;
	} services[] = {
		{ "imaps", 0, public_port(&c->imaps), host },
		{ "imap", 1, public_port(&c->imap), host },
		{ "pop3s", 10, public_port(&c->pop3s), host },
		{ "pop3", 11, public_port(&c->pop3), host },
		{ "sieve", 0, public_port(&c->managesieve), host },
		{ "jmap", 0, https, host },
		{ "submissions", 0, SUBMISSIONS_PORT, mta },
		{ "submission", 1, SUBMISSION_PORT, mta },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(services); i++)
		if (services[i].port != 0)
			add_record(records, json_sprintf("_%s._tcp.%s", services[i].name, domain),
				   "SRV",
				   json_sprintf("%u 1 %u %s%s", services[i].priority,
						services[i].port, services[i].host,
						final_dot(services[i].host)));
	if (https == HTTPS_PORT)
		add_record(records, json_sprintf("autoconfig.%s", domain), "CNAME",
			   json_sprintf("%s%s", host, final_dot(host)));
}

json_t *dns_records_json(const struct config *c, const char *domain, const char *const *mx_hosts,
			 const Tm__DkimRow *dkim)
{
	const char *host = config_public_host(c);
	json_t *records = json_array();

	for (const char *const *mx = mx_hosts; *mx != NULL; mx++) {
		add_record(records, json_string(domain), "MX",
			   json_sprintf("10 %s%s", *mx, final_dot(*mx)));
		if (strchr(*mx, '.') == NULL)
			host = *mx;
	}
	add_sender_records(records, domain, dkim);
	add_client_records(records, c, domain);
	json_t *warning =
		strchr(host, '.') != NULL
			? json_null()
			: json_sprintf("%s is not a public host name; the operator must set "
				       "about.hostname",
				       host);

	return json_pack("{s:o, s:o}", "records", records, "warning", warning);
}
