/* seal.c: keys, frames, and the windows that a frame passes only once (seal.h).
 *
 *   SE1  a key seals in one direction of one session, and the session's counter never falls, so no
 *        (key, nonce) is used twice.
 *   SE2  a counter enters the replay window only after its frame has opened: a forged frame cannot
 *        make a true one look like a replay.
 *   SE3  nothing of a header is acted upon, beyond dropping it, before its frame has opened. */
#include "replication/transport/seal.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <nettle/gcm.h>
#include <nettle/memops.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>

enum {
	FRAME_MAGIC = 0x546d4631, /* "TmF1" */
	COMPACT_MARK = 0x80,      /* in the first byte, where the magic does not have it */
	COMPACT_COUNTER_BITS = 56,
	GCM_NONCE_BYTES = 12,
	LABEL_MAX_BYTES = 96,
	SHORT_FRAME_MAX_BYTES = 16 * 1024, /* a busy loop finds OpenSSL's code out of its cache */
};

static_assert(SEAL_HEADER_BYTES == 4 + 1 + 1 + 1 + 1 + 8 + 4 + 4 + 4 + 8 + 8, "the layout");
static_assert(SEAL_COMPACT_HEADER_BYTES == 1 + 4 + 4 + 4 + COMPACT_COUNTER_BITS / 8, "the layout");
static_assert(SEAL_NONCE_BYTES == 8 + 8, "a salt stands where session and counter do");

/* AES-256-GCM with one key. OpenSSL is faster for each byte, and Nettle for each frame. */
struct cipher {
	EVP_CIPHER_CTX *for_long;
	struct gcm_aes256_ctx for_short;
};

/* The two directions of a session under one cluster key. */
struct session_keys {
	uint32_t id; /* of the cluster key */
	struct cipher *seal;
	struct cipher *open;
};

struct seal_session {
	struct seal_session_facts facts;
	uint64_t name;
	uint64_t counter; /* of the last frame that was sealed */
	struct replay_window window;
	struct session_keys keys[SEAL_KEYS_MAX]; /* derived when they are first needed */
};

/* ---- keys ---- */

/* HKDF with SHA-256. False: OpenSSL failed, which only a broken installation makes it do. */
static bool hkdf(const uint8_t key[SEAL_KEY_BYTES], struct span salt, struct span label,
		 uint8_t *ret, size_t bytes)
{
	EVP_KDF *kdf = EVP_KDF_fetch(NULL, "HKDF", NULL);
	EVP_KDF_CTX *ctx = kdf == NULL ? NULL : EVP_KDF_CTX_new(kdf);
	char digest[] = "SHA256";
	uint8_t ikm[SEAL_KEY_BYTES], s[2 * SEAL_NONCE_BYTES], info[LABEL_MAX_BYTES];

	assert(salt.bytes <= sizeof(s) && label.bytes <= sizeof(info));
	memcpy(ikm, key, sizeof(ikm)); /* OpenSSL's parameters are not const */
	memcpy(s, salt.at, salt.bytes);
	memcpy(info, label.at, label.bytes);
	OSSL_PARAM params[] = {
		OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest, 0),
		OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, ikm, sizeof(ikm)),
		OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_SALT, s, salt.bytes),
		OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, info, label.bytes),
		OSSL_PARAM_construct_end(),
	};
	bool good = ctx != NULL && EVP_KDF_derive(ctx, ret, bytes, params) == 1;

	OPENSSL_cleanse(ikm, sizeof(ikm));
	EVP_KDF_CTX_free(ctx);
	EVP_KDF_free(kdf);
	return good;
}

/* What every label says: purpose, lane, sender, receiver. */
static void label_begin(struct buf *label, const char *purpose, uint8_t lane, node_id from,
			node_id to)
{
	uint8_t ids[1 + 4 + 4];

	ids[0] = lane;
	be32_put(ids + 1, from.v);
	be32_put(ids + 5, to.v);
	buf_puts(label, purpose);
	buf_put(label, ids, sizeof(ids));
}

