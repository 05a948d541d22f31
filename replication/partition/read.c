#include "replication/partition/read.h"

#include "replication/partition/load.h"
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/read_private.h"
#include "replication/partition/read_table.h"
#include "replication/partition/shared.h"
#include "replication/partition/standby_feed.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/loop.h"
#include "storage/base/metrics.h"
#include "storage/change/kept.h"
#include "storage/change/rights.h"
#include "storage/read/read_changes.h"
#include "storage/read/reader.h"

#include <assert.h>

enum {
	INLINE_MESSAGES_MAX = 2000,                              /* more are a reader's work */
	INLINE_NEW_MAX = INLINE_MESSAGES_MAX - RING_MAX_CHANGES, /* beside those of the ring */
};

struct mailbox *read_mailbox_asked(const struct account *a, const Tm__Read *read)
{
	return read->mailbox != 0 ? account_mailbox(a, (mailbox_id){ read->mailbox })
				  : account_mailbox_named(a, read->name);
}

void read_end(struct read_job *j, Tm__Outcome outcome, const char *text)
{
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	char copy[128];

	g_strlcpy(copy, text, sizeof(copy));
	f.request = j->read->request;
	f.end = true;
	f.outcome = outcome;
	f.text = copy;
	j->reply(j, &f);
}

void read_send_elsewhere(const struct partition *p, struct read_job *j)
{
	Tm__ReadFrame f = TM__READ_FRAME__INIT;

	f.request = j->read->request;
	f.end = true;
	f.outcome = TM__OUTCOME__NOT_LEADER;
	f.leader_version = p->replica.config.version;
	f.leader = p->replica.config.leader.v;
	j->reply(j, &f);
}

void read_push(struct partition *p, struct read_job *j)
{
	j->next = NULL;
	if (p->reads_first == NULL)
		p->reads_first = j;
	else
		p->reads_last->next = j;
	p->reads_last = j;
}

/* ---- access ---- */

/* Of an account that is not being loaded. DONE: the client may read. */
static Tm__Outcome account_access(const struct account *a, const Tm__Read *read)
{
	bool is_guest = asker_is_guest(read->asker);

	if (a->state == ACCOUNT_ABSENT)
		return is_guest ? TM__OUTCOME__NO_MAILBOX : TM__OUTCOME__NO_ACCOUNT;
	if (!account_lets_in(a, read->asker))
		return TM__OUTCOME__SIGNED_OUT;
	return is_guest && !read_is_open_to_guests(read) ? TM__OUTCOME__NO_PERMISSION
							 : TM__OUTCOME__DONE;
}

/* `m` may be NULL. Without rights a mailbox looks the same as none, also if it was selected. */
static Tm__Outcome mailbox_access(const struct mailbox *m, const Tm__Read *read)
{
	unsigned rights = m == NULL ? 0 : mailbox_rights(m, read->asker);

	if ((rights & RIGHT_READ) != 0)
		return TM__OUTCOME__DONE;
	return (rights & RIGHT_LOOKUP) != 0 && read->mailbox == 0 ? TM__OUTCOME__NO_PERMISSION
								  : TM__OUTCOME__NO_MAILBOX;
}

/* True: the read has ended with that outcome. */
static bool refuse(struct read_job *j, Tm__Outcome access)
{
	if (access == TM__OUTCOME__DONE)
		return false;
	if (access == TM__OUTCOME__NO_MAILBOX)
		read_end(j, access, "No such mailbox");
	else
		read_end(j, access, access == TM__OUTCOME__NO_ACCOUNT ? "No such account" : "");
	return true;
}

Tm__Outcome read_may_go_on(struct partition *p, const struct read_job *j, const struct reader *r)
{
	if (!asker_is_guest(j->read->asker))
		return TM__OUTCOME__DONE;
	const struct account *a = accounts_find(&p->accounts, j->read->account);

	if (partition_leads_not(p) || a == NULL || a->state == ACCOUNT_LOADING)
		return TM__OUTCOME__NOT_LEADER;
	if (read_scope_of(j->read) ==
	    READ_OF_MAILBOXES) /* it begins again, without what was lost */
		return read_sees_all(a, j->read, r) ? TM__OUTCOME__DONE : TM__OUTCOME__NOT_LEADER;
	bool may = mailbox_access(read_mailbox_asked(a, j->read), j->read) == TM__OUTCOME__DONE;

	return may ? TM__OUTCOME__DONE : TM__OUTCOME__NO_MAILBOX;
}

