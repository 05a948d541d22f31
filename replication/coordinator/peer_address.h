/* peer_address.h: who is where a node said it was. Pure but for the sockets. */
#ifndef REPLICATION_COORDINATOR_PEER_ADDRESS_H
#define REPLICATION_COORDINATOR_PEER_ADDRESS_H

enum peer_answer {
	PEER_NOBODY,    /* nobody listens there, or it has no address */
	PEER_OURSELVES, /* this very process does: another name or address of this machine */
	PEER_ANOTHER,
};

/* Who listens at this address of a node's row ("HOST:CONTROL,BULK,HEARTBEAT")? Waits for
 * PEER_ANSWER_MILLISECONDS at most, and as long for the address of a name. */
enum peer_answer peer_address_ask(const char *address);
/* Returns a nonblocking socket that is connected to the first port, or -1. Waits as above. */
int peer_address_connect(const char *address);

#endif
