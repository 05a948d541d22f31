/* test_number.c: all mailboxes of an account draw their modseqs from one number
 * (storage/change/number.h). Each op has its line in a table: does it draw one? */
#include "tests/unit/db_fixture.h"
#include "tests/unit/node_fixture.h"

#include "replication/partition/partition.h"
#include "replication/partition/shared.h"
#include "storage/base/clock.h"
#include "storage/base/entry_name.h"
#include "storage/base/flag_bits.h"
#include "storage/base/right_bits.h"
#include "storage/change/number.h"
#include "storage/change/second_factor.h"
#include "storage/check/check.h"

#define TEXT(z) ((char *)(uintptr_t)(z))

enum { OLD_VALIDITY = 1000000000 };

/* ---- looking ---- */

static struct {
	uint64_t number, by_rows;
	struct account_moment state, since;
	bool tells; /* what has changed since `since` */
	uint64_t inbox, box, old;
	uint64_t inbox_at, old_at; /* HIGHESTMODSEQ */
} now;

static uint64_t id_of(const struct account *a, const char *name, uint64_t *at)
{
	const struct mailbox *m = account_mailbox_named(a, name);

	if (m != NULL && at != NULL)
		*at = m->pages->counters.highestmodseq;
	return m == NULL ? 0 : m->id.v;
}

static void look_now(void)
{
	const struct partition *p = node_partition(f.node, node_partition_of(f.node, "ann"));
	const struct account *a = accounts_find(&p->accounts, "ann");

	if (a == NULL || a->state != ACCOUNT_LOADED) {
		now.number = now.by_rows = now.state.number = 0;
		sem_post(&f.answered);
		return;
	}
	now.number = a->number;
	now.by_rows = number_by_rows(a);
	now.state = account_moment(a);
	now.tells = account_tells_since(a, now.since, clock_real_seconds());
	now.inbox = id_of(a, "INBOX", &now.inbox_at);
	now.box = id_of(a, "Box", NULL);
	now.old = id_of(a, "Old", &now.old_at);
	sem_post(&f.answered);
}

static void look(void)
{
	run(look_now);
}

/* ---- each op ---- */

static const Tm__OpResult *put_chunk_op(void)
{
	static uint8_t id[16] = { 9 };
	Tm__PutChunk p = TM__PUT_CHUNK__INIT;

	p.guid = (ProtobufCBinaryData){ sizeof(id), id };
	p.bytes = (ProtobufCBinaryData){ 3, (uint8_t *)(uintptr_t) "x\r\n" };
	(void)op(TM__OP__WHAT_PUT_CHUNK, &p);
	p.shape = true;
	return op(TM__OP__WHAT_PUT_CHUNK, &p);
}

static const Tm__OpResult *count_recipients_op(void)
{
	Tm__CountRecipients c = TM__COUNT_RECIPIENTS__INIT;

	c.take = 1;
	return op(TM__OP__WHAT_COUNT_RECIPIENTS, &c);
}

static const Tm__OpResult *heal_chunk_op(void)
{
	static uint8_t id[16] = { 9 };
	Tm__HealChunk h = TM__HEAL_CHUNK__INIT;

	h.guid = (ProtobufCBinaryData){ sizeof(id), id };
	h.bytes = (ProtobufCBinaryData){ 3, (uint8_t *)(uintptr_t) "x\r\n" };
	return op(TM__OP__WHAT_HEAL_CHUNK, &h);
}

static const Tm__OpResult *append_op(void)
{
	(void)append("a\r\n", 0);
	(void)append("b\r\n", 0);
	(void)append("c\r\n", FLAG_DELETED);
	(void)append("d\r\n", 0);
	return append("e\r\n", 0);
}

static const Tm__OpResult *set_flags(uint64_t mailbox, uint32_t uid, uint32_t system, uint64_t q)
{
	Tm__StoreFlags s = TM__STORE_FLAGS__INIT;

	s.mailbox = mailbox;
	s.uids = uids(uid, uid);
	s.system = system;
	s.modseq = q;
	return op(TM__OP__WHAT_STORE_FLAGS, &s);
}

static const Tm__OpResult *store_op(void)
{
	return set_flags(now.inbox, 1, FLAG_FLAGGED, 0);
}

static const Tm__OpResult *change_emails_op(void)
{
	Tm__ChangeEmails c = TM__CHANGE_EMAILS__INIT;
	Tm__EmailChange e = TM__EMAIL_CHANGE__INIT, *changes = &e;
	Tm__Op store = TM__OP__INIT, *ops = &store;
	Tm__StoreFlags s = TM__STORE_FLAGS__INIT;

	s.mailbox = now.inbox;
	s.uids = uids(1, 1);
	s.system = FLAG_ANSWERED;
	store.what_case = TM__OP__WHAT_STORE_FLAGS;
	store.store_flags = &s;
	e.ops = &ops;
	c.changes = &changes;
	e.n_ops = c.n_changes = 1;
	return op(TM__OP__WHAT_CHANGE_EMAILS, &c);
}

