/* list_query.h: the query parameters of a list: domain, search, after and limit. Private to
 * server/admin. */
#ifndef SERVER_ADMIN_LIST_QUERY_H
#define SERVER_ADMIN_LIST_QUERY_H

#include "server/admin/request.h"
#include "storage/base/limits.h"

enum { LIST_LIMIT_MAX = 1000 };

/* The texts are in lower case and NFC. They are empty if the parameter is missing. */
struct list_query {
	char domain[ADMIN_DOMAIN_MAX_BYTES + 1]; /* for a domain token, always its own */
	char search[ACCOUNT_NAME_MAX_BYTES + 1];
	char after[ACCOUNT_NAME_MAX_BYTES + 1];
	unsigned limit; /* 0: everything */
	bool with_role; /* set by GET /accounts, which alone has this parameter */
};

/* Answers the request and returns false if a parameter is invalid or names another domain than that
 * of the token. */
bool list_query_take(struct request *r, struct list_query *ret);

#endif
