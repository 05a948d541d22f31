/* pack_audit.h: implements --verify-packs, with which `tidemark restore --to` asks the stores
 * whether the packs of a stopped data directory exist. It changes nothing, and prints JSON:
 *
 *	{"stores": {NAME: {"packs": N, "unverified": N, "why": TEXT}},
 *	 "missing": [{"store", "object", "state": "missing" or "damaged", "bodies": N}],
 *	 "affected": [{"account", "mailbox", "uids": "1:3,7"}]}
 *
 * `stores` has every store with live packs. `why` explains the unverified ones. `affected` has the
 * messages of the missing packs, except those whose loss the rows already record. No pack is read,
 * so "damaged" means a wrong size. Thread: main. */
#ifndef SERVER_MAIN_PACK_AUDIT_H
#define SERVER_MAIN_PACK_AUDIT_H

#include "server/config/config.h"

/* Returns the exit code, which is 0 if the rows could be read. */
int pack_audit_main(const struct config *c);

#endif