static const Tm__OpResult *change_mailbox_op(void)
{
	Tm__ChangeMailbox c = TM__CHANGE_MAILBOX__INIT;

	c.mailbox = now.inbox;
	c.set_order = true;
	c.order = 7;
	return op(TM__OP__WHAT_CHANGE_MAILBOX, &c);
}

static const Tm__OpResult *change_mailboxes_op(void)
{
	Tm__ChangeMailboxes all = TM__CHANGE_MAILBOXES__INIT;
	Tm__ChangeMailbox c = TM__CHANGE_MAILBOX__INIT, *changes = &c;

	c.mailbox = now.inbox;
	c.set_order = true;
	c.order = 8;
	all.changes = &changes;
	all.n_changes = 1;
	return op(TM__OP__WHAT_CHANGE_MAILBOXES, &all);
}

static const Tm__OpResult *store_notes_op(void)
{
	Tm__StoreNotes s = TM__STORE_NOTES__INIT;
	Tm__StoreFlags which = TM__STORE_FLAGS__INIT;
	Tm__NoteValue v = TM__NOTE_VALUE__INIT, *all = &v;

	which.mailbox = now.inbox;
	which.uids = uids(1, 1);
	s.which = &which;
	s.n_values = 1;
	s.values = &all;
	v.name = TEXT("/comment");
	v.value = (ProtobufCBinaryData){ 1, (uint8_t *)(uintptr_t) "x" };
	return op(TM__OP__WHAT_STORE_NOTES, &s);
}

static const Tm__OpResult *expunge_of(uint64_t mailbox, uint32_t lo, uint32_t hi, bool imported)
{
	Tm__Expunge x = TM__EXPUNGE__INIT;

	x.mailbox = mailbox;
	x.uids = uids(lo, hi);
	x.only_deleted = !imported;
	x.imported = imported;
	return op(TM__OP__WHAT_EXPUNGE, &x);
}

static const Tm__OpResult *expunge_op(void)
{
	return expunge_of(now.inbox, 1, 5, false);
}

static const Tm__OpResult *claim_recent_op(void)
{
	Tm__ClaimRecent c = TM__CLAIM_RECENT__INIT;

	c.mailbox = now.inbox;
	c.up_to = 3;
	return op(TM__OP__WHAT_CLAIM_RECENT, &c);
}

static const Tm__OpResult *create_box_op(void)
{
	Tm__CreateMailbox c = TM__CREATE_MAILBOX__INIT;

	c.name = TEXT("New");
	return op(TM__OP__WHAT_CREATE_MAILBOX, &c);
}

static const Tm__OpResult *rename_op(void)
{
	Tm__RenameMailbox r = TM__RENAME_MAILBOX__INIT;

	r.from = TEXT("New");
	r.to = TEXT("Box");
	return op(TM__OP__WHAT_RENAME_MAILBOX, &r);
}

static const Tm__OpResult *subscribe_op(void)
{
	Tm__Subscribe s = TM__SUBSCRIBE__INIT;

	s.name = TEXT("Box");
	s.on = true;
	return op(TM__OP__WHAT_SUBSCRIBE, &s);
}

static const Tm__OpResult *copy_of(uint32_t uid, bool move)
{
	Tm__Copy c = TM__COPY__INIT;

	c.source = now.inbox;
	c.uids = uids(uid, uid);
	c.target = TEXT("Box");
	c.move = move;
	return op(TM__OP__WHAT_COPY, &c);
}

static const Tm__OpResult *copy_op(void)
{
	return copy_of(1, false);
}

static const Tm__OpResult *move_op(void)
{
	return copy_of(2, true);
}

static const Tm__OpResult *set_metadata(const char *name, const char *value)
{
	Tm__SetMetadata s = TM__SET_METADATA__INIT;
	Tm__SetMetadataEntry e = TM__SET_METADATA_ENTRY__INIT, *all = &e;

	s.mailbox = TEXT("Box");
	s.n_entries = 1;
	s.entries = &all;
	e.name = TEXT(name);
	e.value = (ProtobufCBinaryData){ strlen(value), (uint8_t *)(uintptr_t)value };
	return op(TM__OP__WHAT_SET_METADATA, &s);
}

static const Tm__OpResult *metadata_op(void)
{
	return set_metadata("/private/comment", "x");
}

static const Tm__OpResult *set_rights_op(void)
{
	Tm__SetRights s = TM__SET_RIGHTS__INIT;
	Tm__RightsEntry e = TM__RIGHTS_ENTRY__INIT;

	e.identifier = TEXT("anyone");
	e.rights = RIGHTS_ALL & ~(unsigned)RIGHT_ADMINISTER;
	s.name = TEXT("Box");
	s.entry = &e;
	return op(TM__OP__WHAT_SET_RIGHTS, &s);
}

