/* cmd_list.c: LIST and LSUB (RFC 3501 6.3.8, 6.3.9; LIST-EXTENDED 5258, LIST-STATUS 5819,
 * SPECIAL-USE 6154, CHILDREN 3348, LIST-METADATA 9590). The owner gives all names of the account;
 * what matches is computed here.
 *
 * Steps: list_or_lsub() asks for the names; on_names() chooses and writes them; ask_entries() and
 * on_entries() add annotations; count_next() and on_uids() in turn for each mailbox whose \Recent
 * messages must be counted; end() answers. */
#include "server/config/config.h"
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/command/list_others.h"
#include "server/imap/command/list_tree.h"
#include "server/imap/command/metadata_answer.h"
#include "server/imap/command/rights_answer.h"
#include "server/imap/command/status_answer.h"
#include "server/imap/session/owners.h"
#include "server/imap/session/place.h"
#include "server/imap/syntax/list_pattern.h"
#include "storage/base/limits.h"
#include "storage/base/right_bits.h"
#include "storage/base/special_use.h"

#include <stdlib.h>

/* A mailbox whose \Recent messages have to be counted before its STATUS can be said. */
struct list_counted {
	struct list_counted *next;
	const char *name;    /* in LIST */
	const char *mailbox; /* in its account */
	struct status_facts facts;
};

/* One whose annotations are to follow. */
struct list_annotated {
	struct list_annotated *next;
	uint64_t mailbox;
	struct span name;
};

struct list_state {
	const struct list_pattern **patterns;
	Tm__ListMailboxes list;
	Tm__Known known;
	Tm__MailboxList *own;       /* kept while others are asked */
	struct list_others *others; /* NULL: there are none, or nobody wants to know */
	struct list_counted *first, **last;
	struct list_annotated *annotated, **last_annotated;
	size_t annotated_count;
	const char *code;    /* of the tag */
	const char *refusal; /* with `code`, the text of a NO; NULL: there is none */
};

/* ---- choosing ---- */

static void match(const struct command *c, struct list_node *n)
{
	const struct list_state *st = c->state;

	for (uint32_t i = 0; i < c->imap->u.list.pattern_count && !n->by_wildcard; i++) {
		if (st->patterns[i] == NULL ||
		    list_pattern_match(st->patterns[i], n->name) != LIST_MATCH)
			continue;
		n->matches = true;
		n->by_wildcard = !list_pattern_is_exact(st->patterns[i]);
	}
}

/* Of one's own only: a client would take another's \\Trash for its own. */
static unsigned use_of(const struct list_node *n)
{
	return n->mailbox != NULL && n->mailbox->rights == 0 ? n->mailbox->row->special_use : 0;
}

/* The selection options; without any: what exists, or has something below it that does. */
static bool is_chosen(const struct list_node *n, unsigned select)
{
	if ((select & (LIST_SELECT_SUBSCRIBED | LIST_SELECT_SPECIAL_USE)) == 0)
		return n->mailbox != NULL || n->has_children;
	if ((select & LIST_SELECT_SUBSCRIBED) != 0 && !n->subscribed)
		return false;
	return (select & LIST_SELECT_SPECIAL_USE) == 0 || use_of(n) != 0;
}

static void choose(const struct command *c, struct list_tree *t, unsigned select)
{
	for (size_t i = 0; i < t->count; i++) {
		match(c, t->nodes[i]);
		t->nodes[i]->chosen = is_chosen(t->nodes[i], select);
	}
	for (size_t i = 0; i < t->count; i++) {
		bool hidden = !t->nodes[i]->matches;

		if (!t->nodes[i]->chosen)
			continue;
		for (struct list_node *p = t->nodes[i]->parent; p != NULL; p = p->parent) {
			if (p->chosen_below && (p->hidden_below || !hidden))
				break; /* so are those above it */
			p->chosen_below = true;
			p->hidden_below = p->hidden_below || hidden;
		}
	}
}

/* ---- LIST ---- */

static void put_attribute(struct buf *out, const char *name)
{
	if (out->at[out->bytes - 1] != '(')
		buf_putc(out, ' ');
	buf_puts(out, name);
}

/* Another's mailbox that one may see, but not open. */
static bool is_unreadable(const struct list_node *n)
{
	return n->mailbox != NULL && n->mailbox->rights != 0 &&
	       (n->mailbox->rights & RIGHT_READ) == 0;
}

