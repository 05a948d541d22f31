/* grammar_append.c: APPEND up to the bytes of a message, and what stands between them (RFC 3501
 * 6.3.11, 3502, 3516, 4469, 6855); REPLACE (8508). */
#include "server/imap/syntax/grammar.h"
#include "server/imap/syntax/grammar_query.h"
#include "storage/base/limits.h"

/* Older ones keep their values, not their places. */
static struct append_message *add_message(struct arena *a, struct args_append *args)
{
	args->messages = arena_more(a, args->messages, args->count, sizeof(*args->messages));
	args->messages[args->count] = (struct append_message){ 0 };
	return &args->messages[args->count++];
}

static enum parse date_time(struct cursor *c, struct arena *a, struct append_message *m)
{
	struct span text = { NULL, 0 };

	TRY(lex_quoted(c, a, &text));
	if (imap_date_time_parse(text, &m->date) < 0)
		return lex_bad(c, "Invalid date");
	m->has_date = true;
	return PARSE_OK;
}

/* "ANNOTATION" SP "(" ... ")" SP (RFC 5257 4.7) */
static enum parse annotation(struct cursor *c, struct arena *a, struct append_message *m)
{
	bool taken = false;

	TRY(lex_word_is(c, "ANNOTATION", &taken));
	if (!taken)
		return lex_bad(c, "Unknown APPEND data item");
	TRY(lex_space(c));
	TRY(note_list_parse(c, a, &m->notes));
	return lex_space(c);
}

/* "IMPORTED" SP "(" ... ")" SP */
static enum parse imported(struct cursor *c, struct arena *a, struct append_message *m)
{
	bool taken = false;

	TRY(lex_word_is(c, "IMPORTED", &taken));
	if (!taken)
		return lex_bad(c, "Unknown APPEND data item");
	TRY(lex_space(c));
	TRY(take_imported(c, a, &m->imported));
	return lex_space(c);
}

static enum parse literal(struct cursor *c, struct args_append *args, struct append_message *m)
{
	m->binary = false;
	TRY(lex_if_char(c, '~', &m->binary));
	TRY(lex_literal_head(c, &m->bytes, &m->waits));
	args->literal_comes = true;
	return PARSE_OK;
}

/* Behind "UTF8": SP "(" literal8; ")" follows it (RFC 6855 4). It changes nothing: a header is
 * taken as it comes. */
static enum parse enclosed(struct cursor *c, struct args_append *args, struct append_message *m)
{
	TRY(lex_space(c));
	TRY(lex_char(c, '('));
	m->enclosed = true;
	return literal(c, args, m);
}

static struct append_piece *add_piece(struct arena *a, struct append_message *m)
{
	m->pieces = arena_more(a, m->pieces, m->piece_count, sizeof(*m->pieces));
	m->pieces[m->piece_count] = (struct append_piece){ 0 };
	return &m->pieces[m->piece_count++];
}

/* ("TEXT" SP literal) / ("URL" SP astring) / ("UTF8" SP "(" literal8 ")") */
static enum parse piece(struct cursor *c, struct arena *a, struct args_append *args,
			struct append_message *m)
{
	bool is_text = false, is_url = false, is_utf8 = false;

	if (m->piece_count == CATENATE_PIECES_MAX)
		return lex_bad(c, "Too many parts");
	TRY(lex_word_is(c, "TEXT", &is_text));
	if (!is_text)
		TRY(lex_word_is(c, "URL", &is_url));
	if (!is_text && !is_url)
		TRY(lex_word_is(c, "UTF8", &is_utf8));
	if (!is_text && !is_url && !is_utf8)
		return lex_bad(c, "Expected TEXT or URL");
	struct append_piece *p = add_piece(a, m);

	if (is_utf8)
		return enclosed(c, args, m);
	TRY(lex_space(c));
	return is_text ? literal(c, args, m) : lex_astring(c, a, &p->url);
}

/* Up to a literal's head, or to ")". */
static enum parse pieces(struct cursor *c, struct arena *a, struct args_append *args,
			 struct append_message *m)
{
	while (!args->literal_comes) {
		TRY(lex_list_more(c, m->piece_count == 0, &m->open));
		if (!m->open)
			return m->piece_count == 0 ? lex_bad(c, "Expected a part") : PARSE_OK;
		TRY(piece(c, a, args, m));
	}
	return PARSE_OK;
}

static enum parse message(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	struct args_append *args = &cmd->u.append;
	bool catenate = false, utf8 = false;
	char ch = '\0';

	if (args->count > APPEND_MESSAGES_MAX)
		return lex_bad(c, "Too many messages"); /* the session has said so before */
	if (args->count > 0 && cmd->kind == CMD_REPLACE)
		return lex_bad(c, "REPLACE takes one message");
	struct append_message *m = add_message(a, args);

	TRY(lex_space(c));
	TRY(lex_peek(c, &ch));
	if (ch == '(') {
		TRY(take_flags(c, a, false, &m->flags));
		TRY(lex_space(c));
		TRY(lex_peek(c, &ch));
	}
	if (ch == '"') {
		TRY(date_time(c, a, m));
		TRY(lex_space(c));
		TRY(lex_peek(c, &ch));
	}
	if (ascii_lower((unsigned char)ch) == 'i') {
		TRY(imported(c, a, m));
		TRY(lex_peek(c, &ch));
	}
	if (ascii_lower((unsigned char)ch) == 'a') {
		TRY(annotation(c, a, m));
		TRY(lex_peek(c, &ch));
	}
	if (strchr("cCuU", ch) == NULL || ch == '\0')
		return literal(c, args, m);
	TRY(lex_word_is(c, "UTF8", &utf8));
	if (utf8)
		return enclosed(c, args, m);
	TRY(lex_word_is(c, "CATENATE", &catenate));
	if (!catenate)
		return lex_bad(c, "Unknown APPEND data item");
	TRY(lex_space(c));
	return pieces(c, a, args, m);
}

enum parse grammar_append_rest(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	struct args_append *args = &cmd->u.append;
	struct append_message *last = args->count == 0 ? NULL : &args->messages[args->count - 1];
	char ch = '\0';

	args->literal_comes = false;
	if (last != NULL && last->enclosed) {
		TRY(lex_char(c, ')'));
		last->enclosed = false;
	}
	if (last != NULL && last->open)
		TRY(pieces(c, a, args, last));
	while (!args->literal_comes) {
		TRY(lex_peek(c, &ch));
		if (ch != ' ')
			break;
		TRY(message(c, a, cmd));
	}
	return PARSE_OK;
}

enum parse grammar_append(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	TRY(take_mailbox(c, a, &cmd->u.append.mailbox));
	TRY(message(c, a, cmd));
	return cmd->u.append.literal_comes ? PARSE_OK : grammar_append_rest(c, a, cmd);
}

/* SP (number or UID) SP mailbox append-message */
enum parse grammar_replace(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	TRY(lex_space(c));
	TRY(lex_nz_number(c, &cmd->u.append.replaced));
	return grammar_append(c, a, cmd);
}
