/* reader_kinds.h: the kinds of readers behind reader.h: FETCH (read_fetch.c), SEARCH
 * (read_search.c), SORT and THREAD (read_sort.c), names of accounts (read_accounts.c), guests of
 * mailboxes (read_guests.c), Emails (email_readers.h). For these and reader.c alone. */
#ifndef STORAGE_READ_READER_KINDS_H
#define STORAGE_READ_READER_KINDS_H

#include "storage/read/reader.h"

enum { READER_SLICE_MILLISECONDS = 100 }; /* then it gives a frame, and others get the thread */

/* What every reader begins with. */
struct reader {
	int (*next)(struct reader *r, Tm__ReadFrame *frame);
	void (*free)(struct reader *r);
	uint64_t progress;
	bool needs_store;          /* reader_needs_store() */
	bool at_once;              /* reader_first_at_once() */
	bool has_view;             /* reader_use_view(): bodies may be cold */
	const _Atomic bool *stop;  /* reader_stop_by(); NULL: nobody stops it */
	struct reader *inner;      /* that it hands out later; its own, or NULL */
	struct mailbox_pages *pin; /* NULL: it reads no mailbox */
	uint64_t asker;            /* whose private annotations are seen (notes.h) */
	uint32_t special_use;      /* of the pin's mailbox */
	struct store *store;
	struct gone_reader *gone; /* rows that go meanwhile; NULL: it is soon done */
	bool rows_gone;           /* some came from there, so bodies may be collected, too */
	bool some_gone;           /* something that is asked for could not be read */
	partition_id partition;
	struct text_index *index; /* reader_look_up(); NULL: every mail is read */
	struct indexed_mailbox indexed;
	struct email_view *emails; /* instead of a pin: of several mailboxes */
};

/* store_messages() of the pin's mailbox, and those that were expunged since; ascending. */
int reader_rows(struct reader *r, const msg_uid *uids, size_t count,
		int (*fn)(void *data, msg_uid uid, const struct message_info *info), void *data);

/* As reader_new(), but for the pin, which reader.c puts in. The reader is g_malloc'ed. FETCH:
 * messages from `recent_from` on (0: none) are \Recent, beside those that the request names. */
int fetch_reader_new(const Tm__Read *read, uint32_t recent_from, struct reader **ret);
void fetch_reader_narrow(struct reader *r, const struct uidset *uids); /* reader_narrow() */
int copies_reader_new(const Tm__Read *read, struct reader **ret);
int search_reader_new(const Tm__SearchMessages *request, struct reader **ret);
int sort_reader_new(const Tm__SortMessages *request, struct reader **ret);
void sort_reader_share(struct reader *r, struct sort_index *index); /* reader_sort_by() */

#endif
