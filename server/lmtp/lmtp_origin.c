#include "server/lmtp/lmtp_origin.h"

#include "replication/router/label.h"
#include "server/dialog/caller.h"
#include "server/front/history_note.h"
#include "server/lmtp/lmtp_receipt.h"
#include "storage/base/err.h"
#include "storage/mail/date.h"

#include <glib.h>
#include <string.h>

enum { HEAD_MAX_BYTES = 8192 };

struct lmtp_origin *lmtp_origin_new(Tm__Visitor *who, struct span sender,
				    struct lmtp_digest *digest)
{
	struct lmtp_origin *o = g_new0(struct lmtp_origin, 1);

	o->who = who;
	o->who->once = true;
	o->sender = label_text(sender);
	o->digest = digest;
	return o;
}

void lmtp_origin_free(struct lmtp_origin **o)
{
	if (*o == NULL)
		return;
	caller_free(&(*o)->who);
	g_free((*o)->sender);
	g_free((*o)->queue_id);
	buf_free(&(*o)->head);
	lmtp_digest_free(&(*o)->digest);
	g_free(*o);
	*o = NULL;
}

void lmtp_origin_hear(struct lmtp_origin *o, struct span bytes)
{
	size_t room = HEAD_MAX_BYTES - o->head.bytes;

	o->bytes += bytes.bytes;
	if (o->digest != NULL)
		lmtp_digest_put(o->digest, bytes);
	buf_put(&o->head, bytes.at, bytes.bytes < room ? bytes.bytes : room);
}

/* ---- the topmost Received field ---- */

static bool is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* Up to the line that does not go on. */
static struct span first_field(struct span header)
{
	for (size_t i = 0; i < header.bytes; i++)
		if (header.at[i] == '\n' && (i + 1 == header.bytes ||
					     (header.at[i + 1] != ' ' && header.at[i + 1] != '\t')))
			return span_of(header.at, i);
	return header;
}

static struct span next_word(struct span *rest)
{
	size_t from = 0, to;

	while (from < rest->bytes && is_blank(rest->at[from]))
		from++;
	for (to = from; to < rest->bytes && !is_blank(rest->at[to]) && rest->at[to] != ';';)
		to++;
	struct span word = span_of(rest->at + from, to - from);
	size_t used = to < rest->bytes ? to + 1 : to;

	*rest = span_of(rest->at + used, rest->bytes - used);
	return word;
}

/* Returns the value of the first field if that is Received, and otherwise an empty span. */
static struct span received_value(struct span header)
{
	static const char name[] = "Received:";
	struct span field = first_field(header);

	if (field.bytes < strlen(name) || !span_is(span_of(field.at, strlen(name)), name))
		return span_of("", 0);
	return span_of(field.at + strlen(name), field.bytes - strlen(name));
}

int64_t lmtp_origin_received(const struct lmtp_origin *o)
{
	struct span field = received_value(buf_span(&o->head));
	const char *semicolon = memrchr(field.at, ';', field.bytes);
	struct mail_date date;

	if (semicolon == NULL)
		return 0;
	struct span text = span_of(semicolon + 1, field.bytes - (size_t)(semicolon + 1 - field.at));

	return mail_date_parse(text, &date) == OK ? date.unix_seconds : 0;
}

/* "id 4XyZ" of the first field of a header, if that is Received; empty: there is none. */
static struct span queue_id_of(struct span header)
{
	struct span field = received_value(header);

	while (field.bytes > 0)
		if (span_is(next_word(&field), "id"))
			return next_word(&field);
	return span_of("", 0);
}

/* ---- telling ---- */

void lmtp_origin_tell(struct lmtp_origin *o, const struct front *f, const Tm__AppendMessage *m,
		      struct lmtp_report *report, Tm__Arrival *to)
{
	if (o->queue_id == NULL)
		o->queue_id = label_text(queue_id_of(buf_span(&o->head)));
	tm__arrival__init(to);
	if (m != NULL && m->arrival != NULL)
		*to = *m->arrival;
	to->sender = o->sender;
	to->queue_id = o->queue_id;
	to->recipient = (char *)(uintptr_t)report->address;
	if (report->decision != NULL)
		to->decision = report->decision;
	if (report->action_count > 0 && router_knows(front_router(f), FEATURE_CAUSES)) {
		to->actions = report->actions;
		to->n_actions = report->action_count;
	}
}

Tm__Arrival *lmtp_origin_describe(struct lmtp_origin *o, const struct front *f,
				  const Tm__AppendMessage *m, struct lmtp_report *report,
				  struct arena *a)
{
	Tm__Arrival arrival, read;
	Tm__AppendMessage none = TM__APPEND_MESSAGE__INIT;
	struct label label = { 0 };

	if (m == NULL || m->arrival == NULL) {
		label_read(&label, buf_span(&o->head));
		label_fill(&label, o->bytes, &read);
		none.arrival = &read;
		m = &none;
	}
	lmtp_origin_tell(o, f, m, report, &arrival);
	Tm__Arrival *copy = arena_copy_message(a, &arrival.base);

	label_free(&label);
	return copy;
}

void lmtp_origin_note(struct lmtp_origin *o, struct front *f, const Tm__AppendMessage *m,
		      struct lmtp_report *report, Tm__HistoryKind kind)
{
	struct arena a;

	if (!router_remembers(front_router(f)))
		return;
	arena_init(&a);
	history_note_send(f, &(struct history_note){ report->account, report->account_id, kind,
						     lmtp_origin_describe(o, f, m, report, &a),
						     o->who });
	arena_free(&a);
}
