/* The index of words answers as reading every mail does: random and odd mails, random needles, and
 * whatever happens to the store in between. */
#include "tests/unit/mail_util.h"
#include "tests/unit/random.h"
#include "tests/unit/skip.h"
#include "tests/unit/storage_fixture.h"

#include "storage/index/text_index.h"
#include "storage/index/tokens.h"
#include "storage/mail/decode.h"
#include "storage/mail/mail_texts.h"

#include <fcntl.h>
#include <glib.h>

enum { MAILS = 400 };

static const struct indexed_mailbox box = { { 3 }, { 77 }, 1000, { 0 } };
static const account_id joe = { 5 }, ann = { 6 };

struct mail {
	struct buf bytes;
	struct mail_source source;
	guid body;
	bool exists;
};

static struct mail mails[MAILS + 1];   /* by UID */
static uint64_t answers, sure_answers; /* of mails that match */
static struct arena shapes;

static void mail_put(uint32_t uid, struct buf bytes)
{
	struct mail *m = &mails[uid];

	m->bytes = bytes;
	m->source = (struct mail_source){ mime_scan_whole(&shapes, buf_span(&m->bytes)), read_buf,
					  &m->bytes };
	m->exists = true;
	memset(&m->body, 0, sizeof(m->body));
	be32_put(m->body.b, uid * 2654435761u);
}

static void mail_copy(uint32_t uid, const struct mail *from)
{
	struct buf bytes = { 0 };

	buf_put_span(&bytes, buf_span(&from->bytes));
	mail_put(uid, bytes);
	mails[uid].body = from->body;
}

/* ---- odd mails ---- */

/* Bits of text whose borders matter: scripts with and without blanks, marks, signs, what folding
 * makes longer or cuts, bytes that are no UTF-8. */
static const char *const bits[] = {
	"word",
	"Word",
	"a",
	"I",
	"7",
	"2024",
	"foo-bar",
	"x_y",
	"joe@example.org",
	"http://a.b/c?d=e",
	"caf\303\251",
	"cafe\314\201",
	"stra\303\237e",
	"\317\203\316\277\317\206\316\277\317\202",
	"\350\250\255\345\256\232",
	"\346\227\245\346\234\254\350\252\236",
	"\350\250\255",
	"\345\256\232",
	"\343\203\207\343\203\274\343\202\277",
	"\343\202\253\343\202\231",
	"\357\275\266\357\276\236",
	"\343\200\201",
	"\343\200\202",
	"\357\274\241\357\274\242",
	"\347\232\204",
	"\340\270\240\340\270\262\340\270\251\340\270\262\340\271\204\340\270\227\340\270\242",
	"\340\270\231\340\271\211\340\270\263",
	"\331\205\330\261\330\255\330\250\330\247",
	"\331\205\331\216\330\261\331\222",
	"\355\225\234\352\265\255\354\226\264",
	"\354\241\260",
	"\341\204\222\341\205\241",
	"\320\237\321\200\320\270\320\262\320\265\321\202",
	"\357\254\201n",
	"\307\206",
	"\360\237\230\200",
	"\360\240\256\267\351\207\216",
	"\342\202\254",
	"<b>",
	"<p>",
	"&uuml;",
	"&nbsp",
	"<a href=\"http://x.y/z?a&amp;b\">",
	"<img alt='big apple'>",
	" \r\n",
	"\302\240",
	"\342\200\213",
	"\314\201",
	"\357\277\275",
	"\377",
	"\303",
	"\250\345",
	"\"",
	"'",
	"(",
	")",
	".",
	",",
	"\n",
	"\t",
	"  ",
	"=20",
	"=?",
	"?=",
	"%",
	"\302\255",
	"\343\211\200",
	"\357\267\272",
};
enum { BITS = sizeof(bits) / sizeof(bits[0]) };

static void put_bits(struct test_random *r, unsigned count, struct buf *out)
{
	for (unsigned i = 0; i < count; i++) {
		buf_puts(out, bits[random_below(r, BITS)]);
		if (random_below(r, 3) == 0)
			buf_putc(out, ' ');
	}
}

