#include "server/admin/user.h"

#include "server/auth/account_name.h"
#include "storage/base/err.h"
#include "storage/base/hex.h"
#include "storage/base/idna.h"

#include <fcntl.h>
#include <glib.h>
#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { HASH_DIGITS = 2 * SHA256_DIGEST_LENGTH, LINE_BYTES = 4096 };

/* ---- the file ---- */

static void hash_of(struct span token, char ret[HASH_DIGITS + 1])
{
	unsigned char hash[SHA256_DIGEST_LENGTH];

	(void)SHA256((const unsigned char *)token.at, token.bytes, hash);
	hex_write(ret, hash, sizeof(hash));
}

bool admin_user_narrow(struct admin_user *u, const char *domain)
{
	struct buf name = { 0 }; /* as those of accounts end */
	bool fits = account_name_normalise(span_str(domain), &name) == OK &&
		    name.bytes < sizeof(u->domain);

	if (fits) {
		u->right = ADMIN_DOMAIN;
		memcpy(u->domain, name.at, name.bytes);
		u->domain[name.bytes] = '\0';
	}
	buf_free(&name);
	return fits;
}

static bool take_rights(const char *text, struct admin_user *ret)
{
	static const char domain[] = "domain:";

	if (strcmp(text, "read") == 0)
		ret->right = ADMIN_READ;
	else if (strcmp(text, "all") == 0)
		ret->right = ADMIN_ALL;
	else
		return strncmp(text, domain, sizeof(domain) - 1) == 0 &&
		       admin_user_narrow(ret, text + sizeof(domain) - 1);
	return true;
}

/* "NAME RIGHTS HASH" */
static bool take_line(char *line, const char *hash, struct admin_user *ret)
{
	char *rest = NULL;

	*ret = (struct admin_user){ 0 };
	if (*line == '#') /* strtok_r() would change it */
		return false;
	const char *name = strtok_r(line, " \t\r\n", &rest);
	const char *rights = strtok_r(NULL, " \t\r\n", &rest);
	const char *its = strtok_r(NULL, " \t\r\n", &rest);

	if (name == NULL || *name == '#' || its == NULL || strlen(its) != HASH_DIGITS ||
	    CRYPTO_memcmp(its, hash, HASH_DIGITS) != 0 || !take_rights(rights, ret))
		return false;
	(void)snprintf(ret->name, sizeof(ret->name), "%.*s", ADMIN_TOKEN_NAME_MAX_BYTES, name);
	return true;
}

static void skip_line(FILE *f)
{
	for (int c = 0; c != '\n' && c != EOF;)
		c = getc(f);
}

/* Returns the time in a line "#created NAME MILLISECONDS" if it is about this token, or else 0. */
static int64_t created_in(const char *line, const char *name)
{
	char start[sizeof("#created  ") + ADMIN_TOKEN_NAME_MAX_BYTES];
	int n = snprintf(start, sizeof(start), "#created %.*s ", ADMIN_TOKEN_NAME_MAX_BYTES, name);

	return strncmp(line, start, (size_t)n) == 0 ? strtoll(line + n, NULL, 10) : 0;
}

bool admin_user_find(const char *file, struct span token, struct admin_user *ret)
{
	char lines[2][LINE_BYTES] = { "", "" }, hash[HASH_DIGITS + 1];
	int fd = file == NULL || token.bytes < ADMIN_TOKEN_MIN_BYTES
			 ? -1
			 : open(file, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	FILE *f = fd < 0 ? NULL : fdopen(fd, "r");
	bool found = false;

	if (f == NULL) {
		if (fd >= 0)
			(void)close(fd);
		return false;
	}
	hash_of(token, hash);
	for (unsigned i = 0; !found && fgets(lines[i], LINE_BYTES, f) != NULL; i ^= 1) {
		bool is_whole = strchr(lines[i], '\n') != NULL || feof(f);

		if (!is_whole)
			skip_line(f);
		found = is_whole && take_line(lines[i], hash, ret);
		if (found)
			ret->created_ms = created_in(lines[i ^ 1], ret->name);
	}
	(void)fclose(f);
	return found;
}

/* ---- what they may do ---- */

bool admin_user_has(const struct admin_user *u, struct span account)
{
	struct buf name = { 0 };

	if (u->right != ADMIN_DOMAIN)
		return u->right == ADMIN_ALL || u->right == ADMIN_SUPPORT;
	bool is_valid = account_name_normalise(account, &name) == OK;

	buf_putc(&name, '\0');
	const char *at = is_valid ? strrchr(name.at, '@') : NULL;
	bool has = at != NULL && at != name.at && idna_same(at + 1, u->domain);

	buf_free(&name);
	return has;
}

const char *admin_user_role(const struct admin_user *u)
{
	static const char *const names[] = {
		[ADMIN_NOTHING] = "",
		[ADMIN_READ] = "read-only",
		[ADMIN_DOMAIN] = "domain-admin",
		[ADMIN_ALL] = "operator",
		[ADMIN_SUPPORT] = "support",
		[ADMIN_SELF] = "user",
	};

	return names[u->right];
}
