/* cmd_rights.c: SETACL, DELETEACL, GETACL, LISTRIGHTS, MYRIGHTS (RFC 4314).
 *
 * SETACL first finds out whether the mailbox may be administered and who is meant, if there is such
 * an account or anybody in such a group, then tells whoever gets rights that there may be something
 * to see (list_others.h), and then gives them. So nobody has a mailbox that LIST does not show,
 * wherever it breaks off. */
#include "server/auth/account_find.h"
#include "server/auth/account_name.h"
#include "server/auth/mail_name.h"
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/command/group_search.h"
#include "server/imap/command/note_all.h"
#include "server/imap/command/rights_alive.h"
#include "server/imap/command/rights_answer.h"
#include "server/imap/command/rights_policy.h"
#include "server/imap/session/owners.h"
#include "server/imap/session/place.h"
#include "server/imap/syntax/rights_text.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <glib.h>

struct rights_state {
	struct place place;
	unsigned attempts;
	uint64_t owner, listseq; /* the account's, when its rights were read (share_sweep.h) */
	bool knows;              /* "anyone" or the group: something is shared with it already */
	Tm__ReadRights read;
	Tm__ReadAccount read_account;
	const char *given;      /* the identifier, normalised */
	const char *identifier; /* as it is stored: with the key of an account */
	const char *respelled;  /* its other spelling; NULL: there is none */
	Tm__RightsEntry entry;
	Tm__SetRights set;
	Tm__NoteShare note;
	struct account_find *find;   /* while it is asked who is meant */
	struct group_search *search; /* while it is asked who is in the group */
	struct note_all *all;        /* while all partitions are told */
	const char *refusal; /* why the operator does not let `identifier` get more than it had */
	bool gives_more;     /* than the identifier had */
	uint64_t had;        /* the account that had it */
	Tm__RightsRow *row;  /* GETACL */
	struct rights_alive *alive; /* while it is asked which accounts in it are gone */
};

void rights_put_mine(struct session *s, struct span mailbox, unsigned rights)
{
	struct buf *out = session_out(s);

	buf_puts(out, "* MYRIGHTS ");
	session_put_name(s, mailbox);
	buf_putc(out, ' ');
	rights_text_put(out, rights == 0 ? (unsigned)RIGHTS_ALL : rights);
	buf_puts(out, "\r\n");
}

/* ---- who is meant ---- */

static bool is_negative(const char *identifier)
{
	return identifier[0] == '-';
}

/* "anyone" and groups are not accounts. */
static bool is_account(const char *identifier)
{
	return identifier[0] != '-' && identifier[0] != '$' && strcmp(identifier, "anyone") != 0;
}

/* Text that SASLprep lets through (RFC 4314 3); it may be nobody's name all the same. */
static bool is_text(struct span identifier)
{
	for (size_t i = 0; i < identifier.bytes; i++)
		if ((unsigned char)identifier.at[i] < ' ' || identifier.at[i] == 0x7f)
			return false;
	return g_utf8_validate(identifier.at, (gssize)identifier.bytes, NULL) &&
	       !span_eq(identifier, span_str("-")) && !span_eq(identifier, span_str("$")) &&
	       !span_eq(identifier, span_str("-$"));
}

/* As it is stored: names of accounts and groups in lower case and NFC. NULL: there can be none. */
static const char *normalised(struct command *c, struct span identifier)
{
	struct buf out = { 0 };
	size_t signs = 0;
	const char *ret = NULL;

	if (identifier.at[signs] == '-')
		signs++;
	if (signs < identifier.bytes && identifier.at[signs] == '$')
		signs++;
	buf_put(&out, identifier.at, signs);
	if (account_name_normalise(span_of(identifier.at + signs, identifier.bytes - signs),
				   &out) == OK)
		ret = arena_strdup(&c->arena, buf_span(&out));
	buf_free(&out);
	return ret;
}

static bool is_owner(const struct rights_state *st)
{
	const char *name = st->identifier + is_negative(st->identifier);

	return strcmp(name, st->place.account) == 0;
}

/* ---- SETACL, DELETEACL ---- */

static void ask_rights(struct session *s, struct command *c);

/* Nothing new is given: taking away, or "-name". */
static bool gives_nothing(const struct command *c)
{
	const struct args_rights *a = &c->imap->u.rights;
	const struct rights_state *st = c->state;

	return c->imap->kind == CMD_DELETEACL || a->mode == STORE_REMOVE || a->rights == 0 ||
	       is_negative(st->identifier);
}