static void put_text(struct test_random *r, struct buf *out)
{
	switch (random_below(r, 12)) {
	case 0: /* a very long word */
		for (uint32_t n = random_below(r, 400); n > 0; n--)
			buf_putc(out, (char)('a' + random_below(r, 26)));
		return;
	case 1: /* over slices */
		if (random_below(r, 10) == 0)
			for (int i = 0; i < 9000; i++)
				put_bits(r, 2, out);
		return;
	case 2: /* more words than are counted */
		if (random_below(r, 20) == 0)
			for (uint32_t i = 0; i < 50000; i++)
				buf_printf(out, "%x%s", random_below(r, 1u << 28),
					   i % 8 == 7 ? "\n" : " ");
		return;
	default: put_bits(r, random_below(r, 60), out); return;
	}
}

static void put_field(struct test_random *r, const char *name, struct buf *out)
{
	struct buf text = { 0 };

	put_bits(r, random_below(r, 8), &text);
	for (size_t i = 0; i < text.bytes; i++)
		if (text.at[i] == '\n')
			text.at[i] = ' ';
	buf_puts(out, name);
	buf_puts(out, random_below(r, 4) == 0 ? ":" : ": ");
	if (random_below(r, 3) == 0) {
		char *b64 = g_base64_encode((const guchar *)text.at, text.bytes);

		buf_printf(out, "=?%s?b?%s?=", random_below(r, 4) == 0 ? "iso-8859-1" : "utf-8",
			   b64);
		g_free(b64);
	} else {
		buf_put_span(out, buf_span(&text));
	}
	buf_puts(out, "\r\n");
	buf_free(&text);
}

static struct buf odd_mail(struct test_random *r)
{
	static const char *const names[] = {
		"Subject", "From", "To", "X-Odd\351", "Comments", "cc"
	};
	struct buf m = { 0 };
	bool parts = random_below(r, 3) == 0;

	for (uint32_t n = random_below(r, 6); n > 0; n--)
		put_field(r, names[random_below(r, 6)], &m);
	buf_puts(&m, "From: \"Jo\\e\" (x) <jo\"h\"n(c)@exam(d)ple.org>\r\n");
	if (parts)
		buf_puts(&m, "Content-Type: multipart/mixed; boundary=xx\r\n\r\n");
	for (uint32_t n = parts ? 1 + random_below(r, 3) : 1; n > 0; n--) {
		if (parts) {
			buf_puts(&m, "\r\n--xx\r\n");
			put_field(r, "Content-Description", &m);
		}
		static const char *const types[] = { "plain", "html", "plain; format=flowed" };

		buf_printf(&m, "Content-Type: text/%s; charset=%s\r\n\r\n",
			   types[random_below(r, 3)],
			   random_below(r, 4) == 0 ? "iso-8859-1" : "utf-8");
		put_text(r, &m);
	}
	return m;
}

/* ---- needles ---- */

struct texts {
	struct buf all; /* each behind a NUL */
	bool goes_on;
};

static bool keep_text(void *data, enum mail_text_kind kind, struct span utf8, bool more)
{
	struct texts *t = data;

	(void)kind;
	if (!t->goes_on)
		buf_putc(&t->all, '\0');
	buf_put_span(&t->all, utf8);
	t->goes_on = more;
	return t->all.bytes > 1 << 20;
}

/* A piece of some mail's text, cut between characters. */
static void piece_of(struct test_random *r, const struct mail *m, struct buf *out)
{
	struct texts t = { 0 };

	ck_assert_int_eq(mail_texts_all(&m->source, keep_text, &t), OK);
	uint32_t at = random_below(r, (uint32_t)t.all.bytes);
	uint32_t want = 1 + random_below(r, random_below(r, 4) == 0 ? 120 : 16);

	while (at < t.all.bytes && ((unsigned char)t.all.at[at] & 0xc0) == 0x80)
		at++;
	for (; at < t.all.bytes && t.all.at[at] != '\0'; at++) {
		if (want == 0 && ((unsigned char)t.all.at[at] & 0xc0) != 0x80)
			break;
		want -= want > 0;
		buf_putc(out, t.all.at[at]);
	}
	buf_free(&t.all);
}

static struct text_needle *some_needle(struct test_random *r, uint32_t uids)
{
	struct text_needle *n = NULL;

