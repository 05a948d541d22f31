/* words_driver.c: what the index of words costs and how fast it answers, over generated mails.
 *
 *	words_driver DIR MAILS
 *
 * A mail has about 2.7 KB: a header as servers write it, with ids that no other mail has, and words
 * of which some are common and most are rare; one in ten is Japanese or Chinese. DIR is made and
 * stays. Times are processor time of the process, all threads. */
#include "tests/unit/random.h"

#include "storage/base/err.h"
#include "storage/index/index_private.h"
#include "storage/mail/decode.h"
#include "storage/mail/mime_scan.h"

#include <math.h>
#include <sys/resource.h>
#include <time.h>

enum { VOCABULARY = 60000, CHARACTERS = 3500, SEGMENT_BYTES = 8 << 20, REPEATS = 5 };

static const struct indexed_mailbox box = { { 1 }, { 1 }, 1, { 0 } },
				    copies = { { 1 }, { 2 }, 1, { 0 } };
static const account_id account = { 1 };

/* ---- mails ---- */

/* The lower, the more often: by Zipf's law. */
static uint32_t common_below(struct test_random *r, uint32_t below)
{
	double u = (double)(random_u64(r) >> 11) / 9007199254740992.0;

	return (uint32_t)pow((double)below + 1, u) - 1;
}

static void put_word(uint32_t n, struct buf *out)
{
	static const char *const syllables[] = { "ta", "ren", "mo", "li",  "ster", "ing",
						 "ka", "ver", "on", "di",  "pro",  "sen",
						 "al", "tu",  "be", "ment" };

	for (n += 16; n > 0; n /= 16)
		buf_puts(out, syllables[n % 16]);
}

/* One to three characters, the rarer the word the more; common characters are in many. */
static void put_dense_word(uint32_t n, struct buf *out)
{
	struct test_random r = { n };

	for (int i = 1 + (n > 200) + (n % 4 == 0); i > 0; i--) {
		uint32_t c = 0x4e00 + common_below(&r, CHARACTERS) * 5;
		const char utf8[] = { (char)(0xe0 | c >> 12), (char)(0x80 | (c >> 6 & 0x3f)),
				      (char)(0x80 | (c & 0x3f)) };

		buf_put(out, utf8, 3);
	}
}

static void put_header(struct test_random *r, uint32_t n, struct buf *out)
{
	buf_printf(out,
		   "Received: from mx%u.example.org (mx%u.example.org [192.0.2.%u])\r\n"
		   "\tby mail.example.com (Postfix) with ESMTPS id %010llX\r\n"
		   "\tfor <user%u@example.com>; Mon, %u Mar 2025 %02u:%02u:%02u +0000 (UTC)\r\n",
		   random_below(r, 8), random_below(r, 8), random_below(r, 250),
		   (unsigned long long)random_u64(r) >> 24, random_below(r, 20),
		   1 + random_below(r, 28), random_below(r, 24), random_below(r, 60),
		   random_below(r, 60));
	buf_printf(out,
		   "Message-ID: <%08x.%u@mx.example.org>\r\nMIME-Version: 1.0\r\n"
		   "Date: Mon, %u Mar 2025 10:00:00 +0000\r\nTo: user%u@example.com\r\nFrom: ",
		   (uint32_t)random_u64(r), n, 1 + random_below(r, 28), random_below(r, 20));
	uint32_t who = common_below(r, 5000);
	put_word(who * 7, out);
	buf_putc(out, ' ');
	put_word(who * 13, out);
	buf_printf(out, " <person%u@example.net>\r\nSubject:", who);
	for (uint32_t i = 2 + random_below(r, 6); i > 0; i--) {
		buf_putc(out, ' ');
		put_word(common_below(r, VOCABULARY), out);
	}
	buf_puts(out, "\r\nContent-Type: text/plain; charset=utf-8\r\n"
		      "Content-Transfer-Encoding: 8bit\r\n\r\n");
}

static void make_mail(struct test_random *r, uint32_t n, struct buf *out)
{
	bool dense = n % 10 == 0;
	size_t line = 0, end = 1600 + random_below(r, 2200);

	buf_reset(out);
	put_header(r, n, out);
	while (out->bytes < end) {
		size_t before = out->bytes;

		if (dense) {
			put_dense_word(common_below(r, VOCABULARY / 2), out);
			if (random_below(r, 8) == 0)
				buf_puts(out, "\343\200\202");
		} else {
			put_word(common_below(r, VOCABULARY), out);
			buf_puts(out, random_below(r, 10) == 0 ? ". " : " ");
		}
		line += out->bytes - before;
		if (line > 70)
			buf_puts(out, "\r\n");
		line = line > 70 ? 0 : line;
	}
	if (n % 5000 == 77)
		buf_puts(out, "Zwetschgenkuchen");
	if (n % 500 == 0)
		buf_puts(out, "\350\250\255\345\256\232");
}

static int read_mail(void *data, uint64_t offset, size_t bytes, struct buf *out)
{
	buf_put(out, ((const struct buf *)data)->at + offset, bytes);
	return OK;
}

