#include "server/admin/reports/domain_json.h"

#include "server/admin/reports/admin_json.h"
#include "server/auth/account_name.h"
#include "server/directory/domain_find.h"
#include "storage/base/err.h"
#include "storage/base/idna.h"
#include "storage/base/quota.h"

#include <glib.h>
#include <string.h>

enum { CATCH_ALL_MAX = 20 };

static const char *const mail_names[] = {
	[TM__SUSPENSION__NOT_SUSPENDED] = "accept",
	[TM__SUSPENSION__MAIL_ACCEPTED] = "accept",
	[TM__SUSPENSION__MAIL_DEFERRED] = "defer",
	[TM__SUSPENSION__MAIL_REJECTED] = "reject",
};

/* ---- responses ---- */

const char *domain_state_name(const Tm__DomainRow *d)
{
	static const char *const names[] = {
		[TM__DOMAIN_STATE__DOMAIN_ACTIVE] = "active",
		[TM__DOMAIN_STATE__DOMAIN_SUSPENDED] = "suspended",
		[TM__DOMAIN_STATE__DOMAIN_DELETING] = "deleting",
		[TM__DOMAIN_STATE__DOMAIN_DELETED] = "deleted",
	};

	return names[d->state];
}

json_t *domain_limit_json(const Tm__QuotaLimit *l)
{
	return domain_limit(l) == QUOTA_NONE ? json_null()
					     : json_integer((json_int_t)domain_limit(l));
}

static json_int_t total_of(uint64_t sum)
{
	return (json_int_t)MIN(sum, QUOTA_MAX);
}

json_t *domain_json(const Tm__DomainRow *d)
{
	const Tm__DomainTotals *t = d->totals;
	char *unicode = idna_to_unicode(d->name);
	json_t *j = json_pack(
		"{s:s, s:s, s:s, s:s, s:I, s:o, s:o, s:o, s:o, s:o, s:s?, s:I, s:I, s:I, s:b}",
		"name", d->name, "unicode_name", unicode == NULL ? d->name : unicode, "state",
		domain_state_name(d), "mail",
		domain_is_added(d) ? mail_names[d->suspension] : "reject", "created",
		(json_int_t)d->created, "max_accounts", domain_limit_json(d->limits->accounts),
		"max_aliases", domain_limit_json(d->limits->aliases), "max_storage",
		domain_limit_json(d->limits->storage), "default_quota",
		domain_limit_json(d->limits->default_quota), "catch_all",
		admin_json_strings(d->catch_all, d->n_catch_all), "alias_of",
		d->alias_of[0] == '\0' ? NULL : d->alias_of, "accounts", total_of(t->accounts),
		"aliases", total_of(t->aliases), "allocated", total_of(t->allocated), "busy",
		(int)domain_has_work(d));

	g_free(unicode);
	if (d->restoring)
		(void)json_object_set_new(j, "restoring", json_true());
	if (d->state == TM__DOMAIN_STATE__DOMAIN_DELETING)
		(void)json_object_set_new(
			j, "deletion",
			json_pack("{s:I, s:I}", "total",
				  total_of(MAX(d->members_to_delete, t->accounts + t->aliases)),
				  "remaining", total_of(t->accounts + t->aliases)));
	return j;
}

/* ---- requests ---- */

static const char *take_count(const json_t *j, struct arena *a, Tm__QuotaLimit **ret)
{
	if (!json_is_null(j) && (!json_is_integer(j) || json_integer_value(j) < 0))
		return "max_accounts and max_aliases must be a number from 0, or null for no limit";
	*ret = quota_to_limit(json_is_null(j) ? QUOTA_NONE : (uint64_t)json_integer_value(j), a);
	return NULL;
}

/* Sizes are rounded up to whole KiB, as the quotas of accounts are. */
static const char *take_size(const json_t *j, struct arena *a, Tm__QuotaLimit **ret)
{
	if (!json_is_null(j) && (!json_is_integer(j) || json_integer_value(j) < 1))
		return "max_storage and default_quota must be a number of bytes from 1, or null "
		       "for no limit";
	uint64_t bytes = MIN((uint64_t)json_integer_value(j), QUOTA_MAX);

	*ret = quota_to_limit(json_is_null(j) ? QUOTA_NONE : (bytes + 1023) & ~(uint64_t)1023, a);
	return NULL;
}

