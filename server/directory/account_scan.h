/* account_scan.h: lists accounts from many partitions concurrently. */
#ifndef SERVER_DIRECTORY_ACCOUNT_SCAN_H
#define SERVER_DIRECTORY_ACCOUNT_SCAN_H

#include "server/front/ask.h"

#include <glib.h>

/* The account is valid during the call. */
typedef void account_scan_each(void *data, const Tm__ListedAccount *a);

struct account_scan_options {
	struct loop *loop;
	uint64_t command_ms; /* for ask_for_command(); 0: the default */
	unsigned partitions;
	const Tm__ListAccounts *filter; /* copied */
	/* Only the accounts with these keys, of which there is at least one; NULL: all accounts.
	 * The scan then has to start on the loop. The array must stay until `done`. */
	const GPtrArray *keys;

	/* On the loop, in no particular order. `is_complete` is false if a partition has not
	 * answered; the loop may then have ended (ask.h). */
	account_scan_each *each;
	void (*done)(void *data, bool is_complete);
	void *data;
};

/* Thread: any. */
void account_scan(const struct account_scan_options *o);
/* Restricts the filter to the accounts of a domain, in both of its spellings. */
void account_filter_set_domain(Tm__ListAccounts *filter, struct arena *a, const char *domain);

#endif
