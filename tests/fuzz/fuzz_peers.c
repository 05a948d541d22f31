/* fuzz_peers.c: what authentic nodes and a standby send each other. fuzz_seal.c has the frames
 * around the nodes' messages. */
#include "tests/fuzz/parts.h"
#include "tests/sim/lib/sim_disk.h"

#include "replication/replica/replica_wire.h"
#include "replication/standby/standby_epochs.h"
#include "replication/standby/standby_wire.h"
#include "replication/transport/heartbeat_state.h"
#include "storage/base/decode.h"
#include "storage/base/encode.h"
#include "storage/base/err.h"
#include "storage/state/row_stream.h"

#include <assert.h>
#include <glib.h>

/* ---- between nodes: what is accepted can be written, and then stays the same ---- */

static bool rewrite_heartbeat(struct span in, struct buf *out)
{
	struct heartbeat_frame f;

	if (heartbeat_frame_get(in, &f) != OK)
		return false;
	bool fits = heartbeat_frame_put(&f, SIZE_MAX / 2, out);

	assert(fits);
	heartbeat_list_free(&f.list);
	return true;
}

static bool rewrite_replica_message(struct span in, struct buf *out)
{
	struct replica_wire w;
	struct arena a;

	arena_init(&a);
	bool is_valid = replica_wire_get(in, &a, &w) == OK;

	if (is_valid) {
		replica_wire_put(&w.message, w.partition, out);
		replica_wire_release(&w);
	}
	arena_free(&a);
	return is_valid;
}

static void check_rewriting(struct span in, bool (*rewrite)(struct span in, struct buf *out))
{
	struct buf once = { 0 }, twice = { 0 };

	if (rewrite(in, &once)) {
		bool is_valid = rewrite(buf_span(&once), &twice);

		assert(is_valid && span_eq(buf_span(&once), buf_span(&twice)));
	}
	buf_free(&once);
	buf_free(&twice);
}

static void check_heartbeat(struct span in)
{
	check_rewriting(in, rewrite_heartbeat);
}

static void check_replica_message(struct span in)
{
	check_rewriting(in, rewrite_replica_message);
}

/* ---- between a standby and its main site ---- */

static const struct standby_key site_key = { { 1, 2, 3 } };

static void *unseal_copy(const ProtobufCMessageDescriptor *type, struct span request,
			 struct span sealed, struct arena *a)
{
	struct buf copy = { 0 };

	buf_put_span(&copy, sealed);
	void *m = standby_unseal(&site_key, type, request, &copy, a);

	buf_free(&copy);
	return m;
}

/* The bytes are not authentic. As a message they decode as with protobuf-c, unless that cannot read
 * its own encoding of them. They survive sealing, but not a changed bit or a replay in answer to
 * another request. */
static void check_sealing(const ProtobufCMessageDescriptor *type, struct span request,
			  struct span in)
{
	ProtobufCMessage *theirs =
		protobuf_c_message_unpack(type, NULL, in.bytes, (const uint8_t *)in.at);
	struct buf sealed = { 0 };
	struct arena a;

	arena_init(&a);
	const ProtobufCMessage *ours = decode_arena(type, &a, in);

	assert(unseal_copy(type, request, in, &a) == NULL && (ours == NULL || theirs != NULL));
	if (ours == NULL && theirs != NULL) {
		struct span again = encode_arena(&a, theirs);

		assert(!protobuf_c_message_unpack(type, &a.pb, again.bytes,
						  (const uint8_t *)again.at));
	}
	if (ours != NULL) {
		standby_seal(&site_key, ours, request, &sealed);
		const ProtobufCMessage *opened = unseal_copy(type, request, buf_span(&sealed), &a);

		assert(opened != NULL);
		assert(span_eq(encode_arena(&a, opened), encode_arena(&a, theirs)));
		assert(unseal_copy(type, span_str("another nonce"), buf_span(&sealed), &a) == NULL);
		sealed.at[in.bytes * 7 % sealed.bytes] ^= 1;
		assert(unseal_copy(type, request, buf_span(&sealed), &a) == NULL);
	}
	protobuf_c_message_free_unpacked(theirs, NULL);
	buf_free(&sealed);
	arena_free(&a);
}

static void check_standby_request(struct span in)
{
	check_sealing(&tm__standby_request__descriptor, span_str(""), in);
}

static void check_standby_response(struct span in)
{
	check_sealing(&tm__standby_response__descriptor, span_str("the request's nonce"), in);
}

/* The first byte is the length of a request, and the rest is the leader's row of epochs. Entries
 * that include one also include those before it, and a new epoch changes no verdict. */
