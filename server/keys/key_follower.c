#include "server/keys/key_follower.h"

#include "server/front/front.h"
#include "server/keys/certificate_expiry.h"
#include "server/keys/key_files.h"
#include "server/keys/mta_row.h"
#include "server/net/tls_hosts.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/metrics.h"
#include "storage/base/thread.h"
#include "storage/change/domain_rows.h"

#include <stdatomic.h>

enum {
	POLL_MILLISECONDS = 1000,
	SCAN_MILLISECONDS = 60 * 1000,
	READ_MILLISECONDS = 2000,
	START_MILLISECONDS = 10 * 1000,
	/* Other nodes may be down, so a node waits only briefly unless it expects certificates. */
	BRIEF_START_MILLISECONDS = 300,
	/* A stream of changes takes at most a fifth of the thread's time. */
	REST_FACTOR = 4,
	REST_MAX_MILLISECONDS = 5000,
};

struct key_follower {
	struct key_follower_options o;
	struct directory_client *client;
	struct certificate_expiry *expiry;
	struct gauge *outdated;
	pthread_t thread;
	bool is_running;

	pthread_mutex_t lock;
	pthread_cond_t changed;
	_Atomic bool is_stopping, is_woken, is_loaded; /* set under the lock */

	/* Only the thread uses the rest. */
	struct keyring keyring;
	GHashTable *hosts;  /* from keyring_hosts() */
	bool *is_due;       /* for each partition */
	uint64_t announced; /* the version of the shared row */
	uint64_t scan_due_ms;
	bool is_unused; /* the shared row is known not to exist */
	bool is_table_due;
	int file_error;
};

static void raise_flag(struct key_follower *f, _Atomic bool *flag)
{
	(void)pthread_mutex_lock(&f->lock);
	atomic_store(flag, true);
	(void)pthread_cond_broadcast(&f->changed);
	(void)pthread_mutex_unlock(&f->lock);
}

static void await_flag(struct key_follower *f, const _Atomic bool *flag, uint64_t ms)
{
	struct timespec until = thread_deadline_ms(ms);
	int rc = 0;

	(void)pthread_mutex_lock(&f->lock);
	while (rc == 0 && !atomic_load(flag) && !atomic_load(&f->is_stopping))
		rc = pthread_cond_clockwait(&f->changed, &f->lock, CLOCK_MONOTONIC, &until);
	(void)pthread_mutex_unlock(&f->lock);
}

/* ---- one round ---- */

/* Reads the shared row, and registers this node in it if necessary. */
static const Tm__DirectoryRow *poll_shared_row(struct key_follower *f, struct arena *a)
{
	const char *host = mta_row_own_host(front_config(f->o.front));
	Tm__DirectoryRow *row;
	Tm__Outcome outcome = directory_client_row(f->client, MTA_HOME, MTA_KEY, a, &row);

	if (outcome == TM__OUTCOME__DONE && (f->o.is_cluster || f->o.dir != NULL) &&
	    g_strcmp0(mta_row_host_of(row, f->o.node), host) != 0) {
		(void)mta_row_register(f->client, row, f->o.node, host, a);
		outcome = directory_client_row(f->client, MTA_HOME, MTA_KEY, a, &row);
	}
	if (outcome == TM__OUTCOME__DONE || outcome == TM__OUTCOME__CANNOT)
		f->is_unused = row->mta == NULL && f->announced == 0;
	return row;
}

/* Returns false if a partition has not answered. */
static bool scan_partitions(struct key_follower *f, bool scans_all)
{
	bool was_complete = keyring_is_complete(&f->keyring), is_current = true;

	for (unsigned i = 0; i < f->o.partitions && !atomic_load(&f->is_stopping); i++) {
		if (scans_all || f->is_due[i])
			f->is_due[i] = !keyring_scan(&f->keyring, f->client, i);
		is_current = is_current && !f->is_due[i];
	}
	if (!was_complete && keyring_is_complete(&f->keyring))
		f->keyring.dkim_changed = f->is_table_due = true; /* KF2 */
	return is_current;
}

static void publish_certificates(struct key_follower *f)
{
	g_hash_table_unref(f->hosts);
	f->hosts = keyring_hosts(&f->keyring);
	tls_hosts_replace(f->o.hosts, f->hosts);
	certificate_expiry_update(f->expiry, &f->keyring);
	f->keyring.certificates_changed = false;
	f->is_table_due = true;
}

