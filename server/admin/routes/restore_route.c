#include "server/admin/routes/restore_route.h"

#include "server/admin/pending.h"
#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/story.h"
#include "storage/base/flag_bits.h"
#include "storage/base/logfmt.h"

enum { RESTORE_MESSAGES_MAX = 10000 };

static const char not_there[] =
	"the message is no longer in the folder from which it was to be restored";

/* In the arena of the pending request. */
struct restore_request {
	struct pending *pending;
	ProtobufCBinaryData uids;
	uint64_t from; /* the id of Trash or Junk; 0: the recovery folder */
	char *folder;
};

static void on_restored(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct restore_request *q = data;
	struct pending *p = q->pending;

	(void)a;
	if (r->outcome == TM__OUTCOME__DONE && r->uids != NULL && r->uids->first_uid != 0) {
		log_info("deleted mail restored", LOG_STR("account", p->name));
		pending_json(p, HTTP_OK, json_pack("{s:s}", "folder", q->folder));
	} else if (r->outcome == TM__OUTCOME__DONE || r->outcome == TM__OUTCOME__GONE) {
		pending_error(p, HTTP_NOT_FOUND, not_there);
	} else if (r->outcome == TM__OUTCOME__OVER_QUOTA) {
		pending_error(p, HTTP_CONFLICT,
			      p->self != NULL ? "your account is full; delete other messages first"
					      : "the account is over quota; raise its quota first");
	} else if (r->outcome == TM__OUTCOME__LIMIT || r->outcome == TM__OUTCOME__TOO_MANY) {
		pending_error(p, HTTP_CONFLICT, "the folder cannot take these messages");
	} else {
		pending_failed(p, r->outcome);
	}
}

static void on_folders(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	static char inbox[] = "INBOX", admin[] = "admin", console[] = "console",
		    program[] = RESTORE_PROGRAM;
	struct restore_request *q = data;
	uint64_t source = 0;
	bool has_target = false;

	if (f->outcome != TM__OUTCOME__DONE || f->list == NULL) {
		pending_failed(q->pending, f->outcome);
		return;
	}
	for (size_t i = 0; i < f->list->n_mailboxes; i++) {
		const Tm__MailboxRow *m = f->list->mailboxes[i]->row;

		if (q->from == 0
			    ? (m->special_use & USE_KEPT) != 0
			    : m->id == q->from && (m->special_use & (USE_TRASH | USE_JUNK)) != 0)
			source = m->id;
		else if ((m->special_use & USE_KEPT) == 0 && strcmp(m->name, q->folder) == 0)
			has_target = true;
	}
	if (source == 0) {
		pending_error(q->pending, HTTP_NOT_FOUND, not_there);
		return;
	}
	Tm__Op *op = ask_op(a, q->pending->key, TM__OP__WHAT_COPY);

	q->folder = has_target ? q->folder : inbox;
	op->account_id = q->pending->self != NULL ? q->pending->self->account : 0;
	op->copy->source = source;
	op->copy->uids = q->uids;
	op->copy->target = q->folder;
	op->copy->move = true;
	op->who = arena_alloc(ask_arena(a), sizeof(*op->who));
	tm__visitor__init(op->who);
	op->who->service = q->pending->self != NULL ? console : admin;
	op->who->program = program;
	op->who->once = true;
	ask_needs(a, FEATURE_KEPT);
	ask_send_op(a, on_restored, q);
}

static void start_restore(struct pending *p, const struct uidset *uids, uint64_t from,
			  const char *folder)
{
	struct arena *arena = ask_arena(p->ask);
	struct restore_request *q = arena_alloc(arena, sizeof(*q));
	struct buf encoded = { 0 };

	uidset_encode(uids, &encoded);
	q->pending = p;
	q->from = from;
	q->uids.len = encoded.bytes;
	q->uids.data = memcpy(arena_alloc(arena, encoded.bytes), encoded.at, encoded.bytes);
	q->folder = arena_strdup(arena, span_str(folder));
	buf_free(&encoded);
	(void)ask_read(p->ask, p->key, TM__READ__WHAT_LIST);
	ask_send_read(p->ask, on_folders, q);
}

void restore_post(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r);
	const char *text = NULL, *folder = "INBOX";
	json_int_t from = 0;
	struct uidset uids = { 0 };
	struct pending *p = NULL;

	if (json_unpack(body, "{s:s, s?s, s?I !}", "uids", &text, "folder", &folder, "from",
			&from) != 0 ||
	    !admin_json_uids(json_object_get(body, "uids"), &uids) ||
	    uidset_size(&uids) > RESTORE_MESSAGES_MAX)
		request_error(
			r, HTTP_BAD_REQUEST,
			"invalid request body: send {\"uids\":\"1:3,5\",\"folder\":\"INBOX\"} with "
			"at most 10000 UIDs");
	else
		p = pending_about(a, r, r->name);
	if (p != NULL)
		start_restore(p, &uids, (uint64_t)from, folder);
	uidset_free(&uids);
	json_decref(body);
}
