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

static int note_lost_entry(void *data, struct log_entry **e)
{
	struct catching_up *c = data;

	if (c->is_lost)
		c->to = (*e)->seq;
	return OK;
}

int catch_up_past_lost_chunks(struct kv *state, struct log *l, struct pgen p, log_seq applied)
{
	struct catching_up c = { .p = p };
	int rc = log_read_despite_loss(l, p.partition, (log_seq){ applied.v + 1 }, &c.is_lost,
				       note_lost_entry, &c);

	if (rc == OK)
		rc = c.to.v == 0 ? ERR_NOT_FOUND : catch_up(state, l, p, c.to);
	return rc == OK ? kv_flush(state) : rc;
}
