/* cut_message.c: messages are added, copied, changed and expunged. */
#include "storage/base/err.h"
#include "storage/base/mistakes.h"
#include "storage/base/uidset.h"
#include "storage/log/added.h"
#include "storage/state/cut_private.h"

#include <assert.h>

enum { SLICE = 256 }; /* message rows read at a time */

/* ---- flags rows ---- */

static int put_names(struct cut *c, uint64_t mailbox, Tm__KeywordName *const *names, size_t count)
{
	c->flagging.names += count > 0;
	for (size_t i = 0; i < count; i++) {
		if (names[i]->slot >= MAILBOX_KEYWORDS_MAX)
			return ERR_CORRUPT;
		overlay_put(c->rows, TABLE_KEYWORD,
			    key_keyword(&c->key, c->p, (mailbox_id){ mailbox },
					(uint16_t)names[i]->slot),
			    span_str(names[i]->name));
	}
	return OK;
}

int cut_keywords_dropped(struct cut *c, const Tm__KeywordsDropped *r)
{
	c->flagging.names++;
	for (size_t i = 0; i < r->n_slots; i++) {
		if (r->slots[i] >= MAILBOX_KEYWORDS_MAX)
			return ERR_CORRUPT;
		overlay_delete(c->rows, TABLE_KEYWORD,
			       key_keyword(&c->key, c->p, (mailbox_id){ r->mailbox },
					   (uint16_t)r->slots[i]));
	}
	return cut_put_counters(c, r->account, r->mailbox, r->counters);
}

int cut_keyword(struct cut *c, uint64_t mailbox, uint32_t slot, struct span *ret)
{
	return overlay_get(c->rows, TABLE_KEYWORD,
			   key_keyword(&c->key, c->p, (mailbox_id){ mailbox }, (uint16_t)slot),
			   ret);
}

static int flags_take(struct cut *c, const Tm__FlagSet *set)
{
	if (set == NULL || set->system > UINT8_MAX || set->n_keywords > MAILBOX_KEYWORDS_MAX)
		return ERR_CORRUPT;
	c->flags.system = set->system;
	c->flags.count = (uint32_t)set->n_keywords;
	for (size_t i = 0; i < set->n_keywords; i++) {
		if (set->keywords[i] >= MAILBOX_KEYWORDS_MAX ||
		    (i > 0 && set->keywords[i] <= set->keywords[i - 1]))
			return ERR_CORRUPT;
		c->flags.slots[i] = (uint16_t)set->keywords[i];
	}
	return OK;
}

/* Write c->flags as the row of a message. */
static int flags_put(struct cut *c, uint64_t mailbox, uint32_t uid, uint64_t q, uint64_t size)
{
	uint8_t bytes[FLAGS_ROW_MAX_BYTES];

	if (size > UINT32_MAX)
		return ERR_CORRUPT;
	c->flags.modseq = q;
	c->flags.size = (uint32_t)size;
	overlay_put(c->rows, TABLE_FLAGS,
		    key_flags(&c->key, c->p, (mailbox_id){ mailbox }, (msg_uid){ uid }),
		    span_of(bytes, flags_row_put(bytes, &c->flags)));
	return OK;
}

/* ---- messages ---- */

static void put_message(struct cut *c, uint64_t mailbox, uint32_t uid, const Tm__MessageRow *row)
{
	overlay_put(c->rows, TABLE_MESSAGE,
		    key_message(&c->key, c->p, (mailbox_id){ mailbox }, (msg_uid){ uid }),
		    cut_pack(c, &row->base));
}

static void put_bodyref(struct cut *c, guid g, uint64_t mailbox, uint32_t uid)
{
	overlay_put(c->rows, TABLE_BODYREF,
		    key_bodyref(&c->key, c->p, g, (mailbox_id){ mailbox }, (msg_uid){ uid }),
		    span_of("", 0));
}

static void put_whole(struct cut *c, guid g, bool shape, struct span bytes)
{
	if (bytes.bytes > 0)
		overlay_put(c->rows, shape ? TABLE_SHAPE : TABLE_BODY,
			    key_body(&c->key, c->p, g, shape, 0), bytes);
}

