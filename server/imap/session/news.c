#include "server/imap/session/news.h"

#include "server/imap/session/arrivals.h"
#include "server/imap/session/contexts.h"
#include "server/imap/session/metadata_news.h"
#include "server/imap/session/notify.h"

static void tell_metadata(struct session *s, struct command *c)
{
	if (s->metadata_news != NULL && !c->hurried)
		metadata_news_tell(s, c->news_done);
	else
		c->news_done(s, c);
}

static void tell_others(struct session *s, struct command *c)
{
	if (c->hurried || (c->tells != TELLS_ALL && !c->unasked))
		c->news_done(s, c);
	else
		notify_tell(s, tell_metadata);
}

static void tell_arrivals(struct session *s, struct command *c)
{
	if (c->hurried)
		c->news_done(s, c);
	else
		arrivals_tell(s, tell_others);
}

void news_tell(struct session *s, plain_then *done)
{
	s->command->news_done = done;
	contexts_tell(s, tell_arrivals);
}
