/* smtp_client.c: libcurl finds the server, connects and greets it. The rest is said here: libcurl
 * has no BODY=8BITMIME, and tells neither which recipients were refused nor whether the last dot
 * has left. */
#include "server/relay/smtp_client.h"

#include "storage/base/buf.h"
#include "storage/base/clock.h"
#include "storage/base/idna.h"

#include <curl/curl.h>
#include <errno.h>
#include <glib.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PIECE_BYTES = 64 * 1024, REPLY_MAX_BYTES = 64 * 1024, LOOK_MILLISECONDS = 250 };

struct talk {
	const struct smtp_server *server;
	const struct relay_mail *mail;
	struct relay_answer *answer;
	int socket;
	bool takes_8bit, takes_utf8, takes_size;
	struct relay_reply opening; /* the last reply that libcurl has read */
	bool is_within_reply;
	struct buf in, out;
	char piece[PIECE_BYTES];

	/* Of the text. */
	uint64_t bytes;
	bool has_8bit, has_8bit_header;
};

static void give_up(struct talk *t, enum relay_said said, const char *why)
{
	t->answer->said = said;
	(void)g_strlcpy(t->answer->reply.text, why, sizeof(t->answer->reply.text));
}

/* ---- the socket ---- */

static bool wait_for(struct talk *t, short event)
{
	struct pollfd p = { .fd = t->socket, .events = event };

	while (!atomic_load(t->server->closing) && clock_boot_ms() < t->server->until_ms)
		if (poll(&p, 1, LOOK_MILLISECONDS) > 0)
			return true;
	give_up(t, RELAY_UNAVAILABLE, "no answer in time");
	return false;
}

/* `n`: what send() or recv() has returned. */
static bool is_broken(struct talk *t, ssize_t n)
{
	if (n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR)))
		return false;
	give_up(t, RELAY_UNAVAILABLE, "the connection was closed");
	return true;
}

static bool flush(struct talk *t)
{
	for (size_t at = 0; at < t->out.bytes;) {
		if (!wait_for(t, POLLOUT))
			return false;
		ssize_t n = send(t->socket, t->out.at + at, t->out.bytes - at,
				 MSG_NOSIGNAL | MSG_DONTWAIT);

		if (is_broken(t, n))
			return false;
		at += n > 0 ? (size_t)n : 0;
	}
	buf_reset(&t->out);
	return true;
}

/* The length of the next line in t->in, with its end; 0: none comes. */
static size_t read_line(struct talk *t)
{
	const char *end;

	while (t->in.bytes == 0 || (end = memchr(t->in.at, '\n', t->in.bytes)) == NULL) {
		if (!wait_for(t, POLLIN))
			return 0;
		buf_reserve(&t->in, RELAY_REPLY_BYTES);
		ssize_t n = t->in.bytes > REPLY_MAX_BYTES ? 0
							  : recv(t->socket, t->in.at + t->in.bytes,
								 RELAY_REPLY_BYTES, MSG_DONTWAIT);

		if (is_broken(t, n))
			return 0;
		t->in.bytes += n > 0 ? (size_t)n : 0;
	}
	return (size_t)(end - t->in.at) + 1;
}

/* ---- replies ---- */

/* The lines become one, without the words that they begin with alike (RFC 8621 7). */
static void add_line(struct relay_reply *r, struct span line)
{
	size_t at = strlen(r->text), skip = at == 0 ? 0 : MIN(4, line.bytes);

	for (size_t i = skip; at > 0 && i < MIN(at, line.bytes) && line.at[i] == r->text[i]; i++)
		skip = line.at[i] == ' ' ? i + 1 : skip;
	bool is_first = at == 0;

	if (!is_first && at + 1 < sizeof(r->text))
		r->text[at++] = ' ';
	for (size_t i = skip; i < line.bytes && at + 1 < sizeof(r->text); i++)
		if (line.at[i] != '\r' && line.at[i] != '\n')
			r->text[at++] = is_first && i == 3            ? ' '
					: g_ascii_isprint(line.at[i]) ? line.at[i]
								      : '?';
	r->text[at] = '\0';
}

/* Send what is in t->out. False: no reply came. */
static bool ask(struct talk *t, struct relay_reply *ret)
{
	struct relay_reply r = { .text = "" };

	if (!flush(t))
		return false;
	for (bool more = true; more;) {
		size_t n = read_line(t);

		if (n == 0)
			return false;
		add_line(&r, span_of(t->in.at, n));
		more = n > 3 && t->in.at[3] == '-';
		buf_drop_front(&t->in, n);
	}
	*ret = r;
	return true;
}

static void take_refusal(struct talk *t, const struct relay_reply *r)
{
	give_up(t, r->text[0] == '5' ? RELAY_REFUSED : RELAY_UNAVAILABLE, r->text);
}

/* False: its reply does not begin with `digit`, or there is none. */
static bool command(struct talk *t, char digit)
{
	struct relay_reply r;

	if (!ask(t, &r))
		return false;
	t->answer->reply = r;
	if (r.text[0] != digit)
		take_refusal(t, &r);
	return r.text[0] == digit;
}

