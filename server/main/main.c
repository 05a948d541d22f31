/* main.c: tidemarkd: options, signals, the beginning and the end. What is wired to what stands in
 * server.c. */
#include "replication/cluster_setup.h"
#include "replication/standby/standby_files.h"
#include "replication/transport/peer_protocol.h"
#include "server/admin/reports/dns_records.h"
#include "server/config/client_settings.h"
#include "server/config/config.h"
#include "server/main/cluster.h"
#include "server/main/cold_setup.h"
#include "server/main/encryption.h"
#include "server/main/files_check.h"
#include "server/main/installation.h"
#include "server/main/pack_audit.h"
#include "server/main/passwords.h"
#include "server/main/permissions.h"
#include "server/main/process_memory.h"
#include "server/main/restored.h"
#include "server/main/server.h"
#include "server/main/setting_changes.h"
#include "server/main/standby_commands.h"
#include "server/main/standby_server.h"
#include "server/main/store_check.h"
#include "server/main/stored_settings.h"
#include "server/main/verify_copy.h"
#include "storage/backup/changes.h"
#include "storage/backup/merge.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mistakes.h"
#include "storage/base/thread.h"
#include "storage/datadir/db.h"
#include "storage/mail/decode.h"

#include <getopt.h>
#include <glib.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

/* The cluster does not want this node: it must not be started again (EX_CONFIG; systemd's
 * RestartPreventExitStatus). */
enum { EXIT_REFUSED = 78 };

/* Of the end; below TimeoutStopSec of ops/systemd. */
enum { STOP_MAX_SECONDS = 45 };

static const char usage[] =
	"usage: tidemarkd --config FILE [--check]   run the server, or only validate the file\n"
	"       tidemarkd --print-config            print a commented example configuration\n"
	"       tidemarkd --config FILE --print-config\n"
	"                   print the effective configuration, one OPTION=VALUE per line\n"
	"       tidemarkd --version\n"
	"       tidemarkd --check-store DIR [--digests]\n"
	"                   check a stopped server's data directory. --digests: also print\n"
	"                   the log position and a hash of the rows of each partition\n"
	"       tidemarkd --config FILE --create-cluster UUID --nodes N [--partitions P]\n"
	"                   create a cluster in etcd, with this node as its first node\n"
	"       tidemarkd --config FILE --join UUID [--node ID]\n"
	"                   join a cluster as a new node, or as node ID if that node has never\n"
	"                   run (both commands print the node's ID and are safe to repeat)\n"
	"       tidemarkd --config FILE --found-cluster\n"
	"                   create a cluster in an empty etcd from this node's standalone or\n"
	"                   restored data; the other cluster.initial-peers then join it\n"
	"       tidemarkd --config FILE --restored [--uidvalidity-above N] [--whole]\n"
	"                   run this once after restoring the data directory from a backup,\n"
	"                   before you start the server. Every mailbox gets a new UIDVALIDITY,\n"
	"                   because clients may have seen changes newer than the backup.\n"
	"                   --uidvalidity-above: choose values above N, the highest UIDVALIDITY\n"
	"                   that clients may have seen. --whole: confirm that partitions that\n"
	"                   are empty here were empty on all other nodes of the cluster too\n"
	"       tidemarkd --config FILE --forget-installation\n"
	"                   delete the file installation-record, so that an empty data\n"
	"                   directory starts as a new installation\n"
	"       tidemarkd --config FILE --replay CHANGES --until SECONDS\n"
	"                 [--only PARTITION [--last-entry N]]\n"
	"                   used by `tidemark restore`: roll a copy of a data directory forward\n"
	"                   to a point in time, given as a Unix time, but not beyond log entry N\n"
	"       tidemarkd --config FILE --merge DIR\n"
	"                   used by `tidemark restore`: merge in the partitions from DIR, a copy\n"
	"                   of the data directory of another node of the same cluster; prints\n"
	"                   one line for each partition\n"
	"       tidemarkd --config FILE --standby join|switch|promote|force-promote|resync\n"
	"                   used by `tidemark standby`; join reads the token from stdin\n"
	"       tidemarkd --encryption-of PATH\n"
	"                   print how a file, directory or block device is encrypted: dm-crypt,\n"
	"                   fscrypt or none\n"
	"       tidemarkd --config FILE --dns-records DOMAIN\n"
	"                   used by `tidemark domain dns`: print the domain's DNS records as JSON\n"
	"       tidemarkd --verify-copy DIR\n"
	"                   used by `tidemark backup`: verify the checksums in the files of DIR\n"
	"                   that stdin lists\n"
	"       tidemarkd --config FILE --verify-packs\n"
	"                   used by `tidemark restore`: ask the object stores for the packs of\n"
	"                   a stopped server's data directory\n"
	"       tidemarkd --config FILE --get-settings\n"
	"                   used by `tidemark restore`: print all settings and keys of accounts\n"
	"                   and domains in a stopped server's data directory, as lines of JSON\n"
	"       tidemarkd --get-changes CHANGES\n"
	"       tidemarkd --config FILE --put-settings\n"
	"                   used by `tidemark restore`: print a backup's changes of settings, or\n"
	"                   store such changes from stdin in a restored data directory\n"
	"       tidemarkd --config FILE --passwords\n"
	"                   print the password hashes and second factors in a stopped server's\n"
	"                   data directory, as lines of JSON\n";

