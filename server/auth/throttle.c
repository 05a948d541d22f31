/* throttle.c: a table of what failed, in sets of WAYS entries; which set is a keyed hash, so that
 * nobody can aim at another's entries.
 *
 * Before it is known whether they are right, only a few attempts of a pair are looked at. The
 * others wait for what comes of these: a client that opens ten connections at once goes on as soon
 * as one of them is in, and of a thousand guesses as many are looked at as one after the other.
 *
 *   TH1  a delay is never longer than max_ms, so nobody is kept out.
 *   TH2  an entry that is known good gives way to none but another known good one.
 *   TH3  at most half of a set is known good, so failures are counted however many users log in. */
#include "server/auth/throttle.h"

#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <arpa/inet.h>
#include <assert.h>
#include <openssl/rand.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <xxhash.h>

enum {
	KNOWN_WAYS = 8,
	WAYS = 2 * KNOWN_WAYS,
	KEY_MAX_BYTES = 80,
	WAITING_PER_NEWCOMER = 8, /* so many places for one that is kept for newcomers */
	PAIR_PLACES = THROTTLE_PAIR_WAITING + THROTTLE_PAIR_WAITING / WAITING_PER_NEWCOMER
};

struct entry {
	uint64_t key;         /* 0: free */
	uint64_t updated_ms;  /* as of when `failures` is right */
	uint64_t newcomer_ms; /* the next one may come then */
	uint64_t next_ms;     /* of several that wait, the next one may go then */
	uint32_t failures;
	uint32_t looked_at; /* attempts that are being looked at, */
	uint32_t waiting;   /* and that wait; of these */
	uint32_t newcomers; /* came when there was no room */
	bool known;         /* a login succeeded: only of a pair */
};

/* What is allowed to an entry. */
struct allowance {
	uint32_t failures, waiting;
	uint32_t at_once; /* while there are few failures */
	uint64_t max_ms;
};

struct throttle {
	uint64_t seed;
	size_t sets;

	pthread_mutex_t lock; /* all below */
	uint64_t first_ms;
	uint64_t max_ms;
	struct entry *entries; /* sets * WAYS */
};

struct throttle *throttle_create(uint64_t first_ms, uint64_t max_ms, size_t known_pairs)
{
	struct throttle *t = mem_zalloc(1, sizeof(*t));

	t->sets = known_pairs < KNOWN_WAYS ? 1 : known_pairs / KNOWN_WAYS;
	t->entries = mem_zalloc(t->sets * WAYS, sizeof(*t->entries));
	if (RAND_bytes((unsigned char *)&t->seed, sizeof(t->seed)) != 1)
		abort();
	t->first_ms = first_ms;
	t->max_ms = max_ms;
	(void)pthread_mutex_init(&t->lock, NULL);
	return t;
}

void throttle_free(struct throttle **t)
{
	if (*t == NULL)
		return;
	(void)pthread_mutex_destroy(&(*t)->lock);
	free((*t)->entries);
	free(*t);
	*t = NULL;
}

void throttle_set(struct throttle *t, uint64_t first_ms, uint64_t max_ms)
{
	(void)pthread_mutex_lock(&t->lock);
	t->first_ms = first_ms;
	t->max_ms = max_ms;
	(void)pthread_mutex_unlock(&t->lock);
}

/* ---- keys ---- */

/* What counts as one address: four bytes of IPv4, eight of IPv6; else the text. *shared: all sorts
 * of people come from it. */
static size_t address_key(const char *address, uint8_t out[static KEY_MAX_BYTES], bool *shared)
{
	struct in6_addr six;
	struct in_addr four;

	*shared = false;
	if (inet_pton(AF_INET, address, &four) == 1) {
		memcpy(out, &four, sizeof(four));
		*shared = out[0] == 127;
		return sizeof(four);
	}
	if (inet_pton(AF_INET6, address, &six) == 1) {
		*shared = IN6_IS_ADDR_LOOPBACK(&six);
		if (IN6_IS_ADDR_V4MAPPED(&six)) {
			memcpy(out, six.s6_addr + 12, 4);
			*shared = out[0] == 127;
			return 4;
		}
		memcpy(out, &six, 8);
		return 8;
	}
	size_t n = strnlen(address, KEY_MAX_BYTES);
	memcpy(out, address, n);
	return n;
}

static uint64_t hash(uint64_t seed, const void *at, size_t bytes)
{
	uint64_t h = XXH64(at, bytes, seed);

	return h == 0 ? 1 : h;
}

