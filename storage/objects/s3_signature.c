#include "storage/objects/s3_signature.h"

#include "storage/base/hex.h"

#include <assert.h>
#include <glib.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <string.h>
#include <time.h>

#define SIGNATURE_ALGORITHM "AWS4-HMAC-SHA256"

enum { DIGEST_TEXT_BYTES = 2 * SHA256_DIGEST_LENGTH + 1 };

struct signed_headers {
	GPtrArray *lines;
	GString *canonical, *names;
};

/* Headers must be added in the order of their names. A NULL value adds nothing. */
static void add_header(struct signed_headers *h, const char *name, const char *value)
{
	if (value == NULL)
		return;
	g_ptr_array_add(h->lines, g_strconcat(name, ": ", value, NULL));
	g_string_append_printf(h->canonical, "%s:%s\n", name, value);
	g_string_append_printf(h->names, "%s%s", h->names->len > 0 ? ";" : "", name);
}

static void sha256_text(struct span data, char ret[static DIGEST_TEXT_BYTES])
{
	unsigned char digest[SHA256_DIGEST_LENGTH];

	(void)EVP_Digest(data.at, data.bytes, digest, NULL, EVP_sha256(), NULL);
	hex_write(ret, digest, sizeof(digest));
}

/* Some servers verify only the SHA-256 of an upload, and others only its MD5. */
static void add_content_md5(struct signed_headers *h, struct span body)
{
	unsigned char digest[EVP_MAX_MD_SIZE], text[2 * EVP_MAX_MD_SIZE];
	unsigned bytes = 0;

	if (EVP_Digest(body.at, body.bytes, digest, &bytes, EVP_md5(), NULL) != 1)
		return;
	(void)EVP_EncodeBlock(text, digest, (int)bytes);
	add_header(h, "content-md5", (const char *)text);
}

/* Omits the scheme's default port, as other clients do. Returns the URL's path and query. */
static const char *add_host(struct signed_headers *h, const char *url)
{
	const char *start = strstr(url, "://") + 3, *path = strchr(start, '/');

	assert(path != NULL);
	char *host = g_strndup(start, (size_t)(path - start));

	if (g_str_has_suffix(host, g_str_has_prefix(url, "https:") ? ":443" : ":80"))
		*strrchr(host, ':') = '\0';
	char *ascii = g_hostname_is_non_ascii(host) ? g_hostname_to_ascii(host) : NULL;

	add_header(h, "host", ascii != NULL ? ascii : host);
	g_free(ascii);
	g_free(host);
	return path;
}

/* Derives the key from the segments of `scope`, and signs `text` with it. */
static void sign_text(const char *secret, const char *scope, const char *text,
		      char ret[static DIGEST_TEXT_BYTES])
{
	char *first_key = g_strconcat("AWS4", secret, NULL);
	char **parts = g_strsplit(scope, "/", -1);
	unsigned char key[SHA256_DIGEST_LENGTH], next[SHA256_DIGEST_LENGTH];
	guint count = g_strv_length(parts);

	for (guint i = 0; i <= count; i++) {
		const char *part = i < count ? parts[i] : text;

		(void)HMAC(EVP_sha256(), i == 0 ? (const void *)first_key : key,
			   (int)(i == 0 ? strlen(first_key) : sizeof(key)),
			   (const unsigned char *)part, strlen(part), next, NULL);
		memcpy(key, next, sizeof(key));
	}
	hex_write(ret, key, sizeof(key));
	explicit_bzero(first_key, strlen(first_key));
	g_free(first_key);
	g_strfreev(parts);
}

char **s3_signature_headers(const struct s3_credentials *c, const char *region,
			    const struct s3_signed_request *r)
{
	struct signed_headers h = { g_ptr_array_new(), g_string_new(""), g_string_new("") };
	char date[32], digest[DIGEST_TEXT_BYTES];
	time_t seconds = (time_t)r->seconds;
	struct tm utc = { 0 };

	(void)gmtime_r(&seconds, &utc);
	(void)strftime(date, sizeof(date), "%Y%m%dT%H%M%SZ", &utc);
	sha256_text(r->body, digest);
	if (strcmp(r->method, "PUT") == 0)
		add_content_md5(&h, r->body);
	const char *path = add_host(&h, r->url), *query = strchrnul(path, '?');

	add_header(&h, "x-amz-content-sha256", digest);
	add_header(&h, "x-amz-date", date);
	add_header(&h, "x-amz-security-token", c->keys[S3_SESSION_TOKEN]);
	char *request =
		g_strdup_printf("%s\n%.*s\n%s\n%s\n%s\n%s", r->method, (int)(query - path), path,
				query + (query[0] == '?'), h.canonical->str, h.names->str, digest);
	char *scope = g_strdup_printf("%.8s/%s/s3/aws4_request", date, region);

	sha256_text(span_str(request), digest);
	char *text = g_strjoin("\n", SIGNATURE_ALGORITHM, date, scope, digest, NULL);

	sign_text(c->keys[S3_SECRET_KEY], scope, text, digest);
	g_ptr_array_add(h.lines,
			g_strdup_printf("Authorization: " SIGNATURE_ALGORITHM
					" Credential=%s/%s, SignedHeaders=%s, Signature=%s",
					c->keys[S3_ACCESS_KEY], scope, h.names->str, digest));
	g_ptr_array_add(h.lines, NULL);
	g_free(text);
	g_free(scope);
	g_free(request);
	g_string_free(h.canonical, true);
	g_string_free(h.names, true);
	return (char **)g_ptr_array_free(h.lines, false);
}
