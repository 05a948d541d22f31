#include "server/admin/stored_token.h"

#include "server/directory/directory_ask.h"
#include "storage/base/base64.h"
#include "storage/base/err.h"
#include "storage/base/wipe.h"
#include "storage/change/domain_rows.h"

#include <assert.h>
#include <glib.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>

#define MARK "tm."

enum { SECRET_BYTES = 30, HOME_BYTES = sizeof("/" TOKEN_PREFIX) + ADMIN_TOKEN_NAME_MAX_BYTES };

bool stored_token_name_is_valid(struct span name)
{
	if (name.bytes == 0 || name.bytes > ADMIN_TOKEN_NAME_MAX_BYTES ||
	    !g_ascii_isalnum(name.at[0]))
		return false;
	for (size_t i = 0; i < name.bytes; i++)
		if (!g_ascii_isalnum(name.at[i]) &&
		    (name.at[i] == '\0' || strchr("._-@", name.at[i]) == NULL))
			return false;
	return true;
}

/* ---- the text of a token ---- */

static void put_url_safe(struct buf *out, struct span bytes)
{
	size_t from = out->bytes;

	base64_put(out, bytes);
	while (out->bytes > from && out->at[out->bytes - 1] == '=')
		out->bytes--;
	for (char *c = out->at + from; c < out->at + out->bytes; c++)
		if (*c == '+' || *c == '/')
			*c = *c == '+' ? '-' : '_';
}

static bool take_url_safe(struct span text, struct buf *out)
{
	struct buf padded = { 0 };

	for (size_t i = 0; i < text.bytes; i++)
		buf_putc(&padded, (char)(text.at[i] == '-'   ? '+'
					 : text.at[i] == '_' ? '/'
							     : text.at[i]));
	while (padded.bytes % 4 != 0)
		buf_putc(&padded, '=');
	bool is_valid = base64_take(buf_span(&padded), out) == OK;

	buf_free(&padded);
	return is_valid;
}

char *stored_token_new(struct arena *a, const char *name, Tm__TokenRow *row)
{
	unsigned char secret[SECRET_BYTES];
	struct buf text = { 0 };

	assert(stored_token_name_is_valid(span_str(name)));
	if (RAND_bytes(secret, sizeof(secret)) != 1)
		abort();
	buf_reserve(&text, ADMIN_TOKEN_MAX_BYTES); /* so that no copy is left behind */
	buf_puts(&text, MARK);
	put_url_safe(&text, span_str(name));
	buf_putc(&text, '.');
	put_url_safe(&text, span_of(secret, sizeof(secret)));
	char *token = arena_strdup(a, buf_span(&text));

	row->hash =
		(ProtobufCBinaryData){ SHA256_DIGEST_LENGTH, arena_alloc(a, SHA256_DIGEST_LENGTH) };
	(void)SHA256((const unsigned char *)text.at, text.bytes, row->hash.data);
	OPENSSL_cleanse(secret, sizeof(secret));
	buf_wipe(&text);
	return token;
}

bool stored_token_name(struct span token, char ret[static ADMIN_TOKEN_NAME_MAX_BYTES + 1])
{
	const size_t mark = sizeof(MARK) - 1;
	struct buf name = { 0 };

	if (token.bytes <= mark || token.bytes > ADMIN_TOKEN_MAX_BYTES ||
	    memcmp(token.at, MARK, mark) != 0)
		return false;
	const char *from = token.at + mark, *dot = memchr(from, '.', token.bytes - mark);
	bool is_valid = dot != NULL && take_url_safe(span_of(from, (size_t)(dot - from)), &name) &&
			stored_token_name_is_valid(buf_span(&name));

	if (is_valid) {
		memcpy(ret, name.at, name.bytes);
		ret[name.bytes] = '\0';
	}
	buf_free(&name);
	return is_valid;
}

/* ---- its row ---- */

bool stored_token_matches(const Tm__TokenRow *row, struct span token)
{
	unsigned char hash[SHA256_DIGEST_LENGTH];

	(void)SHA256((const unsigned char *)token.at, token.bytes, hash);
	return row->hash.len == sizeof(hash) &&
	       CRYPTO_memcmp(row->hash.data, hash, sizeof(hash)) == 0;
}

bool token_domain_is_gone(const Tm__DomainRow *domain)
{
	return domain->state == TM__DOMAIN_STATE__DOMAIN_DELETING || !domain_is_added(domain);
}

/* A token may be older than its domain, which then got the number 1. */
bool stored_token_is_void(const Tm__TokenRow *row, const Tm__DomainRow *domain)
{
	return domain != NULL &&
	       (token_domain_is_gone(domain) || domain->number != MAX(row->domain_number, 1));
}

/* The key of the row is the home without its slash. */
static void home_of(const char *name, char ret[static HOME_BYTES])
{
	assert(stored_token_name_is_valid(span_str(name)));
	(void)snprintf(ret, HOME_BYTES, "/" TOKEN_PREFIX "%s", name);
}

void stored_token_ask(struct ask *a, const char *name)
{
	char home[HOME_BYTES];

	home_of(name, home);
	directory_ask_row(a, home, home + 1);
}

void stored_token_ask_change(struct ask *a, const char *name, uint64_t expected, Tm__TokenRow *row)
{
	Tm__DirectoryRow *stored = arena_alloc(ask_arena(a), sizeof(*stored));
	char home[HOME_BYTES];

	tm__directory_row__init(stored);
	stored->token = row;
	home_of(name, home);
	directory_ask_change(a, home, home + 1, expected, row == NULL ? NULL : stored);
}

Tm__Op *stored_token_ask_sign_out(struct ask *a, const char *name)
{
	char home[HOME_BYTES];

	home_of(name, home);
	Tm__Op *op = ask_op(a, home, TM__OP__WHAT_END_SESSION);

	op->end_session->token_key = arena_strdup(ask_arena(a), span_str(home + 1));
	return op;
}
