/* read_account.c: reads that need no messages: an account's mailboxes, its row, its quota, and what
 * is noted at its mailboxes: annotations and rights. All are answered from memory, in one frame. */
#include "replication/partition/load.h"
#include "replication/partition/owner.h"
#include "replication/partition/read_private.h"
#include "replication/partition/shared.h"
#include "replication/transport/peer_protocol.h"
#include "storage/base/account_row.h"
#include "storage/base/metrics.h"
#include "storage/change/directory.h"
#include "storage/change/domain_rows.h"
#include "storage/change/implicit_parent.h"
#include "storage/change/kept.h"
#include "storage/change/metadata_list.h"
#include "storage/change/rights.h"
#include "storage/state/rows.h"

enum { SYSTEM_NAMES_MAX = 1000 }; /* of a partition, that are kept */

/* ---- quota ---- */

Tm__Quota *read_make_quota(struct partition *p, const struct account *a)
{
	struct arena *arena = &p->owner->arena;
	struct quota limits = quota_in_force(&a->quota, node_quotas(p->owner->node));
	Tm__Quota *q = arena_alloc(arena, sizeof(*q));

	tm__quota__init(q);
	q->bytes = a->usage.bytes;
	q->messages = a->usage.messages;
	q->mailboxes = g_hash_table_size(a->by_id) - kept_left_out(a);
	q->limits = quota_to_row(&limits, arena);
	q->own = quota_to_row(&a->quota, arena);
	return q;
}

/* Could what the read asks about, if it does, be added now? */
static bool has_room_for(const struct account *a, const struct quota_presets *presets,
			 const Tm__Read *read)
{
	struct quota limits = quota_in_force(&a->quota, presets);
	uint64_t bytes = read->room_for;
	uint64_t messages = read->room_messages == 0 ? 1 : read->room_messages;

	return bytes == 0 ||
	       (quota_has_room(limits.limit[QUOTA_BYTES], a->usage.bytes, bytes) &&
		quota_has_room(limits.limit[QUOTA_MESSAGES], a->usage.messages, messages));
}

/* ---- mailboxes ---- */

struct listing {
	const Tm__Asker *asker;
	uint64_t reader; /* the same, as node_reader() says it */
	struct arena *arena;
	Tm__MailboxList *list;
	const Tm__ListMailboxes *request;
	uint64_t since; /* only what an entry of the log above it changed; 0: all */
};

static bool is_named(const struct listing *l)
{
	return l->request->only != NULL && l->request->only[0] != '\0';
}

static bool is_asked_for(const struct listing *l, const struct mailbox *m)
{
	return l->since == 0 || m->changed.v > l->since;
}

/* As he sees it: take_own() has been there. */
static struct mailbox_counters counters_for(const struct mailbox *m, uint64_t reader)
{
	const struct own_state *o = own_find(m->own, reader);
	struct mailbox_counters c = m->pages->counters;

	if (o != NULL && o->pages != NULL)
		return o->pages->counters;
	if (o != NULL && o->counted && !m->loaded) {
		c.unseen = (uint32_t)(c.unseen + o->count.unseen);
		if (o->count.highestmodseq > c.highestmodseq)
			c.highestmodseq = o->count.highestmodseq;
	}
	return c;
}

static gboolean list_mailbox(gpointer key, gpointer value, gpointer data)
{
	struct listing *l = data;
	const struct mailbox *m = value;

	(void)key;
	if (!is_asked_for(l, m))
		return FALSE;
	unsigned rights = mailbox_rights(m, l->asker);
	if ((rights & (is_named(l) ? RIGHTS_TO_KNOW : RIGHT_LOOKUP)) == 0)
		return FALSE;
	Tm__ListedMailbox *out = arena_alloc(l->arena, sizeof(*out));

	tm__listed_mailbox__init(out);
	out->row = mailbox_to_row(m, l->arena);
	out->rights = asker_is_guest(l->asker) || mailbox_is_kept(m) ? rights : 0;
	if (l->request->rights && !asker_is_guest(l->asker))
		out->others = m->rights;
	if (l->request->status && (rights & RIGHT_READ) != 0) {
		struct mailbox_counters c = counters_for(m, l->reader);

		out->counters = arena_alloc(l->arena, sizeof(*out->counters));
		counters_to_row(&c, out->counters);
	}
	l->list->mailboxes[l->list->n_mailboxes++] = out;
	return FALSE;
}

