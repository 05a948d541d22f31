#include "replication/partition/disk_news.h"

#include "replication/partition/disk_probe.h"
#include "replication/partition/shared.h"
#include "storage/base/logfmt.h"
#include "storage/indexer/indexer.h"
#include "storage/kv/room.h"
#include "storage/state/flusher.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum disk_state { DISK_FINE, DISK_SHORT, DISK_FULL };

static enum disk_state state_of(const struct node *n)
{
	if (log_is_full(n->db->log))
		return DISK_FULL;
	return db_is_short(n->db) ? DISK_SHORT : DISK_FINE;
}

/* Where the file system of `dir` is mounted: as far up as it is the same. */
static void mount_of(const char *dir, char ret[static PATH_MAX])
{
	struct stat own, above;
	char up[PATH_MAX];

	if (realpath(dir, ret) == NULL || stat(ret, &own) < 0) {
		(void)snprintf(ret, PATH_MAX, "%s", dir);
		return;
	}
	while (strcmp(ret, "/") != 0) {
		(void)snprintf(up, sizeof(up), "%s", ret);
		char *slash = strrchr(up, '/');

		slash[slash == up ? 1 : 0] = '\0';
		if (stat(up, &above) < 0 || above.st_dev != own.st_dev)
			return;
		memcpy(ret, up, sizeof(up));
	}
}

static void tell_state(enum disk_state now, const struct node *n)
{
	static const char *const what[] = {
		[DISK_FINE] = "the disk has space again; accepting all changes",
		[DISK_SHORT] = "the disk is full or not writable; refusing new mail and most "
			       "changes until there is space; mail can be read and deleted",
		[DISK_FULL] = "the disk is full, and so is its reserve; refusing all changes until "
			      "there is space; mail can be read",
	};
	struct room_figures f;
	char mount[PATH_MAX];

	room_figures(n->db->room, &f);
	mount_of(n->options.db.dir, mount);
	if (now == DISK_FINE)
		log_info(what[now], LOG_STR("data", n->options.db.dir),
			 LOG_STR("filesystem", mount), LOG_U64("free_bytes", f.free_bytes));
	else
		log_error(what[now], LOG_STR("data", n->options.db.dir),
			  LOG_STR("filesystem", mount), LOG_U64("free_bytes", f.free_bytes),
			  LOG_U64("missing_bytes", f.missing_bytes),
			  LOG_U64("missing_files", f.missing_files));
}

static void tell_index(struct disk_news *d, const struct node *n)
{
	uint64_t given_up = n->db->indexer == NULL ? 0 : indexer_given_up(n->db->indexer);

	if (given_up > d->index_given_up)
		log_warn("removed the search index to make space; it is built again when there is "
			 "enough, and searches are slower until then",
			 LOG_STR("data", n->options.db.dir));
	d->index_given_up = given_up;
}

void disk_news_tick(struct disk_news *d, struct node *n)
{
	enum disk_state now = state_of(n);
	struct flusher_figures f;

	/* Between full and nearly full it may go to and fro: told is only what is worse, or the
	 * end. */
	if ((int)now > d->told || (now == DISK_FINE && d->told != DISK_FINE)) {
		tell_state(now, n);
		d->told = (int)now;
	}
	tell_index(d, n);
	flusher_figures(n->db->flusher, &f);
	if (f.reopened > d->reopened && kv_is_damaged(n->db->state_kv))
		log_error("a part of the message store cannot be read; the rest stays in service",
			  LOG_STR("data", n->options.db.dir),
			  LOG_STR("hint", n->peers == NULL ? "restore a backup on another disk"
							   : "`tidemark scrub` shows the repair"));
	else if (f.reopened > d->reopened)
		log_info("message store writable again after a disk error; no data was lost",
			 LOG_STR("data", n->options.db.dir));
	d->reopened = f.reopened;
	if (flusher_failed(n->db->flusher) < 0)
		node_disk_failed(n, flusher_failed(n->db->flusher));
}

const char *disk_trouble(const struct node *n)
{
	if (log_failed(n->db->log) < 0 || flusher_failed(n->db->flusher) < 0)
		return "the disk failed";
	bool is_writable =
		state_of(n) == DISK_FINE && disk_probe_health(n->disk_probe) != DISK_UNWRITABLE;

	return is_writable ? NULL : "the disk is full or not writable";
}
