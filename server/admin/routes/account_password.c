#include "server/admin/routes/account_password.h"

#include "server/admin/audit_entry.h"
#include "server/auth/auth.h"
#include "server/auth/password_hash.h"
#include "server/auth/scram.h"
#include "server/directory/members.h"
#include "server/front/front.h"
#include "server/jobs/kept_sweep.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/wipe.h"

#include <assert.h>
#include <openssl/rand.h>
#include <stdlib.h>

/* In the arena of its ask. */
struct setting {
	struct pending *pending;
	const Tm__CreateAccount *create; /* NULL: the account exists */
	struct scram_verifiers verifiers;
	Tm__AuditEntry *audit;
	char *hash; /* of another server; NULL: there are verifiers, or nothing */
};

uint64_t account_password_number(void)
{
	uint64_t number = 0;

	while (number == 0)
		if (RAND_bytes((unsigned char *)&number, sizeof(number)) != 1)
			abort(); /* without randomness nothing here is safe */
	return number;
}

/* The letters are easy to type, and none looks like another. */
void account_password_generate(char *ret, size_t length)
{
	static const char letters[] = "abcdefghijkmnpqrstuvwxyz23456789";
	enum { GROUP_LETTERS = 4 };

	static_assert(sizeof(letters) - 1 == 32, "five bits of randomness each");
	if (RAND_bytes((unsigned char *)ret, (int)length) != 1)
		abort(); /* without randomness nothing here is safe */
	for (size_t i = 0; i < length; i++)
		ret[i] = letters[(unsigned char)ret[i] % 32];
	for (size_t i = GROUP_LETTERS; i + 1 < length; i += GROUP_LETTERS + 1)
		ret[i] = '-';
	ret[length] = '\0';
}

static void answer_created(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct pending *p = data;

	(void)a;
	(void)r;
	log_info("account created", LOG_STR("account", p->name));
	pending_json(p, HTTP_CREATED, json_pack("{s:s}", "name", p->name));
}

/* If the folder for deleted mail cannot be created now, kept_sweep.h does it later. */
static void on_created(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct setting *s = data;
	struct pending *p = s->pending;
	uint32_t days = s->create->settings == NULL ? 0 : s->create->settings->keep_deleted;

	if (r->outcome != TM__OUTCOME__DONE) {
		pending_op_failed(p, r);
	} else if (days > 1) {
		kept_sweep_order(a, p->name, front_config(front_of(p->accounts->loop)), days);
		ask_send_op(a, answer_created, p);
	} else {
		answer_created(p, a, r);
	}
}

static void create(struct setting *s, struct ask *a)
{
	struct pending *p = s->pending;
	Tm__CreateAccount *c = ask_op(a, p->name, TM__OP__WHAT_CREATE_ACCOUNT)->create_account;

	*c = *s->create;
	c->audit = s->audit;
	c->n_verifiers = scram_to_messages(&s->verifiers, ask_arena(a), &c->verifiers);
	if (s->hash != NULL) {
		c->hash = s->hash;
		c->password = account_password_number();
		ask_needs(a, password_hash_feature(span_str(s->hash)));
	}
	if (c->limits != NULL || c->settings != NULL)
		ask_needs(a, FEATURE_DOMAINS);
	if (c->settings != NULL && c->settings->scope != TM__LOGIN_SCOPE__SCOPE_ALL)
		ask_needs(a, FEATURE_LOGIN_SCOPES);
	if (c->settings != NULL && c->settings->origin[0] != '\0')
		ask_needs(a, FEATURE_RESTORE_SETTINGS);
	member_send_op(a, on_created, s);
}

static void change(const struct setting *s, struct ask *a)
{
	struct pending *p = s->pending;
	Tm__Op *op = ask_op(a, p->key, TM__OP__WHAT_CHANGE_ACCOUNT);
	Tm__ChangeAccount *c = op->change_account;

	op->asker = p->self;
	c->audit = s->audit;
	c->n_verifiers = scram_to_messages(&s->verifiers, ask_arena(a), &c->verifiers);
	if (s->hash != NULL) {
		c->hash = s->hash;
		c->password = account_password_number();
		ask_needs(a, password_hash_feature(span_str(s->hash)));
	}
	p->change = "account changed";
	ask_send_op(a, pending_changed, p);
}

static void submit(struct setting *s)
{
	if (s->create != NULL)
		create(s, s->pending->ask);
	else
		change(s, s->pending->ask);
}

void account_password_fail(struct pending *p, int err)
{
	struct ask *a = p->ask;

	if (err == ERR_BAD_INPUT)
		pending_error(p, HTTP_BAD_REQUEST,
			      "invalid password: it is empty, too long, or has characters that are "
			      "not allowed");
	else
		pending_failed(p, TM__OUTCOME__UNAVAILABLE);
	ask_drop(&a);
}

/* On the pool's thread. */
static void on_verifiers(void *data, int err, const struct scram_verifiers *v)
{
	struct setting *s = data;

	if (err < 0) {
		account_password_fail(s->pending, err);
		return;
	}
	s->verifiers = *v;
	submit(s);
}

/* True: it is no password that has to be hashed. */
static bool take_hash(struct setting *s, const char *hash, struct buf *password)
{
	if (hash == NULL || password_hash_is_plain(span_str(hash), password))
		return false;
	if (!password_hash_is_scram(span_str(hash), &s->verifiers))
		s->hash = arena_strdup(ask_arena(s->pending->ask), span_str(hash));
	return true;
}

void account_password_set(struct pending *p, struct request *r, const Tm__CreateAccount *to_create,
			  const struct account_secret *from)
{
	struct setting *s = arena_zalloc(ask_arena(p->ask), sizeof(*s));
	struct buf plain = { 0 };

	s->pending = p;
	s->audit = audit_entry_take(r, ask_arena(p->ask));
	if (to_create != NULL)
		s->create = arena_copy_message(ask_arena(p->ask), &to_create->base);
	if (from->none || take_hash(s, from->hash, &plain)) {
		submit(s);
		return;
	}
	struct span password = from->password == NULL ? buf_span(&plain) : span_str(from->password);
	int rc = auth_make_verifiers(p->accounts->auth, password, on_verifiers, s);
	buf_wipe(&plain);
	if (rc < 0)
		account_password_fail(s->pending, rc);
}
