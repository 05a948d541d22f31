#include "server/main/restored.h"

#include "replication/coordinator/known_nodes.h"
#include "replication/partition/renumber_wanted.h"
#include "replication/replica/config_row.h"
#include "server/console/console.h"
#include "server/main/stores_file.h"
#include "storage/base/err.h"
#include "storage/datadir/db.h"
#include "storage/state/store_cold.h"

#include <stdio.h>
#include <unistd.h>

enum { COPIES = 3 }; /* of each partition, if nothing else is configured */

/* A node that was stopped in order is no member any more, but has what it had. */
static bool holds(const struct db_partition *p, node_id self)
{
	struct configuration c;

	return p->log.last.seq.v > 0 || p->applied.seq.v > 0 ||
	       (config_row_get(&p->log.config, &c) && configuration_has_member(&c, self));
}

/* How many copies partitions were to have. A release before did not write that down; then, how many
 * they had when this node last heard of it, which is fewer if it was stopped in order. */
static unsigned copies(struct db *db, const char *nodes_path)
{
	unsigned most = known_copies_load(nodes_path);

	if (most > 0)
		return most;
	for (unsigned i = 0; i < db->identity.partitions; i++) {
		struct db_partition p;
		struct configuration c;

		if (db_partition(db, (partition_id){ (uint16_t)i }, &p) == OK &&
		    config_row_get(&p.log.config, &c) && c.follower_count + 1 > most)
			most = c.follower_count + 1;
	}
	return most > 0 ? most : COPIES;
}

/* Where there are no more nodes than copies, what is empty here is empty. */
static bool had_everything(struct db *db, const char *dir)
{
	char path[PATH_MAX_BYTES];
	unsigned nodes = 0;

	(void)snprintf(path, sizeof(path), "%s/nodes", dir);
	GArray *known = known_nodes_load(path);
	for (guint i = 0; i < known->len; i++)
		nodes += g_array_index(known, struct node_row, i).state != NODE_REMOVED;
	g_array_free(known, TRUE);
	return nodes > 0 && nodes <= copies(db, path);
}

static int check_whole(struct db *db, const char *dir, struct buf *why)
{
	unsigned missing = 0, first = 0;

	if (had_everything(db, dir))
		return OK;
	for (unsigned i = 0; i < db->identity.partitions; i++) {
		struct db_partition p;
		int rc = db_partition(db, (partition_id){ (uint16_t)i }, &p);

		if (rc != OK) {
			buf_printf(why, "partition %u: %s", i, err_name(rc));
			return rc;
		}
		if (holds(&p, (node_id){ db->identity.node }))
			continue;
		first = missing == 0 ? i : first;
		missing++;
	}
	if (missing == 0)
		return OK;
	buf_printf(why,
		   "this node held only %u of the %u partitions; the others (the first is "
		   "partition %u) are on other nodes. Use `tidemark restore --to` to combine the "
		   "backups of several nodes",
		   db->identity.partitions - missing, db->identity.partitions, first);
	return ERR_UNSUPPORTED;
}

static int note_pack(void *data, const Tm__PackName *name, const Tm__PackRow *row)
{
	(void)name;
	(void)row;
	*(bool *)data = true;
	return 1;
}

/* The file `node` can be older than the rows, after a merge or a replay. Damaged rows are left to
 * the consistency check. */
static bool has_packs(struct db *db)
{
	struct store_snapshot *s = NULL;
	struct arena a;
	bool has = false;

	if (store_snapshot_open(db->store, &s) != OK)
		return false;
	arena_init(&a);
	for (unsigned i = 0; !has && i < db->identity.partitions; i++)
		(void)store_packs(s, (partition_id){ (uint16_t)i }, NULL, &a, note_pack, &has);
	arena_free(&a);
	store_snapshot_close(&s);
	return has;
}

int restored_mark(const char *dir, uint32_t above, bool whole, struct buf *why)
{
	/* The index would be good; but whoever restores shall not have to believe that. */
	struct db_options o = { .dir = dir, .must_exist = true, .index = DB_INDEX_REMOVED };
	struct db *db = NULL;
	int rc = db_open(&o, &db, why); /* so nobody else has it */

	if (rc != OK)
		return rc;
	if (db->identity.clustered && !whole)
		rc = check_whole(db, dir, why);
	if (rc == OK) {
		g_autofree char *sessions = g_build_filename(dir, CONSOLE_SESSIONS_FILE, NULL);

		(void)unlink(sessions);
		rc = renumber_wanted_mark(dir, above);
		if (rc != OK)
			buf_printf(why, "cannot write to %s", dir);
	}
	if (rc == OK && db->identity.clustered)
		rc = identity_leave(dir, &db->identity, why);
	if (rc == OK && has_packs(db))
		rc = identity_refuse_older(dir, FEATURE_COLD, why);
	if (rc == OK)
		stores_file_record_use(dir, db);
	db_close(&db);
	return rc;
}
