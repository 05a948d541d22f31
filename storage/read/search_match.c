#include "storage/read/search_match.h"

#include "storage/base/err.h"
#include "storage/base/flag_bits.h"
#include "storage/base/hex.h"
#include "storage/mail/date.h"
#include "storage/mail/decode.h"
#include "storage/mail/fuzzy_match.h"
#include "storage/mail/shape.h"
#include "storage/mail/text_match.h"
#include "storage/read/fuzzy_hits.h"
#include "storage/read/note_answer.h"
#include "storage/state/store_body.h"

#include <assert.h>
#include <glib.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* What a criterion costs; children of AND and OR are tested in this order. */
enum cost { COST_PIN, COST_ROW, COST_SHAPE, COST_HEADER, COST_BODY };

/* A node of the program with what is prepared once. */
struct test {
	const struct search_node *node;
	enum cost cost;
	struct test *children;
	size_t child_count;
	struct uidset uids;
	struct text_needle *needle;
	struct fuzzy_needle *fuzzy; /* instead, under FUZZY */
	struct note_search note;
	/* What the index knows of the needle, once it was asked. */
	bool looked_up;
	struct text_hits hits;
	/* Likewise of the account's bodies, for mails that are not in it yet. */
	bool looked_for_bodies;
	struct text_hits bodies;
	/* A keyword's slot in the pin that was last looked at. */
	const struct keywords *names;
	int slot;
};

struct search_matcher {
	struct arena arena; /* program and tests */
	struct search_program program;
	struct test root;

	/* The message at hand, as far as it was asked for. */
	const struct search_context *c;
	const struct page_entry *e;
	const struct message_info *info;
	bool has_number;
	uint32_t number; /* of its body in the index; 0: it is not there */
	bool has_shape;
	struct buf shape_bytes;
	struct arena shape_arena;
	const struct shape *shape;

	unsigned unindexed; /* messages that were read because the index lacks them */
};

/* ---- preparing ---- */

static const enum cost costs[SEARCH_KEY_COUNT] = {
	[SEARCH_BEFORE] = COST_ROW,        [SEARCH_ON] = COST_ROW,
	[SEARCH_SINCE] = COST_ROW,         [SEARCH_SAVED_BEFORE] = COST_ROW,
	[SEARCH_SAVED_ON] = COST_ROW,      [SEARCH_SAVED_SINCE] = COST_ROW,
	[SEARCH_OLDER] = COST_ROW,         [SEARCH_YOUNGER] = COST_ROW,
	[SEARCH_EMAILID] = COST_ROW,       [SEARCH_THREADID] = COST_ROW,
	[SEARCH_SENT_BEFORE] = COST_SHAPE, [SEARCH_SENT_ON] = COST_SHAPE,
	[SEARCH_SENT_SINCE] = COST_SHAPE,  [SEARCH_HEADER] = COST_HEADER,
	[SEARCH_BODY] = COST_BODY,         [SEARCH_TEXT] = COST_BODY,
};

static int by_cost(const void *a, const void *b)
{
	const struct test *x = a, *y = b;

	return (int)x->cost - (int)y->cost;
}

static int make_needle(struct search_matcher *m, struct test *t, bool fuzzy)
{
	struct buf utf8 = { 0 };
	struct span charset = m->program.charset;
	int rc = OK;

	if (charset.bytes == 0)
		buf_put_span(&utf8, t->node->text);
	else
		rc = decode_charset(charset, t->node->text, &utf8);
	if (rc == OK)
		rc = text_needle_new(buf_span(&utf8), &t->needle);
	if (rc == OK && fuzzy && fuzzy_needle_new(buf_span(&utf8), &t->fuzzy) == ERR_BAD_INPUT)
		rc = ERR_BAD_INPUT;
	buf_free(&utf8);
	return rc;
}

static int prepare(struct search_matcher *m, const struct search_node *node, bool fuzzy,
		   struct test *t);

static int prepare_children(struct search_matcher *m, bool fuzzy, struct test *t)
{
	int rc = OK;

	for (const struct search_node *n = t->node->child; n != NULL; n = n->next)
		t->child_count++;
	t->children = arena_zalloc(&m->arena, (t->child_count + 1) * sizeof(*t->children));
	size_t i = 0;
	for (const struct search_node *n = t->node->child; rc == OK && n != NULL; n = n->next)
		rc = prepare(m, n, fuzzy, &t->children[i++]);
	for (i = 0; i < t->child_count; i++)
		if (t->children[i].cost > t->cost)
			t->cost = t->children[i].cost;
	/* A stable order is not needed: AND and OR do not care. */
	qsort(t->children, t->child_count, sizeof(*t->children), by_cost);
	return rc;
}

