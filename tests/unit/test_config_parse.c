/* What a configuration says, and how a wrong one is refused. */
#include "server/config/cluster_key.h"
#include "server/config/config.h"
#include "server/config/network.h"
#include "storage/base/err.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static struct config config;
static struct buf errors;

static int parse(const char *text)
{
	config_free(&config);
	buf_free(&errors);
	int rc = config_parse(span_str(text), "t.yaml", &config, &errors);
	buf_putc(&errors, '\0');
	return rc;
}

static void teardown(void)
{
	config_free(&config);
	buf_free(&errors);
}

static void refuse(const char *text, const char *error)
{
	ck_assert_int_eq(parse(text), ERR_BAD_INPUT);
	ck_assert_str_eq(errors.at, error);
}

START_TEST(everything_has_a_default_but_data)
{
	ck_assert_int_eq(parse("data: /tmp/x\n"), OK);
	ck_assert_str_eq(config.data, "/tmp/x");
	ck_assert_uint_eq(config.partitions, 256);
	ck_assert_uint_eq(config.loops, 0);
	ck_assert_uint_eq(config.imap.count, 1);
	ck_assert_str_eq(config.imap.at[0].address, "::");
	ck_assert_uint_eq(config.imap.at[0].port, 143);
	ck_assert_str_eq(config.admin.at[0].address, "127.0.0.1");
	ck_assert_uint_eq(config.auth.mechanisms, 255);
	ck_assert_uint_eq(config.auth.iterations, 20000);
	ck_assert(!config.auth.plaintext_on_loopback);
	ck_assert_uint_eq(config.limits.message_bytes, 64 * 1024 * 1024);
	ck_assert_uint_eq(config.limits.login_ms, 180000);
	ck_assert_uint_eq(config.limits.idle_ms, 31 * 60000);
	ck_assert_uint_eq(config.log.level, LOG_LEVEL_INFO);
	ck_assert_uint_eq(config.tls.certificate_count, 0);
	ck_assert_ptr_null(config.tls.client_ca);
	ck_assert_uint_gt(strlen(config.hostname), 0);
}
END_TEST

START_TEST(all_types_are_read)
{
	ck_assert_int_eq(parse("data: /d\n"
			       "hostname: h.example\n"
			       "imap: {listen: [\"127.0.0.1:0\", \"[::1]:1143\", '*:5']}\n"
			       "imaps: {listen: []}\n"
			       "lmtp:\n  listen: 127.0.0.1:1024\n  recipients: whole-address\n"
			       "tls:\n"
			       "  certificates:\n"
			       "    - certificate: a.pem\n      key: a.key\n"
			       "    - {key: b.key, certificate: b.pem}\n"
			       "  min_version: 1.3\n"
			       "auth:\n  plaintext_on_loopback: true\n"
			       "  mechanisms: [scram-sha-256, EXTERNAL]\n"
			       "  failure_delay: 250ms\n"
			       "limits: {message_size: 25M, login_time: 90s}\n"
			       "log:\n"
			       "memory: {pages: 1G}\n"),
			 OK);
	ck_assert_uint_eq(config.imap.count, 3);
	ck_assert_str_eq(config.imap.at[1].address, "::1");
	ck_assert_str_eq(config.imap.at[2].address, "::");
	ck_assert_uint_eq(config.imaps.count, 0);
	ck_assert_uint_eq(config.lmtp.at[0].port, 1024);
	ck_assert_uint_eq(config.delivery.recipients, CONFIG_RECIPIENTS_WHOLE_ADDRESS);
	ck_assert_uint_eq(config.tls.certificate_count, 2);
	ck_assert_str_eq(config.tls.certificates[1].certificate, "b.pem");
	ck_assert_str_eq(config.tls.certificates[1].key, "b.key");
	ck_assert_uint_eq(config.tls.min_version, CONFIG_TLS_1_3);
	ck_assert(config.auth.plaintext_on_loopback);
	ck_assert_uint_eq(config.auth.mechanisms,
			  CONFIG_MECHANISM_SCRAM_SHA_256 | CONFIG_MECHANISM_EXTERNAL);
	ck_assert_uint_eq(config.auth.failure_delay_ms, 250);
	ck_assert_uint_eq(config.limits.message_bytes, 25 * 1024 * 1024);
	ck_assert_uint_eq(config.limits.login_ms, 90000);
	ck_assert_uint_eq(config.memory.pages_bytes, (uint64_t)1 << 30);
}
END_TEST

/* ---- networks ---- */

static bool has(const char *network, const char *address)
{
	struct network n, a;

	ck_assert_msg(network_parse(span_str(network), &n) == OK, "%s", network);
	ck_assert_int_eq(network_parse(span_str(address), &a), OK);
	return network_has(&n, a.address);
}

