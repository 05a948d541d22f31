/* config_print.c: the commented example, and what a configuration says. */
#include "server/config/config.h"
#include "server/config/option.h"

enum { EXAMPLE_WIDTH = 96 };

static const char *const equality_texts[] = {
	[EQUAL_NOTHING] = "",
	[EQUAL_VALUE] = "Must be the same on all nodes.",
	[EQUAL_PRESENCE] = "Must be set on all nodes or on none.",
	[EQUAL_SCRIPTS] = "The scripts must be the same on all nodes.",
};

/* "auth" of "auth.iterations", and "cold.test" of "cold.test.round"; empty for a key at the top. */
static struct span group_of(const struct option *o)
{
	const char *dot = strrchr(o->path, '.');

	return dot == NULL ? span_of(o->path, 0) : span_of(o->path, (size_t)(dot - o->path));
}

/* `text` as comment lines of at most EXAMPLE_WIDTH columns. */
static void put_comment(struct buf *out, const char *indent, const char *text)
{
	while (*text != '\0') {
		size_t room = EXAMPLE_WIDTH - strlen(indent) - 2;
		size_t n = strlen(text);
		if (n > room) {
			n = room;
			while (n > 0 && text[n] != ' ')
				n--;
		}
		buf_printf(out, "%s# %.*s\n", indent, (int)n, text);
		text += n;
		while (*text == ' ')
			text++;
	}
}

/* What stands before each line of an option. */
static const char *indent_of(const struct option *o)
{
	if (strchr(o->path, '.') == NULL)
		return "";
	if (strchr(o->path, '.') != strrchr(o->path, '.'))
		return "    ";
	return o->apart ? "#  " : "  ";
}

static void put_option(struct buf *out, const struct option *o, struct span group)
{
	const char *indent = indent_of(o);
	const char *key = group.bytes == 0 ? o->path : o->path + group.bytes + 1;
	const char *off = o->preset != NULL || o->required ? "" : "#";
	struct buf facts = { 0 };

	put_comment(out, indent, o->doc);
	put_comment(out, indent, equality_texts[o->equal]);
	buf_puts(&facts, "Allowed: ");
	option_put_allowed(o, &facts);
	buf_puts(&facts, o->required && o->reloadable ? ". Required. Applied on reload (SIGHUP)."
			 : o->required                ? ". Required."
			 : o->reloadable              ? ". Applied on reload (SIGHUP)."
						      : ".");
	buf_putc(&facts, '\0');
	put_comment(out, indent, facts.at);
	buf_free(&facts);
	buf_printf(out, "%s%s%s: %s\n\n", indent, off, key,
		   o->preset != NULL ? o->preset : o->example);
}

static void put_group(struct buf *out, const struct option *o, struct span group)
{
	const char *dot = memchr(group.at, '.', group.bytes);

	if (dot != NULL) { /* a nested group, which follows the other options of its parent */
		buf_printf(out, "  %.*s:\n", (int)(group.at + group.bytes - dot - 1), dot + 1);
		return;
	}
	if (o->apart)
		put_comment(out, "",
			    "Cluster settings. Uncomment this section to make the node part of a "
			    "cluster. Without this section, the node runs standalone.");
	buf_printf(out, "%s%.*s:\n", o->apart ? "#" : "", (int)group.bytes, group.at);
}

void config_print_example(struct buf *out)
{
	struct span last = { 0 };

	put_comment(out, "",
		    "The configuration of tidemarkd, in YAML: every option with its default and "
		    "the allowed values. Only `data` is required. Sizes take the units K, M, G, T "
		    "(powers of 1024), and durations take ms, s, m (minutes), h, d. Lists are "
		    "written as [a, b] or as a, b. `tidemarkd --config FILE --check` "
		    "validates a file. Environment variables override the file: "
		    "TIDEMARKD_LOG_LEVEL sets log.level, and so on.");
	buf_putc(out, '\n');
	for (size_t i = 0; i < option_count(); i++) {
		struct span group = group_of(option_row(i));
		if (group.bytes != 0 && !span_eq(group, last))
			put_group(out, option_row(i), group);
		last = group;
		put_option(out, option_row(i), group);
	}
}

void config_print(const struct config *c, struct buf *out)
{
	for (size_t i = 0; i < option_count(); i++) {
		buf_printf(out, "%s=", option_row(i)->path);
		option_put_value(option_row(i), c, out);
		buf_putc(out, '\n');
	}
}

size_t config_reload_check(const struct config *now, const struct config *next, struct buf *lines)
{
	size_t count = 0;

	for (size_t i = 0; i < option_count(); i++) {
		struct buf a = { 0 }, b = { 0 };
		if (!option_row(i)->reloadable) {
			option_put_value(option_row(i), now, &a);
			option_put_value(option_row(i), next, &b);
		}
		if (!span_eq(buf_span(&a), buf_span(&b))) {
			buf_printf(lines, "%s: changes only take effect after a restart\n",
				   option_row(i)->path);
			count++;
		}
		buf_free(&a);
		buf_free(&b);
	}
	return count;
}

void config_keep_started(const struct config *now, struct config *next)
{
	for (size_t i = 0; i < option_count(); i++)
		if (!option_row(i)->reloadable)
			memcpy(option_at(option_row(i), next), option_at_const(option_row(i), now),
			       option_bytes(option_row(i)));
	next->cluster.is_there = now->cluster.is_there;
}
