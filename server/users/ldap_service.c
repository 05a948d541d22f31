#include "server/users/ldap_service.h"

#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <glib.h>
#include <ldap.h>
#include <pthread.h>
#include <time.h>

/* The short pause is for the first refusal of a password that has worked. The long one exceeds the
 * half hour after which Active Directory usually forgets failed binds. */
enum { SHORT_PAUSE_MILLISECONDS = 60 * 1000, LONG_PAUSE_MILLISECONDS = 35 * 60 * 1000 };

struct ldap_service {
	pthread_mutex_t lock; /* for all fields */
	pthread_cond_t bind_ended;
	unsigned binds;  /* in flight */
	bool has_worked; /* since the last refusal */
	uint64_t paused_until_ms;
};

struct ldap_service *ldap_service_new(void)
{
	struct ldap_service *s = g_new0(struct ldap_service, 1);

	pthread_mutex_init(&s->lock, NULL);
	pthread_cond_init(&s->bind_ended, NULL);
	return s;
}

void ldap_service_free(struct ldap_service **s)
{
	if (*s == NULL)
		return;
	pthread_cond_destroy(&(*s)->bind_ended);
	pthread_mutex_destroy(&(*s)->lock);
	g_clear_pointer(s, g_free);
}

static bool has_pause(const struct ldap_service *s)
{
	return clock_boot_ms() < s->paused_until_ms;
}

bool ldap_service_is_paused(struct ldap_service *s)
{
	pthread_mutex_lock(&s->lock);
	bool is_paused = has_pause(s);

	pthread_mutex_unlock(&s->lock);
	return is_paused;
}

static bool must_wait(const struct ldap_service *s)
{
	return !s->has_worked && s->binds > 0;
}

int ldap_service_begin_bind(struct ldap_service *s, uint64_t deadline_ms)
{
	pthread_mutex_lock(&s->lock);
	while (must_wait(s) && clock_boot_ms() < deadline_ms) {
		const struct timespec next_check = { .tv_sec = time(NULL) + 1 };

		(void)pthread_cond_timedwait(&s->bind_ended, &s->lock, &next_check);
	}
	int rc = has_pause(s)   ? LDAP_INVALID_CREDENTIALS
		 : must_wait(s) ? LDAP_TIMEOUT
				: LDAP_SUCCESS;

	s->binds += rc == LDAP_SUCCESS;
	pthread_mutex_unlock(&s->lock);
	return rc;
}

static void begin_pause(struct ldap_service *s)
{
	uint64_t pause_ms = s->has_worked ? TEST_BOUND("TIDEMARK_LDAP_PAUSE_MILLISECONDS",
						       SHORT_PAUSE_MILLISECONDS)
					  : LONG_PAUSE_MILLISECONDS;

	s->paused_until_ms = clock_boot_ms() + pause_ms;
	s->has_worked = false;
	log_error(
		"the LDAP directory refuses the service account; pausing so that it is not locked",
		LOG_U64("seconds", pause_ms / 1000),
		LOG_STR("hint", "check ldap.bind-dn and ldap.password-file, and restart"));
}

/* A bind that ends during a pause was sent before it, and changes nothing. */
void ldap_service_end_bind(struct ldap_service *s, int rc)
{
	pthread_mutex_lock(&s->lock);
	assert(s->binds > 0);
	s->binds--;
	if (rc == LDAP_SUCCESS && !has_pause(s))
		s->has_worked = true;
	else if (rc == LDAP_INVALID_CREDENTIALS && !has_pause(s))
		begin_pause(s);
	pthread_cond_broadcast(&s->bind_ended);
	pthread_mutex_unlock(&s->lock);
}