/* ---- reads of a mailbox ---- */

/* Whose \Seen and private annotations are read. */
static uint64_t reader_of(const struct partition *p, const Tm__Read *read)
{
	const Tm__Asker *who = read->asker;

	if (read->what_case == TM__READ__WHAT_COPIES && read->copies->reader != NULL)
		who = read->copies->reader;
	return node_reader(p->owner->node, who);
}

/* The mailbox as who asks sees it. */
struct sight {
	struct mailbox_pages *pages;
	uint32_t uidvalidity;
	account_id account;
	struct changes_source source;
	struct sort_index **sorted; /* of the mailbox: it says what never changes */
	uint32_t special_use;
};

static struct sight sight_of(const struct partition *p, struct mailbox *m, const Tm__Read *read)
{
	const struct own_state *o = m->own == NULL ? NULL : own_find(m->own, reader_of(p, read));
	bool own = o != NULL && o->pages != NULL;
	struct mailbox_pages *pages = own ? o->pages : m->pages;

	return (struct sight){
		pages,          m->uidvalidity,
		m->account->id, { pages, own ? o->ring : m->ring, m->vanished, &m->all_uids },
		&m->sorted,     m->special_use
	};
}

static const ProtobufCBinaryData *uids_asked(const Tm__Read *read)
{
	if (read->what_case == TM__READ__WHAT_FETCH)
		return &read->fetch->uids;
	if (read->what_case == TM__READ__WHAT_COPIES)
		return &read->copies->uids;
	return read->what_case == TM__READ__WHAT_SORT ? &read->sort->search->uids
						      : &read->search->uids;
}

static uint64_t messages_asked(const struct mailbox_pages *pages, const Tm__Read *read)
{
	struct uidset_iter it;
	struct uid_range r;
	uint64_t n = 0;
	const ProtobufCBinaryData *uids = uids_asked(read);

	uidset_iter_init(&it, span_of(uids->data, uids->len));
	while (uidset_iter_next(&it, &r))
		n += r.hi - r.lo + 1;
	return n < pages->counters.exists ? n : pages->counters.exists;
}

static bool asks_messages(const struct read_job *j)
{
	return read_scope_of(j->read) == READ_OF_MESSAGES;
}

/* Have only few messages changed since the CHANGEDSINCE of a FETCH? Then the reader looks at no
 * others, however many are asked for. */
static bool few_have_changed(const struct sight *s, const Tm__Read *read, struct reader *reader)
{
	struct uidset changed = { 0 };
	bool few;

	if (read->what_case != TM__READ__WHAT_FETCH || !read->fetch->has_changedsince)
		return false;
	few = read_changed_uids(&s->source, read->fetch->changedsince, INLINE_NEW_MAX, &changed);
	if (few)
		reader_narrow(reader, &changed);
	uidset_free(&changed);
	return few;
}

/* A page is walked faster than changes are looked up. */
static bool concerns_few(const struct sight *s, const Tm__Read *read, struct reader *reader)
{
	uint64_t asked = messages_asked(s->pages, read);

	return asked <= PAGE_ENTRIES || few_have_changed(s, read, reader) ||
	       asked <= INLINE_MESSAGES_MAX;
}

/* The reader of the messages, from the state as it is now. Is it work for a thread? */
static int message_reader(struct partition *p, const struct sight *s, const Tm__Read *read,
			  bool *long_work, struct reader **ret)
{
	struct mailbox_pages *pin = pages_pin(s->pages);
	int rc = reader_new(&pin, read, p->owner->node->db->store, p->id, ret);

	if (rc != OK)
		return rc;
	*long_work = !concerns_few(s, read, *ret) || reader_needs_store(*ret);
	reader_look_up(*ret, p->owner->node->db->index, s->uidvalidity, s->account);
	reader_set_special_use(*ret, s->special_use);
	if (read->what_case != TM__READ__WHAT_SORT)
		return OK;
	if (*s->sorted == NULL)
		*s->sorted = sort_index_new();
	reader_sort_by(*ret, *s->sorted);
	return OK;
}

/* Another leader began the answer: has something gone since that is still asked for? */
static bool misses_some(const struct sight *s, const Tm__Read *read, struct arena *a)
{
	Tm__Vanished question = TM__VANISHED__INIT;
	struct uidset gone = { 0 };

	if (read->from == NULL || read->from->modseq == 0 || uids_asked(read)->len == 0)
		return false;
	question.since = read->from->modseq;
	question.uids = *uids_asked(read);
	ProtobufCBinaryData uids = read_vanished(&s->source, &question, a);
	bool some = uidset_decode(span_of(uids.data, uids.len), UINT32_MAX, &gone) == OK &&
		    gone.count > 0 && uidset_max(&gone) >= read->from->uid;

	uidset_free(&gone);
	return some;
}

