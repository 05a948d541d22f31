#include "server/jmap/mail/email_filter.h"

#include "server/jmap/form/filter.h"
#include "server/jmap/form/ids.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/keyword.h"
#include "server/jmap/form/phrase.h"
#include "server/jmap/form/reference.h"
#include "storage/base/limits.h"
#include "storage/base/sort_key.h"
#include "storage/query/search_program.h"

#include <glib.h>

/* ---- keywords ---- */

static Tm__EmailKeyword *keyword(struct arena *a, const char *name, Tm__EmailKeyword__Whose whose)
{
	Tm__EmailKeyword *k = arena_alloc(a, sizeof(*k));

	tm__email_keyword__init(k);
	k->whose = whose;
	k->system = keyword_system_flag(name);
	if (k->system == 0)
		k->name = (char *)(uintptr_t)name;
	return k;
}

/* ---- texts ---- */

struct texts {
	struct arena *arena;
	struct search_node *root; /* AND */
	size_t count;
};

static void add_text(struct texts *t, enum search_key key, const char *name, struct span text)
{
	struct search_node *n = arena_zalloc(t->arena, sizeof(*n));

	n->key = key;
	n->name = span_str(name);
	n->text = arena_copy(t->arena, text);
	n->next = t->root->child;
	t->root->child = n;
	t->count++;
}

/* All its words and phrases have to be there. */
static void add_words(struct texts *t, enum search_key key, const char *name, const char *text)
{
	struct buf phrase = { 0 };

	while (phrase_next(&text, &phrase))
		add_text(t, key, name, buf_span(&phrase));
	buf_free(&phrase);
}

/* ---- conditions ---- */

struct filter {
	partition_id partition;
	struct arena *arena;
	Tm__QueryEmails *to;
	struct buf *why;
	struct texts texts; /* of the condition at hand */
	size_t words;       /* of all conditions */
};

static Tm__EmailTerm *add_term(struct filter *f, Tm__EmailTerm__Kind kind)
{
	Tm__EmailTerm *t = arena_alloc(f->arena, sizeof(*t));

	tm__email_term__init(t);
	t->kind = kind;
	f->to->filter = arena_more(f->arena, f->to->filter, f->to->n_filter, sizeof(t));
	f->to->filter[f->to->n_filter++] = t;
	return t;
}

static Tm__EmailTerm *add_negated(struct filter *f, Tm__EmailTerm__Kind kind)
{
	add_term(f, TM__EMAIL_TERM__KIND__NONE_OF)->children = 1;
	return add_term(f, kind);
}

static bool add_mailboxes(struct filter *f, Tm__EmailTerm__Kind kind, const json_t *ids)
{
	Tm__EmailTerm *t = add_term(f, kind);
	size_t count = json_is_array(ids) ? json_array_size(ids) : 1;

	t->mailboxes = arena_alloc(f->arena, (count + 1) * sizeof(*t->mailboxes));
	for (size_t i = 0; i < count; i++) {
		const json_t *id = json_is_array(ids) ? json_array_get(ids, i) : ids;

		if (!json_is_string(id))
			return false;
		/* No mail is in a mailbox that there is not. */
		if (jmap_read_mailbox_id(f->partition, json_string_value(id),
					 &t->mailboxes[t->n_mailboxes]))
			t->n_mailboxes++;
	}
	return true;
}

static bool in_mailbox(struct filter *f, const char *name, const json_t *value)
{
	(void)name;
	return json_is_string(value) && add_mailboxes(f, TM__EMAIL_TERM__KIND__IN_MAILBOX, value);
}

static bool in_other_mailbox(struct filter *f, const char *name, const json_t *value)
{
	(void)name;
	return json_is_array(value) && add_mailboxes(f, TM__EMAIL_TERM__KIND__NOT_ONLY_IN, value);
}