	while (n == NULL) {
		struct buf text = { 0 };

		if (random_below(r, 4) != 0)
			piece_of(r, &mails[1 + random_below(r, uids)], &text);
		if (random_below(r, 4) == 0)
			put_bits(r, random_below(r, 4), &text);
		(void)text_needle_new(buf_span(&text), &n);
		buf_free(&text);
	}
	return n;
}

/* ---- the same answers ---- */

static bool is_found(const struct mail *m, enum index_scope scope, const struct text_needle *n)
{
	static const char *const names[] = { "Subject", "From",      "To",
					     "Cc",      "X-Odd\351", "",
					     "Date",    "Received",  "Content-Type" };
	bool found = false;

	if (scope == INDEX_BODY)
		ck_assert_int_eq(mail_search_body(&m->source, n, &found), OK);
	else if (scope == INDEX_TEXT)
		ck_assert_int_eq(mail_search_text(&m->source, n, &found), OK);
	else
		for (size_t i = 0; !found && i < sizeof(names) / sizeof(names[0]); i++)
			ck_assert_int_eq(
				mail_search_header(&m->source, span_str(names[i]), n, &found), OK);
	return found;
}

static void check_needle(struct text_index *x, const struct text_needle *n, uint32_t known)
{
	struct span folded = text_needle_folded(n);

	for (enum index_scope scope = INDEX_HEADER; scope <= INDEX_TEXT; scope++) {
		struct text_hits hits, again;

		ck_assert_int_eq(text_index_find(x, box, scope, n, &hits), OK);
		ck_assert_uint_eq(hits.known, known);
		ck_assert_int_eq(text_index_find(x, box, scope, n, &again), OK); /* remembered */
		ck_assert(uidset_eq(&again.maybe, &hits.maybe));
		ck_assert(uidset_eq(&again.sure, &hits.sure));
		text_hits_free(&again);
		for (uint32_t uid = 1; uid <= known; uid++) {
			if (!mails[uid].exists)
				continue;
			bool found = is_found(&mails[uid], scope, n);

			answers += found && scope != INDEX_HEADER;
			sure_answers += uidset_has(&hits.sure, uid);
			ck_assert_msg(!found || uidset_has(&hits.maybe, uid),
				      "scope %d: \"%.*s\" is missing of %u", scope,
				      (int)folded.bytes, folded.at, uid);
			ck_assert_msg(found || !uidset_has(&hits.sure, uid),
				      "scope %d: \"%.*s\" is not in %u", scope, (int)folded.bytes,
				      folded.at, uid);
		}
		text_hits_free(&hits);
	}
}

static void build(struct text_index *x, uint32_t upto)
{
	struct index_writer *w = index_writer_new(x, box, joe);

	for (uint32_t uid = text_index_known(x, box) + 1; uid <= upto; uid++) {
		const struct mail *m = &mails[uid];

		if (m->exists && !index_writer_add_copy(w, uid, m->body))
			ck_assert_int_eq(index_writer_add(w, uid, m->body, &m->source), OK);
	}
	ck_assert_int_eq(index_writer_finish(&w, upto), OK);
	ck_assert_ptr_null(w);
	ck_assert_uint_eq(text_index_known(x, box), upto);
}

static int lives(void *data, guid body)
{
	(void)data;
	for (uint32_t uid = 1; uid <= MAILS; uid++)
		if (mails[uid].exists && memcmp(mails[uid].body.b, body.b, sizeof(body.b)) == 0)
			return 1;
	return 0;
}

static void merge(struct text_index *x, uint32_t upto, bool thorough)
{
	const struct index_life life = { .lives = lives, .thorough = thorough };
	struct uidset exist = { 0 };

	while (text_index_merge(x, box.partition, joe, &life) > 0)
		;
	for (uint32_t uid = 1; uid <= upto; uid++)
		if (mails[uid].exists)
			uidset_add(&exist, uid);
	if (thorough)
		ck_assert_int_eq(text_index_drop(x, box, &exist), OK);
	uidset_free(&exist);
}