/* What comes after the first frame: the rows from `rest` on (0: none), then the messages. */
static void read_on(struct partition *p, const struct sight *s, struct read_job *j, uint32_t rest)
{
	struct reader *reader = NULL;
	bool long_work = false;
	int rc = asks_messages(j) ? message_reader(p, s, j->read, &long_work, &reader) : OK;

	if (rc != OK) {
		reader_free(&reader);
		read_end(j, TM__OUTCOME__CANNOT, "Invalid request");
		return;
	}
	if (rest != 0) {
		struct mailbox_pages *pin = pages_pin(s->pages);

		reader = rows_reader_new(&pin, j->read->known, rest, &reader);
	}
	reader_asked_by(reader, reader_of(p, j->read));
	if (asks_messages(j) && misses_some(s, j->read, &p->owner->arena))
		reader_miss_some(reader);
	if (long_work && rest == 0 && j->read->what_case == TM__READ__WHAT_FETCH)
		read_begin_at_once(p, j, reader);
	else if (long_work || rest != 0)
		read_begin_run(p, j, reader);
	else
		read_inline(p, j, reader);
}

/* PERMANENTFLAGS follow the rights of who has not all: if these have changed, all names are said
 * again. */
static Tm__Changes *changes_for(const Tm__Read *read, const struct changes_source *source,
				unsigned rights, struct arena *a, uint32_t *rest)
{
	Tm__Known known = *read->known;

	if (!asker_is_guest(read->asker) && rights == RIGHTS_ALL)
		return read_changes(source, read->known, a, rest);
	if (known.seen != 0 && known.rights != rights)
		known.keywords_version = UINT32_MAX;
	Tm__Changes *changes = read_changes(source, &known, a, rest);

	changes->rights = rights;
	return changes;
}

/* Is something below it that who asks may see in a list? */
static bool has_children(const struct mailbox *m, const Tm__Asker *asker)
{
	char *below = g_strconcat(m->name, "/", NULL);
	bool found = false;

	for (GTreeNode *n = g_tree_lower_bound(m->account->by_name, below); n != NULL && !found;
	     n = g_tree_node_next(n)) {
		const struct mailbox *child = g_tree_node_value(n);

		if (!g_str_has_prefix(child->name, below))
			break;
		found = (mailbox_rights(child, asker) & RIGHT_LOOKUP) != 0;
	}
	g_free(below);
	return found;
}

/* Changes S..S' and what vanished, from the same state that the data come from. Returns the UID
 * from which rows are still to be told, or 0. */
static uint32_t first_frame(const struct partition *p, const struct mailbox *m,
			    const struct sight *s, const Tm__Read *read, struct arena *a,
			    Tm__ReadFrame *f)
{
	bool renumbered = read->uidvalidity != 0 && read->uidvalidity != m->uidvalidity;
	uint32_t rest = 0;

	tm__read_frame__init(f);
	f->mailbox = m->id.v;
	f->highestmodseq = s->pages->counters.highestmodseq;
	if (read->known != NULL)
		f->changes =
			changes_for(read, &s->source, mailbox_rights(m, read->asker), a, &rest);
	if (f->changes != NULL && read->known->seen != 0)
		f->changes->renumbered = renumbered;
	if (f->changes != NULL && read->known->seen == 0 && m->former != NULL) {
		f->changes->former = (uint32_t *)(void *)m->former->data;
		f->changes->n_former = m->former->len;
	}
	if (f->changes != NULL && read->known->want_place) {
		f->changes->special_use =
			asker_is_guest(read->asker) ? 0 : m->special_use & USE_SHOWN;
		f->changes->has_children = has_children(m, read->asker);
	}
	if (f->changes != NULL)
		read_changed_notes(s->pages, read->known, node_reader(p->owner->node, read->asker),
				   f->changes, a);
	if (read->vanished != NULL && !renumbered) {
		f->has_vanished = true;
		f->vanished = read_vanished(&s->source, read->vanished, a);
	}
	return rest;
}

