/* followed_names.c: from one list of an account's names to the next: which mailboxes are new, gone
 * or renamed, and which subscriptions have changed (RFC 5465 5.4, 5.5). Mailboxes are known by
 * their ids, so a RENAME is told as one, however late.
 *
 * All is said as it is now. First what was renamed, with the old name; then each other name of
 * which something has changed, once. So a client ends with the right names, whatever happened
 * between. */
#include "server/imap/session/followed.h"
#include "server/imap/session/place.h"
#include "storage/base/bisect.h"
#include "storage/base/name_style.h"
#include "storage/base/names.h"
#include "storage/base/right_bits.h"
#include "storage/base/special_use.h"

#include <glib.h>
#include <stdlib.h>

struct comparing {
	struct followed *f;
	struct followed_mailbox *old; /* by name */
	size_t old_count;
	struct followed_mailbox **heirs;         /* what became of each; NULL: it is gone */
	const struct followed_mailbox **origins; /* the same backwards; NULL: it is new */
	GPtrArray *affected;                     /* const char *: names */
	GPtrArray *renamed, *leaving;            /* the same, old ones; find_leaving() */
	struct arena *arena;
};

/* ---- LIST ---- */

static bool is_subscribed(const struct followed *f, const char *full)
{
	return names_have(f->own->subscriptions, f->own->subscription_count, full);
}

static bool has_children(const struct followed *f, const char *name)
{
	unsigned names = f->session->parser.dialect.names;

	if (f == f->own && (names & NAMES_BELOW_INBOX) != 0 && strcmp(name, "INBOX") == 0)
		return f->count > 1; /* all others stand below it */
	char *below = g_strconcat(name, "/", NULL);
	struct bisect b = bisect_all(f->count);

	while (bisect_next(&b))
		bisect_go(&b, strcmp(f->at[b.at].name, below) < 0);
	bool has = b.lo < f->count && g_str_has_prefix(f->at[b.lo].name, below);

	g_free(below);
	return has;
}

static void put_attribute(struct buf *out, const char *name)
{
	if (out->at[out->bytes - 1] != '(')
		buf_putc(out, ' ');
	buf_puts(out, name);
}

void followed_put_list(const struct followed *f, const char *name, const char *old)
{
	const struct followed_mailbox *m = followed_find(f, name);
	struct buf *out = session_out(f->session);
	bool children = has_children(f, name);
	struct buf full = { 0 };
	struct span as_told = followed_full_name(f, name, &full);

	buf_puts(out, "* LIST (");
	if (m == NULL)
		put_attribute(out, children ? "\\NonExistent \\Noselect" : "\\NonExistent");
	if (f != f->own && (m == NULL || !m->readable)) /* it may be there, or not */
		put_attribute(out, "\\NoAccess");
	if (is_subscribed(f, arena_strdup(&f->session->command->arena, as_told)))
		put_attribute(out, "\\Subscribed");
	if (m != NULL || children)
		put_attribute(out, children ? "\\HasChildren" : "\\HasNoChildren");
	if (m != NULL && m->uses != 0) {
		put_attribute(out, "");
		special_use_put(out, m->uses);
	}
	buf_puts(out, ") ");
	session_put_separator(f->session);
	buf_putc(out, ' ');
	session_put_name(f->session, as_told);
	if (old != NULL) {
		buf_puts(out, " (\"OLDNAME\" (");
		session_put_name(f->session, followed_full_name(f, old, &full));
		buf_puts(out, "))");
	}
	buf_puts(out, "\r\n");
	buf_free(&full);
}

/* ---- what is wanted ---- */

static unsigned wants_full(const struct followed *f, struct span full, bool subscribed)
{
	bool declined =
		f != f->own && place_is_declined(f->own->declined, f->own->declined_count, full);

	return declined ? 0 : notify_filter_of(f->filter, full, f == f->own, subscribed);
}

unsigned followed_wants(const struct followed *f, const char *name)
{
	struct buf full = { 0 };
	struct span as_told = followed_full_name(f, name, &full);
	bool subscribed = notify_filter_wants_subscribed(f->filter) &&
			  is_subscribed(f, arena_strdup(&f->session->command->arena, as_told));
	unsigned events = wants_full(f, as_told, subscribed);

	buf_free(&full);
	return events;
}

/* Is it told that it comes and goes? Of others' mailboxes that is also whether one may know them
 * (5.9), for whatever reason they are watched. */
static bool wants_name(const struct followed *f, unsigned events)
{
	return f == f->own ? (events & NOTIFY_MAILBOX_NAME) != 0 : events != 0;
}

/* ---- comparing ---- */

static void add(struct comparing *c, const char *name)
{
	g_ptr_array_add(c->affected, (gpointer)(uintptr_t)name);
}