/* All that were asked for. */
static void list_mailboxes(const struct account *a, struct listing *l)
{
	size_t room = is_named(l) ? 1 : g_hash_table_size(a->by_id) + 1;
	struct mailbox *m = is_named(l) ? account_mailbox_named(a, l->request->only) : NULL;

	l->list->mailboxes = arena_alloc(l->arena, room * sizeof(*l->list->mailboxes));
	if (!is_named(l))
		g_tree_foreach(a->by_name, list_mailbox, l);
	else if (m != NULL)
		(void)list_mailbox(m->name, m, l);
	else
		l->list->is_implicit_parent =
			implicit_parent_is_usable(a, l->request->only, l->asker);
}

static gboolean list_subscription(gpointer key, gpointer value, gpointer data)
{
	Tm__MailboxList *list = data;

	(void)value;
	list->subscriptions[list->n_subscriptions++] = key;
	return FALSE;
}

static gboolean list_declined(gpointer key, gpointer value, gpointer data)
{
	Tm__MailboxList *list = data;

	(void)value;
	list->declined[list->n_declined++] = key;
	return FALSE;
}

static void list_subscriptions(const struct account *a, struct listing *l)
{
	size_t count = (size_t)g_tree_nnodes(a->subscriptions);

	l->list->subscriptions =
		arena_alloc(l->arena, (count + 1) * sizeof(*l->list->subscriptions));
	g_tree_foreach(a->subscriptions, list_subscription, l->list);
	count = (size_t)g_tree_nnodes(a->declined);
	l->list->declined = arena_alloc(l->arena, (count + 1) * sizeof(*l->list->declined));
	g_tree_foreach(a->declined, list_declined, l->list);
}

/* Whether there is room for a message, if the read asks that as well. */
static Tm__Outcome outcome_for(const struct partition *p, const struct account *a,
			       const struct read_job *j)
{
	bool room = has_room_for(a, node_quotas(p->owner->node), j->read);

	if (!room)
		counter_add(p->owner->node->over_quota, 1); /* there will be no op */
	return room ? TM__OUTCOME__DONE : TM__OUTCOME__OVER_QUOTA;
}

static gboolean list_owner(gpointer key, gpointer value, gpointer data)
{
	Tm__MailboxList *list = data;

	(void)value;
	list->owners[list->n_owners++] = key;
	return FALSE;
}

/* node_system_account() tries as many names as there are partitions: once for each identifier,
 * which is taken over. */
static struct account *system_account(struct partition *p, char *identifier)
{
	char *name = g_hash_table_lookup(p->system_names, identifier);

	if (name != NULL) {
		g_free(identifier);
		return partition_account(p, name);
	}
	if (g_hash_table_size(p->system_names) >= SYSTEM_NAMES_MAX)
		g_hash_table_remove_all(p->system_names);
	name = node_system_account(p->owner->node, p->id, identifier);
	g_hash_table_insert(p->system_names, identifier, name);
	return partition_account(p, name);
}

/* Who may have shared something with the account: with itself, with anyone, with its groups. False:
 * some are being loaded. */
static bool take_owners(struct partition *p, struct account *a, struct arena *arena,
			Tm__MailboxList *list)
{
	struct account *from[2 + ACCOUNT_GROUPS_MAX] = { a };
	size_t count = 1, total = (size_t)g_tree_nnodes(a->shares);
	bool there = true;

	for (size_t i = 0; i <= a->row->n_groups && i <= ACCOUNT_GROUPS_MAX; i++) {
		char *group =
			i == 0 ? g_strdup("anyone") : g_strconcat("$", a->row->groups[i - 1], NULL);
		struct account *one = system_account(p, group);

		if (one->state == ACCOUNT_LOADING) {
			load_account(p, one);
			there = false;
		}
		total += (size_t)g_tree_nnodes(one->shares);
		from[count++] = one;
	}
	list->owners = arena_alloc(arena, (total + 1) * sizeof(*list->owners));
	for (size_t i = 0; there && i < count; i++)
		g_tree_foreach(from[i]->shares, list_owner, list);
	return there;
}

