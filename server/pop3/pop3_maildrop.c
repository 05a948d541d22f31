/* pop3_maildrop.c: the list of messages: read once after the login, then told and changed here.
 *
 * Steps of the login: pop3_open_maildrop() asks for UIDs, sizes and old unique ids of INBOX, and
 * on_opening() takes them and answers. */
#include "server/pop3/pop3_private.h"
#include "storage/base/err.h"

/* ---- opening ---- */

/* Until all nodes know annotations there are none. */
static struct fetch_items row_items(const struct pop3_session *s, struct span *name)
{
	struct fetch_items items = { .simple = FETCH_RFC822_SIZE };

	*name = span_str(POP3_UIDL_NOTE);
	if (router_knows(front_router(s->dialog.client.front), FEATURE_NOTES))
		items.notes[items.note_count++] = (struct notes_asked){ name, 1, NOTE_VALUE_PRIV };
	return items;
}

static void say_left(struct pop3_session *s)
{
	pop3_ok(s, "%u message%s (%llu octets)", s->drop.left, s->drop.left == 1 ? "" : "s",
		(unsigned long long)s->drop.left_bytes);
}

static void on_opening(struct dialog *d, const Tm__ReadFrame *f)
{
	struct pop3_session *s = pop3_session_of(d);

	/* The list doubles when it grows. */
	if (!dialog_charge(d, 2 * (s->drop.count + f->n_pieces) * sizeof(*s->drop.at) +
				      s->drop.arena.used_bytes)) {
		pop3_err(s, "SYS/TEMP", MEMORY_REFUSAL);
		dialog_close(d);
		return;
	}
	if (f->changes != NULL) {
		s->drop.uidvalidity = f->changes->uidvalidity;
		maildrop_set_former(&s->drop, f->changes->former, f->changes->n_former);
	}
	if (f->mailbox != 0)
		s->inbox.v = f->mailbox;
	for (size_t i = 0; i < f->n_pieces; i++)
		(void)maildrop_add(&s->drop, f->pieces[i]->uid,
				   span_of(f->pieces[i]->text.data, f->pieces[i]->text.len));
	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE) {
		pop3_err(s, "SYS/TEMP", "The mailbox is not available, try again later");
		dialog_close(d);
		return;
	}
	s->state = TRANSACTION;
	say_left(s);
}

void pop3_open_maildrop(struct pop3_session *s)
{
	struct uidset all = { 0 };
	struct span name;
	struct fetch_items items = row_items(s, &name);
	Tm__Known *known = arena_alloc(dialog_arena(&s->dialog), sizeof(*known));

	maildrop_init(&s->drop);
	uidset_add_range(&all, 1, UINT32_MAX);
	Tm__Read *r = pop3_begin_read(s, &all, &items);

	tm__known__init(known);
	known->uidnext = UINT32_MAX; /* only its UIDVALIDITY matters */
	r->known = known;
	r->name = (char *)(uintptr_t) "INBOX";
	uidset_free(&all);
	dialog_send_read(&s->dialog, on_opening);
}

/* ---- its messages ---- */

struct maildrop_message *pop3_find(struct pop3_session *s, const struct pop3_command *c)
{
	struct maildrop_message *m = maildrop_message(&s->drop, c->message);

	if (m == NULL)
		pop3_err(s, NULL,
			 c->message > s->drop.count ? "No such message" : "The message is deleted");
	return m;
}

void pop3_stat(struct pop3_session *s, const struct pop3_command *c)
{
	(void)c;
	pop3_ok(s, "%u %llu", s->drop.left, (unsigned long long)s->drop.left_bytes);
}

void pop3_dele(struct pop3_session *s, const struct pop3_command *c)
{
	struct maildrop_message *m = pop3_find(s, c);

	if (m == NULL)
		return;
	maildrop_delete(&s->drop, m);
	pop3_ok(s, "Marked for deletion");
}

void pop3_rset(struct pop3_session *s, const struct pop3_command *c)
{
	(void)c;
	maildrop_undelete_all(&s->drop);
	say_left(s);
}

/* ---- LIST and UIDL ---- */

enum { LINES_AT_ONCE = 100 };

/* "3 1204", or with its unique id. */
static void put_line(struct pop3_session *s, uint32_t n, struct buf *out)
{
	buf_put_u64(out, n);
	buf_putc(out, ' ');
	if (s->verb == POP3_UIDL)
		maildrop_put_uidl(&s->drop, n, out);
	else
		buf_put_u64(out, s->drop.at[n - 1].bytes);
	buf_puts(out, "\r\n");
}

static bool list_more(struct dialog *d)
{
	struct pop3_session *s = pop3_session_of(d);
	struct buf *out = dialog_out(d);

	for (unsigned i = 0; i < LINES_AT_ONCE && s->listed < s->drop.count; i++)
		if (maildrop_message(&s->drop, ++s->listed) != NULL)
			put_line(s, s->listed, out);
	if (s->listed < s->drop.count)
		return true;
	buf_puts(out, ".\r\n");
	s->complete = true;
	return false;
}

void pop3_list(struct pop3_session *s, const struct pop3_command *c)
{
	struct buf one = { 0 };

	if (c->message == 0) {
		say_left(s);
		s->listed = 0;
		s->begun = true;
		dialog_say_more(&s->dialog, list_more);
	} else if (pop3_find(s, c) != NULL) {
		put_line(s, c->message, &one);
		pop3_ok(s, "%.*s", (int)one.bytes - 2, one.at);
		buf_free(&one);
	}
}
