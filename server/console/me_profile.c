/* me_profile.c: /me/apple-profile. A profile contains no password, or an application password that
 * the same request has created. No node stores a profile. */
#include "server/autoconfig/apple_profile.h"
#include "server/config/client_settings.h"
#include "server/console/console_private.h"
#include "server/console/console_routes.h"
#include "storage/base/wipe.h"

#include <assert.h>

static json_t *profile_json(const struct request *r, const char *password)
{
	const struct visit *v = r->gate_state;
	struct buf profile = { 0 };

	apple_profile_put(&profile, console_config(v->console), r->account_name, password);
	json_t *j = json_pack("{s:s%}", "profile", profile.at, profile.bytes);

	buf_wipe(&profile);
	return j;
}

static json_t *profile_with_new_password(const struct request *r, json_t *app_password)
{
	const char *password = json_string_value(json_object_get(app_password, "password"));

	assert(password != NULL); /* Users cannot supply a hash. */
	return profile_json(r, password);
}

/* Returns false after answering the request. A reload cannot change the result. */
static bool offers_profile(struct request *r)
{
	const struct visit *v = r->gate_state;
	struct client_pair unused;
	bool has_imap = config_client_pair(console_config(v->console), &unused);

	if (!has_imap)
		request_error(r, HTTP_CONFLICT, "this server does not offer IMAP");
	return has_imap;
}

void me_get_apple_profile(struct account_routes *a, struct request *r)
{
	(void)a;
	if (offers_profile(r))
		request_json(r, HTTP_OK, profile_json(r, NULL));
}

void me_post_apple_profile(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r);
	const char *name = NULL, *password = NULL;

	r->refine = profile_with_new_password;
	/* The confirmation requires the password, and then removes it from the body. */
	if (json_unpack(body, "{s:s, s?s !}", "name", &name, "password", &password) != 0)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"name\":\"phone\",\"password\":..}");
	else if (offers_profile(r))
		me_post_app_password(a, r);
	json_decref(body);
}
