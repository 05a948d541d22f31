/* s3_store.h: the backend for a bucket of an S3 server. */
#ifndef STORAGE_OBJECTS_S3_STORE_H
#define STORAGE_OBJECTS_S3_STORE_H

#include "storage/objects/object_backend.h"
#include "storage/objects/store_url.h"

struct s3_store_options {
	const struct store_url *url;
	const char *region;      /* NULL: us-east-1 */
	const char *credentials; /* a file: s3_credentials.h */
	const char *ca;          /* a PEM file; NULL: the system's authorities */
};

/* Reads the credentials, but makes no request. If they cannot be read, appends the reason to `why`
 * and returns a backend whose requests all fail with that reason. */
struct object_backend *s3_store_new(const struct s3_store_options *o, struct buf *why);

#endif
