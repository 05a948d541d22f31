#include "storage/read/email_past.h"

#include "storage/base/bisect.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/state/departures.h"
#include "storage/state/flusher.h"

#include <stdlib.h>

/* \Deleted has hidden a message, or shown it again. */
struct turn {
	uint64_t mailbox;
	uint64_t number;
	uint32_t uid;
	bool hid;
};

/* A message that has changed. */
struct life {
	guid guid;
	uint64_t thread;
	uint64_t mailbox;
	uint64_t came, went; /* UINT64_MAX: it is still there */
	uint32_t uid;
	bool hidden; /* now, or when it went */
};

struct looking {
	const struct email_view *v;
	const struct email_departures *departures;
	const struct email_period *period;
	GArray *turns, *lives;
	struct email_past *past;
};

static int room_left(const struct looking *l)
{
	return l->turns->len + l->lives->len > EMAIL_PAST_MAX_MESSAGES ? ERR_TOO_BIG : OK;
}

/* ---- what went ---- */

static int take_turns(struct looking *l, struct turn turn, const ProtobufCBinaryData *uids)
{
	struct uidset_iter it;
	struct uid_range r;

	if (uids->len == 0)
		return OK;
	uidset_iter_init(&it, span_of(uids->data, uids->len));
	while (uidset_iter_next(&it, &r)) {
		for (uint64_t uid = r.lo; uid <= r.hi; uid++) {
			turn.uid = (uint32_t)uid;
			g_array_append_val(l->turns, turn);
			if (room_left(l) != OK)
				return ERR_TOO_BIG;
		}
	}
	return it.corrupt ? ERR_CORRUPT : OK;
}

static int take_departed(struct looking *l, uint64_t number, mailbox_id m,
			 const Tm__DepartedMail *mail)
{
	struct life one = { .thread = mail->thread,
			    .mailbox = m.v,
			    .came = mail->came,
			    .went = number,
			    .uid = mail->uid,
			    .hidden = mail->hidden };

	if (mail->guid.len != sizeof(one.guid))
		return ERR_CORRUPT;
	memcpy(one.guid.b, mail->guid.data, sizeof(one.guid));
	g_array_append_val(l->lives, one);
	return room_left(l);
}

/* What went after the state of the view is still in it. */
static int take_departure(void *data, uint64_t number, mailbox_id m, const Tm__DepartureRow *row)
{
	struct looking *l = data;

	if (number > l->v->state.number)
		return OK;
	if (l->v->readable != NULL && !g_hash_table_contains(l->v->readable, GSIZE_TO_POINTER(m.v)))
		return OK;
	int rc = take_turns(l, (struct turn){ m.v, number, 0, true }, &row->hidden);

	if (rc == OK)
		rc = take_turns(l, (struct turn){ m.v, number, 0, false }, &row->shown);
	if (row->mailbox[0] != '\0') {
		struct deleted_mailbox gone = { m, number, g_strdup(row->mailbox) };

		g_array_append_val(l->past->mailboxes, gone);
	}
	for (size_t i = 0; i < row->n_mails && rc == OK; i++)
		rc = take_departed(l, number, m, row->mails[i]);
	return rc;
}

/* Rows are written a second behind what was answered. */
static int read_departures(struct looking *l)
{
	const struct email_view *v = l->v;
	struct store_snapshot *s = NULL;
	int rc = OK;

	if (l->departures->newest <= l->period->since)
		return OK;
	if (l->departures->flusher != NULL)
		rc = flusher_flush_partition(l->departures->flusher, v->partition);
	if (rc == OK)
		rc = store_snapshot_open(v->store, &s);
	if (rc == OK)
		rc = departures_since(s, v->partition, v->account, l->period->since, take_departure,
				      l);
	store_snapshot_close(&s);
	return rc;
}

/* ---- what has a higher modseq; under mail_ids_lock() ---- */

static int take_changed(struct looking *l, const struct email_box *b)
{
	const struct mailbox_pages *pin = b->r.pin;
	const struct mail_box *box = mail_ids_box_at(l->v->ids, b->box);
	const struct page_entry *e;
	struct pages_cursor at;

	pages_start(pin, &at);
	while ((e = pages_next_changed(&at, UINT32_MAX, l->period->since)) != NULL) {
		const struct mail_row *row = mail_box_row(box, e->uid);

		if (row == NULL)
			continue;
		const struct mail_email *email = &mail_ids_all(l->v->ids)[row->email];
		struct life one = { .guid = email->guid,
				    .thread = mail_ids_thread_id(l->v->ids, email->thread),
				    .mailbox = pin->id.v,
				    .came = row->came,
				    .went = UINT64_MAX,
				    .uid = e->uid,
				    .hidden = (flag_sets_system(pin->sets, e->set) &
					       FLAG_DELETED) != 0 };

		g_array_append_val(l->lives, one);
		if (room_left(l) != OK)
			return ERR_TOO_BIG;
	}
	return OK;
}