static void free_mails(void)
{
	for (uint32_t uid = 1; uid <= MAILS; uid++) {
		buf_free(&mails[uid].bytes);
		mails[uid] = (struct mail){ 0 };
	}
	arena_free(&shapes);
}

static void run_history(struct test_random *r, const char *dir, uint32_t count)
{
	struct text_index *x = NULL;
	uint32_t known = 0;

	ck_assert_int_eq(text_index_open(dir, NULL, &x), OK);
	while (known < count) {
		uint32_t upto = known + 1 + random_below(r, 60);

		known = upto < count ? upto : count;
		build(x, known);
		if (random_below(r, 2) == 0)
			mails[1 + random_below(r, known)].exists = false;
		if (random_below(r, 2) == 0)
			merge(x, known, random_below(r, 2) == 0);
		if (random_below(r, 4) == 0) {
			text_index_close(&x);
			ck_assert_int_eq(text_index_open(dir, NULL, &x), OK);
		}
		for (int i = 0; i < 4; i++) {
			struct text_needle *n = some_needle(r, known);

			check_needle(x, n, known);
			text_needle_free(&n);
		}
	}
	text_index_close(&x);
}

START_TEST(answers_are_those_of_reading)
{
	struct test_random r = random_start("answers_are_those_of_reading");
	glob_t g = mail_all();

	for (unsigned round = 0; round < random_rounds(20); round++) {
		struct fixture_dir d = dir_make();
		char path[100];
		uint32_t count = 20 + random_below(&r, MAILS / 4);

		arena_init(&shapes);
		for (uint32_t uid = 1; uid <= count; uid++) {
			uint32_t any = random_below(&r, (uint32_t)g.gl_pathc);

			if (uid > 1 && random_below(&r, 4) == 0)
				mail_copy(uid, &mails[1 + random_below(&r, uid - 1)]);
			else
				mail_put(uid, random_below(&r, 3) == 0
						      ? mail_read(g.gl_pathv[any], true)
						      : odd_mail(&r));
		}
		snprintf(path, sizeof(path), "%s/words", d.path);
		run_history(&r, path, count);
		free_mails();
		dir_remove(&d);
	}
	ck_assert_uint_gt(sure_answers, answers / 10); /* it is of use */
	globfree(&g);
}
END_TEST

static int collect(void *data, struct indexed_mailbox m)
{
	buf_printf(data, "%u/%llu/%u ", m.partition.v, (unsigned long long)m.mailbox.v,
		   m.uidvalidity);
	return OK;
}

static void check_each(struct text_index *x, const char *expected)
{
	struct buf all = { 0 };

	for (uint16_t p = 0; p < 6; p++)
		ck_assert_int_eq(text_index_each(x, (partition_id){ p }, collect, &all), OK);
	ck_assert_msg(buf_is(&all, expected), "%s", buf_z(&all));
	buf_free(&all);
}

static void build_one(struct text_index *x, struct indexed_mailbox m, account_id a,
		      const char *text)
{
	struct index_writer *w = index_writer_new(x, m, a);
	struct buf bytes = mail_text(text);

	arena_init(&shapes);
	mail_put(1, bytes);
	ck_assert_int_eq(index_writer_add(w, 1, mails[1].body, &mails[1].source), OK);
	ck_assert_uint_gt(index_writer_bytes(w), 0);
	ck_assert_int_eq(index_writer_finish(&w, 1), OK);
	free_mails();
}

static uint64_t count_hits(struct text_index *x, struct indexed_mailbox m, const char *text)
{
	struct text_needle *n = NULL;
	struct text_hits hits;

	ck_assert_int_eq(text_needle_new(span_str(text), &n), OK);
	ck_assert_int_eq(text_index_find(x, m, INDEX_TEXT, n, &hits), OK);
	uint64_t count = uidset_size(&hits.maybe);
	text_hits_free(&hits);
	text_needle_free(&n);
	return count;
}

