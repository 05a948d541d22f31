#include "server/directory/key_announce.h"

#include "server/directory/directory_ask.h"
#include "storage/change/domain_rows.h"

/* A lost race needs no retry, because the winner has also written after our change. */
static void on_mta_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	const Tm__DirectoryRow *row = directory_row_of(f);

	if (row == NULL)
		return;
	directory_ask_change(a, MTA_HOME, MTA_KEY, row->version, row);
	ask_send_op(a, NULL, data);
}

void key_announce(struct loop *l)
{
	struct ask *a = ask_new(l);

	directory_ask_row(a, MTA_HOME, MTA_KEY);
	ask_send_read(a, on_mta_row, NULL);
}