static void read_mailbox(struct partition *p, struct mailbox *m, struct read_job *j)
{
	Tm__ReadFrame f;
	Tm__ReadPosition position = TM__READ_POSITION__INIT;
	struct sight s = sight_of(p, m, j->read);
	uint32_t rest = first_frame(p, m, &s, j->read, &p->owner->arena, &f);

	position.changes_told = rest == 0;
	position.modseq = f.highestmodseq;
	f.position = &position;
	f.end = !asks_messages(j) && rest == 0;
	bool more = !f.end;

	if (f.end || f.changes != NULL || f.has_vanished) {
		j->credits++; /* the first frame is free */
		read_send_frame(j, &f);
	}
	arena_reset(&p->owner->arena);
	if (more)
		read_on(p, &s, j, rest);
}

bool read_changes_now(struct partition *p, const Tm__Read *read, struct arena *a,
		      Tm__ReadFrame *ret, uint64_t *view)
{
	const struct account *account = accounts_find(&p->accounts, read->account);

	if (read->what_case != TM__READ__WHAT__NOT_SET || partition_leads_not(p) || p->stopped ||
	    !partition_recovered(p) || partition_answers_until(p) != UINT64_MAX)
		return false;
	if (account == NULL || account->state == ACCOUNT_LOADING ||
	    account_access(account, read) != TM__OUTCOME__DONE)
		return false;
	struct mailbox *m = read_mailbox_asked(account, read);

	if (mailbox_access(m, read) != TM__OUTCOME__DONE || !m->loaded ||
	    read_needs_own(p, m, reader_of(p, read)))
		return false;
	struct sight s = sight_of(p, m, read);
	bool whole = first_frame(p, m, &s, read, a, ret) == 0;

	ret->end = true;
	*view = s.pages == m->pages ? READER_ALL : reader_of(p, read);
	return whole;
}

/* ---- which of them ---- */

bool read_needs_own(struct partition *p, struct mailbox *m, uint64_t reader)
{
	if (m->pages->counters.given == 0)
		return false; /* nobody has */
	struct own_state *o = own_find(m->own, reader);

	if (o == NULL)
		o = own_add(&m->own, reader);
	o->used_ms = m->used_ms;
	if (!o->loaded)
		load_own(p, m, o);
	return !o->loaded;
}

static bool find_mailbox(struct partition *p, struct account *a, struct read_job *j)
{
	struct mailbox *m = read_mailbox_asked(a, j->read);

	if (refuse(j, mailbox_access(m, j->read)))
		return true;
	m->used_ms = owner_now_ms(p->owner);
	if (!m->loaded) {
		load_mailbox(p, m);
		return false;
	}
	if (read_needs_own(p, m, reader_of(p, j->read)))
		return false;
	read_mailbox(p, m, j);
	return true;
}

/* Only the server itself asks for that. */
static void begin_history(struct partition *p, const struct account *a, struct read_job *j)
{
	const struct db *db = p->owner->node->db;

	if (j->read->asker != NULL)
		read_end(j, TM__OUTCOME__NO_PERMISSION, "");
	else
		read_begin_run(
			p, j,
			history_reader_new(j->read->history, a->id, db->store, db->flusher, p->id));
}

static void begin_audit(struct partition *p, account_id account, struct read_job *j)
{
	const struct db *db = p->owner->node->db;
	const Tm__ReadAudit *query = account.v != 0 ? j->read->audit : j->read->audit_scan;

	read_begin_run(p, j, audit_reader_new(query, account, db->store, db->flusher, p->id));
}

static void begin_accounts(struct partition *p, struct read_job *j)
{
	const struct db *db = p->owner->node->db;

	if (j->read->accounts->loaded_queues)
		read_loaded_queues(p, j);
	else if (!read_found_member(p, j))
		read_begin_run(p, j,
			       accounts_reader_new(j->read->accounts, db->store, db->flusher,
						   node_quotas(p->owner->node), p->accounts.domains,
						   p->id));
}

static void begin_guests(struct partition *p, struct read_job *j)
{
	const struct db *db = p->owner->node->db;

	read_begin_run(p, j, guests_reader_new(j->read->guests, db->store, db->flusher, p->id));
}

static void begin_body(struct partition *p, struct read_job *j)
{
	read_begin_run(p, j, body_reader_new(j->read->body, p->owner->node->db->store, p->id));
}

static void begin_chunk(struct partition *p, struct read_job *j)
{
	read_begin_run(p, j, chunk_reader_new(j->read->chunk, p->owner->node->db->store, p->id));
}

/* `a` is NULL for the scopes that need no account. */
static bool dispatch(struct partition *p, struct account *a, struct read_job *j)
{
	READ_RETURN_COLUMN(j->read, READ_ANSWER);
}

