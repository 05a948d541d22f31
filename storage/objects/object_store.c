/* object_store.c: turns a request into attempts of the store's backend (OS1, OS2). */
#include "storage/objects/object_store.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/metrics.h"
#include "storage/objects/object_backend.h"
#include "storage/objects/object_store_private.h"

#include <assert.h>
#include <glib.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <xxhash.h>

enum {
	PROBE_UNANSWERED_MAX = 3,
	BACKOFF_FIRST_MILLISECONDS = 50,
	BACKOFF_DOUBLINGS_MAX = 5,
	LAST_ATTEMPT_MILLISECONDS = 250, /* a shorter one would time out, and hide the reason */
	SLOWEST_BYTES_PER_MILLISECOND = 256,
	DOWN_SILENCE_MILLISECONDS = 500,
	FULL_WAIT_EVERY_TIMEOUTS = 6, /* OS2: once a minute by default */
	PUT_SILENCE_TIMEOUTS = 3,     /* a store is silent while it syncs an upload */
	PAGES_MAX = 100 * 1000,
};

enum result { RESULT_OK, RESULT_MISSING, RESULT_DENIED, RESULT_TIMEOUT, RESULT_ERROR, RESULTS };

struct object_store {
	/* Fixed at creation. */
	char name[OBJECT_STORE_NAME_MAX_BYTES + 1];
	const _Atomic bool *stopping;
	struct counter *requests[OBJECT_METHODS][RESULTS];

	/* Any thread. */
	_Atomic bool drains, read_only;
	_Atomic uint64_t timeout_ms, address;
	_Atomic uint64_t answers;      /* counts the attempts that the store answered */
	_Atomic uint64_t full_wait_ms; /* OS2: when a request may wait in full; 0: not down */
	_Atomic uint64_t next_put_ms;  /* OS1: the end of the pause that the last PUT was given */

	pthread_mutex_t lock;
	struct object_backend **backend; /* a GLib reference-counted box; NULL: not configured */
	char failure[OBJECT_WHY_BYTES];
	uint64_t moves;
	struct store_rules rules;
};

static void free_backend(void *box)
{
	struct object_backend *b = *(struct object_backend **)box;

	b->free(b);
}

static void release_backend(struct object_backend **box)
{
	if (box != NULL)
		g_atomic_rc_box_release_full(box, free_backend);
}

static struct object_backend **acquire_backend(struct object_store *s)
{
	pthread_mutex_lock(&s->lock);
	struct object_backend **box =
		s->backend == NULL ? NULL : g_atomic_rc_box_acquire(s->backend);

	pthread_mutex_unlock(&s->lock);
	return box;
}

struct object_store *object_store_new(const char *name, const _Atomic bool *stopping,
				      struct metrics *metrics)
{
	static const char *const methods[] = { "PUT", "GET", "DELETE", "LIST", "LIFECYCLE" };
	static const char *const results[] = { "ok", "missing", "denied", "timeout", "error" };
	struct object_store *s = mem_zalloc(1, sizeof(*s));
	char labels[128];

	assert(strlen(name) <= OBJECT_STORE_NAME_MAX_BYTES);
	g_strlcpy(s->name, name, sizeof(s->name));
	s->stopping = stopping;
	pthread_mutex_init(&s->lock, NULL);
	for (int m = 0; m < OBJECT_LIFECYCLE; m++) {
		for (int r = 0; r < RESULTS; r++) {
			(void)snprintf(labels, sizeof(labels),
				       "store=\"%s\",method=\"%s\",result=\"%s\"", name, methods[m],
				       results[r]);
			s->requests[m][r] =
				metrics_counter(metrics, "tidemark_cold_requests_total", labels,
						"Requests to object stores, including retries, by "
						"`store`, `method` and `result`.");
		}
	}
	return s;
}

void object_store_configure(struct object_store *s, const struct cold_settings *settings,
			    const struct object_store_setup *setup)
{
	struct object_backend **box = NULL;
	uint64_t address = 1;

	if (setup != NULL) {
		address |= XXH3_64bits_withSeed(setup->url, strlen(setup->url),
						XXH3_64bits(s->name, strlen(s->name)));
		box = g_atomic_rc_box_new(struct object_backend *);
		*box = setup->backend;
	}
	pthread_mutex_lock(&s->lock);
	struct object_backend **previous = s->backend;

	s->backend = box;
	s->failure[0] = '\0';
	s->rules.read_ms = 0;
	if (atomic_exchange(&s->address, address) != address) {
		s->moves++;
		s->rules = (struct store_rules){ 0 };
	}
	pthread_mutex_unlock(&s->lock);
	release_backend(previous);
	s->drains = setup != NULL && setup->drains;
	s->read_only = settings->read_only;
	s->timeout_ms = settings->timeout_ms;
	s->full_wait_ms = 0;
	s->next_put_ms = 0;
}

