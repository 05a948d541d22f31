/* config_environment.c: options from environment variables, which override the file.
 *
 * The variable of cluster.min-insync is TIDEMARKD_CLUSTER_MIN_INSYNC. The prefix is not TIDEMARK_,
 * which the tools use, as does Kubernetes for the addresses of a service called tidemark. */
#include "server/config/config_private.h"

#include <errno.h>
#include <glib.h>
#include <unistd.h>

#define PREFIX "TIDEMARKD_"

const char *config_variable_of(struct config_reader *r, const struct option *o)
{
	char name[sizeof(PREFIX) + PATH_MAX_BYTES];

	(void)g_snprintf(name, sizeof(name), PREFIX "%s", o->path);
	for (char *p = name; *p != '\0'; p++)
		*p = (char)(g_ascii_isalnum(*p) ? g_ascii_toupper(*p) : '_');
	return arena_strdup(&r->c->arena, span_str(name));
}

/* Returns the length of what remains without the common beginning and end. */
static size_t difference(const char *a, const char *b)
{
	size_t a_bytes = strlen(a), b_bytes = strlen(b), max = MIN(a_bytes, b_bytes);
	size_t head = 0, tail = 0;

	while (head < max && g_ascii_toupper(a[head]) == b[head])
		head++;
	while (head + tail < max && g_ascii_toupper(a[a_bytes - 1 - tail]) == b[b_bytes - 1 - tail])
		tail++;
	return MAX(a_bytes, b_bytes) - head - tail;
}

/* Two characters turn a short name into another word, such as LOOPS into LOGS. */
static bool is_misspelling(const char *variable, const char *name)
{
	return difference(variable, name) <= (strlen(name + strlen(PREFIX)) < 8 ? 1U : 2U);
}

/* Returns the last # that looks like the start of a comment, or NULL. In a list of words, "a# b"
 * would also turn the comment into values. */
static const char *last_comment(const struct option *o, const char *text)
{
	bool has_words = o->type == OPTION_STRINGS && !o->has_blanks;
	const char *found = NULL;
	bool follows_space = has_words;

	for (const char *p = text; *p != '\0'; p = g_utf8_next_char(p)) {
		if (*p == '#' && (follows_space || (has_words && g_ascii_isspace(p[1]))))
			found = p;
		follows_space = g_unichar_isspace(g_utf8_get_char(p));
	}
	return found;
}

/* YAML has comments and quotes of its own (config_read_variable()). */
static bool is_yaml(const struct option *o, const char *value)
{
	return o->type == OPTION_STORES || o->type == OPTION_CERTIFICATES ||
	       (o->type != OPTION_STRING && value[0] == '[' && g_str_has_suffix(value, "]"));
}

static bool is_prose(const struct option *o)
{
	return o->offset == offsetof(struct config, about.comment) ||
	       o->offset == offsetof(struct config, brand.name) ||
	       (o->type == OPTION_STRING && g_str_has_prefix(o->path, "quota-warnings."));
}

static bool takes_paths(const struct option *o)
{
	const char *sample = o->prefix != NULL ? o->prefix : o->example;

	return sample != NULL && sample[0] == '/';
}

/* Checks the path only up to its last component with a #, because the server may create the rest.
 * A user who cannot see the path, as with --print-config, gets the benefit of the doubt. */
static bool commented_path_exists(const struct option *o, struct span text)
{
	char *path = g_strndup(text.at, text.bytes);
	const char *comment = last_comment(o, path);
	bool exists = comment == NULL && path[0] != '#';

	if (comment != NULL) {
		path[(size_t)(comment - path) + strcspn(comment, "/")] = '\0';
		exists = access(path, F_OK) == 0 || errno == EACCES;
	}
	g_free(path);
	return exists;
}

static bool commented_paths_exist(const struct option *o, const char *value)
{
	struct span rest = span_str(value);
	bool exist = true;

	if (o->type == OPTION_STRING)
		return commented_path_exists(o, rest);
	while (exist && rest.bytes != 0)
		exist = commented_path_exists(o, option_next_value(o, &rest, false));
	return exist;
}

