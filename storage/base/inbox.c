/* inbox.c: a stack that producers push whole chains on and the consumer takes as a whole.
 *
 * Invariants:
 *   IN1  `newest` links whole lists, from the newest to the oldest, so neither side walks over the
 *        messages; there is no pop of one list, hence no ABA.
 *   IN2  `count` is never below the messages in the chain: a place is taken before the push and
 *        given back after the take.
 *   IN3  no wake-up is lost: a producer pushes, then reads `asleep`; the consumer sets `asleep`,
 *        then looks at `newest`. Both are sequentially consistent, so one of them sees the
 *        other. */
#include "storage/base/inbox.h"

#include "storage/base/prefetch.h"
#include "storage/base/thread.h"

#include <assert.h>
#include <errno.h>
#include <linux/futex.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { MESSAGE_PREFETCH_BYTES = 256 }; /* a message and the request that contains it */

void message_list_put(struct message_list *l, struct message *m)
{
	m->next = NULL;
	if (l->last == NULL)
		l->first = m;
	else
		l->last->next = m;
	l->last = m;
	l->count++;
}

struct message *message_list_take(struct message_list *l)
{
	struct message *m = l->first;

	if (m == NULL)
		return NULL;
	l->first = m->next;
	if (l->first == NULL)
		l->last = NULL;
	else
		prefetch(l->first, MESSAGE_PREFETCH_BYTES);
	l->count--;
	return m;
}

void inbox_init(struct inbox *b, size_t capacity, void *receiver, void (*wake)(void *data),
		void *wake_data)
{
	assert(capacity > 0);
	b->capacity = capacity;
	b->receiver = receiver;
	b->wake = wake;
	b->wake_data = wake_data;
	atomic_init(&b->newest, NULL);
	atomic_init(&b->count, 0);
	atomic_init(&b->asleep, 0);
}

/* ---- producers ---- */

static void inbox_wake(struct inbox *b)
{
	uint32_t wanted = atomic_load(&b->asleep);

	if (wanted > 1 && inbox_length(b) < wanted)
		return;
	if (wanted == 0 || atomic_exchange(&b->asleep, 0) == 0)
		return; /* awake, or another producer wakes it */
	if (b->wake != NULL)
		b->wake(b->wake_data);
	else
		syscall(SYS_futex, &b->asleep, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0);
}

/* The places are taken already, and the list is not empty. */
static void inbox_push(struct inbox *b, struct message_list *l)
{
	struct message *first = l->first;

	first->last = l->last;
	first->count = l->count;
	*l = (struct message_list){ 0 };
	first->older_list = atomic_load_explicit(&b->newest, memory_order_relaxed);
	while (!atomic_compare_exchange_weak(&b->newest, &first->older_list, first))
		;
}

void inbox_put_reserved(struct inbox *b, struct message_list *l)
{
	if (l->first == NULL)
		return;
	inbox_push(b, l);
	inbox_wake(b);
}

bool inbox_reserve(struct inbox *b, size_t n)
{
	size_t count = atomic_load_explicit(&b->count, memory_order_relaxed);

	do {
		if (n > b->capacity || count > b->capacity - n)
			return false;
	} while (!atomic_compare_exchange_weak_explicit(
		&b->count, &count, count + n, memory_order_relaxed, memory_order_relaxed));
	return true;
}

void inbox_reserve_forced(struct inbox *b, size_t n)
{
	atomic_fetch_add_explicit(&b->count, n, memory_order_relaxed);
}

bool inbox_offer(struct inbox *b, struct message_list *l)
{
	if (!inbox_reserve(b, l->count))
		return false;
	inbox_put_reserved(b, l);
	return true;
}

bool inbox_offer_one(struct inbox *b, struct message *m)
{
	struct message_list l = { 0 };

	message_list_put(&l, m);
	return inbox_offer(b, &l);
}