START_TEST(networks)
{
	static const char *const wrong[] = { "",
					     "10.0.0.0/",
					     "10.0.0.0/33",
					     "10.0.0.1/8",
					     "/8",
					     "10.0.0/8",
					     "::/129",
					     "::1/64",
					     "10.0.0.0/+8",
					     "10.0.0.0/8 ",
					     "example.org",
					     "::ffff:1.2.3.4.5" };
	struct network n;

	ck_assert(has("10.0.0.0/8", "10.255.0.1"));
	ck_assert(!has("10.0.0.0/8", "11.0.0.1"));
	ck_assert(has("192.0.2.128/25", "192.0.2.200"));
	ck_assert(!has("192.0.2.128/25", "192.0.2.100"));
	ck_assert(has("192.0.2.1", "192.0.2.1"));
	ck_assert(!has("192.0.2.1", "192.0.2.2"));
	ck_assert(has("0.0.0.0/0", "192.0.2.2"));
	ck_assert(!has("0.0.0.0/0", "2001:db8::1"));
	ck_assert(has("2001:db8::/32", "2001:db8:1::1"));
	ck_assert(!has("2001:db8::/32", "2001:db9::1"));
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		ck_assert_msg(network_parse(span_str(wrong[i]), &n) == ERR_BAD_INPUT, "%s",
			      wrong[i]);
	ck_assert_int_eq(parse("data: /d\nlimits: {trusted: [10.0.0.0/8, '::1']}\n"), OK);
	ck_assert_uint_eq(config.limits.trusted.count, 2);
	refuse("data: /d\nlimits: {trusted: webmail}\n",
	       "t.yaml:2:19: limits.trusted: \"webmail\" is not a network; allowed: ADDRESS/BITS "
	       "or "
	       "ADDRESS, or a list of at most 64\n");
}
END_TEST

/* ---- what is hardly meant ---- */

static size_t warnings(const char *text)
{
	struct buf lines = { 0 };

	ck_assert_int_eq(parse(text), OK);
	size_t count = config_warn(&config, &lines);
	ck_assert((count > 0) == (lines.bytes > 0));
	buf_free(&lines);
	return count;
}

START_TEST(mail_for_any_domain_is_warned_of)
{
	ck_assert_uint_eq(warnings("data: /d\n"), 1);
	ck_assert_uint_eq(warnings("data: /d\nlmtp: {recipients: any-domain}\n"), 1);
	ck_assert_uint_eq(warnings("data: /d\nlmtp: {domains: [example.org]}\n"), 0);
	ck_assert_uint_eq(warnings("data: /d\nlmtp: {recipients: whole-address}\n"), 0);
}
END_TEST

START_TEST(tokens_for_anybody_are_warned_of)
{
#define DOMAIN "data: /d\nlmtp: {domains: [example.org]}\n"
	ck_assert_uint_eq(warnings(DOMAIN "oauth: {keys: k}\n"), 2);
	ck_assert_uint_eq(warnings(DOMAIN "oauth: {keys: k, issuer: i}\n"), 1);
	ck_assert_uint_eq(warnings(DOMAIN "oauth: {keys: k, audience: a}\n"), 1);
	ck_assert_uint_eq(warnings(DOMAIN "oauth: {keys: k, audience: a, issuer: i}\n"), 0);
	ck_assert_uint_eq(warnings(DOMAIN "oauth: {audience: a}\n"), 0);
}
END_TEST

START_TEST(a_local_push_contact_is_warned_of)
{
#define PUSH DOMAIN "hostname: localhost\npush: {enabled: "
	ck_assert_uint_eq(warnings(PUSH "false}\n"), 0);
	ck_assert_uint_eq(warnings(PUSH "true}\n"), 1);
	ck_assert_uint_eq(warnings(PUSH "true}\nabout: {hostname: mail.example.org}\n"), 0);
	ck_assert_uint_eq(warnings(PUSH "true, contact: 'mailto:a.b@box.Local'}\n"), 1);
	ck_assert_uint_eq(warnings(PUSH "true, contact: 'https://localhost:8443/a.html'}\n"), 1);
	ck_assert_uint_eq(warnings(PUSH "true, contact: 'https://local.example.org/@me'}\n"), 0);
}
END_TEST

