#include "server/main/standby_commands.h"

#include "replication/partition/renumber_wanted.h"
#include "replication/standby/standby_files.h"
#include "replication/standby/standby_probe.h"
#include "replication/standby/standby_verifier.h"
#include "server/main/standby_server.h"
#include "server/main/stores_file.h"
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/scrub/scrubber.h"

#include <assert.h>
#include <glib.h>
#include <stdio.h>

enum {
	TOKEN_MAX_BYTES = 8192,
	JOIN_ATTEMPTS = 5, /* for each address */
	RETRY_MICROSECONDS = 200 * 1000,
	SWITCH_STALL_MILLISECONDS = 60000,   /* without progress */
	SWITCH_BACKLOG_MILLISECONDS = 10000, /* the longest lag at which the site is stopped */
};

struct standby_run {
	const struct config *config;
	struct standby_link link;
	struct standby_copy copy;
	struct arena arena;
	struct buf *why;

	/* Only for a switch. */
	struct standby_repair repair;
	struct standby_verifier *verifier;
};

static int refuse(struct standby_run *r, const char *why)
{
	buf_puts(r->why, why);
	return ERR_DENIED;
}

/* Steals the JSON. */
static int print_result(json_t *result)
{
	bool is_printed = json_dumpf(result, stdout, JSON_COMPACT) == 0 && putchar('\n') != EOF;

	json_decref(result);
	return is_printed ? OK : ERR_IO;
}

/* ---- join ---- */

/* Replaces the token's key with a new one. The response to that may be lost, so only a request
 * with the new key proves it. */
static const Tm__MainSite *claim(struct standby_run *r)
{
	Tm__StandbyRequest claim = TM__STANDBY_REQUEST__INIT, hello = TM__STANDBY_REQUEST__INIT;
	struct standby_key token = r->link.key, own = standby_key_draw();

	claim.kind = TM__STANDBY_REQUEST__KIND__CLAIM;
	claim.key = (ProtobufCBinaryData){ sizeof(own.b), own.b };
	for (unsigned i = 0; i < JOIN_ATTEMPTS * r->link.count; i++) {
		r->link.current = i % r->link.count;
		r->link.key = token;
		(void)standby_link_call(&r->link, &claim, &r->arena);
		buf_reset(r->why);
		buf_printf(r->why, "cannot join the main site: %s", r->link.error);
		r->link.key = own;
		const Tm__StandbyResponse *response =
			standby_link_call(&r->link, &hello, &r->arena);

		if (response != NULL) {
			buf_reset(r->why);
			return response->site;
		}
		g_usleep(RETRY_MICROSECONDS);
	}
	return NULL;
}

/* The standby has its future UUID from the start, which voids the main site's rows "standby". */
static int create_directory(struct standby_run *r, const Tm__MainSite *site)
{
	struct db_identity main = { .partitions = site->partitions };
	const char *dir = r->config->data;
	struct buf token = { 0 };

	if (!g_uuid_string_is_valid(site->cluster))
		return ERR_CORRUPT;
	(void)g_strlcpy(main.cluster, site->cluster, sizeof(main.cluster));
	standby_link_put_token(&r->link, &token);
	int rc = standby_token_save(dir, buf_span(&token));

	buf_free(&token);
	if (rc == OK)
		rc = standby_keep_secret(dir, site);
	return rc < 0 ? rc : identity_leave(dir, &main, r->why);
}

static int join(struct standby_run *r)
{
	const struct config *c = r->config;
	char token[TOKEN_MAX_BYTES];

	if (identity_has_data(c->data))
		return refuse(r, "the data directory is not empty");
	if (file_make_dir(c->data) != OK)
		return refuse(r, "cannot create the data directory");
	if (fgets(token, sizeof(token), stdin) == NULL ||
	    !standby_link_open(&r->link, g_strstrip(token), c->standby.sources.at,
			       c->standby.sources.count))
		return refuse(r, "this is not a token of `tidemark standby token`");
	const Tm__MainSite *site = claim(r);
	int rc = site == NULL ? ERR_DENIED : create_directory(r, site);

	return rc < 0 ? rc : print_result(json_pack("{s:s}", "config_content", site->sections));
}

/* ---- promotion ---- */

static const char incomplete_copy[] = "the standby's copy is incomplete, so it cannot be promoted";

