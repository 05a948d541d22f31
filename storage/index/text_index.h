/* text_index.h: which mails contain a text, without reading them: the words of all mails of this
 * node, in a store of its own (DIR/words/). Derived data: built behind from bodies, which never
 * change, on every replica by itself; nothing of it is in the log, and without it every answer is
 * the same, only slower. Each body of an account is in it once, whatever mails have it. A new
 * replica starts with a copy of the leader's (index_copy.h).
 *
 * In the flow: the indexer (thread of its own) reads mails -> [writer -> segments, merged] ->
 * read_search.c asks which of a mailbox's mails may match, and reads only those that are not sure.
 *
 * An index of the format before stands beside it (DIR/words.before/) and answers for the mails that
 * are not in the new one yet, but for HTML, which it has as source code: such mails are read.
 *
 * Threads: text_index_find(), text_index_known(), text_index_figures(): any. All else: the
 * indexer, whose threads may write different shards concurrently (text_index_set_shards()). */
#ifndef STORAGE_INDEX_TEXT_INDEX_H
#define STORAGE_INDEX_TEXT_INDEX_H

#include "storage/base/ids.h"
#include "storage/base/uidset.h"
#include "storage/mail/fuzzy_letters.h"
#include "storage/mail/text_match.h"

struct text_index;
struct kv_erasure;

/* While its UIDVALIDITY is the same, a UID never means another mail: the index is never wrong. */
struct indexed_mailbox {
	partition_id partition;
	mailbox_id mailbox;
	uint32_t uidvalidity;
	account_id account; /* the index needs it for INDEX_ALL_BODIES alone */
};

/* ---- its life ---- */

/* The resources of the index's store. */
struct index_sizes {
	size_t cache_bytes;   /* 0: INDEX_CACHE_BYTES */
	unsigned open_files;  /* 0: ROCKS_OPEN_FILES */
	unsigned compactions; /* at a time; 0: one */
};

/* Opens or makes `dir`. Of another format, or damaged, it starts again, empty. `sizes` may be
 * NULL. */
int text_index_open(const char *dir, const struct index_sizes *sizes, struct text_index **ret);
void text_index_close(struct text_index **x); /* accepts NULL, leaves NULL */
void text_index_remove(const char *dir);      /* while it is not open */

/* All mails up to this UID are in it, as far as they existed; 0: none. */
uint32_t text_index_known(struct text_index *x, struct indexed_mailbox m);

/* A search had to read many mails of it, since they are not in the index yet: it comes first.
 * Thread: any. */
void text_index_want(struct text_index *x, struct indexed_mailbox m);
bool text_index_is_wanted(const struct text_index *x, unsigned shard); /* any of its mailboxes */
bool text_index_take_wanted(struct text_index *x, unsigned shard, struct indexed_mailbox *ret);

/* ---- building ---- */

enum { INDEX_SHARDS_MAX = 32 };
/* From now on a partition belongs to the shard `partition % count`. Call it before other threads
 * use the index. */
void text_index_set_shards(struct text_index *x, unsigned count);
/* While the index is shared, each thread may call only the functions about one mailbox, account
 * or partition of its shard. They then fail with ERR_IO instead of reopening a
 * broken store. */
void text_index_set_shared(struct text_index *x, bool is_shared);
/* Returns true if the store has to be reopened or recreated, which text_index_repair() tries. */
bool text_index_is_broken(struct text_index *x);
void text_index_repair(struct text_index *x);
/* Returns a number that changes whenever the store may have lost recent rows, or all. */
uint32_t text_index_resets(const struct text_index *x);

/* `fn` is called between the steps of what takes long. */
void text_index_pause_by(struct text_index *x, void (*fn)(void *data), void *data);

struct index_writer;
/* For the mails of an account's mailbox above text_index_known(), ascending. */
struct index_writer *index_writer_new(struct text_index *x, struct indexed_mailbox m, account_id a);
/* True: its words are known, and it is in it. */
bool index_writer_add_copy(struct index_writer *w, uint32_t uid, guid body);
/* Else. An error is that of source->read: the mail is not in it, and the writer is as before. */
int index_writer_add(struct index_writer *w, uint32_t uid, guid body,
		     const struct mail_source *source);
/* Adds a mail whose words are unknown. Every search for a text then reads it. */
void index_writer_add_unreadable(struct index_writer *w, uint32_t uid, guid body);
size_t index_writer_bytes(const struct index_writer *w); /* of memory */
/* One segment of the mails (known, upto], durable or not (a crash may take the last ones back). */
int index_writer_finish(struct index_writer **w, uint32_t upto);
void index_writer_free(struct index_writer **w); /* accepts NULL, leaves NULL */

