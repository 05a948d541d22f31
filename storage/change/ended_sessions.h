/* ended_sessions.h: the console sessions of one account or token that were signed out. They are in
 * the row that each request of a session reads anyway, and are deleted with it. If the list is
 * full, its oldest session is replaced by a time up to which all sessions have ended.
 * Pure; thread: any. */
#ifndef STORAGE_CHANGE_ENDED_SESSIONS_H
#define STORAGE_CHANGE_ENDED_SESSIONS_H

#include "proto/row.pb-c.h"
#include "storage/base/arena.h"

#include <stdbool.h>

/* For both functions, a NULL list is empty. */
bool ended_sessions_has(const Tm__EndedSessions *list, const Tm__ConsoleSession *s);
/* Returns a new list in `a`, which points to `s` and to the sessions of `list`. */
Tm__EndedSessions *ended_sessions_with(const Tm__EndedSessions *list, Tm__ConsoleSession *s,
				       struct arena *a);

#endif
