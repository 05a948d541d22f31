#include "storage/state/deletions.h"

#include "storage/base/clock.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <pthread.h>

enum { AWAITED_MILLISECONDS = 10 * 60 * 1000 };

struct deletions {
	unsigned partitions; /* fixed */
	_Atomic uint64_t awaited_until_ms;

	pthread_mutex_t lock; /* protects the rest */
	struct deletion_times times;
	struct packing_news packing;
	bool *lost_account;
	struct suspect_rows *suspects; /* by partition */
	group_set *groups;             /* likewise */
};

static void merge_times(struct deletion_times *to, const struct deletion_times *t)
{
	to->oldest_account = deletion_earlier(to->oldest_account, t->oldest_account);
	to->oldest_message = deletion_earlier(to->oldest_message, t->oldest_message);
	if (t->newest_message > to->newest_message)
		to->newest_message = t->newest_message;
}

void deletion_times_add(struct deletion_times *t, const Tm__Record *r, int64_t when)
{
	if (when <= DELETION_LAG_SECONDS) /* a clock that was never set must not produce 0 */
		when = DELETION_LAG_SECONDS + 1;
	if (r->what_case == TM__RECORD__WHAT_ACCOUNT_DELETED)
		t->groups |= group_bit(account_group((account_id){ r->account_deleted->account }));
	if (r->what_case == TM__RECORD__WHAT_ACCOUNT_DELETED ||
	    (r->what_case == TM__RECORD__WHAT_DIRECTORY_CHANGED && r->directory_changed->erases))
		t->oldest_account = deletion_earlier(t->oldest_account, when);
	else if (r->what_case == TM__RECORD__WHAT_OWN_CHANGED && r->own_changed->forgotten)
		t->oldest_guest = deletion_earlier(t->oldest_guest, when - DELETION_LAG_SECONDS);
	else if (r->what_case == TM__RECORD__WHAT_MESSAGES_EXPUNGED ||
		 r->what_case == TM__RECORD__WHAT_MAILBOX_DELETED)
		merge_times(t, &(struct deletion_times){ .oldest_message = when,
							 .newest_message = when });
	else if (r->what_case == TM__RECORD__WHAT_PACK_BEGUN ||
		 r->what_case == TM__RECORD__WHAT_COLD_ROUND)
		t->packing.has_packs = true;
	else if (r->what_case == TM__RECORD__WHAT_BODIES_PACKED && r->bodies_packed->n_bodies > 0)
		t->packing = (struct packing_news){ true, true };
}

struct deletions *deletions_new(unsigned partitions)
{
	struct deletions *d = mem_zalloc(1, sizeof(*d));

	d->partitions = partitions;
	d->lost_account = mem_zalloc(partitions, sizeof(*d->lost_account));
	d->suspects = mem_zalloc(partitions, sizeof(*d->suspects));
	d->groups = mem_zalloc(partitions, sizeof(*d->groups));
	pthread_mutex_init(&d->lock, NULL);
	return d;
}

void deletions_free(struct deletions **d)
{
	if (*d == NULL)
		return;
	pthread_mutex_destroy(&(*d)->lock);
	free((*d)->lost_account);
	free((*d)->suspects);
	free((*d)->groups);
	free(*d);
	*d = NULL;
}

static void merge_suspects(struct suspect_rows *to, int64_t since, log_seq seq)
{
	if (to->since == 0 || seq.v < to->seq.v)
		to->seq = seq;
	to->since = deletion_earlier(to->since, since);
}

void deletions_announce(struct deletions *d, partition_id p, group_set groups)
{
	if (d == NULL || groups == 0)
		return;
	assert(p.v < d->partitions);
	pthread_mutex_lock(&d->lock);
	d->groups[p.v] |= groups;
	pthread_mutex_unlock(&d->lock);
}

void deletions_add(struct deletions *d, partition_id p, log_seq after,
		   const struct deletion_times *t)
{
	bool has_lost_account = t->oldest_account != 0 || t->oldest_guest != 0;

	if (d == NULL || (!has_lost_account && t->oldest_message == 0 && !t->packing.has_packs))
		return;
	assert(p.v < d->partitions);
	pthread_mutex_lock(&d->lock);
	merge_times(&d->times, t);
	d->packing.has_packs |= t->packing.has_packs;
	d->packing.has_packed_bodies |= t->packing.has_packed_bodies;
	d->lost_account[p.v] = d->lost_account[p.v] || has_lost_account;
	if (t->oldest_guest != 0)
		merge_suspects(&d->suspects[p.v], t->oldest_guest, after);
	pthread_mutex_unlock(&d->lock);
}

void deletions_add_copy_at(struct deletions *d, partition_id p, log_seq seq)
{
	assert(p.v < d->partitions);
	pthread_mutex_lock(&d->lock);
	merge_suspects(&d->suspects[p.v], clock_real_seconds() - DELETION_LAG_SECONDS,
		       seq.v == 0 ? (log_seq){ UINT64_MAX } : seq);
	pthread_mutex_unlock(&d->lock);
}

static void add_lagging_deletion(struct deletions *d, bool has_rows)
{
	struct deletion_times t = { .oldest_account = clock_real_seconds() - DELETION_LAG_SECONDS };

	pthread_mutex_lock(&d->lock);
	merge_times(&d->times, &t);
	d->times.has_unknown_partitions |= has_rows;
	pthread_mutex_unlock(&d->lock);
}

void deletions_add_copy(struct deletions *d)
{
	add_lagging_deletion(d, true);
}

void deletions_add_index_copy(struct deletions *d)
{
	add_lagging_deletion(d, false);
}

void deletions_note_poll(struct deletions *d)
{
	d->awaited_until_ms = clock_boot_ms() + AWAITED_MILLISECONDS;
}

bool deletions_are_awaited(const struct deletions *d)
{
	return clock_boot_ms() < d->awaited_until_ms;
}

struct deletion_times deletions_take(struct deletions *d, bool *lost_account)
{
	pthread_mutex_lock(&d->lock);
	struct deletion_times t = d->times;

	d->times = (struct deletion_times){ 0 };
	for (unsigned i = 0; i < d->partitions; i++) {
		lost_account[i] = lost_account[i] || d->lost_account[i];
		d->lost_account[i] = false;
	}
	pthread_mutex_unlock(&d->lock);
	return t;
}

struct suspect_rows deletions_take_suspects(struct deletions *d, partition_id p)
{
	assert(p.v < d->partitions);
	pthread_mutex_lock(&d->lock);
	struct suspect_rows rows = d->suspects[p.v];

	d->suspects[p.v] = (struct suspect_rows){ 0 };
	pthread_mutex_unlock(&d->lock);
	return rows;
}

group_set deletions_take_groups(struct deletions *d, partition_id p)
{
	assert(p.v < d->partitions);
	pthread_mutex_lock(&d->lock);
	group_set groups = d->groups[p.v];

	d->groups[p.v] = 0;
	pthread_mutex_unlock(&d->lock);
	return groups;
}

struct packing_news deletions_take_packing(struct deletions *d)
{
	pthread_mutex_lock(&d->lock);
	struct packing_news news = d->packing;

	d->packing = (struct packing_news){ 0 };
	pthread_mutex_unlock(&d->lock);
	return news;
}
