/* guest_view.h: an account as a guest sees it by JMAP (RFC 8621 9.5): the mailboxes that LIST shows
 * the guest, and the mail in those that the guest may also read. Nothing else exists.
 *
 *   GV1  The number of a guest's state is the highest that the guest can see. Changes to other
 *        mailboxes, and what other readers have for themselves, do not raise it.
 *   GV2  In the place of INBOX's UIDVALIDITY the state has a hash of that, of the guest's mailboxes
 *        and of the rights to each. So no older state fits after the guest has gained or lost any.
 *
 * The functions take the owner, too, who sees all but the mailbox with deleted mail.
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_GUEST_VIEW_H
#define STORAGE_CHANGE_GUEST_VIEW_H

#include "storage/change/number.h"

/* Bits of enum right; 0: the caller does not see the mailbox. */
unsigned view_rights(const struct mailbox *m, const Tm__Asker *who);
/* Does the caller see its mail? */
bool view_reads(const struct mailbox *m, const Tm__Asker *who);
/* Returns whether the mailbox has an Email, or the caller may not know that it is empty. */
bool view_may_have_mail(const struct mailbox *m, const Tm__Asker *who);
/* Does the caller see a mailbox of the account? */
bool view_is_open(const struct account *a, const Tm__Asker *who);
/* May the caller change nothing at all? */
bool view_is_read_only(const struct account *a, const Tm__Asker *who);
/* No Email has come into the view with a higher number. */
uint64_t view_arrived(const struct account *a, const Tm__Asker *who);

/* ---- states of guests ---- */

struct guest {
	const Tm__Asker *asker;
	uint64_t reader; /* as in own_state.h */
	bool in_batch;   /* behind the ops of the batch; else as it is committed */
};

/* May the guest's own modseq in this mailbox count for the state? Then what the guest has there has
 * to be loaded or counted first. */
bool guest_needs_own(const struct mailbox *m, const struct guest *g);
/* GV1, GV2. The mailboxes in the set `gone` are left out; it may be NULL. */
struct account_moment guest_moment(const struct account *a, const struct guest *g,
				   GHashTable *gone);
/* The same with a new mailbox, which is not in memory yet. */
void guest_moment_add(struct account_moment *s, const struct guest *g, const Tm__MailboxRow *row,
		      const Tm__RightsRow *rights);
/* As account_tells_since(). Mailboxes that were made since then are no obstacle: all in them is
 * new. */
bool guest_tells_since(const struct account *a, const struct guest *g, struct account_moment since,
		       int64_t now);

#endif
