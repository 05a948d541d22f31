#include "server/keys/dkim.h"

#include "server/keys/key_material.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/workpool.h"
#include "storage/change/domain_rows.h"

enum { ATTEMPTS_MAX = 3, BACKGROUND_MAX_JOBS = 16 };

struct dkim_edit {
	enum dkim_step step;
	Tm__DkimKey *imported; /* or NULL; it replaces the step */
};

static bool has_selector(const Tm__DkimKey *key, const char *selector)
{
	return key != NULL && g_ascii_strcasecmp(key->selector, selector) == 0;
}

static void activate_key(Tm__DkimRow *keys, Tm__DkimKey *key, struct arena *a)
{
	if (keys->active != NULL && !has_selector(keys->active, key->selector)) {
		keys->retired = keys->active;
		keys->retired->private_key = arena_strdup(a, span_str(""));
	}
	if (has_selector(keys->next, key->selector))
		keys->next = NULL;
	keys->active = key;
}

/* Returns false if the key is active already. */
static bool import_key(Tm__DirectoryRow *row, Tm__DkimKey *key, struct arena *a)
{
	if (row->dkim == NULL) {
		row->dkim = arena_alloc(a, sizeof(*row->dkim));
		tm__dkim_row__init(row->dkim);
	}
	if (has_selector(row->dkim->active, key->selector) &&
	    strcmp(row->dkim->active->public_key, key->public_key) == 0)
		return false;
	activate_key(row->dkim, key, a);
	return true;
}

/* Returns whether the step has changed the row. */
static bool edit_dkim_row(const struct domain_keys *k, Tm__DirectoryRow *row, enum dkim_step step,
			  struct arena *a)
{
	Tm__DkimRow *keys = row->dkim;

	if (keys == NULL) {
		if (step == DKIM_ACTIVATE || (step == DKIM_READ && k->o.dir == NULL))
			return false;
		row->dkim = arena_alloc(a, sizeof(*row->dkim));
		tm__dkim_row__init(row->dkim);
		row->dkim->active = dkim_key_generate(a);
	} else if (step == DKIM_ROTATE && keys->next == NULL) {
		keys->next = dkim_key_generate(a);
	} else if (step == DKIM_ACTIVATE && keys->next != NULL) {
		activate_key(keys, keys->next, a);
	} else {
		return false;
	}
	return true;
}

static Tm__Outcome try_dkim_step(struct domain_keys *k, const Tm__DomainRow *d,
				 struct dkim_edit edit, struct arena *a, const Tm__DkimRow **ret)
{
	Tm__ChangeDirectory change = TM__CHANGE_DIRECTORY__INIT;

	change.key = dkim_row_key(a, d->name);
	Tm__Outcome outcome = directory_client_row(k->client, domain_home(a, d->name), change.key,
						   a, &change.row);

	if (outcome != TM__OUTCOME__DONE)
		return outcome;
	bool is_changed =
		edit.imported != NULL
			? import_key(change.row, edit.imported, a)
			: dkim_fits_domain(d->name) && edit_dkim_row(k, change.row, edit.step, a);

	*ret = change.row->dkim;
	if (!is_changed)
		return edit.step == DKIM_ACTIVATE ? TM__OUTCOME__DOMAIN_REFUSES : TM__OUTCOME__DONE;
	change.expected = change.row->version;
	outcome = domain_keys_change(k, d, &change, a);
	if (outcome == TM__OUTCOME__DONE)
		log_info("DKIM keys changed", LOG_STR("domain", d->name),
			 LOG_STR("active", (*ret)->active->selector));
	return outcome;
}

static Tm__Outcome apply_edit(struct domain_keys *k, const char *domain, struct dkim_edit edit,
			      struct arena *a, const Tm__DkimRow **ret)
{
	const Tm__DomainRow *d;
	Tm__Outcome outcome = domain_keys_find(k, domain, a, &d);
	unsigned attempts = 0;

	if (outcome != TM__OUTCOME__DONE)
		return outcome;
	do
		outcome = try_dkim_step(k, d, edit, a, ret);
	while (outcome == TM__OUTCOME__CHANGED && ++attempts < ATTEMPTS_MAX);
	return outcome;
}

Tm__Outcome dkim_apply(struct domain_keys *k, const char *domain, enum dkim_step step,
		       struct arena *a, const Tm__DkimRow **ret)
{
	return apply_edit(k, domain, (struct dkim_edit){ .step = step }, a, ret);
}

Tm__Outcome dkim_import(struct domain_keys *k, const char *domain, Tm__DkimKey *key,
			struct arena *a, const Tm__DkimRow **ret)
{
	return apply_edit(k, domain, (struct dkim_edit){ .imported = key }, a, ret);
}

/* ---- in the background ---- */

struct first_key_job {
	struct job job; /* first */
	struct domain_keys *keys;
	struct arena arena;
	const char *domain;
};

static void free_first_key_job(struct job *job)
{
	arena_wipe(&((struct first_key_job *)job)->arena);
	g_free(job);
}

static void generate_first_key(struct job *job, unsigned worker)
{
	struct first_key_job *j = (struct first_key_job *)job;
	const Tm__DkimRow *unused;

	(void)worker;
	(void)dkim_apply(j->keys, j->domain, DKIM_READ, &j->arena, &unused);
	free_first_key_job(job);
}

void dkim_prepare(struct domain_keys *k, const char *domain)
{
	if (k->o.dir == NULL || workpool_length(k->generator) >= BACKGROUND_MAX_JOBS)
		return;
	struct first_key_job *j = g_new0(struct first_key_job, 1);

	j->job = (struct job){ .run = generate_first_key, .drop = free_first_key_job };
	j->keys = k;
	arena_init(&j->arena);
	j->domain = arena_strdup(&j->arena, span_str(domain));
	if (workpool_offer(k->generator, &j->job) != OK)
		free_first_key_job(&j->job);
}
