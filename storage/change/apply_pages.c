/* apply_pages.c: what records do to the messages of a mailbox, as everybody sees them and as one
 * reader does. */
#include "storage/change/apply_pages.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/log/added.h"

static int intern(struct mailbox_pages *p, const Tm__FlagSet *f, uint32_t *ret)
{
	uint16_t slots[MAILBOX_KEYWORDS_MAX];
	static const Tm__FlagSet none = TM__FLAG_SET__INIT;

	if (f == NULL)
		f = &none;
	if (f->n_keywords > MAILBOX_KEYWORDS_MAX)
		return ERR_CORRUPT;
	for (size_t i = 0; i < f->n_keywords; i++) {
		if (f->keywords[i] >= MAILBOX_KEYWORDS_MAX)
			return ERR_CORRUPT;
		slots[i] = (uint16_t)f->keywords[i];
	}
	return pages_intern(p, (struct flag_set){ f->system, (uint32_t)f->n_keywords, slots }, ret);
}

static int add_names(struct mailbox_pages *p, Tm__KeywordName *const *names, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		int rc = pages_set_keyword(p, names[i]->slot, span_str(names[i]->name));

		if (rc != OK)
			return rc;
	}
	return OK;
}

static int finish(struct mailbox_pages *p, const Tm__CountersRow *counters)
{
	uint64_t floor = p->counters.floor;

	if (counters == NULL)
		return ERR_CORRUPT;
	p->counters = counters_of_row(counters);
	if (p->counters.floor > floor)
		pages_raise(p, p->counters.floor);
	return OK;
}

static int add_messages(struct mailbox_pages *p, const Tm__MessagesAdded *r)
{
	int rc = add_names(p, r->new_names, r->n_new_names);

	for (size_t i = 0; rc == OK && i < r->n_messages; i++) {
		uint32_t set;

		if (r->messages[i]->row == NULL)
			return ERR_CORRUPT;
		rc = intern(p, r->messages[i]->flags, &set);
		if (rc == OK)
			rc = pages_append(p, added_uid(r, i), set, added_modseq(r, i),
					  (uint32_t)r->messages[i]->row->size);
	}
	return rc == OK ? finish(p, r->counters) : rc;
}

/* One group of a flag change, or of a copy: `uids` with `sizes`, all with the same flags. */
struct group_walk {
	struct uidset_iter uids;
	struct uid_range range;
	const uint8_t *size_at, *size_end;
};

static void group_start(struct group_walk *w, const Tm__FlagGroup *g)
{
	*w = (struct group_walk){ .range = { 1, 0 },
				  .size_at = g->sizes.data,
				  .size_end = g->sizes.data + g->sizes.len };
	uidset_iter_init(&w->uids, span_of(g->uids.data, g->uids.len));
}

static bool group_next(struct group_walk *w, uint32_t *uid, uint64_t *size)
{
	if (w->range.lo > w->range.hi && !uidset_iter_next(&w->uids, &w->range))
		return false;
	*uid = w->range.lo++;
	if (w->range.lo == 0)
		w->range = (struct uid_range){ 1, 0 };
	return varint_get(&w->size_at, w->size_end, size);
}

struct copied {
	uint32_t set; /* its number and 1; 0: in no group yet */
	uint32_t size;
};

static int take_group(struct mailbox_pages *p, const Tm__MessagesCopied *r, const Tm__FlagGroup *g,
		      struct copied *copies, size_t count)
{
	struct group_walk w;
	uint32_t set, uid;
	uint64_t size;
	int rc = intern(p, g->flags, &set);

	group_start(&w, g);
	while (rc == OK && group_next(&w, &uid, &size)) {
		if (uid < r->first_uid || uid - r->first_uid >= count)
			return ERR_CORRUPT;
		copies[uid - r->first_uid] = (struct copied){ set + 1, (uint32_t)size };
	}
	return rc;
}

/* The groups interleave, and pages want ascending uids. */
static int add_copies(struct mailbox_pages *p, const Tm__MessagesCopied *r)
{
	int rc = add_names(p, r->new_names, r->n_new_names);

	if (rc != OK || r->counters == NULL || r->counters->uidnext < r->first_uid ||
	    r->counters->uidnext - r->first_uid > COPY_MESSAGES_MAX)
		return rc != OK ? rc : ERR_CORRUPT;
	size_t count = r->counters->uidnext - r->first_uid;
	struct copied *copies = mem_zalloc(count + 1, sizeof(*copies));

	for (size_t i = 0; rc == OK && i < r->n_groups; i++)
		rc = take_group(p, r, r->groups[i], copies, count);
	for (size_t i = 0; rc == OK && i < count; i++)
		rc = copies[i].set == 0
			     ? ERR_CORRUPT
			     : pages_append(p, r->first_uid + (uint32_t)i, copies[i].set - 1,
					    r->modseq, copies[i].size);
	free(copies);
	return rc == OK ? finish(p, r->counters) : rc;
}

