/* server_notices.c: connects the leader's notices to the quota warnings and to spam learning. */
#include "server/jobs/quota_warning.h"
#include "server/main/server_private.h"
#include "server/spam/spam_learner.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"

int server_open_learner(struct server *s)
{
	struct buf why = { 0 };

	if (s->config.rspamd.url == NULL)
		return OK;
	int rc = spam_learner_open(s->fronts[0], &s->learner, &why);

	if (rc != OK)
		log_error("cannot start spam learning", LOG_ERR(rc),
			  LOG_SPAN("why", buf_span(&why)));
	buf_free(&why);
	return rc;
}

void server_on_notice(void *server, struct loop *l, const struct notice *n)
{
	const struct server *s = server;

	if (n->kind == NOTICE_QUOTA)
		quota_warning_send(front_of(l), n);
	else if (s->learner != NULL)
		spam_learner_add(s->learner, n);
}