/* Podman, `docker run` and systemd pass a comment in an env file on as a part of the value. It is
 * never removed, because it may be the name of the directory that already has the mail. */
static void read_option(struct config_reader *r, const struct option *o, const char *raw,
			const char *value)
{
	yaml_mark_t at = { .index = MARK_OF_VARIABLE, .line = option_index(o) };

	if (!g_utf8_validate(raw, -1, NULL) || is_yaml(o, value) || last_comment(o, raw) == NULL) {
		config_read_variable(r, o, value);
	} else if (is_prose(o) || (takes_paths(o) && commented_paths_exist(o, value))) {
		config_tell_doubt(r, at, o, span_str(value),
				  "is used as it is, including the # and what follows it");
		config_read_variable(r, o, value);
	} else {
		r->seen[at.line] = at;
		config_tell(r, at, o->path,
			    "contains a comment with #, which would become part of the value; "
			    "put the comment on a line of its own");
	}
}

/* `names` has the variable of each option, and `raw` is the value with its spaces and quotes. The
 * message omits the value, which may be a secret. */
static void read_variable(struct config_reader *r, const char *const *names, const char *raw,
			  const char *value)
{
	size_t nearest = 0;

	/* Kubernetes sets NAME_PORT for each service, which can match an option. */
	if (g_str_has_suffix(r->variable, "_PORT") && g_str_has_prefix(value, "tcp://")) {
		buf_printf(&r->doubts, "%s is ignored; it is a service's address\n", r->variable);
		return;
	}
	for (size_t i = 0; i < option_count(); i++) {
		if (strcmp(names[i], r->variable) == 0) {
			read_option(r, option_row(i), raw, value);
			return;
		}
		if (difference(r->variable, names[i]) < difference(r->variable, names[nearest]))
			nearest = i;
	}
	if (!is_misspelling(r->variable, names[nearest])) {
		buf_printf(&r->doubts, "%s is ignored; there is no such option\n", r->variable);
		return;
	}
	char *what = g_strdup_printf("unknown option; the most similar one is %s", names[nearest]);

	config_tell(r, (yaml_mark_t){ 0 }, "", what);
	g_free(what);
}

/* The tools read TIDEMARK_LOOPS, and Kubernetes sets variables that end in _PORT. */
static void warn_of_wrong_prefix(struct config_reader *r, const char *name)
{
	char *wrong = g_strconcat("TIDEMARK_", name + strlen(PREFIX), NULL);

	if (g_getenv(wrong) != NULL && g_getenv(name) == NULL &&
	    strcmp(wrong, "TIDEMARK_LOOPS") != 0 && !g_str_has_suffix(wrong, "_PORT"))
		buf_printf(&r->doubts, "%s is ignored; the option's variable is %s\n", wrong, name);
	g_free(wrong);
}

/* Docker Compose removes the quotes in an env file, but Podman and `docker run` pass them on. */
static const char *unquote(char *value)
{
	bool opens = value[0] == '"' || value[0] == '\'';
	char *end = opens ? strchr(value + 1, value[0]) : NULL;

	if (end == NULL || end[1] != '\0')
		return value;
	*end = '\0';
	return value + 1;
}

void config_read_environment(struct config_reader *r)
{
	const char **names = arena_alloc(&r->c->arena, option_count() * sizeof(*names));

	for (size_t i = 0; i < option_count(); i++) {
		names[i] = config_variable_of(r, option_row(i));
		warn_of_wrong_prefix(r, names[i]);
	}
	for (char **entry = environ; *entry != NULL; entry++) {
		const char *equals = strchr(*entry, '=');

		if (equals == NULL || !g_str_has_prefix(*entry, PREFIX))
			continue;
		r->variable =
			arena_strdup(&r->c->arena, span_of(*entry, (size_t)(equals - *entry)));
		char *value = arena_strdup(&r->c->arena, span_str(equals + 1));

		read_variable(r, names, equals + 1, unquote(g_strstrip(value)));
	}
	r->variable = NULL;
}
