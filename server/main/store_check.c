#include "server/main/store_check.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/check/check.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static void print_finding(void *data, const char *text)
{
	(void)data;
	(void)printf("%s\n", text);
}

static void print_digests(const struct partition_digest *digests, unsigned partitions)
{
	for (unsigned p = 0; p < partitions; p++)
		if (digests[p].applied.seq.v > 0)
			(void)printf("digest %u %" PRIu64 " %" PRIu64 " %016" PRIx64 "\n", p,
				     digests[p].applied.seq.v, digests[p].applied.version,
				     digests[p].digest);
}

int store_check(const char *dir, bool digests)
{
	struct db_options options = { .dir = dir, .must_exist = true };
	struct db *db = NULL;
	struct buf why = { 0 };
	struct check_result r = { 0 };
	int rc = db_open(&options, &db, &why);

	if (rc != OK) {
		(void)fprintf(stderr, "tidemarkd: %s: %s: %.*s\n", dir, err_name(rc),
			      (int)why.bytes, why.at == NULL ? "" : why.at);
		buf_free(&why);
		return EXIT_FAILURE;
	}
	struct partition_digest *all = mem_zalloc(db->identity.partitions, sizeof(*all));

	rc = check_db_digests(db, print_finding, NULL, &r, all);
	if (rc == OK && digests)
		print_digests(all, db->identity.partitions);
	if (rc == OK)
		(void)printf("%" PRIu64 " findings: %" PRIu64 " accounts, %" PRIu64
			     " mailboxes, %" PRIu64 " messages, %" PRIu64 " bodies, %" PRIu64
			     " log entries\n",
			     r.findings, r.accounts, r.mailboxes, r.messages, r.bodies,
			     r.log_entries);
	free(all);
	db_close(&db);
	buf_free(&why);
	return rc == OK && r.findings == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
