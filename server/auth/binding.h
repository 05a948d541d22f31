/* binding.h: what all users of an account's Binding (storage/change/evaluate_binding.h) share.
 *
 *	entry_account.h     from an entry to its account, at logins and for new recipients
 *	binding_check.h     from an account to its entry: departures and new names
 *	vanishing.h         whether a missing entry is a departure or an accident
 *	binding_problems.h  the cases that the operator must decide
 *
 * server/jobs/entry_sweep.h checks all accounts. Thread: the front's loop. */
#ifndef SERVER_AUTH_BINDING_H
#define SERVER_AUTH_BINDING_H

#include "server/front/ask.h"
#include "server/front/front.h"
#include "server/users/users.h"
#include "storage/base/limits.h"

/* Serves as the id of an entry that has none. No account answers to it. */
#define NO_ENTRY_ID "none/"

/* The Binding in a row that was read earlier. */
struct binding_state {
	char entry[ACCOUNT_NAME_MAX_BYTES + 1]; /* empty: it is not bound */
	char disabled_by[2 * ACCOUNT_NAME_MAX_BYTES];
	bool is_local, is_bindable; /* !account_is_external(), and account_is_bindable() */
	bool is_known, is_removed;
};
struct binding_state binding_state_of(const Tm__AccountRow *row);

/* Returns the LDAP directory to which accounts are bound, or NULL if there is none or the cluster
 * is not finalized. */
struct users *binding_directory(const struct front *f);
/* Returns whether no server decides about the account with this name, because it is public. */
bool binding_exempts(const struct front *f, const char *name);

/* ---- entries ---- */

/* Returns the normal form of a name from the directory for g_free(), or NULL if it is invalid. */
char *binding_normal_name(const char *name);
bool entry_has_address(const struct user_entry *e, const char *name);
/* Returns an entry other than `id` that has the address, or NULL. `ret_count` may be NULL. */
const struct user_entry *entry_holding(const struct entry_list *l, const char *name, const char *id,
				       size_t *ret_count);
/* Adds an account to a request for entries, with each name in both spellings. */
void entry_list_want(struct entry_list *l, const char *id, const char *name,
		     char *const *former_names, size_t former_count);

/* ---- changes ---- */

/* Returns whether a REPORT of this status would change the row. */
bool binding_status_differs(const Tm__AccountRow *row, bool is_disabled,
			    struct users_server server);
void binding_log_status(const char *account, const char *status);
/* Prepares the ask's op: a REPORT without verdicts. */
Tm__ChangeBinding *binding_ask_report(struct ask *a, const char *key, account_id id,
				      const char *entry, struct users_server server);
static inline Tm__ChangeBinding__Verdict binding_verdict_of(bool applies)
{
	return applies ? TM__CHANGE_BINDING__VERDICT__APPLIES : TM__CHANGE_BINDING__VERDICT__ENDED;
}
/* Sends a BIND or a REBIND for the account with this row, after claiming the entry. The outcome is
 * NAME_EXISTS if another account is bound to it. Copies its arguments. */
void binding_send_entry(struct ask *a, const Tm__AccountRow *row, const char *entry,
			Tm__ChangeBinding__Action action, ask_op_then *then, void *data);

#endif
