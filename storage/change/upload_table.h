/* upload_table.h: the open uploads of a partition as its leader knows them: which chunks of which
 * guid are durable. An Append that counts on others is answered CHUNKS_MISSING, and the client has
 * to send the message again: so the table may forget. What was appended stays until it is old: one
 * upload serves several Appends (LMTP: those of all recipients in the partition).
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_UPLOAD_TABLE_H
#define STORAGE_CHANGE_UPLOAD_TABLE_H

#include "proto/op.pb-c.h"
#include "proto/record.pb-c.h"
#include "storage/base/ids.h"

#include <stdbool.h>

struct upload_table; /* opaque */

struct upload_table *upload_table_new(void);
void upload_table_free(struct upload_table **t);
/* A chunk is committed. */
void upload_table_stored(struct upload_table *t, const Tm__ChunkStored *c);
/* Are all chunks of the message's body and shape there? True also if it needs none. */
bool upload_table_complete(const struct upload_table *t, const Tm__AppendMessage *m);
/* Returns true if the first `count` chunks of the body are stored. */
bool upload_table_has_chunks(const struct upload_table *t, ProtobufCBinaryData g, uint32_t count);
/* Does somebody count on chunks of it? */
bool upload_table_has(const struct upload_table *t, guid g);
/* A message was created from the chunks. Accepts bytes that are no guid. */
void upload_table_used(struct upload_table *t, ProtobufCBinaryData g);
/* The account was deleted. */
void upload_table_abandon(struct upload_table *t, account_id a);
enum upload_use {
	UPLOAD_NOT_OPEN,
	UPLOAD_FINISHED,   /* it became a message, or its account was deleted */
	UPLOAD_OF_ACCOUNT, /* that exists */
	UPLOAD_OF_UNKNOWN,
};
enum upload_use upload_table_use(const struct upload_table *t, guid g);
/* Returns when the last chunk arrived, in unix seconds, or 0 if the upload is not open. */
int64_t upload_table_last_stored(const struct upload_table *t, guid g);
/* Its chunks are gone. Accepts bytes that are no guid. */
void upload_table_forget(struct upload_table *t, ProtobufCBinaryData g);
/* Forget uploads that were not touched since `when` (unix seconds); the collector takes them.
 * Unfinished ones get `lag` more seconds (expiry_clock.h). The others do not, because a lag can
 * last long, and every recent message takes memory here. */
void upload_table_age(struct upload_table *t, int64_t when, int64_t lag);
/* Likewise, but only those of UPLOAD_OF_UNKNOWN. */
void upload_table_age_unknown(struct upload_table *t, int64_t when);

/* So many bytes of an upload count for the account (waste.h). Only the leader knows. */
void upload_table_count(struct upload_table *t, ProtobufCBinaryData g, account_id a, uint64_t bytes,
			int64_t now);
/* It has become mail: how many did? */
uint64_t upload_table_is_mail(struct upload_table *t, ProtobufCBinaryData g);
/* Much waits for the collector: of those that count, forget sooner what has been mail since `mail`,
 * and what is of an account that has uploaded nothing since `quiet`. */
void upload_table_age_counted(struct upload_table *t, int64_t mail, int64_t quiet);

#endif
