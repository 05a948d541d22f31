/* config.c: libyaml's events against the table of options.
 *
 * One reader goes over the events once, holding the path of keys it is below. Every option first
 * gets the default that the example shows, and then the file is read. libcyaml is not used, because
 * it reported wrong line numbers.
 *
 *   CF1  a mistake costs one line and skips the value it is in; reading goes on, so that many
 *        mistakes are told at once. What libyaml can not parse ends it. */
#include "server/config/config.h"

#include "server/config/config_private.h"
#include "server/config/config_text.h"
#include "server/config/network.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <glib.h>
#include <stdio.h>
#include <unistd.h>
#include <yaml.h>

/* ---- events ---- */

/* A line that is indented with a tab goes on with the value before it, which nobody means. */
static void refuse_joined(struct config_reader *r)
{
	if (r->event.type != YAML_SCALAR_EVENT ||
	    r->event.data.scalar.style != YAML_PLAIN_SCALAR_STYLE)
		return;
	for (size_t i = r->event.start_mark.line + 1; i <= r->event.end_mark.line; i++)
		(void)config_tell_space(r, i);
}

/* Look at the next event; false if there is none any more. */
static bool peek(struct config_reader *r)
{
	if (r->has_event)
		return true;
	if (r->broken)
		return false;
	if (yaml_parser_parse(&r->yaml, &r->event) == 0) {
		r->broken = true;
		config_tell_syntax(r);
		return false;
	}
	r->has_event = true;
	refuse_joined(r);
	return true;
}

static void drop(struct config_reader *r)
{
	if (r->has_event)
		yaml_event_delete(&r->event);
	r->has_event = false;
}

static bool is(struct config_reader *r, yaml_event_type_t type)
{
	return peek(r) && r->event.type == type;
}

static yaml_mark_t mark(const struct config_reader *r)
{
	return r->event.start_mark;
}

/* Go over one node, whatever it is. */
static void skip(struct config_reader *r)
{
	size_t depth = 0;

	do {
		if (!peek(r))
			return;
		yaml_event_type_t t = r->event.type;
		if (t == YAML_MAPPING_START_EVENT || t == YAML_SEQUENCE_START_EVENT)
			depth++;
		if (t == YAML_MAPPING_END_EVENT || t == YAML_SEQUENCE_END_EVENT)
			depth--;
		drop(r);
	} while (depth > 0);
}

static struct span scalar(const struct config_reader *r)
{
	return span_of(r->event.data.scalar.value, r->event.data.scalar.length);
}

static bool is_plain(const struct config_reader *r)
{
	return r->event.data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
}

static bool is_null(struct config_reader *r)
{
	if (!is(r, YAML_SCALAR_EVENT) || !is_plain(r))
		return false;
	struct span s = scalar(r);
	return s.bytes == 0 || span_is(s, "~") || span_is(s, "null");
}

/* An alias can only be a star that should have been in quotes; tags change no meaning here. */
static bool is_odd(struct config_reader *r, const char *path)
{
	if (is(r, YAML_ALIAS_EVENT)) {
		config_tell(
			r, mark(r), path,
			"YAML aliases are not supported; put a value that begins with * in quotes");
		drop(r);
		return true;
	}
	return false;
}

/* ---- values ---- */

static void take_text(struct config_reader *r, const struct option *o, struct span text,
		      yaml_mark_t at)
{
	struct buf why = { 0 };

	if (option_take(o, text, at.index == MARK_OF_VARIABLE || is_plain(r), r->c, &why) < 0) {
		buf_putc(&why, '\0');
		config_tell_option(r, at, o, why.at);
	} else {
		const char *doubt = option_doubt(o, text, r->c);

		if (doubt != NULL)
			config_tell_doubt(r, at, o, text, doubt);
	}
	buf_free(&why);
}

static void take(struct config_reader *r, const struct option *o)
{
	take_text(r, o, scalar(r), mark(r));
	drop(r);
}

/* Adds the values in `text`, such as "a, b", to a list option. */
static void take_values(struct config_reader *r, const struct option *o, struct span text,
			yaml_mark_t at, bool is_item)
{
	struct span rest = o->has_blanks ? text : text_with_plain_spaces(&r->c->arena, text);
	struct span value = option_next_value(o, &rest, is_item);

	if (value.bytes == 0)
		take_text(r, o, value, at); /* reports the missing value */
	for (; value.bytes != 0; value = option_next_value(o, &rest, is_item))
		take_text(r, o, value, at);
}

