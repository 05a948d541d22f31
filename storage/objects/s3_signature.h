/* s3_signature.h: AWS Signature Version 4. libcurl signs too, but with any time other than the
 * system's, its version 7.88 sends X-Amz-Date twice, which invalidates the signature. Pure. */
#ifndef STORAGE_OBJECTS_S3_SIGNATURE_H
#define STORAGE_OBJECTS_S3_SIGNATURE_H

#include "storage/objects/s3_credentials.h"

struct s3_signed_request {
	const char *method;
	const char *url;  /* has a path; its query is sorted and percent-encoded */
	struct span body; /* of a PUT */
	int64_t seconds;  /* since 1970, by the store's clock */
};

/* Returns the header lines that authenticate the request, for g_strfreev(). */
char **s3_signature_headers(const struct s3_credentials *c, const char *region,
			    const struct s3_signed_request *r);

#endif
