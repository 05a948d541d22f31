/* auth.c: what is one per process: GNU SASL, the pool, the throttle; what may be used where; new
 * passwords. An attempt stands in auth_attempt.c. */
#include "server/auth/auth_private.h"
#include "server/auth/auth_sizes.h"
#include "storage/base/base64.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/wipe.h"

#include <assert.h>
#include <glib.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <stdlib.h>

static const struct {
	const char *name;
	enum auth_mechanism bit;
} mechanisms[] = {
	{ "PLAIN", AUTH_PLAIN },
	{ "LOGIN", AUTH_LOGIN },
	{ "SCRAM-SHA-1", AUTH_SCRAM_SHA_1 },
	{ "SCRAM-SHA-256", AUTH_SCRAM_SHA_256 },
	{ "SCRAM-SHA-256-PLUS", AUTH_SCRAM_SHA_256_PLUS },
	{ "EXTERNAL", AUTH_EXTERNAL },
	{ "XOAUTH2", AUTH_XOAUTH2 },
	{ "OAUTHBEARER", AUTH_OAUTHBEARER },
};
enum { MECHANISMS = sizeof(mechanisms) / sizeof(mechanisms[0]), SECRET_BYTES = 32 };

const char *const auth_outcome_names[OUTCOMES] = {
	[AUTH_DONE] = "ok",
	[AUTH_FAILED] = "failed",
	[AUTH_NOT_ALLOWED] = "not-allowed",
	[AUTH_BLOCKED] = "blocked",
	[AUTH_EXPIRED] = "expired",
	[AUTH_UNAVAILABLE] = "unavailable",
	[AUTH_MALFORMED] = "malformed",
	[AUTH_CANCELLED] = "cancelled",
	[AUTH_UNSUPPORTED] = "unsupported",
	[AUTH_NEEDS_TLS] = "needs-tls",
	[AUTH_TOO_MANY] = "too-many",
};

/* ---- the process-wide part ---- */

static void register_metrics(struct auth *a, struct metrics *m)
{
	for (int i = 0; i < OUTCOMES; i++) {
		struct buf label = { 0 };
		metrics_label(&label, "outcome", span_str(auth_outcome_names[i]));
		buf_putc(&label, '\0');
		a->outcomes[i] = metrics_counter(m, "tidemark_auth_attempts_total", label.at,
						 "Finished authentication attempts, by `outcome`.");
		buf_free(&label);
	}
	workpool_measure(a->pool, m);
	workpool_measure(a->hashing, m);
	a->delayed = metrics_counter(
		m, "tidemark_auth_delayed_total", NULL,
		"Authentication attempts that were delayed because of earlier failures.");
	a->step_time = metrics_histogram(m, "tidemark_auth_step_seconds", NULL,
					 "CPU time of one step of an authentication.");
}

static int open_auth_pool(const char *name, unsigned threads, struct workpool **ret)
{
	return workpool_open(name, threads, (size_t)threads * AUTH_WAITING_PER_THREAD, ret);
}

int auth_create(const struct auth_options *o, struct auth **ret)
{
	struct auth *a = mem_zalloc(1, sizeof(*a));
	const struct auth_sizes sizes = auth_sizes_for(o->cores, o->memory_bytes);

	(void)pthread_mutex_init(&a->seen_lock, NULL);
	int rc = open_auth_pool("auth", sizes.threads, &a->pool);
	if (rc == OK)
		rc = open_auth_pool("auth-hashes", sizes.hash_threads, &a->hashing);
	if (rc == OK)
		rc = failure_log_open(&a->failures);
	a->gsasl = rc == OK ? sasl_context() : NULL;
	if (rc == OK && a->gsasl == NULL)
		rc = ERR_NO_MEMORY;
	if (rc < 0) {
		workpool_close(&a->pool);
		workpool_close(&a->hashing);
		failure_log_close(&a->failures);
		free(a);
		return rc;
	}
	if (RAND_bytes(a->import_key, sizeof(a->import_key)) != 1)
		abort();
	auth_set_secret(a, o->secret);
	a->masters = administrators_new();
	a->binding_problems = binding_problems_new();
	a->known = known_passwords_new(sizes.known_logins);
	a->last_logins = o->records_logins ? last_logins_new() : NULL;
	a->users = o->users;
	a->newcomers = o->newcomers;
	a->throttle =
		throttle_create(o->failure_delay_ms, o->failure_delay_max_ms, sizes.known_logins);
	a->names =
		throttle_create(o->failure_delay_ms, o->failure_delay_max_ms, sizes.known_logins);
	register_metrics(a, o->metrics);
	auth_reload(a, o);
	*ret = a;
	return OK;
}

