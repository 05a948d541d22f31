/* push_subscription.c: PushSubscription/get and /set (RFC 8620, section 7.2). They only read and
 * change the account's row (storage/change/push_rows.h); pusher.h sends the messages. While push is
 * off, there are no subscriptions and none can be created. */
#include "server/jmap/call/get.h"
#include "server/jmap/call/set.h"
#include "server/jmap/form/utc_date.h"
#include "server/jmap/push_object.h"
#include "server/jmap/routes.h"
#include "server/push/vapid.h"
#include "storage/base/clock.h"
#include "storage/base/hex.h"
#include "storage/change/push_rows.h"

#include <openssl/rand.h>
#include <stdlib.h>

struct push_call {
	Tm__PushRow *row;    /* as it was read last; NULL: there is none */
	jmap_step *has_read; /* follows read_subscriptions() */

	/* Of /set. */
	void *creation, *update; /* iterators of the remaining objects */
	size_t destruction;      /* likewise, an index */
	const char *name;        /* the current object's id or creation id */
	const json_t *given;     /* its properties or its patch */
	Tm__ChangePush *op;
};

static bool push_is_on(struct jmap_call *c)
{
	return (jmap_offer_of(jmap_session_of_call(c)).capabilities & JMAP_WEB_PUSH) != 0;
}

static struct push_call *begin_push_call(struct jmap_call *c)
{
	return c->state = arena_zalloc(jmap_arena(c), sizeof(struct push_call));
}

/* ---- the subscriptions of the client's credential ---- */

static Tm__Credential credential_of(const struct visitor *who)
{
	Tm__Credential c = TM__CREDENTIAL__INIT;

	c.kind = who->credential.kind;
	c.id = who->credential.id;
	c.master_stamp = who->credential.master_stamp;
	if (who->master != NULL)
		c.master = who->master;
	return c;
}

static bool is_visible(const struct jmap_call *c, const Tm__PushSubscription *s)
{
	const Tm__Credential own = credential_of(&c->dialog->who);

	return s != NULL && push_end_time(s) > clock_real_seconds() &&
	       s->credential->kind == own.kind && s->credential->id == own.id &&
	       s->credential->master_stamp == own.master_stamp &&
	       strcmp(s->credential->master, own.master) == 0;
}

/* A read of the directory does not check that the login is still valid. */
static void on_login_checked(struct jmap_call *c, const Tm__ReadFrame *f)
{
	const struct push_call *p = c->state;

	if (f->outcome == TM__OUTCOME__DONE)
		p->has_read(c);
	else
		jmap_refuse_outcome(c, f->outcome);
}

static void on_subscriptions(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct push_call *p = c->state;

	if (f->directory == NULL) {
		jmap_refuse_outcome(c, f->outcome);
		return;
	}
	const Tm__PushRow *row =
		f->directory->n_entries == 0 ? NULL : f->directory->entries[0]->row->push;

	if (row != NULL && row->account == c->dialog->who.asker.account)
		p->row = arena_copy_message(jmap_arena(c), &row->base);
	(void)jmap_read(c, TM__READ__WHAT_OVERVIEW);
	jmap_send_read(c, on_login_checked);
}

static void read_subscriptions(struct jmap_call *c, jmap_step *then)
{
	if (!push_is_on(c)) {
		then(c);
		return;
	}
	((struct push_call *)c->state)->has_read = then;
	jmap_read(c, TM__READ__WHAT_DIRECTORY)->directory->key =
		push_row_key(jmap_arena(c), c->dialog->who.account);
	jmap_send_read(c, on_subscriptions);
}

/* ---- /get ---- */

static bool lists_text(const json_t *array, const char *text)
{
	for (size_t i = 0; i < json_array_size(array); i++)
		if (strcmp(json_string_value(json_array_get(array, i)), text) == 0)
			return true;
	return false;
}

static void answer_get(struct jmap_call *c)
{
	const Tm__PushRow *row = ((struct push_call *)c->state)->row;
	const json_t *ids = json_object_get(c->arguments, "ids");
	const json_t *properties = json_object_get(c->arguments, "properties");
	json_t *list = json_array(), *value;
	const char *name;
	void *next;

	for (size_t i = 0; row != NULL && i < row->n_subscriptions; i++) {
		const Tm__PushSubscription *s = row->subscriptions[i];

		if (!is_visible(c, s) || (ids != NULL && !lists_text(ids, s->id)))
			continue;
		json_t *object = push_object_json(s);

		json_object_foreach_safe(object, next, name,
					 value) if (properties != NULL && strcmp(name, "id") != 0 &&
						    !lists_text(properties, name))(void)
			json_object_del(object, name);
		(void)json_array_append_new(list, object);
	}
	(void)json_object_set_new(c->result, "list", list);
	jmap_answer_found(c);
}

