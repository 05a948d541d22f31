/* quota.c: Quota/get, /changes, /query and /queryChanges (RFC 9425). Each is one read. */
#include "server/jmap/quota.h"

#include "server/jmap/call/few.h"
#include "storage/base/buf.h"
#include "storage/base/quota.h"

#include <glib.h>
#include <stdio.h>

#define UNSIGNED_MAX ((UINT64_C(1) << 53) - 1) /* RFC 8620 1.3 */

static const struct {
	const char *id, *name, *unit, *type;
} resources[QUOTA_RESOURCES] = {
	[QUOTA_BYTES] = { "Qstorage", "storage", "octets", "Email" },
	[QUOTA_MESSAGES] = { "Qmessages", "messages", "count", "Email" },
	[QUOTA_MAILBOXES] = { "Qmailboxes", "mailboxes", "count", "Mailbox" },
};

static const char *const properties[] = { "id",        "resourceType", "used",  "hardLimit",
					  "scope",     "name",         "types", "warnLimit",
					  "softLimit", "description",  NULL };
static const char *const sorts[] = { "name", "used", NULL };
static const struct few_condition conditions[] = {
	{ "name", FEW_CONTAINS, "name" },
	{ "scope", FEW_SAME_TEXT, "scope" },
	{ "resourceType", FEW_SAME_TEXT, "resourceType" },
	{ "type", FEW_HAS, "types" },
	{ NULL, FEW_SAME_TEXT, NULL },
};
static const struct few_type quota_type = { properties, conditions, sorts, true };

/* ---- states ---- */

struct gauges {
	uint64_t used[QUOTA_RESOURCES];  /* 0 where there is no limit */
	uint64_t limit[QUOTA_RESOURCES]; /* or QUOTA_NONE */
};

static struct gauges gauges_of(const Tm__Quota *q)
{
	const uint64_t used[QUOTA_RESOURCES] = { [QUOTA_BYTES] = q->bytes,
						 [QUOTA_MESSAGES] = q->messages,
						 [QUOTA_MAILBOXES] = q->mailboxes };
	struct quota limits = quota_of_row(q->limits);
	struct gauges g;

	for (int i = 0; i < QUOTA_RESOURCES; i++) {
		bool is_limited = limits.limit[i] <= QUOTA_MAX;

		g.used[i] = is_limited ? MIN(used[i], UNSIGNED_MAX) : 0;
		g.limit[i] = is_limited ? MIN(limits.limit[i], UNSIGNED_MAX) : QUOTA_NONE;
	}
	return g;
}

static json_t *state_of(const struct gauges *g)
{
	struct buf text = { 0 };

	for (int i = 0; i < QUOTA_RESOURCES; i++)
		if (g->limit[i] == QUOTA_NONE)
			buf_puts(&text, "x-");
		else
			buf_printf(&text, "%llu.%llu-", (unsigned long long)g->used[i],
				   (unsigned long long)g->limit[i]);
	json_t *state = json_stringn(text.at, text.bytes - 1);

	buf_free(&text);
	return state;
}

json_t *jmap_quota_state(const Tm__Quota *q)
{
	struct gauges g = gauges_of(q);

	return state_of(&g);
}

/* False: the argument is no state, and the call has been refused. */
static bool take_state(struct jmap_call *c, const char *argument, struct gauges *ret)
{
	const json_t *state = json_object_get(c->arguments, argument);
	const char *at = json_string_value(state);

	for (int i = 0; i < QUOTA_RESOURCES; i++) {
		char *end;
		uint64_t used = g_ascii_strtoull(at, &end, 10);
		uint64_t limit = *end == '.' ? g_ascii_strtoull(end + 1, NULL, 10) : QUOTA_NONE;

		ret->used[i] = MIN(used, UNSIGNED_MAX);
		ret->limit[i] = limit <= UNSIGNED_MAX ? limit : QUOTA_NONE;
		at += strcspn(at, "-");
		at += *at == '-';
	}
	json_t *same = state_of(ret);
	bool is_state = json_equal(same, state);

	json_decref(same);
	if (!is_state)
		jmap_refuse(c, "cannotCalculateChanges",
			    "The given state is not a valid Quota state string");
	return is_state;
}

/* ---- objects ---- */

/* All are about mail: a client that does not use that gets none (RFC 9425 4.1). */
static bool is_shown(const struct jmap_call *c, const struct gauges *g, int i)
{
	return g->limit[i] != QUOTA_NONE && jmap_uses(c, JMAP_MAIL);
}

