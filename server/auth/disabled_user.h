/* disabled_user.h: records in an account's row whether an external server has disabled its user, so
 * that its sessions end, and all nodes know it during an outage of that server.
 *
 * No client waits for the change. If it fails, the server's next answer about the user repeats it.
 * Thread: the given loop. */
#ifndef SERVER_AUTH_DISABLED_USER_H
#define SERVER_AUTH_DISABLED_USER_H

#include "server/users/users.h"

/* A bound account takes only the status of its own entry. An unknown user is ignored. */
void disabled_user_record(struct loop *l, const struct user_status *status);

#endif
