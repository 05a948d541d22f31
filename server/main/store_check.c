#include "server/main/store_check.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/check/check.h"
#include "storage/check/check_files.h"
#include "storage/scrub/body_survey.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { LISTED_MESSAGES_MAX = 1000 };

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

/* A partition's check ends at its first unreadable row, so this names the messages. */
static void print_unreadable_messages(struct db *db)
{
	const struct body_survey survey = { .state = db->state_kv,
					    .store = db->store,
					    .pacer = kv_pacer_unlimited(),
					    .listed_max = LISTED_MESSAGES_MAX };
	json_t *messages = NULL;
	uint64_t count = 0;

	if (body_survey_run(&survey, &messages, &count) != OK)
		return;
	for (size_t i = 0; i < json_array_size(messages); i++) {
		(void)fputs("unreadable: ", stdout);
		(void)json_dumpf(json_array_get(messages, i), stdout, JSON_COMPACT);
		(void)putchar('\n');
	}
	if (count > json_array_size(messages))
		(void)printf("unreadable: %" PRIu64 " more\n", count - json_array_size(messages));
	json_decref(messages);
}

int store_check(const char *dir, bool digests)
{
	struct db_options options = { .dir = dir, .must_exist = true, .read_only = true };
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
	if (rc == OK)
		r.findings += check_files(db, dir, print_finding, NULL);
	else
		(void)fprintf(stderr, "tidemarkd: cannot read %s: %s\n", dir, err_name(rc));
	if (rc == OK && r.findings > 0)
		print_unreadable_messages(db);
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
