/* account_binding.h: reads an account's Binding (storage/change/evaluate_binding.h). Pure; thread:
 * any. */
#ifndef STORAGE_BASE_ACCOUNT_BINDING_H
#define STORAGE_BASE_ACCOUNT_BINDING_H

#include "proto/row.pb-c.h"

#include <stdbool.h>

/* Returns an empty binding for NULL. */
const Tm__Binding *binding_or_empty(const Tm__Binding *b);
/* Never returns NULL. */
const Tm__Binding *account_binding(const Tm__AccountRow *row);
bool account_is_bound(const Tm__AccountRow *row);
/* Returns whether the account gets bound as soon as its entry is seen (BD2). */
bool account_is_bindable(const Tm__AccountRow *row);
/* Returns whether external servers decide if the account's user is still there. */
bool account_is_external(const Tm__AccountRow *row);

/* Returns whether a server has reported the user as disabled or removed. Accepts NULL. */
bool binding_has_departed(const Tm__Binding *b);
/* Returns whether `server` may end what `reporter` has reported, if anything (BD4). */
bool binding_may_lift(const char *reporter, const char *server, bool is_first);
/* Returns whether the text has the form of Binding.entry. */
bool binding_is_entry_id(const char *text);

#endif
