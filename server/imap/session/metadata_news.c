#include "server/imap/session/metadata_news.h"

#include "server/imap/session/followed.h"
#include "server/imap/session/neighbours.h"
#include "server/imap/session/notify.h"
#include "server/imap/session/place.h"
#include "storage/base/bisect.h"
#include "storage/base/decode.h"
#include "storage/base/encode.h"
#include "storage/base/entry_name.h"
#include "storage/base/special_use.h"

#include <glib.h>
#include <stdlib.h>

/* An annotation that is to be told. */
struct changed_entry {
	struct changed_entry *next;
	uint64_t mailbox;
	const char *name;
};

struct metadata_known {
	struct buf list; /* a MetadataList without values */
	uint64_t listseq;
};

struct metadata_news {
	struct metadata_known *own;
	struct neighbours *neighbours; /* without NOTIFY */
	char *own_account;             /* what the running SETMETADATA has changed; NULL: nothing */
	uint64_t own_mailbox, own_change;

	/* While it is asked. */
	plain_then *done;
	struct followed *of;    /* whose, after NOTIFY; NULL: one's own, or else */
	struct neighbour *near; /* this one's */
	bool listed;            /* the names of one's own were asked for */
	bool own_here;          /* the running command has changed something of it */
	struct arena arena;     /* all of this */
	struct span next;       /* becomes known */
	uint64_t next_listseq;
	struct changed_entry *first, **last;
	Tm__ReadMetadata entries;
	Tm__ListMailboxes mailboxes;
};

/* ---- what differs ---- */

static const Tm__ListedMetadata *find_mailbox(const Tm__MetadataList *list, uint64_t id)
{
	struct bisect b = bisect_all(list->n_mailboxes);

	while (bisect_next(&b))
		bisect_go(&b, list->mailboxes[b.at]->mailbox < id);
	return b.lo < list->n_mailboxes && list->mailboxes[b.lo]->mailbox == id
		       ? list->mailboxes[b.lo]
		       : NULL;
}

/* The number of its last change; 0: it does not exist. */
static uint64_t change_of(const Tm__ListedMetadata *m, const char *name)
{
	for (size_t i = 0; m != NULL && i < m->n_entries; i++)
		if (strcmp(m->entries[i]->name, name) == 0)
			return m->entries[i]->changed;
	return 0;
}

/* Is it as the running command has just set it? */
static bool is_own(const struct metadata_news *n, const struct imap_command *c, uint64_t mailbox,
		   const char *name, uint64_t changed)
{
	const struct args_metadata *a = &c->u.metadata;
	unsigned uses = 0;

	if (!n->own_here || c->kind != CMD_SETMETADATA || n->own_mailbox != mailbox)
		return false;
	for (uint32_t i = a->value_count; i > 0; i--) {
		const struct entry_value *v = &a->values[i - 1];

		if (strcmp(v->name.key, name) != 0)
			continue;
		if (mailbox != 0 && strcmp(name, ENTRY_SPECIAL_USE) == 0)
			return special_use_parse(v->value, &uses) && uses == changed;
		return changed == (v->value.at == NULL ? 0 : n->own_change);
	}
	return false;
}

static void add_changed(struct metadata_news *n, uint64_t mailbox, const char *name)
{
	struct changed_entry *e = arena_alloc(&n->arena, sizeof(*e));

	*e = (struct changed_entry){ NULL, mailbox, arena_strdup(&n->arena, span_str(name)) };
	*n->last = e;
	n->last = &e->next;
}

/* Of each mailbox that has or had some: what was set since, and what is gone. */
static void compare(struct metadata_news *n, const struct imap_command *c,
		    const Tm__MetadataList *then, const Tm__MetadataList *now)
{
	for (size_t i = 0; i < now->n_mailboxes; i++) {
		const Tm__ListedMetadata *m = now->mailboxes[i];
		const Tm__ListedMetadata *old = find_mailbox(then, m->mailbox);

		for (size_t k = 0; k < m->n_entries; k++) {
			const Tm__ListedEntry *e = m->entries[k];

			if (change_of(old, e->name) != e->changed &&
			    !is_own(n, c, m->mailbox, e->name, e->changed))
				add_changed(n, m->mailbox, e->name);
		}
	}
	for (size_t i = 0; i < then->n_mailboxes; i++) {
		const Tm__ListedMetadata *m = then->mailboxes[i];
		const Tm__ListedMetadata *new = find_mailbox(now, m->mailbox);

		for (size_t k = 0; k < m->n_entries; k++)
			if (change_of(new, m->entries[k]->name) == 0 &&
			    !is_own(n, c, m->mailbox, m->entries[k]->name, 0))
				add_changed(n, m->mailbox, m->entries[k]->name);
	}
}

/* ---- telling ---- */

static struct metadata_known **known_of(struct metadata_news *n)
{
	if (n->near != NULL)
		return &n->near->metadata;
	return n->of == NULL ? &n->own : &n->of->metadata;
}

