#include "server/imap/command/url_text.h"

#include "server/imap/command/uids.h"
#include "server/imap/session/owners.h"

static ProtobufCBinaryData items_of(const struct message_url *url, struct arena *a)
{
	struct buf b = { 0 };

	fetch_items_encode(&url->items, &b);
	struct span copy = arena_copy(a, buf_span(&b));

	buf_free(&b);
	return (ProtobufCBinaryData){ copy.bytes, (uint8_t *)(uintptr_t)copy.at };
}

static bool find_place(const struct session *s, struct command *c, struct url_text *u)
{
	if (u->url.mailbox.raw.bytes != 0)
		u->place = place_of(s, u->url.mailbox.utf8, &c->arena);
	else if (session_is_selected(s))
		u->place = (struct place){ s->selected.account, NULL };
	else
		return false;
	return u->url.mailbox.raw.bytes == 0 || u->place.name != NULL;
}

static void read_text(struct session *s, struct command *c)
{
	struct url_text *u = c->url;
	Tm__ReadFrame failure = TM__READ_FRAME__INIT;

	if (u->place.name != NULL) /* the owner's key is known now */
		u->place = place_of(s, u->url.mailbox.utf8, &c->arena);
	if (c->owner_outcome != TM__OUTCOME__DONE) {
		failure.outcome = c->owner_outcome;
		failure.end = true;
		u->then(s, c, &failure);
		return;
	}
	tm__fetch_messages__init(&u->fetch);
	u->fetch.uids = uids_one(c, u->url.uid);
	u->fetch.items = items_of(&u->url, &c->arena);
	tm__known__init(&u->known);
	u->known.uidnext = UINT32_MAX; /* only its UIDVALIDITY matters */

	Tm__Read *r = session_read_of(s, u->place.account);

	if (u->place.name == NULL)
		r->mailbox = s->selected.mailbox.v;
	else
		r->name = (char *)(uintptr_t)u->place.name;
	r->known = &u->known;
	r->what_case = TM__READ__WHAT_FETCH;
	r->fetch = &u->fetch;
	session_send_read(s, u->then);
}

bool url_text_ask(struct session *s, struct command *c, struct url_text *u, struct span url,
		  read_then *then)
{
	*u = (struct url_text){ .error = TM__OUTCOME__DONE, .then = then };
	if (!message_url_parse(url, s->parser.dialect.names, &c->arena, &u->url) ||
	    !find_place(s, c, u))
		return false;
	part_text_begin(&u->text, &u->url.items.parts[0]);
	if (u->place.name != NULL)
		owners_want_mailbox(s, u->url.mailbox.utf8);
	c->url = u;
	owners_look_up(s, false, read_text);
	return true;
}

bool url_text_heard(struct url_text *u, const Tm__ReadFrame *f)
{
	if (f->changes != NULL && u->url.uidvalidity != 0 &&
	    f->changes->uidvalidity != u->url.uidvalidity)
		u->other = true;
	if (f->end)
		u->error = f->outcome;
	return f->end;
}

bool url_text_is_whole(const struct url_text *u)
{
	return u->error == TM__OUTCOME__DONE && part_text_is_whole(&u->text) && !u->other;
}

void url_text_free(struct url_text *u)
{
	part_text_free(&u->text);
}
