#include "storage/state/store_queue.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/state/store_private.h"

bool store_is_queue(struct store_snapshot *s, partition_id p, account_id a)
{
	struct key k;
	struct arena arena;

	if (store_lookup(s, TABLE_USAGE, key_usage(&k, store_pgen(s->store, p), a)) != OK)
		return false;
	arena_init(&arena);
	const Tm__UsageRow *row = row_usage(buf_span(&s->value), &arena);
	bool is_queue = row != NULL && row->queue;

	arena_free(&arena);
	return is_queue;
}

struct folder_walk {
	struct store_snapshot *snapshot;
	partition_id partition;
	account_id account;
	struct arena *arena;
	Tm__ListedAccount *to;
};

static int take_oldest(void *folder, msg_uid uid, const struct message_info *info)
{
	(void)uid;
	((Tm__QueueFolder *)folder)->oldest = info->savedate;
	return 1;
}

static int take_folder(void *data, Tm__MailboxRow *row)
{
	struct folder_walk *w = data;
	struct store_snapshot *s = w->snapshot;
	const mailbox_id m = { row->id };
	Tm__QueueFolder *f = arena_alloc(w->arena, sizeof(*f));
	struct key k;

	tm__queue_folder__init(f);
	f->name = arena_strdup(w->arena, span_str(row->name));
	int rc = store_lookup(s, TABLE_COUNTERS,
			      key_counters(&k, store_pgen(s->store, w->partition), w->account, m));
	const Tm__CountersRow *counters =
		rc == OK ? row_counters(buf_span(&s->value), w->arena) : NULL;

	if (counters == NULL)
		return rc == OK ? ERR_CORRUPT : rc;
	f->jobs = counters->exists;
	if (f->jobs > 0)
		rc = store_messages_from(s, w->partition, m, (msg_uid){ 1 }, take_oldest, f);
	w->to->queue_folders[w->to->n_queue_folders++] = f;
	return rc < 0 ? rc : w->to->n_queue_folders == QUEUE_FOLDERS_MAX;
}

int store_queue_folders(struct store_snapshot *s, partition_id p, account_id a, struct arena *arena,
			Tm__ListedAccount *to)
{
	struct folder_walk w = { s, p, a, arena, to };

	to->queue_folders = arena_alloc(arena, QUEUE_FOLDERS_MAX * sizeof(Tm__QueueFolder *));
	return store_mailbox_names(s, p, a, arena, take_folder, &w);
}
