#include "server/keys/keyring.h"

#include "storage/change/domain_rows.h"

static void wipe_text(gpointer text)
{
	explicit_bzero(text, strlen(text));
	g_free(text);
}

static void free_entry(gpointer data)
{
	struct keyring_entry *e = data;

	g_free(e->domain);
	g_bytes_unref(e->text);
	g_strfreev(e->names);
	g_free(e);
}

static struct keyring_entry *new_entry(const char *key, const Tm__DirectoryRow *row)
{
	struct keyring_entry *e = g_new0(struct keyring_entry, 1);
	const Tm__CertificateRow *certificate = row->certificate;
	const char *domain = key + strlen(KEYS_PREFIX);
	char *text = certificate != NULL ? g_strdup(certificate->pem)
					 : g_strconcat(row->dkim->active->selector, "\n",
						       row->dkim->active->private_key, NULL);

	e->domain = g_strndup(domain, strcspn(domain, "/"));
	e->version = row->version;
	e->text = g_bytes_new_with_free_func(text, strlen(text), wipe_text, text);
	if (certificate != NULL) {
		e->expires = certificate->expires;
		e->uploaded = certificate->uploaded;
		e->names = g_new0(char *, certificate->n_names + 1);
		for (size_t i = 0; i < certificate->n_names; i++)
			e->names[i] = g_strdup(certificate->names[i]);
	}
	return e;
}

void keyring_init(struct keyring *k, unsigned partitions)
{
	*k = (struct keyring){ .partition_count = partitions,
			       .partitions = g_new0(struct keyring_partition, partitions) };
	for (unsigned i = 0; i < partitions; i++)
		k->partitions[i].entries =
			g_hash_table_new_full(g_str_hash, g_str_equal, g_free, free_entry);
}

void keyring_free(struct keyring *k)
{
	for (unsigned i = 0; i < k->partition_count; i++)
		g_hash_table_destroy(k->partitions[i].entries);
	g_free(k->partitions);
}

/* ---- scanning ---- */

static void mark_changed(struct keyring *k, const struct keyring_entry *e)
{
	if (e->names != NULL)
		k->certificates_changed = true;
	else
		k->dkim_changed = true;
}

static void take_listed(struct keyring *k, GHashTable *entries, const Tm__DirectoryEntry *listed)
{
	struct keyring_entry *e = g_hash_table_lookup(entries, listed->key);
	const Tm__DirectoryRow *row = listed->row;

	if (row != NULL && (row->certificate != NULL || row->dkim != NULL) &&
	    (e == NULL || e->version != row->version)) {
		e = new_entry(listed->key, row);
		(void)g_hash_table_replace(entries, g_strdup(listed->key), e);
		mark_changed(k, e);
	}
	if (e != NULL)
		e->listed_in = k->scans;
}

static gboolean remove_if_unlisted(gpointer key, gpointer value, gpointer data)
{
	const struct keyring_entry *e = value;
	struct keyring *k = data;

	(void)key;
	if (e->listed_in != k->scans)
		mark_changed(k, e);
	return e->listed_in != k->scans;
}

bool keyring_scan(struct keyring *k, struct directory_client *c, unsigned partition)
{
	struct keyring_partition *p = &k->partitions[partition];
	Tm__ReadDirectory query = TM__READ_DIRECTORY__INIT;
	Tm__DirectoryPage *page;
	Tm__Outcome outcome;
	uint64_t stamp = 0; /* of the first page, because rows can change during the scan */
	struct arena a;

	arena_init(&a);
	query.prefix = (char[]){ KEYS_PREFIX };
	query.stamped = true;
	query.since = p->stamp;
	k->scans++;
	do {
		outcome = directory_client_page(c, NULL, partition, &query, &a, &page);
		stamp = stamp == 0 ? page->stamp : stamp;
		for (size_t i = 0; i < page->n_entries; i++) {
			take_listed(k, p->entries, page->entries[i]);
			query.after = page->entries[i]->key;
		}
	} while (page->more);
	arena_wipe(&a);
	if (outcome != TM__OUTCOME__DONE)
		return false;
	if (stamp != p->stamp)
		(void)g_hash_table_foreach_remove(p->entries, remove_if_unlisted, k);
	p->stamp = stamp;
	return true;
}

bool keyring_is_complete(const struct keyring *k)
{
	for (unsigned i = 0; i < k->partition_count; i++)
		if (k->partitions[i].stamp == 0)
			return false;
	return true;
}

/* ---- views ---- */

GPtrArray *keyring_list(const struct keyring *k, enum keyring_kind kind)
{
	GPtrArray *list = g_ptr_array_new();
	GHashTableIter all;
	gpointer value;

	for (unsigned i = 0; i < k->partition_count; i++) {
		g_hash_table_iter_init(&all, k->partitions[i].entries);
		while (g_hash_table_iter_next(&all, NULL, &value))
			if ((((struct keyring_entry *)value)->names == NULL) ==
			    (kind == KEYRING_DKIM))
				g_ptr_array_add(list, value);
	}
	return list;
}

static gint compare_precedence(gconstpointer first, gconstpointer second)
{
	const struct keyring_entry *a = *(struct keyring_entry *const *)first;
	const struct keyring_entry *b = *(struct keyring_entry *const *)second;

	if (strlen(a->domain) != strlen(b->domain))
		return strlen(a->domain) > strlen(b->domain) ? -1 : 1;
	if (a->uploaded != b->uploaded)
		return a->uploaded > b->uploaded ? -1 : 1;
	return strcmp(a->names[0], b->names[0]);
}

static bool is_in_domain(const char *name, const char *domain)
{
	return g_str_has_suffix(name, domain) &&
	       (strlen(name) == strlen(domain) || name[strlen(name) - strlen(domain) - 1] == '.');
}

/* A name that an earlier certificate covers, also by a wildcard, stays with that one. A name of a
 * domain alias may have a new owner since, so there only the time of the upload counts. */
static void add_hosts(GHashTable *chosen, struct keyring_entry *e, bool of_aliases)
{
	for (char **each = e->names; *each != NULL; each++) {
		char *name = *each + (**each == '*');
		const char *parent = strchr(name, '.');
		const struct keyring_entry *rival = g_hash_table_lookup(chosen, name);

		if (rival == NULL && parent != NULL)
			rival = g_hash_table_lookup(chosen, parent);
		if (is_in_domain(name, e->domain) != of_aliases &&
		    (rival == NULL || (of_aliases && e->uploaded > rival->uploaded)))
			(void)g_hash_table_insert(chosen, name, e);
	}
}

GHashTable *keyring_hosts(const struct keyring *k)
{
	GHashTable *hosts = g_hash_table_new_full(g_str_hash, g_str_equal, g_free,
						  (GDestroyNotify)g_bytes_unref);
	GHashTable *chosen = g_hash_table_new(g_str_hash, g_str_equal);
	GPtrArray *list = keyring_list(k, KEYRING_CERTIFICATES);
	GHashTableIter all;
	gpointer name, entry;

	g_ptr_array_sort(list, compare_precedence);
	for (guint i = 0; i < list->len; i++)
		add_hosts(chosen, list->pdata[i], false);
	for (guint i = 0; i < list->len; i++)
		add_hosts(chosen, list->pdata[i], true);
	g_hash_table_iter_init(&all, chosen);
	while (g_hash_table_iter_next(&all, &name, &entry))
		(void)g_hash_table_insert(hosts, g_strdup(name),
					  g_bytes_ref(((struct keyring_entry *)entry)->text));
	g_hash_table_unref(chosen);
	g_ptr_array_unref(list);
	return hosts;
}
