/* spam_learner.c
 *
 *	wake_up -> take_next() -> on_text() -> post() -> on_posted() -> take_next()
 *	                                         ^-- retry_later() --'   if rspamd is unreachable
 *
 * Invariant: `is_busy` is true from a wake-up until take_next() finds the queue empty. */
#include "server/spam/spam_learner.h"

#include "server/config/config.h"
#include "server/dialog/part_text.h"
#include "server/front/ask.h"
#include "server/spam/learn_queue.h"
#include "server/spam/rspamd.h"
#include "storage/base/err.h"
#include "storage/base/first_line.h"
#include "storage/base/logfmt.h"
#include "storage/base/metrics.h"
#include "storage/base/uidset.h"
#include "storage/base/workpool.h"

#include <glib.h>
#include <stddef.h>

enum {
	LEARNED_MAX_BYTES = 8 * 1024 * 1024, /* the rest of a message is attachments */
	RETRY_MIN_MILLISECONDS = 1000,
	RETRY_MAX_MILLISECONDS = 15 * 1000,
	LOG_MILLISECONDS = 10 * 1000, /* between two warnings */
};

enum learn_result { LEARNED, IGNORED, FAILED, DROPPED, GONE, LEARN_RESULTS };

struct spam_learner {
	/* Fixed. */
	struct front *front;
	struct rspamd_server server;
	char *password;
	struct workpool *thread;
	struct counter *results[2][LEARN_RESULTS]; /* by is_spam */

	/* Shared. */
	struct learn_queue *queue;
	_Atomic bool is_busy, is_closing;
	struct message wake_up;

	/* The loop's, or the thread's from post() to on_posted(). */
	struct learn_item item;
	struct part_text part;
	struct buf text;
	struct rspamd_answer answer;
	struct job job;
	struct message posted;
	struct loop_alarm alarm;
	uint64_t retry_ms, quiet_until_ms;
};

#define LEARNER_OF(pointer, field) \
	((struct spam_learner *)(void *)((char *)(pointer)-offsetof(struct spam_learner, field)))

static const struct fetch_part beginning = {
	.form = FETCH_FORM_SECTION, .peek = true, .partial = true, .length = LEARNED_MAX_BYTES
};

static void take_next(struct spam_learner *l);

static void finish_item(struct spam_learner *l, enum learn_result result)
{
	counter_add(l->results[l->item.is_spam][result], 1);
	learn_item_clear(&l->item);
	part_text_free(&l->part);
	buf_free(&l->text);
	take_next(l);
}

static void ignore_message(struct message *m)
{
	(void)m;
}

/* ---- rspamd ---- */

static void post(struct spam_learner *l);

static void on_retry(struct loop_alarm *a)
{
	post(LEARNER_OF(a, alarm));
}

static void log_failure(struct spam_learner *l)
{
	uint64_t now_ms = loop_now_ms(front_loop(l->front));

	if (now_ms < l->quiet_until_ms)
		return;
	l->quiet_until_ms = now_ms + LOG_MILLISECONDS;
	log_warn("rspamd did not learn a message", LOG_STR("url", l->server.url),
		 LOG_STR("account", l->item.name), LOG_I64("status", l->answer.status),
		 LOG_STR("why", l->answer.why));
}

static void retry_later(struct spam_learner *l)
{
	l->retry_ms = CLAMP(2 * l->retry_ms, RETRY_MIN_MILLISECONDS, RETRY_MAX_MILLISECONDS);
	loop_alarm_set(front_loop(l->front), &l->alarm, l->retry_ms, on_retry);
}

static void on_posted(struct message *m, void *receiver)
{
	struct spam_learner *l = LEARNER_OF(m, posted);
	enum rspamd_outcome outcome = l->answer.outcome;

	(void)receiver;
	if (outcome == RSPAMD_FAILED || outcome == RSPAMD_UNREACHABLE)
		log_failure(l);
	if (outcome == RSPAMD_UNREACHABLE) {
		retry_later(l);
		return;
	}
	l->retry_ms = 0;
	finish_item(l, outcome == RSPAMD_LEARNED   ? LEARNED
		       : outcome == RSPAMD_IGNORED ? IGNORED
						   : FAILED);
}

static void post_on_thread(struct job *j, unsigned worker)
{
	struct spam_learner *l = LEARNER_OF(j, job);

	(void)worker;
	rspamd_learn(&l->server, l->item.is_spam, l->item.name, buf_span(&l->text), &l->answer);
	l->posted = (struct message){ .deliver = on_posted, .drop = ignore_message };
	inbox_force_one(loop_inbox(front_loop(l->front)), &l->posted);
}

static void post(struct spam_learner *l)
{
	l->job = (struct job){ .run = post_on_thread };
	if (workpool_offer(l->thread, &l->job) != OK)
		retry_later(l);
}

/* ---- the message ---- */

