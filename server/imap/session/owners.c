#include "server/imap/session/owners.h"

#include "server/dialog/mailbox_ref.h"
#include "server/front/name_read.h"
#include "storage/base/account_row.h"

#include <glib.h>

enum {
	RENAMED_MAX = 4096, /* remembered by one session */
	LOOKUPS_MAX = 1024, /* of one command */
	SKIPPED_MAX = 3,    /* optional lookups that may time out before the rest is abandoned */
};

struct owner_lookup {
	const char *name; /* NULL: the lookup is by key */
	const char *key;  /* by name: NULL until it is known */
};

/* Allocated in the command's arena. */
struct owner_lookups {
	struct owner_lookup *at;
	size_t count, done;
	unsigned skipped;
	bool is_optional;
	struct ask *ask; /* NULL: no read is in flight */
	plain_then *then;
};

/* ---- what is known ---- */

static const struct owner_lookup *find_lookup(const struct command *c, const char *name)
{
	const struct owner_lookups *l = c == NULL ? NULL : c->owner_lookups;

	for (size_t i = 0; l != NULL && i < l->count; i++)
		if (l->at[i].name != NULL && strcmp(l->at[i].name, name) == 0)
			return &l->at[i];
	return NULL;
}

const char *owners_key(const struct session *s, const char *name)
{
	const struct owner_lookup *found = find_lookup(s->command, name);
	GHashTableIter it;
	gpointer key, current;

	if (strcmp(name, s->dialog.who.name) == 0)
		return s->dialog.who.account;
	if (found != NULL && found->key != NULL)
		return found->key;
	if (s->renamed == NULL)
		return name;
	g_hash_table_iter_init(&it, s->renamed);
	while (g_hash_table_iter_next(&it, &key, &current))
		if (strcmp(current, name) == 0)
			return arena_strdup(&s->command->arena, span_str(key));
	return name;
}

const char *owners_name(const struct session *s, const char *key)
{
	const char *name = s->renamed == NULL ? NULL : g_hash_table_lookup(s->renamed, key);

	if (strcmp(key, s->dialog.who.account) == 0)
		return s->dialog.who.name;
	return name != NULL ? name : key;
}

static gboolean has_name(gpointer key, gpointer value, gpointer name)
{
	(void)key;
	return strcmp(value, name) == 0;
}

bool owners_learn(struct session *s, const char *key, const char *current_name)
{
	const char *name = current_name[0] != '\0' ? current_name : key;

	if (strcmp(key, s->dialog.who.account) == 0 || strcmp(owners_name(s, key), name) == 0)
		return false;
	if (s->renamed == NULL)
		s->renamed = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
	(void)g_hash_table_foreach_remove(s->renamed, has_name, (gpointer)(uintptr_t)name);
	(void)g_hash_table_remove(s->renamed, key);
	if (strcmp(name, key) == 0)
		return true;
	if (g_hash_table_size(s->renamed) >= RENAMED_MAX)
		return false;
	(void)g_hash_table_insert(s->renamed, g_strdup(key), g_strdup(name));
	return true;
}

void owners_free(struct session *s)
{
	g_clear_pointer(&s->renamed, g_hash_table_destroy);
}

/* ---- queueing ---- */

static void queue(struct session *s, const char *name, const char *key)
{
	struct command *c = s->command;

	if (!session_knows(s, FEATURE_ALIASES))
		return;
	if (c->owner_lookups == NULL)
		c->owner_lookups = arena_zalloc(&c->arena, sizeof(*c->owner_lookups));
	struct owner_lookups *l = c->owner_lookups;

	if (l->count == LOOKUPS_MAX)
		return;
	l->at = arena_more(&c->arena, l->at, l->count, sizeof(*l->at));
	l->at[l->count++] = (struct owner_lookup){
		.name = name == NULL ? NULL : arena_strdup(&c->arena, span_str(name)),
		.key = key == NULL ? NULL : arena_strdup(&c->arena, span_str(key)),
	};
}

void owners_want_key(struct session *s, const char *name)
{
	if (strcmp(name, s->dialog.who.name) != 0 && find_lookup(s->command, name) == NULL)
		queue(s, name, NULL);
}

void owners_want_mailbox(struct session *s, struct span full)
{
	const char *name = place_owner_named(s->dialog.client.front, full, &s->command->arena);

	if (name != NULL)
		owners_want_key(s, name);
}

void owners_want_name(struct session *s, const char *key)
{
	if (strcmp(key, s->dialog.who.account) != 0)
		queue(s, NULL, key);
}

/* ---- reading ---- */

static void read_next(struct session *s, struct ask *a);

/* A former name does not reveal the current one to a client that cannot see any mailbox. */
static void take_account(struct session *s, struct owner_lookup *one, const Tm__ReadFrame *f)
{
	const Tm__AccountRow *row = f->account;

	if (one->name != NULL)
		one->key = name_read_key_of(one->name, f, &s->command->arena);
	if (row != NULL && (one->name == NULL || strcmp(one->name, account_current_name(row)) == 0))
		(void)owners_learn(s, row->name, row->current_name);
}