static void on_set(struct session *s, struct command *c, const Tm__OpResult *r)
{
	struct rights_state *st = c->state;

	if (session_ends_with(s, r->outcome, false))
		return;
	if (r->outcome == TM__OUTCOME__CHANGED && ++st->attempts < SETACL_ATTEMPTS_MAX)
		ask_rights(s, c);
	else if (r->outcome != TM__OUTCOME__DONE)
		answer_failed(s, r->outcome, r->text, ABOUT_MAILBOX);
	else
		session_answer(s, RESPONSE_OK, NULL,
			       c->imap->kind == CMD_SETACL ? "SETACL completed"
							   : "DELETEACL completed");
}

static void set(struct session *s, struct command *c)
{
	static const Tm__StoreMode modes[] = {
		[STORE_REPLACE] = TM__STORE_MODE__REPLACE,
		[STORE_ADD] = TM__STORE_MODE__ADD,
		[STORE_REMOVE] = TM__STORE_MODE__REMOVE,
	};
	struct rights_state *st = c->state;
	Tm__Op *op = session_op_to(s, st->place.account);

	tm__set_rights__init(&st->set);
	st->set.name = (char *)(uintptr_t)st->place.name;
	st->set.entry = &st->entry;
	st->set.mode = modes[c->imap->u.rights.mode];
	st->set.forget = c->imap->kind == CMD_DELETEACL;
	st->set.listseq = gives_nothing(c) ? 0 : st->listseq;
	op->what_case = TM__OP__WHAT_SET_RIGHTS;
	op->set_rights = &st->set;
	session_send_op(s, on_set);
}

static void on_noted(struct session *s, struct command *c, const Tm__OpResult *r)
{
	if (session_ends_with(s, r->outcome, false))
		return;
	if (r->outcome != TM__OUTCOME__DONE)
		answer_failed(s, r->outcome, r->text, ABOUT_MAILBOX);
	else
		set(s, c);
}

static void release(struct session *s, struct command *c)
{
	struct rights_state *st = c->state;

	(void)s;
	account_find_drop(&st->find);
	group_search_drop(&st->search);
	note_all_drop(&st->all);
	rights_alive_drop(&st->alive);
}

static void on_all_noted(void *data, Tm__Outcome outcome)
{
	struct session *s = data;

	if (session_is_dead(s)) /* as one that was signed out meanwhile: nothing is shared */
		return;
	if (outcome != TM__OUTCOME__DONE)
		answer_failed(s, outcome, NULL, ABOUT_MAILBOX);
	else
		set(s, s->command);
}

static void tell_all(struct session *s)
{
	struct rights_state *st = s->command->state;

	note_all_drop(&st->all); /* of an attempt before, as below */
	st->all = note_all_begin(s, st->identifier, &st->note, on_all_noted, s);
}

static void on_group(void *data, Tm__Outcome outcome)
{
	struct session *s = data;

	if (session_is_dead(s))
		return;
	if (outcome != TM__OUTCOME__DONE)
		answer_failed(s, outcome,
			      outcome == TM__OUTCOME__NO_ACCOUNT ? "The group has no members"
								 : NULL,
			      ABOUT_MAILBOX);
	else
		tell_all(s);
}

static void search(struct session *s, const char *group)
{
	struct rights_state *st = s->command->state;

	group_search_drop(&st->search);
	st->search = group_search_begin(s, group, on_group, s);
}

static bool is_in_group(const Tm__Asker *who, const char *group)
{
	for (size_t i = 0; i < who->n_groups; i++)
		if (strcmp(who->groups[i], group) == 0)
			return true;
	return false;
}

static void note(struct session *s, struct command *c)
{
	struct rights_state *st = c->state;
	Tm__Op *op;

	if (gives_nothing(c)) {
		set(s, c);
		return;
	}
	tm__note_share__init(&st->note);
	st->note.owner = (char *)(uintptr_t)st->place.account;
	if (!st->knows) { /* else any note will do, and a partition that lost its own gets one */
		st->note.account = st->owner;
		st->note.listseq = st->listseq;
	}
	if (!is_account(st->identifier)) {
		const char *group = st->identifier[0] == '$' ? st->identifier + 1 : NULL;

		c->release = release;
		if (group == NULL || st->knows || is_in_group(&s->guest, group))
			tell_all(s);
		else
			search(s, group);
		return;
	}
	op = session_op_to(s, st->identifier);
	op->what_case = TM__OP__WHAT_NOTE_SHARE;
	op->note_share = &st->note;
	session_send_op(s, on_noted);
}