static void put_threads(struct cut *c, uint64_t account, const Tm__AddedMessage *m)
{
	uint8_t thread[8];

	be64_put(thread, m->row->thread);
	for (size_t i = 0; i < m->n_thread_hashes; i++)
		overlay_put(
			c->rows, TABLE_THREADREF,
			key_threadref(&c->key, c->p, (account_id){ account }, m->thread_hashes[i]),
			span_of(thread, sizeof(thread)));
}

static int add_message(struct cut *c, const Tm__MessagesAdded *r, size_t i)
{
	const Tm__AddedMessage *m = r->messages[i];
	uint32_t uid = added_uid(r, i);
	struct message_info info;
	int rc = m->row == NULL ? ERR_CORRUPT : message_info_of_row(m->row, &info);

	if (rc == OK)
		rc = flags_take(c, m->flags);
	if (rc == OK)
		rc = flags_put(c, r->mailbox, uid, added_modseq(r, i), info.size);
	if (rc < 0)
		return rc;
	cut_note_message_owner(c, (account_id){ r->account }, &info);
	put_message(c, r->mailbox, uid, m->row);
	put_bodyref(c, info.guid, r->mailbox, uid);
	put_whole(c, info.guid, false, data_span(m->body));
	put_whole(c, info.guid, true, data_span(m->shape));
	put_threads(c, r->account, m);
	if (info.chunks > 0 || info.shape_chunks > 0) /* its chunks made it a candidate */
		cut_touch_body(c, info.guid, 0)->is_referenced = true;
	return OK;
}

/* The mistake "apply-twice": counters are counted up instead of taken from the record. */
static int count_up(struct cut *c, const Tm__MessagesAdded *r)
{
	Tm__CountersRow sum = *r->counters;
	struct span value;
	int rc = overlay_get(
		c->rows, TABLE_COUNTERS,
		key_counters(&c->key, c->p, (account_id){ r->account }, (mailbox_id){ r->mailbox }),
		&value);

	if (rc < 0)
		return rc;
	const Tm__CountersRow *old = row_counters(value, &c->arena);
	if (old == NULL)
		return ERR_CORRUPT;
	sum.exists = old->exists + (uint32_t)r->n_messages;
	return cut_put_counters(c, r->account, r->mailbox, &sum);
}

/* What flags it came with. */
static void remember_flags(struct cut *c, uint64_t mailbox, const Tm__FlagSet *set, Tm__Arrival *a)
{
	a->system = set->system;
	if (set->n_keywords == 0)
		return;
	a->keywords = arena_alloc(&c->arena, FLAGGING_MAX_NAMES * sizeof(*a->keywords));
	for (size_t i = 0; i < set->n_keywords && i < FLAGGING_MAX_NAMES; i++) {
		struct span name;

		if (cut_keyword(c, mailbox, set->keywords[i], &name) == OK)
			a->keywords[a->n_keywords++] = arena_strdup(&c->arena, name);
	}
}

static void remember_added(struct cut *c, const Tm__MessagesAdded *r)
{
	Tm__HistoryEvent *e = cut_remember(c, r->account, r->mailbox, TM__HISTORY_KIND__CAME);
	static Tm__Arrival unknown = TM__ARRIVAL__INIT;
	struct uidset uids = { 0 };

	if (e == NULL || r->n_messages == 0)
		return;
	e->arrivals = arena_alloc(&c->arena, r->n_messages * sizeof(*e->arrivals));
	for (size_t i = 0; i < r->n_messages; i++) {
		Tm__Arrival *a = r->messages[i]->arrival;

		uidset_add(&uids, added_uid(r, i));
		e->arrivals[e->n_arrivals++] = a == NULL ? &unknown : a;
		if (a != NULL)
			remember_flags(c, r->mailbox, r->messages[i]->flags, a);
	}
	e->modseq = r->modseq;
	e->uids = uidset_encode_arena(&uids, &c->arena);
	e->cause = r->cause;
	uidset_free(&uids);
}

