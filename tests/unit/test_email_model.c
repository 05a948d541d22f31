/* Emails, threads, queries and counts of RFC 8621, asked of a whole node: router, leader and
 * storage. A plain model in memory says what each answer must be, while mail comes, is copied,
 * flagged, hidden and expunged. */
#include "tests/unit/email_fixture.h"

#include "storage/base/guid.h"
#include "storage/query/search_program.h"

enum { BOXES = 5, TRASH = 4, EMAILS = 400, MESSAGES = 2000, THREADS = 40, WORDS = 3, NAMES = 2 };

static const char *const words[WORDS] = { "apple", "pear", "plum" };
static const char *const names[NAMES] = { "Red", "green" }; /* keywords */
static const char *const box_names[BOXES] = { "INBOX", "a", "b", "c", "gone" };

/* ---- the model ---- */

struct email {
	uint8_t guid[16];
	unsigned thread, word;
	int64_t received;
	uint64_t size;
	bool has_file;
};

struct mail {
	unsigned box, email;
	uint32_t uid, system, keywords; /* bits */
	bool gone;
};

static struct email emails[EMAILS];
static struct mail messages[MESSAGES];
static unsigned email_count, message_count;
static uint64_t boxes[BOXES]; /* numbers of mailboxes; 0: there is none */
static uint32_t next_uid[BOXES];
static uint64_t threads[THREADS]; /* ids; 0: no mail was of it yet */

static bool is_visible(const struct mail *m)
{
	return !m->gone && (m->system & FLAG_DELETED) == 0;
}

/* What an Email has, over all its messages. */
struct facts {
	unsigned places;
	bool in[BOXES];
	uint32_t system, keywords;
};

static struct facts facts_of(unsigned email)
{
	struct facts it = { 0 };
	uint32_t all = FLAG_SEEN;

	for (unsigned i = 0; i < message_count; i++) {
		const struct mail *m = &messages[i];

		if (m->email != email || !is_visible(m))
			continue;
		it.places++;
		it.in[m->box] = true;
		it.system |= m->system & ~(uint32_t)FLAG_SEEN;
		it.keywords |= m->keywords;
		all &= m->system;
	}
	it.system |= all;
	return it;
}

/* ---- changing both ---- */

static void create_box(unsigned box)
{
	Tm__CreateMailbox c = TM__CREATE_MAILBOX__INIT;

	c.name = (char *)(uintptr_t)box_names[box];
	c.special_use = box == TRASH ? USE_TRASH : 0;
	const Tm__OpResult *result = op(TM__OP__WHAT_CREATE_MAILBOX, &c);

	ck_assert_int_eq(result->outcome, TM__OUTCOME__DONE);
	boxes[box] = result->mailbox->mailbox;
	next_uid[box] = 1;
}

static void delete_box(unsigned box)
{
	Tm__DeleteMailbox d = TM__DELETE_MAILBOX__INIT;

	d.name = (char *)(uintptr_t)box_names[box];
	ck_assert_int_eq(op(TM__OP__WHAT_DELETE_MAILBOX, &d)->outcome, TM__OUTCOME__DONE);
	for (unsigned i = 0; i < message_count; i++)
		messages[i].gone = messages[i].gone || messages[i].box == box;
	create_box(box);
}

static void add_message(unsigned box, unsigned email, uint32_t system, uint32_t keywords)
{
	ck_assert_uint_lt(message_count, MESSAGES);
	messages[message_count++] =
		(struct mail){ box, email, next_uid[box]++, system, keywords, false };
}

static struct buf text_of(const struct email *e)
{
	struct buf b = { 0 };

	buf_printf(&b, "Subject: %s\r\nContent-Type: %s\r\n\r\n", words[e->word],
		   e->has_file ? "application/pdf" : "text/plain");
	while (b.bytes < e->size)
		buf_puts(&b, "x\r\n");
	return b;
}

