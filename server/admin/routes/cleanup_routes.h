/* cleanup_routes.h: removes the settings that a review has found (review_route.h).
 * Private to server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_CLEANUP_ROUTES_H
#define SERVER_ADMIN_ROUTES_CLEANUP_ROUTES_H

#include "server/admin/pending.h"

/* Deletes the script in the path. Without one, it deactivates the active script. */
void cleanup_filter(struct account_routes *a, struct request *r);
/* Removes the identifier in the path from the ACLs of all folders. */
void cleanup_share(struct account_routes *a, struct request *r);
/* Removes the Bcc and Reply-To addresses of the identity in the path. */
void cleanup_identity(struct account_routes *a, struct request *r);
/* Removes the signatures of the identity in the path. */
void cleanup_signature(struct account_routes *a, struct request *r);
/* Makes the folder in the path keep its messages forever. */
void cleanup_retention(struct account_routes *a, struct request *r);

#endif
