#include "server/sieve/worker/mails.h"

#include "server/sieve/worker/run.h"
#include "server/sieve/worker/texts.h"
#include "storage/base/mem.h"

#include <istream.h>
#include <mail-storage.h>
#include <ostream.h>
#include <sieve.h>
#include <smtp-address.h>
#include <unistd.h>
#include <xxhash.h>

enum { HASH_BYTES = 16, HEAD_BYTES = 2048 };

/* A mail while it is written. */
struct writing {
	Tm__SieveMail *mail;
	int fd;
	struct ostream *out;
};

static struct run *run_of(const struct sieve_script_env *env)
{
	return env->script_context;
}

/* ---- mails ---- */

static void *start(const struct sieve_script_env *env, const struct smtp_address *from)
{
	struct writing *w = i_new(struct writing, 1);

	(void)env;
	w->mail = mem_alloc(sizeof(*w->mail));
	tm__sieve_mail__init(w->mail);
	w->mail->sender = mem_strdup(smtp_address_isnull(from) ? "" : smtp_address_encode(from));
	w->fd = -1;
	return w;
}

static void add_recipient(const struct sieve_script_env *env, void *handle,
			  const struct smtp_address *to)
{
	struct writing *w = handle;

	(void)env;
	run_add((void ***)&w->mail->recipients, &w->mail->n_recipients,
		mem_strdup(smtp_address_encode(to)));
}

static struct ostream *begin_text(const struct sieve_script_env *env, void *handle)
{
	struct writing *w = handle;

	(void)env;
	w->fd = text_new();
	w->out = w->fd < 0 ? o_stream_create_error(ENOSPC)
			   : o_stream_create_fd_file(w->fd, 0, FALSE);
	return w->out;
}

static void give_up(const struct sieve_script_env *env, void *handle)
{
	struct writing *w = handle;

	(void)env;
	if (w->out != NULL) {
		o_stream_ignore_last_errors(w->out);
		o_stream_destroy(&w->out);
	}
	if (w->fd >= 0)
		(void)close(w->fd);
	if (w->mail != NULL)
		tm__sieve_mail__free_unpacked(w->mail, NULL);
	i_free(w);
}

/* Does its header begin so that this stands in it? */
static bool has(struct istream *text, const char *wanted)
{
	const unsigned char *at;
	size_t bytes;

	(void)i_stream_read_bytes(text, &at, &bytes, HEAD_BYTES);
	return memmem(at, bytes < HEAD_BYTES ? bytes : HEAD_BYTES, wanted, strlen(wanted)) != NULL;
}

/* Pigeonhole marks a redirected message in the second line, after its X-Sieve field. A script can
 * put the same text anywhere later in a reply or a notification. */
static bool is_redirect(struct istream *text)
{
	static const char field[] = "\nX-Sieve-Redirected-From:";
	const unsigned char *at;
	size_t bytes;

	(void)i_stream_read_bytes(text, &at, &bytes, HEAD_BYTES);
	const unsigned char *end = bytes == 0 ? NULL : memchr(at, '\n', bytes);

	return end != NULL && bytes - (size_t)(end - at) >= sizeof(field) - 1 &&
	       memcmp(end, field, sizeof(field) - 1) == 0;
}

static int finish(const struct sieve_script_env *env, void *handle, const char **ret_error)
{
	struct run *r = run_of(env);
	struct writing *w = handle;
	bool whole = o_stream_finish(w->out) > 0;
	struct istream *in = i_stream_create_fd(w->fd < 0 ? 0 : w->fd, IO_BLOCK_SIZE);
	bool notifies = false;

	if (whole) {
		i_stream_seek(in, 0);
		w->mail->redirected = is_redirect(in);
		notifies = !w->mail->redirected && has(in, "auto-notified");
		w->mail->text = text_add(&r->texts, in);
	}
	i_stream_unref(&in);
	if (w->mail->text > 0 && w->mail->redirected && r->hops > SIEVE_HOPS_MAX) {
		frame_files_close(&r->texts, r->texts.count - 1);
		give_up(env, w);
		*ret_error = "the message goes in circles";
		return 0; /* never: so it is kept */
	}
	if (w->mail->text == 0) {
		give_up(env, w);
		*ret_error = "the mail is too large";
		return -1;
	}
	w->mail->own = r->own;
	w->mail->vacation = !w->mail->redirected && !notifies;
	run_add((void ***)&r->answer->mails, &r->answer->n_mails, w->mail);
	r->last_mail = notifies ? NULL : w->mail; /* notifications have no marks */
	w->mail = NULL;
	give_up(env, w);
	return 1;
}