static const struct {
	const char *text, *printed; /* a line of the file, and the line of config_print() */
	const char *warning;
} spellings[] = {
	{ "lmtp:\n  domains: a.org, b.org", "lmtp.domains=[\"a.org\", \"b.org\"]", NULL },
	{ "lmtp:\n  domains: a.org\u00a0b.org ;", "lmtp.domains=[\"a.org\", \"b.org\"]", NULL },
	{ "lmtp: {domains: [\"a.org,b.org\"]}", "lmtp.domains=[\"a.org\", \"b.org\"]", NULL },
	{ "lmtp: {domains: ü.org, b.org, c.org, listen: []}",
	  "lmtp.domains=[\"ü.org\", \"b.org\", \"c.org\"]", NULL },
	{ "lmtp: {domains: \"@a.org\"}", "lmtp.domains=[\"@a.org\"]", "matches no recipient" },
	{ "auth:\n  master-users: a, b", "auth.master-users=[\"a\", \"b\"]", NULL },
	{ "auth:\n  mechanisms: plain login", "auth.mechanisms=[PLAIN, LOGIN]", NULL },
	{ "limits:\n  trusted: ::1, 10.0.0.0/8", "limits.trusted=[\"::1\", \"10.0.0.0/8\"]", NULL },
	{ "imap:\n  listen: 0.0.0.0:1, [::1]:2", "imap.listen=[\"0.0.0.0:1\", \"[::1]:2\"]", NULL },
	{ "sieve:\n  before: /a b,c, /d", "sieve.before=[\"/a b,c\", \"/d\"]", NULL },
	{ "accounts:\n  folders: Sent Items, B", "folders=[\"Sent Items\", \"B\"]", NULL },
	{ "accounts:\n  folders: [\"A, B\"]", "accounts.folders=[\"A, B\"]", NULL },
	{ "accounts:\n  folders: Sent Trash", "folders=[\"Sent Trash\"]", "is one folder" },
	{ "quota: {storage: 2GB}", "quota.storage=2G\n", NULL },
	{ "quota: {storage: 1.5 gib}", "quota.storage=1536M\n", NULL },
	{ "quota: {storage: 500}", "quota.storage=500\n", "is a number of bytes" },
	{ "accounts: {keep-junk: 2 weeks}", "accounts.keep-junk=14d\n", NULL },
	{ "accounts: {keep-junk: 120m}", "accounts.keep-junk=2h\n", "m means minutes" },
	{ "accounts: {keep-junk: 30s}", "accounts.keep-junk=30s\n", "no messages are deleted" },
	{ "accounts: {keep-deleted: 3M}", "accounts.keep-deleted=3m\n",
	  "t.yaml:2:26: accounts.keep-deleted: \"3M\" is less than an hour, because m means" },
	{ "limits: {idle-time: 40m}", "limits.idle-time=40m\n", NULL },
};

START_TEST(values_are_read_as_operators_write_them)
{
	struct buf printed = { 0 };
	char text[200];

	(void)snprintf(text, sizeof(text), "data: /d\n%s\n", spellings[_i].text);
	ck_assert_msg(parse(text) == OK, "%s", errors.at);
	config_print(&config, &printed);
	buf_putc(&printed, '\0');
	ck_assert_msg(strstr(printed.at, spellings[_i].printed) != NULL, "%s", text);
	if (spellings[_i].warning == NULL)
		ck_assert_str_eq(config.doubts.at, "");
	else
		ck_assert_ptr_nonnull(strstr(config.doubts.at, spellings[_i].warning));
	buf_free(&printed);
}
END_TEST

START_TEST(ambiguous_values_are_refused)
{
	static const char *const lines[] = {
		"quota: {storage: \"1,024M\"}",      "quota: {storage: 1.5}",
		"quota: {storage: 99999999999999T}", "quota: {messages: 1.5}",
		"accounts: {keep-trash: 3 months}",  "lmtp: {domains: a.org, recipient: }",
		"lmtp: {domains: \", \"}",           "lmtp: {over-quota: defer, a.org}",
	};
	char text[200];

	for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
		(void)snprintf(text, sizeof(text), "data: /d\n%s\n", lines[i]);
		ck_assert_msg(parse(text) == ERR_BAD_INPUT, "%s", text);
	}
}
END_TEST

