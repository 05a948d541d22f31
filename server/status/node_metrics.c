#include "server/status/node_metrics.h"

#include "replication/node.h"
#include "replication/partition/owner.h"
#include "server/net/net.h"
#include "storage/base/loop.h"
#include "storage/base/metrics.h"
#include "storage/base/workpool.h"
#include "storage/bodies/bulk.h"
#include "storage/cold/cold_cache.h"

#include <assert.h>
#include <stddef.h>

/* ---- log writer ---- */

#define LOG_VALUE(field, expression) \
	static double log_##field(void *data) \
	{ \
		const struct node *n = data; \
		struct log_figures f; \
		log_figures(n->db->log, &f); \
		return (double)(expression); \
	}
LOG_VALUE(batches, f.batches)
LOG_VALUE(body_runs, f.body_runs)
LOG_VALUE(writes, f.writes)
LOG_VALUE(entries, f.entries)
LOG_VALUE(bytes, f.bytes)
LOG_VALUE(full_retries, f.full_retries)
LOG_VALUE(disk_bytes, f.disk_bytes)

static double log_full(void *data)
{
	const struct node *n = data;

	return db_is_short(n->db) ? 1 : 0;
}

#define ROOM_VALUE(field) \
	static double room_##field(void *data) \
	{ \
		const struct node *n = data; \
		struct room_figures f; \
		room_figures(n->db->room, &f); \
		return (double)f.field; \
	}
ROOM_VALUE(free_bytes)
ROOM_VALUE(total_bytes)
ROOM_VALUE(reserve_bytes)

static double log_waiting(void *data)
{
	const struct node *n = data;

	return (double)inbox_length(log_inbox(n->db->log));
}

/* ---- flusher ---- */

#define FLUSH_VALUE(field, expression) \
	static double flush_##field(void *data) \
	{ \
		const struct node *n = data; \
		struct flusher_figures f; \
		flusher_figures(n->db->flusher, &f); \
		return (double)(expression); \
	}
FLUSH_VALUE(cuts, f.cuts)
FLUSH_VALUE(entries, f.entries)
FLUSH_VALUE(rows, f.rows)
FLUSH_VALUE(bytes, f.bytes)
FLUSH_VALUE(seconds, (double)f.cut_ns / 1e9)
FLUSH_VALUE(unflushed, f.unflushed_bytes)
FLUSH_VALUE(forced, f.forced_flushes)
FLUSH_VALUE(truncations, f.truncations)
FLUSH_VALUE(reopened, f.reopened)

static double flush_pending(void *data)
{
	const struct node *n = data;

	return (double)flusher_pending_bytes(n->db->flusher);
}

/* ---- partitions and queues ---- */

static double partitions_recovered(void *data)
{
	const struct node *n = data;

	return atomic_load(&n->settled) - atomic_load(&n->stopped);
}

static double partitions_stopped(void *data)
{
	const struct node *n = data;

	return atomic_load(&n->stopped);
}

static double readers_waiting(void *data)
{
	const struct node *n = data;

	return (double)(workpool_length(n->readers) + workpool_length(n->searchers));
}

static double loaders_waiting(void *data)
{
	const struct node *n = data;

	return (double)workpool_length(n->loaders);
}

static double loops_waiting(void *data)
{
	const struct node *n = data;
	size_t sum = 0;

	for (unsigned i = 0; i < n->loop_count; i++)
		sum += inbox_length(loop_inbox(n->loops[i]));
	return (double)sum;
}

static double loops_busy(void *data)
{
	const struct node *n = data;
	uint64_t us = 0;

	for (unsigned i = 0; i < n->loop_count; i++) {
		struct loop_figures f;

		loop_figures(n->loops[i], &f);
		us += f.busy_us;
	}
	return (double)us / 1e6;
}

/* ---- RocksDB ---- */

static double property(const struct kv *db, const char *name)
{
	uint64_t v = 0;
	struct kv *kv = (struct kv *)(uintptr_t)db;

	return kv_figure(kv, name, &v) ? (double)v : 0;
}