/* Returns 0 or an errno value. */
static int write_key_files(struct key_follower *f, const Tm__MtaRow *mta, bool verifies)
{
	const char *dir = f->o.dir;
	int error = key_files_prepare(dir);

	if (error == 0 && mta != NULL)
		error = key_files_write_secret(dir, mta->srs_secret);
	if (error == 0 && (f->keyring.dkim_changed || verifies))
		error = key_files_write_dkim(dir, &f->keyring, verifies);
	if (error != 0)
		return error;
	f->keyring.dkim_changed = false;
	if (g_hash_table_size(f->hosts) > 0 && !key_files_have_certificates(dir))
		f->is_table_due = true;
	if (f->is_table_due && keyring_is_complete(&f->keyring)) {
		error = key_files_write_table(dir, f->hosts);
		f->is_table_due = error != 0;
	}
	return error;
}

static void follow_once(struct key_follower *f, struct arena *a)
{
	bool is_periodic = clock_boot_ms() >= f->scan_due_ms;
	bool scans_all = atomic_exchange(&f->is_woken, false) || is_periodic;
	const Tm__DirectoryRow *row = poll_shared_row(f, a);

	if (is_periodic)
		f->scan_due_ms = clock_boot_ms() + SCAN_MILLISECONDS;
	if (row->mta != NULL && row->version != f->announced) {
		f->announced = row->version;
		scans_all = true;
	}
	bool is_current = f->is_unused || scan_partitions(f, scans_all);

	if (f->keyring.certificates_changed)
		publish_certificates(f);
	if (is_current)
		raise_flag(f, &f->is_loaded);
	int error = f->o.dir == NULL
			    ? 0
			    : write_key_files(f, row->mta, is_periodic || f->file_error != 0);

	if (error != 0 && error != f->file_error)
		log_error("cannot write the key files for the MTA", LOG_STR("directory", f->o.dir),
			  LOG_STR("why", g_strerror(error)));
	f->file_error = error;
	gauge_set(f->outdated, !is_current || error != 0);
}

static void *follow_keys(void *data)
{
	struct key_follower *f = data;

	(void)pthread_setname_np(pthread_self(), "key-follower");
	while (!atomic_load(&f->is_stopping)) {
		uint64_t began_ms = clock_boot_ms();
		struct arena a;

		arena_init(&a);
		follow_once(f, &a);
		arena_wipe(&a);
		uint64_t rest_ms = (clock_boot_ms() - began_ms) * REST_FACTOR;
		/* On a standalone node, the first key arrives with a wake-up. */
		bool polls = !f->is_unused || f->o.is_cluster || f->o.dir != NULL;

		if (atomic_load(&f->is_loaded))
			await_flag(f, &f->is_stopping, MIN(rest_ms, REST_MAX_MILLISECONDS));
		await_flag(f, &f->is_woken, polls ? POLL_MILLISECONDS : UINT32_MAX);
	}
	return NULL;
}

/* ---- life cycle ---- */

struct key_follower *key_follower_new(const struct key_follower_options *o)
{
	struct key_follower *f = g_new0(struct key_follower, 1);

	f->o = *o;
	f->client =
		directory_client_new(front_loop(o->front), FEATURE_DOMAIN_KEYS, READ_MILLISECONDS);
	f->expiry = certificate_expiry_new(o->metrics);
	f->outdated = metrics_gauge(o->metrics, "tidemark_domain_keys_outdated", "",
				    "1 if this node cannot read all DKIM keys and certificates of "
				    "domains, or cannot write them to mta.keys.");
	(void)pthread_mutex_init(&f->lock, NULL);
	(void)pthread_cond_init(&f->changed, NULL);
	keyring_init(&f->keyring, o->partitions);
	f->hosts = keyring_hosts(&f->keyring);
	f->is_due = g_new0(bool, o->partitions);
	return f;
}

int key_follower_start(struct key_follower *f)
{
	bool is_patient =
		!f->o.is_cluster || (f->o.dir != NULL && key_files_have_certificates(f->o.dir));

	f->is_running = thread_start(&f->thread, follow_keys, f) == OK;
	if (!f->is_running)
		return ERR_IO;
	await_flag(f, &f->is_loaded, is_patient ? START_MILLISECONDS : BRIEF_START_MILLISECONDS);
	return OK;
}

void key_follower_wake(struct key_follower *f)
{
	raise_flag(f, &f->is_woken);
}

void key_follower_stop(struct key_follower *f)
{
	raise_flag(f, &f->is_stopping);
	directory_client_stop(f->client);
	if (f->is_running)
		(void)pthread_join(f->thread, NULL);
	f->is_running = false;
}

void key_follower_free(struct key_follower *f)
{
	directory_client_free(f->client);
	certificate_expiry_free(f->expiry);
	keyring_free(&f->keyring);
	g_hash_table_unref(f->hosts);
	g_free(f->is_due);
	(void)pthread_cond_destroy(&f->changed);
	(void)pthread_mutex_destroy(&f->lock);
	g_free(f);
}
