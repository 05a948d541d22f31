/* cut_departures.c: what departures.h describes is written, and forgotten again. Row 0 is read and
 * written with each of the others: that happens a few times an hour in an account. */
#include "storage/base/account_number.h"
#include "storage/base/err.h"
#include "storage/base/flag_bits.h"
#include "storage/base/limits.h"
#include "storage/base/time_units.h"
#include "storage/state/cut_private.h"
#include "storage/state/departures.h"

enum { ROW_OVERHEAD_BYTES = 40 };

static struct span key_of(struct key *k, const struct cut *c, uint64_t account, uint64_t number)
{
	return key_put(k, &(struct key_parts){ .p = c->p,
					       .table = TABLE_DEPARTURE,
					       .account = { account },
					       .modseq = { number } });
}

/* ---- what goes ---- */

struct old_rows {
	Tm__DepartureRow *sum;
	struct arena row;
	uint64_t keep;  /* so many bytes */
	int64_t before; /* and nothing older */
	uint64_t last;  /* number of the last row that goes */
};

/* What has one number stays or goes as a whole. */
static int take_old(void *data, struct span key, struct span value)
{
	struct old_rows *o = data;
	struct key_parts parts;
	const Tm__DepartureRow *row = row_departure(value, &o->row);

	if (row == NULL || !key_get(key, &parts))
		return ERR_CORRUPT;
	int64_t when = row->when;
	uint64_t bytes = value.bytes + ROW_OVERHEAD_BYTES;

	arena_reset(&o->row);
	if (parts.modseq.v != o->last && o->sum->bytes <= o->keep && when >= o->before) {
		o->sum->oldest = when;
		return 1;
	}
	o->last = parts.modseq.v;
	o->sum->bytes -= bytes < o->sum->bytes ? bytes : o->sum->bytes;
	return OK;
}

static int forget(struct cut *c, uint64_t account, Tm__DepartureRow *sum, int64_t before)
{
	struct old_rows o = { .sum = sum,
			      .keep = sum->bytes > DEPARTURES_MAX_BYTES ? DEPARTURES_MAX_BYTES / 2
									: UINT64_MAX,
			      .before = before };
	struct kv_range all = { key_of(&c->key, c, account, 1),
				key_of(&c->key2, c, account, UINT64_MAX) };

	arena_init(&o.row);
	int rc = overlay_iterate(c->rows, TABLE_DEPARTURE, all, take_old, &o);
	arena_free(&o.row);
	if (rc < 0 || o.last == 0)
		return rc < 0 ? rc : OK;
	if (rc == OK) { /* none is left */
		sum->bytes = 0;
		sum->oldest = 0;
	}
	sum->forgotten = o.last;
	overlay_delete_range(c->rows, TABLE_DEPARTURE,
			     (struct kv_range){ key_of(&c->key, c, account, 1),
						key_of(&c->key2, c, account, o.last + 1) });
	return OK;
}

static int read_sum(struct cut *c, uint64_t account, Tm__DepartureRow **ret)
{
	struct span value;
	int rc = overlay_get(c->rows, TABLE_DEPARTURE, key_of(&c->key, c, account, 0), &value);

	if (rc == ERR_NOT_FOUND) {
		*ret = arena_alloc(&c->arena, sizeof(**ret));
		tm__departure_row__init(*ret);
		return OK;
	}
	*ret = rc < 0 ? NULL : row_departure(value, &c->arena);
	return rc < 0 ? rc : *ret == NULL ? ERR_CORRUPT : OK;
}

static void put_sum(struct cut *c, uint64_t account, const Tm__DepartureRow *sum)
{
	overlay_put(c->rows, TABLE_DEPARTURE, key_of(&c->key, c, account, 0),
		    cut_pack(c, &sum->base));
}

int cut_departures_forgotten(struct cut *c, uint64_t account, int64_t now)
{
	Tm__DepartureRow *sum;
	int64_t before = now - DEPARTURES_DAYS * DAY_SECONDS;
	int rc = read_sum(c, account, &sum);

	if (rc < 0 || sum->bytes == 0 || sum->oldest >= before)
		return rc;
	rc = forget(c, account, sum, before);
	if (rc == OK)
		put_sum(c, account, sum);
	return rc;
}

/* ---- what comes ---- */

/* Where a row stands, beside the table. */
struct place {
	uint64_t account, number, mailbox;
	uint32_t uid;
};

static int put(struct cut *c, const struct place *at, Tm__DepartureRow *row)
{
	Tm__DepartureRow *sum;
	int rc = read_sum(c, at->account, &sum);

	if (rc < 0)
		return rc;
	row->when = c->when;
	struct span value = cut_pack(c, &row->base);
	overlay_put(c->rows, TABLE_DEPARTURE,
		    key_put(&c->key, &(struct key_parts){ .p = c->p,
							  .table = TABLE_DEPARTURE,
							  .account = { at->account },
							  .modseq = { at->number },
							  .mailbox = { at->mailbox },
							  .uid = { at->uid } }),
		    value);
	if (sum->bytes == 0)
		sum->oldest = c->when;
	sum->bytes += value.bytes + ROW_OVERHEAD_BYTES;
	if (sum->bytes > DEPARTURES_MAX_BYTES)
		rc = forget(c, at->account, sum, 0);
	if (rc == OK)
		put_sum(c, at->account, sum);
	return rc;
}

static uint64_t number_of(const Tm__CountersRow *c)
{
	return account_number_by(c->given > c->highestmodseq ? c->given : c->highestmodseq,
				 c->apart);
}