int cut_messages_added(struct cut *c, const Tm__MessagesAdded *r)
{
	int rc = put_names(c, r->mailbox, r->new_names, r->n_new_names);

	if (r->first_uid == 0 || r->n_messages > UINT32_MAX - r->first_uid)
		return ERR_CORRUPT;
	for (size_t i = 0; rc == OK && i < r->n_messages; i++)
		rc = add_message(c, r, i);
	if (rc == OK && r->counters != NULL && mistake_active("apply-twice"))
		rc = count_up(c, r);
	else if (rc == OK)
		rc = cut_put_counters(c, r->account, r->mailbox, r->counters);
	if (rc == OK) {
		cut_put_usage(c, r->account, r->usage);
		cut_tell(c, (struct cut_news){ { r->account },
					       { r->mailbox },
					       .added = (uint32_t)r->n_messages });
		remember_added(c, r);
	}
	return rc;
}

/* Message rows of up to SLICE uids of one mailbox. */
struct slice {
	mailbox_id mailbox;
	size_t count;
	size_t found;
	uint32_t uids[SLICE];
	struct message_info infos[SLICE];
};

static int slice_found(void *data, size_t i, struct span value)
{
	struct slice *s = data;

	s->found++;
	return message_info_decode(value, &s->infos[i]);
}

/* Every uid must have its row. */
static int slice_read(struct cut *c, struct slice *s)
{
	struct { /* a key without room for names */
		uint8_t at[24];
	} memory[SLICE];
	struct span keys[SLICE];

	for (size_t i = 0; i < s->count; i++) {
		struct span k = key_message(&c->key, c->p, s->mailbox, (msg_uid){ s->uids[i] });

		assert(k.bytes <= sizeof(memory[i].at));
		memcpy(memory[i].at, k.at, k.bytes);
		keys[i] = span_of(memory[i].at, k.bytes);
	}
	s->found = 0;
	int rc = overlay_get_many(c->rows, TABLE_MESSAGE, keys, s->count, slice_found, s);
	return rc == OK && s->found != s->count ? ERR_CORRUPT : rc;
}

/* Walks an encoded uid set uid by uid. */
struct uids {
	struct uidset_iter it;
	struct uid_range range;
	bool in_range;
};

static bool uids_next(struct uids *u, uint32_t *ret)
{
	if (!u->in_range && !uidset_iter_next(&u->it, &u->range))
		return false;
	*ret = u->range.lo;
	u->in_range = u->range.lo < u->range.hi;
	if (u->in_range)
		u->range.lo++;
	return true;
}

static struct uids uids_of(ProtobufCBinaryData encoded)
{
	struct uids u = { .in_range = false };

	uidset_iter_init(&u.it, data_span(encoded));
	return u;
}

static void slice_fill(struct slice *s, struct uids *u)
{
	uint32_t uid;

	s->count = 0;
	while (s->count < SLICE && uids_next(u, &uid))
		s->uids[s->count++] = uid;
}

/* ---- copies ---- */

/* The set of flags of each target uid, by its distance to the first. */
static int copy_flags(const Tm__MessagesCopied *r, size_t count, const Tm__FlagSet **sets)
{
	for (size_t i = 0; i < r->n_groups; i++) {
		struct uids u = uids_of(r->groups[i]->uids);
		uint32_t uid;

		while (uids_next(&u, &uid)) {
			if (uid < r->first_uid || uid - r->first_uid >= count)
				return ERR_CORRUPT;
			sets[uid - r->first_uid] = r->groups[i]->flags;
		}
		if (u.it.corrupt)
			return ERR_CORRUPT;
	}
	return OK;
}

static int copy_one(struct cut *c, const Tm__MessagesCopied *r, uint32_t uid,
		    struct message_info *info, const Tm__FlagSet *set)
{
	Tm__MessageRow row;
	int rc = flags_take(c, set);

	if (rc == OK)
		rc = flags_put(c, r->target, uid, r->modseq, info->size);
	if (rc < 0)
		return rc;
	info->savedate = r->savedate;
	info->came = r->came;
	message_info_to_row(info, &row);
	put_message(c, r->target, uid, &row);
	put_bodyref(c, info->guid, r->target, uid);
	return OK;
}

