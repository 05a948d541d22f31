#include "server/jmap/parse_job.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/base/workpool.h"

enum { INLINE_MAX_BYTES = 256 * 1024 };

struct parse_job {
	struct job job; /* first */
	struct message message;

	/* Fixed. */
	struct loop *loop;
	parse_then *then;

	/* The loop's. */
	struct jmap_session *session;
	struct memory_charge charge; /* after the session has gone */
	_Atomic bool is_cancelled;

	/* The pool's, and then the loop's. */
	struct buf text;
	json_t *request;
	unsigned using;
	struct jmap_problem problem;
};

static void free_job(struct parse_job *j)
{
	buf_free(&j->text);
	json_decref(j->request);
	buf_free(&j->problem.why);
	memory_charge_lower(&j->charge, 0);
	free(j);
}

static struct parse_job *job_of(struct message *m)
{
	return (struct parse_job *)((char *)m - offsetof(struct parse_job, message));
}

static void parse(struct parse_job *j)
{
	if (!j->is_cancelled)
		j->request = jmap_parse(buf_span(&j->text), &j->using, &j->problem);
	buf_free(&j->text);
}

static void run_on_thread(struct job *job, unsigned worker)
{
	struct parse_job *j = (struct parse_job *)job;

	(void)worker;
	parse(j);
	inbox_force_one(loop_inbox(j->loop), &j->message);
}

static void deliver(struct message *m, void *receiver)
{
	struct parse_job *j = job_of(m);

	(void)receiver;
	if (!j->is_cancelled) {
		json_t *request = j->request;

		j->request = NULL;
		j->session->parsing = NULL;
		j->then(j->session, request, j->using, &j->problem);
	}
	free_job(j);
}

static void drop_job(struct job *job)
{
	free_job((struct parse_job *)job);
}

static void drop_message(struct message *m)
{
	free_job(job_of(m));
}

void parse_job_begin(struct jmap_session *s, struct buf text, parse_then *then)
{
	struct workpool *pool = jmap_of(s)->parsers;
	struct parse_job *j = s->parsing = mem_zalloc(1, sizeof(*j));

	j->job = (struct job){ .run = run_on_thread, .drop = drop_job };
	j->message = (struct message){ .deliver = deliver, .drop = drop_message };
	j->loop = s->http.dialog.loop;
	j->then = then;
	j->session = s;
	j->text = text;
	if (text.bytes > INLINE_MAX_BYTES && pool != NULL &&
	    workpool_offer_for(pool, &j->job,
			       fair_account_key(FAIR_USERS, s->http.dialog.who.account)) == OK)
		return;
	parse(j);
	deliver(&j->message, NULL);
}

bool parse_job_cancel(struct jmap_session *s)
{
	struct parse_job *j = s->parsing;

	if (j == NULL)
		return false;
	dialog_hand_over_charge(&s->http.dialog, &j->charge);
	j->is_cancelled = true;
	s->parsing = NULL;
	return true;
}