static const json_t *objects_of(struct jmap_call *c, const struct gauges *g)
{
	json_t *all = jmap_keep(c, json_array());

	for (int i = 0; i < QUOTA_RESOURCES; i++)
		if (is_shown(c, g, i))
			(void)json_array_append_new(
				all, json_pack("{s:s,s:s,s:s,s:[s],s:s,s:I,s:I,s:n,s:n,s:n}", "id",
					       resources[i].id, "name", resources[i].name,
					       "resourceType", resources[i].unit, "types",
					       resources[i].type, "scope", "account", "used",
					       (json_int_t)g->used[i], "hardLimit",
					       (json_int_t)g->limit[i], "warnLimit", "softLimit",
					       "description"));
	return all;
}

/* ---- the methods ---- */

typedef void quota_then(struct jmap_call *c, const struct gauges *now, const char *state);

static void answer_get(struct jmap_call *c, const struct gauges *now, const char *state)
{
	few_get(c, &quota_type, objects_of(c, now), state);
}

static void answer_query(struct jmap_call *c, const struct gauges *now, const char *state)
{
	few_query(c, &quota_type, objects_of(c, now), state);
}

static void answer_query_changes(struct jmap_call *c, const struct gauges *now, const char *state)
{
	struct gauges before;

	if (take_state(c, "sinceQueryState", &before))
		few_query_changes(c, &quota_type, objects_of(c, &before), NULL, objects_of(c, now),
				  state);
}

/* The client's state takes over one limit after the other, as many as it wants to hear of. */
static void answer_changes(struct jmap_call *c, const struct gauges *now, const char *state)
{
	const json_t *most = json_object_get(c->arguments, "maxChanges");
	json_int_t room = most == NULL ? QUOTA_RESOURCES : json_integer_value(most);
	bool only_used = true, has_more = false;
	struct gauges g;

	(void)state;
	if (room == 0) {
		jmap_refuse(c, "invalidArguments", "Argument 'maxChanges' must be greater than 0");
		return;
	}
	if (!take_state(c, "sinceState", &g))
		return;
	(void)json_object_update_new(
		c->result, json_pack("{s:[],s:[],s:[]}", "created", "updated", "destroyed"));
	for (int i = 0; i < QUOTA_RESOURCES; i++) {
		bool was = is_shown(c, &g, i), is = is_shown(c, now, i);
		bool is_told =
			(was || is) && (g.used[i] != now->used[i] || g.limit[i] != now->limit[i]);

		if (is_told && room-- <= 0) {
			has_more = true;
			continue;
		}
		if (is_told)
			(void)json_array_append_new(json_object_get(c->result, !was ? "created"
									       : is ? "updated"
										    : "destroyed"),
						    json_string(resources[i].id));
		only_used = only_used && g.limit[i] == now->limit[i];
		g.used[i] = now->used[i];
		g.limit[i] = now->limit[i];
	}
	(void)json_object_update_new(
		c->result, json_pack("{s:O,s:o,s:b,s:o}", "oldState",
				     json_object_get(c->arguments, "sinceState"), "newState",
				     state_of(&g), "hasMoreChanges", has_more, "updatedProperties",
				     only_used ? json_pack("[s]", "used") : json_null()));
	jmap_answer(c);
}

static void on_quota(struct jmap_call *c, const Tm__ReadFrame *f)
{
	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE || f->quota == NULL) {
		jmap_refuse_outcome(c, f->outcome);
		return;
	}
	quota_then *const *then = c->state;
	struct gauges now = gauges_of(f->quota);

	(*then)(c, &now, json_string_value(jmap_keep(c, state_of(&now))));
}

static void read_quota(struct jmap_call *c, quota_then *then)
{
	quota_then **next = c->state = arena_alloc(jmap_arena(c), sizeof(*next));

	*next = then;
	(void)jmap_read(c, TM__READ__WHAT_QUOTA);
	jmap_send_read(c, on_quota);
}

static void quota_get(struct jmap_call *c)
{
	read_quota(c, answer_get);
}

static void quota_changes(struct jmap_call *c)
{
	read_quota(c, answer_changes);
}

static void quota_query(struct jmap_call *c)
{
	read_quota(c, answer_query);
}

static void quota_query_changes(struct jmap_call *c)
{
	read_quota(c, answer_query_changes);
}

const struct jmap_method jmap_quota_methods[] = {
	{ "Quota/get", JMAP_QUOTA, get_arguments, quota_get },
	{ "Quota/changes", JMAP_QUOTA, changes_arguments, quota_changes },
	{ "Quota/query", JMAP_QUOTA, few_query_arguments, quota_query },
	{ "Quota/queryChanges", JMAP_QUOTA, few_query_changes_arguments, quota_query_changes },
	{ NULL, 0, NULL, NULL },
};
