/* evaluate_sending.h: the op that changes the recipient counter of an account or a domain
 * (storage/base/send_counter.h). The leader decides, so the limits are exact. */
#ifndef STORAGE_CHANGE_EVALUATE_SENDING_H
#define STORAGE_CHANGE_EVALUATE_SENDING_H

#include "storage/change/evaluate.h"

enum evaluated evaluate_count_recipients(struct evaluation *e, const Tm__CountRecipients *op);
/* Deletes the counter and the own limits of a domain, if it has any. */
void eval_delete_domain_counter(struct evaluation *e, const char *domain);

#endif
