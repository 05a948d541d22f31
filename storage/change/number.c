#include "storage/change/number.h"

#include "storage/base/expiry_clock.h"
#include "storage/base/limits.h"
#include "storage/base/time_units.h"
#include "storage/change/kept.h"

uint64_t number_give(const struct account *a, struct mailbox_counters *c, bool apart)
{
	uint64_t next = number_next(a), newest = counters_newest(c);

	if (next > newest && !apart)
		return next;
	c->apart = next;
	return newest + 1;
}

uint64_t number_by_rows(const struct account *a)
{
	uint64_t highest = a->usage.number;
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct mailbox *m = value;
		uint64_t number = number_by_mailbox(&m->pages->counters);

		highest = number > highest ? number : highest;
	}
	return highest;
}

void number_mailbox_goes(const struct account *a, const struct mailbox_counters *c,
			 struct usage *usage)
{
	uint64_t since;

	usage->number = number_next(a);
	since = counts_alone(counters_newest(c)) ? usage->number : c->apart;
	if (since > usage->since)
		usage->since = since;
}

static struct account_moment moment(const struct account *a, bool now)
{
	const struct mailbox *inbox = account_mailbox_named(a, "INBOX");
	struct usage usage = now ? account_usage_now(a) : a->usage;
	struct account_moment s = { inbox == NULL ? 0 : inbox->uidvalidity,
				    MAX(usage.number, a->row->followed) };
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct mailbox *m = value;
		const struct mailbox_counters *c = &(now ? mailbox_now(m) : m->pages)->counters;
		uint64_t newest = c->mine > c->highestmodseq ? c->mine : c->highestmodseq;
		uint64_t number = account_number_by(newest, c->apart);

		s.number = number > s.number ? number : s.number;
	}
	return s;
}

struct account_moment account_moment(const struct account *a)
{
	return moment(a, false);
}

struct account_moment account_moment_now(const struct account *a)
{
	return moment(a, true);
}

bool account_is_followed(const struct account *a, int64_t now)
{
	const int64_t period = (int64_t)DEPARTURES_DAYS * DAY_SECONDS;
	int64_t age = now - a->row->follower_came;

	/* Expunges that a wrong clock left unrecorded would be missing after its correction. */
	return a->row->followed != 0 && (age < period || age - expiry_lag(period) < period);
}

bool mailbox_is_followed(const struct mailbox *m, int64_t now)
{
	return account_is_followed(m->account, now) && !mailbox_is_kept(m);
}

bool account_wants_follower(const struct account *a, int64_t now)
{
	return a->row->followed == 0 || now - a->row->follower_came >= DAY_SECONDS;
}

bool account_tells_since(const struct account *a, struct account_moment since, int64_t now)
{
	const struct mailbox *inbox = account_mailbox_named(a, "INBOX");
	bool tells = inbox != NULL && inbox->uidvalidity == since.uidvalidity &&
		     since.number >= a->usage.since && since.number <= a->number &&
		     account_is_followed(a, now) && since.number >= a->row->followed;
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, a->by_id);
	while (tells && g_hash_table_iter_next(&it, NULL, &value)) {
		const struct mailbox_counters *c =
			&((const struct mailbox *)value)->pages->counters;

		tells = since.number >= c->apart && !counts_alone(counters_newest(c));
	}
	return tells;
}
