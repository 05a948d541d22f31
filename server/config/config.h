/* config.h: what `--config FILE` says. YAML, read as libyaml's events against one table of options
 * (option.h), which also prints the commented example: an option exists in one place only.
 *
 * Thread: main reads it before anything starts. A struct config is plain data and immutable
 * afterwards; a reload makes a second one, with what may change (config_keep_started). */
#ifndef SERVER_CONFIG_CONFIG_H
#define SERVER_CONFIG_CONFIG_H

#include "storage/base/arena.h"
#include "storage/base/buf.h"
#include "storage/base/logfmt.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct config_listen {
	const char *address; /* "127.0.0.1", "::1", "0.0.0.0", "::" */
	uint16_t port;       /* 0: any that is free */
};

struct config_listens {
	struct config_listen *at;
	size_t count; /* 0: the service is off */
};

/* Where something stands in the file, from 1; all 0: it does not. */
struct config_place {
	unsigned line, column;
	const char *variable; /* the environment variable that has set it instead, or NULL */
};

struct config_certificate {
	const char *certificate; /* PEM files */
	const char *key;
	struct config_place certificate_at, key_at;
};

/* An entry of cold.stores. A string that is not set is NULL. */
struct config_store {
	const char *name, *url, *region, *credentials, *ca;
	bool drain;
	struct config_place at;
};

struct config_strings {
	const char **at;
	size_t count;
};

struct config_push {
	bool enabled, resume_restored;
	struct config_strings allow, deny; /* networks */
	const char *contact, *ca;          /* NULL: the defaults */
	uint64_t key_version;
};

enum config_reads { CONFIG_READS_LEASE, CONFIG_READS_STRICT };
enum config_encryption {
	CONFIG_ENCRYPTION_NONE,
	CONFIG_ENCRYPTION_REQUIRED,
	CONFIG_ENCRYPTION_EXTERNAL
};
enum config_tls_version { CONFIG_TLS_1_2, CONFIG_TLS_1_3 };
enum config_over_quota { CONFIG_OVER_QUOTA_REFUSE, CONFIG_OVER_QUOTA_DEFER };
enum config_sharing { CONFIG_SHARING_EVERYBODY, CONFIG_SHARING_DOMAIN, CONFIG_SHARING_NOBODY };
enum config_anyone { CONFIG_ANYONE_EVERYBODY, CONFIG_ANYONE_PUBLIC };
enum config_vacation_sender { CONFIG_VACATION_SENDER_EMPTY, CONFIG_VACATION_SENDER_ACCOUNT };
enum config_seen { CONFIG_SEEN_OWN, CONFIG_SEEN_COMMON };
enum config_recipients { CONFIG_RECIPIENTS_ANY_DOMAIN, CONFIG_RECIPIENTS_WHOLE_ADDRESS };

/* One bit for each mechanism in auth.mechanisms. */
enum config_mechanism {
	CONFIG_MECHANISM_PLAIN = 1,
	CONFIG_MECHANISM_LOGIN = 2,
	CONFIG_MECHANISM_SCRAM_SHA_1 = 4,
	CONFIG_MECHANISM_SCRAM_SHA_256 = 8,
	CONFIG_MECHANISM_SCRAM_SHA_256_PLUS = 16,
	CONFIG_MECHANISM_EXTERNAL = 32,
	CONFIG_MECHANISM_XOAUTH2 = 64,
	CONFIG_MECHANISM_OAUTHBEARER = 128,
};

/* Strings live in `arena`; one that is not set is NULL. Durations are in milliseconds. */
struct config {
	struct arena arena;
	const struct config_place *places; /* config_where() */
	struct span doubts;                /* one line for each value that is probably a mistake */

	const char *installation_record; /* a file; NULL: none */

	const char *data;     /* the data directory */
	uint64_t encryption;  /* enum config_encryption */
	const char *hostname; /* in greetings and Received; default: the machine's */
	uint64_t loops;       /* 0: one per core */
	uint64_t readers;     /* 0: one per core */
	uint64_t partitions;  /* when the data directory is made; a power of two is not needed */

	struct config_listens imap, imaps, pop3, pop3s, lmtp, managesieve, jmap, jmap_tls, admin,
		admin_tls, metrics;
	const char *jmap_url; /* NULL: as clients call this server */
	bool jmap_workarounds;
	struct config_push push;
	const char *admin_socket;
	const char *admin_token_file; /* NULL: admin-token in the data directory */

	struct {
		struct config_listens listen, tls;
		const char *url; /* NULL: no reverse proxy is in front of it */
		uint64_t session_ms;
		uint64_t second_factor_roles; /* 1 << AccountRole */
		uint64_t removable_factor_ms; /* 0: support removes no second factor */
	} console;

	struct {
		struct config_certificate *certificates;
		size_t certificate_count; /* 0: self-signed ones are made in the data directory */
		const char *client_ca, *client_crl;
		uint64_t min_version; /* enum config_tls_version */
	} tls;

