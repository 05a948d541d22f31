#include "server/config/option.h"

#include "server/config/option_flaw.h"
#include "storage/base/limits.h"
#include "storage/base/name_style.h"
#include "storage/base/resolve.h"

static const char *const reads_choices[] = { "lease", "strict", NULL };
static const char *const encryption_choices[] = { "none", "required", "external", NULL };
static const char *const tls_choices[] = { "1.2", "1.3", NULL };
static const char *const level_choices[] = { "debug", "info", "warn", "error", NULL };
static const char *const recipient_choices[] = { "any-domain", "whole-address", NULL };
static const char *const over_quota_choices[] = { "refuse", "defer", NULL };
static const char *const sharing_choices[] = { "everybody", "domain", "nobody", NULL };
static const char *const anyone_choices[] = { "everybody", "public", NULL };
static const char *const vacation_choices[] = { "empty", "account", NULL };
static const char *const seen_choices[] = { "own", "common", NULL };
static const char *const mechanism_choices[] = {
	"PLAIN",   "LOGIN",       "SCRAM-SHA-1", "SCRAM-SHA-256", "SCRAM-SHA-256-PLUS", "EXTERNAL",
	"XOAUTH2", "OAUTHBEARER", NULL
};

enum { UNIX_PATH_BYTES = 107, URL_BYTES = 2000 };
#define WARNING_ALLOWED "a text that may contain {account}, {percent}, {used} and {limit}"
#define SERVICE_ALLOWED "https://.., or http:// to this machine (127.0.0.1, [::1], localhost)"

#define AT(field) offsetof(struct config, field)