void object_store_free(struct object_store *s)
{
	release_backend(s->backend);
	pthread_mutex_destroy(&s->lock);
	free(s);
}

const char *object_store_name(const struct object_store *s)
{
	return s->name;
}

void object_store_failure(struct object_store *s, char ret[static OBJECT_WHY_BYTES])
{
	pthread_mutex_lock(&s->lock);
	memcpy(ret, s->failure, sizeof(s->failure));
	pthread_mutex_unlock(&s->lock);
}

struct store_rules object_store_rules(struct object_store *s)
{
	pthread_mutex_lock(&s->lock);
	struct store_rules rules = s->rules;

	pthread_mutex_unlock(&s->lock);
	return rules;
}

uint64_t object_store_address(const struct object_store *s)
{
	return s->address;
}

uint64_t object_store_moves(struct object_store *s)
{
	pthread_mutex_lock(&s->lock);
	uint64_t moves = s->moves;

	pthread_mutex_unlock(&s->lock);
	return moves;
}

bool object_store_drains(const struct object_store *s)
{
	return s->drains;
}

bool object_name_is_valid(struct span name)
{
	char previous = '/';

	for (size_t i = 0; i < name.bytes; previous = name.at[i++]) {
		char c = name.at[i];

		if (c == '/' ? previous == '/' : !g_ascii_isalnum(c) && c != '-' && c != '_')
			return false;
	}
	return previous != '/' && name.bytes <= OBJECT_NAME_MAX_BYTES;
}

int object_attempt_fail(struct object_attempt *a, int rc, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)g_vsnprintf(a->call->why, sizeof(a->call->why), format, args);
	va_end(args);
	for (char *p = a->call->why; *p != '\0'; p++)
		if (!g_ascii_isprint(*p))
			*p = '?';
	return rc;
}

static enum result result_of(int rc)
{
	switch (rc) {
	case OK: return RESULT_OK;
	case ERR_NOT_FOUND: return RESULT_MISSING;
	case ERR_DENIED: return RESULT_DENIED;
	case ERR_TIMED_OUT: return RESULT_TIMEOUT;
	default: return RESULT_ERROR;
	}
}

static int attempt_once(struct object_store *s, struct object_attempt *a)
{
	a->may_retry = a->was_unanswered = false;
	a->retry_after_ms = 0;
	a->call->received = 0;
	a->call->why[0] = '\0';
	if (object_attempt_is_cancelled(a))
		return ERR_CLOSED;
	struct object_backend **box = acquire_backend(s);

	if (box == NULL)
		return object_attempt_fail(a, ERR_IO, "the store is not in cold.stores");
	if (a->page != NULL) {
		buf_reset(&a->page->entries);
		buf_reset(&a->page->next);
	}
	int rc = (*box)->attempt(*box, a);

	release_backend(box);
	if (rc == ERR_CLOSED)
		return rc;
	counter_add(s->requests[a->method][result_of(rc)], 1);
	if (!a->was_unanswered) {
		s->answers++;
		if (atomic_exchange(&s->full_wait_ms, 0) != 0)
			log_info("the object store answers again", LOG_STR("store", s->name));
	}
	return rc;
}

static void sleep_until(const struct object_attempt *a, uint64_t until_ms)
{
	while (clock_boot_ms() < until_ms && !object_attempt_is_cancelled(a))
		g_usleep(10 * G_TIME_SPAN_MILLISECOND);
}

/* Sleeps before a retry. Returns false if too little time is left for one before `end_ms`. */
static bool back_off(const struct object_attempt *a, unsigned failures, uint64_t end_ms)
{
	int32_t limit_ms = BACKOFF_FIRST_MILLISECONDS << MIN(failures - 1, BACKOFF_DOUBLINGS_MAX);
	uint64_t pause_ms = (uint64_t)g_random_int_range(limit_ms / 2, limit_ms);
	uint64_t earliest_ms = clock_boot_ms() + a->retry_after_ms;

	if (earliest_ms + LAST_ATTEMPT_MILLISECONDS >= end_ms)
		return false;
	sleep_until(a, MIN(earliest_ms + pause_ms, end_ms - LAST_ATTEMPT_MILLISECONDS));
	return true;
}

