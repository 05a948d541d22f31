/* grammar_keys.c: the keys of SEARCH. The tree that is built is never deeper than
 * SEARCH_NESTING_MAX_LEVELS + SEARCH_EXTRA_LEVELS, so the recursions over it are bounded. */
#include "server/imap/syntax/grammar_query.h"
#include "storage/base/flag_bits.h"
#include "storage/base/limits.h"

#include <assert.h>

/* What follows the name of a key. */
enum arg {
	ARG_NONE,
	ARG_STRING,
	ARG_HEADER, /* name and string */
	ARG_KEYWORD,
	ARG_DATE,
	ARG_NUMBER,
	ARG_NZ_NUMBER,
	ARG_MODSEQ,
	ARG_NOTE,
	ARG_OBJECTID,
	ARG_UID_SET,
};

struct key_def {
	const char *name;
	enum arg arg;
	enum search_key key;
	bool negated;
	uint64_t number;    /* SEARCH_FLAG */
	const char *header; /* SEARCH_HEADER */
};

static const struct key_def key_defs[] = {
	{ .name = "ALL", .key = SEARCH_ALL },
	{ .name = "ANNOTATION", .arg = ARG_NOTE, .key = SEARCH_NOTE },
	{ .name = "ANSWERED", .key = SEARCH_FLAG, .number = FLAG_ANSWERED },
	{ .name = "BCC", .arg = ARG_STRING, .key = SEARCH_HEADER, .header = "Bcc" },
	{ .name = "BEFORE", .arg = ARG_DATE, .key = SEARCH_BEFORE },
	{ .name = "BODY", .arg = ARG_STRING, .key = SEARCH_BODY },
	{ .name = "CC", .arg = ARG_STRING, .key = SEARCH_HEADER, .header = "Cc" },
	{ .name = "DELETED", .key = SEARCH_FLAG, .number = FLAG_DELETED },
	{ .name = "DRAFT", .key = SEARCH_FLAG, .number = FLAG_DRAFT },
	{ .name = "EMAILID", .arg = ARG_OBJECTID, .key = SEARCH_EMAILID },
	{ .name = "FLAGGED", .key = SEARCH_FLAG, .number = FLAG_FLAGGED },
	{ .name = "FROM", .arg = ARG_STRING, .key = SEARCH_HEADER, .header = "From" },
	{ .name = "HEADER", .arg = ARG_HEADER, .key = SEARCH_HEADER },
	{ .name = "KEYWORD", .arg = ARG_KEYWORD, .key = SEARCH_KEYWORD },
	{ .name = "LARGER", .arg = ARG_NUMBER, .key = SEARCH_LARGER },
	{ .name = "MODSEQ", .arg = ARG_MODSEQ, .key = SEARCH_MODSEQ },
	{ .name = "OLD", .key = SEARCH_RECENT, .negated = true },
	{ .name = "OLDER", .arg = ARG_NZ_NUMBER, .key = SEARCH_OLDER },
	{ .name = "ON", .arg = ARG_DATE, .key = SEARCH_ON },
	{ .name = "RECENT", .key = SEARCH_RECENT },
	{ .name = "SAVEDATESUPPORTED", .key = SEARCH_SAVEDATE_SUPPORTED },
	{ .name = "SAVEDBEFORE", .arg = ARG_DATE, .key = SEARCH_SAVED_BEFORE },
	{ .name = "SAVEDON", .arg = ARG_DATE, .key = SEARCH_SAVED_ON },
	{ .name = "SAVEDSINCE", .arg = ARG_DATE, .key = SEARCH_SAVED_SINCE },
	{ .name = "SEEN", .key = SEARCH_FLAG, .number = FLAG_SEEN },
	{ .name = "SENTBEFORE", .arg = ARG_DATE, .key = SEARCH_SENT_BEFORE },
	{ .name = "SENTON", .arg = ARG_DATE, .key = SEARCH_SENT_ON },
	{ .name = "SENTSINCE", .arg = ARG_DATE, .key = SEARCH_SENT_SINCE },
	{ .name = "SINCE", .arg = ARG_DATE, .key = SEARCH_SINCE },
	{ .name = "SMALLER", .arg = ARG_NUMBER, .key = SEARCH_SMALLER },
	{ .name = "SUBJECT", .arg = ARG_STRING, .key = SEARCH_HEADER, .header = "Subject" },
	{ .name = "TEXT", .arg = ARG_STRING, .key = SEARCH_TEXT },
	{ .name = "THREADID", .arg = ARG_OBJECTID, .key = SEARCH_THREADID },
	{ .name = "TO", .arg = ARG_STRING, .key = SEARCH_HEADER, .header = "To" },
	{ .name = "UID", .arg = ARG_UID_SET, .key = SEARCH_UID },
	{ .name = "UNANSWERED", .key = SEARCH_FLAG, .negated = true, .number = FLAG_ANSWERED },
	{ .name = "UNDELETED", .key = SEARCH_FLAG, .negated = true, .number = FLAG_DELETED },
	{ .name = "UNDRAFT", .key = SEARCH_FLAG, .negated = true, .number = FLAG_DRAFT },
	{ .name = "UNFLAGGED", .key = SEARCH_FLAG, .negated = true, .number = FLAG_FLAGGED },
	{ .name = "UNKEYWORD", .arg = ARG_KEYWORD, .key = SEARCH_KEYWORD, .negated = true },
	{ .name = "UNSEEN", .key = SEARCH_FLAG, .negated = true, .number = FLAG_SEEN },
	{ .name = "YOUNGER", .arg = ARG_NZ_NUMBER, .key = SEARCH_YOUNGER },
};

