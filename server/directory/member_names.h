/* member_names.h: finds out what an address of a domain is, and removes aliases. These are the
 * only questions that members.c has about names. Thread: as for the ask. */
#ifndef SERVER_DIRECTORY_MEMBER_NAMES_H
#define SERVER_DIRECTORY_MEMBER_NAMES_H

#include "server/directory/members.h"

/* Any outcome but DONE means that a partition is unavailable. An address is an account only if it
 * is the account's current name; `key` is then the account's key, valid during the call. */
typedef void member_identified(void *data, struct ask *a, Tm__Outcome outcome, Tm__MemberKind kind,
			       const char *key);

void member_identify(struct ask *a, const char *address, member_identified *then, void *data);
/* Removes an alias, or releases a former name. It does not touch the member row. */
void member_remove_alias(struct ask *a, const char *address, ask_op_then *then, void *data);

typedef void member_sender(struct ask *a, const struct member_change *c, ask_op_then *then,
			   void *data);
/* Like member_remove_alias(), but sends the deciding op with `send`. */
void member_remove_name(struct ask *a, const char *address, member_sender *send, ask_op_then *then,
			void *data);

#endif