/* Retries for cold.timeout after the first failure (OS1), but gives up after `unanswered_max`
 * attempts without an answer. */
static int attempt_with_retries(struct object_store *s, struct object_attempt *a,
				unsigned unanswered_max)
{
	uint64_t end_ms = a->deadline_ms;
	unsigned unanswered = 0;

	assert(a->method != OBJECT_PUT);
	for (unsigned attempts = 1;; attempts++) {
		int rc = attempt_once(s, a);

		end_ms = MIN(end_ms, clock_boot_ms() + s->timeout_ms);
		unanswered += a->was_unanswered;
		if (rc == OK || !a->may_retry || unanswered == unanswered_max ||
		    !back_off(a, attempts, end_ms))
			return rc;
	}
}

/* OS1. The caller's retry is the next PUT, so that one waits for the store's Retry-After. */
static int attempt_put(struct object_store *s, struct object_attempt *a)
{
	uint64_t now_ms = clock_boot_ms(), due_ms = s->next_put_ms;

	if (due_ms > now_ms + s->timeout_ms)
		return object_attempt_fail(a, ERR_BUSY, "the store has asked for a pause");
	sleep_until(a, due_ms);
	a->deadline_ms += clock_boot_ms() - now_ms;
	int rc = attempt_once(s, a);

	if (rc != OK && a->retry_after_ms > 0)
		s->next_put_ms = clock_boot_ms() + a->retry_after_ms;
	return rc;
}

static uint64_t next_full_wait_ms(const struct object_store *s)
{
	return clock_boot_ms() + FULL_WAIT_EVERY_TIMEOUTS * s->timeout_ms;
}

/* Returns true if the store is down, and it is not this request's turn to wait in full (OS2). */
static bool must_fail_fast(struct object_store *s)
{
	uint64_t due_ms = s->full_wait_ms;

	return due_ms != 0 &&
	       (clock_boot_ms() < due_ms ||
		!atomic_compare_exchange_strong(&s->full_wait_ms, &due_ms, next_full_wait_ms(s)));
}

/* The state of one object is no failure of the store, nor is a refusal to show lifecycle rules. */
static void record_outcome(struct object_store *s, const struct object_attempt *a, int rc)
{
	bool works = rc == OK || rc == ERR_NOT_FOUND || rc == ERR_CORRUPT || rc == ERR_UNSUPPORTED;

	if (a->method == OBJECT_LIFECYCLE)
		return;
	pthread_mutex_lock(&s->lock);
	g_strlcpy(s->failure, works ? "" : a->call->why, sizeof(s->failure));
	pthread_mutex_unlock(&s->lock);
}

static int run_request(struct object_store *s, struct object_attempt *a, struct object_call *c)
{
	uint64_t answers = s->answers, up = 0, timeout_ms = s->timeout_ms;
	uint64_t transfer_ms = (a->data.bytes + a->bytes) / SLOWEST_BYTES_PER_MILLISECOND;
	bool is_hurried = a->method != OBJECT_PUT && must_fail_fast(s);
	/* A call with a limit of its own is a probe, which should report an outage quickly. */
	unsigned unanswered_max = c->timeout_ms > 0 ? PROBE_UNANSWERED_MAX : UINT_MAX;

	a->call = c;
	a->stopping = s->stopping;
	a->silence_ms = a->method == OBJECT_PUT ? PUT_SILENCE_TIMEOUTS * timeout_ms : timeout_ms;
	a->deadline_ms =
		clock_boot_ms() + (c->timeout_ms > 0 ? c->timeout_ms : a->silence_ms + transfer_ms);
	if (is_hurried)
		a->silence_ms = MIN(timeout_ms, DOWN_SILENCE_MILLISECONDS);
	if (s->read_only && (a->method == OBJECT_PUT || a->method == OBJECT_DELETE))
		return object_attempt_fail(a, ERR_DENIED, "cold.read-only is set");
	int rc = a->method == OBJECT_PUT
			 ? attempt_put(s, a)
			 : attempt_with_retries(s, a, is_hurried ? 1 : unanswered_max);

	if (is_hurried && a->was_unanswered && s->full_wait_ms == 0 &&
	    clock_boot_ms() < a->deadline_ms) {
		a->silence_ms = timeout_ms; /* another request has found that the store is back */
		rc = attempt_with_retries(s, a, unanswered_max);
	}
	if (rc == ERR_CLOSED)
		return object_attempt_fail(a, rc, "the request was cancelled");
	record_outcome(s, a, rc);
	if (a->was_unanswered && s->answers == answers &&
	    atomic_compare_exchange_strong(&s->full_wait_ms, &up, next_full_wait_ms(s)))
		log_warn("the object store does not answer", LOG_STR("store", s->name),
			 LOG_STR("why", c->why));
	return rc;
}