START_TEST(mailboxes_are_apart)
{
	const struct indexed_mailbox renumbered = { box.partition, box.mailbox, 1001, { 0 } };
	const struct indexed_mailbox other = { { 4 }, { 77 }, 1000, { 0 } };
	struct fixture_dir d = dir_make();
	struct text_index *x = NULL;

	ck_assert_int_eq(text_index_open(d.path, NULL, &x), OK);
	build_one(x, box, joe, "Subject: one\n\n");
	build_one(x, renumbered, ann, "Subject: two\n\n");
	build_one(x, other, joe, "Subject: one\n\n");
	check_each(x, "3/77/1000 3/77/1001 4/77/1000 ");
	ck_assert_uint_eq(count_hits(x, box, "one"), 1);
	ck_assert_uint_eq(count_hits(x, renumbered, "one"), 0);
	ck_assert_int_eq(text_index_forget(x, box), OK);
	ck_assert_uint_eq(text_index_known(x, box), 0);
	ck_assert_uint_eq(count_hits(x, box, "one"), 0);
	check_each(x, "3/77/1001 4/77/1000 ");
	ck_assert_uint_eq(count_hits(x, renumbered, "two"), 1);
	ck_assert_uint_eq(count_hits(x, other, "one"), 1);
	text_index_close(&x);
	dir_remove(&d);
}
END_TEST

/* A copy has the words of the first one, as long as a mailbox has either. */
START_TEST(copies_share_their_words)
{
	const struct indexed_mailbox archive = { box.partition, { 78 }, 1000, { 0 } };
	struct fixture_dir d = dir_make();
	struct text_index_figures f;
	struct text_index *x = NULL;

	ck_assert_int_eq(text_index_open(d.path, NULL, &x), OK);
	build_one(x, box, joe, "Subject: one\n\n");
	const guid body = { { 0x9e, 0x37, 0x79, 0xb1 } }; /* mail_put()'s of UID 1 */
	struct index_writer *w = index_writer_new(x, archive, joe);
	ck_assert(index_writer_add_copy(w, 4, body));
	ck_assert(!index_writer_add_copy(w, 5, (guid){ { 1 } }));
	ck_assert_int_eq(index_writer_finish(&w, 4), OK);
	ck_assert_uint_eq(text_index_known(x, archive), 4);
	ck_assert_uint_eq(count_hits(x, archive, "one"), 1);
	text_index_figures(x, &f);
	ck_assert_uint_eq(f.mails, 1);

	w = index_writer_new(x, archive, ann); /* what others have is theirs */
	ck_assert(!index_writer_add_copy(w, 5, body));
	index_writer_free(&w);

	ck_assert_int_eq(text_index_forget(x, box), OK);
	ck_assert_int_eq(text_index_tidy(x, box.partition), OK);
	ck_assert_uint_eq(count_hits(x, archive, "one"), 1);
	ck_assert_int_eq(text_index_forget(x, archive), OK);
	ck_assert_int_eq(text_index_tidy(x, box.partition), OK);
	text_index_figures(x, &f);
	ck_assert_uint_eq(f.mails, 0);
	text_index_close(&x);
	dir_remove(&d);
}
END_TEST

/* Of another format, or of another version of what prepares texts. */
START_TEST(an_old_format_begins_anew)
{
	struct fixture_dir d = dir_make();
	struct text_index *x = NULL;
	char path[100];

	snprintf(path, sizeof(path), "%s/state", d.path);
	ck_assert_int_eq(text_index_open(path, NULL, &x), OK);
	build_one(x, box, joe, "Subject: one\n\n");
	text_index_close(&x);
	ck_assert_int_eq(text_index_open(path, NULL, &x), OK);
	ck_assert_uint_eq(text_index_known(x, box), 1);
	text_index_close(&x);

	struct kv *kv = kv_make(&d, false);
	struct kv_batch *b = kv_batch_new(kv);
	kv_batch_put(b, KV_SMALL, span_str("format"), span_str("12345678"));
	ck_assert_int_eq(kv_write(kv, b, false), OK);
	kv_batch_free(&b);
	ck_assert_int_eq(kv_flush(kv), OK);
	kv_close(&kv);

	ck_assert_int_eq(text_index_open(path, NULL, &x), OK);
	ck_assert_uint_eq(text_index_known(x, box), 0);
	build_one(x, box, joe, "Subject: one\n\n");
	ck_assert_uint_eq(count_hits(x, box, "one"), 1);
	text_index_close(&x);
	dir_remove(&d);
}
END_TEST