int cut_departed(struct cut *c, const struct departing *from, const struct departed *mails,
		 size_t count)
{
	Tm__DepartureRow row = TM__DEPARTURE_ROW__INIT;
	Tm__DepartedMail *all = arena_alloc(&c->arena, (count + 1) * sizeof(*all));

	if (count == 0)
		return OK;
	row.mails = arena_alloc(&c->arena, count * sizeof(*row.mails));
	for (size_t i = 0; i < count; i++) {
		tm__departed_mail__init(&all[i]);
		all[i].guid.len = sizeof(mails[i].info->guid.b);
		memcpy(&all[i].guid.data, &(const uint8_t *){ mails[i].info->guid.b },
		       sizeof(all[i].guid.data));
		all[i].thread = mails[i].info->thread;
		all[i].uid = mails[i].uid;
		all[i].came = mails[i].info->came;
		all[i].hidden = mails[i].hidden;
		row.mails[row.n_mails++] = &all[i];
	}
	return put(c, &(struct place){ from->account, from->number, from->mailbox, mails[0].uid },
		   &row);
}

struct departing cut_departing(const Tm__MessagesExpunged *r)
{
	return (struct departing){ r->account, number_of(r->counters), r->mailbox };
}

int cut_departures_hidden(struct cut *c, const Tm__FlagsChanged *r)
{
	Tm__DepartureRow row = TM__DEPARTURE_ROW__INIT;

	if (r->hidden.len + r->shown.len == 0)
		return OK;
	if (r->counters == NULL)
		return ERR_CORRUPT;
	row.hidden = r->hidden;
	row.shown = r->shown;
	return put(c, &(struct place){ r->account, number_of(r->counters), r->mailbox, 0 }, &row);
}

int cut_departures_mailbox(struct cut *c, const Tm__MailboxDeleted *r)
{
	Tm__DepartureRow row = TM__DEPARTURE_ROW__INIT;

	if (r->purge == NULL || !r->purge->followed)
		return OK;
	row.mailbox = r->name;
	return put(c, &(struct place){ r->account, r->purge->number, r->mailbox, 0 }, &row);
}

/* ---- a deleted mailbox ---- */

struct purging {
	struct cut *c;
	struct message_info *infos;
	struct departed *mails;
	size_t count;
};

static int take_mail(void *data, struct span key, struct span value)
{
	struct purging *p = data;
	struct key_parts parts;

	p->infos = arena_more(&p->c->arena, p->infos, p->count, sizeof(*p->infos));
	p->mails = arena_more(&p->c->arena, p->mails, p->count, sizeof(*p->mails));
	if (!key_get(key, &parts) || message_info_decode(value, &p->infos[p->count]) < 0)
		return ERR_CORRUPT;
	p->mails[p->count++] = (struct departed){ .uid = parts.uid.v };
	return OK;
}

static int take_hidden(struct cut *c, mailbox_id m, struct departed *mail)
{
	struct span value;
	int rc = overlay_get(c->rows, TABLE_FLAGS,
			     key_flags(&c->key, c->p, m, (msg_uid){ mail->uid }), &value);

	if (rc == OK)
		rc = flags_row_get(value, &c->flags);
	mail->hidden = rc == OK && (c->flags.system & FLAG_DELETED) != 0;
	return rc == ERR_NOT_FOUND ? ERR_CORRUPT : rc;
}

/* The number with which it went; 0: nobody asks. */
static int purge_number(struct cut *c, const Tm__MailboxPurged *r, uint64_t *ret)
{
	struct span value;
	account_id a = { r->account };
	int rc = overlay_get(c->rows, TABLE_PURGE,
			     key_purge(&c->key, c->p, a, (mailbox_id){ r->mailbox }), &value);
	const Tm__PurgeRow *row = rc < 0 ? NULL : row_purge(value, &c->arena);

	*ret = 0;
	if (rc < 0 || row == NULL)
		return rc == ERR_NOT_FOUND ? OK : rc < 0 ? rc : ERR_CORRUPT;
	if (!row->followed)
		return OK;
	rc = overlay_get(c->rows, TABLE_USAGE, key_usage(&c->key, c->p, a), &value);
	if (rc == OK) /* else the account has gone, too */
		*ret = row->number;
	return rc == ERR_NOT_FOUND ? OK : rc;
}

int cut_departures_purged(struct cut *c, const Tm__MailboxPurged *r)
{
	struct purging p = { .c = c };
	mailbox_id m = { r->mailbox };
	struct departing from = { .account = r->account, .mailbox = r->mailbox };
	int rc = purge_number(c, r, &from.number);

	if (rc < 0 || from.number == 0)
		return rc;
	struct kv_range messages = {
		key_message(&c->key, c->p, m, (msg_uid){ 1 }),
		key_message(&c->key2, c->p, m, (msg_uid){ r->up_to != 0 ? r->up_to : UINT32_MAX })
	};
	rc = overlay_iterate(c->rows, TABLE_MESSAGE, messages, take_mail, &p);
	for (size_t i = 0; rc == OK && i < p.count; i++) {
		p.mails[i].info = &p.infos[i];
		rc = take_hidden(c, m, &p.mails[i]);
	}
	for (size_t i = 0; rc == OK && i < p.count; i += DEPARTURE_MAILS)
		rc = cut_departed(c, &from, p.mails + i,
				  p.count - i < DEPARTURE_MAILS ? p.count - i : DEPARTURE_MAILS);
	return rc;
}