static const Tm__OpResult *pause_shares_op(void)
{
	Tm__ChangePause p = TM__CHANGE_PAUSE__INIT;

	p.pause_shares = true;
	return op(TM__OP__WHAT_CHANGE_PAUSE, &p);
}

static const Tm__OpResult *confirm_share_op(void)
{
	Tm__ChangePause p = TM__CHANGE_PAUSE__INIT;

	p.confirm_share = TEXT("anyone");
	return op(TM__OP__WHAT_CHANGE_PAUSE, &p);
}

static const Tm__OpResult *own_seen_op(void)
{
	return set_metadata(ENTRY_SEEN, "own");
}

static Tm__Asker *guest(void)
{
	static Tm__Asker g = TM__ASKER__INIT;

	g.name = TEXT("joe");
	g.account = 77;
	return &g;
}

static const Tm__OpResult *guest_reads_op(void)
{
	f.asker = guest();
	const Tm__OpResult *r = set_flags(now.box, 1, FLAG_SEEN, 0);
	f.asker = NULL;
	return r;
}

static const Tm__OpResult *owner_reads_op(void)
{
	return set_flags(now.box, 1, FLAG_SEEN, 0);
}

static const Tm__OpResult *forget_guest_op(void)
{
	Tm__ForgetGuest g = TM__FORGET_GUEST__INIT;

	g.mailbox = now.box;
	g.reader = 77;
	return op(TM__OP__WHAT_FORGET_GUEST, &g);
}

static const Tm__OpResult *note_share_op(void)
{
	Tm__NoteShare n = TM__NOTE_SHARE__INIT;

	n.owner = TEXT("joe");
	return op(TM__OP__WHAT_NOTE_SHARE, &n);
}

static const Tm__OpResult *copy_in_op(void)
{
	static uint8_t id[16] = { 9 };
	Tm__MessageRow row = TM__MESSAGE_ROW__INIT, *rows = &row;
	Tm__CopiedFlags flags = TM__COPIED_FLAGS__INIT, *groups = &flags;
	Tm__CopyIn c = TM__COPY_IN__INIT;

	(void)put_chunk_op();
	row.guid = (ProtobufCBinaryData){ sizeof(id), id };
	row.size = 3;
	row.chunks = row.shape_chunks = 1;
	flags.messages = uids(1, 1);
	c.target = TEXT("Box");
	c.n_messages = c.n_flags = 1;
	c.messages = &rows;
	c.flags = &groups;
	return op(TM__OP__WHAT_COPY_IN, &c);
}

static uint8_t move_id[16] = { 5 };

static const Tm__OpResult *begin_move_op(void)
{
	Tm__BeginMove b = TM__BEGIN_MOVE__INIT;

	b.move = (ProtobufCBinaryData){ sizeof(move_id), move_id };
	b.mailbox = now.inbox;
	b.uids = uids(4, 4);
	b.to_account = TEXT("joe");
	b.to_mailbox = TEXT("INBOX");
	return op(TM__OP__WHAT_BEGIN_MOVE, &b);
}

static const Tm__OpResult *end_move_op(void)
{
	Tm__EndMove e = TM__END_MOVE__INIT;

	e.move = (ProtobufCBinaryData){ sizeof(move_id), move_id };
	e.arrived = true;
	return op(TM__OP__WHAT_END_MOVE, &e);
}

/* ---- imports: Old is as another server has it ---- */

static const Tm__OpResult *import_box(uint32_t uidnext, uint64_t highestmodseq)
{
	Tm__ImportMailbox i = TM__IMPORT_MAILBOX__INIT;

	i.name = TEXT("Old");
	i.uidvalidity = OLD_VALIDITY;
	i.uidnext = uidnext;
	i.highestmodseq = highestmodseq;
	return op(TM__OP__WHAT_IMPORT_MAILBOX, &i);
}

static const Tm__OpResult *import_mail(uint32_t uid, uint64_t q)
{
	uint8_t g[16] = { 2, (uint8_t)uid };
	Tm__Append a = TM__APPEND__INIT;
	Tm__AppendMessage m = TM__APPEND_MESSAGE__INIT, *list = &m;

	a.name = TEXT("Old");
	a.n_messages = 1;
	a.messages = &list;
	m.guid = (ProtobufCBinaryData){ 16, g };
	m.size = 1;
	m.body = (ProtobufCBinaryData){ 1, g };
	m.uid = uid;
	m.modseq = q;
	return op(TM__OP__WHAT_APPEND, &a);
}

static const Tm__OpResult *import_op(void)
{
	return import_box(0, 0);
}

static const Tm__OpResult *import_mail_op(void)
{
	(void)import_mail(3, 4);
	return import_mail(5, 2);
}

static const Tm__OpResult *import_flags_op(void)
{
	return set_flags(now.old, 3, FLAG_FLAGGED, 5);
}

static const Tm__OpResult *import_expunge_op(void)
{
	return expunge_of(now.old, 5, 5, true);
}

