#include "server/jobs/security_notice.h"

#include "server/config/config.h"
#include "server/jobs/server_mail.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <glib.h>

static const struct {
	const char *subject, *event;
} security_texts[] = {
	[SECURITY_FORWARDING] = { "Your mail is now forwarded",
				  "Incoming mail is now forwarded to:" },
	[SECURITY_APP_PASSWORD] = { "Your account has a new application password",
				    "An application password was created with the name:" },
	[SECURITY_FACTOR_ADDED] = { "Your account has a new second factor",
				    "An authenticator app was set up as a second factor." },
	[SECURITY_PROVIDER_LINKED] = { "Your account was linked to an identity provider",
				       "A user of this provider can now sign in to the web "
				       "console:" },
	[SECURITY_FACTOR_REMOVED] = { "Your second factor was removed",
				      "An administrator has removed the second factor." },
	[SECURITY_PASSWORD_RESET] = { "Your password was reset",
				      "An administrator has reset the password." },
	[SECURITY_SECURED] = { "Your account was secured",
			       "An administrator has reset the passwords and ended all sessions.\n"
			       "Forwarding, automatic replies and recent shares may be paused\n"
			       "until you confirm them." },
};

static void on_notice_stored(void *name, struct ask *a, const Tm__OpResult *r)
{
	(void)a;
	if (r->outcome != TM__OUTCOME__DONE)
		log_warn("cannot notify the owner of a change", LOG_STR("account", name),
			 LOG_STR("why", r->text));
}

void security_notice_send(struct front *f, const struct notice *n)
{
	assert(n->kind == NOTICE_SECURITY && n->event < G_N_ELEMENTS(security_texts));
	if (!front_config(f)->auth.notify_owner)
		return;
	char *text = g_strdup_printf(
		"Your account %s has changed.\n\n%s%s%s\n\n"
		"If you did not expect this, contact your mail provider immediately.\n",
		n->name, security_texts[n->event].event, n->detail == NULL ? "" : "\n\n    ",
		n->detail == NULL ? "" : n->detail);
	const struct server_mail m = { .subject = security_texts[n->event].subject,
				       .text = text,
				       .rule = "the rule for security notices" };
	struct ask *a = ask_new(front_loop(f));
	Tm__Append *op = server_mail_op(f, a, n, &m);

	g_free(text);
	if (op == NULL) {
		ask_drop(&a);
		return;
	}
	op->security_notice = true;
	ask_send_op(a, on_notice_stored, arena_strdup(ask_arena(a), span_str(n->name)));
}
