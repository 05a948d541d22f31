/* lmtp_places.c
 *
 *	find -> by name -> at another account (who are we? -> may we?) -> done
 *	           '-----> by its other names -> by its use ---------------^
 */
#include "server/lmtp/lmtp_places.h"

#include "server/dialog/mailbox_ref.h"
#include "server/front/front.h"
#include "server/front/name_read.h"
#include "server/lmtp/lmtp_names.h"
#include "storage/base/names.h"
#include "storage/base/right_bits.h"
#include "storage/base/special_use.h"

#include <assert.h>
#include <glib.h>

struct lmtp_places {
	struct front *front;
	const char *account;
	unsigned style;
	GHashTable *found; /* as asked for -> struct lmtp_place * */
	Tm__Asker guest;
	char **groups;

	/* One that is looked for. */
	char *asked;
	const char *owner; /* the name of another account in it; in the arena of the ask */
	struct lmtp_names names;
	size_t at;                /* of the names; behind them: by use */
	struct lmtp_place *place; /* NULL: not yet */
	void (*done)(void *data, bool exists);
	void *data;
};

static void place_free(void *p)
{
	struct lmtp_place *place = p;

	g_free(place->name);
	g_free(place->account);
	g_free(place);
}

struct lmtp_places *lmtp_places_new(struct front *f, const char *account, unsigned names)
{
	struct lmtp_places *p = g_new0(struct lmtp_places, 1);

	p->front = f;
	p->account = account;
	p->style = names;
	p->found = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, place_free);
	return p;
}

void lmtp_places_free(struct lmtp_places **places)
{
	struct lmtp_places *p = *places;

	*places = NULL;
	if (p == NULL)
		return;
	assert(p->done == NULL);
	g_hash_table_destroy(p->found);
	g_strfreev(p->groups);
	g_free(p);
}

const struct lmtp_place *lmtp_places_get(const struct lmtp_places *p, const char *asked)
{
	return g_hash_table_lookup(p->found, asked);
}

const Tm__Asker *lmtp_places_guest(const struct lmtp_places *p)
{
	return &p->guest;
}

/* ---- the end ---- */

static struct lmtp_place *new_place(const char *account, const char *name)
{
	struct lmtp_place *place = g_new0(struct lmtp_place, 1);

	place->account = g_strdup(account);
	place->name = g_strdup(name);
	return place;
}

static void end(struct lmtp_places *p, bool exists)
{
	void (*done)(void *data, bool exists) = p->done;

	if (p->place == NULL && strcmp(p->names.new, p->asked) != 0)
		p->place = new_place(NULL, p->names.new);
	if (p->place != NULL)
		(void)g_hash_table_replace(p->found, g_strdup(p->asked), p->place);
	p->place = NULL;
	p->done = NULL;
	lmtp_names_free(&p->names);
	g_free(p->asked);
	done(p->data, exists);
}

/* ---- another account's ---- */

static void on_rights(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct lmtp_places *p = data;
	bool may = f->rights != NULL && (f->rights->mine & RIGHT_INSERT) != 0;

	(void)a;
	if (f->outcome == TM__OUTCOME__DONE && !may) {
		g_free(p->place->name);
		p->place->name = NULL;
	}
	end(p, may || (f->outcome != TM__OUTCOME__DONE && f->outcome != TM__OUTCOME__NO_MAILBOX &&
		       f->outcome != TM__OUTCOME__NO_ACCOUNT));
}

static void ask_rights(struct lmtp_places *p, struct ask *a)
{
	Tm__Read *r = ask_read(a, p->place->account, TM__READ__WHAT_RIGHTS);

	r->name = p->place->name;
	r->asker = &p->guest;
	ask_send_read(a, on_rights, p);
}

static void on_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct lmtp_places *p = data;

	if (f->account == NULL) {
		end(p, true);
		return;
	}
	tm__asker__init(&p->guest);
	p->guest.account = f->account->id;
	p->guest.name = (char *)(uintptr_t)p->account;
	p->groups = names_copy(f->account->groups, f->account->n_groups);
	p->guest.groups = p->groups;
	p->guest.n_groups = f->account->n_groups;
	ask_rights(p, a);
}

static void check_place(struct lmtp_places *p, struct ask *a, struct place place)
{
	bool own = place.account == p->account;

	p->place = new_place(own ? NULL : place.account, place.name);
	if (own || p->place->name == NULL) {
		end(p, p->place->name != NULL);
	} else if (p->guest.name != NULL) {
		ask_rights(p, a);
	} else {
		(void)ask_read(a, p->account, TM__READ__WHAT_ACCOUNT_ROW);
		ask_send_read(a, on_account, p);
	}
}

static void on_owner(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct lmtp_places *p = data;
	struct arena *arena = ask_arena(a);
	struct span full = span_str(p->names.new);
	const char *key = name_read_key_of(p->owner, f, arena);

	check_place(p, a, place_for_owner(p->account, key, full, arena));
}

/* False: the name is one's own. Others are never made as one's own: they would hide what they
 * mean. */
static bool ask_another(struct lmtp_places *p, struct ask *a)
{
	struct span full = span_str(p->names.new);
	const char *owner = place_owner_named(p->front, full, ask_arena(a));
	struct place place = place_for(p->front, p->account, full, ask_arena(a));

	if (place.account == p->account && place.name != NULL &&
	    strcmp(place.name, p->names.new) == 0)
		return false;
	p->owner = owner;
	if (owner != NULL)
		name_read(a, &(struct name_query){ .name = owner }, on_owner, p);
	else
		check_place(p, a, place);
	return true;
}

/* ---- one's own ---- */

static void ask_next(struct lmtp_places *p, struct ask *a);

/* What it is for: as it says itself, or as one of its names does. */
static unsigned find_use(const struct lmtp_places *p)
{
	unsigned use = special_use_bit(span_str(p->asked));

	for (size_t i = 0; use == 0 && i < p->names.count; i++)
		use = special_use_of_name(p->names.at[i]);
	return use;
}

static void take_row(struct lmtp_places *p, const Tm__MailboxRow *row)
{
	bool by_use = p->at == p->names.count;

	if (p->place == NULL && (!by_use || (row->special_use & find_use(p)) != 0)) {
		p->place = new_place(NULL, row->name);
		p->place->uses = row->special_use;
	}
}

static void on_list(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct lmtp_places *p = data;

	for (size_t i = 0; f->list != NULL && i < f->list->n_mailboxes; i++)
		take_row(p, f->list->mailboxes[i]->row);
	if (!f->end)
		return;
	if (p->place != NULL || f->outcome != TM__OUTCOME__DONE) {
		end(p, true);
		return;
	}
	if (p->at == 0 && ask_another(p, a))
		return;
	p->at++;
	ask_next(p, a);
}

static void ask_next(struct lmtp_places *p, struct ask *a)
{
	bool by_use = p->at == p->names.count;

	if (p->at > p->names.count || (by_use && find_use(p) == 0)) {
		end(p, false);
		return;
	}
	Tm__Read *r = ask_read(a, p->account, TM__READ__WHAT_LIST);

	if (!by_use)
		r->list->only = p->names.at[p->at];
	ask_send_frames(a, on_list, p);
}

void lmtp_places_find(struct lmtp_places *p, const char *asked,
		      void (*done)(void *data, bool exists), void *data)
{
	assert(p->done == NULL);
	p->asked = g_strdup(asked);
	lmtp_names_find(asked, p->style, &p->names);
	p->at = special_use_bit(span_str(asked)) == 0 ? 0 : p->names.count;
	p->done = done;
	p->data = data;
	ask_next(p, ask_new(front_loop(p->front)));
}