/* ---- measuring ---- */

static double cpu_seconds(void)
{
	struct timespec t;

	clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
	return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static void must(int rc, const char *what)
{
	if (rc >= 0)
		return;
	fprintf(stderr, "%s: %s\n", what, err_name(rc));
	exit(1);
}

static guid body_of(uint32_t uid)
{
	guid g = { { 0 } };

	be32_put(g.b, uid * 2654435761u); /* no order */
	return g;
}

static int lives(void *data, guid body)
{
	(void)data;
	(void)body;
	return 1;
}

/* A thousand at a time, as the indexer does. */
static void copy_all(struct text_index *x, uint32_t count)
{
	double at = cpu_seconds();

	for (uint32_t from = 1; from <= count; from += 1000) {
		uint32_t upto = from + 999 < count ? from + 999 : count;
		struct index_writer *w = index_writer_new(x, copies, account);

		for (uint32_t uid = from; uid <= upto; uid++)
			if (!index_writer_add_copy(w, uid, body_of(uid)))
				must(ERR_NOT_FOUND, "copy");
		must(index_writer_finish(&w, upto), "finish");
	}
	printf("%.1f us to add a copy\n", (cpu_seconds() - at) * 1e6 / count);
}

static void build(struct text_index *x, uint32_t count)
{
	const struct index_life life = { .lives = lives };
	struct test_random r = { 1 };
	struct index_writer *w = NULL;
	struct buf mail = { 0 };
	struct arena a;
	double adding = 0, ending = 0, merging = 0, at;
	uint64_t bytes = 0;

	arena_init(&a);
	for (uint32_t uid = 1; uid <= count; uid++) {
		make_mail(&r, uid, &mail);
		bytes += mail.bytes;
		arena_reset(&a);
		struct mail_source source = { mime_scan_whole(&a, buf_span(&mail)), read_mail,
					      &mail };
		at = cpu_seconds();
		if (w == NULL)
			w = index_writer_new(x, box, account);
		must(index_writer_add(w, uid, body_of(uid), &source), "add");
		adding += cpu_seconds() - at;
		if (index_writer_bytes(w) < SEGMENT_BYTES && uid < count)
			continue;
		at = cpu_seconds();
		must(index_writer_finish(&w, uid), "finish");
		ending += cpu_seconds() - at;
		at = cpu_seconds();
		while (text_index_merge(x, box.partition, account, &life) > 0)
			;
		merging += cpu_seconds() - at;
	}
	printf("%u mails of %.0f bytes: %.1f us to add, %.1f to write, %.1f to merge\n", count,
	       (double)bytes / count, adding * 1e6 / count, ending * 1e6 / count,
	       merging * 1e6 / count);
	arena_free(&a);
	buf_free(&mail);
}

static void search(struct text_index *x, const char *text)
{
	struct text_needle *n = NULL;
	struct text_hits hits;
	double best = 1e9;

	must(text_needle_new(span_str(text), &n), "needle");
	for (int i = 0; i < REPEATS; i++) {
		index_recent_clear(&x->recent);
		double at = cpu_seconds();

		must(text_index_find(x, box, INDEX_TEXT, n, &hits), "find");
		at = cpu_seconds() - at;
		best = at < best ? at : best;
		if (i < REPEATS - 1)
			text_hits_free(&hits);
	}
	printf("%8.2f ms  %6llu found, %6llu to read: \"%s\"\n", best * 1e3,
	       (unsigned long long)uidset_size(&hits.sure),
	       (unsigned long long)(uidset_size(&hits.maybe) - uidset_size(&hits.sure)), text);
	text_hits_free(&hits);
	text_needle_free(&n);
}

int main(int argc, char **argv)
{
	static const char *const needles[] = {
		"zwetschgenkuchen",
		"tschgenkuch",
		"tarenmo",
		"ster",
		"e",
		"example",
		"from",
		"zwetschgen qu",
		"rensta be",
		"\350\250\255\345\256\232",
		"\350\250\255",
		"nowhere",
	};
	struct text_index *x = NULL;
	struct text_index_figures f;
	struct rusage u;

	if (argc != 3) {
		fprintf(stderr, "usage: words_driver DIR MAILS\n");
		return 2;
	}
	mail_init();
	must(text_index_open(argv[1], NULL, &x), argv[1]);
	build(x, (uint32_t)strtoul(argv[2], NULL, 10));
	copy_all(x, (uint32_t)strtoul(argv[2], NULL, 10));
	text_index_close(&x);
	must(text_index_open(argv[1], NULL, &x), argv[1]);
	text_index_figures(x, &f);
	getrusage(RUSAGE_SELF, &u);
	printf("%.0f bytes a mail on the disk, %llu segments; at most %ld MB of memory\n",
	       (double)f.disk_bytes / (double)f.mails, (unsigned long long)f.segments,
	       u.ru_maxrss / 1024);
	for (size_t i = 0; i < sizeof(needles) / sizeof(needles[0]); i++)
		search(x, needles[i]);
	text_index_close(&x);
	return 0;
}
