/* read_run.c: reads that take long: a thread reads one frame, which comes back here and is told,
 * and the next is read when there is credit for it. */
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/read_private.h"
#include "replication/partition/shared.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/workpool.h"
#include "storage/change/rights.h"
#include "storage/read/reader.h"
#include "storage/state/store_body.h"

#include <assert.h>

/* A reader under way: it runs on a thread for one frame, comes back with it, and waits here for
 * the next credit. */
struct read_run {
	struct job job;
	struct message message;
	struct partition *partition;
	struct read_job *read_job; /* NULL: cancelled and answered */
	struct reader *reader;
	struct store *view; /* of the reader; NULL without object stores, and for uploads */
	Tm__ReadFrame frame;
	int more;
	bool running;      /* on a reader thread, or its frame is being told */
	_Atomic bool stop; /* what it reads is not wanted any more */
};

/* If it is our disk, another member takes over, and the read goes on there. */
static void end_unreadable(struct partition *p, struct read_job *j, int rc)
{
	if (rc == ERR_UNAVAILABLE) { /* all replicas use the same object store */
		read_end(j, TM__OUTCOME__UNAVAILABLE, COLD_UNAVAILABLE_TEXT);
		return;
	}
	log_error("cannot read the message store", LOG_STR("account", j->read->account),
		  LOG_STR("mailbox", j->read->name), LOG_ERR(rc));
	if (partition_read_failed(p, "reading messages", rc) || partition_leads_not(p))
		read_send_elsewhere(p, j);
	else
		read_end(j, TM__OUTCOME__UNAVAILABLE, "Cannot read the message store");
}

static void run_free(struct read_run **rr)
{
	struct read_run *r = *rr;

	if (r == NULL)
		return;
	reader_free(&r->reader);
	store_view_close(&r->view);
	g_free(r);
	*rr = NULL;
}

static void run_on_thread(struct job *job, unsigned worker)
{
	struct read_run *r = (struct read_run *)job;

	(void)worker;
	r->more = reader_next(r->reader, &r->frame);
	inbox_force_one(loop_inbox(r->partition->owner->loop), &r->message);
}

/* A guest's reads do not use up the owner's share. */
static struct fair_key client_of(const Tm__Read *read)
{
	return fair_account_key(FAIR_USERS,
				asker_is_guest(read->asker) ? read->asker->name : read->account);
}

static void start_next(struct read_run *r)
{
	assert(!r->running && r->read_job != NULL);
	struct read_job *j = r->read_job;
	struct node *n = r->partition->owner->node;
	bool search = j->read->what_case == TM__READ__WHAT_SEARCH ||
		      j->read->what_case == TM__READ__WHAT_SORT ||
		      (j->read->what_case == TM__READ__WHAT_QUERY && reader_needs_store(r->reader));

	r->running = true;
	if (workpool_offer_for(search ? n->searchers : n->readers, &r->job, client_of(j->read)) ==
	    OK)
		return;
	r->running = false;

	j->run = NULL;
	run_free(&r);
	read_end(j, TM__OUTCOME__UNAVAILABLE, "Too many concurrent reads, try again later");
}

void read_send_frame(struct read_job *j, Tm__ReadFrame *f)
{
	f->request = j->read->request;
	if (j->credits > 0)
		j->credits--;
	j->reply(j, f);
}

/* The state that is read is fixed, but the rights of a guest are those of now, and only who leads
 * knows them. Without a lease a frame waits until that is proven, as a new read does. */
static bool waits_for_proof(struct partition *p, struct read_job *j)
{
	if (!asker_is_guest(j->read->asker) || j->cancelled || partition_leads_not(p) ||
	    partition_answers_until(p) == UINT64_MAX)
		return false;
	j->came_ms = clock_boot_ms();
	j->expires_ms = j->came_ms + SESSION_OP_DEADLINE_SECONDS * 1000;
	p->reads_waiting++;
	read_push(p, j);
	owner_ready(p->owner, p);
	return true;
}

