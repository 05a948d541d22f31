#include "replication/packer/packer.h"

#include "replication/packer/packer_link.h"
#include "replication/partition/partition.h"
#include "replication/partition/shared.h"
#include "replication/partition/standby_feed.h"
#include "storage/base/clock.h"
#include "storage/base/logfmt.h"
#include "storage/base/thread.h"
#include "storage/cold/cold_cache.h"
#include "storage/objects/object_stores.h"
#include "storage/packer/pack_job.h"

#include <assert.h>
#include <pthread.h>

enum {
	THREADS = 8,                  /* each has at most one request in flight */
	MEMORY_MAX_BYTES = 320 << 20, /* for the bodies and packs of all threads */
	IDLE_MIN_MILLISECONDS = 10,
	IDLE_MAX_MILLISECONDS = 1000,
	WAIT_MILLISECONDS = 10,             /* between two checks for memory or bandwidth */
	USE_MIN_MILLISECONDS = 1000,        /* between two calls of use_changed() */
	USE_MAX_MILLISECONDS = 3600 * 1000, /* a follower's rows change without a job */
};

struct slot {
	/* Fixed. */
	struct packer *packer;
	struct partition *partition;
	struct packer_link *link; /* NULL until the threads start */

	/* Guarded by the packer's lock. */
	bool is_running;
	bool wants_inspection, is_inspecting;
	struct buf suspects;        /* struct pack_sample, for the next inspection */
	struct pack_status *status; /* as of the job's last step; NULL: there was none */

	/* Likewise, but while the slot is running they belong to its thread. */
	struct pack_job *job; /* NULL: this node does not lead the partition */
	uint64_t version;     /* of the configuration in which the step began */
	bool has_stores;      /* were configured when the job was created */
	uint64_t reserved_bytes;
};

struct packer {
	/* Fixed. */
	struct node *node;
	struct slot *slots; /* by partition */
	struct packer_hooks hooks;

	/* Thread: main. */
	pthread_t threads[THREADS];
	unsigned thread_count;

	pthread_mutex_t lock; /* guards all that follows */
	pthread_cond_t wake;
	bool is_stopping;
	bool has_watcher; /* an idle thread checks the slots periodically; the others sleep */
	unsigned next;    /* the slot at which the search for work continues */
	bool has_use_changed, is_reporting_use;
	uint64_t use_reported_ms;
	uint64_t unknown_total;
	uint64_t reserved_bytes;
	GQueue memory_queue; /* the slots that wait for memory, so that large bodies get it too */
	/* A transfer starts when `allowed_bytes` has reached its `requested_bytes`. */
	uint64_t requested_bytes, allowed_bytes, allowed_ms;
};

/* ---- the services for a job (struct pack_host) ---- */

static bool is_cancelled(const struct slot *s)
{
	return atomic_load(&s->partition->own.version_changed);
}

static int host_commit(void *data, Tm__Record *record)
{
	struct slot *s = data;

	return packer_link_commit(s->link, s->version, record);
}

static int host_flush(void *data)
{
	const struct slot *s = data;

	return is_cancelled(s)
		       ? ERR_NOT_LEADER
		       : flusher_flush_partition(s->packer->node->db->flusher, s->partition->id);
}

static int host_check_replicas(void *data, const Tm__PackName *pack, struct buf *why)
{
	struct slot *s = data;

	return packer_link_check_replicas(s->link, s->version, pack, why);
}

static void host_find_witnesses(void *data, const char *store, struct store_witnesses *ret)
{
	const struct packer_hooks *hooks = &((const struct slot *)data)->packer->hooks;

	hooks->find_witnesses(hooks->data, store, ret);
}

static bool host_knows_identities(void *data)
{
	const struct slot *s = data;

	return node_knows(s->packer->node, FEATURE_STORE_ID);
}

static bool host_standby_is_behind(void *data)
{
	const struct slot *s = data;

	return standby_feed_needs_packs(s->partition);
}

static void pause_unlocked(struct packer *p)
{
	pthread_mutex_unlock(&p->lock);
	g_usleep(WAIT_MILLISECONDS * G_TIME_SPAN_MILLISECOND);
	pthread_mutex_lock(&p->lock);
}

