#include "server/users/login_cache.h"

#include "storage/base/idna.h"
#include "storage/base/secret_code.h"

#include <assert.h>
#include <glib.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum { SECRETS_MAX = 4, PLACES_MAX = 8 };

struct secret {
	uint8_t mac[SECRET_CODE_BYTES];
	uint64_t right_ms; /* when it was said last; 0: there is none here */
	bool doubtful;
};

/* Where a secret was right. */
struct place {
	const struct secret *of; /* NULL: there is none here */
	uint64_t key, right_ms;
};

struct person {
	char *account, *called, *entry;
	bool mail_elsewhere;
	unsigned bans; /* enum login_ban */
	struct quota quota;
	char **groups;
	struct secret secrets[SECRETS_MAX];
	struct place places[PLACES_MAX];
	uint64_t there_ms; /* when it was said that he exists */
	GList link;        /* in `recent` */
};

struct login_cache {
	struct secret_key *key;
	uint64_t seed; /* of the hashes of places */
	uint64_t fresh_ms, down_ms;
	size_t entries;
	GHashTable *people; /* by account */
	GQueue recent;      /* the last one is the newest */
};

static void person_free(void *data)
{
	struct person *p = data;

	g_free(p->account);
	g_free(p->called);
	g_free(p->entry);
	g_strfreev(p->groups);
	g_free(p);
}

struct login_cache *login_cache_new(uint64_t fresh_ms, uint64_t down_ms, size_t entries)
{
	struct login_cache *c = g_new0(struct login_cache, 1);

	c->key = secret_key_new();
	if (RAND_bytes((unsigned char *)&c->seed, sizeof(c->seed)) != 1)
		abort(); /* without randomness nothing here is safe */
	c->fresh_ms = fresh_ms;
	c->down_ms = down_ms;
	c->entries = entries;
	c->people = g_hash_table_new_full(g_str_hash, g_str_equal, NULL, person_free);
	g_queue_init(&c->recent);
	return c;
}

void login_cache_free(struct login_cache **c)
{
	if (*c == NULL)
		return;
	g_hash_table_destroy((*c)->people);
	secret_key_free(&(*c)->key);
	g_free(*c);
	*c = NULL;
}

static void make_mac(const struct login_cache *c, struct span secret, uint8_t *mac)
{
	secret_code(c->key, secret, span_str(""), mac);
}

static struct secret *find_secret(const struct login_cache *c, struct person *p, struct span secret)
{
	uint8_t mac[SECRET_CODE_BYTES];

	make_mac(c, secret, mac);
	for (int i = 0; i < SECRETS_MAX; i++)
		if (p->secrets[i].right_ms != 0 &&
		    CRYPTO_memcmp(p->secrets[i].mac, mac, SECRET_CODE_BYTES) == 0)
			return &p->secrets[i];
	return NULL;
}

/* ---- places ---- */

static uint64_t place_key(const struct login_cache *c, const struct login *l)
{
	uint64_t seed = c->seed ^ (uint64_t)l->secured;

	return XXH64(l->address, strlen(l->address), XXH64(l->service, strlen(l->service), seed));
}

static struct place *find_place(struct person *p, const struct secret *s, uint64_t key)
{
	for (int i = 0; i < PLACES_MAX; i++)
		if (p->places[i].of == s && p->places[i].key == key)
			return &p->places[i];
	return NULL;
}

/* A new one takes a free place, else that of the oldest. */
static void note_place(struct person *p, struct secret *s, uint64_t key, uint64_t now_ms)
{
	struct place *to = find_place(p, s, key);

	if (to == NULL) {
		to = &p->places[0];
		for (int i = 1; i < PLACES_MAX; i++)
			if (p->places[i].right_ms < to->right_ms)
				to = &p->places[i];
	}
	*to = (struct place){ .of = s, .key = key, .right_ms = now_ms };
	s->right_ms = now_ms;
}

static void forget_places(struct person *p, const struct secret *s)
{
	for (int i = 0; i < PLACES_MAX; i++)
		if (p->places[i].of == s)
			p->places[i] = (struct place){ 0 };
}

static void forget_secret(struct person *p, struct secret *s)
{
	forget_places(p, s);
	*s = (struct secret){ 0 };
}

/* ---- what is remembered ---- */

static bool is_over(const struct login_cache *c, uint64_t since_ms, uint64_t now_ms)
{
	return since_ms == 0 || now_ms - since_ms >= MAX(c->down_ms, c->fresh_ms);
}

static bool has_password(const struct login_cache *c, const struct person *p, uint64_t now_ms)
{
	for (int i = 0; i < SECRETS_MAX; i++)
		if (!is_over(c, p->secrets[i].right_ms, now_ms))
			return true;
	return false;
}

enum cached login_cache_look(struct login_cache *c, const struct login *l, uint64_t now_ms,
			     struct login_said *ret)
{
	struct person *p = g_hash_table_lookup(c->people, l->account);
	const struct secret *s = NULL;

