/* fuzz_s3.c: any response of an S3 server, and any credentials file, is accepted or refused. An
 * accepted listing has only valid names below its prefix, and is not accepted without its end. */
#include "storage/base/err.h"
#include "storage/objects/s3_credentials.h"
#include "storage/objects/s3_xml.h"

#include <assert.h>
#include <glib.h>

static int parse_page(struct span xml)
{
	struct object_page page = { 0 };
	struct s3_listing listing = { .base = "base/", .prefix = "c/1/", .page = &page };
	int rc = s3_parse_listing(xml, &listing);
	const struct object_entry *entries = (const void *)page.entries.at;

	for (size_t i = 0; i < page.entries.bytes / sizeof(*entries); i++)
		assert(object_name_is_valid(span_str(entries[i].name)) &&
		       g_str_has_prefix(entries[i].name, listing.prefix));
	assert(rc != OK || page.next.bytes == 0 || listing.token.bytes == 0);
	buf_free(&page.entries);
	buf_free(&page.next);
	buf_free(&listing.token);
	return rc;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span bytes = span_of(data, size);
	struct s3_credentials credentials;
	struct s3_error error;
	struct buf text = { 0 };

	if (parse_page(bytes) == OK) {
		const char *end = memmem(data, size, "</ListBucketResult", 18);

		assert(end != NULL && parse_page(span_of(data, (size_t)(end - bytes.at))) != OK);
	}
	s3_parse_error(bytes, &error);
	(void)s3_parse_lifecycle(bytes, "base/c/", &text, &(struct store_rules){ 0 });
	if (s3_credentials_parse(bytes, "keys", &credentials, &text) == OK) {
		for (int i = 0; i < S3_KEYS; i++)
			assert(credentials.keys[i] == NULL
				       ? i == S3_SESSION_TOKEN || i == S3_PROXY
				       : strpbrk(credentials.keys[i], " \r\n") == NULL);
		s3_credentials_free(&credentials);
	}
	buf_free(&text);
	return 0;
}
