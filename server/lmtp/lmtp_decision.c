#include "server/lmtp/lmtp_decision.h"

#include "server/sieve/global_script.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

void lmtp_decision_place(struct buf *out, const Tm__SieveStep *s, const char *own)
{
	const char *file = global_script_file(s->script);

	if (file != NULL)
		buf_printf(out, "server's filter %s", file);
	else
		buf_printf(out, "filter \"%s\"", s->script[0] == '\0' ? own : s->script);
	buf_printf(out, ", line %u", s->line);
}

static const char *verb_of(const char *action)
{
	static const struct verb {
		const char *action, *verb;
	} verbs[] = {
		{ "fileinto", "filed into " },  { "keep", "kept in " },
		{ "discard", "discarded" },     { "redirect", "redirected to " },
		{ "reject", "refused" },        { "ereject", "refused" },
		{ "vacation", "auto-replied" }, { "notify", "notification sent" },
	};

	for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
		if (strcmp(verbs[i].action, action) == 0)
			return verbs[i].verb;
	return strcmp(action, "withhold") == 0 ? "paused: no message sent" : action;
}

static bool is_store(const Tm__SieveStep *s)
{
	return strcmp(s->action, "fileinto") == 0 || strcmp(s->action, "keep") == 0;
}

void lmtp_decision_put(struct buf *out, const Tm__SieveAnswer *a, const char *own,
		       const char *(*mailbox_name)(const void *data, const char *mailbox),
		       const void *data)
{
	for (size_t i = 0, shown = 0; i < a->n_steps; i++) {
		const Tm__SieveStep *s = a->steps[i];

		if (is_store(s) && mailbox_name == NULL)
			continue;
		buf_puts(out, shown++ == 0 ? "" : "; ");
		buf_puts(out, verb_of(s->action));
		buf_puts(out, is_store(s) ? mailbox_name(data, s->target) : s->target);
		buf_puts(out, " by the ");
		lmtp_decision_place(out, s, own);
	}
}

static bool stores_into(const Tm__SieveStep *s, const char *mailbox)
{
	assert(mailbox[0] != '\0');
	return is_store(s) && strcmp(s->target, mailbox) == 0;
}

bool lmtp_decision_is_global(const Tm__SieveAnswer *a, const char *mailbox)
{
	for (size_t i = 0; i < a->n_steps; i++)
		if (stores_into(a->steps[i], mailbox) && script_is_global(a->steps[i]->script))
			return true;
	return false;
}

void lmtp_decision_withhold(Tm__SieveAnswer *a, size_t store)
{
	assert(store < a->n_stores);
	for (size_t i = 0; i < a->n_steps; i++) {
		Tm__SieveStep *s = a->steps[i];

		if (!stores_into(s, a->stores[store]->mailbox))
			continue;
		free(s->action);
		s->action = mem_strdup("withhold");
		free(s->target);
		s->target = mem_strdup("");
	}
	tm__sieve_store__free_unpacked(a->stores[store], NULL);
	a->n_stores--;
	for (size_t i = store; i < a->n_stores; i++)
		a->stores[i] = a->stores[i + 1];
}

void lmtp_decision_add_keep(Tm__SieveAnswer *a, const char *mailbox)
{
	Tm__SieveStore *s = mem_alloc(sizeof(*s));

	tm__sieve_store__init(s);
	s->mailbox = mem_strdup(mailbox);
	s->keep = true;
	a->stores = mem_resize(a->stores, a->n_stores + 1, sizeof(Tm__SieveStore *));
	a->stores[a->n_stores++] = s;
}
