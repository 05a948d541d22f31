/* config_environment.c: options from environment variables, which override the file.
 *
 * The variable of cluster.min-insync is TIDEMARKD_CLUSTER_MIN_INSYNC. The prefix is not TIDEMARK_,
 * which the tools use, as does Kubernetes for the addresses of a service called tidemark. */
#include "server/config/config_private.h"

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

/* `names` has the variable of each option. The message omits the value, which may be a secret. */
static void read_variable(struct config_reader *r, const char *const *names, const char *value)
{
	size_t nearest = 0;

	/* Kubernetes sets NAME_PORT for each service, which can match an option. */
	if (g_str_has_suffix(r->variable, "_PORT") && g_str_has_prefix(value, "tcp://")) {
		buf_printf(&r->doubts, "%s is ignored; it is a service's address\n", r->variable);
		return;
	}
	for (size_t i = 0; i < option_count(); i++) {
		if (strcmp(names[i], r->variable) == 0) {
			config_read_variable(r, option_row(i), value);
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

		read_variable(r, names, unquote(g_strstrip(value)));
	}
	r->variable = NULL;
}