/* How much he has read of it: the messages are not loaded for that. False: it is being counted. */
static bool is_counted(struct partition *p, struct mailbox *m, uint64_t reader)
{
	struct own_state *o = own_find(m->own, reader);

	if (o == NULL)
		o = own_add(&m->own, reader);
	o->used_ms = owner_now_ms(p->owner);
	if (!o->counted)
		load_own_count(p, m, o);
	return o->counted;
}

bool read_knows_own(struct partition *p, struct mailbox *m, uint64_t reader)
{
	if (!m->loaded)
		return is_counted(p, m, reader);
	m->used_ms = owner_now_ms(p->owner);
	return !read_needs_own(p, m, reader);
}

/* What he has read of mailboxes where that is his own. False: some is being loaded. */
static bool take_own(struct partition *p, struct account *a, const struct listing *l)
{
	GHashTableIter it;
	gpointer value;
	bool there = true;

	if (!l->request->status)
		return true;
	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		struct mailbox *m = value;

		if (m->pages->counters.given == 0 || !is_asked_for(l, m) ||
		    (mailbox_rights(m, l->asker) & RIGHT_READ) == 0 ||
		    (is_named(l) && strcmp(l->request->only, m->name) != 0))
			continue;
		there = read_knows_own(p, m, l->reader) && there;
	}
	return there;
}

/* Who has a list as of `since` needs only what changed, if that is known. After an accepted loss
 * the log may even end before it. */
static uint64_t since_when(const struct account *a, const Tm__ListMailboxes *what, uint64_t seq)
{
	bool known =
		what->since >= a->loaded.v && what->since <= seq && what->known == a->usage.listseq;

	return known ? what->since : 0;
}

/* Names fit an answer; who may do what with all these mailboxes may not. */
static void fit_others(Tm__MailboxList *list)
{
	if (tm__mailbox_list__get_packed_size(list) <= ACCOUNT_NAMES_MAX_BYTES)
		return;
	list->others_left_out = true;
	for (size_t i = 0; i < list->n_mailboxes; i++)
		list->mailboxes[i]->others = NULL;
}

bool read_make_list(struct partition *p, struct account *a, const struct read_job *j,
		    const Tm__ListMailboxes *what, Tm__MailboxList *ret)
{
	struct arena *arena = &p->owner->arena;
	uint64_t seq = p->apply_next.v - 1;
	struct listing l = { j->read->asker, node_reader(p->owner->node, j->read->asker),
			     arena,          ret,
			     what,           since_when(a, what, seq) };

	bool names = !asker_is_guest(j->read->asker) && !is_named(&l) && l.since == 0;
	bool shares = names && node_knows(p->owner->node, FEATURE_SHARING);

	if ((shares && !take_owners(p, a, arena, ret)) || !take_own(p, a, &l))
		return false;
	list_mailboxes(a, &l);
	if (l.request->rights)
		fit_others(ret);
	if (names)
		list_subscriptions(a, &l);
	ret->listseq = a->usage.listseq;
	ret->seq = seq;
	ret->only_changed = l.since != 0;
	return true;
}

/* By name, if `below` is. */
static char **names_below(GTree *names, char *const *below, size_t count, struct arena *arena,
			  size_t *ret_count)
{
	char **found = NULL;

	for (size_t i = 0; i < count; i++)
		for (GTreeNode *n = g_tree_lower_bound(names, below[i]);
		     n != NULL && g_str_has_prefix(g_tree_node_key(n), below[i]);
		     n = g_tree_node_next(n)) {
			found = arena_more(arena, found, *ret_count, sizeof(*found));
			found[(*ret_count)++] = g_tree_node_key(n);
		}
	return found;
}