static const char usage_options[] =
	"Environment variables override the file: TIDEMARKD_LOG_LEVEL sets log.level, and so on.\n"
	"If TIDEMARKD_DATA is set, you can omit --config FILE.\n"
	"\n"
	"  --accept-loss            serve the remaining data of partitions whose log has lost\n"
	"                           acknowledged changes; their mailboxes get a new UIDVALIDITY\n"
	"  --repair-names           check the names of renamed accounts every second; used by\n"
	"                           the tools that read a part of a backup\n"
	"  --loops N                number of event loops; overrides the configuration\n"
	"  --collect-after SECONDS  delay before deleting unused message bodies (default: one\n"
	"                           hour) and surplus replicas (default: ten minutes); for tests\n"
	"  --route local|remote|lossy\n"
	"                           for tests. remote: access this node's partitions as if\n"
	"                           another node led them; lossy: also drop and duplicate\n"
	"                           internal requests and replies\n";

struct options {
	const char *config;
	const char *check_store;
	const char *verify_copy;
	const char *encryption_of;
	const char *dns_domain;
	const char *standby;       /* an action */
	const char *replay;        /* a file of changes */
	const char *get_changes;   /* likewise */
	partition_id only;         /* of one partition, if has_only */
	const char *merge;         /* another data directory */
	const char *create, *join; /* uuids */
	const char *stray;         /* the first argument that belongs to no option */
	unsigned nodes, partitions, node, above, until;
	guint64 last_entry;
	bool check, print_config, version, help, restored, whole, passwords, has_only, digests;
	bool verify_packs, found_cluster, forget_installation, get_settings, put_settings;
	struct server_options server;
};

static int bad_usage(const char *why)
{
	struct buf said = { 0 };

	buf_printf(&said, "tidemarkd: %s\n%s\n%s", why, usage, usage_options);
	log_plain(LOG_LEVEL_ERROR, buf_span(&said));
	buf_free(&said);
	return EXIT_FAILURE;
}

static int bad_options(const struct options *o)
{
	char why[512];

	if (o->stray == NULL)
		return bad_usage(
			"unknown option, invalid value, or invalid combination of options");
	(void)snprintf(why, sizeof(why),
		       "unexpected argument '%.300s'; to specify the configuration file, use "
		       "--config FILE",
		       o->stray);
	return bad_usage(why);
}

