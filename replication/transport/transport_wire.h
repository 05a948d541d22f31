/* transport_wire.h: what a frame of the control or bulk lane holds once it is opened: messages, one
 * behind the other. Pure; thread: any.
 *
 * A message, big-endian: target (1: 0 partition, 1 loop) | kind (1) | to (2) | bytes (4) | bytes
 *
 * The compact form (since FEATURE_BODY_LANE), for kinds below 64:
 * 0x80 + 0x40 for a loop + kind (1) | to (varint) | bytes (varint) | bytes */
#ifndef REPLICATION_TRANSPORT_TRANSPORT_WIRE_H
#define REPLICATION_TRANSPORT_TRANSPORT_WIRE_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

enum { ENVELOPE_BYTES = 8 }; /* at most, in the compact form */

struct envelope {
	bool to_loop; /* else to a partition */
	uint8_t kind;
	uint16_t to;
	struct span body;
};

/* Appends the message. Its body has `tail_bytes` more than e->body, which the caller adds. */
void wire_put_envelope(struct buf *out, const struct envelope *e, size_t tail_bytes,
		       bool is_compact);
/* Take one from the front of *in. 0; ERR_NOT_FOUND at the end; ERR_BAD_INPUT, and *in has not
 * moved. */
int wire_get_envelope(struct span *in, struct envelope *ret);

#endif