static void put_attributes(struct session *s, const struct list_node *n, const struct args_list *a)
{
	struct buf *out = session_out(s);
	bool children = !a->extended || (a->ret & LIST_RETURN_CHILDREN) != 0;
	bool uses = !a->extended || (a->ret & LIST_RETURN_SPECIAL_USE) != 0 ||
		    (a->select & LIST_SELECT_SPECIAL_USE) != 0;
	bool subscribed =
		(a->ret & LIST_RETURN_SUBSCRIBED) != 0 || (a->select & LIST_SELECT_SUBSCRIBED) != 0;

	if (n->mailbox == NULL)
		put_attribute(out, "\\NonExistent");
	if (n->mailbox == NULL && !s->rev2 && (!a->extended || n->has_children))
		put_attribute(out, "\\Noselect"); /* a level; else implied (RFC 5258 3.4) */
	if (is_unreadable(n) && (a->ret & LIST_RETURN_STATUS) != 0)
		put_attribute(out, "\\NoSelect"); /* there is no STATUS of it (RFC 5819 2) */
	if (subscribed && n->subscribed)
		put_attribute(out, "\\Subscribed");
	if (children || (n->mailbox == NULL && n->has_children))
		put_attribute(out, n->has_children ? "\\HasChildren" : "\\HasNoChildren");
	if (uses && use_of(n) != 0) {
		put_attribute(out, "");
		special_use_put(out, use_of(n));
	}
}

static void put_child_info(struct buf *out, unsigned select)
{
	buf_puts(out, " (\"CHILDINFO\" (");
	if ((select & LIST_SELECT_SUBSCRIBED) != 0)
		buf_puts(out, "\"SUBSCRIBED\"");
	if ((select & LIST_SELECT_SPECIAL_USE) != 0)
		buf_puts(out, (select & LIST_SELECT_SUBSCRIBED) != 0 ? " \"SPECIAL-USE\""
								     : "\"SPECIAL-USE\"");
	buf_puts(out, "))");
}

static void put_status(struct session *s, struct command *c, const struct list_node *n)
{
	const struct args_list *a = &c->imap->u.list;
	struct list_state *st = c->state;
	struct list_counted *later;
	struct status_facts facts;

	if ((a->ret & LIST_RETURN_STATUS) == 0 || n->mailbox == NULL ||
	    n->mailbox->counters == NULL)
		return;
	status_facts_fill(s, n->account, n->mailbox, &facts);
	if (!status_must_count_recent(s, n->account, n->mailbox, a->status_items)) {
		status_put(s, n->name, a->status_items, &facts);
		return;
	}
	later = arena_zalloc(&c->arena, sizeof(*later));
	later->name = arena_strdup(&c->arena, n->name);
	later->mailbox = arena_strdup(&c->arena, span_str(n->mailbox->row->name));
	later->facts = facts;
	later->facts.account = n->account == s->dialog.who.account
				       ? s->dialog.who.account
				       : arena_strdup(&c->arena, span_str(n->account));
	*st->last = later;
	st->last = &later->next;
}

static void keep_annotated(struct command *c, const struct list_node *n)
{
	struct list_state *st = c->state;
	struct list_annotated *later;

	if ((c->imap->u.list.ret & LIST_RETURN_METADATA) == 0 || n->mailbox == NULL || !n->chosen ||
	    n->mailbox->rights != 0)
		return;
	later = arena_alloc(&c->arena, sizeof(*later));
	*later = (struct list_annotated){ NULL, n->mailbox->row->id,
					  arena_copy(&c->arena, n->name) };
	*st->last_annotated = later;
	st->last_annotated = &later->next;
	st->annotated_count++;
}

/* RFC 5258, example 11: who names a level and all below it learns nothing from the level. */
static bool is_redundant(const struct list_node *n, const struct args_list *a)
{
	return a->extended && a->select == 0 && n->mailbox == NULL && !n->by_wildcard &&
	       !n->hidden_below;
}

/* RFC 5258 3.5: a name that is not chosen itself is shown for an inferior that is not shown. */
static bool is_shown(const struct list_node *n, const struct args_list *a)
{
	bool recursive = (a->select & LIST_SELECT_RECURSIVEMATCH) != 0;

	return n->matches && ((n->chosen && !is_redundant(n, a)) || (recursive && n->hidden_below));
}

