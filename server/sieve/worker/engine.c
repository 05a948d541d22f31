#include "server/sieve/worker/engine.h"

#include "server/sieve/worker/addresses.h"
#include "server/sieve/worker/compile.h"
#include "server/sieve/worker/compiled.h"
#include "server/sieve/worker/dovecot.h"
#include "server/sieve/worker/forward.h"
#include "server/sieve/worker/headers.h"
#include "server/sieve/worker/mails.h"
#include "server/sieve/worker/repair.h"
#include "server/sieve/worker/steps.h"
#include "server/sieve/worker/texts.h"
#include "storage/base/flag_bits.h"
#include "storage/base/idna.h"
#include "storage/base/mem.h"
#include "storage/base/special_use.h"

#include <glib.h>
#include <ioloop.h>
#include <istream.h>
#include <mail-storage-private.h>
#include <mail-storage-service.h>
#include <mail-user.h>
#include <master-service.h>
#include <message-address.h>
#include <raw-storage.h>
#include <sieve-common.h>
#include <sieve-error.h>
#include <sieve-script.h>
#include <sieve.h>
#include <smtp-address.h>
#include <smtp-params.h>
#include <str.h>
#include <unistd.h>

struct engine {
	struct sieve_instance *sieve;
	struct compiled *compiled;
	struct mail_user *user; /* whose mailboxes scripts store into */
	struct mail_user *raw;  /* in whose the message stands: */
	struct mailbox *box;    /* this one; NULL: there was none yet */
	const char *hostname;
	unsigned redirects_max;
	struct dovecot_sieve_settings settings;
	struct event *event;    /* of all runs */
	const char *extensions; /* "fileinto reject ..." */
};

/* ---- Pigeonhole's settings ---- */

static struct dovecot_sieve_settings settings_of(const struct engine_options *o)
{
	/* Loops of redirects are detected by these. */
	static const char *const marks[] = { "X-Sieve", "X-Sieve-Redirected-From", NULL };
	struct dovecot_sieve_settings s = {
		.max_redirects = i_strdup_printf("%u", o->redirects_max),
		.max_actions = i_strdup_printf("%d", SIEVE_ACTIONS_MAX),
		.max_script_size = i_strdup_printf("%d", SIEVE_SCRIPT_MAX_BYTES),
		.delimiters = o->delimiters,
		.vacation_min_period = "0s",
		.protected_headers = marks,
		.spam_header = o->spam,
		.spam_max = o->spam_max,
	};

	if (o->spam != NULL) /* Its value is a number, or a row of stars (X-Spam-Level). */
		s.spam_type = strcasestr(o->spam, "level") == NULL ? "score" : "strlen";
	return s;
}

/* Nothing that runs programs; what sends mail only if it can be sent. */
static const char *wanted_extensions(const struct engine *e)
{
	return t_strconcat("+editheader +special-use",
			   e->redirects_max > 0 ? " +vacation-seconds" : " -vacation -enotify",
			   e->settings.spam_header == NULL ? "" : " +spamtest +spamtestplus", NULL);
}

/* ---- start ---- */

static void open_service(void)
{
	static char name[] = "tidemark-sieve";
	char *no_arguments[] = { name, NULL };
	char **argv = no_arguments;
	int argc = 1;

	master_service = master_service_init(
		name,
		MASTER_SERVICE_FLAG_STANDALONE | MASTER_SERVICE_FLAG_NO_CONFIG_SETTINGS |
			MASTER_SERVICE_FLAG_DONT_SEND_STATS | MASTER_SERVICE_FLAG_NO_SSL_INIT |
			MASTER_SERVICE_FLAG_NO_INIT_DATASTACK_FRAME,
		&argc, &argv, "");
	dovecot_finish_startup();
	lib_set_clean_exit(TRUE);
}

