/* s3_xml.h: parses the XML documents with which an S3 server answers. Pure. */
#ifndef STORAGE_OBJECTS_S3_XML_H
#define STORAGE_OBJECTS_S3_XML_H

#include "storage/objects/object_backend.h"

/* Receives each element when it ends. `path` is like "/Contents/Key", and "" for the root. */
typedef void s3_element_fn(void *data, const char *path, const char *text);
/* Returns true if `xml` is a whole document with this root. */
bool s3_walk_xml(struct span xml, const char *root, s3_element_fn *element, void *data);

struct s3_error {
	char code[64], message[160]; /* empty if the document has none */
};

void s3_parse_error(struct span xml, struct s3_error *ret);

struct s3_listing {
	const char *base;         /* the prefix of the store's URL, which names omit */
	const char *prefix;       /* the listed prefix, without `base` */
	struct object_page *page; /* receives the entries */
	struct buf token;         /* set if a truncated page has no key to continue after */
};

/* Returns ERR_BAD_INPUT unless `xml` is a whole page of a listing. */
int s3_parse_listing(struct span xml, struct s3_listing *listing);

/* Appends a line to `rules` for each enabled rule that may expire or archive the current objects
 * below `prefix`, and sets *ret to the worst. Returns ERR_BAD_INPUT unless `xml` is a lifecycle
 * configuration. */
int s3_parse_lifecycle(struct span xml, const char *prefix, struct buf *rules,
		       struct store_rules *ret);

#endif
