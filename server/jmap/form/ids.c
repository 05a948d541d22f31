#include "server/jmap/form/ids.h"

#include "storage/base/bytes.h"
#include "storage/base/hex.h"

#include <inttypes.h>
#include <stdio.h>

const char *jmap_email_id(const uint8_t mail[static 16], char text[static JMAP_ID_BYTES])
{
	text[0] = 'M';
	hex_write(text + 1, mail, sizeof(guid));
	return text;
}

const char *jmap_thread_id(uint64_t thread, char text[static JMAP_ID_BYTES])
{
	(void)snprintf(text, JMAP_ID_BYTES, "T%016" PRIx64, thread);
	return text;
}

const char *jmap_mailbox_id(partition_id p, uint64_t mailbox, char text[static JMAP_ID_BYTES])
{
	(void)snprintf(text, JMAP_ID_BYTES, "F%u-%" PRIu64, p.v, mailbox);
	return text;
}

bool jmap_read_email_id(const char *id, guid *ret)
{
	if (id[0] != 'M' || strlen(id) != 1 + 2 * sizeof(ret->b))
		return false;
	for (size_t i = 0; i < sizeof(ret->b); i++) {
		int high = hex_digit(id[1 + 2 * i]), low = hex_digit(id[2 + 2 * i]);

		if (high < 0 || low < 0)
			return false;
		ret->b[i] = (uint8_t)(high * 16 + low);
	}
	char text[JMAP_ID_BYTES];
	return strcmp(jmap_email_id(ret->b, text), id) == 0; /* ids differ by case */
}

bool jmap_read_thread_id(const char *id, uint64_t *ret)
{
	char text[JMAP_ID_BYTES];

	return sscanf(id, "T%16" SCNx64, ret) == 1 && strcmp(jmap_thread_id(*ret, text), id) == 0;
}

bool jmap_read_mailbox_id(partition_id p, const char *id, uint64_t *ret)
{
	char text[JMAP_ID_BYTES];

	return sscanf(id, "F%*u-%" SCNu64, ret) == 1 &&
	       strcmp(jmap_mailbox_id(p, *ret, text), id) == 0;
}