static void on_account(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct rights_state *st = c->state;

	if (f->account != NULL)
		st->entry.account = f->account->id;
	if (!f->end)
		return;
	if (f->outcome == TM__OUTCOME__NO_ACCOUNT && gives_nothing(c))
		note(s, c); /* what is left of one that was deleted */
	else if (f->outcome != TM__OUTCOME__DONE)
		answer_failed(s, f->outcome, f->text, ABOUT_MAILBOX);
	else
		note(s, c);
}

/* The owner has all rights. To say so again changes nothing; most programs know none for
 * annotations. */
static void answer_owner(struct session *s, const struct command *c)
{
	const struct args_rights *a = &c->imap->u.rights;
	const struct rights_state *st = c->state;
	bool same = c->imap->kind == CMD_SETACL && !is_negative(st->identifier) &&
		    (a->mode == STORE_ADD || (a->mode == STORE_REMOVE && a->rights == 0) ||
		     (a->mode == STORE_REPLACE && (a->rights | RIGHT_NOTE) == RIGHTS_ALL));

	if (same)
		session_answer(s, RESPONSE_OK, NULL, "SETACL completed");
	else
		session_answer(s, RESPONSE_NO, "CANNOT",
			       "The rights of the owner cannot be changed");
}

/* For a mail address it may be another name. What is left of a deleted account has its own. */
static void on_found(void *data, Tm__Outcome outcome, const Tm__AccountRow *row)
{
	struct session *s = data;
	struct command *c = s->command;
	struct rights_state *st = c->state;

	st->find = NULL;
	if (session_is_dead(s))
		return;
	if (outcome == TM__OUTCOME__NO_ACCOUNT && is_negative(st->identifier)) {
		note(s, c);
		return;
	}
	if (outcome != TM__OUTCOME__DONE) {
		answer_failed(
			s, outcome,
			outcome == TM__OUTCOME__LIMIT
				? "Too many attempts with unknown account names, try again later"
				: NULL,
			ABOUT_MAILBOX);
		return;
	}
	if (is_negative(st->identifier)) { /* these go by the key alone */
		st->identifier = command_text(c, "-%s", row->name);
	} else {
		st->entry.account = row->id;
		st->identifier = command_text(c, "%s", row->name);
	}
	if (st->refusal == NULL && row->current_name[0] != '\0' && !gives_nothing(c) &&
	    st->gives_more) {
		st->refusal = rights_policy_refusal(s, st->place.account, row->current_name);
		st->had = 0;
	}
	st->entry.identifier = (char *)(uintptr_t)st->identifier;
	if (is_owner(st))
		answer_owner(s, c);
	else if (st->refusal != NULL && st->had != row->id) /* an account of before had it */
		session_answer(s, RESPONSE_NO, "NOPERM", st->refusal);
	else
		note(s, c);
}

static void look_for_account(struct session *s, struct command *c)
{
	struct rights_state *st = c->state;
	const struct account_find_options o = {
		.front = s->dialog.client.front,
		.asker = s->dialog.who.name,
		.session = s->dialog.id,
		.name = st->given + is_negative(st->given),
		.done = on_found,
		.data = s,
	};

	c->release = release;
	account_find_drop(&st->find); /* of an attempt before */
	st->find = account_find_begin(&o);
}

/* Rights are taken away from what stands there, whether it still exists or not. */
static void read_account(struct session *s, struct command *c,
			 void (*then)(struct session *, struct command *, const Tm__ReadFrame *))
{
	struct rights_state *st = c->state;
	Tm__Read *r = session_read_of(s, st->identifier + is_negative(st->identifier));

	tm__read_account__init(&st->read_account);
	r->asker = NULL; /* the server wants to know */
	r->what_case = TM__READ__WHAT_ACCOUNT_ROW;
	r->account_row = &st->read_account;
	session_send_read(s, then);
}

static bool has_entry(const Tm__RightsRow *row, const char *identifier)
{
	for (size_t i = 0; row != NULL && i < row->n_entries; i++)
		if (strcmp(row->entries[i]->identifier, identifier) == 0)
			return true;
	return false;
}

/* What may stand there instead of a mail address; NULL: nothing. */
static const char *other_identifier(const struct session *s, struct command *c)
{
	const struct rights_state *st = c->state;
	const char *name = st->given + is_negative(st->given);
	struct span other = is_account(name) ? mail_name_short(session_config(s), span_str(name))
					     : (struct span){ 0 };

	if (other.at == NULL)
		return NULL;
	char *ret = arena_zalloc(&c->arena, other.bytes + 2);
	ret[0] = '-';
	memcpy(ret + is_negative(st->identifier), other.at, other.bytes);
	return ret;
}

