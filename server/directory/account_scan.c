#include "server/directory/account_scan.h"

#include "server/front/front.h"
#include "storage/base/account_filter.h"
#include "storage/base/idna.h"
#include "storage/base/limits.h"

#include <assert.h>

/* One read, and the further pages of its answer. */
struct scan_part {
	unsigned partition;
	char **keys;
	size_t key_count;
};

struct account_scan {
	struct account_scan_options options;
	struct arena arena;
	struct scan_part *parts;
	size_t part_count, next_part;
	unsigned readers;
	bool has_failed;
};

/* One of the concurrent asks, in whose arena it is. */
struct scan_reader {
	struct account_scan *scan;
	const struct scan_part *part;
	char after[ACCOUNT_NAME_MAX_BYTES + 1];
};

void account_filter_set_domain(Tm__ListAccounts *filter, struct arena *a, const char *domain)
{
	char *spellings[] = { g_strdup(domain), idna_to_ascii(domain), idna_to_unicode(domain) };

	filter->n_suffixes = 0;
	filter->suffixes = arena_alloc(a, sizeof(spellings));
	for (size_t i = 0; i < G_N_ELEMENTS(spellings); i++) {
		if (spellings[i] != NULL && (i == 0 || strcmp(spellings[i], domain) != 0)) {
			char *suffix = g_strconcat("@", spellings[i], NULL);

			filter->suffixes[filter->n_suffixes++] = arena_strdup(a, span_str(suffix));
			g_free(suffix);
		}
		g_free(spellings[i]);
	}
}

/* ---- planning ---- */

static struct scan_part *add_part(struct account_scan *s, unsigned partition)
{
	s->parts = arena_more(&s->arena, s->parts, s->part_count, sizeof(*s->parts));
	s->parts[s->part_count] = (struct scan_part){ .partition = partition };
	return &s->parts[s->part_count++];
}

struct placed_key {
	unsigned partition;
	char *key;
};

static int compare_placed_keys(const void *a, const void *b)
{
	const struct placed_key *x = a, *y = b;

	if (x->partition != y->partition)
		return x->partition < y->partition ? -1 : 1;
	return strcmp(x->key, y->key);
}

static void plan_keys(struct account_scan *s, const GPtrArray *keys)
{
	const struct router *r = front_router(front_of(s->options.loop));
	struct placed_key *placed = g_new(struct placed_key, keys->len);
	struct scan_part *part = NULL;

	for (guint i = 0; i < keys->len; i++)
		placed[i] = (struct placed_key){ router_partition(r, keys->pdata[i]).v,
						 keys->pdata[i] };
	qsort(placed, keys->len, sizeof(*placed), compare_placed_keys);
	for (guint i = 0; i < keys->len; i++) {
		if (part == NULL || part->partition != placed[i].partition ||
		    part->key_count == ACCOUNTS_PAGE_MAX)
			part = add_part(s, placed[i].partition);
		part->keys =
			arena_more(&s->arena, part->keys, part->key_count, sizeof(*part->keys));
		part->keys[part->key_count++] = placed[i].key;
	}
	g_free(placed);
}

/* ---- reading ---- */

static void on_page(void *data, struct ask *a, const Tm__ReadFrame *f);

static void read_page(struct scan_reader *k, struct ask *a)
{
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_ACCOUNTS);

	read->partition = k->part->partition;
	*read->accounts = *k->scan->options.filter;
	read->accounts->after = k->after;
	read->accounts->keys = k->part->keys;
	read->accounts->n_keys = k->part->key_count;
	ask_send_read(a, on_page, k);
}

static bool is_in_part(const struct scan_part *part, const char *key)
{
	for (size_t i = 0; i < part->key_count; i++)
		if (strcmp(part->keys[i], key) == 0)
			return true;
	return part->key_count == 0;
}

static void take_page(struct scan_reader *k, const Tm__AccountList *page)
{
	const struct account_scan_options *o = &k->scan->options;

	for (size_t i = 0; i < page->n_accounts; i++) {
		const Tm__ListedAccount *a = page->accounts[i];

		if (is_in_part(k->part, a->name) &&
		    account_filter_selects_role(o->filter, a->role) &&
		    account_filter_selects(o->filter, listed_account_name(a), a->former_names,
					   a->n_former_names))
			o->each(o->data, a);
		(void)g_strlcpy(k->after, a->name, sizeof(k->after));
	}
}

static void on_page(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct scan_reader *k = data;
	struct account_scan *s = k->scan;

	if (f->outcome != TM__OUTCOME__DONE || f->accounts == NULL)
		s->has_failed = true;
	else
		take_page(k, f->accounts);
	if (!s->has_failed && f->accounts->more) {
		read_page(k, a);
	} else if (!s->has_failed && s->next_part < s->part_count) {
		k->part = &s->parts[s->next_part++];
		k->after[0] = '\0';
		read_page(k, a);
	} else if (--s->readers == 0) {
		s->options.done(s->options.data, !s->has_failed);
		arena_free(&s->arena);
		g_free(s);
	}
}

void account_scan(const struct account_scan_options *o)
{
	struct account_scan *s = g_new0(struct account_scan, 1);

	arena_init(&s->arena);
	s->options = *o;
	s->options.filter = arena_copy_message(&s->arena, &o->filter->base);
	if (o->keys != NULL)
		plan_keys(s, o->keys);
	for (unsigned i = 0; o->keys == NULL && i < o->partitions; i++)
		(void)add_part(s, i);
	unsigned readers = (unsigned)MIN(s->part_count, ACCOUNT_LIST_READS);

	assert(readers > 0);
	s->next_part = s->readers =
		readers; /* from the first answer on, the scan belongs to the loop */
	for (unsigned i = 0; i < readers; i++) {
		struct ask *a = ask_new(o->loop);
		struct scan_reader *k = arena_zalloc(ask_arena(a), sizeof(*k));

		ask_for_command(a, o->command_ms);
		k->scan = s;
		k->part = &s->parts[i];
		read_page(k, a);
	}
}
