#include "storage/change/push_rows.h"

#include <glib.h>
#include <string.h>

char *push_row_key(struct arena *a, const char *account)
{
	size_t bytes = sizeof(PUSH_PREFIX) + strlen(account);
	char *key = arena_alloc(a, bytes);

	(void)g_snprintf(key, bytes, PUSH_PREFIX "%s", account);
	return key;
}

const char *push_row_account(const char *key)
{
	return g_str_has_prefix(key, PUSH_PREFIX) ? key + strlen(PUSH_PREFIX) : NULL;
}

int64_t push_end_time(const Tm__PushSubscription *s)
{
	if (s->stage == TM__PUSH_SUBSCRIPTION__STAGE__VERIFIED)
		return s->expires;
	return MIN(s->expires, s->created + PUSH_VERIFICATION_SECONDS);
}

Tm__PushSubscription *push_row_find(const Tm__PushRow *row, const char *id)
{
	for (size_t i = 0; row != NULL && i < row->n_subscriptions; i++)
		if (strcmp(row->subscriptions[i]->id, id) == 0)
			return row->subscriptions[i];
	return NULL;
}

const Tm__PushRetry *push_row_retry(const Tm__PushRow *row, const char *id)
{
	for (size_t i = 0; row != NULL && i < row->n_retries; i++)
		if (strcmp(row->retries[i]->subscription, id) == 0)
			return row->retries[i];
	return NULL;
}
