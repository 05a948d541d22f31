/* read_mailboxes.c: reads of an account's mail as RFC 8621 sees it: of all mailboxes at once, in
 * one state, so that their pins are taken in one turn. A mailbox without messages is not loaded for
 * that. If only some can matter to a query, the others are left out. For a guest the account has
 * only the mailboxes of storage/change/guest_view.h. */
#include "replication/partition/load.h"
#include "replication/partition/owner.h"
#include "replication/partition/read_private.h"
#include "replication/partition/shared.h"
#include "storage/base/clock.h"
#include "storage/change/guest_view.h"
#include "storage/change/rights.h"
#include "storage/read/email_readers.h"

/* The mailboxes in question; NULL: all. */
static const Tm__EmailTerm *only_these(const Tm__Read *read)
{
	return read->what_case == TM__READ__WHAT_QUERY ? query_mailboxes(read->query) : NULL;
}

static bool is_in_question(const struct mailbox *m, const Tm__EmailTerm *only, const Tm__Asker *who)
{
	return email_term_names(only, m->id.v) && m->pages->counters.exists > 0 &&
	       view_reads(m, who);
}

/* False: some are being loaded. */
static bool are_there(struct partition *p, const struct account *a, const Tm__EmailTerm *only,
		      const struct guest *who)
{
	GHashTableIter it;
	gpointer value;
	bool there = true;

	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		struct mailbox *m = value;

		if (!is_in_question(m, only, who->asker))
			continue;
		m->used_ms = owner_now_ms(p->owner);
		if (!m->loaded)
			load_mailbox(p, m);
		there = m->loaded && !read_needs_own(p, m, who->reader) && there;
	}
	return there;
}

/* False: what a guest has read is being loaded. */
static bool knows_state(struct partition *p, const struct account *a, const struct guest *who)
{
	GHashTableIter it;
	gpointer value;
	bool there = true;

	g_hash_table_iter_init(&it, a->by_id);
	while (asker_is_guest(who->asker) && g_hash_table_iter_next(&it, NULL, &value))
		if (guest_needs_own(value, who))
			there = read_knows_own(p, value, who->reader) && there;
	return there;
}

static void take_state(const struct account *a, const struct guest *who, Tm__EmailState *ret)
{
	bool is_guest = asker_is_guest(who->asker);
	struct account_moment now = is_guest ? guest_moment(a, who, NULL) : account_moment(a);

	ret->uidvalidity = now.uidvalidity;
	ret->number = now.number;
	ret->subscribed = is_guest ? who->asker->subscribed : 0;
}

/* As they are now. */
static struct email_view *take_view(struct partition *p, struct account *a,
				    const Tm__EmailTerm *only, const struct guest *who)
{
	bool is_owner = !asker_is_guest(who->asker);
	const struct db *db = p->owner->node->db;
	GHashTableIter it;
	gpointer value;

	if (a->mail_ids != NULL && mail_ids_is_wasteful(a->mail_ids))
		mail_ids_unref(&a->mail_ids);
	if (a->mail_ids == NULL)
		a->mail_ids = mail_ids_new();
	struct email_view *v = email_view_new(a->mail_ids, db->store, p->id, a->id);

	v->index = db->index;
	v->reader = who->reader;
	v->readable = is_owner ? NULL : g_hash_table_new(NULL, NULL);
	v->whole = only == NULL && is_owner;
	take_state(a, who, &v->state);
	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct mailbox *m = value;

		if (!is_owner && view_reads(m, who->asker))
			(void)g_hash_table_add(v->readable, GSIZE_TO_POINTER(m->id.v));
		if (!is_in_question(m, only, who->asker))
			continue;
		const struct own_state *o = own_find(m->own, who->reader);
		struct mailbox_pages *pin =
			pages_pin(o != NULL && o->pages != NULL ? o->pages : m->pages);

		email_view_add(v, &pin, m->uidvalidity, m->changed, m->placed,
			       is_owner && (m->special_use & USE_TRASH) != 0);
	}
	return v;
}

/* ---- the list of mailboxes ---- */