START_TEST(mistakes_say_where_and_what_is_allowed)
{
	refuse("data: /d\nloops: many\n",
	       "t.yaml:2:8: loops: \"many\" is not a number; allowed: a number from 0 to 1024\n");
	refuse("data: /d\nloops: 5000\n",
	       "t.yaml:2:8: loops: \"5000\" is out of range; allowed: a number from 0 to 1024\n");
	refuse("data: /d\npartitions: 65535\n", /* the last number names none */
	       "t.yaml:2:13: partitions: \"65535\" is out of range; allowed: a number from 1 to "
	       "65534\n");
	refuse("data: /d\nloops: \"5\"\n", "t.yaml:2:8: loops: \"5\" is a quoted string, but must "
					   "be a number; allowed: a number from 0 to 1024\n");
	refuse("data: /d\nlog: {lvel: info}\n",
	       "t.yaml:2:7: log.lvel: unknown option; allowed: level\n");
	refuse("data: /d\nlog: {level: loud}\n",
	       "t.yaml:2:14: log.level: \"loud\" is not one of the choices; allowed: debug, info, "
	       "warn, error\n");
	refuse("data: /d\nlog: 5\n",
	       "t.yaml:2:6: log: must be a mapping of options; allowed: level\n");
	refuse("data: /d\ndata: /e\n", "t.yaml:2:1: data: is set twice; first on line 1\n");
	refuse("data: /d\nlog: {level: info}\nlog: {level: warn}\n",
	       "t.yaml:3:1: log: is set twice; first on line 2\n");
	refuse("loops: 1\n", "t.yaml:1:1: data: is required; allowed: a string\n");
	refuse("", "t.yaml:1:1: data: is required; allowed: a string\n");
	refuse("data:\n", "t.yaml:1:6: data: \"\" is empty; allowed: a string\n");
	refuse("data: {x: y}\n",
	       "t.yaml:1:7: data: is a mapping, but must be a single value; allowed: a string\n");
	refuse("data: /d\nlimits: {login_time: 30}\n",
	       "t.yaml:2:22: limits.login-time: \"30\" has no valid unit; allowed: a "
	       "duration from 1s to 1h (units ms, s, m, h, d)\n");
	refuse("data: /d\nauth: {failure_delay: 1m}\n",
	       "t.yaml:2:8: auth.failure-delay: must not be greater than "
	       "auth.failure-delay-max\n");
	refuse("data: /d\nimap: {listen: *:143}\n",
	       "t.yaml:2:17: invalid YAML: did not find expected "
	       "alphabetic or numeric character while scanning an alias; put a value that begins "
	       "with * in "
	       "quotes\n");
	refuse("data: /d\nimap:\n  listen: localhost:143\n",
	       "t.yaml:3:11: imap.listen: \"localhost:143\" is not ADDRESS:PORT; allowed: "
	       "ADDRESS:PORT, [IPV6]:PORT or *:PORT, or a list of at most 64; [] for none\n");
	refuse("data: /d\nadmin: {listen: ['127.0.0.1:1', '127.0.0.1:2']}\n",
	       "t.yaml:2:33: admin.listen: \"127.0.0.1:2\" exceeds the maximum number of values; "
	       "allowed: ADDRESS:PORT, "
	       "[IPV6]:PORT or *:PORT, or [] for none\n");
	refuse("data: /d\ntls: {certificates: [{certificate: a}]}\n",
	       "t.yaml:2:22: tls.certificates: certificate or key is missing; allowed: a list "
	       "of "
	       "{certificate: FILE, key: FILE}\n");
	refuse("a: &x b\ndata: *x\n",
	       "t.yaml:1:1: a: unknown option; allowed: data, installation-record, hostname, "
	       "loops, readers, partitions, encryption, search, log, memory, imap, imaps, "
	       "pop3, pop3s, lmtp, mta, "
	       "sending, sieve, managesieve, jmap, push, about, brand, rspamd, sharing, history, "
	       "accounts, quota, quota-warnings, retained-log, retained-log-size, "
	       "retained-log-entries, erasure, scrub, cold, "
	       "admin, console, tls, auth, users, oauth, openid, limits, proxy, ldap, cluster, "
	       "standby\n"
	       "t.yaml:2:7: data: YAML aliases are not supported; put a value that begins with * "
	       "in "
	       "quotes\n");
}
END_TEST

/* What others cannot connect to is said here, and not by a node that nobody reaches. */
START_TEST(names_and_addresses)
{
	static const struct {
		const char *advertise, *flaw;
	} all[] = {
		{ "mail_1", NULL },
		{ "mail-1.example.org.", NULL },
		{ "10.0.0.1", NULL },
		{ "[2001:db8::1]", NULL },
		{ "[::1%lo]", "is a link-local address, which other machines may not reach" },
		{ "[fe80::1%2]", "is a link-local address, which other machines may not reach" },
		{ "[::g]", "is not an IPv6 address" },
		{ "2001:db8::1", "has a colon: put an IPv6 address in brackets" },
		{ "mail:7143", "has a colon" },
		{ "10.0.0.300", "is not an IPv4 address" },
		{ "10.0.1", "is not an IPv4 address" },
		{ "mail..org", "is not a valid host name" },
		{ "-mail", "is not a valid host name" },
		{ "ma il", "is not a valid host name" },
	};
	char text[512];

	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
		(void)snprintf(
			text, sizeof(text),
			"data: /d\ncluster: {etcd: [\"https://a:1\"], etcd-ca: a, etcd-cert: b, "
			"etcd-key: c, key: d, advertise: \"%s\"}\n",
			all[i].advertise);
		ck_assert_int_eq(parse(text), all[i].flaw == NULL ? OK : ERR_BAD_INPUT);
		ck_assert(all[i].flaw == NULL || strstr(errors.at, all[i].flaw) != NULL);
	}
	ck_assert_int_eq(parse("data: /d\ncluster: {bind: mail_1}\n"), ERR_BAD_INPUT);
	ck_assert_ptr_nonnull(strstr(errors.at, "\"mail_1\" is not an address"));
}
END_TEST

#define CLUSTER \
	"data: /d\ncluster:\n  etcd: [\"https://a:1\", \"https://b:2\"]\n  etcd-ca: ca\n" \
	"  etcd-cert: cert\n  etcd-key: k\n  key: f\n  advertise: \"[::1]\"\n"

