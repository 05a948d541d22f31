/* activity.c
 *
 *   AC1  what is remembered of an account stands in `by_name` and in `by_age`, the last one that
 *        something happened to first; `bytes` is what all of it takes. */
#include "server/front/activity.h"

#include "storage/base/bytes.h"
#include "storage/base/clock.h"
#include "storage/base/idna.h"
#include "storage/base/limits.h"

#include <glib.h>
#include <pthread.h>
#include <string.h>

struct happening {
	struct happening *next;
	account_id account_id; /* 0: unknown */
	const char *what, *service;
	char *address, *program, *detail; /* never NULL */
	uint64_t times, messages;
	int64_t first, last;
};

struct about {
	GList link; /* in by_age; its data is this */
	char *name;
	struct happening *newest[ACTIVITY_KINDS];
};

/* Of accounts, or of names that are none. */
struct book {
	GHashTable *by_name; /* AC1 */
	GQueue by_age;
	size_t bytes, max_bytes;
};

struct activity_session {
	struct activity *of;
	struct activity_session *next, *before; /* of the same account */
	account_id account_id;
	char *account, *address, *program;
	const char *service;
	int64_t since;
};

struct activity {
	int64_t since; /* fixed */

	pthread_mutex_t lock; /* all below */
	struct book accounts, strangers;
	GHashTable *here; /* account -> its newest session */
};

/* ---- one thing that has happened ---- */

static char *keep_text(struct span s)
{
	struct span kept = utf8_cut(s, ACTIVITY_TEXT_MAX_BYTES);

	return kept.bytes == 0 ? g_strdup("") : g_utf8_make_valid(kept.at, (gssize)kept.bytes);
}

static char *keep_string(const char *s)
{
	return keep_text(s == NULL ? span_str("") : span_str(s));
}

static struct happening *happening_new(const struct activity_event *e)
{
	struct happening *h = g_new0(struct happening, 1);

	h->account_id = e->account_id;
	h->what = e->what;
	h->service = e->service == NULL ? "" : e->service;
	h->address = keep_string(e->address);
	h->program = keep_string(e->program);
	h->detail = keep_text(e->detail);
	h->times = 1;
	h->messages = e->messages;
	h->first = h->last = clock_real_seconds();
	return h;
}

static void happening_free(struct happening *h)
{
	g_free(h->address);
	g_free(h->program);
	g_free(h->detail);
	g_free(h);
}

static size_t happening_bytes(const struct happening *h)
{
	return sizeof(*h) + strlen(h->address) + strlen(h->program) + strlen(h->detail) + 64;
}

static bool is_again(const struct happening *old, const struct happening *h)
{
	return old->account_id.v == h->account_id.v &&
	       h->first - old->last < ACTIVITY_QUIET_SECONDS && strcmp(old->what, h->what) == 0 &&
	       strcmp(old->service, h->service) == 0 && strcmp(old->address, h->address) == 0 &&
	       strcmp(old->program, h->program) == 0 && strcmp(old->detail, h->detail) == 0;
}

/* ---- one account ---- */

static void forget_happening(struct book *b, struct happening **at)
{
	struct happening *h = *at;

	*at = h->next;
	b->bytes -= happening_bytes(h);
	happening_free(h);
}

static size_t about_bytes(const struct about *o)
{
	return sizeof(*o) + strlen(o->name) + 64;
}

static void forget_about(struct book *b, struct about *o)
{
	for (int k = 0; k < ACTIVITY_KINDS; k++)
		while (o->newest[k] != NULL)
			forget_happening(b, &o->newest[k]);
	g_queue_unlink(&b->by_age, &o->link);
	(void)g_hash_table_remove(b->by_name, o->name);
	b->bytes -= about_bytes(o);
	g_free(o->name);
	g_free(o);
}

static struct about *about_of(struct book *b, struct span name)
{
	char *key = g_strndup(name.at, name.bytes);
	struct about *o = g_hash_table_lookup(b->by_name, key);

	if (o == NULL) {
		o = g_new0(struct about, 1);
		o->link.data = o;
		o->name = key;
		g_hash_table_insert(b->by_name, o->name, o);
		b->bytes += about_bytes(o);
	} else {
		g_free(key);
		g_queue_unlink(&b->by_age, &o->link);
	}
	g_queue_push_head_link(&b->by_age, &o->link);
	return o;
}

/* The newest first; the oldest of too many goes. */
static void put_first(struct book *b, struct happening **list, struct happening *h)
{
	unsigned n = 1;

	h->next = *list;
	*list = h;
	b->bytes += happening_bytes(h);
	for (struct happening **at = &h->next; *at != NULL; n++)
		if (n >= ACTIVITY_OF_KIND_MAX)
			forget_happening(b, at);
		else
			at = &(*at)->next;
}