bool read_make_sharing(struct partition *p, struct account *a, char *const *below, size_t count,
		       Tm__MailboxList *ret)
{
	struct arena *arena = &p->owner->arena;

	ret->subscriptions =
		names_below(a->subscriptions, below, count, arena, &ret->n_subscriptions);
	ret->declined = names_below(a->declined, below, count, arena, &ret->n_declined);
	ret->listseq = a->usage.listseq;
	return take_owners(p, a, arena, ret);
}

/* False: it has to wait for a load. */
bool read_list(struct partition *p, struct account *a, struct read_job *j)
{
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	Tm__MailboxList list = TM__MAILBOX_LIST__INIT;
	struct arena *arena = &p->owner->arena;

	if (!read_make_list(p, a, j, j->read->list, &list)) {
		arena_reset(arena);
		return false;
	}
	f.list = &list;
	if (list.n_mailboxes > 0)
		f.current_name = a->row->current_name;
	f.outcome = outcome_for(p, a, j);
	f.end = true;
	read_send_frame(j, &f);
	arena_reset(arena);
	return true;
}

/* The mailboxes that are called so, or stand below it. */
static void add_names(const struct account *a, const char *top, Tm__ReadFrame *f)
{
	char *below = g_strconcat(top, "/", NULL);
	const struct mailbox *m = account_mailbox_named(a, top);

	if (m != NULL && f->n_names < OWN_NAMES_MAX)
		f->names[f->n_names++] = m->name;
	for (GTreeNode *n = g_tree_lower_bound(a->by_name, below);
	     n != NULL && f->n_names < OWN_NAMES_MAX; n = g_tree_node_next(n)) {
		m = g_tree_node_value(n);
		if (!g_str_has_prefix(m->name, below))
			break;
		f->names[f->n_names++] = m->name;
	}
	g_free(below);
}

bool read_refuses_name(struct partition *p, const struct account *a, struct read_job *j)
{
	const Tm__Read *read = j->read;
	const char *name =
		read->what_case == TM__READ__WHAT_ACCOUNT_ROW ? read->account_row->name : "";
	bool exists = a->state == ACCOUNT_LOADED;

	if (name[0] == '\0' || (exists && account_answers_to(a->row, name)))
		return false;
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	struct arena *arena = &p->owner->arena;

	if (strcmp(name, read->account) == 0) {
		const Tm__DirectoryRow *row =
			directory_get(p->accounts.directory, name_row_key(arena, name), arena);

		f.name_row = row == NULL ? NULL : row->name;
		f.key_taken = exists;
	}
	f.outcome = TM__OUTCOME__NO_ACCOUNT;
	f.end = true;
	read_send_frame(j, &f);
	arena_reset(arena);
	return true;
}

static bool has_any_entry(const struct account *a, const Tm__ReadAccount *what)
{
	for (size_t i = 0; i < what->n_or_entries; i++)
		if (metadata_find(a->metadata, 0, READER_OWNER, what->or_entries[i]) != NULL)
			return true;
	return metadata_find(a->metadata, 0, READER_OWNER, what->entry) != NULL;
}

void read_account_row(const struct partition *p, struct account *a, struct read_job *j)
{
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	const Tm__ReadAccount *what = j->read->account_row;
	struct arena *arena = &p->owner->arena;

	if (what->n_below > 0)
		f.names = arena_alloc(arena, OWN_NAMES_MAX * sizeof(*f.names));
	for (size_t i = 0; i < what->n_below; i++)
		add_names(a, what->below[i], &f);
	f.has_entry = has_any_entry(a, what);
	f.account = a->row;
	f.outcome = outcome_for(p, a, j);
	f.end = true;
	read_send_frame(j, &f);
	arena_reset(arena);
}

void read_quota(struct partition *p, const struct account *a, struct read_job *j)
{
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	struct arena *arena = &p->owner->arena;

	f.quota = read_make_quota(p, a);
	f.end = true;
	read_send_frame(j, &f);
	arena_reset(arena);
}