static void put_list(struct session *s, struct command *c, const struct list_tree *t)
{
	const struct args_list *a = &c->imap->u.list;
	struct buf *out = session_out(s);

	for (size_t i = 0; i < t->count; i++) {
		const struct list_node *n = t->nodes[i];

		if (!is_shown(n, a))
			continue;
		buf_puts(out, "* LIST (");
		put_attributes(s, n, a);
		buf_puts(out, ") ");
		session_put_separator(s);
		buf_putc(out, ' ');
		session_put_name(s, n->name);
		if ((a->select & LIST_SELECT_RECURSIVEMATCH) != 0 && n->chosen_below)
			put_child_info(out, a->select);
		buf_puts(out, "\r\n");
		if ((a->ret & LIST_RETURN_MYRIGHTS) != 0 && n->mailbox != NULL && n->chosen)
			rights_put_mine(s, n->name, n->mailbox->rights);
		put_status(s, c, n);
		keep_annotated(c, n);
	}
}

/* ---- LSUB ---- */

/* A name that is not subscribed is shown, \Noselect, for an inferior that is and that "%" hides. */
static void put_lsub(struct session *s, const struct list_tree *t)
{
	struct buf *out = session_out(s);

	for (size_t i = 0; i < t->count; i++) {
		const struct list_node *n = t->nodes[i];

		if (!n->matches || !(n->chosen || n->hidden_below))
			continue;
		buf_puts(out, n->chosen ? "* LSUB () " : "* LSUB (\\Noselect) ");
		session_put_separator(s);
		buf_putc(out, ' ');
		session_put_name(s, n->name);
		buf_puts(out, "\r\n");
	}
}

/* ---- the course ---- */

static void count_next(struct session *s, struct command *c);

static void on_uids(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct list_state *st = c->state;

	if (f->changes != NULL)
		st->first->facts.recent = status_count_recent(f->changes);
	if (!f->end)
		return;
	if (f->outcome == TM__OUTCOME__DONE)
		status_put(s, span_str(st->first->name), c->imap->u.list.status_items,
			   &st->first->facts);
	st->first = st->first->next;
	count_next(s, c);
}

static void end(struct session *s, const struct command *c)
{
	const struct list_state *st = c->state;

	session_answer(s, RESPONSE_OK, st == NULL ? NULL : st->code,
		       c->imap->kind == CMD_LSUB ? "LSUB completed" : "LIST completed");
}

static void count_next(struct session *s, struct command *c)
{
	struct list_state *st = c->state;
	Tm__Read *r;

	if (st->first == NULL) {
		end(s, c);
		return;
	}
	r = session_read_of(s, st->first->facts.account);
	tm__known__init(&st->known);
	r->name = (char *)(uintptr_t)st->first->mailbox;
	r->known = &st->known;
	session_send_read(s, on_uids);
}

/* ---- annotations, of one's own mailboxes ---- */

static int by_mailbox(const void *key, const void *at)
{
	uint64_t id = *(const uint64_t *)key;
	uint64_t other = (*(Tm__ListedMetadata *const *)at)->mailbox;

	return (id > other) - (id < other);
}

/* A mailbox that went meanwhile has no annotations. */
static void on_entries(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct list_state *st = c->state;
	const Tm__MetadataList *all = f->metadata;
	size_t longest = 0;

	for (const struct list_annotated *n = st->annotated; all != NULL && n != NULL;
	     n = n->next) {
		Tm__ListedMetadata *const *found =
			all->n_mailboxes == 0
				? NULL
				: bsearch(&n->mailbox, all->mailboxes, all->n_mailboxes,
					  sizeof(*all->mailboxes), by_mailbox);

		metadata_answer_put(s, n->name, &c->imap->u.list.metadata,
				    found == NULL ? NULL : *found, &longest);
	}
	if (!f->end)
		return;
	st->code = metadata_longest_code(longest, &c->arena);
	if (f->outcome != TM__OUTCOME__DONE)
		answer_failed(s, f->outcome, f->text, ABOUT_MAILBOX);
	else
		count_next(s, c);
}

static void ask_entries(struct session *s, struct command *c)
{
	const struct entries_asked *asked = &c->imap->u.list.metadata;
	const struct list_state *st = c->state;
	Tm__Read *r;

	if (st->annotated == NULL) {
		count_next(s, c);
		return;
	}
	if (metadata_nil_bytes(asked) * st->annotated_count > LIST_ENTRIES_MAX_BYTES) {
		session_answer(s, RESPONSE_NO, "LIMIT",
			       "Too many metadata entries requested for this number of mailboxes");
		return;
	}
	r = session_read(s);
	r->what_case = TM__READ__WHAT_METADATA;
	r->metadata = metadata_ask(asked, &c->arena);
	r->metadata->everywhere = true;
	session_send_read(s, on_entries);
}

