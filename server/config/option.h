/* option.h: the one table of options: what config.c reads, what the example prints, what a reload
 * compares. Private to server/config. */
#ifndef SERVER_CONFIG_OPTION_H
#define SERVER_CONFIG_OPTION_H

#include "server/config/config.h"
#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum option_type {
	OPTION_STRING,       /* const char * */
	OPTION_BOOL,         /* bool */
	OPTION_NUMBER,       /* uint64_t */
	OPTION_SIZE,         /* uint64_t, bytes; 64M */
	OPTION_DURATION,     /* uint64_t, ms; 30s */
	OPTION_CHOICE,       /* uint64_t, the position in choices */
	OPTION_SET,          /* uint64_t, a bit per position in choices */
	OPTION_STRINGS,      /* struct config_strings, at most max */
	OPTION_NETWORKS,     /* struct config_strings, at most max; network.h */
	OPTION_LISTENS,      /* struct config_listens, at most max */
	OPTION_CERTIFICATES, /* tls.certificates and its count */
	OPTION_STORES,       /* cold.stores and its count */
};

/* What all nodes of a cluster must agree on (config_digest.h). Never mark a secret. */
enum option_equality {
	EQUAL_NOTHING,
	EQUAL_VALUE,
	EQUAL_PRESENCE, /* whether it is set, because each node may have its own address */
	EQUAL_SCRIPTS,  /* the contents of the Sieve scripts that it names */
};

/* Of names of hosts and zones. */
#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

struct option {
	const char *path; /* "auth.iterations" */
	enum option_type type;
	size_t offset;              /* in struct config */
	uint64_t min, max;          /* STRING: bytes; max 0: any */
	const char *const *choices; /* NULL-terminated */
	const char *preset;         /* the default, as one would write it; NULL: none */
	const char *example;        /* what the example says, if there is no default */
	const char *zero_word;      /* of a quantity: a word that stands for 0; may be NULL */
	const char *prefix;         /* STRING, STRINGS: of each; NULL: any */
	const char *characters;     /* STRING: which it is made of; NULL: any */
	/* STRING: what is wrong with it; NULL: nothing. May be NULL; `allowed` says what is right.
	 */
	const char *(*flaw)(struct span text);
	const char *allowed;
	enum option_equality equal;
	bool required; /* if `apart`: in its group, if that is there */
	bool reloadable;
	bool has_blanks;   /* STRINGS: a value may contain blanks, like a file or folder name */
	bool is_retention; /* DURATION: mail is deleted after this time (retention_days()) */
	bool apart;      /* the group may be left out as a whole, and is a comment in the example */
	const char *doc; /* sentences */
};

/* The rows are in options_*.c, and are numbered in the order of the example. */
size_t option_count(void);
const struct option *option_row(size_t index);
size_t option_index(const struct option *o);

/* The option of this path, with - or _ between words; NULL if there is none. */
const struct option *option_find(const char *path);
/* Is it the beginning of options' paths ("auth")? */
bool option_is_group(const char *path);
/* Append the keys that may stand below `group` ("" for the top), separated by ", ". */
void option_put_keys(const char *group, struct buf *out);

/* ---- ports (option_port.c) ---- */

/* Services that would want the same port of an address, while one is there to have. For each that
 * has what another has already: tell(data, its path, the other's path, the port). */
void option_find_clashes(const struct config *c,
			 void (*tell)(void *data, const char *path, const char *other,
				      unsigned port),
			 void *data);

/* ---- numbers, sizes and durations (option_quantity.c) ---- */

/* Parses a value of one of these three types. Returns what is wrong with it, or NULL. */
const char *option_parse_quantity(const struct option *o, struct span text, uint64_t *ret);
/* Returns the text that follows the number. */
struct span option_unit_of(struct span text);
/* Appends the value in the largest unit that divides it. */
void option_put_quantity(const struct option *o, uint64_t value, struct buf *out);

/* Appends cold.stores as JSON (config_stores.c). */
void option_put_stores(const struct config *c, struct buf *out);

/* ---- values (option_value.c) ---- */

/* Removes the first value from `rest`, a scalar of a list option such as "a, b", and returns it.
 * Returns an empty span if no value is left. `is_item`: the scalar is an item of a YAML list. */
struct span option_next_value(const struct option *o, struct span *rest, bool is_item);

/* Returns false if the text is not one of the words for true and false. */
bool option_parse_bool(struct span text, bool *ret);
/* Take one scalar. `plain`: it was written without quotes. For SET, STRINGS, LISTENS the value is
 * added to what is there. ERR_BAD_INPUT: `why` says what is wrong with it. */
int option_take(const struct option *o, struct span text, bool plain, struct config *c,
		struct buf *why);
/* Returns what looks like a mistake in a value that option_take() has just accepted, or NULL. The
 * result continues a sentence that starts with the value. */
const char *option_doubt(const struct option *o, struct span text, const struct config *c);
/* "a number from 1 to 64" */
void option_put_allowed(const struct option *o, struct buf *out);
/* How much of struct config the value takes. */
size_t option_bytes(const struct option *o);
/* The value as one would write it on one line. */
void option_put_value(const struct option *o, const struct config *c, struct buf *out);

static inline void *option_at(const struct option *o, struct config *c)
{
	return (char *)c + o->offset;
}

static inline const void *option_at_const(const struct option *o, const struct config *c)
{
	return (const char *)c + o->offset;
}

#endif
