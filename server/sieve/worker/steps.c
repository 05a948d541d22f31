#include "server/sieve/worker/steps.h"

#include "server/sieve/global_script.h"
#include "server/sieve/worker/run.h"
#include "storage/base/mem.h"
#include "storage/base/pause.h"

#include <glib.h>
#include <lib-event-private.h>
#include <lib.h>
#include <stdlib.h>
#include <string.h>

static const char run_key[] = "tidemark-run";

static struct run *run_of(const struct event *e)
{
	struct run *r = NULL;

	for (; e != NULL && r == NULL; e = e->parent)
		r = event_get_ptr(e, run_key);
	return r;
}

static const char *field_of(const struct event *e, const char *key)
{
	const struct event_field *f = event_find_field_recursive(e, key);

	return f == NULL || f->value_type != EVENT_FIELD_VALUE_TYPE_STR ? "" : f->value.str;
}

/* What was stored or sent last is what this action did: it says so when it is done. */
static const char *target_of(const struct run *r, const char *action)
{
	const Tm__SieveAnswer *a = r->answer;

	if (strcmp(action, "fileinto") == 0 || strcmp(action, "keep") == 0)
		return a->n_stores == 0 ? "" : a->stores[a->n_stores - 1]->mailbox;
	if (strcmp(action, "redirect") == 0 && a->n_mails > 0)
		return a->mails[a->n_mails - 1]->recipients[0];
	return "";
}

static bool composes_mail(const char *action)
{
	return strcmp(action, "notify") == 0 || strcmp(action, "vacation") == 0;
}

/* Actions run after all scripts have finished, so only the step reveals that a reply or a
 * notification comes from a global script. */
static void attribute_last_mail(const struct run *r, const Tm__SieveStep *s)
{
	const Tm__SieveAnswer *a = r->answer;

	if (composes_mail(s->action) && a->n_mails > 0 && script_is_global(s->script))
		a->mails[a->n_mails - 1]->own = false;
}

static bool is_withheld(const struct run *r, const char *action, const char *script)
{
	return r->request->pauses_scripts && !script_is_global(script) &&
	       g_strv_contains(pause_sending_actions, action);
}

/* "NAME: line 12", or "line 12" of a script without a name. What no line asks for has no place. */
static void add_step(struct run *r, const char *action, const char *place)
{
	static const char word[] = "line ";
	const char *at = NULL;

	for (const char *next = place; (next = strstr(next, word)) != NULL; next++)
		at = next;
	if (at == NULL)
		return;
	Tm__SieveStep *s = mem_alloc(sizeof(*s));
	tm__sieve_step__init(s);
	s->script = mem_strdup(place);
	s->script[at - place > 2 ? at - place - 2 : 0] = '\0';
	if (is_withheld(r, action, s->script))
		action = "withhold";
	s->action = mem_strdup(action);
	s->target = mem_strdup(target_of(r, action));
	s->line = (uint32_t)strtoul(at + sizeof(word) - 1, NULL, 10);
	run_add((void ***)&r->answer->steps, &r->answer->n_steps, s);
	attribute_last_mail(r, s);
}

static bool on_event(struct event *e, enum event_callback_type type, struct failure_context *ctx,
		     const char *format, va_list args)
{
	(void)ctx;
	(void)format;
	(void)args;
	if (type != EVENT_CALLBACK_TYPE_SEND || e->sending_name == NULL ||
	    strcmp(e->sending_name, "sieve_action_finished") != 0)
		return true;
	struct run *r = run_of(e);
	if (r != NULL)
		add_step(r, field_of(e, "action_name"), field_of(e, "script_location"));
	return true;
}

void steps_init(void)
{
	event_register_callback(on_event);
}

struct event *steps_event(void)
{
	return event_create(NULL);
}

void steps_of(struct event *e, struct run *r)
{
	(void)event_set_ptr(e, run_key, r);
}