uint64_t throttle_address(const struct throttle *t, const char *address)
{
	uint8_t bytes[KEY_MAX_BYTES];
	bool shared;
	size_t n = address_key(address, bytes, &shared);

	return hash(t->seed, bytes, n);
}

static void set_keys(const struct throttle *t, struct throttle_turn *turn, struct span account,
		     const struct throttle_from *from)
{
	uint8_t bytes[KEY_MAX_BYTES];
	size_t n = address_key(from->address, bytes, &turn->shared);

	turn->address = hash(t->seed, bytes, n);
	turn->pair = hash(turn->address, account.at, account.bytes);
	turn->shared = turn->shared || from->shared;
}

/* ---- entries ---- */

static struct entry *find(struct throttle *t, uint64_t key)
{
	struct entry *set = t->entries + key % t->sets * WAYS;

	for (size_t i = 0; i < WAYS; i++)
		if (set[i].key == key)
			return &set[i];
	return NULL;
}

static bool gives_way_before(const struct entry *a, const struct entry *b)
{
	if ((a->key == 0) != (b->key == 0))
		return a->key == 0;
	return a->known != b->known ? !a->known : a->updated_ms < b->updated_ms;
}

/* Never returns NULL. */
static struct entry *find_or_add(struct throttle *t, uint64_t key, uint64_t now_ms)
{
	struct entry *e = find(t, key);

	if (e != NULL)
		return e;
	e = t->entries + key % t->sets * WAYS;
	for (size_t i = 1; i < WAYS; i++) {
		struct entry *other = t->entries + key % t->sets * WAYS + i;
		if (gives_way_before(other, e))
			e = other;
	}
	assert(!e->known); /* TH2, TH3 */
	*e = (struct entry){ .key = key, .updated_ms = now_ms };
	return e;
}

/* Half of the failures are forgotten every THROTTLE_HALF_SECONDS. */
static void forget(struct entry *e, uint64_t now_ms)
{
	uint64_t half_ms = (uint64_t)THROTTLE_HALF_SECONDS * 1000;
	uint64_t halves = now_ms > e->updated_ms ? (now_ms - e->updated_ms) / half_ms : 0;

	e->failures = halves > 31 ? 0 : e->failures >> halves;
	e->updated_ms += halves * half_ms;
}

bool throttle_is_failing(struct throttle *t, const char *address, uint64_t now_ms)
{
	uint64_t key = throttle_address(t, address);

	(void)pthread_mutex_lock(&t->lock);
	struct entry *e = find(t, key);

	if (e != NULL)
		forget(e, now_ms);
	bool is_failing = e != NULL && e->failures >= THROTTLE_PAIR_FREE;

	(void)pthread_mutex_unlock(&t->lock);
	return is_failing;
}

/* ---- what is allowed ---- */

