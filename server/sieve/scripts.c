/* scripts.c: a call reads the list, with the script that is wanted if its number is known, and then
 * is done, or reads again, or sends a change:
 *
 *	read ----> act ----> done
 *	  ^         |
 *	  |         +--> the script is another than the one that was read
 *	  |         '--> change ----> done
 *	  '---- CHANGED ---' */
#include "server/sieve/scripts.h"

#include "server/front/account_entry.h"
#include "server/front/ask.h"
#include "server/front/front.h"
#include "server/sieve/away.h"
#include "server/sieve/forwarding.h"
#include "server/sieve/script_entries.h"
#include "storage/base/clock.h"

enum { ATTEMPTS_MAX = 20 };

/* In the arena of its ask, as all that is asked. */
struct scripts_call {
	struct ask *ask;
	scripts_done *done;
	void *data;
	struct scripts_wish wish;
	Tm__Asker *asker; /* NULL: the server itself */
	unsigned attempts;
	unsigned number; /* of the script that is read with the list; 0: none */
};

/* The ask ends, since nothing is asked further. */
static void finish(struct scripts_call *c, enum scripts_answer answer)
{
	c->done(c->data, &(struct scripts_result){ .answer = answer });
}

static void fail(struct scripts_call *c, Tm__Outcome outcome)
{
	c->done(c->data, &(struct scripts_result){ .answer = SCRIPTS_FAILED, .outcome = outcome });
}

/* ---- reading ---- */

static void on_read(void *data, struct ask *a, const Tm__ReadFrame *f);

/* The list, and if it is known which one is wanted, the script: both of one state. */
static void read_scripts(struct scripts_call *c)
{
	if (c->attempts++ == ATTEMPTS_MAX) {
		fail(c, TM__OUTCOME__UNAVAILABLE);
		return;
	}
	Tm__Read *read = ask_read(c->ask, c->wish.account, TM__READ__WHAT_METADATA);

	read->asker = c->asker;
	script_entries_ask(ask_arena(c->ask), read->metadata, c->number);
	if (c->wish.with_away) {
		away_ask(ask_arena(c->ask), read->metadata);
		forwarding_ask(ask_arena(c->ask), read->metadata);
	}
	ask_send_read(c->ask, on_read, c);
}

static void get(struct scripts_call *c, const Tm__MetadataList *all, const struct script *s)
{
	struct scripts_result result = { .answer = SCRIPTS_MISSING };
	struct buf text = { 0 }, away = { 0 };

	if (s != NULL && s->number != c->number) {
		c->number = s->number;
		read_scripts(c);
		return;
	}
	if (s != NULL && script_entries_text(all, c->number, &text))
		result = (struct scripts_result){ .name = s->name,
						  .text = text.bytes == 0 ? span_str("")
									  : buf_span(&text) };
	away_put_script(&away, all, (int64_t)clock_real_seconds());
	result.away = buf_span(&away);
	result.forwarding = account_entry(all, ENTRY_FORWARDING);
	c->done(c->data, &result);
	buf_free(&away);
	buf_free(&text);
}

/* ---- changing ---- */

static void on_changed(void *data, struct ask *a, const Tm__OpResult *r);

/* A change of the scripts as they were read, to be filled in. */
static Tm__SetMetadata *begin_change(struct scripts_call *c, uint64_t listseq)
{
	Tm__Op *op = ask_op(c->ask, c->wish.account, TM__OP__WHAT_SET_METADATA);

	op->asker = c->asker;
	op->set_metadata->expected = listseq + 1;
	return op->set_metadata;
}

/* The text of a script instead of what is there; at == NULL: it goes. */
static void set_script(struct scripts_call *c, Tm__SetMetadata *set, unsigned number,
		       struct span text)
{
	script_entries_set_text(ask_arena(c->ask), set, number, text, SCRIPT_MAX_BYTES);
}

/* With the list as it is to be. It is done if all is as we know it. */
static void end_change(struct scripts_call *c, Tm__SetMetadata *set, const struct script_list *l)
{
	script_entries_set_list(ask_arena(c->ask), set, l);
	ask_needs(c->ask, FEATURE_METADATA);
	ask_send_op(c->ask, on_changed, c);
}

/* What is certain here; their names take room, too. */
static enum scripts_answer look_for_room(const struct script_list *l, const struct script *old,
					 uint64_t bytes)
{
	uint64_t sum = script_list_bytes(l, old) + bytes;

	if (old == NULL && l->count == SCRIPTS_MAX)
		return SCRIPTS_TOO_MANY;
	if (bytes > SCRIPT_MAX_BYTES)
		return SCRIPTS_TOO_BIG;
	return sum > METADATA_SCRIPTS_MAX_BYTES ? SCRIPTS_FULL : SCRIPTS_DONE;
}

