/* last_login.h: writes the time of a successful login into the account's row, in the background.
 *
 * An account needs a write at most once in LAST_LOGIN_SECONDS. A node also limits the rate of these
 * writes, so that the logins after an outage do not compete with mail. If a write fails or the
 * queue is full, the account's next login tries again.
 *
 * Thread: any loop. */
#ifndef SERVER_AUTH_LAST_LOGIN_H
#define SERVER_AUTH_LAST_LOGIN_H

#include "server/front/front.h"

struct last_logins;

struct last_logins *last_logins_new(void);
/* Accepts NULL, leaves NULL. Thread: main, after the loops have been destroyed. */
void last_logins_free(struct last_logins **l);
/* Reports a login. `account` is as in Op.account; `recorded` is the last_login of its row, or
 * its password_used if the login was `by_password`. */
void last_logins_note(struct last_logins *l, struct front *f, const char *account, account_id id,
		      int64_t recorded, bool by_password);

#endif
