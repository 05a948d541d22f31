/* option_port.c: who listens where, and who would find the port taken. */
#include "server/config/option.h"
#include "storage/base/limits.h"

#include <string.h>

struct port_user {
	const char *path;
	const char *address;
	unsigned port;
};

/* Of the mail services, of the admin port and its metrics, and of the cluster. */
enum { USERS_MAX = 11 * CONFIG_LIST_MAX + 2 + 3 };

static size_t add_listens(struct port_user *to, const char *path, const struct config_listens *from)
{
	for (size_t i = 0; i < from->count; i++)
		to[i] = (struct port_user){ path, from->at[i].address, from->at[i].port };
	return from->count;
}

static size_t add_cluster(struct port_user *to, const struct config *c)
{
	const char *bind = c->cluster.bind;

	if (!c->cluster.is_there)
		return 0;
	if (bind == NULL || strcmp(bind, "*") == 0)
		bind = "::";
	to[0] = (struct port_user){ "cluster.control-port", bind,
				    (unsigned)c->cluster.control_port };
	to[1] = (struct port_user){ "cluster.bulk-port", bind, (unsigned)c->cluster.bulk_port };
	to[2] = (struct port_user){ "cluster.heartbeat-port", bind,
				    (unsigned)c->cluster.heartbeat_port };
	return 3;
}

/* The cluster's addresses have brackets. */
static struct span without_brackets(const char *address)
{
	size_t n = strlen(address);

	return address[0] == '[' && n > 2 ? span_of(address + 1, n - 2) : span_of(address, n);
}

/* :: takes the port of every address, 0.0.0.0 that of every one of IPv4. */
static bool overlap(const struct port_user *a, const struct port_user *b)
{
	struct span x = without_brackets(a->address), y = without_brackets(b->address);
	bool both_v4 = memchr(x.at, ':', x.bytes) == NULL && memchr(y.at, ':', y.bytes) == NULL;

	if (a->port != b->port || a->port == 0)
		return false;
	return span_eq(x, y) || span_is(x, "::") || span_is(y, "::") ||
	       (both_v4 && (span_is(x, "0.0.0.0") || span_is(y, "0.0.0.0")));
}

void option_find_clashes(const struct config *c,
			 void (*tell)(void *data, const char *path, const char *other,
				      unsigned port),
			 void *data)
{
	struct port_user all[USERS_MAX];
	size_t n = 0;

	n += add_listens(all + n, "imap.listen", &c->imap);
	n += add_listens(all + n, "imaps.listen", &c->imaps);
	n += add_listens(all + n, "pop3.listen", &c->pop3);
	n += add_listens(all + n, "pop3s.listen", &c->pop3s);
	n += add_listens(all + n, "lmtp.listen", &c->lmtp);
	n += add_listens(all + n, "mta.sasl", &c->mta.sasl);
	n += add_listens(all + n, "mta.lookup", &c->mta.lookup);
	n += add_listens(all + n, "mta.policy", &c->mta.policy);
	n += add_listens(all + n, "managesieve.listen", &c->managesieve);
	n += add_listens(all + n, "jmap.tls", &c->jmap_tls);
	n += add_listens(all + n, "jmap.listen", &c->jmap);
	n += add_listens(all + n, "admin.listen", &c->admin);
	n += add_listens(all + n, "admin.metrics", &c->metrics);
	n += add_cluster(all + n, c);
	for (size_t i = 1; i < n; i++) {
		size_t other = 0;

		while (other < i && !overlap(&all[i], &all[other]))
			other++;
		if (other < i)
			tell(data, all[i].path, all[other].path, all[i].port);
	}
}
