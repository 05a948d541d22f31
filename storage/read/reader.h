/* reader.h: the answer to one read of messages, FETCH, SEARCH or SORT, frame by frame, from a pin
 * and the store (W6). A generator: it can stop after every frame and go on later, on another
 * thread, so a slow client holds memory for one frame and no thread.
 *
 * In the flow: read.c takes the pin, answers Changes and VANISHED itself, and then asks a reader
 * for one frame after the other, here or on a reader thread, as long as there are credits.
 *
 * Everything that can change comes from the pin; the store is asked only for what never changes.
 * What is expunged while it reads is answered all the same (gone_rows.h); if it can't be read any
 * more it is left out, and the frames say so. A cold body that cannot be fetched is never taken for
 * expunged: FETCH answers the other messages and ends with the outcome UNAVAILABLE, and the other
 * readers fail with ERR_UNAVAILABLE.
 *
 * Thread: one at a time. */
#ifndef STORAGE_READ_READER_H
#define STORAGE_READ_READER_H

#include "proto/read.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/quota.h"
#include "storage/index/text_index.h"
#include "storage/mailbox/pages.h"
#include "storage/mailbox/sort_index.h"
#include "storage/state/store.h"

#include <stdbool.h>

#define COLD_UNAVAILABLE_TEXT "Old messages are temporarily unavailable"

struct domain_filter;
struct flusher;
struct gone_rows;
struct reader; /* opaque */

/* `read` (what: fetch, search or sort; from: go on from there) is the caller's and lives as long as
 * the reader. Takes over *pin (NULL afterwards) also on failure. ERR_BAD_INPUT: items or program
 * cannot be decoded. `store` may be NULL if reader_needs_store() is false. */
int reader_new(struct mailbox_pages **pin, const Tm__Read *read, struct store *store,
	       partition_id p, struct reader **ret);
/* A reader that first tells the rows that read_changes() left over: from *pin, the state it looked
 * at, and its `rest` (not 0), then what *then answers (may be NULL: nothing). Takes over both.
 * `known` must live as long as the reader. Never NULL. */
struct reader *rows_reader_new(struct mailbox_pages **pin, const Tm__Known *known, uint32_t rest,
			       struct reader **then);
/* Of a FETCH with CHANGEDSINCE: whatever has changed since then is among `uids`, so that nothing
 * else has to be looked at. Before the first reader_next(). */
void reader_narrow(struct reader *r, const struct uidset *uids);
/* Of SORT and THREAD: use the mailbox's index, and add to it. Before the first reader_next(). */
void reader_sort_by(struct reader *r, struct sort_index *index);
/* The next frame into *frame (initialised here; request is the caller's to set; it and all it
 * points to lives until the next call). At most about READ_FRAME_MAX_BYTES of text; also a 64 MB
 * literal comes in such pieces. 1: more to come. 0: this was the last; `end` and `outcome` are set.
 * Negative: the store failed; nothing is in *frame. */
int reader_next(struct reader *r, Tm__ReadFrame *frame);
/* The first frame of a FETCH, for a caller that must not wait: only from memory, and only if it is
 * quickly done. Else ERR_WOULD_WAIT, and reader_next() begins as if nothing had been. */
int reader_first_at_once(struct reader *r, Tm__ReadFrame *frame);
/* When *flag becomes true, reader_next() ends soon, with an error, also in the middle of a message.
 * The flag outlives the reader. Before the first reader_next(). */
void reader_stop_by(struct reader *r, const _Atomic bool *flag);
/* Makes the reader use a view of its store (store_body.h), which outlives the reader. Call it
 * before the first reader_next(). */
void reader_use_view(struct reader *r, struct store *view);
/* It goes on in later turns: what is expunged meanwhile leaves its row at `g`. Thread: the
 * partition's loop, before anything else is applied. */
void reader_stay(struct reader *r, struct gone_rows *g, partition_id p);
/* Some of what was asked for was expunged before it began (its answer goes on with one that another
 * leader began): the frames say so. Before the first reader_next(). */
void reader_miss_some(struct reader *r);
/* Whose private annotations it sees (storage/mailbox/notes.h); else the owner's. Before the first
 * reader_next(). */
void reader_asked_by(struct reader *r, uint64_t asker);
/* Sets the special use of the mailbox, which a ReadCopies reports. */
void reader_set_special_use(struct reader *r, uint32_t special_use);
/* Of SEARCH, SORT and THREAD: ask the index first; NULL: there is none. `uidvalidity` is that of
 * the pin's moment, `a` whose mailbox it is. Before the first reader_next(). */
void reader_look_up(struct reader *r, struct text_index *index, uint32_t uidvalidity, account_id a);
/* How many messages it has answered or looked at so far (tests). */
uint64_t reader_progress(const struct reader *r);
/* The page of accounts that comes next, with usage and, unless `presets` is NULL, limits. `presets`
 * outlives the reader. Never NULL. */
struct reader *accounts_reader_new(const Tm__ListAccounts *request, struct store *store,
				   struct flusher *flusher, const struct quota_presets *presets,
				   struct domain_filter *domains, partition_id p);
/* What guests of a partition's mailboxes have for themselves. `request` outlives it. Never NULL. */
struct reader *guests_reader_new(const Tm__ReadGuests *request, struct store *store,
				 struct flusher *flusher, partition_id p);
/* A piece of a body that no message has yet. `request` outlives it. Never NULL. */
struct reader *body_reader_new(const Tm__ReadBody *request, struct store *store, partition_id p);
/* A stored chunk of a message. `request` outlives it. Never NULL. */
struct reader *chunk_reader_new(const Tm__ReadChunk *request, struct store *store, partition_id p);
/* What happened to an account's mailboxes. Never NULL. */
struct reader *history_reader_new(const Tm__ReadHistory *request, account_id account,
				  struct store *store, struct flusher *flusher, partition_id p);
/* A page of the audit log of an account, or of the partition if its id is 0. Never NULL. */
struct reader *audit_reader_new(const Tm__ReadAudit *request, account_id account,
				struct store *store, struct flusher *flusher, partition_id p);
void reader_free(struct reader **r); /* accepts NULL, leaves NULL */

/* Does it need RocksDB (bodies, headers, dates, ids)? If not, and if few messages are concerned,
 * the loop runs it itself. */
bool reader_needs_store(const struct reader *r);

#endif