static bool received(struct filter *f, const char *name, const json_t *value)
{
	const char *text = json_string_value(value);
	GDateTime *at = text == NULL ? NULL : g_date_time_new_from_iso8601(text, NULL);

	if (at == NULL)
		return false;
	add_term(f, strcmp(name, "before") == 0 ? TM__EMAIL_TERM__KIND__RECEIVED_BEFORE
						: TM__EMAIL_TERM__KIND__RECEIVED_FROM)
		->number = g_date_time_to_unix(at);
	g_date_time_unref(at);
	return true;
}

static bool size(struct filter *f, const char *name, const json_t *value)
{
	if (!json_is_integer(value) || json_integer_value(value) < 0)
		return false;
	add_term(f, strcmp(name, "minSize") == 0 ? TM__EMAIL_TERM__KIND__SIZE_FROM
						 : TM__EMAIL_TERM__KIND__SIZE_BELOW)
		->number = json_integer_value(value);
	return true;
}

static bool has_keyword(struct filter *f, const char *name, const json_t *value)
{
	static const struct {
		const char *name;
		bool negated;
		Tm__EmailKeyword__Whose whose;
	} all[] = {
		{ "hasKeyword", false, TM__EMAIL_KEYWORD__WHOSE__OF_EMAIL },
		{ "notKeyword", true, TM__EMAIL_KEYWORD__WHOSE__OF_EMAIL },
		{ "allInThreadHaveKeyword", false, TM__EMAIL_KEYWORD__WHOSE__ALL_OF_THREAD },
		{ "someInThreadHaveKeyword", false, TM__EMAIL_KEYWORD__WHOSE__SOME_OF_THREAD },
		{ "noneInThreadHaveKeyword", true, TM__EMAIL_KEYWORD__WHOSE__SOME_OF_THREAD },
	};
	size_t i = 0;

	if (!json_is_string(value) || !keyword_is_valid(json_string_value(value)))
		return false;
	while (strcmp(all[i].name, name) != 0)
		i++;
	Tm__EmailTerm *t = all[i].negated ? add_negated(f, TM__EMAIL_TERM__KIND__HAS_KEYWORD)
					  : add_term(f, TM__EMAIL_TERM__KIND__HAS_KEYWORD);

	t->keyword = keyword(f->arena, json_string_value(value), all[i].whose);
	return true;
}

static bool has_attachment(struct filter *f, const char *name, const json_t *value)
{
	(void)name;
	if (!json_is_boolean(value))
		return false;
	if (json_is_true(value))
		(void)add_term(f, TM__EMAIL_TERM__KIND__HAS_ATTACHMENT);
	else
		(void)add_negated(f, TM__EMAIL_TERM__KIND__HAS_ATTACHMENT);
	return true;
}

/* text, body, and fields that are named as they are called. */
static bool has_text(struct filter *f, const char *name, const json_t *value)
{
	enum search_key key = strcmp(name, "text") == 0   ? SEARCH_TEXT
			      : strcmp(name, "body") == 0 ? SEARCH_BODY
							  : SEARCH_HEADER;

	if (!json_is_string(value))
		return false;
	add_words(&f->texts, key, key == SEARCH_HEADER ? name : "", json_string_value(value));
	return true;
}

static bool has_header(struct filter *f, const char *name, const json_t *value)
{
	const char *field = json_string_value(json_array_get(value, 0));
	const json_t *text = json_array_get(value, 1);

	(void)name;
	if (field == NULL || json_array_size(value) > 2 || (text != NULL && !json_is_string(text)))
		return false;
	if (text == NULL)
		add_text(&f->texts, SEARCH_HEADER, field, span_str(""));
	else
		add_words(&f->texts, SEARCH_HEADER, field, json_string_value(text));
	return true;
}

static const struct {
	const char *name;
	bool (*add)(struct filter *f, const char *name, const json_t *value);
} conditions[] = {
	{ "inMailbox", in_mailbox },
	{ "inMailboxOtherThan", in_other_mailbox },
	{ "before", received },
	{ "after", received },
	{ "minSize", size },
	{ "maxSize", size },
	{ "hasKeyword", has_keyword },
	{ "notKeyword", has_keyword },
	{ "allInThreadHaveKeyword", has_keyword },
	{ "someInThreadHaveKeyword", has_keyword },
	{ "noneInThreadHaveKeyword", has_keyword },
	{ "hasAttachment", has_attachment },
	{ "text", has_text },
	{ "body", has_text },
	{ "from", has_text },
	{ "to", has_text },
	{ "cc", has_text },
	{ "bcc", has_text },
	{ "subject", has_text },
	{ "header", has_header },
};

