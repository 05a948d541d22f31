/* log_upgrade.h: log/ was a RocksDB once (format 1 of its rows, as now): it is written anew, before
 * anything opens it.
 *
 *	DIR/log/CURRENT there -> DIR/log.old -> copied to DIR/log -> removed
 *
 * A death in between does no harm: what is in log.old is copied again. Thread: main. */
#ifndef STORAGE_DATADIR_LOG_UPGRADE_H
#define STORAGE_DATADIR_LOG_UPGRADE_H

#include "storage/base/buf.h"

/* `dir` is a node's data directory. OK, also when there is nothing to do; else `why` says what
 * failed, and nothing is lost. */
int log_upgrade(const char *dir, struct buf *why);

#endif
