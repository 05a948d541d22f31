/* option_flaw.h: the checks of string values that the table of options names (option.flaw). Each
 * returns what is wrong with the text, or NULL. Private to server/config. */
#ifndef SERVER_CONFIG_OPTION_FLAW_H
#define SERVER_CONFIG_OPTION_FLAW_H

#include "storage/base/bytes.h"

const char *option_address_flaw(struct span text);
const char *option_attribute_flaw(struct span text);
const char *option_author_flaw(struct span text);
const char *option_base_url_flaw(struct span text);
const char *option_bind_flaw(struct span text);
const char *option_color_flaw(struct span text);
const char *option_contact_flaw(struct span text);
const char *option_delimiter_flaw(struct span text);
const char *option_field_flaw(struct span text);
const char *option_folder_flaw(struct span text);
const char *option_label_flaw(struct span text);
const char *option_ldap_flaw(struct span text);
const char *option_link_flaw(struct span text);
const char *option_logo_flaw(struct span text);
const char *option_path_flaw(struct span text);
const char *option_percent_flaw(struct span text);
const char *option_port_flaw(struct span text);
const char *option_public_port_flaw(struct span text);
const char *option_relay_flaw(struct span text);
const char *option_service_flaw(struct span text);
const char *option_site_flaw(struct span text);
const char *option_uri_flaw(struct span text);
const char *option_warning_flaw(struct span text);

#endif
