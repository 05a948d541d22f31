/* pack_affected.h: names the messages of a partition whose packed bodies are unreadable, by
 * account, mailbox and UID. It changes nothing. Thread: any that may block. */
#ifndef STORAGE_PACKER_PACK_AFFECTED_H
#define STORAGE_PACKER_PACK_AFFECTED_H

#include "storage/base/uidset.h"
#include "storage/packer/pack_verify.h"

struct affected_mailbox {
	const char *account, *mailbox;
	uint32_t uidvalidity;
	bool is_lost; /* the rows record the loss; otherwise it is not proven */
	const struct uidset *uids;
};

struct pack_findings; /* opaque: what a check has found unreadable in one partition */

struct pack_findings *pack_findings_new(void);
void pack_findings_free(struct pack_findings **findings); /* accepts NULL, leaves NULL */
/* Adds a pack of which no body can be read. */
void pack_findings_add_pack(struct pack_findings *f, pack_id id);
/* Adds the missing and archived packs of an inspection. The status names only the first, so the
 * stores of `v` may be listed again. */
void pack_findings_add_status(struct pack_findings *f, const struct pack_verification *v,
			      const struct pack_status *status);
void pack_findings_add_verified(struct pack_findings *f, const struct verified_pack *pack);

typedef void affected_fn(void *data, const struct affected_mailbox *m);
/* Calls `fn` for the messages that are lost or among the findings, at most twice for a mailbox.
 * Uses the store, the partition, `data` and `cancel` of `v`. */
int pack_findings_name(const struct pack_findings *f, const struct pack_verification *v,
		       affected_fn *fn);

#endif