/* The depth is bounded by SEARCH_NESTING_MAX_LEVELS, which decoding checks. */
static int prepare(struct search_matcher *m, const struct search_node *node, bool fuzzy,
		   struct test *t)
{
	t->node = node;
	t->cost = costs[node->key];
	if (node->key == SEARCH_UID)
		seq_set_resolve(&node->set, 0, &t->uids);
	if (node->key == SEARCH_NOTE || node->key == SEARCH_NOTE_MODSEQ)
		t->note = note_search(node->name, node->values, &m->arena);
	if (node->key == SEARCH_HEADER || node->key == SEARCH_BODY || node->key == SEARCH_TEXT)
		return make_needle(m, t, fuzzy);
	if (node->key == SEARCH_NOTE && node->text.at != NULL)
		return make_needle(m, t, false);
	return prepare_children(m, fuzzy || node->key == SEARCH_FUZZY, t);
}

static void test_free(struct test *t)
{
	for (size_t i = 0; i < t->child_count; i++)
		test_free(&t->children[i]);
	uidset_free(&t->uids);
	text_needle_free(&t->needle);
	fuzzy_needle_free(&t->fuzzy);
	text_hits_free(&t->hits);
	text_hits_free(&t->bodies);
}

int search_matcher_new(struct span program, struct search_matcher **ret)
{
	struct search_matcher *m = g_new0(struct search_matcher, 1);

	arena_init(&m->arena);
	arena_init(&m->shape_arena);
	int rc = search_program_decode(program, &m->arena, &m->program);
	if (rc == OK)
		rc = prepare(m, m->program.root, false, &m->root);
	if (rc != OK) {
		search_matcher_free(&m);
		return ERR_BAD_INPUT;
	}
	*ret = m;
	return OK;
}

void search_matcher_free(struct search_matcher **mm)
{
	struct search_matcher *m = *mm;

	if (m == NULL)
		return;
	test_free(&m->root);
	arena_free(&m->arena);
	arena_free(&m->shape_arena);
	buf_free(&m->shape_bytes);
	g_free(m);
	*mm = NULL;
}

bool search_matcher_needs_store(const struct search_matcher *m)
{
	return m->root.cost > COST_PIN;
}

uint64_t search_matcher_least_modseq(const struct search_matcher *m)
{
	uint64_t least = 0;

	if (m->root.node->key == SEARCH_MODSEQ)
		return m->root.node->number;
	if (m->root.node->key != SEARCH_AND)
		return 0;
	for (size_t i = 0; i < m->root.child_count; i++) {
		const struct search_node *n = m->root.children[i].node;

		if (n->key == SEARCH_MODSEQ && n->number > least)
			least = n->number;
	}
	return least;
}

static bool takes_all(const struct test *t, const struct mailbox_pages *pin)
{
	const struct search_node *child = t->node->child;

	switch ((int)t->node->key) {
	case SEARCH_ALL: return true;
	case SEARCH_NOT: /* UNDELETED */
		return child->key == SEARCH_FLAG && child->number == FLAG_DELETED &&
		       pages_deleted(pin) == 0;
	case SEARCH_FUZZY:
	case SEARCH_AND:
		for (size_t i = 0; i < t->child_count; i++)
			if (!takes_all(&t->children[i], pin))
				return false;
		return true;
	default: return false;
	}
}

bool search_matcher_takes_all(const struct search_matcher *m, const struct mailbox_pages *pin)
{
	return takes_all(&m->root, pin);
}

/* ---- what the store says of the message at hand ---- */

static int need_shape(struct search_matcher *m)
{
	if (m->has_shape)
		return OK;
	buf_reset(&m->shape_bytes);
	arena_reset(&m->shape_arena);
	int rc = store_shape(m->c->store, m->c->partition, m->info, &m->shape_bytes);
	if (rc == OK)
		rc = shape_decode(buf_span(&m->shape_bytes), &m->shape_arena, &m->shape);
	m->has_shape = rc == OK;
	return rc;
}

