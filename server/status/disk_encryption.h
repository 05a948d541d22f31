/* disk_encryption.h: finds out whether the kernel encrypts a file before it reaches a disk. It
 * needs no privileges and no device files. Thread: any; it may wait for the file system. */
#ifndef SERVER_STATUS_DISK_ENCRYPTION_H
#define SERVER_STATUS_DISK_ENCRYPTION_H

#include <stdbool.h>

enum disk_encryption { DISK_UNENCRYPTED, DISK_DM_CRYPT, DISK_FSCRYPT };

/* Returns "none", "dm-crypt" or "fscrypt". */
const char *disk_encryption_name(enum disk_encryption e);
/* Checks a file, a directory or a block device. For a path that does not exist, checks the
 * directory in which it would be created. Storage that cannot be verified counts as unencrypted. */
enum disk_encryption disk_encryption_of(const char *path);
/* Returns the first part of a data directory that is unencrypted, for g_free(), or NULL. */
char *disk_find_unencrypted(const char *data);
/* Returns whether all writes to a block device pass through dm-crypt. `device` is its directory in
 * sysfs, such as /sys/dev/block/253:0. */
bool disk_device_is_encrypted(const char *device);

#endif
