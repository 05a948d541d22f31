/* db_fixture.h: entries for a data directory whose log and flusher are stepped. */
#ifndef TESTS_UNIT_DB_FIXTURE_H
#define TESTS_UNIT_DB_FIXTURE_H

#include "tests/unit/storage_fixture.h"
#include "tests/unit/storage_records.h"

#include "storage/datadir/db.h"

/* What one node does with an entry: it is logged, and then pending. */
static inline void is_logged(struct log_write *w, void *receiver)
{
	(void)receiver;
	ck_assert_int_eq(w->result, OK);
}

static inline void commit_entry(struct db *db, struct flush_partition *f, struct entry_maker *maker)
{
	struct log_entry *e = maker_end(maker);
	struct log_write w = { .done = is_logged, .entries = &e, .count = 1 };

	log_submit(db->log, &w);
	ck_assert_int_eq(log_step(db->log), OK);
	flusher_add(db->flusher, f, &e, 1);
	log_entry_unref(&e);
}

#endif
