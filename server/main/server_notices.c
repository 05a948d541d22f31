/* server_notices.c: connects the leader's notices to messages for users, spam learning and push. */
#include "server/jmap/pusher.h"
#include "server/jobs/quota_warning.h"
#include "server/jobs/security_notice.h"
#include "server/main/server_private.h"
#include "server/push/push_sender.h"
#include "server/spam/spam_learner.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/metrics.h"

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

int server_open_push(struct server *s)
{
	gauge_set(metrics_gauge(s->metrics, "tidemark_push_enabled", NULL,
				"1 if the node has started with the option push.enabled."),
		  s->config.push.enabled);
	if (!s->config.push.enabled)
		return OK;
	int rc = push_sender_open(s->metrics, &s->push_sender);

	if (rc != OK) {
		log_error("cannot start web push", LOG_ERR(rc));
		return rc;
	}
	s->pushers = mem_zalloc(s->loop_count, sizeof(struct pusher *));
	for (unsigned i = 0; i < s->loop_count; i++)
		s->pushers[i] = pusher_new(&(struct pusher_options){
			s->fronts[i], s->push_sender, s->sieve != NULL, s->relay != NULL });
	return OK;
}

void server_close_push(struct server *s)
{
	push_sender_close(&s->push_sender);
	for (unsigned i = 0; s->pushers != NULL && i < s->loop_count; i++)
		pusher_free(&s->pushers[i]);
	free(s->pushers);
	s->pushers = NULL;
}

void server_on_notice(void *server, struct loop *l, const struct notice *n)
{
	const struct server *s = server;

	switch (n->kind) {
	case NOTICE_QUOTA: quota_warning_send(front_of(l), n); break;
	case NOTICE_SECURITY: security_notice_send(front_of(l), n); break;
	case NOTICE_SPAM:
	case NOTICE_HAM:
		if (s->learner != NULL)
			spam_learner_add(s->learner, n);
		break;
	case NOTICE_CHANGE:
	case NOTICE_PUSH:
	case NOTICE_LEADER:
		if (s->pushers != NULL)
			pusher_notice(s->pushers[loop_index(l)], n);
		break;
	}
}
