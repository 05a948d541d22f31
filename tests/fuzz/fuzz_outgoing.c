/* A mail that is to leave (server/jmap/send/outgoing.h): it is refused, or its header has one
 * From, no Bcc and no CR of its own, and its envelope has nothing that could end a command of
 * SMTP. */
#include "server/jmap/send/outgoing.h"
#include "storage/mail/decode.h"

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

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	struct outgoing o;
	json_t *error = outgoing_read(span_of(bytes == 0 ? (const void *)"" : data, bytes),
				      "example.org", &o);

	if (error == NULL)
		check(&o);
	json_decref(error);
	outgoing_free(&o);
	return 0;
}