/* Programs repeat what is there already: that is nothing new, if it is still the same account. */
static bool gives_more(const struct command *c, const Tm__RightsRow *row)
{
	struct rights_state *st = c->state;
	unsigned had = 0;

	for (size_t i = 0; row != NULL && i < row->n_entries; i++) {
		if (strcmp(row->entries[i]->identifier, st->identifier) != 0)
			continue;
		had = row->entries[i]->rights;
		st->had = row->entries[i]->account;
	}
	return !gives_nothing(c) && (c->imap->u.rights.rights & ~had) != 0;
}

static const char *respelled_identifier(struct command *c, const char *identifier)
{
	const char *name = identifier + is_negative(identifier);
	char *other = is_account(name) ? account_name_respelled(identifier) : NULL;
	const char *copy = other == NULL ? NULL : arena_strdup(&c->arena, span_str(other));

	g_free(other);
	return copy;
}

/* The other spelling has an entry. It is meant unless the given spelling is a second account. */
static void on_given_spelling(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct rights_state *st = c->state;

	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE && f->outcome != TM__OUTCOME__NO_ACCOUNT) {
		answer_failed(s, f->outcome, f->text, ABOUT_MAILBOX);
		return;
	}
	if (f->outcome == TM__OUTCOME__NO_ACCOUNT)
		st->identifier = st->respelled;
	st->entry.identifier = (char *)(uintptr_t)st->identifier;
	if (is_account(st->identifier))
		read_account(s, c, on_account);
	else
		note(s, c);
}

/* Returns the identifier as it is stored. Accepts NULL. */
static const char *with_key(const struct session *s, const char *identifier)
{
	if (identifier == NULL || !is_account(identifier + is_negative(identifier)))
		return identifier;
	return command_text(s->command, "%s%s", is_negative(identifier) ? "-" : "",
			    owners_key(s, identifier + is_negative(identifier)));
}

static void begin_set(struct session *s, struct command *c, const Tm__RightsAnswer *r)
{
	struct rights_state *st = c->state;
	bool more = gives_more(c, r->row);

	st->refusal =
		gives_nothing(c) ? NULL : rights_policy_refusal(s, st->place.account, st->given);
	st->gives_more = more;
	st->owner = r->account;
	st->listseq = r->listseq;
	st->knows = r->anywhere != 0;

	const char *other = with_key(s, other_identifier(s, c));
	bool takes = c->imap->kind == CMD_DELETEACL || c->imap->u.rights.mode == STORE_REMOVE ||
		     c->imap->u.rights.rights == 0;
	bool is_absent = takes && !has_entry(r->row, st->identifier);

	st->respelled = with_key(s, respelled_identifier(c, st->given));
	bool has_respelled = is_absent && st->respelled != NULL && has_entry(r->row, st->respelled);

	if (is_absent && !has_respelled && other != NULL && has_entry(r->row, other))
		st->identifier = other;
	tm__rights_entry__init(&st->entry);
	st->entry.identifier = (char *)(uintptr_t)st->identifier;
	st->entry.rights = c->imap->u.rights.rights;
	if (is_owner(st))
		answer_owner(s, c);
	else if (more && st->refusal != NULL)
		session_answer(s, RESPONSE_NO, "NOPERM", st->refusal);
	else if (!takes && (is_account(st->identifier) || other != NULL || st->respelled != NULL))
		look_for_account(s, c);
	else if (has_respelled)
		read_account(s, c, on_given_spelling);
	else if (is_account(st->identifier))
		read_account(s, c, on_account);
	else
		note(s, c);
}

/* ---- DELETEACL of one's own name, of a mailbox that one may not administer ---- */

static void on_declined(struct session *s, struct command *c, const Tm__OpResult *r)
{
	(void)c;
	if (session_ends_with(s, r->outcome, false))
		return;
	if (r->outcome != TM__OUTCOME__DONE)
		answer_failed(s, r->outcome, r->text, ABOUT_MAILBOX);
	else
		session_answer(s, RESPONSE_OK, NULL,
			       "DELETEACL completed; SUBSCRIBE shows the mailbox again");
}