static void ask(struct session *s);
static void ask_names(struct session *s);

static bool has_changed(const struct metadata_news *n, const char *account)
{
	return n->own_account != NULL && strcmp(n->own_account, account) == 0;
}

static bool is_due(const struct metadata_news *n, const struct followed *f)
{
	return f->metadata == NULL || f->metadata->listseq != f->listseq ||
	       has_changed(n, f->account); /* nobody may have told us yet */
}

/* The next account that may have something new. False: there is none. */
static bool move_on(struct session *s)
{
	struct metadata_news *n = s->metadata_news;

	if (s->notify == NULL) {
		n->near = place_sharing(s) ? neighbours_next(n->neighbours, n->near, n->own_account)
					   : NULL;
		return n->near != NULL;
	}
	neighbours_free(&n->neighbours);
	n->near = NULL;
	do {
		n->of = notify_next_annotated(s, n->of);
	} while (n->of != NULL && !is_due(n, n->of));
	return n->of != NULL;
}

static void go_on(struct session *s, struct command *c)
{
	struct metadata_news *n = s->metadata_news;
	plain_then *done = n->done;

	if (n->own != NULL && !c->hurried) {
		if (s->notify == NULL && !n->listed &&
		    neighbours_are_due(s, n->neighbours, n->own->listseq)) {
			ask_names(s);
			return;
		}
		if (move_on(s)) {
			ask(s);
			return;
		}
	}
	g_clear_pointer(&n->own_account, g_free);
	if (n->own == NULL)
		metadata_news_free(s);
	done(s, c);
}

static void finish(struct session *s, struct command *c, bool told)
{
	struct metadata_news *n = s->metadata_news;
	struct metadata_known **known = known_of(n);

	if (told && n->next.at != NULL) {
		metadata_known_free(known); /* it may have been much larger */
		*known = g_new0(struct metadata_known, 1);
		buf_put_span(&(*known)->list, n->next);
		(*known)->listseq = n->next_listseq;
	}
	if (!told && n->near != NULL)
		neighbour_again(n->near);
	arena_free(&n->arena);
	arena_init(&n->arena);
	n->next = (struct span){ 0 };
	n->first = NULL;
	go_on(s, c);
}

static int by_id(const void *a, const void *b)
{
	uint64_t x = (*(Tm__ListedMailbox *const *)a)->row->id;
	uint64_t y = (*(Tm__ListedMailbox *const *)b)->row->id;

	return (x > y) - (x < y);
}

/* `sorted` is by id. NULL: it was deleted. */
static const char *name_of(const Tm__MailboxList *sorted, uint64_t id)
{
	Tm__MailboxRow row = TM__MAILBOX_ROW__INIT;
	Tm__ListedMailbox key = TM__LISTED_MAILBOX__INIT, *at = &key;

	row.id = id;
	key.row = &row;
	Tm__ListedMailbox *const *found =
		sorted->n_mailboxes == 0 ? NULL
					 : bsearch(&at, sorted->mailboxes, sorted->n_mailboxes,
						   sizeof(*sorted->mailboxes), by_id);
	return found == NULL ? NULL : (*found)->row->name;
}

static const char *account_of(const struct session *s)
{
	const struct metadata_news *n = s->metadata_news;

	if (n->near != NULL)
		return n->near->account;
	return n->of == NULL ? s->dialog.who.account : n->of->account;
}

/* As the client calls it; nothing: it is not told. */
static struct span told_name(struct session *s, const char *name, struct buf *full)
{
	const struct metadata_news *n = s->metadata_news;
	bool wanted = n->of == NULL ? notify_tells_metadata(s, name)
				    : (followed_wants(n->of, name) & NOTIFY_MAILBOX_METADATA) != 0;

	if (n->near != NULL)
		return neighbour_full_name(n->near, name, full);
	if (!wanted)
		return (struct span){ 0 };
	return *name == '\0' ? span_str(name) : place_full_name(s, account_of(s), name, full);
}

/* One response for entries of a mailbox that stand together; none if it was deleted, or
 * nobody wants to hear of it. */
static const struct changed_entry *put_mailbox(struct session *s, const struct changed_entry *e,
					       const Tm__MailboxList *list)
{
	uint64_t mailbox = e->mailbox;
	const char *name = mailbox == 0 ? "" : name_of(list, mailbox);
	struct buf *out = session_out(s);
	struct buf full = { 0 };
	struct span told = name == NULL ? (struct span){ 0 } : told_name(s, name, &full);

	if (told.at != NULL) {
		buf_puts(out, "* METADATA ");
		session_put_name(s, told);
	}
	for (; e != NULL && e->mailbox == mailbox; e = e->next) {
		if (told.at == NULL)
			continue;
		buf_putc(out, ' ');
		astring_put(out, span_str(e->name));
	}
	if (told.at != NULL)
		buf_puts(out, "\r\n");
	buf_free(&full);
	return e;
}

