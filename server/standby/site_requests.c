#include "server/standby/site_requests.h"

#include "server/standby/site_leaders.h"
#include "storage/base/clock.h"
#include "storage/base/file.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"

#include <glib.h>

enum {
	TOKEN_VALID_SECONDS = 3600,
	POLLS_BEFORE_PAUSE = 4,
	POLLS_MAX = 20,
	NEXT_CHUNK_MILLISECONDS = 100,
	NEXT_CHUNK_POLL_MICROSECONDS = 2000,
	STORE_SYNC_MILLISECONDS = 60 * 1000,
};

/* These functions return NULL, or the error for the response. */

static const char not_registered[] = "the main site has removed this standby";

static const char *describe_site(struct site_request *r)
{
	Tm__MainSite *site = arena_alloc(r->arena, sizeof(*site));
	char path[PATH_MAX], *secret = NULL;
	gsize bytes = 0;

	if (!g_file_get_contents(file_join(path, r->node->options.db.dir, "secret"), &secret,
				 &bytes, NULL))
		return "the node cannot read its file `secret`";
	tm__main_site__init(site);
	site->cluster = arena_strdup(r->arena, span_str(r->node->db->identity.cluster));
	site->partitions = r->node->partition_count;
	site->protocol = atomic_load(&r->node->protocol);
	site->secret = arena_copy_bytes(r->arena, span_of(secret, bytes));
	g_free(secret);
	r->response.site = site;
	return NULL;
}

static const char *serve_hello(struct site_request *r, const Tm__StandbyRow *row)
{
	const char *error = describe_site(r);

	if (error == NULL)
		r->response.site->sections = row->sections;
	return error;
}

bool site_token_has_expired(const Tm__StandbyRow *row)
{
	return row != NULL && !row->claimed &&
	       clock_real_seconds() > row->created_ms / 1000 + TOKEN_VALID_SECONDS;
}

static const char *serve_claim(struct site_request *r, Tm__StandbyAnswer *status)
{
	if (r->request->kind != TM__STANDBY_REQUEST__KIND__CLAIM ||
	    r->request->key.len != STANDBY_KEY_BYTES)
		return "a token is only good for joining";
	if (site_token_has_expired(status->row))
		return "the token has expired";
	status->row->key = r->request->key;
	status->row->claimed = true;
	if (site_write_rows(r->node, &status, 1) != TM__OUTCOME__DONE)
		return SITE_UNAVAILABLE;
	log_info("a standby has joined");
	return NULL;
}

/* ---- points ---- */

static const char *poll_rows(struct site_request *r, Tm__StandbyReport *report, const bool *pauses,
			     struct site_poll *ret)
{
	if (!site_poll(r->node, report, pauses, r->arena, ret))
		return SITE_UNAVAILABLE;
	for (unsigned i = 0; i < ret->count; i++)
		if (ret->answers[i]->row == NULL)
			return not_registered;
	return NULL;
}

/* SB2. */
static const char *find_point(struct site_request *r)
{
	bool *is_busy = arena_zalloc(r->arena, r->node->partition_count * sizeof(bool));
	struct site_poll first, second;
	const char *error = poll_rows(r, r->request->report, NULL, &first);
	unsigned polls = 1;

	for (; error == NULL && r->response.point == NULL; first = second) {
		error = poll_rows(r, NULL, ++polls > POLLS_BEFORE_PAUSE ? is_busy : NULL, &second);
		if (error == NULL)
			r->response.point = standby_find_point(&first, &second, is_busy, r->arena);
		if (r->response.point == NULL && polls == POLLS_MAX)
			error = "too many accounts of the main site are changing";
	}
	if (polls > POLLS_BEFORE_PAUSE)
		(void)site_poll(r->node, NULL, NULL, r->arena, &second); /* ends the pauses */
	return error;
}

/* The stored time gives the lag of an absent standby after a restart or a failover. */
static void store_sync_time(const struct site_request *r, Tm__StandbyAnswer *status)
{
	const Tm__StandbyReport *report = r->request->report;

	if (report == NULL || status->row->phase != TM__SITE_PHASE__SITE_ACTIVE ||
	    report->synced_ms / STORE_SYNC_MILLISECONDS ==
		    status->row->synced_ms / STORE_SYNC_MILLISECONDS)
		return;
	status->row->synced_ms = report->synced_ms;
	(void)site_write_rows(r->node, &status, 1); /* the next request repeats it */
}

static const char *serve_point(struct site_request *r, Tm__StandbyAnswer *status)
{
	r->response.wanted = status->wanted;
	store_sync_time(r, status);
	const char *error = find_point(r);

	return error != NULL ? error : describe_site(r);
}

/* ---- reads ---- */

/* Limits the answers in flight, so that they cannot fill the queues between the nodes. */
static size_t concurrent_reads(Tm__ReadStandby *const *reads, size_t count, size_t room_bytes)
{
	size_t taken = 0, bytes = 0;

	for (; taken < count && bytes < MIN(room_bytes, STANDBY_READ_MAX_BYTES); taken++)
		bytes += MAX(reads[taken]->max_bytes, SNAPSHOT_PIECE_BYTES);
	return taken;
}

