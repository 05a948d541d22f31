#include "server/auth/password_check.h"

#include "server/auth/known_passwords.h"
#include "server/auth/password_hash.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/names.h"
#include "storage/change/logins.h"

#include <glib.h>
#include <openssl/crypto.h>
#include <string.h>

static Tm__AppPassword *app_new(const char *name, const char *hash, int64_t last_used)
{
	Tm__AppPassword *app = g_new(Tm__AppPassword, 1);

	tm__app_password__init(app);
	app->name = g_strdup(name);
	app->hash = g_strdup(hash);
	app->last_used = last_used;
	return app;
}

void password_check_take(struct password_check *c, const Tm__AccountRow *row)
{
	if (row == NULL)
		return;
	if (row->hash[0] != '\0')
		c->hash = g_strdup(row->hash);
	c->app_count = row->n_app_passwords;
	c->apps = g_new0(Tm__AppPassword *, c->app_count);
	for (size_t i = 0; i < c->app_count; i++) {
		const Tm__AppPassword *from = row->app_passwords[i];

		c->apps[i] = app_new(from->name, from->hash, from->last_used);
		c->apps[i]->scope = from->scope;
	}
}

void password_check_pretend(struct password_check *c, const char *hash, const char *app,
			    size_t apps)
{
	c->hash = g_strdup(hash);
	c->app_count = apps;
	c->apps = g_new0(Tm__AppPassword *, apps);
	for (size_t i = 0; i < apps; i++)
		c->apps[i] = app_new("", app, 0);
}

void password_check_take_revoked(struct password_check *c, const Tm__AccountRow *row)
{
	c->revoked = names_copy(row->revoked_app_passwords, row->n_revoked_app_passwords);
}

void password_check_free(struct password_check *c)
{
	for (size_t i = 0; i < c->app_count; i++) {
		g_free(c->apps[i]->name);
		g_free(c->apps[i]->hash);
		g_free(c->apps[i]);
	}
	g_free(c->apps);
	g_strfreev(c->revoked);
	g_free(c->hash);
	OPENSSL_cleanse(c, sizeof(*c));
	*c = (struct password_check){ 0 };
}

bool password_check_is_slow(const struct password_check *c)
{
	bool slow = c->hash != NULL && logins_is_from_elsewhere(c->hash);

	for (size_t i = 0; !slow && i < c->app_count; i++)
		slow = logins_is_from_elsewhere(c->apps[i]->hash);
	for (char **hash = c->revoked; !slow && hash != NULL && *hash != NULL; hash++)
		slow = logins_is_from_elsewhere(*hash);
	return slow;
}

/* One that cannot be prepared for SCRAM stays as it is. */
static bool check_hash(struct password_check *c, struct span password)
{
	if (!password_hash_check(span_str(c->hash), password))
		return false;
	c->has_made = c->accept &&
		      scram_make_verifiers(password, c->iterations, c->sha_1, &c->made) == OK;
	return true;
}

/* Those that came from another server take long. */
static bool check_apps(struct password_check *c, struct span password, bool slow)
{
	for (size_t i = 0; i < c->app_count; i++)
		if (logins_is_from_elsewhere(c->apps[i]->hash) == slow &&
		    password_hash_check(span_str(c->apps[i]->hash), password) && c->accept) {
			c->app = c->apps[i];
			return true;
		}
	return false;
}

bool password_check_apps(struct password_check *c, struct span password)
{
	return check_apps(c, password, false) || check_apps(c, password, true);
}

void password_check_revoked(struct password_check *c, struct span password)
{
	for (char **hash = c->revoked; !c->is_revoked && hash != NULL && *hash != NULL; hash++)
		c->is_revoked = password_hash_check(span_str(*hash), password);
}

/* The account's own, as it is kept; its salt makes it another one after each change. */
static struct span own(const struct password_check *c)
{
	return c->hash != NULL ? span_str(c->hash)
			       : span_of(c->verifier.stored_key, scram_key_bytes(c->verifier.hash));
}

static bool is_known(const struct password_check *c, struct span password)
{
	return c->known != NULL &&
	       known_passwords_has(c->known, own(c), password, clock_boot_ms()) && c->accept;
}

static bool check_own(struct password_check *c, struct span password)
{
	bool right = c->hash != NULL ? check_hash(c, password)
				     : scram_check_password(&c->verifier, password);

	if (right && c->accept && c->known != NULL && !c->has_made)
		known_passwords_add(c->known, own(c), password, clock_boot_ms());
	return right;
}

/* First what takes no time. */
bool password_check(struct password_check *c, struct span password)
{
	if (is_known(c, password) || check_apps(c, password, false))
		return true;
	return check_own(c, password) ? c->accept : check_apps(c, password, true);
}
