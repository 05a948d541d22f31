#include "server/main/cold_setup.h"

#include "server/main/stores_file.h"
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
							      : s3_store_new(&s3, &flaw),
						      store->url };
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
	const char *identity; /* the object that the store must have; NULL: it is unknown */
	char finding[2 * OBJECT_WHY_BYTES]; /* about a store that works */
	bool must_write, has_thread;
	pthread_t thread;
	struct object_call call;
};

static int stop_at_first_object(G_GNUC_UNUSED void *data, G_GNUC_UNUSED const char *name,
				G_GNUC_UNUSED uint64_t bytes)
{
	return ERR_EXISTS;
}

/* A failed request finds nothing. Without an identity, only rules for the whole store count. */
static void examine_store(struct store_probe *p)
{
	struct object_call call = { .timeout_ms = PROBE_MILLISECONDS };
	const char *object = p->identity != NULL ? p->identity : "check/";
	char *prefix = g_strndup(object, strcspn(object, "/") + 1);
	struct buf rules = { 0 };
	char byte;

	if (p->identity != NULL &&
	    object_get(p->store, object, 0, 1, &byte, &call) == ERR_NOT_FOUND)
		(void)g_snprintf(
			p->finding, sizeof(p->finding),
			"the store has the wrong identity, because it lacks the object %s; "
			"old mail may be unreadable, so check the url",
			object);
	else if (object_lifecycle(p->store, prefix, &rules, &call) == OK)
		(void)g_strlcpy(p->finding, object_store_rules(p->store).text, sizeof(p->finding));
	buf_free(&rules);
	g_free(prefix);
}

/* Lists an unused prefix, which tests the URL and the credentials without changing anything. */
static void *probe_store(void *data)
{
	struct store_probe *p = data;
	const char *directory = p->url.directory;

	if (object_list(p->store, "check/", &p->call, stop_at_first_object, NULL) != OK)
		return NULL;
	examine_store(p);
	if (directory != NULL && p->must_write && access(directory, W_OK) != 0)
		(void)g_snprintf(p->call.why, sizeof(p->call.why),
				 "cannot write to %s: %s (if the service's user owns this "
				 "directory, run `tidemark node restart`)",
				 directory, g_strerror(errno));
	return NULL;
}

static const char *identity_in(const json_t *use, const char *store)
{
	const char *object = json_string_value(json_object_get(use, store));

	return object != NULL && object_name_is_valid(span_str(object)) ? object : NULL;
}

static void warn_of_absent_stores(const struct config *c, const char *file, json_t *use,
				  struct object_stores *all, struct buf *warnings)
{
	const json_t *identity;
	const char *name;

	json_object_foreach (use, name, identity)
		if (object_stores_find(all, name) == NULL)
			buf_printf(warnings,
				   "%s: cold.stores: the store %s holds old mail, but is not "
				   "configured; %s/stores has its last settings\n",
				   file, name, c->data);
}

void cold_setup_probe(const struct config *c, const char *file, struct buf *warnings)
{
	struct cold_settings settings = cold_settings_of(c);
	struct object_store_setup setups[OBJECT_STORES_MAX];
	struct store_probe probes[OBJECT_STORES_MAX];
	struct object_stores *all = object_stores_new(NULL);
	struct buf repeated = { 0 }; /* the requests fail with the same reasons */
	json_t *use = stores_file_use(c->data);

	log_set_level(LOG_LEVEL_ERROR);
	open_backends(c, setups, &repeated);
	object_stores_configure(all, &settings, setups);
	warn_of_absent_stores(c, file, use, all, warnings);
	for (size_t i = 0; i < c->cold.store_count; i++) {
		struct store_probe *p = &probes[i];

		*p = (struct store_probe){ .store = object_stores_find(all, setups[i].name),
					   .url = url_of_store(&c->cold.stores[i]),
					   .identity = identity_in(use, setups[i].name),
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
		const char *why = p->call.why[0] != '\0' ? p->call.why : p->finding;

		if (why[0] != '\0') {
			config_put_place(warnings, file, store->at);
			buf_printf(warnings, "cold.stores.%s: %s\n", store->name, why);
		}
		store_url_free(&p->url);
	}
	log_set_level(LOG_LEVEL_INFO);
	object_stores_free(&all);
	buf_free(&repeated);
	json_decref(use);
}