static void on_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct session *s = data;
	struct command *c = s->command;
	struct owner_lookups *l = c->owner_lookups;
	struct owner_lookup *one = &l->at[l->done++];

	l->ask = NULL;
	if (session_is_dead(s))
		return;
	if (f->outcome == TM__OUTCOME__DONE || f->outcome == TM__OUTCOME__NO_ACCOUNT) {
		take_account(s, one, f);
	} else if (!l->is_optional) {
		c->owner_outcome = TM__OUTCOME__UNAVAILABLE;
		l->done = l->count;
	} else if (++l->skipped == SKIPPED_MAX) {
		l->done = l->count;
	}
	if (l->done < l->count)
		read_next(s, a);
	else
		l->then(s, c);
}

static void read_next(struct session *s, struct ask *a)
{
	struct owner_lookups *l = s->command->owner_lookups;
	const struct owner_lookup *one = &l->at[l->done];
	const struct name_query q = { .name = one->name,
				      .within_ms =
					      l->is_optional ? NAME_READ_BRIEF_MILLISECONDS : 0 };

	l->ask = a;
	if (one->name != NULL)
		name_read(a, &q, on_account, s);
	else
		name_read_key(a, one->key, &q, on_account, s);
}

void owners_look_up(struct session *s, bool is_optional, plain_then *then)
{
	struct owner_lookups *l = s->command->owner_lookups;

	if (l == NULL || l->done == l->count) {
		then(s, s->command);
		return;
	}
	assert(l->ask == NULL);
	l->is_optional = is_optional;
	l->skipped = 0;
	l->then = then;
	read_next(s, ask_new(s->dialog.loop));
}

void owners_drop_lookups(struct command *c)
{
	if (c->owner_lookups != NULL)
		ask_drop(&c->owner_lookups->ask);
}

/* ---- the arguments of commands ---- */

static void want_mailboxes(struct session *s, const struct mailbox_name *names, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (names[i].fault == MAILBOX_NAME_GOOD && names[i].utf8.at != NULL)
			owners_want_mailbox(s, names[i].utf8);
}

static void want_filters(struct session *s, const struct imap_command *c)
{
	for (size_t i = 0; c->kind == CMD_ESEARCH && i < c->u.search.source_count; i++)
		want_mailboxes(s, c->u.search.sources[i].names, c->u.search.sources[i].count);
	for (size_t i = 0; c->kind == CMD_NOTIFY && i < c->u.notify.group_count; i++)
		want_mailboxes(s, c->u.notify.groups[i].names, c->u.notify.groups[i].name_count);
}

/* Returns the argument that names the command's mailbox, or NULL. */
static const struct mailbox_name *mailbox_argument(const struct imap_command *c)
{
	static const struct {
		enum command_kind kind;
		size_t offset;
	} arguments[] = {
#define ARGUMENT(kind, member) { kind, offsetof(struct imap_command, u.member) }
		ARGUMENT(CMD_SELECT, select.mailbox),
		ARGUMENT(CMD_EXAMINE, select.mailbox),
		ARGUMENT(CMD_CREATE, create.mailbox),
		ARGUMENT(CMD_DELETE, mailbox.mailbox),
		ARGUMENT(CMD_RENAME, rename.from),
		ARGUMENT(CMD_SUBSCRIBE, mailbox.mailbox),
		ARGUMENT(CMD_UNSUBSCRIBE, mailbox.mailbox),
		ARGUMENT(CMD_STATUS, status.mailbox),
		ARGUMENT(CMD_APPEND, append.mailbox),
		ARGUMENT(CMD_REPLACE, append.mailbox),
		ARGUMENT(CMD_COPY, copy.mailbox),
		ARGUMENT(CMD_MOVE, copy.mailbox),
		ARGUMENT(CMD_GETQUOTAROOT, mailbox.mailbox),
		ARGUMENT(CMD_GETMETADATA, metadata.mailbox),
		ARGUMENT(CMD_SETMETADATA, metadata.mailbox),
		ARGUMENT(CMD_GETACL, mailbox.mailbox),
		ARGUMENT(CMD_MYRIGHTS, mailbox.mailbox),
		ARGUMENT(CMD_SETACL, rights.mailbox),
		ARGUMENT(CMD_DELETEACL, rights.mailbox),
		ARGUMENT(CMD_LISTRIGHTS, rights.mailbox),
#undef ARGUMENT
	};

	for (size_t i = 0; i < G_N_ELEMENTS(arguments); i++)
		if (arguments[i].kind == c->kind)
			return (const void *)((const char *)c + arguments[i].offset);
	return NULL;
}

void owners_look_up_arguments(struct session *s, plain_then *then)
{
	const struct imap_command *c = s->command->imap;
	const struct mailbox_name *mailbox = mailbox_argument(c);
	bool needs_no_owner = c->kind == CMD_NOTIFY || c->kind == CMD_SUBSCRIBE ||
			      c->kind == CMD_UNSUBSCRIBE || c->kind == CMD_GETQUOTAROOT;

	if (mailbox != NULL)
		want_mailboxes(s, mailbox, 1);
	if (c->kind == CMD_RENAME)
		want_mailboxes(s, &c->u.rename.to, 1);
	want_filters(s, c);
	owners_look_up(s, needs_no_owner, then);
}
