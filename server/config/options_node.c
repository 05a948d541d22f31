/* The options of the node itself: its directory, threads, memory and log. */
#include "server/config/option_flaw.h"
#include "server/config/option_tables.h"
#include "storage/base/limits.h"

static const char *const encryption_choices[] = { "none", "required", "external", NULL };
static const char *const level_choices[] = { "debug", "info", "warn", "error", NULL };

static const struct option rows[] = {
	{ "data", OPTION_STRING, AT(data), .example = "/var/lib/tidemark", .required = true,
	  .doc = "The data directory of this node. Created if it does not exist." },
	{ "installation-record", OPTION_STRING, AT(installation_record),
	  .example = "/var/lib/tidemark-installation/record", .flaw = option_path_flaw,
	  .allowed = "an absolute path",
	  .doc = "A file in which the node records its installation and role. While it exists, the "
		 "node refuses an empty data directory, unless it joins a cluster by `node join` "
		 "or `cluster.initial-peers`. The file's directory must exist, and must not be on "
		 "the disk that is mounted for the data." },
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
	{ "search.index", OPTION_BOOL, AT(search.index), .preset = "true",
	  .doc = "Keep an index of the words of all messages, so that text searches need not read "
		 "them. It is built in the background. false removes it." },
	{ "search.cache", OPTION_SIZE, AT(search.cache_bytes), .min = 1024 * 1024,
	  .max = (uint64_t)1 << 44, .zero_word = "auto", .preset = "1M",
	  .doc = "Size of the search index's block cache. auto means a 32nd of the memory that the "
		 "process may use." },
	{ "search.open-files", OPTION_NUMBER, AT(search.open_files), .min = 64, .max = 1 << 20,
	  .zero_word = "auto", .preset = "1024",
	  .doc = "Number of files in words/ that stay open. auto adds to the default a quarter of "
		 "what the limit on open files leaves at the start, up to 512 in all per GiB of "
		 "memory." },
	{ "search.compaction-threads", OPTION_NUMBER, AT(search.compaction_threads), .min = 1,
	  .max = 64, .zero_word = "auto", .preset = "1",
	  .doc = "Number of concurrent compactions of the search index. auto means one for every "
		 "four event loops, like the threads that write the index." },
	{ "log.level", OPTION_CHOICE, AT(log.level), .choices = level_choices, .preset = "info",
	  .reloadable = true, .doc = "The lowest severity that is logged." },
	{ "memory.pages", OPTION_SIZE, AT(memory.pages_bytes), .min = 1024 * 1024,
	  .max = (uint64_t)1 << 44, .zero_word = "auto", .preset = "512M",
	  .doc = "Memory for the message index (flags, UIDs, mod-sequences) of mailboxes in use: "
		 "20 bytes per message. auto means an eighth of the memory that the process may "
		 "use." },
	{ "memory.block-cache", OPTION_SIZE, AT(memory.block_cache_bytes), .min = 1024 * 1024,
	  .max = (uint64_t)1 << 44, .zero_word = "auto", .preset = "256M",
	  .doc = "Size of the RocksDB block cache, for index rows and small messages. auto means "
		 "an eighth of the memory that the process may use." },
	{ "memory.open-files", OPTION_NUMBER, AT(memory.open_files), .min = 64, .max = 1 << 20,
	  .zero_word = "auto", .preset = "1024",
	  .doc = "Number of files in state/ that stay open. Reopening one reads its index and its "
		 "filter. auto means as many as the limit on open files leaves at the start, after "
		 "limits.connections and a reserve, but at most 4,096 per GiB of memory." },
	{ "memory.clients", OPTION_SIZE, AT(memory.clients_bytes), .max = (uint64_t)1 << 44,
	  .preset = "0", .reloadable = true,
	  .doc = "Memory for the unfinished commands and unread responses of all clients. When "
		 "half "
		 "of it is in use, accounts that hold much memory get temporary errors. 0 means a "
		 "quarter of the memory that the process may use, but at least 160M." },
};

const struct option_table node_options_table = { rows, sizeof(rows) / sizeof(rows[0]) };
