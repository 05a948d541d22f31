/* placer_disks.c: the nodes' disks: their reports, their weights, and when they call for a new plan
 * (G4, G14). */
#include "replication/placement/placer_private.h"
#include "storage/base/features.h"
#include "storage/base/mem.h"

#include <string.h>

enum {
	REPORTS_MAX_PER_TICK = 5,
	REPORT_MILLISECONDS = 1000,
	REPORT_COPIES_PER_MILLISECOND = 3, /* limits a large report to about 10 kB/s */
	FIRST_REPORT_MILLISECONDS = 5000,
	RECORD_REPEAT_MILLISECONDS = 5000,
	/* A compaction takes space for a moment, and releases it again. */
	STEADY_MILLISECONDS = 10 * 1000,
	/* Some file systems change their size with their contents. */
	DISK_CHANGE_PART = 20,
};

/* A replica that was to catch up from that copy may not fit any more. */
static bool has_lost_planned_copy(const struct placer *p, const struct known_node *n,
				  const struct disk_report *now)
{
	for (unsigned i = 0; p->elected && i < n->disk->count; i++) {
		partition_id id = n->disk->copies[i].partition;

		if (disk_report_find(now, id) == NULL && place_wants(&p->plan[id.v], n->row.id))
			return true;
	}
	return false;
}

void placer_on_disk(struct placer *p, node_id node, struct disk_report **report)
{
	struct known_node *n = placer_find(p, node);
	struct disk_report *r = *report;

	*report = NULL;
	if (n == NULL) {
		free(r);
		return;
	}
	if (n->disk == NULL || n->disk->was_short != r->was_short || has_lost_planned_copy(p, n, r))
		p->stale = true;
	p->has_new_reports = true;
	free(n->disk);
	n->disk = r;
	n->disk_ms = p->now_ms;
}

static bool knows_reports(const struct placer *p, const struct known_node *n)
{
	return p->options.send_report != NULL && protocol_has(n->row.protocol, FEATURE_DISKS);
}

/* A node whose reports never arrive is finally treated like one of an older release. */
static bool awaits_report(const struct placer *p, const struct known_node *n)
{
	uint64_t round_ms =
		(uint64_t)p->node_count * PLACER_TICK_MILLISECONDS / REPORTS_MAX_PER_TICK;

	return n->disk == NULL && knows_reports(p, n) &&
	       (n->back_ms == 0 || p->now_ms < n->back_ms + FIRST_REPORT_MILLISECONDS + round_ms);
}

bool placer_awaits_reports(const struct placer *p)
{
	for (unsigned i = 0; i < p->node_count; i++) {
		const struct known_node *n = &p->nodes[i];

		if ((n->back_ms != 0 || n->boot_ms == 0) && awaits_report(p, n))
			return true;
	}
	return false;
}

static void send_reports(struct placer *p)
{
	const struct known_node *self = placer_find(p, p->options.self);
	unsigned sent = 0;

	if (self == NULL || self->disk == NULL)
		return;
	uint64_t pause_ms = REPORT_MILLISECONDS + self->disk->count / REPORT_COPIES_PER_MILLISECOND;

	for (unsigned i = 0; i < p->node_count && sent < REPORTS_MAX_PER_TICK; i++) {
		struct known_node *n = &p->nodes[p->next_recipient++ % p->node_count];

		if (n == self || !knows_reports(p, n) || !placer_is_here(p, n) ||
		    p->now_ms < n->next_report_ms)
			continue;
		p->options.send_report(p->options.data, n->row.id, self->disk);
		/* A node that has just started may not be connected yet. */
		n->next_report_ms = p->now_ms + (p->now_ms < n->boot_ms + FIRST_REPORT_MILLISECONDS
							 ? pause_ms / 4
							 : pause_ms);
		sent++;
	}
}

/* Returns what the node's row should say. */
static uint64_t disk_for_row(const struct placer *p, const struct known_node *n)
{
	uint64_t old = n->row.disk_bytes, now = n->disk->total_bytes;

	if (!p->meta.by_size)
		return 0;
	return (now > old ? now - old : old - now) > old / DISK_CHANGE_PART ? now : old;
}

/* The row gives every future placer the same weight, also while the node is down. A node that may
 * be dead is left out, because a placer that starts later takes the revision for its age (D7). */
static void record_disk(struct placer *p, struct known_node *n)
{
	struct coordinator *c = p->options.coordinator;

	if (n->disk == NULL || n->disk_ms < n->boot_ms || n->away_ms != 0 ||
	    p->now_ms < n->next_record_ms || disk_for_row(p, n) == n->row.disk_bytes ||
	    placer_has_successor(p, n))
		return;
	struct coordinator_row row = { .kind = COORDINATOR_ROW_NODE,
				       .revision = n->revision,
				       .node = n->row };

	row.node.disk_bytes = disk_for_row(p, n);
	n->next_record_ms = p->now_ms + RECORD_REPEAT_MILLISECONDS;
	(void)c->write(c, &row); /* otherwise it is repeated */
}

/* Replicas and leaderships do not follow each swing of the free space. */
static void judge_space(struct placer *p, struct known_node *n)
{
	const struct placer_options *o = &p->options;
	bool is_scarce = o->is_scarce != NULL && o->is_scarce(o->data, n->row.id);

	if (n->disk == NULL || !disk_report_is_short(n->disk) || n->ample_ms == 0)
		n->ample_ms = p->now_ms;
	if (o->is_full != NULL && o->is_full(o->data, n->row.id))
		n->full_until_ms = p->now_ms + PLACER_LEADER_REST_MILLISECONDS;
	bool is_short = p->now_ms >= n->ample_ms + STEADY_MILLISECONDS;
	bool was_full = p->now_ms < n->full_until_ms;

	p->stale |= is_scarce != n->is_scarce || is_short != n->is_short || was_full != n->was_full;
	n->is_scarce = is_scarce;
	n->is_short = is_short;
	n->was_full = was_full;
}

void placer_disks_tick(struct placer *p)
{
	const struct placer_options *o = &p->options;

	for (unsigned i = 0; i < p->node_count; i++) {
		struct known_node *n = &p->nodes[i];
		bool is_unmeasured = awaits_report(p, n);

		if (o->send_report != NULL && !knows_reports(p, n)) { /* it was downgraded */
			free(n->disk);
			n->disk = NULL;
		}
		judge_space(p, n);
		p->stale |= is_unmeasured != n->is_unmeasured;
		n->is_unmeasured = is_unmeasured;
		if (p->elected && p->complete && p->meta_revision != 0)
			record_disk(p, n);
	}
	send_reports(p);
	/* A plan takes time in proportion to the partitions. */
	if (p->has_new_reports &&
	    p->now_ms >= p->planned_ms + PLACER_PLAN_MILLISECONDS + 2 * (uint64_t)o->partitions)
		p->stale = true;
}

uint64_t placer_weight_of(const struct node_row *row, const struct disk_report *disk)
{
	if (row->weight_bytes != 0)
		return row->weight_bytes;
	return row->disk_bytes != 0 || disk == NULL ? row->disk_bytes : disk->total_bytes;
}
