#include "server/admin/routes/account_secret.h"

#include "server/admin/admin.h"
#include "server/admin/routes/account_settings.h"
#include "server/auth/password_hash.h"
#include "server/auth/weak_password.h"
#include "server/config/config.h"
#include "server/front/front.h"

#include <glib.h>
#include <string.h>

/* Dovecot's {MD5} is that of crypt(3), "$1$...", or else a mere digest. */
const char *account_secret_hash(json_t *j)
{
	const char *hash = json_string_value(json_object_get(j, "hash"));

	if (hash == NULL || g_ascii_strncasecmp(hash, "{MD5", 4) != 0 ||
	    (hash[4] != '}' && hash[4] != '.') || strstr(hash, "}$1$") != NULL)
		return hash;
	char *known = g_strconcat("{PLAIN-MD5", hash + 4, NULL);
	json_object_set_new(j, "hash", json_string(known));
	g_free(known);
	return json_string_value(json_object_get(j, "hash"));
}

bool account_secret_take(const struct request *r, bool with_name, json_t **root,
			 struct account_secret *ret)
{
	json_t *j = request_body(r);
	size_t wanted = with_name ? 2 + account_settings_count(j) : 1;

	*root = j;
	*ret = (struct account_secret){
		.password = json_string_value(json_object_get(j, "password")),
		.hash = account_secret_hash(j),
		.none = json_is_null(json_object_get(j, "password")),
	};
	if (with_name)
		ret->name = json_string_value(json_object_get(j, "name"));
	return json_object_size(j) == wanted && (ret->name != NULL || !with_name) &&
	       (ret->password != NULL || ret->hash != NULL || ret->none);
}

/* "{SHA512-CRYPT}$6$...": what other servers keep instead of a password. Taken as one, it would be
 * the only thing that opens the account. */
static bool is_hash_of_other_servers(const char *password)
{
	size_t n = *password == '{' ? strspn(password + 1, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
							   "abcdefghijklmnopqrstuvwxyz"
							   "0123456789._-")
				    : 0;

	return n > 0 && password[1 + n] == '}';
}

const char *account_secret_fault(const struct account_secret *s)
{
	if (s->none)
		return NULL;
	if (s->hash != NULL)
		return password_hash_fault(span_str(s->hash));
	return is_hash_of_other_servers(s->password)
		       ? "the value is a password hash; send it as \"hash\" instead of \"password\""
		       : NULL;
}

/* Counts as the user does: a letter with a combining accent is one character. */
static size_t characters_of(const char *password)
{
	size_t count = 0;

	for (const char *c = password; *c != '\0'; c = g_utf8_next_char(c))
		count += !g_unichar_iszerowidth(g_utf8_get_char(c));
	return count;
}

static const char *weakness_of(const struct request *r, const struct account_secret *s)
{
	const char *name = s->name != NULL ? s->name : r->account_name;

	if (s->password == NULL || name == NULL ||
	    !front_config(r->options->front)->auth.reject_weak_passwords)
		return NULL;
	return weak_password_reason(s->password, name);
}

bool account_secret_check(struct request *r, const struct auth *auth,
			  const struct account_secret *s)
{
	unsigned minimum = auth_min_password_length(auth);
	const char *fault = account_secret_fault(s);
	char *why = NULL;

	if (fault != NULL)
		why = g_strdup_printf("invalid password: %s", fault);
	else if (minimum > 1 && s->password != NULL && characters_of(s->password) < minimum)
		why = g_strdup_printf("invalid password: it must have at least %u characters",
				      minimum);
	else if ((fault = weakness_of(r, s)) != NULL)
		why = g_strdup_printf("invalid password: it is too easy to guess, because %s",
				      fault);
	if (why == NULL)
		return true;
	request_error(r, HTTP_BAD_REQUEST, why);
	g_free(why);
	return false;
}
