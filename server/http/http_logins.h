/* http_logins.h: who was right lately. HTTP shows a password with each request, and to check one
 * takes milliseconds: so for HTTP_LOGIN_SECONDS the same words from the same address are believed.
 *
 * Only codes of the words are kept (secret_code.h). What is remembered says which
 * credentials the account had: the leader refuses it when they are others (rule C7).
 *
 * A node that was cut off has missed such changes, and the password may still be right. A login is
 * therefore trusted only briefly, and then shown to the leader before a request starts.
 *
 * Thread: any; a short lock. */
#ifndef SERVER_HTTP_HTTP_LOGINS_H
#define SERVER_HTTP_HTTP_LOGINS_H

#include "server/auth/auth.h"
#include "storage/base/arena.h"
#include "storage/base/secret_code.h"

struct http_logins;

enum { HTTP_LOGIN_MAC_BYTES = SECRET_CODE_BYTES };

struct http_logins *http_logins_new(void); /* never NULL */
/* Accepts NULL, leaves NULL. */
void http_logins_free(struct http_logins **l);

/* What stands for these words from this address. */
void http_logins_mac(const struct http_logins *l, struct span words, const char *address,
		     uint8_t ret[static HTTP_LOGIN_MAC_BYTES]);
/* The account that it was right for, and until when that is trusted, which may be in the past; its
 * name is in `a`. False: it is not known. */
bool http_logins_find(struct http_logins *l, const uint8_t mac[static HTTP_LOGIN_MAC_BYTES],
		      uint64_t now_ms, struct arena *a, struct auth_account *ret,
		      uint64_t *until_ms);
/* It was right just now. Returns until when that is trusted. */
uint64_t http_logins_keep(struct http_logins *l, const uint8_t mac[static HTTP_LOGIN_MAC_BYTES],
			  partition_id p, const struct auth_account *who, uint64_t now_ms);
/* Trusts the login again, because the leader has accepted it. It expires no later for that. */
void http_logins_confirm(struct http_logins *l, const uint8_t mac[static HTTP_LOGIN_MAC_BYTES],
			 uint64_t now_ms);
void http_logins_forget(struct http_logins *l, const uint8_t mac[static HTTP_LOGIN_MAC_BYTES]);
/* The account with this number has these credentials now. Its logins are checked again, also
 * those as a master user, so a password that is still right is not refused. */
void http_logins_sign_out(struct http_logins *l, partition_id p, account_id id,
			  uint64_t credentials);

#endif
