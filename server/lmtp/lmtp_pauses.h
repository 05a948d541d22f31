/* lmtp_pauses.h: applies an account's pauses (storage/change/pauses.h) to one delivery, before and
 * after its scripts run.
 *
 * Private to server/lmtp. Thread: the connection's loop. */
#ifndef SERVER_LMTP_LMTP_PAUSES_H
#define SERVER_LMTP_LMTP_PAUSES_H

#include "server/lmtp/lmtp_filter.h"

struct lmtp_places;

/* Removes what is paused from a complete request. `paused` has bits of enum pause. */
void lmtp_pauses_restrict_request(uint32_t paused, Tm__SieveRequest *q);
/* Reports what the pauses have prevented, and withholds what the user's script files into another
 * account (PA5). Returns true if the message must be kept instead, as after a paused redirect. */
bool lmtp_pauses_amend_answer(const struct lmtp_filter_options *o, const struct lmtp_places *places,
			      Tm__SieveAnswer *a);

#endif
