/* binding_problems.h: what this node has found that the operator must resolve in the LDAP directory
 * or with a command. server/admin/reports/health_binding.h combines the lists of all nodes.
 *
 * A subject, usually an account's key, has one problem at a time. Each kind keeps only its newest
 * subjects. The sweep renews the problems that remain, and restores them after a restart.
 * Thread: any; a short lock. */
#ifndef SERVER_AUTH_BINDING_PROBLEMS_H
#define SERVER_AUTH_BINDING_PROBLEMS_H

#include "server/users/entries.h"

#include <jansson.h>
#include <stdint.h>

enum { BINDING_PROBLEMS_MAX = 20 }; /* of each kind */

/* Nodes exchange these numbers. */
enum binding_problem {
	BINDING_RESOLVED = 0, /* outdates the subject's earlier problems on all nodes */
	BINDING_VANISHED = 1,
	BINDING_NEWCOMER = 2,
	BINDING_HIDDEN_STATUS = 3,
	BINDING_AMBIGUOUS = 4,
	BINDING_NOT_RENAMED = 5,
	BINDING_FORMER_NAME = 6,
	BINDING_NO_ID = 7,
	BINDING_PROBLEM_KINDS
};

/* The subjects that are no accounts. No key begins with a blank. */
#define NO_ID_SUBJECT         " id"
#define HIDDEN_STATUS_SUBJECT " status"
#define VANISHED_IN_SAMPLE    " sample"
#define VANISHED_IN_ROUND     " round"

struct binding_problems;
struct front;

struct binding_problems *binding_problems_new(void);
/* Accepts NULL, leaves NULL. */
void binding_problems_free(struct binding_problems **p);
struct binding_problems *binding_problems_of(const struct front *f);

/* Logs the problem if it is new. `text` is a phrase for the operator. */
void binding_problems_note(struct binding_problems *p, enum binding_problem kind,
			   const char *subject, const char *text);
/* Notes what the directory does not show of this entry, if anything. */
void binding_problems_note_entry(struct binding_problems *p, const struct user_entry *e);
/* Notes BINDING_RESOLVED if this node has a problem with the subject. */
void binding_problems_clear(struct binding_problems *p, const char *subject);
/* Forgets the problems that were last noted before this time of clock_real_us(). */
void binding_problems_expire(struct binding_problems *p, uint64_t before_us);
bool binding_problems_has(struct binding_problems *p, enum binding_problem kind);
/* Returns [[KIND, SUBJECT, UNIX_MICROSECONDS, TEXT], ..] for the caller. */
json_t *binding_problems_json(struct binding_problems *p);

#endif