static int become_main_site(struct standby_run *r, bool has_everything)
{
	const Tm__StandbyState *state = r->copy.state;
	const char *dir = r->config->data;
	int rc = standby_copy_settle(&r->copy);

	if (rc == ERR_MISSING)
		return refuse(r, incomplete_copy);
	if (rc < 0) {
		buf_printf(r->why, "cannot complete the standby's copy: %s", err_name(rc));
		return rc;
	}
	assert(state->point != NULL);                                                   /* SB4 */
	assert(!has_everything || state->point->phase == TM__SITE_PHASE__SITE_RETIRED); /* SB7 */
	/* D4: the main site has taken UIDVALIDITY values from its own clock. */
	int64_t main_now = clock_real_seconds() + (state->point->time_ms - state->asked_ms) / 1000;

	if (!has_everything)
		rc = renumber_wanted_mark(dir, (uint32_t)CLAMP(main_now, 0, UINT32_MAX));
	stores_file_record_use(dir, r->copy.db);
	if (rc == OK)
		rc = standby_files_remove(dir);
	if (rc < 0)
		return rc;
	json_t *result = json_pack("{s:I, s:b}", "synced_ms", /* SB3 */
				   (json_int_t)MIN(state->point->time_ms, state->asked_ms),
				   "lossless", has_everything);

	if (has_everything)
		standby_verifier_report(r->verifier, result);
	return print_result(result);
}

static int force_promotion(struct standby_run *r)
{
	return become_main_site(r, false);
}

/* Returns an address of the main site that responds, or NULL. The addresses of the join count
 * even if standby.sources replaces them, because that option may be mistyped. */
static const char *probe_main_site(struct standby_run *r)
{
	const char *address = standby_probe(&r->link);

	if (address != NULL || r->config->standby.sources.count == 0)
		return address;
	g_autofree char *token = standby_token_load(r->config->data);

	standby_link_close(&r->link);
	return standby_link_open(&r->link, token, NULL, 0) ? standby_probe(&r->link) : NULL;
}

static int promote(struct standby_run *r)
{
	if (r->copy.state->point == NULL)
		return refuse(r, incomplete_copy);
	if (standby_open_link(r->config, &r->link, r->why) != OK)
		return refuse(r, ". The main site cannot be checked, so fence it first, and then "
				 "run `tidemark standby promote --force`");
	const char *address = probe_main_site(r);

	if (address == NULL)
		return become_main_site(r, false);
	buf_printf(r->why,
		   "the main site is running: %s responds. If this standby is following it, use "
		   "`tidemark standby switch`, which loses nothing. Otherwise fence it first, and "
		   "then run `tidemark standby promote --force`",
		   address);
	return ERR_DENIED;
}

/* ---- a planned switch (SB7) ---- */

/* Returns true if the copy has reached a new point, and is verified up to it. */
static bool pull_and_verify(struct standby_run *r, struct puller *p)
{
	bool is_at_point =
		puller_round(p) == OK && standby_keep_secret(r->config->data, p->site) == OK;
	const char *obstacle = NULL;

	if (standby_verifier_step(r->verifier, is_at_point, &obstacle))
		return true;
	if (obstacle != NULL && p->problem[0] == '\0')
		(void)g_strlcpy(p->problem, obstacle, sizeof(p->problem));
	g_usleep(RETRY_MICROSECONDS);
	return false;
}

/* Returns true if the switch is complete. Sets *has_asked once the main site may have stopped. */
static bool advance_switch(struct standby_run *r, struct puller *p, bool *has_asked)
{
	Tm__StandbyRequest request = TM__STANDBY_REQUEST__INIT;

	if (!pull_and_verify(r, p))
		return false;
	if (standby_switch_is_done(r->copy.state->point, &request.phase))
		return true;
	int64_t lag_ms = (int64_t)(clock_real_us() / 1000) - r->copy.state->asked_ms;

	if (!*has_asked && lag_ms > SWITCH_BACKLOG_MILLISECONDS)
		return false;
	request.kind = TM__STANDBY_REQUEST__KIND__PHASE;
	request.stamp = r->copy.state->point->stamp;
	*has_asked = true;
	if (standby_link_call(&r->link, &request, &r->arena) == NULL)
		(void)g_strlcpy(p->problem, r->link.error, sizeof(p->problem));
	CRASH_POINT("standby.phase");
	return false;
}

