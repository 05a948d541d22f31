/* config_private.h: a file of options that is being read; for config*.c alone. */
#ifndef SERVER_CONFIG_CONFIG_PRIVATE_H
#define SERVER_CONFIG_CONFIG_PRIVATE_H

#include "server/config/config.h"
#include "server/config/option.h"

#include <yaml.h>

enum { PATH_MAX_BYTES = 128, OPTIONS_MAX = 256, GROUPS_MAX = 48 };

struct config_reader {
	yaml_parser_t yaml;
	yaml_event_t event; /* the one looked at */
	bool has_event;
	bool broken; /* libyaml gave up: no more events */

	const char *name;     /* the file, or NULL */
	const char *variable; /* that is being read instead, or NULL */
	struct span text;
	struct config *c;
	struct buf *errors;
	size_t error_count;
	struct buf doubts;              /* becomes config.doubts */
	const struct option *open_list; /* set by the previous key from a scalar, or NULL */
	yaml_mark_t seen[OPTIONS_MAX];  /* where each option was set; line UINT_MAX: not yet */
	struct {
		char path[PATH_MAX_BYTES];
		size_t line;
	} groups[GROUPS_MAX];
	size_t group_count;
};

/* The index of a mark in `seen` that stands for a variable. Its line is the option's index. */
#define MARK_OF_VARIABLE SIZE_MAX

/* ---- config.c ---- */

/* Replaces the option's value with that of r->variable, unless that is empty. */
void config_read_variable(struct config_reader *r, const struct option *o, const char *value);

/* ---- config_environment.c ---- */

void config_read_environment(struct config_reader *r);
/* Returns the name of the option's variable, in the configuration's arena. */
const char *config_variable_of(struct config_reader *r, const struct option *o);

/* ---- config_cluster.c ---- */

/* Derives cluster.advertise from the host name and the initial peers, if it can. */
void config_default_advertise(struct config *c);
/* Returns true if other options make this required one unnecessary. */
bool config_can_omit(const struct config *c, const struct option *o);
/* Returns what is wrong with cluster.etcd, or NULL. */
const char *config_etcd_flaw(const struct config *c);

/* ---- config_mistakes.c ---- */

struct config_place config_place_of(struct config_reader *r, yaml_mark_t at);
/* `path`: of the option; "": it is about none. */
void config_tell(struct config_reader *r, yaml_mark_t at, const char *path, const char *what);
/* With what is allowed. */
void config_tell_option(struct config_reader *r, yaml_mark_t at, const struct option *o,
			const char *what);
/* Records a warning about the accepted value `text`. */
void config_tell_doubt(struct config_reader *r, yaml_mark_t at, const struct option *o,
		       struct span text, const char *doubt);
void config_tell_unknown(struct config_reader *r, yaml_mark_t at, const char *group,
			 const char *path);
/* False: there is no odd space in this line. */
bool config_tell_space(struct config_reader *r, size_t line);
/* What libyaml cannot read. */
void config_tell_syntax(struct config_reader *r);

/* ---- config_stores.c ---- */

/* Returns the new entry of cold.stores, or NULL after reporting a mistake. */
struct config_store *config_store_add(struct config_reader *r, struct span name, yaml_mark_t at);
/* `value` is empty if it is not a scalar. */
void config_store_set(struct config_reader *r, struct config_store *store, struct span key,
		      struct span value, yaml_mark_t at);
/* Reports the options that the newest entry lacks. */
void config_store_finish(struct config_reader *r, const struct config_store *store, yaml_mark_t at);
/* Returns what is wrong with cold.write, or NULL. */
const char *config_stores_write_flaw(const struct config *c);

/* ---- config_together.c ---- */

void config_check_together(struct config_reader *r);

#endif
