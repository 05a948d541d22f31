#include "storage/change/domain_rows.h"

#include "storage/base/quota.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

static char *move_to_arena(struct arena *a, char *text)
{
	char *copy = arena_strdup(a, span_str(text));

	g_free(text);
	return copy;
}

char *domain_home(struct arena *a, const char *domain)
{
	return move_to_arena(a, g_strconcat("/" DOMAIN_PREFIX, domain, NULL));
}

char *domain_key(struct arena *a, const char *domain)
{
	return move_to_arena(a, g_strconcat(DOMAIN_PREFIX, domain, NULL));
}

char *domain_counter_key(struct arena *a, const char *domain)
{
	return move_to_arena(a, g_strconcat("sent/", domain, NULL));
}

char *member_key(struct arena *a, const char *domain, const char *address)
{
	return move_to_arena(a, g_strconcat(MEMBER_PREFIX, domain, "/", address, NULL));
}

char *name_row_key(struct arena *a, const char *name)
{
	char *key = arena_alloc(a, sizeof(NAME_PREFIX) + strlen(name));

	(void)stpcpy(stpcpy(key, NAME_PREFIX), name);
	return key;
}

char *member_prefix(struct arena *a, const char *domain)
{
	return member_key(a, domain, "");
}

const char *member_address(const char *key)
{
	assert(g_str_has_prefix(key, MEMBER_PREFIX));
	return strrchr(key, '/') + 1;
}

char *key_rows_prefix(struct arena *a, const char *domain)
{
	return move_to_arena(a, g_strconcat(KEYS_PREFIX, domain, "/", NULL));
}

char *dkim_row_key(struct arena *a, const char *domain)
{
	return move_to_arena(a, g_strconcat(KEYS_PREFIX, domain, "/dkim", NULL));
}

char *certificate_row_key(struct arena *a, const char *domain, const char *name)
{
	return move_to_arena(a, g_strconcat(KEYS_PREFIX, domain, "/tls/", name, NULL));
}

bool domain_takes_keys(const Tm__DomainRow *d)
{
	return domain_is_added(d) && d->state != TM__DOMAIN_STATE__DOMAIN_DELETING;
}

bool domain_is_added(const Tm__DomainRow *d)
{
	return d != NULL && d->state != TM__DOMAIN_STATE__DOMAIN_DELETED;
}

bool domain_has_work(const Tm__DomainRow *d)
{
	return d->applied != d->revision;
}

uint64_t domain_limit(const Tm__QuotaLimit *l)
{
	return l == NULL ? QUOTA_NONE : quota_of_limit(l);
}

Tm__MemberKind member_kind(const Tm__MemberRow *m)
{
	const Tm__MemberShare *share = m->confirmed != NULL ? m->confirmed : m->reserved;

	return share == NULL ? TM__MEMBER_KIND__MEMBER_NONE : share->kind;
}

Tm__MemberShare *member_share_new(struct arena *a, Tm__MemberKind kind, uint64_t quota)
{
	Tm__MemberShare *share = arena_alloc(a, sizeof(*share));

	tm__member_share__init(share);
	share->kind = kind;
	if (kind == TM__MEMBER_KIND__MEMBER_ACCOUNT)
		share->quota = quota_to_limit(quota, a);
	return share;
}

static void raise_totals(Tm__DomainTotals *t, const Tm__MemberShare *share)
{
	if (share == NULL || share->kind == TM__MEMBER_KIND__MEMBER_NONE)
		return;
	if (share->kind == TM__MEMBER_KIND__MEMBER_ALIAS) {
		t->aliases = 1;
		return;
	}
	uint64_t quota = quota_of_limit(share->quota);

	t->accounts = 1;
	if (quota > QUOTA_MAX)
		t->unbounded = 1;
	else
		t->allocated = MAX(t->allocated, quota);
}

Tm__DomainTotals member_totals(const Tm__MemberRow *m)
{
	Tm__DomainTotals t = TM__DOMAIN_TOTALS__INIT;

	if (m != NULL) {
		raise_totals(&t, m->confirmed);
		raise_totals(&t, m->reserved);
	}
	return t;
}
