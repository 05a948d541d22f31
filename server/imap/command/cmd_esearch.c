/* cmd_esearch.c: ESEARCH: one search in several mailboxes (RFC 7377).
 *
 * Steps: esearch_run(); if mailboxes are meant without being named, on_names() gets all names, and
 * on_others() those of other people, and choose() takes what is meant; search() asks for all but
 * the selected one (search_many.h); that comes last, as UID SEARCH does it, for it tells news. */
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/command/list_others.h"
#include "server/imap/command/search_many.h"
#include "server/imap/session/place.h"
#include "storage/base/flag_bits.h"

#include <glib.h>

struct esearch_state {
	struct searching searching; /* first */
	Tm__ListMailboxes list;
	Tm__MailboxList *own;       /* kept while others are asked */
	struct list_others *others; /* NULL: nobody wants to know */
	GArray *places;             /* struct search_place */
	GHashTable *taken;          /* char *: their names */
	struct search_many *many;
	bool selected; /* it is among them */
};

static void release(struct session *s, struct command *c)
{
	struct esearch_state *st = c->state;

	(void)s;
	list_others_drop(&st->others);
	search_many_drop(&st->many);
	g_array_free(st->places, TRUE);
	g_hash_table_destroy(st->taken);
}

/* ---- the search ---- */

static void end(struct session *s, struct command *c)
{
	if ((c->imap->u.search.want & SEARCH_RETURN_UPDATE) != 0)
		response_status(session_out(s), (struct span){ 0 }, RESPONSE_NO,
				command_text(c, "NOUPDATE \"%.*s\"", (int)c->imap->tag.bytes,
					     c->imap->tag.at),
				"Updates are sent only for the selected mailbox");
	session_answer(s, RESPONSE_OK, NULL, "ESEARCH completed");
}

static void on_searched(struct session *s, Tm__Outcome outcome)
{
	struct command *c = s->command;
	bool selected = ((struct esearch_state *)c->state)->selected;

	s->changed_then = NULL;
	if (outcome == TM__OUTCOME__SIGNED_OUT || outcome == TM__OUTCOME__NO_ACCOUNT) {
		dialog_bye(&s->dialog, DIALOG_SIGNED_OUT);
	} else if (outcome != TM__OUTCOME__DONE) {
		answer_failed(s, outcome, NULL, ABOUT_MAILBOX);
	} else if (selected) {
		release(s, c);
		c->release = NULL;
		search_run(s, c);
	} else {
		end(s, c);
	}
}

static void on_room(struct session *s, struct command *c)
{
	(void)s;
	search_many_go_on(((struct esearch_state *)c->state)->many);
}

static void search(struct session *s, struct command *c)
{
	struct esearch_state *st = c->state;

	if (st->places->len == 0) {
		on_searched(s, TM__OUTCOME__DONE);
		return;
	}
	st->many = search_many_new(s, c, (const struct search_place *)(void *)st->places->data,
				   st->places->len, on_searched);
	s->changed_then = on_room;
	search_many_go_on(st->many);
}

/* ---- which mailboxes ---- */

static void add(struct session *s, struct command *c, struct place p, struct span name)
{
	struct esearch_state *st = c->state;
	char *copy = arena_strdup(&c->arena, name);
	struct search_place place = { p.account, arena_strdup(&c->arena, span_str(p.name)),
				      span_str(copy) };

	if (session_is_selected(s) && strcmp(s->selected.name, copy) == 0)
		st->selected = true;
	else if (g_hash_table_add(st->taken, copy))
		g_array_append_val(st->places, place);
}

/* Those that are named are asked without looking whether they are there. */
static void add_named(struct session *s, struct command *c)
{
	const struct args_search *a = &c->imap->u.search;

	for (uint32_t i = 0; i < a->source_count; i++) {
		const struct mailbox_filter *f = &a->sources[i];

		for (uint32_t n = 0; f->kind == FILTER_MAILBOXES && n < f->count; n++) {
			struct place p = place_of(s, f->names[n].utf8, &c->arena);

			if (p.name != NULL)
				add(s, c, p, f->names[n].utf8);
		}
	}
}

static unsigned bit(enum mailbox_filter_kind kind)
{
	return 1U << kind;
}

static unsigned kinds_of(const struct args_search *a)
{
	unsigned kinds = a->source_count == 0 ? bit(FILTER_SELECTED) : 0;

	for (uint32_t i = 0; i < a->source_count; i++)
		kinds |= bit(a->sources[i].kind);
	return kinds;
}

/* Mail can be delivered to any mailbox of one's own (USER+MAILBOX), so all of them are inboxes.
 * Deleted mail is found only by who names its mailbox. */
static bool is_meant(const struct session *s, const struct list_node *n, unsigned kinds)
{
	const unsigned own = bit(FILTER_PERSONAL) | bit(FILTER_INBOXES);

	if ((n->mailbox->row->special_use & USE_KEPT) != 0)
		kinds = 0;
	return ((kinds & own) != 0 && n->account == s->dialog.who.account) ||
	       ((kinds & bit(FILTER_SUBSCRIBED)) != 0 && n->subscribed) || n->wanted != 0 ||
	       (n->parent != NULL && (n->parent->wanted & bit(FILTER_SUBTREE_ONE)) != 0);
}

