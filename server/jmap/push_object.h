/* push_object.h: converts between the JSON of a PushSubscription (RFC 8620, section 7.2) and its
 * stored form, and validates what clients send. Pure; thread: any. */
#ifndef SERVER_JMAP_PUSH_OBJECT_H
#define SERVER_JMAP_PUSH_OBJECT_H

#include "proto/op.pb-c.h"
#include "server/config/config.h"

#include <jansson.h>

struct push_rules {
	const struct config_push *config;
	int64_t now, latest_expiry; /* unix seconds */
	struct arena *arena;        /* for the results */
};

/* Returns the properties that a client may read, which exclude `url` and `keys`. */
json_t *push_object_json(const Tm__PushSubscription *s);

/* These fill in what the client has specified, and return NULL or a SetError. */
json_t *push_object_read_new(const struct push_rules *rules, const json_t *object,
			     Tm__PushSubscription *ret);
json_t *push_object_read_patch(const struct push_rules *rules, const Tm__PushSubscription *s,
			       const json_t *patch, Tm__PushUpdate *ret);

#endif
