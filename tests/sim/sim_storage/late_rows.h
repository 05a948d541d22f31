/* late_rows.h: a period in which clients change only flags, and the flusher follows its own
 * schedule (rule S16). */
#ifndef TESTS_SIM_SIM_STORAGE_LATE_ROWS_H
#define TESTS_SIM_SIM_STORAGE_LATE_ROWS_H

#include "tests/sim/sim_storage/clients.h"

/* Checks that no entry waits too long for its rows, and that a replica that writes each entry
 * immediately gets the same rows. `work` takes one random step. Returns false after a finding. */
bool late_rows_check(struct sim *s, void (*work)(struct sim *s));

#endif
