/* standby_server.h: what tidemarkd runs instead of the mail server if its data directory is a
 * standby's: the puller, the scrubber, the eraser, the indexer and a few admin routes.
 *
 * Thread: main. */
#ifndef SERVER_MAIN_STANDBY_SERVER_H
#define SERVER_MAIN_STANDBY_SERVER_H

#include "replication/standby/standby_puller.h"
#include "replication/standby/standby_repair.h"
#include "server/config/config.h"

struct standby_server; /* opaque */

/* Returns OK or an error, which it has logged. The caller closes *ret in either case. */
int standby_server_start(const struct config *c, struct standby_server **ret);
/* Returns true if the disk has failed; the process has then sent itself a SIGTERM. */
bool standby_server_failed(const struct standby_server *s);
void standby_server_close(struct standby_server **s);

/* ---- also for standby_commands.c ---- */

/* Opens the link that DIR/standby and standby.sources describe. */
int standby_open_link(const struct config *c, struct standby_link *ret, struct buf *why);
/* Initializes `repair`, and returns a scrubber that repairs through it. */
struct scrubber *standby_scrubber_new(struct db *db, const char *dir,
				      struct standby_repair *repair);
/* Stores the main site's secret, which a cluster otherwise keeps in etcd, if it is new. */
int standby_keep_secret(const char *dir, const Tm__MainSite *site);

#endif
