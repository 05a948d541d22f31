/* disabled_user.h: records in an account's row whether an external server has disabled its user, so
 * that all nodes know it during an outage of that server, even after a restart.
 *
 * No client waits for the change. If it fails, the server's next answer about the user repeats it.
 * Thread: the given loop. */
#ifndef SERVER_AUTH_DISABLED_USER_H
#define SERVER_AUTH_DISABLED_USER_H

#include <stdbool.h>

struct loop;

/* `account` is a name as the external server spells it. An unknown name is ignored. */
void disabled_user_record(struct loop *l, const char *account, bool is_disabled);

#endif
