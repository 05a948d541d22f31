#include "server/sieve/job.h"

#include "server/front/front.h"
#include "server/sieve/scripts.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <fcntl.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void job_free(struct job *j)
{
	buf_free(&j->request);
	buf_free(&j->there);
	g_free(j->name);
	if (j->message >= 0)
		(void)close(j->message);
	frame_files_close(&j->texts, 0);
	if (j->answer != NULL)
		tm__sieve_answer__free_unpacked(j->answer, NULL);
	j->magic = 0;
	free(j);
}

static struct job *job_of(void *p)
{
	struct job *j = p;

	assert(j != NULL && j->magic == SIEVE_JOB_MAGIC);
	loop_assert_mine(j->loop);
	return j;
}

static struct job *job_new(struct sieve *s, struct loop *l, const char *account,
			   const Tm__SieveRequest *q, int message)
{
	struct job *j = mem_zalloc(1, sizeof(*j));

	*j = (struct job){ .magic = SIEVE_JOB_MAGIC, .sieve = s, .loop = l, .message = -1 };
	j->name = g_strdup(account);
	/* Who mends a script does not wait behind the mail that it holds up. */
	j->client = account == NULL
			    ? (struct fair_key){ .lane = FAIR_SERVER }
			    : fair_account_key(q->check ? FAIR_USERS : FAIR_RESERVED, account);
	frame_put(&j->request, &q->base);
	if (message >= 0)
		j->message = fcntl(message, F_DUPFD_CLOEXEC, 0);
	return j;
}

/* ---- back on the loop ---- */

static void tell_checked(const struct job *j)
{
	enum sieve_verdict v = SIEVE_UNAVAILABLE;
	struct span text = { 0 };

	if (j->end == SIEVE_RAN) {
		v = j->answer->good ? SIEVE_GOOD : SIEVE_BAD;
		text = span_str(j->answer->text);
	} else if (j->end == SIEVE_STOPPED) {
		v = SIEVE_BAD;
		text = span_str("error: the script takes too much time or memory to be read\n");
	}
	j->checked(j->owner.data, v, text);
}

static void tell_done(struct job *j)
{
	Tm__SieveAnswer *a = NULL;
	struct frame_files texts = { .count = 0 };

	if (j->end == SIEVE_RAN) {
		a = j->answer;
		texts = j->texts;
		j->answer = NULL;
		j->texts.count = 0;
	}
	j->owner.done(j->owner.data, j->end, a, &texts);
}

static void deliver_end(struct message *m, void *receiver)
{
	struct job *j = job_of(m);

	(void)receiver;
	if (j->dropped) {
		/* nobody waits */
	} else if (j->checked != NULL) {
		tell_checked(j);
	} else {
		tell_done(j);
	}
	job_free(j);
}

static void tell_worker(struct job *j, const Tm__SieveThere *there)
{
	buf_reset(&j->there);
	frame_put(&j->there, &there->base);
	j->told = true;
	job_send(j);
}

static void on_script(void *data, const struct scripts_result *r)
{
	struct job *j = data;
	Tm__SieveThere there;

	tm__sieve_there__init(&there);
	there.exists = r->answer == SCRIPTS_DONE;
	there.text.data = (uint8_t *)(uintptr_t)r->text.at;
	there.text.len = r->text.bytes;
	j->unanswered = j->unanswered || r->answer == SCRIPTS_FAILED;
	tell_worker(j, &there);
}

/* `include` of another one of the account. */
static void find_script(struct job *j, const char *name)
{
	struct front *f = j->name == NULL ? NULL : front_of(j->loop);
	struct buf kept = { 0 };
	Tm__SieveThere none;

	if (f != NULL && script_name_put(span_str(name), &kept)) {
		const struct scripts_wish wish = { .verb = SCRIPTS_GET,
						   .account = j->name,
						   .name = buf_span(&kept) };
		(void)scripts_ask(f, &wish, on_script, j);
	} else {
		tm__sieve_there__init(&none);
		tell_worker(j, &none);
	}
	buf_free(&kept);
}

static void deliver_question(struct message *m, void *receiver)
{
	struct job *j = job_of(m);

	(void)receiver;
	if (j->answer->script[0] != '\0')
		find_script(j, j->answer->script);
	else
		j->owner.asks(j->owner.data, j->answer->mailbox);
}

static void drop(struct message *m)
{
	job_free((struct job *)m);
}

void job_return(struct job *j, enum sieve_end end)
{
	j->end = end;
	j->back = (struct message){ .deliver = deliver_end, .drop = drop };
	inbox_force_one(loop_inbox(j->loop), &j->back); /* one for each request */
}

void job_ask(struct job *j)
{
	j->back = (struct message){ .deliver = deliver_question, .drop = drop };
	inbox_force_one(loop_inbox(j->loop), &j->back);
}

/* ---- checks ---- */

struct sieve_check *sieve_check(struct sieve *s, struct loop *l, const char *account,
				struct span script,
				void (*done)(void *data, enum sieve_verdict v, struct span text),
				void *data)
{
	Tm__SieveRequest q;
	Tm__SieveScript one, *all = &one;

	tm__sieve_request__init(&q);
	tm__sieve_script__init(&one);
	one.text.data = (uint8_t *)(uintptr_t)script.at;
	one.text.len = script.bytes;
	q.check = true;
	q.scripts = &all;
	q.n_scripts = 1;
	struct job *j = job_new(s, l, account, &q, -1);
	j->owner.data = data;
	j->checked = done;
	job_send(j);
	return (struct sieve_check *)j;
}

void sieve_check_drop(struct sieve_check **c)
{
	if (*c != NULL)
		job_of(*c)->dropped = true;
	*c = NULL;
}

struct waiter {
	struct loop *loop;
	enum sieve_verdict verdict;
	struct buf *text;
};

static void stop_waiting(void *data, enum sieve_verdict v, struct span text)
{
	struct waiter *w = data;

	w->verdict = v;
	buf_put_span(w->text, text);
	loop_stop(w->loop);
}

enum sieve_verdict sieve_check_all(struct sieve *s, Tm__SieveScript *const *scripts, size_t count,
				   struct buf *text)
{
	struct waiter w = { .text = text };
	Tm__SieveRequest q;

	if (loop_create(0, &w.loop) != OK)
		return SIEVE_UNAVAILABLE;
	tm__sieve_request__init(&q);
	q.check = true;
	q.scripts = (Tm__SieveScript **)(uintptr_t)scripts;
	q.n_scripts = count;
	struct job *j = job_new(s, w.loop, NULL, &q, -1);
	j->owner.data = &w;
	j->checked = stop_waiting;
	job_send(j);
	loop_run(w.loop);
	loop_destroy(&w.loop);
	return w.verdict;
}

/* ---- runs ---- */

struct sieve_run *sieve_run(struct sieve *s, struct loop *l, const Tm__SieveRequest *q, int message,
			    const struct sieve_owner *o)
{
	struct job *j = job_new(s, l, o->account, q, message);

	j->owner = *o;
	if (j->message < 0 && q->message.len == 0)
		job_return(j, SIEVE_ABSENT); /* without the message nothing can be said */
	else
		job_send(j);
	return (struct sieve_run *)j;
}

void sieve_run_tell(struct sieve_run *r, bool exists, const char *use)
{
	Tm__SieveThere there;

	tm__sieve_there__init(&there);
	there.exists = exists;
	there.use = (char *)(uintptr_t)use;
	tell_worker(job_of(r), &there);
}
