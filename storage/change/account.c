#include "storage/change/account.h"

#include "storage/change/rights.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

static gint compare_names(gconstpointer a, gconstpointer b, gpointer data)
{
	(void)data;
	return strcmp(a, b);
}

/* A copy of a row that outlives what it came in. */
static void *copy_row(const ProtobufCMessage *row)
{
	size_t bytes = protobuf_c_message_get_packed_size(row);
	uint8_t *packed = g_malloc(bytes + 1);

	protobuf_c_message_pack(row, packed);
	void *copy = protobuf_c_message_unpack(row->descriptor, NULL, bytes, packed);
	assert(copy != NULL);
	g_free(packed);
	return copy;
}

static void mailbox_free(gpointer data)
{
	struct mailbox *m = data;

	pages_drop(&m->pages);
	pages_drop(&m->work);
	ring_free(&m->ring);
	vanished_free(&m->vanished);
	all_uids_free(&m->all_uids);
	sort_index_unref(&m->sorted);
	own_forget(&m->own);
	mailbox_set_rights(m, NULL);
	g_clear_pointer(&m->former, g_array_unref);
	uidset_free(&m->copied);
	free(m->used_keywords);
	g_free(m->new_copies);
	g_free(m->name);
	g_free(m);
}

static void make_tables(struct account *a)
{
	a->by_name = g_tree_new_full(compare_names, NULL, NULL, mailbox_free);
	a->by_id = g_hash_table_new(g_int64_hash, g_int64_equal);
	a->changed = NULL;
	a->kept = NULL;
	a->subscriptions = g_tree_new_full(compare_names, NULL, g_free, NULL);
	a->declined = g_tree_new_full(compare_names, NULL, g_free, NULL);
	a->shares = g_tree_new_full(compare_names, NULL, NULL, g_free);
	a->names_bytes = 0;
	a->tombstones = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
}

static void free_tables(struct account *a)
{
	g_hash_table_destroy(a->by_id);
	g_tree_destroy(a->by_name);
	g_tree_destroy(a->subscriptions);
	g_tree_destroy(a->declined);
	g_tree_destroy(a->shares);
	g_hash_table_destroy(a->tombstones);
	metadata_free(&a->metadata);
	mail_ids_unref(&a->mail_ids);
	if (a->row != NULL)
		tm__account_row__free_unpacked(a->row, NULL);
	a->row = NULL;
}

struct account *account_new(const char *name)
{
	struct account *a = g_new0(struct account, 1);

	a->name = g_strdup(name);
	a->as_watched = account_all_as_watched(name);
	a->state = ACCOUNT_LOADING;
	a->quota = quota_all(QUOTA_PRESET);
	make_tables(a);
	return a;
}

void account_free(struct account **a)
{
	if (*a == NULL)
		return;
	free_tables(*a);
	g_free((*a)->name);
	g_free(*a);
	*a = NULL;
}

static void empty(struct account *a, enum account_state state)
{
	free_tables(a);
	make_tables(a);
	a->id.v = 0;
	a->usage = (struct usage){ 0 };
	a->number = 0;
	a->quota = quota_all(QUOTA_PRESET);
	a->state = state;
}

void account_set_absent(struct account *a)
{
	empty(a, ACCOUNT_ABSENT);
}

struct mailbox *account_mailbox(const struct account *a, mailbox_id id)
{
	if (a->changed != NULL && a->changed->id.v == id.v)
		return a->changed;
	return g_hash_table_lookup(a->by_id, &id.v);
}

struct mailbox *account_mailbox_named(const struct account *a, const char *name)
{
	return g_tree_lookup(a->by_name, name);
}

struct mailbox *account_target(const struct account *a, uint64_t id, const char *name)
{
	return id != 0 ? account_mailbox(a, (mailbox_id){ id }) : account_mailbox_named(a, name);
}

struct mailbox *account_mailbox_above(const struct account *a, const char *name)
{
	char *above = g_strdup(name);
	struct mailbox *m = NULL;

	for (char *slash; m == NULL && (slash = strrchr(above, '/')) != NULL;) {
		*slash = '\0';
		m = account_mailbox_named(a, above);
	}
	g_free(above);
	return m;
}

static size_t weight_of(const char *name)
{
	return ACCOUNT_NAME_OVERHEAD_BYTES + strlen(name);
}

bool account_has_room(const struct account *a, size_t more, size_t bytes)
{
	return a->names_bytes + more * ACCOUNT_NAME_OVERHEAD_BYTES + bytes <=
	       ACCOUNT_NAMES_MAX_BYTES;
}