void read_loaded_queues(struct partition *p, struct read_job *j)
{
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	Tm__AccountList list = TM__ACCOUNT_LIST__INIT;
	struct arena *arena = &p->owner->arena;
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, p->accounts.by_id);
	while (list.n_accounts < ACCOUNTS_PAGE_MAX && g_hash_table_iter_next(&it, NULL, &value)) {
		const struct account *a = value;

		if (!a->usage.is_queue)
			continue;
		Tm__ListedAccount *one = arena_alloc(arena, sizeof(*one));

		tm__listed_account__init(one);
		one->name = a->name;
		list.accounts = arena_more(arena, list.accounts, list.n_accounts, sizeof(one));
		list.accounts[list.n_accounts++] = one;
	}
	f.accounts = &list;
	f.end = true;
	read_send_frame(j, &f);
	arena_reset(arena);
}

/* Who may neither look it up nor read it is not told that it exists. */
static void end_unshared(struct read_job *j, unsigned rights)
{
	if ((rights & (RIGHT_LOOKUP | RIGHT_READ)) != 0)
		read_end(j, TM__OUTCOME__NO_PERMISSION, "");
	else
		read_end(j, TM__OUTCOME__NO_MAILBOX, "No such mailbox");
}

void read_metadata(struct partition *p, struct account *a, struct read_job *j)
{
	const Tm__ReadMetadata *what = j->read->metadata;
	bool of_mailbox = j->read->name[0] != '\0' && !what->everywhere;
	const struct mailbox *m = of_mailbox ? account_mailbox_named(a, j->read->name) : NULL;
	bool guest = asker_is_guest(j->read->asker);
	unsigned rights = m == NULL ? 0 : mailbox_rights(m, j->read->asker);
	Tm__ReadFrame f = TM__READ_FRAME__INIT;

	if (guest && !what->everywhere && !right_to_metadata(rights)) {
		end_unshared(j, rights);
		return;
	}
	if (of_mailbox && m == NULL) {
		read_end(j, TM__OUTCOME__NO_MAILBOX, "No such mailbox");
		return;
	}
	f.metadata = metadata_list(a, m, j->read->asker, what, &p->owner->arena);
	f.current_name = a->row->current_name;
	f.end = true;
	if (f.metadata == NULL)
		end_unshared(j, 0);
	else
		read_send_frame(j, &f);
	arena_reset(&p->owner->arena);
}

void read_rights(const struct account *a, struct read_job *j)
{
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	Tm__RightsAnswer answer = TM__RIGHTS_ANSWER__INIT;
	const Tm__ReadRights *what = j->read->rights;
	const struct mailbox *m = read_mailbox_asked(a, j->read);
	bool of_account = j->read->asker == NULL; /* the server wants to know */

	answer.mine = m == NULL ? 0 : mailbox_rights(m, j->read->asker);
	if (!of_account && (answer.mine & RIGHTS_TO_KNOW) == 0) {
		read_end(j, TM__OUTCOME__NO_MAILBOX, "No such mailbox");
		return;
	}
	if ((answer.mine & RIGHT_ADMINISTER) != 0)
		answer.row = m->rights;
	if (what->identifier[0] != '\0')
		answer.anywhere = account_gives(a, what->identifier, what->account);
	answer.account = a->id.v;
	answer.listseq = a->usage.listseq;
	f.rights = &answer;
	f.current_name = a->row->current_name;
	f.end = true;
	read_send_frame(j, &f);
}

/* ---- who is in a group ---- */

static void send_member(struct read_job *j, Tm__AccountRow *row)
{
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	Tm__AccountList list = TM__ACCOUNT_LIST__INIT;
	Tm__ListedAccount one = TM__LISTED_ACCOUNT__INIT, *all = &one;

	one.name = row->name;
	one.n_groups = row->n_groups;
	one.groups = row->groups;
	list.n_accounts = 1;
	list.accounts = &all;
	f.accounts = &list;
	f.end = true;
	read_send_frame(j, &f);
}

/* Whoever was put into it a moment ago is in memory, and perhaps not in the store yet. */
bool read_found_member(struct partition *p, struct read_job *j)
{
	GHashTableIter it;
	gpointer value;

	if (j->read->accounts->group[0] == '\0')
		return false;
	g_hash_table_iter_init(&it, p->accounts.by_name);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct account *a = value;

		if (a->row != NULL && row_in_group(a->row, j->read->accounts->group)) {
			send_member(j, a->row);
			return true;
		}
	}
	return false;
}
