#include "storage/state/catch_up.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/log/log_repair.h"
#include "storage/state/cut.h"
#include "storage/state/generation.h"

struct catching_up {
	struct cut *cut;
	struct pgen p;
	log_seq to;
	log_seq done;
	size_t bytes; /* in the cut, not written yet */
	bool begun;
	bool is_lost; /* the chunk of the current entry */
};

static int write_what_came(struct catching_up *c)
{
	int rc = c->begun ? cut_write(c->cut) : OK;

	c->begun = false;
	c->bytes = 0;
	return rc;
}

/* The row of a healed chunk gets its bytes, not its place. */
static bool needs_chunk_bytes(const struct log_entry *e)
{
	Tm__LogEntry *decoded = NULL;
	struct arena a;

	arena_init(&a);
	bool needs = log_entry_decode(e, &a, &decoded) < 0;

	for (size_t i = 0; !needs && i < decoded->n_changes; i++) {
		const Tm__Change *change = decoded->changes[i];

		for (size_t k = 0; !needs && k < change->n_records; k++)
			needs = change->records[k]->what_case == TM__RECORD__WHAT_CHUNK_STORED &&
				change->records[k]->chunk_stored->healed;
	}
	arena_free(&a);
	return needs;
}

static int take_one(void *data, struct log_entry **e)
{
	struct catching_up *c = data;
	int rc = OK;

	if ((*e)->seq.v > c->to.v)
		return 1;
	if (c->is_lost && needs_chunk_bytes(*e))
		return ERR_CORRUPT;
	if (!c->begun)
		rc = cut_begin(c->cut, c->p);
	c->begun = rc == OK;
	if (rc == OK)
		rc = cut_add(c->cut, *e);
	c->done = (*e)->seq;
	c->bytes += (*e)->bytes;
	if (rc == OK && c->bytes + cut_header_bytes(c->cut) >= FLUSH_BYTES && cut_may_end(c->cut))
		rc = write_what_came(c);
	return rc;
}

int catch_up(struct kv *state, struct log *l, struct pgen p, log_seq to)
{
	struct log_pos applied;
	int rc = generation_applied(state, NULL, p, &applied);

	if (rc < 0 || applied.seq.v >= to.v)
		return rc;
	struct catching_up c = { .cut = cut_new(state), .p = p, .to = to, .done = applied.seq };
	rc = log_read_despite_loss(l, p.partition, (log_seq){ applied.seq.v + 1 }, &c.is_lost,
				   take_one, &c);
	if (rc == OK)
		rc = write_what_came(&c);
	cut_free(&c.cut);
	if (rc == ERR_NOT_FOUND || (rc == OK && c.done.v < to.v))
		return ERR_CORRUPT;
	return rc;
}

struct loss_search {
	struct pgen p;
	log_seq committed, last_lost;
	bool is_lost;    /* the chunk of the current entry */
	struct buf keys; /* of the lost chunks, each a struct key */
};

static int note_lost_entry(void *data, struct log_entry **e)
{
	struct loss_search *s = data;
	struct arena a;

	if ((*e)->seq.v > s->committed.v)
		return 1;
	if (!s->is_lost)
		return OK;
	s->last_lost = (*e)->seq;
	arena_init(&a);
	Tm__LogEntry *decoded = NULL;
	int rc = log_entry_decode(*e, &a, &decoded);

	for (size_t i = 0; rc == OK && i < decoded->n_changes; i++) {
		for (size_t k = 0; k < decoded->changes[i]->n_records; k++) {
			const Tm__Record *r = decoded->changes[i]->records[k];
			struct key key = { 0 };
			guid body;

			if (r->what_case != TM__RECORD__WHAT_CHUNK_STORED ||
			    r->chunk_stored->guid.len != sizeof(body.b))
				continue;
			memcpy(body.b, r->chunk_stored->guid.data, sizeof(body.b));
			(void)key_body(&key, s->p, body, r->chunk_stored->shape,
				       r->chunk_stored->n);
			buf_put(&s->keys, &key, sizeof(key));
		}
	}
	arena_free(&a);
	return rc;
}

/* A failed read reports the chunk to the scrubber, which looks for a copy. */
static void report_lost_chunks(struct kv *state, struct span keys)
{
	struct buf chunk = { 0 };
	struct key key;

	for (size_t at = 0; at < keys.bytes; at += sizeof(key)) {
		memcpy(&key, keys.at + at, sizeof(key));
		(void)kv_get(state, NULL, KV_BODY, span_of(key.at, key.bytes), &chunk);
	}
	buf_free(&chunk);
}

int catch_up_past_lost_chunks(struct kv *state, struct log *l, struct pgen p, log_seq applied,
			      log_seq committed)
{
	struct loss_search s = { .p = p, .committed = committed };
	int rc = log_read_despite_loss(l, p.partition, (log_seq){ applied.v + 1 }, &s.is_lost,
				       note_lost_entry, &s);

	if (rc == OK)
		rc = s.last_lost.v == 0 ? ERR_NOT_FOUND : catch_up(state, l, p, s.last_lost);
	if (rc == OK)
		rc = kv_flush(state);
	if (rc == OK)
		report_lost_chunks(state, buf_span(&s.keys));
	buf_free(&s.keys);
	return rc;
}
