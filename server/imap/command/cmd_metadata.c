/* cmd_metadata.c: GETMETADATA and SETMETADATA (RFC 5464). The leader has them in memory and
 * decides; what the server says to all stands in the configuration.
 *
 * Steps: getmetadata_run() reads, on_entries() answers; setmetadata_run() sends the op, on_set()
 * answers. */
#include "server/config/config.h"
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/command/metadata_answer.h"
#include "server/imap/session/metadata_news.h"
#include "server/imap/session/place.h"
#include "storage/base/entry_name.h"

/* The server's are the account's own: *ret has an empty name. False: the command is answered. */
static bool find_place(struct session *s, struct command *c, struct place *ret)
{
	const struct args_metadata *a = &c->imap->u.metadata;

	if (!session_knows(s, FEATURE_METADATA)) {
		session_answer(s, RESPONSE_NO, "CANNOT", metadata_too_early);
		return false;
	}
	if (!a->of_server && a->mailbox.fault != MAILBOX_NAME_GOOD) {
		answer_bad_name(s, &a->mailbox);
		return false;
	}
	*ret = a->of_server ? (struct place){ s->dialog.who.account, "" }
			    : place_of(s, a->mailbox.utf8, &c->arena);
	if (ret->name == NULL)
		answer_no_place(s);
	return ret->name != NULL;
}

/* ---- GETMETADATA ---- */

static void add_text(struct command *c, Tm__ListedMetadata *to, const char *name, const char *text)
{
	Tm__ListedEntry *e;

	if (text == NULL)
		return;
	e = arena_alloc(&c->arena, sizeof(*e));
	tm__listed_entry__init(e);
	e->name = arena_strdup(&c->arena, span_str(name));
	e->value.data = (uint8_t *)arena_strdup(&c->arena, span_str(text));
	e->value.len = strlen(text);
	to->entries[to->n_entries++] = e;
}

/* The account's own, and what the operator says. */
static const Tm__ListedMetadata *of_server(const struct session *s, struct command *c,
					   const Tm__ListedMetadata *own)
{
	const struct config *config = session_config(s);
	Tm__ListedMetadata *all = arena_alloc(&c->arena, sizeof(*all));
	size_t count = own == NULL ? 0 : own->n_entries;

	tm__listed_metadata__init(all);
	all->entries = arena_alloc(&c->arena, (count + 2) * sizeof(*all->entries));
	if (config != NULL) {
		add_text(c, all, "/shared/admin", config->about.admin);
		add_text(c, all, "/shared/comment", config->about.comment);
	}
	for (size_t i = 0; i < count; i++)
		all->entries[all->n_entries++] = own->entries[i];
	return all;
}

static void on_entries(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	const struct args_metadata *a = &c->imap->u.metadata;
	const Tm__ListedMetadata *found = NULL;
	size_t longest = 0;

	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE || f->metadata == NULL) {
		answer_failed(s, f->outcome, f->text, ABOUT_MAILBOX);
		return;
	}
	if (f->metadata->n_mailboxes > 0)
		found = f->metadata->mailboxes[0];
	if (a->of_server)
		found = of_server(s, c, found);
	metadata_answer_put(s, a->of_server ? span_str("") : a->mailbox.utf8, &a->asked, found,
			    &longest);
	session_answer(s, RESPONSE_OK, metadata_longest_code(longest, &c->arena),
		       "GETMETADATA completed");
}

void getmetadata_run(struct session *s, struct command *c)
{
	struct place place;
	Tm__Read *r;

	if (!find_place(s, c, &place))
		return;
	r = session_read_of(s, place.account);
	r->name = (char *)(uintptr_t)place.name;
	r->what_case = TM__READ__WHAT_METADATA;
	r->metadata = metadata_ask(&c->imap->u.metadata.asked, &c->arena);
	session_send_read(s, on_entries);
}

/* ---- SETMETADATA ---- */

static void on_set(struct session *s, struct command *c, const Tm__OpResult *r)
{
	(void)c;
	if (session_ends_with(s, r->outcome, false))
		return;
	if (r->outcome != TM__OUTCOME__DONE) {
		answer_failed(s, r->outcome, r->text, ABOUT_MAILBOX);
		return;
	}
	if (r->what_case == TM__OP_RESULT__WHAT_METADATA)
		metadata_news_own(s, s->dialog.op.op.account, r->metadata);
	session_answer(s, RESPONSE_OK, NULL, "SETMETADATA completed");
}

static Tm__SetMetadataEntry *entry_of(struct command *c, const struct entry_value *v)
{
	Tm__SetMetadataEntry *e = arena_alloc(&c->arena, sizeof(*e));

	tm__set_metadata_entry__init(e);
	e->name = v->name.key;
	e->remove = v->value.at == NULL;
	e->value.len = v->value.bytes;
	e->value.data = (uint8_t *)(uintptr_t)v->value.at;
	return e;
}

/* Each has private entries for his own mailboxes only. */
static bool has_private(const struct args_metadata *a)
{
	for (uint32_t i = 0; i < a->value_count; i++)
		if (entry_name_is_private(a->values[i].name.key))
			return true;
	return false;
}

void setmetadata_run(struct session *s, struct command *c)
{
	const struct args_metadata *a = &c->imap->u.metadata;
	Tm__SetMetadata *what = arena_alloc(&c->arena, sizeof(*what));
	struct place place;
	Tm__Op *op;

	if (!find_place(s, c, &place))
		return;
	if (place.account != s->dialog.who.account && has_private(a)) {
		session_answer(s, RESPONSE_NO, "METADATA NOPRIVATE",
			       "Private entries are not supported on other users' mailboxes");
		return;
	}
	tm__set_metadata__init(what);
	what->mailbox = (char *)(uintptr_t)place.name;
	what->entries = arena_alloc(&c->arena, a->value_count * sizeof(*what->entries));
	for (uint32_t i = 0; i < a->value_count; i++)
		what->entries[what->n_entries++] = entry_of(c, &a->values[i]);
	op = session_op_to(s, place.account);
	op->what_case = TM__OP__WHAT_SET_METADATA;
	op->set_metadata = what;
	session_send_op(s, on_set);
}
