#include "server/standby/main_site.h"

#include "server/admin/operation.h"
#include "server/standby/site_leaders.h"
#include "server/standby/site_repair.h"
#include "server/standby/site_requests.h"
#include "server/standby/site_sessions.h"
#include "server/standby/standby_status.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/periodic.h"
#include "storage/log/log_budget.h"

#include <pthread.h>

enum { REFRESH_MILLISECONDS = 500 };
enum { REQUEST_MAX_BYTES = MAX(STANDBY_READS_MAX * 80, MESSAGE_CHUNK_BYTES) };

struct main_site {
	struct node *node;
	const struct config_listens *listen;
	struct site_repair *repair;
	struct periodic *watch;

	pthread_mutex_t port_lock; /* the port's own worker never takes it */
	struct admin *port;        /* NULL: it is closed */
	bool has_warned;
	char served_path[PATH_MAX];
	_Atomic bool has_served; /* the site has or had a standby */
	bool has_served_file;

	pthread_mutex_t lock;
	struct arena arena;
	const Tm__StandbyAnswer *status;
	uint64_t asked_ns;
	int64_t synced_ms; /* of the last point that was counted */
};

/* ---- the status ---- */

static bool is_retired(const Tm__StandbyAnswer *status)
{
	return status->row != NULL && status->row->phase == TM__SITE_PHASE__SITE_RETIRED;
}

static bool has_status(struct main_site *s)
{
	pthread_mutex_lock(&s->lock);
	bool has = s->asked_ns != 0;

	pthread_mutex_unlock(&s->lock);
	return has;
}

/* SB6. Every node reads the status, so even one that leads no partition sees the progress. An old
 * report may come from a node that leads again. The lock is held. */
static void note_progress(struct main_site *s, const Tm__StandbyAnswer *status)
{
	bool is_connected = standby_is_connected(status);

	s->node->is_standby_connected = is_connected;
	if (is_connected && status->report->synced_ms > 0 &&
	    status->report->synced_ms != s->synced_ms) {
		s->synced_ms = status->report->synced_ms;
		atomic_fetch_add(&s->node->standby_points, 1);
	}
}

static bool update_status(struct main_site *s)
{
	uint64_t asked_ns = clock_boot_ns();
	struct arena a;

	arena_init(&a);
	const Tm__StandbyAnswer *status = site_read_status(s->node, &a);

	pthread_mutex_lock(&s->lock);
	if (status != NULL && asked_ns > s->asked_ns) {
		/* The repetitions catch logins that were in progress. */
		if (is_retired(status))
			site_end_sessions(s->node, s->asked_ns != 0 && !is_retired(s->status));
		if (status->row != NULL && status->row->claimed)
			s->has_served = true;
		note_progress(s, status);
		arena_reset(&s->arena);
		s->status = arena_copy_message(&s->arena, &status->base);
		s->asked_ns = asked_ns;
	}
	pthread_mutex_unlock(&s->lock);
	if (status != NULL)
		site_repair_note_status(s->repair, status);
	arena_free(&a);
	return status != NULL;
}

/* Returns false if the site has no standby. */
static bool get_key(struct main_site *s, struct standby_key *ret)
{
	pthread_mutex_lock(&s->lock);
	bool has_key = s->status->row != NULL && s->status->row->key.len == sizeof(ret->b);

	if (has_key)
		memcpy(ret->b, s->status->row->key.data, sizeof(ret->b));
	pthread_mutex_unlock(&s->lock);
	return has_key;
}

static bool has_standby(struct main_site *s)
{
	struct standby_key unused;

	return get_key(s, &unused);
}

/* Returns the schema "StandbyAbsence" for this node, or NULL while its log does not grow. */
static json_t *max_absence_json(const struct db *db)
{
	static const char *const options[] = { [LOG_BOUND_DISK] = "retained-log",
					       [LOG_BOUND_ROWS] = "retained-log-size",
					       [LOG_BOUND_ENTRIES] = "retained-log-entries" };
	const struct log_reach reach = log_budget_reach(db->log);

	if (reach.bound == LOG_BOUND_NONE)
		return NULL;
	return json_pack("{s:I, s:s, s:I}", "seconds", (json_int_t)reach.seconds, "limit",
			 options[reach.bound], "node", (json_int_t)db->identity.node);
}

json_t *main_site_json(struct main_site *s)
{
	pthread_mutex_lock(&s->lock);
	json_t *json = standby_status_json(s->status, (int64_t)(clock_real_us() / 1000));

	pthread_mutex_unlock(&s->lock);
	if (json_object_get(json, "lag_ms") != NULL) {
		json_t *absence = max_absence_json(s->node->db);

		(void)json_object_set_new(json, "max_absence",
					  absence != NULL ? absence : json_null());
	}
	return json;
}

bool main_site_is_retired(struct main_site *s)
{
	pthread_mutex_lock(&s->lock);
	bool is = is_retired(s->status);

	pthread_mutex_unlock(&s->lock);
	return is;
}

static void collect_metrics(void *site, struct metrics *into)
{
	json_t *status = main_site_json(site);

	standby_status_metrics(status, into);
	json_decref(status);
}

/* ---- the port ---- */