/* Returns NULL unless the text is an address that is safe in a reply to the MTA. */
static char *address_of(const char *text, struct arena *a)
{
	struct buf normal = { 0 };
	bool is_valid = text != NULL && strpbrk(text, ",;<>\"()\\|:") == NULL &&
			account_name_normalise(span_str(text), &normal) == OK;
	char *address = arena_strdup(a, buf_span(&normal));

	buf_free(&normal);
	return is_valid && domain_of_address(a, address) != NULL &&
			       strchr(address, '@') == strrchr(address, '@')
		       ? address
		       : NULL;
}

static const char *take_catch_all(const json_t *list, struct arena *a, Tm__ChangeDomain *op)
{
	static const char fault[] = "catch_all must be a list of at most 20 addresses, such as "
				    "[\"info@example.org\"]; [] removes the catch-all";

	if (!json_is_array(list) || json_array_size(list) > CATCH_ALL_MAX)
		return fault;
	op->set_catch_all = true;
	op->catch_all = arena_zalloc(a, (CATCH_ALL_MAX + 1) * sizeof(*op->catch_all));
	for (size_t i = 0; i < json_array_size(list); i++) {
		char *address = address_of(json_string_value(json_array_get(list, i)), a);

		if (address == NULL)
			return fault;
		if (!g_strv_contains((const char *const *)op->catch_all, address))
			op->catch_all[op->n_catch_all++] = address;
	}
	return NULL;
}

static const char *take_alias_of(const json_t *j, struct arena *a, Tm__ChangeDomain *op)
{
	char *target = json_is_string(j) ? domain_normalise(a, json_string_value(j)) : NULL;

	op->set_alias_of = true;
	if (json_is_null(j))
		return NULL;
	if (target == NULL)
		return "alias_of must be the name of a domain, or null";
	op->alias_of = target;
	return strcmp(target, op->name) == 0 ? "a domain cannot be an alias of itself" : NULL;
}

static const char *take_setting(const char *key, const json_t *j, struct arena *a,
				Tm__ChangeDomain *op)
{
	if (strcmp(key, "max_accounts") == 0)
		return take_count(j, a, &op->limits->accounts);
	if (strcmp(key, "max_aliases") == 0)
		return take_count(j, a, &op->limits->aliases);
	if (strcmp(key, "max_storage") == 0)
		return take_size(j, a, &op->limits->storage);
	if (strcmp(key, "default_quota") == 0)
		return take_size(j, a, &op->limits->default_quota);
	if (strcmp(key, "catch_all") == 0)
		return take_catch_all(j, a, op);
	if (strcmp(key, "alias_of") == 0)
		return take_alias_of(j, a, op);
	if (strcmp(key, "name") == 0 && op->action == TM__CHANGE_DOMAIN__ACTION__ADD)
		return NULL;
	return "invalid request body: the settings are max_accounts, max_aliases, max_storage, "
	       "default_quota, catch_all and alias_of";
}

const char *domain_json_take_settings(json_t *body, struct arena *a, Tm__ChangeDomain *ret)
{
	const char *key;
	const json_t *value;

	ret->limits = arena_alloc(a, sizeof(*ret->limits));
	tm__domain_limits__init(ret->limits);
	if (json_object_size(body) == 0)
		return take_setting("", NULL, a, ret);
	json_object_foreach (body, key, value) {
		const char *fault = take_setting(key, value, a, ret);

		if (fault != NULL)
			return fault;
	}
	return NULL;
}

const char *domain_json_take_suspension(const json_t *body, Tm__ChangeDomain *ret)
{
	const char *mail = json_string_value(json_object_get(body, "mail"));

	ret->suspension = TM__SUSPENSION__MAIL_ACCEPTED;
	if (json_is_object(body) && json_object_size(body) == 0)
		return NULL;
	for (; json_object_size(body) == 1 && ret->suspension < G_N_ELEMENTS(mail_names);
	     ret->suspension++)
		if (g_strcmp0(mail, mail_names[ret->suspension]) == 0)
			return NULL;
	return "invalid request body: send {}, or {\"mail\":..} with \"accept\", \"defer\" or "
	       "\"reject\"";
}