static int change_flags(struct mailbox_pages *p, const Tm__FlagsChanged *r)
{
	int rc = add_names(p, r->new_names, r->n_new_names);

	for (size_t i = 0; rc == OK && i < r->n_groups; i++) {
		const Tm__FlagGroup *g = r->groups[i];
		struct uidset_iter it;
		struct uid_range range;
		uint32_t set;

		rc = intern(p, g->flags, &set);
		uidset_iter_init(&it, span_of(g->uids.data, g->uids.len));
		while (rc == OK && uidset_iter_next(&it, &range))
			for (uint32_t uid = range.lo; rc == OK && uid <= range.hi && uid != 0;
			     uid++)
				rc = pages_set_flags(p, uid, set, r->modseq);
		if (it.corrupt)
			rc = ERR_CORRUPT;
	}
	return rc == OK ? finish(p, r->counters) : ERR_CORRUPT;
}

static int change_note(struct mailbox_pages *p, const Tm__NoteEntry *e, struct note *note)
{
	struct uidset_iter it;
	struct uid_range range;

	uidset_iter_init(&it, span_of(e->uids.data, e->uids.len));
	while (uidset_iter_next(&it, &range))
		for (uint64_t uid = range.lo; uid <= range.hi; uid++) {
			if (pages_find(p, (uint32_t)uid) == NULL)
				return ERR_CORRUPT;
			if (note != NULL)
				notes_put(&p->notes, (uint32_t)uid, note);
			else
				notes_forget(&p->notes, (uint32_t)uid, e->reader,
					     span_str(e->name));
		}
	return it.corrupt ? ERR_CORRUPT : OK;
}

static int change_notes(struct mailbox_pages *p, const Tm__NotesChanged *r)
{
	int rc = OK;

	for (size_t i = 0; rc == OK && i < r->n_entries; i++) {
		const Tm__NoteEntry *e = r->entries[i];
		struct note *note = NULL;

		if (e->row != NULL)
			note = note_new(&(struct note){
				.removed = e->row->removed,
				.reader = e->reader,
				.modseq = e->row->modseq,
				.name = span_str(e->name),
				.value = span_of(e->row->value.data, e->row->value.len) });
		rc = change_note(p, e, note);
		note_unref(&note);
	}
	return rc == OK ? finish(p, r->counters) : rc;
}

static int take_out(struct mailbox_pages *p, const Tm__MessagesExpunged *r)
{
	struct uidset uids = { 0 };
	int rc = uidset_decode(span_of(r->uids.data, r->uids.len), UINT32_MAX, &uids);

	if (rc == OK && pages_remove(p, &uids) > 0)
		rc = ERR_CORRUPT;
	uidset_free(&uids);
	return rc == OK ? finish(p, r->counters) : rc;
}

static int drop_names(struct mailbox_pages *p, const Tm__KeywordsDropped *r)
{
	int rc = pages_drop_keywords(p, r->slots, r->n_slots);

	return rc == OK ? finish(p, r->counters) : rc;
}

/* Of a mailbox whose messages are not loaded only the names count. */
int apply_new_names(struct mailbox_pages *p, const Tm__Record *r)
{
	if (r->what_case == TM__RECORD__WHAT_MESSAGES_ADDED)
		return add_names(p, r->messages_added->new_names, r->messages_added->n_new_names);
	if (r->what_case == TM__RECORD__WHAT_MESSAGES_COPIED)
		return add_names(p, r->messages_copied->new_names, r->messages_copied->n_new_names);
	if (r->what_case == TM__RECORD__WHAT_FLAGS_CHANGED)
		return add_names(p, r->flags_changed->new_names, r->flags_changed->n_new_names);
	if (r->what_case == TM__RECORD__WHAT_KEYWORDS_DROPPED)
		return drop_names(p, r->keywords_dropped);
	return OK;
}

