/* evaluate_console.h: the ops for signing in to the web console and out of it (second_factor.h,
 * provider_link.h, ended_sessions.h). */
#ifndef STORAGE_CHANGE_EVALUATE_CONSOLE_H
#define STORAGE_CHANGE_EVALUATE_CONSOLE_H

#include "storage/change/evaluate.h"

enum evaluated evaluate_change_factor(struct evaluation *e, const Tm__ChangeFactor *op);
enum evaluated evaluate_change_provider_link(struct evaluation *e,
					     const Tm__ChangeProviderLink *op);
enum evaluated evaluate_end_session(struct evaluation *e, const Tm__EndSession *op);

#endif