static int read_bytes(void *data, uint64_t offset, size_t bytes, struct buf *out)
{
	struct search_matcher *m = data;

	if (m->c->stop != NULL && *m->c->stop)
		return ERR_CLOSED;
	if (m->c->only_tries)
		return store_body_try(m->c->store, m->c->partition, m->info->guid, offset, bytes,
				      out);
	return store_body(m->c->store, m->c->partition, m->info->guid, offset, bytes, out);
}

/* ---- criteria ---- */

static bool has_keyword(struct search_matcher *m, struct test *t)
{
	if (t->names != m->c->pin->keywords) {
		t->names = m->c->pin->keywords;
		t->slot = keywords_find(t->names, t->node->text);
	}
	return t->slot >= 0 && flag_set_has(pages_flags(m->c->pin, m->e), (uint32_t)t->slot);
}

static bool on_notes(const struct search_matcher *m, const struct test *t)
{
	const struct message_notes *has = notes_of(&m->c->pin->notes, m->e->uid);

	if (t->node->key == SEARCH_NOTE_MODSEQ)
		return note_search_modseq(&t->note, has, m->c->asker, t->node->number);
	return note_search_value(&t->note, has, m->c->asker, t->needle);
}

static bool on_pin(struct search_matcher *m, struct test *t)
{
	const struct search_node *n = t->node;
	const struct page_entry *e = m->e;

	switch ((int)n->key) {
	case SEARCH_UID: return uidset_has(&t->uids, e->uid);
	case SEARCH_FLAG: return (flag_sets_system(m->c->pin->sets, e->set) & n->number) != 0;
	case SEARCH_RECENT: return uidset_has(m->c->recent, e->uid);
	case SEARCH_KEYWORD: return has_keyword(m, t);
	case SEARCH_LARGER: return e->size > n->number;
	case SEARCH_SMALLER: return e->size < n->number;
	case SEARCH_MODSEQ: return e->modseq >= n->number;
	case SEARCH_NOTE:
	case SEARCH_NOTE_MODSEQ: return on_notes(m, t);
	case SEARCH_ALL:
	case SEARCH_SAVEDATE_SUPPORTED: return true;
	default: return false;
	}
}

static int64_t day_of(int64_t seconds, int32_t zone)
{
	return calendar_day(mail_date_local(
		(struct mail_date){ .unix_seconds = seconds, .zone_minutes = (int16_t)zone }));
}

static bool same_id(struct span text, char prefix, const char *hex)
{
	return text.bytes == strlen(hex) + 1 && text.at[0] == prefix &&
	       memcmp(text.at + 1, hex, text.bytes - 1) == 0;
}

static bool has_id(const struct search_matcher *m, const struct search_node *n)
{
	char hex[2 * sizeof(guid) + 1];

	if (n->key == SEARCH_THREADID) {
		(void)snprintf(hex, sizeof(hex), "%016llx", (unsigned long long)m->info->thread);
		return same_id(n->text, 'T', hex);
	}
	hex_write(hex, m->info->guid.b, sizeof(guid));
	return same_id(n->text, 'M', hex);
}

static bool on_row(const struct search_matcher *m, const struct search_node *n)
{
	int64_t internal = day_of(m->info->internaldate, m->info->zone);
	int64_t saved = day_of(m->info->savedate, 0);
	int64_t age = m->c->now - m->info->internaldate;

	switch ((int)n->key) {
	case SEARCH_BEFORE: return internal < n->day;
	case SEARCH_ON: return internal == n->day;
	case SEARCH_SINCE: return internal >= n->day;
	case SEARCH_SAVED_BEFORE: return saved < n->day;
	case SEARCH_SAVED_ON: return saved == n->day;
	case SEARCH_SAVED_SINCE: return saved >= n->day;
	/* RFC 5032, 3: the target time itself is both. */
	case SEARCH_OLDER: return age >= (int64_t)n->number;
	case SEARCH_YOUNGER: return age <= (int64_t)n->number;
	default: return has_id(m, n);
	}
}

static bool on_sent_date(const struct search_matcher *m, const struct search_node *n)
{
	struct mail_date d;

	if (mail_date_parse(m->shape->root->envelope->date, &d) != OK)
		return false;
	int64_t day = calendar_day(mail_date_local(d));
	if (n->key == SEARCH_SENT_BEFORE)
		return day < n->day;
	return n->key == SEARCH_SENT_ON ? day == n->day : day >= n->day;
}