struct build {
	struct arena *a;
	uint32_t nodes;
};

static struct search_node *new_node(struct build *b, enum search_key key)
{
	struct search_node *n = arena_zalloc(b->a, sizeof(*n));

	n->key = key;
	b->nodes++;
	return n;
}

static enum parse one_key(struct cursor *c, struct build *b, unsigned level,
			  struct search_node **ret);

/* ---- arguments ---- */

static enum parse date_arg(struct cursor *c, struct build *b, struct search_node *n)
{
	struct calendar_date date = { 0 };
	struct span text = { NULL, 0 };
	char ch = '\0';

	TRY(lex_peek(c, &ch));
	TRY(ch == '"' ? lex_quoted(c, b->a, &text) : lex_atom(c, &text));
	if (imap_date_parse(text, &date) < 0)
		return lex_bad(c, "Invalid date");
	n->day = calendar_day(date);
	return PARSE_OK;
}

static enum parse entry_type(struct cursor *c, unsigned *ret)
{
	struct span type = { NULL, 0 };

	TRY(lex_word(c, &type));
	*ret = span_is(type, "all")      ? NOTE_VALUE_BOTH
	       : span_is(type, "priv")   ? NOTE_VALUE_PRIV
	       : span_is(type, "shared") ? NOTE_VALUE_SHARED
					 : 0u;
	return *ret != 0 ? PARSE_OK : lex_bad(c, "MODSEQ entry type must be all, priv or shared");
}

/* [entry-name SP entry-type-req SP] mod-sequence-valzer (RFC 7162, 3.1.5): flags share the modseq
 * of their message, so that their names do not matter; each annotation has its own. */
static enum parse modseq_arg(struct cursor *c, struct build *b, struct search_node *n)
{
	static const char prefix[] = "/flags/";
	struct cursor quoted = *c;
	struct span entry = { NULL, 0 };
	char ch = '\0';

	TRY(lex_peek(c, &ch));
	if (ch != '"')
		return lex_number64(c, &n->number);
	TRY(lex_quoted(c, b->a, &entry));
	if (entry.bytes < sizeof(prefix) ||
	    !span_is(span_of(entry.at, sizeof(prefix) - 1), prefix)) {
		enum parse rc = note_name_parse(&quoted, b->a, &n->name);

		if (rc != PARSE_OK)
			return lex_bad(c, "Unknown MODSEQ entry");
		n->key = SEARCH_NOTE_MODSEQ;
	}
	TRY(lex_space(c));
	TRY(entry_type(c, &n->values));
	TRY(lex_space(c));
	return lex_number64(c, &n->number);
}

static enum parse objectid_arg(struct cursor *c, struct search_node *n)
{
	TRY(lex_atom(c, &n->text));
	bool good = n->text.bytes <= 255;
	for (size_t i = 0; good && i < n->text.bytes; i++) {
		unsigned char ch = (unsigned char)n->text.at[i];
		unsigned char low = ascii_lower(ch);

		good = (low >= 'a' && low <= 'z') || (ch >= '0' && ch <= '9') || ch == '_' ||
		       ch == '-';
	}
	return good ? PARSE_OK : lex_bad(c, "Invalid object id");
}

static enum parse argument(struct cursor *c, struct build *b, enum arg arg, struct search_node *n)
{
	uint32_t number = 0;

	if (arg != ARG_NONE)
		TRY(lex_space(c));
	switch (arg) {
	case ARG_NONE: return PARSE_OK;
	case ARG_HEADER:
		TRY(lex_astring(c, b->a, &n->name));
		TRY(lex_space(c));
		return lex_search_string(c, b->a, &n->text);
	case ARG_STRING: return lex_search_string(c, b->a, &n->text);
	case ARG_KEYWORD: return lex_astring(c, b->a, &n->text); /* in quotes, by some programs */
	case ARG_DATE: return date_arg(c, b, n);
	case ARG_NUMBER: return lex_number64(c, &n->number);
	case ARG_NZ_NUMBER:
		TRY(lex_nz_number(c, &number));
		n->number = number;
		return PARSE_OK;
	case ARG_MODSEQ: return modseq_arg(c, b, n);
	case ARG_NOTE:
		TRY(note_search_parse(c, b->a, &n->name, &n->values));
		TRY(lex_space(c));
		return lex_nstring8(c, b->a, &n->text);
	case ARG_OBJECTID: return objectid_arg(c, n);
	case ARG_UID_SET: return seq_set_parse(c, b->a, &n->set);
	}
	assert(false && "an argument of unknown kind");
	return PARSE_BAD;
}

