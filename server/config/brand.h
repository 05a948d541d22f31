/* brand.h: how the operator's service presents itself to users (the options `brand`).
 * Thread: any, but no event loop may read the logo. */
#ifndef SERVER_CONFIG_BRAND_H
#define SERVER_CONFIG_BRAND_H

#include "server/config/config.h"

enum { BRAND_NAME_MAX_BYTES = 64, BRAND_LINK_MAX_BYTES = 500, BRAND_LOGO_MAX_BYTES = 128 * 1024 };

/* Returns brand.name, or the name of the product. */
const char *brand_name(const struct config *c);
/* Returns the display name of the sender of the server's own messages. */
const char *brand_sender_name(const struct config *c);
/* Appends the end of such a message, with CRLF. It is empty without a name and a help link. */
void brand_put_signature(const struct config *c, struct buf *out);

/* Returns the media type of an image file according to its name, or NULL if it is unsupported. */
const char *brand_logo_type(struct span path);
/* Reads brand.logo, which must be set, into an empty buffer. Returns why it cannot be shown, or
 * NULL. */
const char *brand_read_logo(const struct config *c, struct buf *ret);
/* Returns why brand.logo cannot be shown, or NULL if it can or is not set. */
const char *brand_logo_fault(const struct config *c);

#endif