static const Tm__OpResult *import_end_op(void)
{
	return import_box(9, 7);
}

/* ---- the account ---- */

static const Tm__OpResult *keep_deleted_op(void)
{
	Tm__KeepDeleted k = TM__KEEP_DELETED__INIT;

	k.name = TEXT("Deleted");
	return op(TM__OP__WHAT_KEEP_DELETED, &k);
}

static const Tm__OpResult *change_queue_op(void)
{
	Tm__ChangeQueue q = TM__CHANGE_QUEUE__INIT;

	return op(TM__OP__WHAT_CHANGE_QUEUE, &q);
}

static const Tm__OpResult *expunge_kept_op(void)
{
	(void)set_flags(now.inbox, 5, FLAG_DELETED, 0);
	look();
	return expunge_of(now.inbox, 5, 5, false);
}

static const Tm__OpResult *delete_box_op(void)
{
	Tm__DeleteMailbox d = TM__DELETE_MAILBOX__INIT;

	d.name = TEXT("Box");
	return op(TM__OP__WHAT_DELETE_MAILBOX, &d);
}

static const Tm__OpResult *settle_op(void)
{
	Tm__SettleAccount s = TM__SETTLE_ACCOUNT__INIT;

	return op(TM__OP__WHAT_SETTLE_ACCOUNT, &s);
}

static const Tm__OpResult *follow_op(void)
{
	Tm__FollowAccount a = TM__FOLLOW_ACCOUNT__INIT;

	return op(TM__OP__WHAT_FOLLOW_ACCOUNT, &a);
}

static const Tm__OpResult *note_receipt_op(void)
{
	Tm__NoteReceipt n = TM__NOTE_RECEIPT__INIT;
	Tm__Receipt receipt = TM__RECEIPT__INIT;

	receipt.key = 1;
	n.receipt = &receipt;
	return op(TM__OP__WHAT_NOTE_RECEIPT, &n);
}

static const Tm__OpResult *note_history_op(void)
{
	Tm__NoteHistory n = TM__NOTE_HISTORY__INIT;
	Tm__Arrival a = TM__ARRIVAL__INIT;

	n.arrival = &a;
	return op(TM__OP__WHAT_NOTE_HISTORY, &n);
}

static const Tm__OpResult *note_audit_op(void)
{
	Tm__NoteAudit n = TM__NOTE_AUDIT__INIT;
	Tm__AuditEntry entry = TM__AUDIT_ENTRY__INIT;

	entry.id = 1;
	entry.account = (char[]){ "joe" };
	n.entry = &entry;
	return op(TM__OP__WHAT_NOTE_AUDIT, &n);
}

static const Tm__OpResult *set_quota_op(void)
{
	Tm__SetQuota s = TM__SET_QUOTA__INIT;
	Tm__QuotaRow row = TM__QUOTA_ROW__INIT;

	s.limits = &row;
	return op(TM__OP__WHAT_SET_QUOTA, &s);
}

static const Tm__OpResult *change_account_op(void)
{
	Tm__ChangeAccount c = TM__CHANGE_ACCOUNT__INIT;

	c.set_groups = true;
	return op(TM__OP__WHAT_CHANGE_ACCOUNT, &c);
}

static const Tm__OpResult *create_account_op(void)
{
	create_account();
	return f.result;
}

static const Tm__OpResult *delete_account_op(void)
{
	Tm__DeleteAccount d = TM__DELETE_ACCOUNT__INIT;

	return op(TM__OP__WHAT_DELETE_ACCOUNT, &d);
}

static const Tm__OpResult *withdraw_op(void)
{
	Tm__Withdraw w = TM__WITHDRAW__INIT;

	w.number = f.number + 1;
	return op(TM__OP__WHAT_WITHDRAW, &w);
}

static const Tm__OpResult *change_directory_op(void)
{
	Tm__ChangeDirectory c = TM__CHANGE_DIRECTORY__INIT;
	Tm__DirectoryRow row = TM__DIRECTORY_ROW__INIT;
	Tm__TokenRow token = TM__TOKEN_ROW__INIT;

	row.token = &token;
	c.key = TEXT("token/panel");
	c.row = &row;
	return op(TM__OP__WHAT_CHANGE_DIRECTORY, &c);
}

static const Tm__OpResult *change_domain_op(void)
{
	Tm__ChangeDomain c = TM__CHANGE_DOMAIN__INIT;

	c.name = TEXT("example.org");
	c.action = TM__CHANGE_DOMAIN__ACTION__ADD;
	return op(TM__OP__WHAT_CHANGE_DOMAIN, &c);
}

static uint8_t ticket[16] = { 7 };

static const Tm__OpResult *reserve_member_op(void)
{
	Tm__ReserveMember r = TM__RESERVE_MEMBER__INIT;

	r.domain = TEXT("example.org");
	r.address = TEXT("ann@example.org");
	r.ticket = (ProtobufCBinaryData){ sizeof(ticket), ticket };
	return op(TM__OP__WHAT_RESERVE_MEMBER, &r);
}

