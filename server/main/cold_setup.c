#include "server/main/cold_setup.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/thread.h"
#include "storage/base/time_units.h"
#include "storage/objects/file_store.h"
#include "storage/objects/s3_store.h"

#include <assert.h>
#include <errno.h>
#include <glib.h>
#include <unistd.h>

enum { PROBE_MILLISECONDS = 4000, PROBES_MAX_MILLISECONDS = 4400 };

static struct cold_settings cold_settings_of(const struct config *c)
{
	struct cold_settings s = {
		.store_count = (unsigned)c->cold.store_count,
		.read_only = c->cold.read_only,
		.after_ms = c->cold.after_ms,
		.keep_rounds =
			(uint32_t)((c->cold.keep_ms + DAY_MILLISECONDS - 1) / DAY_MILLISECONDS),
		.cache_bytes = c->cold.cache_bytes,
		.bytes_per_second = c->cold.bytes_per_second,
		.timeout_ms = c->cold.timeout_ms,
		.round_ms = c->cold.round_ms,
		.min_age_ms = c->cold.min_age_ms,
		.min_bytes = c->cold.min_bytes,
	};

	for (size_t i = 0; i < c->cold.store_count; i++) {
		const struct config_store *store = &c->cold.stores[i];

		if (!store->drain &&
		    (c->cold.write == NULL || strcmp(c->cold.write, store->name) == 0))
			g_strlcpy(s.write, store->name, sizeof(s.write));
	}
	return s;
}

static struct store_url url_of_store(const struct config_store *store)
{
	struct store_url url = { 0 };
	const char *flaw = store_url_parse(store->url, &url);

	assert(flaw == NULL); /* the configuration was validated */
	return url;
}

/* Fills one setup for each store. `why` gets the reasons why credentials cannot be read. */
static void open_backends(const struct config *c, struct object_store_setup *ret, struct buf *why)
{
	for (size_t i = 0; i < c->cold.store_count; i++) {
		const struct config_store *store = &c->cold.stores[i];
		struct store_url url = url_of_store(store);
		struct s3_store_options s3 = { &url, store->region, store->credentials, store->ca };
		struct buf flaw = { 0 };

		ret[i] = (struct object_store_setup){ store->name, store->drain,
						      url.directory != NULL
							      ? file_store_new(url.directory)
							      : s3_store_new(&s3, &flaw) };
		buf_puts(why, why->bytes > 0 && flaw.bytes > 0 ? "; " : "");
		buf_put_span(why, buf_span(&flaw));
		buf_free(&flaw);
		store_url_free(&url);
	}
}

void cold_setup_apply(const struct config *c, struct object_stores *all, bool is_reload)
{
	struct cold_settings settings = cold_settings_of(c);
	struct object_store_setup setups[OBJECT_STORES_MAX];
	struct buf why = { 0 };

	open_backends(c, setups, &why);
	if (why.bytes > 0 && is_reload) {
		log_error("cannot reload the credentials of an object store; keeping the current "
			  "cold settings",
			  LOG_SPAN("why", buf_span(&why)));
		for (size_t i = 0; i < c->cold.store_count; i++)
			setups[i].backend->free(setups[i].backend);
	} else {
		if (why.bytes > 0)
			log_error("cannot read the credentials of an object store; its mail is "
				  "unavailable until a reload",
				  LOG_SPAN("why", buf_span(&why)));
		object_stores_configure(all, &settings, setups);
	}
	buf_free(&why);
}

struct store_probe {
	struct object_store *store;
	struct store_url url;
	bool must_write, has_thread;
	pthread_t thread;
	struct object_call call;
};

static int stop_at_first_object(G_GNUC_UNUSED void *data, G_GNUC_UNUSED const char *name,
				G_GNUC_UNUSED uint64_t bytes)
{
	return ERR_EXISTS;
}

/* Lists an unused prefix, which tests the URL and the credentials without changing anything. */
static void *probe_store(void *data)
{
	struct store_probe *p = data;
	const char *directory = p->url.directory;

	if (object_list(p->store, "check/", &p->call, stop_at_first_object, NULL) == OK &&
	    directory != NULL && p->must_write && access(directory, W_OK) != 0)
		(void)g_snprintf(p->call.why, sizeof(p->call.why),
				 "cannot write to %s: %s (if the service's user owns this "
				 "directory, run `tidemark node restart`)",
				 directory, g_strerror(errno));
	return NULL;
}

void cold_setup_probe(const struct config *c, const char *file, struct buf *warnings)
{
	struct cold_settings settings = cold_settings_of(c);
	struct object_store_setup setups[OBJECT_STORES_MAX];
	struct store_probe probes[OBJECT_STORES_MAX];
	struct object_stores *all = object_stores_new(NULL);
	struct buf repeated = { 0 }; /* the requests fail with the same reasons */

	log_set_level(LOG_LEVEL_ERROR);
	open_backends(c, setups, &repeated);
	object_stores_configure(all, &settings, setups);
	for (size_t i = 0; i < c->cold.store_count; i++) {
		struct store_probe *p = &probes[i];

		*p = (struct store_probe){ .store = object_stores_find(all, setups[i].name),
					   .url = url_of_store(&c->cold.stores[i]),
					   .must_write = !settings.read_only,
					   .call.timeout_ms = PROBE_MILLISECONDS };
		p->has_thread = thread_start(&p->thread, probe_store, p) == OK;
	}
	/* A store that keeps sending pages would restart the timeout of its listing. */
	uint64_t until_us = clock_real_us() + UINT64_C(1000) * PROBES_MAX_MILLISECONDS;
	struct timespec until = { (time_t)(until_us / 1000000), (long)(until_us % 1000000) * 1000 };

	for (size_t i = 0; i < c->cold.store_count; i++) {
		const struct config_store *store = &c->cold.stores[i];
		struct store_probe *p = &probes[i];

		if (p->has_thread && pthread_timedjoin_np(p->thread, NULL, &until) != 0) {
			object_stores_stop(all);
			(void)pthread_join(p->thread, NULL);
		}
		if (p->call.why[0] != '\0')
			buf_printf(warnings, "%s:%u:%u: cold.stores.%s: %s\n", file, store->at.line,
				   store->at.column, store->name, p->call.why);
		store_url_free(&p->url);
	}
	log_set_level(LOG_LEVEL_INFO);
	object_stores_free(&all);
	buf_free(&repeated);
}
