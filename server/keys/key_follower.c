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
#include "storage/base/periodic.h"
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
	struct periodic *thread;
	_Atomic bool is_woken, is_loaded;

	/* Only the thread uses the rest. */
	struct keyring keyring;
	GHashTable *hosts;  /* from keyring_hosts() */
	bool *is_due;       /* for each partition */
	uint64_t announced; /* the version of the shared row */
	uint64_t scan_due_ms;
	uint64_t rest_end_ms;
	bool is_unused; /* the shared row is known not to exist */
	bool is_table_due;
	int file_error;
};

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

	for (unsigned i = 0; i < f->o.partitions && !periodic_is_canceled(f->thread); i++) {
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
		atomic_store(&f->is_loaded, true);
	int error = f->o.dir == NULL
			    ? 0
			    : write_key_files(f, row->mta, is_periodic || f->file_error != 0);

	if (error != 0 && error != f->file_error)
		log_error("cannot write the key files for the MTA", LOG_STR("directory", f->o.dir),
			  LOG_STR("why", g_strerror(error)));
	f->file_error = error;
	gauge_set(f->outdated, !is_current || error != 0);
}

static uint64_t follow_keys(void *data)
{
	struct key_follower *f = data;
	uint64_t now_ms = clock_boot_ms();
	struct arena a;

	if (!periodic_rest(f->thread, f->rest_end_ms - MIN(f->rest_end_ms, now_ms)))
		return 0;
	uint64_t began_ms = clock_boot_ms();

	arena_init(&a);
	follow_once(f, &a);
	arena_wipe(&a);
	now_ms = clock_boot_ms();
	if (atomic_load(&f->is_loaded))
		f->rest_end_ms =
			now_ms + MIN((now_ms - began_ms) * REST_FACTOR, REST_MAX_MILLISECONDS);
	/* On a standalone node, the first key arrives with a wake-up. */
	bool polls = !f->is_unused || f->o.is_cluster || f->o.dir != NULL;

	return polls ? POLL_MILLISECONDS : PERIODIC_UNTIL_WOKEN;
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
	f->thread = periodic_new("key-follower", follow_keys, f);
	keyring_init(&f->keyring, o->partitions);
	f->hosts = keyring_hosts(&f->keyring);
	f->is_due = g_new0(bool, o->partitions);
	return f;
}

int key_follower_start(struct key_follower *f)
{
	bool is_patient =
		!f->o.is_cluster || (f->o.dir != NULL && key_files_have_certificates(f->o.dir));

	if (periodic_start(f->thread) != OK)
		return ERR_IO;
	(void)periodic_await(f->thread, &f->is_loaded,
			     is_patient ? START_MILLISECONDS : BRIEF_START_MILLISECONDS);
	return OK;
}

void key_follower_wake(struct key_follower *f)
{
	atomic_store(&f->is_woken, true);
	periodic_wake(f->thread);
}

void key_follower_stop(struct key_follower *f)
{
	periodic_cancel(f->thread);
	directory_client_stop(f->client);
	periodic_stop(f->thread);
}

void key_follower_free(struct key_follower *f)
{
	directory_client_free(f->client);
	certificate_expiry_free(f->expiry);
	keyring_free(&f->keyring);
	g_hash_table_unref(f->hosts);
	g_free(f->is_due);
	periodic_free(&f->thread);
	g_free(f);
}