static enum fuzzy_place place_of(const struct search_node *n)
{
	return n->key == SEARCH_HEADER ? FUZZY_IN_HEADER
	       : n->key == SEARCH_BODY ? FUZZY_IN_BODY
				       : FUZZY_IN_TEXT;
}

static int on_text(struct search_matcher *m, const struct test *t, bool *ret)
{
	struct mail_source source = { m->shape, read_bytes, m };
	enum fuzzy_place in = place_of(t->node);

	if (t->fuzzy != NULL)
		return fuzzy_search(&source, in, t->node->name, t->fuzzy, ret);
	switch (in) {
	case FUZZY_IN_HEADER: return mail_search_header(&source, t->node->name, t->needle, ret);
	case FUZZY_IN_BODY: return mail_search_body(&source, t->needle, ret);
	case FUZZY_IN_TEXT: return mail_search_text(&source, t->needle, ret);
	}
	abort();
}

/* Once for each text; if it fails nothing is known. */
static void ask_index(const struct search_matcher *m, const struct test *t, unsigned more,
		      struct text_hits *ret)
{
	static const enum index_scope scopes[] = { [FUZZY_IN_HEADER] = INDEX_HEADER,
						   [FUZZY_IN_BODY] = INDEX_BODY,
						   [FUZZY_IN_TEXT] = INDEX_TEXT };
	enum index_scope scope = (enum index_scope)(scopes[place_of(t->node)] | more);

	if (t->fuzzy != NULL)
		(void)fuzzy_hits_find(m->c->index, m->c->indexed, scope, t->fuzzy, ret);
	else
		(void)text_index_find(m->c->index, m->c->indexed, scope, t->needle, ret);
}

static enum match hits_say(const struct text_hits *h, uint32_t number)
{
	if (number > h->known)
		return MATCH_UNKNOWN;
	if (!uidset_has(&h->maybe, number))
		return MATCH_NO;
	return uidset_has(&h->sure, number) ? MATCH_YES : MATCH_UNKNOWN;
}

/* A client waits for what the index lacks. The next time it shall not. */
static enum match not_indexed(struct search_matcher *m)
{
	if (++m->unindexed == INDEX_WANTED_MESSAGES)
		text_index_want(m->c->index, m->c->indexed);
	return MATCH_UNKNOWN;
}

/* A mail that is not in the index yet may have been copied or moved: then its body is. */
static enum match look_up_body(struct search_matcher *m, struct test *t)
{
	if (m->info == NULL || m->c->indexed.account.v == 0)
		return MATCH_UNKNOWN;
	if (!m->has_number)
		m->number = text_index_number(m->c->index, m->c->indexed, m->info->guid);
	m->has_number = true;
	if (m->number == 0)
		return not_indexed(m);
	if (!t->looked_for_bodies)
		ask_index(m, t, INDEX_ALL_BODIES, &t->bodies);
	t->looked_for_bodies = true;
	return hits_say(&t->bodies, m->number);
}

/* Without reading the message. */
static enum match look_up(struct search_matcher *m, struct test *t)
{
	if (m->c->index == NULL || t->cost < COST_HEADER || text_needle_is_empty(t->needle))
		return MATCH_UNKNOWN;
	if (!t->looked_up)
		ask_index(m, t, 0, &t->hits);
	t->looked_up = true;
	return m->e->uid > t->hits.known ? look_up_body(m, t) : hits_say(&t->hits, m->e->uid);
}

static int test_leaf(struct search_matcher *m, struct test *t, bool *ret)
{
	enum match known = look_up(m, t);
	int rc = OK;

	if (known != MATCH_UNKNOWN) {
		*ret = known == MATCH_YES;
		return OK;
	}
	switch (t->cost) {
	case COST_PIN: *ret = on_pin(m, t); return OK;
	case COST_ROW: *ret = on_row(m, t->node); return OK;
	case COST_SHAPE:
		rc = need_shape(m);
		if (rc == OK)
			*ret = on_sent_date(m, t->node);
		return rc;
	case COST_HEADER:
	case COST_BODY: rc = need_shape(m); return rc == OK ? on_text(m, t, ret) : rc;
	}
	return ERR_CORRUPT;
}