bool account_has_inferiors(const struct account *a, const char *name)
{
	/* "name/" sorts directly before everything below it. */
	char *below = g_strconcat(name, "/", NULL);
	GTreeNode *first = g_tree_lower_bound(a->by_name, below);
	bool has = first != NULL && g_str_has_prefix(g_tree_node_key(first), below);

	g_free(below);
	return has;
}

uint32_t account_tombstone(const struct account *a, const char *name)
{
	uint32_t own = GPOINTER_TO_UINT(g_hash_table_lookup(a->tombstones, name));
	uint32_t any = GPOINTER_TO_UINT(g_hash_table_lookup(a->tombstones, ""));

	return own > any ? own : any;
}

static void take_row(struct mailbox *m, const Tm__MailboxRow *row)
{
	m->uidvalidity = row->uidvalidity;
	m->special_use = row->special_use;
	m->created = row->created;
	m->came = row->came;
	m->changed_row = row->changed;
	m->name = g_strdup(row->name);
	g_clear_pointer(&m->former, g_array_unref);
	if (row->n_former > 0) {
		m->former = g_array_new(FALSE, FALSE, sizeof(row->former[0]));
		g_array_append_vals(m->former, row->former, (guint)row->n_former);
	}
}

Tm__MailboxRow *mailbox_to_row(const struct mailbox *m, struct arena *a)
{
	Tm__MailboxRow *row = arena_alloc(a, sizeof(*row));

	tm__mailbox_row__init(row);
	row->id = m->id.v;
	row->name = m->name;
	row->uidvalidity = m->uidvalidity;
	row->special_use = m->special_use;
	row->created = m->created;
	row->came = m->came;
	row->changed = m->changed_row;
	if (m->former != NULL) {
		row->n_former = m->former->len;
		row->former = arena_alloc(a, row->n_former * sizeof(row->former[0]));
		memcpy(row->former, m->former->data, row->n_former * sizeof(row->former[0]));
	}
	return row;
}

void mailbox_note_arrival(struct mailbox *m, bool is_new)
{
	m->entered = account_number_by(m->pages->counters.highestmodseq, m->pages->counters.apart);
	if (is_new)
		m->arrived = m->entered;
}

struct mailbox *account_add_mailbox(struct account *a, const Tm__MailboxRow *row,
				    const Tm__CountersRow *counters)
{
	struct mailbox *m = g_new0(struct mailbox, 1);

	m->id.v = row->id;
	m->account = a;
	take_row(m, row);
	m->pages = pages_new(m->id, m->uidvalidity);
	m->pages->counters = counters_of_row(counters);
	mailbox_note_arrival(m, true);
	g_tree_replace(a->by_name, m->name, m);
	g_hash_table_remove(a->tombstones, m->name);
	g_hash_table_insert(a->by_id, &m->id.v, m);
	if ((m->special_use & USE_KEPT) != 0)
		a->kept = m;
	a->names_bytes += weight_of(m->name);
	return m;
}

void account_release_name(struct account *a, const struct mailbox *m)
{
	if (account_mailbox_named(a, m->name) == m)
		g_tree_steal(a->by_name, m->name);
}

void account_rename_mailbox(struct account *a, struct mailbox *m, const Tm__MailboxRow *row)
{
	char *old = m->name;

	account_release_name(a, m);
	take_row(m, row);
	g_tree_replace(a->by_name, m->name, m);
	g_hash_table_remove(a->tombstones, m->name);
	a->names_bytes += weight_of(m->name) - weight_of(old);
	g_free(old);
	if (m->pages->uidvalidity != m->uidvalidity)
		pages_writable(&m->pages)->uidvalidity = m->uidvalidity;
	for (struct own_state *o = m->own; o != NULL; o = o->next)
		if (o->pages != NULL)
			pages_writable(&o->pages)->uidvalidity = m->uidvalidity;
}

void mailbox_set_loaded(struct mailbox *m, struct mailbox_pages **pages, struct vanished **vanished)
{
	assert(!m->loaded && m->work == NULL);
	pages_drop(&m->pages);
	m->pages = *pages;
	m->vanished = *vanished;
	*pages = NULL;
	*vanished = NULL;
	m->ring = ring_new(m->pages->counters.highestmodseq);
	m->loaded = true;
}

