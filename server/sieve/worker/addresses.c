/* addresses.c: Dovecot's addresses are those of RFC 5321: `jürgen@example.org` would be none, and
 * vacation not answer its mail. Ours may have UTF-8 on both sides of the @ (RFC 6531 3.3).
 *
 * Which bytes may stand before it says a table of the library, which is changed before it is used.
 * The functions here take the place of the libraries' own: a program's come first. */
#include "server/sieve/worker/addresses.h"

#include "storage/base/idna.h"

#include <ctype.h>
#include <dlfcn.h>
#include <sieve-address.h>
#include <smtp-address.h>
#include <smtp-parser.h>
#include <str.h>
#include <sys/mman.h>
#include <unichar.h>
#include <unistd.h>

bool addresses_allow_utf8(void)
{
	uint16_t *table = (uint16_t *)(uintptr_t)smtp_char_lookup;
	size_t page = (size_t)sysconf(_SC_PAGESIZE);
	char *from = (char *)((uintptr_t)table & ~(page - 1));
	size_t bytes = (size_t)((char *)(table + 256) - from);

	if (mprotect(from, bytes, PROT_READ | PROT_WRITE) != 0)
		return false;
	for (size_t ch = 0x80; ch <= 0xff; ch++)
		table[ch] |= smtp_atext_char_mask | smtp_qtext_char_mask;
	return mprotect(from, bytes, PROT_READ) == 0;
}

static bool is_of_domain(unsigned char ch)
{
	return i_isalnum(ch) || ch == '-' || ch == '_' || ch == '.' || ch >= 0x80;
}

/* 1: there is one, which ends where something else begins; 0: there is none; -1: it is wrong. */
int smtp_parser_parse_domain(struct smtp_parser *parser, const char **value_r)
{
	const unsigned char *begin = parser->cur;

	while (parser->cur < parser->end && is_of_domain(*parser->cur))
		parser->cur++;
	if (parser->cur == begin)
		return 0;
	if (*begin == '.' || parser->cur[-1] == '.' ||
	    memmem(begin, (size_t)(parser->cur - begin), "..", 2) != NULL) {
		parser->error = "Empty sub-domain";
		return -1;
	}
	if (value_r != NULL)
		*value_r = p_strdup_until(parser->pool, begin, parser->cur);
	return 1;
}

/* Vacation uses this function to recognize the account's addresses. The envelope, the header and
 * the account name may each spell an international domain differently. */
int smtp_address_cmp_icase(const struct smtp_address *address1, const struct smtp_address *address2)
{
	int (*theirs)(const struct smtp_address *, const struct smtp_address *);

	if (!smtp_address_isnull(address1) && !smtp_address_isnull(address2) &&
	    address1->domain != NULL && address2->domain != NULL &&
	    idna_same(address1->domain, address2->domain))
		return strcasecmp(address1->localpart, address2->localpart);
	*(void **)&theirs = dlsym(RTLD_NEXT, "smtp_address_cmp_icase");
	i_assert(theirs != NULL);
	return theirs(address1, address2);
}

/* ---- what scripts name, as `redirect` does ---- */

static bool is_ascii(const char *text)
{
	while (*text != '\0' && (unsigned char)*text < 0x80)
		text++;
	return *text == '\0';
}

/* "Jürgen <jürgen@example.org>", or without a name. */
static const struct smtp_address *parse_utf8(const char *text, const char **error_r)
{
	const char *open = strrchr(text, '<'), *end = strrchr(text, '>');
	struct smtp_address *a = NULL;

	if (open != NULL && end > open && end[1] == '\0')
		text = t_strdup_until(open + 1, end);
	if (!uni_utf8_str_is_valid(text)) {
		*error_r = "it is not UTF-8";
		return NULL;
	}
	return smtp_address_parse_mailbox(pool_datastack_create(), text, 0, &a, error_r) < 0 ? NULL
											     : a;
}

/* The library's own for all that it understands. */
const struct smtp_address *sieve_address_parse_str(string_t *address, const char **error_r)
{
	const struct smtp_address *(*theirs)(string_t *, const char **);

	*(void **)&theirs = dlsym(RTLD_NEXT, "sieve_address_parse_str");
	return is_ascii(str_c(address)) && theirs != NULL ? theirs(address, error_r)
							  : parse_utf8(str_c(address), error_r);
}

bool sieve_address_validate_str(string_t *address, const char **error_r)
{
	return sieve_address_parse_str(address, error_r) != NULL;
}
