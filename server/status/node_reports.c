#include "server/status/node_reports.h"

#include "replication/partition/peers.h"
#include "replication/partition/repair_link.h"
#include "replication/transport/heartbeat.h"
#include "storage/base/limits.h"

/* Returns NULL if the node does not answer. */
static json_t *request_report(const struct node *n, node_id node, Tm__RepairRequest__Kind kind)
{
	Tm__RepairRequest request = TM__REPAIR_REQUEST__INIT;

	if (!node_reaches(n, node))
		return NULL;
	request.kind = kind;
	Tm__RepairResponse *r = repair_call(repair_link_peers(n->repair), node.v, &request);
	json_t *report = r == NULL || r->failed
				 ? NULL
				 : json_loadb((const char *)r->value.data, r->value.len, 0, NULL);

	repair_response_free(&r);
	return report;
}

json_t *node_reports_gather(const struct node *n, json_t *own, Tm__RepairRequest__Kind kind,
			    enum feature feature)
{
	json_t *reports = json_pack("[o]", own), *silent = json_array();
	node_id nodes[HEARTBEAT_PEERS_MAX];
	unsigned count = n->peers == NULL ? 0 : heartbeat_peers(peers_heartbeat(n->peers), nodes);

	for (unsigned i = 0; i < count; i++) {
		json_t *report = node_knows(n, feature) ? request_report(n, nodes[i], kind) : NULL;

		if (report != NULL)
			(void)json_array_append_new(reports, report);
		else
			(void)json_array_append_new(silent, json_integer(nodes[i].v));
	}
	return json_pack("{s:I,s:o,s:o}", "node", (json_int_t)n->db->identity.node, "nodes",
			 reports, "silent", silent);
}