static void push_get(struct jmap_call *c)
{
	static const char *const readable[] = { "id",      "deviceClientId", "verificationCode",
						"expires", "types",          NULL };
	const json_t *properties = json_object_get(c->arguments, "properties");

	if (lists_text(properties, "url") || lists_text(properties, "keys")) {
		jmap_refuse(c, "forbidden", "The properties 'url' and 'keys' cannot be read");
		return;
	}
	for (size_t i = 0; i < json_array_size(properties); i++) {
		const char *name = json_string_value(json_array_get(properties, i));

		if (!g_strv_contains(readable, name)) {
			jmap_refuse(c, "invalidArguments", "Unknown property '%s'", name);
			return;
		}
	}
	(void)begin_push_call(c);
	read_subscriptions(c, answer_get);
}

/* ---- /set ---- */

static void set_next_object(struct jmap_call *c);

static struct push_rules rules_of(struct jmap_call *c)
{
	int64_t now = clock_real_seconds(), latest = now + PUSH_LIFETIME_SECONDS;

	return (struct push_rules){ &front_config(c->dialog->client.front)->push, now, latest,
				    jmap_arena(c) };
}

/* Returns false if the call has been refused. */
static bool take_outcome(struct jmap_call *c, const char *kind, Tm__Outcome outcome)
{
	const char *name = ((struct push_call *)c->state)->name;

	switch ((int)outcome) {
	case TM__OUTCOME__DONE: c->has_changed = true; return true;
	case TM__OUTCOME__LIMIT:
		set_refuse(c, kind, name, "overQuota",
			   "This client or account has too many push subscriptions");
		return true;
	case TM__OUTCOME__TOO_MANY:
		set_refuse(c, kind, name, "rateLimit",
			   "Too many push subscriptions were created recently; try again later");
		return true;
	case TM__OUTCOME__CANNOT:
		set_refuse(c, kind, name, "forbidden",
			   "Web push is not enabled on all nodes of this server");
		return true;
	case TM__OUTCOME__GONE:
		set_refuse(c, kind, name, "notFound", "The push subscription does not exist");
		return true;
	case TM__OUTCOME__NO_PERMISSION:
	case TM__OUTCOME__TOO_BIG: set_refuse_outcome(c, kind, name, outcome); return true;
	default: jmap_refuse_outcome(c, outcome); return false;
	}
}

static Tm__ChangePush *begin_push_op(struct jmap_call *c)
{
	struct push_call *p = c->state;

	p->op = arena_alloc(jmap_arena(c), sizeof(*p->op));
	tm__change_push__init(p->op);
	return p->op;
}

static void send_push_op(struct jmap_call *c, jmap_op_then *then)
{
	jmap_op(c, TM__OP__WHAT_CHANGE_PUSH)->change_push = ((struct push_call *)c->state)->op;
	jmap_send_op(c, then);
}

/* Takes the reference to `error`. */
static void refuse_object(struct jmap_call *c, const char *kind, json_t *error)
{
	set_refuse_with(c, kind, ((struct push_call *)c->state)->name, error);
	jmap_go_on(c, set_next_object);
}

/* The response has the properties that the client has omitted or that the server has changed. */
static void on_created(struct jmap_call *c, const Tm__OpResult *r)
{
	const struct push_call *p = c->state;
	const char *name;
	json_t *value;

	if (!take_outcome(c, "notCreated", r->outcome))
		return;
	if (r->outcome == TM__OUTCOME__DONE) {
		json_t *object = push_object_json(p->op->create);

		json_object_foreach ((json_t *)(uintptr_t)p->given, name, value)
			if (json_equal(value, json_object_get(object, name)))
				(void)json_object_del(object, name);
		if (json_object_get(p->given, "keys") == NULL)
			(void)json_object_set_new(object, "keys", json_null());
		set_created(c, p->name, p->op->create->id, object);
	}
	jmap_go_on(c, set_next_object);
}

/* Returns the prefix followed by 128 random bits. */
static char *random_name(struct arena *arena, char prefix)
{
	uint8_t bits[16];
	char *text = arena_alloc(arena, 2 * sizeof(bits) + 2);

	if (RAND_bytes(bits, sizeof(bits)) != 1)
		abort();
	text[0] = prefix;
	hex_write(text + 1, bits, sizeof(bits));
	return text;
}

static void create_subscription(struct jmap_call *c)
{
	const struct push_call *p = c->state;

	if (!push_is_on(c)) {
		refuse_object(c, "notCreated",
			      set_error("forbidden", "This server does not support push "
						     "subscriptions; use eventSourceUrl instead"));
		return;
	}
	const struct push_rules rules = rules_of(c);
	const Tm__Credential credential = credential_of(&c->dialog->who);
	Tm__PushSubscription *s = arena_alloc(rules.arena, sizeof(*s));
	struct vapid_key key = { .hash = 0 };

	tm__push_subscription__init(s);
	json_t *error = push_object_read_new(&rules, p->given, s);

	if (error != NULL) {
		refuse_object(c, "notCreated", error);
		return;
	}
	s->id = random_name(rules.arena, 'P');
	s->code = random_name(rules.arena, 'V');
	s->credential = arena_copy_message(rules.arena, &credential.base);
	s->key_version = (uint32_t)rules.config->key_version;
	vapid_key_load(front_options(c->dialog->client.front)->auth, s->key_version, &key);
	s->key_hash = key.hash;
	explicit_bzero(&key, sizeof(key));
	begin_push_op(c)->create = s;
	send_push_op(c, on_created);
}

