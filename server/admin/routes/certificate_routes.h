/* certificate_routes.h: lists, uploads and deletes a domain's TLS certificates. A certificate is
 * identified by its first host name. No answer has a private key. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_CERTIFICATE_ROUTES_H
#define SERVER_ADMIN_ROUTES_CERTIFICATE_ROUTES_H

#include "server/admin/pending.h"

void certificates_get(struct account_routes *a, struct request *r);
void certificates_post(struct account_routes *a, struct request *r);
void certificates_delete(struct account_routes *a, struct request *r);

#endif
