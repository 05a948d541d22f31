#include "storage/change/guest_view.h"

#include "storage/base/names.h"
#include "storage/change/kept.h"
#include "storage/change/rights.h"

#include <xxhash.h>

/* ---- what is seen ---- */

/* Without `l` LIST does not show it, nor if it is declined (rule H12). */
static unsigned listed_rights(const char *name, const Tm__RightsRow *row, const Tm__Asker *who)
{
	unsigned rights = rights_of(row, who);

	if ((rights & RIGHT_LOOKUP) == 0 ||
	    names_have_level(who->declined, who->n_declined, span_str(name)))
		return 0;
	return rights;
}

unsigned view_rights(const struct mailbox *m, const Tm__Asker *who)
{
	if (mailbox_is_kept(m))
		return 0;
	if (!asker_is_guest(who))
		return RIGHTS_ALL;
	if (who->owner != 0 && who->owner != m->account->id.v)
		return 0;
	return listed_rights(m->name, m->rights, who);
}

bool view_reads(const struct mailbox *m, const Tm__Asker *who)
{
	return (view_rights(m, who) & RIGHT_READ) != 0;
}

bool view_may_have_mail(const struct mailbox *m, const Tm__Asker *who)
{
	const struct mailbox_counters *has = &mailbox_now(m)->counters;

	return has->exists > has->deleted || !view_reads(m, who);
}

static bool any_mailbox(const struct account *a, const Tm__Asker *who,
			bool (*fits)(unsigned rights))
{
	GHashTableIter it;
	gpointer value;

	if (!asker_is_guest(who))
		return true;
	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value))
		if (fits(view_rights(value, who)))
			return true;
	return false;
}

static bool is_seen(unsigned rights)
{
	return rights != 0;
}

static bool may_change(unsigned rights)
{
	const unsigned remove = RIGHT_DELETE | RIGHT_EXPUNGE;
	bool of_mail = (rights & (RIGHT_SEEN | RIGHT_WRITE)) != 0 || (rights & remove) == remove;

	return (of_mail && (rights & RIGHT_READ) != 0) ||
	       (rights & (RIGHT_INSERT | RIGHT_CREATE | RIGHT_DELETE_MAILBOX)) != 0;
}

bool view_is_open(const struct account *a, const Tm__Asker *who)
{
	return any_mailbox(a, who, is_seen);
}

bool view_is_read_only(const struct account *a, const Tm__Asker *who)
{
	return !any_mailbox(a, who, may_change);
}

/* A mail that moves may be new to a guest. */
uint64_t view_arrived(const struct account *a, const Tm__Asker *who)
{
	uint64_t highest = 0;
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct mailbox *m = value;

		if (view_reads(m, who))
			highest = MAX(highest, asker_is_guest(who) ? m->entered : m->arrived);
	}
	return highest;
}

/* ---- states ---- */

static const struct mailbox_counters *counters_of(const struct mailbox *m, const struct guest *g)
{
	return &(g->in_batch ? mailbox_now(m) : m->pages)->counters;
}

bool guest_needs_own(const struct mailbox *m, const struct guest *g)
{
	const struct mailbox_counters *c = counters_of(m, g);

	return c->given > c->highestmodseq && view_reads(m, g->asker);
}

/* The guest's HIGHESTMODSEQ (rule H11). */
static uint64_t newest_of(const struct mailbox *m, const struct guest *g)
{
	const struct own_state *o = own_find(m->own, g->reader);
	uint64_t common = counters_of(m, g)->highestmodseq;

	if (o == NULL)
		return common;
	const struct mailbox_pages *own = g->in_batch && o->work != NULL ? o->work : o->pages;

	if (own != NULL)
		return MAX(common, own->counters.highestmodseq);
	return o->counted && !m->loaded ? MAX(common, o->count.highestmodseq) : common;
}

/* These are added up, so their order does not matter. */
static uint32_t hash_of(uint64_t mailbox, unsigned rights)
{
	uint8_t bytes[8];

	be64_put(bytes, mailbox);
	return (uint32_t)XXH3_64bits_withSeed(bytes, sizeof(bytes), rights);
}

struct account_moment guest_moment(const struct account *a, const struct guest *g, GHashTable *gone)
{
	const struct mailbox *inbox = account_mailbox_named(a, "INBOX");
	struct account_moment s = { hash_of(inbox == NULL ? 0 : inbox->uidvalidity, 0),
				    a->row->followed };
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct mailbox *m = value;
		unsigned rights = gone != NULL && g_hash_table_contains(gone, m)
					  ? 0
					  : view_rights(m, g->asker);

		if (rights == 0)
			continue;
		s.uidvalidity += hash_of(m->id.v, rights);
		s.number = MAX(s.number, m->changed_row);
		if ((rights & RIGHT_READ) == 0)
			continue;
		uint64_t number = account_number_by(newest_of(m, g), counters_of(m, g)->apart);

		s.number = MAX(s.number, number);
	}
	return s;
}

void guest_moment_add(struct account_moment *s, const struct guest *g, const Tm__MailboxRow *row,
		      const Tm__RightsRow *rights)
{
	unsigned has = listed_rights(row->name, rights, g->asker);

	if (has == 0)
		return;
	s->uidvalidity += hash_of(row->id, has);
	s->number = MAX(s->number, row->changed);
}

bool guest_tells_since(const struct account *a, const struct guest *g, struct account_moment since,
		       int64_t now)
{
	struct account_moment is = guest_moment(a, g, NULL);
	uint32_t of_older = is.uidvalidity;
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct mailbox *m = value;
		const struct mailbox_counters *c = counters_of(m, g);
		unsigned rights = view_rights(m, g->asker);

		if (rights != 0 && m->came > since.number)
			of_older -= hash_of(m->id.v, rights);
		if ((rights & RIGHT_READ) != 0 &&
		    (since.number < c->apart || counts_alone(counters_newest(c))))
			return false;
	}
	return (since.uidvalidity == of_older || since.uidvalidity == is.uidvalidity) &&
	       since.number <= is.number && account_is_followed(a, now) &&
	       since.number >= a->row->followed;
}
