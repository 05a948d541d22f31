/* resolve.c: one thread for each look-up that is under way; it ends with it. There is one book of
 * names in a process, as there is one /etc/resolv.conf, and it is never closed: a thread that still
 * looks something up when the process ends holds nobody up.
 *
 * Invariants:
 *   RN1  an entry that `looks` has exactly one thread, and is not thrown away.
 *   RN2  an address that was found once is only replaced by another. */
#include "storage/base/resolve.h"

#include "storage/base/buf.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"

#include <arpa/inet.h>
#include <assert.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

enum { ANSWER_VALID_MILLISECONDS = 60 * 1000 };

struct resolve_entry {
	struct resolve_entry *next;
	char host[RESOLVE_NAME_MAX_BYTES + 1];
	char address[RESOLVED_BYTES]; /* "": none is known */
	bool looks;
	uint64_t looked_ms; /* when the last look-up ended; 0: none has */
	uint64_t asked_ms;
	struct addrinfo *answer; /* all addresses; NULL: none */
	uint64_t answered_ms;
	bool is_refreshed; /* by resolve_refresh(), which is too often to save each change */
};

static struct {
	pthread_mutex_t lock;  /* of all this; never held while something is looked up */
	pthread_cond_t looked; /* a look-up has ended */
	struct resolve_entry *entries;
	unsigned count;
	unsigned threads;
	char file[PATH_MAX]; /* "": none */
	bool unsaved;        /* it lacks something */
} book = { .lock = PTHREAD_MUTEX_INITIALIZER, .looked = PTHREAD_COND_INITIALIZER };

/* ---- a look-up ---- */

static bool put_address(const struct addrinfo *a, char ret[static RESOLVED_BYTES])
{
	const void *at =
		a->ai_family == AF_INET
			? (const void *)&((const struct sockaddr_in *)(const void *)a->ai_addr)
				  ->sin_addr
			: (const void *)&((const struct sockaddr_in6 *)(const void *)a->ai_addr)
				  ->sin6_addr;

	return inet_ntop(a->ai_family, at, ret, RESOLVED_BYTES) != NULL;
}

/* IPv4 first: it is what most listen to, also where a name has both. */
static bool choose_address(const struct addrinfo *found, char ret[static RESOLVED_BYTES])
{
	static const int families[] = { AF_INET, AF_INET6 };
	bool good = false;

	for (int i = 0; i < 2 && !good; i++)
		for (const struct addrinfo *a = found; a != NULL && !good; a = a->ai_next)
			good = a->ai_family == families[i] && put_address(a, ret);
	return good;
}

static void set_answer(struct resolve_entry *e, struct addrinfo *answer)
{
	if (e->answer != NULL)
		freeaddrinfo(e->answer);
	e->answer = answer;
	e->answered_ms = clock_boot_ms();
}

/* ---- the file ---- */

/* It only helps: what the disk does not take now is written after another look-up. */
static void save(void)
{
	static pthread_mutex_t writing = PTHREAD_MUTEX_INITIALIZER; /* taken before the book's */
	struct buf text = { 0 };
	char file[PATH_MAX];

	(void)pthread_mutex_lock(&writing);
	(void)pthread_mutex_lock(&book.lock);
	memcpy(file, book.file, sizeof(file));
	bool wanted = book.unsaved && file[0] != '\0';
	book.unsaved = false;
	for (const struct resolve_entry *e = book.entries; wanted && e != NULL; e = e->next)
		if (e->address[0] != '\0')
			buf_printf(&text, "%s %s\n", e->host, e->address);
	(void)pthread_mutex_unlock(&book.lock);
	bool failed = wanted && file_replace(file, text.at, text.bytes) != OK;
	(void)pthread_mutex_lock(&book.lock);
	book.unsaved = book.unsaved || failed;
	(void)pthread_mutex_unlock(&book.lock);
	(void)pthread_mutex_unlock(&writing);
	buf_free(&text);
}

static void *look_main(void *data)
{
	struct resolve_entry *e = data; /* RN1 */
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *found = NULL;
	char address[RESOLVED_BYTES];

	(void)pthread_setname_np(pthread_self(), "resolve");
	int rc = getaddrinfo(e->host, NULL, &hints, &found);
	bool good = rc == 0 && choose_address(found, address);
	(void)pthread_mutex_lock(&book.lock);
	if (rc != EAI_AGAIN)
		set_answer(e, rc == 0 ? found : NULL);
	if (good && strcmp(e->address, address) != 0) {
		memcpy(e->address, address, sizeof(address)); /* RN2 */
		book.unsaved |= !e->is_refreshed;
	}
	e->looked_ms = clock_boot_ms();
	e->looks = false;
	book.threads--;
	(void)pthread_cond_broadcast(&book.looked);
	(void)pthread_mutex_unlock(&book.lock);
	save();
	return NULL;
}

