#include "replication/standby/standby_wire.h"

#include "storage/base/aes_gcm.h"
#include "storage/base/decode.h"
#include "storage/base/encode.h"
#include "storage/base/random.h"

#include <assert.h>
#include <stdlib.h>

struct standby_key standby_key_draw(void)
{
	struct standby_key key;

	random_fill(key.b, sizeof(key.b));
	return key;
}

static struct span text_of(const struct buf *sealed)
{
	return span_of(sealed->at + GCM_NONCE_BYTES,
		       sealed->bytes - GCM_NONCE_BYTES - GCM_TAG_BYTES);
}

static bool transform(const struct standby_key *key, struct span request, struct buf *sealed,
		      bool encrypts)
{
	uint8_t *nonce = (uint8_t *)sealed->at;

	assert(request.bytes == 0 || request.bytes >= GCM_NONCE_BYTES);
	return aes_gcm(span_of(key->b, sizeof(key->b)), nonce,
		       request.bytes == 0 ? span_str("request")
					  : span_of(request.at, GCM_NONCE_BYTES),
		       nonce + GCM_NONCE_BYTES, text_of(sealed).bytes, encrypts);
}

void standby_seal(const struct standby_key *key, const ProtobufCMessage *m, struct span request,
		  struct buf *ret)
{
	uint8_t nonce[GCM_NONCE_BYTES], tag[GCM_TAG_BYTES] = { 0 };

	random_fill(nonce, sizeof(nonce));
	buf_reset(ret);
	buf_put(ret, nonce, sizeof(nonce));
	encode_buf(ret, m);
	buf_put(ret, tag, sizeof(tag));
	if (!transform(key, request, ret, true))
		abort(); /* out of memory */
}

void *standby_unseal(const struct standby_key *key, const ProtobufCMessageDescriptor *type,
		     struct span request, struct buf *sealed, struct arena *a)
{
	if (sealed->bytes < GCM_NONCE_BYTES + GCM_TAG_BYTES ||
	    !transform(key, request, sealed, false))
		return NULL;
	return decode_arena(type, a, text_of(sealed));
}