static const Tm__OpResult *confirm_member_op(void)
{
	Tm__ConfirmMember c = TM__CONFIRM_MEMBER__INIT;

	c.domain = TEXT("example.org");
	c.address = TEXT("ann@example.org");
	c.ticket = (ProtobufCBinaryData){ sizeof(ticket), ticket };
	return op(TM__OP__WHAT_CONFIRM_MEMBER, &c);
}

static const Tm__OpResult *apply_domain_op(void)
{
	Tm__ApplyDomain a = TM__APPLY_DOMAIN__INIT;

	a.suspended = TM__SUSPENSION__MAIL_ACCEPTED;
	return op(TM__OP__WHAT_APPLY_DOMAIN, &a);
}

/* The op needs an account that is being restored. */
static const Tm__OpResult *restore_account_op(void)
{
	static char origin[] = "1-0-1";
	Tm__AccountRow row = TM__ACCOUNT_ROW__INIT;
	Tm__CreateAccount create = TM__CREATE_ACCOUNT__INIT;
	Tm__RestoreAccount restore = TM__RESTORE_ACCOUNT__INIT;

	row.origin = origin;
	create.settings = restore.row = &row;
	ck_assert_int_eq(op(TM__OP__WHAT_CREATE_ACCOUNT, &create)->outcome, TM__OUTCOME__DONE);
	return op(TM__OP__WHAT_RESTORE_ACCOUNT, &restore);
}

static const Tm__OpResult *change_binding_op(void)
{
	Tm__ChangeBinding c = TM__CHANGE_BINDING__INIT;

	c.action = TM__CHANGE_BINDING__ACTION__DETACH;
	return op(TM__OP__WHAT_CHANGE_BINDING, &c);
}

static const Tm__OpResult *change_factor_op(void)
{
	uint8_t secret[TOTP_SECRET_BYTES] = { 0 };
	Tm__SecondFactor factor = TM__SECOND_FACTOR__INIT;
	Tm__ChangeFactor c = TM__CHANGE_FACTOR__INIT;

	factor.secret = (ProtobufCBinaryData){ sizeof(secret), secret };
	c.action = TM__CHANGE_FACTOR__ACTION__ENABLE;
	c.by_operator = true;
	c.factor = &factor;
	return op(TM__OP__WHAT_CHANGE_FACTOR, &c);
}

static const Tm__OpResult *change_provider_link_op(void)
{
	Tm__ChangeProviderLink c = TM__CHANGE_PROVIDER_LINK__INIT;

	c.action = TM__CHANGE_PROVIDER_LINK__ACTION__SET;
	c.issuer = TEXT("https://login.example.org");
	c.subject = TEXT("1");
	return op(TM__OP__WHAT_CHANGE_PROVIDER_LINK, &c);
}

static const Tm__OpResult *end_session_op(void)
{
	Tm__ConsoleSession s = TM__CONSOLE_SESSION__INIT;
	Tm__EndSession e = TM__END_SESSION__INIT;

	s.issued_ms = 1;
	e.session = &s;
	return op(TM__OP__WHAT_END_SESSION, &e);
}

static const Tm__OpResult *note_account_op(void)
{
	Tm__NoteAccount n = TM__NOTE_ACCOUNT__INIT;

	n.login = clock_real_seconds();
	return op(TM__OP__WHAT_NOTE_ACCOUNT, &n);
}

static const Tm__OpResult *change_push_op(void)
{
	Tm__ChangePush p = TM__CHANGE_PUSH__INIT;

	return op(TM__OP__WHAT_CHANGE_PUSH, &p);
}

static const Tm__OpResult *put_name_op(void)
{
	Tm__PutName p = TM__PUT_NAME__INIT;
	Tm__NameRow row = TM__NAME_ROW__INIT;

	row.key = TEXT("ann");
	p.row = &row;
	set_op(TM__OP__WHAT_PUT_NAME, &p);
	f.op.op.account = TEXT("anne");
	run(send_op);
	return f.result;
}

static const Tm__OpResult *change_names_op(void)
{
	Tm__ChangeNames c = TM__CHANGE_NAMES__INIT;

	c.rename_to = TEXT("anne");
	return op(TM__OP__WHAT_CHANGE_NAMES, &c);
}

/* ---- the table ---- */

/* An op that changes mail, mailboxes or what LIST says has to draw a number: otherwise a program
 * that asks what has changed never hears of it. */
