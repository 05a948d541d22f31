#include "server/push/push_sender.h"

#include "server/config/client_settings.h"
#include "server/push/push_url.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/metrics.h"
#include "storage/base/thread.h"

#include <assert.h>
#include <glib.h>
#include <sys/resource.h>

enum {
	STARTS_PER_TURN = 32,
	IDLE_CONNECTIONS_MAX = 256,
	AMPLE_FILES = 16384, /* a lower limit on open files reduces the connections in proportion */
	VERIFICATION_INTERVAL_MILLISECONDS = 100, /* per service, after a burst */
	VERIFICATION_BURST = 100,
	PROMPT_MILLISECONDS = 1000,
	POLL_MILLISECONDS = 60 * 1000,
	TOKEN_REUSE_SECONDS = 3600,
	CA_REUSE_SECONDS = 24 * 3600,
	LOG_MILLISECONDS = 10 * 1000,
};

static const struct fair_limits connection_limits = {
	.lanes[PUSH_LANE_CHANGE] = { .capacity = 768, .client_max = 256 },
	.lanes[PUSH_LANE_RETRY] = { .capacity = 256, .client_max = 32 },
	.lanes[PUSH_LANE_VERIFICATION] = { .capacity = 256, .client_max = 32 },
	.lanes[FAIR_RESERVED] = { .capacity = 256, .client_max = 64 },
};

/* The server at one origin. */
struct push_service {
	char *origin;
	unsigned waiting, running;
	bool is_prompt; /* it has a backlog, and has accepted the last message quickly */
	uint64_t verification_until_ms;
	uint64_t used_ms;

	struct buf authorization; /* with a NUL; made from the following */
	const struct config *config;
	uint64_t key_hash;
	int64_t signed_at;
};

struct push_post {
	struct message message; /* first; to the sender, and back */

	/* Fixed. */
	struct loop *loop;
	push_done *done;
	void *data;
	struct arena arena;
	const struct config *config;
	struct vapid_key vapid;
	enum push_lane lane;
	const char *account;
	int64_t expires;

	/* Shared. */
	_Atomic bool is_cancelled;

	/* The sender's thread, and then the loop. */
	struct push_request request;
	struct push_service *service;
	struct fair_item queued;
	struct fair_share *of_service, *of_account; /* its connection */
	uint64_t started_ms;
	GList link; /* in push_sender.running */
	struct push_result result;
};

struct push_sender {
	/* Shared; first because of the inbox's alignment. */
	struct inbox inbox;
	_Atomic bool is_closing;

	/* Fixed. */
	pthread_t thread;
	CURLM *multi;
	struct counter *outcomes[PUSH_OUTCOMES];
	struct gauge *pending;

	/* The sender's thread. */
	GHashTable *services; /* origin -> struct push_service */
	struct fair_pool *queue;
	struct fair_pool *by_service, *by_account; /* each counts all connections */
	GQueue running;                            /* struct push_post */
	uint64_t quiet_until_ms, next_sweep_ms;
	const struct config *config; /* of the post that was started last */
	uint64_t config_since_ms;
};

/* ---- results ---- */

static void free_post(struct push_post *post)
{
	arena_wipe(&post->arena);
	explicit_bzero(post, sizeof(*post));
	g_free(post);
}

static void drop_post(struct message *m)
{
	free_post((struct push_post *)m);
}

static void deliver_result(struct message *m, void *loop)
{
	const struct push_post *post = (struct push_post *)m;

	(void)loop;
	if (!atomic_load(&post->is_cancelled))
		post->done(post->data, &post->result);
	drop_post(m);
}

static void return_post(struct push_sender *s, struct push_post *post)
{
	gauge_add(s->pending, -1);
	post->message = (struct message){ .deliver = deliver_result, .drop = drop_post };
	inbox_force_one(loop_inbox(post->loop), &post->message);
}

/* The path of the URL is the subscriber's secret, so the log has only the origin. */
static void finish_post(struct push_sender *s, struct push_post *post, CURLcode rc)
{
	push_request_end(&post->request, rc, &post->result);
	counter_add(s->outcomes[post->result.outcome], 1);
	post->service->is_prompt = post->result.outcome == PUSH_ACCEPTED &&
				   post->service->waiting > 0 &&
				   clock_boot_ms() < post->started_ms + PROMPT_MILLISECONDS;
	/* Only push services respond like this (RFC 8030, section 5), and they need no limit. */
	if (post->lane == PUSH_LANE_VERIFICATION &&
	    (post->result.status == 201 || post->result.status == 202))
		post->service->verification_until_ms -= VERIFICATION_INTERVAL_MILLISECONDS;
	if (post->result.outcome != PUSH_ACCEPTED && post->result.outcome != PUSH_GONE &&
	    clock_boot_ms() >= s->quiet_until_ms) {
		s->quiet_until_ms = clock_boot_ms() + LOG_MILLISECONDS;
		log_warn("a push service did not accept a message",
			 LOG_STR("url", post->service->origin), LOG_STR("why", post->result.error));
	}
	return_post(s, post);
}