static bool take_number(const char *value, unsigned max, unsigned *ret)
{
	char *end;
	unsigned long n = strtoul(value, &end, 10);

	*ret = (unsigned)n;
	return value[0] >= '0' && value[0] <= '9' && *end == '\0' && n > 0 && n <= max;
}

static bool take_partition(const char *value, struct options *o)
{
	unsigned n = 0;

	o->has_only = strcmp(value, "0") == 0 || take_number(value, UINT16_MAX - 1, &n);
	o->only = (partition_id){ (uint16_t)n };
	return o->has_only;
}

static bool take_cluster_option(int option, const char *value, struct options *o)
{
	switch (option) {
	case 'C': o->create = value; return cluster_uuid_is_good(value);
	case 'J': o->join = value; return cluster_uuid_is_good(value);
	case 'F': o->found_cluster = true; return true;
	case 'N': return take_number(value, NODES_AT_ONCE_MAX, &o->nodes);
	case 'P': return take_number(value, UINT16_MAX - 1, &o->partitions);
	case 'I': return take_number(value, UINT32_MAX, &o->node);
	case 'U': return take_number(value, UINT32_MAX, &o->above);
	case 'T': return take_number(value, UINT32_MAX, &o->until);
	case 'O': return take_partition(value, o);
	case 'L': return g_ascii_string_to_unsigned(value, 10, 1, UINT64_MAX, &o->last_entry, NULL);
	default: return false;
	}
}

static bool take_option(int option, const char *value, struct options *o)
{
	switch (option) {
	case 'c': o->config = value; return true;
	case 'k': o->check = true; return true;
	case 'p': o->print_config = true; return true;
	case 's': o->check_store = value; return true;
	case 'd': o->digests = true; return true;
	case 'v': o->verify_copy = value; return true;
	case 'e': o->encryption_of = value; return true;
	case 'D': o->dns_domain = value; return g_str_is_ascii(value);
	case 'Y': o->standby = value; return true;
	case 'y': o->replay = value; return true;
	case 'm': o->merge = value; return true;
	case 'w': o->whole = true; return true;
	case 'K': o->verify_packs = true; return true;
	case 'G': o->forget_installation = true; return true;
	case 'g': o->get_settings = true; return true;
	case 'x': o->get_changes = value; return true;
	case 'X': o->put_settings = true; return true;
	case 'W': o->passwords = true; return true;
	case 'V': o->version = true; return true;
	case 'h': o->help = true; return true;
	case 'R': o->restored = true; return true;
	case 'a': o->server.accept_loss = true; return true;
	case 'n': o->server.repair_names = true; return true;
	case 'l': return take_number(value, 64, &o->server.loops);
	case 'b': return take_number(value, UINT32_MAX, &o->server.collect_after);
	case 'r':
		o->server.lossy = strcmp(value, "lossy") == 0;
		o->server.route_remote = o->server.lossy || strcmp(value, "remote") == 0;
		return o->server.route_remote || strcmp(value, "local") == 0;
	default: return take_cluster_option(option, value, o);
	}
}