/* It is not shown any more (rule H12). Its rights are others' to change. */
static void decline(struct session *s, struct command *c)
{
	if (!session_knows(s, FEATURE_DECLINE)) {
		session_answer(s, RESPONSE_NO, "CANNOT",
			       "Not available until the cluster is finalized");
		return;
	}

	Tm__Subscribe *what = arena_alloc(&c->arena, sizeof(*what));
	Tm__Op *op = session_op(s);
	tm__subscribe__init(what);
	what->name =
		(char *)(uintptr_t)place_with_key(s, c->imap->u.rights.mailbox.utf8, &c->arena);
	what->decline = true;
	op->what_case = TM__OP__WHAT_SUBSCRIBE;
	op->subscribe = what;
	session_send_op(s, on_declined);
}

static bool declines(const struct session *s, const struct command *c, const Tm__RightsAnswer *r)
{
	const struct rights_state *st = c->state;

	return c->imap->kind == CMD_DELETEACL &&
	       (account_name_same(st->given, s->dialog.who.name) ||
		strcmp(st->identifier, s->dialog.who.account) == 0) &&
	       (r->mine & (RIGHT_LOOKUP | RIGHT_READ)) != 0;
}

/* ---- GETACL, LISTRIGHTS, MYRIGHTS ---- */

static void put_identifier(struct buf *out, const char *identifier, unsigned rights)
{
	buf_putc(out, ' ');
	astring_put(out, span_str(identifier));
	buf_putc(out, ' ');
	rights_text_put(out, rights);
}

/* Returns the stored identifier with the current name of its account. */
static const char *with_name(const struct session *s, const char *identifier)
{
	return command_text(s->command, "%s%s", is_negative(identifier) ? "-" : "",
			    owners_name(s, identifier + is_negative(identifier)));
}

static void put_acl(struct session *s, struct command *c)
{
	const struct rights_state *st = c->state;
	const Tm__RightsRow *row = st->row;
	struct buf *out = session_out(s);

	buf_puts(out, "* ACL ");
	session_put_name(s, c->imap->u.mailbox.mailbox.utf8);
	put_identifier(out, owners_name(s, st->place.account), RIGHTS_ALL);
	for (size_t i = 0; row != NULL && i < row->n_entries; i++)
		if (row->entries[i]->paused == 0) /* PA4 */
			put_identifier(out, with_name(s, row->entries[i]->identifier),
				       row->entries[i]->rights);
	buf_puts(out, "\r\n");
	session_answer(s, RESPONSE_OK, NULL, "GETACL completed");
}

static void name_entries(void *data)
{
	struct session *s = data;

	if (session_is_dead(s))
		return;
	const Tm__RightsRow *row = ((const struct rights_state *)s->command->state)->row;

	for (size_t i = 0; row != NULL && i < row->n_entries; i++) {
		const char *identifier = row->entries[i]->identifier;

		if (is_account(identifier + is_negative(identifier)))
			owners_want_name(s, identifier + is_negative(identifier));
	}
	owners_look_up(s, true, put_acl);
}

static void get_acl(struct session *s, struct command *c, const Tm__RightsAnswer *r)
{
	struct rights_state *st = c->state;

	st->row = r->row == NULL ? NULL : arena_copy_message(&c->arena, &r->row->base);
	c->release = release;
	rights_alive_drop(&st->alive);
	st->alive = rights_alive_begin(s->dialog.client.front, st->row, &c->arena, name_entries, s);
	if (st->alive == NULL)
		name_entries(s);
}

static void put_possible(struct session *s, struct command *c)
{
	const struct args_rights *a = &c->imap->u.rights;
	struct buf *out = session_out(s);

	buf_puts(out, "* LISTRIGHTS ");
	session_put_name(s, a->mailbox.utf8);
	buf_putc(out, ' ');
	astring_put(out, a->identifier);
	if (is_owner(c->state)) {
		buf_putc(out, ' ');
		rights_text_put(out, RIGHTS_ALL);
		buf_puts(out, "\r\n");
	} else {
		buf_puts(out, " \"\" l r s w i p k x t e n c d a\r\n");
	}
}

