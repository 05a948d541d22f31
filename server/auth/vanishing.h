/* vanishing.h: tells a departure from an accident, such as an empty replica, a moved subtree or
 * changed access rights. It asks one server for a sample of all bound accounts' entries, and gives
 * the node its witnesses (server/users/witnesses.h) on the way.
 *
 * Many have vanished if the server has none of the sample, or lacks at least five entries and more
 * than a tenth. That is a BINDING_VANISHED problem until the entries are back, or the operator has
 * confirmed the departures. Thread: the front's loop. */
#ifndef SERVER_AUTH_VANISHING_H
#define SERVER_AUTH_VANISHING_H

#include "server/front/front.h"
#include "server/users/entries.h"

enum vanishing { VANISHING_FEW, VANISHING_MANY, VANISHING_UNKNOWN };

struct vanishing_requester {
	/* Called once, and never from within vanishing_weigh(). Only FEW has `found`. */
	void (*done)(void *data, enum vanishing how, const struct entry_list *found);
	void (*gone)(void *data); /* instead, if the loop has ended. Thread: main */
	void *data;
};

/* Requires binding_directory(). `wanted` are entries that join the sample, or NULL. */
void vanishing_weigh(struct front *f, const struct entry_list *wanted,
		     const struct vanishing_requester *requester);

#endif
