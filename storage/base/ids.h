/* ids.h: numbers that must not be mixed are types that cannot be mixed. */
#ifndef STORAGE_BASE_IDS_H
#define STORAGE_BASE_IDS_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#define ID_TYPE(name, rep) \
	typedef struct name { \
		rep v; \
	} name

ID_TYPE(partition_id, uint16_t); /* 0 .. P-1 */
ID_TYPE(account_id, uint64_t);   /* within its partition, from 1, never reused */
ID_TYPE(mailbox_id, uint64_t);   /* within its partition, from 1, never reused */
ID_TYPE(seqno, uint32_t);        /* 1-based position in one session's view */
ID_TYPE(msg_uid, uint32_t);      /* stable within one uidvalidity, from 1 */
ID_TYPE(modseq, uint64_t);       /* per mailbox, from 1, never reused, below 2^53 */
ID_TYPE(log_seq, uint64_t);      /* position in a partition's log, from 1 */
ID_TYPE(op_number, uint64_t);    /* per client id, rising, from 1 */
ID_TYPE(node_id, uint32_t);      /* within one cluster, from 1, never used again */
ID_TYPE(session_id, uint64_t);   /* within one process; names a session across threads */

/* A message body's name, which the front end draws (guid.h). */
typedef struct guid {
	uint8_t b[16];
} guid;

/* 128 random bits per session: who asks (O3). */
typedef struct client_id {
	uint8_t b[16];
} client_id;

/* What stands for a mailbox's id where somebody watches an account: its names, subscriptions and
 * annotations, whose modseq is the listseq. */
static inline mailbox_id account_as_watched(account_id a)
{
	return (mailbox_id){ a.v | (uint64_t)1 << 63 }; /* bit 62 is account_all_as_watched()'s */
}

/* The same where somebody watches all that an account has: what is told is the log's seq. By name,
 * since who watches another's account does not know its number. */
mailbox_id account_all_as_watched(const char *name);

/* Instead of the number of one reader of a mailbox (storage/mailbox/own_state.h): all of them. */
#define READER_ALL UINT64_MAX

client_id client_id_draw(void); /* a new one */

static inline bool guid_eq(guid a, guid b)
{
	return memcmp(a.b, b.b, sizeof(a.b)) == 0;
}

static inline bool client_id_eq(client_id a, client_id b)
{
	return memcmp(a.b, b.b, sizeof(a.b)) == 0;
}

/* A loop of a node, in one of its incarnations. */
struct peer_address {
	node_id node;  /* 0: this one */
	unsigned loop; /* not known of who leads a partition elsewhere: its node finds it */
	uint64_t boot; /* of who asked; 0: this one, or whichever runs */
};

static inline bool peer_address_eq(struct peer_address a, struct peer_address b)
{
	return a.node.v == b.node.v && a.loop == b.loop && a.boot == b.boot;
}

#endif
