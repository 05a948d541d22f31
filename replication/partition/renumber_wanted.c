#include "replication/partition/renumber_wanted.h"

#include "storage/base/buf.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"
#include "storage/datadir/identity.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct renumber_wanted {
	/* Fixed. */
	char dir[PATH_MAX_BYTES];
	unsigned partitions;
	uint32_t above;

	pthread_mutex_t mutex; /* of: */
	bool *wanted;
	unsigned count;
};

static int write_text(const char *dir, struct span text)
{
	char path[PATH_MAX_BYTES + 16];

	(void)snprintf(path, sizeof(path), "%s/renumber", dir);
	return file_replace(path, text.at, text.bytes);
}

int renumber_wanted_mark(const char *dir, uint32_t above)
{
	char text[32];

	(void)snprintf(text, sizeof(text), "all\nabove %u\n", above);
	return write_text(dir, span_str(text));
}

static void want(struct renumber_wanted *w, unsigned long p)
{
	if (p >= w->partitions || w->wanted[p])
		return;
	w->wanted[p] = true;
	w->count++;
}

static void want_all(struct renumber_wanted *w)
{
	for (unsigned i = 0; i < w->partitions; i++)
		want(w, i);
}

/* A damaged line counts as "all", because a needless new UIDVALIDITY loses nothing. */
static void take_line(struct renumber_wanted *w, const char *line)
{
	bool is_above = strncmp(line, "above ", 6) == 0;
	const char *digits = is_above ? line + 6 : line;
	char *end = NULL;
	unsigned long number = strtoul(digits, &end, 10);

	if (end == digits || *end != '\n')
		want_all(w);
	else if (is_above)
		w->above = (uint32_t)number;
	else
		want(w, number);
}

struct renumber_wanted *renumber_wanted_open(const char *dir, unsigned partitions)
{
	struct renumber_wanted *w = mem_zalloc(1, sizeof(*w));
	char path[PATH_MAX_BYTES + 16], line[32];

	(void)snprintf(w->dir, sizeof(w->dir), "%s", dir);
	w->partitions = partitions;
	w->wanted = mem_zalloc(partitions, sizeof(*w->wanted));
	(void)pthread_mutex_init(&w->mutex, NULL);
	(void)snprintf(path, sizeof(path), "%s/renumber", dir);
	FILE *f = fopen(path, "re");
	while (f != NULL && fgets(line, sizeof(line), f) != NULL)
		take_line(w, line);
	if (f != NULL && ftell(f) == 0) /* It was truncated. */
		want_all(w);
	if (f != NULL)
		(void)fclose(f);
	return w;
}

void renumber_wanted_free(struct renumber_wanted **ww)
{
	struct renumber_wanted *w = *ww;

	if (w == NULL)
		return;
	(void)pthread_mutex_destroy(&w->mutex);
	free(w->wanted);
	free(w);
	*ww = NULL;
}

/* Under the mutex. */
static int save(struct renumber_wanted *w)
{
	char path[PATH_MAX_BYTES + 16];
	struct buf text = { 0 };

	(void)snprintf(path, sizeof(path), "%s/renumber", w->dir);
	if (w->count == 0)
		return unlink(path) == 0 ? OK : ERR_IO;
	for (unsigned i = 0; i < w->partitions; i++)
		if (w->wanted[i])
			buf_printf(&text, "%u\n", i);
	buf_printf(&text, "above %u\n", w->above);
	int rc = write_text(w->dir, buf_span(&text));
	buf_free(&text);
	return rc;
}

bool renumber_wanted_has(struct renumber_wanted *w, partition_id p)
{
	if (w == NULL)
		return false;
	(void)pthread_mutex_lock(&w->mutex);
	bool has = w->wanted[p.v];
	(void)pthread_mutex_unlock(&w->mutex);
	return has;
}

uint32_t renumber_wanted_above(const struct renumber_wanted *w)
{
	return w == NULL ? 0 : w->above;
}

void renumber_wanted_done(struct renumber_wanted *w, partition_id p)
{
	if (w == NULL)
		return;
	(void)pthread_mutex_lock(&w->mutex);
	if (w->wanted[p.v]) {
		w->wanted[p.v] = false;
		w->count--;
		(void)save(w); /* what is not written down is done once more after the next start */
	}
	(void)pthread_mutex_unlock(&w->mutex);
}
