/* config_digest.h: digests of the options on which all nodes must agree (option.equal). They do not
 * depend on units, the order of a list, local paths or credentials. Nodes of different releases
 * compare them, so the digest of a value must never change. Pure; thread: any. */
#ifndef SERVER_CONFIG_CONFIG_DIGEST_H
#define SERVER_CONFIG_CONFIG_DIGEST_H

#include "server/config/config.h"

struct config_digest_visitor {
	/* Appends the scripts that were loaded for `files`, a field of the configuration. Returns
	 * false if the node loads none; the option then has no digest. */
	bool (*put_scripts)(void *data, const struct config_strings *files, struct buf *out);
	/* A digest has 48 bits, so that a metric holds it exactly. */
	void (*each)(void *data, const char *option, int64_t digest);
	void *data;
};

void config_visit_digests(const struct config *c, const struct config_digest_visitor *v);

#endif
