#include "server/config/network.h"

#include "storage/base/err.h"

#include <arpa/inet.h>
#include <string.h>

enum { ADDRESS_MAX_BYTES = 45, ALL_BITS = 128, V4_BITS = 32 };

/* How many bits of the address's own kind there are; 0: it is none. */
static unsigned take_address(const char *text, uint8_t ret[static 16])
{
	static const uint8_t mapped[12] = { [10] = 0xff, [11] = 0xff };

	if (inet_pton(AF_INET, text, ret + 12) == 1) {
		memcpy(ret, mapped, sizeof(mapped));
		return V4_BITS;
	}
	return inet_pton(AF_INET6, text, ret) == 1 ? ALL_BITS : 0;
}

/* A number of at most three digits. */
static bool take_bits(struct span text, unsigned max, unsigned *ret)
{
	unsigned v = 0;

	if (text.bytes == 0 || text.bytes > 3)
		return false;
	for (size_t i = 0; i < text.bytes; i++) {
		if (text.at[i] < '0' || text.at[i] > '9')
			return false;
		v = v * 10 + (unsigned)(text.at[i] - '0');
	}
	*ret = v;
	return v <= max;
}

static bool bit(const uint8_t address[static 16], unsigned i)
{
	return (address[i / 8] >> (7 - i % 8) & 1) != 0;
}

int network_parse(struct span text, struct network *ret)
{
	const char *slash = text.bytes == 0 ? NULL : memchr(text.at, '/', text.bytes);
	size_t n = slash == NULL ? text.bytes : (size_t)(slash - text.at);
	char address[ADDRESS_MAX_BYTES + 1] = { 0 };
	struct network net = { 0 };

	if (n > ADDRESS_MAX_BYTES)
		return ERR_BAD_INPUT;
	memcpy(address, text.at, n);
	unsigned max = take_address(address, net.address);
	unsigned bits = max;
	if (max == 0 ||
	    (slash != NULL && !take_bits(span_of(slash + 1, text.bytes - n - 1), max, &bits)))
		return ERR_BAD_INPUT;
	net.bits = ALL_BITS - max + bits;
	for (unsigned i = net.bits; i < ALL_BITS; i++)
		if (bit(net.address, i))
			return ERR_BAD_INPUT;
	*ret = net;
	return OK;
}

bool network_has(const struct network *n, const uint8_t address[static 16])
{
	unsigned bytes = n->bits / 8;

	if (memcmp(n->address, address, bytes) != 0)
		return false;
	for (unsigned i = bytes * 8; i < n->bits; i++)
		if (bit(n->address, i) != bit(address, i))
			return false;
	return true;
}

bool network_is_loopback(const char *address)
{
	static const struct network loopbacks[] = { { { [10] = 0xff, 0xff, 127 }, 104 },
						    { { [15] = 1 }, 128 } };
	struct network n;

	return network_parse(span_str(address), &n) == OK &&
	       (network_has(&loopbacks[0], n.address) || network_has(&loopbacks[1], n.address));
}
