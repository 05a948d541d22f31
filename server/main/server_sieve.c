/* server_sieve.c: the workers that run Sieve scripts, the operator's scripts, and the relay, as the
 * configuration names them. */
#include "server/auth/mail_name.h"
#include "server/main/server_private.h"
#include "server/relay/relay.h"
#include "server/sieve/script_files.h"
#include "server/sieve/sieve.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"

int server_read_scripts(struct server *s, const struct config *c, struct buf *why)
{
	const struct script_names n = { .before = c->sieve.before.at,
					.before_count = c->sieve.before.count,
					.after = c->sieve.after.at,
					.after_count = c->sieve.after.count };

	return s->sieve == NULL ? OK : script_files_read(s->script_files, s->sieve, &n, why);
}

int server_open_sieve(struct server *s)
{
	const struct config *c = &s->config;
	const struct sieve_options o = { .hostname = c->hostname,
					 .delimiters = mail_delimiters(c),
					 .data = c->data,
					 .timeout_ms = c->sieve.timeout_ms,
					 .spam_header = c->sieve.spam_header,
					 .spam_score = c->sieve.spam_score,
					 .redirects_max = (unsigned)c->sieve.redirects_max,
					 .sends = c->sending.relay != NULL,
					 .metrics = s->metrics };
	struct buf why = { 0 };

	if (!c->sieve.enabled)
		return OK;
	s->script_files = script_files_new();
	int rc = sieve_open(&o, &s->sieve);
	if (rc == OK)
		rc = server_read_scripts(s, c, &why);
	if (rc != OK)
		log_error("cannot use the Sieve scripts", LOG_ERR(rc),
			  LOG_SPAN("why", buf_span(&why)));
	buf_free(&why);
	return rc;
}

int server_open_relay(struct server *s)
{
	const struct config *c = &s->config;
	const struct relay_options o = { .url = c->sending.relay,
					 .hostname = c->hostname,
					 .has_signer = c->mta.keys != NULL,
					 .timeout_ms = c->sending.timeout_ms,
					 .metrics = s->metrics };

	return o.url == NULL ? OK : relay_open(&o, &s->relay);
}
