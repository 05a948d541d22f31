#include "server/standby/site_repair.h"

#include "server/standby/site_leaders.h"
#include "server/standby/standby_status.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/scrub/scrubber.h"

#include <glib.h>

enum {
	ANSWER_MILLISECONDS = 15 * 1000,   /* longer than a round of a busy standby */
	ABSENT_ANSWER_MILLISECONDS = 3000, /* it may be about to reconnect after a start */
	POLL_MICROSECONDS = 5000,
	PAUSE_STEP_MILLISECONDS = 5000,
	PAUSE_MAX_MILLISECONDS = 3600 * 1000,
};

struct site_repair {
	const struct node *node;
	struct repair_standby source;

	_Atomic bool is_open; /* the loops run */
	/* Nothing is requested until the standby reports after this time; 0: no restriction. */
	_Atomic uint64_t silent_ms;

	pthread_mutex_t lock; /* held during a fetch */
	uint64_t pause_ms;    /* grows while the standby reports, but does not answer */
};

static bool standby_exists(void *data)
{
	return atomic_load(&((struct site_repair *)data)->node->standby_rows) > 0;
}

static bool has_reported_since(const Tm__StandbyAnswer *status, uint64_t ms)
{
	return standby_is_connected(status) && clock_boot_ms() > ms + status->report_age_ms;
}

/* Returns OK, ERR_MISSING if the standby has no intact copy, or ERR_TIMED_OUT. */
static int request_chunk(struct site_repair *r, struct span key, uint64_t limit_ms, struct buf *ret)
{
	Tm__ReadStandby read = TM__READ_STANDBY__INIT;
	Tm__StandbyChunk chunk = TM__STANDBY_CHUNK__INIT;
	uint64_t end_ms = clock_boot_ms() + limit_ms;
	client_id random = client_id_draw();
	struct key_parts parts;
	int rc = ERR_TIMED_OUT;
	struct arena a;

	if (!key_get(key, &parts))
		return ERR_MISSING;
	chunk.id = be64_get(random.b);
	chunk.partition = parts.p.partition.v;
	chunk.key.len = key.bytes - KEY_GENERATION_BYTES;
	chunk.key.data = (uint8_t *)(uintptr_t)key.at + KEY_GENERATION_BYTES;
	read.kind = TM__READ_STANDBY__KIND__REQUEST;
	read.chunk = &chunk;
	arena_init(&a);
	while (rc == ERR_TIMED_OUT && r->is_open && clock_boot_ms() < end_ms) {
		arena_reset(&a);
		const Tm__StandbyAnswer *answer = site_read_one(r->node, &read, &a);

		if (answer == NULL || !answer->done) {
			g_usleep(POLL_MICROSECONDS);
		} else if (answer->bytes.len == 0) {
			rc = ERR_MISSING;
		} else {
			buf_reset(ret);
			buf_put(ret, answer->bytes.data, answer->bytes.len);
			rc = OK;
		}
	}
	arena_free(&a);
	return rc;
}

/* Returns how long an answer may take, or 0 if no request is possible. */
static uint64_t answer_limit_ms(struct site_repair *r)
{
	uint64_t limit_ms = 0;
	struct arena a;

	if (!r->is_open || !standby_exists(r) || !node_knows(r->node, FEATURE_STANDBY_REPAIR))
		return 0;
	arena_init(&a);
	const Tm__StandbyAnswer *status = site_read_status(r->node, &a);

	if (status != NULL && status->row != NULL && status->row->claimed)
		limit_ms = standby_is_connected(status) ? ANSWER_MILLISECONDS
							: ABSENT_ANSWER_MILLISECONDS;
	arena_free(&a);
	return limit_ms;
}

static int fetch_from_standby(void *data, struct span key, struct buf *ret)
{
	struct site_repair *r = data;

	if (r->silent_ms != 0)
		return ERR_MISSING;
	pthread_mutex_lock(&r->lock);
	int rc = request_chunk(r, key, answer_limit_ms(r), ret);

	if (rc == ERR_TIMED_OUT) {
		r->silent_ms = clock_boot_ms() + r->pause_ms;
		r->pause_ms =
			MIN(2 * r->pause_ms + PAUSE_STEP_MILLISECONDS, PAUSE_MAX_MILLISECONDS);
	} else {
		r->pause_ms = 0;
	}
	pthread_mutex_unlock(&r->lock);
	return rc == OK ? OK : ERR_MISSING;
}

void site_repair_note_status(struct site_repair *r, const Tm__StandbyAnswer *status)
{
	uint64_t silent_ms = r->silent_ms;

	if (silent_ms != 0 && node_knows(r->node, FEATURE_STANDBY_REPAIR) &&
	    has_reported_since(status, silent_ms) &&
	    atomic_compare_exchange_strong(&r->silent_ms, &silent_ms, 0))
		scrubber_retry_bodies(r->node->scrubber);
}

struct site_repair *site_repair_new(const struct node *n)
{
	struct site_repair *r = g_new0(struct site_repair, 1);

	r->node = n;
	r->source = (struct repair_standby){ r, standby_exists, fetch_from_standby };
	pthread_mutex_init(&r->lock, NULL);
	if (n->scrubber != NULL)
		scrubber_set_standby(n->scrubber, &r->source);
	return r;
}

void site_repair_start(struct site_repair *r)
{
	r->is_open = true;
}

void site_repair_stop(struct site_repair *r)
{
	r->is_open = false;
	pthread_mutex_lock(&r->lock); /* waits for the fetch in progress */
	pthread_mutex_unlock(&r->lock);
}

void site_repair_free(struct site_repair **r)
{
	pthread_mutex_destroy(&(*r)->lock);
	g_clear_pointer(r, g_free);
}