/* ---- the book; under the lock ---- */

static bool is_old(const struct resolve_entry *e, uint64_t now)
{
	uint64_t after = e->address[0] == '\0' || e->is_refreshed ? RESOLVE_REPEAT_MILLISECONDS
								  : RESOLVE_AGAIN_MILLISECONDS;

	return e->looked_ms == 0 || now >= e->looked_ms + after;
}

/* Not only an earlier run has found it. */
static bool is_sure(const struct resolve_entry *e)
{
	return e->address[0] != '\0' && e->looked_ms != 0;
}

static void look_again(struct resolve_entry *e)
{
	if (e->looks || book.threads >= RESOLVE_THREADS_MAX || !is_old(e, e->asked_ms))
		return;
	e->looks = true;
	book.threads++;
	if (thread_start_detached(look_main, e) == OK)
		return;
	e->looks = false;
	book.threads--;
}

/* The one that nobody has asked for the longest time makes room. */
static void forget_oldest(void)
{
	struct resolve_entry **oldest = NULL;

	for (struct resolve_entry **at = &book.entries; *at != NULL; at = &(*at)->next)
		if (!(*at)->looks && (oldest == NULL || (*at)->asked_ms < (*oldest)->asked_ms))
			oldest = at;
	if (oldest == NULL)
		return;
	struct resolve_entry *e = *oldest;

	*oldest = e->next;
	book.count--;
	set_answer(e, NULL);
	free(e);
}

static struct resolve_entry *entry_of(const char *host)
{
	struct resolve_entry *e = book.entries;

	while (e != NULL && strcmp(e->host, host) != 0)
		e = e->next;
	if (e != NULL)
		return e;
	if (book.count >= RESOLVE_NAMES_MAX)
		forget_oldest();
	e = mem_zalloc(1, sizeof(*e));
	(void)snprintf(e->host, sizeof(e->host), "%s", host);
	e->next = book.entries;
	book.entries = e;
	book.count++;
	return e;
}

/* ---- what is an address, or can be a name ---- */

static const char *bracketed_flaw(struct span host)
{
	char plain[RESOLVED_BYTES] = "";
	struct in6_addr parsed;

	if (memchr(host.at, '%', host.bytes) != NULL)
		return "is a link-local address, which other machines may not reach";
	if (host.at[host.bytes - 1] == ']' && host.bytes - 2 < sizeof(plain))
		memcpy(plain, host.at + 1, host.bytes - 2);
	return inet_pton(AF_INET6, plain, &parsed) == 1 ? NULL : "is not an IPv6 address";
}

static bool label_is_good(struct span label)
{
	for (size_t i = 0; i < label.bytes; i++) {
		char c = label.at[i];
		bool sign = c == '_' || (c == '-' && i > 0 && i + 1 < label.bytes);

		if (!sign && !((c | 0x20) >= 'a' && (c | 0x20) <= 'z') && !(c >= '0' && c <= '9'))
			return false;
	}
	return label.bytes > 0 && label.bytes <= 63;
}

/* Only digits and dots: a name that no name server has, but programs take it for an address. */
static bool looks_like_address(struct span host)
{
	for (size_t i = 0; i < host.bytes; i++)
		if (host.at[i] != '.' && !(host.at[i] >= '0' && host.at[i] <= '9'))
			return false;
	return true;
}

static const char *ipv4_flaw(struct span host)
{
	char plain[RESOLVED_BYTES] = "";
	struct in_addr parsed;

	if (host.bytes < sizeof(plain))
		memcpy(plain, host.at, host.bytes);
	return inet_pton(AF_INET, plain, &parsed) == 1 ? NULL : "is not an IPv4 address";
}

const char *resolve_flaw(struct span host)
{
	struct span rest = host;

	if (host.bytes == 0)
		return "is empty";
	if (host.bytes > 2 && host.at[0] == '[')
		return bracketed_flaw(host);
	if (memchr(host.at, ':', host.bytes) != NULL)
		return "has a colon: put an IPv6 address in brackets; ports have options of their "
		       "own";
	if (looks_like_address(host))
		return ipv4_flaw(host);
	while (rest.bytes > 0) {
		const char *dot = memchr(rest.at, '.', rest.bytes);
		size_t label = dot == NULL ? rest.bytes : (size_t)(dot - rest.at);

		if (!label_is_good(span_of(rest.at, label)))
			return "is not a valid host name";
		label += dot != NULL;
		rest = span_of(rest.at + label, rest.bytes - label);
	}
	return NULL;
}

/* ---- questions ---- */

