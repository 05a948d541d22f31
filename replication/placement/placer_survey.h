/* placer_survey.h: a copy of what a placer knows, from which any thread can compute a forecast
 * without delaying loop 0. */
#ifndef REPLICATION_PLACEMENT_PLACER_SURVEY_H
#define REPLICATION_PLACEMENT_PLACER_SURVEY_H

#include "replication/placement/place_forecast.h"

struct placer;

struct placer_survey {
	bool is_complete; /* otherwise the placer would not plan yet */
	bool by_size;
	unsigned node_count, partitions, copies;
	struct node_row *rows;    /* by rising id, as is the next */
	struct place_node *nodes; /* with the weights that apply if `by_size` */
	struct configuration *configs;
	struct place_wanted *plan; /* empty unless this node is the placer */
};

/* Thread: loop 0. */
struct placer_survey *placer_survey_new(const struct placer *p);
/* Accepts NULL, leaves NULL. */
void placer_survey_free(struct placer_survey **s);
/* The caller may change the survey first, to see what a change would move. The survey is good for
 * one forecast, which the caller frees. */
struct place_forecast *placer_survey_forecast(struct placer_survey *s);
struct place_capacities placer_survey_capacity(const struct placer_survey *s);

#endif
