/* server_limits.h: limits, administrators and quotas go from the configuration to the parts that
 * hold them; and what unknown accounts have to look like. Thread: main. */
#ifndef SERVER_MAIN_SERVER_LIMITS_H
#define SERVER_MAIN_SERVER_LIMITS_H

#include "server/config/config.h"

struct auth;
struct imap_service;
struct lmtp;
struct memory_budget;
struct meters;
struct net;
struct node;
struct sharing_rules;

/* At the start, and at each reload. */
void server_set_limits(const struct config *c, struct net *net, const struct imap_service *imap);
void server_set_quotas(const struct config *c, struct node *n, struct lmtp *l);
void server_set_memory(const struct config *c, struct memory_budget *b);
void server_set_pace(const struct config *c, struct meters *m);
/* `c` and `rules`, which is filled, outlive the node. */
void server_set_sharing(const struct config *c, struct node *n, struct sharing_rules *rules);
void server_set_retained_log(const struct config *c, struct node *n);
void server_set_erasure(const struct config *c, struct node *n);
/* Look at some accounts of this node: whoever asks for one that does not exist shall see what he
 * sees of these (auth_set_seen()). */
void server_look_at_accounts(const struct node *n, struct auth *a);

void server_set_scrub(const struct config *c, struct node *n);

#endif
