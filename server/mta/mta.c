#include "server/config/config.h"
#include "server/config/network.h"
#include "server/mta/mta_private.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/base/resolve.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

enum { WARNING_INTERVAL_MILLISECONDS = 10 * 1000, REFRESH_MILLISECONDS = 1000 };

struct mta_service {
	struct dialog_service dialog; /* first */
	struct counter *outcomes[MTA_OUTCOMES];
	struct mta_logins *logins;
	_Atomic uint64_t next_warning_ms;
};

struct mta {
	struct loop_alarm refresh; /* first */
	struct loop *loop;
	struct front *front;
	struct mta_service services[MTA_PROTOCOLS];
	struct mta_logins *logins;
};

static void init_service(struct mta_service *s, const struct dialog_protocol *p, struct metrics *m)
{
	static const char *const outcomes[MTA_OUTCOMES] = {
		[MTA_ACCEPTED] = "accepted", [MTA_REFUSED] = "refused",
		[MTA_DEFERRED] = "deferred", [MTA_UNAVAILABLE] = "unavailable",
		[MTA_INVALID] = "malformed", [MTA_FORBIDDEN] = "forbidden",
	};
	char labels[64];

	(void)snprintf(labels, sizeof(labels), "service=\"%s\"", p->name);
	dialog_service_init(&s->dialog, p, NULL,
			    metrics_gauge(m, "tidemark_mta_sessions", labels,
					  "Open connections of MTAs, by `service`."));
	for (int i = 0; i < MTA_OUTCOMES; i++) {
		(void)snprintf(labels, sizeof(labels), "service=\"%s\",outcome=\"%s\"", p->name,
			       outcomes[i]);
		s->outcomes[i] = metrics_counter(m, "tidemark_mta_requests_total", labels,
						 "Requests of MTAs, by `service` and `outcome`.");
	}
}

struct mta *mta_create(const char *data_directory, struct metrics *m)
{
	struct mta *mta = mem_zalloc(1, sizeof(*mta));

	init_service(&mta->services[MTA_SASL], &mta_sasl_protocol, m);
	init_service(&mta->services[MTA_LOOKUP], &mta_lookup_protocol, m);
	init_service(&mta->services[MTA_POLICY], &mta_policy_protocol, m);
	mta->logins = mta_logins_open(data_directory);
	mta->services[MTA_SASL].logins = mta->services[MTA_POLICY].logins = mta->logins;
	/* The time of a SASL request is mostly the deliberate delay after wrong passwords. */
	dialog_service_measure(&mta->services[MTA_LOOKUP].dialog, m);
	dialog_service_measure(&mta->services[MTA_POLICY].dialog, m);
	return mta;
}

struct dialog_service *mta_service_for(struct mta *mta, enum mta_protocol p)
{
	assert(p < MTA_PROTOCOLS);
	return &mta->services[p].dialog;
}

void mta_free(struct mta **mta)
{
	if (*mta != NULL)
		mta_logins_close(&(*mta)->logins);
	free(*mta);
	*mta = NULL;
}

struct mta_logins *mta_logins_of(const struct dialog *d)
{
	return ((struct mta_service *)d->service)->logins;
}

void mta_count(const struct dialog *d, enum mta_outcome outcome)
{
	counter_add(((struct mta_service *)d->service)->outcomes[outcome], 1);
}

/* The warnings are rate-limited, because any host that reaches the port can cause them. */
static void close_with_warning(struct dialog *d, enum mta_outcome outcome, const char *why)
{
	struct mta_service *s = (struct mta_service *)d->service;
	uint64_t now_ms = loop_now_ms(d->loop);
	char peer[CONN_ADDRESS_BYTES];

	mta_count(d, outcome);
	if (now_ms >= atomic_load(&s->next_warning_ms)) {
		atomic_store(&s->next_warning_ms, now_ms + WARNING_INTERVAL_MILLISECONDS);
		log_warn("closing an MTA connection", LOG_SESSION(d->id),
			 LOG_STR("service", s->dialog.protocol->name),
			 LOG_STR("peer", conn_peer(d->conn, peer)), LOG_STR("why", why));
	}
	dialog_close(d);
}

static void refresh_hosts(struct loop_alarm *refresh)
{
	const struct mta *mta = (struct mta *)refresh;
	const struct config_strings *listed = &front_config(mta->front)->mta.networks;
	struct network unused;

	for (size_t i = 0; i < listed->count; i++)
		if (network_parse(span_str(listed->at[i]), &unused) != OK)
			resolve_refresh(listed->at[i]);
	loop_alarm_set(mta->loop, refresh, REFRESH_MILLISECONDS, refresh_hosts);
}

void mta_watch_hosts(struct mta *mta, struct loop *l, struct front *f)
{
	mta->loop = l;
	mta->front = f;
	refresh_hosts(&mta->refresh);
}

static bool is_listed_mta(const struct config_strings *listed, const char *address)
{
	if (config_networks_have(listed, address))
		return true;
	for (size_t i = 0; i < listed->count; i++)
		if (resolve_has_address(listed->at[i], address))
			return true;
	return false;
}

bool mta_admit(struct dialog *d)
{
	char address[CONN_ADDRESS_BYTES];

	if (conn_is_unix(d->conn) || conn_is_loopback(d->conn) ||
	    is_listed_mta(&front_config(d->client.front)->mta.networks,
			  conn_peer_address(d->conn, address)))
		return true;
	close_with_warning(d, MTA_FORBIDDEN, "the address is not in mta.networks");
	return false;
}

void mta_greet_silently(struct dialog *d)
{
	(void)mta_admit(d);
}

void mta_close_malformed(struct dialog *d)
{
	close_with_warning(d, MTA_INVALID, "malformed request");
}
