#include "storage/scrub/own_files.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/log/marks.h"
#include "storage/scrub/scrub_private.h"

#include <sys/stat.h>

enum { CHECK_MILLISECONDS = 60 * 1000 };

static bool is_node_damaged(struct scrubber *s)
{
	return identity_is_damaged(s->dir, &s->o.db->identity, &s->min_protocol);
}

static int rewrite_node(struct scrubber *s)
{
	return identity_repair(s->dir, &s->o.db->identity, s->min_protocol);
}

static bool are_marks_damaged(struct scrubber *s)
{
	char path[PATH_MAX];

	return marks_file_differs(s->o.db->marks, file_join(path, s->dir, "marks"));
}

static int rewrite_marks(struct scrubber *s)
{
	char path[PATH_MAX];

	return marks_rewrite(s->o.db->marks, file_join(path, s->dir, "marks"));
}

/* The next start looks only for the registered run, so the other lines do not matter. */
static bool are_boots_damaged(struct scrubber *s)
{
	char text[BOOTS_MAX_BYTES];

	return atomic_load(&s->watches_boots) && identity_boots(s->dir, text) == OK &&
	       strstr(text, s->o.db->identity.boot) == NULL;
}

static int rewrite_boots(struct scrubber *s)
{
	int rc = identity_begin(s->dir, s->o.db->identity.boot);

	return rc < 0 ? rc : identity_registered(s->dir, s->o.db->identity.boot);
}

static const struct own_file {
	const char *name;
	bool (*is_damaged)(struct scrubber *s);
	int (*rewrite)(struct scrubber *s);
} own_files[] = {
	{ "node", is_node_damaged, rewrite_node },
	{ "marks", are_marks_damaged, rewrite_marks },
	{ "boots", are_boots_damaged, rewrite_boots },
};

void scrub_watch_boots(struct scrubber *s)
{
	if (s != NULL)
		atomic_store(&s->watches_boots, true);
}

void scrub_verify_own_files(struct scrubber *s)
{
	s->next_own_files_ms = clock_boot_ms() + CHECK_MILLISECONDS;
	for (size_t i = 0; s->o.db->lock_fd >= 0 && i < G_N_ELEMENTS(own_files); i++) {
		struct damage d = { .area = SCRUB_IDENTITY };

		(void)g_strlcpy(d.file, own_files[i].name, sizeof(d.file));
		if (own_files[i].is_damaged(s))
			(void)scrub_damage_add(s, d);
	}
}

void scrub_record_table_format(struct scrubber *s)
{
	const enum feature format = FEATURE_PARTITIONED_TABLES;
	struct buf why = { 0 };

	if (s->o.db->has_whole_indexes && !protocol_has(s->min_protocol, format) &&
	    s->o.protocol != NULL && protocol_has(atomic_load(s->o.protocol), format))
		(void)identity_refuse_older(s->dir, format, &why);
	buf_free(&why);
}

/* The operator may have put another data directory in the place of this one. */
static bool holds_directory(const struct scrubber *s)
{
	char path[PATH_MAX];
	struct stat held, named;

	return fstat(s->o.db->lock_fd, &held) == 0 &&
	       stat(file_join(path, s->dir, "lock"), &named) == 0 && held.st_dev == named.st_dev &&
	       held.st_ino == named.st_ino;
}

static int repair_own_file(struct scrubber *s, const char *name)
{
	for (size_t i = 0; i < G_N_ELEMENTS(own_files); i++) {
		const struct own_file *f = &own_files[i];

		if (strcmp(f->name, name) != 0 || !f->is_damaged(s))
			continue;
		int rc = holds_directory(s) ? f->rewrite(s) : ERR_EXISTS;

		return rc == OK && f->is_damaged(s) ? ERR_IO : rc; /* SC4 */
	}
	return OK;
}

int scrub_repair_own_files(struct scrubber *s)
{
	GArray *damage = scrub_damage_in(s, SCRUB_IDENTITY);
	int result = OK;

	for (guint i = 0; i < damage->len; i++) {
		const struct damage *d = &g_array_index(damage, struct damage, i);
		int rc = repair_own_file(s, d->file);

		if (rc == OK)
			scrub_damage_remove(s, d);
		else
			result = rc;
	}
	g_array_unref(damage);
	return result;
}