/* What the release with protocol 5 made of three mails in `box`: foxes are in the first and in the
 * last, the second is a page of class "slow". */
static const struct {
	enum kv_family family;
	const char *key, *value;
} old_rows[] = {
	{ KV_SMALL, "480003000000000000004d000003e800000001", "0101030100020000434c41535300" },
	{ KV_SMALL, "4d0003000000000000004d000003e8", "0302000101030103" },
	{ KV_SMALL, "666f726d6174", "1a6633e21a17c857" },
	{ KV_MESSAGE, "500003000000000000004d000003e80000000100000000",
	  "10010102010101010101020301010101010405000405040104040004000101010509050504" },
	{ KV_MESSAGE, "570003000000000000004d000003e80000000100000000",
	  "0a434c4153530a434f4e54454e540a464f5845530a48544d4c0a4e0a4f4e450a4f580a500a515549434b0a53"
	  "4c4f570a5355424a4543540a544558540a54485245450a54574f0a545950450a55554d4c0a" },
};

static void put_bytes(const char *hex, struct buf *out)
{
	unsigned byte;

	buf_reset(out);
	for (; sscanf(hex, "%2x", &byte) == 1; hex += 2)
		buf_putc(out, (char)byte);
}

static void make_old(const struct fixture_dir *d)
{
	struct kv *kv = kv_make(d, false);
	struct kv_batch *b = kv_batch_new(kv);
	struct buf key = { 0 }, value = { 0 };

	for (size_t i = 0; i < sizeof(old_rows) / sizeof(old_rows[0]); i++) {
		put_bytes(old_rows[i].key, &key);
		put_bytes(old_rows[i].value, &value);
		kv_batch_put(b, old_rows[i].family, buf_span(&key), buf_span(&value));
	}
	ck_assert_int_eq(kv_write(kv, b, false), OK);
	kv_batch_free(&b);
	ck_assert_int_eq(kv_flush(kv), OK);
	kv_close(&kv);
	buf_free(&key);
	buf_free(&value);
}

static void check_hits(struct text_index *x, const char *text, const char *maybe, const char *sure)
{
	struct buf got_maybe = { 0 }, got_sure = { 0 };
	struct text_needle *n = NULL;
	struct text_hits hits;

	ck_assert_int_eq(text_needle_new(span_str(text), &n), OK);
	ck_assert_int_eq(text_index_find(x, box, INDEX_BODY, n, &hits), OK);
	ck_assert_uint_eq(hits.known, 3);
	uidset_text(&hits.maybe, &got_maybe);
	uidset_text(&hits.sure, &got_sure);
	ck_assert_msg(buf_is(&got_maybe, maybe), "%s: %s", text, buf_z(&got_maybe));
	ck_assert_msg(buf_is(&got_sure, sure), "%s: %s", text, buf_z(&got_sure));
	buf_free(&got_maybe);
	buf_free(&got_sure);
	text_hits_free(&hits);
	text_needle_free(&n);
}

/* It answers until the new one has all it had; pages are read. */
START_TEST(the_old_index_serves_until_the_new_one_is_ready)
{
	struct fixture_dir d = dir_make();
	struct text_index *x = NULL;
	char path[100], old[120];

	snprintf(path, sizeof(path), "%s/state", d.path);
	snprintf(old, sizeof(old), "%s.before", path);
	make_old(&d);
	for (int i = 0; i < 2; i++) {
		text_index_close(&x);
		ck_assert_int_eq(text_index_open(path, NULL, &x), OK);
		ck_assert_uint_eq(text_index_known(x, box), 0);
		check_hits(x, "foxes", "1:3", "1,3");
		check_hits(x, "slow", "2:3", "3");
		check_hits(x, "nowhere", "2", "");
	}
	arena_init(&shapes);
	mail_put(1, mail_text("Subject: one\n\nquick foxes\n"));
	mail_put(2, mail_text("Subject: two\nContent-Type: text/html\n\n"
			      "<p class=slow>ox&uuml;n</p>\n"));
	mail_put(3, mail_text("Subject: three\n\nslow foxes\n"));
	build(x, 1);
	check_hits(x, "foxes", "1:3", "1,3");
	ck_assert_int_eq(access(old, F_OK), 0);
	build(x, 3);
	check_hits(x, "foxes", "1,3", "1,3");
	check_hits(x, "slow", "3", "3");
	check_hits(x, "ox\303\274n", "2", "2");
	ck_assert_int_ne(access(old, F_OK), 0);
	text_index_close(&x);
	free_mails();
	dir_remove(&d);
}
END_TEST