static const char *serve_reads(struct site_request *r)
{
	const Tm__StandbyRequest *q = r->request;
	Tm__StandbyResponse *out = &r->response;
	size_t max_bytes = CLAMP(q->max_bytes, 1, STANDBY_RESPONSE_MAX_BYTES), bytes = 0;

	for (size_t i = 0; i < q->n_reads; i++)
		if (i >= STANDBY_READS_MAX || q->reads[i]->partition >= r->node->partition_count ||
		    q->reads[i]->pause || q->reads[i]->chunk != NULL)
			return "invalid read";
	out->answers = arena_alloc(r->arena, q->n_reads * sizeof(Tm__StandbyAnswer *));
	while (out->n_answers < q->n_reads && bytes < max_bytes) {
		Tm__ReadStandby *const *reads = q->reads + out->n_answers;
		size_t count =
			concurrent_reads(reads, q->n_reads - out->n_answers, max_bytes - bytes);
		Tm__StandbyAnswer **answers = site_read(r->node, reads, count, r->arena);

		if (answers == NULL)
			return out->n_answers > 0 ? NULL : SITE_UNAVAILABLE;
		for (size_t i = 0; i < count; i++) {
			bytes += tm__standby_answer__get_packed_size(answers[i]);
			out->answers[out->n_answers++] = answers[i];
		}
	}
	return NULL;
}

/* ---- repairs (SB9) ---- */

/* A repair requests one chunk after the other. Waiting for the next saves the standby a round. */
static const char *serve_supply(struct site_request *r)
{
	Tm__ReadStandby read = TM__READ_STANDBY__INIT;

	read.kind = TM__READ_STANDBY__KIND__SUPPLY;
	read.chunk = r->request->chunk;
	if (read.chunk == NULL || read.chunk->value.len > MESSAGE_CHUNK_BYTES ||
	    !node_knows(r->node, FEATURE_STANDBY_REPAIR))
		return "invalid chunk";
	const Tm__StandbyAnswer *answer = site_read_one(r->node, &read, r->arena);
	uint64_t end_ms = clock_boot_ms() + NEXT_CHUNK_MILLISECONDS;

	while (answer != NULL && answer->wanted == NULL && clock_boot_ms() < end_ms) {
		g_usleep(NEXT_CHUNK_POLL_MICROSECONDS);
		answer = site_read_status(r->node, r->arena);
	}
	if (answer == NULL)
		return SITE_UNAVAILABLE;
	r->response.wanted = answer->wanted;
	return NULL;
}

/* ---- a planned switch (SB7) ---- */

static const char *serve_phase(struct site_request *r)
{
	Tm__SitePhase phase = r->request->phase;
	struct site_poll poll;
	size_t count = 0;

	if (phase != TM__SITE_PHASE__SITE_STOPPED && phase != TM__SITE_PHASE__SITE_RETIRED)
		return "invalid phase";
	const char *error = poll_rows(r, NULL, NULL, &poll);

	if (error != NULL)
		return error;
	if (!standby_stamp_is_current(&poll, r->request->stamp))
		return "the state of the main site has changed";
	for (unsigned i = 0; i < poll.count; i++) {
		if (standby_may_rewrite(poll.answers[i]->row)) {
			poll.answers[i]->row->phase = phase;
			poll.answers[count++] = poll.answers[i];
		}
	}
	if (site_write_rows(r->node, poll.answers, count) != TM__OUTCOME__DONE)
		return SITE_UNAVAILABLE;
	if (phase == TM__SITE_PHASE__SITE_STOPPED)
		log_warn("this site refuses changes, for a switch to its standby");
	else
		log_warn("this site is retired; its standby takes over");
	return NULL;
}

static const char *serve(struct site_request *r)
{
	Tm__StandbyAnswer *status = site_read_status(r->node, r->arena);

	if (status == NULL)
		return SITE_UNAVAILABLE;
	/* The key that the node has cached may be outdated. */
	if (status->row == NULL || !span_eq(span_of(status->row->key.data, status->row->key.len),
					    span_of(r->key->b, sizeof(r->key->b))))
		return not_registered;
	if (!status->row->claimed)
		return serve_claim(r, status);
	switch (r->request->kind) {
	case TM__STANDBY_REQUEST__KIND__HELLO: return serve_hello(r, status->row);
	case TM__STANDBY_REQUEST__KIND__POINT: return serve_point(r, status);
	case TM__STANDBY_REQUEST__KIND__READ: return serve_reads(r);
	case TM__STANDBY_REQUEST__KIND__PHASE: return serve_phase(r);
	case TM__STANDBY_REQUEST__KIND__SUPPLY: return serve_supply(r);
	case TM__STANDBY_REQUEST__KIND__CLAIM:
	case _TM__STANDBY_REQUEST__KIND_IS_INT_SIZE: break;
	}
	return "invalid request";
}

void site_request_serve(struct site_request *r)
{
	tm__standby_response__init(&r->response);
	const char *error = serve(r);

	if (error != NULL)
		r->response.error = arena_strdup(r->arena, span_str(error));
}
