/* login_cache.h: logins that another server has allowed, so that it is not asked each time, and not
 * at all while it does not answer.
 *
 * A password that is new for its account puts the others into doubt, since it may replace them:
 * each is asked for again, and is worth nothing while nobody answers. So a changed password ends
 * what was remembered, and several that are valid side by side stay.
 *
 * A password counts for the places where it was right, each a service and an address: the other
 * server may allow some and refuse others.
 *
 * Secrets are kept as HMACs under a key that dies with the process. The table is bounded: who has
 * not been here for longest goes first. Thread: one. */
#ifndef SERVER_USERS_LOGIN_CACHE_H
#define SERVER_USERS_LOGIN_CACHE_H

#include "storage/base/bytes.h"
#include "storage/base/quota.h"

#include <stdbool.h>
#include <stdint.h>

struct login_cache;

/* Right for `fresh_ms`; for `down_ms` if nobody answers. Never NULL. */
struct login_cache *login_cache_new(uint64_t fresh_ms, uint64_t down_ms, size_t entries);
/* Accepts NULL, leaves NULL. */
void login_cache_free(struct login_cache **c);

struct login {
	const char *account;
	struct span secret; /* at == NULL: does the account exist? The rest is nothing then */
	const char *service, *address;
	int64_t secured; /* as in struct users_question */
};

enum cached {
	CACHED_NOT,
	CACHED_OTHER, /* another password of the account was right lately */
	CACHED_OLD,
	CACHED_FRESH
};
struct login_said {
	const char *account; /* how the server calls it */
	bool mail_elsewhere; /* users.h */
	struct quota quota;  /* likewise */
	char *const *groups; /* likewise */
	const char *entry;   /* likewise */
	uint64_t age_ms;     /* only from login_cache_look() */
};
/* *ret, of the last two; valid until the next change. */
enum cached login_cache_look(struct login_cache *c, const struct login *l, uint64_t now_ms,
			     struct login_said *ret);
void login_cache_right(struct login_cache *c, const struct login *l, const struct login_said *said,
		       uint64_t now_ms);
/* It is refused, here and everywhere. */
void login_cache_wrong(struct login_cache *c, const struct login *l);
/* The account may not log in: forget all its passwords. */
void login_cache_block(struct login_cache *c, const char *account);

/* The reasons for which an account may not log in with any credential. */
enum login_ban { LOGIN_BAN_DISABLED = 1, LOGIN_BAN_REMOVED = 2 };
/* Records whether the reason applies to the account, as the server calls it. While one does, no
 * cached password opens the account, under any of its login names. */
void login_cache_set_ban(struct login_cache *c, const char *account, enum login_ban ban,
			 bool applies);
bool login_cache_is_banned(const struct login_cache *c, const char *account);

#endif
