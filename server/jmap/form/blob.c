#include "server/jmap/form/blob.h"

#include "storage/base/hex.h"

#include <glib.h>
#include <inttypes.h>
#include <string.h>

/* An upload's secret: random bytes (8) | marker (3) | low bytes of the account id (5) */
enum { SECRET_MARKER_AT = 8, SECRET_ACCOUNT_AT = 11 };
static const uint8_t secret_marker[SECRET_ACCOUNT_AT - SECRET_MARKER_AT] = { 0xac, 0xc0, 0x1d };

static void bind_secret(guid *secret, account_id account)
{
	be64_put(secret->b + SECRET_MARKER_AT, account.v);
	memcpy(secret->b + SECRET_MARKER_AT, secret_marker, sizeof(secret_marker));
}

struct jmap_blob jmap_blob_new_upload(account_id uploader, uint64_t size)
{
	struct jmap_blob b = { .is_upload = true, .size = size };
	client_id random = client_id_draw();

	memcpy(b.mail.b, random.b, SECRET_MARKER_AT);
	bind_secret(&b.mail, uploader);
	return b;
}

guid jmap_blob_guid(const struct jmap_blob *b, account_id user)
{
	uint8_t hash[32];
	gsize bytes = sizeof(hash);
	guid g = b->mail;

	if (!b->is_upload)
		return g;
	if (memcmp(g.b + SECRET_MARKER_AT, secret_marker, sizeof(secret_marker)) == 0)
		bind_secret(&g, user);
	GChecksum *sum = g_checksum_new(G_CHECKSUM_SHA256);

	g_checksum_update(sum, g.b, sizeof(g.b));
	g_checksum_get_digest(sum, hash, &bytes);
	g_checksum_free(sum);
	memcpy(g.b, hash, sizeof(g.b));
	return g;
}

void jmap_blob_put_id(const struct jmap_blob *b, struct buf *out)
{
	buf_putc(out, b->is_upload ? 'U' : b->is_script ? 'S' : 'B');
	hex_put(out, b->mail.b, sizeof(b->mail.b));
	if (b->is_upload)
		buf_printf(out, "_%" PRIu64, b->size);
	for (size_t i = 0; i < b->part_count; i++)
		buf_printf(out, "-%u", b->parts[i]);
}

/* A number behind a sign: "-12". */
static bool take_number(struct span *id, char sign, uint64_t most, uint64_t *ret)
{
	size_t i = 1;

	if (id->bytes < 2 || id->at[0] != sign ||
	    (id->at[1] == '0' && id->bytes > 2 && id->at[2] >= '0' && id->at[2] <= '9'))
		return false;
	for (*ret = 0; i < id->bytes && id->at[i] >= '0' && id->at[i] <= '9'; i++) {
		*ret = *ret * 10 + (uint64_t)(id->at[i] - '0');
		if (*ret > most)
			return false;
	}
	*id = span_of(id->at + i, id->bytes - i);
	return i > 1;
}

bool jmap_blob_read_id(struct span id, struct jmap_blob *ret)
{
	enum { MAIL_BYTES = 1 + 2 * sizeof(ret->mail.b), PARTS_MAX = 10 * 1000 * 1000 };
	uint64_t part;

	*ret = (struct jmap_blob){ .part_count = 0 };
	if (id.bytes < MAIL_BYTES || (id.at[0] != 'B' && id.at[0] != 'U' && id.at[0] != 'S'))
		return false;
	ret->is_upload = id.at[0] == 'U';
	ret->is_script = id.at[0] == 'S';
	for (size_t i = 0; i < sizeof(ret->mail.b); i++) {
		int high = hex_digit(id.at[1 + 2 * i]), low = hex_digit(id.at[2 + 2 * i]);

		if (high < 0 || low < 0)
			return false;
		ret->mail.b[i] = (uint8_t)(high * 16 + low);
	}
	id = span_of(id.at + MAIL_BYTES, id.bytes - MAIL_BYTES);
	if (ret->is_upload && !take_number(&id, '_', MESSAGE_MAX_BYTES, &ret->size))
		return false;
	while (id.bytes > 0) {
		if (ret->is_script || ret->part_count == MIME_NESTING_MAX_LEVELS ||
		    !take_number(&id, '-', PARTS_MAX, &part) || part == 0)
			return false;
		ret->parts[ret->part_count++] = (uint32_t)part;
	}
	return true;
}
