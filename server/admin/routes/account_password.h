/* account_password.h: a password of an account, made into what is kept of it. Private to
 * server/admin. */
#ifndef SERVER_ADMIN_ROUTES_ACCOUNT_PASSWORD_H
#define SERVER_ADMIN_ROUTES_ACCOUNT_PASSWORD_H

#include "server/admin/pending.h"
#include "server/admin/routes/account_secret.h"

/* For Tm__ChangeAccount.password: another one each time, never 0. Thread: any. */
uint64_t account_password_number(void);

enum { GENERATED_PASSWORD_LENGTH = 19 }; /* 80 bits */
/* Writes a random password of `length` characters, and a NUL. Thread: any. */
void account_password_generate(char *ret, size_t length);
/* Answers with the error of auth_make_verifiers(), and drops the unsent ask. */
void account_password_fail(struct pending *p, int err);

/* Creates the account with this secret and the limits and settings in `create`, which is copied. If
 * `create` is NULL, gives the secret to an existing account. Answers the request. */
void account_password_set(struct pending *p, struct request *r, const Tm__CreateAccount *create,
			  const struct account_secret *s);

#endif