static void tell_all(struct session *s, const Tm__MailboxList *list)
{
	struct metadata_news *n = s->metadata_news;
	Tm__MailboxList sorted = *list;
	size_t bytes = list->n_mailboxes * sizeof(*list->mailboxes);

	sorted.mailboxes = arena_alloc(&n->arena, bytes + 1);
	if (bytes > 0) {
		memcpy(sorted.mailboxes, list->mailboxes, bytes);
		qsort(sorted.mailboxes, sorted.n_mailboxes, sizeof(*sorted.mailboxes), by_id);
	}
	for (const struct changed_entry *e = n->first; e != NULL;)
		e = put_mailbox(s, e, &sorted);
}

static void on_names(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct metadata_news *n = s->metadata_news;

	if (f->list != NULL) {
		tell_all(s, f->list);
		if (n->of == NULL && n->near == NULL && s->notify == NULL)
			neighbours_take(s, &n->neighbours, f->list);
	}
	if (f->end)
		finish(s, c, f->list != NULL);
}

static void ask_names(struct session *s)
{
	struct metadata_news *n = s->metadata_news;
	Tm__Read *r = session_read_of(s, account_of(s));

	tm__list_mailboxes__init(&n->mailboxes);
	n->listed = true;
	r->what_case = TM__READ__WHAT_LIST;
	r->list = &n->mailboxes;
	session_send_read(s, on_names);
}

static void take_list(struct metadata_news *n, const struct imap_command *c,
		      const Tm__MetadataList *now)
{
	const struct metadata_known *known = *known_of(n);

	n->next = encode_arena(&n->arena, &now->base);
	n->next_listseq = now->changed;
	if (known == NULL)
		return; /* the first one: what is there is no news */
	const Tm__MetadataList *then =
		decode_arena(&tm__metadata_list__descriptor, &n->arena, buf_span(&known->list));
	if (then != NULL)
		compare(n, c, then, now);
}

static void on_entries(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct metadata_news *n = s->metadata_news;
	const struct metadata_known *known = *known_of(n);

	if (f->metadata != NULL && (known == NULL || f->metadata->changed != known->listseq))
		take_list(n, c->imap, f->metadata);
	if (!f->end)
		return;
	if (n->near != NULL)
		neighbour_answered(n->near, f);
	if (n->first != NULL)
		ask_names(s);
	else
		finish(s, c, true);
}

static void ask(struct session *s)
{
	struct metadata_news *n = s->metadata_news;

	n->own_here = has_changed(n, account_of(s));
	Tm__Read *r = session_read_of(s, account_of(s));
	const struct metadata_known *known = *known_of(n);

	n->last = &n->first;
	tm__read_metadata__init(&n->entries);
	n->entries.everywhere = true;
	n->entries.names_only = true;
	n->entries.known = known == NULL ? 0 : known->listseq;
	r->what_case = TM__READ__WHAT_METADATA;
	r->metadata = &n->entries;
	session_send_read(s, on_entries);
}

void metadata_news_tell(struct session *s, plain_then *done)
{
	struct metadata_news *n = s->metadata_news;

	n->done = done;
	n->of = NULL;
	n->near = NULL;
	n->listed = false;
	if (s->command->unasked && !notify_has_metadata_news(s, metadata_news_known(s)))
		go_on(s, s->command);
	else
		ask(s);
}

/* ---- life ---- */

void metadata_news_enable(struct session *s, plain_then *done)
{
	s->metadata_news = g_new0(struct metadata_news, 1);
	arena_init(&s->metadata_news->arena);
	metadata_news_tell(s, done);
}

void metadata_news_own(struct session *s, const char *account, const Tm__MetadataResult *r)
{
	if (s->metadata_news == NULL || r->changed == 0)
		return;
	g_free(s->metadata_news->own_account);
	s->metadata_news->own_account = g_strdup(account);
	s->metadata_news->own_mailbox = r->mailbox;
	s->metadata_news->own_change = r->changed;
}

void metadata_news_leave_loop(struct session *s)
{
	if (s->metadata_news != NULL)
		neighbours_leave_loop(s->metadata_news->neighbours);
}

modseq metadata_news_known(const struct session *s)
{
	return (modseq){ s->metadata_news->own->listseq };
}

void metadata_news_free(struct session *s)
{
	if (s->metadata_news == NULL)
		return;
	metadata_known_free(&s->metadata_news->own);
	neighbours_free(&s->metadata_news->neighbours);
	g_free(s->metadata_news->own_account);
	arena_free(&s->metadata_news->arena);
	g_free(s->metadata_news);
	s->metadata_news = NULL;
}

void metadata_known_free(struct metadata_known **k)
{
	if (*k == NULL)
		return;
	buf_free(&(*k)->list);
	g_free(*k);
	*k = NULL;
}
