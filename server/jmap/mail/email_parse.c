/* email_parse.c: Email/parse (RFC 8621 4.9): what stands in a blob that is a mail: an upload, or a
 * mail that another one has as a file. */
#include "server/jmap/call/blob_load.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/json_text.h"
#include "server/jmap/mail/email_content.h"
#include "server/jmap/mail/email_facts.h"
#include "server/jmap/mail/mail_methods.h"
#include "storage/base/err.h"
#include "storage/mail/mime_scan.h"
#include "storage/mail/preview.h"

#include <glib.h>

/* Scanning this many bytes of short header lines takes some tens of milliseconds. */
enum { SLICE_BYTES = 2 * 1024 * 1024 };

struct email_parse {
	struct mail_bytes bytes; /* first */
	struct email_wanted wanted;
	struct jmap_blob blob;
	uint64_t room; /* for texts */
	size_t next;   /* of the ids */

	/* The blob that is being parsed. */
	struct kept_blob *mail;
	size_t scanned_bytes;
	struct mime_scan *scan;   /* NULL: the scan is complete */
	struct arena arena;       /* for its MIME structure */
	struct loop_timer *timer; /* starts the next slice */
};

static const char *id_at_hand(const struct jmap_call *c)
{
	const struct email_parse *p = c->state;

	return json_string_value(json_array_get(json_object_get(c->arguments, "blobIds"), p->next));
}

static void list(struct jmap_call *c, const char *kind)
{
	json_t *all = json_object_get(c->result, kind);

	if (!json_is_array(all)) {
		all = json_array();
		(void)json_object_set_new(c->result, kind, all);
	}
	(void)json_array_append_new(all, json_string(id_at_hand(c)));
}

/* Also if it was named before. */
static bool is_parsed(const struct jmap_call *c, const char *id)
{
	return json_object_get(json_object_get(c->result, "parsed"), id) != NULL;
}

/* ---- one mail ---- */

static int read_from(void *data, uint64_t offset, size_t bytes, struct buf *out)
{
	const struct buf *mail = data;

	if (offset > mail->bytes || bytes > mail->bytes - offset)
		return ERR_CORRUPT;
	buf_put(out, mail->at + offset, bytes);
	return OK;
}

static json_t *preview_json(const struct buf *mail, const struct shape *s)
{
	const struct mail_source source = { s, read_from, (void *)(uintptr_t)mail };
	struct buf text = { 0 };

	(void)preview_put(&source, &text);
	json_t *j = header_text_json(buf_span(&text));
	buf_free(&text);
	return j;
}

/* It is not in the account, so nothing is known of it but itself. */
static void set_facts(const struct email_parse *p, const char *id, const struct buf *mail,
		      const struct shape *s, json_t *email)
{
	static const struct {
		unsigned bit;
		const char *name;
	} nothing[] = {
		{ EMAIL_ID, "id" },
		{ EMAIL_THREAD_ID, "threadId" },
		{ EMAIL_MAILBOX_IDS, "mailboxIds" },
		{ EMAIL_KEYWORDS, "keywords" },
		{ EMAIL_RECEIVED_AT, "receivedAt" },
	};

	for (size_t i = 0; i < sizeof(nothing) / sizeof(nothing[0]); i++)
		if ((p->wanted.email & nothing[i].bit) != 0)
			(void)json_object_set_new(email, nothing[i].name, json_null());
	if ((p->wanted.email & EMAIL_BLOB_ID) != 0)
		(void)json_object_set_new(email, "blobId", json_string(id));
	if ((p->wanted.email & EMAIL_SIZE) != 0)
		(void)json_object_set_new(email, "size", json_integer((json_int_t)mail->bytes));
	if ((p->wanted.email & EMAIL_PREVIEW) != 0)
		(void)json_object_set_new(email, "preview", preview_json(mail, s));
}

/* A mail has a field at least. */
static bool parse(struct jmap_call *c, const struct buf *mail, const struct shape *s)
{
	struct email_parse *p = c->state;
	const struct part_maker m = { c, &p->wanted, p->blob, &p->bytes, &p->room };
	struct header_field first;
	struct span header = span_of(mail->at, MIN(s->root->header_bytes, EMAIL_HEADER_MAX_BYTES));
	struct span rest = header;
	bool is_mail = header_field_next(&rest, &first);

	if (is_mail) {
		json_t *email = json_object();

		set_facts(p, id_at_hand(c), mail, s, email);
		if (jmap_charge(c, json_member_cost_bytes(id_at_hand(c), email)))
			email_content(&m, header, s, email);
		if (!json_is_object(json_object_get(c->result, "parsed")))
			(void)json_object_set_new(c->result, "parsed", json_object());
		(void)json_object_set_new(json_object_get(c->result, "parsed"), id_at_hand(c),
					  email);
	}
	return is_mail;
}

