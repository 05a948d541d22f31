/* standby_link.h: the standby's connection to its main site. It uses one node until that fails.
 *
 * A token and the file DIR/standby have the same form: HOST:PORT[,HOST:PORT]/KEY.
 *
 * Thread: any that may block; one at a time. */
#ifndef REPLICATION_STANDBY_STANDBY_LINK_H
#define REPLICATION_STANDBY_STANDBY_LINK_H

#include "replication/standby/standby_wire.h"

#include <curl/curl.h>
#include <stdatomic.h>

struct standby_link {
	char **addresses;
	unsigned count, current;
	struct standby_key key;
	const _Atomic bool *cancel; /* ends a call within a second; may be NULL */
	uint64_t deadline_ms;       /* so does this time of clock_boot_ms(); 0: none */
	char error[512];            /* of the last call that failed */
	bool was_refused; /* a Tidemark, and not a proxy, has answered a call with an HTTP error */
	CURL *curl;
	struct curl_slist *headers;
};

/* Returns false if the token is malformed. `sources` replace its addresses, unless there are none.
 * The caller calls standby_link_close() in either case. */
bool standby_link_open(struct standby_link *l, const char *token, const char *const *sources,
		       size_t source_count);
/* Accepts {0}. */
void standby_link_close(struct standby_link *l);
/* Appends the link's token. */
void standby_link_put_token(const struct standby_link *l, struct buf *out);
/* Returns the response in `a`. After a failure it returns NULL, and the next call uses the next
 * address. */
Tm__StandbyResponse *standby_link_call(struct standby_link *l, const Tm__StandbyRequest *request,
				       struct arena *a);

#endif