static bool parse_options(int argc, char **argv, struct options *o)
{
	static const struct option known[] = {
		{ "config", required_argument, NULL, 'c' },
		{ "check", no_argument, NULL, 'k' },
		{ "print-config", no_argument, NULL, 'p' },
		{ "check-store", required_argument, NULL, 's' },
		{ "digests", no_argument, NULL, 'd' },
		{ "verify-copy", required_argument, NULL, 'v' },
		{ "encryption-of", required_argument, NULL, 'e' },
		{ "dns-records", required_argument, NULL, 'D' },
		{ "version", no_argument, NULL, 'V' },
		{ "help", no_argument, NULL, 'h' },
		{ "restored", no_argument, NULL, 'R' },
		{ "uidvalidity-above", required_argument, NULL, 'U' },
		{ "replay", required_argument, NULL, 'y' },
		{ "until", required_argument, NULL, 'T' },
		{ "only", required_argument, NULL, 'O' },
		{ "last-entry", required_argument, NULL, 'L' },
		{ "standby", required_argument, NULL, 'Y' },
		{ "merge", required_argument, NULL, 'm' },
		{ "whole", no_argument, NULL, 'w' },
		{ "verify-packs", no_argument, NULL, 'K' },
		{ "get-settings", no_argument, NULL, 'g' },
		{ "g", no_argument, NULL, 'g' }, /* released abbreviations */
		{ "ge", no_argument, NULL, 'g' },
		{ "get", no_argument, NULL, 'g' },
		{ "get-", no_argument, NULL, 'g' },
		{ "get-changes", required_argument, NULL, 'x' },
		{ "put-settings", no_argument, NULL, 'X' },
		{ "passwords", no_argument, NULL, 'W' },
		{ "accept-loss", no_argument, NULL, 'a' },
		{ "repair-names", no_argument, NULL, 'n' },
		{ "loops", required_argument, NULL, 'l' },
		{ "collect-after", required_argument, NULL, 'b' },
		{ "route", required_argument, NULL, 'r' },
		{ "create-cluster", required_argument, NULL, 'C' },
		{ "found-cluster", no_argument, NULL, 'F' },
		{ "f", no_argument, NULL, 'F' }, /* released abbreviations */
		{ "fo", no_argument, NULL, 'F' },
		{ "forget-installation", no_argument, NULL, 'G' },
		{ "nodes", required_argument, NULL, 'N' },
		{ "partitions", required_argument, NULL, 'P' },
		{ "join", required_argument, NULL, 'J' },
		{ "node", required_argument, NULL, 'I' },
		{ NULL, 0, NULL, 0 },
	};
	int option;

	while ((option = getopt_long(argc, argv, "", known, NULL)) != -1)
		if (!take_option(option, optarg, o))
			return false;
	o->stray = optind < argc ? argv[optind] : NULL;
	bool create = o->create != NULL, join = o->join != NULL;
	return optind == argc && !(create && join) && create == (o->nodes > 0) &&
	       (create || o->partitions == 0) && (join || o->node == 0) &&
	       (o->check_store != NULL || !o->digests) &&
	       (o->restored || (o->above == 0 && !o->whole)) &&
	       (o->replay != NULL) == (o->until > 0) && (o->replay != NULL || !o->has_only) &&
	       (o->has_only || o->last_entry == 0);
}

static int load(const char *file, struct config *ret)
{
	struct buf errors = { 0 };
	int rc = config_load(file, ret, &errors);

	if (rc == OK) {
		rc = cluster_files_check(ret, file, &errors);
		if (rc != OK)
			config_free(ret);
	}
	if (rc != OK)
		log_plain(LOG_LEVEL_ERROR, buf_span(&errors));
	buf_free(&errors);
	return rc;
}

/* NULL: the example. */
static int print_config(const struct config *c)
{
	struct buf out = { 0 };

	if (c == NULL)
		config_print_example(&out);
	else
		config_print(c, &out);
	(void)fwrite(out.at, 1, out.bytes, stdout);
	buf_free(&out);
	return EXIT_SUCCESS;
}

