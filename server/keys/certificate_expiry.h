/* certificate_expiry.h: the metrics of the domains' certificates. Only those that expire first have
 * a series, so that the number of series is bounded. Thread: any. */
#ifndef SERVER_KEYS_CERTIFICATE_EXPIRY_H
#define SERVER_KEYS_CERTIFICATE_EXPIRY_H

struct certificate_expiry;
struct keyring;
struct metrics;

struct certificate_expiry *certificate_expiry_new(struct metrics *m);
/* The metrics must not be rendered afterwards. */
void certificate_expiry_free(struct certificate_expiry *x);
void certificate_expiry_update(struct certificate_expiry *x, const struct keyring *k);

#endif
