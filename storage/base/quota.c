#include "storage/base/quota.h"

struct quota quota_all(uint64_t limit)
{
	struct quota q;

	for (int i = 0; i < QUOTA_RESOURCES; i++)
		q.limit[i] = limit;
	return q;
}

struct quota quota_in_force(const struct quota *own, const struct quota_presets *presets)
{
	struct quota q = *own;

	if (presets == NULL)
		return quota_all(QUOTA_NONE);
	for (int i = 0; i < QUOTA_RESOURCES; i++)
		if (q.limit[i] == QUOTA_PRESET)
			q.limit[i] = atomic_load_explicit(&presets->limit[i], memory_order_relaxed);
	return q;
}

uint64_t quota_of_limit(const Tm__QuotaLimit *l)
{
	if (l == NULL)
		return QUOTA_PRESET;
	if (l->none)
		return QUOTA_NONE;
	return l->limit < QUOTA_MAX ? l->limit : QUOTA_MAX;
}

struct quota quota_of_row(const Tm__QuotaRow *row)
{
	if (row == NULL)
		return quota_all(QUOTA_PRESET);
	return (struct quota){ { [QUOTA_BYTES] = quota_of_limit(row->bytes),
				 [QUOTA_MESSAGES] = quota_of_limit(row->messages),
				 [QUOTA_MAILBOXES] = quota_of_limit(row->mailboxes) } };
}

Tm__QuotaLimit *quota_to_limit(uint64_t limit, struct arena *a)
{
	if (limit == QUOTA_PRESET)
		return NULL;
	Tm__QuotaLimit *l = arena_alloc(a, sizeof(*l));

	tm__quota_limit__init(l);
	l->none = limit == QUOTA_NONE;
	l->limit = l->none ? 0 : limit;
	return l;
}

Tm__QuotaRow *quota_to_row(const struct quota *q, struct arena *a)
{
	Tm__QuotaRow *row = arena_alloc(a, sizeof(*row));

	tm__quota_row__init(row);
	row->bytes = quota_to_limit(q->limit[QUOTA_BYTES], a);
	row->messages = quota_to_limit(q->limit[QUOTA_MESSAGES], a);
	row->mailboxes = quota_to_limit(q->limit[QUOTA_MAILBOXES], a);
	bool any = row->bytes != NULL || row->messages != NULL || row->mailboxes != NULL;
	return any ? row : NULL;
}

static struct quota_level level_of(enum quota_resource r, uint64_t used, uint64_t limit)
{
	struct quota_level level = { .resource = r, .used = used, .limit = limit };

	if (limit == 0 || limit > QUOTA_MAX)
		return level;
	if (used >= limit)
		level.percent = 100;
	else if (limit > UINT64_MAX / 100)
		level.percent = (uint32_t)(used / (limit / 100 + 1));
	else
		level.percent = (uint32_t)(used * 100 / limit);
	return level;
}

struct quota_level quota_level_of(const struct quota *limits, uint64_t bytes, uint64_t messages)
{
	struct quota_level storage = level_of(QUOTA_BYTES, bytes, limits->limit[QUOTA_BYTES]);
	struct quota_level count =
		level_of(QUOTA_MESSAGES, messages, limits->limit[QUOTA_MESSAGES]);

	return count.percent > storage.percent ? count : storage;
}