static const char *add_property(struct filter *f, const char *name, const json_t *value)
{
	for (size_t i = 0; i < G_N_ELEMENTS(conditions); i++) {
		if (strcmp(conditions[i].name, name) != 0)
			continue;
		if (conditions[i].add(f, name, value))
			return NULL;
		buf_printf(f->why, "Filter condition '%s' has an invalid value", name);
		return "invalidArguments";
	}
	buf_printf(f->why, "Unknown filter condition '%s'", name);
	return "unsupportedFilter";
}

/* All texts of a condition are one program, which the index answers at once. */
static void add_program(struct filter *f)
{
	const struct search_program p = { f->texts.root, span_str("UTF-8") };
	struct buf encoded = { 0 };

	search_program_encode(&p, &encoded);
	add_term(f, TM__EMAIL_TERM__KIND__TEXTS)->program =
		arena_copy_bytes(f->arena, buf_span(&encoded));
	buf_free(&encoded);
}

static const char *add_condition(struct filter *f, const json_t *condition)
{
	Tm__EmailTerm *all = add_term(f, TM__EMAIL_TERM__KIND__ALL_OF);
	const char *name, *error = NULL;
	json_t *value;

	f->texts =
		(struct texts){ f->arena, arena_zalloc(f->arena, sizeof(struct search_node)), 0 };
	f->texts.root->key = SEARCH_AND;
	json_object_foreach ((json_t *)(uintptr_t)condition, name, value) {
		size_t before = f->texts.count, terms = f->to->n_filter;

		if (json_is_null(value))
			continue;
		if (error == NULL)
			error = add_property(f, name, value);
		all->children += f->texts.count == before && f->to->n_filter > terms;
	}
	f->words += f->texts.count;
	if (f->texts.count > 0) {
		add_program(f);
		all->children++;
	}
	return error;
}

/* ---- operators ---- */

static const char *refuse_large(struct buf *why)
{
	buf_puts(why, "Argument 'filter' has too many conditions, search words or nesting levels");
	return "unsupportedFilter";
}

static const char *add_filter(struct filter *f, const json_t *filter, unsigned levels)
{
	static const Tm__EmailTerm__Kind kinds[] = {
		[FILTER_AND] = TM__EMAIL_TERM__KIND__ALL_OF,
		[FILTER_OR] = TM__EMAIL_TERM__KIND__ANY_OF,
		[FILTER_NOT] = TM__EMAIL_TERM__KIND__NONE_OF,
	};
	const json_t *below = NULL, *one;
	enum filter_kind kind = filter_kind_of(filter, &below);
	const char *error = NULL;
	size_t i;

	if (levels == 0)
		return refuse_large(f->why);
	if (kind == FILTER_CONDITION)
		return add_condition(f, filter);
	if (kind == FILTER_BAD) {
		buf_puts(f->why, "A filter must be an object: either a FilterOperator with a valid "
				 "'operator' and 'conditions', or a FilterCondition with neither");
		return "invalidArguments";
	}
	add_term(f, kinds[kind])->children = (uint32_t)json_array_size(below);
	json_array_foreach (below, i, one)
		if (error == NULL)
			error = add_filter(f, one, levels - 1);
	return error;
}

const char *email_filter_read(const json_t *filter, partition_id p, struct arena *a,
			      Tm__QueryEmails *to, struct buf *why)
{
	struct filter f = { .partition = p, .arena = a, .to = to, .why = why };
	size_t room = JMAP_EMAIL_FILTER_MAX_BYTES;

	if (filter == NULL)
		return NULL;
	if (!jmap_weigh(filter, &room))
		return refuse_large(why);
	/* A condition has two levels below it. */
	const char *error = add_filter(&f, filter, SEARCH_NESTING_MAX_LEVELS - 2);

	if (error == NULL && to->n_filter + f.words > SEARCH_KEYS_MAX / 2)
		return refuse_large(why);
	return error;
}

