/* key_follower.h: a thread on each node that copies all domains' keys from the directory to the TLS
 * listeners and to the MTA's files.
 *
 *   KF1  It polls one row each second (key_announce.h). When that has changed, and once a minute,
 *        it asks each partition for its changes.
 *   KF2  A key is removed only if its partition has answered without it. After a start, no file is
 *        deleted and Postfix's table stays as it is until every partition has answered.
 *   KF3  A read or a write that fails is retried each second.
 *
 * Thread: main, unless stated otherwise. */
#ifndef SERVER_KEYS_KEY_FOLLOWER_H
#define SERVER_KEYS_KEY_FOLLOWER_H

#include <stdbool.h>
#include <stdint.h>

struct key_follower;

struct key_follower_options {
	struct front *front;
	struct tls_hosts *hosts;
	struct metrics *metrics;
	const char *dir; /* NULL: no files are written */
	unsigned partitions;
	uint32_t node;
	bool is_cluster;
};

struct key_follower *key_follower_new(const struct key_follower_options *o);
/* Starts the thread, and waits a bounded time for the certificates, so that the first clients get
 * the right ones. Returns 0 or ERR_IO. */
int key_follower_start(struct key_follower *f);
/* Requests a scan. Thread: any. */
void key_follower_wake(struct key_follower *f);
/* Call the first while the loops still run, and the second after they have been destroyed. */
void key_follower_stop(struct key_follower *f);
void key_follower_free(struct key_follower *f);

#endif