static void add(struct book *b, struct span name, const struct activity_event *e)
{
	struct happening *h = happening_new(e);
	struct about *o = about_of(b, name);
	struct happening **at = &o->newest[e->kind];

	while (*at != NULL && (e->kind == ACTIVITY_LARGE || !is_again(*at, h)))
		at = &(*at)->next;
	if (*at != NULL) {
		h->times += (*at)->times;
		h->messages += (*at)->messages;
		h->first = (*at)->first;
		forget_happening(b, at);
	}
	put_first(b, &o->newest[e->kind], h);
	while (b->bytes > b->max_bytes && b->by_age.tail != &o->link)
		forget_about(b, b->by_age.tail->data);
}

/* ---- names that are none ---- */

/* What joe, joe@example.org and joe+lists@example.org have in common. */
static struct span short_of(struct span name)
{
	for (size_t i = 1; i < name.bytes; i++)
		if (name.at[i] == '@' || name.at[i] == '+')
			return span_of(name.at, i);
	return name;
}

/* Two people at two domains have different names. */
static bool may_be_meant(const char *tried, const char *account)
{
	const char *a = strrchr(tried, '@'), *b = strrchr(account, '@');

	return a == NULL || b == NULL || idna_same(a + 1, b + 1);
}

/* ---- for all ---- */

static void open_book(struct book *b, size_t max_bytes)
{
	b->by_name = g_hash_table_new(g_str_hash, g_str_equal);
	g_queue_init(&b->by_age);
	b->max_bytes = max_bytes;
}

static void close_book(struct book *b)
{
	while (b->by_age.head != NULL)
		forget_about(b, b->by_age.head->data);
	g_hash_table_destroy(b->by_name);
}

struct activity *activity_new(void)
{
	struct activity *a = g_new0(struct activity, 1);

	(void)pthread_mutex_init(&a->lock, NULL);
	a->since = clock_real_seconds();
	open_book(&a->accounts, ACTIVITY_MAX_BYTES);
	open_book(&a->strangers, ACTIVITY_STRANGERS_MAX_BYTES);
	a->here = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
	return a;
}

void activity_free(struct activity **a)
{
	if (*a == NULL)
		return;
	close_book(&(*a)->accounts);
	close_book(&(*a)->strangers);
	g_hash_table_destroy((*a)->here);
	(void)pthread_mutex_destroy(&(*a)->lock);
	g_free(*a);
	*a = NULL;
}

void activity_note(struct activity *a, struct span account, const struct activity_event *e)
{
	if (a == NULL)
		return;
	(void)pthread_mutex_lock(&a->lock);
	add(&a->accounts, account, e);
	(void)pthread_mutex_unlock(&a->lock);
}

void activity_note_stranger(struct activity *a, struct span name, const struct activity_event *e)
{
	struct activity_event with_name = *e;

	if (a == NULL)
		return;
	with_name.detail = name;
	(void)pthread_mutex_lock(&a->lock);
	add(&a->strangers, short_of(name), &with_name);
	(void)pthread_mutex_unlock(&a->lock);
}

/* ---- who is here ---- */

static void link_session(const struct activity *a, struct activity_session *s)
{
	s->next = g_hash_table_lookup(a->here, s->account);
	if (s->next != NULL)
		s->next->before = s;
	(void)g_hash_table_replace(a->here, g_strdup(s->account), s);
}

static void unlink_session(const struct activity *a, const struct activity_session *s)
{
	if (s->next != NULL)
		s->next->before = s->before;
	if (s->before != NULL)
		s->before->next = s->next;
	else if (s->next != NULL)
		(void)g_hash_table_replace(a->here, g_strdup(s->account), s->next);
	else
		(void)g_hash_table_remove(a->here, s->account);
}

struct activity_session *activity_enter(struct activity *a, const char *account,
					const struct activity_event *login)
{
	if (a == NULL)
		return NULL;
	struct activity_session *s = g_new0(struct activity_session, 1);

	s->of = a;
	s->account = g_strdup(account);
	s->account_id = login->account_id;
	s->service = login->service;
	s->address = keep_string(login->address);
	s->program = keep_string(login->program);
	s->since = clock_real_seconds();
	(void)pthread_mutex_lock(&a->lock);
	link_session(a, s);
	add(&a->accounts, span_str(account), login);
	(void)pthread_mutex_unlock(&a->lock);
	return s;
}