static void put_mail(unsigned box)
{
	struct email *e = &emails[email_count];
	unsigned thread = random_below(&r, THREADS);
	uint64_t hashes[] = { thread + 1, 1000 + email_count };
	Tm__Append a = TM__APPEND__INIT;
	Tm__AppendMessage m = TM__APPEND_MESSAGE__INIT, *list[] = { &m };
	struct buf shape = { 0 };
	struct arena arena;

	if (email_count == EMAILS)
		return;
	*e = (struct email){ .thread = thread,
			     .word = random_below(&r, WORDS),
			     .received = 1000 + random_below(&r, 50),
			     .size = 100 + random_below(&r, 20) * 3,
			     .has_file = random_below(&r, 3) == 0 };
	for (unsigned i = 0; i < 16; i += 8)
		be64_put(e->guid + i, random_u64(&r));
	struct buf text = text_of(e);

	arena_init(&arena);
	shape_encode(mime_scan_whole(&arena, buf_span(&text)), &shape);
	e->size = text.bytes;
	if (threads[thread] == 0)
		threads[thread] = guid_fold(e->guid);
	a.mailbox = boxes[box];
	a.n_messages = 1;
	a.messages = list;
	m.guid = (ProtobufCBinaryData){ 16, e->guid };
	m.size = text.bytes;
	m.body = (ProtobufCBinaryData){ text.bytes, (uint8_t *)text.at };
	m.shape = (ProtobufCBinaryData){ shape.bytes, (uint8_t *)shape.at };
	m.has_date = true;
	m.internaldate = e->received;
	m.n_thread_hashes = 2;
	m.thread_hashes = hashes;
	ck_assert_int_eq(op(TM__OP__WHAT_APPEND, &a)->outcome, TM__OUTCOME__DONE);
	add_message(box, email_count++, 0, 0);
	arena_free(&arena);
	buf_free(&text);
	buf_free(&shape);
}

/* Any that is there; NULL: found none. */
static struct mail *any_message(void)
{
	for (unsigned i = 0; i < 20 && message_count > 0; i++) {
		struct mail *m = &messages[random_below(&r, message_count)];

		if (!m->gone)
			return m;
	}
	return NULL;
}

static void copy_one(void)
{
	struct mail *m = any_message();
	unsigned to = random_below(&r, BOXES);
	Tm__Copy c = TM__COPY__INIT;

	if (m == NULL || to == m->box || message_count == MESSAGES)
		return;
	c.source = boxes[m->box];
	c.uids = uids(m->uid, m->uid);
	c.target = (char *)(uintptr_t)box_names[to];
	c.move = random_below(&r, 2) == 0;
	ck_assert_int_eq(op(TM__OP__WHAT_COPY, &c)->outcome, TM__OUTCOME__DONE);
	m->gone = c.move;
	add_message(to, m->email, m->system, m->keywords);
}

static void flag_one(void)
{
	struct mail *m = any_message();
	Tm__StoreFlags s = TM__STORE_FLAGS__INIT;
	char *keywords[NAMES];

	if (m == NULL)
		return;
	m->system = random_below(&r, FLAG_SYSTEM_ALL + 1);
	if (random_below(&r, 3) != 0)
		m->system &= ~(uint32_t)FLAG_DELETED;
	m->keywords = random_below(&r, 1 << NAMES);
	s.mailbox = boxes[m->box];
	s.uids = uids(m->uid, m->uid);
	s.mode = TM__STORE_MODE__REPLACE;
	s.system = m->system;
	s.keywords = keywords;
	for (unsigned i = 0; i < NAMES; i++)
		if ((m->keywords >> i & 1) != 0)
			keywords[s.n_keywords++] = (char *)(uintptr_t)names[i];
	ck_assert_int_eq(op(TM__OP__WHAT_STORE_FLAGS, &s)->outcome, TM__OUTCOME__DONE);
}