static void take_certificate_field(struct config_reader *r, const struct option *o, const char **to,
				   struct config_place *at)
{
	if (peek(r))
		*at = config_place_of(r, mark(r));
	if (is(r, YAML_SCALAR_EVENT) && scalar(r).bytes != 0 && !is_null(r)) {
		*to = arena_strdup(&r->c->arena, scalar(r));
	} else if (peek(r)) {
		config_tell_option(r, mark(r), o, "is not a file name");
	}
	skip(r);
}

/* {certificate: FILE, key: FILE} */
static void take_certificate(struct config_reader *r, const struct option *o)
{
	struct config_certificate one = { 0 };
	yaml_mark_t at = mark(r);
	size_t before = r->error_count;

	drop(r);
	while (is(r, YAML_SCALAR_EVENT)) {
		bool cert = span_eq(scalar(r), span_str("certificate"));
		const char **to = cert ? &one.certificate : &one.key;
		if (!cert && !span_eq(scalar(r), span_str("key")))
			config_tell_option(r, mark(r), o, "has an unknown key");
		else if (*to != NULL)
			config_tell_option(r, mark(r), o, "has a duplicate key");
		drop(r);
		take_certificate_field(r, o, to, cert ? &one.certificate_at : &one.key_at);
	}
	if (is(r, YAML_MAPPING_END_EVENT))
		drop(r);
	if (one.certificate == NULL || one.key == NULL) {
		if (before == r->error_count && !r->broken)
			config_tell_option(r, at, o, "certificate or key is missing");
		return;
	}
	if (r->c->tls.certificate_count >= o->max) {
		config_tell_option(r, at, o, "exceeds the maximum number of values");
		return;
	}
	r->c->tls.certificates[r->c->tls.certificate_count++] = one;
}

static void take_certificates(struct config_reader *r, const struct option *o)
{
	bool list = is(r, YAML_SEQUENCE_START_EVENT);

	r->c->tls.certificates =
		arena_alloc(&r->c->arena, o->max * sizeof(*r->c->tls.certificates));
	r->c->tls.certificate_count = 0;
	if (list)
		drop(r);
	while (peek(r) && !(list && r->event.type == YAML_SEQUENCE_END_EVENT)) {
		if (r->event.type == YAML_MAPPING_START_EVENT) {
			take_certificate(r, o);
		} else {
			config_tell_option(r, mark(r), o, "is not a list of certificates");
			skip(r);
		}
		if (!list)
			return;
	}
	drop(r);
}

/* The present event is the value of the store's option `key`. */
static void take_store_value(struct config_reader *r, struct config_store *store, struct span key)
{
	bool has_value = is(r, YAML_SCALAR_EVENT) && !is_null(r);

	if (peek(r))
		config_store_set(r, store, key, has_value ? scalar(r) : span_str(""), mark(r));
	skip(r);
}

/* NAME: {url: URL, ...}, or NAME: URL. */
static void take_store(struct config_reader *r)
{
	yaml_mark_t at = mark(r);
	size_t before = r->error_count;
	struct config_store *store =
		config_store_add(r, is(r, YAML_SCALAR_EVENT) ? scalar(r) : span_str(""), at);

	skip(r);
	if (store == NULL) {
		skip(r);
	} else if (!is(r, YAML_MAPPING_START_EVENT)) {
		take_store_value(r, store, span_str("url"));
	} else {
		for (drop(r); peek(r) && r->event.type != YAML_MAPPING_END_EVENT;) {
			struct span key = is(r, YAML_SCALAR_EVENT)
						  ? arena_copy(&r->c->arena, scalar(r))
						  : span_str("");

			skip(r);
			take_store_value(r, store, key);
		}
		drop(r);
	}
	if (store != NULL && r->error_count == before)
		config_store_finish(r, store, at);
}

static void take_stores(struct config_reader *r, const struct option *o)
{
	if (!is(r, YAML_MAPPING_START_EVENT)) {
		if (!is_null(r))
			config_tell_option(r, mark(r), o, "is not a mapping of stores");
		skip(r);
		return;
	}
	for (drop(r); peek(r) && r->event.type != YAML_MAPPING_END_EVENT;)
		take_store(r);
	drop(r);
}

