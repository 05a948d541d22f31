#include "server/admin/reports/show_push.h"

#include "server/push/push_url.h"
#include "storage/base/clock.h"
#include "storage/change/logins.h"
#include "storage/change/push_rows.h"

#include <glib.h>

static void add_credential(json_t *to, const Tm__AccountRow *account, const Tm__Credential *c)
{
	bool is_app = c->kind == TM__CREDENTIAL__KIND__APP_PASSWORD;
	const Tm__AppPassword *app = is_app ? logins_find_app_password(account, c->id) : NULL;
	const char *other = c->kind == TM__CREDENTIAL__KIND__TOKEN ? "token" : "password";

	(void)json_object_update_new(to, json_pack("{s:s,s:s?,s:s?}", "credential",
						   is_app ? "app-password" : other, "app_password",
						   app == NULL ? NULL : app->name, "master",
						   c->master[0] == '\0' ? NULL : c->master));
}

static void add_retry(json_t *to, const Tm__PushRetry *retry)
{
	bool has_failed = retry != NULL && retry->error[0] != '\0';

	(void)json_object_set_new(to, "error",
				  has_failed ? json_string(retry->error) : json_null());
	(void)json_object_set_new(to, "retry_at",
				  has_failed && !retry->permanent ? json_integer(retry->not_before)
								  : json_null());
}

json_t *show_push(const Tm__AccountRow *account, const Tm__PushRow *row, uint32_t restores)
{
	json_t *all = json_array();

	for (size_t i = 0; row != NULL && row->account == account->id && i < row->n_subscriptions;
	     i++) {
		const Tm__PushSubscription *s = row->subscriptions[i];

		if (push_end_time(s) <= clock_real_seconds())
			continue;
		char *origin = push_url_origin(s->url);
		json_t *one =
			json_pack("{s:s,s:s,s:s,s:b,s:b,s:I,s:I}", "id", s->id, "device", s->device,
				  "service", origin == NULL ? "" : origin, "verified",
				  s->stage == TM__PUSH_SUBSCRIPTION__STAGE__VERIFIED, "paused",
				  s->restores < restores, "created", (json_int_t)s->created,
				  "expires", (json_int_t)push_end_time(s));

		add_credential(one, account, s->credential);
		add_retry(one, push_row_retry(row, s->id));
		(void)json_array_append_new(all, one);
		g_free(origin);
	}
	return all;
}
