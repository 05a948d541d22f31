#include "server/main/encryption.h"

#include "server/status/disk_encryption.h"
#include "storage/base/err.h"

#include <glib.h>
#include <stdio.h>
#include <stdlib.h>

int encryption_check(const struct config *c, struct buf *why)
{
	char *part =
		c->encryption == CONFIG_ENCRYPTION_REQUIRED ? disk_find_unencrypted(c->data) : NULL;

	if (part == NULL)
		return OK;
	buf_printf(
		why,
		"%s is neither on dm-crypt nor encrypted with fscrypt. Unlock and mount the "
		"encrypted disk, or set `encryption: external` if the storage encrypts by itself",
		part);
	g_free(part);
	return ERR_DENIED;
}

void encryption_metrics_register(struct metrics *m, const struct config *c)
{
	char *part =
		c->encryption == CONFIG_ENCRYPTION_EXTERNAL ? NULL : disk_find_unencrypted(c->data);

	gauge_set(metrics_gauge(m, "tidemark_disk_encrypted", NULL,
				"1 if the data directory is on dm-crypt or fscrypt, or if the "
				"option encryption is external."),
		  part == NULL);
	g_free(part);
}

int encryption_print(const char *path)
{
	(void)printf("%s\n", disk_encryption_name(disk_encryption_of(path)));
	return EXIT_SUCCESS;
}
