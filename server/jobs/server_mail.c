#include "server/jobs/server_mail.h"

#include "replication/router/upload.h"
#include "server/addresses/sender_rule.h"
#include "server/config/brand.h"
#include "storage/base/clock.h"
#include "storage/mail/mail_build.h"

#include <glib.h>

/* `mailbox` is ADDRESS or NAME <ADDRESS>. */
static void put_mailbox(struct buf *out, const char *field, const char *mailbox)
{
	char *name = g_strdup(mailbox), *address = strrchr(name, '<');
	struct buf value = { 0 };

	if (address == NULL) {
		mail_put_address(&value, NULL, mailbox);
	} else {
		*address++ = '\0';
		address[strcspn(address, ">")] = '\0';
		(void)g_strstrip(g_strdelimit(name, "\"", ' '));
		mail_put_address(&value, name[0] == '\0' ? NULL : name, address);
	}
	buf_putc(&value, '\0');
	mail_field_raw(out, field, value.at);
	buf_free(&value);
	g_free(name);
}

static void put_addresses(struct buf *out, const struct config *c, const char *from,
			  const char *name)
{
	const char *domain = sender_domain_of(c, name);
	char *postmaster = g_strdup_printf("%s <postmaster@%s>", brand_sender_name(c), domain);
	char *own = strchr(name, '@') != NULL ? g_strdup_printf("<%s>", name)
					      : g_strdup_printf("<%s@%s>", name, domain);

	put_mailbox(out, "From", from != NULL ? from : postmaster);
	put_mailbox(out, "To", own);
	g_free(own);
	g_free(postmaster);
}

static void put_server_mail(struct buf *out, const struct config *c, const char *name,
			    const struct server_mail *m)
{
	struct mail_part *body = mail_part_new("text/plain");
	struct buf text = { 0 };

	put_addresses(out, c, m->from, name);
	mail_field_text(out, "Subject", m->subject);
	mail_field_date(out, "Date", clock_real_seconds(), 0);
	mail_field_message_id(out, c->hostname);
	buf_puts(out, "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n");
	buf_puts(&text, m->text);
	brand_put_signature(c, &text);
	mail_part_set_text(body, buf_span(&text));
	mail_part_write(body, out);
	buf_free(&text);
}

static void on_uploaded(void *data, Tm__Outcome outcome)
{
	*(bool *)data = outcome == TM__OUTCOME__DONE;
}

/* Returns the message in the arena. It is small, so the upload parses it and ends immediately. */
static Tm__AppendMessage *parse_server_mail(struct front *f, const char *account, struct span text,
					    struct arena *arena)
{
	bool is_parsed = false;
	const struct upload_owner owner = { .data = &is_parsed, .stored = on_uploaded };
	struct upload *u = upload_begin(front_router(f), account, text.bytes, false, &owner);
	Tm__AppendMessage m = TM__APPEND_MESSAGE__INIT;

	(void)upload_put(u, text);
	upload_finish(u);
	if (is_parsed)
		upload_fill(u, arena, &m);
	Tm__AppendMessage *copy = is_parsed ? arena_copy_message(arena, &m.base) : NULL;

	upload_drop(&u);
	return copy;
}

static Tm__Visitor *rule_as_visitor(struct arena *arena, const char *rule)
{
	Tm__Visitor *who = arena_alloc(arena, sizeof(*who));

	tm__visitor__init(who);
	who->service = arena_strdup(arena, span_str("rule"));
	who->program = arena_strdup(arena, span_str(rule));
	who->once = true;
	return who;
}

Tm__Append *server_mail_op(struct front *f, struct ask *a, const struct notice *n,
			   const struct server_mail *m)
{
	struct arena *arena = ask_arena(a);
	struct buf text = { 0 };

	put_server_mail(&text, front_config(f), n->name, m);
	Tm__AppendMessage *message = parse_server_mail(f, n->account, buf_span(&text), arena);

	buf_free(&text);
	if (message == NULL)
		return NULL;
	Tm__Op *op = ask_op(a, n->account, TM__OP__WHAT_APPEND);

	op->account_id = n->account_id.v;
	op->append->name = arena_strdup(arena, span_str("INBOX"));
	op->append->messages = arena_alloc(arena, sizeof(Tm__AppendMessage *));
	op->append->messages[op->append->n_messages++] = message;
	if (router_remembers(front_router(f)))
		op->who = rule_as_visitor(arena, m->rule);
	return op->append;
}