static int count_uids(ProtobufCBinaryData encoded, size_t *ret)
{
	struct uidset_iter it;
	struct uid_range range;

	*ret = 0;
	uidset_iter_init(&it, data_span(encoded));
	while (uidset_iter_next(&it, &range))
		*ret += (size_t)range.hi - range.lo + 1;
	return it.corrupt || *ret > COPY_MESSAGES_MAX ? ERR_CORRUPT : OK;
}

static int copy_all(struct cut *c, const Tm__MessagesCopied *r, size_t count)
{
	const Tm__FlagSet **sets = arena_zalloc(&c->arena, (count + 1) * sizeof(sets[0]));
	struct slice *s = arena_alloc(&c->arena, sizeof(*s));
	struct uids u = uids_of(r->source_uids);
	int rc = copy_flags(r, count, sets);

	s->mailbox.v = r->source;
	for (size_t done = 0; rc == OK && done < count; done += s->count) {
		slice_fill(s, &u);
		rc = slice_read(c, s);
		for (size_t i = 0; rc == OK && i < s->count; i++)
			rc = copy_one(c, r, r->first_uid + (uint32_t)(done + i), &s->infos[i],
				      sets[done + i]);
	}
	return rc;
}

static void remember_copied(struct cut *c, const Tm__MessagesCopied *r, size_t count)
{
	Tm__HistoryEvent *e = cut_remember(c, r->account, r->target, TM__HISTORY_KIND__COPIED);
	struct uidset uids = { 0 };

	c->history.copied = r;
	if (e == NULL || count == 0)
		return;
	uidset_add_range(&uids, r->first_uid, r->first_uid + (uint32_t)count - 1);
	e->modseq = r->modseq;
	e->uids = uidset_encode_arena(&uids, &c->arena);
	e->other = r->source;
	e->other_uids = r->source_uids;
	uidset_free(&uids);
}

int cut_messages_copied(struct cut *c, const Tm__MessagesCopied *r)
{
	size_t count;
	int rc = count_uids(r->source_uids, &count);

	if (rc < 0 || r->first_uid == 0 || count > UINT32_MAX - r->first_uid)
		return ERR_CORRUPT;
	rc = put_names(c, r->target, r->new_names, r->n_new_names);
	if (rc == OK)
		rc = copy_all(c, r, count);
	if (rc == OK)
		rc = cut_put_counters(c, r->account, r->target, r->counters);
	if (rc == OK) {
		cut_put_usage(c, r->account, r->usage);
		cut_tell(c, (struct cut_news){
				    { r->account }, { r->target }, .added = (uint32_t)count });
		remember_copied(c, r, count);
	}
	return rc;
}

/* ---- flags ---- */

static int group_changed(struct cut *c, const Tm__FlagsChanged *r, const Tm__FlagGroup *g)
{
	struct span sizes = data_span(g->sizes);
	const uint8_t *size_at = (const uint8_t *)sizes.at;
	const uint8_t *size_end = size_at + sizes.bytes;
	struct uids u = uids_of(g->uids);
	uint32_t uid;
	int rc = flags_take(c, g->flags);

	while (rc == OK && uids_next(&u, &uid)) {
		uint64_t size;

		if (size_at == size_end || !varint_get(&size_at, size_end, &size))
			return ERR_CORRUPT;
		rc = flags_put(c, r->mailbox, uid, r->modseq, size);
	}
	return rc == OK && (u.it.corrupt || size_at != size_end) ? ERR_CORRUPT : rc;
}

int cut_flags_changed(struct cut *c, const Tm__FlagsChanged *r, const Tm__Record *next)
{
	int rc = put_names(c, r->mailbox, r->new_names, r->n_new_names);

	for (size_t i = 0; rc == OK && i < r->n_groups; i++)
		rc = group_changed(c, r, r->groups[i]);
	if (rc == OK)
		rc = cut_remember_flags(c, r);
	if (rc == OK)
		rc = cut_departures_hidden(c, r);
	if (next != NULL && next->what_case == TM__RECORD__WHAT_FLAGS_CHANGED &&
	    next->flags_changed->mailbox == r->mailbox && r->counters != NULL)
		return rc; /* it overwrites the counters without reading them */
	return rc < 0 ? rc : cut_put_counters(c, r->account, r->mailbox, r->counters);
}