static bool derive(const uint8_t cluster_key[SEAL_KEY_BYTES], struct span salt, struct buf *label,
		   uint8_t ret[SEAL_KEY_BYTES])
{
	bool good = hkdf(cluster_key, salt, buf_span(label), ret, SEAL_KEY_BYTES);

	buf_free(label);
	return good;
}

void seal_keys_set(struct seal_keys *ret, const uint8_t seals[SEAL_KEY_BYTES],
		   const uint8_t also[SEAL_KEY_BYTES])
{
	const uint8_t *given[SEAL_KEYS_MAX] = { seals, also };

	*ret = (struct seal_keys){ .count = also == NULL ? 1 : 2 };
	for (unsigned i = 0; i < ret->count; i++) {
		uint8_t id[4];

		memcpy(ret->at[i].key, given[i], SEAL_KEY_BYTES);
		if (!hkdf(given[i], span_of("", 0), span_str("tidemark key id"), id, sizeof(id)))
			abort();
		ret->at[i].id = be32_get(id);
	}
}

static const uint8_t *key_by_id(const struct seal_keys *keys, uint32_t id)
{
	for (unsigned i = 0; i < keys->count; i++)
		if (keys->at[i].id == id)
			return keys->at[i].key;
	return NULL;
}

uint64_t seal_cluster(const char *uuid)
{
	uint8_t digest[EVP_MAX_MD_SIZE];

	if (EVP_Digest(uuid, strlen(uuid), digest, NULL, EVP_sha256(), NULL) != 1)
		abort();
	return be64_get(digest);
}

bool boot_id_parse(const char *hex, struct boot_id *ret)
{
	struct boot_id id;

	if (strlen(hex) != 2 * sizeof(id.b))
		return false;
	for (size_t i = 0; i < sizeof(id.b); i++) {
		int high = hex_digit(hex[2 * i]), low = hex_digit(hex[2 * i + 1]);

		if (high < 0 || low < 0)
			return false;
		id.b[i] = (uint8_t)(high << 4 | low);
	}
	*ret = id;
	return true;
}

/* ---- the header ---- */

static struct frame_header header_read(const uint8_t *at)
{
	return (struct frame_header){
		.version = at[4],
		.kind = (enum frame_kind)at[5],
		.lane = at[6],
		.cluster = be64_get(at + 8),
		.from = { be32_get(at + 16) },
		.to = { be32_get(at + 20) },
		.key = be32_get(at + 24),
		.session = be64_get(at + 28),
		.counter = be64_get(at + 36),
	};
}

void frame_header_put(uint8_t out[static SEAL_HEADER_BYTES], const struct frame_header *h)
{
	be32_put(out, FRAME_MAGIC);
	out[4] = h->version;
	out[5] = (uint8_t)h->kind;
	out[6] = h->lane;
	out[7] = 0;
	be64_put(out + 8, h->cluster);
	be32_put(out + 16, h->from.v);
	be32_put(out + 20, h->to.v);
	be32_put(out + 24, h->key);
	be64_put(out + 28, h->session);
	be64_put(out + 36, h->counter);
	struct frame_header back = header_read(out); /* pair: what we write, a reader can read */
	assert(back.counter == h->counter && back.key == h->key && back.kind == h->kind);
}

static size_t header_bytes(bool is_compact)
{
	return is_compact ? SEAL_COMPACT_HEADER_BYTES : SEAL_HEADER_BYTES;
}

static void compact_header_put(uint8_t out[static SEAL_COMPACT_HEADER_BYTES],
			       const struct frame_header *h)
{
	assert(h->lane < COMPACT_MARK && h->counter >> COMPACT_COUNTER_BITS == 0);
	out[0] = COMPACT_MARK | h->lane;
	be32_put(out + 1, h->from.v);
	be32_put(out + 5, h->key);
	be64_put(out + 12, h->counter); /* the session overwrites its first byte, which is 0 */
	be32_put(out + 9, (uint32_t)h->session);
}