static void answer_pull(struct account_routes *routes, struct request *r)
{
	struct main_site *s = r->options->site;
	struct standby_key key;
	struct arena a;
	struct site_request q = { .node = s->node, .key = &key, .arena = &a };

	(void)routes;
	arena_init(&a);
	if (get_key(s, &key))
		q.request = standby_unseal(&key, &tm__standby_request__descriptor,
					   (struct span){ 0 }, &r->body, &a);
	if (!has_status(s)) {
		request_error(r, HTTP_SERVICE_UNAVAILABLE, SITE_UNAVAILABLE);
	} else if (q.request == NULL) {
		request_error(r, HTTP_FORBIDDEN,
			      "the request is not sealed with the standby's key");
	} else {
		site_request_serve(&q);
		if (q.request->kind == TM__STANDBY_REQUEST__KIND__CLAIM ||
		    q.request->kind == TM__STANDBY_REQUEST__KIND__PHASE)
			(void)update_status(s);
		r->status = HTTP_OK;
		r->type = STANDBY_CONTENT_TYPE;
		standby_seal(&key, &q.response.base, buf_span(&r->body), &r->answer);
	}
	arena_free(&a);
}

static void open_port(struct main_site *s)
{
	static const struct operation pull = { "POST",
					       STANDBY_PATH,
					       answer_pull,
					       .is_public = true,
					       .extra_body_bytes = REQUEST_MAX_BYTES,
					       .audit_flags = AUDIT_NEVER };
	static const struct unmatched_rule none = { .path = NULL };
	static const struct admin_api api = { &pull, 1, &none, NULL };
	const struct admin_options o = { .address = s->listen->at[0].address,
					 .port = s->listen->at[0].port,
					 .only_open_pages = true,
					 .api = &api,
					 .site = s };
	int rc = admin_open(&o, &s->port);

	if (rc == OK)
		log_info("listening", LOG_STR("service", "standby"), LOG_STR("address", o.address),
			 LOG_U64("port", admin_port(s->port)));
	else if (!s->has_warned)
		log_warn("cannot listen for the standby; check standby.listen",
			 LOG_STR("address", o.address), LOG_U64("port", o.port), LOG_ERR(rc));
	s->has_warned = rc != OK;
}

void main_site_update_port(struct main_site *s)
{
	pthread_mutex_lock(&s->port_lock);
	if (s->has_served && !s->has_served_file)
		s->has_served_file = file_replace(s->served_path, "", 0) == OK;
	if (!has_standby(s) && !s->has_served)
		admin_close(&s->port);
	else if (s->port == NULL && s->listen->count > 0)
		open_port(s);
	pthread_mutex_unlock(&s->port_lock);
}

bool main_site_refresh(struct main_site *s)
{
	bool is_current = update_status(s);

	main_site_update_port(s);
	return is_current;
}

uint16_t main_site_port(struct main_site *s)
{
	pthread_mutex_lock(&s->port_lock);
	uint16_t port = s->port == NULL ? 0 : admin_port(s->port);

	pthread_mutex_unlock(&s->port_lock);
	return port;
}

/* ---- life ---- */

/* The rows of an unused token would keep the port open and packs in the store. Partition 0 goes
 * first, because it decides a race with a new token. */
static void remove_expired_token(struct main_site *s)
{
	struct site_poll poll;
	struct arena a;

	pthread_mutex_lock(&s->lock);
	bool has_expired = site_token_has_expired(s->status->row);

	pthread_mutex_unlock(&s->lock);
	arena_init(&a);
	if (has_expired && site_poll(s->node, NULL, NULL, &a, &poll) &&
	    site_token_has_expired(poll.answers[0]->row)) {
		for (unsigned i = 0; i < poll.count; i++)
			poll.answers[i]->row = NULL;
		if (site_write_rows(s->node, poll.answers, 1) == TM__OUTCOME__DONE)
			(void)site_write_rows(s->node, poll.answers + 1, poll.count - 1);
	}
	arena_free(&a);
}

static uint64_t watch_site(void *data)
{
	struct main_site *s = data;

	if ((atomic_load(&s->node->standby_rows) > 0 || has_standby(s) ||
	     (s->has_served && !has_status(s))) &&
	    main_site_refresh(s))
		remove_expired_token(s);
	return REFRESH_MILLISECONDS;
}

struct main_site *main_site_new(struct node *n, const struct config *c, struct metrics *m)
{
	static const Tm__StandbyAnswer no_standby = TM__STANDBY_ANSWER__INIT;
	struct main_site *s = g_new0(struct main_site, 1);

	s->node = n;
	s->listen = &c->standby.listen;
	s->repair = site_repair_new(n);
	s->status = &no_standby;
	s->has_served_file = g_file_test(file_join(s->served_path, c->data, "standby-served"),
					 G_FILE_TEST_EXISTS);
	s->has_served = s->has_served_file;
	arena_init(&s->arena);
	pthread_mutex_init(&s->lock, NULL);
	pthread_mutex_init(&s->port_lock, NULL);
	s->watch = periodic_new("standby-watch", watch_site, s);
	metrics_collector(m, collect_metrics, s);
	return s;
}

const struct node *main_site_node(const struct main_site *s)
{
	return s->node;
}

int main_site_start(struct main_site *s)
{
	site_repair_start(s->repair);
	return periodic_start(s->watch);
}

void main_site_stop(struct main_site *s)
{
	if (s == NULL)
		return;
	site_repair_stop(s->repair);
	periodic_stop(s->watch);
	admin_close(&s->port);
}

void main_site_free(struct main_site **s)
{
	if (*s == NULL)
		return;
	site_repair_free(&(*s)->repair);
	periodic_free(&(*s)->watch);
	pthread_mutex_destroy(&(*s)->lock);
	pthread_mutex_destroy(&(*s)->port_lock);
	arena_free(&(*s)->arena);
	g_clear_pointer(s, g_free);
}