/* A scalar, or a list of scalars. */
static void take_list(struct config_reader *r, const struct option *o)
{
	if (o->type == OPTION_SET)
		*(uint64_t *)option_at(o, r->c) = 0;
	else if (o->type == OPTION_STRINGS || o->type == OPTION_NETWORKS)
		((struct config_strings *)option_at(o, r->c))->count = 0;
	else
		((struct config_listens *)option_at(o, r->c))->count = 0;
	if (is(r, YAML_SCALAR_EVENT)) {
		take_values(r, o, scalar(r), mark(r), false);
		r->open_list = o;
		drop(r);
		return;
	}
	drop(r);
	while (peek(r) && r->event.type != YAML_SEQUENCE_END_EVENT) {
		if (is_odd(r, o->path))
			continue;
		if (r->event.type == YAML_SCALAR_EVENT) {
			take_values(r, o, scalar(r), mark(r), true);
			drop(r);
		} else {
			config_tell_option(r, mark(r), o,
					   "has a list item that is not a single value");
			skip(r);
		}
	}
	drop(r);
}

static bool is_list_option(const struct option *o)
{
	return o->type == OPTION_SET || o->type == OPTION_STRINGS || o->type == OPTION_NETWORKS ||
	       o->type == OPTION_LISTENS;
}

static void read_value(struct config_reader *r, const struct option *o)
{
	bool list = is_list_option(o);

	if (!peek(r) || is_odd(r, o->path))
		return;
	if (o->type == OPTION_CERTIFICATES) {
		take_certificates(r, o);
	} else if (o->type == OPTION_STORES) {
		take_stores(r, o);
	} else if (list && (r->event.type == YAML_SCALAR_EVENT ||
			    r->event.type == YAML_SEQUENCE_START_EVENT)) {
		take_list(r, o);
	} else if (r->event.type == YAML_SCALAR_EVENT) {
		take(r, o);
	} else {
		config_tell_option(r, mark(r), o,
				   r->event.type == YAML_MAPPING_START_EVENT
					   ? "is a mapping, but must be a single value"
					   : "is a list, but must be a single value");
		skip(r);
	}
}

/* ---- keys ---- */

static void tell_twice(struct config_reader *r, const char *path, size_t line)
{
	char text[64];

	(void)snprintf(text, sizeof(text), "is set twice; first on line %zu", line + 1);
	config_tell(r, mark(r), path, text);
}

/* False, and told, if the option was set before. */
static bool first_time(struct config_reader *r, const struct option *o, yaml_mark_t at)
{
	yaml_mark_t *seen = &r->seen[option_index(o)];

	if (seen->line != SIZE_MAX) {
		tell_twice(r, o->path, seen->line);
		return false;
	}
	*seen = at;
	return true;
}

static bool first_group(struct config_reader *r, const char *path)
{
	for (size_t i = 0; i < r->group_count; i++) {
		if (strcmp(r->groups[i].path, path) != 0)
			continue;
		tell_twice(r, path, r->groups[i].line);
		return false;
	}
	assert(r->group_count < GROUPS_MAX);
	(void)snprintf(r->groups[r->group_count].path, PATH_MAX_BYTES, "%s", path);
	r->groups[r->group_count++].line = mark(r).line;
	return true;
}

static void read_group(struct config_reader *r, const char *group);

/* YAML reads b in "{domains: a, b}" as a key without a value, but b continues the list. The key is
 * the present event. */
static void read_unknown_key(struct config_reader *r, const char *group, const char *path,
			     const struct option *list)
{
	struct span key = arena_copy(&r->c->arena, scalar(r));
	yaml_mark_t at = mark(r);
	size_t end = r->event.end_mark.index;

	drop(r);
	if (list != NULL && is_null(r) && scalar(r).bytes == 0 &&
	    !text_has_colon_at(r->text, end)) {
		take_values(r, list, key, at, true);
		r->open_list = list;
	} else {
		config_tell_unknown(r, at, group, path);
	}
	skip(r);
}