static bool is_compact_frame(struct span frame)
{
	return frame.bytes >= SEAL_COMPACT_HEADER_BYTES + SEAL_TAG_BYTES &&
	       ((uint8_t)frame.at[0] & COMPACT_MARK) != 0;
}

static bool is_full_frame(struct span frame)
{
	return frame.bytes >= SEAL_OVERHEAD_BYTES &&
	       be32_get((const uint8_t *)frame.at) == FRAME_MAGIC;
}

static enum peer_drop compact_header_get(const struct seal_end *e, const uint8_t *at,
					 struct frame_header *ret)
{
	if (at[0] != (COMPACT_MARK | e->lane))
		return DROP_STRANGER;
	*ret = (struct frame_header){
		.is_compact = true,
		.kind = FRAME_DATA,
		.lane = e->lane,
		.from = { be32_get(at + 1) },
		.key = be32_get(at + 5),
		.session = be32_get(at + 9),
		.counter = be64_get(at + 12) & ((UINT64_C(1) << COMPACT_COUNTER_BITS) - 1),
	};
	return key_by_id(&e->keys, ret->key) == NULL ? DROP_UNKNOWN_KEY : DROP_NONE;
}

unsigned frame_channel(struct span frame)
{
	const uint8_t *at = (const uint8_t *)frame.at;

	if (is_compact_frame(frame))
		return (unsigned)(at[0] - COMPACT_MARK) >> SEAL_LANE_BITS;
	return is_full_frame(frame) ? (unsigned)header_read(at).lane >> SEAL_LANE_BITS : 0;
}

enum peer_drop frame_header_get(const struct seal_end *e, struct span frame,
				struct frame_header *ret)
{
	const uint8_t *at = (const uint8_t *)frame.at;

	*ret = (struct frame_header){ 0 };
	if (is_compact_frame(frame))
		return compact_header_get(e, at, ret);
	if (!is_full_frame(frame))
		return DROP_STRANGER;
	*ret = header_read(at);
	if (ret->cluster != e->cluster)
		return DROP_OTHER_CLUSTER;
	if (ret->version + 1 < e->version || ret->version > e->version + 1)
		return DROP_VERSION;
	if (at[5] < FRAME_DATA || at[5] > FRAME_CONFIRM || at[7] != 0)
		return DROP_STRANGER;
	if (ret->to.v != e->self.v || ret->from.v == e->self.v || ret->lane != e->lane)
		return DROP_MISDIRECTED;
	if (key_by_id(&e->keys, ret->key) == NULL)
		return DROP_UNKNOWN_KEY;
	return DROP_NONE;
}

static struct frame_header header_for(const struct seal_end *e, node_id to, enum frame_kind kind)
{
	return (struct frame_header){
		.version = e->version,
		.kind = kind,
		.lane = e->lane,
		.cluster = e->cluster,
		.from = e->self,
		.to = to,
		.key = e->keys.at[0].id,
	};
}

/* ---- GCM ---- */

/* Begins a frame, whose header is authenticated. The context has its key. */
static bool gcm_begin(EVP_CIPHER_CTX *ctx, uint64_t counter, const uint8_t *header, size_t bytes)
{
	uint8_t nonce[GCM_NONCE_BYTES] = { 0 };
	int n;

	be64_put(nonce + 4, counter);
	return EVP_CipherInit_ex(ctx, NULL, NULL, NULL, nonce, -1) == 1 &&
	       EVP_CipherUpdate(ctx, NULL, &n, header, (int)bytes) == 1;
}

static bool gcm_add(EVP_CIPHER_CTX *ctx, uint8_t *to, struct span from)
{
	int n;

	return from.bytes == 0 ||
	       EVP_CipherUpdate(ctx, to, &n, (const uint8_t *)from.at, (int)from.bytes) == 1;
}

size_t seal_frame_bytes(const struct frame_contents *c)
{
	return header_bytes(c->is_compact) + c->head.bytes + c->tail.bytes + SEAL_TAG_BYTES;
}

