/* directory_client.h: blocking access to the directory, for threads that also do slow work such as
 * generating keys or writing files. directory_ask.h explains homes and versions.
 *
 * Thread: any that may block, several at a time. */
#ifndef SERVER_DIRECTORY_DIRECTORY_CLIENT_H
#define SERVER_DIRECTORY_DIRECTORY_CLIENT_H

#include "server/front/ask.h"

struct directory_client;

/* All calls return CANNOT until the cluster knows the feature `needs`. A read that takes longer
 * than `read_ms` returns UNAVAILABLE. */
struct directory_client *directory_client_new(struct loop *l, enum feature needs, uint32_t read_ms);
/* Makes waiting and future calls fail. */
void directory_client_stop(struct directory_client *c);
/* Call it after the loop has been destroyed. */
void directory_client_free(struct directory_client *c);

/* Reads one page into `a`, from the partition of `home` or, if that is NULL, from `partition`.
 * After a failure, the page is empty. */
Tm__Outcome directory_client_page(struct directory_client *c, const char *home, unsigned partition,
				  const Tm__ReadDirectory *query, struct arena *a,
				  Tm__DirectoryPage **ret);
/* Reads one row into `a`. Without a row or after a failure, *ret is empty and has version 0. */
Tm__Outcome directory_client_row(struct directory_client *c, const char *home, const char *key,
				 struct arena *a, Tm__DirectoryRow **ret);
Tm__Outcome directory_client_change(struct directory_client *c, const char *home,
				    const Tm__ChangeDirectory *change);

#endif
