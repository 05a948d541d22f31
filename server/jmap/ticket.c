#include "server/jmap/ticket.h"

#include "storage/base/clock.h"
#include "storage/base/hex.h"

#include <openssl/crypto.h>
#include <xxhash.h>

enum {
	TICKET_WEEKS = 2,
	WEEK_SECONDS = 7 * 86400,
	MAC_BYTES = 32,
	NUMBERS = 5, /* before the name */
};

static struct auth *auth_of(const struct http_session *s)
{
	return front_options(s->dialog.client.front)->auth;
}

static uint64_t this_week(void)
{
	return (uint64_t)clock_real_seconds() / WEEK_SECONDS;
}

/* The code, and what it is for. */
static void seal(const struct http_session *s, struct span what, struct buf *out)
{
	uint8_t mac[MAC_BYTES];

	auth_sign_session(auth_of(s), "jmap events", what, mac);
	buf_put(out, mac, sizeof(mac));
	buf_put_span(out, what);
}

/* Appends the ticket's contents. Only nodes of release 0.9.1 read the limits. */
static void put_facts(const struct http_session *s, struct buf *what)
{
	const struct visitor *who = &s->dialog.who;
	const uint64_t numbers[NUMBERS] = { this_week(), who->asker.account, who->asker.credentials,
					    s->limits.commands, s->limits.bytes };

	for (int i = 0; i < NUMBERS; i++) {
		uint8_t number[8];

		be64_put(number, numbers[i]);
		buf_put(what, number, sizeof(number));
	}
	buf_puts(what, who->name);
}

uint64_t jmap_ticket_hash(const struct http_session *s)
{
	struct buf what = { 0 };

	put_facts(s, &what);
	uint64_t hash = XXH3_64bits(what.at, what.bytes);

	buf_free(&what);
	return hash + (s->dialog.who.master != NULL); /* who gets none */
}

void jmap_ticket_put(const struct http_session *s, struct buf *out)
{
	struct buf what = { 0 }, ticket = { 0 };

	put_facts(s, &what);
	seal(s, buf_span(&what), &ticket);
	hex_put(out, ticket.at, ticket.bytes);
	buf_free(&what);
	buf_free(&ticket);
}

static bool take_bytes(struct span hex, struct buf *out)
{
	for (size_t i = 0; i + 1 < hex.bytes; i += 2) {
		int high = hex_digit(hex.at[i]), low = hex_digit(hex.at[i + 1]);

		if (high < 0 || low < 0)
			return false;
		buf_putc(out, (char)(high * 16 + low));
	}
	return out->bytes > MAC_BYTES + NUMBERS * 8;
}

static bool is_sealed(const struct http_session *s, struct span ticket)
{
	struct buf right = { 0 };

	seal(s, span_of(ticket.at + MAC_BYTES, ticket.bytes - MAC_BYTES), &right);
	bool is = CRYPTO_memcmp(right.at, ticket.at, MAC_BYTES) == 0;
	buf_free(&right);
	return is;
}

/* False: it is too old. */
static bool take_account(struct http_session *s, struct span what, struct auth_account *ret)
{
	uint64_t numbers[NUMBERS];
	size_t n = sizeof(numbers);

	for (int i = 0; i < NUMBERS; i++)
		numbers[i] = be64_get((const uint8_t *)what.at + i * 8);
	*ret = (struct auth_account){
		.name = arena_copy(dialog_arena(&s->dialog), span_of(what.at + n, what.bytes - n)),
		.id = { numbers[1] },
		.credentials = numbers[2],
	};
	return this_week() - numbers[0] < TICKET_WEEKS;
}

bool jmap_ticket_read(struct http_session *s, struct auth_account *ret)
{
	struct buf hex = { 0 }, ticket = { 0 };
	bool is_good =
		http_query(http_head_of(s)->query, "ticket", &hex) &&
		take_bytes(buf_span(&hex), &ticket) && is_sealed(s, buf_span(&ticket)) &&
		take_account(s, span_of(ticket.at + MAC_BYTES, ticket.bytes - MAC_BYTES), ret);

	buf_free(&hex);
	buf_free(&ticket);
	return is_good;
}