/* ---- a message at a state ---- */

static int compare_turns(const void *left, const void *right)
{
	const struct turn *a = left, *b = right;

	if (a->mailbox != b->mailbox)
		return a->mailbox < b->mailbox ? -1 : 1;
	if (a->uid != b->uid)
		return a->uid < b->uid ? -1 : 1;
	return (a->number > b->number) - (a->number < b->number);
}

/* NULL: there was none. */
static const struct turn *turn_after(const struct looking *l, const struct life *m, uint64_t number)
{
	const struct turn key = { m->mailbox, number, m->uid, false };
	struct bisect b = bisect_all(l->turns->len);

	while (bisect_next(&b))
		bisect_go(&b,
			  compare_turns(&g_array_index(l->turns, struct turn, b.at), &key) <= 0);
	if (b.lo == l->turns->len)
		return NULL;
	const struct turn *t = &g_array_index(l->turns, struct turn, b.lo);

	return t->mailbox == m->mailbox && t->uid == m->uid ? t : NULL;
}

static bool was_there(const struct looking *l, const struct life *m, uint64_t number)
{
	const struct turn *t = turn_after(l, m, number);

	return m->came <= number && m->went > number && (t != NULL ? t->hid : !m->hidden) &&
	       email_term_names(l->period->in, m->mailbox);
}

/* ---- by Email; under mail_ids_lock() ---- */

/* A message that is as it was has been there all the time. */
static bool has_unchanged(const struct looking *l, guid g)
{
	const struct email_view *v = l->v;
	uint32_t email = mail_ids_find(v->ids, g);
	const struct email_box *b;

	for (const struct mail_place *p = email == 0 ? NULL : &mail_ids_all(v->ids)[email].at;
	     p != NULL; p = email_next_place(v, p)) {
		const struct page_entry *e = email_at(v, p, &b);

		if (e != NULL && e->modseq <= l->period->since &&
		    email_term_names(l->period->in, b->r.pin->id.v))
			return true;
	}
	return false;
}

/* Both kinds begin with their guid. */
static int compare_guids(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(guid));
}

static void join_lives(struct looking *l)
{
	GArray *emails = l->past->emails;
	uint64_t since = l->period->since;
	struct changed_email *e = NULL;

	for (guint i = 0; i < l->lives->len; i++) {
		const struct life *m = &g_array_index(l->lives, struct life, i);

		if (e == NULL || compare_guids(e, m) != 0) {
			bool stays = has_unchanged(l, m->guid);
			struct changed_email one = { m->guid, m->thread, stays, stays, false };

			g_array_append_val(emails, one);
			e = &g_array_index(emails, struct changed_email, emails->len - 1);
		}
		e->was |= was_there(l, m, since);
		e->is |= was_there(l, m, l->period->until);
		e->moved |=
			m->came > since || m->went != UINT64_MAX || turn_after(l, m, since) != NULL;
	}
}

int email_past_read(const struct email_view *v, const struct email_departures *d,
		    const struct email_period *period, struct email_past *ret)
{
	struct looking l = { .v = v,
			     .departures = d,
			     .period = period,
			     .turns = g_array_new(FALSE, FALSE, sizeof(struct turn)),
			     .lives = g_array_new(FALSE, FALSE, sizeof(struct life)),
			     .past = ret };

	ret->emails = g_array_new(FALSE, FALSE, sizeof(struct changed_email));
	ret->mailboxes = g_array_new(FALSE, FALSE, sizeof(struct deleted_mailbox));
	int rc = read_departures(&l);

	mail_ids_lock(v->ids);
	for (size_t i = 0; i < v->count && rc == OK; i++)
		rc = take_changed(&l, &v->boxes[i]);
	if (rc == OK) {
		g_array_sort(l.turns, compare_turns);
		g_array_sort(l.lives, compare_guids);
		join_lives(&l);
	}
	mail_ids_unlock(v->ids);
	g_array_free(l.turns, TRUE);
	g_array_free(l.lives, TRUE);
	return rc;
}

void email_past_free(struct email_past *p)
{
	if (p->emails == NULL)
		return;
	for (guint i = 0; i < p->mailboxes->len; i++)
		g_free(g_array_index(p->mailboxes, struct deleted_mailbox, i).name);
	g_array_free(p->mailboxes, TRUE);
	g_array_free(p->emails, TRUE);
	*p = (struct email_past){ 0 };
}

const struct changed_email *email_past_find(const struct email_past *p, guid g)
{
	if (p->emails->len == 0)
		return NULL;
	return bsearch(&g, p->emails->data, p->emails->len, sizeof(struct changed_email),
		       compare_guids);
}

int email_past_refuse(int rc, Tm__ReadFrame *frame)
{
	if (rc != ERR_NOT_FOUND && rc != ERR_TOO_BIG)
		return rc;
	frame->outcome = TM__OUTCOME__CHANGED;
	frame->end = true;
	return 0;
}