static bool takes_too_long(const struct command *c, const struct list_tree *t)
{
	const struct list_state *st = c->state;
	size_t bytes = 0, steps = 0;

	for (size_t i = 0; i < t->count; i++)
		bytes += t->nodes[i]->name.bytes;
	for (uint32_t i = 0; i < c->imap->u.list.pattern_count; i++)
		steps += list_pattern_steps(st->patterns[i]);
	return bytes * steps > LIST_STEPS_MAX;
}

static bool refuse(struct list_state *st, const char *code, const char *text)
{
	st->code = code;
	st->refusal = text;
	return false;
}

static size_t list_bytes(const Tm__MailboxList *l)
{
	size_t bytes = (l->n_mailboxes + l->n_subscriptions) * sizeof(struct list_node);

	for (size_t i = 0; i < l->n_mailboxes; i++)
		bytes += strlen(l->mailboxes[i]->row->name);
	for (size_t i = 0; i < l->n_subscriptions; i++)
		bytes += strlen(l->subscriptions[i]);
	return bytes;
}

/* Returns false if the command is refused. The parent levels are charged when they are known. */
static bool make_tree(struct session *s, struct command *c, const struct list_source *sources,
		      size_t count, struct list_tree *ret)
{
	struct list_state *st = c->state;
	size_t bytes = 0;

	for (size_t i = 0; i < count; i++)
		bytes += list_bytes(sources[i].list);
	if (!dialog_reserve_output(&s->dialog, bytes))
		return refuse(st, "UNAVAILABLE", MEMORY_REFUSAL);
	if (!list_tree_make(sources, count, &c->arena, ret))
		return refuse(st, "LIMIT", LIST_TREE_TOO_LARGE);
	if (takes_too_long(c, ret))
		return refuse(st, "LIMIT", "Too many patterns for this number of mailboxes");
	return dialog_reserve_output(&s->dialog, ret->bytes > bytes ? ret->bytes - bytes : 0) ||
	       refuse(st, "UNAVAILABLE", MEMORY_REFUSAL);
}

static void put_all(struct session *s, struct command *c, const struct list_source *sources,
		    size_t count)
{
	struct list_tree tree = { 0 };

	if (!make_tree(s, c, sources, count, &tree))
		return;
	if (c->imap->kind == CMD_LSUB) {
		choose(c, &tree, LIST_SELECT_SUBSCRIBED);
		put_lsub(s, &tree);
	} else {
		choose(c, &tree, c->imap->u.list.select);
		put_list(s, c, &tree);
	}
}

static void go_on(struct session *s, struct command *c)
{
	const struct list_state *st = c->state;

	if (st->refusal != NULL)
		session_answer(s, RESPONSE_NO, st->code, st->refusal);
	else
		ask_entries(s, c);
}

/* ---- what others share (list_others.h) ---- */

static void release(struct session *s, struct command *c)
{
	struct list_state *st = c->state;

	(void)s;
	list_others_drop(&st->others);
}

static void on_others(void *data, Tm__Outcome outcome)
{
	struct session *s = data;
	struct command *c = s->command;
	struct list_state *st = c->state;
	struct list_source *sources;

	if (session_is_dead(s))
		return;
	if (outcome != TM__OUTCOME__DONE) {
		answer_failed(s, outcome, NULL, ABOUT_MAILBOX);
		return;
	}
	size_t count = list_others_sources(st->others, s, st->own, &sources);

	put_all(s, c, sources, count);
	go_on(s, c);
}

/* Could a name of others be in the answer, but as a name alone? */
static bool wants_others(const struct session *s, const struct command *c,
			 const Tm__MailboxList *own)
{
	const struct list_state *st = c->state;

	if (c->imap->kind == CMD_LSUB || !place_sharing(s) ||
	    own->n_owners + place_shared_accounts(s)->count == 0)
		return false;
	for (uint32_t i = 0; i < c->imap->u.list.pattern_count; i++)
		if (st->patterns[i] != NULL &&
		    (list_pattern_match(st->patterns[i], span_str(NAMESPACE_OTHERS)) != LIST_NO ||
		     list_pattern_match(st->patterns[i], span_str(NAMESPACE_SHARED)) != LIST_NO))
			return true;
	return false;
}

