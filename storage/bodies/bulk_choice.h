/* bulk_choice.h: which files of bulk/ are worth emptying, given what a pass of bulk_sweep.h has
 * counted. Pure. */
#ifndef STORAGE_BODIES_BULK_CHOICE_H
#define STORAGE_BODIES_BULK_CHOICE_H

#include "storage/bodies/bulk.h"

struct partition_set {
	uint8_t bits[(UINT16_MAX + 1) / 8];
};

static inline void partition_set_add(struct partition_set *s, uint16_t partition)
{
	s->bits[partition / 8] |= (uint8_t)(1U << partition % 8);
}

static inline bool partition_set_has(const struct partition_set *s, uint16_t partition)
{
	return (s->bits[partition / 8] >> partition % 8 & 1) != 0;
}

struct file_usage {
	struct bulk_file file;
	uint64_t live_bytes;
	uint16_t partition; /* of a compressed file with live bytes */
	uint8_t group;      /* account_group.h */
	bool is_stuck;      /* its live bytes are unreadable, or it is being emptied already */
	bool is_chosen;     /* the result */
};

struct choice_rules {
	uint64_t file_bytes;    /* bulk_file_bytes() */
	bool compresses;        /* chunks move into compressed files, and otherwise into state/ */
	bool empties_landing;   /* all settled landing files are due */
	bool expects_deletions; /* see bulk_sweep_expect_deletions() */
	bool is_scarce;         /* the disk is nearly full, so only garbage is worth a move */
};

/* Sets `is_chosen` for each of the files. */
void bulk_choose(const struct choice_rules *rules, struct file_usage **files, size_t count);

#endif