static void expunge_one(void)
{
	struct mail *m = any_message();
	Tm__Expunge e = TM__EXPUNGE__INIT;

	if (m == NULL)
		return;
	e.mailbox = boxes[m->box];
	e.uids = uids(m->uid, m->uid);
	ck_assert_int_eq(op(TM__OP__WHAT_EXPUNGE, &e)->outcome, TM__OUTCOME__DONE);
	m->gone = true;
}

static void change_something(void)
{
	unsigned what = random_below(&r, 100);

	if (what < 45)
		put_mail(random_below(&r, BOXES));
	else if (what < 65)
		copy_one();
	else if (what < 90)
		flag_one();
	else if (what < 99)
		expunge_one();
	else
		delete_box(1 + random_below(&r, BOXES - 1));
	arena_reset(&f.arena);
}

static void begin(void)
{
	email_count = message_count = 0;
	memset(threads, 0, sizeof(threads));
	begin_account(false);
	boxes[0] = inbox;
	next_uid[0] = 1;
	for (unsigned i = 1; i < BOXES; i++)
		create_box(i);
}

static unsigned email_of_guid(const uint8_t *id)
{
	unsigned i = 0;

	while (i < email_count && memcmp(emails[i].guid, id, 16) != 0)
		i++;
	ck_assert_uint_lt(i, email_count);
	return i;
}

/* ---- Email/get and Thread/get ---- */

static void check_places(const Tm__Email *e, unsigned email)
{
	unsigned there = 0;

	for (unsigned i = 0; i < message_count; i++) {
		const struct mail *m = &messages[i];
		bool told = false;

		for (size_t k = 0; k < e->n_places; k++)
			told = told || (e->places[k]->mailbox == boxes[m->box] &&
					e->places[k]->uid == m->uid);
		if (m->email == email && is_visible(m)) {
			ck_assert(told);
			there++;
		}
	}
	ck_assert_uint_eq(e->n_places, there);
}

static void check_email(const Tm__Email *e)
{
	unsigned email = email_of_guid(e->guid.data);
	struct facts facts = facts_of(email);
	uint32_t keywords = 0;

	check_places(e, email);
	ck_assert_uint_eq(e->system, facts.system);
	for (size_t i = 0; i < e->n_keywords; i++) {
		bool red = strcmp(e->keywords[i], "red") == 0;

		ck_assert(red || strcmp(e->keywords[i], "green") == 0);
		keywords |= red ? 1 : 2;
	}
	ck_assert_uint_eq(keywords, facts.keywords);
	ck_assert_uint_eq(e->n_keywords, (facts.keywords & 1) + (facts.keywords >> 1));
	ck_assert_uint_eq(e->thread, threads[emails[email].thread]);
	ck_assert_uint_eq(e->size, emails[email].size);
	ck_assert_int_eq(e->received, emails[email].received);
}

static void check_all_emails(void)
{
	ProtobufCBinaryData ids[EMAILS];
	Tm__ReadEmails q = TM__READ_EMAILS__INIT;
	guint next = 0;

	for (unsigned i = 0; i < email_count; i++)
		ids[i] = (ProtobufCBinaryData){ 16, emails[i].guid };
	q.n_guids = email_count;
	q.guids = ids;
	ck_assert_int_eq(ask(TM__READ__WHAT_EMAILS, &q), TM__OUTCOME__DONE);
	for (unsigned i = 0; i < email_count; i++) {
		if (facts_of(i).places == 0)
			continue;
		ck_assert_uint_lt(next, got.emails->len);
		const Tm__Email *e = g_ptr_array_index(got.emails, next++);

		ck_assert_mem_eq(e->guid.data, emails[i].guid, 16);
		check_email(e);
	}
	ck_assert_uint_eq(next, got.emails->len);
}

