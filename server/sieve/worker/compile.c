#include "server/sieve/worker/compile.h"

#include "server/sieve/worker/dovecot.h"
#include "storage/base/byte_order_mark.h"

#include <istream-crlf.h>
#include <istream.h>
#include <sieve-ast.h>
#include <sieve-error.h>
#include <sieve-generator.h>
#include <sieve-parser.h>
#include <sieve-script.h>
#include <sieve-validator.h>
#include <sieve.h>
#include <str.h>

struct look {
	struct sieve_script *script;
	struct sieve_error_handler *errors;
	bool sends;
	bool good;
};

/* ---- the text ---- */

/* Returns the text with LF in place of each bare CR. Pigeonhole ends a comment only at LF, so it
 * would take a script with CR line ends for one long comment. */
static struct istream *open_text(const Tm__SieveScript *s)
{
	struct span source = without_byte_order_mark(span_of(s->text.data, s->text.len));
	size_t bytes = source.bytes;
	char *copy = i_malloc(bytes + 1);

	for (size_t i = 0; i < bytes; i++) {
		const char *at = source.at + i;
		bool is_bare = at[0] == '\r' && (i + 1 == bytes || at[1] != '\n');

		copy[i] = (char)(is_bare ? '\n' : at[0]);
	}
	struct istream *text = i_stream_create_copy_from_data(copy, bytes);

	i_free(copy);
	return text;
}

/* A stream of lines: one that is in memory is at its end from the start, and then Pigeonhole misses
 * the text behind "text: # a comment". */
static struct sieve_script *open_script(struct sieve_instance *sieve, const Tm__SieveScript *s)
{
	struct istream *text = open_text(s);
	struct istream *lines = i_stream_create_crlf(text);
	struct sieve_script *script = dovecot_script_new(sieve, s->name, lines);

	i_stream_unref(&lines);
	i_stream_unref(&text);
	return script;
}

/* ---- the tree ---- */

/* Pigeonhole has one minimum period, which is 0 for :seconds. That of :days is 1 (RFC 5230 4.1). */
static void raise_zero_days(const struct sieve_ast_node *vacation)
{
	struct sieve_ast_argument *a = sieve_ast_argument_first(vacation);

	for (; a != NULL && a->next != NULL; a = a->next)
		if (sieve_ast_argument_type(a) == SAAT_TAG &&
		    strcasecmp(sieve_ast_argument_tag(a), "days") == 0 &&
		    sieve_ast_argument_type(a->next) == SAAT_NUMBER &&
		    sieve_ast_argument_number(a->next) == 0)
			sieve_ast_argument_number_set(a->next, 1);
}

static void look_at_command(struct look *l, const struct sieve_ast_node *n)
{
	if (strcasecmp(n->identifier, "vacation") == 0)
		raise_zero_days(n);
	if (l->sends || strcasecmp(n->identifier, "redirect") != 0)
		return;
	sieve_error(l->errors, sieve_error_script_location(l->script, n->source_line),
		    "redirect is not available: this server sends no mail");
	l->good = false;
}

static bool has_comparator(const struct sieve_ast_node *n)
{
	struct sieve_ast_argument *a = sieve_ast_argument_first(n);

	for (; a != NULL; a = sieve_ast_argument_next(a))
		if (sieve_ast_argument_type(a) == SAAT_TAG &&
		    strcasecmp(sieve_ast_argument_tag(a), "comparator") == 0)
			return true;
	return false;
}

static void look_at_test(struct sieve_ast_node *n)
{
	struct sieve_ast_argument *first = sieve_ast_argument_first(n);

	if (strcasecmp(n->identifier, "string") != 0 || first == NULL || has_comparator(n))
		return;
	string_t *name = str_new(sieve_ast_pool(n->ast), 32);
	str_append(name, "i;ascii-casemap");
	(void)sieve_ast_argument_tag_insert(first, "comparator", n->source_line);
	(void)sieve_ast_arg_list_insert(
		n->arguments, first,
		sieve_ast_argument_string_create_raw(n->ast, name, n->source_line));
}

/* As deep as the parser lets blocks and tests be nested. */
static void look_at(struct look *l, const struct sieve_ast_node *n)
{
	struct sieve_ast_node *t = n->tests == NULL ? NULL : n->tests->head;
	struct sieve_ast_node *c = n->commands == NULL ? NULL : n->commands->head;

	for (; t != NULL; t = t->next) {
		look_at_test(t);
		look_at(l, t);
	}
	for (; c != NULL; c = c->next) {
		look_at_command(l, c);
		look_at(l, c);
	}
}

/* ---- the number of redirects ---- */

enum { STOPPED = -1 };

struct redirect_count {
	int limit;
	unsigned line; /* of the first redirect beyond it; or 0 */
};

/* Returns the most redirects that a run can have made after the block, or STOPPED. */
static int count_redirects(struct redirect_count *r, const struct sieve_ast_node *block, int count)
{
	const struct sieve_ast_node *c = block->commands == NULL ? NULL : block->commands->head;
	int before = count; /* the current chain of if, elsif and else */

	for (; c != NULL && count != STOPPED; c = c->next) {
		if (strcasecmp(c->identifier, "stop") == 0)
			return STOPPED;
		if (strcasecmp(c->identifier, "redirect") == 0 && ++count > r->limit &&
		    r->line == 0)
			r->line = c->source_line;
		if (strncasecmp(c->identifier, "els", 3) != 0)
			before = count;
		int after = count_redirects(r, c, before);

		count = after > count ? after : count;
	}
	return count;
}

static void warn_of_redirects(const struct look *l, const struct sieve_ast_node *root, unsigned max)
{
	struct redirect_count r = { .limit = (int)max };

	(void)count_redirects(&r, root, 0);
	if (r.line != 0)
		sieve_warning(
			l->errors, sieve_error_script_location(l->script, r.line),
			"a message that reaches more than %u redirects is not redirected at all",
			max);
}

/* ---- from one to the other ---- */

static struct sieve_binary *generate(struct sieve_ast *ast, enum sieve_compile_flags flags,
				     struct sieve_error_handler *errors)
{
	struct sieve_validator *v = sieve_validator_create(ast, errors, flags);
	bool valid = sieve_validator_run(v);
	struct sieve_binary *b = NULL;

	sieve_validator_free(&v);
	if (valid) {
		struct sieve_generator *g = sieve_generator_create(ast, errors, flags);
		b = sieve_generator_run(g, NULL);
		sieve_generator_free(&g);
	}
	return b;
}

struct sieve_binary *compile(struct sieve_instance *sieve, const Tm__SieveScript *s,
			     unsigned redirects_max, enum sieve_compile_flags more,
			     struct sieve_error_handler *errors)
{
	enum sieve_compile_flags flags = (s->global ? 0 : SIEVE_COMPILE_FLAG_NOGLOBAL) | more;
	struct sieve_script *script = open_script(sieve, s);
	struct sieve_parser *p = sieve_parser_create(script, errors, NULL);
	struct look l = { script, errors, redirects_max > 0, true };
	struct sieve_ast *ast = NULL;
	struct sieve_binary *b = NULL;

	if (p != NULL && sieve_parser_run(p, &ast)) {
		look_at(&l, sieve_ast_root(ast));
		if (l.sends && (more & SIEVE_COMPILE_FLAG_UPLOADED) != 0)
			warn_of_redirects(&l, sieve_ast_root(ast), redirects_max);
		b = generate(ast, flags, errors);
	}
	if (b != NULL && !l.good)
		sieve_close(&b);
	if (p != NULL)
		sieve_parser_free(&p); /* with the tree */
	sieve_script_unref(&script);
	return b;
}