/* ---- all ---- */

static void next(struct jmap_call *c);

static void drop_scan(void *data)
{
	struct email_parse *p = data;

	loop_timer_free(&p->timer);
	mime_scan_free(&p->scan);
	arena_free(&p->arena);
	kept_blob_free(&p->mail);
}

/* Scans the next slice of the blob, and builds the Email after the last slice. */
static void scan_slice(struct jmap_call *c)
{
	struct email_parse *p = c->state;
	const struct buf *mail = &p->mail->bytes;
	size_t bytes = MIN(mail->bytes - p->scanned_bytes, SLICE_BYTES);

	if (bytes > 0)
		mime_scan_feed(p->scan, span_of(mail->at + p->scanned_bytes, bytes));
	p->scanned_bytes += bytes;
	if (p->scanned_bytes < mail->bytes)
		return;
	if (!parse(c, mail, mime_scan_finish(p->scan)))
		list(c, "notParsable");
	mime_scan_free(&p->scan);
}

/* Does one slice of the work on a blob in each turn of the loop, so that other clients are served
 * in between: first the scan, and then the properties that need the bytes of the parts. */
static void parse_slice(void *data)
{
	struct jmap_call *c = data;
	struct email_parse *p = c->state;

	if (p->scan != NULL)
		scan_slice(c);
	bool is_done = p->scan == NULL &&
		       mail_bytes_take(&p->bytes, buf_span(&p->mail->bytes), SLICE_BYTES);

	if (c->is_out_of_memory) {
		jmap_refuse_large(c);
		return;
	}
	if (!is_done) {
		if (p->timer == NULL)
			p->timer = loop_timer_new(c->dialog->loop, parse_slice, c);
		loop_timer_start(p->timer, 1, 0);
		jmap_wait(c);
		return;
	}
	c->blob_bytes = 0;
	drop_scan(p);
	p->next++;
	jmap_go_on(c, next);
}

static void on_blob(struct jmap_session *s, const struct buf *mail)
{
	struct jmap_call *c = jmap_call_of(s);
	struct email_parse *p = c->state;

	if (mail != NULL) {
		p->mail = blob_load_keep(s);
		p->scanned_bytes = 0;
		p->scan = mime_scan_new(&p->arena);
		c->blob_bytes = p->mail->bytes.bytes;
		parse_slice(c);
	} else if (blob_load_may_work_later(s)) {
		jmap_refuse_outcome(c, TM__OUTCOME__UNAVAILABLE);
	} else {
		list(c, "notFound");
		p->next++;
		jmap_go_on(c, next);
	}
}

static void next(struct jmap_call *c)
{
	struct email_parse *p = c->state;
	const char *id = id_at_hand(c);

	for (; id != NULL; id = id_at_hand(c)) {
		if (is_parsed(c, id)) {
			p->next++;
			continue;
		}
		if (jmap_blob_read_id(span_str(id), &p->blob)) {
			blob_load(jmap_session_of_call(c), &p->blob, on_blob);
			return;
		}
		list(c, "notFound");
		p->next++;
	}
	jmap_answer(c);
}

void jmap_email_parse(struct jmap_call *c)
{
	struct email_parse *p = arena_zalloc(jmap_arena(c), sizeof(*p));
	const char *bad =
		email_wanted_read(c->arguments, jmap_has_workarounds(c), jmap_arena(c), &p->wanted);

	if (bad != NULL) {
		jmap_refuse(c, "invalidArguments",
			    "Unknown property '%s' in 'properties' or 'bodyProperties'", bad);
		return;
	}
	if (json_object_get(c->arguments, "properties") == NULL)
		p->wanted.email &= ~(unsigned)EMAIL_FACTS_ALL;
	p->room = JMAP_VALUES_MAX_BYTES;
	arena_init(&p->arena);
	jmap_at_end(c, drop_scan, p);
	c->state = p;
	(void)json_object_set_new(c->result, "parsed", json_null());
	(void)json_object_set_new(c->result, "notParsable", json_null());
	(void)json_object_set_new(c->result, "notFound", json_null());
	jmap_go_on(c, next);
}
