/* flaggings.h: whose flags were set and cleared in one mailbox within one hour, when and by whom: a
 * row of table flagging or flag_log, while it is added to.
 *
 * People want to know who marked this mail as read; a queue changes flags thousands of times a
 * second, and its mails say by themselves what became of them. So a row is bounded:
 *
 *   - the same change that one session makes again within a minute joins the one before;
 *   - when a row is full, so do those of the sessions that changed most, however long ago; only if
 *     that is not enough, those of others;
 *   - of a change that was joined from too many UIDs the lowest and the highest are kept.
 *
 * What comes of changes depends on them alone, not on when the row was written and read in between.
 *
 * A row holds at most 256 events. Eight clients that use a mailbox as a queue and change 20,000
 * flags in an hour thus produce 0.5 KB, while a user's occasional changes stay separate. A joined
 * event keeps only its first and last mod-sequence, so the history cannot synchronize clients.
 *
 * The leader lists the changed flags in the record. They are appended to flag_log, in runs that end
 * at a pause of more than two seconds. About once in 1,024 changes, an account's runs are folded
 * into flagging, where the limits apply (cut_flagging.c). Before protocol 7 is finalized, each
 * change rewrites its row of flagging instead. The row of hour 0 also records when the account's
 * flag history begins.
 *
 * Pure, but for memory. */
#ifndef STORAGE_STATE_FLAGGINGS_H
#define STORAGE_STATE_FLAGGINGS_H

#include "proto/row.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/limits.h"
#include "storage/base/uidset.h"

/* Which flags. Unused bytes are 0. */
struct turned {
	uint8_t set, cleared; /* enum system_flag */
	uint16_t count;
	uint16_t keywords[FLAGGING_MAX_NAMES]; /* as in Flagging; more are not told */
};

struct flagging {
	uint32_t who; /* as in the row, as is the rest */
	uint64_t session;
	struct turned turned;
	uint32_t first, last;
	uint64_t modseq, last_modseq;
	uint64_t changes;
	bool some;
	struct uidset uids;
};

/* Starts as zeros with an arena that lives as long. */
struct flaggings {
	struct arena *arena;
	struct flagging *at;
	size_t count;
	Tm__Visitor **visitors;
	size_t visitor_count;
	char **names;
	size_t name_count;
};

/* ERR_CORRUPT: it is no such row. */
int flaggings_load(struct flaggings *f, struct span row);
void flaggings_free(struct flaggings *f);
/* The number of a keyword's name; FLAGGING_ROW_MAX_NAMES: there are too many different ones. */
uint32_t flaggings_name(struct flaggings *f, struct span name);
/* The number of who does something; 0: not known. */
uint32_t flaggings_visitor(struct flaggings *f, const Tm__Visitor *who);

/* One change: `who`, `session`, `turned`, `first` and `modseq` of it count. */
void flaggings_add(struct flaggings *f, const struct flagging *what, struct span uids);
/* Adds the events of a later row of the same mailbox and hour. ERR_CORRUPT: it is no such row. */
int flaggings_append(struct flaggings *f, struct span row);
/* What was joined from too much to say which messages it was goes. */
void flaggings_forget_crowds(struct flaggings *f);
/* As a row, in the arena. */
struct span flaggings_pack(const struct flaggings *f, struct arena *a);

#endif