/* Special uses are the owner's (rule H8). */
static void leave_out_unseen(const struct account *a, const Tm__Asker *who, Tm__MailboxList *list)
{
	size_t left = 0;

	for (size_t i = 0; i < list->n_mailboxes; i++) {
		Tm__MailboxRow *row = list->mailboxes[i]->row;

		if (view_rights(account_mailbox(a, (mailbox_id){ row->id }), who) == 0)
			continue;
		if (asker_is_guest(who))
			row->special_use = 0;
		list->mailboxes[left++] = list->mailboxes[i];
	}
	list->n_mailboxes = left;
}

/* The first frame, which is free. False: it has to wait for a load. */
static bool send_list(struct partition *p, struct account *a, struct read_job *j,
		      const struct guest *who)
{
	Tm__ListMailboxes what = TM__LIST_MAILBOXES__INIT;
	Tm__MailboxList list = TM__MAILBOX_LIST__INIT;
	Tm__EmailState state = TM__EMAIL_STATE__INIT;
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	what.status = true;
	bool there = read_make_list(p, a, j, &what, &list);

	if (there) {
		leave_out_unseen(a, who->asker, &list);
		take_state(a, who, &state);
		f.state = &state;
		f.list = &list;
		f.end = !j->read->mailboxes->counts;
		j->credits++;
		read_send_frame(j, &f);
	}
	arena_reset(&p->owner->arena);
	return there;
}

/* ---- the account as a whole ---- */

/* False: it has to wait for a load. */
static bool send_overview(struct partition *p, struct account *a, struct read_job *j,
			  const struct guest *who)
{
	const Tm__ReadOverview *what = j->read->overview;
	Tm__Overview overview = TM__OVERVIEW__INIT;
	Tm__MailboxList sharing = TM__MAILBOX_LIST__INIT;
	Tm__EmailState state = TM__EMAIL_STATE__INIT;
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	bool there = !what->state || knows_state(p, a, who);

	f.current_name = a->row->current_name;
	overview.account = a->id.v;
	overview.read_only = view_is_read_only(a, who->asker);
	if (what->n_below > 0 && !asker_is_guest(who->asker)) {
		there = read_make_sharing(p, a, what->below, what->n_below, &sharing) && there;
		overview.sharing = &sharing;
		overview.groups = a->row->groups;
		overview.n_groups = a->row->n_groups;
	}
	if (there && what->state) {
		take_state(a, who, &state);
		overview.arrived = view_arrived(a, who->asker);
		f.state = &state;
		f.quota = asker_is_guest(who->asker) ? NULL : read_make_quota(p, a);
	}
	f.overview = &overview;
	f.end = true;
	if (there)
		read_send_frame(j, &f);
	arena_reset(&p->owner->arena);
	return there;
}

/* ---- what has changed ---- */

/* Of a guest's subscriptions it is only known whether some have changed. */
static struct email_mailboxes mailboxes_of(const struct account *a, const Tm__Read *read)
{
	const Tm__ReadEmailChanges *r = read->email_changes;
	bool resubscribed =
		r->since->subscribed != (read->asker == NULL ? 0 : read->asker->subscribed);
	struct email_mailboxes all = { NULL, 0 };
	GHashTableIter it;
	gpointer value;

	if (r->kind < TM__READ_EMAIL_CHANGES__KIND__MAILBOXES)
		return all;
	all.at = g_new(struct email_mailbox, g_hash_table_size(a->by_id));
	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct mailbox *m = value;

		if (view_rights(m, read->asker) == 0)
			continue;
		all.at[all.count++] = (struct email_mailbox){
			m->id, g_strdup(m->name), m->came,
			resubscribed ? UINT64_MAX : m->changed_row,
			view_reads(m, read->asker) ? m->pages->counters.highestmodseq : 0
		};
	}
	return all;
}

/* What went with a higher number than the state's is not for this reader to see. */
static struct email_departures departures_of(const struct partition *p, const struct account *a,
					     const struct email_view *v)
{
	bool are_rows = p->flush.flushed_seq >= a->departed_seq.v;

	return (struct email_departures){ MIN(a->departed_number, v->state.number),
					  are_rows ? NULL : p->owner->node->db->flusher };
}