void auth_stop(struct auth *a)
{
	if (a == NULL)
		return;
	workpool_close(&a->pool);
	workpool_close(&a->hashing);
}

void auth_free(struct auth **a)
{
	if (*a == NULL)
		return;
	auth_stop(*a);
	auth_set_seen(*a, NULL, 0);
	(void)pthread_mutex_destroy(&(*a)->seen_lock);
	throttle_free(&(*a)->throttle);
	throttle_free(&(*a)->names);
	administrators_free(&(*a)->masters);
	binding_problems_free(&(*a)->binding_problems);
	last_logins_free(&(*a)->last_logins);
	known_passwords_free(&(*a)->known);
	failure_log_close(&(*a)->failures);
	gsasl_done((*a)->gsasl);
	OPENSSL_cleanse(*a, sizeof(**a));
	free(*a);
	*a = NULL;
}

void auth_reload(struct auth *a, const struct auth_options *o)
{
	assert(o->iterations >= 1);
	atomic_store(&a->mechanisms, o->mechanisms);
	atomic_store(&a->plaintext_on_loopback, o->plaintext_on_loopback);
	atomic_store(&a->iterations, o->iterations);
	atomic_store(&a->min_password_length, o->min_password_length);
	administrators_set(a->masters, o->masters, o->master_count);
	atomic_store(&a->has_masters, o->master_count > 0);
	throttle_set(a->throttle, o->failure_delay_ms, o->failure_delay_max_ms);
	throttle_set(a->names, o->failure_delay_ms, o->failure_delay_max_ms);
}

/* ---- what unknown accounts look like ---- */

void auth_set_secret(struct auth *a, const uint8_t secret[static 32])
{
	for (int i = 0; i < 4; i++)
		atomic_store(&a->secret[i], be64_get(secret + i * 8));
}

void auth_sign(const struct auth *a, const char *purpose, struct span what, uint8_t ret[static 32])
{
	uint8_t secret[SECRET_BYTES];
	struct buf text = { 0 };

	for (int i = 0; i < 4; i++)
		be64_put(secret + i * 8, atomic_load(&a->secret[i]));
	buf_put(&text, purpose, strlen(purpose) + 1);
	buf_put_span(&text, what);
	if (HMAC(EVP_sha256(), secret, SECRET_BYTES, (const unsigned char *)text.at, text.bytes,
		 ret, NULL) == NULL)
		abort();
	OPENSSL_cleanse(secret, sizeof(secret));
	buf_free(&text);
}

void auth_set_session_key(struct auth *a, const uint8_t key[static 32])
{
	for (int i = 0; i < 4; i++)
		atomic_store(&a->session_key[i], be64_get(key + i * 8));
}

void auth_sign_session(const struct auth *a, const char *purpose, struct span what,
		       uint8_t ret[static 32])
{
	static const uint8_t none[SECRET_BYTES];
	uint8_t key[SECRET_BYTES], code[32];

	for (int i = 0; i < 4; i++)
		be64_put(key + i * 8, atomic_load(&a->session_key[i]));
	auth_sign(a, purpose, what, code);
	if (CRYPTO_memcmp(key, none, sizeof(key)) == 0)
		memcpy(ret, code, sizeof(code));
	else if (HMAC(EVP_sha256(), key, SECRET_BYTES, code, sizeof(code), ret, NULL) == NULL)
		abort();
	OPENSSL_cleanse(key, sizeof(key));
	OPENSSL_cleanse(code, sizeof(code));
}

/* The one that takes longest to refuse, if there is such a one: few may, and would stand out. */
static const struct auth_seen *slowest(const struct auth_seen *seen, size_t count)
{
	const struct auth_seen *most = NULL;

	for (size_t i = 0; i < count; i++)
		if (seen[i].apps > (most == NULL ? 0 : most->apps))
			most = &seen[i];
	return most;
}

/* Whom the i-th kind of unknown accounts is like. Some look like new accounts in any case: so do
 * those that are made from now on. */