/* Unused bandwidth is not saved up. */
static void grant_bandwidth(struct packer *p)
{
	uint64_t rate = object_stores_settings(p->node->db->objects).bytes_per_second;
	uint64_t now_ms = clock_boot_ms(), waiting = p->requested_bytes - p->allowed_bytes;
	double earned = (double)rate * (double)(now_ms - p->allowed_ms) / 1000;

	p->allowed_bytes += rate == 0 || earned >= (double)waiting ? waiting : (uint64_t)earned;
	p->allowed_ms = now_ms;
}

static int host_throttle(void *data, uint64_t bytes)
{
	struct slot *s = data;
	struct packer *p = s->packer;

	pthread_mutex_lock(&p->lock);
	grant_bandwidth(p);
	uint64_t turn = p->requested_bytes += bytes;

	/* Small transfers may run ahead by the length of one pause. */
	turn -= MIN(turn, object_stores_settings(p->node->db->objects).bytes_per_second / 1000 *
				  WAIT_MILLISECONDS);
	for (grant_bandwidth(p); p->allowed_bytes < turn && !is_cancelled(s); grant_bandwidth(p))
		pause_unlocked(p);
	pthread_mutex_unlock(&p->lock);
	return is_cancelled(s) ? ERR_NOT_LEADER : OK;
}

static int host_reserve(void *data, uint64_t bytes)
{
	struct slot *s = data;
	struct packer *p = s->packer;

	assert(bytes <= MEMORY_MAX_BYTES);
	pthread_mutex_lock(&p->lock);
	p->reserved_bytes -= s->reserved_bytes;
	g_queue_push_tail(&p->memory_queue, s);
	while (!is_cancelled(s) && (g_queue_peek_head(&p->memory_queue) != s ||
				    p->reserved_bytes + bytes > MEMORY_MAX_BYTES))
		pause_unlocked(p);
	g_queue_remove(&p->memory_queue, s);
	bool has_memory = !is_cancelled(s);

	s->reserved_bytes = has_memory ? bytes : 0;
	p->reserved_bytes += s->reserved_bytes;
	pthread_mutex_unlock(&p->lock);
	return has_memory ? OK : ERR_NOT_LEADER;
}

/* ---- the threads; the lock is held ---- */

static struct pack_job *new_job(struct slot *s)
{
	const struct db *db = s->packer->node->db;

	return pack_job_new(&(struct pack_job_options){
		.store = db->store,
		.objects = db->objects,
		.cluster = db->identity.cluster,
		.partition = s->partition->id,
		.host = { .commit = host_commit,
			  .flush = host_flush,
			  .check_replicas = host_check_replicas,
			  .throttle = host_throttle,
			  .reserve = host_reserve,
			  .find_witnesses = host_find_witnesses,
			  .knows_identities = host_knows_identities,
			  .standby_is_behind = host_standby_is_behind,
			  .cancel = &s->partition->own.version_changed,
			  .data = s },
	});
}

/* Creates or ends the job as the leadership requires. Returns true if it has work to do. */
static bool prepare_slot(struct slot *s, const struct cold_settings *settings, bool may_run)
{
	atomic_store(&s->partition->own.version_changed, false);
	uint64_t version = may_run ? atomic_load(&s->partition->own.version) : 0;

	if (version == 0) {
		pack_job_free(&s->job);
		g_clear_pointer(&s->status, g_free);
		s->wants_inspection = false;
		return false;
	}
	if (s->has_stores != (settings->store_count > 0))
		pack_job_free(&s->job);
	s->has_stores = settings->store_count > 0;
	if (s->job == NULL)
		s->job = new_job(s);
	else if (version != s->version)
		pack_job_note_interruption(s->job);
	s->version = version;
	for (size_t i = 0; i < s->suspects.bytes / sizeof(struct pack_sample); i++)
		pack_job_suspect(s->job, ((const struct pack_sample *)(void *)s->suspects.at)[i]);
	buf_free(&s->suspects);
	if (s->wants_inspection)
		pack_job_request_inspection(s->job);
	return pack_job_is_due(s->job, settings);
}

static struct slot *find_work(struct packer *p, const struct cold_settings *settings)
{
	unsigned count = p->node->partition_count;
	bool may_run = node_knows(p->node, FEATURE_COLD);

	for (unsigned i = 0; i < count; i++) {
		struct slot *s = &p->slots[p->next];

		p->next = (p->next + 1) % count;
		if (!s->is_running && prepare_slot(s, settings, may_run))
			return s;
	}
	return NULL;
}