static int switch_sites(struct standby_run *r)
{
	struct puller p = { .copy = &r->copy, .link = &r->link };
	uint64_t progress_ms = clock_boot_ms();
	uint64_t stall_ms = TEST_BOUND("TIDEMARK_SWITCH_MILLISECONDS", SWITCH_STALL_MILLISECONDS);
	bool has_asked = false, is_done = false;

	if (r->copy.state->point == NULL)
		return refuse(r, "the standby's copy is incomplete; wait until it is following");
	int rc = standby_open_link(r->config, &r->link, r->why);

	if (rc == OK)
		rc = standby_open_link(r->config, &r->repair.link, r->why);
	if (rc == OK)
		rc = scrubber_start(r->copy.scrubber);
	if (rc < 0)
		return rc;
	puller_init(&p);
	do {
		is_done = advance_switch(r, &p, &has_asked);
		if (p.problem[0] == '\0')
			progress_ms = clock_boot_ms();
		else
			g_usleep(RETRY_MICROSECONDS);
	} while (!is_done && !r->copy.state->diverged && clock_boot_ms() < progress_ms + stall_ms);
	if (!is_done)
		buf_printf(r->why, "the switch has failed: %s. %s", p.problem,
			   has_asked
				   ? "The main site may now refuse changes. Repeat the switch, or "
				     "run `tidemark standby resume` there"
				   : "This attempt has not changed the main site");
	puller_free(&p);
	scrubber_stop(r->copy.scrubber);
	return is_done ? become_main_site(r, true) : ERR_UNAVAILABLE;
}

/* ---- after a divergence (SB5) ---- */

static int resync(struct standby_run *r)
{
	Tm__StandbyState next = *r->copy.state;

	next.diverged = false;
	next.history = 0;
	next.resync = true;
	int rc = standby_copy_save(&r->copy, &next);

	return rc < 0 ? rc : print_result(json_object());
}

/* ---- all actions ---- */

/* A switch does not wait for a chunk that the main site has reported as lost. */
static bool has_no_other_source(void *data, partition_id p)
{
	(void)data;
	(void)p;
	return true;
}

static int open_copy(struct standby_run *r, bool is_switch)
{
	const struct db_options o = { .dir = r->config->data,
				      .must_exist = true,
				      .tolerates_damage = true };

	if (!standby_files_exist(o.dir))
		return refuse(r, "this server is not a standby");
	int rc = db_open(&o, &r->copy.db, r->why);

	r->copy.dir = o.dir;
	if (rc == OK && is_switch) {
		r->copy.scrubber = standby_scrubber_new(r->copy.db, o.dir, &r->repair);
		r->repair.peers.reaches_all = has_no_other_source;
		r->verifier = standby_verifier_new(&r->copy, &r->repair.peers);
	}
	return rc < 0 ? rc : standby_copy_start(&r->copy);
}

static int run_action(struct standby_run *r, const char *name)
{
	static const struct {
		const char *name;
		int (*run)(struct standby_run *r);
	} actions[] = { { "join", join },
			{ "switch", switch_sites },
			{ "promote", promote },
			{ "force-promote", force_promotion },
			{ "resync", resync } };

	if (r->config->cluster.is_there)
		return refuse(r, "a standby's configuration must have no `cluster` section");
	for (size_t i = 0; i < G_N_ELEMENTS(actions); i++) {
		if (!g_str_equal(actions[i].name, name))
			continue;
		int rc = actions[i].run == join ? OK : open_copy(r, actions[i].run == switch_sites);

		return rc < 0 ? rc : actions[i].run(r);
	}
	return refuse(r, "--standby takes join, switch, promote, force-promote or resync");
}

int standby_command(const struct config *c, const char *action, struct buf *why)
{
	struct standby_run r = { .config = c, .why = why };

	arena_init(&r.arena);
	int rc = run_action(&r, action);

	if (rc < 0 && why->bytes == 0)
		buf_printf(why, "%s: %s", c->data, err_name(rc));
	standby_copy_stop(&r.copy);
	db_close(&r.copy.db);
	standby_verifier_free(&r.verifier);
	scrubber_free(&r.copy.scrubber);
	standby_link_close(&r.repair.link);
	standby_copy_free(&r.copy);
	standby_link_close(&r.link);
	arena_free(&r.arena);
	return rc;
}