/* ---- the text ---- */

/* What stands from `at` on, or a part of it. Empty: the end; .at NULL: it can't be read. */
static struct span piece_at(struct talk *t, uint64_t at)
{
	const struct relay_mail *m = t->mail;

	if (m->text >= 0) {
		ssize_t n = pread(m->text, t->piece, sizeof(t->piece), (off_t)at);

		return n < 0 ? span_of(NULL, 0) : span_of(t->piece, (size_t)n);
	}
	struct span s = at < m->header.bytes ? m->header : m->body;

	at -= at < m->header.bytes ? 0 : m->header.bytes;
	return at == s.bytes ? span_str("") : span_of(s.at + at, MIN(s.bytes - at, PIECE_BYTES));
}

static void look_at_text(struct talk *t)
{
	bool in_header = true, line_is_empty = true;

	for (struct span s; (s = piece_at(t, t->bytes)).bytes > 0; t->bytes += s.bytes) {
		for (size_t i = 0; i < s.bytes && !t->has_8bit; i++) {
			t->has_8bit = (unsigned char)s.at[i] >= 0x80;
			t->has_8bit_header = t->has_8bit && in_header;
			in_header = in_header && !(s.at[i] == '\n' && line_is_empty);
			line_is_empty = s.at[i] == '\n' || (s.at[i] == '\r' && line_is_empty);
		}
	}
}

/* Each CR and LF ends a line, and leaves as CR LF: no server can find an end of the text where we
 * see none. `last`: the byte before. */
static void put_piece(struct buf *out, struct span s, char *last)
{
	for (size_t i = 0; i < s.bytes; *last = s.at[i++]) {
		char c = s.at[i];

		if (c == '.' && (*last == '\n' || *last == '\r'))
			buf_putc(out, '.');
		if (c != '\r' && c != '\n')
			buf_putc(out, c);
		else if (c == '\r' || *last != '\r')
			buf_puts(out, "\r\n");
	}
}

static bool send_text(struct talk *t)
{
	char last = '\n';
	struct span s;

	for (uint64_t at = 0; (s = piece_at(t, at)).bytes > 0; at += s.bytes) {
		if (!flush(t))
			return false;
		put_piece(&t->out, s, &last);
	}
	if (s.at == NULL) {
		give_up(t, RELAY_UNAVAILABLE, "the mail cannot be read");
		return false;
	}
	buf_puts(&t->out, last == '\n' || last == '\r' ? ".\r\n" : "\r\n.\r\n");
	return flush(t);
}

/* ---- the envelope ---- */

static bool needs_utf8(const char *address)
{
	char *path = idna_address_to_ascii(address);
	bool is_ascii = g_str_is_ascii(path);

	g_free(path);
	return !is_ascii;
}

static void put_path(struct talk *t, const char *address)
{
	char *path = idna_address_to_ascii(address);

	buf_printf(&t->out, "<%s>", path);
	g_free(path);
}

/* NULL: the server may be asked to take it. */
static const char *obstacle(struct talk *t, bool utf8)
{
	const struct relay_mail *m = t->mail;

	for (size_t i = 0; i <= m->count; i++)
		if (strpbrk(i == m->count ? m->sender : m->recipients[i], "\r\n") != NULL)
			return "an address has a line break";
	t->answer->is_too_large = t->answer->max_bytes > 0 && t->bytes > t->answer->max_bytes;
	if (t->answer->is_too_large)
		return "the mail is too large";
	if (utf8 && !t->takes_utf8)
		return "it takes no addresses or header fields with UTF-8 (SMTPUTF8)";
	if (m->is_submission && t->has_8bit && !t->takes_8bit)
		return "it takes no mail with 8 bits (8BITMIME)";
	return NULL;
}

static bool say_sender(struct talk *t)
{
	const struct relay_mail *m = t->mail;
	bool utf8 = needs_utf8(m->sender) || (m->is_submission && t->has_8bit_header);

	for (size_t i = 0; i < m->count; i++)
		utf8 = utf8 || needs_utf8(m->recipients[i]);
	const char *why = obstacle(t, utf8);

	if (why != NULL) {
		give_up(t, RELAY_REFUSED, why);
		return false;
	}
	buf_puts(&t->out, "MAIL FROM:");
	put_path(t, m->sender);
	if (t->takes_size)
		buf_printf(&t->out, " SIZE=%llu", (unsigned long long)t->bytes);
	buf_printf(&t->out, "%s%s\r\n", t->has_8bit && t->takes_8bit ? " BODY=8BITMIME" : "",
		   utf8 ? " SMTPUTF8" : "");
	return command(t, '2');
}

/* All are asked for, so the sender hears of all that are wrong. One that is refused for good
 * decides. */
static bool say_recipients(struct talk *t)
{
	const struct relay_reply *worst = NULL;

	for (size_t i = 0; i < t->mail->count; i++) {
		struct relay_reply *r = &t->answer->replies[i];

		buf_puts(&t->out, "RCPT TO:");
		put_path(t, t->mail->recipients[i]);
		buf_puts(&t->out, "\r\n");
		bool has_reply = ask(t, r);

		if (!has_reply && worst == NULL)
			return false;
		if (!has_reply)
			break;
		if (r->text[0] != '2' &&
		    (worst == NULL || (r->text[0] == '5' && worst->text[0] != '5')))
			worst = r;
	}
	if (worst != NULL)
		take_refusal(t, worst);
	return worst == NULL;
}