static bool is_address(const char *host, char ret[static RESOLVED_BYTES])
{
	size_t bytes = strlen(host);
	bool bracketed = bytes > 2 && host[0] == '[' && host[bytes - 1] == ']';
	char plain[RESOLVED_BYTES];
	struct in6_addr parsed;

	if (bytes - 2 * bracketed >= sizeof(plain))
		return false;
	memcpy(plain, host + bracketed, bytes - 2 * bracketed);
	plain[bytes - 2 * bracketed] = '\0';
	if (inet_pton(strchr(plain, ':') == NULL ? AF_INET : AF_INET6, plain, &parsed) != 1)
		return false;
	memcpy(ret, plain, sizeof(plain));
	return true;
}

/* `until` is of CLOCK_REALTIME, as conditions have it; a jump of it costs a moment. */
static struct timespec moment_after(uint64_t milliseconds)
{
	struct timespec until;

	(void)clock_gettime(CLOCK_REALTIME, &until);
	uint64_t ns = (uint64_t)until.tv_nsec + milliseconds % 1000 * 1000000;

	until.tv_sec += (time_t)(milliseconds / 1000 + ns / 1000000000);
	until.tv_nsec = (long)(ns % 1000000000);
	return until;
}

bool resolve_wait(const char *host, uint64_t milliseconds, char ret[static RESOLVED_BYTES])
{
	struct timespec until = moment_after(milliseconds);

	if (is_address(host, ret))
		return true;
	if (strlen(host) > RESOLVE_NAME_MAX_BYTES)
		return false;
	(void)pthread_mutex_lock(&book.lock);
	struct resolve_entry *e = entry_of(host);
	e->asked_ms = clock_boot_ms();
	look_again(e);
	for (int rc = 0; rc == 0 && milliseconds > 0 && e->looks && !is_sure(e);) {
		rc = pthread_cond_timedwait(&book.looked, &book.lock, &until);
		e = entry_of(host); /* it may have been thrown away meanwhile */
	}
	bool known = e->address[0] != '\0';
	if (known)
		memcpy(ret, e->address, sizeof(e->address));
	(void)pthread_mutex_unlock(&book.lock);
	return known;
}

unsigned resolve_all(const char *host, uint64_t milliseconds, char (*ret)[RESOLVED_BYTES],
		     unsigned max)
{
	unsigned count = 1;

	assert(max > 0);
	if (is_address(host, ret[0]))
		return 1;
	if (!resolve_wait(host, milliseconds, ret[0]))
		return 0;
	(void)pthread_mutex_lock(&book.lock);
	for (const struct addrinfo *a = entry_of(host)->answer; a != NULL && count < max;
	     a = a->ai_next)
		count += put_address(a, ret[count]) && strcmp(ret[count], ret[0]) != 0;
	(void)pthread_mutex_unlock(&book.lock);
	return count;
}

bool resolve_look(const char *host, char ret[static RESOLVED_BYTES])
{
	return resolve_wait(host, 0, ret);
}

void resolve_refresh(const char *host)
{
	(void)pthread_mutex_lock(&book.lock);
	struct resolve_entry *e = entry_of(host);

	e->is_refreshed = true;
	e->asked_ms = clock_boot_ms();
	look_again(e);
	(void)pthread_mutex_unlock(&book.lock);
}

bool resolve_has_address(const char *host, const char *address)
{
	char text[RESOLVED_BYTES];
	bool has = false;

	(void)pthread_mutex_lock(&book.lock);
	const struct resolve_entry *e = entry_of(host);

	if (clock_boot_ms() < e->answered_ms + ANSWER_VALID_MILLISECONDS)
		for (const struct addrinfo *a = e->answer; a != NULL && !has; a = a->ai_next)
			has = put_address(a, text) && strcmp(text, address) == 0;
	(void)pthread_mutex_unlock(&book.lock);
	return has;
}

/* ---- what an earlier run has found ---- */

/* Under the lock. */
static void take_line(const char *line)
{
	char host[RESOLVE_NAME_MAX_BYTES + 1], address[RESOLVED_BYTES];

	static_assert(RESOLVE_NAME_MAX_BYTES == 253 && RESOLVED_BYTES == 46, "the widths below");
	if (sscanf(line, "%253s %45s", host, address) != 2 ||
	    resolve_flaw(span_str(host)) != NULL || !is_address(address, address))
		return;
	struct resolve_entry *e = entry_of(host);

	e->asked_ms = clock_boot_ms(); /* what comes next is not to push it out */
	if (e->address[0] == '\0')
		memcpy(e->address, address, sizeof(address));
}

void resolve_keep(const char *path)
{
	FILE *f = fopen(path, "re");
	char *line = NULL;
	size_t size = 0;

	(void)pthread_mutex_lock(&book.lock);
	(void)snprintf(book.file, sizeof(book.file), "%s", path);
	while (f != NULL && getline(&line, &size, f) > 0)
		take_line(line);
	(void)pthread_mutex_unlock(&book.lock);
	free(line);
	if (f != NULL)
		(void)fclose(f);
}
