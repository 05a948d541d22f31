#include "storage/objects/s3_credentials.h"

#include "storage/base/err.h"

#include <errno.h>
#include <glib.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

enum { CREDENTIALS_MAX_BYTES = 64 * 1024 };

struct key_parser {
	struct s3_credentials found;
	const char *flaw;   /* the first one */
	unsigned flaw_line; /* 0: it concerns the whole file */
};

struct key_line {
	char *text;
	unsigned number;
};

static void wipe_text(char *text)
{
	if (text != NULL)
		explicit_bzero(text, strlen(text));
	g_free(text);
}

void s3_credentials_free(struct s3_credentials *c)
{
	for (int i = 0; i < S3_KEYS; i++)
		wipe_text(c->keys[i]);
	*c = (struct s3_credentials){ 0 };
}

/* Ignores case, punctuation and prefixes such as "export AWS_". Returns S3_KEYS for other names. */
static enum s3_key key_of_name(const char *name, size_t bytes)
{
	static const char *const prefixes[] = { "export", "set", "env", "aws", "s3" };
	static const char *const names[S3_KEYS][5] = {
		{ "accesskeyid", "accesskey", "keyid" },
		{ "secretaccesskey", "secretkey", "secret", "applicationkey" },
		{ "sessiontoken", "securitytoken" },
		{ "proxy" },
	};
	char letters[48] = "";
	const char *word = letters;

	for (size_t i = 0, n = 0; i < bytes && n + 1 < sizeof(letters); i++)
		if (g_ascii_isalnum(name[i]))
			letters[n++] = g_ascii_tolower(name[i]);
	for (size_t i = 0; i < G_N_ELEMENTS(prefixes); i++)
		word += g_str_has_prefix(word, prefixes[i]) ? strlen(prefixes[i]) : 0;
	for (enum s3_key key = 0; key < S3_KEYS; key++)
		if (g_strv_contains(names[key], word))
			return key;
	return S3_KEYS;
}

static void record_flaw(struct key_parser *p, unsigned line, const char *flaw)
{
	if (p->flaw != NULL)
		return;
	p->flaw = flaw;
	p->flaw_line = line;
}

static void set_key(struct key_parser *p, enum s3_key key, const char *value, unsigned line)
{
	if (key == S3_KEYS || value[0] == '\0')
		return;
	if (key == S3_PROXY && !g_str_has_prefix(value, "http://") &&
	    !g_str_has_prefix(value, "https://"))
		record_flaw(p, line, "the proxy is not a URL; write proxy = http://HOST:PORT");
	for (const char *c = value; *c != '\0'; c++)
		if (!g_ascii_isgraph(*c))
			record_flaw(p, line, "a key contains a space or a non-ASCII character");
	if (p->found.keys[key] == NULL)
		p->found.keys[key] = g_strdup(value);
	else if (strcmp(p->found.keys[key], value) != 0)
		record_flaw(p, line, "there is more than one set of keys; keep only this store's");
}

/* Removes the spaces and quotes around a value, and a comment after it, in place. */
static char *unquoted(char *value)
{
	g_strstrip(value);
	char *end = value[0] == '"' || value[0] == '\'' ? strchr(value + 1, value[0]) : NULL;

	if (end != NULL) {
		*end = '\0';
		return g_strstrip(value + 1);
	}
	for (char *c = value; *c != '\0'; c++)
		if (g_ascii_isspace(c[0]) && (c[1] == '#' || c[1] == ';'))
			c[1] = '\0';
	return g_strchomp(value);
}

/* Its depth is limited by the parser. */
static void read_json(struct key_parser *p, json_t *value)
{
	const char *name;
	json_t *member;

	for (size_t i = 0; i < json_array_size(value); i++)
		read_json(p, json_array_get(value, i));
	json_object_foreach (value, name, member) {
		if (json_is_string(member))
			set_key(p, key_of_name(name, strlen(name)), json_string_value(member), 0);
		else
			read_json(p, member);
	}
}

/* Returns false if the line is not NAME=VALUE or NAME: VALUE with the name of a key. */
static bool read_named_line(struct key_parser *p, struct key_line line)
{
	size_t bytes = strcspn(line.text, "=:");
	enum s3_key key = line.text[bytes] == '\0' ? S3_KEYS : key_of_name(line.text, bytes);

	if (key != S3_KEYS)
		set_key(p, key, unquoted(line.text + bytes + 1), line.number);
	return key != S3_KEYS;
}

/* Returns the columns of a table's header, for g_strfreev(), or NULL if the line is none. */
static char **table_columns(const char *line, char ret_delimiter[static 2])
{
	ret_delimiter[0] = line[strcspn(line, ",;\t")];
	if (ret_delimiter[0] == '\0')
		return NULL;
	char **names = g_strsplit(line, ret_delimiter, -1);
	unsigned keys = 0;

	for (size_t i = 0; names[i] != NULL; i++)
		keys += key_of_name(names[i], strlen(names[i])) != S3_KEYS;
	if (keys < 2)
		g_clear_pointer(&names, g_strfreev);
	return names;
}

/* Returns false unless the first line is the header of a table. */
static bool read_key_table(struct key_parser *p, const struct key_line *lines, size_t count)
{
	char delimiter[2] = "";
	char **names = table_columns(lines[0].text, delimiter);

	if (names == NULL)
		return false;
	for (size_t row = 1; row < count; row++) {
		char **values = g_strsplit(lines[row].text, delimiter, -1);

		for (size_t i = 0; names[i] != NULL && values[i] != NULL; i++)
			set_key(p, key_of_name(names[i], strlen(names[i])), unquoted(values[i]),
				lines[row].number);
		g_strfreev(values);
	}
	g_strfreev(names);
	return true;
}