void mailbox_set_loaded_empty(struct mailbox *m)
{
	m->vanished = vanished_new(m->pages->counters.horizon);
	m->ring = ring_new(m->pages->counters.highestmodseq);
	m->loaded = true;
}

void mailbox_begin_work(struct mailbox *m)
{
	assert(m->work == NULL);
	m->work = pages_pin(m->pages);
	for (struct own_state *o = m->own; o != NULL; o = o->next)
		if (o->pages != NULL)
			o->work = pages_pin(o->pages);
}

static void publish(struct mailbox_pages **pages, struct mailbox_pages **work)
{
	pages_drop(pages);
	*pages = *work;
	*work = NULL;
	pages_tidy(pages); /* The budget's sweep skips a mailbox that always has work. */
}

void mailbox_publish_work(struct mailbox *m)
{
	publish(&m->pages, &m->work);
	for (struct own_state *o = m->own; o != NULL; o = o->next)
		if (o->work != NULL)
			publish(&o->pages, &o->work);
}

void mailbox_drop_work(struct mailbox *m)
{
	pages_drop(&m->work);
	for (struct own_state *o = m->own; o != NULL; o = o->next)
		pages_drop(&o->work);
}

void mailbox_unload(struct mailbox *m)
{
	struct mailbox_pages *bare = pages_new(m->id, m->uidvalidity);

	assert(m->work == NULL);
	bare->counters = m->pages->counters;
	keywords_unref(&bare->keywords);
	bare->keywords = keywords_ref(m->pages->keywords);
	pages_drop(&m->pages);
	m->pages = bare;
	ring_free(&m->ring);
	vanished_free(&m->vanished);
	all_uids_free(&m->all_uids);
	sort_index_unref(&m->sorted);
	own_forget(&m->own);
	m->loaded = false;
}

void account_remove_mailbox(struct account *a, struct mailbox *m)
{
	metadata_remove_mailbox(a->metadata, m->id.v);
	if (a->kept == m)
		a->kept = NULL;
	a->changed = NULL;
	g_hash_table_remove(a->by_id, &m->id.v);
	a->names_bytes -= weight_of(m->name);
	g_tree_remove(a->by_name, m->name);
}

void account_set_tombstone(struct account *a, const char *name, uint32_t uidvalidity)
{
	if (uidvalidity > account_tombstone(a, name))
		g_hash_table_replace(a->tombstones, g_strdup(name), GUINT_TO_POINTER(uidvalidity));
}

static int compare_validities(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return x < y ? -1 : x > y;
}

uint32_t account_names_to_forget(const struct account *a)
{
	guint count = g_hash_table_size(a->tombstones), n = 0;
	GHashTableIter it;
	gpointer value;

	if (count < GONE_NAMES_MAX)
		return 0;
	uint32_t *all = g_new(uint32_t, count);
	g_hash_table_iter_init(&it, a->tombstones);
	while (g_hash_table_iter_next(&it, NULL, &value))
		all[n++] = GPOINTER_TO_UINT(value);
	qsort(all, count, sizeof(*all), compare_validities);
	uint32_t up_to = all[count - GONE_NAMES_MAX / 2]; /* the others stay */
	g_free(all);
	return up_to;
}

static gboolean is_up_to(gpointer name, gpointer uidvalidity, gpointer up_to)
{
	(void)name;
	return GPOINTER_TO_UINT(uidvalidity) <= GPOINTER_TO_UINT(up_to);
}

void account_forget_names(struct account *a, uint32_t up_to)
{
	g_hash_table_foreach_remove(a->tombstones, is_up_to, GUINT_TO_POINTER(up_to));
	account_set_tombstone(a, "", up_to);
}

void account_set_row(struct account *a, const Tm__AccountRow *row)
{
	Tm__AccountRow *copy = copy_row(&row->base);

	if (a->row != NULL)
		tm__account_row__free_unpacked(a->row, NULL);
	a->row = copy;
	a->id.v = row->id;
	a->credentials = account_credentials(row);
	a->state = ACCOUNT_LOADED;
}

/* Each new verifier has a new random salt, so the salts alone tell one password from the next.
 * Where they do not (a hash that becomes verifiers is the same password) the row has a number.
 * Groups are credentials, too: who leaves one logs in again; and so is who may log in. A program
 * that has been told other names of mailboxes has to begin anew, too. A rename also ends the
 * sessions, because they hold the account's name. */
