#include "server/addresses/account_address.h"

#include "server/addresses/recipient_names.h"
#include "server/addresses/sender_rule.h"
#include "server/auth/mail_name.h"
#include "storage/base/account_row.h"
#include "storage/base/buf.h"
#include "storage/base/idna.h"

#include <glib.h>

char *account_address(const struct config *c, const char *name, const char *detail)
{
	const char *at = strrchr(name, '@');
	struct buf text = { 0 };

	buf_put(&text, name, at == NULL ? strlen(name) : (size_t)(at - name));
	if (detail != NULL && mail_delimiters(c)[0] != '\0')
		buf_printf(&text, "%c%s", mail_delimiters(c)[0], detail);
	buf_printf(&text, "@%s", sender_domain_of(c, name));
	buf_putc(&text, '\0');
	char *address = idna_address_to_ascii(text.at);

	buf_free(&text);
	return address;
}

bool account_has_address(const struct config *c, const Tm__AccountRow *row, const char *address)
{
	const char *at = strrchr(address, '@');
	bool has = false;

	if (at == NULL || !mail_address_is_plain(address))
		return false;
	struct recipient_names names =
		recipient_names_of(span_of(address, (size_t)(at - address)), span_str(at + 1),
				   sender_domain_is_local(c, at + 1), mail_delimiters(c));

	for (size_t i = 0; i < names.count; i++)
		has = has || account_answers_to(row, names.at[i]);
	recipient_names_free(&names);
	return has;
}
