#include "server/addresses/forward_address.h"

#include "server/addresses/bound_address.h"
#include "storage/base/base64.h"

#include <glib.h>
#include <string.h>

const char *forward_address_text(const struct forward_address *f, struct arena *a)
{
	struct buf text = { 0 };

	base64url_put(&text, span_str(f->alias));
	buf_putc(&text, '.');
	base64url_put(&text, span_str(f->target));
	buf_put_span(&text, span_str("@" FORWARD_ADDRESS_DOMAIN));
	const char *copy = arena_strdup(a, buf_span(&text));

	buf_free(&text);
	return copy;
}

bool forward_address_parse(struct span address, struct arena *a, struct forward_address *ret)
{
	char *rest = arena_strdup(a, address);
	const char *alias = strsep(&rest, "."), *target = strsep(&rest, "@");

	if (rest == NULL || !span_is(span_str(rest), FORWARD_ADDRESS_DOMAIN))
		return false;
	ret->alias = bound_address_decode(alias, a);
	ret->target = bound_address_decode(target, a);
	return ret->alias != NULL && strchr(ret->alias, '@') != NULL && ret->target != NULL &&
	       ret->target[0] != '\0';
}
