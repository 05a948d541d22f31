/* check_number.c: nothing in an account is above its number (storage/change/number.h). That is the
 * highest in its usage and in the counters of its mailboxes, which check_census.c compares with
 * their rows; what is left of deleted mailboxes is compared here. */
#include "storage/base/account_number.h"
#include "storage/base/bisect.h"
#include "storage/check/check_census.h"

typedef unsigned long long ull; /* for printf */

static uint64_t higher(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

static uint64_t number_of(const struct census *c, account_id a)
{
	const struct census_usage *u = c->usages.at;
	const struct census_counters *n = c->counters.at;
	uint64_t number = 0;

	for (size_t i = 0; i < c->usages.count; i++)
		if (u[i].account.v == a.v)
			number = u[i].number;
	for (size_t i = 0; i < c->counters.count; i++)
		if (n[i].account.v == a.v)
			number = higher(number, account_number_by(higher(n[i].row->highestmodseq,
									 n[i].row->given),
								  n[i].row->apart));
	return number;
}

/* Of its messages and of what was expunged, but for modseqs that count alone. */
static uint64_t highest_in(const struct census *c, mailbox_id m)
{
	const struct census_flags *f = c->flags.at;
	const struct census_vanished *v = c->vanished.at;
	uint64_t highest = 0;
	struct bisect at = bisect_all(c->flags.count);

	while (bisect_next(&at))
		bisect_go(&at, f[at.at].mailbox.v < m.v);
	for (size_t i = at.lo; i < c->flags.count && f[i].mailbox.v == m.v; i++)
		highest = higher(highest, account_number_by(f[i].modseq, 0));
	at = bisect_all(c->vanished.count);
	while (bisect_next(&at))
		bisect_go(&at, v[at.at].mailbox.v < m.v);
	for (size_t i = at.lo; i < c->vanished.count && v[i].mailbox.v == m.v; i++)
		highest = higher(highest, account_number_by(v[i].modseq.v, 0));
	return highest;
}

void check_number(struct census *c)
{
	const struct census_purge *p = c->purges.at;
	uint64_t number = 0;

	for (size_t i = 0; i < c->purges.count; i++) {
		if (i == 0 || p[i].account.v != p[i - 1].account.v)
			number = number_of(c, p[i].account);
		if (p[i].number == 0 ||
		    number == 0) /* of an older version; the account went, too */
			continue;
		if (p[i].number > number)
			census_say(c,
				   "account %llu has modseq %llu, but its deleted mailbox %llu has "
				   "the higher modseq %llu",
				   (ull)p[i].account.v, (ull)number, (ull)p[i].mailbox.v,
				   (ull)p[i].number);
		if (highest_in(c, p[i].mailbox) >= p[i].number)
			census_say(c,
				   "mailbox %llu was deleted at account modseq %llu, but contains "
				   "modseq %llu, which is not lower",
				   (ull)p[i].mailbox.v, (ull)p[i].number,
				   (ull)highest_in(c, p[i].mailbox));
	}
}
