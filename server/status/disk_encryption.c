#include "server/status/disk_encryption.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <linux/btrfs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

enum { DEVICE_LEVELS_MAX = 16 };

const char *disk_encryption_name(enum disk_encryption e)
{
	return e == DISK_DM_CRYPT ? "dm-crypt" : e == DISK_FSCRYPT ? "fscrypt" : "none";
}

/* ---- block devices ---- */

/* cryptsetup also names the devices of dm-verity and dm-integrity CRYPT-..., which do not
 * encrypt. */
static bool is_dm_crypt(const char *device)
{
	static const char *const kinds[] = { "CRYPT-LUKS", "CRYPT-PLAIN-", "CRYPT-LOOPAES-",
					     "CRYPT-TCRYPT-", "CRYPT-BITLK-" };
	char *file = g_build_filename(device, "dm", "uuid", NULL), *uuid = NULL;
	bool is_crypt = false;

	if (g_file_get_contents(file, &uuid, NULL, NULL))
		for (size_t i = 0; i < G_N_ELEMENTS(kinds); i++)
			is_crypt = is_crypt || g_str_has_prefix(uuid, kinds[i]);
	g_free(uuid);
	g_free(file);
	return is_crypt;
}

static bool is_encrypted_at(const char *device, unsigned level);

/* Returns whether the directory lists at least one device, and only encrypted ones. */
static bool are_all_encrypted(const char *directory, unsigned level)
{
	GDir *list = g_dir_open(directory, 0, NULL);
	const char *name = list == NULL ? NULL : g_dir_read_name(list);
	bool are_all = name != NULL;

	for (; are_all && name != NULL; name = g_dir_read_name(list)) {
		char *device = g_build_filename(directory, name, NULL);

		are_all = is_encrypted_at(device, level + 1);
		g_free(device);
	}
	if (list != NULL)
		g_dir_close(list);
	return are_all;
}

/* LVM and RAID list the devices below them in `slaves`. A partition is a subdirectory of its
 * disk. */
static bool is_encrypted_at(const char *device, unsigned level)
{
	if (level > DEVICE_LEVELS_MAX)
		return false;
	if (is_dm_crypt(device))
		return true;
	char *number = g_build_filename(device, "partition", NULL);
	bool is_partition = g_file_test(number, G_FILE_TEST_EXISTS);
	char *below = g_build_filename(device, is_partition ? ".." : "slaves", NULL);
	bool is_encrypted =
		is_partition ? is_encrypted_at(below, level + 1) : are_all_encrypted(below, level);

	g_free(below);
	g_free(number);
	return is_encrypted;
}

bool disk_device_is_encrypted(const char *device)
{
	return is_encrypted_at(device, 0);
}

/* The files of Btrfs have a device number that belongs to no block device. */
static bool is_on_encrypted_btrfs(const char *path)
{
	struct btrfs_ioctl_fs_info_args info = { 0 };
	struct statfs fs;
	int fd = statfs(path, &fs) == 0 && (unsigned long)fs.f_type == BTRFS_SUPER_MAGIC
			 ? open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
			 : -1;

	if (fd < 0)
		return false;
	bool is_encrypted = ioctl(fd, BTRFS_IOC_FS_INFO, &info) == 0;
	GString *devices = g_string_new("/sys/fs/btrfs/");

	for (size_t i = 0; i < sizeof(info.fsid); i++)
		g_string_append_printf(devices, "%s%02x",
				       i >= 4 && i <= 10 && i % 2 == 0 ? "-" : "", info.fsid[i]);
	is_encrypted =
		is_encrypted && are_all_encrypted(g_string_append(devices, "/devices")->str, 0);
	(void)g_string_free(devices, TRUE);
	(void)close(fd);
	return is_encrypted;
}

/* ---- paths ---- */

static enum disk_encryption encryption_of_existing(const char *path, const struct statx *st)
{
	bool is_device = S_ISBLK(st->stx_mode);

	if (!is_device && (st->stx_attributes & STATX_ATTR_ENCRYPTED) != 0)
		return DISK_FSCRYPT;
	char *device = g_strdup_printf("/sys/dev/block/%u:%u",
				       is_device ? st->stx_rdev_major : st->stx_dev_major,
				       is_device ? st->stx_rdev_minor : st->stx_dev_minor);
	bool is_encrypted =
		disk_device_is_encrypted(device) || (!is_device && is_on_encrypted_btrfs(path));

	g_free(device);
	return is_encrypted ? DISK_DM_CRYPT : DISK_UNENCRYPTED;
}

enum disk_encryption disk_encryption_of(const char *path)
{
	struct statx st;

	if (statx(AT_FDCWD, path, 0, STATX_TYPE, &st) == 0)
		return encryption_of_existing(path, &st);
	if (errno != ENOENT || g_file_test(path, G_FILE_TEST_IS_SYMLINK))
		return DISK_UNENCRYPTED;
	char *above = g_path_get_dirname(path);
	enum disk_encryption e =
		g_str_equal(above, path) ? DISK_UNENCRYPTED : disk_encryption_of(above);

	g_free(above);
	return e;
}

/* Each of the directories with mail may be a mount point or a link. */
char *disk_find_unencrypted(const char *data)
{
	static const char *const parts[] = { "", "log", "state", "bulk", "words" };

	for (size_t i = 0; i < G_N_ELEMENTS(parts); i++) {
		char *path = g_build_filename(data, parts[i], NULL);

		if (disk_encryption_of(path) == DISK_UNENCRYPTED)
			return path;
		g_free(path);
	}
	return NULL;
}
