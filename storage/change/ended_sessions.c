#include "storage/change/ended_sessions.h"

#include <assert.h>

enum { LISTED_SESSIONS_MAX = 64 };

bool ended_sessions_has(const Tm__EndedSessions *list, const Tm__ConsoleSession *s)
{
	if (list == NULL)
		return false;
	for (size_t i = 0; i < list->n_sessions; i++)
		if (list->sessions[i]->id == s->id)
			return true;
	return s->issued_ms <= list->all_until_ms;
}

static void replace_oldest_session(Tm__EndedSessions *list)
{
	size_t oldest = 0;

	for (size_t i = 1; i < list->n_sessions; i++)
		if (list->sessions[i]->issued_ms < list->sessions[oldest]->issued_ms)
			oldest = i;
	list->all_until_ms = list->sessions[oldest]->issued_ms;
	list->sessions[oldest] = list->sessions[--list->n_sessions];
}

Tm__EndedSessions *ended_sessions_with(const Tm__EndedSessions *list, Tm__ConsoleSession *s,
				       struct arena *a)
{
	Tm__EndedSessions *next = arena_alloc(a, sizeof(*next));
	size_t count = list == NULL ? 0 : list->n_sessions;

	assert(!ended_sessions_has(list, s)); /* so all_until_ms never decreases */
	tm__ended_sessions__init(next);
	next->all_until_ms = list == NULL ? 0 : list->all_until_ms;
	next->sessions = arena_alloc(a, (count + 1) * sizeof(Tm__ConsoleSession *));
	for (size_t i = 0; i < count; i++)
		next->sessions[i] = list->sessions[i];
	next->sessions[count] = s;
	next->n_sessions = count + 1;
	if (next->n_sessions > LISTED_SESSIONS_MAX)
		replace_oldest_session(next);
	return next;
}