	struct {
		bool plaintext_on_loopback;
		uint64_t mechanisms; /* bits of enum config_mechanism */
		uint64_t iterations; /* of new SCRAM verifiers */
		uint64_t min_password_length;
		bool reject_weak_passwords;
		bool notify_owner;
		uint64_t failure_delay_ms;
		uint64_t failure_delay_max_ms;
		struct config_strings administrators, masters;
	} auth;

	struct { /* accounts that other servers know; NULL: not by this one */
		const char *dovecot, *dovecot_find;
		const char *http, *http_ca;
		bool create;
		bool follow_userdb;
		uint64_t timeout_ms, fresh_ms, down_ms;
	} users;

	struct { /* server/users/ldap_options.h */
		struct config_strings servers, address_attributes;
		bool starttls, indirect_groups;
		const char *ca, *bind_dn, *password_file, *id_attribute;
		uint64_t reread_ms;
		const char *base, *filter, *name_attribute, *quota_attribute;
		const char *group_base, *group_filter;
	} ldap;

	struct { /* access tokens; NULL: it is not looked at */
		const char *url, *ca, *client, *secret_file, *keys, *keys_url;
		const char *issuer, *audience, *scope, *claim;
	} oauth;

	struct { /* the console's identity provider; without an issuer there is none */
		const char *issuer, *client, *secret_file, *ca, *scope, *claim, *name;
	} openid;

	struct {               /* what happened to people's mail */
		uint64_t days; /* 0: nothing is remembered */
		bool subjects;
	} history;

	/* storage/log/log_budget.h */
	uint64_t retained_log_percent, retained_log_bytes, retained_log_entries;

	struct { /* storage/erase/eraser.h */
		uint64_t deadline_ms, bytes_per_second;
		bool messages;
	} erasure;

	struct {
		uint64_t period_ms; /* 0: only on request */
		uint64_t bytes_per_second;
		uint64_t cpu_percent; /* 0: auto */
	} scrub;

	struct { /* storage/objects/cold_settings.h */
		struct config_store *stores;
		size_t store_count;
		const char *write; /* NULL: the only store that does not drain */
		bool read_only;
		uint64_t after_ms, keep_ms; /* keep_ms is 0 for "forever" */
		uint64_t cache_bytes, bytes_per_second, timeout_ms;
		uint64_t round_ms, min_age_ms, min_bytes;
	} cold;

	struct { /* what the server says of itself to who asks by GETMETADATA; NULL: nothing */
		const char *admin, *comment;
		const char *hostname; /* to which mail clients connect; NULL: `hostname` */
		/* Read them with config_public_port(). */
		const char *imap_port, *imaps_port, *pop3_port, *pop3s_port, *managesieve_port,
			*jmap_port;
	} about;

	struct { /* brand.h; each may be NULL */
		const char *name, *logo, *color, *help_url;
	} brand;

	struct {
		const char *socket;  /* beside `lmtp`, a path */
		uint64_t recipients; /* enum config_recipients */
		uint64_t over_quota; /* enum config_over_quota */
		struct config_strings domains;
		const char *delimiter; /* read it with mail_delimiters() */
		bool detail_folders;
		bool announces_dsn;
		const char *postmaster; /* NULL: the MTA's own postmaster */
	} delivery;

	struct { /* the services for the MTA (server/mta) */
		struct config_listens sasl, lookup, policy;
		const char *sasl_socket, *lookup_socket, *policy_socket;
		struct config_strings networks; /* network.h */
		const char *hostname;           /* NULL: about.hostname */
		const char *keys;               /* a directory; NULL: no key files are written */
	} mta;

	struct {                   /* mail that leaves */
		const char *relay; /* NULL: none does */
		uint64_t timeout_ms;
		uint64_t hour_max, day_max; /* of an account; 0: no limit */
		uint64_t domain_hour_max, domain_day_max;
		uint64_t counter_timeout_ms;
		bool limits_smtp;
		/* Only `tidemark mta rspamd` reads these three. */
		bool checks_from, enforces_dmarc;
		struct config_strings forwarders;
		const char *spf_name;               /* NULL: SPF records refer to the MX records */
		struct config_strings spf_networks; /* network.h */
		const char *dmarc_reports;          /* NULL: the domain's postmaster */
	} sending;

	struct { /* scripts for incoming mail */
		bool enabled;
		struct config_strings before, after; /* files */
		uint64_t hour_max, day_max;          /* mails of an account; 0: no limit */
		uint64_t timeout_ms;
		const char *spam_header; /* NULL: spamtest is not there */
		uint64_t spam_score;
		uint64_t redirects_max;
		uint64_t vacation_sender; /* enum config_vacation_sender */
	} sieve;

	struct {
		struct config_strings accounts;
		uint64_t seen;      /* enum config_seen */
		uint64_t with;      /* enum config_sharing */
		uint64_t anyone;    /* enum config_anyone */
		uint64_t mailboxes; /* of each account; 0: any number */
	} sharing;

