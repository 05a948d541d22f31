/* quota_warning.h: stores a warning in the INBOX of an account that has crossed one of the
 * percentages in quota-warnings.percent. The leader refuses a warning that is not due
 * (storage/change/warned.h), so the functions here may attempt the same warning repeatedly.
 * Thread: the front's loop. */
#ifndef SERVER_JOBS_QUOTA_WARNING_H
#define SERVER_JOBS_QUOTA_WARNING_H

#include "server/jobs/sweep.h"
#include "storage/base/notice.h"

/* Sends the warning for a NOTICE_QUOTA, if one is due. */
void quota_warning_send(struct front *f, const struct notice *n);
/* Returns the sweep for the warnings that no change has triggered, such as after a change of the
 * default quota, or that could not be stored. */
struct sweep *quota_sweep_new(struct front *f, unsigned seconds);

#endif