/* Passwords and tokens go there. */
START_TEST(services_that_know_accounts)
{
	static const char *const fine[] = { "https://login.example/a", "http://127.0.0.1:9/",
					    "http://[::1]:9/", "http://localhost" };
	static const char *const bad[] = { "https://",
					   "http://login.example/",
					   "http://127.0.0.1.login.example/",
					   "http://localhost:80@login.example/",
					   "https://me:secret@login.example/",
					   "file:///etc/passwd" };
	char text[200];

	for (size_t i = 0; i < sizeof(fine) / sizeof(fine[0]); i++) {
		(void)snprintf(text, sizeof(text), "data: /d\nusers: {url: \"%s\"}\n", fine[i]);
		ck_assert_int_eq(parse(text), OK);
	}
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		(void)snprintf(text, sizeof(text), "data: /d\nusers: {url: \"%s\"}\n", bad[i]);
		ck_assert_msg(parse(text) == ERR_BAD_INPUT, "%s", bad[i]);
	}
}
END_TEST

START_TEST(a_cluster_is_there_or_not)
{
	ck_assert_int_eq(parse("data: /d\n"), OK);
	ck_assert(!config.cluster.is_there);
	ck_assert_int_eq(parse(CLUSTER), OK);
	ck_assert(config.cluster.is_there);
	ck_assert_uint_eq(config.cluster.etcd.count, 2);
	ck_assert_str_eq(config.cluster.etcd.at[1], "https://b:2");
	ck_assert_str_eq(config.cluster.advertise, "[::1]");
	ck_assert_str_eq(config.cluster.bind, "*");
	ck_assert_uint_eq(config.cluster.control_port, 7143);
	ck_assert_uint_eq(config.cluster.heartbeat_port, 7145);
	ck_assert_uint_eq(config.cluster.min_insync, 2);
	ck_assert_uint_eq(config.cluster.copies, 3);
	ck_assert_uint_eq(config.cluster.reads, CONFIG_READS_LEASE);
	ck_assert_uint_eq(config.cluster.snapshot_bytes, 64 << 20);
	ck_assert_ptr_null(config.cluster.zone);
	ck_assert_int_eq(parse(CLUSTER "  reads: strict\n  zone: a-1\n  min-insync: 1\n"), OK);
	ck_assert_uint_eq(config.cluster.reads, CONFIG_READS_STRICT);
	ck_assert_str_eq(config.cluster.zone, "a-1");
}
END_TEST

START_TEST(mistakes_in_a_cluster)
{
	refuse("data: /d\ncluster:\n  etcd: https://a:1\n  etcd-ca: ca\n  etcd-cert: cert\n"
	       "  etcd-key: k\n  key: f\n",
	       "t.yaml:2:1: cluster.advertise: is required; allowed: a name, or an address (IPv6 "
	       "in "
	       "brackets), at most 94 bytes\n");
	ck_assert_int_eq(parse("data: /d\ncluster:\n"), ERR_BAD_INPUT);
	ck_assert_ptr_nonnull(strstr(errors.at, "t.yaml:2:1: cluster.etcd: is required"));
	refuse(CLUSTER "  copies: 1\n",
	       "t.yaml:9:3: cluster.min-insync: must not be greater than cluster.copies\n");
	refuse(CLUSTER "  bulk-port: 7143\n", "t.yaml:9:3: cluster.bulk-port: port 7143 is already "
					      "used by cluster.control-port\n");
	refuse(CLUSTER "  control-port: 0\n",
	       "t.yaml:9:17: cluster.control-port: \"0\" is out of range; allowed: a number from 1 "
	       "to 65535\n");
	refuse(CLUSTER "  zone: a b\n",
	       "t.yaml:9:9: cluster.zone: \"a b\" has an invalid character; allowed: "
	       "letters, digits and -._, at most 32 bytes\n");
	refuse(CLUSTER "  zone: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\n",
	       "t.yaml:9:9: cluster.zone: \"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\" is too long; "
	       "allowed: letters, digits and -._, at most 32 bytes\n");
	ck_assert_int_eq(parse("data: /d\ncluster: {etcd: [\"https://a:1\", \"ftp://a:1\"]}\n"),
			 ERR_BAD_INPUT);
	ck_assert_ptr_nonnull(
		strstr(errors.at, "t.yaml:2:33: cluster.etcd: \"ftp://a:1\" is not valid; allowed: "
				  "https://..., or a list of at most 9\n"));
}
END_TEST

#define HEX32 "000102030405060708090a0b0c0d0e0f"

static void refuse_key(const char *text, const char *error)
{
	struct cluster_key key;

	buf_free(&errors);
	ck_assert_int_eq(cluster_key_parse(span_str(text), "k", &key, &errors), ERR_BAD_INPUT);
	buf_putc(&errors, '\0');
	ck_assert_ptr_nonnull(strstr(errors.at, error));
	ck_assert_ptr_null(strstr(errors.at, "0405")); /* nothing of the key is told */
}

