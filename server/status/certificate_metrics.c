#include "server/status/certificate_metrics.h"

#include "server/config/config.h"
#include "server/net/tls.h"
#include "storage/base/metrics.h"

#include <math.h>
#include <stddef.h>

static double for_clients(void *data)
{
	return (double)tls_good_until(data);
}

/* Read each time: `tidemark node` replaces them while the server runs. NaN: nobody knows. */
static double for_etcd(void *data)
{
	const struct config *c = data;
	int64_t own = tls_file_good_until(c->cluster.etcd_cert);
	int64_t ca = tls_file_good_until(c->cluster.etcd_ca);

	return own == 0 || ca == 0 ? (double)NAN : (double)(own < ca ? own : ca);
}

void certificate_metrics_register(struct metrics *m, struct tls *t, const struct config *c)
{
	static const char name[] = "tidemark_certificate_expiry_time_seconds";
	static const char help[] = "Earliest expiry time of the TLS certificates for each `use` "
				   "(clients or etcd), in seconds since 1970.";

	metrics_callback(m, METRIC_GAUGE, name, "use=\"clients\"", help, for_clients, t);
	if (c->cluster.is_there && c->cluster.etcd_cert != NULL && c->cluster.etcd_ca != NULL)
		metrics_callback(m, METRIC_GAUGE, name, "use=\"etcd\"", help, for_etcd,
				 (void *)(uintptr_t)c);
}