static void put(struct scripts_call *c, struct script_list *l, struct script *s, uint64_t listseq)
{
	enum scripts_answer room = look_for_room(l, s, c->wish.text.bytes);

	if (room != SCRIPTS_DONE) {
		finish(c, room);
		return;
	}
	if (s == NULL)
		s = script_list_add(l, listseq + 1);
	s->name = c->wish.name;
	s->bytes = (uint32_t)c->wish.text.bytes;
	Tm__SetMetadata *set = begin_change(c, listseq);
	set_script(c, set, s->number, c->wish.text);
	end_change(c, set, l);
}

static void activate(struct scripts_call *c, struct script_list *l, struct script *s,
		     uint64_t listseq)
{
	struct script *now = script_list_active(l);

	if (s == NULL && c->wish.name.bytes > 0) {
		finish(c, SCRIPTS_MISSING);
	} else if (s == now) {
		finish(c, SCRIPTS_DONE);
	} else {
		if (now != NULL)
			now->active = false;
		if (s != NULL)
			s->active = true;
		end_change(c, begin_change(c, listseq), l);
	}
}

static void remove_script(struct scripts_call *c, struct script_list *l, struct script *s,
			  uint64_t listseq)
{
	if (s == NULL) {
		finish(c, SCRIPTS_MISSING);
	} else if (s->active) {
		finish(c, SCRIPTS_IN_USE);
	} else {
		Tm__SetMetadata *set = begin_change(c, listseq);

		set_script(c, set, s->number, (struct span){ 0 });
		script_list_remove(l, s);
		end_change(c, set, l);
	}
}

static void rename_script(struct scripts_call *c, struct script_list *l, struct script *s,
			  uint64_t listseq)
{
	if (s == NULL) {
		finish(c, SCRIPTS_MISSING);
	} else if (script_list_find(l, c->wish.to) != NULL) {
		finish(c, SCRIPTS_EXISTS);
	} else {
		s->name = c->wish.to;
		end_change(c, begin_change(c, listseq), l);
	}
}

static void act(struct scripts_call *c, const Tm__MetadataList *all)
{
	struct script_list l;

	script_entries_list(all, &l);
	struct script *s = script_list_find(&l, c->wish.name);

	switch (c->wish.verb) {
	case SCRIPTS_LIST: c->done(c->data, &(struct scripts_result){ .list = &l }); return;
	case SCRIPTS_GET: get(c, all, s); return;
	case SCRIPTS_GET_ACTIVE: get(c, all, script_list_active(&l)); return;
	case SCRIPTS_HAVE_SPACE: finish(c, look_for_room(&l, s, c->wish.bytes)); return;
	case SCRIPTS_PUT: put(c, &l, s, all->changed); return;
	case SCRIPTS_ACTIVATE: activate(c, &l, s, all->changed); return;
	case SCRIPTS_DELETE: remove_script(c, &l, s, all->changed); return;
	case SCRIPTS_RENAME: rename_script(c, &l, s, all->changed); return;
	}
}

/* ---- answers ---- */

static void on_read(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct scripts_call *c = data;

	(void)a;
	if (f->outcome != TM__OUTCOME__DONE || f->metadata == NULL)
		fail(c, f->outcome == TM__OUTCOME__DONE ? TM__OUTCOME__UNAVAILABLE : f->outcome);
	else
		act(c, f->metadata);
}

static void on_changed(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct scripts_call *c = data;

	(void)a;
	if (r->outcome == TM__OUTCOME__CHANGED)
		read_scripts(c);
	else if (r->outcome == TM__OUTCOME__TOO_MANY_ENTRIES || r->outcome == TM__OUTCOME__LIMIT)
		finish(c, SCRIPTS_FULL);
	else if (r->outcome != TM__OUTCOME__DONE)
		fail(c, r->outcome);
	else
		finish(c, SCRIPTS_DONE);
}

/* ---- asking ---- */

struct scripts_call *scripts_ask(struct front *f, const struct scripts_wish *wish,
				 scripts_done *done, void *data)
{
	struct ask *ask = ask_new(front_loop(f));
	struct arena *a = ask_arena(ask);
	struct scripts_call *c = arena_zalloc(a, sizeof(*c));

	c->ask = ask;
	c->done = done;
	c->data = data;
	c->wish = *wish;
	c->wish.account = arena_strdup(a, span_str(wish->account));
	c->wish.name = arena_copy(a, wish->name);
	c->wish.to = arena_copy(a, wish->to);
	c->wish.text = arena_copy(a, wish->text);
	if (wish->asker != NULL)
		c->asker = arena_copy_message(a, &wish->asker->base);
	if (wish->verb == SCRIPTS_GET_ACTIVE)
		c->number = 1; /* most accounts have no other: then one read is enough */
	read_scripts(c);
	return c;
}

void scripts_drop(struct scripts_call **c)
{
	struct ask *a = *c == NULL ? NULL : (*c)->ask;

	*c = NULL;
	ask_drop(&a);
}
