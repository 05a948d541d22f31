/* upload.c: a file on its way into the account (RFC 8620 6.1). It is chunks without a message,
 * which the leader collects after an hour, or earlier beyond the upload quota. Also a file for
 * another's account is kept in the client's own, and counts there: a guest takes no room from the
 * owner until the guest adds a mail. */
#include "replication/router/upload.h"

#include "server/config/config.h"
#include "server/dialog/message_limit.h"
#include "server/jmap/call/account_open.h"
#include "server/jmap/call/service.h"
#include "server/jmap/form/blob.h"
#include "storage/base/mem.h"

#include <stdlib.h>

struct jmap_upload {
	struct upload *upload;
	struct jmap_session *session;
	struct jmap_blob blob;
	jmap_upload_then *then;
	struct buf body; /* of jmap_upload_store() */
	size_t put;      /* so much of the body is on its way */
};

void jmap_upload_drop(struct jmap_session *s)
{
	struct jmap_upload *u = s->upload;

	if (u == NULL)
		return;
	upload_drop(&u->upload);
	buf_free(&u->body);
	free(u);
	s->upload = NULL;
}

void jmap_upload_closed(struct jmap_session *s)
{
	if (s->upload == NULL)
		return;
	jmap_upload_drop(s);
	dialog_go_on(&s->http.dialog);
}

/* ---- its bytes ---- */

static void on_stored(void *data, Tm__Outcome outcome)
{
	const struct jmap_upload u = *(struct jmap_upload *)data;

	jmap_upload_drop(u.session);
	u.then(u.session, outcome, outcome == TM__OUTCOME__DONE ? &u.blob : NULL);
}

/* As long as there is room for more. */
static void put_more(void *data)
{
	struct jmap_upload *u = data;
	bool room = true;

	while (room && u->put < u->body.bytes) {
		size_t n = u->body.bytes - u->put;

		n = n < MESSAGE_CHUNK_BYTES ? n : MESSAGE_CHUNK_BYTES;
		u->put += n;
		room = upload_put(u->upload, span_of(u->body.at + u->put - n, n));
	}
	if (room) /* else it is called again */
		upload_finish(u->upload);
}

/* `bytes` is 0 if the size is not known yet. */
static struct jmap_upload *begin(struct jmap_session *s, uint64_t bytes, void (*ready)(void *data),
				 jmap_upload_then *then)
{
	struct dialog *d = &s->http.dialog;
	struct jmap_upload *u = s->upload = mem_zalloc(1, sizeof(*u));
	const struct upload_owner owner = { .data = u,
					    .ready = ready,
					    .stored = on_stored,
					    .counts = true,
					    .payer = dialog_payer(d),
					    .command_ms = d->client.command_ms };
	const account_id user = { d->who.asker.account };

	*u = (struct jmap_upload){ .session = s,
				   .then = then,
				   .blob = jmap_blob_new_upload(user, 0) };
	u->upload =
		upload_begin(front_router(d->client.front), d->who.account, bytes, true, &owner);
	upload_set_blob(u->upload, jmap_blob_guid(&u->blob, user), user);
	return u;
}

void jmap_upload_store(struct jmap_session *s, struct buf *bytes, jmap_upload_then *then)
{
	struct jmap_upload *u = begin(s, bytes->bytes, put_more, then);

	u->body = *bytes;
	*bytes = (struct buf){ 0 };
	u->blob.size = u->body.bytes;
	if (u->body.bytes > message_limit(s->http.dialog.client.front))
		on_stored(u, TM__OUTCOME__TOO_BIG);
	else
		put_more(u);
}

/* ---- the request ---- */

static json_t *type_json(const struct jmap_session *s)
{
	struct span type = http_field(http_head_of(&s->http), "Content-Type");
	size_t n = 0;

	while (n < type.bytes && type.at[n] >= ' ' && type.at[n] <= '~')
		n++;
	return n == 0 ? json_string("application/octet-stream") : json_stringn(type.at, n);
}

static void say(struct jmap_session *s, const struct jmap_blob *blob)
{
	struct span account = http_path_rest(&s->http);
	struct buf id = { 0 };

	jmap_blob_put_id(blob, &id);
	json_t *j = json_pack("{s:s%, s:s%, s:o, s:I}", "accountId", account.at, account.bytes,
			      "blobId", id.at, id.bytes, "type", type_json(s), "size",
			      (json_int_t)blob->size);
	char *text = json_dumps(j, JSON_COMPACT);
	const struct config *config = front_config(s->http.dialog.client.front);
	bool is_ok = config != NULL && config->jmap_workarounds; /* B3: aerc accepts only 200. */

	http_answer(&s->http, is_ok ? 200 : 201, "application/json", span_str(text));
	free(text);
	json_decref(j);
	buf_free(&id);
}

static void answer(struct jmap_session *s, Tm__Outcome outcome, const struct jmap_blob *blob)
{
	if (blob != NULL)
		say(s, blob);
	else if (outcome == TM__OUTCOME__NO_MAILBOX)
		http_refuse(
			&s->http, 404,
			"The account in the upload URL does not exist or is not shared with you");
	else if (outcome == TM__OUTCOME__TOO_BIG)
		http_refuse(&s->http, 413, "The upload exceeds the maximum message size");
	else if (outcome == TM__OUTCOME__WASTE || outcome == TM__OUTCOME__OVER_QUOTA)
		http_refuse(&s->http, 507, "The upload would exceed the account's storage limit");
	else
		http_refuse(&s->http, 503,
			    "The upload cannot be stored right now; try again later");
	dialog_go_on(&s->http.dialog);
}

static void resume_body(void *data)
{
	dialog_go_on(&((struct jmap_upload *)data)->session->http.dialog);
}

void jmap_upload_take(struct http_session *s, struct span piece, bool is_last)
{
	struct jmap_upload *u = jmap_session_of(s)->upload;
	bool has_room = upload_put(u->upload, piece);

	u->blob.size += piece.bytes;
	if (is_last || !has_room)
		dialog_wait(&s->dialog);
	if (upload_outcome(u->upload) != TM__OUTCOME__DONE)
		on_stored(u, upload_outcome(u->upload));
	else if (is_last)
		upload_finish(u->upload);
}

static void on_account(struct jmap_session *s, Tm__Outcome outcome, struct jmap_shared *account)
{
	(void)account;
	if (outcome != TM__OUTCOME__DONE) {
		answer(s, outcome, NULL);
		return;
	}
	const struct jmap_upload *u = begin(s, http_body_bytes(&s->http), resume_body, answer);

	if (upload_outcome(u->upload) == TM__OUTCOME__DONE) {
		http_stream_body(&s->http);
	} else {
		jmap_upload_drop(s);
		http_refuse_for_memory(&s->http);
	}
	dialog_go_on(&s->http.dialog);
}

void jmap_upload_post(struct http_session *s)
{
	if (!jmap_is_here(s))
		return;
	dialog_wait(&s->dialog);
	account_open(jmap_session_of(s), arena_strdup(dialog_arena(&s->dialog), http_path_rest(s)),
		     on_account);
}