/* Returns the current object. If the client may not see it, refuses it and returns NULL. */
static Tm__PushSubscription *find_subscription(struct jmap_call *c, const char *kind)
{
	const struct push_call *p = c->state;
	Tm__PushSubscription *s = push_row_find(p->row, p->name);

	if (is_visible(c, s))
		return s;
	(void)take_outcome(c, kind, TM__OUTCOME__GONE);
	jmap_go_on(c, set_next_object);
	return NULL;
}

static void on_updated(struct jmap_call *c, const Tm__OpResult *r)
{
	const struct push_call *p = c->state;
	const json_t *wanted = json_object_get(p->given, "expires");
	json_t *expires = jmap_keep(c, utc_date_json(p->op->update->expires));

	if (!take_outcome(c, "notUpdated", r->outcome))
		return;
	if (r->outcome == TM__OUTCOME__DONE && wanted != NULL && !json_equal(wanted, expires))
		set_updated_also(c, p->name, json_pack("{s:O}", "expires", expires));
	else if (r->outcome == TM__OUTCOME__DONE)
		set_updated(c, p->name);
	jmap_go_on(c, set_next_object);
}

static void update_subscription(struct jmap_call *c)
{
	const struct push_call *p = c->state;
	const Tm__PushSubscription *s = find_subscription(c, "notUpdated");

	if (s == NULL)
		return;
	const struct push_rules rules = rules_of(c);
	Tm__PushUpdate *update = arena_alloc(rules.arena, sizeof(*update));

	tm__push_update__init(update);
	json_t *error = push_object_read_patch(&rules, s, p->given, update);

	if (error != NULL) {
		refuse_object(c, "notUpdated", error);
		return;
	}
	begin_push_op(c)->update = update;
	send_push_op(c, on_updated);
}

static void on_destroyed(struct jmap_call *c, const Tm__OpResult *r)
{
	const struct push_call *p = c->state;

	if (!take_outcome(c, "notDestroyed", r->outcome))
		return;
	if (r->outcome == TM__OUTCOME__DONE)
		set_destroyed(c, p->name);
	jmap_go_on(c, set_next_object);
}

static void destroy_subscription(struct jmap_call *c)
{
	const struct push_call *p = c->state;

	if (lists_text(json_object_get(c->result, "destroyed"), p->name)) {
		jmap_go_on(c, set_next_object);
		return;
	}
	Tm__PushSubscription *s = find_subscription(c, "notDestroyed");

	if (s == NULL)
		return;
	begin_push_op(c)->destroy = &s->id;
	p->op->n_destroy = 1;
	send_push_op(c, on_destroyed);
}

/* Takes the member at the iterator as the current object, and advances the iterator. */
static void take_member(struct jmap_call *c, const char *argument, void **iterator)
{
	struct push_call *p = c->state;

	p->name = json_object_iter_key(*iterator);
	p->given = json_object_iter_value(*iterator);
	*iterator = json_object_iter_next(json_object_get(c->arguments, argument), *iterator);
}

/* The row is read once, after the creations, to which the other objects may refer. */
static void set_next_object(struct jmap_call *c)
{
	struct push_call *p = c->state;
	const json_t *id = json_array_get(json_object_get(c->arguments, "destroy"), p->destruction);

	if (p->creation != NULL) {
		take_member(c, "create", &p->creation);
		create_subscription(c);
	} else if (p->update == NULL && id == NULL) {
		set_answer_as_it_is(c);
	} else if (p->has_read == NULL && push_is_on(c)) {
		read_subscriptions(c, set_next_object);
	} else if (p->update != NULL) {
		take_member(c, "update", &p->update);
		p->name = set_id(c, p->name);
		update_subscription(c);
	} else {
		p->destruction++;
		p->name = set_id(c, json_string_value(id));
		destroy_subscription(c);
	}
}

static void push_set(struct jmap_call *c)
{
	if (!set_is_small(c))
		return;
	struct push_call *p = begin_push_call(c);

	p->creation = json_object_iter(json_object_get(c->arguments, "create"));
	p->update = json_object_iter(json_object_get(c->arguments, "update"));
	jmap_go_on(c, set_next_object);
}

/* Subscriptions belong to no JMAP account, and have no state. */
static const struct jmap_argument push_get_arguments[] = {
	{ "ids", JMAP_IDS, false },
	{ "properties", JMAP_NAMES, false },
	{ NULL, JMAP_ANY, false },
};

static const struct jmap_argument push_set_arguments[] = {
	{ "create", JMAP_OBJECT, false },
	{ "update", JMAP_OBJECT, false },
	{ "destroy", JMAP_STRINGS, false },
	{ NULL, JMAP_ANY, false },
};

const struct jmap_method jmap_push_methods[] = {
	{ "PushSubscription/get", JMAP_CORE, push_get_arguments, push_get },
	{ "PushSubscription/set", JMAP_CORE, push_set_arguments, push_set },
	{ NULL, 0, NULL, NULL },
};