static uint64_t least(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

static struct allowance for_pair(const struct throttle *t, const struct entry *e)
{
	return (struct allowance){
		.failures = THROTTLE_PAIR_FREE,
		.waiting = THROTTLE_PAIR_WAITING,
		.at_once = e->known ? THROTTLE_KNOWN_AT_ONCE : THROTTLE_PAIR_FREE - e->failures,
		.max_ms = e->known ? least(t->max_ms, THROTTLE_KNOWN_MAX_MILLISECONDS) : t->max_ms,
	};
}

static struct allowance for_address(const struct throttle *t, bool shared)
{
	if (shared)
		return (struct allowance){ .failures = THROTTLE_SHARED_FREE,
					   .waiting = THROTTLE_SHARED_WAITING,
					   .at_once = UINT32_MAX,
					   .max_ms = least(t->max_ms,
							   THROTTLE_KNOWN_MAX_MILLISECONDS) };
	return (struct allowance){ .failures = THROTTLE_ADDRESS_FREE,
				   .waiting = THROTTLE_ADDRESS_WAITING,
				   .at_once = UINT32_MAX,
				   .max_ms = t->max_ms };
}

/* It has failed so often that further attempts cost time. */
static bool is_bad(const struct entry *e, const struct allowance *a)
{
	return e->failures >= a->failures;
}

static bool may_go(const struct entry *e, const struct allowance *a)
{
	return !is_bad(e, a) && e->looked_at < a->at_once;
}

/* `first` for the first attempt that is not free, twice that for the next, ... */
static uint64_t delay_of(const struct throttle *t, const struct entry *e, const struct allowance *a)
{
	uint64_t before = (uint64_t)e->failures + e->looked_at + e->waiting;
	uint64_t doublings = before > a->failures ? before - a->failures : 0;

	return doublings > 30 ? a->max_ms : least(t->first_ms << doublings, a->max_ms);
}

/* Is there room for one more to wait? */
static bool has_room(struct entry *e, const struct allowance *a, bool *newcomer, uint64_t now_ms)
{
	if (!is_bad(e, a) || e->waiting - e->newcomers < a->waiting)
		return true;
	if (e->newcomers >= a->waiting / WAITING_PER_NEWCOMER || now_ms < e->newcomer_ms)
		return false;
	e->newcomer_ms = now_ms + THROTTLE_NEWCOMER_MILLISECONDS;
	*newcomer = true;
	return true;
}

/* ---- a turn ---- */

/* Where it counts; NULL: nowhere. */
struct places {
	struct entry *pair;
	struct entry *address; /* NULL for who is known, too: he does not answer for it */
};

static struct places places_of(struct throttle *t, const struct throttle_turn *turn,
			       uint64_t now_ms)
{
	struct places p = { .pair = find_or_add(t, turn->pair, now_ms) };

	forget(p.pair, now_ms);
	if (!p.pair->known)
		p.address = find(t, turn->address);
	if (p.address != NULL)
		forget(p.address, now_ms);
	return p;
}

static void begin_waiting(struct entry *e, const struct throttle_turn *turn)
{
	e->waiting++;
	e->newcomers += turn->newcomer;
}

/* It may have been displaced meanwhile, and begun anew. */
static void end_waiting(struct entry *e, const struct throttle_turn *turn)
{
	if (e == NULL || e->waiting == 0)
		return;
	e->waiting--;
	e->newcomers -= turn->newcomer && e->newcomers > 0;
}

static void leave_line(struct throttle *t, struct throttle_turn *turn)
{
	if (turn->waits)
		end_waiting(find(t, turn->pair), turn);
	if (turn->waits_at_address)
		end_waiting(find(t, turn->address), turn);
	turn->waits = turn->waits_at_address = false;
}

static uint64_t go(struct throttle *t, const struct places *p, struct throttle_turn *turn)
{
	leave_line(t, turn);
	turn->looked_at = true;
	p->pair->looked_at++;
	return 0;
}

static uint64_t refuse(struct throttle *t, struct throttle_turn *turn)
{
	leave_line(t, turn);
	*turn = (struct throttle_turn){ 0 };
	return THROTTLE_REFUSED;
}

static bool both_let_go(const struct throttle *t, const struct places *p, bool shared)
{
	struct allowance a = for_address(t, shared);
	struct allowance b = for_pair(t, p->pair);

	return may_go(p->pair, &b) && (p->address == NULL || may_go(p->address, &a));
}

/* False: there is no room. */
static bool line_up(const struct throttle *t, struct entry *e, const struct allowance *a,
		    struct throttle_turn *turn, uint64_t *delay)
{
	if (e == NULL || may_go(e, a))
		return true;
	if (!has_room(e, a, &turn->newcomer, turn->began_ms))
		return false;
	uint64_t d = delay_of(t, e, a);
	*delay = d > *delay ? d : *delay;
	return true;
}

/* Soon, as long as it may turn out that others were right. */
static uint64_t look_again_ms(const struct throttle_turn *turn, uint64_t now_ms)
{
	uint64_t pause = (now_ms - turn->began_ms) / 2;

	if (pause < THROTTLE_LOOK_MILLISECONDS)
		pause = THROTTLE_LOOK_MILLISECONDS;
	if (pause > THROTTLE_LOOK_MAX_MILLISECONDS)
		pause = THROTTLE_LOOK_MAX_MILLISECONDS;
	return now_ms < turn->at_ms ? least(pause, turn->at_ms - now_ms) : pause;
}

static uint64_t begin(struct throttle *t, struct throttle_turn *turn, uint32_t delay_max_ms)
{
	uint64_t now_ms = turn->began_ms, delay = 0;
	struct places p = places_of(t, turn, now_ms);
	struct allowance address = for_address(t, turn->shared);
	struct allowance pair = for_pair(t, p.pair);

	if (t->max_ms == 0 || both_let_go(t, &p, turn->shared))
		return go(t, &p, turn);
	if (!line_up(t, p.pair, &pair, turn, &delay) ||
	    !line_up(t, p.address, &address, turn, &delay))
		return refuse(t, turn);
	turn->waits = true;
	begin_waiting(p.pair, turn);
	turn->waits_at_address = p.address != NULL && is_bad(p.address, &address);
	if (turn->waits_at_address)
		begin_waiting(p.address, turn);
	turn->at_ms = now_ms + (delay_max_ms == 0 ? delay : least(delay, delay_max_ms));
	return look_again_ms(turn, now_ms);
}

uint64_t throttle_begin(struct throttle *t, struct throttle_turn *turn, struct span account,
			const struct throttle_from *from, uint64_t now_ms)
{
	*turn = (struct throttle_turn){ .began_ms = now_ms };
	set_keys(t, turn, account, from);
	(void)pthread_mutex_lock(&t->lock);
	uint64_t ms = begin(t, turn, from->delay_max_ms);
	(void)pthread_mutex_unlock(&t->lock);
	return ms;
}

/* So many came at once that more wait than may, now that it is known how the first ended. */
static bool is_too_many(const struct entry *e, const struct allowance *a)
{
	return e != NULL && is_bad(e, a) && e->waiting - e->newcomers > a->waiting;
}

/* Attempts that came together are looked at one after the other when their time is up, so that many
 * connections guess no faster than one: at such a pace that the last of those that may wait has
 * waited for max_ms. Then it goes in any case (TH1), unless many are looked at already: exchanges
 * that are left open say nothing yet of how they end. */
static bool is_next(const struct throttle *t, struct entry *e, const struct throttle_turn *turn,
		    uint64_t now_ms)
{
	bool must = now_ms >= turn->began_ms + t->max_ms &&
		    e->looked_at < THROTTLE_PAIR_FREE + PAIR_PLACES;
	if (!must && now_ms < e->next_ms)
		return false;
	e->next_ms = now_ms + t->max_ms / PAIR_PLACES;
	return true;
}

static uint64_t again(struct throttle *t, struct throttle_turn *turn, uint64_t now_ms)
{
	struct places p = places_of(t, turn, now_ms);
	struct allowance address = for_address(t, turn->shared);
	struct allowance pair = for_pair(t, p.pair);

	if (!turn->newcomer && (is_too_many(p.pair, &pair) || is_too_many(p.address, &address)))
		return refuse(t, turn);
	if (both_let_go(t, &p, turn->shared) ||
	    (now_ms >= turn->at_ms && is_next(t, p.pair, turn, now_ms)))
		return go(t, &p, turn);
	return look_again_ms(turn, now_ms);
}

uint64_t throttle_again(struct throttle *t, struct throttle_turn *turn, uint64_t now_ms)
{
	assert(turn->waits);
	(void)pthread_mutex_lock(&t->lock);
	uint64_t ms = again(t, turn, now_ms);
	(void)pthread_mutex_unlock(&t->lock);
	return ms;
}

/* ---- how it ended ---- */

static void count_failure(struct entry *e, uint64_t now_ms)
{
	forget(e, now_ms);
	if (e->failures < UINT32_MAX)
		e->failures++;
}

/* Demotes the oldest known entry of the key's set, if one more would violate TH3. */
static void make_room_for_known(struct throttle *t, uint64_t key)
{
	struct entry *set = t->entries + key % t->sets * WAYS, *oldest = NULL;
	unsigned known = 0;

	for (struct entry *e = set; e < set + WAYS; e++) {
		known += e->known;
		if (e->known && (oldest == NULL || e->updated_ms < oldest->updated_ms))
			oldest = e;
	}
	if (oldest != NULL && known == KNOWN_WAYS)
		oldest->known = false;
}

static void know(struct throttle *t, uint64_t key, uint64_t now_ms)
{
	struct entry *e = find_or_add(t, key, now_ms);

	if (!e->known)
		make_room_for_known(t, key);
	e->known = true;
	e->failures = 0;
	e->updated_ms = now_ms;
}

static void end_turn(struct throttle *t, struct throttle_turn *turn, enum throttle_end how,
		     uint64_t now_ms)
{
	struct entry *pair = find(t, turn->pair);

	leave_line(t, turn);
	if (!turn->looked_at)
		return;
	if (pair != NULL && pair->looked_at > 0)
		pair->looked_at--;
	if (how == THROTTLE_RIGHT)
		know(t, turn->pair, now_ms);
	if (how != THROTTLE_WRONG)
		return;
	count_failure(find_or_add(t, turn->pair, now_ms), now_ms);
	count_failure(find_or_add(t, turn->address, now_ms), now_ms);
}

void throttle_over(struct throttle *t, struct throttle_turn *turn, enum throttle_end how,
		   uint64_t now_ms)
{
	if (turn->pair == 0)
		return;
	(void)pthread_mutex_lock(&t->lock);
	end_turn(t, turn, how, now_ms);
	(void)pthread_mutex_unlock(&t->lock);
	*turn = (struct throttle_turn){ 0 };
}