static void ask_others(struct session *s, struct command *c, const Tm__MailboxList *own)
{
	struct list_state *st = c->state;

	st->own = arena_copy_message(&c->arena, &own->base);
	st->others = list_others_new(s, &st->list, on_others, s);
	c->release = release;
	if (!list_others_ask_all(st->others, s, own))
		on_others(s, TM__OUTCOME__DONE);
}

static void put_own(struct session *s, struct command *c, const Tm__MailboxList *list)
{
	struct list_source own = list_own(s, list);

	put_all(s, c, &own, 1);
	go_on(s, c);
}

static void on_owners_named(struct session *s, struct command *c)
{
	put_own(s, c, ((const struct list_state *)c->state)->own);
}

static void on_names(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	if (!f->end)
		return; /* there is one frame */
	if (f->outcome != TM__OUTCOME__DONE || f->list == NULL) {
		answer_failed(s, f->outcome, f->text, ABOUT_MAILBOX);
		return;
	}
	if (wants_others(s, c, f->list)) {
		ask_others(s, c, f->list);
		return;
	}
	if (c->imap->kind == CMD_LSUB && place_want_subscribed_owners(s, f->list)) {
		((struct list_state *)c->state)->own =
			arena_copy_message(&c->arena, &f->list->base);
		owners_look_up(s, true, on_owners_named);
		return;
	}
	put_own(s, c, f->list);
}

/* LIST "" "": what is the delimiter (RFC 3501 6.3.8)? The root of any reference is "". */
static bool asks_delimiter(const struct args_list *a)
{
	return !a->extended && a->pattern_count == 1 && a->patterns[0].bytes == 0;
}

/* The root of a namespace as NAMESPACE writes it (rule B1). */
static struct span without_delimiter(struct span pattern)
{
	if (span_eq(pattern, span_str(NAMESPACE_OTHERS "/")) ||
	    span_eq(pattern, span_str(NAMESPACE_SHARED "/")))
		pattern.bytes--;
	return pattern;
}

/* False: they are so many that to try all of them on all names would hold up others. */
static bool make_patterns(struct command *c, struct list_state *st)
{
	const struct args_list *a = &c->imap->u.list;
	size_t bytes = 0;

	if (a->pattern_count > LIST_PATTERNS_MAX)
		return false;
	st->patterns = arena_alloc(&c->arena, a->pattern_count * sizeof(*st->patterns));
	for (uint32_t i = 0; i < a->pattern_count; i++) {
		st->patterns[i] = list_pattern_make(a->reference, without_delimiter(a->patterns[i]),
						    a->utf8, &c->arena);
		bytes += list_pattern_bytes(st->patterns[i]);
	}
	return bytes <= LIST_PATTERNS_MAX_BYTES;
}

static void list_or_lsub(struct session *s, struct command *c)
{
	const struct args_list *a = &c->imap->u.list;
	struct list_state *st = arena_zalloc(&c->arena, sizeof(*st));
	Tm__Read *r;

	if (asks_delimiter(a)) {
		buf_puts(session_out(s), c->imap->kind == CMD_LSUB ? "* LSUB (\\Noselect) "
								   : "* LIST (\\Noselect) ");
		session_put_separator(s);
		buf_puts(session_out(s), " \"\"\r\n");
		end(s, c);
		return;
	}
	if (!make_patterns(c, st)) {
		session_answer(s, RESPONSE_NO, "LIMIT", "Too many patterns");
		return;
	}
	if ((a->ret & LIST_RETURN_METADATA) != 0 && !session_knows(s, FEATURE_METADATA)) {
		session_answer(s, RESPONSE_NO, "CANNOT", metadata_too_early);
		return;
	}
	if ((a->ret & LIST_RETURN_STATUS) != 0 && (a->status_items & STATUS_HIGHESTMODSEQ) != 0)
		session_become_aware(s);
	c->state = st;
	st->last = &st->first;
	st->last_annotated = &st->annotated;
	tm__list_mailboxes__init(&st->list);
	st->list.status = (a->ret & LIST_RETURN_STATUS) != 0;
	r = session_read(s);
	r->what_case = TM__READ__WHAT_LIST;
	r->list = &st->list;
	session_send_read(s, on_names);
}

void list_run(struct session *s, struct command *c)
{
	list_or_lsub(s, c);
}

void lsub_run(struct session *s, struct command *c)
{
	list_or_lsub(s, c);
}
