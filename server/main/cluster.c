#include "server/main/cluster.h"

#include "replication/cluster_bootstrap.h"
#include "replication/cluster_setup.h"
#include "server/config/cluster_key.h"
#include "server/main/installation.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"

#include <arpa/inet.h>
#include <errno.h>
#include <glib.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static_assert((int)CLUSTER_KEY_BYTES == (int)SEAL_KEY_BYTES, "a key of the file seals");
static_assert((int)CLUSTER_KEYS_MAX == (int)SEAL_KEYS_MAX, "so do all of them");

int cluster_keys(const struct config *c, struct seal_keys *ret, unsigned *ret_generation,
		 struct buf *errors)
{
	struct cluster_key key;
	int rc = cluster_key_load(c->cluster.key, &key, errors);

	if (rc == OK) {
		seal_keys_set(ret, key.at[0].key, key.count > 1 ? key.at[1].key : NULL);
		*ret_generation = key.at[0].generation;
	}
	explicit_bzero(&key, sizeof(key));
	return rc;
}

struct named_file {
	const char *option, *file;
};

static int check_readable(const struct config *c, const char *name, const struct named_file *f,
			  struct buf *errors)
{
	struct config_place at = config_where(c, f->option);

	if (f->file == NULL || access(f->file, R_OK) == 0)
		return OK;
	const char *why = strerrordesc_np(errno);

	config_put_place(errors, name, at);
	if (g_regex_match_simple("^[^/]*([[:xdigit:]]{64}|-----BEGIN)", f->file, 0, 0))
		buf_printf(errors, "%s: must be the name of a file, not its content\n", f->option);
	else
		buf_printf(errors, "%s: cannot read %s: %s\n", f->option, f->file, why);
	return ERR_BAD_INPUT;
}

int cluster_files_check(const struct config *c, const char *name, struct buf *errors)
{
	const struct named_file files[] = { { "cluster.etcd-ca", c->cluster.etcd_ca },
					    { "cluster.etcd-cert", c->cluster.etcd_cert },
					    { "cluster.etcd-key", c->cluster.etcd_key },
					    { "cluster.key", c->cluster.key } };
	struct seal_keys keys;
	unsigned generation;
	int rc = OK;

	if (!c->cluster.is_there)
		return OK;
	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
		if (check_readable(c, name, &files[i], errors) < 0)
			rc = ERR_BAD_INPUT;
	if (rc != OK)
		return rc;
	if (cluster_keys(c, &keys, &generation, errors) < 0)
		rc = ERR_BAD_INPUT;
	explicit_bzero(&keys, sizeof(keys));
	return rc;
}

/* The number, without the brackets of IPv6. False: it is a name, or *. */
static bool is_number(const char *host, char ret[static PEER_ADDRESS_MAX_BYTES + 1])
{
	struct in6_addr unused;
	size_t bytes = strlen(host);
	bool in_brackets = bytes > 2 && host[0] == '[' && host[bytes - 1] == ']';

	if (bytes > PEER_ADDRESS_MAX_BYTES)
		return false;
	(void)snprintf(ret, PEER_ADDRESS_MAX_BYTES + 1, "%.*s",
		       (int)(in_brackets ? bytes - 2 : bytes), host + in_brackets);
	return inet_pton(in_brackets ? AF_INET6 : AF_INET, ret, &unused) == 1;
}

/* Can something listen there? */
static bool is_of_this_machine(const char *number)
{
	struct addrinfo wanted = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST }, *found;

	if (getaddrinfo(number, NULL, &wanted, &found) != 0)
		return false;
	int s = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	bool here = s >= 0 && bind(s, found->ai_addr, found->ai_addrlen) == 0;
	if (s >= 0)
		(void)close(s);
	freeaddrinfo(found);
	return here;
}

/* `tidemark node` writes the same address into both options. Who then tells the others a different
 * one of this machine means this one as well, where nobody would be reached otherwise. */