/* ---- annotations ---- */

static int put_note(struct cut *c, uint64_t mailbox, const Tm__NoteEntry *e)
{
	struct key_parts parts = { .p = c->p,
				   .table = TABLE_NOTE,
				   .mailbox = { mailbox },
				   .reader = e->reader,
				   .name = span_str(e->name) };
	struct span row = e->row == NULL ? span_of("", 0) : cut_pack(c, &e->row->base);
	struct uids u = uids_of(e->uids);

	if (parts.name.bytes == 0 || parts.name.bytes > NOTE_NAME_MAX_BYTES)
		return ERR_CORRUPT;
	while (uids_next(&u, &parts.uid.v)) {
		struct span key = key_put(&c->key, &parts);

		if (e->row != NULL)
			overlay_put(c->rows, TABLE_NOTE, key, row);
		else
			overlay_delete(c->rows, TABLE_NOTE, key);
	}
	return u.it.corrupt ? ERR_CORRUPT : OK;
}

int cut_notes_changed(struct cut *c, const Tm__NotesChanged *r)
{
	int rc = OK;

	for (size_t i = 0; rc == OK && i < r->n_entries; i++)
		rc = put_note(c, r->mailbox, r->entries[i]);
	cut_put_usage(c, r->account, r->usage);
	return rc < 0 ? rc : cut_put_counters(c, r->account, r->mailbox, r->counters);
}

/* One by one, as vanished rows: there are few. */
static int forget_notes(struct cut *c, const Tm__MessagesExpunged *r)
{
	struct key_parts parts = { .p = c->p, .table = TABLE_NOTE, .mailbox = { r->mailbox } };
	struct found_keys found = { c, NULL };
	struct uids u = uids_of(r->annotated);
	int rc = OK;

	while (rc == OK && uids_next(&u, &parts.uid.v))
		rc = overlay_iterate(c->rows, TABLE_NOTE, cut_range(c, &parts, 2), cut_keep_key,
				     &found);
	for (const struct found_key *k = found.first; rc == OK && k != NULL; k = k->next)
		overlay_delete(c->rows, TABLE_NOTE, k->key);
	return rc == OK && u.it.corrupt ? ERR_CORRUPT : rc;
}

/* ---- what goes ---- */

static_assert((int)SLICE <= (int)DEPARTURE_MAILS, "a slice fits a row of departures");

/* Before their rows go. `hidden`: those that had \Deleted; it walks along. */
static int note_departures(struct cut *c, const Tm__MessagesExpunged *r, const struct slice *s,
			   struct uids *hidden, uint32_t *next_hidden)
{
	struct departed mails[SLICE];
	struct departing from = cut_departing(r);

	for (size_t i = 0; i < s->count; i++) {
		while (*next_hidden < s->uids[i] && uids_next(hidden, next_hidden))
			;
		mails[i] =
			(struct departed){ &s->infos[i], s->uids[i], *next_hidden == s->uids[i] };
	}
	return cut_departed(c, &from, mails, s->count);
}

static int expunge_slice(struct cut *c, struct slice *s, bool are_jobs)
{
	int rc = OK;

	for (size_t i = 0; rc == OK && i < s->count; i++) {
		msg_uid uid = { s->uids[i] };

		cut_forget_message(c, s->mailbox, uid, &s->infos[i], are_jobs);
		overlay_delete(c->rows, TABLE_MESSAGE, key_message(&c->key, c->p, s->mailbox, uid));
		overlay_delete(c->rows, TABLE_FLAGS, key_flags(&c->key, c->p, s->mailbox, uid));
	}
	return rc;
}

