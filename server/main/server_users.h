/* server_users.h: converts the configuration into the options of server/users. */
#ifndef SERVER_MAIN_SERVER_USERS_H
#define SERVER_MAIN_SERVER_USERS_H

#include "server/config/config.h"
#include "server/users/ldap_options.h"

/* The result points into `c`. */
struct ldap_options server_ldap_options(const struct config *c);

#endif
