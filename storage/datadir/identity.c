/* identity.c: DIR/node, four lines of text:
 *	format 1
 *	cluster 1b4e28ba-2fa1-41d2-883f-0016d3cca427
 *	node 1
 *	partitions 256
 * Format 2 is that of a node that is one of several. The file may have a fifth line,
 *	protocol 6
 * and then programs of older protocols refuse it. Those before 6 refuse any fifth line. */
#include "storage/datadir/identity.h"

#include "storage/base/cluster_lineage.h"
#include "storage/base/err.h"
#include "storage/base/features.h"
#include "storage/base/file.h"
#include "storage/base/hex.h"
#include "storage/base/random.h"
#include "storage/datadir/identity_locks.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
	FORMAT_ALONE = 1,
	FORMAT_CLUSTERED = 2,
	TEXT_MAX_BYTES = 256,
	RANDOM_BYTES = 16,
};

/* A running node may raise the file's protocol while the scrubber repairs the file. */
static pthread_mutex_t file_lock = PTHREAD_MUTEX_INITIALIZER;
static unsigned raised_protocol; /* the highest one that this process has written */

/* RFC 4122, version 4. */
static void uuid_draw(char out[static 37])
{
	uint8_t r[RANDOM_BYTES];
	char hex[33];

	random_fill(r, sizeof(r));
	r[6] = (uint8_t)((r[6] & 0x0f) | 0x40);
	r[8] = (uint8_t)((r[8] & 0x3f) | 0x80);
	hex_write(hex, r, sizeof(r));
	snprintf(out, 37, "%.8s-%.4s-%.4s-%.4s-%.12s", hex, hex + 8, hex + 12, hex + 16, hex + 20);
}

static int text_read(const char *path, char *text, size_t size)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return errno == ENOENT ? ERR_NOT_FOUND : ERR_IO;
	ssize_t n = read(fd, text, size - 1);
	close(fd);
	if (n < 0)
		return ERR_IO;
	text[n] = '\0';
	return OK;
}

/* What follows the four lines. */
static bool is_rest_known(const char *rest)
{
	unsigned protocol;
	int end = 0;

	/* NOLINTNEXTLINE(cert-err34-c): the width bounds the number */
	if (sscanf(rest, " protocol %5u%n", &protocol, &end) == 1 && protocol > PROTOCOL_NEWEST)
		return false;
	return strspn(rest + end, "\n") == strlen(rest + end);
}

static int text_parse(const char *text, struct db_identity *ret)
{
	unsigned format;
	int end = 0;
	/* NOLINTNEXTLINE(cert-err34-c): the widths bound the numbers */
	int n = sscanf(text, "format %5u\ncluster %36s\nnode %9u\npartitions %5u%n", &format,
		       ret->cluster, &ret->node, &ret->partitions, &end);

	ret->clustered = n == 4 && format == FORMAT_CLUSTERED;
	if (n != 4 || (format != FORMAT_ALONE && !ret->clustered) || strlen(ret->cluster) != 36 ||
	    ret->node == 0 || ret->partitions == 0 || ret->partitions >= UINT16_MAX ||
	    !is_rest_known(text + end))
		return ERR_BAD_INPUT;
	return OK;
}

/* Returns 0 if the text has no such line. */
static unsigned protocol_in(const char *text)
{
	const char *line = strstr(text, "\nprotocol ");

	return line == NULL ? 0 : (unsigned)strtoul(line + strlen("\nprotocol "), NULL, 10);
}

static int write_with_protocol(const char *path, const struct db_identity *id, unsigned protocol)
{
	char text[TEXT_MAX_BYTES];
	int bytes = snprintf(text, sizeof(text), "format %d\ncluster %s\nnode %u\npartitions %u\n",
			     id->clustered ? FORMAT_CLUSTERED : FORMAT_ALONE, id->cluster, id->node,
			     id->partitions);

	if (protocol != 0)
		(void)snprintf(text + bytes, sizeof(text) - (size_t)bytes, "protocol %u\n",
			       protocol);
	int replaced = open(path, O_RDONLY | O_CLOEXEC);
	int rc = file_replace(path, text, strlen(text)), error = errno;

	identity_locks_watch(replaced);
	errno = error; /* for why_not() */
	return rc;
}

