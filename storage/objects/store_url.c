#include "storage/objects/store_url.h"

#include <glib.h>
#include <string.h>

static const char *parse_directory(const char *path, struct store_url *ret)
{
	if (g_str_has_prefix(path, "//"))
		path += 2;
	if (path[0] != '/')
		return "has no absolute path; write file:/DIRECTORY";
	for (const char *p = path; *p != '\0'; p++)
		if (g_ascii_iscntrl(*p))
			return "contains a control character";
	*ret = (struct store_url){ .directory = g_canonicalize_filename(path, "/") };
	return NULL;
}

/* Restricts paths to characters that no server encodes differently when it checks a signature. */
static const char *path_flaw(const char *path)
{
	for (const char *p = path; *p != '\0'; p++) {
		if (!g_ascii_isalnum(*p) && strchr("/-_.", *p) == NULL)
			return "has a path with characters other than letters, digits and / - _ .";
		if (p[0] == '/' && (p[1] == '/' || p[1] == '.'))
			return "has a path segment that is empty or begins with a dot";
	}
	return NULL;
}

static const char *parse_bucket(GUri *uri, struct store_url *ret)
{
	const char *host = g_uri_get_host(uri), *path = g_uri_get_path(uri);
	const char *flaw = path_flaw(path);

	if (host == NULL || host[0] == '\0' || strchr(host, ' ') != NULL)
		return "has no valid host name";
	if (g_uri_get_query(uri) != NULL || g_uri_get_fragment(uri) != NULL)
		return "contains ? or #";
	if (flaw != NULL)
		return flaw;
	const char *rest = path[0] == '\0' ? path : strchrnul(path + 1, '/');
	char *bucket = g_strndup(path, rest - path > 1 ? (size_t)(rest - path) : 0);

	rest += rest[0] == '/';
	*ret = (struct store_url){
		.bucket = g_uri_join(G_URI_FLAGS_ENCODED, g_uri_get_scheme(uri), NULL, host,
				     g_uri_get_port(uri), bucket, NULL, NULL),
		.prefix = g_strconcat(
			rest, rest[0] == '\0' || g_str_has_suffix(rest, "/") ? "" : "/", NULL),
	};
	g_free(bucket);
	return NULL;
}

const char *store_url_parse(const char *text, struct store_url *ret)
{
	if (g_ascii_strncasecmp(text, "file:", 5) == 0)
		return parse_directory(text + 5, ret);
	if (g_ascii_strncasecmp(text, "s3:", 3) == 0)
		return "must name the provider's endpoint; write https://HOST/BUCKET";
	if (g_ascii_strncasecmp(text, "https://", 8) != 0 &&
	    g_ascii_strncasecmp(text, "http://", 7) != 0)
		return "does not begin with https://, http:// or file:";
	if (strchr(text, '@') != NULL)
		return "contains a user name or password; put the keys into the credentials file";
	GUri *uri = g_uri_parse(text, G_URI_FLAGS_ENCODED, NULL);

	if (uri == NULL)
		return "is not a valid URL";
	const char *flaw = parse_bucket(uri, ret);

	g_uri_unref(uri);
	return flaw;
}

void store_url_free(struct store_url *url)
{
	g_free(url->directory);
	g_free(url->bucket);
	g_free(url->prefix);
	*url = (struct store_url){ 0 };
}
