#include "server/dialog/mailbox_ref.h"

#include "server/auth/account_name.h"
#include "server/imap/syntax/mailbox_name.h"
#include "storage/base/err.h"
#include "storage/base/names.h"

#include <assert.h>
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

static struct span first_level(struct span name)
{
	const char *slash = memchr(name.at, '/', name.bytes);

	return span_of(name.at, slash == NULL ? name.bytes : (size_t)(slash - name.at));
}

static const char *normalized(struct span raw, struct arena *a)
{
	struct buf account = { 0 };
	bool is_valid = account_name_normalise(raw, &account) == OK;
	const char *name = is_valid ? arena_strdup(a, buf_span(&account)) : NULL;

	buf_free(&account);
	return name;
}

/* `rest` is "joe" or "joe/Work/2024". `owner` is the key for "joe", or NULL if there is none. */
static struct place of_owner(const char *own, const char *owner, struct span rest, struct arena *a)
{
	size_t n = first_level(rest).bytes;
	struct place p = { .account = owner };
	struct mailbox_name name;

	if (owner == NULL || n == rest.bytes)
		return p;
	mailbox_name_from_utf8(span_of(rest.at + n + 1, rest.bytes - n - 1), a, &name);
	if (name.fault == MAILBOX_NAME_GOOD)
		p.name = name.utf8.at;
	if (strcmp(p.account, own) == 0)
		p.account = own;
	return p;
}

static struct place of_another(const char *own, struct span rest, struct arena *a)
{
	return of_owner(own, normalized(first_level(rest), a), rest, a);
}

struct span place_owner_part(struct span utf8)
{
	struct span rest = below(utf8, NAMESPACE_OTHERS);

	return rest.at == NULL ? rest : first_level(rest);
}

const char *place_owner_named(const struct front *f, struct span utf8, struct arena *a)
{
	struct span part = place_owner_part(utf8);

	return part.at == NULL || !place_sharing_on(f) ? NULL : normalized(part, a);
}

struct place place_for_owner(const char *account, const char *owner, struct span utf8,
			     struct arena *a)
{
	struct span rest = below(utf8, NAMESPACE_OTHERS);

	assert(rest.at != NULL);
	return of_owner(account, arena_strdup(a, span_str(owner)), rest, a);
}

char *place_with_owner(struct span utf8, const char *owner, struct arena *a)
{
	struct span part = place_owner_part(utf8);
	size_t end = (size_t)(part.at - utf8.at) + part.bytes;
	struct buf name = { 0 };

	buf_printf(&name, NAMESPACE_OTHERS "/%s", owner);
	buf_put(&name, utf8.at + end, utf8.bytes - end);
	char *copy = arena_strdup(a, buf_span(&name));

	buf_free(&name);
	return copy;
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
