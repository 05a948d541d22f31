/* pop3_update.c: the end of a session: what was retrieved becomes \Seen, and after QUIT what is to
 * be deleted goes, these UIDs exactly, whatever flags others have set. More than OP_MESSAGES_MAX
 * take several ops, and each of them is durable when it is answered.
 *
 * Steps: next() sends one op after the other, and gets each result; then finish(). */
#include "server/front/activity.h"
#include "server/pop3/pop3_private.h"
#include "storage/base/err.h"
#include "storage/base/flag_bits.h"
#include "storage/base/limits.h"
#include "storage/base/mistakes.h"

static void next(struct pop3_session *s);

/* ---- \Seen ---- */

/* Of the next ones of `from`. */
static ProtobufCBinaryData take_slice(struct pop3_session *s, struct uidset *from)
{
	struct uidset slice = { 0 };

	arena_reset(dialog_arena(&s->dialog)); /* of the op before */
	uidset_take_first(from, OP_MESSAGES_MAX, &slice);
	ProtobufCBinaryData uids = uidset_encode_arena(&slice, dialog_arena(&s->dialog));
	uidset_free(&slice);
	return uids;
}

/* A message whose flag could not be set is just unread. */
static void on_seen(struct dialog *d, const Tm__OpResult *r)
{
	struct pop3_session *s = pop3_session_of(d);
	struct uidset rest = { 0 };

	if (r->outcome != TM__OUTCOME__DONE) {
		uidset_clear(&s->seen);
	} else if (r->what_case == TM__OP_RESULT__WHAT_STORE &&
		   uidset_decode(span_of(r->store->remaining.data, r->store->remaining.len),
				 UINT32_MAX, &rest) == OK) {
		uidset_union(&s->seen, &rest);
	}
	uidset_free(&rest);
	next(s);
}

static void send_seen(struct pop3_session *s)
{
	ProtobufCBinaryData uids = take_slice(s, &s->seen);
	Tm__StoreFlags *store = dialog_op(&s->dialog, TM__OP__WHAT_STORE_FLAGS)->store_flags;

	store->mailbox = s->inbox.v;
	store->uids = uids;
	store->mode = TM__STORE_MODE__ADD;
	store->system = FLAG_SEEN;
	dialog_send_op(&s->dialog, on_seen);
}

/* ---- what is deleted ---- */

static void remember_deleted(const struct pop3_session *s)
{
	const struct visitor *who = &s->dialog.who;
	char address[CONN_ADDRESS_BYTES] = "";

	if (s->deleted == 0 || who->account == NULL)
		return;
	if (s->dialog.conn != NULL)
		(void)conn_peer_address(s->dialog.conn, address);
	activity_note(front_options(s->dialog.client.front)->activity, span_str(who->account),
		      &(struct activity_event){
			      .kind = s->deleted >= ACTIVITY_LARGE_MESSAGES ? ACTIVITY_LARGE
									    : ACTIVITY_CHANGE,
			      .account_id = { who->asker.account },
			      .what = "expunged",
			      .service = "pop3",
			      .address = address,
			      .detail = span_str("INBOX"),
			      .messages = s->deleted,
		      });
}

/* Whether or not somebody is still there to hear it. */
static void finish(struct pop3_session *s, const char *failure)
{
	remember_deleted(s);
	uidset_clear(&s->seen);
	uidset_clear(&s->todo);
	if (!dialog_is_heard(&s->dialog))
		return;
	if (failure == NULL)
		pop3_ok(s, "Bye");
	else
		pop3_err(s, "SYS/TEMP", failure);
	dialog_close(&s->dialog);
}

static void on_expunged(struct dialog *d, const Tm__OpResult *r)
{
	struct pop3_session *s = pop3_session_of(d);
	struct uidset gone = { 0 };

	if (r->outcome != TM__OUTCOME__DONE) {
		finish(s, "Some messages were not deleted, try again later");
		return;
	}
	if (r->what_case == TM__OP_RESULT__WHAT_UIDS &&
	    uidset_decode(span_of(r->uids->uids.data, r->uids->uids.len), UINT32_MAX, &gone) ==
		    OK) {
		s->deleted += (uint32_t)uidset_size(&gone);
		counter_add(pop3_of(s)->deleted, uidset_size(&gone));
	}
	uidset_free(&gone);
	next(s);
}

static void send_expunge(struct pop3_session *s)
{
	ProtobufCBinaryData uids = take_slice(s, &s->todo);
	Tm__Expunge *expunge = dialog_op(&s->dialog, TM__OP__WHAT_EXPUNGE)->expunge;

	expunge->mailbox = s->inbox.v;
	expunge->uids = uids;
	dialog_send_op(&s->dialog, on_expunged);
}

/* ---- one after the other ---- */

static void next(struct pop3_session *s)
{
	if (s->seen.count > 0)
		send_seen(s);
	else if (s->todo.count > 0)
		send_expunge(s);
	else
		finish(s, NULL);
}

void pop3_update(struct pop3_session *s, bool expunge)
{
	s->state = UPDATE;
	if (expunge && !mistake_active("pop3-deletion-forgotten"))
		maildrop_deleted(&s->drop, &s->todo);
	uidset_subtract(&s->seen, &s->todo);
	next(s);
}