static int print_dns_records(const struct config *c, const char *domain)
{
	const char *const hosts[] = { config_mta_host(c), NULL };
	json_t *records = dns_records_json(c, domain, hosts, NULL);
	bool is_printed = json_dumpf(records, stdout, JSON_COMPACT) == 0 && putchar('\n') != EOF;

	json_decref(records);
	return is_printed ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* --check: can the server use it, and is it meant? */
static int check(const struct config *c, const char *file)
{
	struct buf errors = { 0 }, lines = { 0 }, warning = { 0 };
	int rc = files_check(c, file, &errors, &lines);

	(void)config_warn(c, &lines);
	cold_setup_probe(c, file, &lines);
	log_plain(LOG_LEVEL_ERROR, buf_span(&errors));
	for (const char *at = lines.at, *end = at + lines.bytes; at < end;) {
		const char *next = (const char *)memchr(at, '\n', (size_t)(end - at)) + 1;

		buf_reset(&warning);
		buf_printf(&warning, "warning: %.*s", (int)(next - at), at);
		log_plain(LOG_LEVEL_WARN, buf_span(&warning));
		at = next;
	}
	buf_free(&errors);
	buf_free(&lines);
	buf_free(&warning);
	return rc == OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* Thousands of connections, and RocksDB's files beside them. */
static void raise_file_limit(void)
{
	struct rlimit l;

	if (getrlimit(RLIMIT_NOFILE, &l) != 0 || l.rlim_cur == l.rlim_max)
		return;
	l.rlim_cur = l.rlim_max;
	if (setrlimit(RLIMIT_NOFILE, &l) != 0)
		log_warn("cannot raise the limit of open files");
}

/* Signals are taken by main alone, one after the other; threads inherit the mask. */
static sigset_t block_signals(void)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGHUP);
	(void)pthread_sigmask(SIG_BLOCK, &set, NULL);
	(void)signal(SIGPIPE, SIG_IGN);
	return set;
}

