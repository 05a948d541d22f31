/* inspect.h: compares state/ with the log and the marks, without changing any file.
 *
 * A writable RocksDB deletes the files that its manifest does not list, the sweeps delete what its
 * rows do not refer to, and the log reuses the segments that it cannot read. None of them may run
 * before this comparison (safeguard.h).
 *
 * Thread: main. The caller holds the directory's lock. */
#ifndef STORAGE_DATADIR_INSPECT_H
#define STORAGE_DATADIR_INSPECT_H

#include "storage/base/buf.h"
#include "storage/datadir/identity.h"
#include "storage/kv/kv.h"

struct marks;

enum state_verdict {
	STATE_USABLE,     /* possibly with damage that a read reports */
	STATE_NEW,        /* there is no store, and nothing shows that there ever was one */
	STATE_UNREADABLE, /* it cannot show which rows are valid (S9), and no replica can */
	STATE_TOO_OLD,    /* the log no longer has the entries that follow it */
	STATE_MISMATCHED, /* its manifest is older than its files */
	STATE_UNOPENABLE, /* or missing */
};

struct inspection {
	enum state_verdict verdict;
	bool lacks_entries;      /* neither state/ nor the log has some acknowledged entry */
	bool has_bad_marks;      /* the file cannot show what was acknowledged */
	bool has_doubtful_files; /* a writable open would delete files that may still be needed */
	struct buf problem; /* names the file, if any of the above is wrong; the caller frees it */
};

/* Returns an error only if the system, not the data, prevents the inspection; `why` then has the
 * reason. */
int inspect_directory(const char *dir, const struct db_identity *id, struct inspection *ret,
		      struct buf *why);

/* Returns the name of the store's directory, which an interrupted file_exchange() changes. */
const char *inspect_state_name(const char *dir);
/* These open a part of the data directory read-only. The log may have the format of any release.
 * Unusable marks are opened as an empty file. The store returns ERR_CORRUPT if it is missing or
 * damaged, and names the file in `why`. */
int inspect_open_log(const char *dir, struct kv **ret, struct buf *why);
int inspect_open_marks(const char *dir, unsigned partitions, struct marks **ret, struct buf *why);
int inspect_open_state(const char *dir, size_t cache_bytes, struct kv **ret, struct buf *why);

/* Returns true if the directory is missing, or has no store, log or bodies. */
bool inspect_is_empty(const char *dir);

#endif
