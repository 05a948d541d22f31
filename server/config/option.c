#include "server/config/option.h"

#include "server/config/option_tables.h"

#include <assert.h>

/* In the order of the example. */
static const struct option_table *const tables[] = {
	&node_options_table,     &services_options_table,
	&accounts_options_table, &storage_options_table,
	&access_options_table,   &ldap_options_table,
	&cluster_options_table,  NULL
};

size_t option_count(void)
{
	size_t count = 0;

	for (size_t t = 0; tables[t] != NULL; t++)
		count += tables[t]->count;
	return count;
}

const struct option *option_row(size_t index)
{
	size_t t = 0;

	while (index >= tables[t]->count) {
		index -= tables[t++]->count;
		assert(tables[t] != NULL);
	}
	return &tables[t]->rows[index];
}

size_t option_index(const struct option *o)
{
	size_t before = 0;

	for (size_t t = 0;; before += tables[t++]->count) {
		assert(tables[t] != NULL);
		size_t row = ((uintptr_t)o - (uintptr_t)tables[t]->rows) / sizeof(*o);

		if (row < tables[t]->count)
			return before + row;
	}
}