static void open_users(struct engine *e)
{
	const enum mail_storage_service_flags flags =
		MAIL_STORAGE_SERVICE_FLAG_NO_CHDIR | MAIL_STORAGE_SERVICE_FLAG_NO_LOG_INIT |
		MAIL_STORAGE_SERVICE_FLAG_NO_RESTRICT_ACCESS | MAIL_STORAGE_SERVICE_FLAG_NO_PLUGINS;
	struct mail_storage_service_ctx *service = dovecot_open_storage(flags);

	mailboxes_init();
	steps_init();
	dovecot_open_users(service, &e->user, &e->raw);
}

static void open_sieve(struct engine *e)
{
	const struct sieve_environment env = { .hostname = e->hostname,
					       .username = "nobody",
					       .temp_dir = "/nonexistent",
					       .location = SIEVE_ENV_LOCATION_MDA,
					       .delivery_phase = SIEVE_DELIVERY_PHASE_DURING,
					       .event_parent = e->event };

	e->sieve = dovecot_open_sieve(&env, &e->settings);
	if (e->sieve == NULL)
		i_fatal("Pigeonhole does not start");
	sieve_set_extensions(e->sieve, wanted_extensions(e));
}

struct engine *engine_open(const struct engine_options *o)
{
	struct engine *e = mem_zalloc(1, sizeof(*e));

	e->hostname = o->hostname;
	e->redirects_max = o->redirects_max;
	open_service();
	e->settings = settings_of(o);
	if (!addresses_allow_utf8())
		i_warning("scripts know no addresses with UTF-8");
	open_users(e);
	e->event = steps_event();
	open_sieve(e);
	e->extensions = mem_strdup(sieve_get_capabilities(e->sieve, NULL));
	e->compiled = compiled_new();
	return e;
}

const char *engine_extensions(const struct engine *e)
{
	return e->extensions;
}

/* ---- scripts ---- */

static bool check(struct engine *e, const struct run *r, struct sieve_error_handler *errors)
{
	bool good = true;

	for (size_t i = 0; i < r->request->n_scripts; i++) {
		const Tm__SieveScript *s = r->request->scripts[i];
		struct sieve_binary *b =
			compile(e->sieve, s, e->redirects_max, SIEVE_COMPILE_FLAG_UPLOADED, errors);
		good = good && b != NULL;
		if (b != NULL)
			sieve_close(&b);
	}
	return good;
}

/* ---- the message ---- */

struct message {
	struct mailbox_transaction_context *transaction;
	struct mail *mail;
};

/* To open a mailbox costs more than all the rest, so one stays, which has this message now. What
 * was known of the last one went with its transaction. */
static bool put_into_box(struct engine *e, struct istream *in, const char *sender)
{
	if (e->box == NULL && raw_mailbox_alloc_stream(e->raw, in, ioloop_time, "", &e->box) < 0)
		return false;
	struct raw_mailbox *raw = RAW_MAILBOX(e->box);

	i_stream_ref(in);
	i_stream_unref(&e->box->input);
	e->box->input = in;
	raw->envelope_sender = sender[0] == '\0' ? "MAILER-DAEMON" : sender;
	raw->mtime = raw->ctime = ioloop_time;
	raw->size = UOFF_T_MAX; /* not known */
	return true;
}

static struct span text_of_message(const Tm__SieveRequest *q)
{
	return span_of((const char *)q->message.data, q->message.len);
}

static bool open_message(struct engine *e, const Tm__SieveRequest *q, int fd, struct message *ret)
{
	struct span text = text_of_message(q);
	struct istream *in = fd < 0 ? i_stream_create_from_data(text.at, text.bytes)
				    : i_stream_create_fd(fd, IO_BLOCK_SIZE);

	i_stream_set_name(in, "message");
	bool open = put_into_box(e, in, q->sender);
	i_stream_unref(&in);
	if (!open)
		return false;
	ret->transaction = mailbox_transaction_begin(e->box, 0, "sieve");
	ret->mail = mail_alloc(ret->transaction, 0, NULL);
	mail_set_seq(ret->mail, 1);
	headers_show(ret->mail, text, fd);
	return true;
}

