/* quota.h: the Quota objects of an account (RFC 9425): one for each of its limits.
 *
 * Their state says all that they hold, "1024.4096-x-7.100": used and limit of bytes, messages and
 * mailboxes, or "x" where there is no limit. So changes since any state are told without a history,
 * also when a limit comes from the configuration. Pure. */
#ifndef SERVER_JMAP_QUOTA_H
#define SERVER_JMAP_QUOTA_H

#include "proto/read.pb-c.h"

#include <jansson.h>

/* A string. */
json_t *jmap_quota_state(const Tm__Quota *q);

#endif