static void choose(struct session *s, struct command *c, const struct list_source *sources,
		   size_t count)
{
	const struct args_search *a = &c->imap->u.search;
	struct esearch_state *st = c->state;
	struct list_tree tree = { 0 };
	unsigned kinds = kinds_of(a);

	if (!list_tree_make(sources, count, &c->arena, &tree)) {
		session_answer(s, RESPONSE_NO, "LIMIT", LIST_TREE_TOO_LARGE);
		return;
	}
	for (uint32_t i = 0; i < a->source_count; i++) {
		const struct mailbox_filter *f = &a->sources[i];

		for (uint32_t n = 0; f->kind != FILTER_MAILBOXES && n < f->count; n++) {
			struct list_node *top = list_tree_find(&tree, f->names[n].utf8);

			if (top != NULL)
				top->wanted |= bit(f->kind);
		}
	}
	for (size_t i = 0; i < tree.count; i++) { /* parents come first */
		struct list_node *n = tree.nodes[i];

		if (n->parent != NULL)
			n->wanted |= n->parent->wanted & bit(FILTER_SUBTREE);
		if (n->mailbox == NULL || !is_meant(s, n, kinds))
			continue;
		if (session_has_selected(s, n->account, n->mailbox->row->id))
			st->selected = true;
		else
			add(s, c, (struct place){ n->account, n->mailbox->row->name }, n->name);
	}
	search(s, c);
}

static void on_others(void *data, Tm__Outcome outcome)
{
	struct session *s = data;
	struct command *c = s->command;
	struct esearch_state *st = c->state;
	struct list_source *sources;

	if (session_is_dead(s))
		return;
	if (outcome != TM__OUTCOME__DONE) {
		answer_failed(s, outcome, NULL, ABOUT_MAILBOX);
		return;
	}
	size_t count = list_others_sources(st->others, s, st->own, &sources);

	choose(s, c, sources, count);
}

static bool may_be_others(const char *name)
{
	return g_str_has_prefix(name, NAMESPACE_OTHERS) || g_str_has_prefix(name, NAMESPACE_SHARED);
}

static bool wants_others(const struct session *s, const struct args_search *a,
			 const Tm__MailboxList *own)
{
	bool wants = false;

	for (uint32_t i = 0; i < a->source_count; i++) {
		const struct mailbox_filter *f = &a->sources[i];

		for (uint32_t n = 0; f->kind != FILTER_MAILBOXES && n < f->count; n++)
			wants = wants || may_be_others(f->names[n].utf8.at);
		for (size_t n = 0; f->kind == FILTER_SUBSCRIBED && n < own->n_subscriptions; n++)
			wants = wants || may_be_others(own->subscriptions[n]);
	}
	return wants && place_sharing(s);
}

static void on_names(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct esearch_state *st = c->state;

	if (!f->end)
		return; /* there is one frame */
	if (f->outcome != TM__OUTCOME__DONE || f->list == NULL) {
		answer_failed(s, f->outcome, f->text, ABOUT_MAILBOX);
		return;
	}
	if (!wants_others(s, &c->imap->u.search, f->list)) {
		struct list_source own = list_own(s, f->list);

		choose(s, c, &own, 1);
		return;
	}
	st->own = arena_copy_message(&c->arena, &f->list->base);
	st->others = list_others_new(s, &st->list, on_others, s);
	if (!list_others_ask_all(st->others, s, f->list))
		on_others(s, TM__OUTCOME__DONE);
}

static void ask_names(struct session *s, struct command *c)
{
	struct esearch_state *st = c->state;
	Tm__Read *r = session_read(s);

	tm__list_mailboxes__init(&st->list);
	r->what_case = TM__READ__WHAT_LIST;
	r->list = &st->list;
	session_send_read(s, on_names);
}

/* ---- the beginning ---- */

/* RFC 7377 2.2. NULL: it may be done. */
static const char *is_bad(const struct session *s, const struct args_search *a, unsigned kinds)
{
	if ((kinds & bit(FILTER_SELECTED)) != 0 && !session_is_selected(s))
		return "No mailbox selected";
	if ((a->want & SEARCH_RETURN_UPDATE) != 0 && !session_is_selected(s))
		return "UPDATE needs a selected mailbox";
	if ((a->want & SEARCH_RETURN_SAVE) != 0 && kinds != bit(FILTER_SELECTED))
		return "SAVE is allowed only when searching just the selected mailbox";
	return NULL;
}

static const struct mailbox_name *bad_name(const struct args_search *a)
{
	for (uint32_t i = 0; i < a->source_count; i++)
		for (uint32_t n = 0; n < a->sources[i].count; n++)
			if (a->sources[i].names[n].fault != MAILBOX_NAME_GOOD)
				return &a->sources[i].names[n];
	return NULL;
}

void esearch_run(struct session *s, struct command *c)
{
	const struct args_search *a = &c->imap->u.search;
	const unsigned by_name = bit(FILTER_SELECTED) | bit(FILTER_MAILBOXES);
	unsigned kinds = kinds_of(a);
	const char *why = is_bad(s, a, kinds);

	if (why != NULL) {
		session_answer(s, RESPONSE_BAD, NULL, why);
		return;
	}
	if (bad_name(a) != NULL) {
		answer_bad_name(s, bad_name(a));
		return;
	}
	if (kinds == bit(FILTER_SELECTED)) {
		search_run(s, c);
		return;
	}
	struct esearch_state *st = arena_zalloc(&c->arena, sizeof(*st));

	c->state = st;
	if (!searching_may(s, c))
		return;
	st->places = g_array_new(FALSE, FALSE, sizeof(struct search_place));
	st->taken = g_hash_table_new(g_str_hash, g_str_equal);
	st->selected = (kinds & bit(FILTER_SELECTED)) != 0;
	c->release = release;
	add_named(s, c);
	if ((kinds & ~by_name) != 0)
		ask_names(s, c);
	else
		search(s, c);
}
