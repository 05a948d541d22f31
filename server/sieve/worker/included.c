#include "server/sieve/worker/included.h"

#include "server/sieve/worker/run.h"

#include <istream-crlf.h>
#include <istream.h>
#include <sieve-common.h>
#include <sieve-script-private.h>
#include <sieve-storage-private.h>

enum { SLACK_BYTES = 256 };

struct included {
	struct sieve_script script; /* first */
	char more[SLACK_BYTES];     /* that it has in a later version of the library */
	Tm__SieveThere *there;      /* NULL: not asked for yet */
};

struct sieve_storage *included_storage_new(const struct sieve_storage *driver)
{
	pool_t pool = pool_alloconly_create("included scripts", 1024);
	struct sieve_storage *s = p_malloc(pool, sizeof(*s) + SLACK_BYTES);

	*s = *driver;
	s->pool = pool;
	return s;
}

struct sieve_script *included_script_new(const struct sieve_script *driver)
{
	pool_t pool = pool_alloconly_create("included script", 1024);
	struct included *i = p_new(pool, struct included, 1);

	i->script = *driver;
	i->script.pool = pool;
	return &i->script;
}

bool included_load(struct sieve_script *script)
{
	struct included *i = (struct included *)script;

	if (i->there == NULL)
		i->there = run_ask(NULL, script->name);
	if (!i->there->exists)
		sieve_script_set_error(script, SIEVE_ERROR_NOT_FOUND,
				       "there is no script of that name");
	return i->there->exists;
}

struct istream *included_stream(const struct sieve_script *script)
{
	const struct included *i = (const struct included *)script;
	struct istream *text = i_stream_create_from_data(i->there->text.data, i->there->text.len);
	struct istream *lines = i_stream_create_crlf(text);

	i_stream_unref(&text);
	return lines;
}

void included_destroy(struct sieve_script *script)
{
	struct included *i = (struct included *)script;

	if (i->there != NULL)
		tm__sieve_there__free_unpacked(i->there, NULL);
}