/* ---- keys ---- */

/* *(SP key) as children of *parent, up to ")" or the end of the line. */
static enum parse key_list(struct cursor *c, struct build *b, unsigned level,
			   struct search_node *parent)
{
	struct search_node **tail = &parent->child;
	char ch = '\0';

	for (;;) {
		TRY(one_key(c, b, level, tail));
		tail = &(*tail)->next;
		TRY(lex_peek(c, &ch));
		if (ch != ' ')
			return PARSE_OK;
		TRY(lex_space(c));
	}
}

static enum parse in_parentheses(struct cursor *c, struct build *b, unsigned level,
				 struct search_node **ret)
{
	TRY(lex_char(c, '('));
	*ret = new_node(b, SEARCH_AND);
	TRY(key_list(c, b, level + 1, *ret));
	return lex_char(c, ')');
}

/* Behind OR. "OR a OR b OR c d", as clients write long lists, is one node with four children and
 * not three levels. */
static enum parse alternatives(struct cursor *c, struct build *b, unsigned level,
			       struct search_node **ret)
{
	bool again = true;

	*ret = new_node(b, SEARCH_OR);
	struct search_node **tail = &(*ret)->child;
	while (again) {
		TRY(lex_space(c));
		TRY(one_key(c, b, level + 1, tail));
		tail = &(*tail)->next;
		TRY(lex_space(c));
		TRY(lex_word_is(c, "OR", &again));
	}
	return one_key(c, b, level + 1, tail);
}

static struct search_node *over(struct build *b, enum search_key key, struct search_node *child)
{
	struct search_node *n = new_node(b, key);

	n->child = child;
	return n;
}

static struct search_node *negate(struct build *b, struct search_node *child)
{
	return over(b, SEARCH_NOT, child);
}

/* NEW is (RECENT UNSEEN). */
static struct search_node *new_messages(struct build *b)
{
	struct search_node *seen = new_node(b, SEARCH_FLAG);
	struct search_node *both = new_node(b, SEARCH_AND);

	seen->number = FLAG_SEEN;
	both->child = new_node(b, SEARCH_RECENT);
	both->child->next = negate(b, seen);
	return both;
}

static enum parse named_key(struct cursor *c, struct build *b, struct span name,
			    struct search_node **ret)
{
	for (size_t i = 0; i < sizeof(key_defs) / sizeof(key_defs[0]); i++) {
		const struct key_def *def = &key_defs[i];

		if (!span_is(name, def->name))
			continue;
		struct search_node *n = new_node(b, def->key);
		n->number = def->number;
		if (def->header != NULL)
			n->name = span_str(def->header);
		TRY(argument(c, b, def->arg, n));
		*ret = def->negated ? negate(b, n) : n;
		return PARSE_OK;
	}
	return lex_bad(c, "Unknown search key");
}

static enum parse one_key(struct cursor *c, struct build *b, unsigned level,
			  struct search_node **ret)
{
	struct span name = { NULL, 0 };
	char ch = '\0';

	if (level > SEARCH_NESTING_MAX_LEVELS)
		return lex_bad(c, "Search nested too deeply");
	if (b->nodes >= SEARCH_KEYS_MAX)
		return lex_bad(c, "Too many search keys");
	TRY(lex_peek(c, &ch));
	if (ch == '(')
		return in_parentheses(c, b, level, ret);
	if ((ch >= '0' && ch <= '9') || ch == '*' || ch == '$') {
		*ret = new_node(b, SEARCH_SEQ);
		return seq_set_parse(c, b->a, &(*ret)->set);
	}
	TRY(lex_word(c, &name));
	if (span_is(name, "NOT") || span_is(name, "FUZZY")) {
		struct search_node *child = NULL;

		TRY(lex_space(c));
		TRY(one_key(c, b, level + 1, &child));
		*ret = over(b, span_is(name, "NOT") ? SEARCH_NOT : SEARCH_FUZZY, child);
		return PARSE_OK;
	}
	if (span_is(name, "OR"))
		return alternatives(c, b, level, ret);
	if (span_is(name, "NEW")) {
		*ret = new_messages(b);
		return PARSE_OK;
	}
	return named_key(c, b, name, ret);
}

enum parse search_program_parse(struct cursor *c, struct arena *a, struct search_program *ret)
{
	struct build b = { a, 0 };
	struct search_node *root = new_node(&b, SEARCH_AND);

	TRY(key_list(c, &b, 0, root));
	ret->root = root;
	return PARSE_OK;
}