/* In the order of the example; the options of one group stand together. */
const struct option options[] = {
	{ "data", OPTION_STRING, AT(data), .example = "/var/lib/tidemark", .required = true,
	  .doc = "The data directory of this node. Created if it does not exist." },
	{ "hostname", OPTION_STRING, AT(hostname), .example = "mail.example.org",
	  .doc = "The host name in greetings and in the Received header of delivered mail. "
		 "Defaults to the machine's host name." },
	{ "loops", OPTION_NUMBER, AT(loops), .max = 1024, .preset = "0",
	  .doc = "Number of event loops: threads that serve connections and own partitions. 0 "
		 "means one per core that the CPU affinity and the cgroup's quota allow." },
	{ "readers", OPTION_NUMBER, AT(readers), .max = 1024, .preset = "0",
	  .doc = "Number of threads for reads that need the disk or take long; SEARCH gets four "
		 "times as many. 0 means one per allowed core." },
	{ "partitions", OPTION_NUMBER, AT(partitions), .min = 1, .max = UINT16_MAX - 1,
	  .preset = "256",
	  .doc = "Number of partitions that the accounts are distributed over. Only used when the "
		 "data directory is created; it cannot be changed later." },
	{ "encryption", OPTION_CHOICE, AT(encryption), .choices = encryption_choices,
	  .preset = "none",
	  .doc = "required: the node starts only if its data directory is on dm-crypt (LUKS) or "
		 "encrypted with fscrypt. external: you assert that the storage encrypts by "
		 "itself, like a cloud volume or ZFS. none: the node starts on any disk." },
	{ "imap.listen", OPTION_LISTENS, AT(imap), .max = CONFIG_LIST_MAX, .preset = "\"*:143\"",
	  .doc = "Addresses to listen on for IMAP with STARTTLS." },
	{ "imaps.listen", OPTION_LISTENS, AT(imaps), .max = CONFIG_LIST_MAX, .preset = "\"*:993\"",
	  .doc = "Addresses to listen on for IMAP over implicit TLS." },
	{ "pop3.listen", OPTION_LISTENS, AT(pop3), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .doc = "Addresses to listen on for POP3 with STLS, usually \"*:110\". POP3 is off unless "
		 "pop3.listen or pop3s.listen is set." },
	{ "pop3s.listen", OPTION_LISTENS, AT(pop3s), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .doc = "Addresses to listen on for POP3 over implicit TLS, usually \"*:995\"." },
	{ "lmtp.listen", OPTION_LISTENS, AT(lmtp), .max = CONFIG_LIST_MAX, .preset = "127.0.0.1:24",
	  .doc = "Addresses to listen on for mail delivery by LMTP. There is no authentication: "
		 "make sure that only your mail servers can reach them." },
	{ "lmtp.socket", OPTION_STRING, AT(delivery.socket), .prefix = "/",
	  .example = "/run/tidemarkd/lmtp.sock",
	  .doc = "Path of a Unix socket for LMTP, for an MTA on this machine. Any local process "
		 "that can access the socket's directory can connect." },
	{ "lmtp.recipients", OPTION_CHOICE, AT(delivery.recipients), .choices = recipient_choices,
	  .preset = "any-domain",
	  .doc = "How recipients are matched to accounts. any-domain: mail for joe@example.org "
		 "goes to the account joe@example.org if it exists, else to the account joe, "
		 "and joe can log in by either name. whole-address: to the account "
		 "joe@example.org only." },
	{ "lmtp.domains", OPTION_STRINGS, AT(delivery.domains), .max = CONFIG_LIST_MAX,
	  .preset = "[]",
	  .doc = "With lmtp.recipients any-domain: the domains whose mail is delivered to accounts "
		 "without a domain in their names, which can also log in with that address. An "
		 "empty list means every domain. In both modes, mta.lookup confirms only the "
		 "listed "
		 "domains and those added with `tidemark domain`." },
	{ "lmtp.over-quota", OPTION_CHOICE, AT(delivery.over_quota), .choices = over_quota_choices,
	  .preset = "refuse", .reloadable = true,
	  .doc = "What to do with mail for an account that is over quota. refuse: reject it "
		 "permanently (552 5.2.2), so that the sender gets a bounce. defer: reject it "
		 "temporarily (452 4.2.2), so that the mail server tries again for some days." },
	{ "lmtp.delimiter", OPTION_STRING, AT(delivery.delimiter), .max = 5, .preset = "\"+\"",
	  .flaw = option_delimiter_flaw,
	  .allowed = "one or more of the characters +-_=. or the word none",
	  .doc = "The recipient delimiter, which separates the user from the detail in an address "
		 "such as joe+lists@example.org. If you give several characters, the first one "
		 "that occurs in an address applies. Sieve's subaddress extension uses the same "
		 "delimiter. Use the same value on all nodes." },
	{ "lmtp.detail-folders", OPTION_BOOL, AT(delivery.detail_folders), .preset = "true",
	  .reloadable = true,
	  .doc = "Whether mail for joe+lists@example.org is filed into joe's folder lists, if that "
		 "folder exists. Any sender can then put mail into Sent or Drafts, so newly "
		 "generated configurations disable this option." },
	{ "lmtp.announce-dsn", OPTION_BOOL, AT(delivery.announces_dsn), .preset = "false",
	  .reloadable = true,
	  .doc = "Announce the DSN extension. Postfix passes the original recipient (ORCPT) "
		 "to Sieve only if it is announced. The MTA still reports failed deliveries, but "
		 "neither the MTA nor Tidemark then reports successful ones. Newly generated "
		 "configurations enable this option." },
	{ "mta.sasl", OPTION_LISTENS, AT(mta.sasl), .max = 8, .preset = "[]",
	  .doc = "Addresses on which the MTA can authenticate users who submit mail, with "
		 "Dovecot's auth client protocol. Usually 127.0.0.1:7151." },
	{ "mta.lookup", OPTION_LISTENS, AT(mta.lookup), .max = 8, .preset = "[]",
	  .doc = "Addresses on which the MTA can look up domains, mailboxes, aliases and senders, "
		 "with Postfix's socketmap protocol. Usually 127.0.0.1:7152." },
	{ "mta.policy", OPTION_LISTENS, AT(mta.policy), .max = 8, .preset = "[]",
	  .doc = "Addresses on which the MTA can check a recipient's quota and a user's sender "
		 "address, with Postfix's policy delegation protocol. Usually 127.0.0.1:7153." },
	{ "mta.sasl-socket", OPTION_STRING, AT(mta.sasl_socket), .max = UNIX_PATH_BYTES,
	  .example = "/run/tidemark-mta/sasl", .flaw = option_path_flaw,
	  .allowed = "the path of a Unix socket",
	  .doc = "Like mta.sasl, but a Unix socket. Any local process that can access the "
		 "socket's directory can connect." },
	{ "mta.lookup-socket", OPTION_STRING, AT(mta.lookup_socket), .max = UNIX_PATH_BYTES,
	  .example = "/run/tidemark-mta/lookup", .flaw = option_path_flaw,
	  .allowed = "the path of a Unix socket", .doc = "Like mta.lookup, but a Unix socket." },
	{ "mta.policy-socket", OPTION_STRING, AT(mta.policy_socket), .max = UNIX_PATH_BYTES,
	  .example = "/run/tidemark-mta/policy", .flaw = option_path_flaw,
	  .allowed = "the path of a Unix socket", .doc = "Like mta.policy, but a Unix socket." },
	{ "mta.networks", OPTION_NETWORKS, AT(mta.networks), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .reloadable = true,
	  .doc = "Networks of MTAs on other machines. Only this machine and these networks may "
		 "connect to mta.sasl, mta.lookup and mta.policy. These protocols have no "
		 "encryption and carry passwords, so list only private networks." },
	{ "mta.hostname", OPTION_STRING, AT(mta.hostname), .max = 253,
	  .characters = LETTERS_AND_DIGITS "-.", .example = "smtp.example.org", .reloadable = true,
	  .doc = "The public host name of the MTA, for Thunderbird's autoconfig file and `tidemark "
		 "domain dns`. Defaults to about.hostname." },
	{ "sending.relay", OPTION_STRING, AT(sending.relay), .max = URL_BYTES,
	  .example = "smtp://127.0.0.1:25", .flaw = option_relay_flaw,
	  .allowed = "smtp://HOST[:PORT]",
	  .doc = "The SMTP server (relay) for outgoing mail: messages that users send by JMAP, "
		 "Sieve redirects and vacation replies. The relay must accept mail from this "
		 "machine without authentication. If no relay is set, JMAP does not offer sending, "
		 "and Sieve scripts that send mail are rejected. The older name of this option, "
		 "sieve.relay, also works." },
	{ "sending.timeout", OPTION_DURATION, AT(sending.timeout_ms), .min = 100, .max = 240000,
	  .preset = "50s",
	  .doc = "Timeout for submitting one message to the relay. A reverse proxy in front of "
		 "JMAP needs a longer timeout than this." },
	{ "sending.mails-per-hour", OPTION_NUMBER, AT(sending.hour_max), .max = 1000000,
	  .preset = "500", .reloadable = true,
	  .doc = "Maximum number of messages that one account may send by JMAP per hour, across "
		 "all nodes. Each recipient counts as one message. 0 means no limit. Sieve scripts "
		 "have a separate limit, sieve.mails-per-hour." },
	{ "sending.mails-per-day", OPTION_NUMBER, AT(sending.day_max), .max = 10000000,
	  .preset = "3000", .reloadable = true,
	  .doc = "Like sending.mails-per-hour, but per 24 hours." },
	{ "sieve.enabled", OPTION_BOOL, AT(sieve.enabled), .preset = "false",
	  .doc = "Filter incoming mail with Sieve scripts: the global scripts in sieve.before and "
		 "sieve.after, and the account's active script. Requires the package "
		 "dovecot-sieve." },
	{ "sieve.before", OPTION_STRINGS, AT(sieve.before), .max = CONFIG_LIST_MAX, .prefix = "/",
	  .has_blanks = true, .preset = "[]", .reloadable = true,
	  .doc = "Files with global scripts that run for every message, in this order, before the "
		 "account's script. If a script files, discards or rejects a message, later "
		 "scripts do not run." },
	{ "sieve.after", OPTION_STRINGS, AT(sieve.after), .max = CONFIG_LIST_MAX, .prefix = "/",
	  .has_blanks = true, .preset = "[]", .reloadable = true,
	  .doc = "Files with global scripts that run after the account's script, for messages that "
		 "would still be kept in INBOX." },
	{ "sieve.mails-per-hour", OPTION_NUMBER, AT(sieve.hour_max), .max = 1000000,
	  .preset = "500",
	  .doc = "Maximum number of messages that the Sieve scripts of one account may send per "
		 "hour, across all nodes: redirects, replies and notifications. Each recipient "
		 "counts as one message. Over the limit, redirected messages stay in INBOX, and "
		 "replies and notifications are not sent. 0 means no limit. Redirects by global "
		 "scripts are not counted." },
	{ "sieve.mails-per-day", OPTION_NUMBER, AT(sieve.day_max), .max = 10000000,
	  .preset = "3000", .doc = "Like sieve.mails-per-hour, but per 24 hours." },
	{ "sieve.timeout", OPTION_DURATION, AT(sieve.timeout_ms), .min = 100, .max = 60000,
	  .preset = "10s",
	  .doc = "CPU time that Sieve scripts may use for one message. Scripts that take longer "
		 "are stopped, and the message is delivered to INBOX. An account that uses three "
		 "times this amount within a few minutes is temporarily limited to half a second "
		 "per message." },
	{ "sieve.spam-header", OPTION_STRING, AT(sieve.spam_header), .max = 100,
	  .example = "X-Spam-Score", .flaw = option_field_flaw,
	  .allowed = "the name of a header field",
	  .doc = "The header field in which your spam filter reports a message's spam score: a "
		 "number or, if the field's name contains \"Level\", a row of stars. Setting this "
		 "option enables the Sieve test spamtest (RFC 5235)." },
	{ "sieve.spam-score", OPTION_NUMBER, AT(sieve.spam_score), .min = 1, .max = 1000,
	  .preset = "15",
	  .doc = "The score, or number of stars, that means certain spam. spamtest maps this score "
		 "to 10." },
	{ "sieve.vacation-sender", OPTION_CHOICE, AT(sieve.vacation_sender),
	  .choices = vacation_choices, .preset = "empty", .reloadable = true,
	  .doc = "The envelope sender of vacation replies. empty: <>, which prevents mail loops. "
		 "account: the account's address, for relays and recipients that refuse mail "
		 "from <>; the account then receives the bounces." },
	{ "managesieve.listen", OPTION_LISTENS, AT(managesieve), .max = CONFIG_LIST_MAX,
	  .preset = "[]",
	  .doc = "Addresses to listen on for ManageSieve with STARTTLS, which lets users edit "
		 "their Sieve scripts. The usual port is 4190." },
	{ "jmap.tls", OPTION_LISTENS, AT(jmap_tls), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .doc = "Addresses to listen on for JMAP over HTTPS, usually \"*:443\". JMAP is off "
		 "unless "
		 "jmap.tls or jmap.listen is set." },
	{ "jmap.listen", OPTION_LISTENS, AT(jmap), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .doc = "Addresses to listen on for JMAP over plain HTTP, such as \"127.0.0.1:8080\", for "
		 "a reverse proxy that terminates TLS. The proxy must send X-Forwarded-For and "
		 "X-Forwarded-Proto. These headers are trusted only from this machine and from "
		 "limits.trusted." },
	{ "jmap.url", OPTION_STRING, AT(jmap_url), .max = URL_BYTES, .flaw = option_site_flaw,
	  .allowed = "https://HOST[:PORT]", .example = "https://mail.example.org",
	  .reloadable = true,
	  .doc = "The base URL at which clients reach JMAP. Defaults to the host name in each "
		 "client's request." },
	{ "jmap.client-workarounds", OPTION_BOOL, AT(jmap_workarounds), .preset = "false",
	  .reloadable = true,
	  .doc = "Deviate from the JMAP RFCs as far as the clients aerc and Twake Mail need it. "
		 "Uploads are then answered with HTTP status 200 instead of 201, and a few "
		 "nonstandard property names are accepted. Newly generated configurations enable "
		 "this option." },
	{ "push.enabled", OPTION_BOOL, AT(push.enabled), .preset = "false",
	  .doc = "Let JMAP clients register a URL to which changes are sent (web push). The node "
		 "then opens HTTPS connections to push services. Set it on all nodes, including "
		 "those that do not serve JMAP. Newly generated configurations with JMAP enable "
		 "this option." },
	{ "push.contact", OPTION_STRING, AT(push.contact), .max = 255, .flaw = option_contact_flaw,
	  .example = "mailto:postmaster@example.org",
	  .allowed = "mailto:ADDRESS or https://HOST/PATH", .reloadable = true,
	  .doc = "How the operators of push services can contact you. Defaults to the postmaster "
		 "at about.hostname." },
	{ "push.allow", OPTION_NETWORKS, AT(push.allow), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .reloadable = true,
	  .doc = "Networks that push messages may be sent to in addition to public addresses. "
		 "Every user can make the server send HTTPS requests to all ports in them." },
	{ "push.deny", OPTION_NETWORKS, AT(push.deny), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .reloadable = true,
	  .doc = "Networks that push messages are never sent to, even if they are public or in "
		 "push.allow. List your own public networks here." },
	{ "push.ca", OPTION_STRING, AT(push.ca), .example = "/etc/tidemark/push-ca.pem",
	  .reloadable = true,
	  .doc = "A file with the CA certificates for push services, in PEM. Replaces the "
		 "system's." },
	{ "push.key-version", OPTION_NUMBER, AT(push.key_version), .min = 1, .max = 1000000,
	  .preset = "1", .reloadable = true,
	  .doc = "Increase this number on all nodes to replace the cluster's VAPID key. That ends "
		 "all push subscriptions, and clients have to subscribe again." },
	{ "push.resume-restored", OPTION_BOOL, AT(push.resume_restored), .preset = "false",
	  .reloadable = true,
	  .doc = "Send push messages to the subscriptions in data that was restored from a backup. "
		 "Enable it only if the restored server replaces the original, never in a clone." },
	{ "about.admin", OPTION_STRING, AT(about.admin), .max = 1000, .flaw = option_uri_flaw,
	  .example = "mailto:postmaster@example.org", .allowed = "a URI such as mailto:NAME",
	  .reloadable = true,
	  .doc = "URI for contacting the administrator, for mail clients that ask for it (METADATA "
		 "server entry /shared/admin)." },
	{ "about.comment", OPTION_STRING, AT(about.comment), .max = 1000,
	  .example = "Mail of Example Inc.", .reloadable = true,
	  .doc = "Comment on this server, for mail clients (METADATA server entry "
		 "/shared/comment)." },
	{ "about.hostname", OPTION_STRING, AT(about.hostname), .max = 253,
	  .characters = LETTERS_AND_DIGITS "-.", .example = "mail.example.org", .reloadable = true,
	  .doc = "The host name to which mail clients connect, for Thunderbird's autoconfig file "
		 "and `tidemark domain dns`. Defaults to the option hostname." },
	{ "sharing.accounts", OPTION_STRINGS, AT(sharing.accounts), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true,
	  .doc = "Accounts with public mailboxes, in lower case. Their mailboxes are listed below "
		 "Shared/ACCOUNT instead of Other Users/ACCOUNT. Access is controlled by the "
		 "rights (ACL) of each mailbox." },
	{ "sharing.with", OPTION_CHOICE, AT(sharing.with), .choices = sharing_choices,
	  .preset = "everybody", .reloadable = true,
	  .doc = "Limits whom users may share their mailboxes with. 'everybody': all accounts and "
		 "groups. 'domain': groups, and accounts in the user's own domain (the part of the "
		 "name after the @). 'nobody': sharing is off, and mailboxes that are already "
		 "shared are hidden. Accounts in sharing.accounts may share with all accounts "
		 "unless sharing is off." },
	{ "sharing.anyone", OPTION_CHOICE, AT(sharing.anyone), .choices = anyone_choices,
	  .preset = "public", .reloadable = true,
	  .doc = "Which accounts may share mailboxes with `anyone`, which adds the mailboxes to "
		 "every user's folder list. 'public': only accounts in sharing.accounts. "
		 "'everybody': all accounts. Mailboxes that are already shared stay shared." },
	{ "sharing.mailboxes", OPTION_NUMBER, AT(sharing.mailboxes), .max = 1000000,
	  .preset = "1000", .reloadable = true,
	  .doc = "Maximum number of mailboxes that an account may share, unless it is in "
		 "sharing.accounts. 0 means no limit." },
	{ "sharing.seen", OPTION_CHOICE, AT(sharing.seen), .choices = seen_choices, .preset = "own",
	  .reloadable = true,
	  .doc = "How the \\Seen flag works in mailboxes that are shared from now on. 'own': each "
		 "user has a private \\Seen flag and unread count. 'common': a message that one "
		 "user has read is marked as read for all users. The owner of a mailbox can "
		 "override this setting (METADATA entry /shared/vendor/tidemark/seen)." },
	{ "history.days", OPTION_NUMBER, AT(history.days), .max = 3650, .preset = "30",
	  .reloadable = true,
	  .doc = "How long the account history is kept (tidemark trace). The history records which "
		 "messages arrived or were copied, moved, flagged, deleted, discarded or rejected, "
		 "and by whom. If an account's history exceeds 5 MB, its oldest events are removed "
		 "early. 0 turns the history off and removes existing events within an hour. Use "
		 "the same value on all nodes." },
	{ "history.subjects", OPTION_BOOL, AT(history.subjects), .preset = "true",
	  .reloadable = true,
	  .doc = "Whether the account history also records subjects. Without subjects, messages "
		 "can be found by Message-ID, sender, folder and time." },
	{ "erasure.deadline", OPTION_DURATION, AT(erasure.deadline_ms),
	  .max = UINT64_C(3650) * 86400000, .preset = "30d", .reloadable = true,
	  .doc = "Time after which a deleted account is in no file of this node and in no new "
		 "backup. The node starts to rewrite its files after half of this time. At least "
		 "1d; with 0, only `tidemark account erase` erases data. Use the same value on all "
		 "nodes." },
	{ "erasure.messages", OPTION_BOOL, AT(erasure.messages), .preset = "false",
	  .reloadable = true,
	  .doc = "Whether erasure.deadline also applies to expunged messages. If true, the node "
		 "rewrites its files about four times per deadline, and keeps the account history "
		 "for at most a quarter of the deadline. Use the same value on all nodes." },
	{ "erasure.rate", OPTION_SIZE, AT(erasure.bytes_per_second), .min = 1024,
	  .max = (uint64_t)1 << 40, .preset = "32M", .reloadable = true,
	  .doc = "Average number of bytes per second that an erasure pass writes." },
	{ "scrub.period", OPTION_DURATION, AT(scrub.period_ms),
	  .max = (uint64_t)3650 * 24 * 3600 * 1000, .preset = "14d", .reloadable = true,
	  .doc = "Time within which the node reads and verifies all its data in the background "
		 "(tidemark scrub). 0 turns the background verification off. Damage that a read or "
		 "`tidemark scrub --now` finds is still repaired." },
	{ "scrub.bandwidth", OPTION_SIZE, AT(scrub.bytes_per_second), .min = 64 * 1024,
	  .max = (uint64_t)1 << 40, .preset = "64M", .reloadable = true,
	  .doc = "Maximum number of bytes per second that the background verification reads. It "
		 "reads more slowly if that is enough for scrub.period." },
	{ "scrub.cpu-percent", OPTION_NUMBER, AT(scrub.cpu_percent), .min = 1, .max = 100,
	  .preset = "5", .reloadable = true,
	  .doc = "Maximum share of one core that the background verification uses." },
	{ "cold.stores", OPTION_STORES, AT(cold.stores), .reloadable = true,
	  .example = "{main: {url: \"https://s3.example.org/mail\", credentials: "
		     "/etc/tidemark/main.s3}}",
	  .doc = "Object stores for the bodies of old messages, by name. A store's name must never "
		 "change. `url` is https://HOST/BUCKET, or file:/DIRECTORY for a directory that "
		 "all "
		 "nodes share and that contains a file named tidemark-store. S3 needs "
		 "`credentials`, a file with the access key, the secret key and optionally a line "
		 "`proxy = http://HOST:PORT`. `region` defaults "
		 "to us-east-1, and `ca` replaces the system's certificate authorities. `drain: "
		 "true` moves all mail out of the store. Use the same stores on all nodes." },
	{ "cold.write", OPTION_STRING, AT(cold.write), .example = "main", .reloadable = true,
	  .doc = "The store that receives new packs. By default, the only store that does not "
		 "drain." },
	{ "cold.after", OPTION_DURATION, AT(cold.after_ms), .max = UINT64_C(36500) * 86400000,
	  .preset = "90d", .reloadable = true,
	  .doc = "Age of a message, by its INTERNALDATE, after which its body moves to the "
		 "store." },
	{ "cold.keep", OPTION_DURATION, AT(cold.keep_ms), .min = 86400000,
	  .max = UINT64_C(3650) * 86400000, .zero_word = "forever", .preset = "30d",
	  .reloadable = true,
	  .doc = "Time for which a pack stays in the store after its last message was deleted, in "
		 "whole days. A backup remains fully readable for three days less." },
	{ "cold.read-only", OPTION_BOOL, AT(cold.read_only), .preset = "false", .reloadable = true,
	  .doc = "Whether this node only reads the stores, and neither writes nor deletes packs. "
		 "Set it on a copy of a cluster that runs alongside the original." },
	{ "cold.cache", OPTION_SIZE, AT(cold.cache_bytes), .max = (uint64_t)1 << 40,
	  .preset = "512M", .reloadable = true,
	  .doc = "Maximum memory for bodies that were read from a store. 0 turns the cache off." },
	{ "cold.bandwidth", OPTION_SIZE, AT(cold.bytes_per_second), .max = (uint64_t)1 << 40,
	  .preset = "64M", .reloadable = true,
	  .doc = "Maximum number of bytes per second that this node transfers to and from the "
		 "stores "
		 "in the background. Clients' reads are not limited. 0 means no limit." },
	{ "cold.timeout", OPTION_DURATION, AT(cold.timeout_ms), .min = 100, .max = 300000,
	  .preset = "10s", .reloadable = true,
	  .doc = "Time for which a client waits for a store before it gets NO [UNAVAILABLE]." },
	{ "cold.test.round", OPTION_DURATION, AT(cold.round_ms), .min = 10, .max = 86400000,
	  .preset = "1d", .reloadable = true,
	  .doc = "For tests only: the time between two daily rounds of packing and deletion. Each "
		 "day of cold.keep then lasts one round." },
	{ "cold.test.min-age", OPTION_DURATION, AT(cold.min_age_ms), .max = 86400000,
	  .preset = "1d", .reloadable = true,
	  .doc = "For tests only: the time since its arrival before which no body is packed." },
	{ "cold.test.min-size", OPTION_SIZE, AT(cold.min_bytes), .max = (uint64_t)1 << 30,
	  .preset = "4K", .reloadable = true,
	  .doc = "For tests only: a message is packed if it exceeds its header by this size." },
	{ "admin.listen", OPTION_LISTENS, AT(admin), .max = 1, .preset = "127.0.0.1:1080",
	  .doc = "Address of the admin port: health checks, metrics and account management over "
		 "HTTP. Health checks and metrics need no authentication. Other requests must come "
		 "from root or this server's user on this machine, or carry the token in the data "
		 "directory (admin-token). There is no TLS: keep this port on loopback." },
	{ "admin.tls", OPTION_LISTENS, AT(admin_tls), .max = 1, .preset = "[]",
	  .doc = "Address of the admin port over TLS, for programs on other machines, such as a "
		 "control panel. Every request needs a token (tidemark token). The port uses the "
		 "first certificate in tls.certificates." },
	{ "admin.metrics", OPTION_LISTENS, AT(metrics), .max = 1, .preset = "[]",
	  .doc = "Address of a second HTTP port with health and metrics only, for monitoring from "
		 "other machines." },
	{ "admin.socket", OPTION_STRING, AT(admin_socket), .example = "/run/tidemarkd/admin.sock",
	  .doc = "The admin port as a Unix socket, for root and this server's user. Under systemd "
		 "it defaults to admin.sock in the service's runtime directory." },
	{ "console.listen", OPTION_LISTENS, AT(console.listen), .max = 1, .preset = "[]",
	  .doc = "Address of the web console over plain HTTP, for browsers and reverse proxies on "
		 "this machine. It must be a loopback address, such as 127.0.0.1:1081." },
	{ "console.tls", OPTION_LISTENS, AT(console.tls), .max = 1, .preset = "[]",
	  .doc = "Address of the web console over HTTPS. The port uses the first certificate in "
		 "tls.certificates." },
	{ "console.url", OPTION_STRING, AT(console.url), .max = URL_BYTES, .flaw = option_site_flaw,
	  .allowed = "https://HOST[:PORT]", .example = "https://console.example.org",
	  .reloadable = true,
	  .doc = "The URL of a reverse proxy in front of the web console. The proxy must send "
		 "X-Forwarded-For and X-Forwarded-Proto. These headers are trusted only from this "
		 "machine and from limits.trusted." },
	{ "console.session-time", OPTION_DURATION, AT(console.session_ms), .min = 1000,
	  .max = UINT64_C(30) * 86400000, .preset = "8h", .reloadable = true,
	  .doc = "Time after which a user of the web console must sign in again." },
	{ "tls.certificates", OPTION_CERTIFICATES, 0, .max = CONFIG_LIST_MAX, .preset = "[]",
	  .reloadable = true,
	  .doc = "Server certificates (the leaf first, then its chain) and their private keys, in "
		 "PEM. The certificate is selected by the name that the client asks for (SNI), "
		 "else it is the first. Without any, a self-signed certificate is created in the "
		 "data directory, for testing only." },
	{ "tls.client-ca", OPTION_STRING, AT(tls.client_ca), .example = "/etc/tidemark/clients.pem",
	  .reloadable = true,
	  .doc = "CA certificates for client certificates, in PEM. If set, clients are asked for a "
		 "certificate and can log in with it (SASL EXTERNAL)." },
	{ "tls.client-crl", OPTION_STRING, AT(tls.client_crl),
	  .example = "/etc/tidemark/clients.crl", .reloadable = true,
	  .doc = "Certificate revocation lists (CRL) of all these CAs, in PEM. When the list of a "
		 "CA has expired, all client certificates of that CA are refused." },
	{ "tls.min-version", OPTION_CHOICE, AT(tls.min_version), .choices = tls_choices,
	  .preset = "1.2", .reloadable = true, .doc = "The lowest TLS version that is accepted." },
	{ "auth.mechanisms", OPTION_SET, AT(auth.mechanisms), .choices = mechanism_choices,
	  .preset = "[PLAIN, LOGIN, SCRAM-SHA-1, SCRAM-SHA-256, SCRAM-SHA-256-PLUS, EXTERNAL, "
		    "XOAUTH2, OAUTHBEARER]",
	  .reloadable = true,
	  .doc = "The SASL mechanisms that are offered: XOAUTH2 and OAUTHBEARER only if oauth.keys "
		 "or oauth.introspection-url is set." },
	{ "auth.plaintext-on-loopback", OPTION_BOOL, AT(auth.plaintext_on_loopback),
	  .preset = "false", .reloadable = true,
	  .doc = "Allow passwords without TLS from clients on this machine. Other clients always "
		 "need TLS." },
	{ "auth.iterations", OPTION_NUMBER, AT(auth.iterations), .min = SCRAM_ITERATIONS_MIN,
	  .max = SCRAM_ITERATIONS_MAX, .preset = "20000", .reloadable = true,
	  .doc = "PBKDF2 iterations for new passwords. More iterations make stolen hashes harder "
		 "to crack and each login slower: 1,000 take about 0.2 ms of CPU time, on the "
		 "server with PLAIN and LOGIN (once an hour for each password that is right), on "
		 "the client with SCRAM. Existing accounts keep the number that their password was "
		 "hashed with." },
	{ "auth.min-password-length", OPTION_NUMBER, AT(auth.min_password_length), .min = 1,
	  .max = 128, .preset = "1", .reloadable = true,
	  .doc = "Minimum number of characters in a new password. Existing passwords and imported "
		 "hashes are not checked." },
	{ "auth.failure-delay", OPTION_DURATION, AT(auth.failure_delay_ms), .max = 60000,
	  .preset = "1s", .reloadable = true,
	  .doc = "Delay of a login after several failed ones; it doubles with each further "
		 "failure. Failures are counted per account and address, and more leniently per "
		 "address." },
	{ "auth.failure-delay-max", OPTION_DURATION, AT(auth.failure_delay_max_ms), .max = 600000,
	  .preset = "15s", .reloadable = true, .doc = "The longest delay after failed logins." },
	{ "auth.administrators", OPTION_STRINGS, AT(auth.administrators), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true,
	  .doc = "Accounts that can view and change the quotas of all other accounts by IMAP "
		 "(GETQUOTA, SETQUOTA)." },
	{ "auth.master-users", OPTION_STRINGS, AT(auth.masters), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true,
	  .doc = "Accounts that can log in to all other accounts with their own password, for "
		 "support and migration: as joe*support, or with joe as SASL authorization "
		 "identity. Each such login is logged." },
	{ "users.dovecot-socket", OPTION_STRING, AT(users.dovecot), .max = UNIX_PATH_BYTES,
	  .example = "/run/dovecot/tidemark-client", .flaw = option_path_flaw,
	  .allowed = "the path of a Unix socket",
	  .doc = "Authentication socket of a Dovecot server (its name ends in -client). Dovecot "
		 "checks the passwords of accounts that have no password in Tidemark." },
	{ "users.dovecot-userdb-socket", OPTION_STRING, AT(users.dovecot_find),
	  .max = UNIX_PATH_BYTES, .example = "/run/dovecot/tidemark-userdb",
	  .flaw = option_path_flaw, .allowed = "the path of a Unix socket",
	  .doc = "The userdb socket of the same Dovecot server (its name ends in -userdb), used to "
		 "look up which accounts exist. With users.create-accounts, mail for accounts that "
		 "only Dovecot knows is then accepted." },
	{ "users.url", OPTION_STRING, AT(users.http), .max = URL_BYTES,
	  .example = "https://mail.example.org:9082/", .flaw = option_service_flaw,
	  .allowed = SERVICE_ALLOWED,
	  .doc = "URL of an HTTP service that checks the passwords of accounts that have no "
		 "password in Tidemark. The service receives {\"username\", \"password\", "
		 "\"real_rip\", \"service\"} by POST, and answers {\"success\": true} or false, as "
		 "in mailcow. The value of \"service\" is imap, jmap, pop3, sieve or smtp." },
	{ "users.url-ca", OPTION_STRING, AT(users.http_ca), .example = "/etc/tidemark/users.pem",
	  .doc = "CA certificates for users.url, in PEM, or the service's own certificate if it is "
		 "self-signed. Defaults to the system's CA certificates." },
	{ "users.create-accounts", OPTION_BOOL, AT(users.create), .preset = "false",
	  .doc = "Automatically create accounts that only an external authentication server knows: "
		 "at their first login or, if users.dovecot-userdb-socket is set, at their first "
		 "delivery." },
	{ "users.follow-userdb", OPTION_BOOL, AT(users.follow_userdb), .preset = "false",
	  .reloadable = true,
	  .doc = "With users.dovecot-userdb-socket: look up each account that has no password in "
		 "Tidemark when it logs in or receives mail. The account gets the quota that the "
		 "userdb specifies. If the userdb no longer knows the account, its mail and logins "
		 "are refused. Newly generated configurations enable this option." },
	{ "users.timeout", OPTION_DURATION, AT(users.timeout_ms), .min = 100, .max = 60000,
	  .preset = "10s",
	  .doc = "Timeout for requests to external authentication servers, including OAuth "
		 "servers. After the timeout, the login fails with [UNAVAILABLE]. Note that "
		 "Dovecot delays its answer to a wrong password by several seconds." },
	{ "users.cache", OPTION_DURATION, AT(users.fresh_ms), .max = 86400000, .preset = "1m",
	  .doc = "How long a correct password is cached for a client address and a service, so "
		 "that the external server is not queried again. After a password is changed or an "
		 "account is blocked on that server, the old password keeps working here for this "
		 "long, unless the new password is used first." },
	{ "users.cache-when-down", OPTION_DURATION, AT(users.down_ms), .max = 2592000000,
	  .preset = "1d",
	  .doc = "How long a cached password stays valid while the external server is down, which "
		 "means that the connection fails or the server has not answered for 30 seconds. "
		 "During an outage, logins with other passwords fail with [UNAVAILABLE]." },
	{ "oauth.introspection-url", OPTION_STRING, AT(oauth.url), .max = URL_BYTES,
	  .example = "https://login.example.org/oauth/introspect", .flaw = option_service_flaw,
	  .allowed = SERVICE_ALLOWED,
	  .doc = "URL of the token introspection service (RFC 7662) that validates access "
		 "tokens." },
	{ "oauth.ca", OPTION_STRING, AT(oauth.ca), .example = "/etc/tidemark/oauth.pem",
	  .doc = "CA certificates for oauth.introspection-url and oauth.keys-url, in PEM. Defaults "
		 "to the system's CA certificates." },
	{ "oauth.client-id", OPTION_STRING, AT(oauth.client), .max = 1000, .example = "tidemark",
	  .doc = "The client ID with which Tidemark authenticates to the introspection service." },
	{ "oauth.client-secret-file", OPTION_STRING, AT(oauth.secret_file),
	  .example = "/etc/tidemark/oauth.secret",
	  .doc = "A file whose first line is the client secret for the introspection service." },
	{ "oauth.keys", OPTION_STRING, AT(oauth.keys), .example = "/etc/tidemark/oauth.jwks",
	  .doc = "Public keys of the service that signs access tokens, as JWKS or PEM. JSON Web "
		 "Tokens (RFC 7519) are validated locally with these keys." },
	{ "oauth.keys-url", OPTION_STRING, AT(oauth.keys_url), .max = URL_BYTES,
	  .example = "https://login.example.org/oauth/jwks", .flaw = option_service_flaw,
	  .allowed = SERVICE_ALLOWED,
	  .doc = "URL at which the identity provider publishes its public keys (jwks_uri). The "
		 "keys are fetched daily, and at most once a minute when a token names an unknown "
		 "key. While the URL does not answer, the previous keys stay in use." },
	{ "oauth.issuer", OPTION_STRING, AT(oauth.issuer), .max = 1000,
	  .example = "https://login.example.org",
	  .doc = "The issuer (iss) that tokens must have. If this is not set, tokens of other "
		 "tenants of the same identity provider are also accepted." },
	{ "oauth.audience", OPTION_STRING, AT(oauth.audience), .max = 1000, .example = "tidemark",
	  .doc = "The audience (aud) that tokens must have. If this is not set, tokens that were "
		 "issued for other applications are also accepted." },
	{ "oauth.scope", OPTION_STRING, AT(oauth.scope), .max = 1000, .example = "mail",
	  .doc = "A scope that tokens must have." },
	{ "oauth.account-claim", OPTION_STRING, AT(oauth.claim), .max = 100, .preset = "email",
	  .doc = "The token claim that contains the account name, such as email, username, "
		 "preferred_username or sub. An email that the token marks as unverified "
		 "(email_verified: false) is not accepted." },
	{ "limits.connections", OPTION_NUMBER, AT(limits.connections), .min = 1, .max = 10000000,
	  .preset = "20000", .reloadable = true,
	  .doc = "Maximum number of concurrent connections, of all services together." },
	{ "limits.connections-per-address", OPTION_NUMBER, AT(limits.connections_per_address),
	  .min = 1, .max = 10000000, .preset = "15000", .reloadable = true,
	  .doc = "Maximum number of concurrent connections from one address (IPv6: one /64 "
		 "network)." },
	{ "limits.connections-before-login", OPTION_NUMBER, AT(limits.connections_before_login),
	  .min = 1, .max = 10000000, .preset = "100", .reloadable = true,
	  .doc = "Maximum number of connections from one address that have not logged in yet. This "
		 "machine and limits.trusted are exempt." },
	{ "limits.sessions-per-account", OPTION_NUMBER, AT(limits.sessions_per_account), .min = 1,
	  .max = 10000000, .preset = "200", .reloadable = true,
	  .doc = "Maximum number of concurrent sessions of one account on this node, of all "
		 "services; by JMAP each connection is one. A mail client opens one to ten." },
	{ "limits.commands", OPTION_NUMBER, AT(limits.commands), .max = 1000000, .preset = "0",
	  .reloadable = true,
	  .doc = "Rate limit: commands per second that all clients of one account together may "
		 "send to one service (IMAP, JMAP, POP3, ManageSieve) on this node, averaged over "
		 "a minute. Responses to clients over the limit are delayed. 0 means no limit. "
		 "Mail clients never reach 1000; applications that use mailboxes as queues may "
		 "need more. This limit and limits.traffic can be overridden per account (tidemark "
		 "account limits)." },
	{ "limits.traffic", OPTION_SIZE, AT(limits.traffic), .max = (uint64_t)1 << 60,
	  .preset = "0", .reloadable = true,
	  .doc = "Bytes per day (UTC) that all clients of one account together may send and "
		 "receive through one service on this node, for example 200G. Over the limit, "
		 "these clients are throttled to about 64 KB per second in total. 0 means no "
		 "limit." },
	{ "limits.trusted", OPTION_NETWORKS, AT(limits.trusted), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true,
	  .doc = "Networks of webmail servers, from which many users connect: failed logins of one "
		 "user do not delay the others. Also list reverse proxies in front of JMAP and "
		 "the web console here. This machine is always included." },
	{ "limits.message-size", OPTION_SIZE, AT(limits.message_bytes), .min = 1024,
	  .max = MESSAGE_MAX_BYTES, .preset = "64M",
	  .doc = "Maximum size of a message, at most 1G." },
	{ "limits.command-length", OPTION_SIZE, AT(limits.line_bytes),
	  .min = SESSION_LINE_MAX_BYTES, .max = SESSION_LONG_LINE_MAX_BYTES, .preset = "64K",
	  .reloadable = true,
	  .doc = "Maximum length of an IMAP command after login, without its literals. Clients "
		 "send long commands when they list thousands of scattered messages. Newly "
		 "generated configurations set 2M." },
	{ "limits.login-time", OPTION_DURATION, AT(limits.login_ms), .min = 1000, .max = 3600000,
	  .preset = "3m", .doc = "Time that a client has to log in after connecting." },
	{ "limits.idle-time", OPTION_DURATION, AT(limits.idle_ms), .min = 1000, .max = 24 * 3600000,
	  .preset = "31m",
	  .doc = "Time after which an inactive session is closed (RFC 3501: at least 30m)." },
	{ "proxy.networks", OPTION_NETWORKS, AT(proxy.networks), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true,
	  .doc = "Load balancers in front of this node. Each of their connections to a mail "
		 "service must begin with a PROXY header (version 1 or 2), which gives the "
		 "client's address. Limits, logs and delays after failed logins then use that "
		 "address." },
	{ "proxy.ports", OPTION_STRINGS, AT(proxy.ports), .max = CONFIG_LIST_MAX,
	  .flaw = option_port_flaw, .allowed = "a port of a mail service", .preset = "[]",
	  .reloadable = true,
	  .doc = "The ports that load balancers connect to. Set this if other programs on the load "
		 "balancers' machines connect to the remaining ports without a PROXY header. [] "
		 "means all ports." },
	{ "proxy.drain-time", OPTION_DURATION, AT(proxy.drain_ms), .max = 600 * 1000, .preset = "0",
	  .doc = "Time between the moment when a node that is being stopped answers 503 at "
		 "/serving and the moment when it closes its ports: long enough for the load "
		 "balancer to notice." },
	{ "accounts.folders", OPTION_STRINGS, AT(accounts.folders), .max = NEW_FOLDERS_MAX,
	  .has_blanks = true, .flaw = option_folder_flaw, .allowed = "a name without \"/\"",
	  .preset = "[]",
	  .doc = "Mailboxes that a new account gets in addition to INBOX, such as Sent, Drafts, "
		 "Trash and Junk. Their special-use attributes are derived from their names, in "
		 "the common languages. Should be the same on all nodes." },
	{ "accounts.names", OPTION_CHOICE, AT(accounts.names), .choices = name_styles,
	  .preset = "/",
	  .doc = "How mailbox names appear to mail clients, so that accounts migrated from another "
		 "server keep their familiar names. \"/\": Lists/C. \".\": Lists.C. \"INBOX/\" and "
		 "\"INBOX.\": INBOX/Lists/C and INBOX.Lists.C. Can be overridden per account "
		 "(tidemark account names). Must be the same on all nodes." },
	{ "accounts.keep-trash", OPTION_DURATION, AT(accounts.keep_trash_ms), .is_retention = true,
	  .max = UINT64_C(36500) * 86400000, .preset = "0", .reloadable = true,
	  .doc = "How long messages stay in the Trash folder (special use \\Trash) before they are "
		 "expunged, for example 30d. 0 means forever, and so does a time under an hour. "
		 "The time is counted in whole days from the day on which the message entered the "
		 "folder. Users can set a different number of days for each of their folders "
		 "(METADATA entry /shared/vendor/tidemark/keep)." },
	{ "accounts.keep-junk", OPTION_DURATION, AT(accounts.keep_junk_ms), .is_retention = true,
	  .max = UINT64_C(36500) * 86400000, .preset = "0", .reloadable = true,
	  .doc = "How long messages stay in the spam folder (special use \\Junk), counted as for "
		 "Trash." },
	{ "accounts.keep-deleted", OPTION_DURATION, AT(accounts.keep_deleted_ms),
	  .is_retention = true, .max = UINT64_C(3650) * 86400000, .preset = "0", .reloadable = true,
	  .doc = "How long expunged messages stay in a recovery folder, for example 14d. Users can "
		 "read the messages there and move them back. The folder does not count toward the "
		 "quota, but its size is limited to the size of the account's quota. 0 turns the "
		 "feature off: existing recovery folders receive no more messages and are deleted "
		 "after 30 days. A time under an hour keeps the messages forever. Can be "
		 "overridden per account (tidemark account keep-deleted). "
		 "Must be the same on all nodes." },
	{ "accounts.deleted-folder", OPTION_STRING, AT(accounts.deleted_folder), .max = 200,
	  .flaw = option_folder_flaw, .allowed = "a name without \"/\"", .preset = "Deleted mail",
	  .reloadable = true,
	  .doc = "The name of newly created recovery folders for expunged messages. Existing "
		 "folders keep their names." },
	{ "quota.storage", OPTION_SIZE, AT(quota.bytes), .max = (uint64_t)1 << 60, .preset = "0",
	  .reloadable = true,
	  .doc = "Default quota: total size of the mail of an account that has no limit of its own "
		 "(tidemark account quota). 0 means no limit. Must be the same on all nodes, like "
		 "quota.messages and quota.mailboxes." },
	{ "quota.messages", OPTION_NUMBER, AT(quota.messages), .max = (uint64_t)1 << 60,
	  .preset = "0", .reloadable = true,
	  .doc = "Default quota: number of messages of an account. 0 means no limit." },
	{ "quota.mailboxes", OPTION_NUMBER, AT(quota.mailboxes), .max = (uint64_t)1 << 60,
	  .preset = "0", .reloadable = true,
	  .doc = "Default quota: number of mailboxes of an account. 0 means no limit." },
	{ "quota.uploads", OPTION_SIZE, AT(quota.upload_bytes), .max = (uint64_t)1 << 40,
	  .preset = "256M", .reloadable = true,
	  .doc = "Total size of the JMAP uploads of one account. Beyond it, the account's oldest "
		 "uploads are deleted. At least four times limits.message-size is always "
		 "allowed." },
	{ "quota-warnings.percent", OPTION_STRINGS, AT(quota_warnings.percent),
	  .max = CONFIG_LIST_MAX, .flaw = option_percent_flaw, .allowed = "a number from 1 to 100",
	  .preset = "[]", .reloadable = true,
	  .doc = "An account receives a warning in its INBOX when its storage or its number of "
		 "messages reaches one of these percentages of its quota, for example [80, 95]. "
		 "Use the same values on all nodes." },
	{ "quota-warnings.from", OPTION_STRING, AT(quota_warnings.from), .max = 500,
	  .example = "Support <support@example.org>", .flaw = option_author_flaw,
	  .allowed = "ADDRESS or NAME <ADDRESS>", .reloadable = true,
	  .doc = "The From field of quota warnings. Defaults to postmaster at the account's "
		 "domain." },
	{ "quota-warnings.subject", OPTION_STRING, AT(quota_warnings.subject), .max = 500,
	  .example = "Your mailbox is {percent}% full", .flaw = option_warning_flaw,
	  .allowed = WARNING_ALLOWED, .reloadable = true,
	  .doc = "The subject of quota warnings. Defaults to an English text." },
	{ "quota-warnings.text", OPTION_STRING, AT(quota_warnings.text), .max = 8000,
	  .example = "The mailbox {account} uses {used} of {limit}.", .flaw = option_warning_flaw,
	  .allowed = WARNING_ALLOWED, .reloadable = true,
	  .doc = "The body of quota warnings, as plain text. For several lines, write `text: |` "
		 "and indent the lines below it. Defaults to an English text." },
	{ "rspamd.url", OPTION_STRING, AT(rspamd.url), .max = URL_BYTES,
	  .example = "http://127.0.0.1:11334", .flaw = option_base_url_flaw,
	  .allowed = "http[s]://HOST[:PORT][/PATH]",
	  .doc = "URL of rspamd's controller. If set, rspamd learns the messages that users move "
		 "or copy into their Junk folder as spam, and those that they take out of it, "
		 "except to Trash, as ham. Set it on all nodes." },
	{ "rspamd.password-file", OPTION_STRING, AT(rspamd.password_file),
	  .example = "/etc/tidemark/rspamd.password",
	  .doc = "A file whose first line is the controller's password (enable_password). By "
		 "default, rspamd needs none from its own machine." },
	{ "rspamd.timeout", OPTION_DURATION, AT(rspamd.timeout_ms), .min = 100, .max = 600000,
	  .preset = "30s", .doc = "Timeout for learning one message." },
	{ "search.index", OPTION_BOOL, AT(search.index), .preset = "true",
	  .doc = "Keep an index of the words of all messages, so that text searches need not read "
		 "them. It is built in the background. false removes it." },
	{ "log.level", OPTION_CHOICE, AT(log.level), .choices = level_choices, .preset = "info",
	  .reloadable = true, .doc = "The lowest severity that is logged." },
	{ "memory.pages", OPTION_SIZE, AT(memory.pages_bytes), .min = 1024 * 1024,
	  .max = (uint64_t)1 << 44, .preset = "512M",
	  .doc = "Memory for the message index (flags, UIDs, mod-sequences) of mailboxes in use: "
		 "20 bytes per message." },
	{ "memory.block-cache", OPTION_SIZE, AT(memory.block_cache_bytes), .min = 1024 * 1024,
	  .max = (uint64_t)1 << 44, .preset = "256M",
	  .doc = "Size of the RocksDB block cache, for index rows and small messages." },
	{ "memory.clients", OPTION_SIZE, AT(memory.clients_bytes), .max = (uint64_t)1 << 44,
	  .preset = "0", .reloadable = true,
	  .doc = "Memory for the unfinished commands and unread responses of all clients. When "
		 "half "
		 "of it is in use, accounts that hold much memory get temporary errors. 0 means a "
		 "quarter of the memory that the process may use, but at least 160M." },
	{ "cluster.etcd", OPTION_STRINGS, AT(cluster.etcd), .max = ETCD_ENDPOINTS_MAX,
	  .prefix = "https://", .example = "[\"https://10.0.0.1:2379\"]", .required = true,
	  .apart = true,
	  .doc = "Client URLs of the etcd cluster, which stores the nodes and the leaders of "
		 "partitions. One member is enough; list all of them if you can." },
	{ "cluster.etcd-ca", OPTION_STRING, AT(cluster.etcd_ca),
	  .example = "/etc/tidemark/etcd-ca.pem", .required = true, .apart = true,
	  .doc = "CA certificate of the etcd servers, in PEM." },
	{ "cluster.etcd-cert", OPTION_STRING, AT(cluster.etcd_cert),
	  .example = "/etc/tidemark/etcd.pem", .required = true, .apart = true,
	  .doc = "Client certificate of this node for etcd, in PEM." },
	{ "cluster.etcd-key", OPTION_STRING, AT(cluster.etcd_key),
	  .example = "/etc/tidemark/etcd.key", .required = true, .apart = true,
	  .doc = "Private key of this node's client certificate for etcd, in PEM." },
	{ "cluster.key", OPTION_STRING, AT(cluster.key), .example = "/etc/tidemark/cluster.key",
	  .required = true, .apart = true, .reloadable = true,
	  .doc = "File with the cluster key, which encrypts the traffic between nodes: one or two "
		 "lines, each with a generation (a number) and 64 hexadecimal digits. The first "
		 "key encrypts, both decrypt. To change the key, add the new one as the second "
		 "line on all nodes, then move it to the first line on all, then remove the old "
		 "one, with a reload after each step." },
	{ "cluster.bind", OPTION_STRING, AT(cluster.bind), .max = PEER_ADDRESS_MAX_BYTES - 6,
	  .flaw = option_bind_flaw, .allowed = "*, or an address (IPv6 in brackets)",
	  .preset = "\"*\"", .apart = true,
	  .doc = "Local address to listen on for other nodes; * means all addresses." },
	{ "cluster.advertise", OPTION_STRING, AT(cluster.advertise),
	  .max = PEER_ADDRESS_MAX_BYTES - 6, .flaw = resolve_flaw,
	  .allowed = "a name, or an address (IPv6 in brackets)", .example = "10.0.0.1",
	  .required = true, .apart = true,
	  .doc = "Address or name at which the other nodes reach this one (IPv6 in brackets)." },
	{ "cluster.control-port", OPTION_NUMBER, AT(cluster.control_port), .min = 1,
	  .max = UINT16_MAX, .preset = "7143", .apart = true,
	  .doc = "Port for replication and for requests forwarded between nodes." },
	{ "cluster.bulk-port", OPTION_NUMBER, AT(cluster.bulk_port), .min = 1, .max = UINT16_MAX,
	  .preset = "7144", .apart = true,
	  .doc = "Port for bulk data between nodes: message bodies, snapshots, large results." },
	{ "cluster.heartbeat-port", OPTION_NUMBER, AT(cluster.heartbeat_port), .min = 1,
	  .max = UINT16_MAX, .preset = "7145", .apart = true,
	  .doc = "Port for heartbeats between nodes." },
	{ "cluster.min-insync", OPTION_NUMBER, AT(cluster.min_insync), .min = 1,
	  .max = CLUSTER_COPIES_MAX, .preset = "2", .apart = true,
	  .doc = "Minimum number of nodes that must have a change on disk before it is answered "
		 "OK. "
		 "With fewer available, a partition is read-only." },
	{ "cluster.copies", OPTION_NUMBER, AT(cluster.copies), .min = 1, .max = CLUSTER_COPIES_MAX,
	  .preset = "3", .apart = true,
	  .doc = "Replication factor: number of nodes that hold a copy of each partition, if the "
		 "cluster has that many. Must be the same on all nodes." },
	{ "cluster.zone", OPTION_STRING, AT(cluster.zone), .max = NODE_ZONE_MAX_BYTES,
	  .characters = LETTERS_AND_DIGITS "-._", .example = "rack-1", .apart = true,
	  .doc = "Failure domain of this node, such as its rack or data center. Replicas are "
		 "placed in different zones." },
	{ "cluster.reads", OPTION_CHOICE, AT(cluster.reads), .choices = reads_choices,
	  .preset = "lease", .apart = true,
	  .doc = "How a leader makes sure that it is still the leader before it answers a read. "
		 "lease: by a time-limited lease from its followers. strict: by asking them for "
		 "each read, for machines whose clock may stop, such as virtual machines that are "
		 "paused." },
	{ "cluster.replace-after", OPTION_DURATION, AT(cluster.replace_after_ms), .min = 5000,
	  .max = (uint64_t)30 * 24 * 3600 * 1000, .preset = "10m", .apart = true,
	  .doc = "Time after which an unreachable node is presumed dead and its partitions are "
		 "re-replicated to other nodes. Must be the same on all nodes." },
	{ "cluster.snapshot-bandwidth", OPTION_SIZE, AT(cluster.snapshot_bytes), .min = 64 * 1024,
	  .max = (uint64_t)1 << 40, .preset = "64M", .apart = true,
	  .doc = "Maximum bandwidth, in bytes per second, for copying partitions to other nodes." },
};
const size_t option_count = sizeof(options) / sizeof(options[0]);
