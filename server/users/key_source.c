/* key_source.c: the public keys of an OAuth service, from its URL (JWKS, RFC 7517). They are
 * fetched at the beginning, each day, and when a token names one that is not there, but not all the
 * time: anybody can send such tokens. While nobody answers, the old keys count. */
#include "server/users/users_private.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"

#include <glib.h>

enum { KEYS_DAY_MILLISECONDS = 24 * 3600 * 1000 };

struct key_source {
	struct users *users;
	CURLM *multi;
	const struct users_options *options;

	struct token_keys *keys; /* NULL: there are none yet */
	uint64_t fetched_ms;     /* when they were */
	uint64_t asked_ms;       /* when the last transfer began */
	bool was_asked, failed;  /* failed: the last one has, */
	bool told;               /* and the log says so */
	CURL *running;           /* NULL: none is */
	struct buf answer;       /* of it */
	struct ask *waiting;     /* for it */
};

struct key_source *key_source_new(struct users *u, CURLM *multi, const struct users_options *o)
{
	struct key_source *k = g_new0(struct key_source, 1);

	*k = (struct key_source){ .users = u, .multi = multi, .options = o };
	return k;
}

static void end_transfer(struct key_source *k)
{
	if (k->running == NULL)
		return;
	curl_multi_remove_handle(k->multi, k->running);
	curl_easy_cleanup(k->running);
	buf_free(&k->answer);
	k->running = NULL;
}

void key_source_free(struct key_source **k)
{
	if (*k == NULL)
		return;
	end_transfer(*k);
	token_keys_free(&(*k)->keys);
	g_free(*k);
	*k = NULL;
}

/* ---- fetching ---- */

static bool may_fetch(const struct key_source *k, uint64_t now)
{
	return k->running == NULL &&
	       (!k->was_asked || now - k->asked_ms >= k->options->keys_again_ms);
}

static void fetch(struct key_source *k, uint64_t now)
{
	CURL *easy = curl_easy_init();

	k->asked_ms = now;
	k->was_asked = true;
	k->failed = true; /* until it has succeeded */
	if (easy == NULL)
		return;
	k->running = easy;
	http_prepare(easy, k->options->keys_url, k->options->token_ca, k->options->timeout_ms,
		     &k->answer);
	curl_multi_add_handle(k->multi, easy);
}

void key_source_run(struct key_source *k)
{
	uint64_t now = clock_boot_ms();

	if (may_fetch(k, now) && (k->keys == NULL || now - k->fetched_ms >= KEYS_DAY_MILLISECONDS))
		fetch(k, now);
}

/* ---- questions ---- */

/* False: newer keys might say something else. */
static bool answer(struct key_source *k, struct ask *q)
{
	char *name = token_check(k->keys, k->options, q->secret.at, &q->answer);
	bool sure = name != NULL || !token_has_other_key(k->keys, q->secret.at);

	if (sure)
		users_answer(k->users, q, name == NULL ? USERS_NO : USERS_YES, name);
	g_free(name);
	return sure;
}

static void give_up(struct key_source *k, struct ask *q)
{
	if (k->failed)
		users_unanswered(k->users, q, false);
	else
		users_answer(k->users, q, USERS_NO, NULL);
}

void key_source_start(struct key_source *k, struct ask *q)
{
	uint64_t now = clock_boot_ms();

	if (answer(k, q))
		return;
	if (may_fetch(k, now))
		fetch(k, now);
	if (k->running == NULL) {
		give_up(k, q);
		return;
	}
	q->next = k->waiting;
	k->waiting = q;
}

/* ---- what comes back ---- */

/* Once a minute would be too much of it. */
static void tell(struct key_source *k, CURLcode rc, long status)
{
	if (!k->told)
		log_warn("cannot fetch the keys for access tokens",
			 LOG_STR("url", k->options->keys_url),
			 LOG_STR("why",
				 rc != CURLE_OK
					 ? http_why(k->running, rc)
					 : "it is no JWKS with public keys; " TOKEN_KEY_KINDS),
			 LOG_I64("status", status));
	k->told = true;
}

static void take_keys(struct key_source *k, CURLcode rc, long status)
{
	struct token_keys *keys = rc == CURLE_OK && status == 200
					  ? token_keys_take(buf_span(&k->answer), true)
					  : NULL;

	if (keys == NULL) {
		tell(k, rc, status);
		return;
	}
	if (k->keys == NULL || k->told)
		log_info("fetched the keys for access tokens",
			 LOG_STR("url", k->options->keys_url));
	token_keys_free(&k->keys);
	k->keys = keys;
	k->fetched_ms = clock_boot_ms();
	k->failed = k->told = false;
}

bool key_source_ended(struct key_source *k, CURL *easy, CURLcode rc)
{
	struct ask *next;
	long status = 0;

	if (easy != k->running)
		return false;
	curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
	take_keys(k, rc, status);
	end_transfer(k);
	struct ask *q = k->waiting;
	k->waiting = NULL;
	for (; q != NULL; q = next) {
		next = q->next;
		if (!answer(k, q))
			give_up(k, q);
	}
	return true;
}

void key_source_stop(struct key_source *k)
{
	if (k->running != NULL)
		(void)key_source_ended(k, k->running, CURLE_ABORTED_BY_CALLBACK);
}