static void check_leader_epochs(struct span in)
{
	if (in.bytes == 0)
		return;
	size_t split = MIN(1U + (uint8_t)in.at[0], in.bytes);
	const struct epoch_pos first = { 100, UINT64_MAX };
	struct arena a;

	arena_init(&a);
	const Tm__StandbyRequest *request =
		decode_arena(&tm__standby_request__descriptor, &a, span_of(in.at + 1, split - 1));
	const Tm__DirectoryRow *row = decode_arena(&tm__directory_row__descriptor, &a,
						   span_of(in.at + split, in.bytes - split));
	const Tm__DirectoryRow *next = epochs_add(row, first, &a);

	assert(epochs_last(next) == first.epoch);
	for (size_t i = 0; request != NULL && i < request->n_reads; i++) {
		struct epoch_pos seen = { request->reads[i]->seen_seq,
					  request->reads[i]->seen_epoch };
		struct epoch_pos earlier = { seen.seq / 2, seen.epoch };
		bool includes = epochs_include(row, first.seq - 1, seen);

		assert(!includes || epochs_include(row, first.seq - 1, earlier));
		assert(includes == epochs_include(next, first.seq, seen) ||
		       seen.epoch == first.epoch || next->epochs->n_ids == EPOCHS_MAX);
	}
	arena_free(&a);
}

/* The standby sees a response's answers, and then its point. A point that it follows becomes the
 * newest entry that it knows of. */
static void follow_point(const Tm__StandbyResponse *r, struct arena *a)
{
	struct epoch_pos *seen = arena_zalloc(a, r->point->n_seqs * sizeof(*seen));

	for (size_t i = 0; i < r->n_answers; i++) {
		const Tm__StandbyAnswer *answer = r->answers[i];

		if (answer->partition < r->point->n_seqs)
			(void)epoch_pos_advance(&seen[answer->partition],
						(struct epoch_pos){ answer->seq, answer->epoch });
	}
	if (epochs_contradict_point(r->point, seen) || !epochs_accept_point(r->point, seen))
		return;
	for (unsigned i = 0; i < r->point->n_seqs; i++) {
		struct epoch_pos at = epoch_pos_of_point(r->point, i);

		assert(seen[i].seq == at.seq && seen[i].epoch == at.epoch);
	}
}

static void check_standby_epochs(struct span in)
{
	struct arena a;

	arena_init(&a);
	const Tm__StandbyResponse *r = decode_arena(&tm__standby_response__descriptor, &a, in);

	if (r != NULL && r->point != NULL)
		follow_point(r, &a);
	arena_free(&a);
}

/* Stores a snapshot that arrives in pieces of `step` bytes, and reads it back. */
static int store_snapshot_rows(struct span in, size_t step, uint64_t *ret_checksum)
{
	static uint8_t piece[SNAPSHOT_PIECE_BYTES];
	struct sim_disk *disk = sim_disk_new(1);
	struct kv *kv = sim_disk_state(disk);
	struct row_sink sink = { .state = kv, .to = { { 0 }, 1 } };
	struct row_place place = { 0 };
	int rc = OK;

	for (size_t at = 0; rc == OK && at < in.bytes; at += step)
		rc = row_sink_put(&sink, span_of(in.at + at, MIN(step, in.bytes - at)));
	if (rc == OK)
		rc = row_sink_write(&sink);
	if (rc == OK)
		rc = row_sink_finish(&sink);
	for (size_t bytes; rc == OK && !row_place_is_end(&place);) {
		rc = row_stream_next_whole(&(struct row_stream){ kv, NULL, sink.to },
					   (struct chunk_substitute){ 0 }, &place, piece, &bytes);
		assert(rc == OK && bytes <= in.bytes);
	}
	*ret_checksum = place.checksum;
	row_sink_free(&sink);
	kv_close(&kv);
	sim_disk_free(&disk);
	return rc;
}

/* How a snapshot is split changes neither the verdict nor the rows. */
static void check_snapshot(struct span in)
{
	uint64_t whole_sum, split_sum;
	int whole = store_snapshot_rows(in, in.bytes, &whole_sum);
	int split = store_snapshot_rows(in, 1 + in.bytes % 7, &split_sum);

	assert(whole == split && whole_sum == split_sum);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	static const struct fuzz_part parts[] = {
		{ 'h', check_heartbeat },       { 'r', check_replica_message },
		{ 'q', check_standby_request }, { 'a', check_standby_response },
		{ 's', check_snapshot },        { 'l', check_leader_epochs },
		{ 'e', check_standby_epochs },
	};

	run_part(parts, G_N_ELEMENTS(parts), span_of(data, bytes));
	return 0;
}