static void read_pair(struct key_parser *p, struct key_line line)
{
	char *text = unquoted(line.text);
	size_t bytes = strcspn(text, ":, \t");

	if (text[bytes] == '\0' || memchr(text, '=', bytes) != NULL || text[bytes + 1] == '=')
		return;
	text[bytes] = '\0';
	set_key(p, S3_ACCESS_KEY, text, line.number);
	set_key(p, S3_SECRET_KEY, unquoted(text + bytes + 1), line.number);
}

static void read_lines(struct key_parser *p, const struct key_line *lines, size_t count)
{
	bool has_names = false;

	for (size_t i = 0; i < count; i++)
		if (read_key_table(p, lines + i, count - i))
			return;
	if (count == 1) {
		if (!read_named_line(p, lines[0]))
			read_pair(p, lines[0]);
		return;
	}
	for (size_t i = 0; i < count; i++)
		has_names |= read_named_line(p, lines[i]);
	if (has_names || count != 2 || strpbrk(lines[0].text, "=:") != NULL)
		return;
	set_key(p, S3_ACCESS_KEY, unquoted(lines[0].text), lines[0].number);
	set_key(p, S3_SECRET_KEY, unquoted(lines[1].text), lines[1].number);
}

/* Splits `text` in place. */
static void read_text_form(struct key_parser *p, char *text)
{
	GArray *lines = g_array_new(false, false, sizeof(struct key_line));

	for (unsigned number = 1; *text != '\0'; number++) {
		struct key_line line = { text, number };
		char *end = text + strcspn(text, "\r\n");

		text = end + (end[0] != '\0') + (end[0] == '\r' && end[1] == '\n');
		*end = '\0';
		g_strstrip(line.text);
		if (strchr("#;[`", line.text[0]) == NULL && strcmp(line.text, "---") != 0)
			g_array_append_val(lines, line);
	}
	read_lines(p, (const struct key_line *)(void *)lines->data, lines->len);
	g_array_unref(lines);
}

/* Returns a copy in UTF-8 in which the invisible characters that come with pasting are spaces, or
 * NULL if the bytes are not text. */
static char *plain_text(struct span text)
{
	static const char *const invisible[] = { "\xef\xbb\xbf", "\xc2\xa0", "\xe2\x80\x8b" };
	char *copy = NULL;

	if (text.bytes == 0)
		return g_strdup("");
	if (text.bytes >= 2 &&
	    (memcmp(text.at, "\xff\xfe", 2) == 0 || memcmp(text.at, "\xfe\xff", 2) == 0))
		copy = g_convert(text.at, (gssize)text.bytes, "UTF-8", "UTF-16", NULL, NULL, NULL);
	else if (memchr(text.at, '\0', text.bytes) == NULL)
		copy = g_strndup(text.at, text.bytes);
	for (size_t i = 0; copy != NULL && i < G_N_ELEMENTS(invisible); i++)
		for (char *at = copy; (at = strstr(at, invisible[i])) != NULL;)
			memset(at, ' ', strlen(invisible[i]));
	return copy;
}

int s3_credentials_parse(struct span text, const char *file, struct s3_credentials *ret,
			 struct buf *why)
{
	struct key_parser p = { 0 };
	char *copy = plain_text(text);
	size_t bytes = copy == NULL ? 0 : strlen(copy);
	json_error_t error;

	if (copy == NULL) {
		record_flaw(&p, 0, "the file is not text; save it as UTF-8");
	} else if (copy[strspn(copy, " \t\r\n")] == '{') {
		json_t *json = json_loads(copy, 0, &error);

		if (json == NULL)
			record_flaw(&p, (unsigned)MAX(error.line, 0), "invalid JSON");
		read_json(&p, json);
		json_decref(json);
	} else {
		read_text_form(&p, copy);
	}
	if (copy != NULL)
		explicit_bzero(copy, bytes);
	g_free(copy);
	if (p.found.keys[S3_ACCESS_KEY] == NULL)
		record_flaw(&p, 0, "no access key found; add a line aws_access_key_id = KEY");
	if (p.found.keys[S3_SECRET_KEY] == NULL)
		record_flaw(&p, 0, "no secret key found; add a line aws_secret_access_key = KEY");
	if (p.flaw == NULL) {
		*ret = p.found;
		return OK;
	}
	if (p.flaw_line == 0)
		buf_printf(why, "%s: %s", file, p.flaw);
	else
		buf_printf(why, "%s:%u: %s", file, p.flaw_line, p.flaw);
	s3_credentials_free(&p.found);
	return ERR_BAD_INPUT;
}

int s3_credentials_read(const char *file, struct s3_credentials *ret, struct buf *why)
{
	char *text = g_malloc(CREDENTIALS_MAX_BYTES);
	FILE *f = fopen(file, "re");
	size_t bytes = f == NULL ? 0 : fread(text, 1, CREDENTIALS_MAX_BYTES, f);
	int rc = ERR_BAD_INPUT;

	if (f == NULL || ferror(f) != 0)
		buf_printf(why, "%s: %s", file, g_strerror(errno));
	else if (bytes == CREDENTIALS_MAX_BYTES)
		buf_printf(why, "%s: the file is too large for credentials", file);
	else
		rc = s3_credentials_parse(span_of(text, bytes), file, ret, why);
	if (f != NULL)
		(void)fclose(f);
	explicit_bzero(text, bytes);
	g_free(text);
	return rc;
}