static int identity_write(const char *path, const struct db_identity *id)
{
	return write_with_protocol(path, id, 0);
}

static int identity_make(const char *path, struct db_identity *id)
{
	uuid_draw(id->cluster);
	id->node = 1;
	return identity_write(path, id);
}

static const char *why_not(int rc)
{
	return rc == ERR_BAD_INPUT
		       ? "not a node identity file in a format that this version supports"
	       : rc == ERR_NOT_FOUND ? "there is no node here"
				     : strerrordesc_np(errno);
}

int identity_open(const char *dir, unsigned partitions, struct db_identity *ret, struct buf *why)
{
	char path[PATH_MAX_BYTES];
	char text[TEXT_MAX_BYTES];
	struct db_identity id = { .partitions = partitions };
	uint8_t boot[RANDOM_BYTES];

	int rc = text_read(file_join(path, dir, "node"), text, sizeof(text));
	if (rc == OK)
		rc = text_parse(text, &id);
	else if (rc == ERR_NOT_FOUND && partitions > 0)
		rc = identity_make(path, &id);
	if (rc < 0) {
		buf_printf(why, "%s: %s", path, why_not(rc));
		return rc;
	}
	random_fill(boot, sizeof(boot));
	hex_write(id.boot, boot, sizeof(boot));
	*ret = id;
	return OK;
}

int identity_refuse_older(const char *dir, enum feature f, struct buf *why)
{
	char path[PATH_MAX_BYTES];
	char text[TEXT_MAX_BYTES];
	struct db_identity id = { 0 };

	pthread_mutex_lock(&file_lock);
	int rc = text_read(file_join(path, dir, "node"), text, sizeof(text));

	if (rc == OK)
		rc = text_parse(text, &id);
	if (rc == OK && protocol_in(text) < (unsigned)f)
		rc = write_with_protocol(path, &id, (unsigned)f);
	if (rc == OK)
		raised_protocol = MAX(raised_protocol, (unsigned)f);
	else
		buf_printf(why, "%s: %s", path, why_not(rc));
	pthread_mutex_unlock(&file_lock);
	return rc;
}

bool identity_refuses_older(const char *dir, enum feature f)
{
	char path[PATH_MAX_BYTES];
	char text[TEXT_MAX_BYTES];

	return text_read(file_join(path, dir, "node"), text, sizeof(text)) == OK &&
	       protocol_has(protocol_in(text), f);
}

/* ---- damage ---- */

bool identity_is_damaged(const char *dir, const struct db_identity *id, unsigned *protocol)
{
	char path[PATH_MAX_BYTES];
	char text[TEXT_MAX_BYTES];
	struct db_identity found = { 0 };
	int rc = text_read(file_join(path, dir, "node"), text, sizeof(text));

	if (rc < 0)
		return rc == ERR_NOT_FOUND || errno == EIO;
	if (text_parse(text, &found) < 0 || strcmp(found.cluster, id->cluster) != 0 ||
	    found.node != id->node || found.partitions != id->partitions ||
	    found.clustered != id->clustered || protocol_in(text) < *protocol)
		return true;
	*protocol = protocol_in(text);
	return false;
}

bool identity_salvage(const char *dir, struct db_identity *ret, unsigned *ret_protocol,
		      bool *ret_is_new)
{
	enum { FORMAT_OFFSET = sizeof("format ") - 1 };
	char path[PATH_MAX_BYTES];
	char text[TEXT_MAX_BYTES] = "";
	struct db_identity id = { .node = 1, .partitions = ret->partitions };

	if (text_read(file_join(path, dir, "node"), text, sizeof(text)) < 0)
		return false;
	const char *last = strstr(text, "\npartitions ");
	const char *rest = last == NULL ? NULL : strchr(last + 1, '\n');

	/* Another format or an unknown line may be a newer release's guard against a downgrade. */
	if (strtoul(text + FORMAT_OFFSET, NULL, 10) > FORMAT_ALONE ||
	    protocol_in(text) > PROTOCOL_NEWEST || (rest != NULL && !is_rest_known(rest)))
		return false;
	*ret_is_new = true;
	for (const char *at = text; *ret_is_new && *at != '\0'; at++) {
		(void)g_strlcpy(id.cluster, at, sizeof(id.cluster));
		*ret_is_new = !g_uuid_string_is_valid(id.cluster);
	}
	if (*ret_is_new)
		uuid_draw(id.cluster);
	*ret = id;
	*ret_protocol = protocol_in(text);
	return true;
}