static void check_thread(unsigned thread)
{
	Tm__ReadEmails q = TM__READ_EMAILS__INIT;
	int64_t before = 0;
	unsigned there = 0;

	q.n_threads = 1;
	q.threads = &threads[thread];
	ck_assert_int_eq(ask(TM__READ__WHAT_EMAILS, &q), TM__OUTCOME__DONE);
	for (unsigned i = 0; i < email_count; i++)
		there += emails[i].thread == thread && facts_of(i).places > 0;
	ck_assert_uint_eq(got.emails->len, there);
	for (guint i = 0; i < got.emails->len; i++) {
		const Tm__Email *e = g_ptr_array_index(got.emails, i);

		ck_assert_int_ge(e->received, before);
		before = e->received;
		check_email(e);
	}
}

/* ---- Mailbox/get ---- */

static bool is_unread(const struct facts *facts)
{
	return (facts->system & (FLAG_SEEN | FLAG_DRAFT)) == 0;
}

/* RFC 8621, 2: what is in the trash is as if it were a thread of its own. */
static bool thread_is_unread(unsigned thread, bool in_trash)
{
	bool unread = false;

	for (unsigned i = 0; i < email_count; i++) {
		struct facts facts = facts_of(i);
		bool counts = in_trash ? facts.in[TRASH]
				       : facts.places > 0 && (facts.in[0] || facts.in[1] ||
							      facts.in[2] || facts.in[3]);

		unread = unread || (emails[i].thread == thread && counts && is_unread(&facts));
	}
	return unread;
}

static Tm__MailboxCount count_of(unsigned box)
{
	Tm__MailboxCount c = TM__MAILBOX_COUNT__INIT;
	bool seen[THREADS] = { false };

	c.mailbox = boxes[box];
	for (unsigned i = 0; i < email_count; i++) {
		struct facts facts = facts_of(i);
		unsigned thread = emails[i].thread;

		if (!facts.in[box])
			continue;
		c.emails++;
		c.unread_emails += is_unread(&facts);
		if (seen[thread])
			continue;
		seen[thread] = true;
		c.threads++;
		c.unread_threads += thread_is_unread(thread, box == TRASH);
	}
	return c;
}

static void check_counts(void)
{
	Tm__ReadMailboxes q = TM__READ_MAILBOXES__INIT;
	size_t told = 0;

	q.counts = true;
	ck_assert_int_eq(ask(TM__READ__WHAT_MAILBOXES, &q), TM__OUTCOME__DONE);
	ck_assert_ptr_nonnull(got.list);
	ck_assert_uint_ge(got.list->list->n_mailboxes, BOXES);
	for (unsigned box = 0; box < BOXES; box++) {
		Tm__MailboxCount want = count_of(box);

		for (size_t i = 0; i < got.counts->counts->n_mailboxes; i++) {
			const Tm__MailboxCount *c = got.counts->counts->mailboxes[i];

			if (c->mailbox != want.mailbox)
				continue;
			told++;
			ck_assert_uint_eq(c->emails, want.emails);
			ck_assert_uint_eq(c->unread_emails, want.unread_emails);
			ck_assert_uint_eq(c->threads, want.threads);
			ck_assert_uint_eq(c->unread_threads, want.unread_threads);
			want.emails = 0;
		}
		ck_assert_uint_eq(want.emails, 0);
	}
	ck_assert_uint_eq(told, got.counts->counts->n_mailboxes);
}

/* ---- Email/query: random ones ---- */

enum { TERMS = 40, SORTS = 3 };

static struct {
	Tm__QueryEmails q;
	Tm__EmailTerm terms[TERMS], *filter[TERMS];
	Tm__EmailKeyword keywords[TERMS + SORTS];
	uint64_t in[TERMS][2];
	unsigned word[TERMS];
	struct buf programs[WORDS];
	Tm__EmailOrder orders[SORTS], *sort[SORTS];
} query;

