/* A mail that is to leave (server/jmap/send/outgoing.h): it is refused, or its header has one
 * From, no Bcc and no CR of its own, and its envelope has nothing that could end a command of
 * SMTP. The same bytes are also a From field for the sender rule, and the header of an arriving
 * message for the history. */
#include "replication/router/label.h"
#include "server/addresses/sender_rule.h"
#include "server/auth/mail_name.h"
#include "server/jmap/send/outgoing.h"
#include "server/lmtp/lmtp_origin.h"
#include "storage/base/limits.h"
#include "storage/mail/decode.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	mail_init();
	return 0;
}

/* Not by the server's parser: as the next server may see it. */
static unsigned count_fields(struct span header, const char *name)
{
	size_t n = strlen(name);
	unsigned count = 0;

	for (size_t i = 0; i + n < header.bytes; i++)
		count += (i == 0 || header.at[i - 1] == '\n' || header.at[i - 1] == '\r') &&
			 strncasecmp(header.at + i, name, n) == 0 &&
			 strchr(": \t", header.at[i + n]) != NULL;
	return count;
}

static void check(const struct outgoing *o)
{
	struct span header = buf_span(&o->header);
	json_t *envelope;
	json_t *error = envelope_make(NULL, NULL, o, "*@example.org", &envelope);

	if (count_fields(header, "From") != 1 || count_fields(header, "Bcc") != 0)
		abort();
	for (size_t i = 0; i + 1 < header.bytes; i++)
		if (header.at[i] == '\r' && header.at[i + 1] != '\n')
			abort();
	for (size_t i = 0; error == NULL && i < envelope_count(envelope); i++)
		if (strpbrk(envelope_recipient(envelope, i), "\r\n") != NULL)
			abort();
	if (strpbrk(envelope_sender(envelope), "\r\n") != NULL)
		abort();
	json_decref(error);
	json_decref(envelope);
}

/* The rule sees an address that the field contains, and matches it only within its domain. */
static void check_sender_field(struct span value)
{
	char *address = sender_of_field(value);

	if (address == NULL)
		return;
	assert(mail_address_is_valid(address) && strpbrk(address, "\r\n") == NULL);
	assert(memmem(value.at, value.bytes, address, strlen(address)) != NULL);
	if (g_str_is_ascii(address) && (sender_matches(NULL, "*@example.org", address) ||
					sender_matches(NULL, "ann@example.org", address)))
		assert(strcasecmp(strrchr(address, '@'), "@example.org") == 0);
	g_free(address);
}

/* The history gets only short UTF-8 texts. */
static void check_arrival(struct span header)
{
	struct lmtp_origin whole = { 0 }, split = { 0 };
	struct label l = { 0 };

	label_read(&l, header);
	const char *const texts[] = { l.message_id, l.subject, l.from, l.from_name };

	for (size_t i = 0; i < G_N_ELEMENTS(texts); i++)
		assert(texts[i] == NULL || (g_utf8_validate(texts[i], -1, NULL) &&
					    strlen(texts[i]) <= HISTORY_TEXT_MAX_BYTES));
	label_free(&l);
	lmtp_origin_hear(&whole, header);
	lmtp_origin_hear(&split, span_of(header.at, header.bytes / 2));
	lmtp_origin_hear(&split,
			 span_of(header.at + header.bytes / 2, header.bytes - header.bytes / 2));
	assert(lmtp_origin_received(&whole) == lmtp_origin_received(&split));
	buf_free(&whole.head);
	buf_free(&split.head);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	struct span text = span_of(bytes == 0 ? (const void *)"" : data, bytes);
	struct outgoing o;
	json_t *error = outgoing_read(text, "example.org", &o);

	if (error == NULL)
		check(&o);
	json_decref(error);
	outgoing_free(&o);
	check_sender_field(text);
	check_arrival(text);
	return 0;
}
