#include "storage/base/domain_filter.h"

#include "storage/base/account_row.h"

#include <glib.h>
#include <stdatomic.h>
#include <string.h>
#include <xxhash.h>

/* With 400 domains in a partition, one lookup in 400 is a false positive; with 4,000, one in 7. */
enum { FILTER_BITS = 16 * 1024, FILTER_PROBES = 2, WORD_BITS = 64 };

struct domain_filter {
	_Atomic uint64_t words[FILTER_BITS / WORD_BITS];
	atomic_bool is_complete;
};

struct domain_filter *domain_filter_new(void)
{
	return g_atomic_rc_box_alloc0(sizeof(struct domain_filter));
}

struct domain_filter *domain_filter_ref(struct domain_filter *f)
{
	return g_atomic_rc_box_acquire(f);
}

void domain_filter_unref(struct domain_filter **f)
{
	if (*f != NULL)
		g_atomic_rc_box_release(*f);
	*f = NULL;
}

static unsigned probed_bit(const char *suffix, unsigned probe)
{
	return (unsigned)(XXH3_64bits_withSeed(suffix, strlen(suffix), probe) % FILTER_BITS);
}

static void add_domain_of(struct domain_filter *f, const char *name)
{
	const char *suffix = strrchr(name, '@');

	for (unsigned i = 0; suffix != NULL && i < FILTER_PROBES; i++) {
		unsigned bit = probed_bit(suffix, i);

		atomic_fetch_or(&f->words[bit / WORD_BITS], (uint64_t)1 << bit % WORD_BITS);
	}
}

void domain_filter_add(struct domain_filter *f, const Tm__AccountRow *row)
{
	add_domain_of(f, account_current_name(row));
	for (size_t i = 0; i < row->n_former_names; i++)
		add_domain_of(f, row->former_names[i]);
}

void domain_filter_set_complete(struct domain_filter *f)
{
	atomic_store(&f->is_complete, true);
}

bool domain_filter_is_complete(const struct domain_filter *f)
{
	return atomic_load(&f->is_complete);
}

static bool may_have_suffix(const struct domain_filter *f, const char *suffix)
{
	if (strrchr(suffix, '@') != suffix)
		return true; /* it is not a whole domain */
	for (unsigned i = 0; i < FILTER_PROBES; i++) {
		unsigned bit = probed_bit(suffix, i);

		if ((atomic_load(&f->words[bit / WORD_BITS]) >> bit % WORD_BITS & 1) == 0)
			return false;
	}
	return true;
}

bool domain_filter_excludes(const struct domain_filter *f, char *const *suffixes, size_t count)
{
	if (count == 0 || !domain_filter_is_complete(f))
		return false;
	for (size_t i = 0; i < count; i++)
		if (may_have_suffix(f, suffixes[i]))
			return false;
	return true;
}