static void make_programs(void)
{
	for (unsigned i = 0; i < WORDS; i++) {
		struct search_node node = { .key = SEARCH_HEADER,
					    .name = span_str("Subject"),
					    .text = span_str(words[i]) };
		struct search_program p = { .root = &node };

		buf_reset(&query.programs[i]);
		search_program_encode(&p, &query.programs[i]);
	}
}

static Tm__EmailKeyword *random_keyword(unsigned at)
{
	Tm__EmailKeyword *k = &query.keywords[at];

	tm__email_keyword__init(k);
	if (random_below(&r, 2) == 0)
		k->system = random_below(&r, 2) == 0 ? FLAG_SEEN : FLAG_FLAGGED;
	else
		k->name = (char *)(uintptr_t)(random_below(&r, 2) == 0 ? "red" : "green");
	k->whose = (Tm__EmailKeyword__Whose)random_below(&r, 3);
	return k;
}

/* One term and all below it, from `at` on; returns their end. */
static unsigned random_term(unsigned at, unsigned level)
{
	Tm__EmailTerm *t = &query.terms[at];
	unsigned end = at + 1;

	tm__email_term__init(t);
	query.filter[at] = t;
	t->kind = (Tm__EmailTerm__Kind)random_below(&r, TM__EMAIL_TERM__KIND__TEXTS + 1);
	if (t->kind <= TM__EMAIL_TERM__KIND__NONE_OF && level == 3)
		t->kind = TM__EMAIL_TERM__KIND__IN_MAILBOX;
	if (t->kind <= TM__EMAIL_TERM__KIND__NONE_OF) {
		t->children = random_below(&r, 4);
		for (uint32_t i = 0; i < t->children; i++)
			end = random_term(end, level + 1);
	}
	t->n_mailboxes = 1 + random_below(&r, 2);
	t->mailboxes = query.in[at];
	for (unsigned i = 0; i < 2; i++)
		query.in[at][i] = boxes[random_below(&r, BOXES)];
	t->number = t->kind <= TM__EMAIL_TERM__KIND__RECEIVED_BEFORE ? 1000 + random_below(&r, 50)
								     : 100 + random_below(&r, 60);
	t->keyword = random_keyword(at);
	query.word[at] = random_below(&r, WORDS);
	struct buf *program = &query.programs[query.word[at]];

	t->program = (ProtobufCBinaryData){ program->bytes, (uint8_t *)program->at };
	return end;
}

static void random_order(unsigned i)
{
	static const enum sort_key keys[] = { SORT_ARRIVAL, SORT_SIZE, SORT_SUBJECT, 0 };
	Tm__EmailOrder *o = &query.orders[i];

	tm__email_order__init(o);
	o->key = keys[random_below(&r, 4)];
	o->keyword = random_keyword(TERMS + i);
	o->descending = random_below(&r, 2) == 0;
	query.sort[i] = o;
}

static void random_query(void)
{
	tm__query_emails__init(&query.q);
	query.q.n_filter = random_below(&r, 4) == 0 ? 0 : random_term(0, 1);
	query.q.filter = query.filter;
	query.q.n_sort = random_below(&r, SORTS + 1);
	for (unsigned i = 0; i < query.q.n_sort; i++)
		random_order(i);
	query.q.sort = query.sort;
}

/* ---- ... and what they must give ---- */

static bool one_has(const struct facts *facts, const Tm__EmailKeyword *k)
{
	if (k->system != 0)
		return (facts->system & k->system) != 0;
	return (facts->keywords & (strcmp(k->name, "red") == 0 ? 1 : 2)) != 0;
}

static bool has_keyword(unsigned email, const Tm__EmailKeyword *k)
{
	bool all = true, some = false;

	for (unsigned i = 0; i < email_count; i++) {
		struct facts facts = facts_of(i);

		if (facts.places == 0 || emails[i].thread != emails[email].thread)
			continue;
		if (i == email && k->whose == TM__EMAIL_KEYWORD__WHOSE__OF_EMAIL)
			return one_has(&facts, k);
		all = all && one_has(&facts, k);
		some = some || one_has(&facts, k);
	}
	return k->whose == TM__EMAIL_KEYWORD__WHOSE__ALL_OF_THREAD ? all : some;
}