/* False: it has to wait for a load. */
static bool answer(struct partition *p, struct read_job *j)
{
	struct account *a;

	if (j->run != NULL) { /* waits_for_proof() */
		read_tell_frame(j->run);
		return true;
	}
	if (j->cancelled) {
		read_end(j, TM__OUTCOME__DONE, "Cancelled");
		return true;
	}
	enum read_scope scope = read_scope_of(j->read);

	if (scope == READ_OF_PARTITION || scope == READ_OF_BODY || scope == READ_OF_DIRECTORY)
		return dispatch(p, NULL, j);
	if (standby_feed_phase(p) == TM__SITE_PHASE__SITE_RETIRED) { /* SB7 */
		read_end(j, TM__OUTCOME__UNAVAILABLE, "Mail has moved to another site");
		return true;
	}
	a = partition_account(p, j->read->account);
	if (a->state == ACCOUNT_LOADING) {
		load_account(p, a);
		return false;
	}
	return read_refuses_name(p, a, j) || refuse(j, account_access(a, j->read)) ||
	       dispatch(p, a, j);
}

int partition_offer_read(struct partition *p, struct read_job *j)
{
	if (p->reads_waiting >= PARTITION_WAITING_MAX_OPS)
		return ERR_BUSY;
	p->reads_waiting++;
	counter_add(p->owner->node->reads, 1);
	j->run = NULL;
	j->came_ms = p->owner->node->peers == NULL ? 0 : clock_boot_ms();
	read_push(p, j);
	owner_ready(p->owner, p);
	return OK;
}

/* Many sessions of one account may each request a long list. The reads that are left after this
 * time wait for the next turn of the loop, so that other clients are served in between. */
enum { TURN_SLICE_MILLISECONDS = 5 };

void read_turn(struct partition *p)
{
	struct read_job *list = p->reads_first;

	if (partition_leads_not(p) || p->stopped) {
		p->reads_first = NULL;
		while (list != NULL) {
			struct read_job *j = list;

			list = j->next;
			p->reads_waiting--;
			read_drop(j);
			if (partition_leads_not(p))
				read_send_elsewhere(p, j);
			else
				read_end(j, TM__OUTCOME__UNAVAILABLE,
					 "The mailbox store is damaged");
		}
		return;
	}
	if (list == NULL || !partition_recovered(p))
		return;
	uint64_t until = partition_answers_until(p);
	uint64_t slice_end_ms = clock_boot_ms() + TURN_SLICE_MILLISECONDS;
	bool unproven = false, is_slice_over = false;

	p->reads_first = NULL;
	while (list != NULL) {
		struct read_job *j = list;

		list = j->next;
		if (j->came_ms > until) {
			read_push(p, j);
			unproven = true;
			continue;
		}
		if (is_slice_over) {
			read_push(p, j);
			owner_ready(p->owner, p);
			continue;
		}
		p->reads_waiting--;
		if (!answer(p, j)) {
			p->reads_waiting++;
			j->next = p->parked_reads;
			p->parked_reads = j;
		}
		is_slice_over = list != NULL && clock_boot_ms() >= slice_end_ms;
	}
	if (unproven)
		partition_ask_round(p);
}

void read_unpark(struct partition *p)
{
	while (p->parked_reads != NULL) {
		struct read_job *j = p->parked_reads;

		p->parked_reads = j->next;
		read_push(p, j);
	}
}

static void take_expired(struct read_job **first, uint64_t now_ms, struct read_job **expired)
{
	for (struct read_job **at = first; *at != NULL;) {
		struct read_job *j = *at;

		if (j->expires_ms > now_ms && !j->cancelled) {
			at = &j->next;
			continue;
		}
		*at = j->next;
		j->next = *expired;
		*expired = j;
	}
}

void read_expire(struct partition *p, uint64_t now_ms)
{
	struct read_job *expired = NULL;

	take_expired(&p->parked_reads, now_ms, &expired);
	take_expired(&p->reads_first, now_ms, &expired);
	for (p->reads_last = p->reads_first; p->reads_last != NULL && p->reads_last->next != NULL;)
		p->reads_last = p->reads_last->next;
	while (expired != NULL) {
		struct read_job *j = expired;

		expired = j->next;
		p->reads_waiting--;
		read_drop(j);
		read_end(j, j->cancelled ? TM__OUTCOME__DONE : partition_refusal(p), "Timed out");
	}
}
