#include "storage/packer/pack_probes.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/workpool.h"
#include "storage/pack/pack_format.h"

#include <glib.h>
#include <pthread.h>

enum {
	THREADS = 8,
	PROBES_MAX = 256,
	RESULT_KEEP_MILLISECONDS = 5000, /* for a leader that no longer asks */
};

struct probe {
	struct job job; /* first */
	struct pack_probes *owner;
	struct object_store *store;
	char object[OBJECT_NAME_MAX_BYTES + 1];
	pack_id id;
	struct object_call call;

	/* Guarded by the owner's lock. */
	enum pack_probe_result result;
	uint64_t ended_ms;
};

struct pack_probes {
	struct object_stores *objects;
	_Atomic bool is_closing;
	pthread_mutex_t lock;
	struct workpool *pool;
	GPtrArray *probes; /* owns them */
};

struct pack_probes *pack_probes_new(struct object_stores *objects)
{
	struct pack_probes *p = g_new0(struct pack_probes, 1);

	p->objects = objects;
	p->probes = g_ptr_array_new_with_free_func(g_free);
	pthread_mutex_init(&p->lock, NULL);
	return p;
}

void pack_probes_free(struct pack_probes **probes)
{
	struct pack_probes *p = *probes;

	if (p == NULL)
		return;
	atomic_store(&p->is_closing, true);
	workpool_close(&p->pool);
	g_ptr_array_free(p->probes, TRUE);
	pthread_mutex_destroy(&p->lock);
	g_free(p);
	*probes = NULL;
}

static void run_probe(struct job *job, unsigned worker)
{
	struct probe *probe = (struct probe *)job;
	struct pack_probes *p = probe->owner;
	char header[PACK_HEADER_BYTES];
	int rc = object_get(probe->store, probe->object, 0, sizeof(header), header, &probe->call);

	(void)worker;
	if (rc == OK && !pack_header_matches(span_of(header, sizeof(header)), probe->id)) {
		rc = ERR_CORRUPT;
		(void)g_strlcpy(probe->call.why, "the store returned other bytes",
				OBJECT_WHY_BYTES);
	}
	pthread_mutex_lock(&p->lock);
	probe->result = rc == OK ? PROBE_READABLE : PROBE_FAILED;
	probe->ended_ms = clock_boot_ms();
	pthread_mutex_unlock(&p->lock);
}

/* Without room or threads nothing starts, and the leader's next request tries again. */
static void start_probe(struct pack_probes *p, const struct probe *wanted)
{
	if (p->probes->len == PROBES_MAX ||
	    (p->pool == NULL && workpool_open("cold-probe", THREADS, PROBES_MAX, &p->pool) < 0))
		return;
	struct probe *probe = g_memdup2(wanted, sizeof(*wanted));

	if (workpool_offer(p->pool, &probe->job) == OK)
		g_ptr_array_add(p->probes, probe);
	else
		g_free(probe);
}

static enum pack_probe_result poll_probe(struct pack_probes *p, const struct probe *wanted,
					 char why[static OBJECT_WHY_BYTES])
{
	uint64_t now_ms = clock_boot_ms();

	for (guint i = p->probes->len; i-- > 0;) {
		const struct probe *probe = p->probes->pdata[i];
		enum pack_probe_result result = probe->result;

		if (result != PROBE_PENDING &&
		    now_ms > probe->ended_ms + RESULT_KEEP_MILLISECONDS) {
			g_ptr_array_remove_index_fast(p->probes, i);
		} else if (probe->store == wanted->store &&
			   strcmp(probe->object, wanted->object) == 0) {
			if (result != PROBE_PENDING) {
				(void)g_strlcpy(why, probe->call.why, OBJECT_WHY_BYTES);
				g_ptr_array_remove_index_fast(p->probes, i);
			}
			return result;
		}
	}
	start_probe(p, wanted);
	return PROBE_PENDING;
}

static bool parse_name(const char *object, pack_id *ret)
{
	const char *slash = strrchr(object, '/');

	return slash != NULL && object_name_is_valid(span_str(object)) &&
	       pack_object_parse(slash, "/", ret);
}

enum pack_probe_result pack_probe(struct pack_probes *p, const char *store, const char *object,
				  char why[static OBJECT_WHY_BYTES])
{
	struct probe wanted = { .job.run = run_probe,
				.owner = p,
				.store = object_stores_find(p->objects, store),
				.call.cancel = &p->is_closing,
				.result = PROBE_PENDING };

	if (wanted.store == NULL || !parse_name(object, &wanted.id)) {
		(void)g_strlcpy(why,
				wanted.store == NULL ? "the store is not in its configuration"
						     : "the object's name is invalid",
				OBJECT_WHY_BYTES);
		return PROBE_FAILED;
	}
	(void)g_strlcpy(wanted.object, object, sizeof(wanted.object));
	pthread_mutex_lock(&p->lock);
	enum pack_probe_result result = poll_probe(p, &wanted, why);

	pthread_mutex_unlock(&p->lock);
	return result;
}
