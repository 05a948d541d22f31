/* config_cluster.c: the options of the section `cluster` that depend on each other. */
#include "server/config/config_private.h"

#include <glib.h>
#include <unistd.h>

static struct span first_label(const char *host)
{
	return span_of(host, strcspn(host, ".:"));
}

static struct span without_ordinal(struct span label)
{
	while (label.bytes > 0 && g_ascii_isdigit(label.at[label.bytes - 1]))
		label.bytes--;
	return label;
}

/* Returns the initial peer with this first label, or else one that differs only in its number, as
 * the pods of a StatefulSet do. Returns NULL if there is none. */
static const char *peer_like(const struct config_strings *peers, struct span label)
{
	const char *sibling = NULL;

	for (size_t i = 0; i < peers->count && without_ordinal(label).bytes > 0; i++) {
		if (span_eq(first_label(peers->at[i]), label))
			return peers->at[i];
		if (span_eq(without_ordinal(first_label(peers->at[i])), without_ordinal(label)))
			sibling = peers->at[i];
	}
	return sibling;
}

void config_default_advertise(struct config *c)
{
	struct buf name = { 0 }, unused = { 0 };
	char host[256] = "";

	if (c->cluster.advertise != NULL || gethostname(host, sizeof(host) - 1) != 0)
		return;
	const char *peer = peer_like(&c->cluster.initial_peers, first_label(host));

	if (peer == NULL)
		return;
	const char *domain = peer + first_label(peer).bytes;

	buf_put_span(&name, first_label(host));
	buf_put(&name, domain, strcspn(domain, ":"));
	(void)option_take(option_find("cluster.advertise"), buf_span(&name), true, c, &unused);
	buf_free(&name);
	buf_free(&unused);
}

bool config_can_omit(const struct config *c, const struct option *o)
{
	if (strcmp(o->path, "cluster.advertise") == 0)
		return c->cluster.advertise != NULL;
	return c->cluster.etcd_plain_http && g_str_has_prefix(o->path, "cluster.etcd-");
}

const char *config_etcd_flaw(const struct config *c)
{
	bool is_plain = c->cluster.etcd_plain_http;

	for (size_t i = 0; i < c->cluster.etcd.count; i++)
		if (g_str_has_prefix(c->cluster.etcd.at[i], "http://") != is_plain)
			return is_plain ? "must have only http:// URLs, because "
					  "cluster.etcd-plain-http is set"
					: "an http:// URL requires cluster.etcd-plain-http: true";
	if (is_plain && (c->cluster.etcd_ca != NULL || c->cluster.etcd_cert != NULL ||
			 c->cluster.etcd_key != NULL))
		return "plain HTTP uses no certificates; remove cluster.etcd-ca, cluster.etcd-cert "
		       "and cluster.etcd-key";
	return NULL;
}
