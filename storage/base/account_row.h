/* account_row.h: the names in an account's row (account_key.h). Pure; thread: any. */
#ifndef STORAGE_BASE_ACCOUNT_ROW_H
#define STORAGE_BASE_ACCOUNT_ROW_H

#include "proto/row.pb-c.h"

#include <stdbool.h>
#include <string.h>

static inline char *account_current_name(const Tm__AccountRow *row)
{
	return row->current_name[0] != '\0' ? row->current_name : row->name;
}

/* Returns whether `name` is the current name, a former name that was not released, or the id of
 * the account's entry in a directory. */
static inline bool account_answers_to(const Tm__AccountRow *row, const char *name)
{
	for (size_t i = 0; i < row->n_former_names; i++)
		if (strcmp(row->former_names[i], name) == 0)
			return true;
	return strcmp(account_current_name(row), name) == 0 ||
	       (row->binding != NULL && name[0] != '\0' && strcmp(row->binding->entry, name) == 0);
}

#endif
