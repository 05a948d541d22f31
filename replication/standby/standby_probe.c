#include "replication/standby/standby_probe.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/thread.h"

#include <assert.h>
#include <glib.h>

enum { PROBE_MILLISECONDS = 10 * 1000 };

struct address_probe {
	struct standby_link link;
	pthread_t thread;
	bool has_thread;
};

/* A node rejects a wrong key immediately, whereas a valid request would wait for the leaders. */
static void *probe_address(void *link)
{
	const Tm__StandbyRequest hello = TM__STANDBY_REQUEST__INIT;
	struct standby_link *l = link;
	struct arena a;

	arena_init(&a);
	l->key = standby_key_draw();
	l->deadline_ms = clock_boot_ms() + PROBE_MILLISECONDS;
	(void)standby_link_call(l, &hello, &a);
	arena_free(&a);
	return NULL;
}

const char *standby_probe(const struct standby_link *l)
{
	struct address_probe *probes = g_new0(struct address_probe, l->count);
	const char *responding = NULL;
	struct buf token = { 0 };

	standby_link_put_token(l, &token);
	buf_putc(&token, '\0');
	for (unsigned i = 0; i < l->count; i++) {
		struct address_probe *p = &probes[i];
		bool is_open = standby_link_open(&p->link, token.at, NULL, 0);

		assert(is_open);
		p->link.current = i;
		p->has_thread = thread_start(&p->thread, probe_address, &p->link) == OK;
		if (!p->has_thread)
			(void)probe_address(&p->link);
	}
	for (unsigned i = 0; i < l->count; i++) {
		if (probes[i].has_thread)
			(void)pthread_join(probes[i].thread, NULL);
		if (probes[i].link.was_refused)
			responding = l->addresses[i];
		else
			log_info("no node of the main site responds",
				 LOG_STR("at", probes[i].link.error));
		standby_link_close(&probes[i].link);
	}
	buf_free(&token);
	g_free(probes);
	return responding;
}
