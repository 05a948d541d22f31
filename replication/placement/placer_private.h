/* placer_private.h: what the files of placer.h share. */
#ifndef REPLICATION_PLACEMENT_PLACER_PRIVATE_H
#define REPLICATION_PLACEMENT_PLACER_PRIVATE_H

#include "replication/placement/placer.h"
#include "storage/base/limits.h"

struct known_node {
	struct node_row row;
	uint64_t revision;
	uint64_t away_ms; /* since when it is silent, though it may have seemed back; 0: it is here
			   */
	uint64_t back_ms; /* ... since when it seems back; 0: it does not */
	uint64_t boot_ms; /* the first tick with this incarnation; 0: the next one */
	bool anew;        /* its row names a new incarnation, which was not heard yet */
	bool gone;
	uint64_t first_revision;  /* D7: the earliest known one of this incarnation's row */
	uint64_t next_removal_ms; /* D7: when the removal may be repeated */

	/* placer_disks.c */
	struct disk_report *disk;                          /* its newest; NULL: none has arrived */
	uint64_t disk_ms;                                  /* when that arrived */
	bool is_scarce, is_short, was_full, is_unmeasured; /* as in struct place_node */
	uint64_t ample_ms;                                 /* when it last was not short */
	uint64_t full_until_ms;                            /* the end of `was_full` */
	uint64_t next_report_ms;                           /* of this node's to it */
	uint64_t next_record_ms; /* when the write of its disk's size may be repeated */
};

/* What was done about one partition. */
struct progress {
	uint64_t led_ms;     /* since when this node leads it, as far as we saw; 0: always */
	uint64_t version;    /* for which it was last ordered, */
	uint64_t ordered_ms; /* when, */
	unsigned repeats;    /* and how often in vain */
};

struct open_wish {
	bool open;
	struct placer_wish wish;
	uint64_t since_ms;
	unsigned attempts;
};

struct placer {
	struct placer_options options;
	uint64_t now_ms, first_tick_ms;

	/* What is known; by rising id. */
	struct known_node *nodes;
	unsigned node_count;
	struct configuration *configs;
	struct cluster_meta meta;
	uint64_t meta_revision;
	bool complete;
	unsigned next_recipient; /* of this node's report */

	/* The placer's. */
	bool elected;
	bool stale; /* the plan: something has changed */
	bool has_new_reports;
	uint64_t planned_ms;
	struct place_wanted *plan;
	struct progress *progress;
	unsigned first; /* partition that is looked at first in the next tick */

	struct open_wish wishes[PLACER_WISHES_MAX];
};

/* NULL: there is no such row. */
struct known_node *placer_find(const struct placer *p, node_id id);
bool placer_is_here(const struct placer *p, const struct known_node *n);

/* The result points into `n`. */
struct place_node placer_describe(const struct placer *p, const struct known_node *n);
bool placer_is_aside(const struct placer *p, node_id node);

/* placer_disks.c */
void placer_disks_tick(struct placer *p);
/* Returns true while the first report of a node that has just appeared is on its way. */
bool placer_awaits_reports(const struct placer *p);
/* Returns 0 if it is unknown. `disk` may be NULL. */
uint64_t placer_weight_of(const struct node_row *row, const struct disk_report *disk);

/* placer_replace.c */
/* Returns true if another node has taken this one's address, whether or not it runs yet. */
bool placer_has_successor(const struct placer *p, const struct known_node *n);
bool placer_is_replaced(const struct placer *p, const struct known_node *n);
void placer_remove_replaced(struct placer *p);

/* placer_wish.c */
void placer_wish_settle(struct placer *p, const struct coordinator_event *e);
void placer_wish_tick(struct placer *p);
void placer_wish_end_all(struct placer *p);

#endif
