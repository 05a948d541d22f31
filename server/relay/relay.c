/* relay.c: each mail has a thread while it is sent, and a connection: with one thread for all a
 * slow server would hold up every delivery. */
#include "server/relay/relay.h"

#include "server/relay/smtp_client.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/workpool.h"

#include <fcntl.h>
#include <glib.h>
#include <stdatomic.h>
#include <unistd.h>

static const struct fair_limits connection_limits = {
	.lanes[FAIR_USERS] = { .capacity = RELAY_CONNECTIONS_MAX },
	.lanes[FAIR_RESERVED] = { .capacity = RELAY_CONNECTIONS_MAX },
};

struct relay {
	/* Fixed. */
	struct relay_options options;
	char *url;         /* with our name */
	char *checked_url; /* likewise, for mail whose author was checked */
	struct workpool *threads;
	struct counter *said[RELAY_UNAVAILABLE + 1], *limited;

	/* Shared. */
	_Atomic bool closing;
};

/* A mail on its way. */
struct sending {
	struct job job;
	struct message back; /* to the loop */
	struct relay *relay;
	struct loop *loop;
	void (*done)(void *data, const struct relay_answer *a);
	void *data;
	struct relay_mail mail; /* of what follows */
	char *sender, **recipients;
	uint64_t until_ms;
	struct relay_answer answer;
};

/* ---- the end of one ---- */

static void sending_free(struct sending *m)
{
	g_free(m->sender);
	g_strfreev(m->recipients);
	g_free(m->answer.replies);
	if (m->mail.text >= 0)
		(void)close(m->mail.text);
	g_free(m);
}

static struct sending *sending_of(struct message *m)
{
	return (struct sending *)((char *)m - offsetof(struct sending, back));
}

static void deliver(struct message *m, void *receiver)
{
	struct sending *s = sending_of(m);

	(void)receiver;
	s->done(s->data, &s->answer);
	sending_free(s);
}

static void drop(struct message *m)
{
	sending_free(sending_of(m));
}

static void end(struct sending *m)
{
	struct counter *said = m->relay->said[m->answer.said];

	if (said != NULL && !m->mail.is_submission)
		counter_add(said, 1);
	m->back = (struct message){ .deliver = deliver, .drop = drop };
	inbox_force_one(loop_inbox(m->loop), &m->back); /* callers are bounded */
}

/* ---- on its way ---- */

static void run(struct job *j, unsigned worker)
{
	struct sending *m = (struct sending *)j;
	const char *url = m->mail.is_author_checked ? m->relay->checked_url : m->relay->url;
	const struct smtp_server server = { url, m->until_ms, &m->relay->closing };

	(void)worker;
	smtp_client_send(&server, &m->mail, &m->answer);
	end(m);
}

static void give_up(struct job *j)
{
	struct sending *m = (struct sending *)j;

	m->answer.said = RELAY_UNAVAILABLE;
	m->answer.reply = (struct relay_reply){ "too many mails wait for it" };
	end(m);
}

void relay_send(struct relay *r, struct loop *l, const struct relay_mail *mail,
		void (*done)(void *data, const struct relay_answer *a), void *data)
{
	struct sending *m = g_new0(struct sending, 1);
	const struct fair_key client =
		fair_account_key(mail->is_submission ? FAIR_USERS : FAIR_RESERVED, mail->account);

	m->job = (struct job){ .run = run, .drop = give_up };
	m->relay = r;
	m->loop = l;
	m->done = done;
	m->data = data;
	m->until_ms = clock_boot_ms() + r->options.timeout_ms;
	m->mail = *mail;
	m->mail.sender = m->sender = g_strdup(mail->sender);
	m->mail.recipients = m->recipients = g_new0(char *, mail->count + 1);
	for (size_t i = 0; i < mail->count; i++)
		m->recipients[i] = g_strdup(mail->recipients[i]);
	m->answer.replies = g_new0(struct relay_reply, mail->count);
	if (mail->text >= 0)
		m->mail.text = fcntl(mail->text, F_DUPFD_CLOEXEC, 0);
	if ((mail->text >= 0 && m->mail.text < 0) ||
	    workpool_offer_for(r->threads, &m->job, client) < 0)
		give_up(&m->job);
}

void relay_tell_limited(struct relay *r)
{
	if (r != NULL && r->limited != NULL)
		counter_add(r->limited, 1);
}

/* ---- life ---- */

static void register_metrics(struct relay *r, struct metrics *m)
{
	static const char *const labels[] = {
		[RELAY_SENT] = "outcome=\"sent\"",
		[RELAY_REFUSED] = "outcome=\"refused\"",
		[RELAY_UNAVAILABLE] = "outcome=\"unavailable\"",
	};

	static const char name[] = "tidemark_sieve_mails_total";
	static const char help[] =
		"Messages that Sieve scripts sent, by `outcome`: sent, refused (by the relay), "
		"unavailable (the relay accepts no mail) or limited (by the account's rate limit; "
		"the log names the account).";

	if (m == NULL)
		return;
	for (int i = 0; i <= RELAY_UNAVAILABLE; i++)
		r->said[i] = metrics_counter(m, name, labels[i], help);
	r->limited = metrics_counter(m, name, "outcome=\"limited\"", help);
}

int relay_open(const struct relay_options *o, struct relay **ret)
{
	struct relay *r = g_new0(struct relay, 1);

	r->options = *o;
	r->url = g_strdup_printf("%s/%s", o->url, o->hostname);
	r->checked_url = g_strdup_printf("%s/%s%s", o->url,
					 o->has_signer ? RELAY_CHECKED_PREFIX : "", o->hostname);
	register_metrics(r, o->metrics);
	int rc = workpool_open("relay", 2 * RELAY_CONNECTIONS_MAX, RELAY_QUEUE_MAX_MESSAGES,
			       &r->threads);
	if (rc < 0) {
		g_free(r->url);
		g_free(r->checked_url);
		g_free(r);
		return rc;
	}
	workpool_share_threads(r->threads, &connection_limits);
	workpool_measure(r->threads, o->metrics);
	*ret = r;
	return OK;
}

void relay_stop(struct relay *r)
{
	if (r != NULL)
		atomic_store(&r->closing, true);
}

void relay_close(struct relay **r)
{
	if (*r == NULL)
		return;
	relay_stop(*r);
	workpool_close(&(*r)->threads);
	g_free((*r)->url);
	g_free((*r)->checked_url);
	g_free(*r);
	*r = NULL;
}
