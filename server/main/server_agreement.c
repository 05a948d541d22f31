/* server_agreement.c: publishes what other nodes compare with their own configuration. The digests
 * describe what is in effect, so they ignore a failed reload and a change that needs a restart. */
#include "replication/partition/peers.h"
#include "replication/transport/heartbeat.h"
#include "server/config/config_digest.h"
#include "server/front/front.h"
#include "server/main/server_private.h"
#include "server/sieve/script_files.h"
#include "storage/base/metrics.h"

#include <assert.h>

struct digest_sample {
	const struct config *config;
	struct script_set *scripts; /* NULL: Sieve is off */
	struct metrics *into;
};

static bool put_loaded_scripts(void *data, const struct config_strings *files, struct buf *out)
{
	const struct digest_sample *sample = data;
	const struct script_set *set = sample->scripts;
	bool is_before = files == &sample->config->sieve.before;

	assert(is_before || files == &sample->config->sieve.after);
	if (set == NULL)
		return false;
	size_t end = is_before ? set->before_count : set->count;

	for (size_t i = is_before ? 0 : set->before_count; i < end; i++) {
		buf_put_varint(out, set->at[i]->text.len);
		buf_put_span(out, span_of(set->at[i]->text.data, set->at[i]->text.len));
	}
	return true;
}

static void set_digest_gauge(void *data, const char *option, int64_t digest)
{
	const struct digest_sample *sample = data;
	struct buf label = { 0 };

	metrics_label(&label, "option", span_str(option));
	buf_putc(&label, '\0');
	gauge_set(metrics_gauge(sample->into, "tidemark_option_digest", label.at,
				"Digest of an `option` that must be the same on all nodes."),
		  digest);
	buf_free(&label);
}

/* Thread: any that renders the metrics. */
static void collect_digests(void *data, struct metrics *into)
{
	const struct server *s = data;
	struct digest_sample sample = { .config = front_config(s->fronts[0]), .into = into };
	const struct config_digest_visitor visitor = { put_loaded_scripts, set_digest_gauge,
						       &sample };

	if (s->script_files != NULL)
		sample.scripts = script_files_take(s->script_files);
	config_visit_digests(sample.config, &visitor);
	script_set_drop(&sample.scripts);
}

void server_publish_options(struct server *s)
{
	assert((s->node->peers != NULL) == s->config.cluster.is_there);
	metrics_collector(s->metrics, collect_digests, s);
	if (s->node->peers != NULL && s->config.sieve.enabled)
		heartbeat_announce_sieve(peers_heartbeat(s->node->peers));
}

bool server_peer_has_sieve(void *server, bool or_unheard)
{
	const struct server *s = server;

	return s->node->peers != NULL &&
	       heartbeat_peer_has_sieve(peers_heartbeat(s->node->peers), or_unheard);
}