START_TEST(keys_of_a_cluster)
{
	struct cluster_key key;

	ck_assert_int_eq(
		cluster_key_parse(span_str("\xef\xbb\xbf# two\n \n7 " HEX32 HEX32
					   " \r\n8 FFFEFDFC" HEX32 "000102030405060708090a0b"),
				  "k", &key, &errors),
		OK);
	ck_assert_uint_eq(key.count, 2);
	ck_assert_uint_eq(key.at[0].generation, 7);
	ck_assert_uint_eq(key.at[0].key[17], 1);
	ck_assert_uint_eq(key.at[1].generation, 8);
	ck_assert_uint_eq(key.at[1].key[1], 0xfe);
	refuse_key("", "k:1:1: the file has no key; allowed: one or two lines");
	refuse_key(HEX32 HEX32, "k:1:1: the line does not begin with a generation number");
	refuse_key("x " HEX32 HEX32, "k:1:1: the line does not begin");
	refuse_key("99999999999999999999 " HEX32 HEX32, "k:1:1: the line does not begin");
	refuse_key("1", "k:1:2: the generation number is not followed by a space");
	refuse_key("1 " HEX32, "k:1:3: the key does not have 64 digits");
	refuse_key("1 " HEX32 HEX32 "0", "k:1:3: the key does not have 64 digits");
	refuse_key("\n12 " HEX32 "000102030405060708090a0b0c0d0e0g",
		   "k:2:67: the key contains a character that is not a hexadecimal digit");
	refuse_key("1 " HEX32 HEX32 "\n1 " HEX32 HEX32,
		   "k:2:3: both keys have the same generation");
	refuse_key("1 " HEX32 HEX32 "\n2 " HEX32 HEX32 "\n3 " HEX32 HEX32,
		   "k:3:3: there are more than two keys");
}
END_TEST

START_TEST(key_files)
{
	char path[] = "/tmp/test_config_key_XXXXXX";
	int fd = mkstemp(path);
	struct cluster_key key;

	ck_assert_int_ge(fd, 0);
	ck_assert_int_eq(write(fd, "1 " HEX32 HEX32 "\n", 67), 67);
	ck_assert_int_eq(cluster_key_load(path, &key, &errors), OK);
	ck_assert_uint_eq(key.count, 1);
	ck_assert_int_eq(fchmod(fd, 0604), 0);
	ck_assert_int_eq(cluster_key_load(path, &key, &errors), ERR_BAD_INPUT);
	ck_assert_int_eq(fchmod(fd, 0600), 0);
	for (int i = 0; i < 20; i++)
		ck_assert_int_eq(write(fd, "# " HEX32 HEX32 "\n", 67), 67);
	ck_assert_int_eq(cluster_key_load(path, &key, &errors), ERR_BAD_INPUT);
	close(fd);
	unlink(path);
	ck_assert_int_eq(cluster_key_load(path, &key, &errors), ERR_BAD_INPUT);
	ck_assert_int_eq(cluster_key_load("/tmp", &key, &errors), ERR_BAD_INPUT);
}
END_TEST

START_TEST(broken_yaml_ends_with_one_line)
{
	ck_assert_int_eq(parse("data: [\n"), ERR_BAD_INPUT);
	ck_assert_ptr_nonnull(strstr(errors.at, "t.yaml:2:1: invalid YAML: "));
	ck_assert_int_eq(parse("data: /d\n--- \ndata: /e\n"), ERR_BAD_INPUT);
	ck_assert_ptr_nonnull(strstr(errors.at, "only one YAML document"));
	ck_assert_int_eq(parse("[]\n"), ERR_BAD_INPUT);
	ck_assert_int_eq(parse("? [a]\n: b\n"), ERR_BAD_INPUT);
	ck_assert_int_eq(parse("data: \"\\0\"\n"), ERR_BAD_INPUT);
}
END_TEST

static int parse_bytes(const char *text, size_t bytes)
{
	config_free(&config);
	buf_free(&errors);
	int rc = config_parse(span_of(text, bytes), "t.yaml", &config, &errors);
	buf_putc(&errors, '\0');
	return rc;
}

START_TEST(what_is_not_utf_8_is_called_so)
{
	static const char mark[] = "\xef\xbb\xbf"
				   "data: /d\r\nloops: 3\r\n";
	static const char utf_16[][15] = { "\377\376d\0a\0t\0a\0:\0",
					   "\xfe\xff\0d\0a\0t\0a\0:", "d\0a\0t\0a\0:\0" };

	ck_assert_int_eq(parse(mark), OK);
	ck_assert_uint_eq(config.loops, 3);
	for (size_t i = 0; i < 3; i++) {
		ck_assert_int_eq(parse_bytes(utf_16[i], i < 2 ? 12 : 10), ERR_BAD_INPUT);
		ck_assert_str_eq(errors.at,
				 "t.yaml:1:1: the file is encoded in UTF-16; save it as UTF-8\n");
	}
	refuse("data: /d\nhostname: a\xff\n",
	       "t.yaml:2:12: the file is not valid UTF-8; save it as UTF-8\n");
	refuse("data: /d\n# \xc3\xa4 caf\xe9\n",
	       "t.yaml:2:8: the file is not valid UTF-8; save it as UTF-8\n");
}
END_TEST

