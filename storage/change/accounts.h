/* accounts.h: what the leader of a partition keeps in memory of it: its accounts, the values that
 * operations count up, message threads, open uploads, and who watches what.
 *
 * In the flow: evaluate_*.c decides against it, apply.c changes it when a record is committed.
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_ACCOUNTS_H
#define STORAGE_CHANGE_ACCOUNTS_H

#include "storage/change/account.h"
#include "storage/change/waste.h"

struct directory;
struct domain_filter;
struct outbox;
struct threads;
struct upload_quota;
struct upload_table;
struct watches;

/* Values of the partition row that ops change. */
struct partition_values {
	uint32_t last_uidvalidity;
	uint64_t next_mailbox;
	uint64_t next_account;
	uint32_t renumber_below; /* replication/partition/renumber.h; 0: no */
	uint64_t loss;           /* the accepted one for which that was begun last */
};

struct accounts {
	GHashTable *by_name;    /* char * -> struct account *; owns them */
	GHashTable *by_id;      /* the loaded ones: uint64_t * -> struct account * */
	struct account *recent; /* the last loaded one that accounts_get() returned; or NULL */
	struct partition_values values; /* committed */
	struct partition_values work;   /* of the batch in evaluation or in flight */
	struct threads *threads;        /* committed */
	struct watches *watches;
	struct upload_table *uploads;
	struct upload_quota *upload_quota;
	struct outbox *outbox;         /* committed */
	struct directory *directory;   /* committed */
	struct domain_filter *domains; /* committed; readers may hold references */
	struct waste waste;            /* of all accounts */

	/* The bodies of the jobs that queues have removed. The times are unix seconds. */
	int64_t oldest_job; /* no earlier removal waits for the janitor; 0: none does */
	int64_t newest_job; /* the last removal */
};

void accounts_open(struct accounts *a);
void accounts_close(struct accounts *a);
/* All accounts go; pins that are out stay valid. */
void accounts_forget(struct accounts *a);

/* The account, made (not loaded) if it is not in memory. */
struct account *accounts_get(struct accounts *a, const char *name, uint64_t now_ms);
/* NULL if it is not in memory. */
struct account *accounts_find(const struct accounts *a, const char *name);
struct account *accounts_by_id(const struct accounts *a, account_id id);
/* Its id is known from now on; is not any more. Call the second before an account is freed or
 * stops being loaded. */
void accounts_index(struct accounts *a, struct account *one);
void accounts_unindex(struct accounts *a, struct account *one);

#endif