int identity_repair(const char *dir, const struct db_identity *id, unsigned protocol)
{
	char path[PATH_MAX_BYTES];

	pthread_mutex_lock(&file_lock);
	int rc = write_with_protocol(file_join(path, dir, "node"), id,
				     MAX(protocol, raised_protocol));

	pthread_mutex_unlock(&file_lock);
	return rc;
}

/* ---- what it ran as ---- */

/* Lines of 32 digits: the one that the coordinator knows, then the others, the newest last. An
 * empty text: it never ran. */
static int boots_read(const char *dir, char path[static PATH_MAX_BYTES],
		      char text[static BOOTS_MAX_BYTES])
{
	text[0] = '\0';
	int rc = text_read(file_join(path, dir, "boots"), text, BOOTS_MAX_BYTES);

	return rc == ERR_NOT_FOUND ? OK : rc;
}

int identity_begin(const char *dir, const char *boot)
{
	char path[PATH_MAX_BYTES];
	char text[BOOTS_MAX_BYTES];
	int rc = boots_read(dir, path, text);

	assert(strlen(boot) == BOOT_BYTES - 1);
	if (rc < 0)
		return rc;
	size_t bytes = strlen(text) / BOOT_BYTES * BOOT_BYTES;
	if (bytes == BOOTS_KEPT * BOOT_BYTES) {
		bytes -= BOOT_BYTES; /* of the second: the first stands in the coordinator */
		memmove(text + BOOT_BYTES, text + 2 * BOOT_BYTES, bytes - BOOT_BYTES);
	}
	snprintf(text + bytes, BOOT_BYTES + 1, "%s\n", boot);
	return file_replace(path, text, strlen(text));
}

int identity_registered(const char *dir, const char *boot)
{
	char path[PATH_MAX_BYTES];
	char text[BOOTS_MAX_BYTES], before[BOOT_BYTES];
	int rc = boots_read(dir, path, text);
	char *at = rc == OK ? strstr(text, boot) : NULL;

	if (at == NULL || at == text)
		return rc;
	/* A damaged file may have no whole line to move. */
	if ((at - text) % BOOT_BYTES != 0 || strlen(at) < BOOT_BYTES)
		return OK;
	memcpy(before, text, BOOT_BYTES); /* changes places with this one, the newest */
	memcpy(text, at, BOOT_BYTES);
	memcpy(at, before, BOOT_BYTES);
	return file_replace(path, text, strlen(text));
}

int identity_boots(const char *dir, char ret[static BOOTS_MAX_BYTES])
{
	char path[PATH_MAX_BYTES];

	return boots_read(dir, path, ret);
}

bool identity_ran_as(const char *dir, const char *boot)
{
	char text[BOOTS_MAX_BYTES];

	return identity_boots(dir, text) == OK && strlen(boot) == BOOT_BYTES - 1 &&
	       strstr(text, boot) != NULL;
}

/* ---- one of several ---- */

static bool is_same(const struct db_identity *a, const struct db_identity *b)
{
	return strcmp(a->cluster, b->cluster) == 0 && a->node == b->node &&
	       a->partitions == b->partitions && a->clustered && b->clustered;
}

/* There is an identity: OK if it is this one. */
static int compare(const char *path, const char *text, const struct db_identity *id,
		   struct buf *why)
{
	struct db_identity old = { 0 };
	int rc = text_parse(text, &old);