static void finish_transfer(struct push_sender *s, struct push_post *post, CURLcode rc)
{
	(void)curl_multi_remove_handle(s->multi, post->request.easy);
	g_queue_unlink(&s->running, &post->link);
	post->service->running--;
	fair_release(s->by_service, &post->of_service, 1);
	fair_release(s->by_account, &post->of_account, 1);
	finish_post(s, post, rc);
}

static void run_transfers(struct push_sender *s)
{
	const CURLMsg *m;
	int count = 0;

	(void)curl_multi_perform(s->multi, &count);
	while ((m = curl_multi_info_read(s->multi, &count)) != NULL) {
		char *post = NULL;

		(void)curl_easy_getinfo(m->easy_handle, CURLINFO_PRIVATE, &post);
		finish_transfer(s, (struct push_post *)(void *)post, m->data.result);
	}
}

/* ---- starting requests ---- */

/* Returns NULL if no token can be made. Some services refuse tokens that change too often. */
static const char *authorization_for(const struct push_post *post)
{
	struct push_service *service = post->service;
	int64_t now = clock_real_seconds();

	if (service->authorization.bytes > 0 && service->key_hash == post->vapid.hash &&
	    service->config == post->config && now >= service->signed_at &&
	    now < service->signed_at + TOKEN_REUSE_SECONDS)
		return service->authorization.at;
	const struct config *c = post->config;
	char *contact = config_push_contact(c);

	buf_reset(&service->authorization);
	if (vapid_put_authorization(&post->vapid, service->origin, contact, now,
				    &service->authorization))
		buf_putc(&service->authorization, '\0');
	g_free(contact);
	service->config = c;
	service->key_hash = post->vapid.hash;
	service->signed_at = now;
	return service->authorization.bytes > 0 ? service->authorization.at : NULL;
}

/* libcurl caches the CA file by its name, but a reload must also apply new contents. */
static long ca_max_age_seconds(struct push_sender *s, const struct config *config)
{
	uint64_t now = clock_boot_ms();

	if (s->config != config) {
		s->config = config;
		s->config_since_ms = now;
	}
	return (long)CLAMP((now - s->config_since_ms) / 1000, 1, CA_REUSE_SECONDS);
}

static struct fair_key service_key(const struct push_post *post, enum fair_lane lane)
{
	return fair_key_of(lane, post->service->origin, "");
}

static uint64_t rank_in_lane(const struct push_sender *s, const struct push_post *post,
			     enum fair_lane lane)
{
	if (!fair_fits(s->by_service, service_key(post, lane), 1))
		return FAIR_SKIP_GROUP;
	return fair_fits(s->by_account, fair_account_key(lane, post->account), 1)
		       ? 0
		       : FAIR_SKIP_CLIENT;
}

static enum fair_lane connection_lane(const struct push_sender *s, const struct push_post *post)
{
	bool is_reserved = post->lane == PUSH_LANE_CHANGE && post->service->is_prompt &&
			   rank_in_lane(s, post, FAIR_RESERVED) == 0;

	return is_reserved ? FAIR_RESERVED : (enum fair_lane)post->lane;
}

static uint64_t rank_post(const struct fair_item *item, void *sender)
{
	const uint64_t burst_ms = (uint64_t)VERIFICATION_BURST * VERIFICATION_INTERVAL_MILLISECONDS;
	const struct push_post *post = item->link.data;

	if (post->lane == PUSH_LANE_VERIFICATION &&
	    post->service->verification_until_ms >= clock_boot_ms() + burst_ms)
		return FAIR_SKIP_GROUP;
	return rank_in_lane(sender, post, connection_lane(sender, post));
}

static void dequeue_post(struct push_sender *s, struct push_post *post)
{
	fair_dequeue(&post->queued);
	fair_release(s->queue, &post->queued.share, 1);
	if (--post->service->waiting == 0)
		post->service->is_prompt = false;
}