/* Encrypts or decrypts a short frame, and computes its tag. */
static void gcm_short(struct gcm_aes256_ctx *ctx, bool seal, uint64_t counter, struct span from,
		      uint8_t *frame, size_t header, uint8_t tag[static SEAL_TAG_BYTES])
{
	uint8_t nonce[GCM_NONCE_BYTES] = { 0 };

	be64_put(nonce + 4, counter);
	gcm_aes256_set_iv(ctx, sizeof(nonce), nonce);
	gcm_aes256_update(ctx, header, frame);
	if (seal)
		gcm_aes256_encrypt(ctx, from.bytes, frame + header, (const uint8_t *)from.at);
	else
		gcm_aes256_decrypt(ctx, from.bytes, frame + header, (const uint8_t *)from.at);
	gcm_aes256_digest(ctx, SEAL_TAG_BYTES, tag);
}

/* Writes the encrypted contents and the tag after the header, which `frame` has already. */
static bool gcm_seal(struct cipher *cipher, uint64_t counter, const struct frame_contents *c,
		     uint8_t *frame)
{
	uint8_t *head = frame + header_bytes(c->is_compact), *tail = head + c->head.bytes;
	uint8_t *tag = tail + c->tail.bytes;
	EVP_CIPHER_CTX *ctx = cipher->for_long;
	int n;

	if (c->tail.bytes == 0 && c->head.bytes <= SHORT_FRAME_MAX_BYTES) {
		gcm_short(&cipher->for_short, true, counter, c->head, frame,
			  header_bytes(c->is_compact), tag);
		return true;
	}
	return gcm_begin(ctx, counter, frame, header_bytes(c->is_compact)) &&
	       gcm_add(ctx, head, c->head) && gcm_add(ctx, tail, c->tail) &&
	       EVP_CipherFinal_ex(ctx, tag, &n) == 1 &&
	       EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_GET_TAG, SEAL_TAG_BYTES, tag) == 1;
}

/* Decrypts the `bytes` between header and tag in place. Returns true if the frame is genuine. */
static bool gcm_open(struct cipher *cipher, uint64_t counter, uint8_t *frame, size_t header,
		     size_t bytes)
{
	uint8_t *plain = frame + header, *tag = plain + bytes, expected[SEAL_TAG_BYTES];
	EVP_CIPHER_CTX *ctx = cipher->for_long;
	int n;

	if (bytes <= SHORT_FRAME_MAX_BYTES) {
		gcm_short(&cipher->for_short, false, counter, span_of(plain, bytes), frame, header,
			  expected);
		return memeql_sec(expected, tag, SEAL_TAG_BYTES) != 0;
	}
	return gcm_begin(ctx, counter, frame, header) &&
	       gcm_add(ctx, plain, span_of(plain, bytes)) &&
	       EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_SET_TAG, SEAL_TAG_BYTES, tag) == 1 &&
	       EVP_CipherFinal_ex(ctx, tag, &n) == 1;
}

static struct cipher *cipher_new(const uint8_t key[SEAL_KEY_BYTES], bool seal)
{
	struct cipher *c = mem_alloc(sizeof(*c));

	c->for_long = EVP_CIPHER_CTX_new();
	if (c->for_long == NULL ||
	    EVP_CipherInit_ex(c->for_long, EVP_aes_256_gcm(), NULL, key, NULL, seal) != 1)
		abort();
	gcm_aes256_set_key(&c->for_short, key);
	return c;
}

/* Accepts NULL. */
static void cipher_free(struct cipher *c)
{
	if (c == NULL)
		return;
	EVP_CIPHER_CTX_free(c->for_long);
	OPENSSL_cleanse(c, sizeof(*c));
	free(c);
}

/* ---- hello ---- */

