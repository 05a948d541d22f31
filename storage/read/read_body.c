/* read_body.c: a piece of a body that went ahead in chunks. No message refers to it yet: the client
 * may have sent what can't be stored as it is (server/imap/command/binary_upload.h). */
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/read/reader_kinds.h"

#include <glib.h>
#include <string.h>

struct body_reader {
	struct reader r; /* first */
	const Tm__ReadBody *request;
	struct buf piece;
};

static int body_next(struct reader *reader, Tm__ReadFrame *frame)
{
	struct body_reader *r = (struct body_reader *)reader;
	guid g;

	if (r->request->guid.len != sizeof(g.b) || r->request->bytes > MESSAGE_CHUNK_BYTES)
		return ERR_BAD_INPUT;
	memcpy(g.b, r->request->guid.data, sizeof(g.b));
	int rc = store_body(reader->store, reader->partition, g, r->request->at, r->request->bytes,
			    &r->piece);
	if (rc == ERR_NOT_FOUND ||
	    rc == ERR_CORRUPT) /* collected, or shorter than the caller says */
		frame->outcome = TM__OUTCOME__GONE;
	else if (rc != OK)
		return rc;
	else
		frame->body = (ProtobufCBinaryData){ r->piece.bytes, (uint8_t *)r->piece.at };
	frame->end = true;
	return 0;
}

static void body_free(struct reader *reader)
{
	struct body_reader *r = (struct body_reader *)reader;

	buf_free(&r->piece);
	g_free(r);
}

struct reader *body_reader_new(const Tm__ReadBody *request, struct store *store, partition_id p)
{
	struct body_reader *r = g_new0(struct body_reader, 1);

	r->r = (struct reader){
		.next = body_next, .free = body_free, .store = store, .partition = p
	};
	r->request = request;
	return &r->r;
}