/* The key is the present event; its value follows. */
static void read_key(struct config_reader *r, const char *group)
{
	char path[PATH_MAX_BYTES];
	struct span key = scalar(r);
	int n = snprintf(path, sizeof(path), "%s%s%.*s", group, group[0] == '\0' ? "" : ".",
			 (int)(key.bytes < 64 ? key.bytes : 64), key.at);
	assert(n >= 0 && n < PATH_MAX_BYTES);
	bool dotted = memchr(key.at, '.', key.bytes) != NULL;
	const struct option *o = dotted ? NULL : option_find(path);
	const struct option *list = r->open_list;

	r->open_list = NULL;
	if (o != NULL && first_time(r, o, mark(r))) {
		drop(r);
		read_value(r, o);
		return;
	}
	if (o == NULL && !dotted && option_is_group(path)) {
		bool first = first_group(r, path);
		drop(r);
		if (first)
			read_group(r, path);
		else
			skip(r);
		return;
	}
	if (o == NULL) {
		read_unknown_key(r, group, path, list);
		return;
	}
	drop(r);
	skip(r);
}

/* A mapping of keys below `group`. */
static void read_group(struct config_reader *r, const char *group)
{
	if (!peek(r) || is_odd(r, group))
		return;
	if (is_null(r)) { /* "tls:" and nothing behind it */
		drop(r);
		return;
	}
	if (r->event.type != YAML_MAPPING_START_EVENT) {
		struct buf line = { 0 };
		buf_puts(&line, "must be a mapping of options; allowed: ");
		option_put_keys(group, &line);
		buf_putc(&line, '\0');
		config_tell(r, mark(r), group, line.at);
		buf_free(&line);
		skip(r);
		return;
	}
	drop(r);
	while (peek(r) && r->event.type != YAML_MAPPING_END_EVENT) {
		if (r->event.type == YAML_SCALAR_EVENT) {
			read_key(r, group);
			continue;
		}
		config_tell(r, mark(r), group, "a key must be a plain word");
		skip(r);
		skip(r);
	}
	r->open_list = NULL;
	drop(r);
}

/* The document is the value of `o`, or all options if that is NULL. */
static void read_document(struct config_reader *r, const struct option *o)
{
	while (is(r, YAML_STREAM_START_EVENT) || is(r, YAML_DOCUMENT_START_EVENT))
		drop(r);
	if (o != NULL && !is(r, YAML_STREAM_END_EVENT))
		read_value(r, o);
	else if (!is(r, YAML_STREAM_END_EVENT))
		read_group(r, "");
	if (is(r, YAML_DOCUMENT_END_EVENT))
		drop(r);
	if (peek(r) && r->event.type != YAML_STREAM_END_EVENT)
		config_tell(r, mark(r), "", "only one YAML document is allowed");
	drop(r);
}

static void read_yaml(struct config_reader *r, struct span text, const struct option *o)
{
	r->text = text;
	r->has_event = false;
	r->broken = false;
	if (yaml_parser_initialize(&r->yaml) == 0)
		abort(); /* out of memory */
	yaml_parser_set_encoding(&r->yaml, YAML_UTF8_ENCODING);
	yaml_parser_set_input_string(&r->yaml, (const unsigned char *)text.at, text.bytes);
	read_document(r, o);
	yaml_parser_delete(&r->yaml);
}

static void read_text(struct config_reader *r, struct span text, const char *name)
{
	r->name = name;
	r->group_count = 0;
	for (size_t i = 0; i < option_count(); i++)
		r->seen[i].line = SIZE_MAX;
	read_yaml(r, text, NULL);
}

/* Only structures and lists in brackets are YAML, so that "*:143" and "[::1]:143" need no quotes. */
void config_read_variable(struct config_reader *r, const struct option *o, const char *value)
{
	yaml_mark_t at = { .index = MARK_OF_VARIABLE, .line = option_index(o) };
	struct span text = span_str(value);

	if (text.bytes == 0)
		return;
	r->seen[at.line] = at;
	if (o->type == OPTION_STORES)
		r->c->cold.store_count = 0;
	if (!g_utf8_validate(value, -1, NULL)) {
		config_tell(r, at, o->path, "is not valid UTF-8");
	} else if (o->type == OPTION_STORES || o->type == OPTION_CERTIFICATES ||
		   (is_list_option(o) && value[0] == '[' && value[text.bytes - 1] == ']')) {
		read_yaml(r, text, o);
	} else if (is_list_option(o)) {
		memset(option_at(o, r->c), 0, option_bytes(o));
		take_values(r, o, text, at, false);
	} else {
		take_text(r, o, text, at);
	}
}