static bool is_in(unsigned email, const Tm__EmailTerm *t, bool wanted)
{
	struct facts facts = facts_of(email);
	bool found = false;

	for (unsigned box = 0; box < BOXES; box++) {
		bool named = false;

		for (size_t i = 0; i < t->n_mailboxes; i++)
			named = named || t->mailboxes[i] == boxes[box];
		found = found || (facts.in[box] && named == wanted);
	}
	return found;
}

static bool leaf_matches(unsigned at, unsigned email)
{
	const Tm__EmailTerm *t = &query.terms[at];
	const struct email *e = &emails[email];

	switch ((int)t->kind) {
	case TM__EMAIL_TERM__KIND__IN_MAILBOX: return is_in(email, t, true);
	case TM__EMAIL_TERM__KIND__NOT_ONLY_IN: return is_in(email, t, false);
	case TM__EMAIL_TERM__KIND__RECEIVED_FROM: return e->received >= t->number;
	case TM__EMAIL_TERM__KIND__RECEIVED_BEFORE: return e->received < t->number;
	case TM__EMAIL_TERM__KIND__SIZE_FROM: return (int64_t)e->size >= t->number;
	case TM__EMAIL_TERM__KIND__SIZE_BELOW: return (int64_t)e->size < t->number;
	case TM__EMAIL_TERM__KIND__HAS_KEYWORD: return has_keyword(email, t->keyword);
	case TM__EMAIL_TERM__KIND__HAS_ATTACHMENT: return e->has_file;
	default: return e->word == query.word[at];
	}
}

static bool matches(unsigned *at, unsigned email)
{
	unsigned i = (*at)++, some = 0;
	const Tm__EmailTerm *t = &query.terms[i];

	if (t->kind > TM__EMAIL_TERM__KIND__NONE_OF)
		return leaf_matches(i, email);
	for (uint32_t n = 0; n < t->children; n++)
		some += matches(at, email);
	if (t->kind == TM__EMAIL_TERM__KIND__ALL_OF)
		return some == t->children;
	return (some > 0) == (t->kind == TM__EMAIL_TERM__KIND__ANY_OF);
}

static int compare(unsigned a, unsigned b)
{
	const struct email *x = &emails[a], *y = &emails[b];

	for (size_t i = 0; i < query.q.n_sort; i++) {
		const Tm__EmailOrder *o = query.sort[i];
		int how = 0;

		if (o->key == SORT_ARRIVAL)
			how = (x->received > y->received) - (x->received < y->received);
		else if (o->key == SORT_SIZE)
			how = (x->size > y->size) - (x->size < y->size);
		else if (o->key == SORT_SUBJECT)
			how = strcmp(words[x->word], words[y->word]);
		else
			how = (int)has_keyword(a, o->keyword) - (int)has_keyword(b, o->keyword);
		if (how != 0)
			return o->descending ? -how : how;
	}
	return (x->received < y->received) - (x->received > y->received);
}

struct listed {
	unsigned at[EMAILS];
	size_t count;
};

static struct listed run_query(void)
{
	struct listed l = { .count = 0 };

	ck_assert_int_eq(ask(TM__READ__WHAT_QUERY, &query.q), TM__OUTCOME__DONE);
	for (size_t i = 0; i < got.guids.bytes; i += 16)
		l.at[l.count++] = email_of_guid((const uint8_t *)got.guids.at + i);
	return l;
}

/* Exactly what matches, in an order that is right. */
static struct listed check_whole(void)
{
	struct listed l = run_query();
	bool listed[EMAILS] = { false };

