/* server_private.h: what the parts of server.c know of each other. Thread: main, if nothing else is
 * said. */
#ifndef SERVER_MAIN_SERVER_PRIVATE_H
#define SERVER_MAIN_SERVER_PRIVATE_H

#include "replication/node.h"
#include "server/auth/auth.h"
#include "server/config/config.h"
#include "server/front/audit_backlog.h"
#include "server/main/server.h"
#include "server/net/tls.h"
#include "storage/backup/data_copy.h"
#include "storage/base/notice.h"
#include "storage/change/sharing.h"

#include <jansson.h>
#include <stdatomic.h>
#include <stdint.h>

enum { LISTENERS_MAX = 64, ADMINS_MAX = 8, FILE_NAME_MAX_BYTES = 4096 };

/* A configuration that a reload has read. Sessions use the newest one, and may still look at those
 * before it, so all live as long as the server. */
struct reloaded {
	struct config config;
	struct sharing_rules sharing;
	struct reloaded *before;
};

struct server {
	struct config config; /* of the start */
	struct sharing_rules sharing;
	struct reloaded *reloaded;
	struct node_cluster_options cluster; /* if config.cluster.is_there */
	struct server_options options;
	struct metrics *metrics;
	struct cluster_metrics *cluster_metrics;
	struct account_metrics *account_metrics;
	struct queue_metrics *queue_metrics;
	struct reach *reach;
	struct activity *activity;
	struct limited *limited;
	struct meters *meters;
	struct memory_budget *memory;
	struct workpool *jmap_parsers;
	struct object_stores *objects;
	struct cold_check *cold_check;
	struct node *node;
	struct loop **loops;
	unsigned loop_count;
	struct front **fronts;
	struct sweep *sweeps[10];
	struct sweep *erase_sweep, *name_sweep;
	struct net *net;
	struct users *users; /* NULL: this server alone knows its accounts */
	struct sieve *sieve; /* NULL: mail is not filtered */
	struct script_files *script_files;
	struct relay *relay;             /* NULL: nothing is sent */
	struct spam_learner *learner;    /* NULL: spam is not learned */
	struct push_sender *push_sender; /* NULL: web push is off */
	struct pusher **pushers;         /* likewise; one for each loop */
	struct auth *auth;
	struct tls *tls;
	struct {
		uint64_t tried, polled;     /* their stamps at the last load and the last poll */
		unsigned polls_until_retry; /* 0: the last load has succeeded */
	} tls_files;
	struct tls_hosts *tls_hosts;
	struct domain_keys *domain_keys;
	uint8_t cluster_key[SEAL_KEY_BYTES]; /* the one that seals now, for session tickets */
	struct imap_service *imap;
	struct lmtp *lmtp;
	struct mta *mta;
	struct managesieve *managesieve; /* NULL: it is off */
	struct pop3 *pop3;               /* likewise */
	struct jmap *jmap;               /* likewise */
	struct listener *listeners[LISTENERS_MAX];
	unsigned listener_count;
	struct {
		char address[64];
		uint16_t port; /* 0: there is none */
		bool has_tls;
	} first_imap; /* listener */
	struct data_copy *copy;
	struct backup_coverage *backup_coverage;
	struct eraser *eraser;
	struct clock_watch *clock_watch;
	struct admin *secure_admin;   /* over TLS; NULL: it is off */
	struct admin *secure_console; /* likewise */
	struct main_site *site;
	struct console *console;
	struct summary_cache *summaries;
	struct admin *admins[ADMINS_MAX];
	unsigned admin_count;
	struct audit_backlog audits;
	const char *new_folders[NEW_FOLDERS_MAX + 1];
	/* Files. */
	char admin_token[FILE_NAME_MAX_BYTES], admin_tokens[FILE_NAME_MAX_BYTES];
	char admin_socket[FILE_NAME_MAX_BYTES];
	bool started;
	_Atomic bool ready;
	_Atomic bool leaving;               /* load balancers are told to send nobody any more */
	_Atomic unsigned undelivered_stops; /* messages of server_stop.c */
	_Atomic bool refused;               /* by the cluster */
	_Atomic uint64_t keys; /* the generation that seals, times 16, and how many are live */
};

/* Between two looks at what is waited for. */
void server_nap(void);

/* ---- server_ports.c ---- */

/* Returns 0 or an error, which it has logged. */
int server_open_ports(struct server *s);
/* Why a port could not be opened, in the words of who has to do something about it. */
void server_log_not_listening(const char *service, const char *address, uint16_t port, int rc);

/* ---- server_admin.c ---- */

/* Adds the first IMAP listener to a report, for the commands that tools print. Returns `report`. */
json_t *server_add_imap(const struct server *s, json_t *report);
/* Creates the state of the web console, which other nodes use even if it has no listener here. */
int server_make_console(struct server *s);
/* Open the admin ports, those of the metrics and the socket. The loops run. 0 or an error, which
 * the log has. */
int server_open_admins(struct server *s);
/* Reloads the certificate of the ports that use TLS. */
void server_renew_admin(struct server *s, const struct config *now);

/* ---- server_reload.c ---- */

struct auth_options server_auth_options(const struct server *s, const struct config *c);
/* Logs the values that are valid, but probably mistakes. */
void server_log_doubts(const struct config *c);
void server_free_reloaded(struct server *s);

/* ---- server_certificates.c ---- */

/* Loads or replaces the certificates. Returns 0 or an error, which it has logged. */
int server_load_tls(struct server *s, const struct config *c);
/* Call with the certificates of the configuration, or self-signed ones in the data directory. */
int server_with_tls(const struct config *c, int (*fn)(void *data, const struct tls_config *t),
		    void *data);

/* ---- server_keys.c ---- */

/* Returns 0 or ERR_IO. */
int server_open_keys(struct server *s);

/* ---- server_users.c ---- */

/* 0 or an error, which the log has. */
int server_open_users(struct server *s);

/* ---- server_sieve.c ---- */

/* 0 or an error, which the log has. */
int server_open_sieve(struct server *s);
int server_open_relay(struct server *s);
/* Those that `c` names; `why` has what is wrong with them. */
int server_read_scripts(struct server *s, const struct config *c, struct buf *why);

/* ---- server_agreement.c ---- */

/* Publishes the digests of the options, and whether this node has Sieve. Before the node starts. */
void server_publish_options(struct server *s);
/* Implements lmtp_filters.peer_has_sieve. Thread: any. */
bool server_peer_has_sieve(void *server, bool or_unheard);

/* ---- server_notices.c ---- */

/* Returns 0 or an error, which it has logged. */
int server_open_learner(struct server *s);
/* Likewise. */
int server_open_push(struct server *s);
/* After the loops have ended, and before they are destroyed. */
void server_close_push(struct server *s);
/* Implements node_options.noticed. */
void server_on_notice(void *server, struct loop *l, const struct notice *n);

/* ---- server_cold.c; thread: any that may block ---- */

/* Implement admin_options.cold_report and cold_check, and node_options.answer_cold. */
json_t *server_cold_report(void *server);
json_t *server_cold_check(void *server, bool reads);
char *server_answer_cold(void *server, int kind);
/* Gives the packer its hooks. Thread: main, before the start. */
void server_serve_packer(struct server *s);

/* ---- server_stop.c ---- */

/* Refuses new admin changes, and waits a limited time for the others and their audit entries. */
void server_finish_changes(struct server *s);
/* Say good-bye to all clients, if the server has started, and end the loops. */
void server_stop_threads(struct server *s);

#endif