/* A context for one hello: its key comes from the salt in its header. */
static struct cipher *hello_cipher(const struct seal_end *e, const struct frame_header *h,
				   bool seal)
{
	uint8_t salt[SEAL_NONCE_BYTES], key[SEAL_KEY_BYTES];
	struct buf label = { 0 };

	be64_put(salt, h->session);
	be64_put(salt + 8, h->counter);
	label_begin(&label, "tidemark hello", h->lane, h->from, h->to);
	if (!derive(key_by_id(&e->keys, h->key), span_of(salt, sizeof(salt)), &label, key))
		return NULL;
	struct cipher *ctx = cipher_new(key, seal);
	OPENSSL_cleanse(key, sizeof(key));
	return ctx;
}

int seal_hello(const struct seal_end *e, node_id to, enum frame_kind kind,
	       const uint8_t salt[static SEAL_NONCE_BYTES], struct span plain, struct buf *out)
{
	struct frame_header h = header_for(e, to, kind);
	struct frame_contents c = { .head = plain };

	h.session = be64_get(salt);
	h.counter = be64_get(salt + 8);
	buf_reserve(out, seal_frame_bytes(&c));
	uint8_t *frame = (uint8_t *)out->at + out->bytes;
	out->bytes += seal_frame_bytes(&c);
	frame_header_put(frame, &h);
	struct cipher *ctx = hello_cipher(e, &h, true);
	bool good = ctx != NULL && gcm_seal(ctx, 0, &c, frame);
	cipher_free(ctx);
	return good ? OK : ERR_IO;
}

enum peer_drop seal_open_hello(const struct seal_end *e, const struct frame_header *h,
			       uint8_t *frame, size_t bytes, struct span *ret)
{
	size_t plain = bytes - SEAL_OVERHEAD_BYTES;
	struct cipher *ctx = hello_cipher(e, h, false);
	bool good = ctx != NULL && gcm_open(ctx, 0, frame, SEAL_HEADER_BYTES, plain);

	cipher_free(ctx);
	if (!good)
		return DROP_DAMAGED;
	*ret = span_of(frame + SEAL_HEADER_BYTES, plain);
	return DROP_NONE;
}

/* ---- sessions ---- */

struct seal_session *seal_session_new(const struct seal_session_facts *f)
{
	struct seal_session *s = mem_zalloc(1, sizeof(*s));
	uint8_t digest[EVP_MAX_MD_SIZE];

	s->facts = *f;
	if (EVP_Digest(f->nonces, sizeof(f->nonces), digest, NULL, EVP_sha256(), NULL) != 1)
		abort();
	s->name = be64_get(digest);
	return s;
}

static void session_keys_clear(struct session_keys *k)
{
	cipher_free(k->seal);
	cipher_free(k->open);
	*k = (struct session_keys){ 0 };
}

void seal_session_free(struct seal_session **s)
{
	if (*s == NULL)
		return;
	for (size_t i = 0; i < SEAL_KEYS_MAX; i++)
		session_keys_clear(&(*s)->keys[i]);
	free(*s);
	*s = NULL;
}

const struct seal_session_facts *seal_session_facts(const struct seal_session *s)
{
	return &s->facts;
}

uint64_t seal_session_name(const struct seal_session *s)
{
	return s->name;
}

uint64_t seal_session_counter(const struct seal_session *s)
{
	return s->counter;
}

/* One direction of the session under one cluster key. */
static struct cipher *session_cipher(const struct seal_end *e, const struct seal_session *s,
				     const uint8_t *cluster_key, bool seal)
{
	const struct seal_session_facts *f = &s->facts;
	const struct boot_id *from = seal ? &e->boot : &f->peer_boot;
	const struct boot_id *to = seal ? &f->peer_boot : &e->boot;
	struct buf label = { 0 };
	uint8_t key[SEAL_KEY_BYTES];

	label_begin(&label, "tidemark data", e->lane, seal ? e->self : f->peer,
		    seal ? f->peer : e->self);
	buf_put(&label, from->b, sizeof(from->b));
	buf_put(&label, to->b, sizeof(to->b));
	buf_putc(&label, (char)f->version);
	if (!derive(cluster_key, span_of(f->nonces, sizeof(f->nonces)), &label, key))
		abort();
	struct cipher *ctx = cipher_new(key, seal);
	OPENSSL_cleanse(key, sizeof(key));
	return ctx;
}

