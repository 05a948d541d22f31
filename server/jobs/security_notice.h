/* security_notice.h: tells the owner of an account about a change that an intruder might have made,
 * if auth.notify-owner is set. The message is attempted once. Thread: the front's loop. */
#ifndef SERVER_JOBS_SECURITY_NOTICE_H
#define SERVER_JOBS_SECURITY_NOTICE_H

#include "server/front/front.h"
#include "storage/base/notice.h"

/* Stores the message for a NOTICE_SECURITY. */
void security_notice_send(struct front *f, const struct notice *n);

#endif
