/* show_odd.h: what is odd about an account, in words, from what account_show.c has found out about
 * it. Pure. Private to server/admin. */
#ifndef SERVER_ADMIN_REPORTS_SHOW_ODD_H
#define SERVER_ADMIN_REPORTS_SHOW_ODD_H

#include <jansson.h>

/* [{"what":"trash-not-subscribed","text":..},..]: `what` is for programs, and stays as it is. */
json_t *show_odd(const json_t *account);

#endif
