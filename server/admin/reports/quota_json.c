#include "server/admin/reports/quota_json.h"

#include "server/admin/reports/admin_json.h"

static const char *const names[QUOTA_RESOURCES] = {
	[QUOTA_BYTES] = "storage", [QUOTA_MESSAGES] = "messages", [QUOTA_MAILBOXES] = "mailboxes"
};

static json_t *limit_json(uint64_t limit)
{
	return limit == QUOTA_NONE ? json_null() : json_integer((json_int_t)limit);
}

json_t *quota_json(const char *name, const Tm__Quota *q)
{
	const uint64_t used[QUOTA_RESOURCES] = { [QUOTA_BYTES] = q->bytes,
						 [QUOTA_MESSAGES] = q->messages,
						 [QUOTA_MAILBOXES] = q->mailboxes };
	struct quota limits = quota_of_row(q->limits);
	struct quota own = quota_of_row(q->own);
	json_t *j = json_pack("{s:s}", "name", name);

	for (int i = 0; i < QUOTA_RESOURCES; i++)
		(void)json_object_set_new(j, names[i],
					  json_pack("{s:I, s:o, s:b}", "used", (json_int_t)used[i],
						    "limit", limit_json(limits.limit[i]), "own",
						    own.limit[i] != QUOTA_PRESET));
	return j;
}

json_t *quota_limits_json(const struct quota *q)
{
	json_t *j = json_object();

	for (int i = 0; i < QUOTA_RESOURCES; i++)
		(void)json_object_set_new(j, names[i], limit_json(q->limit[i]));
	return j;
}

/* IMAP names storage in units of 1024 octets. */
static void round_up(uint64_t *bytes)
{
	if (*bytes < QUOTA_MAX)
		*bytes = (*bytes + 1023) & ~(uint64_t)1023;
}

bool quota_json_take(const json_t *j, struct quota *ret, unsigned *about)
{
	size_t known = 0;

	*ret = quota_all(QUOTA_PRESET);
	*about = 0;
	for (int i = 0; i < QUOTA_RESOURCES; i++) {
		const json_t *one = json_object_get(j, names[i]);

		if (one == NULL)
			continue;
		if (!admin_json_limit(one, QUOTA_PRESET, &ret->limit[i]))
			return false;
		*about |= 1u << i;
		known++;
	}
	round_up(&ret->limit[QUOTA_BYTES]);
	return known > 0 && known == json_object_size(j);
}
