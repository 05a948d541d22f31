#include "server/admin/routes/standby_routes.h"

#include "replication/standby/standby_wire.h"
#include "server/standby/main_site.h"
#include "server/standby/site_leaders.h"
#include "storage/base/clock.h"
#include "storage/base/hex.h"

enum { CHANGE_TRIES_MAX = 5 };

struct site_change {
	const struct node *node;
	struct arena arena;
	const char *sections;
	struct standby_key key;
	bool is_forced;
	const char *conflict;
};

/* Changes the row of one partition's answer. Returns NULL, or why no row may change. */
typedef const char *row_change(struct site_change *c, Tm__StandbyAnswer *answer);

/* Returns CANNOT if it has set c->conflict. Partition 0 is written last, because the status is read
 * from it. */
static Tm__Outcome try_change(struct site_change *c, row_change *change)
{
	struct site_poll poll;

	if (!site_poll(c->node, NULL, NULL, &c->arena, &poll))
		return TM__OUTCOME__UNAVAILABLE;
	for (unsigned i = 0; i < poll.count; i++) {
		c->conflict = change(c, poll.answers[i]);
		if (c->conflict != NULL)
			return TM__OUTCOME__CANNOT;
	}
	Tm__Outcome outcome = site_write_rows(c->node, poll.answers + 1, poll.count - 1);

	return outcome == TM__OUTCOME__DONE ? site_write_rows(c->node, poll.answers, 1) : outcome;
}

/* Returns false if it has answered the request with an error. A row can change between its read and
 * its write, because the site stores the standby's progress in it. */
static bool change_rows(struct request *r, struct site_change *c, row_change *change)
{
	Tm__Outcome outcome = TM__OUTCOME__CHANGED;

	c->node = main_site_node(r->options->site);
	if (!node_knows(c->node, FEATURE_STANDBY)) {
		request_error(r, HTTP_CONFLICT,
			      "the upgrade is not finalized; run `tidemark node finalize` first");
		return false;
	}
	arena_init(&c->arena);
	for (unsigned i = 0; i < CHANGE_TRIES_MAX && outcome == TM__OUTCOME__CHANGED; i++)
		outcome = try_change(c, change);
	arena_free(&c->arena);
	if (outcome == TM__OUTCOME__DONE && main_site_refresh(r->options->site))
		return true;
	if (outcome == TM__OUTCOME__CANNOT)
		request_error(r, HTTP_CONFLICT, c->conflict);
	else if (outcome == TM__OUTCOME__CHANGED)
		request_error(r, HTTP_SERVICE_UNAVAILABLE,
			      "other requests are changing the standby; try again");
	else
		request_error(r, HTTP_SERVICE_UNAVAILABLE, SITE_UNAVAILABLE);
	return false;
}

void standby_get(struct account_routes *a, struct request *r)
{
	struct main_site *site = r->options->site;

	(void)a;
	if (node_knows(main_site_node(site), FEATURE_STANDBY) && !main_site_refresh(site))
		request_error(r, HTTP_SERVICE_UNAVAILABLE, SITE_UNAVAILABLE);
	else
		request_json(r, HTTP_OK, main_site_json(site));
}

static const char *invite(struct site_change *c, Tm__StandbyAnswer *answer)
{
	client_id random = client_id_draw();

	if (answer->row != NULL && answer->row->claimed)
		return "this site already has a standby; run `tidemark standby remove` first";
	Tm__StandbyRow *row = answer->row = arena_alloc(&c->arena, sizeof(*row));

	tm__standby_row__init(row);
	row->cluster = arena_strdup(&c->arena, span_str(c->node->db->identity.cluster));
	row->history = be64_get(random.b);
	if (answer->partition == 0) {
		row->key = (ProtobufCBinaryData){ sizeof(c->key.b), c->key.b };
		row->created_ms = (int64_t)(clock_real_us() / 1000);
		row->sections = arena_strdup(&c->arena, span_str(c->sections));
	}
	return NULL;
}

static void answer_with_key(struct request *r, const struct standby_key *key)
{
	uint16_t port = main_site_port(r->options->site);
	char text[2 * sizeof(key->b) + 1];

	hex_write(text, key->b, sizeof(key->b));
	if (port == 0)
		request_error(r, HTTP_CONFLICT,
			      "this node cannot listen for a standby; check standby.listen");
	else
		request_json(r, HTTP_CREATED, json_pack("{s:s, s:i}", "key", text, "port", port));
}

void standby_post(struct account_routes *a, struct request *r)
{
	json_t *body = r->body.bytes == 0 ? json_object() : request_body(r);
	struct site_change c = { .sections = "", .key = standby_key_draw() };

	(void)a;
	if (json_unpack(body, "{s?s !}", "config_content", &c.sections) != 0)
		request_error(r, HTTP_BAD_REQUEST, "send {} or {\"config_content\":TEXT}");
	else if (change_rows(r, &c, invite))
		answer_with_key(r, &c.key);
	json_decref(body);
}

static const char *forget(struct site_change *c, Tm__StandbyAnswer *answer)
{
	(void)c;
	if (answer->row != NULL && answer->row->phase != TM__SITE_PHASE__SITE_ACTIVE)
		return "this site is stopped for a switch; see `tidemark standby resume --help`";
	answer->row = NULL;
	return NULL;
}

void standby_delete(struct account_routes *a, struct request *r)
{
	(void)a;
	if (change_rows(r, &(struct site_change){ 0 }, forget))
		r->status = HTTP_NO_CONTENT;
}

/* Active rows are rewritten too, which voids any request of the standby that is still in flight.
 * A removal that a switch has overtaken leaves some rows stopped, and others deleted. */
static const char *resume(struct site_change *c, Tm__StandbyAnswer *answer)
{
	if (answer->row == NULL)
		return answer->partition == 0 ? "this site has no standby" : NULL;
	if (!standby_may_resume(answer->row) && !c->is_forced)
		return "this site is retired, and the standby may have taken over; only if it has "
		       "not, run `tidemark standby resume --force`";
	answer->row->phase = TM__SITE_PHASE__SITE_ACTIVE;
	return NULL;
}

void standby_post_resume(struct account_routes *a, struct request *r)
{
	json_t *body = r->body.bytes == 0 ? json_object() : request_body(r);
	int force = 0;

	(void)a;
	if (json_unpack(body, "{s?b !}", "force", &force) != 0)
		request_error(r, HTTP_BAD_REQUEST, "send {} or {\"force\":true}");
	else if (change_rows(r, &(struct site_change){ .is_forced = force != 0 }, resume))
		r->status = HTTP_NO_CONTENT;
	json_decref(body);
}
