#include "server/dialog/mailbox_ref.h"

#include "server/auth/account_name.h"
#include "server/imap/syntax/mailbox_name.h"
#include "storage/base/err.h"
#include "storage/base/names.h"

#include <string.h>

bool place_sharing_on(const struct front *f)
{
	const struct config *config = front_config(f);

	return router_knows(front_router(f), FEATURE_SHARING) &&
	       (config == NULL || config->sharing.with != CONFIG_SHARING_NOBODY);
}

const struct config_strings *place_shared_accounts_on(const struct front *f)
{
	static const struct config_strings none = { 0 };
	const struct config *config = front_config(f);

	return config == NULL ? &none : &config->sharing.accounts;
}

static bool is_public(const struct front *f, const char *account)
{
	return config_strings_has(place_shared_accounts_on(f), account);
}

const char *place_namespace_on(const struct front *f, const char *account)
{
	return is_public(f, account) ? NAMESPACE_SHARED : NAMESPACE_OTHERS;
}

bool place_is_declined(char *const *declined, size_t count, struct span full)
{
	return names_have_level(declined, count, full);
}

/* What stands behind "prefix/"; `at` is NULL if the name is not below it, and has no bytes if it is
 * the prefix itself. */
static struct span below(struct span name, const char *prefix)
{
	size_t n = strlen(prefix);

	if (name.bytes < n || memcmp(name.at, prefix, n) != 0 ||
	    (name.bytes > n && name.at[n] != '/'))
		return (struct span){ 0 };
	return name.bytes == n ? span_of(name.at + n, 0)
			       : span_of(name.at + n + 1, name.bytes - n - 1);
}

/* "joe" or "joe/Work/2024". */
static struct place of_another(const char *own, struct span rest, struct arena *a)
{
	const char *slash = memchr(rest.at, '/', rest.bytes);
	size_t n = slash == NULL ? rest.bytes : (size_t)(slash - rest.at);
	struct place p = { 0 };
	struct mailbox_name name;
	struct buf account = { 0 };

	if (account_name_normalise(span_of(rest.at, n), &account) == OK)
		p.account = arena_strdup(a, buf_span(&account));
	buf_free(&account);
	if (p.account == NULL || slash == NULL)
		return p;
	mailbox_name_from_utf8(span_of(slash + 1, rest.bytes - n - 1), a, &name);
	if (name.fault == MAILBOX_NAME_GOOD)
		p.name = name.utf8.at;
	if (strcmp(p.account, own) == 0)
		p.account = own;
	return p;
}

struct place place_for(const struct front *f, const char *account, struct span utf8,
		       struct arena *a)
{
	struct place own = { account, arena_strdup(a, utf8) };
	struct span others = below(utf8, NAMESPACE_OTHERS);
	struct span shared = below(utf8, NAMESPACE_SHARED);

	if ((others.at == NULL && shared.at == NULL) || !place_sharing_on(f))
		return own;
	if (others.at != NULL)
		return of_another(account, others, a);
	struct place p = of_another(account, shared, a);

	return p.account != NULL && is_public(f, p.account) ? p : own;
}