static int expunge_all(struct cut *c, const Tm__MessagesExpunged *r)
{
	struct slice *s = arena_alloc(&c->arena, sizeof(*s));
	struct uids u = uids_of(r->uids), hidden = uids_of(r->hidden);
	uint32_t next_hidden = 0;
	int rc = OK;

	s->mailbox.v = r->mailbox;
	do {
		slice_fill(s, &u);
		rc = slice_read(c, s);
		if (rc == OK && r->followed)
			rc = note_departures(c, r, s, &hidden, &next_hidden);
		if (rc == OK)
			rc = expunge_slice(c, s, r->usage != NULL && r->usage->queue);
		cut_tell(c, (struct cut_news){
				    { r->account }, s->mailbox, .expunged = (uint32_t)s->count });
	} while (rc == OK && s->count == SLICE);
	return rc == OK && u.it.corrupt ? ERR_CORRUPT : rc;
}

/* Vanished rows above the former horizon, up to prune_to, go one by one: there are few, and many
 * deleted ranges would make reading slow. */
static int prune(struct cut *c, const Tm__MessagesExpunged *r)
{
	struct found_keys found = { c, NULL };
	struct span value;
	mailbox_id m = { r->mailbox };
	int rc = overlay_get(c->rows, TABLE_COUNTERS,
			     key_counters(&c->key, c->p, (account_id){ r->account }, m), &value);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? ERR_CORRUPT : rc;
	const Tm__CountersRow *old = row_counters(value, &c->arena);
	if (old == NULL || r->prune_to == UINT64_MAX || old->horizon > r->prune_to)
		return ERR_CORRUPT;
	rc = overlay_iterate(
		c->rows, TABLE_VANISHED,
		(struct kv_range){ key_vanished(&c->key, c->p, m, (modseq){ old->horizon }),
				   key_vanished(&c->key2, c->p, m, (modseq){ r->prune_to + 1 }) },
		cut_keep_key, &found);
	for (const struct found_key *k = found.first; rc == OK && k != NULL; k = k->next)
		overlay_delete(c->rows, TABLE_VANISHED, k->key);
	return rc;
}

/* One change can move some messages and delete others. A record without a cause does not
 * distinguish the two, because replicas of earlier releases must write the same rows. */
static bool is_move(const Tm__MessagesCopied *copy, const Tm__MessagesExpunged *r)
{
	struct uidset_iter it;
	struct uid_range first, gone;

	if (copy == NULL || copy->source != r->mailbox)
		return false;
	if (r->cause == NULL)
		return true;
	uidset_iter_init(&it, data_span(copy->source_uids));
	if (!uidset_iter_next(&it, &first))
		return false;
	uidset_iter_init(&it, data_span(r->uids));
	while (uidset_iter_next(&it, &gone))
		if (gone.lo <= first.lo && first.lo <= gone.hi)
			return true;
	return false;
}

static void remember_expunged(struct cut *c, const Tm__MessagesExpunged *r)
{
	const Tm__MessagesCopied *moved = c->history.copied;
	Tm__HistoryEvent *e = r->uids.len == 0 ? NULL
					       : cut_remember(c, r->account, r->mailbox,
							      TM__HISTORY_KIND__EXPUNGED);

	if (e == NULL)
		return;
	e->modseq = r->modseq;
	e->uids = r->uids;
	e->cause = r->cause;
	if (is_move(moved, r))
		e->other = moved->target;
}

int cut_messages_expunged(struct cut *c, const Tm__MessagesExpunged *r)
{
	mailbox_id m = { r->mailbox };
	int rc = expunge_all(c, r);

	if (rc == OK && r->annotated.len > 0)
		rc = forget_notes(c, r);
	if (rc == OK && r->counters != NULL && r->counters->given != 0)
		rc = cut_clean_own(c, r);
	if (rc == OK && r->uids.len > 0) /* else only the horizon moves */
		overlay_put(c->rows, TABLE_VANISHED,
			    key_vanished(&c->key, c->p, m, (modseq){ r->modseq }),
			    data_span(r->uids));
	if (rc == OK && r->prune_to != 0)
		rc = prune(c, r);
	if (rc == OK)
		rc = cut_put_counters(c, r->account, r->mailbox, r->counters);
	if (rc == OK) {
		cut_put_usage(c, r->account, r->usage);
		remember_expunged(c, r);
	}
	return rc;
}