static void close_message(struct engine *e, struct message *m)
{
	if (m->mail != NULL)
		mail_free(&m->mail);
	if (m->transaction != NULL)
		mailbox_transaction_rollback(&m->transaction);
	if (e->box != NULL)
		i_stream_unref(&e->box->input);
}

bool engine_text(void *data, struct mail *m, uint32_t *ret)
{
	struct run *r = data;
	struct istream *in;

	*ret = 0;
	if (m == r->original)
		return true;
	if (mail_get_stream(m, NULL, NULL, &in) < 0)
		return false;
	*ret = text_add(&r->texts, in);
	return *ret != 0;
}

static unsigned count_hops(struct mail *m)
{
	const char *const *fields;

	return mail_get_headers(m, "Received", &fields) > 0 ? str_array_length(fields) : 0;
}

/* ---- running ---- */

static const struct smtp_address *parse(const char *address)
{
	struct smtp_address *a = NULL;

	if (smtp_address_parse_mailbox(pool_datastack_create(), address,
				       SMTP_ADDRESS_PARSE_FLAG_ALLOW_LOCALPART |
					       SMTP_ADDRESS_PARSE_FLAG_ALLOW_EMPTY |
					       SMTP_ADDRESS_PARSE_FLAG_ALLOW_BAD_LOCALPART,
				       &a, NULL) < 0)
		return NULL;
	return a;
}

/* Pigeonhole's test `envelope "to"` uses the original recipient if there is one. */
static const struct smtp_params_rcpt *recipient_parameters(const Tm__SieveRequest *q)
{
	const struct smtp_address *original = parse(q->original_recipient);

	if (smtp_address_isnull(original) || original->domain == NULL)
		return NULL;
	struct smtp_params_rcpt *parameters = t_new(struct smtp_params_rcpt, 1);

	parameters->orcpt.addr_type = "rfc822";
	parameters->orcpt.addr = original;
	parameters->orcpt.addr_raw = q->original_recipient;
	return parameters;
}

static const struct message_address *postmaster(const struct engine *e)
{
	const char *text = t_strdup_printf("Postmaster <postmaster@%s>", e->hostname);

	return message_address_parse(pool_datastack_create(), (const unsigned char *)text,
				     strlen(text), 1, 0);
}

static struct sieve_binary *get_binary(struct engine *e, const Tm__SieveScript *s,
				       struct sieve_error_handler *errors)
{
	struct sieve_binary *b = compiled_find(e->compiled, s);
	unsigned asked = run_scripts_asked();

	if (b != NULL)
		return b;
	b = compile(e->sieve, s, e->redirects_max, 0, errors);
	if (b != NULL && run_scripts_asked() == asked)
		compiled_keep(e->compiled, s, b);
	return b;
}

/* Shall the next one run, too? One that does not compile is as if it were not there. */
static bool run_one(struct engine *e, struct sieve_multiscript *all, const Tm__SieveScript *s,
		    struct sieve_error_handler *errors)
{
	struct sieve_binary *b = get_binary(e, s, errors);
	bool more = b == NULL || sieve_multiscript_run(all, b, errors, errors,
						       s->global ? 0 : SIEVE_EXECUTE_FLAG_NOGLOBAL);

	if (b != NULL)
		sieve_close(&b);
	return more;
}

/* What the handlers have written. It is on the heap, since they write from within other frames of
 * the library's stack. Nobody reads thousands of lines. */
static char *take_text(string_t **text)
{
	str_truncate_utf8(*text, SIEVE_ERRORS_MAX_BYTES);
	char *copy = mem_strdup(str_c(*text));

	str_free(text);
	return copy;
}