/* Returns a number that changes with the stores that have live packs, and with their identities. */
static uint64_t use_of(const struct pack_status *status)
{
	uint64_t use = 0;

	for (unsigned i = 0; status != NULL && i < status->store_count; i++)
		if (pack_store_has_mail(&status->stores[i]))
			use += status->stores[i].identity + g_str_hash(status->stores[i].name);
	return use;
}

static void report_use_if_due(struct packer *p)
{
	uint64_t pause_ms = p->has_use_changed ? USE_MIN_MILLISECONDS : USE_MAX_MILLISECONDS;

	if (p->is_reporting_use || clock_boot_ms() < p->use_reported_ms + pause_ms)
		return;
	p->is_reporting_use = true;
	p->has_use_changed = false;
	pthread_mutex_unlock(&p->lock);
	p->hooks.use_changed(p->hooks.data);
	pthread_mutex_lock(&p->lock);
	p->is_reporting_use = false;
	p->use_reported_ms = clock_boot_ms();
}

static void run_step(struct packer *p, struct slot *s)
{
	const struct pack_status *status = pack_job_status(s->job);
	uint64_t unknown_before = status->unknown_objects;

	s->is_running = true;
	s->is_inspecting = s->wants_inspection;
	s->wants_inspection = false;
	pthread_cond_signal(&p->wake); /* there may be more work, for which a thread must wait */
	pthread_mutex_unlock(&p->lock);
	pack_job_step(s->job);
	pthread_mutex_lock(&p->lock);
	p->has_use_changed = p->has_use_changed || use_of(s->status) != use_of(status);
	g_free(s->status);
	s->status = g_memdup2(status, sizeof(*status));
	p->unknown_total += status->unknown_objects - unknown_before;
	p->reserved_bytes -= s->reserved_bytes;
	s->reserved_bytes = 0;
	s->is_running = s->is_inspecting = false;
}

static void wait_for_work(struct packer *p, const struct cold_settings *settings)
{
	uint64_t idle_ms =
		CLAMP(settings->round_ms / 4, IDLE_MIN_MILLISECONDS, IDLE_MAX_MILLISECONDS);

	if (p->has_watcher) {
		pthread_cond_wait(&p->wake, &p->lock);
		return;
	}
	struct timespec end = thread_deadline_ms(idle_ms);

	p->has_watcher = true;
	(void)pthread_cond_clockwait(&p->wake, &p->lock, CLOCK_MONOTONIC, &end);
	p->has_watcher = false;
}

static void *run_thread(void *data)
{
	struct packer *p = data;

	(void)pthread_setname_np(pthread_self(), "packer");
	thread_be_patient(true);
	pthread_mutex_lock(&p->lock);
	while (!p->is_stopping) {
		struct cold_settings settings = object_stores_settings(p->node->db->objects);
		struct slot *s = find_work(p, &settings);

		if (s != NULL)
			run_step(p, s);
		else
			wait_for_work(p, &settings);
		if (!p->is_stopping)
			report_use_if_due(p);
	}
	pthread_mutex_unlock(&p->lock);
	return NULL;
}

/* ---- life cycle ---- */

static void on_suspect_read(void *data, partition_id partition, guid body, uint32_t chunk)
{
	packer_suspect(data, partition, (struct pack_sample){ body, chunk });
}

struct packer *packer_new(struct node *n)
{
	struct packer *p = g_new0(struct packer, 1);

	p->node = n;
	p->slots = g_new0(struct slot, n->partition_count);
	for (unsigned i = 0; i < n->partition_count; i++) {
		p->slots[i].packer = p;
		p->slots[i].partition = node_partition(n, (partition_id){ (uint16_t)i });
	}
	pthread_mutex_init(&p->lock, NULL);
	pthread_cond_init(&p->wake, NULL);
	cold_cache_observe(n->db->cold, on_suspect_read, p);
	return p;
}

void packer_set_hooks(struct packer *p, const struct packer_hooks *hooks)
{
	assert(p->thread_count == 0);
	p->hooks = *hooks;
}

void packer_configure(struct packer *p)
{
	unsigned threads = object_stores_exist(p->node->db->objects) ? THREADS : 1;

	if (p->hooks.find_witnesses == NULL)
		return;
	pthread_mutex_lock(&p->lock);
	p->has_use_changed = true;
	pthread_mutex_unlock(&p->lock);
	for (unsigned i = 0; i < p->node->partition_count; i++)
		if (p->slots[i].link == NULL)
			p->slots[i].link = packer_link_new(p->slots[i].partition);
	for (; p->thread_count < threads; p->thread_count++) {
		if (thread_start(&p->threads[p->thread_count], run_thread, p) < 0) {
			log_error("cannot start a packer thread");
			break;
		}
	}
	pthread_cond_signal(&p->wake);
}