static const struct line {
	Tm__Op__WhatCase what;
	const Tm__OpResult *(*ask)(void);
	enum draws { DRAWS, FOR_ANOTHER, NONE, GONE } draws;
} lines[] = {
	{ TM__OP__WHAT_CREATE_ACCOUNT, create_account_op, DRAWS },
	{ TM__OP__WHAT_PUT_CHUNK, put_chunk_op, NONE }, /* no mail yet */
	{ TM__OP__WHAT_HEAL_CHUNK, heal_chunk_op, NONE },
	{ TM__OP__WHAT_APPEND, append_op, DRAWS },
	{ TM__OP__WHAT_STORE_FLAGS, store_op, DRAWS },
	{ TM__OP__WHAT_STORE_FLAGS, store_op, NONE }, /* they have it already */
	{ TM__OP__WHAT_CHANGE_EMAILS, change_emails_op, DRAWS },
	{ TM__OP__WHAT_CHANGE_EMAILS, change_emails_op, NONE },
	{ TM__OP__WHAT_STORE_NOTES, store_notes_op, DRAWS },
	{ TM__OP__WHAT_STORE_NOTES, store_notes_op, NONE },
	{ TM__OP__WHAT_EXPUNGE, expunge_op, DRAWS },
	{ TM__OP__WHAT_EXPUNGE, expunge_op, NONE },
	{ TM__OP__WHAT_CLAIM_RECENT, claim_recent_op, NONE }, /* a flag of sessions alone */
	{ TM__OP__WHAT_CHANGE_MAILBOX, change_mailbox_op, DRAWS },
	{ TM__OP__WHAT_CHANGE_MAILBOXES, change_mailboxes_op, DRAWS },
	{ TM__OP__WHAT_CREATE_MAILBOX, create_box_op, DRAWS },
	{ TM__OP__WHAT_RENAME_MAILBOX, rename_op, DRAWS },
	{ TM__OP__WHAT_SUBSCRIBE, subscribe_op, DRAWS },
	{ TM__OP__WHAT_SUBSCRIBE, subscribe_op, NONE },
	{ TM__OP__WHAT_COPY, copy_op, DRAWS },
	{ TM__OP__WHAT_COPY, move_op, DRAWS },
	{ TM__OP__WHAT_SET_METADATA, metadata_op, DRAWS },
	{ TM__OP__WHAT_SET_METADATA, metadata_op, NONE },
	{ TM__OP__WHAT_COUNT_RECIPIENTS, count_recipients_op, DRAWS },
	{ TM__OP__WHAT_SET_RIGHTS, set_rights_op, DRAWS },
	{ TM__OP__WHAT_CHANGE_PAUSE, pause_shares_op, DRAWS },
	{ TM__OP__WHAT_CHANGE_PAUSE, confirm_share_op, DRAWS },
	{ TM__OP__WHAT_CHANGE_PAUSE, confirm_share_op, NONE },
	{ TM__OP__WHAT_SET_METADATA, own_seen_op, DRAWS }, /* all flags may have changed */
	{ TM__OP__WHAT_STORE_FLAGS, guest_reads_op, FOR_ANOTHER },
	{ TM__OP__WHAT_STORE_FLAGS, guest_reads_op, NONE },
	{ TM__OP__WHAT_STORE_FLAGS, owner_reads_op, DRAWS },
	{ TM__OP__WHAT_FORGET_GUEST, forget_guest_op, NONE }, /* nobody sees a difference */
	{ TM__OP__WHAT_NOTE_SHARE, note_share_op, DRAWS },
	{ TM__OP__WHAT_COPY_IN, copy_in_op, DRAWS },
	{ TM__OP__WHAT_BEGIN_MOVE, begin_move_op, NONE }, /* they are still there */
	{ TM__OP__WHAT_END_MOVE, end_move_op, DRAWS },
	{ TM__OP__WHAT_IMPORT_MAILBOX, import_op, DRAWS },
	{ TM__OP__WHAT_APPEND, import_mail_op, DRAWS },
	{ TM__OP__WHAT_STORE_FLAGS, import_flags_op, DRAWS },
	{ TM__OP__WHAT_EXPUNGE, import_expunge_op, DRAWS },
	{ TM__OP__WHAT_IMPORT_MAILBOX, import_end_op, DRAWS },
	{ TM__OP__WHAT_IMPORT_MAILBOX, import_end_op, NONE },
	{ TM__OP__WHAT_KEEP_DELETED, keep_deleted_op, DRAWS },
	{ TM__OP__WHAT_EXPUNGE, expunge_kept_op, DRAWS },
	{ TM__OP__WHAT_DELETE_MAILBOX, delete_box_op, DRAWS },
	{ TM__OP__WHAT_SETTLE_ACCOUNT, settle_op, NONE }, /* new ones are settled */
	{ TM__OP__WHAT_FOLLOW_ACCOUNT, follow_op, NONE },
	{ TM__OP__WHAT_NOTE_HISTORY, note_history_op, NONE },
	{ TM__OP__WHAT_NOTE_RECEIPT, note_receipt_op, NONE },
	{ TM__OP__WHAT_NOTE_AUDIT, note_audit_op, NONE },
	{ TM__OP__WHAT_SET_QUOTA, set_quota_op, NONE },
	{ TM__OP__WHAT_CHANGE_ACCOUNT, change_account_op, NONE },
	{ TM__OP__WHAT_NOTE_ACCOUNT, note_account_op, NONE },
	{ TM__OP__WHAT_CHANGE_PUSH, change_push_op, NONE },
	{ TM__OP__WHAT_CHANGE_DIRECTORY, change_directory_op, NONE },
	{ TM__OP__WHAT_CHANGE_DOMAIN, change_domain_op, NONE },
	{ TM__OP__WHAT_RESERVE_MEMBER, reserve_member_op, NONE },
	{ TM__OP__WHAT_CONFIRM_MEMBER, confirm_member_op, NONE },
	{ TM__OP__WHAT_CHANGE_BINDING, change_binding_op, NONE },
	{ TM__OP__WHAT_CHANGE_QUEUE, change_queue_op, NONE },
	{ TM__OP__WHAT_PUT_NAME, put_name_op, NONE },
	{ TM__OP__WHAT_CHANGE_FACTOR, change_factor_op, NONE },
	{ TM__OP__WHAT_CHANGE_PROVIDER_LINK, change_provider_link_op, NONE },
	{ TM__OP__WHAT_END_SESSION, end_session_op, NONE },
	{ TM__OP__WHAT_CHANGE_NAMES, change_names_op, NONE }, /* the mailboxes keep their names */
	{ TM__OP__WHAT_APPLY_DOMAIN, apply_domain_op, NONE },
	{ TM__OP__WHAT_WITHDRAW, withdraw_op, NONE },
	{ TM__OP__WHAT_DELETE_ACCOUNT, delete_account_op, GONE },
	{ TM__OP__WHAT_RESTORE_ACCOUNT, restore_account_op, DRAWS }, /* for its new INBOX */
};
enum { LINES = sizeof(lines) / sizeof(lines[0]) };

