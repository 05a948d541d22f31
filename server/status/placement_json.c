#include "server/status/placement_json.h"

#include "replication/node_placer.h"
#include "replication/placement/placer_survey.h"
#include "server/status/cluster_view.h"
#include "storage/base/err.h"

#include <stdlib.h>
#include <string.h>

static json_t *capacity_json(struct place_capacity c)
{
	if (c.limit.v == 0)
		return NULL;
	return json_pack("{s:I, s:I, s:i, s:o*}", "bytes", (json_int_t)c.bytes, "node",
			 (json_int_t)c.limit.v, "copies", (int)c.copies, "lost",
			 c.lost.v == 0 ? NULL : json_integer(c.lost.v));
}

static json_t *shares_json(const struct placer_survey *s, const struct place_forecast *f)
{
	json_t *list = json_array();

	for (unsigned i = 0; i < s->node_count; i++) {
		const struct place_node_forecast *n = &f->nodes[i];

		if (s->rows[i].state == NODE_REMOVED)
			continue;
		(void)json_array_append_new(
			list, json_pack("{s:I, s:I, s:i, s:i, s:i, s:i, s:b}", "id",
					(json_int_t)s->nodes[i].id.v, "weight",
					(json_int_t)(s->by_size ? s->nodes[i].weight : 0), "share",
					(int)n->share, "planned", (int)n->planned, "arriving",
					(int)n->arriving, "leaving", (int)n->leaving, "lacks_space",
					n->lacks_space));
	}
	return list;
}

json_t *placement_json(struct placer_survey *s)
{
	struct place_forecast *f = placer_survey_forecast(s);
	json_t *j = json_pack("{s:s, s:b, s:I, s:i, s:I, s:i, s:i, s:o*, s:o*, s:o}", "by",
			      s->by_size ? "size" : "count", "complete", s->is_complete,
			      "moving_bytes", (json_int_t)f->moving_bytes, "unplaced",
			      (int)f->unplaced, "unplaced_bytes", (json_int_t)f->unplaced_bytes,
			      "missing", (int)f->missing, "crowded", (int)f->crowded, "capacity",
			      capacity_json(f->capacity.now), "after_loss",
			      capacity_json(f->capacity.after_loss), "nodes", shares_json(s, f));

	free(f);
	return j;
}

static int assume(struct placer_survey *s, const struct admin_preview *change)
{
	if (change->by != NULL)
		s->by_size = strcmp(change->by, "size") == 0;
	for (unsigned i = 0; i < s->node_count; i++)
		if (s->rows[i].id.v == change->drained && s->rows[i].state != NODE_REMOVED) {
			s->nodes[i].state = NODE_DRAINING;
			return OK;
		}
	return change->drained == 0 ? OK : ERR_NOT_FOUND;
}

static int preview(struct placer_survey *s, const struct admin_preview *change, json_t **ret)
{
	int rc = assume(s, change);

	if (rc == OK)
		*ret = placement_json(s);
	return rc;
}

int placement_preview(struct node *n, const struct admin_preview *change, json_t **ret)
{
	struct place_wanted nothing = { 0 };
	struct placer_survey alone = { .is_complete = true, .copies = 1, .plan = &nothing };

	if (node_placer(n) == NULL)
		return preview(&alone, change, ret);
	struct cluster_view *v = cluster_view_take(n);
	int rc = v == NULL || v->survey == NULL ? ERR_BUSY : preview(v->survey, change, ret);

	cluster_view_free(&v);
	return rc;
}