/* One after the other, as long as the message is to be kept; then it is. */
static bool run_all(struct engine *e, struct run *r, const struct sieve_message_data *message,
		    const struct sieve_script_env *env, struct sieve_error_handler *errors)
{
	struct sieve_multiscript *all = sieve_multiscript_start_execute(e->sieve, message, env);
	string_t *text = str_new(default_pool, 256);
	struct sieve_error_handler *own =
		sieve_strbuf_ehandler_create(e->sieve, text, FALSE, SIEVE_ERRORS_MAX);
	bool more = true;

	for (size_t i = 0; more && i < r->request->n_scripts; i++) {
		const Tm__SieveScript *s = r->request->scripts[i];
		r->global = s->global;
		r->own = r->own || !s->global;
		more = run_one(e, all, s, s->global ? errors : own);
	}
	r->is_taken = !more && r->global;
	r->commits = true;
	bool good = sieve_multiscript_finish(&all, errors, 0, SIEVE_EXEC_OK) == SIEVE_EXEC_OK;
	r->answer->own_bad = sieve_get_errors(own) > 0;
	sieve_error_handler_unref(&own);
	r->answer->own_text = take_text(&text);
	return good && !r->answer->own_bad && sieve_get_errors(errors) == 0;
}

/* Junk, of "INBOX.Junk". */
static const char *last_level(const char *mailbox)
{
	const char *at = mailbox + strlen(mailbox);

	while (at > mailbox && at[-1] != '/' && at[-1] != '.')
		at--;
	return at;
}

/* Will a person read it, here or where it is sent on to? */
static bool is_for_reading(const Tm__SieveAnswer *a)
{
	for (size_t i = 0; i < a->n_stores; i++) {
		const Tm__SieveStore *s = a->stores[i];
		unsigned use = special_use_bit(span_str(s->use)) |
			       special_use_bit(span_str(s->mailbox)) |
			       special_use_of_name(last_level(s->mailbox));

		if ((use & (USE_JUNK | USE_TRASH)) == 0)
			return true;
	}
	for (size_t i = 0; i < a->n_mails; i++)
		if (a->mails[i]->redirected && a->mails[i]->own)
			return true;
	for (size_t i = 0; i < a->n_withheld; i++)
		if (a->withheld[i]->redirected)
			return true;
	return false;
}

/* Runs a script that stands for a setting of the account. It runs by itself, because after the
 * others it would not see the messages that they file. Its lines are no steps, and it does not
 * change where the message is stored. */
static void run_setting(struct engine *e, const Tm__SieveScript *script,
			const struct sieve_message_data *message,
			const struct sieve_script_env *env, struct sieve_error_handler *errors)
{
	struct run *r = env->script_context;
	size_t stores = r->answer->n_stores;

	if (r->is_taken || r->answer->rejected || !is_for_reading(r->answer))
		return;
	struct sieve_multiscript *all = sieve_multiscript_start_execute(e->sieve, message, env);

	steps_of(e->event, NULL);
	r->own = true;
	r->global = false;
	r->last_mail = NULL;
	(void)run_one(e, all, script, errors);
	(void)sieve_multiscript_finish(&all, errors, 0, SIEVE_EXEC_OK);
	while (r->answer->n_stores > stores)
		tm__sieve_store__free_unpacked(r->answer->stores[--r->answer->n_stores], NULL);
}

static void run_forwarding(struct engine *e, struct run *r,
			   const struct sieve_message_data *message,
			   const struct sieve_script_env *env, struct sieve_error_handler *errors)
{
	Tm__SieveScript script = TM__SIEVE_SCRIPT__INIT;
	size_t first = r->answer->n_mails;
	struct buf text = { 0 };

	forward_put_script(&text, r);
	script.text = (ProtobufCBinaryData){ text.bytes, (uint8_t *)text.at };
	if (text.bytes > 0)
		run_setting(e, &script, message, env, errors);
	for (size_t i = first; i < r->answer->n_mails; i++)
		r->answer->mails[i]->forwarded = true;
	buf_free(&text);
}

