#include "replication/partition/renumber_sessions.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"

struct session_walk {
	uint64_t fresh;
	struct arena *arena;
	GPtrArray *records;
};

/* Adding 1 could give the version that a session from the lost part has. */
static int end_account_sessions(void *data, const Tm__AccountRow *stored)
{
	const struct session_walk *w = data;
	Tm__AccountRow row = *stored;
	Tm__AccountChanged change = TM__ACCOUNT_CHANGED__INIT;
	Tm__Record record = TM__RECORD__INIT;

	if (row.name[0] == '/') /* the server's own */
		return OK;
	row.access_version = MAX(row.access_version + 1, w->fresh);
	change.row = &row;
	change.same_credentials = true;
	record.what_case = TM__RECORD__WHAT_ACCOUNT_CHANGED;
	record.account_changed = &change;
	g_ptr_array_add(w->records, arena_copy_message(w->arena, &record.base));
	return OK;
}

static int end_token_sessions(void *data, const char *key, const Tm__DirectoryRow *stored)
{
	const struct session_walk *w = data;

	if (stored->token == NULL)
		return OK;
	Tm__DirectoryRow row = *stored;
	Tm__TokenRow token = *stored->token;
	Tm__EndedSessions ended = TM__ENDED_SESSIONS__INIT;
	Tm__DirectoryChanged change = TM__DIRECTORY_CHANGED__INIT;
	Tm__Record record = TM__RECORD__INIT;

	ended.all_until_ms = (int64_t)(clock_real_us() / 1000);
	token.ended_sessions = &ended;
	row.token = &token;
	row.version = MAX(row.version + 1, 1);
	change.key = arena_strdup(w->arena, span_str(key));
	change.row = &row;
	record.what_case = TM__RECORD__WHAT_DIRECTORY_CHANGED;
	record.directory_changed = &change;
	g_ptr_array_add(w->records, arena_copy_message(w->arena, &record.base));
	return OK;
}

int renumber_sessions_list(struct store_snapshot *s, partition_id p, uint64_t fresh,
			   struct arena *a, GPtrArray *ret)
{
	struct session_walk w = { fresh, a, ret };
	struct arena row;

	arena_init(&row);
	int rc = store_accounts(s, p, &row, end_account_sessions, &w);

	if (rc == OK)
		rc = store_directory(s, p, &row, end_token_sessions, &w);
	arena_wipe(&row);
	return rc;
}