uint64_t account_credentials(const Tm__AccountRow *row)
{
	uint64_t h = row->disabled ? 1 : 0;
	uint8_t password[8];

	be64_put(password, row->password);
	if (row->password != 0)
		h = XXH64(password, sizeof(password), h);
	for (size_t i = 0; row->password == 0 && i < row->n_verifiers; i++)
		h = XXH64(row->verifiers[i]->salt.data, row->verifiers[i]->salt.len, h);
	for (size_t i = 0; i < row->n_groups; i++)
		h = XXH64(row->groups[i], strlen(row->groups[i]), h);
	if (row->blocked[0] != '\0')
		h = XXH64(row->blocked, strlen(row->blocked), h);
	for (size_t i = 0; i < row->n_networks; i++)
		h = XXH64(row->networks[i], strlen(row->networks[i]), h);
	if (row->scope != TM__LOGIN_SCOPE__SCOPE_ALL)
		h = XXH64("scope", strlen("scope"), h + row->scope);
	if (row->second_factor != NULL)
		h = XXH64("second factor", strlen("second factor"), h);
	if (row->suspended != TM__SUSPENSION__NOT_SUSPENDED)
		h = XXH64("suspended", strlen("suspended"), h);
	if (row->current_name[0] != '\0')
		h = XXH64(row->current_name, strlen(row->current_name), h);
	if (row->secured != 0)
		h = XXH64(&row->secured, sizeof(row->secured), h);
	if (row->binding != NULL && row->binding->departures != 0)
		h = XXH64("departed", strlen("departed"), h + row->binding->departures);
	if (row->names != 0)
		h = XXH64(&row->names, sizeof(row->names), h);
	return h == 0 ? 1 : h;
}

bool account_lets_in(const struct account *a, const Tm__Asker *who)
{
	return who == NULL || asker_is_guest(who) ||
	       (who->account == a->id.v && who->credentials == a->credentials);
}

static void set_name(struct account *a, GTree *names, const char *name, bool on)
{
	if ((g_tree_lookup(names, name) != NULL) == on)
		return;
	a->names_bytes += on ? weight_of(name) : -weight_of(name);
	if (on) {
		char *copy = g_strdup(name);

		g_tree_replace(names, copy, copy);
	} else {
		g_tree_remove(names, name);
	}
}

void account_subscribe(struct account *a, const char *name, bool on)
{
	set_name(a, a->subscriptions, name, on);
}

void account_decline(struct account *a, const char *name, bool on)
{
	set_name(a, a->declined, name, on);
}

void account_note_share(struct account *a, const char *owner, const Tm__ShareRow *row)
{
	size_t bytes = strlen(owner) + 1;
	struct share_note *n;

	if (g_tree_lookup(a->shares, owner) != NULL) {
		a->names_bytes -= weight_of(owner);
		g_tree_remove(a->shares, owner);
	}
	if (row == NULL)
		return;
	n = g_malloc(sizeof(*n) + bytes);
	n->account = row->account;
	n->listseq = row->listseq;
	memcpy(n->owner, owner, bytes);
	g_tree_replace(a->shares, n->owner, n);
	a->names_bytes += weight_of(owner);
}

unsigned account_gives(const struct account *a, const char *identifier, uint64_t account)
{
	GHashTableIter it;
	gpointer value;
	unsigned all = 0;

	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const Tm__RightsRow *row = ((const struct mailbox *)value)->rights;

		for (size_t i = 0; row != NULL && i < row->n_entries; i++)
			if (strcmp(row->entries[i]->identifier, identifier) == 0 &&
			    row->entries[i]->account == account)
				all |= row->entries[i]->rights | row->entries[i]->paused;
	}
	return all;
}

void mailbox_set_rights(struct mailbox *m, const Tm__RightsRow *row)
{
	Tm__RightsRow *copy = row == NULL ? NULL : copy_row(&row->base);

	if (m->rights != NULL)
		tm__rights_row__free_unpacked(m->rights, NULL);
	m->rights = copy;
}

struct usage usage_of_row(const Tm__UsageRow *row)
{
	return (struct usage){ .bytes = row->bytes,
			       .messages = row->messages,
			       .listseq = row->listseq,
			       .number = row->number,
			       .since = row->since,
			       .warned = row->warned,
			       .is_queue = row->queue };
}

struct usage account_usage_now(const struct account *a)
{
	return a->has_work ? a->work_usage : a->usage;
}

struct mailbox_pages *mailbox_now(const struct mailbox *m)
{
	return m->work != NULL ? m->work : m->pages;
}
