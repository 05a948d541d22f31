/* The options of the log, erasure, scrubbing and the object store. */
#include "server/config/option_tables.h"
#include "storage/base/limits.h"

static const struct option rows[] = {
	{ "retained-log", OPTION_NUMBER, AT(retained_log_percent), .min = 1, .max = 50,
	  .preset = "5", .reloadable = true,
	  .doc = "Percentage of the free disk space that the log may occupy, including its "
		 "files in bulk/. The node retains it for an absent standby, for absent replicas "
		 "and for the next backup, which gets at least 512M. retained-log-size and "
		 "retained-log-entries also apply." },
	{ "retained-log-size", OPTION_SIZE, AT(retained_log_bytes), .min = 64 << 20,
	  .max = UINT64_C(256) << 30, .preset = "4G", .reloadable = true,
	  .doc = "Maximum size of the retained log in log/, which excludes large bodies. A start "
		 "reads all of it, and the node keeps one file open for every 16M." },
	{ "retained-log-entries", OPTION_NUMBER, AT(retained_log_entries), .min = 10000,
	  .max = 1000000000, .preset = "2000000", .reloadable = true,
	  .doc = "Maximum number of entries in the retained log. Each takes memory, and time at a "
		 "start." },
	{ "erasure.deadline", OPTION_DURATION, AT(erasure.deadline_ms),
	  .max = UINT64_C(3650) * 86400000, .preset = "30d", .reloadable = true,
	  .equal = EQUAL_VALUE,
	  .doc = "Time after which a deleted account is in no file of this node and in no new "
		 "backup. The node starts to rewrite its files after half of this time. At least "
		 "1d; with 0, only `tidemark account erase` erases data." },
	{ "erasure.messages", OPTION_BOOL, AT(erasure.messages), .preset = "false",
	  .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Whether erasure.deadline also applies to expunged messages. If true, the node "
		 "rewrites its files about four times per deadline, and keeps the account history "
		 "for at most a quarter of the deadline." },
	{ "erasure.rate", OPTION_SIZE, AT(erasure.bytes_per_second), .min = 1024,
	  .max = (uint64_t)1 << 40, .preset = "32M", .reloadable = true,
	  .doc = "Average number of bytes per second that an erasure pass writes. The same "
		 "limit applies separately to the compression of large messages." },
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
	  .zero_word = "auto", .preset = "5", .reloadable = true,
	  .doc = "Maximum share of one core that the background verification uses. With auto, it "
		 "uses the share that scrub.period needs." },
	{ "cold.stores", OPTION_STORES, AT(cold.stores), .reloadable = true,
	  .example = "{main: {url: \"https://s3.example.org/mail\", credentials: "
		     "/etc/tidemark/main.s3}}",
	  .equal = EQUAL_VALUE,
	  .doc = "Object stores for the bodies of old messages, by name. A store's name must never "
		 "change. `url` is https://HOST/BUCKET, or file:/DIRECTORY for a directory that "
		 "all nodes share and that contains a file named tidemark-store. S3 needs "
		 "`credentials`, a file with the access key, the secret key and optionally a line "
		 "`proxy = http://HOST:PORT`. `region` defaults to us-east-1, and `ca` replaces "
		 "the system's certificate authorities. `drain: true` moves all mail out of the "
		 "store." },
	{ "cold.write", OPTION_STRING, AT(cold.write), .example = "main", .reloadable = true,
	  .doc = "The store that receives new packs. By default, the only store that does not "
		 "drain." },
	{ "cold.after", OPTION_DURATION, AT(cold.after_ms), .max = UINT64_C(36500) * 86400000,
	  .preset = "90d", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Age of a message, by its INTERNALDATE, after which its body moves to the "
		 "store." },
	{ "cold.keep", OPTION_DURATION, AT(cold.keep_ms), .min = 86400000,
	  .max = UINT64_C(3650) * 86400000, .zero_word = "forever", .preset = "30d",
	  .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Time for which a pack stays in the store after its last message was deleted, in "
		 "whole days. A backup remains fully readable for three days less." },
	{ "cold.read-only", OPTION_BOOL, AT(cold.read_only), .preset = "false", .reloadable = true,
	  .doc = "Whether this node only reads the stores, and neither writes nor deletes packs. "
		 "Set it on a copy of a cluster that runs alongside the original." },
	{ "cold.cache", OPTION_SIZE, AT(cold.cache_bytes), .max = (uint64_t)1 << 40,
	  .preset = "512M", .reloadable = true,
	  .doc = "Maximum memory for bodies that were read from a store. 0 turns the cache off. "
		 "Reads in progress take up to 128M more." },
	{ "cold.bandwidth", OPTION_SIZE, AT(cold.bytes_per_second), .max = (uint64_t)1 << 40,
	  .preset = "64M", .reloadable = true,
	  .doc = "Maximum number of bytes per second that this node transfers to and from the "
		 "stores in the background. Clients' reads are not limited. 0 means no limit. "
		 "Packing transfers each pack twice, because it reads the pack back." },
	{ "cold.timeout", OPTION_DURATION, AT(cold.timeout_ms), .min = 100, .max = 300000,
	  .preset = "10s", .reloadable = true,
	  .doc = "Time for which a client waits for a store before it gets NO [UNAVAILABLE]." },
	{ "cold.test.round", OPTION_DURATION, AT(cold.round_ms), .min = 10, .max = 86400000,
	  .preset = "1d", .reloadable = true,
	  .doc = "For tests only: the time between two daily rounds of packing and deletion. Each "
		 "day of cold.keep then lasts one round. Never shorten it on a writable copy of a "
		 "real cluster, which would delete the original's packs." },
	{ "cold.test.min-age", OPTION_DURATION, AT(cold.min_age_ms), .max = 86400000,
	  .preset = "1d", .reloadable = true,
	  .doc = "For tests only: the time since its arrival before which no body is packed." },
	{ "cold.test.min-size", OPTION_SIZE, AT(cold.min_bytes), .max = (uint64_t)1 << 30,
	  .preset = "4K", .reloadable = true,
	  .doc = "For tests only: a message is packed if it exceeds its header by this size." },
};

const struct option_table storage_options_table = { rows, sizeof(rows) / sizeof(rows[0]) };