/* ---- the whole ---- */

static void set_hostname(struct config *c)
{
	char name[256];

	if (c->hostname != NULL)
		return;
	if (gethostname(name, sizeof(name)) < 0 || name[0] == '\0')
		(void)snprintf(name, sizeof(name), "localhost");
	name[sizeof(name) - 1] = '\0';
	c->hostname = arena_strdup(&c->arena, span_str(name));
}

/* `text` is the value as the example prints it. Only a list in brackets needs the YAML parser. */
static void set_default(struct config_reader *r, const struct option *o, struct span text)
{
	bool is_quoted = text.at[0] == '"';
	struct buf why = { 0 };

	if (text.at[0] == '[') {
		read_yaml(r, text, o);
		assert(r->error_count == 0);
		return;
	}
	if (is_quoted)
		text = span_of(text.at + 1, text.bytes - 2);
	int rc = option_take(o, text, !is_quoted, r->c, &why);

	assert(rc == OK);
	buf_free(&why);
}

/* A required option gets its example, so that the other checks can run if it is missing. */
static void set_defaults(struct config_reader *r)
{
	for (size_t i = 0, count = option_count(); i < count; i++) {
		const struct option *o = option_row(i);

		if (o->preset != NULL)
			set_default(r, o, span_str(o->preset));
		else if (o->required && !o->apart)
			set_default(r, o, span_str(o->example));
	}
}

static void keep_places(struct config *c, struct config_reader *r)
{
	struct config_place *at = arena_alloc(&c->arena, option_count() * sizeof(*at));

	for (size_t i = 0; i < option_count(); i++)
		at[i] = r->seen[i].line == SIZE_MAX ? (struct config_place){ 0 }
						    : config_place_of(r, r->seen[i]);
	c->places = at;
}

struct config_place config_where(const struct config *c, const char *path)
{
	return c->places[option_index(option_find(path))];
}

static int read_sources(struct span text, const char *name, bool with_environment,
			struct config *ret, struct buf *errors)
{
	struct config *c = mem_zalloc(1, sizeof(*c));
	struct config_reader r = { .errors = errors };

	static_assert(OPTIONS_MAX >= 96, "each option has a place");
	assert(option_count() <= OPTIONS_MAX);
	arena_init(&c->arena);
	r.c = c;
	set_defaults(&r);
	const char *flaw = text_strip(&text);
	if (flaw != NULL) {
		r.name = name;
		config_tell(&r, (yaml_mark_t){ 0 }, "", flaw);
	} else {
		read_text(&r, text, name);
		if (with_environment && !r.broken)
			config_read_environment(&r);
		config_check_together(&r);
	}
	if (r.error_count == 0) {
		set_hostname(c);
		keep_places(c, &r);
		c->doubts = arena_copy(&c->arena, buf_span(&r.doubts));
		*ret = *c;
		ret->arena.pb.allocator_data = &ret->arena;
	} else {
		arena_free(&c->arena);
	}
	buf_free(&r.doubts);
	free(c);
	return r.error_count == 0 ? OK : ERR_BAD_INPUT;
}

int config_parse(struct span text, const char *name, struct config *ret, struct buf *errors)
{
	return read_sources(text, name, false, ret, errors);
}

int config_load(const char *file, struct config *ret, struct buf *errors)
{
	struct buf text = { 0 };
	int rc = file == NULL ? OK : text_read_file(file, &text, errors);

	if (rc == OK)
		rc = read_sources(file == NULL ? span_str("") : buf_span(&text), file, true, ret,
				  errors);
	buf_free(&text);
	return rc;
}

bool config_strings_has(const struct config_strings *all, const char *z)
{
	for (size_t i = 0; i < all->count; i++)
		if (strcmp(all->at[i], z) == 0)
			return true;
	return false;
}

bool config_networks_have(const struct config_strings *networks, const char *address)
{
	struct network host, listed;

	if (network_parse(span_str(address), &host) != OK)
		return false;
	for (size_t i = 0; i < networks->count; i++)
		if (network_parse(span_str(networks->at[i]), &listed) == OK &&
		    network_has(&listed, host.address))
			return true;
	return false;
}

void config_free(struct config *c)
{
	arena_free(&c->arena);
	*c = (struct config){ 0 };
}
