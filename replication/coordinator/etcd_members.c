/* etcd_members.c: etcd itself says where its members are, so that a node which was told of one
 * learns of those that came later. Asked after each list, and for etcd_checks.c.
 *
 * Endpoints are added, never taken away: the client and the watch hold places in their list. One
 * that is gone costs an attempt now and then, until the node is started with the present ones, or
 * until its place is needed: the list is full, and another takes the place that was filled first. A
 * connection that leads to the one before carries no requests for the new one, and opens none. */
#include "replication/coordinator/etcd_state.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* Its place; `count`: it has none. */
static unsigned place_of(const struct etcd_endpoints *all, const char *url)
{
	unsigned i = 0;

	while (i < all->count && strcmp(all->urls[i], url) != 0)
		i++;
	return i;
}

/* Members that are there are named again by the next list; so in the end they have the places. */
unsigned etcd_members_add(struct etcd *e, const char *url)
{
	struct etcd_endpoints *all = &e->endpoints;
	unsigned place = place_of(all, url);

	assert(etcd_endpoint_is_good(url, &e->options.tls));
	if (place < all->count)
		return place;
	place = all->next;
	(void)snprintf(all->urls[place], sizeof(all->urls[0]), "%s", url);
	all->next = (all->next + 1) % ETCD_ENDPOINTS_MAX;
	if (all->count < ETCD_ENDPOINTS_MAX)
		all->count++;
	log_info("etcd member discovered", LOG_STR("endpoint", url));
	return place;
}

/* Whatever it says, the next list asks again. */
static bool take(struct etcd_request *r, const struct etcd_reply *reply, uint64_t floor)
{
	struct etcd *e = r->data;
	struct etcd_members members;
	struct arena a;
	(void)floor;

	arena_init(&a);
	if (etcd_take_members(reply, &a, &members) == OK &&
	    (e->mark.cluster == 0 || members.cluster == e->mark.cluster)) {
		for (size_t i = 0; i < members.count; i++)
			if (etcd_endpoint_is_good(members.urls[i], &e->options.tls))
				(void)etcd_members_add(e, members.urls[i]);
		etcd_checks_begin(e, &members);
	}
	arena_free(&a);
	e->members_asked = false;
	return true;
}

void etcd_members_ask(struct etcd *e)
{
	if (!e->options.all_members || e->members_asked)
		return;
	e->members_asked = true;
	buf_reset(&e->members.body);
	buf_puts(&e->members.body, "{}");
	e->members.path = "/v3/cluster/member/list";
	e->members.take = take;
	e->members.data = e;
	etcd_client_send(e->client, &e->members);
}

void etcd_members_forget(struct etcd *e)
{
	etcd_client_cancel(e->client, &e->members);
	buf_free(&e->members.body);
	buf_free(&e->members.call.reply);
	e->members_asked = false;
}
