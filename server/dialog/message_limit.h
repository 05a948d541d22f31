/* message_limit.h: how large a message may be. Thread: the loop's. */
#ifndef SERVER_DIALOG_MESSAGE_LIMIT_H
#define SERVER_DIALOG_MESSAGE_LIMIT_H

#include "server/front/front.h"

/* What the operator allows, as far as all nodes take it by now. */
uint64_t message_limit(const struct front *f);
/* Of mail that another server has taken already (ops/import): what all nodes take by now. */
uint64_t message_limit_imported(const struct front *f);

#endif
