#include "server/sieve/script_files.h"

#include "server/sieve/marks.h"
#include "server/sieve/sieve.h"
#include "storage/base/err.h"

#include <glib.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct script_files {
	pthread_mutex_t lock;
	struct script_set *now; /* under the lock */
};

static struct script_set *set_new(size_t capacity)
{
	struct script_set *s = g_new0(struct script_set, 1);

	s->at = g_new0(Tm__SieveScript *, capacity + 1);
	atomic_init(&s->users, 1);
	return s;
}

void script_set_drop(struct script_set **set)
{
	struct script_set *s = *set;

	*set = NULL;
	if (s == NULL || atomic_fetch_sub(&s->users, 1) > 1)
		return;
	for (size_t i = 0; i < s->count; i++) {
		g_free(s->at[i]->name);
		g_free(s->at[i]->text.data);
		g_free(s->at[i]);
	}
	g_free(s->at);
	g_free(s);
}

struct script_files *script_files_new(void)
{
	struct script_files *f = g_new0(struct script_files, 1);

	(void)pthread_mutex_init(&f->lock, NULL);
	f->now = set_new(0);
	return f;
}

void script_files_free(struct script_files **f)
{
	if (*f == NULL)
		return;
	script_set_drop(&(*f)->now);
	(void)pthread_mutex_destroy(&(*f)->lock);
	g_free(*f);
	*f = NULL;
}

struct script_set *script_files_take(struct script_files *f)
{
	(void)pthread_mutex_lock(&f->lock);
	struct script_set *s = f->now;
	atomic_fetch_add(&s->users, 1);
	(void)pthread_mutex_unlock(&f->lock);
	return s;
}

/* ---- reading ---- */

static int read_file(struct script_set *set, const char *file, struct buf *why)
{
	GError *error = NULL;
	char *text = NULL;
	gsize bytes = 0;

	if (!g_file_get_contents(file, &text, &bytes, &error)) {
		buf_printf(why, "%s\n", error->message);
		g_error_free(error);
		return ERR_BAD_INPUT;
	}
	if (bytes > SIEVE_SCRIPT_MAX_BYTES) {
		buf_printf(why, "%s: is larger than %d bytes\n", file, SIEVE_SCRIPT_MAX_BYTES);
		g_free(text);
		return ERR_BAD_INPUT;
	}
	Tm__SieveScript *one = g_new(Tm__SieveScript, 1);
	tm__sieve_script__init(one);
	one->name = g_strdup(file);
	one->text.data = (uint8_t *)text;
	one->text.len = bytes;
	one->global = true;
	set->at[set->count++] = one;
	set->want_marks = set->want_marks || marks_are_wanted(span_of(text, bytes));
	return OK;
}

static int read_all(struct script_set *set, const struct script_names *n, struct buf *why)
{
	int rc = OK;

	for (size_t i = 0; i < n->before_count; i++)
		if (read_file(set, n->before[i], why) != OK)
			rc = ERR_BAD_INPUT;
	set->before_count = set->count;
	for (size_t i = 0; i < n->after_count; i++)
		if (read_file(set, n->after[i], why) != OK)
			rc = ERR_BAD_INPUT;
	return rc;
}

int script_files_read(struct script_files *f, struct sieve *s, const struct script_names *n,
		      struct buf *why)
{
	struct script_set *set = set_new(n->before_count + n->after_count);
	int rc = read_all(set, n, why);

	/* Where no worker can say, none can run them either: mail waits, and the log says so. */
	if (rc == OK && set->count > 0 && sieve_check_all(s, set->at, set->count, why) == SIEVE_BAD)
		rc = ERR_BAD_INPUT;
	if (rc == OK) {
		(void)pthread_mutex_lock(&f->lock);
		struct script_set *old = f->now;
		f->now = set;
		(void)pthread_mutex_unlock(&f->lock);
		set = old;
	}
	script_set_drop(&set);
	return rc;
}
