/* dovecot_2_4.c: dovecot.h for Dovecot and Pigeonhole 2.4, which read their settings from a common
 * tree into reference-counted structs. */
#include "server/sieve/worker/dovecot.h"

#if DOVECOT_VERSION_MINOR >= 4

#include "server/sieve/worker/included.h"

#include <array.h>
#include <mail-storage-private.h>
#include <master-service-settings.h>
#include <master-service.h>
#include <raw-storage.h>
#include <settings.h>
#include <sieve-common.h>
#include <sieve-script-private.h>
#include <sieve-settings.h>
#include <sieve-storage-private.h>

/* ---- included scripts ---- */

static int open_script(struct sieve_script *script)
{
	return included_load(script) ? 0 : -1;
}

static int get_stream(struct sieve_script *script, struct istream **ret)
{
	*ret = included_stream(script);
	return 0;
}

static const struct sieve_script script_class = {
	.driver_name = INCLUDED_DRIVER,
	.v = { .destroy = included_destroy, .open = open_script, .get_stream = get_stream },
};

static int get_script(struct sieve_storage *storage, const char *name, struct sieve_script **ret)
{
	*ret = included_script_new(&script_class);
	sieve_script_init(*ret, storage, &script_class, name);
	return 0;
}

static int init_storage(struct sieve_storage *storage)
{
	(void)storage;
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
	const char *why;

	if (master_service_settings_read_simple(master_service, &why) < 0)
		i_fatal("%s", why);
	master_service_init_finish(master_service);
}

struct mail_storage_service_ctx *dovecot_open_storage(enum mail_storage_service_flags flags)
{
	return mail_storage_service_init(master_service, flags);
}

void dovecot_open_users(struct mail_storage_service_ctx *service, struct mail_user **ret_user,
			struct mail_user **ret_raw)
{
	static const char *const fields[] = { "mail_driver=maildir",
					      "mail_path=/usr",
					      "mail_home=/usr",
					      "mail_index_path=MEMORY",
					      "mailbox_list_layout=fs",
					      "mailbox_list_index=no",
					      "mailbox_list_validate_fs_names=no",
					      NULL };
	const struct mail_storage_service_input input = { .service = "sieve",
							  .username = "nobody",
							  .code_override_fields = fields,
							  .no_userdb_lookup = TRUE };
	const char *why;

	if (mail_storage_service_lookup_next(service, &input, ret_user, &why) <= 0)
		i_fatal("%s", why);
	*ret_raw = raw_storage_create_from_set(service, NULL);
}

static void set(const char *key, const char *value)
{
	if (value != NULL)
		settings_root_override(master_service_get_settings_root(master_service), key, value,
				       SETTINGS_OVERRIDE_TYPE_CODE);
}

static void protect_header(const char *name)
{
	const char *prefix =
		t_strdup_printf("sieve_editheader_header/%s/sieve_editheader_header_", name);

	set("sieve_editheader_header+", name);
	set(t_strconcat(prefix, "name", NULL), name);
	set(t_strconcat(prefix, "forbid_add", NULL), "yes");
	set(t_strconcat(prefix, "forbid_delete", NULL), "yes");
}

struct sieve_instance *dovecot_open_sieve(const struct sieve_environment *env,
					  struct dovecot_sieve_settings *settings)
{
	struct sieve_instance *sieve;

	set("sieve_script+", "personal");
	set("sieve_script/personal/sieve_script_driver", INCLUDED_DRIVER);
	set("sieve_max_redirects", settings->max_redirects);
	set("sieve_max_actions", settings->max_actions);
	set("sieve_max_script_size", settings->max_script_size);
	set("recipient_delimiter", settings->delimiters);
	set("sieve_vacation_min_period", settings->vacation_min_period);
	set("sieve_vacation_use_original_recipient", "yes");
	set("sieve_spamtest_status_header", settings->spam_header);
	set("sieve_spamtest_status_type", settings->spam_type);
	set("sieve_spamtest_score_max_value", settings->spam_max);
	for (const char *const *name = settings->protected_headers; *name != NULL; name++)
		protect_header(*name);
	if (sieve_init(env, NULL, NULL, FALSE, &sieve) < 0)
		return NULL;
	sieve_storage_class_register(sieve, &storage_class);
	return sieve;
}

/* ---- running scripts ---- */

/* Reloading the settings for each message would cost more than most scripts. The struct is on the
 * heap and belongs to this interpreter alone, so it is changed in place. */
void dovecot_set_address(struct sieve_instance *sieve, const struct smtp_address *address)
{
	struct sieve_settings *settings = (struct sieve_settings *)(uintptr_t)sieve->set;

	settings->parsed.user_email = address;
	sieve->user_email_implicit = NULL;
}

struct sieve_script *dovecot_script_new(struct sieve_instance *sieve, const char *name,
					struct istream *text)
{
	struct sieve_script *script =
		sieve_data_script_create_from_input(sieve, SIEVE_SCRIPT_CAUSE_DELIVERY, name, text);

	if (script->name == NULL) /* An empty name becomes NULL, on which the compiler crashes. */
		script->name = "";
	return script;
}

void dovecot_prepare_namespace(struct mail_namespace *ns)
{
	struct mail_namespace_settings *settings =
		(struct mail_namespace_settings *)(uintptr_t)ns->set;

	settings->parsed_have_special_use_mailboxes = TRUE;
}

/* Mailboxes may share their settings, so this one gets a copy, which mailbox_free() releases. */
void dovecot_set_special_use(struct mailbox *box, const char *use)
{
	pool_t pool = pool_alloconly_create("special use", 256);
	struct mailbox_settings *settings = p_new(pool, struct mailbox_settings, 1);
	const char *copy = p_strdup(pool, use);

	settings->pool = pool;
	settings->name = "";
	settings->comment = "";
	settings->autocreate = MAILBOX_SET_AUTO_NO;
	p_array_init(&settings->special_use, pool, 1);
	array_push_back(&settings->special_use, &copy);
	settings_free(box->set);
	box->set = settings;
}

#endif