/* As after a paused redirect, the server keeps the message. */
static void withhold_rejection(struct run *r)
{
	Tm__SieveMail *m = mem_alloc(sizeof(*m));

	tm__sieve_mail__init(m);
	m->redirected = true;
	run_add((void ***)&m->recipients, &m->n_recipients, mem_strdup(r->request->sender));
	run_add((void ***)&r->answer->withheld, &r->answer->n_withheld, m);
}

/* No script runs after the one that rejects, so `global` still describes that one. */
static int reject(const struct sieve_script_env *env, const struct smtp_address *recipient,
		  const char *reason)
{
	struct run *r = run_of(env);

	(void)recipient;
	if (r->request->pauses_scripts && !r->global) {
		withhold_rejection(r);
		return 0;
	}
	if (!r->answer->rejected)
		r->answer->reason = mem_strdup(reason);
	r->answer->rejected = true;
	return 0;
}

/* ---- marks ----
 *
 * An account sends a message on once. One that comes back, by whatever addresses, is kept; so of a
 * few accounts that redirect to each other each gets it a few times at most. Pigeonhole's ids have
 * these addresses in them, so ours are made of the message alone.
 *
 * A message may also come again because its delivery was not finished: what was redirected is done
 * then, and counts. It has come the same way; so Pigeonhole is told that it has not seen it, and
 * mails_forget_sent() takes out afterwards what has gone. */

static void *marks_begin(const struct sieve_script_env *env)
{
	return run_of(env);
}

static void marks_end(void **transaction)
{
	*transaction = NULL;
}

static bool is_known(const Tm__SieveRequest *q, uint64_t mark)
{
	for (size_t i = 0; i < q->n_marks; i++)
		if (q->marks[i] == mark)
			return true;
	return false;
}

/* Redirections have a text, all others a hash. */
static bool is_of_redirect(size_t bytes)
{
	return bytes != HASH_BYTES;
}

static uint64_t hash_fields(struct mail *m, const char *name, bool without_first, uint64_t hash)
{
	const char *const *values;

	if (mail_get_headers(m, name, &values) <= 0)
		return hash;
	for (values += without_first; *values != NULL; values++)
		hash = XXH64(*values, strlen(*values), hash);
	return hash;
}

/* The same each time a server tries to deliver it: our own Received, the first, is not in it. */
static uint64_t hash_way(struct mail *m, uint64_t hash)
{
	hash = hash_fields(m, "Received", true, hash);
	hash = hash_fields(m, "Date", false, hash);
	return hash_fields(m, "Subject", false, hash);
}

/* The same wherever it comes from; but what somebody resends, or a list sends out, is another. */
static uint64_t hash_message(struct mail *m)
{
	static const char *const fields[] = { "Message-ID",  "Resent-Message-ID",
					      "Resent-From", "List-Id",
					      "From",        "Date",
					      "Subject" };
	const char *id;
	bool has_id = mail_get_first_header(m, "Message-ID", &id) > 0;
	uint64_t hash = 0;

	for (size_t i = 0; i < (has_id ? 4 : sizeof(fields) / sizeof(fields[0])); i++)
		hash = hash_fields(m, fields[i], false, hash);
	return hash;
}

/* The operator's redirections come first, and are sent with the others. */
static void note_redirect(struct run *r, uint64_t id)
{
	if (r->global && r->global_redirect_count < SIEVE_ACTIONS_MAX)
		r->global_redirects[r->global_redirect_count++] = id;
}

