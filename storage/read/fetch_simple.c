/* fetch_simple.c: what FETCH writes of a message but for its parts: flags, numbers, dates,
 * structure, annotations, and a preview of the text. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/hex.h"
#include "storage/mail/bodystructure.h"
#include "storage/mail/date.h"
#include "storage/mail/envelope.h"
#include "storage/mail/nstring.h"
#include "storage/read/body_access.h"
#include "storage/read/fetch_private.h"

static void put_flags(struct fetch_reader *f, const struct page_entry *e)
{
	struct span text = flag_sets_text(f->r.pin->sets, e->set);
	static const char recent[] = "FLAGS (\\Recent";
	size_t head = strlen("FLAGS (");

	if (!uidset_has(&f->recent, e->uid)) {
		buf_put_span(&f->out, text);
		return;
	}
	buf_puts(&f->out, recent);
	if (text.at[head] != ')')
		buf_putc(&f->out, ' ');
	buf_put(&f->out, text.at + head, text.bytes - head);
}

static void put_date(struct buf *out, const char *name, int64_t seconds, int32_t zone)
{
	buf_puts(out, name);
	imap_date_time_put(
		out, (struct mail_date){ .unix_seconds = seconds, .zone_minutes = (int16_t)zone });
}

static void put_ids(struct fetch_reader *f, const struct message_info *m)
{
	if ((f->items.simple & FETCH_EMAILID) != 0) {
		buf_puts(&f->out, " EMAILID (M");
		hex_put(&f->out, m->guid.b, sizeof(m->guid.b));
		buf_putc(&f->out, ')');
	}
	if ((f->items.simple & FETCH_THREADID) != 0)
		buf_printf(&f->out, " THREADID (T%016llx)", (unsigned long long)m->thread);
}

static void put_structure(struct fetch_reader *f)
{
	unsigned form = f->request->rev2 ? BODYSTRUCTURE_REV2 : 0;

	if ((f->items.simple & FETCH_ENVELOPE) != 0) {
		buf_puts(&f->out, " ENVELOPE ");
		envelope_put(&f->out, f->shape->root->envelope);
	}
	if ((f->items.simple & FETCH_BODY) != 0) {
		buf_puts(&f->out, " BODY ");
		bodystructure_put(&f->out, f->shape->root, form);
	}
	if ((f->items.simple & FETCH_BODYSTRUCTURE) != 0) {
		buf_puts(&f->out, " BODYSTRUCTURE ");
		bodystructure_put(&f->out, f->shape->root, form | BODYSTRUCTURE_EXTENDED);
	}
}

static void put_notes(struct fetch_reader *f, const struct page_entry *e)
{
	const struct message_notes *m = notes_of(&f->r.pin->notes, e->uid);

	if (f->items.note_count > 0)
		note_answer_put(f->notes, f->items.note_count, m, f->r.asker, &f->out);
	else if (m != NULL)
		note_changes_put(m, f->r.asker, f->request->changedsince, &f->out);
}

void fetch_put_simple(struct fetch_reader *f, const struct looked_up *m)
{
	unsigned want = f->items.simple;

	if ((want & FETCH_UID) != 0) {
		buf_puts(&f->out, " UID ");
		buf_put_u64(&f->out, m->entry->uid);
	}
	if ((want & FETCH_FLAGS) != 0) {
		buf_putc(&f->out, ' ');
		put_flags(f, m->entry);
	}
	if ((want & FETCH_MODSEQ) != 0 || f->request->with_modseq) {
		buf_puts(&f->out, " MODSEQ (");
		buf_put_u64(&f->out, m->entry->modseq);
		buf_putc(&f->out, ')');
	}
	if ((want & FETCH_INTERNALDATE) != 0)
		put_date(&f->out, " INTERNALDATE ", m->info.internaldate, m->info.zone);
	if ((want & FETCH_RFC822_SIZE) != 0) {
		buf_puts(&f->out, " RFC822.SIZE ");
		buf_put_u64(&f->out, m->entry->size);
	}
	if ((want & FETCH_SAVEDATE) != 0)
		put_date(&f->out, " SAVEDATE ", m->info.savedate, 0);
	put_ids(f, &m->info);
	put_structure(f);
	if (f->items.note_count > 0 || f->request->want_notes)
		put_notes(f, m->entry);
}

int fetch_put_preview(struct fetch_reader *f, const struct looked_up *m)
{
	struct buf text = { 0 };

	if ((f->items.simple & FETCH_PREVIEW) == 0)
		return OK;
	const struct stored_body body = { f->r.store, f->r.partition, m->info.guid, f->r.stop };
	int rc = body_put_preview(&body, f->shape, &text);

	if (rc == OK) {
		buf_puts(&f->out, " PREVIEW ");
		string_put(&f->out, span_of(text.bytes == 0 ? "" : text.at, text.bytes));
	}
	f->late = clock_boot_ms() >= f->until;
	buf_free(&text);
	return rc == ERR_NOT_FOUND ? ERR_IO : rc;
}
