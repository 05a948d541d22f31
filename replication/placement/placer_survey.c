#include "replication/placement/placer_survey.h"

#include "replication/placement/placer_private.h"
#include "storage/base/mem.h"

#include <string.h>

struct placer_survey *placer_survey_new(const struct placer *p)
{
	struct placer_survey *s = mem_zalloc(1, sizeof(*s));
	unsigned partitions = p->options.partitions;

	*s = (struct placer_survey){
		.is_complete = p->complete && !placer_awaits_reports(p),
		.by_size = p->meta.by_size,
		.node_count = p->node_count,
		.partitions = partitions,
		.copies = p->options.copies,
		.rows = mem_zalloc(p->node_count, sizeof(*s->rows)),
		.nodes = mem_zalloc(p->node_count, sizeof(*s->nodes)),
		.configs = mem_zalloc(partitions, sizeof(*s->configs)),
		.plan = mem_zalloc(partitions, sizeof(*s->plan)),
	};
	for (unsigned i = 0; i < p->node_count; i++) {
		s->rows[i] = p->nodes[i].row;
		s->nodes[i] = placer_describe(p, &p->nodes[i]);
		s->nodes[i].zone = s->rows[i].zone;
		s->nodes[i].is_aside = placer_is_aside(p, s->rows[i].id);
		s->nodes[i].disk = disk_report_clone(p->nodes[i].disk);
	}
	memcpy(s->configs, p->configs, partitions * sizeof(*s->configs));
	if (p->elected)
		memcpy(s->plan, p->plan, partitions * sizeof(*s->plan));
	return s;
}

void placer_survey_free(struct placer_survey **survey)
{
	struct placer_survey *s = *survey;

	if (s == NULL)
		return;
	for (unsigned i = 0; i < s->node_count; i++)
		free((void *)(uintptr_t)s->nodes[i].disk);
	free(s->rows);
	free(s->nodes);
	free(s->configs);
	free(s->plan);
	free(s);
	*survey = NULL;
}

static struct place_input input_of(const struct placer_survey *s)
{
	return (struct place_input){ .nodes = s->nodes,
				     .node_count = s->node_count,
				     .configs = s->configs,
				     .partitions = s->partitions,
				     .copies = s->copies,
				     .by_weight = s->by_size };
}

struct place_forecast *placer_survey_forecast(struct placer_survey *s)
{
	struct place_input in = input_of(s);

	return place_forecast(&in, s->plan);
}

struct place_capacities placer_survey_capacity(const struct placer_survey *s)
{
	struct place_input in = input_of(s);

	return place_forecast_capacity(&in);
}
