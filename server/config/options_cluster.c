/* The options of the cluster. */
#include "server/config/option_flaw.h"
#include "server/config/option_tables.h"
#include "storage/base/limits.h"
#include "storage/base/resolve.h"

#include <glib.h>

static const char *const reads_choices[] = { "lease", "strict", NULL };

static const char *etcd_url_flaw(struct span url)
{
	char *text = g_strndup(url.at, url.bytes);
	bool is_url = g_regex_match_simple("^https?://.", text, 0, 0);

	g_free(text);
	return is_url && url.bytes < ETCD_ENDPOINT_MAX_BYTES ? NULL : "is not valid";
}

static const char *initial_peer_flaw(struct span peer)
{
	const char *colon =
		peer.at[peer.bytes - 1] == ']' ? NULL : memrchr(peer.at, ':', peer.bytes);
	size_t host_bytes = colon == NULL ? peer.bytes : (size_t)(colon - peer.at);

	if (host_bytes > PEER_ADDRESS_MAX_BYTES - 6)
		return "is too long";
	if (colon != NULL &&
	    option_port_flaw(span_of(colon + 1, peer.bytes - host_bytes - 1)) != NULL)
		return "has an invalid port";
	return resolve_flaw(span_of(peer.at, host_bytes));
}

static const struct option rows[] = {
	{ "cluster.etcd", OPTION_STRINGS, AT(cluster.etcd), .max = ETCD_ENDPOINTS_MAX,
	  .flaw = etcd_url_flaw, .allowed = "https://...", .example = "[\"https://10.0.0.1:2379\"]",
	  .required = true, .apart = true,
	  .doc = "Client URLs of the etcd cluster, which stores the nodes and the leaders of "
		 "partitions. One member is enough; list all of them if you can." },
	{ "cluster.etcd-ca", OPTION_STRING, AT(cluster.etcd_ca),
	  .example = "/etc/tidemark/etcd-ca.pem", .required = true, .apart = true,
	  .doc = "CA certificate of the etcd servers, in PEM." },
	{ "cluster.etcd-cert", OPTION_STRING, AT(cluster.etcd_cert),
	  .example = "/etc/tidemark/etcd.pem", .required = true, .apart = true,
	  .doc = "Client certificate of this node for etcd, in PEM." },
	{ "cluster.etcd-key", OPTION_STRING, AT(cluster.etcd_key),
	  .example = "/etc/tidemark/etcd.key", .required = true, .apart = true,
	  .doc = "Private key of this node's client certificate for etcd, in PEM." },
	{ "cluster.etcd-plain-http", OPTION_BOOL, AT(cluster.etcd_plain_http), .preset = "false",
	  .apart = true, .equal = EQUAL_VALUE,
	  .doc = "Connect to etcd without TLS. cluster.etcd then has http:// URLs, and the three "
		 "options above are omitted. Any host that can write to etcd can stop the cluster "
		 "or make it lose mail, so restrict access to its network." },
	{ "cluster.initial-peers", OPTION_STRINGS, AT(cluster.initial_peers),
	  .max = CONFIG_LIST_MAX, .flaw = initial_peer_flaw, .allowed = "HOST or HOST:CONTROL-PORT",
	  .example = "[mail-0.mail, mail-1.mail, mail-2.mail]", .apart = true, .equal = EQUAL_VALUE,
	  .doc = "The nodes that found the cluster, each by its cluster.advertise. If set, a node "
		 "with an empty data directory creates or joins the cluster when it starts, and "
		 "replaces a silent node that has its address." },
	{ "cluster.key", OPTION_STRING, AT(cluster.key), .example = "/etc/tidemark/cluster.key",
	  .required = true, .apart = true, .reloadable = true,
	  .doc = "File with the cluster key, which encrypts the traffic between nodes: one or two "
		 "lines, each with a generation (a number) and 64 hexadecimal digits. The first "
		 "key encrypts, both decrypt. To change the key, add the new one as the second "
		 "line on all nodes, then move it to the first line on all, then remove the old "
		 "one, with a reload after each step." },
	{ "cluster.bind", OPTION_STRING, AT(cluster.bind), .max = PEER_ADDRESS_MAX_BYTES - 6,
	  .flaw = option_bind_flaw, .allowed = "*, or an address (IPv6 in brackets)",
	  .preset = "\"*\"", .apart = true,
	  .doc = "Local address to listen on for other nodes; * means all addresses." },
	{ "cluster.advertise", OPTION_STRING, AT(cluster.advertise),
	  .max = PEER_ADDRESS_MAX_BYTES - 6, .flaw = resolve_flaw,
	  .allowed = "a name, or an address (IPv6 in brackets)", .example = "10.0.0.1",
	  .required = true, .apart = true,
	  .doc = "Address or name at which the other nodes reach this one (IPv6 in brackets). You "
		 "can omit it if the host name is the first label of an initial peer, or differs "
		 "from one only in the number at its end." },
	{ "cluster.control-port", OPTION_NUMBER, AT(cluster.control_port), .min = 1,
	  .max = UINT16_MAX, .preset = "7143", .apart = true,
	  .doc = "Port for replication and for requests forwarded between nodes." },
	{ "cluster.bulk-port", OPTION_NUMBER, AT(cluster.bulk_port), .min = 1, .max = UINT16_MAX,
	  .preset = "7144", .apart = true,
	  .doc = "Port for bulk data between nodes: message bodies, snapshots, large results." },
	{ "cluster.heartbeat-port", OPTION_NUMBER, AT(cluster.heartbeat_port), .min = 1,
	  .max = UINT16_MAX, .preset = "7145", .apart = true,
	  .doc = "Port for heartbeats between nodes." },
	{ "cluster.min-insync", OPTION_NUMBER, AT(cluster.min_insync), .min = 1,
	  .max = CLUSTER_COPIES_MAX, .preset = "2", .apart = true, .equal = EQUAL_VALUE,
	  .doc = "Minimum number of nodes that must have a change on disk before it is answered "
		 "OK. "
		 "With fewer available, a partition is read-only." },
	{ "cluster.copies", OPTION_NUMBER, AT(cluster.copies), .min = 1, .max = CLUSTER_COPIES_MAX,
	  .preset = "3", .apart = true, .equal = EQUAL_VALUE,
	  .doc = "Replication factor: number of nodes that hold a copy of each partition, if the "
		 "cluster has that many." },
	{ "cluster.zone", OPTION_STRING, AT(cluster.zone), .max = NODE_ZONE_MAX_BYTES,
	  .characters = LETTERS_AND_DIGITS "-._", .example = "rack-1", .apart = true,
	  .doc = "Failure domain of this node, such as its rack or data center. Replicas are "
		 "placed in different zones." },
	{ "cluster.reads", OPTION_CHOICE, AT(cluster.reads), .choices = reads_choices,
	  .preset = "lease", .apart = true,
	  .doc = "How a leader makes sure that it is still the leader before it answers a read. "
		 "lease: by a time-limited lease from its followers. strict: by asking them for "
		 "each read, for machines whose clock may stop, such as virtual machines that are "
		 "paused." },
	{ "cluster.replace-after", OPTION_DURATION, AT(cluster.replace_after_ms), .min = 5000,
	  .max = (uint64_t)30 * 24 * 3600 * 1000, .preset = "10m", .apart = true,
	  .equal = EQUAL_VALUE,
	  .doc = "Time after which an unreachable node is presumed dead and its partitions are "
		 "re-replicated to other nodes." },
	{ "cluster.snapshot-bandwidth", OPTION_SIZE, AT(cluster.snapshot_bytes), .min = 64 * 1024,
	  .max = (uint64_t)1 << 40, .zero_word = "auto", .preset = "64M", .apart = true,
	  .doc = "Maximum bandwidth, in bytes per second, for copying partitions to other nodes. "
		 "With auto, the node raises it until commits or heartbeats are delayed. It "
		 "yields to clients down to 8M, and further only to keep its leases." },
	{ "standby.listen", OPTION_LISTENS, AT(standby.listen), .max = 1, .preset = "\"*:7149\"",
	  .doc = "Address to listen on for the standby. The port opens with the first token. Once "
		 "a standby has joined, it stays open, so that a promotion notices this site." },
	{ "standby.sources", OPTION_STRINGS, AT(standby.sources), .max = CONFIG_LIST_MAX,
	  .example = "[\"10.0.0.1:7149\"]",
	  .doc = "On a standby: the nodes of the main site, each as HOST:PORT. By default, it uses "
		 "those in its token." },
};

const struct option_table cluster_options_table = { rows, sizeof(rows) / sizeof(rows[0]) };