int object_put(struct object_store *s, const char *name, struct span data, struct object_call *c)
{
	struct object_attempt a = { .method = OBJECT_PUT, .name = name, .data = data };

	assert(object_name_is_valid(span_str(name)));
	return run_request(s, &a, c);
}

int object_get(struct object_store *s, const char *name, uint64_t offset, size_t bytes, void *to,
	       struct object_call *c)
{
	struct object_attempt a = {
		.method = OBJECT_GET, .name = name, .offset = offset, .bytes = bytes, .to = to
	};

	assert(object_name_is_valid(span_str(name)) && bytes > 0);
	return run_request(s, &a, c);
}

int object_delete(struct object_store *s, const char *name, struct object_call *c)
{
	struct object_attempt a = { .method = OBJECT_DELETE, .name = name };

	assert(object_name_is_valid(span_str(name)));
	return run_request(s, &a, c);
}

/* A harmful rule counts until a later answer lacks it. After an outage, the next caller asks again.
 * The lock is held. */
static void record_rules(struct object_store *s, const struct object_attempt *a, int rc)
{
	enum rules_verdict before = s->rules.verdict;

	if (rc == OK) {
		s->rules = a->worst_rule;
	} else if (before <= RULES_UNREADABLE) {
		s->rules.verdict = RULES_UNREADABLE;
		(void)g_snprintf(s->rules.text, sizeof(s->rules.text),
				 "cannot read the lifecycle rules (%s); allow the key "
				 "s3:GetLifecycleConfiguration, or make sure that no rule expires "
				 "objects",
				 a->call->why);
	}
	s->rules.read_ms = rc != OK && (a->may_retry || a->was_unanswered) ? 0 : clock_boot_ms();
	if (s->rules.verdict != before && s->rules.verdict != RULES_HARMLESS)
		log_warn("check the lifecycle rules of the object store", LOG_STR("store", s->name),
			 LOG_STR("why", s->rules.text));
}

int object_lifecycle(struct object_store *s, const char *prefix, struct buf *rules,
		     struct object_call *c)
{
	struct object_attempt a = { .method = OBJECT_LIFECYCLE, .name = prefix, .rules = rules };
	uint64_t moves = object_store_moves(s);
	int rc = run_request(s, &a, c);

	pthread_mutex_lock(&s->lock);
	if (rc != ERR_CLOSED && moves == s->moves)
		record_rules(s, &a, rc);
	pthread_mutex_unlock(&s->lock);
	return rc;
}

/* Reports the entries of a page, which must continue the ascending order after `last`. */
static int report_page(struct object_attempt *a, struct object_entry *last, object_found_fn *found,
		       void *data)
{
	const struct object_entry *entries = (const void *)a->page->entries.at;
	int rc = OK;

	for (size_t i = 0; rc == OK && i < a->page->entries.bytes / sizeof(*entries); i++) {
		if (strcmp(entries[i].name, last->name) <= 0)
			return object_attempt_fail(a, ERR_IO, "the listing is not sorted by name");
		*last = entries[i];
		rc = found(data, last->name, last->bytes);
	}
	return rc;
}

int object_list(struct object_store *s, const char *prefix, struct object_call *c,
		object_found_fn *found, void *data)
{
	struct object_page page = { 0 };
	struct object_attempt a = { .method = OBJECT_LIST, .name = prefix, .page = &page };
	struct object_entry last = { 0 };
	char *after = g_strdup("");
	int rc = OK;

	assert(g_str_has_suffix(prefix, "/"));
	assert(object_name_is_valid(span_of(prefix, strlen(prefix) - 1)));
	for (unsigned pages = 1; rc == OK; pages++) {
		a.after = after;
		rc = run_request(s, &a, c);
		if (rc == OK)
			rc = report_page(&a, &last, found, data);
		if (rc != OK || page.next.bytes == 0)
			break;
		char *next = g_strndup(page.next.at, page.next.bytes);

		if (strcmp(next, after) <= 0 || pages == PAGES_MAX)
			rc = object_attempt_fail(&a, ERR_IO, "the listing does not end");
		g_free(after);
		after = next;
	}
	g_free(after);
	buf_free(&page.entries);
	buf_free(&page.next);
	return rc;
}
