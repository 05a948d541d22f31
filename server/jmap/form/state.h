/* state.h: the states of Email, Thread and Mailbox (RFC 8620 5.1): one string for all three. It is
 * made here alone, so that all answers agree. Pure. */
#ifndef SERVER_JMAP_FORM_STATE_H
#define SERVER_JMAP_FORM_STATE_H

#include "proto/read.pb-c.h"

#include <jansson.h>
#include <stdbool.h>

/* A string; of what the leader tells with each answer about Emails. */
json_t *jmap_state(const Tm__EmailState *s);
/* Initialises and fills *ret. False: it is no such string. */
bool jmap_read_state(const char *text, Tm__EmailState *ret);

#endif