static bool may_edit(const Tm__SieveRequest *q)
{
	static const char word[] = "editheader";

	for (size_t i = 0; i < q->n_scripts; i++)
		if (memmem(q->scripts[i]->text.data, q->scripts[i]->text.len, word,
			   sizeof(word) - 1) != NULL)
			return true;
	return false;
}

/* For scripts that change the header: a file of its own for a message that has none, or whose
 * header had to be repaired; else -1. */
static int open_to_edit(const Tm__SieveRequest *q, int fd)
{
	int copy = fd < 0 ? text_of(text_of_message(q)) : -1;
	int repaired = repair_header(fd < 0 ? copy : fd);

	if (repaired < 0)
		return copy;
	if (copy >= 0)
		(void)close(copy);
	return repaired;
}

static bool run(struct engine *e, struct run *r, int fd, struct sieve_error_handler *errors)
{
	const Tm__SieveRequest *q = r->request;
	struct message m = { 0 };
	struct sieve_exec_status status = { 0 };
	struct sieve_script_env env = { .user = e->user,
					.default_mailbox =
						q->keep_in[0] == '\0' ? "INBOX" : q->keep_in,
					.postmaster_address = postmaster(e),
					.script_context = r,
					.exec_status = &status };
	int own = may_edit(q) ? open_to_edit(q, fd) : -1;
	bool good = false;

	mails_prepare(&env);
	mailboxes_show(e->user, &r->mailboxes);
	if (open_message(e, q, own < 0 ? fd : own, &m)) {
		const char *id = NULL;
		(void)mail_get_first_header(m.mail, "Message-ID", &id);
		const struct sieve_message_data data = {
			.mail = m.mail,
			.auth_user = "nobody",
			.id = id,
			.envelope = { .mail_from = parse(q->sender),
				      .rcpt_to = parse(q->recipient),
				      .rcpt_params = recipient_parameters(q) }
		};
		r->original = m.mail;
		r->hops = count_hops(m.mail);
		good = run_all(e, r, &data, &env, errors);
		if (q->pauses_scripts)
			mails_withhold_own(r);
		run_forwarding(e, r, &data, &env, errors);
		mails_forget_sent(r);
		if (q->away != NULL && !r->has_vacation)
			run_setting(e, q->away, &data, &env, errors);
	}
	close_message(e, &m);
	if (own >= 0)
		(void)close(own);
	return good;
}

/* All that an instance has of an account; what a run makes ends with the run. */
static void set_account(struct engine *e, const char *address)
{
	struct smtp_address *a = NULL;
	const char *why;

	if (address[0] != '\0' &&
	    smtp_address_parse_path(pool_datastack_create(), address,
				    SMTP_ADDRESS_PARSE_FLAG_BRACKETS_OPTIONAL, &a, &why) < 0)
		i_warning("an account's address is none: %s", why);
	/* Pigeonhole copies the address into header fields of redirects and notifications. */
	char *ascii = a == NULL || a->domain == NULL ? NULL : idna_to_ascii(a->domain);

	if (ascii != NULL)
		a->domain = t_strdup(ascii);
	g_free(ascii);
	dovecot_set_address(e->sieve, a);
}

void engine_do(struct engine *e, struct run *r, int message)
{
	T_BEGIN
	{
		steps_of(e->event, r);
		set_account(e, r->request->address);
		string_t *text = str_new(default_pool, 1024);
		struct sieve_error_handler *errors =
			sieve_strbuf_ehandler_create(e->sieve, text, FALSE, SIEVE_ERRORS_MAX);

		io_loop_time_refresh();
		r->answer->good =
			r->request->check ? check(e, r, errors) : run(e, r, message, errors);
		sieve_error_handler_unref(&errors);
		r->answer->text = take_text(&text);
		set_account(e, "");
		steps_of(e->event, NULL);
	}
	T_END;
}
