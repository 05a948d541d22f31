/* op_table.h: the properties of each op (proto/op.proto). They come from the table in op_table.c,
 * which has one row for each op. An op without a row fails the build. */
#ifndef STORAGE_CHANGE_OP_TABLE_H
#define STORAGE_CHANGE_OP_TABLE_H

#include "storage/change/evaluate.h"

/* Whether a guest may send the op at all. If so, the op's own function checks the rights. */
enum op_access {
	OP_OWNER_ONLY,
	OP_GUESTS,       /* where nothing is shared, a guest gets NO_MAILBOX */
	OP_GUESTS_NAMING /* the op creates a name; there a guest gets NO_PERMISSION */
};

/* The role of an op as a step of ChangeEmails. */
struct op_step {
	enum { STEP_FORBIDDEN, STEP_ADDS_MESSAGES, STEP_NAMES_MESSAGES } kind;
	/* Of STEP_NAMES_MESSAGES: the messages, which must all exist, and the rights that a guest
	 * needs in their mailbox in addition to those that the op itself checks. */
	uint64_t mailbox;
	ProtobufCBinaryData uids;
	unsigned rights;
};

/* What the op may store that earlier releases would misread. A standalone node locks them out
 * before it evaluates the op. */
struct op_format {
	enum feature feature; /* 0: there is nothing */
	bool is_optional;     /* the op proceeds even if they cannot be locked out */
};

enum op_access op_access_of(const Tm__Op *op);
/* Returns whether the op carries UIDs or mod-sequences of another server. */
bool op_is_import(const Tm__Op *op);
/* Returns whether the op deletes data or prepares a deletion. Such an op may use the reserve of a
 * full disk (storage/kv/room.h). */
bool op_frees_space(const Tm__Op *op);
/* Returns true for the only op that a stopped site accepts (SB7). */
bool op_changes_standby_row(const Tm__Op *op);
struct op_step op_as_step(const Tm__Op *op);
struct op_format op_format_of(const Tm__Op *op);
/* Calls the function that evaluates `op`, which is e->op or one of its steps. */
enum evaluated op_dispatch(struct evaluation *e, const Tm__Op *op);

#endif