START_TEST(tabs_are_called_so)
{
	static const char *const wrong[] = {
		"data: /d\nimap:\n\tlisten: []\n",
		"data: /d\nimap: {}\n\tloops: 1\n",
		"data: /d\nhostname: h\n\tloops: 1\n",
		"data: /d\nhostname: h\n\tmore\n",
		"loops: 1\ndata:\n\t/d\n",
	};

	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		refuse(wrong[i],
		       "t.yaml:3:1: the line is indented with a tab; YAML allows spaces only\n");
	refuse("data: /d\nimap:\n  listen:\n  - '*:1'\n  \t- '*:2'\n",
	       "t.yaml:5:3: the line is indented with a tab; YAML allows spaces only\n");
	refuse("loops: 1\ndata:\xc2\xa0/d\nhostname: h\n",
	       "t.yaml:2:6: the line contains a no-break space; use an ordinary space\n");
	/* Within brackets it does no harm, nor behind a value. */
	ck_assert_int_eq(parse("data: /d\t\nimap: {\n\tlisten: [\n\t'*:1']}\t# x\n"), OK);
}
END_TEST

START_TEST(a_port_is_one_services)
{
	static const char *const right[] = {
		"imap: {listen: ['127.0.0.1:1', '127.0.0.2:1', '[::1]:1']}",
		"imap: {listen: ['*:0', '*:0']}",
		"imap: {listen: '0.0.0.0:1'}\nimaps: {listen: '[::1]:1'}",
		"imap: {listen: '*:7143'}",
		"imaps: {listen: []}\nimap: {listen: '*:993'}",
	};
	char text[256];

	for (size_t i = 0; i < sizeof(right) / sizeof(right[0]); i++) {
		(void)snprintf(text, sizeof(text), "data: /d\n%s\n", right[i]);
		ck_assert_msg(parse(text) == OK, "%s: %s", right[i], errors.at);
	}
	refuse("data: /d\nimap: {listen: ['*:1', '127.0.0.1:1']}\n",
	       "t.yaml:2:8: imap.listen: port 1 is already used by imap.listen\n");
	refuse("data: /d\nimap: {listen: '*:993'}\n",
	       "t.yaml:2:8: imaps.listen: port 993 is already used by imap.listen\n");
	refuse("data: /d\nimap: {listen: '0.0.0.0:24'}\n",
	       "t.yaml:2:8: lmtp.listen: port 24 is already used by imap.listen\n");
	refuse("data: /d\nadmin: {listen: '[::1]:7144'}\ncluster: {etcd: ['https://a:1'], "
	       "etcd-ca: a, etcd-cert: b, etcd-key: c, key: d, advertise: a, bind: '[::1]'}\n",
	       "t.yaml:2:9: cluster.bulk-port: port 7144 is already used by admin.listen\n");
}
END_TEST

/* Both were printed by some version. */
START_TEST(words_are_joined_by_either)
{
	ck_assert_int_eq(parse(CLUSTER "  min_insync: 1\n  replace-after: 7m\n"
				       "auth: {failure-delay: 2s, failure_delay_max: 3s}\n"
				       "memory: {block-cache: 5M}\n"),
			 OK);
	ck_assert_uint_eq(config.cluster.min_insync, 1);
	ck_assert_uint_eq(config.cluster.replace_after_ms, 7 * 60000);
	ck_assert_uint_eq(config.auth.failure_delay_ms, 2000);
	ck_assert_uint_eq(config.auth.failure_delay_max_ms, 3000);
	ck_assert_uint_eq(config.memory.block_cache_bytes, 5 * 1024 * 1024);
	refuse("data: /d\nauth: {failure-delay: 2s, failure_delay: 3s}\n",
	       "t.yaml:2:27: auth.failure-delay: is set twice; first on line 2\n");
}
END_TEST

START_TEST(many_mistakes_are_bounded)
{
	struct buf text = { 0 };

	for (int i = 0; i < 1000; i++)
		buf_printf(&text, "x%d: {y: [1, {z: 2}]}\n", i);
	buf_putc(&text, '\0');
	ck_assert_int_eq(parse(text.at), ERR_BAD_INPUT);
	size_t lines = 0;
	for (const char *p = errors.at; (p = strchr(p, '\n')) != NULL; p++)
		lines++;
	ck_assert_uint_eq(lines, 20);
	buf_free(&text);
}
END_TEST

START_TEST(a_mistake_is_one_line_whatever_the_file_says)
{
	ck_assert_int_eq(parse("data: /d\n\"a\\nb\\x1b\": 1\n"), ERR_BAD_INPUT);
	ck_assert_ptr_nonnull(strstr(errors.at, "t.yaml:2:1: a?b?: unknown option"));
}
END_TEST

