/* systemd.h: telling systemd how we are (sd_notify(3)), without its library: one datagram. */
#ifndef SERVER_STATUS_SYSTEMD_H
#define SERVER_STATUS_SYSTEMD_H

/* "READY=1", "STOPPING=1", "RELOADING=1"... Does nothing outside systemd. Thread: main. */
void systemd_tell(const char *state);

#endif
