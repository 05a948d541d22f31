#include "storage/datadir/safeguard.h"

#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/datadir/inspect.h"
#include "storage/kv/aside.h"
#include "storage/kv/rocks.h"
#include "storage/kv/rocks_copy.h"
#include "storage/log/marks.h"

#include <assert.h>
#include <errno.h>
#include <glib.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* The file of an item that describes the problem. It is written last. */
static const char why_file[] = "why";

/* ---- keeping aside ---- */

/* A node that is restarted with the same problem has kept everything already. */
static bool is_kept_already(const char *dir, struct span problem)
{
	struct aside_item *items = NULL;
	size_t count = 0;
	bool is_kept = false;

	(void)aside_list(dir, &items, &count);
	for (size_t i = 0; !is_kept && i < count; i++) {
		g_autofree char *path = g_build_filename(items[i].path, why_file, NULL);
		g_autofree char *text = NULL;

		is_kept = g_file_get_contents(path, &text, NULL, NULL) &&
			  span_eq(span_str(text), problem);
	}
	free(items);
	return is_kept;
}

static bool holds_mail(const char *name)
{
	return strcmp(name, "state") == 0 || rocks_dir_is_leftover(name, "state") ||
	       strcmp(name, "log") == 0 || strcmp(name, "log.old") == 0 ||
	       strcmp(name, "bulk") == 0;
}

/* The item becomes a data directory of its own, as it was before this start. */
static int fill_item(const char *dir, const struct aside_item *item, struct span problem)
{
	g_autofree char *marks = g_build_filename(dir, "marks", NULL);
	g_autofree char *kept_marks = g_build_filename(item->path, "marks", NULL);
	g_autofree char *why = g_build_filename(item->path, why_file, NULL);
	GDir *listing = g_dir_open(dir, 0, NULL);
	int rc = OK;

	if (listing == NULL)
		return ERR_IO;
	for (const char *name; rc == OK && (name = g_dir_read_name(listing)) != NULL;)
		if (holds_mail(name) || strcmp(name, "node") == 0)
			rc = aside_link(item, dir, name);
	g_dir_close(listing);
	if (rc == OK && access(marks, F_OK) == 0) /* it is overwritten in place */
		rc = file_copy(marks, kept_marks);
	return rc < 0 ? rc : file_replace(why, problem.at, problem.bytes);
}

static int keep_aside(const struct db_options *o, const struct inspection *in)
{
	struct span problem = buf_span(&in->problem);
	bool is_only_copy = in->lacks_entries && !o->has_replicas;
	struct aside_item item;
	int rc = aside_create(o->dir, is_only_copy ? ASIDE_DISCARDED : ASIDE_REPLACED,
			      ASIDE_ALL_PARTITIONS, &item);

	if (rc < 0)
		return rc;
	if (in->lacks_entries && o->has_replicas) /* they may have lost the entries too */
		rc = aside_protect(&item);
	if (rc == OK)
		rc = fill_item(o->dir, &item, problem);
	if (rc == OK)
		log_at(in->has_doubtful_files ? LOG_LEVEL_WARN : LOG_LEVEL_ERROR,
		       "the data directory is damaged; its files are kept aside",
		       LOG_SPAN("why", problem), LOG_STR("path", item.path), LOG_END);
	else
		(void)aside_remove(&item);
	return rc;
}

/* ---- replacing ---- */

/* The directory stays, because it may be a mount point or a symbolic link. CURRENT is deleted
 * first, so that the next start does not take the remainder for a store. */
