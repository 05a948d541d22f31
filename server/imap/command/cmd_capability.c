/* cmd_capability.c: CAPABILITY. Exactly what is offered to this session now.
 *
 * Steps: capability_run() answers at once. */
#include "server/auth/administrators.h"
#include "server/config/config.h"
#include "server/dialog/message_limit.h"
#include "server/imap/command/commands.h"
#include "server/imap/session/place.h"
#include "storage/base/limits.h"

static const char always[] =
	"IMAP4rev1 LITERAL+ SASL-IR ID ENABLE IDLE NAMESPACE CHILDREN UNSELECT UIDPLUS MOVE"
	" CONDSTORE QRESYNC ESEARCH SEARCHRES WITHIN LIST-EXTENDED LIST-STATUS SPECIAL-USE"
	" CREATE-SPECIAL-USE STATUS=SIZE MULTIAPPEND OBJECTID SAVEDATE MULTISEARCH"
	" CATENATE";

static void put_before_login(const struct session *s, struct buf *out)
{
	if (dialog_offers_tls(&s->dialog))
		buf_puts(out, " STARTTLS");
	dialog_put_mechanisms(&s->dialog, " AUTH=", out);
	if (!dialog_takes_passwords(&s->dialog))
		buf_puts(out, " LOGINDISABLED");
}

static void put_quota(const struct session *s, struct buf *out)
{
	if (!session_knows(s, FEATURE_QUOTAS))
		return;
	buf_puts(out, " QUOTA QUOTA=RES-STORAGE QUOTA=RES-MESSAGE QUOTA=RES-MAILBOX");
	if (s->dialog.who.account != NULL &&
	    administrators_has(imap_service_of(s)->administrators, s->dialog.who.name))
		buf_puts(out, " QUOTASET");
}

void capabilities_put(const struct session *s, struct buf *out)
{
	buf_puts(out, always);
	buf_printf(out, " APPENDLIMIT=%llu SAVELIMIT=%d",
		   (unsigned long long)message_limit(s->dialog.client.front), APPEND_MESSAGES_MAX);
	put_quota(s, out);
	if (session_knows(s, FEATURE_METADATA))
		buf_puts(out, " METADATA LIST-METADATA");
	if (session_knows(s, FEATURE_SORT))
		buf_puts(out, " SORT SORT=DISPLAY THREAD=ORDEREDSUBJECT THREAD=REFERENCES"
			      " THREAD=REFS I18NLEVEL=1 ESORT PARTIAL CONTEXT=SEARCH"
			      " CONTEXT=SORT");
	bool notes = session_knows(s, FEATURE_NOTES);
	if (notes)
		buf_puts(out, " ANNOTATE-EXPERIMENT-1");
	if (session_knows(s, FEATURE_BINARY))
		buf_puts(out, " BINARY");
	if (session_knows(s, FEATURE_FUZZY))
		buf_puts(out, " SEARCH=FUZZY");
	if (session_knows(s, FEATURE_REPLACE))
		buf_puts(out, " REPLACE");
	if (session_knows(s, FEATURE_PREVIEW))
		buf_puts(out, " PREVIEW");
	if (session_knows(s, FEATURE_NEWS))
		buf_puts(out, " NOTIFY");
	if (place_sharing(s))
		buf_printf(out, " ACL RIGHTS=texk%s LIST-MYRIGHTS", notes ? "n" : "");
	if (session_knows(s, FEATURE_REV2))
		buf_puts(out, " IMAP4rev2");
	if (s->state == SESSION_NOT_AUTH) {
		put_before_login(s, out);
		return;
	}
	buf_puts(out, " UTF8=ACCEPT UNAUTHENTICATE");
	if (!conn_is_compressed(s->dialog.conn))
		buf_puts(out, " COMPRESS=DEFLATE");
}

const char *capabilities_code(struct session *s, struct command *c)
{
	struct buf *text = &session_scratch(s)->text;

	buf_reset(text);
	buf_puts(text, "CAPABILITY ");
	capabilities_put(s, text);
	return arena_strdup(&c->arena, buf_span(text));
}

void capability_run(struct session *s, struct command *c)
{
	struct buf *out = session_out(s);

	(void)c;
	buf_puts(out, "* CAPABILITY ");
	capabilities_put(s, out);
	buf_puts(out, "\r\n");
	session_answer(s, RESPONSE_OK, NULL, "CAPABILITY completed");
}