/* One that is new or gone concerns the level above it, too. */
static void add_with_parent(struct comparing *c, const struct followed_mailbox *m)
{
	const char *slash = strrchr(m->name, '/');

	if (wants_name(c->f, m->events))
		add(c, m->name);
	if (slash == NULL)
		return;
	const char *parent = arena_strdup(c->arena, span_of(m->name, (size_t)(slash - m->name)));

	if ((followed_wants(c->f, parent) & NOTIFY_MAILBOX_NAME) != 0)
		add(c, parent);
}

static struct followed_mailbox *find_old(const struct comparing *c, const char *name)
{
	const struct followed was = { .at = c->old, .count = c->old_count };

	return followed_find(&was, name);
}

/* The mailbox above it with which it was renamed, or itself. */
static const struct followed_mailbox *leader_of(const struct comparing *c,
						const struct followed_mailbox *from)
{
	const char *to = c->heirs[from - c->old]->name;
	const struct followed_mailbox *leader = from;
	char *above = arena_strdup(c->arena, span_str(from->name));

	for (char *slash = strrchr(above, '/'); slash != NULL; slash = strrchr(above, '/')) {
		const char *rest = from->name + (slash - above);

		*slash = '\0';
		const struct followed_mailbox *m = find_old(c, above);
		const struct followed_mailbox *heir = m == NULL ? NULL : c->heirs[m - c->old];

		if (heir != NULL && strcmp(heir->name, above) != 0 &&
		    g_str_has_prefix(to, heir->name) && strcmp(to + strlen(heir->name), rest) == 0)
			leader = m;
	}
	return leader;
}

static bool is_renamed(const struct comparing *c, size_t old)
{
	return c->heirs[old] != NULL && strcmp(c->heirs[old]->name, c->old[old].name) != 0;
}

/* Those that are gone, and those that were renamed, but for what only went along. */
static void find_leaving(struct comparing *c)
{
	for (size_t i = 0; i < c->old_count; i++) {
		bool renamed = is_renamed(c, i) && leader_of(c, &c->old[i]) == &c->old[i];

		if (renamed)
			g_ptr_array_add(c->renamed, c->old[i].name);
		if (renamed || c->heirs[i] == NULL)
			g_ptr_array_add(c->leaving, c->old[i].name);
	}
}

/* Of names in order: is there one that is `name` with `behind` at its end, or begins so? */
static bool has_name(const GPtrArray *names, const char *name, const char *behind, bool begins)
{
	char *wanted = g_strconcat(name, behind, NULL);
	struct bisect b = bisect_all(names->len);

	while (bisect_next(&b))
		bisect_go(&b, strcmp(g_ptr_array_index(names, b.at), wanted) < 0);
	const char *found = b.lo < names->len ? g_ptr_array_index(names, b.lo) : NULL;
	bool has = found != NULL &&
		   (begins ? g_str_has_prefix(found, wanted) : strcmp(found, wanted) == 0);

	g_free(wanted);
	return has;
}

/* May a client that follows it by "all below the old name is below the new one" go wrong, because
 * something else left the one place or the other meanwhile? */
static bool is_entangled(const struct comparing *c, const char *from, const char *to)
{
	return has_name(c->leaving, from, "/", true) || has_name(c->renamed, to, "", false) ||
	       has_name(c->renamed, to, "/", true);
}

/* As one that is gone and one that is new, with all its numbers. */
static void tell_apart(struct comparing *c, const struct followed_mailbox *from,
		       struct followed_mailbox *to)
{
	if (wants_name(c->f, from->events))
		add(c, from->name);
	if (wants_name(c->f, to->events))
		add(c, to->name);
	if ((to->events & NOTIFY_OF_MESSAGES) != 0 && to->told)
		to->owed = STATUS_MESSAGES | STATUS_UIDNEXT | STATUS_UIDVALIDITY | STATUS_UNSEEN |
			   (c->f->session->aware ? STATUS_HIGHESTMODSEQ : 0);
	c->f->owes = c->f->owes || to->owed != 0;
}

static void compare_renamed(struct comparing *c, const struct followed_mailbox *from,
			    struct followed_mailbox *to)
{
	const struct followed_mailbox *leader = leader_of(c, from);
	const char *leads_to = c->heirs[leader - c->old]->name;

	if (is_entangled(c, leader->name, leads_to)) {
		tell_apart(c, from, to);
	} else if (leader == from && wants_name(c->f, from->events | to->events)) {
		followed_put_list(c->f, to->name, from->name);
		if (followed_find(c->f, from->name) != NULL)
			add(c, from->name); /* another is called so by now */
	}
}