void inbox_force(struct inbox *b, struct message_list *l)
{
	inbox_reserve_forced(b, l->count);
	inbox_put_reserved(b, l);
}

void inbox_force_one(struct inbox *b, struct message *m)
{
	struct message_list l = { 0 };

	message_list_put(&l, m);
	inbox_force(b, &l);
}

void inbox_force_lazily(struct inbox *b, struct message *m, const _Atomic bool *will_look)
{
	struct message_list l = { 0 };

	message_list_put(&l, m);
	inbox_reserve_forced(b, 1);
	inbox_push(b, &l);
	if (!atomic_load(will_look)) /* after the push, as in IN3 */
		inbox_wake(b);
}

/* ---- the consumer ---- */

struct message_list inbox_take(struct inbox *b)
{
	struct message_list l = { 0 };

	if (atomic_load_explicit(&b->newest, memory_order_relaxed) == NULL)
		return l; /* spares the empty inbox an atomic exchange */
	for (struct message *m = atomic_exchange(&b->newest, NULL); m != NULL; m = m->older_list) {
		if (l.first == NULL)
			l.last = m->last;
		m->last->next = l.first;
		l.first = m;
		l.count += m->count;
	}
	size_t before = atomic_fetch_sub_explicit(&b->count, l.count, memory_order_relaxed);
	assert(before >= l.count); /* IN2 */
	return l;
}

size_t inbox_deliver(struct inbox *b)
{
	struct message_list l = inbox_take(b);
	size_t count = l.count;
	struct message *m;

	while ((m = message_list_take(&l)) != NULL)
		m->deliver(m, b->receiver);
	return count;
}

bool inbox_may_sleep(struct inbox *b)
{
	atomic_store(&b->asleep, 1);
	if (atomic_load(&b->newest) == NULL)
		return true;
	atomic_store(&b->asleep, 0);
	return false;
}

void inbox_woke(struct inbox *b)
{
	atomic_store_explicit(&b->asleep, 0, memory_order_relaxed);
}

static bool inbox_has_some(struct inbox *b)
{
	return atomic_load_explicit(&b->newest, memory_order_relaxed) != NULL;
}

/* A producer may wake the consumer late, for a message that it has already taken. */
bool inbox_wait(struct inbox *b, int64_t timeout_ms)
{
	assert(b->wake == NULL);
	if (timeout_ms == 0 || inbox_has_some(b))
		return inbox_has_some(b);
	struct timespec end = thread_deadline_ms(timeout_ms < 0 ? 0 : (uint64_t)timeout_ms);
	bool has_timed_out = false;

	while (!has_timed_out && !inbox_has_some(b) && inbox_may_sleep(b)) {
		long rc = syscall(SYS_futex, &b->asleep, FUTEX_WAIT_BITSET_PRIVATE, 1,
				  timeout_ms < 0 ? NULL : &end, NULL, FUTEX_BITSET_MATCH_ANY);

		has_timed_out = rc < 0 && errno == ETIMEDOUT;
		inbox_woke(b);
	}
	return inbox_has_some(b);
}

bool inbox_wait_for_many(struct inbox *b, uint32_t count, int64_t timeout_us)
{
	struct timespec ts = { timeout_us / 1000000, timeout_us % 1000000 * 1000 };

	assert(b->wake == NULL && count > 0);
	atomic_store(&b->asleep, count);
	if (atomic_load(&b->newest) == NULL || inbox_length(b) < count) /* IN3 */
		syscall(SYS_futex, &b->asleep, FUTEX_WAIT_PRIVATE, count, &ts, NULL, 0);
	inbox_woke(b);
	return inbox_has_some(b);
}

void inbox_drop(struct inbox *b)
{
	struct message_list l = inbox_take(b);
	struct message *m;

	while ((m = message_list_take(&l)) != NULL)
		if (m->drop != NULL)
			m->drop(m);
}

size_t inbox_length(const struct inbox *b)
{
	return atomic_load_explicit(&b->count, memory_order_relaxed);
}
