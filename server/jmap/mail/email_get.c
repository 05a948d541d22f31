/* email_get.c: Email/get (RFC 8621 4.2).
 *
 *	facts and structures of all --> their objects --> what only bytes can tell (part_json.h)
 */
#include "server/jmap/mail/email_get.h"

#include "server/jmap/form/ids.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/json_text.h"
#include "server/jmap/form/state.h"
#include "server/jmap/mail/email_content.h"
#include "server/jmap/mail/email_facts.h"
#include "server/jmap/mail/mail_methods.h"
#include "storage/base/flag_bits.h"

struct email_get {
	struct mail_bytes bytes; /* first */
	struct email_wanted wanted;
	partition_id partition;
	uint64_t room; /* for texts */
	json_t *list;
	bool tolerates_loss;
	Tm__EmailState state;
	void *caller; /* the state of the call */
	email_objects_then *then;
};

/* ---- an Email ---- */

static json_t *email_json(struct jmap_call *c, const Tm__Email *e)
{
	struct email_get *g = c->state;
	struct part_maker m = { c, &g->wanted, { .part_count = 0 }, &g->bytes, &g->room };
	struct span header = span_of(e->header.data, e->header.len);
	const struct shape *shape = NULL;
	json_t *email = email_facts(g->partition, e, g->wanted.email);
	struct arena a;

	memcpy(m.of.mail.b, e->guid.data, sizeof(m.of.mail.b));
	if ((g->wanted.email & EMAIL_PREVIEW) != 0)
		(void)json_object_set_new(email, "preview", header_text_json(span_str(e->preview)));
	if (!jmap_charge(c, json_member_cost_bytes(NULL, email)))
		return email;
	arena_init(&a);
	if (email_wants_shape(&g->wanted))
		(void)shape_decode(span_of(e->shape.data, e->shape.len), &a, &shape);
	email_content(&m, header, shape, email);
	arena_free(&a);
	return email;
}

static void on_bytes(struct jmap_call *c)
{
	struct email_get *g = c->state;

	c->state = g->caller;
	if (c->is_out_of_memory)
		jmap_refuse_large(c);
	else
		g->then(c, g->list, &g->state);
}

static void on_emails(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct email_get *g = c->state;
	json_t *list = g->list;

	if (f->end && f->outcome != TM__OUTCOME__DONE) {
		jmap_refuse_outcome(c, f->outcome);
		return;
	}
	if (f->emails != NULL && f->emails->begins) {
		(void)json_array_clear(list);
		g->bytes = (struct mail_bytes){ .first = NULL };
		c->charged_bytes = 0;
	}
	for (size_t i = 0; f->emails != NULL && i < f->emails->n_emails && !c->is_out_of_memory;
	     i++)
		(void)json_array_append_new(list, email_json(c, f->emails->emails[i]));
	if (f->state != NULL)
		g->state = *f->state;
	g->bytes.tolerates_loss = g->tolerates_loss;
	if (f->end)
		mail_bytes_read(c, on_bytes);
}

void email_objects_read(struct jmap_call *c, const json_t *ids, const struct email_wanted *w,
			email_objects_then *then)
{
	struct email_get *g = arena_alloc(jmap_arena(c), sizeof(*g));
	Tm__ReadEmails *what = jmap_read(c, TM__READ__WHAT_EMAILS)->emails;

	*g = (struct email_get){ .wanted = *w,
				 .partition = jmap_partition(c),
				 .room = JMAP_VALUES_MAX_BYTES,
				 .list = jmap_keep(c, json_array()),
				 .caller = c->state,
				 .then = then };
	c->state = g;
	email_guids_put(jmap_arena(c), ids, what);
	/* A call for only a lost Email fails, but it must not withhold other Emails. */
	what->tolerates_loss = g->tolerates_loss = what->n_guids > 1;
	what->shapes = email_wants_shape(w);
	what->headers = email_wants_header(w);
	what->previews = (w->email & EMAIL_PREVIEW) != 0;
	jmap_send_read(c, on_emails);
}

/* ---- the method ---- */

static void answer(struct jmap_call *c, json_t *list, const Tm__EmailState *state)
{
	(void)json_object_set(c->result, "list", list);
	(void)json_object_set_new(c->result, "state", jmap_state(state));
	jmap_answer_found(c);
}

void jmap_email_get(struct jmap_call *c)
{
	struct email_wanted wanted;
	const char *bad =
		email_wanted_read(c->arguments, jmap_has_workarounds(c), jmap_arena(c), &wanted);
	const json_t *ids = json_object_get(c->arguments, "ids");

	if (bad != NULL)
		jmap_refuse(c, "invalidArguments",
			    "Unknown property '%s' in 'properties' or 'bodyProperties'", bad);
	else if (ids == NULL) /* all of them */
		jmap_refuse(c, "requestTooLarge",
			    "Argument 'ids' must not be null; use Email/query to find Email ids");
	else
		email_objects_read(c, ids, &wanted, answer);
}
