/* partition_directory.c: loads a partition's directory (storage/change/directory.h), and answers
 * reads of it. */
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/read_private.h"
#include "replication/partition/shared.h"
#include "replication/partition/standby_feed.h"
#include "storage/base/logfmt.h"
#include "storage/change/directory.h"
#include "storage/state/store.h"

#include <pthread.h>

static int load_row(void *data, const char *key, const Tm__DirectoryRow *row)
{
	directory_put(data, key, row);
	return OK;
}

int partition_read_directory(struct partition *p)
{
	struct store_snapshot *s = NULL;
	struct arena a;
	int rc = store_snapshot_open(p->owner->node->db->store, &s);

	arena_init(&a);
	if (rc == OK)
		rc = store_directory(s, p->id, &a, load_row, p->accounts.directory);
	arena_free(&a);
	store_snapshot_close(&s);
	standby_feed_load(p);
	return rc;
}

bool partition_may_store(const struct partition *p, enum feature f)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* the loops share the file */
	struct node *n = p->owner->node;
	struct buf why = { 0 };

	if (n->peers != NULL || n->options.db.dir == NULL ||
	    protocol_has(atomic_load(&n->min_protocol), f))
		return true;
	(void)pthread_mutex_lock(&lock);
	int rc = identity_refuse_older(n->options.db.dir, f, &why);

	if (rc == OK && !protocol_has(atomic_load(&n->min_protocol), f))
		atomic_store(&n->min_protocol, (unsigned)f);
	(void)pthread_mutex_unlock(&lock);
	if (rc < 0)
		log_error("cannot record the protocol version", LOG_SPAN("why", buf_span(&why)));
	buf_free(&why);
	return rc == OK;
}

void read_directory(const struct partition *p, struct read_job *j)
{
	const Tm__Read *read = j->read;
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	bool is_scan = read->what_case == TM__READ__WHAT_DIRECTORY_SCAN;

	f.directory =
		directory_page(p->accounts.directory,
			       is_scan ? read->directory_scan : read->directory, &p->owner->arena);
	f.end = true;
	read_send_frame(j, &f);
	arena_reset(&p->owner->arena);
}