static int empty_store(const char *dir)
{
	g_autofree char *state = g_build_filename(dir, "state", NULL);
	g_autofree char *current = g_build_filename(state, "CURRENT", NULL);
	g_autofree char *rebuilt = g_build_filename(state, ROCKS_REBUILT_FILE, NULL);
	int rc = rocks_dirs_mend(state);

	if (rc == OK)
		rc = file_make_dir(state);
	if (rc == OK)
		rc = unlink(current) < 0 && errno != ENOENT ? file_error() : file_sync_dir(state);
	if (rc < 0)
		return rc;
	GDir *listing = g_dir_open(state, 0, NULL);

	if (listing == NULL)
		return ERR_IO;
	for (const char *name; rc == OK && (name = g_dir_read_name(listing)) != NULL;) {
		g_autofree char *path = g_build_filename(state, name, NULL);

		if (unlink(path) < 0 && errno != EISDIR)
			rc = file_error();
	}
	g_dir_close(listing);
	return rc < 0 ? rc : file_replace(rebuilt, "", 0);
}

/* The search index and the scrubber's record describe a store that the node no longer has. */
static void forget_derived_data(const char *dir)
{
	g_autofree char *words = g_build_filename(dir, "words", NULL);
	g_autofree char *scrub = g_build_filename(dir, "scrub", NULL);

	text_index_remove(words);
	(void)unlink(scrub);
}

static int prepare(const struct db_options *o, const struct db_identity *id,
		   const struct inspection *in, bool replaces)
{
	g_autofree char *marks = g_build_filename(o->dir, "marks", NULL);
	struct span problem = buf_span(&in->problem);
	int rc = OK;

	assert(problem.bytes > 0);
	if (replaces || in->has_doubtful_files || !is_kept_already(o->dir, problem))
		rc = keep_aside(o, in);
	if (rc < 0)
		return rc;
	CRASH_POINT("open.kept");
	if (in->has_bad_marks)
		rc = marks_renew(marks, id->partitions); /* SG3 */
	if (rc == OK && in->verdict != STATE_USABLE)
		forget_derived_data(o->dir);
	if (rc == OK && replaces)
		rc = empty_store(o->dir);
	if (rc == OK && replaces)
		CRASH_POINT("open.emptied");
	return rc;
}

/* ---- deciding ---- */

static bool must_refuse(const struct db_options *o, const struct inspection *in)
{
	if (in->verdict == STATE_USABLE || in->verdict == STATE_NEW)
		return in->has_bad_marks && !o->tolerates_damage;
	return in->verdict == STATE_UNREADABLE || (!o->has_replicas && !o->accepts_loss);
}

static void explain_refusal(const struct inspection *in, struct buf *why)
{
	buf_put_span(why, buf_span(&in->problem));
	buf_puts(why, ". Nothing was changed. Mount or put back what is missing or damaged, or "
		      "restore the server from a backup");
	if (in->verdict == STATE_UNOPENABLE)
		buf_puts(why, ". With --accept-loss, the server starts with an empty store");
	else if (in->verdict == STATE_TOO_OLD || in->verdict == STATE_MISMATCHED)
		buf_puts(why, ". With --accept-loss, the server starts without the newer mail");
}

int safeguard_directory(const struct db_options *o, const struct db_identity *id,
			struct safeguard_result *ret, struct buf *why)
{
	struct inspection in;
	struct db_identity role = *id;

	role.clustered |= o->has_replicas; /* a standby is repaired like a cluster node */
	int rc = inspect_directory(o->dir, &role, &in, why);

	if (rc < 0)
		return rc;
	bool replaces = in.verdict == STATE_UNOPENABLE ||
			(in.verdict == STATE_MISMATCHED && o->has_replicas);

	if (must_refuse(o, &in)) {
		explain_refusal(&in, why);
		rc = ERR_CORRUPT;
	} else if (in.problem.bytes > 0 && (rc = prepare(o, id, &in, replaces)) < 0) {
		buf_put_span(why, buf_span(&in.problem));
		buf_printf(why, "; cannot keep the files aside: %s", err_name(rc));
	}
	if (rc == OK)
		*ret = (struct safeguard_result){
			.may_create_state = replaces || in.verdict == STATE_NEW, /* SG1 */
			.must_keep_bulk = in.lacks_entries && !o->has_replicas && !o->accepts_loss,
		};
	buf_free(&in.problem);
	return rc;
}