/* What merges ask: does a mail have this body? 1, 0, or an error. */
struct index_life {
	int (*lives)(void *data, guid body);
	void *data;
	bool thorough; /* look also for segments of which half is gone */
	/* If not NULL, `thorough` rewrites every segment with a lower id that contains any deleted
	 * message. The first slice replaces 0 by the next id, so that the merges come to an end. */
	uint32_t *erase_below;
};
/* A slice of a merge of an account's neighbouring segments, if one is due: some 50 ms. What is gone
 * is left out. 1: call again; 0: none is due. `life` NULL: only says whether one is. */
int text_index_merge(struct text_index *x, partition_id p, account_id a,
		     const struct index_life *life);
/* Expunged mails take room where a mailbox's are listed. 1: it is time to call text_index_drop(),
 * with those that exist. */
int text_index_must_drop(struct text_index *x, struct indexed_mailbox m);
int text_index_drop(struct text_index *x, struct indexed_mailbox m, const struct uidset *exist);

int text_index_forget(struct text_index *x, struct indexed_mailbox m);
/* Forgets the messages of each of the partition's mailboxes for which `is_stored` returns false. It
 * gets the highest UID that the index knows. */
int text_index_forget_unstored(struct text_index *x, partition_id p,
			       bool (*is_stored)(void *data, struct indexed_mailbox m,
						 uint32_t uid),
			       void *data);
/* Lists a partition's mailboxes, also with old UIDVALIDITYs, so that deleted ones can be
 * forgotten. */
int text_index_each(struct text_index *x, partition_id p,
		    int (*fn)(void *data, struct indexed_mailbox m), void *data);
/* Deletes the partition's accounts that have no mailbox in the index. */
int text_index_tidy(struct text_index *x, partition_id p);
/* Counts the bodies in an account's segments, including those of expunged messages. */
int text_index_count_bodies(struct text_index *x, partition_id p, account_id a, uint64_t *ret);

/* ---- erasure ---- */

/* Deletes the text that no other function finds: the index of the previous format, unfinished
 * segments, and the sort keys of unknown mailboxes, or with `all_sort_keys` of all mailboxes. */
int text_index_delete_leftovers(struct text_index *x, bool all_sort_keys);
/* One step of kv_erase(), and kv_new_manifest() after the last one. */
int text_index_erase(struct text_index *x, struct kv_erasure *e);

/* ---- what SORT compares ---- */

/* It stands here in chunks, since it is derived, too, and made by the indexer: a mailbox that is
 * sorted for the first time begins with them. Up to which UID they go; 0: there is none. */
uint32_t text_index_sorted_known(struct text_index *x, struct indexed_mailbox m);
int text_index_put_sorted(struct text_index *x, struct indexed_mailbox m, uint32_t upto,
			  struct span chunk);
/* Those with mails above `above`, ascending. A positive answer ends it. Thread: any. */
int text_index_sorted(struct text_index *x, struct indexed_mailbox m, uint32_t above,
		      int (*fn)(void *data, uint32_t upto, struct span chunk), void *data);

/* ---- asking ---- */

enum index_scope {
	INDEX_HEADER,
	INDEX_BODY,
	INDEX_TEXT,
	/* Added to one of these: not which mails of the mailbox, but which bodies of the account.
	 * The answer has their numbers (text_index_number()) instead of UIDs. So mails that were
	 * copied or moved a moment ago are found like others. */
	INDEX_ALL_BODIES = 4,
};

/* Of the mails up to `known`: those not in `maybe` do not match; those in `sure` do; the rest of
 * `maybe` has to be read. HEADER is about all header fields, whatever its name, so it is never
 * sure. */
struct text_hits {
	uint32_t known;
	struct uidset maybe, sure;
};
int text_index_find(struct text_index *x, struct indexed_mailbox m, enum index_scope scope,
		    const struct text_needle *n, struct text_hits *ret);
/* The same for a word of a FUZZY text, in one of its forms. */
int text_index_find_fuzzy(struct text_index *x, struct indexed_mailbox m, enum index_scope scope,
			  struct span word, enum fuzzy_form form, struct text_hits *ret);
/* 0: the account had no mail with it, as far as the index knows. */
uint32_t text_index_number(struct text_index *x, struct indexed_mailbox m, guid body);
void text_hits_free(struct text_hits *h);

/* Room is scarce: what can be put off waits. */
void text_index_rest(struct text_index *x, bool rests);
/* Begin anew, for the room that it takes. */
void text_index_clear(struct text_index *x);
/* Works like kv_files(), for the index's store. Thread: any. */
struct kv_file;
size_t text_index_files(struct text_index *x, struct kv_file **ret);

struct text_index_figures {
	uint64_t disk_bytes, mails, segments;
};
void text_index_figures(struct text_index *x, struct text_index_figures *ret);

#endif