/* One of the logins without a name becomes one with it. */
static void name_login(struct activity *a, const struct activity_session *s)
{
	const struct activity_event login = { .kind = ACTIVITY_LOGIN,
					      .account_id = s->account_id,
					      .what = "login",
					      .service = s->service,
					      .address = s->address,
					      .program = s->program };
	struct about *o = g_hash_table_lookup(a->accounts.by_name, s->account);
	struct happening **at = o == NULL ? NULL : &o->newest[ACTIVITY_LOGIN];

	while (at != NULL && *at != NULL &&
	       ((*at)->account_id.v != s->account_id.v || (*at)->program[0] != '\0' ||
		(*at)->service != s->service || strcmp((*at)->address, s->address) != 0))
		at = &(*at)->next;
	if (at == NULL || *at == NULL)
		return;
	if (--(*at)->times == 0)
		forget_happening(&a->accounts, at);
	add(&a->accounts, span_str(s->account), &login);
}

void activity_name(struct activity *a, struct activity_session *s, const char *program)
{
	if (a == NULL || s == NULL)
		return;
	(void)pthread_mutex_lock(&a->lock);
	bool is_first = s->program[0] == '\0';
	g_free(s->program);
	s->program = keep_string(program);
	if (is_first && s->program[0] != '\0')
		name_login(a, s);
	(void)pthread_mutex_unlock(&a->lock);
}

void activity_leave(struct activity_session **s)
{
	struct activity_session *gone = *s;

	*s = NULL;
	if (gone == NULL)
		return;
	struct activity *a = gone->of;
	(void)pthread_mutex_lock(&a->lock);
	unlink_session(a, gone);
	(void)pthread_mutex_unlock(&a->lock);
	g_free(gone->account);
	g_free(gone->address);
	g_free(gone->program);
	g_free(gone);
}

/* ---- telling ---- */

static char *tell_text(struct arena *arena, const char *text)
{
	return arena_strdup(arena, span_str(text));
}

static Tm__Happening *tell_happening(const struct happening *h, int kind, struct arena *arena,
				     Tm__NodeAnswer *out)
{
	Tm__Happening *to = arena_alloc(arena, sizeof(*to));

	tm__happening__init(to);
	to->kind = (uint32_t)kind;
	to->account_id = h->account_id.v;
	to->what = tell_text(arena, h->what);
	to->service = tell_text(arena, h->service);
	to->address = tell_text(arena, h->address);
	to->program = tell_text(arena, h->program);
	to->detail = tell_text(arena, h->detail);
	to->times = h->times;
	to->messages = h->messages;
	to->first = h->first;
	to->last = h->last;
	out->happened = arena_more(arena, out->happened, out->n_happened, sizeof(*out->happened));
	out->happened[out->n_happened++] = to;
	return to;
}

static void tell_session(const struct activity_session *s, struct arena *arena, Tm__NodeAnswer *out)
{
	Tm__OpenSession *to = arena_alloc(arena, sizeof(*to));

	tm__open_session__init(to);
	to->service = tell_text(arena, s->service);
	to->address = tell_text(arena, s->address);
	to->program = tell_text(arena, s->program);
	to->since = s->since;
	out->sessions = arena_more(arena, out->sessions, out->n_sessions, sizeof(*out->sessions));
	out->sessions[out->n_sessions++] = to;
}

static void tell_strangers(const struct activity *a, const char *account, int kind,
			   struct arena *arena, Tm__NodeAnswer *out)
{
	char *key = arena_strdup(arena, short_of(span_str(account)));
	const struct about *o = g_hash_table_lookup(a->strangers.by_name, key);
	const struct happening *h = o == NULL ? NULL : o->newest[kind];

	for (; h != NULL; h = h->next) {
		if (!may_be_meant(h->detail, account))
			continue;
		Tm__Happening *to = tell_happening(h, kind, arena, out);
		to->tried = to->detail;
		to->detail = (char *)(uintptr_t) "";
	}
}

static bool is_other_account(account_id recorded, account_id wanted)
{
	return recorded.v != 0 && wanted.v != 0 && recorded.v != wanted.v;
}

void activity_tell(struct activity *a, const char *account, account_id id, struct arena *arena,
		   Tm__NodeAnswer *out)
{
	if (a == NULL)
		return;
	(void)pthread_mutex_lock(&a->lock);
	const struct about *o = g_hash_table_lookup(a->accounts.by_name, account);

	for (int k = 0; o != NULL && k < ACTIVITY_KINDS; k++)
		for (const struct happening *h = o->newest[k]; h != NULL; h = h->next)
			if (!is_other_account(h->account_id, id))
				(void)tell_happening(h, k, arena, out);
	tell_strangers(a, account, ACTIVITY_FAILURE, arena, out);
	tell_strangers(a, account, ACTIVITY_FILTER, arena, out);
	out->since = a->since;
	for (const struct activity_session *s = g_hash_table_lookup(a->here, account); s != NULL;
	     s = s->next) {
		if (is_other_account(s->account_id, id))
			continue;
		if (out->n_sessions < ACTIVITY_SESSIONS_TOLD_MAX)
			tell_session(s, arena, out);
		else
			out->more_sessions++;
	}
	(void)pthread_mutex_unlock(&a->lock);
}