/* A new one in the place of one that is gone: the client knows that one's numbers. */
static void replace(struct comparing *c, struct followed_mailbox *m)
{
	const struct followed_mailbox *was = find_old(c, m->name);

	if (was == NULL || c->heirs[was - c->old] != NULL || !was->told)
		return;
	m->now = was->now;
}

static void compare_mailboxes(struct comparing *c)
{
	find_leaving(c);
	for (size_t i = 0; i < c->old_count; i++)
		if (c->heirs[i] == NULL)
			add_with_parent(c, &c->old[i]);
	for (size_t i = 0; i < c->f->count; i++) {
		struct followed_mailbox *m = &c->f->at[i];
		const struct followed_mailbox *from = c->origins[i];

		if (from == NULL) {
			add_with_parent(c, m);
			replace(c, m);
		} else if (strcmp(from->name, m->name) != 0) {
			compare_renamed(c, from, m);
		} else if (from->readable != m->readable && m->events != 0) {
			add(c, m->name);
		}
	}
}

/* ---- subscriptions ---- */

/* One's own mailboxes are described here; of others' it has to be known what they are now. */
static void add_subscription(struct comparing *c, const char *name)
{
	struct session *s = c->f->session;
	struct place p = place_of(s, span_str(name), c->arena);
	bool own = p.account == s->dialog.who.account;

	if ((notify_filter_of(c->f->filter, span_str(name), own, true) &
	     NOTIFY_SUBSCRIPTION_CHANGE) == 0)
		return;
	if (own) {
		add(c, p.name);
		return;
	}
	size_t n = c->f->elsewhere == NULL ? 0 : g_strv_length(c->f->elsewhere);

	c->f->elsewhere = g_renew(char *, c->f->elsewhere, n + 2);
	c->f->elsewhere[n] = g_strdup(name);
	c->f->elsewhere[n + 1] = NULL;
}

/* Both are sorted. */
static void compare_subscriptions(struct comparing *c, char **old)
{
	char **new = c->f->subscriptions;

	while (*old != NULL || *new != NULL) {
		int rc = *old == NULL ? 1 : *new == NULL ? -1 : strcmp(*old, *new);

		if (rc != 0)
			add_subscription(c, rc < 0 ? *old : *new);
		old += rc <= 0;
		new += rc >= 0;
	}
}

/* ---- a new list ---- */

static struct followed_mailbox *origin_of(const struct comparing *c, GHashTable *by_id,
					  const Tm__MailboxRow *row)
{
	struct followed_mailbox *m = g_hash_table_lookup(by_id, &row->id);

	if (m != NULL)
		return m;
	m = find_old(c, row->name); /* this session made it, and did not hear its number */
	return m != NULL && m->id == 0 ? m : NULL;
}

static void take_mailbox(struct comparing *c, GHashTable *by_id, size_t i,
			 const Tm__ListedMailbox *from)
{
	struct followed_mailbox *m = &c->f->at[i], *was = origin_of(c, by_id, from->row);

	c->origins[i] = was;
	if (was != NULL) {
		*m = *was;
		c->heirs[was - c->old] = m;
	} else { /* as it was made (rule Q1): what it has since is news */
		m->now = (struct mailbox_numbers){ 1, from->row->uidvalidity, 1, 0, 0 };
		m->told = c->f->seq != 0;
	}
	m->name = g_strdup(from->row->name);
	m->id = from->row->id;
	m->uses = from->rights == 0 ? (uint16_t)from->row->special_use : 0;
	m->readable = from->counters != NULL;
	m->events = (uint8_t)followed_wants(c->f, m->name);
	if (was != NULL && (was->events & NOTIFY_OF_MESSAGES) == 0)
		m->told = false;
}

static void take_mailboxes(struct comparing *c, const Tm__MailboxList *list)
{
	GHashTable *by_id = g_hash_table_new(g_int64_hash, g_int64_equal);

	for (size_t i = 0; i < c->old_count; i++)
		if (c->old[i].id != 0)
			g_hash_table_insert(by_id, &c->old[i].id, &c->old[i]);
	c->f->at = g_new0(struct followed_mailbox, list->n_mailboxes);
	c->f->count = list->n_mailboxes;
	for (size_t i = 0; i < list->n_mailboxes; i++)
		take_mailbox(c, by_id, i, list->mailboxes[i]);
	g_hash_table_destroy(by_id);
}

static void tell_affected(const struct comparing *c)
{
	const char *last = NULL;

	names_sort((char **)c->affected->pdata, c->affected->len);
	for (guint i = 0; i < c->affected->len; i++) {
		const char *name = g_ptr_array_index(c->affected, i);

		if (last == NULL || strcmp(last, name) != 0)
			followed_put_list(c->f, name, NULL);
		last = name;
	}
}