START_TEST(each_op_has_a_line)
{
	const ProtobufCMessageDescriptor *d = &tm__op__descriptor;

	for (unsigned i = 0; i < d->n_fields; i++) {
		bool found = (d->fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0;

		for (unsigned k = 0; k < LINES && !found; k++)
			found = (unsigned)lines[k].what == d->fields[i].id;
		ck_assert_msg(found, "does op %s draw a number of the account?", d->fields[i].name);
	}
}
END_TEST

/* After a restart nothing has changed. */
static void loaded_again(void)
{
	uint64_t number = now.number;
	struct account_moment state = now.state;

	stop();
	start();
	ck_assert_int_eq(read_inbox(), TM__OUTCOME__DONE);
	look();
	ck_assert_uint_eq(now.number, number);
	ck_assert_uint_eq(now.state.number, state.number);
	ck_assert_uint_eq(now.state.uidvalidity, state.uidvalidity);
}

static void draws_as_said(const struct line *l, const char *name)
{
	uint64_t number = now.number, state = now.state.number;
	const Tm__OpResult *r = l->ask();

	ck_assert_msg(r->outcome == TM__OUTCOME__DONE || r->outcome == TM__OUTCOME__WITHDRAWN,
		      "%s: outcome %d, %s", name, (int)r->outcome, r->text);
	look();
	if (l->draws == GONE) {
		ck_assert_uint_eq(now.number, 0);
		return;
	}
	ck_assert_uint_eq(now.number, now.by_rows); /* whoever loads it goes on from there */
	ck_assert_msg((now.number > number) == (l->draws != NONE), "%s: from %lu to %lu", name,
		      (unsigned long)number, (unsigned long)now.number);
	ck_assert_msg((now.state.number > state) == (l->draws == DRAWS),
		      "%s: the owner's state went from %lu to %lu", name, (unsigned long)state,
		      (unsigned long)now.state.number);
}

START_TEST(each_op_draws_as_its_line_says)
{
	setup(false);
	for (unsigned i = 0; i < LINES; i++) {
		const ProtobufCFieldDescriptor *op = protobuf_c_message_descriptor_get_field(
			&tm__op__descriptor, (unsigned)lines[i].what);

		if (lines[i].draws == GONE)
			loaded_again();
		draws_as_said(&lines[i], op->name);
	}
	teardown();
}
END_TEST

/* ---- what stands apart ---- */

static bool tells_since(struct account_moment s)
{
	now.since = s;
	look();
	return now.tells;
}

START_TEST(an_import_ends_older_states)
{
	setup(false);
	create_account();
	look();
	ck_assert(!tells_since(now.state)); /* nobody follows it */
	(void)follow_op();
	struct account_moment first = now.state;

	(void)append("a\r\n", 0);
	ck_assert(tells_since(first));
	(void)import_box(0, 0);
	ck_assert(tells_since(first));
	struct account_moment before = now.state;
	(void)import_mail(3, 4);
	ck_assert(!tells_since(before));
	ck_assert(tells_since(now.state));
	ck_assert_uint_eq(now.old_at, 4); /* as clients know it from there */
	before = now.state;
	(void)set_flags(now.old, 3, FLAG_SEEN, 6);
	ck_assert(!tells_since(before));
	ck_assert_uint_eq(now.old_at, 6);
	before = now.state;
	(void)expunge_of(now.old, 3, 3, true);
	ck_assert(!tells_since(before));
	ck_assert_uint_eq(now.old_at, 7); /* what changes there next is above it */
	before = now.state;
	loaded_again();
	ck_assert(!tells_since(first));
	ck_assert(tells_since(before));
	before.uidvalidity++;
	ck_assert(!tells_since(before));
	before = now.state;
	before.number++;
	ck_assert(!tells_since(before)); /* it never was */
	teardown();
}
END_TEST

/* Its numbers are as high as they may be, which others do not follow. */
START_TEST(a_mailbox_above_the_bound_counts_alone)
{
	const uint64_t high = ACCOUNT_NUMBER_MAX + 5;
	struct account_moment before;
	Tm__DeleteMailbox d = TM__DELETE_MAILBOX__INIT;

	setup(false);
	create_account();
	(void)follow_op();
	(void)import_box(0, 0);
	(void)import_mail(3, high);
	(void)append("a\r\n", 0);
	look();
	ck_assert_uint_eq(now.old_at, high);
	ck_assert_uint_lt(now.inbox_at, 100);
	ck_assert(!tells_since(now.state));
	before = now.state;
	(void)set_flags(now.old, 3, FLAG_SEEN, 0);
	look();
	ck_assert_uint_eq(now.old_at, high + 1);
	ck_assert_uint_gt(now.state.number, before.number); /* it is another state */
	ck_assert_uint_lt(now.state.number, 100);
	loaded_again();
	before = now.state;
	d.name = TEXT("Old");
	ck_assert_int_eq(op(TM__OP__WHAT_DELETE_MAILBOX, &d)->outcome, TM__OUTCOME__DONE);
	ck_assert(!tells_since(before));
	ck_assert(tells_since(now.state));
	teardown();
}
END_TEST

/* ---- data of the version before ---- */

static void find(void *data, const char *text)
{
	(void)data;
	ck_abort_msg("%s", text);
}

/* Each mailbox has counted by itself. */
static void write_old_rows(void)
{
	struct entry_maker m;
	struct db *db;
	struct buf why = { 0 };
	struct check_result r;

	ck_assert_int_eq(db_open(&(struct db_options){ .dir = f.dir, .partitions = 1 }, &db, &why),
			 OK);
	struct flush_partition p = { .p = store_pgen(db->store, (partition_id){ 0 }) };
	ck_assert_int_eq(flusher_register(db->flusher, &p), OK);
	maker_init(&m);
	maker_begin(&m, 100);
	put_account(&m, 1, "ann");
	put_mailbox(&m, 1, 1, "INBOX");
	put_mailbox(&m, 1, 2, "Box");
	commit_entry(db, &p, &m);
	for (uint64_t mailbox = 1; mailbox <= 2; mailbox++) {
		maker_begin(&m, 100);
		Tm__MessagesAdded *a = put_message(&m, mailbox, 1, 7 * mailbox,
						   make_guid((uint8_t)mailbox), "hello", 0);

		a->counters->unseen = 1;
		a->counters->bytes = 5;
		a->usage = make_usage(&m, 5 * mailbox, mailbox);
		commit_entry(db, &p, &m);
	}
	ck_assert_int_eq(flusher_flush_now(db->flusher, false), OK);
	ck_assert_int_eq(check_db(db, find, NULL, &r), OK);
	flusher_unregister(db->flusher, &p);
	db_close(&db);
	arena_free(&m.a);
}

START_TEST(rows_of_the_version_before_go_on)
{
	setup_dir(false, (struct janitor_options){ 0 });
	f.partitions = 1;
	write_old_rows();
	start();
	ck_assert_int_eq(read_inbox(), TM__OUTCOME__DONE);
	look();
	ck_assert_uint_eq(now.number, 14); /* Box has it */
	ck_assert_uint_eq(now.inbox_at, 7);
	ck_assert_uint_eq(set_flags(now.inbox, 1, FLAG_FLAGGED, 0)->store->modseq, 15);
	ck_assert_uint_eq(set_flags(now.box, 1, FLAG_FLAGGED, 0)->store->modseq, 16);
	look();
	loaded_again();
	teardown();
}
END_TEST

int main(void)
{
	Suite *s = suite_create("number");
	TCase *t = tcase_create("number");

	tcase_set_timeout(t, 60);
	tcase_add_test(t, each_op_has_a_line);
	tcase_add_test(t, each_op_draws_as_its_line_says);
	tcase_add_test(t, an_import_ends_older_states);
	tcase_add_test(t, a_mailbox_above_the_bound_counts_alone);
	tcase_add_test(t, rows_of_the_version_before_go_on);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
