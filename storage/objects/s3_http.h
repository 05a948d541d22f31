/* s3_http.h: signed HTTP requests to one S3 endpoint, over connections that are reused. It follows
 * no redirect, and takes neither credentials nor a proxy from the environment. Thread: any. */
#ifndef STORAGE_OBJECTS_S3_HTTP_H
#define STORAGE_OBJECTS_S3_HTTP_H

#include "storage/objects/object_backend.h"
#include "storage/objects/s3_credentials.h"

struct s3_http;

struct s3_response {
	long status;
	uint64_t retry_after_ms; /* 0 without Retry-After */
	bool is_skewed;  /* the request was refused, and Date shows that it had the wrong time */
	struct buf body; /* except for the object's bytes; the caller frees it */
};

/* Takes over *credentials. `ca` is a PEM file, or NULL for the system's authorities. */
struct s3_http *s3_http_new(const char *region, const char *ca, struct s3_credentials *credentials);
void s3_http_free(struct s3_http *h);

/* Sends the attempt's request to `url`, whose query must be sorted and percent-encoded. A GET
 * stores the object's bytes in a->to, and their number in a->call->received. Returns OK if a whole
 * response arrived, whatever its status, and otherwise fails the attempt. After a skewed response,
 * requests are signed with the store's time. */
int s3_http_request(struct s3_http *h, const char *url, struct object_attempt *a,
		    struct s3_response *response);

#endif
