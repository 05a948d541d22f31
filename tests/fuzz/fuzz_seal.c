/* fuzz_seal.c: the bytes of strangers on an inner port. Any bytes are taken and dropped with a
 * reason; a genuine frame that was changed anywhere never opens; a hello is read back as it was
 * written. The first byte chooses the property. */
#include "replication/transport/handshake.h"
#include "replication/transport/seal.h"

#include <stdlib.h>

struct world {
	struct seal_end a, b;
	struct seal_session *at_a, *at_b;
};

static void world_init(struct world *w)
{
	uint8_t key[SEAL_KEY_BYTES] = { 1, 2, 3 };
	struct seal_session_facts f = { .version = PEER_FRAMES };

	w->a = (struct seal_end){ .cluster = seal_cluster("c"), .self = { 1 }, .version = 1 };
	seal_keys_set(&w->a.keys, key, NULL);
	w->b = w->a;
	w->b.self.v = 2;
	w->b.boot.b[0] = 1;
	f.peer = w->b.self;
	f.peer_boot = w->b.boot;
	w->at_a = seal_session_new(&f);
	f.peer = w->a.self;
	f.peer_boot = w->a.boot;
	w->at_b = seal_session_new(&f);
}

static void world_free(struct world *w)
{
	seal_session_free(&w->at_a);
	seal_session_free(&w->at_b);
}

static enum peer_drop open_any(const struct world *w, const void *at, size_t bytes)
{
	uint8_t *copy = malloc(bytes > 0 ? bytes : 1); /* exact, so that ASan sees its end */
	struct frame_header h;
	struct span plain;

	memcpy(copy, at, bytes);
	(void)frame_channel(span_of(copy, bytes));
	enum peer_drop drop = frame_header_get(&w->b, span_of(copy, bytes), &h);
	if (drop == DROP_NONE && h.kind == FRAME_DATA)
		drop = seal_open(&w->b, w->at_b, &h, copy, bytes, &plain);
	else if (drop == DROP_NONE)
		drop = seal_open_hello(&w->b, &h, copy, bytes, &plain);
	(void)peer_drop_name(drop);
	free(copy);
	return drop;
}

/* A header that passes, with the fuzzer's bytes behind it. */
static void check_forged(const struct world *w, const uint8_t *at, size_t bytes)
{
	struct frame_header h = { .version = 1,
				  .kind = (enum frame_kind)(1 + at[0] % 4),
				  .cluster = w->b.cluster,
				  .from = { 1 },
				  .to = { 2 },
				  .key = w->b.keys.at[0].id,
				  .session = seal_session_name(w->at_b),
				  .counter = at[0] };
	struct buf frame = { 0 };

	buf_reserve(&frame, SEAL_HEADER_BYTES);
	frame.bytes = SEAL_HEADER_BYTES;
	frame_header_put((uint8_t *)frame.at, &h);
	buf_put(&frame, at, bytes);
	if (open_any(w, frame.at, frame.bytes) == DROP_NONE)
		abort();
	buf_free(&frame);
}

/* A true frame around the fuzzer's bytes, changed at the place that its first bytes name. */
static void check_changed(const struct world *w, const uint8_t *at, size_t bytes)
{
	struct buf frame = { 0 };
	struct frame_contents c = { .is_compact = bytes % 2 == 0, .head = span_of(at, bytes) };

	buf_reserve(&frame, seal_frame_bytes(&c));
	frame.bytes = seal_frame_bytes(&c);
	if (seal_frame(&w->a, w->at_a, &c, (uint8_t *)frame.at) != 0)
		abort();
	size_t place = ((size_t)at[0] << 8 | at[1]) % frame.bytes;
	frame.at[place] = (char)(frame.at[place] ^ (at[2] | 1));
	if (open_any(w, frame.at, frame.bytes) == DROP_NONE)
		abort();
	frame.at[place] = (char)(frame.at[place] ^ (at[2] | 1));
	if (open_any(w, frame.at, frame.bytes) != DROP_NONE)
		abort();
	buf_free(&frame);
}

static void check_hello(const uint8_t *at, size_t bytes)
{
	uint8_t out[HELLO_BYTES];
	struct hello h = { 0 };

	if (!hello_get(span_of(at, bytes), &h))
		return;
	hello_put(out, &h);
	if (memcmp(out, at, HELLO_BYTES) != 0)
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct world w;

	if (size < 4)
		return 0;
	world_init(&w);
	switch (data[0] % 4) {
	case 0: (void)open_any(&w, data + 1, size - 1); break;
	case 1: check_forged(&w, data + 1, size - 1); break;
	case 2: check_changed(&w, data + 1, size - 1); break;
	default: check_hello(data + 1, size - 1); break;
	}
	world_free(&w);
	return 0;
}