static int spoil(const char *path, const struct stat *st, int flag, struct FTW *f)
{
	size_t n = strlen(path);

	(void)flag;
	(void)f;
	if (n < 4 || strcmp(path + n - 4, ".sst") != 0)
		return 0;
	int fd = open(path, O_WRONLY);
	ck_assert_int_ge(fd, 0);
	for (off_t at = 40; at < st->st_size / 2; at += 40)
		ck_assert_int_eq(pwrite(fd, "spoilt", 6, at), 6);
	close(fd);
	return 0;
}

/* Whatever is damaged: no wrong answer, and after the next building all is well. */
START_TEST(damage_is_mended)
{
	struct fixture_dir d = dir_make();
	struct text_index *x = NULL;
	struct text_needle *n = NULL;
	struct text_hits hits = { 0 };

	ck_assert_int_eq(text_index_open(d.path, NULL, &x), OK);
	build_one(x, box, joe, "Subject: one\n\n");
	text_index_close(&x);
	nftw(d.path, spoil, 16, FTW_PHYS);
	ck_assert_int_eq(text_index_open(d.path, NULL, &x), OK);
	ck_assert_int_eq(text_needle_new(span_str("one"), &n), OK);
	if (text_index_find(x, box, INDEX_TEXT, n, &hits) == OK && hits.known == 1)
		ck_assert(uidset_has(&hits.maybe, 1));
	text_hits_free(&hits);
	text_needle_free(&n);
	(void)text_index_forget(x, box);
	ck_assert_uint_eq(text_index_known(x, box), 0);
	build_one(x, box, joe, "Subject: one\n\n");
	ck_assert_uint_eq(count_hits(x, box, "one"), 1);
	text_index_close(&x);
	dir_remove(&d);
}
END_TEST

START_TEST(a_writer_may_be_given_up)
{
	struct fixture_dir d = dir_make();
	struct text_index *x = NULL;

	ck_assert_int_eq(text_index_open(d.path, NULL, &x), OK);
	struct index_writer *w = index_writer_new(x, box, joe);
	index_writer_free(&w);
	ck_assert_ptr_null(w);
	index_writer_free(&w);
	ck_assert_uint_eq(text_index_known(x, box), 0);
	text_index_close(&x);
	dir_remove(&d);
}
END_TEST

static void assert_token_fits(void *data, enum token_class class, struct span token)
{
	(void)data;
	(void)class;
	ck_assert_uint_le(token.bytes, TOKEN_MAX_BYTES);
}

START_TEST(combining_marks_make_no_oversized_token)
{
	struct buf text = { 0 };

	buf_puts(&text, "\u0e01\u0e02");
	for (unsigned i = 0; i < TOKEN_MAX_BYTES; i++)
		buf_puts(&text, "\u0e49");
	buf_puts(&text, "\u0e01\u0e02");
	ck_assert(!tokens_take(&text, false, assert_token_fits, NULL));
	buf_free(&text);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("text_index");
	TCase *t = tcase_create("index");

	mail_init();
	tcase_set_timeout(t, 300);
	tcase_add_test(t, mailboxes_are_apart);
	tcase_add_test(t, copies_share_their_words);
	tcase_add_test(t, an_old_format_begins_anew);
	/* old_rows were made with GLib 2.74. With other Unicode tables, an index is rebuilt. */
	add_test_if(glib_minor_version == 74, "needs GLib 2.74", t,
		    the_old_index_serves_until_the_new_one_is_ready);
	tcase_add_test(t, damage_is_mended);
	tcase_add_test(t, combining_marks_make_no_oversized_token);
	tcase_add_test(t, a_writer_may_be_given_up);
	tcase_add_test(t, answers_are_those_of_reading);
	suite_add_tcase(s, t);
	return mail_run(s);
}