static void on_text(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct spam_learner *l = data;

	(void)a;
	for (size_t i = 0; i < f->n_pieces; i++)
		buf_put_span(&l->text, part_text_take(&l->part, f->pieces[i]));
	if (!f->end)
		return;
	if (part_text_is_whole(&l->part))
		post(l);
	else
		finish_item(l, f->outcome == TM__OUTCOME__UNAVAILABLE ? FAILED : GONE);
}

static void read_text(struct spam_learner *l)
{
	struct ask *a = ask_new(front_loop(l->front));
	Tm__Read *read = ask_read(a, l->item.account, TM__READ__WHAT_FETCH);
	struct fetch_part part = beginning;
	struct uidset uids = { 0 };
	struct buf items = { 0 };

	fetch_items_encode(&(struct fetch_items){ .parts = &part, .part_count = 1 }, &items);
	uidset_add(&uids, l->item.uid);
	read->mailbox = l->item.mailbox.v;
	read->fetch->uids = uidset_encode_arena(&uids, ask_arena(a));
	read->fetch->items = arena_copy_bytes(ask_arena(a), buf_span(&items));
	uidset_free(&uids);
	buf_free(&items);
	part_text_begin(&l->part, &part);
	ask_send_frames(a, on_text, l);
}

/* ---- the queue ---- */

static void on_wake_up(struct message *m, void *receiver)
{
	(void)receiver;
	take_next(LEARNER_OF(m, wake_up));
}

static void wake_if_idle(struct spam_learner *l)
{
	if (learn_queue_length(l->queue) == 0 || atomic_exchange(&l->is_busy, true))
		return;
	l->wake_up = (struct message){ .deliver = on_wake_up, .drop = ignore_message };
	inbox_force_one(loop_inbox(front_loop(l->front)), &l->wake_up);
}

static void take_next(struct spam_learner *l)
{
	if (front_is_stopping(l->front))
		return;
	if (learn_queue_take(l->queue, &l->item)) {
		read_text(l);
		return;
	}
	atomic_store(&l->is_busy, false);
	wake_if_idle(l); /* another thread may have added a message in between */
}

void spam_learner_add(struct spam_learner *l, const struct notice *n)
{
	counter_add(l->results[n->kind == NOTICE_SPAM][DROPPED], learn_queue_add(l->queue, n));
	wake_if_idle(l);
}

/* ---- life ---- */

static double count_waiting(void *data)
{
	struct spam_learner *l = data;

	return learn_queue_length(l->queue) + (atomic_load(&l->is_busy) ? 1 : 0);
}

static void register_learn_metrics(struct spam_learner *l, struct metrics *m)
{
	static const char *const names[LEARN_RESULTS] = {
		[LEARNED] = "learned", [IGNORED] = "ignored", [FAILED] = "failed",
		[DROPPED] = "dropped", [GONE] = "gone",
	};

	for (int is_spam = 0; is_spam < 2; is_spam++)
		for (int i = 0; i < LEARN_RESULTS; i++) {
			char *labels = g_strdup_printf("class=\"%s\",outcome=\"%s\"",
						       is_spam ? "spam" : "ham", names[i]);

			l->results[is_spam][i] = metrics_counter(
				m, "tidemark_spam_learn_total", labels,
				"Messages that rspamd was to learn, by `class` and `outcome`: "
				"learned, ignored (already known, or too short), failed (an error "
				"or a timeout; see the log), dropped (the queue was full) or gone "
				"(moved or deleted before its turn).");
			g_free(labels);
		}
	metrics_callback(m, METRIC_GAUGE, "tidemark_spam_learn_queue", NULL,
			 "Messages that wait to be learned by rspamd. Rises while it is "
			 "unreachable or slow.",
			 count_waiting, l);
}

int spam_learner_open(struct front *f, struct spam_learner **ret, struct buf *why)
{
	const struct config *c = front_config(f);
	struct spam_learner *l = g_new0(struct spam_learner, 1);
	int rc = c->rspamd.password_file == NULL
			 ? OK
			 : first_line_read(c->rspamd.password_file, &l->password, why);

	if (rc == OK)
		rc = workpool_open("spam", 1, 1, &l->thread);
	if (rc != OK) {
		spam_learner_free(&l);
		return rc;
	}
	l->front = f;
	l->server = (struct rspamd_server){ c->rspamd.url, l->password, c->rspamd.timeout_ms,
					    &l->is_closing };
	l->queue = learn_queue_new();
	register_learn_metrics(l, front_options(f)->metrics);
	*ret = l;
	return OK;
}

void spam_learner_stop(struct spam_learner *l)
{
	if (l == NULL)
		return;
	atomic_store(&l->is_closing, true);
	workpool_close(&l->thread);
}

void spam_learner_free(struct spam_learner **l)
{
	if (*l == NULL)
		return;
	spam_learner_stop(*l);
	learn_item_clear(&(*l)->item);
	part_text_free(&(*l)->part);
	buf_free(&(*l)->text);
	learn_queue_free(&(*l)->queue);
	g_free((*l)->password);
	g_free(*l);
	*l = NULL;
}