/* A place for keys: a free one, or that of a cluster key which is not live any more. */
static struct session_keys *keys_place(const struct seal_end *e, struct seal_session *s)
{
	for (size_t i = 0; i < SEAL_KEYS_MAX; i++) {
		struct session_keys *k = &s->keys[i];

		if (k->seal == NULL || key_by_id(&e->keys, k->id) == NULL) {
			session_keys_clear(k);
			return k;
		}
	}
	return NULL;
}

/* The session's keys under the cluster key `id`, which is live. */
static struct session_keys *session_keys(const struct seal_end *e, struct seal_session *s,
					 uint32_t id)
{
	const uint8_t *cluster_key = key_by_id(&e->keys, id);

	for (size_t i = 0; i < SEAL_KEYS_MAX; i++)
		if (s->keys[i].seal != NULL && s->keys[i].id == id)
			return &s->keys[i];
	struct session_keys *k = keys_place(e, s);
	assert(cluster_key != NULL && k != NULL); /* at most SEAL_KEYS_MAX are live */
	k->id = id;
	k->seal = session_cipher(e, s, cluster_key, true);
	k->open = session_cipher(e, s, cluster_key, false);
	return k;
}

int seal_frame(const struct seal_end *e, struct seal_session *s, const struct frame_contents *c,
	       uint8_t *out)
{
	struct frame_header h = header_for(e, s->facts.peer, FRAME_DATA);

	assert(s->counter < UINT64_MAX);
	h.version = s->facts.version;
	h.session = s->name;
	h.counter = ++s->counter; /* SE1 */
	if (c->is_compact)
		compact_header_put(out, &h);
	else
		frame_header_put(out, &h);
	return gcm_seal(session_keys(e, s, h.key)->seal, h.counter, c, out) ? OK : ERR_IO;
}

bool seal_session_is_named(const struct seal_session *s, const struct frame_header *h)
{
	return h->session == (h->is_compact ? (uint32_t)s->name : s->name);
}

enum peer_drop seal_open(const struct seal_end *e, struct seal_session *s,
			 const struct frame_header *h, uint8_t *frame, size_t bytes,
			 struct span *ret)
{
	size_t header = header_bytes(h->is_compact), plain = bytes - header - SEAL_TAG_BYTES;

	if (!seal_session_is_named(s, h) || h->from.v != s->facts.peer.v)
		return DROP_OLD_SESSION;
	if (!h->is_compact && h->version != s->facts.version)
		return DROP_VERSION;
	if (!replay_window_may(&s->window, h->counter))
		return DROP_REPLAY;
	if (!gcm_open(session_keys(e, s, h->key)->open, h->counter, frame, header, plain))
		return DROP_DAMAGED;
	replay_window_note(&s->window, h->counter); /* SE2 */
	*ret = span_of(frame + header, plain);
	return DROP_NONE;
}

/* ---- the replay window ---- */

bool replay_window_may(const struct replay_window *w, uint64_t counter)
{
	if (counter > w->newest)
		return true;
	if (counter == 0 || w->newest - counter >= SEAL_WINDOW_FRAMES)
		return false;
	uint64_t bit = counter % SEAL_WINDOW_FRAMES;
	return (w->seen[bit / 64] >> bit % 64 & 1) == 0;
}

void replay_window_note(struct replay_window *w, uint64_t counter)
{
	if (counter > w->newest && counter - w->newest >= SEAL_WINDOW_FRAMES) {
		memset(w->seen, 0, sizeof(w->seen));
		w->newest = counter;
	}
	while (w->newest < counter) { /* what comes into the window was not seen yet */
		uint64_t bit = ++w->newest % SEAL_WINDOW_FRAMES;

		w->seen[bit / 64] &= ~(UINT64_C(1) << bit % 64);
	}
	uint64_t bit = counter % SEAL_WINDOW_FRAMES;
	w->seen[bit / 64] |= UINT64_C(1) << bit % 64;
}
