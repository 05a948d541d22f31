#include "server/status/scrub_status.h"

#include "replication/partition/peers.h"
#include "replication/partition/repair_link.h"
#include "replication/transport/heartbeat.h"
#include "server/status/node_reports.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/scrub/scrubber.h"

/* ---- all nodes ---- */

static unsigned list_other_nodes(const struct node *n, node_id ret[static HEARTBEAT_PEERS_MAX])
{
	return n->peers == NULL ? 0 : heartbeat_peers(peers_heartbeat(n->peers), ret);
}

json_t *scrub_status_json(struct node *n)
{
	return node_reports_gather(n, scrubber_report(n->scrubber),
				   TM__REPAIR_REQUEST__KIND__REPORT, FEATURE_REPAIR);
}

int scrub_status_start(struct node *n, uint32_t node)
{
	Tm__RepairRequest request = TM__REPAIR_REQUEST__INIT;
	node_id nodes[HEARTBEAT_PEERS_MAX];
	unsigned count = list_other_nodes(n, nodes);
	int rc = ERR_NOT_FOUND;

	if (node == 0 || node == n->db->identity.node) {
		scrubber_run_now(n->scrubber);
		rc = OK;
	}
	if (!node_knows(n, FEATURE_REPAIR))
		return rc == OK ? OK : ERR_UNSUPPORTED;
	request.kind = TM__REPAIR_REQUEST__KIND__SCRUB;
	for (unsigned i = 0; i < count; i++) {
		if ((node != 0 && node != nodes[i].v) || !node_reaches(n, nodes[i]))
			continue;
		if (!repair_ask(repair_link_peers(n->repair), nodes[i].v, &request))
			rc = ERR_TIMED_OUT;
		else if (rc == ERR_NOT_FOUND)
			rc = OK;
	}
	return rc;
}

/* ---- metrics ---- */

#define SCRUB_VALUE(name, field) \
	static double scrub_##name(void *data) \
	{ \
		struct scrub_figures f; \
\
		scrubber_figures(data, &f); \
		return (double)f.field; \
	}

SCRUB_VALUE(verified_bytes, verified_bytes)
SCRUB_VALUE(found, found)
SCRUB_VALUE(repaired, repaired)
SCRUB_VALUE(damaged, damaged)
SCRUB_VALUE(affected, affected_messages)
SCRUB_VALUE(finished, finished)
SCRUB_VALUE(due, due)
SCRUB_VALUE(behind, is_behind)

void scrub_metrics_register(struct metrics *m, struct node *n)
{
	static const struct {
		enum metric_kind kind;
		const char *name, *help;
		double (*value)(void *data);
	} rows[] = {
		{ METRIC_COUNTER, "tidemark_scrub_read_bytes_total",
		  "Bytes that the scrubber has read to verify and repair data.",
		  scrub_verified_bytes },
		{ METRIC_COUNTER, "tidemark_scrub_found_total",
		  "Damaged files and parts of messages that were found. A count that keeps rising "
		  "indicates failing hardware.",
		  scrub_found },
		{ METRIC_COUNTER, "tidemark_scrub_repaired_total",
		  "Damaged files and parts of messages that were repaired.", scrub_repaired },
		{ METRIC_GAUGE, "tidemark_scrub_damaged",
		  "Damaged files and parts of messages that are not repaired yet.", scrub_damaged },
		{ METRIC_GAUGE, "tidemark_scrub_affected_messages",
		  "Messages that are unreadable on this node and could not be repaired.",
		  scrub_affected },
		{ METRIC_GAUGE, "tidemark_scrub_finished_time_seconds",
		  "End of the last verification of all data, in seconds since 1970; 0 if none.",
		  scrub_finished },
		{ METRIC_GAUGE, "tidemark_scrub_due_time_seconds",
		  "Time by which the next verification should end, in seconds since 1970; 0 if "
		  "scrub.period is 0.",
		  scrub_due },
		{ METRIC_GAUGE, "tidemark_scrub_behind",
		  "1 if the verification in progress is too slow to end within scrub.period.",
		  scrub_behind },
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		metrics_callback(m, rows[i].kind, rows[i].name, "", rows[i].help, rows[i].value,
				 n->scrubber);
}
