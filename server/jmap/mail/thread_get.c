/* thread_get.c: Thread/get (RFC 8621 3.1). */
#include "server/jmap/form/ids.h"
#include "server/jmap/mail/mail_methods.h"

static json_t *thread_of(json_t *list, const char *id)
{
	json_t *last = json_array_get(list, json_array_size(list) - 1);

	if (last == NULL || strcmp(json_string_value(json_object_get(last, "id")), id) != 0) {
		last = json_pack("{s:s, s:[]}", "id", id, "emailIds");
		(void)json_array_append_new(list, last);
	}
	return json_object_get(last, "emailIds");
}

static void answer(struct jmap_call *c)
{
	const bool *wants_emails = c->state;
	json_t *thread;
	size_t i;

	json_array_foreach (json_object_get(c->result, "list"), i, thread)
		if (!*wants_emails)
			(void)json_object_del(thread, "emailIds");
	jmap_answer_found(c);
}

static void on_threads(struct jmap_call *c, const Tm__ReadFrame *f)
{
	json_t *list = json_object_get(c->result, "list");
	char thread[JMAP_ID_BYTES], id[JMAP_ID_BYTES];

	if (f->end && f->outcome != TM__OUTCOME__DONE) {
		jmap_refuse_outcome(c, f->outcome);
		return;
	}
	if (f->emails != NULL && f->emails->begins) {
		(void)json_array_clear(list);
		c->charged_bytes = 0;
	}
	for (size_t i = 0; f->emails != NULL && i < f->emails->n_emails; i++) {
		const Tm__Email *e = f->emails->emails[i];

		jmap_append(c, thread_of(list, jmap_thread_id(e->thread, thread)),
			    json_string(jmap_email_id(e->guid.data, id)));
	}
	jmap_set_state(c, f, "state");
	if (f->end)
		answer(c);
}

/* NULL: all are properties of a Thread. *wants_emails: emailIds is among them. */
static const char *read_properties(const json_t *names, bool *wants_emails)
{
	json_t *one;
	size_t i;

	*wants_emails = names == NULL;
	json_array_foreach (names, i, one) {
		if (strcmp(json_string_value(one), "emailIds") == 0)
			*wants_emails = true;
		else if (strcmp(json_string_value(one), "id") != 0)
			return json_string_value(one);
	}
	return NULL;
}

/* Each once: clients pass on the threadId of each Email. */
static void put_threads(struct arena *a, const json_t *ids, Tm__ReadEmails *what)
{
	json_t *seen = json_object(), *one;
	size_t i;

	what->threads = arena_alloc(a, (json_array_size(ids) + 1) * sizeof(*what->threads));
	json_array_foreach (ids, i, one) {
		const char *id = json_string_value(one);

		if (json_object_get(seen, id) != NULL ||
		    !jmap_read_thread_id(id, &what->threads[what->n_threads]))
			continue;
		(void)json_object_set_new(seen, id, json_true());
		what->n_threads++;
	}
	json_decref(seen);
}

void jmap_thread_get(struct jmap_call *c)
{
	const json_t *ids = json_object_get(c->arguments, "ids");
	bool *wants_emails = c->state = arena_alloc(jmap_arena(c), sizeof(*wants_emails));
	const char *bad =
		read_properties(json_object_get(c->arguments, "properties"), wants_emails);

	if (bad != NULL) {
		jmap_refuse(c, "invalidArguments", "Unknown property '%.100s' in 'properties'",
			    bad);
	} else if (ids == NULL) {
		jmap_refuse(
			c, "requestTooLarge",
			"Argument 'ids' must not be null; list the ids of the Threads to fetch");
	} else {
		(void)json_object_set_new(c->result, "list", json_array());
		put_threads(jmap_arena(c), ids, jmap_read(c, TM__READ__WHAT_EMAILS)->emails);
		jmap_send_read(c, on_threads);
	}
}
