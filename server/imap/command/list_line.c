#include "server/imap/command/list_line.h"

#include "storage/base/special_use.h"

#include <stddef.h>

/* While it is asked for. */
struct asked {
	struct list_line line;
	Tm__Known known;
};

void list_line_put(struct session *s, const struct mailbox_name *name, struct span old,
		   const Tm__Changes *ch)
{
	struct buf *out = session_out(s);

	if (old.bytes == 0 && mailbox_name_differs(name))
		old = name->raw;
	buf_puts(out, ch == NULL         ? "* LIST (\\NonExistent"
		      : ch->has_children ? "* LIST (\\HasChildren"
					 : "* LIST (\\HasNoChildren");
	if (ch != NULL && ch->special_use != 0) {
		buf_putc(out, ' ');
		special_use_put(out, ch->special_use);
	}
	buf_puts(out, ") ");
	session_put_separator(s);
	buf_putc(out, ' ');
	session_put_name(s, name->utf8);
	if (old.bytes > 0) {
		buf_puts(out, " (\"OLDNAME\" (");
		session_put_name(s, old);
		buf_puts(out, "))");
	}
	buf_puts(out, "\r\n");
}

/* A level above others is no mailbox: of it there is nothing to say. */
static void on_frame(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	const struct asked *a = (const struct asked *)((const char *)s->dialog.read.read.known -
						       offsetof(struct asked, known));

	(void)c;
	if (f->changes != NULL)
		list_line_put(s, a->line.name, a->line.old, f->changes);
	if (f->end)
		session_answer(s, RESPONSE_OK, a->line.code, a->line.text);
}

void list_line_end(struct session *s, const struct place *place, const struct list_line *l)
{
	if (!s->rev2 || (l->old.bytes == 0 && !mailbox_name_differs(l->name))) {
		session_answer(s, RESPONSE_OK, l->code, l->text);
		return;
	}
	struct asked *a = arena_alloc(&s->command->arena, sizeof(*a));
	Tm__Read *r = session_read_of(s, place->account);

	a->line = *l;
	tm__known__init(&a->known);
	a->known.want_place = true;
	r->name = (char *)(uintptr_t)place->name;
	r->known = &a->known;
	session_send_read(s, on_frame);
}