START_TEST(the_example_is_valid_and_says_the_defaults)
{
	struct buf example = { 0 }, a = { 0 }, b = { 0 };

	config_print_example(&example);
	buf_putc(&example, '\0');
	ck_assert_int_eq(parse(example.at), OK);
	config_print(&config, &a);
	ck_assert_int_eq(parse("data: /var/lib/tidemark\n"), OK);
	config_print(&config, &b);
	ck_assert(span_eq(buf_span(&a), buf_span(&b)));
	buf_free(&example);
	buf_free(&a);
	buf_free(&b);
}
END_TEST

/* The group that is a comment is one that may be taken as it is. */
START_TEST(the_cluster_of_the_example_is_valid)
{
	struct buf example = { 0 }, text = { 0 };

	config_print_example(&example);
	buf_putc(&example, '\0');
	char *cluster = strstr(example.at, "\n#cluster:\n");
	ck_assert_ptr_nonnull(cluster);
	buf_put(&text, example.at, (size_t)(cluster + 1 - example.at));
	for (char *save, *line = strtok_r(cluster, "\n", &save); line != NULL;
	     line = strtok_r(NULL, "\n", &save))
		buf_printf(&text, "%s\n", line[0] == '#' ? line + 1 : line);
	buf_putc(&text, '\0');
	ck_assert_int_eq(parse(text.at), OK);
	ck_assert(config.cluster.is_there);
	ck_assert_str_eq(config.cluster.advertise, "10.0.0.1");
	buf_free(&example);
	buf_free(&text);
}
END_TEST

START_TEST(a_reload_tells_what_needs_a_restart)
{
	struct config now = { 0 }, next = { 0 };
	struct buf lines = { 0 };

	ck_assert_int_eq(config_parse(span_str("data: /d\nloops: 2\n"), "a", &now, &lines), OK);
	ck_assert_int_eq(config_parse(span_str("data: /d\nloops: 3\nlog: {level: debug}\n"), "b",
				      &next, &lines),
			 OK);
	ck_assert_uint_eq(config_reload_check(&now, &next, &lines), 1);
	buf_putc(&lines, '\0');
	ck_assert_str_eq(lines.at, "loops: changes only take effect after a restart\n");
	buf_free(&lines);
	config_free(&now);
	config_free(&next);
}
END_TEST

START_TEST(a_file_is_read_and_a_missing_one_told)
{
	char name[] = "/tmp/test_config_XXXXXX";
	int fd = mkstemp(name);

	ck_assert_int_ge(fd, 0);
	ck_assert_int_eq(write(fd, "data: /d\n", 9), 9);
	(void)close(fd);
	ck_assert_int_eq(config_load(name, &config, &errors), OK);
	config_free(&config);
	(void)unlink(name);
	ck_assert_int_eq(config_load(name, &config, &errors), ERR_BAD_INPUT);
	ck_assert_uint_gt(errors.bytes, 0);
	ck_assert_int_eq(config_load("/tmp", &config, &errors), ERR_BAD_INPUT);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("config");
	TCase *t = tcase_create("parse");

	tcase_add_checked_fixture(t, NULL, teardown);
	tcase_add_test(t, everything_has_a_default_but_data);
	tcase_add_test(t, all_types_are_read);
	tcase_add_test(t, mistakes_say_where_and_what_is_allowed);
	tcase_add_test(t, networks);
	tcase_add_loop_test(t, values_are_read_as_operators_write_them, 0,
			    sizeof(spellings) / sizeof(spellings[0]));
	tcase_add_test(t, ambiguous_values_are_refused);
	tcase_add_test(t, mail_for_any_domain_is_warned_of);
	tcase_add_test(t, tokens_for_anybody_are_warned_of);
	tcase_add_test(t, a_local_push_contact_is_warned_of);
	tcase_add_test(t, a_cluster_is_there_or_not);
	tcase_add_test(t, mistakes_in_a_cluster);
	tcase_add_test(t, names_and_addresses);
	tcase_add_test(t, services_that_know_accounts);
	tcase_add_test(t, keys_of_a_cluster);
	tcase_add_test(t, key_files);
	tcase_add_test(t, the_cluster_of_the_example_is_valid);
	tcase_add_test(t, broken_yaml_ends_with_one_line);
	tcase_add_test(t, what_is_not_utf_8_is_called_so);
	tcase_add_test(t, tabs_are_called_so);
	tcase_add_test(t, a_port_is_one_services);
	tcase_add_test(t, words_are_joined_by_either);
	tcase_add_test(t, many_mistakes_are_bounded);
	tcase_add_test(t, a_mistake_is_one_line_whatever_the_file_says);
	tcase_add_test(t, the_example_is_valid_and_says_the_defaults);
	tcase_add_test(t, a_reload_tells_what_needs_a_restart);
	tcase_add_test(t, a_file_is_read_and_a_missing_one_told);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
