#include "storage/change/new_copies.h"

#include "storage/change/guest_view.h"
#include "storage/change/kept.h"
#include "storage/change/rights.h"

enum { FILTER_BITS = 64 };

/* Each value is the account modseq of the last arrival of its kind. */
struct new_copies {
	uint64_t by_source[FILTER_BITS];
	uint64_t unknown;
	uint64_t unknown_to_guests; /* from a mailbox that not all guests of this one may read */
};

message_filter message_filter_of(mailbox_id mailbox, const struct uidset *uids)
{
	enum { MAILBOX_STRIDE = 37 }; /* separates equal UIDs of different mailboxes */
	message_filter filter = 0;

	for (uint32_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->at[i].lo; uid <= uids->at[i].hi && filter != UINT64_MAX;
		     uid++)
			filter |= UINT64_C(1) << ((mailbox.v * MAILBOX_STRIDE + uid) % FILTER_BITS);
	return filter;
}

static struct new_copies *copies_of(struct mailbox *m)
{
	if (m->new_copies == NULL)
		m->new_copies = g_new0(struct new_copies, 1);
	return m->new_copies;
}

void new_copies_add_unknown(struct mailbox *to)
{
	copies_of(to)->unknown = number_next(to->account);
}

static bool has_hidden(const struct mailbox *m, const struct uidset *uids)
{
	const struct mailbox_pages *pages = mailbox_now(m);
	const struct page_entry *message;
	struct pages_walk walk;

	pages_walk_start(pages, uids, &walk);
	while (pages->counters.deleted > 0 && (message = pages_walk_next(&walk)) != NULL)
		if ((flag_sets_system(pages->sets, message->set) & FLAG_DELETED) != 0)
			return true;
	return false;
}

static bool have_same_rights(const Tm__RightsRow *a, const Tm__RightsRow *b)
{
	if (a == NULL || b == NULL || a->n_entries != b->n_entries)
		return a == b;
	for (size_t i = 0; i < a->n_entries; i++)
		if (strcmp(a->entries[i]->identifier, b->entries[i]->identifier) != 0 ||
		    a->entries[i]->account != b->entries[i]->account ||
		    a->entries[i]->rights != b->entries[i]->rights)
			return false;
	return true;
}

/* A move of a visible message needs no entry, because the op finds that its source is missing. */
void new_copies_add(struct mailbox *to, const struct mailbox *from, const struct uidset *uids,
		    bool is_move)
{
	uint64_t number = number_next(to->account);
	message_filter sources = is_move ? 0 : message_filter_of(from->id, uids);

	if (mailbox_is_kept(from) || has_hidden(from, uids))
		new_copies_add_unknown(to);
	if (to->rights != NULL && !have_same_rights(from->rights, to->rights))
		copies_of(to)->unknown_to_guests = number;
	for (; sources != 0; sources &= sources - 1)
		copies_of(to)->by_source[__builtin_ctzll(sources)] = number;
}

static message_filter copies_since(const struct mailbox *m, bool is_guest, uint64_t number)
{
	const struct mailbox_counters *counters = &mailbox_now(m)->counters;
	const struct new_copies *c = m->new_copies;
	message_filter filter = 0;

	/* This also ignores the entries of evaluations that were undone. */
	if (account_number_by(counters->highestmodseq, counters->apart) <= number)
		return 0;
	if (m->account->loaded_number > number)
		return UINT64_MAX;
	if (c == NULL)
		return 0;
	if (c->unknown > number || (is_guest && c->unknown_to_guests > number))
		return UINT64_MAX;
	for (unsigned bit = 0; bit < FILTER_BITS; bit++)
		if (c->by_source[bit] > number)
			filter |= UINT64_C(1) << bit;
	return filter;
}

message_filter new_copies_since(const struct account *a, const Tm__Asker *who, uint64_t number)
{
	message_filter filter = 0;
	GHashTableIter it;
	gpointer mailbox;

	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &mailbox)) {
		message_filter copied = copies_since(mailbox, asker_is_guest(who), number);

		if (copied != 0 && view_reads(mailbox, who))
			filter |= copied;
	}
	return filter;
}
