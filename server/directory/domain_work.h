/* domain_work.h: brings a change of a domain to all of its members: the adoption of existing names,
 * a default quota, a suspension or its end, and the deletion.
 *
 * The rows alone tell what is left to do, so any node can start the work again at any time, also
 * while another node is at it. Thread: the front's loop. */
#ifndef SERVER_DIRECTORY_DOMAIN_WORK_H
#define SERVER_DIRECTORY_DOMAIN_WORK_H

#include "server/front/front.h"

/* `row` is the domain as it was last seen, or NULL if it could not be read. The work is complete
 * unless domain_has_work(row). */
typedef void domain_work_then(void *data, const Tm__DomainRow *row);

/* Starts the work. `then` is called once: when the work has ended or failed, or when it takes
 * longer than `patience_ms` and continues in the background. The name is copied. */
void domain_work_start(struct front *f, const char *domain, uint64_t patience_ms,
		       domain_work_then *then, void *data);

/* Returns whether the member row shows that member_refresh() has something to do. */
bool member_is_behind(const Tm__MemberRow *m, const Tm__DomainRow *d);

#endif