	if (p == NULL || p->called == NULL ||
	    (l->secret.at != NULL && login_cache_is_banned(c, p->called)))
		return CACHED_NOT;
	uint64_t since = p->there_ms;
	if (l->secret.at != NULL) {
		s = find_secret(c, p, l->secret);
		const struct place *at =
			s == NULL || s->doubtful ? NULL : find_place(p, s, place_key(c, l));
		since = at == NULL ? 0 : at->right_ms;
	}
	if (is_over(c, since, now_ms))
		return l->secret.at != NULL && s == NULL && has_password(c, p, now_ms)
			       ? CACHED_OTHER
			       : CACHED_NOT;
	*ret = (struct login_said){ p->called, p->mail_elsewhere, p->quota,
				    p->groups, p->entry,          now_ms - since };
	return now_ms - since < c->fresh_ms ? CACHED_FRESH : CACHED_OLD;
}

/* His, and he is the last to be forgotten. */
static struct person *take_person(struct login_cache *c, const char *account)
{
	struct person *p = g_hash_table_lookup(c->people, account);

	if (p != NULL) {
		g_queue_unlink(&c->recent, &p->link);
	} else {
		if (g_hash_table_size(c->people) >= c->entries) {
			struct person *oldest = g_queue_pop_head_link(&c->recent)->data;
			g_hash_table_remove(c->people, oldest->account);
		}
		p = g_new0(struct person, 1);
		p->account = g_strdup(account);
		p->link.data = p;
		g_hash_table_insert(c->people, p->account, p);
	}
	g_queue_push_tail_link(&c->recent, &p->link);
	return p;
}

static void doubt_all(struct person *p)
{
	for (int i = 0; i < SECRETS_MAX; i++)
		p->secrets[i].doubtful = true;
}

/* Where a new one goes: to a free place, else to that of the oldest. */
static struct secret *place_for_secret(struct person *p)
{
	struct secret *to = &p->secrets[0];

	for (int i = 0; i < SECRETS_MAX; i++)
		if (p->secrets[i].right_ms < to->right_ms)
			to = &p->secrets[i];
	return to;
}

void login_cache_right(struct login_cache *c, const struct login *l, const struct login_said *said,
		       uint64_t now_ms)
{
	struct person *p = take_person(c, l->account);
	char *name = g_strdup(said->account);

	/* Two people may log in by one name ("info"), and the password says who it is. */
	if (p->called != NULL && strcmp(p->called, name) != 0)
		doubt_all(p);
	/* A password that opened one entry must never open another with that name. */
	if (p->entry != NULL && said->entry != NULL && strcmp(p->entry, said->entry) != 0)
		doubt_all(p);
	if (said->entry != NULL) {
		g_free(p->entry);
		p->entry = g_strdup(said->entry);
	}
	g_free(p->called);
	p->called = name;
	p->mail_elsewhere = said->mail_elsewhere;
	p->quota = said->quota;
	g_strfreev(p->groups);
	p->groups = g_strdupv((char **)(uintptr_t)said->groups);
	p->there_ms = now_ms;
	if (l->secret.at == NULL)
		return;
	struct secret *s = find_secret(c, p, l->secret);
	if (s == NULL) {
		doubt_all(p);
		s = place_for_secret(p);
		forget_secret(p, s);
		make_mac(c, l->secret, s->mac);
	}
	if (s->doubtful) /* so are the other places */
		forget_places(p, s);
	s->doubtful = false;
	note_place(p, s, place_key(c, l), now_ms);
}

void login_cache_wrong(struct login_cache *c, const struct login *l)
{
	struct person *p = g_hash_table_lookup(c->people, l->account);
	struct secret *s = p == NULL || l->secret.at == NULL ? NULL : find_secret(c, p, l->secret);

	if (s != NULL)
		forget_secret(p, s);
	else if (p != NULL && l->secret.at == NULL)
		p->there_ms = 0;
}

void login_cache_block(struct login_cache *c, const char *account)
{
	struct person *p = g_hash_table_lookup(c->people, account);

	for (int i = 0; p != NULL && i < SECRETS_MAX; i++)
		forget_secret(p, &p->secrets[i]);
}

/* ---- bans ---- */

/* A directory may spell a name differently from the account that it opens. */
static char *name_for_ban(const char *account)
{
	g_autofree char *lower = g_utf8_validate(account, -1, NULL) ? g_utf8_strdown(account, -1)
								    : g_strdup(account);

	return idna_address_to_ascii(lower);
}

void login_cache_set_ban(struct login_cache *c, const char *account, enum login_ban ban,
			 bool applies)
{
	g_autofree char *name = name_for_ban(account);
	struct person *p = applies ? take_person(c, name) : g_hash_table_lookup(c->people, name);

	if (p != NULL)
		p->bans = applies ? p->bans | ban : p->bans & ~(unsigned)ban;
}

bool login_cache_is_banned(const struct login_cache *c, const char *account)
{
	g_autofree char *name = name_for_ban(account);
	const struct person *p = g_hash_table_lookup(c->people, name);

	return p != NULL && p->bans != 0;
}
