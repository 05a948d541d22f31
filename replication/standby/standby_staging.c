#include "replication/standby/standby_staging.h"

#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/log/entry_group.h"
#include "storage/state/cut.h"

#include <assert.h>
#include <stdlib.h>

struct staging *staging_new(struct db *db, struct pgen to)
{
	struct staging *s = mem_zalloc(1, sizeof(*s));
	client_id random = client_id_draw();

	s->db = db;
	s->sink = (struct row_sink){ .state = db->state_kv,
				     .to = to,
				     .epoch = kv_epoch(db->state_kv) };
	s->stream = be64_get(random.b);
	return s;
}

void staging_free(struct staging **s)
{
	if (*s == NULL)
		return;
	row_sink_free(&(*s)->sink);
	entries_free(&(*s)->queued);
	free(*s);
	*s = NULL;
}

/* Returns how many of the queued entries make the next flush batch, which cannot end in a group. */
static size_t batch_length(const struct entries *queued)
{
	size_t length = 0, bytes = 0;

	for (size_t i = 0; i < queued->count && (length == 0 || bytes < FLUSH_BYTES); i++) {
		bytes += queued->at[i]->bytes;
		if (!log_entry_opens_group(queued->at[i]))
			length = i + 1;
	}
	return length;
}

static int apply_queued(struct staging *s)
{
	struct cut *cut = cut_new(s->db->state_kv);
	int rc = OK;

	for (size_t length; rc == OK && (length = batch_length(&s->queued)) > 0;) {
		rc = cut_begin(cut, s->sink.to);
		for (size_t i = 0; rc == OK && i < length; i++)
			rc = cut_add(cut, s->queued.at[i]);
		if (rc == OK)
			rc = cut_write(cut);
		s->deleted_groups |= cut_deletions(cut)->groups;
		entries_drop(&s->queued, length);
	}
	cut_free(&cut);
	return rc;
}

int staging_verify(struct staging *s)
{
	const struct row_stream rows = { .state = s->db->state_kv, .p = s->sink.to };

	assert(staging_is_verifying(s));
	int rc = row_stream_skip(&rows, &s->verified,
				 TEST_BOUND("TIDEMARK_VERIFY_BYTES", SNAPSHOT_VERIFY_BYTES));

	if (rc < 0 || !row_place_is_end(&s->verified))
		return rc;
	if (s->verified.checksum != s->checksum)
		return ERR_CORRUPT;
	rc = row_sink_rescue(&s->sink, store_pgen(s->db->store, s->sink.to.partition));
	s->is_received = rc == OK;
	return rc < 0 ? rc : apply_queued(s);
}

int staging_take_rows(struct staging *s, const Tm__StandbyAnswer *answer)
{
	assert(!s->has_last_piece);
	int rc = row_sink_put(&s->sink, span_of(answer->bytes.data, answer->bytes.len));

	s->offset += answer->bytes.len;
	if (rc == OK)
		rc = row_sink_write(&s->sink);
	if (rc < 0 || !answer->done)
		return rc;
	s->has_last_piece = true;
	s->checksum = answer->checksum;
	return row_sink_finish(&s->sink);
}

int staging_pause(struct staging *s)
{
	return row_sink_end_file(&s->sink);
}

int staging_take_entries(struct staging *s, struct entries *entries)
{
	assert(s->offset > 0); /* SB4: the snapshot's position is known */
	entries_move(entries, &s->queued);
	return s->is_received ? apply_queued(s) : OK;
}
