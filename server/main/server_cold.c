/* server_cold.c: answers `tidemark cold`, for the admin API and for other nodes. */
#include "server/main/server_private.h"
#include "server/status/cold_check.h"
#include "server/status/node_reports.h"

/* Carries out a request of one of the COLD kinds on this node, and returns the node's report. */
static json_t *serve_cold_request(const struct server *s, Tm__RepairRequest__Kind kind)
{
	if (kind != TM__REPAIR_REQUEST__KIND__COLD_REPORT)
		cold_check_start(s->cold_check, kind == TM__REPAIR_REQUEST__KIND__COLD_READ);
	return cold_check_report(s->cold_check);
}

static json_t *ask_all_nodes_about_cold(const struct server *s, Tm__RepairRequest__Kind kind)
{
	json_t *all = node_reports_gather(s->node, serve_cold_request(s, kind), kind, FEATURE_COLD);

	(void)json_object_set_new(all, "partitions", json_integer(s->node->partition_count));
	return all;
}

json_t *server_cold_report(void *server)
{
	return ask_all_nodes_about_cold(server, TM__REPAIR_REQUEST__KIND__COLD_REPORT);
}

json_t *server_cold_check(void *server, bool reads)
{
	return ask_all_nodes_about_cold(server, reads ? TM__REPAIR_REQUEST__KIND__COLD_READ
						      : TM__REPAIR_REQUEST__KIND__COLD_CHECK);
}

char *server_answer_cold(void *server, int kind)
{
	json_t *report = serve_cold_request(server, (Tm__RepairRequest__Kind)kind);
	char *text = json_dumps(report, JSON_COMPACT);

	json_decref(report);
	return text;
}
