/* weak_password.h: recognizes the passwords that attackers try first. Pure; thread: any. */
#ifndef SERVER_AUTH_WEAK_PASSWORD_H
#define SERVER_AUTH_WEAK_PASSWORD_H

/* Returns why the password is easy to guess for the account with this name, or NULL. */
const char *weak_password_reason(const char *password, const char *account);

#endif