	for (size_t i = 0; i < l.count; i++) {
		ck_assert(!listed[l.at[i]]);
		listed[l.at[i]] = true;
		if (i > 0)
			ck_assert_int_le(compare(l.at[i - 1], l.at[i]), 0);
	}
	for (unsigned i = 0; i < email_count; i++) {
		unsigned at = 0;
		bool wanted = facts_of(i).places > 0 && (query.q.n_filter == 0 || matches(&at, i));

		ck_assert_msg(listed[i] == wanted, "email %u", i);
	}
	ck_assert_uint_eq(got.total, l.count);
	return l;
}

static void check_collapsed(struct listed *l)
{
	bool seen[THREADS] = { false };
	size_t left = 0;

	for (size_t i = 0; i < l->count; i++) {
		unsigned thread = emails[l->at[i]].thread;

		if (!seen[thread])
			l->at[left++] = l->at[i];
		seen[thread] = true;
	}
	l->count = left;
	query.q.collapse_threads = true;
	struct listed collapsed = run_query();

	ck_assert_uint_eq(collapsed.count, l->count);
	ck_assert_uint_eq(got.total, l->count);
	ck_assert_mem_eq(collapsed.at, l->at, l->count * sizeof(l->at[0]));
}

static void check_part(const struct listed *l)
{
	int64_t from = (int64_t)random_below(&r, 60) - 30,
		offset = (int64_t)random_below(&r, 9) - 4;
	size_t anchor = l->count == 0 ? 0 : random_below(&r, (uint32_t)l->count);

	query.q.position = from;
	query.q.has_limit = true;
	query.q.limit = random_below(&r, 20);
	if (from < 0)
		from += (int64_t)l->count;
	if (l->count > 0 && random_below(&r, 2) == 0) {
		query.q.anchor = (ProtobufCBinaryData){ 16, emails[l->at[anchor]].guid };
		query.q.anchor_offset = offset;
		from = (int64_t)anchor + offset;
	}
	size_t at = from < 0 ? 0 : (size_t)from, left = at < l->count ? l->count - at : 0;
	struct listed part = run_query();

	if (left > query.q.limit)
		left = query.q.limit;
	ck_assert_uint_eq(part.count, left);
	ck_assert_uint_eq(got.position, at);
	ck_assert_uint_eq(got.total, l->count);
	ck_assert_mem_eq(part.at, l->at + at, left * sizeof(l->at[0]));
}

static void check_random_query(void)
{
	random_query();
	struct listed l = check_whole();

	if (random_below(&r, 2) == 0)
		check_collapsed(&l);
	check_part(&l);
	arena_reset(&f.arena);
}

/* All that is in memory is lost. From then on it is kept, or hardly ever; and who asks is here, or
 * as if on another node. */
static void start_anew(void)
{
	stop();
	f.pages_bytes = random_below(&r, 2);
	f.remote = random_below(&r, 2) == 0;
	start();
}

static void check_many(unsigned rounds)
{
	begin();
	make_programs();
	for (unsigned i = 0; i < rounds; i++) {
		for (unsigned n = random_below(&r, 10); n > 0; n--)
			change_something();
		if (random_below(&r, 50) == 0)
			start_anew();
		switch (random_below(&r, 8)) {
		case 0: check_all_emails(); break;
		case 1: check_counts(); break;
		case 2: check_thread(random_below(&r, THREADS)); break;
		default: check_random_query(); break;
		}
		arena_reset(&f.arena);
	}
	teardown();
}

START_TEST(answers_are_those_of_a_plain_model)
{
	check_many(getenv("TIDEMARK_LONG") != NULL ? 1600 : 150);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("email_model");
	TCase *t = tcase_create("email_model");

	r = random_start("email_model");
	tcase_set_timeout(t, 300);
	tcase_add_test(t, answers_are_those_of_a_plain_model);
	suite_add_tcase(s, t);
	return mail_run(s);
}