#define STATE_VALUE(field, name) \
	static double state_##field(void *data) \
	{ \
		const struct node *n = data; \
		return property(n->db->state_kv, name); \
	}
STATE_VALUE(memtables, "rocksdb.cur-size-all-mem-tables")
STATE_VALUE(sst_bytes, "rocksdb.total-sst-files-size")
STATE_VALUE(pending_compaction, "rocksdb.estimate-pending-compaction-bytes")
STATE_VALUE(cache, "rocksdb.block-cache-usage")
STATE_VALUE(keys, "rocksdb.estimate-num-keys")

static double state_size(void *data)
{
	const struct node *n = data;

	return state_sst_bytes(data) + property(n->db->state_kv, "rocksdb.total-blob-file-size");
}

static double landing_size(void *data)
{
	const struct node *n = data;

	return (double)bulk_totals(n->db->bulk).landing_bytes;
}

static double bulk_size(void *data)
{
	const struct node *n = data;

	return (double)bulk_bytes(n->db->bulk);
}

#define INDEX_VALUE(field, expression) \
	static double index_##field(void *data) \
	{ \
		const struct node *n = data; \
		struct indexer_figures f = { 0 }; \
		if (n->db->indexer != NULL) \
			indexer_figures(n->db->indexer, &f); \
		return (double)(expression); \
	}
INDEX_VALUE(bytes, f.index.disk_bytes)
INDEX_VALUE(mails, f.index.mails)
INDEX_VALUE(waiting, f.waiting)
INDEX_VALUE(behind, (double)f.behind_ms / 1e3)

/* ---- connections ---- */

#define NET_VALUE(field) \
	static double net_##field(void *data) \
	{ \
		struct net_figures f; \
		net_figures(data, &f); \
		return (double)f.field; \
	}
NET_VALUE(connections)
NET_VALUE(tls_connections)
NET_VALUE(accepted)
NET_VALUE(refused)
NET_VALUE(refused_strangers)
NET_VALUE(accept_failures)
NET_VALUE(handshakes)
NET_VALUE(full_handshakes)
NET_VALUE(resumed_handshakes)
NET_VALUE(handshake_failures)
NET_VALUE(moves)
NET_VALUE(bytes_in)
NET_VALUE(bytes_out)
NET_VALUE(stalled)

struct row {
	enum metric_kind kind;
	const char *name;
	const char *help;
	double (*value)(void *data);
};

static const struct row disk_rows[] = {
	{ METRIC_GAUGE, "tidemark_disk_free_bytes",
	  "Free space on the disk of the data directory, excluding the reserve.", room_free_bytes },
	{ METRIC_GAUGE, "tidemark_disk_total_bytes", "Size of the disk of the data directory.",
	  room_total_bytes },
	{ METRIC_GAUGE, "tidemark_state_bytes",
	  "Size of the files in state/. A repair of them needs as much free space.", state_size },
};

