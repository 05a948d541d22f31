#include "server/auth/weak_password.h"

#include "server/auth/account_name.h"
#include "storage/base/err.h"
#include "storage/base/wipe.h"

#include <glib.h>
#include <string.h>
#include <zxcvbn.h>

enum {
	ENTROPY_MIN_BITS = 16,    /* about the first 65,000 guesses */
	ESTIMATED_MAX_BYTES = 64, /* zxcvbn's time grows faster than the length */
};

static bool is_same_name(const char *password, const char *name)
{
	struct buf a = { 0 }, b = { 0 };
	bool are_names = account_name_normalise(span_str(password), &a) == OK &&
			 account_name_normalise(span_str(name), &b) == OK;

	buf_putc(&a, '\0');
	buf_putc(&b, '\0');
	bool is_same = are_names && account_name_same(a.at, b.at);

	buf_wipe(&a);
	buf_free(&b);
	return is_same;
}

const char *weak_password_reason(const char *password, const char *account)
{
	const char *at = strrchr(account, '@'), *reason = NULL;
	char *local = g_strndup(account, at == NULL ? strlen(account) : (size_t)(at - account));
	const char *words[] = { account, local, at == NULL ? NULL : at + 1, NULL };

	if (is_same_name(password, account) || is_same_name(password, local))
		reason = "it is the account's name";
	else if (password[0] != '\0' && strlen(password) <= ESTIMATED_MAX_BYTES &&
		 ZxcvbnMatch(password, words, NULL) < ENTROPY_MIN_BITS)
		reason = "it is very common or resembles the account's name";
	g_free(local);
	return reason;
}