static const char *bind_host(const struct config *c)
{
	char bind[PEER_ADDRESS_MAX_BYTES + 1], advertise[PEER_ADDRESS_MAX_BYTES + 1];

	if (!is_number(c->cluster.bind, bind) || !is_number(c->cluster.advertise, advertise) ||
	    strcmp(bind, advertise) == 0 || !is_of_this_machine(advertise))
		return c->cluster.bind;
	log_info("listening for other nodes at cluster.advertise, which is not cluster.bind",
		 LOG_STR("address", c->cluster.advertise));
	return c->cluster.advertise;
}

int cluster_options(const struct config *c, struct node_cluster_options *ret, struct buf *errors)
{
	*ret = (struct node_cluster_options){
		.etcd = c->cluster.etcd.at,
		.etcd_count = (unsigned)c->cluster.etcd.count,
		.etcd_ca = c->cluster.etcd_ca,
		.etcd_cert = c->cluster.etcd_cert,
		.etcd_key = c->cluster.etcd_key,
		.bind_host = bind_host(c),
		.advertise = c->cluster.advertise,
		.control_port = (uint16_t)c->cluster.control_port,
		.bulk_port = (uint16_t)c->cluster.bulk_port,
		.heartbeat_port = (uint16_t)c->cluster.heartbeat_port,
		.zone = c->cluster.zone,
		.min_insync = (unsigned)c->cluster.min_insync,
		.copies = (unsigned)c->cluster.copies,
		.strict = c->cluster.reads == CONFIG_READS_STRICT,
		.replace_after_ms = c->cluster.replace_after_ms,
		.replaces_by_address = c->cluster.initial_peers.count > 0,
		.snapshot_bytes_per_second = c->cluster.snapshot_bytes,
	};
	return cluster_keys(c, &ret->keys, &ret->key_generation, errors);
}

static bool pause_unless_stopped(void)
{
	const struct timespec pause = { .tv_nsec = 500L * 1000 * 1000 };
	sigset_t stop;

	sigemptyset(&stop);
	sigaddset(&stop, SIGTERM);
	sigaddset(&stop, SIGINT);
	return sigtimedwait(&stop, NULL, &pause) < 0;
}

int cluster_await_identity(const struct config *c, bool keeps_data)
{
	struct node_cluster_options options;
	struct buf why = { 0 };

	if (c->cluster.initial_peers.count == 0)
		return OK;
	g_autofree char *why_only_join =
		installation_check_empty(c, &why) == OK ? NULL : g_strndup(why.at, why.bytes);

	buf_reset(&why);
	int rc = cluster_options(c, &options, &why);

	if (rc == OK)
		rc = cluster_bootstrap(&(struct bootstrap_options){
			.cluster = &options,
			.dir = c->data,
			.peers = c->cluster.initial_peers.at,
			.peer_count = (unsigned)c->cluster.initial_peers.count,
			.partitions = (unsigned)c->partitions,
			.keeps_data = keeps_data,
			.why_only_join = why_only_join,
			.pause = pause_unless_stopped });
	else
		log_error("cannot load the cluster key", LOG_SPAN("why", buf_span(&why)));
	explicit_bzero(&options.keys, sizeof(options.keys));
	buf_free(&why);
	return rc;
}

int cluster_set_up(const struct config *c, const struct cluster_request *request, struct buf *out,
		   struct buf *why)
{
	struct node_cluster_options options;
	struct cluster_setup setup = { .options = &options,
				       .dir = c->data,
				       .cluster = request->cluster };
	struct db_identity id = { .node = 1, .partitions = request->partitions };
	int rc;

	if (!c->cluster.is_there) {
		buf_puts(why, "the configuration has no `cluster` section");
		return ERR_BAD_INPUT;
	}
	if (request->create && installation_check_empty(c, why) != OK)
		return ERR_DENIED;
	rc = cluster_options(c, &options, why);
	if (rc != OK)
		return rc;
	if (request->create)
		rc = cluster_create(&setup, request->nodes, request->partitions, why);
	else
		rc = cluster_join(&setup, (node_id){ request->node }, &id, why);
	explicit_bzero(&options.keys, sizeof(options.keys));
	if (rc == OK)
		buf_printf(out, "{\"cluster\":\"%s\",\"node\":%u,\"partitions\":%u}",
			   request->cluster, id.node, id.partitions);
	return rc;
}
