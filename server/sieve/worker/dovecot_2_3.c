/* dovecot_2_3.c: dovecot.h for Dovecot 2.3 with Pigeonhole 0.5, which requests each setting through
 * a callback. */
#include "server/sieve/worker/dovecot.h"

#if DOVECOT_VERSION_MINOR == 3

#include "server/sieve/worker/included.h"

#include <mail-storage-private.h>
#include <mailbox-list-private.h>
#include <master-service-settings.h>
#include <master-service.h>
#include <raw-storage.h>
#include <sieve-common.h>
#include <sieve-script-private.h>
#include <sieve-storage-private.h>

/* ---- included scripts ---- */

static const char location[] = INCLUDED_DRIVER ":";

static int open_script(struct sieve_script *script, enum sieve_error *ret_error)
{
	if (included_load(script))
		return 0;
	*ret_error = SIEVE_ERROR_NOT_FOUND;
	return -1;
}

static int get_stream(struct sieve_script *script, struct istream **ret,
		      enum sieve_error *ret_error)
{
	*ret = included_stream(script);
	*ret_error = SIEVE_ERROR_NONE;
	return 0;
}

static bool has_same_name(const struct sieve_script *script, const struct sieve_script *other)
{
	return strcmp(script->name, other->name) == 0;
}

static const struct sieve_script script_class = {
	.driver_name = INCLUDED_DRIVER,
	.v = { .destroy = included_destroy,
	       .open = open_script,
	       .get_stream = get_stream,
	       .equals = has_same_name },
};

static struct sieve_script *get_script(struct sieve_storage *storage, const char *name)
{
	struct sieve_script *script = included_script_new(&script_class);

	sieve_script_init(script, storage, &script_class, location, name);
	return script;
}

static int init_storage(struct sieve_storage *storage, const char *const *options,
			enum sieve_error *ret_error)
{
	(void)storage;
	(void)options;
	*ret_error = SIEVE_ERROR_NONE;
	return 0;
}

static struct sieve_storage *alloc_storage(void);

static const struct sieve_storage storage_class = {
	.driver_name = INCLUDED_DRIVER,
	.v = { .alloc = alloc_storage, .init = init_storage, .get_script = get_script },
};

static struct sieve_storage *alloc_storage(void)
{
	return included_storage_new(&storage_class);
}

/* ---- startup ---- */

void dovecot_finish_startup(void)
{
	master_service_init_finish(master_service);
}

struct mail_storage_service_ctx *dovecot_open_storage(enum mail_storage_service_flags flags)
{
	return mail_storage_service_init(master_service, NULL,
					 flags | MAIL_STORAGE_SERVICE_FLAG_ALLOW_ROOT);
}

void dovecot_open_users(struct mail_storage_service_ctx *service, struct mail_user **ret_user,
			struct mail_user **ret_raw)
{
	static const char *const fields[] = { "mail=maildir:/usr:LAYOUT=fs:INDEX=MEMORY",
					      "home=/usr", "mailbox_list_index=no", NULL };
	const struct mail_storage_service_input input = { .module = "mail",
							  .service = "sieve",
							  .username = "nobody",
							  .userdb_fields = fields,
							  .no_userdb_lookup = TRUE };
	struct mail_storage_service_user *user;
	const char *why;

	if (mail_storage_service_lookup_next(service, &input, &user, ret_user, &why) <= 0)
		i_fatal("%s", why);
	*ret_raw = raw_storage_create_from_set(
		(*ret_user)->set_info, master_service_settings_get_others(master_service)[0]);
}

static const char *get_setting(void *context, const char *name)
{
	const struct dovecot_sieve_settings *s = context;
	const char *const settings[][2] = {
		{ "sieve", location },
		{ "sieve_max_redirects", s->max_redirects },
		{ "sieve_max_actions", s->max_actions },
		{ "sieve_max_script_size", s->max_script_size },
		{ "recipient_delimiter", s->delimiters },
		{ "sieve_vacation_min_period", s->vacation_min_period },
		{ "sieve_vacation_use_original_recipient", "yes" },
		{ "sieve_max_cpu_time", "0" }, /* the server enforces its own limit */
		{ "sieve_spamtest_status_header", s->spam_header },
		{ "sieve_spamtest_status_type", s->spam_type },
		{ "sieve_spamtest_max_value", s->spam_max },
	};

	if (strcmp(name, "sieve_editheader_protected") == 0)
		return t_strarray_join(s->protected_headers, " ");
	for (size_t i = 0; i < N_ELEMENTS(settings); i++)
		if (strcmp(name, settings[i][0]) == 0)
			return settings[i][1];
	return NULL;
}

struct sieve_instance *dovecot_open_sieve(const struct sieve_environment *env,
					  struct dovecot_sieve_settings *settings)
{
	static const struct sieve_callbacks callbacks = { .get_setting = get_setting };
	struct sieve_instance *sieve = sieve_init(env, &callbacks, settings, FALSE);

	if (sieve != NULL)
		sieve_storage_class_register(sieve, &storage_class);
	return sieve;
}

/* ---- running scripts ---- */

void dovecot_set_address(struct sieve_instance *sieve, const struct smtp_address *address)
{
	sieve->user_email = address;
	sieve->user_email_implicit = NULL;
}

struct sieve_script *dovecot_script_new(struct sieve_instance *sieve, const char *name,
					struct istream *text)
{
	return sieve_data_script_create_from_input(sieve, name, text);
}

void dovecot_prepare_namespace(struct mail_namespace *ns)
{
	ns->list->set.no_fs_validation = TRUE;
	ns->special_use_mailboxes = TRUE;
}

void dovecot_set_special_use(struct mailbox *box, const char *use)
{
	struct mailbox_settings *settings = p_new(box->pool, struct mailbox_settings, 1);

	settings->special_use = p_strdup(box->pool, use);
	box->set = settings;
}

#endif