void read_tell_frame(struct read_run *r)
{
	struct read_job *j = r->read_job;
	Tm__Outcome may = r->more >= 0 && !j->cancelled ? read_may_go_on(r->partition, j, r->reader)
							: TM__OUTCOME__DONE;

	if (may != TM__OUTCOME__DONE) {
		j->run = NULL;
		if (may == TM__OUTCOME__NOT_LEADER)
			read_send_elsewhere(r->partition, j);
		else
			read_end(j, may, "No such mailbox");
		run_free(&r);
		return;
	}
	if (r->more > 0 && !j->cancelled) {
		read_send_frame(
			j, &r->frame); /* it may give credit or cancel, but needs the frame yet */
		r->running = false;
		if (!j->cancelled) {
			if (j->credits > 0)
				start_next(r);
			return;
		}
	}
	r->running = false;
	/* The end, whatever it is. The job is its owner's again after the reply. */
	j->run = NULL;
	if (r->more == 0 && !j->cancelled)
		read_send_frame(j, &r->frame);
	else if (r->more >= 0 || j->cancelled)
		read_end(j, TM__OUTCOME__DONE, "Cancelled");
	else
		end_unreadable(r->partition, j, r->more);
	run_free(&r);
}

static void frame_is_there(struct message *message, void *receiver)
{
	struct read_run *r =
		(struct read_run *)((char *)message - offsetof(struct read_run, message));

	(void)receiver;
	if (!waits_for_proof(r->partition, r->read_job))
		read_tell_frame(r);
}

/* The node stops: its frame is not told any more. */
static void run_drop(struct read_run *r)
{
	r->read_job->run = NULL;
	run_free(&r);
}

static void drop_frame(struct message *message)
{
	run_drop((struct read_run *)((char *)message - offsetof(struct read_run, message)));
}

static void drop_job(struct job *job)
{
	run_drop((struct read_run *)job);
}

void read_drop(struct read_job *j)
{
	run_free(&j->run);
}

void read_begin_run(struct partition *p, struct read_job *j, struct reader *reader)
{
	struct read_run *r = g_new0(struct read_run, 1);

	r->job.run = run_on_thread;
	r->job.drop = drop_job;
	r->message.deliver = frame_is_there;
	r->message.drop = drop_frame;
	r->partition = p;
	r->read_job = j;
	r->reader = reader;
	reader_stop_by(reader, &r->stop);
	if (store_has_object_stores(p->owner->node->db->store) &&
	    j->read->what_case != TM__READ__WHAT_BODY) {
		r->view = store_view_open(p->owner->node->db->store, j->read->account, &r->stop);
		reader_use_view(reader, r->view);
	}
	reader_stay(reader, p->owner->node->db->gone, p->id);
	j->run = r;
	if (j->credits > 0)
		start_next(r);
}

void read_inline(struct partition *p, struct read_job *j, struct reader *reader)
{
	Tm__ReadFrame f;
	int more;

	do {
		more = reader_next(reader, &f);
		if (more < 0)
			end_unreadable(p, j, more);
		else
			read_send_frame(j, &f);
	} while (more > 0);
	reader_free(&reader);
}

void read_begin_at_once(struct partition *p, struct read_job *j, struct reader *reader)
{
	Tm__ReadFrame f;
	int more = j->credits > 0 ? reader_first_at_once(reader, &f) : ERR_WOULD_WAIT;

	if (more >= 0)
		read_send_frame(j, &f);
	if (more == ERR_WOULD_WAIT || (more > 0 && !j->cancelled)) {
		read_begin_run(p, j, reader);
		return;
	}
	if (more > 0)
		read_end(j, TM__OUTCOME__DONE, "Cancelled");
	else if (more < 0)
		end_unreadable(p, j, more);
	reader_free(&reader);
}

void read_credit(struct partition *p, struct read_job *j, unsigned frames)
{
	(void)p;
	j->credits += frames;
	if (j->run != NULL && !j->run->running && !j->cancelled)
		start_next(j->run);
}

void read_cancel(struct partition *p, struct read_job *j)
{
	(void)p;
	j->cancelled = true;
	if (j->run != NULL)
		j->run->stop = true;
	if (j->run == NULL || j->run->running)
		return;
	struct read_run *r = j->run;

	j->run = NULL;
	run_free(&r);
	read_end(j, TM__OUTCOME__DONE, "Cancelled");
}
