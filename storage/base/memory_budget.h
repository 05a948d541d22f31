/* memory_budget.h: the memory that clients make a node hold, by account and in total. All
 * protocols charge their unfinished commands and unread responses here.
 *
 * An account's *allowance* is the account limit while the node has used at most half of its budget.
 * Beyond that, the allowance is a small fraction of the unused budget. Accounts that hold much are
 * therefore refused first, and leave room for accounts that need little.
 *
 * Invariants:
 *   MB1  A charge of at most MEMORY_SMALL_BYTES is always granted, so small commands always work.
 *   MB2  Only memory with a small fixed bound is charged by force. Its owner stops allocating when
 *        memory_pressure() rises.
 *
 * Thread: any for the budget; one thread at a time for a charge. */
#ifndef STORAGE_BASE_MEMORY_BUDGET_H
#define STORAGE_BASE_MEMORY_BUDGET_H

#include <stdbool.h>
#include <stddef.h>

enum { MEMORY_SMALL_BYTES = 32 * 1024 };

struct memory_account;
struct memory_budget;
struct metrics;

/* Returns a budget without limits. `m` may be NULL. */
struct memory_budget *memory_budget_new(struct metrics *m);
/* All charges must have been released. Accepts NULL, leaves NULL. */
void memory_budget_free(struct memory_budget **b);
/* Sets the limits for new charges. Existing charges stay. */
void memory_budget_set_limits(struct memory_budget *b, size_t node_bytes, size_t account_bytes);

/* The account that pays for a charge. */
struct memory_payer {
	struct memory_budget *budget; /* NULL: everything is granted */
	const char *account; /* NULL: all clients that have not logged in share one limit */
};

/* {0} is an empty charge. A charge stays with its first payer until it is empty again. */
struct memory_charge {
	struct memory_account *account;
	size_t bytes;
	bool is_brief; /* the server ends it without help from a client; set while it is empty */
};

/* Raises the charge to at least `bytes`; call it before allocating them. Returns false, and leaves
 * the charge unchanged, if the account would exceed its allowance. */
bool memory_charge_raise(struct memory_charge *c, struct memory_payer p, size_t bytes);
/* Sets the charge to `bytes`, even beyond the allowance (MB2). */
void memory_charge_force(struct memory_charge *c, struct memory_payer p, size_t bytes);
/* Lowers the charge to at most `bytes`. */
void memory_charge_lower(struct memory_charge *c, size_t bytes);

enum memory_outlook {
	MEMORY_FITS,
	MEMORY_FITS_SOON, /* when the account's other brief charges have ended */
	MEMORY_DOES_NOT_FIT,
};
/* Tells a caller that holds `own_bytes` in brief charges whether to wait for `more_bytes`. */
enum memory_outlook memory_outlook(struct memory_payer p, size_t own_bytes, size_t more_bytes);

enum memory_pressure {
	MEMORY_AMPLE,    /* up to half of the allowance: buffers may grow for speed */
	MEMORY_TIGHT,    /* within the allowance */
	MEMORY_EXCEEDED, /* start no command that needs much memory */
	MEMORY_CRITICAL, /* close the connections that hold large buffers */
};
enum memory_pressure memory_pressure(struct memory_payer p);
/* Returns false, and counts a refusal, if the account has exceeded its allowance. */
bool memory_admits(struct memory_payer p);

/* The reason for a refusal, for clients. */
#define MEMORY_REFUSAL "Too much memory is in use for this account or server; try again later"

#endif