static const struct row node_rows[] = {
	{ METRIC_COUNTER, "tidemark_log_batches_total",
	  "Batches written to the log, one fsync each.", log_batches },
	{ METRIC_COUNTER, "tidemark_body_syncs_total",
	  "Runs of large message chunks written to bulk/, one fsync each.", log_body_runs },
	{ METRIC_COUNTER, "tidemark_log_writes_total", "Writes submitted to the log by partitions.",
	  log_writes },
	{ METRIC_COUNTER, "tidemark_log_entries_total", "Log entries written, one per commit.",
	  log_entries },
	{ METRIC_COUNTER, "tidemark_log_bytes_total", "Bytes of log entries written.", log_bytes },
	{ METRIC_GAUGE, "tidemark_log_retained_bytes",
	  "Size of the log, including the files in bulk/ that it refers to.", log_disk_bytes },
	{ METRIC_COUNTER, "tidemark_log_full_retries_total",
	  "Log writes retried because the disk was full.", log_full_retries },
	{ METRIC_GAUGE, "tidemark_log_full", "1 while the disk is full, otherwise 0.", log_full },
	{ METRIC_GAUGE, "tidemark_disk_reserve_bytes",
	  "Space reserved for deletions on a full disk; 0 while it is released.",
	  room_reserve_bytes },
	{ METRIC_COUNTER, "tidemark_state_reopened_total",
	  "Times that the message store was reopened after a disk error.", flush_reopened },
	{ METRIC_GAUGE, "tidemark_log_queue", "Writes waiting for the log writer.", log_waiting },
	{ METRIC_COUNTER, "tidemark_flush_cuts_total", "Checkpoints written to the message store.",
	  flush_cuts },
	{ METRIC_COUNTER, "tidemark_flush_entries_total",
	  "Log entries written to the message store.", flush_entries },
	{ METRIC_COUNTER, "tidemark_flush_rows_total", "Rows written to the message store.",
	  flush_rows },
	{ METRIC_COUNTER, "tidemark_flush_bytes_total",
	  "Bytes of rows written to the message store.", flush_bytes },
	{ METRIC_COUNTER, "tidemark_flush_seconds_total", "Time spent writing checkpoints.",
	  flush_seconds },
	{ METRIC_COUNTER, "tidemark_flush_forced_total",
	  "Forced flushes of the message store to disk.", flush_forced },
	{ METRIC_COUNTER, "tidemark_log_truncations_total", "Log truncations.", flush_truncations },
	{ METRIC_GAUGE, "tidemark_log_unflushed_bytes", "Bytes of log that a restart would replay.",
	  flush_unflushed },
	{ METRIC_GAUGE, "tidemark_flush_pending_bytes",
	  "Bytes applied in memory and not yet written to the message store.", flush_pending },
	{ METRIC_GAUGE, "tidemark_partitions_recovered", "Partitions that have finished recovery.",
	  partitions_recovered },
	{ METRIC_GAUGE, "tidemark_partitions_stopped",
	  "Partitions stopped because they are damaged.", partitions_stopped },
	{ METRIC_GAUGE, "tidemark_reader_queue", "Reads waiting for a thread.", readers_waiting },
	{ METRIC_GAUGE, "tidemark_loader_queue", "Mailbox loads waiting for a thread.",
	  loaders_waiting },
	{ METRIC_GAUGE, "tidemark_loop_queue", "Messages queued for the event loops.",
	  loops_waiting },
	{ METRIC_COUNTER, "tidemark_loop_busy_seconds_total",
	  "Time that event loops were busy. Its rate is the number of cores that they use.",
	  loops_busy },
	{ METRIC_GAUGE, "tidemark_rocksdb_memtable_bytes", "Size of RocksDB's memtables.",
	  state_memtables },
	{ METRIC_GAUGE, "tidemark_rocksdb_sst_bytes", "Size of RocksDB's SST files.",
	  state_sst_bytes },
	{ METRIC_GAUGE, "tidemark_rocksdb_pending_compaction_bytes",
	  "Bytes that RocksDB still has to compact.", state_pending_compaction },
	{ METRIC_GAUGE, "tidemark_rocksdb_block_cache_bytes", "RocksDB block cache in use.",
	  state_cache },
	{ METRIC_GAUGE, "tidemark_rocksdb_keys", "Estimated number of keys in RocksDB.",
	  state_keys },
	{ METRIC_GAUGE, "tidemark_bulk_bytes",
	  "Bytes of large messages, which are stored outside of RocksDB.", bulk_size },
	{ METRIC_GAUGE, "tidemark_bulk_uncompressed_bytes",
	  "The part of tidemark_bulk_bytes that is not compressed yet.", landing_size },
	{ METRIC_GAUGE, "tidemark_search_index_bytes", "Size of the search index on disk.",
	  index_bytes },
	{ METRIC_GAUGE, "tidemark_search_index_messages", "Messages in the search index.",
	  index_mails },
	{ METRIC_GAUGE, "tidemark_search_index_waiting",
	  "Messages that are not in the search index yet; searches have to scan them.",
	  index_waiting },
	{ METRIC_GAUGE, "tidemark_search_index_behind_seconds",
	  "How long the oldest unindexed message has been waiting for the search index.",
	  index_behind },
};