/* Of a command that does one thing: the exit code, and if it failed, the reason, which is freed. */
static int end(int rc, struct buf *why)
{
	if (rc != OK)
		(void)fprintf(stderr, "tidemarkd: %.*s\n", (int)why->bytes,
			      why->at == NULL ? err_name(rc) : why->at);
	buf_free(why);
	return rc == OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* --create-cluster, --join: one line of JSON says who this node is. */
static int set_up(const struct config *config, const struct options *o)
{
	struct cluster_request request = {
		.cluster = o->create != NULL ? o->create : o->join,
		.create = o->create != NULL,
		.nodes = o->nodes,
		.partitions = o->partitions > 0 ? o->partitions : (unsigned)config->partitions,
		.node = o->node,
	};
	struct buf out = { 0 }, why = { 0 };
	int rc = installation_check_restore(config, &why);

	if (rc == OK)
		rc = cluster_set_up(config, &request, &out, &why);
	if (rc == OK)
		(void)printf("%.*s\n", (int)out.bytes, out.at);
	buf_free(&out);
	return end(rc, &why);
}

/* A disk that hangs or stays full keeps nobody from ending the process. */
static void *end_anyway(void *data)
{
	(void)data;
	(void)sleep(STOP_MAX_SECONDS);
	log_error("shutdown timed out waiting for the disk; exiting anyway: all acknowledged "
		  "changes are in the log",
		  LOG_U64("seconds", STOP_MAX_SECONDS));
	_exit(EXIT_FAILURE);
}

static void bound_the_end(void)
{
	(void)thread_start_detached(end_anyway, NULL);
}

static int mark_restored(const struct config *config, const struct options *o)
{
	struct buf why = { 0 };
	int rc = restored_mark(config->data, o->above, o->whole, &why);

	if (rc == OK)
		(void)printf("%s is marked as restored from a backup: start the server as usual\n",
			     config->data);
	else
		(void)fprintf(stderr, "tidemarkd: %s: %.*s\n", err_name(rc), (int)why.bytes,
			      why.at == NULL ? "" : why.at);
	buf_free(&why);
	return rc == OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int replay(const struct config *config, const struct options *o)
{
	struct db_options d = { .dir = config->data, .must_exist = true };
	struct db *db = NULL;
	struct buf why = { 0 };
	int rc = db_open(&d, &db, &why);

	if (rc == OK)
		rc = changes_replay(db, o->replay,
				    (struct replay_limit){ o->until, o->has_only ? &o->only : NULL,
							   o->last_entry },
				    &why);
	db_close(&db);
	return end(rc, &why);
}

/* What became of it, and how far it is here and there. */
static void print_merged(const struct merged *m)
{
	(void)printf("%s %u %llu %llu %llu %llu\n", merged_name(m->what), m->partition.v,
		     (unsigned long long)m->here.version, (unsigned long long)m->here.seq.v,
		     (unsigned long long)m->there.version, (unsigned long long)m->there.seq.v);
	(void)fflush(stdout); /* the reader tells how long it takes */
}

static int merge(const struct config *config, const char *dir)
{
	struct db_options t = { .dir = config->data, .must_exist = true };
	struct db_options f = { .dir = dir, .must_exist = true };
	struct db *to = NULL, *from = NULL;
	struct buf why = { 0 };
	int rc = db_open(&t, &to, &why);

	if (rc == OK)
		rc = db_open(&f, &from, &why);
	if (rc == OK)
		rc = merge_all(to, from, print_merged, &why);
	db_close(&from);
	db_close(&to);
	return end(rc, &why);
}

static int with_stored(const struct config *config, int (*use)(struct db *db))
{
	struct db_options d = { .dir = config->data, .must_exist = true };
	struct db *db = NULL;
	struct buf why = { 0 };
	int rc = db_open(&d, &db, &why);

	if (rc == OK)
		rc = use(db);
	db_close(&db);
	return end(rc, &why);
}

static int print_changes(const char *path)
{
	struct buf why = { 0 };
	int rc = setting_changes_print(path);

	buf_printf(&why, "%s: %s", path, err_name(rc));
	return end(rc, &why);
}

static int require_encryption(const struct config *config)
{
	struct buf why = { 0 };
	int rc = encryption_check(config, &why);

	if (rc != OK)
		log_error("the data directory is not encrypted; not starting",
			  LOG_SPAN("why", buf_span(&why)));
	buf_free(&why);
	return rc;
}

static int require_installation(const struct config *config)
{
	struct buf why = { 0 };
	int rc = installation_check_start(config, &why);

	if (rc != OK)
		log_error("the data directory is empty or incomplete; not starting",
			  LOG_SPAN("why", buf_span(&why)));
	buf_free(&why);
	return rc;
}

static int forget_installation(const struct config *config)
{
	struct buf why = { 0 };
	int rc = installation_forget(config, &why);

	if (rc == OK)
		(void)printf("if %s is empty, the next start creates a new installation\n",
			     config->data);
	return end(rc, &why);
}

static int change_standby(const struct config *config, const char *action)
{
	struct buf why = { 0 };

	raise_file_limit();
	int rc = installation_check_restore(config, &why);

	if (rc == OK)
		rc = standby_command(config, action, &why);
	if (rc == OK)
		installation_update(config);
	return end(rc, &why);
}

static int found_with_data(const struct config *config)
{
	if (config->cluster.initial_peers.count == 0) {
		log_error("--found-cluster requires cluster.initial-peers");
		return EXIT_FAILURE;
	}
	if (standby_files_exist(config->data)) {
		log_error("a standby must take over before it can found a cluster");
		return EXIT_FAILURE;
	}
	if (require_installation(config) != OK)
		return EXIT_FAILURE;
	(void)block_signals();
	raise_file_limit();
	return cluster_await_identity(config, true) == OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int run_standby(const struct config *config, const sigset_t *signals)
{
	struct standby_server *s = NULL;

	installation_update(config);
	int sig = 0, rc = standby_server_start(config, &s);

	while (rc == OK && sigwait(signals, &sig) == 0 && sig == SIGHUP)
		log_info("a standby reads its configuration only when it starts");
	bool has_failed = rc != OK || standby_server_failed(s);

	bound_the_end();
	standby_server_close(&s);
	if (!has_failed)
		log_info("stopped");
	return has_failed ? EXIT_FAILURE : EXIT_SUCCESS;
}

/* Returns the signal that ends the server. */
static int serve_until_signal(struct server *s, const char *file, const sigset_t *signals)
{
	for (;;) {
		int sig = sigtimedwait(signals, NULL, &(struct timespec){ .tv_sec = 1 });

		if (sig < 0)
			server_poll_certificates(s);
		else if (sig == SIGHUP)
			server_reload(s, file);
		else
			return sig;
	}
}

static int run(struct config *config, const struct options *o)
{
	sigset_t signals = block_signals();
	struct server *s = NULL;

	log_set_level((enum log_level)config->log.level);
	raise_file_limit();
	mail_init();
	int rc = require_encryption(config);
	if (rc == OK)
		rc = require_installation(config);
	if (rc == OK)
		rc = permissions_check(config);
	if (rc == OK && standby_files_exist(config->data))
		return run_standby(config, &signals);
	if (rc == OK)
		rc = cluster_await_identity(config, false);
	if (rc == ERR_CLOSED)
		return EXIT_SUCCESS;
	if (rc == OK)
		rc = server_open(config, &o->server, &s);
	if (rc == OK)
		rc = server_start(s);
	if (rc == OK) {
		int sig = serve_until_signal(s, o->config, &signals);

		log_info("stopping", LOG_U64("signal", (uint64_t)sig));
		server_leave(s);
		rc = server_failed(s) ? ERR_IO : OK; /* whoever restarts us shall do it */
	}
	bool refused = s != NULL && server_refused(s);
	bound_the_end();
	server_close(&s);
	if (rc == OK)
		log_info("stopped");
	return refused ? EXIT_REFUSED : rc == OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

int main(int argc, char **argv)
{
	struct options o = { 0 };
	struct config config;

	permissions_begin();
	log_find_journal();
	process_memory_log_exhaustion();
	if (!parse_options(argc, argv, &o))
		return bad_options(&o);
	if (TIDEMARK_HOOKS && !mistake_set(g_getenv("TIDEMARK_MISTAKE")))
		return bad_usage("TIDEMARK_MISTAKE names no compiled-in mistake");
	if (o.help) {
		(void)printf("%s\n%s", usage, usage_options);
		return EXIT_SUCCESS;
	}
	if (o.version) {
		(void)printf("tidemarkd " TIDEMARK_VERSION ", protocol %d\n", peer_protocol());
		return EXIT_SUCCESS;
	}
	bool is_configured = o.config != NULL || g_getenv("TIDEMARKD_DATA") != NULL;

	if (o.print_config && !is_configured)
		return print_config(NULL);
	if (o.check_store != NULL)
		return store_check(o.check_store, o.digests);
	if (o.verify_copy != NULL)
		return verify_copy_main(o.verify_copy);
	if (o.get_changes != NULL)
		return print_changes(o.get_changes);
	if (o.encryption_of != NULL)
		return encryption_print(o.encryption_of);
	if (!is_configured)
		return bad_usage("--config FILE is required, unless TIDEMARKD_DATA is set");
	if (load(o.config, &config) != OK)
		return EXIT_FAILURE;
	int status = o.print_config          ? print_config(&config)
		     : o.dns_domain != NULL  ? print_dns_records(&config, o.dns_domain)
		     : o.check               ? check(&config, o.config)
		     : o.replay != NULL      ? replay(&config, &o)
		     : o.merge != NULL       ? merge(&config, o.merge)
		     : o.standby != NULL     ? change_standby(&config, o.standby)
		     : o.found_cluster       ? found_with_data(&config)
		     : o.forget_installation ? forget_installation(&config)
		     : o.passwords           ? with_stored(&config, passwords_print)
		     : o.get_settings        ? with_stored(&config, stored_settings_print)
		     : o.put_settings        ? with_stored(&config, setting_changes_put)
		     : o.verify_packs        ? pack_audit_main(&config)
		     : o.restored            ? mark_restored(&config, &o)
		     : o.create != NULL || o.join != NULL ? set_up(&config, &o)
							  : run(&config, &o);
	config_free(&config);
	if (db_left_threads())
		_exit(status);
	return status;
}