static int test_node(struct search_matcher *m, struct test *t, bool *ret)
{
	bool one = false;

	switch ((int)t->node->key) {
	case SEARCH_FUZZY: return test_node(m, &t->children[0], ret);
	case SEARCH_AND:
	case SEARCH_OR:
		/* Ends with the first that decides. */
		*ret = t->node->key == SEARCH_AND;
		for (size_t i = 0; i < t->child_count; i++) {
			int rc = test_node(m, &t->children[i], &one);

			if (rc != OK)
				return rc;
			if (one != *ret) {
				*ret = one;
				return OK;
			}
		}
		return OK;
	case SEARCH_NOT: {
		int rc = test_node(m, &t->children[0], &one);

		*ret = !one;
		return rc;
	}
	default: return test_leaf(m, t, ret);
	}
}

static enum match glance_at(struct search_matcher *m, struct test *t);

static enum match glance_at_children(struct search_matcher *m, struct test *t)
{
	enum match decides = t->node->key == SEARCH_AND ? MATCH_NO : MATCH_YES;
	bool unknown = false;

	for (size_t i = 0; i < t->child_count; i++) {
		enum match one = glance_at(m, &t->children[i]);

		if (one == decides)
			return decides;
		unknown = unknown || one == MATCH_UNKNOWN;
	}
	if (unknown)
		return MATCH_UNKNOWN;
	return decides == MATCH_NO ? MATCH_YES : MATCH_NO;
}

static enum match glance_at(struct search_matcher *m, struct test *t)
{
	enum match one;

	switch ((int)t->node->key) {
	case SEARCH_FUZZY: return glance_at(m, &t->children[0]);
	case SEARCH_AND:
	case SEARCH_OR: return glance_at_children(m, t);
	case SEARCH_NOT:
		one = glance_at(m, &t->children[0]);
		if (one == MATCH_UNKNOWN)
			return one;
		return one == MATCH_NO ? MATCH_YES : MATCH_NO;
	default:
		if (t->cost > COST_PIN)
			return look_up(m, t);
		return on_pin(m, t) ? MATCH_YES : MATCH_NO;
	}
}

static void look_at(struct search_matcher *m, const struct search_context *c,
		    const struct page_entry *e, const struct message_info *info)
{
	m->c = c;
	m->e = e;
	m->info = info;
	m->has_shape = false;
	m->has_number = false;
}

enum match search_matcher_glance(struct search_matcher *m, const struct search_context *c,
				 const struct page_entry *e)
{
	look_at(m, c, e, NULL);
	return glance_at(m, &m->root);
}

int search_matcher_test(struct search_matcher *m, const struct search_context *c,
			const struct page_entry *e, const struct message_info *info, bool *ret)
{
	look_at(m, c, e, info);
	int rc = test_node(m, &m->root, ret);

	if (rc != ERR_MISSING)
		return rc;
	*ret = false; /* the result depends on a lost body */
	return OK;
}

/* ---- how good a match is ---- */

/* *count is how many of its parts have one; of AND all count alike, of OR the best. */
static int score_of(struct search_matcher *m, const struct test *t, unsigned *sum, unsigned *count)
{
	struct mail_source source = { m->shape, read_bytes, m };
	bool any = t->node->key == SEARCH_OR;
	unsigned best = 0;
	int rc = OK;

	*sum = *count = 0;
	if (t->fuzzy != NULL) {
		*count = 1;
		return fuzzy_score(&source, place_of(t->node), t->node->name, t->fuzzy, sum);
	}
	for (size_t i = 0; rc == OK && t->node->key != SEARCH_NOT && i < t->child_count; i++) {
		unsigned one, parts;

		rc = score_of(m, &t->children[i], &one, &parts);
		if (rc == OK && parts > 0 && one / parts > best)
			best = one / parts;
		*sum += one;
		*count += parts;
	}
	if (any && *count > 0) {
		*sum = best;
		*count = 1;
	}
	return rc;
}

int search_matcher_score(struct search_matcher *m, const struct search_context *c,
			 const struct page_entry *e, const struct message_info *info, unsigned *ret)
{
	unsigned sum, count;

	look_at(m, c, e, info);
	int rc = need_shape(m);
	if (rc == OK)
		rc = score_of(m, &m->root, &sum, &count);
	if (rc == OK)
		*ret = count == 0 ? 100 : sum / count > 0 ? sum / count : 1;
	if (rc != ERR_MISSING)
		return rc;
	*ret = 1; /* it matches, but its text is lost */
	return OK;
}
