#include "server/imap/command/status_answer.h"

#include "server/config/config.h"
#include "server/dialog/message_limit.h"
#include "server/imap/command/answer.h"
#include "server/imap/command/uids.h"
#include "server/imap/session/tell.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

void status_facts_fill(const struct session *s, const char *account, const Tm__ListedMailbox *m,
		       struct status_facts *ret)
{
	const Tm__CountersRow *n = m->counters;

	*ret = (struct status_facts){
		.account = account,
		.mailbox = m->row->id,
		.uidvalidity = m->row->uidvalidity,
		.messages = n->exists,
		.uidnext = n->uidnext,
		.unseen = n->unseen,
		.highestmodseq = n->highestmodseq,
		.bytes = n->bytes,
		.deleted = n->deleted,
		.deleted_bytes = n->deleted_bytes,
	};
	if (!session_has_selected(s, account, m->row->id))
		return;
	ret->messages = view_exists(&s->selected.view);
	ret->recent = tell_recent_count(s);
	ret->uidnext = view_uidnext(&s->selected.view);
	ret->highestmodseq = view_told(&s->selected.view).v;
}

bool status_must_count_recent(const struct session *s, const char *account,
			      const Tm__ListedMailbox *m, unsigned items)
{
	return (items & STATUS_RECENT) != 0 && !s->rev2 &&
	       !session_has_selected(s, account, m->row->id) && m->counters->exists > 0 &&
	       m->counters->recent_from < m->counters->uidnext;
}

uint32_t status_count_recent(const Tm__Changes *ch)
{
	struct uidset all = { 0 };
	uint32_t n = 0;

	if (uidset_decode(uids_all(ch), UINT32_MAX, &all) == OK) {
		if (ch->recent_from > 1)
			uidset_remove_range(&all, 1, ch->recent_from - 1);
		n = (uint32_t)uidset_size(&all);
	}
	uidset_free(&all);
	return n;
}

static void put_item(struct buf *out, const char *name, uint64_t v)
{
	if (out->at[out->bytes - 1] != '(')
		buf_putc(out, ' ');
	buf_puts(out, name);
	buf_putc(out, ' ');
	buf_put_u64(out, v);
}

static void put_mailbox_id(struct session *s, struct buf *out, const struct status_facts *facts)
{
	if (out->at[out->bytes - 1] != '(')
		buf_putc(out, ' ');
	buf_puts(out, "MAILBOXID (");
	answer_put_mailbox_id(s, out, facts->account, facts->mailbox);
	buf_putc(out, ')');
}

void status_put(struct session *s, struct span name, unsigned items,
		const struct status_facts *facts)
{
	const struct {
		unsigned item;
		const char *name;
		uint64_t v;
	} numbers[] = {
		{ STATUS_MESSAGES, "MESSAGES", facts->messages },
		{ STATUS_RECENT, "RECENT", facts->recent },
		{ STATUS_UIDNEXT, "UIDNEXT", facts->uidnext },
		{ STATUS_UIDVALIDITY, "UIDVALIDITY", facts->uidvalidity },
		{ STATUS_UNSEEN, "UNSEEN", facts->unseen },
		{ STATUS_HIGHESTMODSEQ, "HIGHESTMODSEQ", facts->highestmodseq },
		{ STATUS_SIZE, "SIZE", facts->bytes },
		{ STATUS_DELETED, "DELETED", facts->deleted },
		{ STATUS_DELETED_STORAGE, "DELETED-STORAGE", facts->deleted_bytes },
		{ STATUS_APPENDLIMIT, "APPENDLIMIT", message_limit(s->dialog.client.front) },
	};
	struct buf *out = session_out(s);

	buf_puts(out, "* STATUS ");
	session_put_name(s, name);
	buf_puts(out, " (");
	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
		if ((items & numbers[i].item) != 0)
			put_item(out, numbers[i].name, numbers[i].v);
	if ((items & STATUS_MAILBOXID) != 0)
		put_mailbox_id(s, out, facts);
	buf_puts(out, ")\r\n");
}
