#include "storage/state/catch_up.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/state/cut.h"
#include "storage/state/generation.h"

struct catching_up {
	struct cut *cut;
	struct pgen p;
	log_seq to;
	log_seq done;
	size_t bytes; /* in the cut, not written yet */
	bool begun;
};

static int write_what_came(struct catching_up *c)
{
	int rc = c->begun ? cut_write(c->cut) : OK;

	c->begun = false;
	c->bytes = 0;
	return rc;
}

static int take_one(void *data, struct log_entry **e)
{
	struct catching_up *c = data;
	int rc = OK;

	if ((*e)->seq.v > c->to.v)
		return 1;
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
	rc = log_read(l, p.partition, (log_seq){ applied.seq.v + 1 }, take_one, &c);
	if (rc == OK)
		rc = write_what_came(&c);
	cut_free(&c.cut);
	if (rc == ERR_NOT_FOUND || (rc == OK && c.done.v < to.v))
		return ERR_CORRUPT;
	return rc;
}
