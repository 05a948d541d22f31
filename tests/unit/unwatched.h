/* unwatched.h: what a front needs of the router and never uses when nobody has a mailbox selected
 * or names one: for tests that play the rest of the router themselves. One file of a program
 * includes it. */
#ifndef TESTS_UNIT_UNWATCHED_H
#define TESTS_UNIT_UNWATCHED_H

#include "replication/router/router.h"

bool router_remembers(const struct router *r)
{
	(void)r;
	return false;
}

/* Most fake routers take only the op that a test expects. */
static _Atomic bool router_takes_audit_entries;

bool router_knows(const struct router *r, enum feature f)
{
	(void)r;
	return f != FEATURE_AUDIT || router_takes_audit_entries;
}

bool router_is_throttling(const struct router *r, partition_id p)
{
	(void)r;
	(void)p;
	return false;
}

unsigned router_partitions(const struct router *r)
{
	(void)r;
	return 0;
}

int router_owner_loop(const struct router *r, const char *account)
{
	(void)r;
	(void)account;
	return -1;
}

void router_read_credit(struct router *r, struct read_call *c, unsigned frames)
{
	(void)r;
	(void)c;
	(void)frames;
}

uint64_t router_reader(const struct router *r, const Tm__Asker *asker)
{
	(void)r;
	(void)asker;
	return 0;
}

void router_watch(struct router *r, const char *account, mailbox_id m, modseq known)
{
	(void)r;
	(void)account;
	(void)m;
	(void)known;
}

void router_unwatch(struct router *r, const char *account, mailbox_id m)
{
	(void)r;
	(void)account;
	(void)m;
}

void router_watch_again(struct router *r, const char *account, mailbox_id m)
{
	(void)r;
	(void)account;
	(void)m;
}

#endif