int apply_to_pages(struct mailbox_pages *p, uint64_t id, const Tm__Record *r)
{
	switch (r->what_case) {
	case TM__RECORD__WHAT_MESSAGES_ADDED:
		return r->messages_added->mailbox == id ? add_messages(p, r->messages_added) : OK;
	case TM__RECORD__WHAT_MESSAGES_COPIED:
		return r->messages_copied->target == id ? add_copies(p, r->messages_copied) : OK;
	case TM__RECORD__WHAT_FLAGS_CHANGED:
		return r->flags_changed->mailbox == id ? change_flags(p, r->flags_changed) : OK;
	case TM__RECORD__WHAT_NOTES_CHANGED:
		return r->notes_changed->mailbox == id ? change_notes(p, r->notes_changed) : OK;
	case TM__RECORD__WHAT_MESSAGES_EXPUNGED:
		return r->messages_expunged->mailbox == id ? take_out(p, r->messages_expunged) : OK;
	case TM__RECORD__WHAT_KEYWORDS_DROPPED:
		return r->keywords_dropped->mailbox == id ? drop_names(p, r->keywords_dropped) : OK;
	case TM__RECORD__WHAT_RECENT_CLAIMED:
		return r->recent_claimed->mailbox == id ? finish(p, r->recent_claimed->counters)
							: OK;
	case TM__RECORD__WHAT_RIGHTS_CHANGED:
		return r->rights_changed->mailbox == id ? finish(p, r->rights_changed->counters)
							: OK;
	case TM__RECORD__WHAT_OWN_CHANGED:
		return r->own_changed->mailbox == id ? finish(p, r->own_changed->counters) : OK;
	case TM__RECORD__WHAT_SHARE_NOTED:
	case TM__RECORD__WHAT_OUTBOX_CHANGED:
	case TM__RECORD__WHAT_DIRECTORY_CHANGED:
	case TM__RECORD__WHAT_CHUNK_STORED:
	case TM__RECORD__WHAT_MAILBOX_CREATED:
	case TM__RECORD__WHAT_MAILBOX_DELETED:
	case TM__RECORD__WHAT_MAILBOX_RENAMED:
	case TM__RECORD__WHAT_NAMES_FORGOTTEN:
	case TM__RECORD__WHAT_SUBSCRIBED:
	case TM__RECORD__WHAT_QUOTA_CHANGED:
	case TM__RECORD__WHAT_ACCOUNT_CHANGED:
	case TM__RECORD__WHAT_ACCOUNT_DELETED:
	case TM__RECORD__WHAT_MAILBOX_PURGED:
	case TM__RECORD__WHAT_BODIES_COLLECTED:
	case TM__RECORD__WHAT_PACK_BEGUN:
	case TM__RECORD__WHAT_BODIES_PACKED:
	case TM__RECORD__WHAT_COLD_ROUND:
	case TM__RECORD__WHAT_BODIES_RECALLED:
	case TM__RECORD__WHAT_PACK_EXAMINED:
	case TM__RECORD__WHAT_METADATA_CHANGED:
	case TM__RECORD__WHAT_HISTORY_FORGOTTEN:
	case TM__RECORD__WHAT_HISTORY_NOTED:
	case TM__RECORD__WHAT_RECEIPT_NOTED:
	case TM__RECORD__WHAT_AUDIT_NOTED:
	case TM__RECORD__WHAT_DEDUP_EXPIRED: return OK;
	case TM__RECORD__WHAT_ENTRY_PIECE: /* entry_group.h has taken it */
	case TM__RECORD__WHAT__NOT_SET:
	case _TM__RECORD__WHAT__CASE_IS_INT_SIZE: break;
	}
	return ERR_CORRUPT;
}

static int follow_flags(struct mailbox_pages *own, const struct mailbox_pages *shared,
			const Tm__FlagsChanged *r)
{
	int rc = OK;

	for (size_t i = 0; rc == OK && i < r->n_groups; i++) {
		const Tm__FlagGroup *g = r->groups[i];
		struct uidset_iter it;
		struct uid_range range;

		uidset_iter_init(&it, span_of(g->uids.data, g->uids.len));
		while (rc == OK && uidset_iter_next(&it, &range))
			for (uint64_t uid = range.lo; rc == OK && uid <= range.hi; uid++)
				rc = own_follow(own, shared, (uint32_t)uid, r->modseq);
	}
	return rc;
}

int apply_own_rows(struct mailbox_pages *own, const struct mailbox_pages *shared,
		   const Tm__OwnChanged *r)
{
	int rc = OK;

	for (size_t i = 0; rc == OK && i < r->n_pages; i++) {
		const Tm__OwnRow *row = r->pages[i]->row;

		rc = own_take_row(own, shared, r->pages[i]->page,
				  row == NULL ? span_of("", 0)
					      : span_of(row->runs.data, row->runs.len));
	}
	if (r->modseq > own->counters.highestmodseq)
		own->counters.highestmodseq = r->modseq;
	return rc;
}

int apply_to_own(struct own_state *o, struct mailbox_pages *shared, const Tm__Record *r)
{
	struct mailbox_pages *own;
	uint64_t highest;
	int rc = OK;

	if (o->work->counters.floor < shared->counters.floor) { /* all begin again (OW2) */
		pages_drop(&o->work);
		o->work = pages_pin(shared);
		return OK;
	}
	own = pages_writable(&o->work);
	highest = own->counters.highestmodseq;
	own_count(own, shared); /* keyword names */
	if (r->what_case == TM__RECORD__WHAT_FLAGS_CHANGED)
		rc = follow_flags(own, shared, r->flags_changed);
	else if (r->what_case != TM__RECORD__WHAT_OWN_CHANGED)
		rc = apply_to_pages(own, shared->id.v, r);
	else if (r->own_changed->reader == o->reader)
		rc = apply_own_rows(own, shared, r->own_changed);
	if (highest > own->counters.highestmodseq)
		own->counters.highestmodseq = highest;
	own_count(own, shared);
	return rc;
}
