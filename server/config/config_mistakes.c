/* config_mistakes.c: what is said of a file that is not right: a line each, with its place. */
#include "server/config/config_private.h"
#include "server/config/config_text.h"
#include "storage/base/limits.h"

struct config_place config_place_of(struct config_reader *r, yaml_mark_t at)
{
	if (r->variable != NULL)
		return (struct config_place){ .variable = r->variable };
	if (at.index == MARK_OF_VARIABLE)
		return (struct config_place){ .variable =
						      config_variable_of(r, option_row(at.line)) };
	return (struct config_place){ (unsigned)at.line + 1, (unsigned)at.column + 1, NULL };
}

void config_put_place(struct buf *out, const char *file, struct config_place at)
{
	if (at.variable != NULL)
		buf_printf(out, "%s: ", at.variable);
	else if (file != NULL)
		buf_printf(out, "%s:%u:%u: ", file, at.line, at.column);
}

static void begin_error(struct config_reader *r, yaml_mark_t at)
{
	config_put_place(r->errors, r->name, config_place_of(r, at));
	r->error_count++;
}

static bool may_tell(const struct config_reader *r)
{
	return r->error_count < CONFIG_ERRORS_MAX;
}

/* What comes from a file may hold anything; a message is one line. */
static void clean(struct buf *errors, size_t from)
{
	for (size_t i = from; i < errors->bytes; i++) {
		unsigned char c = (unsigned char)errors->at[i];
		if (c < 0x20 || c == 0x7f)
			errors->at[i] = '?';
	}
}

void config_tell(struct config_reader *r, yaml_mark_t at, const char *path, const char *what)
{
	if (!may_tell(r))
		return;
	size_t from = r->errors->bytes;
	begin_error(r, at);
	if (path[0] != '\0')
		buf_printf(r->errors, "%s: ", path);
	buf_puts(r->errors, what);
	clean(r->errors, from);
	buf_putc(r->errors, '\n');
}

void config_tell_option(struct config_reader *r, yaml_mark_t at, const struct option *o,
			const char *what)
{
	struct buf line = { 0 };

	buf_printf(&line, "%s; allowed: ", what);
	option_put_allowed(o, &line);
	buf_putc(&line, '\0');
	config_tell(r, at, o->path, line.at);
	buf_free(&line);
}

void config_tell_doubt(struct config_reader *r, yaml_mark_t at, const struct option *o,
		       struct span text, const char *doubt)
{
	size_t from = r->doubts.bytes;

	config_put_place(&r->doubts, r->name, config_place_of(r, at));
	buf_printf(&r->doubts, "%s: \"%.*s\" %s", o->path, (int)text.bytes, text.at, doubt);
	clean(&r->doubts, from);
	buf_putc(&r->doubts, '\n');
}

void config_tell_unknown(struct config_reader *r, yaml_mark_t at, const char *group,
			 const char *path)
{
	const char *key = path + strlen(group) + (group[0] == '\0' ? 0 : 1);
	struct buf line = { 0 };

	buf_puts(&line, "unknown option; ");
	if (strchr(key, '.') != NULL)
		buf_puts(&line, "nest the keys instead of joining them with a dot, as in "
				"\"quota: {storage: 5G}\"; ");
	buf_puts(&line, "allowed: ");
	option_put_keys(group, &line);
	buf_putc(&line, '\0');
	config_tell(r, at, path, line.at);
	buf_free(&line);
}

bool config_tell_space(struct config_reader *r, size_t line)
{
	size_t column = 0;
	const char *what = text_odd_space(r->text, line, &column);

	if (what != NULL)
		config_tell(r, (yaml_mark_t){ .line = line, .column = column }, "", what);
	return what != NULL;
}

/* It names a place by line and column, or (bytes that are not UTF-8) by offset only. */
void config_tell_syntax(struct config_reader *r)
{
	yaml_mark_t at = r->yaml.problem_mark;
	struct buf line = { 0 };

	/* The line before may have been taken for the beginning of this one. */
	if (r->yaml.error != YAML_READER_ERROR &&
	    (config_tell_space(r, at.line) || (at.line > 0 && config_tell_space(r, at.line - 1))))
		return;
	if (r->yaml.error == YAML_READER_ERROR)
		text_place(r->text, r->yaml.problem_offset, &at.line, &at.column);
	if (r->yaml.error == YAML_READER_ERROR && strstr(r->yaml.problem, "control") == NULL)
		buf_puts(&line, "the file is not valid UTF-8; save it as UTF-8");
	else
		buf_printf(&line, "invalid YAML: %s%s%s",
			   r->yaml.problem == NULL ? "nested too deeply" : r->yaml.problem,
			   r->yaml.context == NULL ? "" : " ",
			   r->yaml.context == NULL ? "" : r->yaml.context);
	if (r->yaml.context != NULL && strstr(r->yaml.context, "alias") != NULL)
		buf_puts(&line, "; put a value that begins with * in quotes");
	buf_putc(&line, '\0');
	config_tell(r, at, "", line.at);
	buf_free(&line);
}
