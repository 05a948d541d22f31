/* file.h: whole reads and writes at a place of a file, names that a power cut does not take back,
 * and files that are named by a number. OK, ERR_NO_SPACE or ERR_IO. Thread: any. */
#ifndef STORAGE_BASE_FILE_H
#define STORAGE_BASE_FILE_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* What errno says of a disk. One that is read-only for now is as good as a full one. */
int file_error(void);
/* What is behind the end of the file is zeros. */
int file_read(int fd, uint64_t offset, void *to, size_t bytes);
int file_write(int fd, uint64_t offset, const void *from, size_t bytes);
int file_sync(int fd);
/* The names in a directory. */
int file_sync_dir(const char *dir);
/* A directory for its owner alone; it may be there. */
int file_make_dir(const char *dir);

/* Writes DIR/NAME to `ret`, and returns that. If it does not fit, the result is a path that every
 * system call rejects with ENAMETOOLONG. */
const char *file_join(char ret[static PATH_MAX], const char *dir, const char *name);

/* The file is these bytes from now on, for its owner alone, and never half of them: they are
 * written beside it first, as PATH.new. */
int file_replace(const char *path, const void *from, size_t bytes);
/* A file that is synced, or a directory, gets another name. After an error it has either. */
int file_rename(const char *from, const char *to);
/* Each gets the other one's name; a crash may leave `a` as A.old, and nothing at A. After an error
 * all is as before. */
int file_exchange(const char *a, const char *b);

/* Copies a file and syncs the copy. The second form works like openat(). */
int file_copy(const char *from, const char *to);
int file_copy_at(int from_dir, const char *name, int to_dir, const char *new_name);
/* Deletes a file or a directory with its contents, without following links or syncing. It continues
 * after an error, and returns the first one. A path that does not exist is no error. */
int file_remove_tree(const char *path);

/* DIR/00000001SUFFIX, and which number a name in a directory has; false: it is another file's. */
void file_path(char ret[static PATH_MAX], const char *dir, uint32_t number, const char *suffix);
bool file_number(const char *name, const char *suffix, uint32_t *ret);

#endif
