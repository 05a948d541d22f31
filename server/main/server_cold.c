/* server_cold.c: answers `tidemark cold` for the admin API and other nodes, and serves the
 * packer. */
#include "replication/packer/packer.h"
#include "server/main/server_private.h"
#include "server/main/stores_file.h"
#include "server/status/cold_check.h"
#include "server/status/cold_stores.h"
#include "server/status/node_reports.h"
#include "storage/backup/data_copy.h"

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
	return server_add_imap(s, all);
}

static json_t *answer_admin(const struct server *s, Tm__RepairRequest__Kind kind)
{
	json_t *all = ask_all_nodes_about_cold(s, kind);

	(void)json_object_set_new(all, "backup", json_integer(data_copy_taken_at(s->copy)));
	return all;
}

json_t *server_cold_report(void *server)
{
	return answer_admin(server, TM__REPAIR_REQUEST__KIND__COLD_REPORT);
}

json_t *server_cold_check(void *server, bool reads)
{
	return answer_admin(server, reads ? TM__REPAIR_REQUEST__KIND__COLD_READ
					  : TM__REPAIR_REQUEST__KIND__COLD_CHECK);
}

char *server_answer_cold(void *server, int kind)
{
	json_t *report = serve_cold_request(server, (Tm__RepairRequest__Kind)kind);
	char *text = json_dumps(report, JSON_COMPACT);

	json_decref(report);
	return text;
}

static void find_store_witnesses(void *server, const char *store, struct store_witnesses *ret)
{
	json_t *all = ask_all_nodes_about_cold(server, TM__REPAIR_REQUEST__KIND__COLD_REPORT);

	cold_store_witnesses(all, store, ret);
	json_decref(all);
}

static void record_store_use(void *server)
{
	const struct server *s = server;

	stores_file_record_use(s->config.data, s->node->db);
}

void server_serve_packer(struct server *s)
{
	packer_set_hooks(s->node->packer,
			 &(struct packer_hooks){ find_store_witnesses, record_store_use, s });
}