/* False: the connection may be within the text. */
static bool transact(struct talk *t)
{
	struct relay_answer *a = t->answer;

	look_at_text(t);
	if (!say_sender(t) || !say_recipients(t))
		return true;
	buf_puts(&t->out, "DATA\r\n");
	if (!command(t, '3'))
		return true;
	if (!send_text(t))
		return false;
	if (command(t, '2'))
		a->said = RELAY_SENT;
	else
		a->may_be_sent = a->reply.text[0] != '4' && a->reply.text[0] != '5';
	a->is_too_large = a->max_bytes > 0 && g_str_has_prefix(a->reply.text, "552 5.3.4");
	return true;
}

/* ---- the connection ---- */

/* Workers that begin meanwhile shall not have it. */
static curl_socket_t open_socket(void *data, curlsocktype purpose, struct curl_sockaddr *a)
{
	(void)data;
	(void)purpose;
	return socket(a->family, a->socktype | SOCK_CLOEXEC, a->protocol);
}

/* Of the greeting, and of the answer to EHLO. */
static size_t take_line(char *at, size_t one, size_t count, void *data)
{
	struct talk *t = data;
	char *line = g_strchomp(g_ascii_strup(at, (gssize)(one * count)));
	const char *word = strlen(line) > 4 && g_str_has_prefix(line, "250") ? line + 4 : "";

	if (!t->is_within_reply)
		t->opening.text[0] = '\0';
	add_line(&t->opening, span_of(at, one * count));
	t->is_within_reply = one * count > 3 && at[3] == '-';
	t->takes_8bit = t->takes_8bit || strcmp(word, "8BITMIME") == 0;
	t->takes_utf8 = t->takes_utf8 || strcmp(word, "SMTPUTF8") == 0;
	if (strcmp(word, "SIZE") == 0 || g_str_has_prefix(word, "SIZE ")) {
		t->takes_size = true;
		t->answer->max_bytes = g_ascii_strtoull(word + 4, NULL, 10);
	}
	g_free(line);
	return one * count;
}

/* libcurl asks each second. */
static int shall_stop(void *data, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
	(void)a;
	(void)b;
	(void)c;
	(void)d;
	return atomic_load(((const struct talk *)data)->server->closing);
}

static bool greet(struct talk *t, CURL *easy, uint64_t left_ms)
{
	curl_socket_t fd = CURL_SOCKET_BAD;
	long status = 0;

	curl_easy_setopt(easy, CURLOPT_URL, t->server->url);
	curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "smtp");
	curl_easy_setopt(easy, CURLOPT_PROXY, "");
	curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)left_ms);
	curl_easy_setopt(easy, CURLOPT_CONNECT_ONLY, 1L);
	curl_easy_setopt(easy, CURLOPT_OPENSOCKETFUNCTION, open_socket);
	curl_easy_setopt(easy, CURLOPT_HEADERFUNCTION, take_line);
	curl_easy_setopt(easy, CURLOPT_HEADERDATA, t);
	curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
	curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, shall_stop);
	curl_easy_setopt(easy, CURLOPT_XFERINFODATA, t);
	CURLcode rc = curl_easy_perform(easy);

	curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
	curl_easy_getinfo(easy, CURLINFO_ACTIVESOCKET, &fd);
	t->socket = fd;
	/* A text that begins with the code would mean that only this message is refused. */
	char *refusal = g_strconcat("at the greeting: ", t->opening.text, NULL);

	if (rc != CURLE_OK || fd == CURL_SOCKET_BAD)
		give_up(t, status / 100 == 5 ? RELAY_REFUSED : RELAY_UNAVAILABLE,
			status >= 400 ? refusal : curl_easy_strerror(rc));
	g_free(refusal);
	return rc == CURLE_OK && fd != CURL_SOCKET_BAD;
}

void smtp_client_send(const struct smtp_server *s, const struct relay_mail *m,
		      struct relay_answer *ret)
{
	static const char quit[] = "QUIT\r\n";
	struct talk *t = g_new0(struct talk, 1);
	uint64_t now = clock_boot_ms();
	CURL *easy = atomic_load(s->closing) || now >= s->until_ms ? NULL : curl_easy_init();

	t->server = s;
	t->mail = m;
	t->answer = ret;
	if (easy == NULL) {
		give_up(t, RELAY_UNAVAILABLE, "too many mails wait for it");
	} else if (greet(t, easy, s->until_ms - now)) {
		if (transact(t))
			(void)send(t->socket, quit, sizeof(quit) - 1, MSG_NOSIGNAL | MSG_DONTWAIT);
		(void)shutdown(t->socket, SHUT_RDWR); /* else libcurl waits for a good-bye */
	}
	curl_easy_cleanup(easy);
	buf_free(&t->in);
	buf_free(&t->out);
	g_free(t);
}
