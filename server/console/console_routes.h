/* console_routes.h: the operations that the console adds to the admin API. Thread: a listener's. */
#ifndef SERVER_CONSOLE_CONSOLE_ROUTES_H
#define SERVER_CONSOLE_CONSOLE_ROUTES_H

#include "server/admin/operation.h"

extern const struct admin_api console_api;

void session_post(struct account_routes *a, struct request *r);
void session_get(struct account_routes *a, struct request *r);
/* Runs before the user is identified, as does the next. */
void session_delete(struct account_routes *a, struct request *r);
void session_begin_provider(struct account_routes *a, struct request *r);

/* Lets a request below OWN_ACCOUNT_PATH act on the account that has signed in, with the role
 * `user`. Returns false after answering it if there is no such account. */
bool me_admit(struct request *r);
void me_get(struct account_routes *a, struct request *r);
void me_get_settings(struct account_routes *a, struct request *r);
void me_get_apple_profile(struct account_routes *a, struct request *r);
void me_post_apple_profile(struct account_routes *a, struct request *r);
void me_put_password(struct account_routes *a, struct request *r);
void me_begin_factor(struct account_routes *a, struct request *r);
void me_enable_factor(struct account_routes *a, struct request *r);
void me_remove_factor(struct account_routes *a, struct request *r);
void me_renew_recovery_codes(struct account_routes *a, struct request *r);
void me_begin_confirmation(struct account_routes *a, struct request *r);
void me_finish_confirmation(struct account_routes *a, struct request *r);
void me_begin_link(struct account_routes *a, struct request *r);
void me_finish_link(struct account_routes *a, struct request *r);
void me_post_secure(struct account_routes *a, struct request *r);
void me_post_app_password(struct account_routes *a, struct request *r);
void me_delete_app_password(struct account_routes *a, struct request *r);

#endif