static struct auth_seen kind_of(size_t i, const struct auth_seen *seen, size_t count)
{
	const struct auth_seen *most = i == SCRAM_SEEN - 1 ? slowest(seen, count) : NULL;

	if (most != NULL)
		return *most;
	if (count == 0 || i % SCRAM_SEEN_NEW == 0)
		return (struct auth_seen){ 0 };
	return seen[(2 * i + 1) * count / (2 * SCRAM_SEEN)];
}

void auth_set_seen(struct auth *a, const struct auth_seen *seen, size_t count)
{
	(void)pthread_mutex_lock(&a->seen_lock);
	for (size_t i = 0; i < SCRAM_SEEN; i++) {
		struct auth_seen like = kind_of(i, seen, count);

		atomic_store(&a->seen_iterations[i], like.iterations);
		g_free(a->seen[i].hash);
		g_free(a->seen[i].app);
		a->seen[i].hash = g_strdup(like.hash);
		a->seen[i].app = g_strdup(like.app);
		a->seen[i].apps = like.apps;
	}
	(void)pthread_mutex_unlock(&a->seen_lock);
}

/* Which one of seen[] it is like. */
static unsigned unknown_like(const struct auth *a, struct span name,
			     uint8_t secret[static SECRET_BYTES])
{
	for (int i = 0; i < 4; i++)
		be64_put(secret + i * 8, atomic_load(&a->secret[i]));
	return scram_unknown_like(span_of(secret, SECRET_BYTES), name);
}

/* Another name than any account's, so that nothing else goes with it. */
bool auth_pretends_one(const struct auth *a, struct span name)
{
	uint8_t secret[SECRET_BYTES];
	struct buf other = { 0 };

	buf_putc(&other, '/');
	buf_put_span(&other, name);
	unsigned like = unknown_like(a, buf_span(&other), secret);
	buf_free(&other);
	OPENSSL_cleanse(secret, sizeof(secret));
	return like % 2 == 0;
}

void auth_unknown_hashes(struct auth *a, struct span name, struct password_check *ret)
{
	uint8_t secret[SECRET_BYTES];
	unsigned like = unknown_like(a, name, secret);

	OPENSSL_cleanse(secret, sizeof(secret));
	(void)pthread_mutex_lock(&a->seen_lock);
	password_check_pretend(ret, a->seen[like].hash, a->seen[like].app, a->seen[like].apps);
	(void)pthread_mutex_unlock(&a->seen_lock);
}

void auth_set_kind(const struct auth *a, struct password_check *c)
{
	c->known = a->known;
	c->iterations = atomic_load(&a->iterations);
	c->sha_1 = (atomic_load(&a->mechanisms) & AUTH_SCRAM_SHA_1) != 0;
}

void auth_unknown(const struct auth *a, enum scram_hash h, struct span name,
		  struct scram_verifier *ret)
{
	uint8_t secret[SECRET_BYTES];
	unsigned like = unknown_like(a, name, secret);
	uint32_t iterations = atomic_load(&a->seen_iterations[like]);

	if (iterations == 0)
		iterations = atomic_load(&a->iterations);
	scram_unknown(h, span_of(secret, sizeof(secret)), name, iterations, ret);
	OPENSSL_cleanse(secret, sizeof(secret));
}

/* ---- what may be used here ---- */

/* A password must not be seen on its way, nor the mail that is read after any login. */
bool auth_needs_tls(const struct auth *a, const struct auth_peer *p, enum auth_mechanism m)
{
	if (p->encrypted)
		return false;
	if (m == AUTH_PLAIN || m == AUTH_LOGIN || m == AUTH_XOAUTH2 || m == AUTH_OAUTHBEARER)
		return !p->loopback || !atomic_load(&a->plaintext_on_loopback);
	return !p->loopback;
}

bool auth_allows_plaintext(const struct auth *a, const struct auth_peer *p)
{
	return (atomic_load(&a->mechanisms) & (AUTH_PLAIN | AUTH_LOGIN)) != 0 &&
	       !auth_needs_tls(a, p, AUTH_PLAIN);
}

void auth_put_binding(const struct auth_peer *p, enum tls_binding kind, struct buf *out)
{
	struct buf raw = { 0 };

	if (p->tls != NULL && tls_stream_binding(p->tls, kind, &raw) == OK && raw.bytes != 0) {
		base64_put(out, buf_span(&raw));
		buf_putc(out, '\0');
	}
	buf_free(&raw);
}

