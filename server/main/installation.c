#include "server/main/installation.h"

#include "replication/standby/standby_files.h"
#include "storage/base/cluster_lineage.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/datadir/identity.h"
#include "storage/datadir/inspect.h"

#include <assert.h>
#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define UNFINISHED "unfinished"

/* All strings are empty if the record is missing or illegible. */
struct installation {
	char cluster[37], node[11], role[11];
};

static struct installation read_installation(const char *path)
{
	struct installation found = { 0 };
	FILE *f = g_file_test(path, G_FILE_TEST_IS_REGULAR) ? fopen(path, "re") : NULL;

	if (f == NULL)
		return found;
	if (fscanf(f, "cluster %36[0-9a-f-] node %10[0-9] role %10[a-z]", found.cluster, found.node,
		   found.role) != 3)
		found = (struct installation){ 0 };
	(void)fclose(f);
	return found;
}

static bool read_own_identity(const struct config *c, struct db_identity *ret)
{
	struct buf unused = { 0 };
	int rc = identity_open(c->data, 0, ret, &unused);

	buf_free(&unused);
	return rc == OK;
}

/* ---- checks ---- */

int installation_check_restore(const struct config *c, struct buf *why)
{
	char path[PATH_MAX];

	if (access(file_join(path, c->data, UNFINISHED), F_OK) != 0)
		return OK;
	buf_printf(why,
		   "%s belongs to a restore that has not finished. Wait for it, or repeat "
		   "`tidemark restore --to %s`",
		   path, c->data);
	if (access(file_join(path, c->data, "node"), F_OK) == 0)
		buf_puts(why, ". To use the other data in the directory, delete " UNFINISHED
			      "/ instead");
	return ERR_DENIED;
}

/* IR4. A damaged record is not text, is very short, or still has its first or its last key. */
static bool is_foreign_text(const char *path)
{
	enum { MIN_BYTES = 32 };
	char text[256] = { 0 };
	FILE *f = fopen(path, "re");

	if (f == NULL)
		return false;
	size_t bytes = fread(text, 1, sizeof(text) - 1, f);
	const char *valid_end;

	(void)fclose(f);
	(void)g_utf8_validate_len(text, bytes, &valid_end);
	return valid_end - text >= MIN_BYTES && !g_str_has_prefix(text, "cluster ") &&
	       strstr(text, "\nrole ") == NULL;
}

int installation_check_place(const struct config *c, struct buf *why)
{
	const char *path = c->installation_record;
	struct stat st;

	if (path == NULL)
		return OK;
	g_autofree char *dir = g_path_get_dirname(path);

	if (access(dir, W_OK) != 0)
		buf_printf(why, "cannot write the installation record in %s: %s", dir,
			   g_strerror(errno));
	else if (stat(path, &st) == 0 && !S_ISREG(st.st_mode))
		buf_printf(why, "the installation record %s is not a regular file", path);
	else if (is_foreign_text(path))
		buf_printf(
			why,
			"%s is not an installation record; correct the option, or delete the file",
			path);
	else
		return OK;
	return ERR_DENIED;
}

static void explain_empty_directory(const struct config *c, struct buf *why)
{
	const struct installation was = read_installation(c->installation_record);
	const char *remedy = "restore a backup with `tidemark restore --to`";

	if (g_str_equal(was.role, "standby"))
		remedy = "copy the main site again with `tidemark node join --standby`";
	else if (g_str_equal(was.role, "cluster") && c->cluster.initial_peers.count == 0)
		remedy = "join the cluster again with `tidemark node join`";
	buf_printf(why, "%s is empty, but %s records an installation", c->data,
		   c->installation_record);
	if (was.role[0] != '\0')
		buf_printf(why, " (%s node %s of %.8s)", was.role, was.node, was.cluster);
	buf_printf(why,
		   ". Mount the disk, or %s. To start without any mail, run `tidemarkd --config "
		   "FILE --forget-installation`",
		   remedy);
}

/* A join leaves a directory without data, which the node then fills from the other replicas. */
static bool has_joined(const struct config *c)
{
	struct db_identity id;

	return standby_files_exist(c->data) || (read_own_identity(c, &id) && id.clustered);
}

int installation_check_empty(const struct config *c, struct buf *why)
{
	struct stat st;

	if (c->installation_record == NULL || !inspect_is_empty(c->data) || has_joined(c))
		return OK;
	/* If the record's directory is missing, its disk may be missing too. */
	if (lstat(c->installation_record, &st) == 0 ? S_ISDIR(st.st_mode) : errno == ENOENT)
		return installation_check_place(c, why);
	explain_empty_directory(c, why); /* IR1 */
	return ERR_DENIED;
}

int installation_check_start(const struct config *c, struct buf *why)
{
	g_autofree char *name = g_path_get_basename(c->data);

	if (g_str_equal(name, UNFINISHED)) {
		buf_printf(
			why,
			"%s belongs to a restore that has not finished. Repeat `tidemark restore "
			"--to`, and use the directory above it",
			c->data);
		return ERR_DENIED;
	}
	int rc = installation_check_restore(c, why);
	/* cluster_await_identity() lets such a node join a cluster, but not create one. */
	bool may_rejoin = c->cluster.initial_peers.count > 0 && !identity_has_data(c->data);

	return rc != OK || may_rejoin ? rc : installation_check_empty(c, why);
}

/* ---- changes ---- */

static void write_installation(const struct config *c, const struct installation *now)
{
	g_autofree char *text = g_strdup_printf("cluster %s\nnode %s\nrole %s\n", now->cluster,
						now->node, now->role);
	struct buf why = { 0 };

	assert(c->installation_record != NULL);
	if (installation_check_place(c, &why) == OK &&
	    file_replace(c->installation_record, text, strlen(text)) != OK)
		buf_printf(&why, "%s: %s", c->installation_record, g_strerror(errno));
	if (why.bytes > 0)
		log_error("cannot record the installation, so a missing disk may go unnoticed",
			  LOG_SPAN("why", buf_span(&why)));
	buf_free(&why);
}

void installation_update(const struct config *c)
{
	struct installation now = { 0 };
	struct db_identity id;

	if (c->installation_record == NULL || !read_own_identity(c, &id))
		return;
	const struct installation was = read_installation(c->installation_record);
	const char *role = id.clustered ? "cluster" : "standalone";

	(void)g_strlcpy(now.cluster, id.cluster, sizeof(now.cluster));
	(void)g_snprintf(now.node, sizeof(now.node), "%u", id.node);
	(void)g_strlcpy(now.role, standby_files_exist(c->data) ? "standby" : role,
			sizeof(now.role));
	if (was.cluster[0] != '\0' &&
	    !g_str_has_suffix(was.cluster, now.cluster + cluster_lineage_offset(now.cluster)))
		log_warn("the data directory belongs to another installation than before",
			 LOG_STR("before", was.cluster), LOG_STR("now", now.cluster));
	if (memcmp(&was, &now, sizeof(now)) != 0)
		write_installation(c, &now);
}

int installation_forget(const struct config *c, struct buf *why)
{
	if (c->installation_record == NULL) {
		buf_puts(why, "the option installation-record is not set");
		return ERR_BAD_INPUT;
	}
	g_autofree char *dir = g_path_get_dirname(c->installation_record);

	if (installation_check_place(c, why) != OK)
		return ERR_DENIED;
	if ((unlink(c->installation_record) == 0 || errno == ENOENT) && file_sync_dir(dir) == OK)
		return OK;
	buf_printf(why, "cannot delete %s: %s", c->installation_record, g_strerror(errno));
	return ERR_IO;
}
