/* pop3_retr.c: RETR and TOP: one read of one message, whose frames go out as the client takes them,
 * so that of a large one no more than a few hundred KiB are here at a time.
 *
 * Steps: pop3_retr() asks; on_sending() says "+OK" once the first octets have come, and the
 * end behind the last. If they stop before, the connection ends: the client has to see that it has
 * not got all of it. */
#include "server/pop3/pop3_private.h"

#include <assert.h>

Tm__Read *pop3_begin_read(struct pop3_session *s, const struct uidset *uids,
			  const struct fetch_items *items)
{
	struct arena *a = dialog_arena(&s->dialog);
	Tm__Read *r = dialog_read(&s->dialog, TM__READ__WHAT_FETCH);
	struct buf text = { 0 };

	fetch_items_encode(items, &text);
	struct span copy = arena_copy(a, buf_span(&text));
	buf_free(&text);
	r->fetch->items = (ProtobufCBinaryData){ copy.bytes, (uint8_t *)(uintptr_t)copy.at };
	r->fetch->uids = uidset_encode_arena(uids, a);
	return r;
}

/* Of TOP with no lines of the body the leader reads the header alone. */
static struct fetch_part part_of(const struct pop3_command *c)
{
	bool header = c->verb == POP3_TOP && c->lines == 0;

	return (struct fetch_part){
		.form = FETCH_FORM_SECTION,
		.peek = true,
		.section = { .kind = header ? SECTION_HEADER : SECTION_WHOLE },
	};
}

static void put_end(struct pop3_session *s)
{
	s->complete = true;
	pop3_text_end(&s->text, dialog_out(&s->dialog));
}

static void put_piece(struct pop3_session *s, const Tm__FetchPiece *p)
{
	struct span text = part_text_take(&s->part, p);

	if (!s->part.open || s->complete)
		return;
	if (!s->begun && s->verb == POP3_RETR)
		pop3_ok(s, "%llu octets", (unsigned long long)(s->part.left + text.bytes));
	else if (!s->begun)
		pop3_ok(s, "Top of message follows");
	s->begun = true;
	bool enough = !pop3_text_feed(&s->text, text, dialog_out(&s->dialog));
	if (enough || part_text_is_whole(&s->part))
		put_end(s);
}

static void count(struct pop3_session *s)
{
	if (s->verb != POP3_RETR)
		return;
	uidset_add(&s->seen, s->sent_uid);
	s->retrieved++;
	counter_add(pop3_of(s)->retrieved, 1);
}

static void on_sending(struct dialog *d, const Tm__ReadFrame *f)
{
	struct pop3_session *s = pop3_session_of(d);
	bool had_all = s->complete;

	for (size_t i = 0; i < f->n_pieces; i++)
		put_piece(s, f->pieces[i]);
	if (s->complete && !had_all)
		count(s);
	if (s->complete && !f->end)
		dialog_cancel_read(d);
	if (!f->end)
		return;
	if (!s->begun)
		pop3_err(s, f->outcome == TM__OUTCOME__DONE ? NULL : "SYS/TEMP",
			 f->outcome == TM__OUTCOME__DONE
				 ? "The message was deleted by another session"
				 : "The message is temporarily unavailable");
	if (s->begun && !s->complete)
		dialog_close(d);
}

void pop3_retr(struct pop3_session *s, const struct pop3_command *c)
{
	const struct maildrop_message *m = pop3_find(s, c);
	struct fetch_part part = part_of(c);
	const struct fetch_items items = { .parts = &part, .part_count = 1 };
	struct uidset one = { 0 };

	if (m == NULL)
		return;
	if (!memory_admits(dialog_payer(&s->dialog))) {
		pop3_err(s, "SYS/TEMP", MEMORY_REFUSAL);
		return;
	}
	s->sent_uid = m->uid;
	uidset_add(&one, m->uid);
	pop3_begin_read(s, &one, &items)->mailbox = s->inbox.v;
	uidset_free(&one);
	part_text_free(&s->part);
	part_text_begin(&s->part, &part);
	pop3_text_begin(&s->text, c->verb == POP3_TOP ? c->lines : UINT64_MAX);
	dialog_send_read(&s->dialog, on_sending);
}