/* Else a client has to ask for everything. */
static bool tells_since(const struct account *a, const Tm__Read *read, const struct guest *who)
{
	const Tm__EmailState *since = NULL;

	if (read->what_case == TM__READ__WHAT_EMAIL_CHANGES)
		since = read->email_changes->since;
	else if (read->what_case == TM__READ__WHAT_QUERY && read->query->since != NULL)
		since = read->query->since;
	else
		return true;
	if (since == NULL)
		return false;
	const struct account_moment then = { since->uidvalidity, since->number };

	return asker_is_guest(who->asker) ? guest_tells_since(a, who, then, clock_real_seconds())
					  : account_tells_since(a, then, clock_real_seconds());
}

/* ---- which of them ---- */

int read_start_emails(const struct read_start *s, struct reader **ret)
{
	return emails_reader_new(s->view, s->read->emails, ret);
}

int read_start_query(const struct read_start *s, struct reader **ret)
{
	const struct email_departures d = departures_of(s->partition, s->account, *s->view);

	return query_reader_new(s->view, s->read->query, &d, ret);
}

int read_start_mail_bytes(const struct read_start *s, struct reader **ret)
{
	return mail_bytes_reader_new(s->view, s->read->mail_bytes, s->read->from, ret);
}

int read_start_changes(const struct read_start *s, struct reader **ret)
{
	const struct email_departures d = departures_of(s->partition, s->account, *s->view);

	*ret = changes_reader_new(s->view, s->read->email_changes, &d,
				  mailboxes_of(s->account, s->read),
				  account_wants_follower(s->account, clock_real_seconds()));
	return OK;
}

int read_start_counts(const struct read_start *s, struct reader **ret)
{
	*ret = counts_reader_new(s->view);
	return OK;
}

/* What each Email/set begins with. The way to a thread and back would take longer. */
static bool is_quick(const Tm__Read *read)
{
	enum { FEW_EMAILS = 64 };
	const Tm__ReadEmails *e = read->emails;

	return read->what_case == TM__READ__WHAT_EMAILS && e->n_guids <= FEW_EMAILS &&
	       e->n_threads == 0 && !e->shapes && !e->previews && !e->headers;
}

bool read_sees_all(const struct account *a, const Tm__Read *read, const struct reader *r)
{
	for (size_t i = 0; i < r->emails->count; i++) {
		const struct mailbox *m = account_mailbox(a, r->emails->boxes[i].r.pin->id);

		if (m == NULL || !view_reads(m, read->asker))
			return false;
	}
	return true;
}

bool read_of_mailboxes(struct partition *p, struct account *a, struct read_job *j,
		       read_start_fn *start)
{
	const Tm__EmailTerm *only = only_these(j->read);
	const struct guest who = { j->read->asker, node_reader(p->owner->node, j->read->asker),
				   false };
	bool listed = j->read->what_case == TM__READ__WHAT_MAILBOXES;
	struct reader *r = NULL;

	if (!view_is_open(a, who.asker)) {
		read_end(j, TM__OUTCOME__NO_MAILBOX, "No such mailbox");
		return true;
	}
	if (j->read->what_case == TM__READ__WHAT_OVERVIEW)
		return send_overview(p, a, j, &who);
	if (!knows_state(p, a, &who))
		return false;
	if (listed && !j->read->mailboxes->counts)
		return send_list(p, a, j, &who);
	if (!tells_since(a, j->read, &who)) {
		read_end(j, TM__OUTCOME__CHANGED,
			 "The changes since that state are no longer available");
		return true;
	}
	if (!are_there(p, a, only, &who))
		return false;
	struct email_view *v = take_view(p, a, only, &who);

	if (listed && !send_list(p, a, j, &who)) {
		email_view_free(&v);
		return false;
	}
	if (start(&(struct read_start){ p, a, &v, j->read }, &r) != OK)
		read_end(j, TM__OUTCOME__CANNOT, "Invalid request");
	else if (is_quick(j->read) && email_view_is_at_hand(r->emails))
		read_begin_at_once(p, j, r);
	else
		read_begin_run(p, j, r);
	return true;
}