static void start_post(struct push_sender *s, struct push_post *post)
{
	enum fair_lane lane = connection_lane(s, post);

	dequeue_post(s, post);
	post->started_ms = post->service->used_ms = clock_boot_ms();
	if (atomic_load(&post->is_cancelled) || clock_real_seconds() >= post->expires) {
		post->result = (struct push_result){ .outcome = PUSH_FAILED, .error = "Expired" };
		return_post(s, post);
		return;
	}
	post->request.ca_max_age_seconds = ca_max_age_seconds(s, post->config);
	const char *authorization = authorization_for(post);
	CURL *easy =
		authorization == NULL ? NULL : push_request_begin(&post->request, authorization);

	if (easy == NULL || curl_easy_setopt(easy, CURLOPT_PRIVATE, post) != CURLE_OK ||
	    curl_multi_add_handle(s->multi, easy) != CURLM_OK) {
		finish_post(s, post, CURLE_FAILED_INIT);
		return;
	}
	if (post->lane == PUSH_LANE_VERIFICATION)
		post->service->verification_until_ms =
			MAX(post->service->verification_until_ms, clock_boot_ms()) +
			VERIFICATION_INTERVAL_MILLISECONDS;
	post->service->running++;
	post->of_service = fair_force(s->by_service, service_key(post, lane), 1);
	post->of_account = fair_force(s->by_account, fair_account_key(lane, post->account), 1);
	g_queue_push_tail_link(&s->running, &post->link);
}

/* Returns whether a post was started. */
static bool start_posts(struct push_sender *s)
{
	unsigned started = 0;

	for (; started < STARTS_PER_TURN; started++) {
		struct push_post *post = fair_next(s->queue, rank_post, s);

		if (post == NULL)
			break;
		start_post(s, post);
	}
	return started > 0;
}

/* ---- services ---- */

static void queue_post(struct message *m, void *sender)
{
	struct push_post *post = (struct push_post *)m;
	struct push_sender *s = sender;
	char *origin = push_url_origin(post->request.url);

	if (origin == NULL) {
		push_request_end(&post->request, CURLE_URL_MALFORMAT, &post->result);
		return_post(s, post);
		return;
	}
	struct push_service *service = g_hash_table_lookup(s->services, origin);

	if (service == NULL) {
		service = g_new0(struct push_service, 1);
		service->origin = g_steal_pointer(&origin);
		(void)g_hash_table_insert(s->services, service->origin, service);
	}
	g_free(origin);
	post->service = service;
	post->link.data = post;
	service->waiting++;
	const struct fair_key key =
		fair_key_of((enum fair_lane)post->lane, service->origin, post->account);

	fair_enqueue(&post->queued, fair_force(s->queue, key, 1), post);
}

static void free_service(gpointer data)
{
	struct push_service *service = data;

	assert(service->running == 0 && service->waiting == 0);
	buf_free(&service->authorization);
	g_free(service->origin);
	g_free(service);
}

static gboolean is_unused(gpointer origin, gpointer value, gpointer unused)
{
	const struct push_service *service = value;

	(void)origin;
	(void)unused;
	return service->running == 0 && service->waiting == 0 &&
	       clock_boot_ms() > service->used_ms + (uint64_t)TOKEN_REUSE_SECONDS * 1000;
}

/* ---- the thread ---- */

static void *run_sender(void *sender)
{
	struct push_sender *s = sender;

	(void)pthread_setname_np(pthread_self(), "push");
	while (!atomic_load(&s->is_closing)) {
		(void)inbox_deliver(&s->inbox);
		run_transfers(s);
		if (clock_boot_ms() >= s->next_sweep_ms) {
			s->next_sweep_ms = clock_boot_ms() + POLL_MILLISECONDS;
			(void)g_hash_table_foreach_remove(s->services, is_unused, NULL);
		}
		if (start_posts(s))
			continue;
		bool has_backlog = fair_next(s->queue, fair_least_busy, NULL) != NULL;
		int ms = has_backlog ? VERIFICATION_INTERVAL_MILLISECONDS : POLL_MILLISECONDS;

		if (inbox_may_sleep(&s->inbox))
			(void)curl_multi_poll(s->multi, NULL, 0, ms, NULL);
		inbox_woke(&s->inbox);
	}
	return NULL;
}

static void wake_sender(void *sender)
{
	(void)curl_multi_wakeup(((struct push_sender *)sender)->multi);
}

