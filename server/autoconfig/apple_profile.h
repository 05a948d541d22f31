/* apple_profile.h: the configuration profile that adds a mail account to an iPhone, iPad or Mac.
 * It is an unsigned property list. Thread: any. */
#ifndef SERVER_AUTOCONFIG_APPLE_PROFILE_H
#define SERVER_AUTOCONFIG_APPLE_PROFILE_H

#include "server/config/config.h"

/* Appends the profile of an account. The node must serve IMAP (config_client_pair()). If `password`
 * is NULL, the device asks for it. */
void apple_profile_put(struct buf *out, const struct config *c, const char *account,
		       const char *password);

#endif
