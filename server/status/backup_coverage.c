#include "server/status/backup_coverage.h"

#include "replication/node.h"
#include "server/status/cluster_view.h"
#include "storage/backup/data_copy.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/base/metrics.h"

#include <assert.h>
#include <errno.h>
#include <glib.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct series {
	char label[24];
	unsigned partition;
};

struct partition_backup {
	_Atomic int64_t time;
	bool is_current; /* the replica, when the copy was begun */
};

struct backup_coverage {
	/* Fixed. */
	struct node *node;
	struct data_copy *copy;
	unsigned count;        /* of partitions; 0 on a standalone node */
	struct series *series; /* by descending label, so the registry inserts each at its head */
	char path[PATH_MAX];

	/* Written under the lock, which also orders backups. Anyone reads the atomics. */
	pthread_mutex_t lock;
	struct partition_backup *partitions;
	_Atomic bool is_recorded;
};

/* Without a record, the last backup is that of an earlier release, and counts for all partitions.
 * No time is later than that backup, even if the clock was wrong. */
static int64_t backup_time_of(const struct backup_coverage *c, unsigned partition)
{
	int64_t last = data_copy_taken_at(c->copy);

	assert(partition < c->count);
	return c->is_recorded ? MIN(c->partitions[partition].time, last) : last;
}

/* ---- the file ---- */

/* A partition whose line is unreadable counts as never backed up. */
static void load_times(struct backup_coverage *c)
{
	FILE *f = fopen(c->path, "re");
	char line[32];

	c->is_recorded = f != NULL || errno != ENOENT || data_copy_taken_at(c->copy) == 0;
	if (f == NULL)
		return;
	for (unsigned i = 0; i < c->count && fgets(line, sizeof(line), f) != NULL; i++) {
		gint64 seconds = 0;

		(void)g_ascii_string_to_signed(g_strchomp(line), 10, 0, G_MAXINT64, &seconds, NULL);
		c->partitions[i].time = seconds;
	}
	(void)fclose(f);
}

/* The backup is good even if this fails, and the next one writes the file again. */
static void save_times(const struct backup_coverage *c)
{
	struct buf text = { 0 };

	for (unsigned i = 0; i < c->count; i++)
		buf_printf(&text, "%lld\n", (long long)c->partitions[i].time);
	int rc = file_replace(c->path, text.at, text.bytes);

	if (rc != OK)
		log_warn("cannot record which partitions were backed up", LOG_STR("file", c->path),
			 LOG_ERR(rc));
	buf_free(&text);
}

/* ---- a backup ---- */

/* A node that is cut off may not know that it is no member any more. */
static bool is_current_replica(const struct cluster_view_partition *p, node_id self)
{
	const struct partition_status *s = &p->status;

	return cluster_view_holds(p, self) && s->config.learner.v != self.v && p->served &&
	       !s->damaged && !s->stopped && !s->diverged && !s->yields && s->awaited_count == 0;
}

int backup_coverage_begin(struct backup_coverage *c)
{
	struct cluster_view *v = c->count > 0 ? cluster_view_take(c->node) : NULL;
	node_id self = { c->node->db->identity.node };

	assert(v == NULL || v->partitions == c->count);
	(void)pthread_mutex_lock(&c->lock);
	int rc = data_copy_begin(c->copy);

	for (unsigned i = 0; rc == OK && i < c->count; i++)
		c->partitions[i].is_current = v != NULL && is_current_replica(&v->at[i], self);
	(void)pthread_mutex_unlock(&c->lock);
	cluster_view_free(&v);
	return rc;
}

int backup_coverage_taken(struct backup_coverage *c, const char *name, int64_t oldest,
			  bool is_complete)
{
	(void)pthread_mutex_lock(&c->lock);
	int rc = data_copy_taken(c->copy, name, oldest, is_complete);

	if (rc == OK && is_complete && c->count > 0) {
		for (unsigned i = 0; i < c->count; i++)
			if (c->partitions[i].is_current)
				c->partitions[i].time = data_copy_taken_at(c->copy);
		c->is_recorded = true;
		save_times(c);
	}
	(void)pthread_mutex_unlock(&c->lock);
	return rc;
}

/* ---- reports ---- */

json_t *backup_coverage_json(struct backup_coverage *c, int64_t since)
{
	if (c->count == 0 || !c->is_recorded)
		return NULL;
	g_autoptr(GString) digits = g_string_new("");

	for (unsigned first = 0; first < c->count; first += 4) {
		unsigned bits = 0;

		for (unsigned i = first; i < MIN(first + 4, c->count); i++)
			bits |= (unsigned)(backup_time_of(c, i) > since) << (i - first);
		g_string_append_printf(digits, "%x", bits);
	}
	return json_string(digits->str);
}

static void collect_backup_times(void *data, struct metrics *into)
{
	const struct backup_coverage *c = data;

	for (unsigned i = 0; i < c->count; i++)
		gauge_set(metrics_gauge(into, "tidemark_backup_partition_time_seconds",
					c->series[i].label,
					"Time of this cluster node's last complete backup of a "
					"current replica, by `partition`, in seconds since 1970; 0 "
					"if none."),
			  backup_time_of(c, c->series[i].partition));
}

static int by_descending_label(const void *first, const void *second)
{
	const struct series *a = first, *b = second;

	return strcmp(b->label, a->label);
}

struct backup_coverage *backup_coverage_new(struct node *n, struct data_copy *copy,
					    struct metrics *m)
{
	struct backup_coverage *c = g_new0(struct backup_coverage, 1);

	c->node = n;
	c->copy = copy;
	(void)pthread_mutex_init(&c->lock, NULL);
	if (!n->db->identity.clustered)
		return c;
	c->count = n->db->identity.partitions;
	c->series = g_new0(struct series, c->count);
	c->partitions = g_new0(struct partition_backup, c->count);
	for (unsigned i = 0; i < c->count; i++) {
		c->series[i].partition = i;
		(void)snprintf(c->series[i].label, sizeof(c->series[i].label), "partition=\"%u\"",
			       i);
	}
	qsort(c->series, c->count, sizeof(*c->series), by_descending_label);
	(void)file_join(c->path, n->options.db.dir, "covered");
	load_times(c);
	metrics_collector(m, collect_backup_times, c);
	return c;
}

void backup_coverage_free(struct backup_coverage **c)
{
	if (*c == NULL)
		return;
	(void)pthread_mutex_destroy(&(*c)->lock);
	g_free((*c)->series);
	g_free((*c)->partitions);
	g_free(*c);
	*c = NULL;
}