void packer_stop(struct packer *p)
{
	if (p == NULL)
		return;
	cold_cache_observe(p->node->db->cold, NULL, NULL);
	if (p->thread_count == 0)
		return;
	pthread_mutex_lock(&p->lock);
	p->is_stopping = true;
	for (unsigned i = 0; i < p->node->partition_count; i++) {
		atomic_store(&p->slots[i].partition->own.version_changed, true);
		packer_link_close(p->slots[i].link);
	}
	pthread_cond_broadcast(&p->wake);
	pthread_mutex_unlock(&p->lock);
	while (p->thread_count > 0)
		(void)pthread_join(p->threads[--p->thread_count], NULL);
}

void packer_free(struct packer **packer)
{
	struct packer *p = *packer;

	if (p == NULL)
		return;
	assert(p->thread_count == 0);
	for (unsigned i = 0; i < p->node->partition_count; i++) {
		pack_job_free(&p->slots[i].job);
		packer_link_free(&p->slots[i].link);
		g_free(p->slots[i].status);
		buf_free(&p->slots[i].suspects);
	}
	pthread_cond_destroy(&p->wake);
	pthread_mutex_destroy(&p->lock);
	g_free(p->slots);
	g_free(p);
	*packer = NULL;
}

/* ---- for the operator ---- */

static bool leads(const struct slot *s)
{
	return atomic_load(&s->partition->own.version) != 0;
}

/* Returns why no job of this node writes anything, or NULL. */
static const char *why_idle(const struct packer *p, const struct cold_settings *settings)
{
	if (settings->store_count == 0)
		return "no store is configured";
	if (!node_knows(p->node, FEATURE_COLD))
		return "the upgrade of the cluster is not finalized";
	return settings->read_only ? "cold.read-only is set" : NULL;
}

bool packer_status(struct packer *p, partition_id partition, struct pack_status *ret)
{
	const struct slot *s = &p->slots[partition.v];
	struct cold_settings settings = object_stores_settings(p->node->db->objects);
	const char *why = why_idle(p, &settings);

	if (!leads(s))
		return false;
	pthread_mutex_lock(&p->lock);
	*ret = s->status != NULL ? *s->status : (struct pack_status){ 0 };
	pthread_mutex_unlock(&p->lock);
	if (why != NULL)
		(void)g_strlcpy(ret->packing_paused, why, sizeof(ret->packing_paused));
	else if (settings.keep_rounds == 0)
		why = "cold.keep is forever";
	if (why != NULL)
		(void)g_strlcpy(ret->deletion_paused, why, sizeof(ret->deletion_paused));
	return true;
}

uint64_t packer_unknown_total(struct packer *p)
{
	pthread_mutex_lock(&p->lock);
	uint64_t total = p->unknown_total;

	pthread_mutex_unlock(&p->lock);
	return total;
}

void packer_inspect_now(struct packer *p)
{
	pthread_mutex_lock(&p->lock);
	for (unsigned i = 0; i < p->node->partition_count; i++)
		p->slots[i].wants_inspection = true;
	pthread_cond_signal(&p->wake);
	pthread_mutex_unlock(&p->lock);
}

void packer_suspect(struct packer *p, partition_id partition, struct pack_sample chunk)
{
	struct slot *s = &p->slots[partition.v];

	pthread_mutex_lock(&p->lock);
	if (s->suspects.bytes < PACK_SUSPECTS_MAX * sizeof(chunk))
		buf_put(&s->suspects, &chunk, sizeof(chunk));
	pthread_mutex_unlock(&p->lock);
}

void packer_inspect_partition(struct packer *p, partition_id partition)
{
	pthread_mutex_lock(&p->lock);
	p->slots[partition.v].wants_inspection = true;
	pthread_cond_signal(&p->wake);
	pthread_mutex_unlock(&p->lock);
}

bool packer_is_inspecting(struct packer *p)
{
	bool is_inspecting = false;

	pthread_mutex_lock(&p->lock);
	for (unsigned i = 0; i < p->node->partition_count; i++)
		is_inspecting =
			is_inspecting || p->slots[i].wants_inspection || p->slots[i].is_inspecting;
	pthread_mutex_unlock(&p->lock);
	return is_inspecting;
}