static void answer_rights(struct session *s, struct command *c, const Tm__RightsAnswer *r)
{
	static const char *const done[] = {
		[CMD_LISTRIGHTS] = "LISTRIGHTS completed",
		[CMD_MYRIGHTS] = "MYRIGHTS completed",
	};
	enum command_kind kind = c->imap->kind;

	if (kind == CMD_MYRIGHTS) {
		rights_put_mine(s, c->imap->u.mailbox.mailbox.utf8, r->mine);
	} else if ((r->mine & RIGHT_ADMINISTER) == 0 && declines(s, c, r)) {
		decline(s, c);
		return;
	} else if ((r->mine & RIGHT_ADMINISTER) == 0) {
		answer_failed(s,
			      (r->mine & RIGHT_LOOKUP) != 0 ? TM__OUTCOME__NO_PERMISSION
							    : TM__OUTCOME__NO_MAILBOX,
			      NULL, ABOUT_MAILBOX);
		return;
	} else if (kind == CMD_GETACL) {
		get_acl(s, c, r);
		return;
	} else if (kind == CMD_LISTRIGHTS) {
		put_possible(s, c);
	} else {
		begin_set(s, c, r);
		return;
	}
	session_answer(s, RESPONSE_OK, NULL, done[kind]);
}

/* ---- all ---- */

static void on_rights(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE || f->rights == NULL) {
		answer_failed(s, f->outcome, f->text, ABOUT_MAILBOX);
		return;
	}
	(void)owners_learn(s, ((const struct rights_state *)c->state)->place.account,
			   f->current_name);
	answer_rights(s, c, f->rights);
}

static void ask_rights(struct session *s, struct command *c)
{
	struct rights_state *st = c->state;
	Tm__Read *r = session_read_of(s, st->place.account);

	tm__read_rights__init(&st->read);
	if (c->imap->kind == CMD_SETACL && !is_account(st->identifier))
		st->read.identifier = (char *)(uintptr_t)st->identifier;
	r->name = (char *)(uintptr_t)st->place.name;
	r->what_case = TM__READ__WHAT_RIGHTS;
	r->rights = &st->read;
	session_send_read(s, on_rights);
}

static void begin(struct session *s, struct command *c, const struct mailbox_name *mailbox)
{
	struct rights_state *st = c->state;

	if (!place_sharing(s)) {
		session_answer(s, RESPONSE_NO, "CANNOT",
			       session_knows(s, FEATURE_SHARING)
				       ? "Mailbox sharing is disabled on this server"
				       : "ACL is not available until all nodes are upgraded and "
					 "the cluster is finalized");
		return;
	}
	if (mailbox->fault != MAILBOX_NAME_GOOD) {
		answer_bad_name(s, mailbox);
		return;
	}
	st->place = place_of(s, mailbox->utf8, &c->arena);
	if (st->place.name == NULL) {
		answer_no_place(s);
		return;
	}
	ask_rights(s, c);
}

static void on_identifier_resolved(struct session *s, struct command *c)
{
	struct rights_state *st = c->state;

	st->identifier = with_key(s, st->given);
	if (c->owner_outcome != TM__OUTCOME__DONE)
		answer_failed(s, c->owner_outcome, NULL, ABOUT_MAILBOX);
	else
		begin(s, c, &c->imap->u.rights.mailbox);
}

/* The identifier may stand for three names. The result is not revealed to the client. */
static void resolve_identifier(struct session *s, struct command *c)
{
	const struct rights_state *st = c->state;
	const char *all[] = { st->given, respelled_identifier(c, st->given),
			      other_identifier(s, c) };

	for (size_t i = 0; i < G_N_ELEMENTS(all); i++)
		if (all[i] != NULL && is_account(all[i] + is_negative(all[i])))
			owners_want_key(s, all[i] + is_negative(all[i]));
	owners_look_up(s, false, on_identifier_resolved);
}

static void begin_with_identifier(struct session *s, struct command *c)
{
	struct rights_state *st = c->state;
	const struct args_rights *a = &c->imap->u.rights;

	st->identifier = st->given = normalised(c, a->identifier);
	if (st->identifier == NULL && !is_text(a->identifier))
		session_answer(s, RESPONSE_BAD, NULL, "Invalid identifier");
	else if (st->identifier == NULL)
		answer_failed(s, TM__OUTCOME__NO_ACCOUNT, NULL, ABOUT_MAILBOX);
	else
		resolve_identifier(s, c);
}

void setacl_run(struct session *s, struct command *c)
{
	c->state = arena_zalloc(&c->arena, sizeof(struct rights_state));
	begin_with_identifier(s, c);
}

void getacl_run(struct session *s, struct command *c)
{
	c->state = arena_zalloc(&c->arena, sizeof(struct rights_state));
	if (c->imap->kind == CMD_LISTRIGHTS)
		begin_with_identifier(s, c);
	else
		begin(s, c, &c->imap->u.mailbox.mailbox);
}