static const struct row net_rows[] = {
	{ METRIC_GAUGE, "tidemark_connections", "Open connections.", net_connections },
	{ METRIC_GAUGE, "tidemark_tls_connections", "Open connections with TLS.",
	  net_tls_connections },
	{ METRIC_COUNTER, "tidemark_connections_accepted_total", "Connections accepted.",
	  net_accepted },
	{ METRIC_COUNTER, "tidemark_connections_refused_total",
	  "Connections refused because of a limit.", net_refused },
	{ METRIC_COUNTER, "tidemark_connections_refused_before_login_total",
	  "Connections refused because their address had too many unauthenticated connections.",
	  net_refused_strangers },
	{ METRIC_COUNTER, "tidemark_accept_failures_total",
	  "Connections that could not be accepted, for lack of file descriptors or memory.",
	  net_accept_failures },
	{ METRIC_COUNTER, "tidemark_tls_handshakes_total", "TLS handshakes completed.",
	  net_handshakes },
	{ METRIC_COUNTER, "tidemark_tls_full_handshakes_total",
	  "TLS handshakes that created a session.", net_full_handshakes },
	{ METRIC_COUNTER, "tidemark_tls_resumed_handshakes_total",
	  "TLS handshakes that resumed a session from a ticket.", net_resumed_handshakes },
	{ METRIC_COUNTER, "tidemark_tls_handshake_failures_total", "TLS handshakes that failed.",
	  net_handshake_failures },
	{ METRIC_COUNTER, "tidemark_connection_moves_total",
	  "Connections moved to another event loop.", net_moves },
	{ METRIC_COUNTER, "tidemark_bytes_in_total", "Bytes received from clients.", net_bytes_in },
	{ METRIC_COUNTER, "tidemark_bytes_out_total", "Bytes sent to clients.", net_bytes_out },
	{ METRIC_COUNTER, "tidemark_connections_stalled_total",
	  "Connections closed because the client did not read its responses.", net_stalled },
};

static void add(struct metrics *m, const struct row *rows, size_t count, void *data)
{
	for (size_t i = 0; i < count; i++)
		metrics_callback(m, rows[i].kind, rows[i].name, "", rows[i].help, rows[i].value,
				 data);
}

static void count_ops(struct metrics *m, struct node *n)
{
	for (unsigned i = 0; i < tm__op__descriptor.n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &tm__op__descriptor.fields[i];
		char labels[64];

		if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0)
			continue;
		const ProtobufCMessageDescriptor *op = field->descriptor;

		assert(field->id < NODE_OP_KINDS);
		g_snprintf(labels, sizeof(labels), "op=\"%s\"", op->short_name);
		n->ops[field->id] = metrics_counter(
			m, "tidemark_ops_total", labels,
			"Write operations received by partitions of this node, by `op`.");
	}
	n->reads = metrics_counter(m, "tidemark_reads_total", "",
				   "Reads received by partitions of this node.");
	n->freed_jobs = metrics_counter(
		m, "tidemark_queue_freed_jobs_total", "",
		"Removed jobs of queues whose bodies this node has deleted as their leader.");
	n->over_quota = metrics_counter(m, "tidemark_over_quota_total", "",
					"Changes and new messages refused because the account is "
					"over quota. Rises steadily if a client keeps retrying.");
}

void disk_metrics_register(struct metrics *m, struct node *n)
{
	add(m, disk_rows, sizeof(disk_rows) / sizeof(disk_rows[0]), n);
}

void node_metrics_register(struct metrics *m, struct node *n, struct net *net)
{
	add(m, node_rows, sizeof(node_rows) / sizeof(node_rows[0]), n);
	disk_metrics_register(m, n);
	add(m, net_rows, sizeof(net_rows) / sizeof(net_rows[0]), net);
	count_ops(m, n);
	workpool_measure(n->readers, m);
	workpool_measure(n->searchers, m);
	if (n->db->cold != NULL)
		cold_cache_measure(n->db->cold, m);
	log_measure(n->db->log, metrics_histogram(m, "tidemark_log_fsync_seconds", "",
						  "Latency of log writes, including fsync."));
}
