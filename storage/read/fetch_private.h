/* fetch_private.h: the inside of the reader behind FETCH; for read_fetch.c and fetch_*.c alone. */
#ifndef STORAGE_READ_FETCH_PRIVATE_H
#define STORAGE_READ_FETCH_PRIVATE_H

#include "storage/mail/section.h"
#include "storage/mail/shape.h"
#include "storage/mail/transfer.h"
#include "storage/query/fetch_items.h"
#include "storage/read/look_ahead.h"
#include "storage/read/note_answer.h"

#include <glib.h>

struct fetch_reader {
	struct reader r; /* first */
	const Tm__FetchMessages *request;
	const Tm__ReadPosition *from; /* NULL: from the beginning; or when it has been reached */
	struct arena arena;           /* items */
	struct fetch_items items;
	struct note_question notes[FETCH_NOTES_MAX];
	struct uidset uids, recent;
	struct pages_walk walk;
	bool started;
	bool needs_shape;
	bool some_unavailable; /* a message was left out */
	bool some_lost;        /* ... because no replica has its body */

	/* What another leader had begun to answer, and is expunged by now; it comes first. */
	struct looked_up begun;
	struct page_entry begun_entry;

	/* The message at hand; open: some of it is written. */
	bool open;
	uint32_t part; /* the next to write */
	struct buf shape_bytes;
	struct arena shape_arena;
	const struct shape *shape;
	/* The rest of a literal that was begun: bytes of the store, or of what the filter gives. */
	bool in_literal;
	bool filtering;
	struct section_range rest;
	uint64_t literal_sent;
	Tm__ReadPosition position; /* after the last frame */

	/* HEADER.FIELDS and BINARY: what is stored runs through a filter. */
	struct header_filter filter;
	bool decoding; /* through this one instead */
	struct transfer transfer;
	bool has_nul;                /* what is wanted of the decoded bytes */
	bool unknown_encoding;       /* some part was left out of the frame */
	struct section_range source; /* what the filter has not seen */
	struct buf slice;            /* what it sees */
	struct buf filtered;         /* what it gave and is not yet written */

	/* The frame. */
	struct buf out;
	uint64_t until; /* clock_boot_ms(); headers can be long, and what is wanted of them short */
	bool late;
	GArray *pieces; /* struct piece */
	GArray *handed; /* Tm__FetchPiece, and where they are; memory is kept from frame to frame */
	GPtrArray *handed_at;

	struct look_ahead ahead; /* last: it is large, and does not begin as zeros */
};

/* ---- fetch_simple.c ---- */

void fetch_put_simple(struct fetch_reader *f, const struct looked_up *m);
/* If it is asked for; the shape is there. */
int fetch_put_preview(struct fetch_reader *f, const struct looked_up *m);

/* ---- fetch_parts.c ---- */

bool fetch_is_whole(const struct fetch_part *p);
/* Returns the stored bytes that the part is made from, or an estimate if it is a partial BINARY.
 * `shape` may be NULL if the part is the whole message. */
struct section_range fetch_stored_range(const struct shape *shape, const struct message_info *m,
					const struct fetch_part *p);
/* Its name and length; f->in_literal: bytes follow. */
int fetch_begin_part(struct fetch_reader *f, const struct looked_up *m, const struct fetch_part *p);
/* As many of them as fit. */
int fetch_go_on_with_part(struct fetch_reader *f, const struct looked_up *m);
/* Go on in the message that was cut, which is *m if it is still there. */
int fetch_reopen_part(struct fetch_reader *f, const struct looked_up *m);

/* ---- fetch_cold.c ---- */

/* Requests the bodies of the message at hand and of those that follow, unless that was done.
 * Needs r.has_view. */
void fetch_prefetch(struct fetch_reader *f);
/* Calls body_verify() for all that is still to be written of the open message. */
int fetch_verify_rest(struct fetch_reader *f, const struct looked_up *m);

#endif