/* ---- order ---- */

static const struct {
	const char *property;
	enum sort_key key; /* 0: by a keyword */
	Tm__EmailKeyword__Whose whose;
} orders[] = {
	{ "receivedAt", SORT_ARRIVAL, 0 },
	{ "sentAt", SORT_DATE, 0 },
	{ "size", SORT_SIZE, 0 },
	{ "from", SORT_DISPLAY_FROM, 0 },
	{ "to", SORT_DISPLAY_TO, 0 },
	{ "subject", SORT_SUBJECT, 0 },
	{ "hasKeyword", 0, TM__EMAIL_KEYWORD__WHOSE__OF_EMAIL },
	{ "allInThreadHaveKeyword", 0, TM__EMAIL_KEYWORD__WHOSE__ALL_OF_THREAD },
	{ "someInThreadHaveKeyword", 0, TM__EMAIL_KEYWORD__WHOSE__SOME_OF_THREAD },
};

json_t *email_sort_options(void)
{
	json_t *all = json_array();

	for (size_t i = 0; i < G_N_ELEMENTS(orders); i++)
		(void)json_array_append_new(all, json_string(orders[i].property));
	return all;
}

static const char *refuse_sort(struct buf *why, const char *what)
{
	buf_printf(why,
		   "Argument 'sort' uses '%s', which is not a supported sort property or collation "
		   "for Emails",
		   what);
	return "unsupportedSort";
}

static const char *add_order(const json_t *comparator, struct arena *a, Tm__EmailOrder *o,
			     struct buf *why)
{
	const char *property = json_string_value(json_object_get(comparator, "property"));
	const char *word = json_string_value(json_object_get(comparator, "keyword"));
	const char *collation = json_string_value(json_object_get(comparator, "collation"));
	size_t i = 0;

	if (property == NULL) {
		buf_puts(why, "Each comparator in 'sort' must have a string 'property'");
		return "invalidArguments";
	}
	while (i < G_N_ELEMENTS(orders) && strcmp(orders[i].property, property) != 0)
		i++;
	if (i == G_N_ELEMENTS(orders))
		return refuse_sort(why, property);
	if (collation != NULL && strcmp(collation, "i;unicode-casemap") != 0)
		return refuse_sort(why, collation);
	if (orders[i].key == 0 && (word == NULL || !keyword_is_valid(word))) {
		buf_printf(why, "The comparator '%s' in 'sort' requires a valid 'keyword'",
			   property);
		return "invalidArguments";
	}
	o->key = orders[i].key;
	if (o->key == 0)
		o->keyword = keyword(a, word, orders[i].whose);
	o->descending = json_is_false(json_object_get(comparator, "isAscending"));
	return NULL;
}

const char *email_sort_read(const json_t *sort, struct arena *a, Tm__QueryEmails *to,
			    struct buf *why)
{
	size_t count = json_array_size(sort);
	const char *error = NULL;

	if (count > SORT_CRITERIA_MAX) {
		buf_printf(why, "Argument 'sort' has more than %d comparators", SORT_CRITERIA_MAX);
		return "unsupportedSort";
	}
	to->sort = arena_alloc(a, (count + 1) * sizeof(*to->sort));
	for (to->n_sort = 0; to->n_sort < count && error == NULL; to->n_sort++) {
		Tm__EmailOrder *o = arena_alloc(a, sizeof(*o));

		tm__email_order__init(o);
		to->sort[to->n_sort] = o;
		error = add_order(json_array_get(sort, to->n_sort), a, o, why);
	}
	if (count > 0)
		return error;
	Tm__EmailOrder *newest = arena_alloc(a, sizeof(*newest));

	tm__email_order__init(newest);
	newest->key = SORT_ARRIVAL;
	newest->descending = true;
	to->sort[to->n_sort++] = newest;
	return NULL;
}
