/* mta.h: the services that the MTA in front of Tidemark queries before it accepts a message.
 *
 * In the flow: dialog -> mta_parse (pure) -> [session] -> auth, resolver or sender_check.
 *
 * Rules:
 *   MX1  Only this machine and mta.networks may connect. The MTA is trusted: it states the address
 *        of its SMTP client, and it decides whether a password needs TLS.
 *   MX2  A failure to read an account or a domain is reported as temporary, never as "unknown" or
 *        as a wrong password.
 *   MX3  Only addresses in listed or added domains are confirmed.
 *   MX4  A bound address (bound_address.h) or a forward address (forward_address.h) is valid only
 *        in the MTA's queue. No map confirms it as a recipient, and the policy service refuses it
 *        from SMTP clients.
 *   MX5  The MTA queues its requests behind each other, so they fail immediately once their
 *        partition has been unavailable for 30 s (O12). */
#ifndef SERVER_MTA_MTA_H
#define SERVER_MTA_MTA_H

struct dialog_service;
struct front;
struct loop;
struct metrics;
struct mta;

enum mta_protocol { MTA_SASL, MTA_LOOKUP, MTA_POLICY, MTA_PROTOCOLS };

/* Never returns NULL. `m` may be NULL. Thread: main, as for all functions here. */
struct mta *mta_create(const char *data_directory, struct metrics *m);
/* Keeps resolving the host names in mta.networks. Call it before the front's loop runs. */
void mta_watch_hosts(struct mta *mta, struct loop *l, struct front *f);
/* Returns the data for the listeners of one protocol. */
struct dialog_service *mta_service_for(struct mta *mta, enum mta_protocol p);
/* Call it after the loops have ended. Accepts NULL, leaves NULL. */
void mta_free(struct mta **mta);

#endif
