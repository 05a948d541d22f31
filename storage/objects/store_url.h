/* store_url.h: the address of an object store, in one of these forms. Pure.
 *
 *	https://HOST[:PORT]/BUCKET[/PREFIX]   or http://
 *	https://BUCKET.HOST[/PREFIX]          parsed like the first form; see s3_store.c
 *	file:/DIRECTORY                       or file:///DIRECTORY; not percent-encoded */
#ifndef STORAGE_OBJECTS_STORE_URL_H
#define STORAGE_OBJECTS_STORE_URL_H

struct store_url {
	char *directory; /* NULL for S3, and the rest is NULL for a directory */
	char *bucket;    /* the bucket's URL, without a final / */
	char *prefix;    /* precedes every object's name; empty, or ends with / */
};

/* Returns NULL and fills *ret, or returns the end of a sentence that starts with the URL. */
const char *store_url_parse(const char *text, struct store_url *ret);
void store_url_free(struct store_url *url);

#endif
