/* members.h: changes accounts and aliases within the limits of their domain.
 *
 * An address and its domain are in different partitions, so a change takes three steps:
 *
 *   1. ReserveMember: the domain's leader checks the limits, and stores a random ticket.
 *   2. The op itself is sent with the ticket as its client id.
 *   3. ConfirmMember: the domain's leader records the result, and frees the unused reservation.
 *
 * A crash between the steps leaves a reservation, so the totals are never too low. The next change
 * of that member, or the domain sweep, withdraws the op by its ticket and refreshes the member.
 *
 * Thread: as for the ask. */
#ifndef SERVER_DIRECTORY_MEMBERS_H
#define SERVER_DIRECTORY_MEMBERS_H

#include "server/front/ask.h"

/* What an op makes of an address. */
struct member_change {
	const char *address; /* normalised */
	Tm__MemberKind kind;
	uint64_t quota;       /* of an account: bytes, QUOTA_NONE or QUOTA_PRESET */
	const char *replaces; /* an address whose share becomes free by the same op; or NULL */
};

/* Replaces ask_send_op() for CreateAccount, SetQuota and DeleteAccount; other ops are just sent.
 * The result may also have the outcome DOMAIN_REFUSES, with a text for the user. */
void member_send_op(struct ask *a, ask_op_then *then, void *data);
/* Likewise for any op that changes what an address is. `c` is copied. */
void member_send_change(struct ask *a, const struct member_change *c, ask_op_then *then,
			void *data);

/* Makes the member row of an address match the account or alias, and the account match its domain.
 * In a domain that is being deleted, it deletes the account or alias. Only the outcome of the
 * result is set. It is DONE if the domain has not been added. */
void member_refresh(struct ask *a, const char *address, ask_op_then *then, void *data);

#endif