	struct {
		uint64_t connections;
		uint64_t connections_per_address;
		uint64_t connections_before_login; /* of these */
		uint64_t sessions_per_account;
		uint64_t commands, traffic;    /* of an account: a second, bytes a day; 0: any */
		struct config_strings trusted; /* network.h */
		uint64_t message_bytes;
		uint64_t line_bytes; /* of an IMAP command after login */
		uint64_t idle_ms;
		uint64_t idle_notice_ms; /* 0: IDLE is silent */
		uint64_t login_ms;
	} limits;

	struct {                                /* load balancers in front of this node */
		struct config_strings networks; /* network.h */
		struct config_strings ports;    /* numbers; none: all */
		struct config_strings ingress;  /* networks of HTTP proxies that terminate TLS */
		uint64_t drain_ms;
	} proxy;

	struct {
		struct config_strings folders; /* of new ones */
		uint64_t names; /* enum name_style, of accounts that have none of their own */
		uint64_t keep_trash_ms, keep_junk_ms; /* mail in these folders; 0: for ever */
		uint64_t keep_deleted_ms;   /* what was deleted, in a folder of its own; 0: not */
		const char *deleted_folder; /* its name */
	} accounts;

	/* Of accounts without limits of their own; 0: none. */
	struct {
		uint64_t bytes, messages, mailboxes;
		uint64_t upload_bytes; /* of every account */
	} quota;

	struct {
		struct config_strings percent;     /* numbers from 1 to 100; none: no warnings */
		const char *from, *subject, *text; /* NULL: the built-in one */
	} quota_warnings;

	struct {
		const char *url; /* NULL: spam is not learned */
		const char *password_file;
		uint64_t timeout_ms;
	} rspamd;

	struct {
		bool index;
		uint64_t cache_bytes, open_files, compaction_threads; /* 0: automatic */
	} search;

	struct {
		uint64_t level; /* enum log_level */
	} log;

	struct {
		uint64_t pages_bytes, block_cache_bytes, clients_bytes; /* 0: automatic */
		uint64_t open_files;                                    /* likewise */
	} memory;

	struct {
		struct config_listens listen;
		struct config_strings sources; /* "HOST:PORT"; none: those of the token */
	} standby;

	/* The node is one of several; else (`is_there` is false) it is alone. */
	struct {
		bool is_there;
		struct config_strings etcd; /* "https://HOST:PORT" */
		const char *etcd_ca, *etcd_cert, *etcd_key;
		bool etcd_plain_http;
		struct config_strings initial_peers; /* "HOST[:PORT]" */
		const char *key;                     /* file: cluster_key.h */
		const char *bind, *advertise, *zone;
		uint64_t control_port, bulk_port, heartbeat_port;
		uint64_t min_insync, copies;
		uint64_t reads; /* enum config_reads */
		uint64_t replace_after_ms;
		uint64_t snapshot_bytes; /* per second */
	} cluster;
};

/* Is `z` one of them? */
bool config_strings_has(const struct config_strings *all, const char *z);
/* Returns true if the IP address is in one of the networks of an option such as limits.trusted. */
bool config_networks_have(const struct config_strings *networks, const char *address);

/* Reads `file` (or NULL), then the environment. Free *ret with config_free(). On ERR_BAD_INPUT,
 * `errors` has up to CONFIG_ERRORS_MAX lines: "PLACE: KEY: what is wrong; allowed: ...". */
int config_load(const char *file, struct config *ret, struct buf *errors);
/* For tests: the same from memory, without the environment; `name` stands for the file. */
int config_parse(struct span text, const char *name, struct config *ret, struct buf *errors);
/* Where the option `path` was set. */
struct config_place config_where(const struct config *c, const char *path);
/* Appends "FILE:LINE:COLUMN: " or "VARIABLE: ". `file` may be NULL. */
void config_put_place(struct buf *out, const char *file, struct config_place at);
/* Accepts an all-zero one; leaves it so. */
void config_free(struct config *c);

/* Append the commented example: every option with its documentation, type, range and default. It
 * is a valid configuration itself. */
void config_print_example(struct buf *out);

/* What is allowed and hardly meant, including `doubts`: one line for each; returns how many. */
size_t config_warn(const struct config *c, struct buf *lines);

/* A reload (SIGHUP) may change only some options. Append one line for each option that differs
 * between the two and takes effect only after a restart; returns how many. */
size_t config_reload_check(const struct config *now, const struct config *next, struct buf *lines);

/* What takes effect only after a restart is in `next` as it is in `now`, which has to live as
 * long. */
void config_keep_started(const struct config *now, struct config *next);

/* `lmtp.listen=["127.0.0.1:24"]` and so on, one line per option. Scripts read it. */
void config_print(const struct config *c, struct buf *out);

#endif
