/* check_census.h: the part of check.h that is about state/ alone: do its rows fit each other? */
#ifndef STORAGE_CHECK_CHECK_CENSUS_H
#define STORAGE_CHECK_CHECK_CENSUS_H

#include "storage/check/census.h"

/* Reports by census_say(); leaves the arrays in another order. */
void check_census(struct census *c);
/* check_cold.c */
void check_packs(struct census *c);
/* Returns the number of bodies that have local chunks, a location or both. */
size_t census_count_bodies(const struct census *c);
/* check_number.c; before the messages are in another order. */
void check_number(struct census *c);

#endif