	if (rc < 0) {
		buf_printf(why, "%s: %s", path, why_not(rc));
		return rc;
	}
	if (is_same(&old, id))
		return OK;
	buf_printf(why, "%s: belongs to node %u of cluster %s, with %u partitions%s", path,
		   old.node, old.cluster, old.partitions,
		   old.clustered ? "" : ", created as a standalone node");
	return ERR_EXISTS;
}

bool identity_has_data(const char *dir)
{
	static const char *const kept[] = { "log", "state", "marks" };
	char path[PATH_MAX_BYTES];

	for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++)
		if (access(file_join(path, dir, kept[i]), F_OK) == 0)
			return true;
	return false;
}

static bool has_run_among_others(const char *dir)
{
	char path[PATH_MAX_BYTES];

	return access(file_join(path, dir, "boots"), F_OK) == 0;
}

int identity_found(const char *dir, const struct db_identity *id, struct buf *why)
{
	char path[PATH_MAX_BYTES];
	char text[TEXT_MAX_BYTES];
	struct db_identity old = { 0 }, own = *id;

	if (has_run_among_others(dir)) {
		buf_printf(why,
			   "%s: this node was part of a cluster; if etcd has lost its data, "
			   "recover the cluster; if this is a backup, run --restored first",
			   dir);
		return ERR_EXISTS;
	}
	if (text_read(file_join(path, dir, "node"), text, sizeof(text)) != OK ||
	    text_parse(text, &old) != OK || old.clustered)
		return identity_join(dir, id, why);
	old.clustered = own.clustered = true;
	int rc = is_same(&old, &own) ? write_with_protocol(path, &own, protocol_in(text))
				     : ERR_EXISTS;
	if (rc == ERR_EXISTS)
		buf_printf(why, "%s: belongs to a standalone node (%u of %s, with %u partitions)",
			   path, old.node, old.cluster, old.partitions);
	else if (rc < 0)
		buf_printf(why, "%s: %s", path, why_not(rc));
	return rc;
}

int identity_join(const char *dir, const struct db_identity *id, struct buf *why)
{
	char path[PATH_MAX_BYTES];
	char text[TEXT_MAX_BYTES];
	struct db_identity own = *id;
	int rc = text_read(file_join(path, dir, "node"), text, sizeof(text));

	own.clustered = true;
	if (rc == OK)
		return compare(path, text, &own, why);
	if (rc == ERR_NOT_FOUND && identity_has_data(dir)) {
		buf_printf(why,
			   "%s: the directory contains a node's data, but its identity (the file "
			   "`node`) is missing",
			   dir);
		return ERR_EXISTS; /* they are nobody's */
	}
	if (rc == ERR_NOT_FOUND)
		rc = OK;
	if (rc == OK)
		rc = file_make_dir(dir);
	if (rc == OK)
		rc = identity_write(path, &own);
	if (rc < 0)
		buf_printf(why, "%s: %s", path, why_not(rc));
	return rc;
}

int identity_leave(const char *dir, const struct db_identity *id, struct buf *why)
{
	/* What speaks of them. */
	static const char *const others[] = { "addresses", "boots", "etcd", "nodes", "verified" };
	struct db_identity own = *id;
	size_t lineage = cluster_lineage_offset(id->cluster);
	char path[PATH_MAX_BYTES];
	char text[TEXT_MAX_BYTES];

	own.clustered = false;
	own.node = 1;
	uuid_draw(own.cluster);
	memcpy(own.cluster + lineage, id->cluster + lineage, sizeof(own.cluster) - lineage);
	int rc = text_read(file_join(path, dir, "node"), text, sizeof(text));

	if (rc == OK || rc == ERR_NOT_FOUND) /* the data, if there is any, keeps its formats */
		rc = write_with_protocol(path, &own, rc == OK ? protocol_in(text) : 0);
	if (rc < 0)
		buf_printf(why, "%s: %s", path, why_not(rc));
	for (size_t i = 0; rc == OK && i < sizeof(others) / sizeof(others[0]); i++)
		(void)unlink(file_join(path, dir, others[i]));
	return rc;
}
