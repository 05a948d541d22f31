/* s3_credentials.h: reads the keys of an S3 store in the forms that providers and S3 tools write:
 * NAME=VALUE or NAME: VALUE lines (AWS, s3cmd, rclone, shell variables), JSON, CSV with a header,
 * ACCESS:SECRET, or each key on a line of its own. The file may also name a proxy, whose URL can
 * contain a password. Thread: any. */
#ifndef STORAGE_OBJECTS_S3_CREDENTIALS_H
#define STORAGE_OBJECTS_S3_CREDENTIALS_H

#include "storage/base/buf.h"

enum s3_key { S3_ACCESS_KEY, S3_SECRET_KEY, S3_SESSION_TOKEN, S3_PROXY, S3_KEYS };

struct s3_credentials {
	char *keys[S3_KEYS]; /* only the session token and the proxy may be NULL */
};

/* Both return ERR_BAD_INPUT and append "FILE[:LINE]: reason" to `why`, which never has a key. */
int s3_credentials_read(const char *file, struct s3_credentials *ret, struct buf *why);
int s3_credentials_parse(struct span text, const char *file, struct s3_credentials *ret,
			 struct buf *why);
/* Wipes and frees the keys. */
void s3_credentials_free(struct s3_credentials *c);

#endif
