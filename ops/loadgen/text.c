#include "ops/loadgen/text.h"

#include <glib.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

enum { LINE_BYTES = 76, DRAWN_BYTES = 1024 * 1024, MIME_MAX_BYTES = 512 };

static char words[DRAWN_BYTES], base64[DRAWN_BYTES]; /* fixed once they are drawn */
static pthread_once_t is_drawn = PTHREAD_ONCE_INIT;
static char *file;     /* of text_load() */
static GArray *loaded; /* struct span: its messages; NULL: they are generated */

static uint64_t mix(uint64_t n)
{
	n = (n + 1) * 0x9e3779b97f4a7c15u;
	n ^= n >> 32;
	n *= 0xd6e8feb86659fd93u;
	return n ^ (n >> 32);
}

bool text_load(const char *path, unsigned *ret_size_min, unsigned *ret_size_max)
{
	gsize bytes = 0;

	if (!g_file_get_contents(path, &file, &bytes, NULL) || bytes == 0 || bytes > INT_MAX ||
	    file[bytes - 1] != '\0')
		return false;
	loaded = g_array_new(false, false, sizeof(struct span));
	*ret_size_min = UINT_MAX;
	*ret_size_max = 0;
	for (const char *at = file; at < file + bytes; at += strlen(at) + 1) {
		struct span message = span_of(at, strlen(at));

		if (!g_str_has_suffix(at, "\r\n") || at[0] == '.' || strstr(at, "\n.") != NULL)
			return false;
		g_array_append_val(loaded, message);
		*ret_size_min = MIN(*ret_size_min, (unsigned)message.bytes);
		*ret_size_max = MAX(*ret_size_max, (unsigned)message.bytes);
	}
	return true;
}

static struct span loaded_message(uint64_t n)
{
	return g_array_index(loaded, struct span, n % loaded->len);
}

unsigned text_size(uint64_t n, unsigned size_min, unsigned size_max)
{
	if (loaded != NULL)
		return (unsigned)loaded_message(n).bytes;
	return size_min + (unsigned)(mix(n) % (size_max - size_min + 1));
}

/* Letters and blanks as in words, so that they do not compress to nothing. */
static void draw_letters(void)
{
	static const char letters[] =
		"etaoin shrdlu etaoin cmfwyp vbgkqj xz etaoin shrdlu ETAOIN 01234";
	static const char digits[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

	for (size_t i = 0; i < DRAWN_BYTES; i++) {
		words[i] = letters[mix(i) & 63];
		base64[i] = digits[mix(i) & 63];
	}
}

/* Lines cut out of what was drawn, each at a place that n and its number determine: the generator
 * has better things to do with its time than to draw each letter. */
static void put_lines(struct buf *to, const char *drawn, uint64_t n, size_t bytes)
{
	(void)pthread_once(&is_drawn, draw_letters);
	for (uint64_t line = 0; bytes > 0; line++) {
		const char *from = drawn + mix(n ^ (line << 32)) % (DRAWN_BYTES - LINE_BYTES);
		size_t some = bytes < LINE_BYTES ? bytes : LINE_BYTES;

		buf_put(to, from, LINE_BYTES); /* a constant length is copied much faster */
		to->bytes -= LINE_BYTES - some;
		bytes -= some;
		if (bytes < 3) /* no line of nothing, and no CR alone */
			continue;
		buf_put(to, "\r\n", 2);
		bytes -= 2;
	}
}

/* Ends the header, and appends a text part and an attachment until `to` has `end` bytes. */
static void put_parts(struct buf *to, uint64_t n, size_t text_bytes, size_t end)
{
	static const char last[] = "\r\n--part--\r\n";

	buf_puts(to, "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=part\r\n\r\n"
		     "--part\r\n\r\n");
	put_lines(to, words, n, text_bytes);
	buf_puts(to, "\r\n--part\r\nContent-Type: image/jpeg\r\n"
		     "Content-Transfer-Encoding: base64\r\n\r\n");
	put_lines(to, base64, n, end - to->bytes - strlen(last));
	buf_puts(to, last);
}

void text_put(struct buf *to, uint64_t n, unsigned size_min, unsigned size_max, unsigned text_bytes)
{
	size_t start = to->bytes, size = text_size(n, size_min, size_max);

	if (loaded != NULL) {
		buf_put_span(to, loaded_message(n));
		return;
	}
	buf_printf(to,
		   "From: sender@example.org\r\nTo: receiver@example.org\r\n"
		   "Subject: message %llu\r\nMessage-ID: <%llu@bench.example.org>\r\n"
		   "Date: Thu, 01 Jan 2026 00:00:00 +0000\r\n",
		   (unsigned long long)n, (unsigned long long)n);
	if (text_bytes > 0 && size > (size_t)text_bytes + MIME_MAX_BYTES) {
		put_parts(to, n, text_bytes, start + size);
		return;
	}
	buf_puts(to, "\r\n");
	put_lines(to, words, n, size - (to->bytes - start) - 2);
	buf_puts(to, "\r\n");
}
