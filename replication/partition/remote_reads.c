/* remote_reads.c: reads that came in frames, from the first frame to the last of the answer. The
 * front end gives credit for so many frames, and says so now and then that it is still there. */
#include "replication/partition/owner.h"
#include "replication/partition/partition.h"
#include "replication/partition/read.h"
#include "replication/partition/remote_private.h"
#include "storage/base/clock.h"
#include "storage/base/decode.h"
#include "storage/base/limits.h"

/* A read from elsewhere. */
struct remote_read {
	struct read_job job; /* first */
	struct remote_key key;
	struct node *node;
	struct partition *partition;
	unsigned owner;         /* loop */
	uint32_t sent, allowed; /* frames */
	uint64_t heard_ms;      /* of the front end */
	struct arena arena;
};

struct remote_reads {
	GHashTable *jobs; /* struct remote_key -> struct remote_read */
};

static void remote_read_free(gpointer data)
{
	struct remote_read *r = data;

	read_drop(&r->job); /* NULL when it has ended */
	arena_free(&r->arena);
	g_free(r);
}

struct remote_reads *remote_reads_new(void)
{
	struct remote_reads *r = g_new0(struct remote_reads, 1);

	r->jobs = g_hash_table_new_full(remote_key_hash, remote_key_equal, NULL, remote_read_free);
	return r;
}

void remote_reads_free(struct remote_reads **r)
{
	if (*r == NULL)
		return;
	g_hash_table_destroy((*r)->jobs);
	g_free(*r);
	*r = NULL;
}

static GHashTable *reads_of(const struct node *n, unsigned loop)
{
	return remote_table_of(n, loop)->reads->jobs;
}

static void reply_remote_read(struct read_job *j, const Tm__ReadFrame *frame)
{
	struct remote_read *r = (struct remote_read *)j;
	Tm__ReadFrame counted = *frame, shared;

	if (frame->end && r->sent == 0 && frame->changes != NULL && frame->changes->n_rows > 0 &&
	    remote_feed_answer(remote_table_of(r->node, r->owner)->feeds, r->partition,
			       r->key.front, j->read, &r->arena, &shared))
		counted.changes = shared.changes;
	counted.n = ++r->sent;
	struct peer_frame *f =
		peer_frame_new(r->node, PEER_READ_FRAME, r->owner, r->key.front, &counted.base);

	f->request = r->key.request;
	f->alone = frame->end && r->sent == 1;
	bool end = frame->end;
	peer_frame_force(f);
	if (end)
		g_hash_table_remove(reads_of(r->node, r->owner), &r->key);
}

static void end_remote_read(struct remote_read *r, Tm__Outcome outcome)
{
	Tm__ReadFrame frame = TM__READ_FRAME__INIT;

	frame.request = r->key.request;
	frame.end = true;
	frame.outcome = outcome;
	reply_remote_read(&r->job, &frame);
}

void remote_read_take(struct node *n, const struct peer_frame *f)
{
	struct remote_key key = { f->request, f->peer };
	GHashTable *reads = reads_of(n, f->loop);

	if (g_hash_table_contains(reads, &key))
		return; /* it came twice */
	struct remote_read *r = g_new0(struct remote_read, 1);

	*r = (struct remote_read){
		.key = key, .node = n, .owner = f->loop, .heard_ms = clock_boot_ms()
	};
	arena_init(&r->arena);
	g_hash_table_insert(reads, &r->key, r);
	const Tm__Read *read =
		decode_arena(&tm__read__descriptor, &r->arena, span_of(f->at, f->bytes));
	r->partition = read == NULL ? NULL : remote_partition(n, f->loop, read->partition);
	if (r->partition == NULL) {
		end_remote_read(r, TM__OUTCOME__CANNOT);
		return;
	}
	r->allowed = (uint32_t)f->number;
	r->job.read = read;
	r->job.reply = reply_remote_read;
	r->job.expires_ms = remote_expires_ms();
	r->job.credits = r->allowed;
	if (read_is_for_node(read)) /* whoever leads */
		read_node(r->partition, &r->job);
	else if (partition_offer_read(r->partition, &r->job) != OK)
		end_remote_read(r, TM__OUTCOME__UNAVAILABLE);
}

static void tell_read_state(struct node *n, const struct peer_frame *about,
			    const struct remote_read *r)
{
	struct peer_frame *f = peer_frame_new(n, PEER_READ_STATE, about->loop, about->peer, NULL);

	f->request = about->request;
	f->number = r == NULL ? 0 : r->sent;
	f->modseq = r == NULL;
	peer_frame_force(f);
}

static void take_read_credit(struct node *n, const struct peer_frame *f, struct remote_read *r)
{
	tell_read_state(n, f, r);
	if (r == NULL)
		return;
	r->heard_ms = clock_boot_ms();
	if (f->number <= r->allowed)
		return;
	unsigned more = (unsigned)f->number - r->allowed;

	r->allowed = (uint32_t)f->number;
	read_credit(r->partition, &r->job, more);
}

void remote_read_steer(struct node *n, const struct peer_frame *f)
{
	struct remote_key key = { f->request, f->peer };
	struct remote_read *r = g_hash_table_lookup(reads_of(n, f->loop), &key);

	if (f->kind == PEER_READ_CREDIT)
		take_read_credit(n, f, r);
	else if (r != NULL) /* else it has ended meanwhile */
		read_cancel(r->partition, &r->job);
}

/* A front end that is silent is gone, or never knew of the read: it came late, a second time. */
static struct remote_read *find_silent_read(const struct remote_reads *t, uint64_t now_ms)
{
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, t->jobs);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		struct remote_read *r = value;

		if (!r->job.cancelled && r->heard_ms + READ_SILENCE_SECONDS * 1000 < now_ms)
			return r;
	}
	return NULL;
}

void remote_reads_tick(struct remote_reads *t, uint64_t now_ms)
{
	struct remote_read *r;

	while ((r = find_silent_read(t, now_ms)) != NULL) {
		r->job.cancelled = true;
		read_cancel(r->partition, &r->job); /* it may be gone with that */
	}
}