struct push_post *push_send(struct push_sender *s, const struct push_message *m, struct loop *l,
			    push_done *done, void *data)
{
	struct push_post *post = g_new(struct push_post, 1);

	assert(m->text.bytes > 0);
	*post = (struct push_post){ .message = { .deliver = queue_post, .drop = drop_post },
				    .loop = l,
				    .done = done,
				    .data = data,
				    .config = m->config,
				    .vapid = *m->vapid,
				    .lane = m->lane,
				    .expires = m->expires };
	arena_init(&post->arena);
	post->account = arena_strdup(&post->arena, span_str(m->account));
	post->request = (struct push_request){
		.config = &m->config->push,
		.url = arena_strdup(&post->arena, span_str(m->url)),
		.keys = { arena_copy(&post->arena, m->keys.p256dh),
			  arena_copy(&post->arena, m->keys.auth) },
		.text = arena_copy(&post->arena, m->text),
		.is_urgent = m->is_urgent,
	};
	gauge_add(s->pending, 1);
	inbox_force_one(&s->inbox, &post->message);
	return post;
}

void push_post_cancel(struct push_post **post)
{
	if (*post != NULL)
		atomic_store(&(*post)->is_cancelled, true);
	*post = NULL;
}

/* ---- life ---- */

static void register_push_metrics(struct push_sender *s, struct metrics *m)
{
	static const char *const labels[PUSH_OUTCOMES] = {
		[PUSH_ACCEPTED] = "outcome=\"accepted\"",
		[PUSH_GONE] = "outcome=\"gone\"",
		[PUSH_THROTTLED] = "outcome=\"throttled\"",
		[PUSH_REJECTED] = "outcome=\"rejected\"",
		[PUSH_FAILED] = "outcome=\"failed\"",
		[PUSH_DENIED] = "outcome=\"denied\"",
	};

	for (int i = 0; i < PUSH_OUTCOMES; i++)
		s->outcomes[i] = metrics_counter(
			m, "tidemark_push_requests_total", labels[i],
			"Requests to push services, by `outcome`: accepted, gone (404, 410), "
			"throttled (429), rejected (other statuses below 500), failed (no "
			"response, or 5xx) or denied (the address is not allowed).");
	s->pending = metrics_gauge(m, "tidemark_push_pending", NULL,
				   "Push messages that are queued or being sent.");
}

static void free_sender(struct push_sender *s)
{
	(void)inbox_deliver(&s->inbox);
	s->quiet_until_ms = UINT64_MAX;
	while (s->running.length > 0)
		finish_transfer(s, g_queue_peek_head(&s->running), CURLE_ABORTED_BY_CALLBACK);
	for (struct push_post *post; (post = fair_next(s->queue, fair_least_busy, NULL)) != NULL;) {
		dequeue_post(s, post);
		free_post(post);
	}
	fair_free(&s->queue);
	fair_free(&s->by_service);
	fair_free(&s->by_account);
	g_hash_table_destroy(s->services);
	(void)curl_multi_cleanup(s->multi);
	curl_global_cleanup();
	g_aligned_free(s);
}

static size_t scale_to_file_limit(size_t connections)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur >= AMPLE_FILES)
		return connections;
	return connections * files.rlim_cur / AMPLE_FILES;
}

static struct fair_pool *new_connection_pool(void)
{
	struct fair_limits limits = connection_limits;

	for (unsigned i = 0; i < FAIR_LANES; i++)
		limits.lanes[i].capacity = scale_to_file_limit(limits.lanes[i].capacity);
	return fair_new(&limits);
}

int push_sender_open(struct metrics *m, struct push_sender **ret)
{
	if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
		return ERR_IO;
	struct push_sender *s = g_aligned_alloc0(1, sizeof(*s), _Alignof(struct push_sender));

	inbox_init(&s->inbox, 1, s, wake_sender, s);
	register_push_metrics(s, m);
	s->services = g_hash_table_new_full(g_str_hash, g_str_equal, NULL, free_service);
	s->queue = fair_new(NULL);
	s->by_service = new_connection_pool();
	s->by_account = new_connection_pool();
	s->multi = curl_multi_init();
	if (s->multi == NULL ||
	    curl_multi_setopt(s->multi, CURLMOPT_MAXCONNECTS,
			      (long)scale_to_file_limit(IDLE_CONNECTIONS_MAX)) != CURLM_OK ||
	    thread_start(&s->thread, run_sender, s) != OK) {
		free_sender(s);
		return ERR_IO;
	}
	*ret = s;
	return OK;
}

void push_sender_close(struct push_sender **s)
{
	if (*s == NULL)
		return;
	atomic_store(&(*s)->is_closing, true);
	wake_sender(*s);
	(void)pthread_join((*s)->thread, NULL);
	g_clear_pointer(s, free_sender);
}
