#include "server/users/ldap_refusals.h"

#include "storage/base/clock.h"

#include <glib.h>
#include <openssl/crypto.h>
#include <pthread.h>
#include <string.h>

enum { BUCKETS = 4096, BUCKET_REFUSALS = 4, REFUSAL_MILLISECONDS = 10 * 60 * 1000 };
enum { DURATIONS = 16, IMITATED_MAX_NANOSECONDS = 1000000000, NANOSECONDS_PER_MICROSECOND = 1000 };

struct ldap_refusals {
	/* Fixed. */
	struct secret_key *key;

	/* Under the lock. */
	pthread_mutex_t lock;
	pthread_cond_t trial_ended;
	struct ldap_trial *trials;                 /* in flight */
	uint64_t refused, durations_ns[DURATIONS]; /* of the last refused binds */
	struct ldap_refusal {
		uint8_t code[SECRET_CODE_BYTES];
		uint64_t until_ms;
	} buckets[BUCKETS][BUCKET_REFUSALS];
};

struct ldap_refusals *ldap_refusals_new(void)
{
	struct ldap_refusals *r = g_new0(struct ldap_refusals, 1);

	r->key = secret_key_new();
	pthread_mutex_init(&r->lock, NULL);
	pthread_cond_init(&r->trial_ended, NULL);
	return r;
}

void ldap_refusals_free(struct ldap_refusals **r)
{
	if (*r == NULL)
		return;
	secret_key_free(&(*r)->key);
	pthread_cond_destroy(&(*r)->trial_ended);
	pthread_mutex_destroy(&(*r)->lock);
	g_clear_pointer(r, g_free);
}

/* ---- under the lock ---- */

static struct ldap_refusal *bucket_of(struct ldap_refusals *r, const struct ldap_trial *trial)
{
	return r->buckets[be32_get(trial->code) % BUCKETS];
}

static void add_refusal(struct ldap_refusals *r, const struct ldap_trial *trial)
{
	struct ldap_refusal *bucket = bucket_of(r, trial), *oldest = bucket;

	for (size_t i = 1; i < BUCKET_REFUSALS; i++)
		if (bucket[i].until_ms < oldest->until_ms)
			oldest = &bucket[i];
	memcpy(oldest->code, trial->code, sizeof(trial->code));
	oldest->until_ms = clock_boot_ms() + REFUSAL_MILLISECONDS;
}

static bool is_refused(struct ldap_refusals *r, const struct ldap_trial *trial)
{
	const struct ldap_refusal *bucket = bucket_of(r, trial);

	for (size_t i = 0; i < BUCKET_REFUSALS; i++)
		if (clock_boot_ms() < bucket[i].until_ms &&
		    CRYPTO_memcmp(bucket[i].code, trial->code, sizeof(trial->code)) == 0)
			return true;
	return false;
}

static bool is_in_flight(const struct ldap_refusals *r, const struct ldap_trial *trial)
{
	for (const struct ldap_trial *other = r->trials; other != NULL; other = other->next)
		if (CRYPTO_memcmp(other->code, trial->code, sizeof(trial->code)) == 0)
			return true;
	return false;
}

/* ---- binds ---- */

bool ldap_refusals_begin(struct ldap_refusals *r, const char *entry, struct span password,
			 struct ldap_trial *trial)
{
	secret_code(r->key, password, span_str(entry), trial->code);
	pthread_mutex_lock(&r->lock);
	while (is_in_flight(r, trial)) /* until that thread's deadline at most */
		pthread_cond_wait(&r->trial_ended, &r->lock);
	bool may_bind = !is_refused(r, trial);

	if (may_bind) {
		trial->next = r->trials;
		r->trials = trial;
	}
	pthread_mutex_unlock(&r->lock);
	trial->began_ns = clock_boot_ns();
	return may_bind;
}

void ldap_refusals_end(struct ldap_refusals *r, struct ldap_trial *trial, enum ldap_trial_end end)
{
	uint64_t took_ns = MIN(clock_boot_ns() - trial->began_ns, IMITATED_MAX_NANOSECONDS);
	struct ldap_trial **at = &r->trials;

	pthread_mutex_lock(&r->lock);
	while (*at != trial)
		at = &(*at)->next;
	*at = trial->next;
	if (end == LDAP_TRIAL_WRONG)
		add_refusal(r, trial);
	if (end == LDAP_TRIAL_WRONG || end == LDAP_TRIAL_REFUSED)
		r->durations_ns[r->refused++ % DURATIONS] = took_ns;
	else if (end == LDAP_TRIAL_ACCEPTED && r->refused == 0)
		r->durations_ns[0] = took_ns; /* the best estimate so far */
	pthread_cond_broadcast(&r->trial_ended);
	pthread_mutex_unlock(&r->lock);
}

/* A random one of the recent durations gives the imitations the same spread. */
void ldap_refusals_imitate(struct ldap_refusals *r, uint64_t began_ns)
{
	pthread_mutex_lock(&r->lock);
	uint64_t end_ns =
		began_ns + r->durations_ns[g_random_int() % CLAMP(r->refused, 1, DURATIONS)];

	pthread_mutex_unlock(&r->lock);
	uint64_t now_ns = clock_boot_ns();

	if (now_ns < end_ns)
		g_usleep((end_ns - now_ns) / NANOSECONDS_PER_MICROSECOND);
}