static bool is_own(const struct run *r, uint64_t id)
{
	for (size_t i = 0; i < r->global_redirect_count; i++)
		if (r->global_redirects[i] == id)
			return false;
	return r->own;
}

static enum sieve_duplicate_check_result marks_look(void *transaction,
						    const struct sieve_script_env *env,
						    const void *id, size_t bytes)
{
	struct run *r = run_of(env);
	uint64_t hash = XXH64(id, bytes, 0);
	bool seen = is_known(r->request, hash);

	(void)transaction;
	/* The test `duplicate` has asked before. */
	if (r->commits && !is_of_redirect(bytes)) {
		r->has_vacation = true;
		r->vacation_mark = hash;
	}
	if (is_of_redirect(bytes)) {
		uint64_t message = hash_message(r->original);

		note_redirect(r, hash);
		seen = is_known(r->request, message) &&
		       !is_known(r->request, hash_way(r->original, message));
	}
	return seen ? SIEVE_DUPLICATE_CHECK_RESULT_EXISTS : SIEVE_DUPLICATE_CHECK_RESULT_NOT_FOUND;
}

static void add_mark(struct run *r, Tm__SieveMail *of, uint64_t id, time_t until)
{
	Tm__SieveMark *m = mem_alloc(sizeof(*m));

	tm__sieve_mark__init(m);
	m->id = id;
	m->until = until;
	if (of != NULL)
		run_add((void ***)&of->marks, &of->n_marks, m);
	else
		run_add((void ***)&r->answer->marks, &r->answer->n_marks, m);
}

/* The one of a mail comes right behind it, those of the test `duplicate` at the end. */
static void marks_add(void *transaction, const struct sieve_script_env *env, const void *id,
		      size_t bytes, time_t until)
{
	struct run *r = run_of(env);
	uint64_t hash = XXH64(id, bytes, 0);

	(void)transaction;
	if (r->last_mail != NULL && is_of_redirect(bytes)) {
		uint64_t message = hash_message(r->original);

		add_mark(r, r->last_mail, hash_way(r->original, hash), until);
		add_mark(r, r->last_mail, message, until);
		add_mark(r, r->last_mail, hash_way(r->original, message), until);
		r->last_mail->own = is_own(r, hash);
	} else { /* a reply with `:seconds 0` has no mark of its own */
		add_mark(r, hash == r->vacation_mark ? r->last_mail : NULL, hash, until);
	}
	r->last_mail = NULL;
}

void mails_forget_sent(struct run *r)
{
	Tm__SieveAnswer *a = r->answer;
	size_t left = 0;

	for (size_t i = 0; i < a->n_mails; i++) {
		Tm__SieveMail *m = a->mails[i];
		if (m->n_marks > 0 && is_known(r->request, m->marks[0]->id))
			tm__sieve_mail__free_unpacked(m, NULL);
		else
			a->mails[left++] = m;
	}
	a->n_mails = left;
}

void mails_withhold_own(struct run *r)
{
	Tm__SieveAnswer *a = r->answer;
	size_t left = 0;

	for (size_t i = 0; i < a->n_mails; i++) {
		Tm__SieveMail *m = a->mails[i];

		if (!m->own) {
			a->mails[left++] = m;
			continue;
		}
		run_add((void ***)&a->withheld, &a->n_withheld, m);
		r->has_vacation = r->has_vacation && !m->vacation;
	}
	a->n_mails = left;
}

void mails_prepare(struct sieve_script_env *env)
{
	env->smtp_start = start;
	env->smtp_add_rcpt = add_recipient;
	env->smtp_send = begin_text;
	env->smtp_abort = give_up;
	env->smtp_finish = finish;
	env->reject_mail = reject;
	env->duplicate_transaction_begin = marks_begin;
	env->duplicate_transaction_commit = marks_end;
	env->duplicate_transaction_rollback = marks_end;
	env->duplicate_check = marks_look;
	env->duplicate_mark = marks_add;
}