/* The first time nothing is news, but which of those that are watched cannot be (3.1). */
static void find_unreadable(struct comparing *c)
{
	for (size_t i = 0; i < c->f->count; i++)
		if (!c->f->at[i].readable && c->f->at[i].events != 0)
			add(c, c->f->at[i].name);
}

static size_t name_bytes(const struct followed *f)
{
	const size_t overhead = 4 * sizeof(char *); /* of an allocation and its pointer */
	size_t bytes = f->count * sizeof(*f->at);

	for (size_t i = 0; i < f->count; i++)
		bytes += strlen(f->at[i].name) + overhead;
	for (size_t i = 0; i < f->subscription_count; i++)
		bytes += strlen(f->subscriptions[i]) + overhead;
	for (size_t i = 0; i < f->declined_count; i++)
		bytes += strlen(f->declined[i]) + overhead;
	return bytes;
}

void followed_take_names(struct followed *f, const Tm__MailboxList *list)
{
	char **subscriptions = f->subscriptions;
	struct comparing c = { .f = f,
			       .old = f->at,
			       .old_count = f->count,
			       .affected = g_ptr_array_new(),
			       .renamed = g_ptr_array_new(),
			       .leaving = g_ptr_array_new(),
			       .arena = &f->session->command->arena };

	c.heirs = g_new0(struct followed_mailbox *, c.old_count);
	c.origins = g_new0(const struct followed_mailbox *, list->n_mailboxes);
	if (f == f->own) {
		f->subscriptions = names_copy(list->subscriptions, list->n_subscriptions);
		f->subscription_count = list->n_subscriptions;
		g_strfreev(f->declined);
		f->declined = names_copy(list->declined, list->n_declined);
		f->declined_count = list->n_declined;
	}
	take_mailboxes(&c, list);
	f->name_bytes = name_bytes(f);
	if (f->seq == 0)
		find_unreadable(&c);
	else
		compare_mailboxes(&c);
	if (subscriptions != NULL)
		compare_subscriptions(&c, subscriptions);
	tell_affected(&c);
	f->filtered = true; /* what is wanted for the first time was told now */
	g_ptr_array_free(c.affected, TRUE);
	g_ptr_array_free(c.renamed, TRUE);
	g_ptr_array_free(c.leaving, TRUE);
	g_free(c.heirs);
	g_free(c.origins);
	followed_free_names(c.old, c.old_count);
	g_strfreev(subscriptions);
}

/* ---- what the session did itself ---- */

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct followed_mailbox *)a)->name,
		      ((const struct followed_mailbox *)b)->name);
}

void followed_own_created(struct followed *f, const char *name, uint64_t id, uint32_t uidvalidity)
{
	if (followed_find(f, name) != NULL)
		return;
	f->at = g_renew(struct followed_mailbox, f->at, f->count + 1);
	f->at[f->count++] = (struct followed_mailbox){
		.name = g_strdup(name),
		.id = id,
		.now = { 1, uidvalidity, 1, 0, 0 },
		.events = (uint8_t)followed_wants(f, name),
		.readable = true,
		.told = id != 0,
	};
	qsort(f->at, f->count, sizeof(*f->at), by_name);
}

void followed_own_deleted(struct followed *f, const char *name)
{
	struct followed_mailbox *m = followed_find(f, name);

	if (m == NULL)
		return;
	g_free(m->name);
	memmove(m, m + 1, (size_t)(f->at + --f->count - m) * sizeof(*m));
}

void followed_own_renamed(struct followed *f, const char *from, const char *to)
{
	size_t n = strlen(from);

	for (size_t i = 0; i < f->count; i++) {
		struct followed_mailbox *m = &f->at[i];

		if (strncmp(m->name, from, n) != 0 || (m->name[n] != '\0' && m->name[n] != '/'))
			continue;
		char *name = g_strconcat(to, m->name + n, NULL);

		g_free(m->name);
		m->name = name;
	}
	if (f->count > 0)
		qsort(f->at, f->count, sizeof(*f->at), by_name);
}

void followed_own_subscribed(struct followed *f, const char *name, bool on)
{
	char **all = f->subscriptions;
	size_t n = f->subscription_count, i = 0;

	if (all == NULL)
		return;
	while (i < n && strcmp(all[i], name) != 0)
		i++;
	if (on && i == n) {
		f->subscriptions = all = g_renew(char *, all, n + 2);
		all[n] = g_strdup(name);
		all[n + 1] = NULL;
		f->subscription_count++;
		names_sort(all, n + 1);
	} else if (!on && i < n) {
		g_free(all[i]);
		memmove(&all[i], &all[i + 1], (n - i) * sizeof(*all));
		f->subscription_count--;
	}
}
