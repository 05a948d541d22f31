/* email_query.c: Email/query and Email/queryChanges (RFC 8621 4.4, 4.5). */
#include "server/jmap/form/ids.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/mail/changes.h"
#include "server/jmap/mail/email_filter.h"
#include "server/jmap/mail/mail_methods.h"

static void add_ids(struct jmap_call *c, json_t *ids, const ProtobufCBinaryData *guids)
{
	char id[JMAP_ID_BYTES];

	for (size_t at = 0; at + sizeof(guid) <= guids->len; at += sizeof(guid))
		jmap_append(c, ids, json_string(jmap_email_id(guids->data + at, id)));
}

/* A read with filter and sort of the call. NULL: they are wrong; the call ends. */
static Tm__QueryEmails *begin_query(struct jmap_call *c)
{
	Tm__QueryEmails *q = jmap_read(c, TM__READ__WHAT_QUERY)->query;
	struct buf why = { 0 };
	const char *error = email_filter_read(json_object_get(c->arguments, "filter"),
					      jmap_partition(c), jmap_arena(c), q, &why);

	if (error == NULL)
		error = email_sort_read(json_object_get(c->arguments, "sort"), jmap_arena(c), q,
					&why);
	q->collapse_threads = json_is_true(json_object_get(c->arguments, "collapseThreads"));
	if (error != NULL)
		jmap_refuse(c, error, "%.*s", (int)why.bytes, why.at);
	buf_free(&why);
	return error == NULL ? q : NULL;
}

static void refuse(struct jmap_call *c, Tm__Outcome outcome)
{
	if (outcome == TM__OUTCOME__LIMIT)
		jmap_refuse(c, "unsupportedFilter",
			    "The query would use too much memory; use a narrower 'filter'");
	else if (outcome != TM__OUTCOME__TOO_MANY)
		changes_refuse(c, outcome);
	else if (json_object_get(c->arguments, "maxChanges") != NULL)
		jmap_refuse(c, "tooManyChanges",
			    "The query results have too many changes for 'maxChanges' or the "
			    "server's limit; run Email/query again");
	else
		jmap_refuse(
			c, "cannotCalculateChanges",
			"The query results have too many changes to list; run Email/query again");
}

/* ---- Email/query ---- */

static void take_found(struct jmap_call *c, const Tm__QueryAnswer *found)
{
	json_t *ids = json_object_get(c->result, "ids");

	if (found->begins) {
		(void)json_array_clear(ids);
		c->charged_bytes = 0;
	}
	add_ids(c, ids, &found->guids);
	(void)json_object_set_new(c->result, "position", json_integer((json_int_t)found->position));
	if (json_is_true(json_object_get(c->arguments, "calculateTotal")))
		(void)json_object_set_new(c->result, "total",
					  json_integer((json_int_t)found->total));
}

static void on_found(struct jmap_call *c, const Tm__ReadFrame *f)
{
	if (f->end && f->outcome != TM__OUTCOME__DONE) {
		refuse(c, f->outcome);
		return;
	}
	if (f->found != NULL && f->found->anchor_missing) {
		jmap_refuse(c, "anchorNotFound", "The id in 'anchor' is not in the query results");
		return;
	}
	if (f->found != NULL)
		take_found(c, f->found);
	jmap_set_state(c, f, "queryState");
	if (f->end)
		jmap_answer(c);
}

/* False: there can't be such an Email. */
static bool put_page(struct jmap_call *c, Tm__QueryEmails *q)
{
	const char *anchor = json_string_value(json_object_get(c->arguments, "anchor"));
	const json_t *limit = json_object_get(c->arguments, "limit");
	guid id;

	q->position = json_integer_value(json_object_get(c->arguments, "position"));
	q->has_limit = true;
	q->limit = JMAP_QUERY_MAX_IDS;
	if (limit != NULL && json_integer_value(limit) <= JMAP_QUERY_MAX_IDS)
		q->limit = (uint64_t)json_integer_value(limit);
	else
		(void)json_object_set_new(c->result, "limit", json_integer(JMAP_QUERY_MAX_IDS));
	if (anchor == NULL)
		return true;
	if (!jmap_read_email_id(anchor, &id))
		return false;
	q->anchor = arena_copy_bytes(jmap_arena(c), span_of(id.b, sizeof(id.b)));
	q->anchor_offset = json_integer_value(json_object_get(c->arguments, "anchorOffset"));
	return true;
}

void jmap_email_query(struct jmap_call *c)
{
	Tm__QueryEmails *q = begin_query(c);

	if (q == NULL)
		return;
	if (!put_page(c, q)) {
		jmap_refuse(c, "anchorNotFound", "Argument 'anchor' is not a valid Email id");
		return;
	}
	(void)json_object_set_new(c->result, "ids", json_array());
	(void)json_object_set_new(c->result, "canCalculateChanges", json_true());
	jmap_send_read(c, on_found);
}

/* ---- Email/queryChanges ---- */

static void on_splices(struct jmap_call *c, const Tm__ReadFrame *f)
{
	const Tm__QueryAnswer *found = f->found;
	char id[JMAP_ID_BYTES];

	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE || found == NULL) {
		refuse(c, f->outcome);
		return;
	}
	json_t *removed = json_array(), *added = json_array();

	add_ids(c, removed, &found->removed);
	for (size_t i = 0; i < found->n_indexes && i < found->guids.len / sizeof(guid); i++)
		changes_add_item(added, jmap_email_id(found->guids.data + i * sizeof(guid), id),
				 found->indexes[i]);
	jmap_set_state(c, f, "newQueryState");
	changes_answer_query(c, removed, added, found->total);
}

void jmap_email_query_changes(struct jmap_call *c)
{
	const char *up_to = json_string_value(json_object_get(c->arguments, "upToId"));
	Tm__EmailState *since = changes_since(c, "sinceQueryState");
	Tm__QueryEmails *q = since == NULL ? NULL : begin_query(c);
	guid id;

	if (q == NULL)
		return;
	q->since = since;
	if (up_to != NULL && jmap_read_email_id(up_to, &id))
		q->up_to = arena_copy_bytes(jmap_arena(c), span_of(id.b, sizeof(id.b)));
	jmap_send_read(c, on_splices);
}