static bool has_binding(const struct auth_peer *p)
{
	struct buf out = { 0 };

	auth_put_binding(p, TLS_BINDING_EXPORTER, &out);
	if (out.bytes == 0)
		auth_put_binding(p, TLS_BINDING_UNIQUE, &out);
	bool has = out.bytes != 0;
	buf_free(&out);
	return has;
}

static bool has_identity(const struct auth_peer *p)
{
	struct buf out = { 0 };
	bool has = p->tls != NULL && tls_stream_identity(p->tls, &out) == OK;

	buf_free(&out);
	return has;
}

bool auth_offered(const struct auth *a, const struct auth_peer *p, enum auth_mechanism m)
{
	if ((atomic_load(&a->mechanisms) & (unsigned)m) == 0 || auth_needs_tls(a, p, m))
		return false;
	if (m == AUTH_SCRAM_SHA_256_PLUS)
		return has_binding(p);
	if (m == AUTH_XOAUTH2 || m == AUTH_OAUTHBEARER)
		return a->users != NULL && users_know(a->users, USERS_TOKEN);
	return m != AUTH_EXTERNAL || has_identity(p);
}

bool auth_has_external_server(const struct auth *a)
{
	return a->users != NULL &&
	       (users_know(a->users, USERS_PASSWORD) || users_know(a->users, USERS_TOKEN));
}

struct users *auth_address_directory(const struct auth *a)
{
	return a->users != NULL && users_know(a->users, USERS_ADDRESS) ? a->users : NULL;
}

struct users *auth_newcomers(const struct auth *a)
{
	return a->newcomers ? a->users : NULL;
}

void auth_put_mechanisms(const struct auth *a, const struct auth_peer *p, const char *before,
			 struct buf *out)
{
	for (size_t i = 0; i < MECHANISMS; i++)
		if (auth_offered(a, p, mechanisms[i].bit))
			buf_printf(out, "%s%s", before, mechanisms[i].name);
}

const char *auth_mechanism_name(struct span name, enum auth_mechanism *ret)
{
	for (size_t i = 0; i < MECHANISMS; i++) {
		if (!span_is(name, mechanisms[i].name))
			continue;
		*ret = mechanisms[i].bit;
		return mechanisms[i].name;
	}
	return NULL;
}

void auth_allow_import(const struct auth *a, struct span account, account_id id,
		       uint64_t credentials, struct buf *out)
{
	import_secret_put(a->import_key, account, (struct import_grant){ id, credentials },
			  clock_boot_ms(), out);
}

bool auth_is_master(const struct auth *a, const char *account)
{
	return administrators_has(a->masters, account);
}

/* ---- new passwords ---- */

unsigned auth_min_password_length(const struct auth *a)
{
	return atomic_load(&a->min_password_length);
}

struct making {
	struct job job;
	struct buf password;
	uint32_t iterations;
	bool sha_1;
	void (*done)(void *data, int err, const struct scram_verifiers *v);
	void *data;
};

static void making_end(struct making *m, int err, const struct scram_verifiers *v)
{
	m->done(m->data, err, v);
	buf_wipe(&m->password);
	free(m);
}

static void making_run(struct job *j, unsigned worker)
{
	struct making *m = (struct making *)((char *)j - offsetof(struct making, job));
	struct scram_verifiers v;
	(void)worker;

	int rc = scram_make_verifiers(buf_span(&m->password), m->iterations, m->sha_1, &v);
	making_end(m, rc, rc == OK ? &v : NULL);
}

static void making_dropped(struct job *j)
{
	making_end((struct making *)((char *)j - offsetof(struct making, job)), ERR_CLOSED, NULL);
}

int auth_make_verifiers(struct auth *a, struct span password,
			void (*done)(void *data, int err, const struct scram_verifiers *v),
			void *data)
{
	struct making *m = mem_zalloc(1, sizeof(*m));

	*m = (struct making){ .job = { .run = making_run, .drop = making_dropped },
			      .iterations = atomic_load(&a->iterations),
			      .sha_1 = (atomic_load(&a->mechanisms) & AUTH_SCRAM_SHA_1) != 0,
			      .done = done,
			      .data = data };
	buf_put_span(&m->password, password);
	int rc = workpool_offer(a->pool, &m->job);
	if (rc < 0) {
		buf_wipe(&m->password);
		free(m);
	}
	return rc;
}
