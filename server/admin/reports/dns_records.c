#include "server/admin/reports/dns_records.h"

#include "server/config/client_settings.h"
#include "server/config/network.h"

#include <glib.h>
#include <string.h>

enum { HTTPS_PORT = 443, TXT_STRING_MAX_BYTES = 255 };
enum { SPF_LOOKUPS_MAX = 10 }; /* RFC 7208, section 4.6.4; also the limit on MX names */

/* Returns 0 if the service is off, or reachable only from this machine. */
static unsigned reachable_port(const struct config_listens *on)
{
	for (size_t i = 0; i < on->count; i++)
		if (!network_is_loopback(on->at[i].address))
			return on->at[i].port;
	return 0;
}

static unsigned public_port(const char *option, const struct config_listens *on)
{
	return config_public_port(option, reachable_port(on));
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

/* Steals `name` and `text`. */
static json_t *text_record(json_t *name, char *text)
{
	GString *value = g_string_new(NULL);

	for (size_t at = 0; at < strlen(text); at += TXT_STRING_MAX_BYTES)
		g_string_append_printf(value, "%s\"%.*s\"", at == 0 ? "" : " ",
				       TXT_STRING_MAX_BYTES, text + at);
	json_t *record =
		json_pack("{s:o, s:s, s:s}", "name", name, "type", "TXT", "value", value->str);

	(void)g_string_free(value, TRUE);
	g_free(text);
	return record;
}

static void add_text(json_t *records, json_t *name, char *text)
{
	(void)json_array_append_new(records, text_record(name, text));
}

/* Returns the length of the name without a final dot. */
static int name_bytes(const char *host)
{
	return (int)strlen(host) - (g_str_has_suffix(host, ".") ? 1 : 0);
}

static bool is_name(const char *host, const char *domain)
{
	return span_is(span_of(host, (size_t)name_bytes(host)), domain);
}

json_t *dns_dkim_record(const char *domain, const Tm__DkimKey *key)
{
	return text_record(json_sprintf("%s._domainkey.%s", key->selector, domain),
			   g_strconcat("v=DKIM1; k=rsa; p=", key->public_key, NULL));
}

/* Returns a record for g_free() that includes the operator's, or otherwise has the mechanism. */
static char *spf_text(const struct config *c, const char *mechanism)
{
	const char *name = c->sending.spf_name;

	return name == NULL ? g_strdup_printf("v=spf1 %s ~all", mechanism)
			    : g_strdup_printf("v=spf1 include:%.*s ~all", name_bytes(name), name);
}

/* SPF (RFC 7208), DKIM (RFC 6376) and DMARC (RFC 7489). The policies are lenient, because the
 * domain may have other senders. */
static void add_sender_records(json_t *records, const struct config *c, const char *domain,
			       const Tm__DkimRow *dkim)
{
	const char *reports = c->sending.dmarc_reports;

	add_text(records, json_string(domain), spf_text(c, "mx"));
	if (dkim != NULL) {
		const Tm__DkimKey *keys[] = { dkim->active, dkim->next, dkim->retired };

		for (size_t i = 0; i < G_N_ELEMENTS(keys); i++)
			if (keys[i] != NULL)
				(void)json_array_append_new(records,
							    dns_dkim_record(domain, keys[i]));
	}
	add_text(records, json_sprintf("_dmarc.%s", domain),
		 g_strconcat("v=DMARC1; p=none; rua=mailto:", reports == NULL ? "postmaster@" : "",
			     reports == NULL ? domain : reports, NULL));
}

/* Returns the text of the record that all domains include, for g_free(). */
static char *shared_spf(const struct config_strings *networks, const char *const *mx_hosts)
{
	GString *text = g_string_new("v=spf1");

	for (size_t i = 0; i < networks->count; i++)
		g_string_append_printf(text, " ip%c:%s",
				       strchr(networks->at[i], ':') != NULL ? '6' : '4',
				       networks->at[i]);
	for (const char *const *mx = mx_hosts; networks->count == 0 && *mx != NULL; mx++)
		g_string_append_printf(text, " a:%.*s", name_bytes(*mx), *mx);
	return g_string_free(g_string_append(text, " ~all"), FALSE);
}

/* A bounce has no sender, so SPF checks the MTA's own name. A domain that takes the DMARC reports
 * of others must consent (RFC 7489, section 7.1). */
static json_t *operator_records(const struct config *c, const char *domain,
				const char *const *mx_hosts)
{
	const char *spf = c->sending.spf_name, *reports = c->sending.dmarc_reports;
	json_t *records = json_array();

	for (const char *const *mx = mx_hosts; *mx != NULL; mx++)
		if (!is_name(*mx, domain)) /* A name may have only one SPF record. */
			add_text(records, json_sprintf("%.*s", name_bytes(*mx), *mx),
				 spf_text(c, "a"));
	if (spf != NULL)
		add_text(records, json_sprintf("%.*s", name_bytes(spf), spf),
			 shared_spf(&c->sending.spf_networks, mx_hosts));
	if (reports != NULL)
		add_text(records, json_sprintf("*._report._dmarc.%s", strrchr(reports, '@') + 1),
			 g_strdup("v=DMARC1"));
	return records;
}

/* RFC 6186, RFC 8314, RFC 5804, RFC 8620 and MS-OXDISCO. Clients prefer the lowest priority. */
static void add_client_records(json_t *records, const struct config *c, const char *domain)
{
	const char *host = config_public_host(c), *mta = config_mta_host(c);
	unsigned https = reachable_port(&c->jmap_tls);

	if (https == 0 &&
	    c->jmap.count > 0) /* a reverse proxy is assumed to use the standard port */
		https = HTTPS_PORT;
	https = config_public_port(c->about.jmap_port, https);
	const struct {
		const char *name;
		unsigned priority, port;
		const char *host;
	} services[] = {
		{ "imaps", 0, public_port(c->about.imaps_port, &c->imaps), host },
		{ "imap", 1, public_port(c->about.imap_port, &c->imap), host },
		{ "pop3s", 10, public_port(c->about.pop3s_port, &c->pop3s), host },
		{ "pop3", 11, public_port(c->about.pop3_port, &c->pop3), host },
		{ "sieve", 0, public_port(c->about.managesieve_port, &c->managesieve), host },
		{ "jmap", 0, https, host },
		/* Outlook uses only this port. Unlike a CNAME, the record needs no certificate. */
		{ "autodiscover", 0, https == HTTPS_PORT ? https : 0, host },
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

/* Returns the most serious problem of the records, or JSON's null. */
static json_t *warning_of(const struct config *c, const char *const *mx_hosts, bool has_dkim)
{
	const char *host = config_public_host(c);
	size_t count = 0;

	for (; mx_hosts[count] != NULL; count++)
		if (strchr(mx_hosts[count], '.') == NULL)
			host = mx_hosts[count];
	if (strchr(host, '.') == NULL)
		return json_sprintf(
			"%s is not a public host name; the operator must set about.hostname", host);
	if (c->sending.spf_name == NULL
		    ? count > SPF_LOOKUPS_MAX
		    : c->sending.spf_networks.count == 0 && count >= SPF_LOOKUPS_MAX)
		return json_sprintf("SPF fails with %zu MTAs; the operator must set "
				    "sending.spf-name and sending.spf-networks",
				    count);
	if (c->mta.keys == NULL)
		return json_sprintf("%s; the operator must set mta.keys",
				    has_dkim ? "no mail is signed" : "there is no DKIM record");
	return json_null();
}

json_t *dns_records_json(const struct config *c, const char *domain, const char *const *mx_hosts,
			 const Tm__DkimRow *dkim)
{
	json_t *records = json_array();

	for (const char *const *mx = mx_hosts; *mx != NULL; mx++)
		add_record(records, json_string(domain), "MX",
			   json_sprintf("10 %s%s", *mx, final_dot(*mx)));
	add_sender_records(records, c, domain, dkim);
	add_client_records(records, c, domain);
	return json_pack("{s:o, s:o, s:o}", "records", records, "operator_records",
			 operator_records(c, domain, mx_hosts), "warning",
			 warning_of(c, mx_hosts, dkim != NULL));
}
