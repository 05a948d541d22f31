/* evaluate_directory.h: how ops read and write the directory (directory.h). */
#ifndef STORAGE_CHANGE_EVALUATE_DIRECTORY_H
#define STORAGE_CHANGE_EVALUATE_DIRECTORY_H

#include "storage/change/evaluate.h"

/* Returns a copy of the row in the batch's arena, or NULL if there is none. The row includes the
 * changes that this op and the earlier ops of the batch have made. */
Tm__DirectoryRow *eval_directory_row(struct evaluation *e, const char *key);
/* Records a copy of the row with a new version, or the deletion of the key if `row` is NULL. The
 * caller has checked FEATURE_DOMAINS. */
void eval_directory_put(struct evaluation *e, const char *key, const Tm__DirectoryRow *row);
/* Ends an op with a DomainResult. The rows may be NULL, and must live as long as the batch. */
enum evaluated eval_domain_result(struct evaluation *e, Tm__Outcome outcome, Tm__DomainRow *domain,
				  Tm__MemberRow *member);

enum evaluated evaluate_change_directory(struct evaluation *e, const Tm__ChangeDirectory *op);
/* evaluate_domain.c */
enum evaluated evaluate_change_domain(struct evaluation *e, const Tm__ChangeDomain *op);
enum evaluated evaluate_reserve_member(struct evaluation *e, const Tm__ReserveMember *op);
enum evaluated evaluate_confirm_member(struct evaluation *e, const Tm__ConfirmMember *op);
/* evaluate_account.c */
enum evaluated evaluate_apply_domain(struct evaluation *e, const Tm__ApplyDomain *op);

#endif
