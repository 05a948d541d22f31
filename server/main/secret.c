#include "server/main/secret.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/random.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum { SECRET_BYTES = 32 };

static int path_of(const char *dir, char ret[static PATH_MAX])
{
	int n = snprintf(ret, PATH_MAX, "%s/secret", dir);

	return n < 0 || n >= PATH_MAX ? ERR_IO : OK;
}

static int make(const char *dir, uint8_t ret[32])
{
	random_fill(ret, SECRET_BYTES);
	return secret_keep(dir, ret);
}

int secret_load(const char *dir, uint8_t ret[32])
{
	char path[PATH_MAX];

	if (path_of(dir, path) < 0)
		return ERR_IO;
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? make(dir, ret) : ERR_IO;
	ssize_t bytes = read(fd, ret, SECRET_BYTES);
	close(fd);
	return bytes == SECRET_BYTES ? OK : make(dir, ret);
}

int secret_keep(const char *dir, const uint8_t secret[32])
{
	char path[PATH_MAX];

	return path_of(dir, path) < 0 ? ERR_IO : file_replace(path, secret, SECRET_BYTES);
}
