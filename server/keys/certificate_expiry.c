#include "server/keys/certificate_expiry.h"

#include "server/keys/keyring.h"
#include "storage/base/metrics.h"

#include <pthread.h>

enum { SERIES_MAX = 50 };

struct certificate_expiry {
	struct gauge *total;
	pthread_mutex_t lock;
	size_t count;
	struct {
		char *labels;
		int64_t expires;
	} series[SERIES_MAX];
};

static void collect_expiry(void *data, struct metrics *into)
{
	struct certificate_expiry *x = data;

	(void)pthread_mutex_lock(&x->lock);
	for (size_t i = 0; i < x->count; i++)
		gauge_set(metrics_gauge(into, "tidemark_domain_certificate_expiry_time_seconds",
					x->series[i].labels,
					"Expiry time of the 50 certificates of domains that expire "
					"first, in seconds since 1970."),
			  x->series[i].expires);
	(void)pthread_mutex_unlock(&x->lock);
}

struct certificate_expiry *certificate_expiry_new(struct metrics *m)
{
	struct certificate_expiry *x = g_new0(struct certificate_expiry, 1);

	(void)pthread_mutex_init(&x->lock, NULL);
	x->total = metrics_gauge(m, "tidemark_domain_certificates", "",
				 "Certificates of domains that this node has loaded.");
	metrics_collector(m, collect_expiry, x);
	return x;
}

void certificate_expiry_free(struct certificate_expiry *x)
{
	for (size_t i = 0; i < SERIES_MAX; i++)
		g_free(x->series[i].labels);
	(void)pthread_mutex_destroy(&x->lock);
	g_free(x);
}

static gint compare_expiry(gconstpointer first, gconstpointer second)
{
	const struct keyring_entry *a = *(struct keyring_entry *const *)first;
	const struct keyring_entry *b = *(struct keyring_entry *const *)second;

	return (a->expires > b->expires) - (a->expires < b->expires);
}

void certificate_expiry_update(struct certificate_expiry *x, const struct keyring *k)
{
	GPtrArray *list = keyring_list(k, KEYRING_CERTIFICATES);

	g_ptr_array_sort(list, compare_expiry);
	(void)pthread_mutex_lock(&x->lock);
	x->count = MIN(list->len, SERIES_MAX);
	for (size_t i = 0; i < x->count; i++) {
		const struct keyring_entry *e = list->pdata[i];

		g_free(x->series[i].labels); /* Host names need no escaping. */
		x->series[i].labels =
			g_strdup_printf("domain=\"%s\",name=\"%s\"", e->domain, e->names[0]);
		x->series[i].expires = e->expires;
	}
	(void)pthread_mutex_unlock(&x->lock);
	gauge_set(x->total, list->len);
	g_ptr_array_unref(list);
}
