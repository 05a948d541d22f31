/* option_tables.h: the parts of the table of options, one for each subject (options_*.c). The rows
 * of one group, such as "auth", stand together. Private to server/config. */
#ifndef SERVER_CONFIG_OPTION_TABLES_H
#define SERVER_CONFIG_OPTION_TABLES_H

#include "server/config/option.h"

enum { URL_BYTES = 2000 };

#define AT(field) offsetof(struct config, field)

struct option_table {
	const struct option *rows;
	size_t count;
};

extern const struct option_table node_options_table;
extern const struct option_table services_options_table;
extern const struct option_table accounts_options_table;
extern const struct option_table storage_options_table;
extern const struct option_table access_options_table;
extern const struct option_table ldap_options_table;
extern const struct option_table cluster_options_table;

#endif
