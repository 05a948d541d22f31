/* check_census.c: compares the arrays of a census with each other. Each function checks one
 * relation and is one sentence of check.h. */
#include "storage/check/check_census.h"

#include "storage/base/bisect.h"
#include "storage/base/flag_bits.h"
#include "storage/base/uidset.h"

#include <stdlib.h>

typedef unsigned long long ull; /* for printf */

/* ---- finding things in sorted arrays ---- */

static int compare_u64(uint64_t a, uint64_t b)
{
	return (a > b) - (a < b);
}

static int by_account_id(const void *a, const void *b)
{
	return compare_u64(((const struct census_account *)a)->id.v,
			   ((const struct census_account *)b)->id.v);
}

static bool has_account(const struct census *c, account_id id)
{
	struct census_account key = { .id = id };

	return c->accounts.count > 0 &&
	       bsearch(&key, c->accounts.at, c->accounts.count, sizeof(key), by_account_id) != NULL;
}

static int by_mailbox_id(const void *a, const void *b)
{
	return compare_u64(((const struct census_mailbox *)a)->id.v,
			   ((const struct census_mailbox *)b)->id.v);
}

/* mailbox_find() needs this order, whereas the rows are in the order of their accounts. */
static void sort_mailboxes_by_id(struct census *c)
{
	if (c->mailboxes.count > 0)
		qsort(c->mailboxes.at, c->mailboxes.count, sizeof(struct census_mailbox),
		      by_mailbox_id);
}

static const struct census_mailbox *mailbox_find(const struct census *c, mailbox_id id)
{
	struct census_mailbox key = { .id = id };

	return c->mailboxes.count == 0 ? NULL
				       : bsearch(&key, c->mailboxes.at, c->mailboxes.count,
						 sizeof(key), by_mailbox_id);
}

static int by_counters_mailbox(const void *a, const void *b)
{
	return compare_u64(((const struct census_counters *)a)->mailbox.v,
			   ((const struct census_counters *)b)->mailbox.v);
}

static const struct census_counters *counters_find(const struct census *c, mailbox_id id)
{
	struct census_counters key = { .mailbox = id };

	return c->counters.count == 0 ? NULL
				      : bsearch(&key, c->counters.at, c->counters.count,
						sizeof(key), by_counters_mailbox);
}

static bool is_purged(const struct census *c, mailbox_id id)
{
	const struct census_purge *p = c->purges.at;

	for (size_t i = 0; i < c->purges.count; i++)
		if (p[i].mailbox.v == id.v)
			return true;
	return false;
}

static bool has_owner(const struct census *c, mailbox_id id)
{
	return mailbox_find(c, id) != NULL || is_purged(c, id);
}

static int by_guid(const void *a, const void *b)
{
	return memcmp(((const struct census_candidate *)a)->guid.b,
		      ((const struct census_candidate *)b)->guid.b, 16);
}

static const struct census_candidate *candidate_find(const struct census *c, guid g)
{
	struct census_candidate key = { .guid = g };

	return c->candidates.count == 0
		       ? NULL
		       : bsearch(&key, c->candidates.at, c->candidates.count, sizeof(key), by_guid);
}

static int by_message(const void *a, const void *b)
{
	const struct census_message *x = a;
	const struct census_message *y = b;
	int rc = compare_u64(x->mailbox.v, y->mailbox.v);

	return rc != 0 ? rc : compare_u64(x->uid.v, y->uid.v);
}

/* Index of the first message of mailbox m with a uid >= uid. */
static size_t message_from(const struct census *c, mailbox_id m, uint32_t uid)
{
	const struct census_message *at = c->messages.at;
	struct census_message key = { .mailbox = m, .uid = { uid } };
	struct bisect b = bisect_all(c->messages.count);

	while (bisect_next(&b))
		bisect_go(&b, by_message(&at[b.at], &key) < 0);
	return b.lo;
}

/* ---- accounts and mailboxes ---- */

static void check_accounts(struct census *c)
{
	const struct census_account *a = c->accounts.at;

	if (c->accounts.count > 0)
		qsort(c->accounts.at, c->accounts.count, sizeof(*a), by_account_id);
	for (size_t i = 0; i < c->accounts.count; i++) {
		if (a[i].id.v >= c->partition.next_account)
			census_say(c, "account %s has id %llu, but the next free id is %llu",
				   a[i].name.at, (ull)a[i].id.v, (ull)c->partition.next_account);
		if (i > 0 && a[i].id.v == a[i - 1].id.v)
			census_say(c, "accounts %s and %s have the same id", a[i - 1].name.at,
				   a[i].name.at);
	}
	const struct census_owned *o = c->owned.at;
	for (size_t i = 0; i < c->owned.count; i++)
		if (!has_account(c, o[i].account))
			census_say(
				c,
				"a row of table %s belongs to account %llu, which does not exist",
				table_name(o[i].table), (ull)o[i].account.v);
}

static int by_account_and_name(const void *a, const void *b)
{
	const struct census_mailbox *x = a;
	const struct census_mailbox *y = b;
	int rc = compare_u64(x->account.v, y->account.v);

	return rc != 0 ? rc : strcmp(x->name.at, y->name.at);
}

static void check_names(struct census *c)
{
	const struct census_mailbox *m = c->mailboxes.at;

	if (c->mailboxes.count > 0)
		qsort(c->mailboxes.at, c->mailboxes.count, sizeof(*m), by_account_and_name);
	for (size_t i = 1; i < c->mailboxes.count; i++)
		if (by_account_and_name(&m[i - 1], &m[i]) == 0)
			census_say(c, "account %llu has two mailboxes named %s",
				   (ull)m[i].account.v, m[i].name.at);
}

static void check_mailboxes(struct census *c)
{
	const struct census_mailbox *m = c->mailboxes.at;

	check_names(c);
	sort_mailboxes_by_id(c);
	if (c->counters.count > 0)
		qsort(c->counters.at, c->counters.count, sizeof(struct census_counters),
		      by_counters_mailbox);
	for (size_t i = 0; i < c->mailboxes.count; i++) {
		const struct census_counters *n = counters_find(c, m[i].id);

		if (i > 0 && m[i].id.v == m[i - 1].id.v)
			census_say(c, "two mailboxes have id %llu", (ull)m[i].id.v);
		if (m[i].id.v >= c->partition.next_mailbox)
			census_say(c, "mailbox %s has id %llu, but the next free id is %llu",
				   m[i].name.at, (ull)m[i].id.v, (ull)c->partition.next_mailbox);
		if (m[i].uidvalidity == 0 || m[i].uidvalidity > c->partition.last_uidvalidity)
			census_say(c,
				   "mailbox %s has uidvalidity %u, but the last one assigned is %u",
				   m[i].name.at, m[i].uidvalidity, c->partition.last_uidvalidity);
		if (!has_account(c, m[i].account))
			census_say(c, "mailbox %s belongs to account %llu, which does not exist",
				   m[i].name.at, (ull)m[i].account.v);
		if (n == NULL || n->account.v != m[i].account.v)
			census_say(c, "mailbox %s has no counters", m[i].name.at);
		if (is_purged(c, m[i].id))
			census_say(c, "mailbox %s is marked for deletion, but still exists",
				   m[i].name.at);
	}
	if (c->counters.count != c->mailboxes.count)
		census_say(c, "there are %zu mailboxes, but %zu rows of mailbox counters",
			   c->mailboxes.count, c->counters.count);
}

static void check_rights(struct census *c)
{
	const struct census_rights *r = c->rights.at;

	for (size_t i = 0; i < c->rights.count; i++) {
		const struct census_mailbox *m = mailbox_find(c, r[i].mailbox);

		if (m == NULL || m->account.v != r[i].account.v)
			census_say(
				c,
				"access rights are stored for mailbox %llu, which does not exist",
				(ull)r[i].mailbox.v);
	}
}

/* Usage and counters are both in the order of accounts. */
static void check_usage(struct census *c)
{
	const struct census_usage *u = c->usages.at;
	const struct census_counters *n = c->counters.at;
	size_t j = 0;

	sort_mailboxes_by_id(c);
	for (size_t i = 0; i < c->usages.count; i++) {
		uint64_t bytes = 0;
		uint64_t messages = 0;

		while (j < c->counters.count && n[j].account.v < u[i].account.v)
			j++;
		for (; j < c->counters.count && n[j].account.v == u[i].account.v; j++) {
			const struct census_mailbox *m = mailbox_find(c, n[j].mailbox);

			if (m != NULL && m->kept)
				continue;
			bytes += n[j].row->bytes;
			messages += n[j].row->exists;
		}
		if (!has_account(c, u[i].account))
			census_say(
				c,
				"usage counters are stored for account %llu, which does not exist",
				(ull)u[i].account.v);
		if (bytes != u[i].bytes || messages != u[i].messages)
			census_say(c,
				   "account %llu: its usage counters show %llu messages and %llu "
				   "bytes, but its mailboxes contain %llu messages and %llu bytes",
				   (ull)u[i].account.v, (ull)u[i].messages, (ull)u[i].bytes,
				   (ull)messages, (ull)bytes);
	}
	if (c->usages.count != c->accounts.count)
		census_say(c, "there are %zu accounts, but %zu rows of usage counters",
			   c->accounts.count, c->usages.count);
}

/* ---- messages and flags ---- */

/* What the rows of one mailbox add up to. */
struct sums {
	mailbox_id mailbox;
	uint32_t exists, unseen, deleted;
	uint64_t bytes, deleted_bytes;
	uint64_t highest,
		own_highest; /* modseqs that everybody sees; of one reader's annotations */
	uint32_t uid;
};

static void compare_number(struct census *c, const struct sums *s, const char *what, uint64_t said,
			   uint64_t is)
{
	if (said != is)
		census_say(c,
			   "mailbox %llu: the counter %s is %llu, but the mailbox's rows add up to "
			   "%llu",
			   (ull)s->mailbox.v, what, (ull)said, (ull)is);
}

static void compare_sums(struct census *c, const struct sums *s)
{
	const struct census_counters *n = counters_find(c, s->mailbox);

	if (n == NULL)
		return; /* told already, or being purged */
	compare_number(c, s, "exists", n->row->exists, s->exists);
	compare_number(c, s, "unseen", n->row->unseen, s->unseen);
	compare_number(c, s, "deleted", n->row->deleted, s->deleted);
	compare_number(c, s, "bytes", n->row->bytes, s->bytes);
	compare_number(c, s, "deleted_bytes", n->row->deleted_bytes, s->deleted_bytes);
	if (s->uid >= n->row->uidnext)
		census_say(c, "mailbox %llu: uidnext is %u, but a message has uid %u",
			   (ull)s->mailbox.v, n->row->uidnext, s->uid);
	if (s->highest > n->row->highestmodseq)
		census_say(c, "mailbox %llu: highestmodseq is %llu, but a message has modseq %llu",
			   (ull)s->mailbox.v, (ull)n->row->highestmodseq, (ull)s->highest);
	if (s->own_highest > n->row->highestmodseq && s->own_highest > n->row->given)
		census_say(c,
			   "mailbox %llu: an annotation has modseq %llu, which was never assigned",
			   (ull)s->mailbox.v, (ull)s->own_highest);
	if (n->row->given != 0 && n->row->given < n->row->highestmodseq)
		census_say(
			c,
			"mailbox %llu: highestmodseq is %llu, but the last modseq assigned is %llu",
			(ull)s->mailbox.v, (ull)n->row->highestmodseq, (ull)n->row->given);
	if (n->row->recent_from == 0 || n->row->recent_from > n->row->uidnext)
		census_say(
			c,
			"mailbox %llu: recent_from is %u, which is not between 1 and uidnext (%u)",
			(ull)s->mailbox.v, n->row->recent_from, n->row->uidnext);
}

static void sum_up(struct sums *s, const struct census_flags *f)
{
	bool deleted = (f->system & FLAG_DELETED) != 0;

	s->exists++;
	s->unseen += (f->system & FLAG_SEEN) == 0;
	s->deleted += deleted;
	s->bytes += f->size;
	s->deleted_bytes += deleted ? f->size : 0;
	s->highest = f->modseq > s->highest ? f->modseq : s->highest;
	s->uid = f->uid.v;
}

/* They count as octets of the mailbox. */
static void sum_up_notes(const struct census *c, struct sums *s, size_t *at)
{
	const struct census_note *n = c->notes.at;

	while (*at < c->notes.count && n[*at].mailbox.v < s->mailbox.v)
		++*at;
	for (; *at < c->notes.count && n[*at].mailbox.v == s->mailbox.v; ++*at) {
		uint64_t *highest = n[*at].own ? &s->own_highest : &s->highest;

		s->bytes += n[*at].bytes;
		*highest = n[*at].modseq > *highest ? n[*at].modseq : *highest;
	}
}

/* Mailboxes, flags rows and annotations in the same order: by mailbox id. */
static void check_counters(struct census *c)
{
	const struct census_mailbox *m = c->mailboxes.at;
	const struct census_flags *f = c->flags.at;
	size_t at = 0, note = 0;

	for (size_t i = 0; i < c->mailboxes.count; i++) {
		struct sums s = { .mailbox = m[i].id };

		while (at < c->flags.count && f[at].mailbox.v < m[i].id.v)
			at++;
		for (; at < c->flags.count && f[at].mailbox.v == m[i].id.v; at++)
			sum_up(&s, &f[at]);
		sum_up_notes(c, &s, &note);
		compare_sums(c, &s);
	}
}

/* Every message has a flags row with its size, and the other way round. */
static void check_pairs(struct census *c)
{
	const struct census_message *m = c->messages.at;
	const struct census_flags *f = c->flags.at;
	size_t j = 0;

	for (size_t i = 0; i < c->messages.count || j < c->flags.count;) {
		struct census_message other = { 0 };

		if (j < c->flags.count)
			other = (struct census_message){ .mailbox = f[j].mailbox, .uid = f[j].uid };
		int order = i == c->messages.count ? 1
			    : j == c->flags.count  ? -1
						   : by_message(&m[i], &other);
		if (order != 0)
			census_say(c,
				   "mailbox %llu, uid %u: the message needs a row in the tables "
				   "message and flags, but has one only in table %s",
				   (ull)(order < 0 ? m[i].mailbox.v : other.mailbox.v),
				   order < 0 ? m[i].uid.v : other.uid.v,
				   order < 0 ? "message" : "flags");
		else if (m[i].info.size != f[j].size)
			census_say(c,
				   "mailbox %llu, uid %u: the message's size is %llu in table "
				   "message, but %u in table flags",
				   (ull)m[i].mailbox.v, m[i].uid.v, (ull)m[i].info.size, f[j].size);
		if (order <= 0 && !has_owner(c, m[i].mailbox) &&
		    (i == 0 || m[i - 1].mailbox.v != m[i].mailbox.v))
			census_say(c, "messages are stored for mailbox %llu, which does not exist",
				   (ull)m[i].mailbox.v);
		i += order <= 0;
		j += order >= 0;
	}
}

static int by_slot(const void *a, const void *b)
{
	const struct census_slot *x = a;
	const struct census_keyword *y = b;
	int rc = compare_u64(x->mailbox.v, y->mailbox.v);

	return rc != 0 ? rc : (x->slot > y->slot) - (x->slot < y->slot);
}

static void check_keywords(struct census *c)
{
	const struct census_keyword *k = c->keywords.at;
	const struct census_slot *s = c->slots.at;

	for (size_t i = 0; i < c->keywords.count; i++)
		if (!has_owner(c, k[i].mailbox))
			census_say(c, "a keyword is stored for mailbox %llu, which does not exist",
				   (ull)k[i].mailbox.v);
	for (size_t i = 0; i < c->slots.count; i++) {
		bool named = c->keywords.count > 0 &&
			     bsearch(&s[i], k, c->keywords.count, sizeof(*k), by_slot) != NULL;

		if (!named && !is_purged(c, s[i].mailbox))
			census_say(c, "mailbox %llu: keyword slot %u is in use but has no name",
				   (ull)s[i].mailbox.v, s[i].slot);
	}
}

/* Each belongs to a mailbox that exists, or is being purged, or to an account. */
static void check_metadata(struct census *c)
{
	const struct census_metadata *m = c->metadata.at;

	for (size_t i = 0; i < c->metadata.count; i++)
		if (m[i].mailbox.v != 0 ? !has_owner(c, m[i].mailbox)
					: !has_account(c, m[i].account))
			census_say(c,
				   "an annotation is stored for account %llu, mailbox %llu, which "
				   "does not exist",
				   (ull)m[i].account.v, (ull)m[i].mailbox.v);
}

/* Each belongs to a message. */
static void check_notes(struct census *c)
{
	const struct census_note *n = c->notes.at;
	const struct census_message *m = c->messages.at;

	for (size_t i = 0; i < c->notes.count; i++) {
		size_t at = message_from(c, n[i].mailbox, n[i].uid.v);

		if (at == c->messages.count || m[at].mailbox.v != n[i].mailbox.v ||
		    m[at].uid.v != n[i].uid.v)
			census_say(c,
				   "an annotation is stored for mailbox %llu, uid %u, which does "
				   "not exist",
				   (ull)n[i].mailbox.v, n[i].uid.v);
	}
}

/* What readers have for themselves goes with the last message that it is about. */
static void check_own(struct census *c)
{
	const struct census_own *o = c->own.at;
	const struct census_message *m = c->messages.at;

	for (size_t i = 0; i < c->own.count; i++) {
		size_t at = message_from(c, o[i].mailbox, o[i].page * OWN_PAGE_MESSAGES);
		bool any = at < c->messages.count && m[at].mailbox.v == o[i].mailbox.v &&
			   m[at].uid.v / OWN_PAGE_MESSAGES == o[i].page;

		if (!has_owner(c, o[i].mailbox) || (!any && counters_find(c, o[i].mailbox) != NULL))
			census_say(c,
				   "mailbox %llu: per-user flags are stored for uids from %u on, "
				   "but no such messages exist",
				   (ull)o[i].mailbox.v, o[i].page * OWN_PAGE_MESSAGES);
	}
}

/* ---- vanished ---- */

static void check_gone(struct census *c, const struct census_vanished *v)
{
	const struct census_message *m = c->messages.at;
	struct uidset_iter it;
	struct uid_range range = { 0, 0 };
	const struct census_counters *n = counters_find(c, v->mailbox);

	uidset_iter_init(&it, v->uids);
	while (uidset_iter_next(&it, &range)) {
		size_t i = message_from(c, v->mailbox, range.lo);

		if (i < c->messages.count && m[i].mailbox.v == v->mailbox.v &&
		    m[i].uid.v <= range.hi)
			census_say(c,
				   "mailbox %llu: uid %u is recorded as expunged, but the message "
				   "still exists",
				   (ull)v->mailbox.v, m[i].uid.v);
	}
	if (it.corrupt || range.lo == 0)
		census_say(c, "mailbox %llu: the expunge record with modseq %llu is damaged",
			   (ull)v->mailbox.v, (ull)v->modseq.v);
	if (n != NULL && (range.hi >= n->row->uidnext || v->modseq.v > n->row->highestmodseq ||
			  v->modseq.v <= n->row->horizon))
		census_say(c,
			   "mailbox %llu: the expunge record with modseq %llu and uids up to %u is "
			   "out of range (horizon %llu, highestmodseq %llu, uidnext %u)",
			   (ull)v->mailbox.v, (ull)v->modseq.v, range.hi, (ull)n->row->horizon,
			   (ull)n->row->highestmodseq, n->row->uidnext);
}

static void check_vanished(struct census *c)
{
	const struct census_vanished *v = c->vanished.at;
	const struct census_counters *n = c->counters.at;

	for (size_t i = 0; i < c->vanished.count; i++) {
		if (!has_owner(c, v[i].mailbox))
			census_say(c,
				   "an expunge record is stored for mailbox %llu, which does not "
				   "exist",
				   (ull)v[i].mailbox.v);
		check_gone(c, &v[i]);
	}
	for (size_t i = 0, at = 0; i < c->counters.count; i++) {
		uint32_t rows = 0;

		while (at < c->vanished.count && v[at].mailbox.v < n[i].mailbox.v)
			at++;
		for (; at < c->vanished.count && v[at].mailbox.v == n[i].mailbox.v; at++)
			rows++;
		if (rows != n[i].row->vanished_rows)
			census_say(c,
				   "mailbox %llu: there are %u expunge records, but the mailbox's "
				   "counters show %u",
				   (ull)n[i].mailbox.v, rows, n[i].row->vanished_rows);
	}
}

/* ---- bodies ---- */

static int by_body(const void *a, const void *b)
{
	const struct census_message *x = a;
	const struct census_message *y = b;
	int rc = memcmp(x->info.guid.b, y->info.guid.b, 16);

	return rc != 0 ? rc : by_message(a, b);
}

/* From here on messages are in the order of their bodies. */
static void check_bodyrefs(struct census *c)
{
	const struct census_message *m = c->messages.at;
	const struct census_bodyref *r = c->bodyrefs.at;
	size_t j = 0;

	if (c->messages.count > 0)
		qsort(c->messages.at, c->messages.count, sizeof(*m), by_body);
	for (size_t i = 0; i < c->messages.count || j < c->bodyrefs.count;) {
		struct census_message other = { 0 };

		if (j < c->bodyrefs.count)
			other = (struct census_message){ .mailbox = r[j].mailbox,
							 .uid = r[j].uid,
							 .info.guid = r[j].guid };
		int order = i == c->messages.count   ? 1
			    : j == c->bodyrefs.count ? -1
						     : by_body(&m[i], &other);
		if (order != 0)
			census_say(
				c, "mailbox %llu, uid %u: %s",
				(ull)(order < 0 ? m[i].mailbox.v : other.mailbox.v),
				order < 0 ? m[i].uid.v : other.uid.v,
				order < 0
					? "the message has no reference to its body"
					: "a reference to a body exists, but the message does not");
		i += order <= 0;
		j += order >= 0;
	}
}

static int by_guid_of_message(const void *key, const void *at)
{
	return memcmp(((const guid *)key)->b, ((const struct census_message *)at)->info.guid.b, 16);
}

static bool is_referenced(const struct census *c, guid g)
{
	return c->messages.count > 0 &&
	       bsearch(&g, c->messages.at, c->messages.count, sizeof(struct census_message),
		       by_guid_of_message) != NULL;
}

static int by_guid_of_body(const void *key, const void *at)
{
	return memcmp(((const guid *)key)->b, ((const struct census_body *)at)->guid.b, 16);
}

static bool body_fits(const struct census_body *b, uint32_t chunks, bool shape, uint64_t size)
{
	uint32_t want = chunks == 0 ? 1 : chunks;

	return b->chunks == want && !b->gap && !b->short_chunk && (shape || b->bytes == size);
}

static int by_guid_of_location(const void *key, const void *at)
{
	return memcmp(((const guid *)key)->b, ((const struct census_location *)at)->guid.b, 16);
}

static const struct census_location *location_find(const struct census *c, guid g)
{
	return c->locations.count == 0
		       ? NULL
		       : bsearch(&g, c->locations.at, c->locations.count,
				 sizeof(struct census_location), by_guid_of_location);
}

size_t census_count_bodies(const struct census *c)
{
	const struct census_body *b = c->bodies.at;
	size_t count = c->locations.count;

	for (size_t i = 0; i < c->bodies.count; i++)
		count += location_find(c, b[i].guid) == NULL;
	return count;
}

/* The body (or shape) of each message is there, whole, and no candidate. A packed body may have any
 * of its chunks in addition to its location. */
static void check_bodies(struct census *c, const struct census_list *list, bool shape)
{
	const char *what = shape ? "MIME structure" : "body";
	const struct census_message *m = c->messages.at;

	for (size_t i = 0; i < c->messages.count; i++) {
		const struct message_info *info = &m[i].info;
		const struct census_body *b = list->count == 0
						      ? NULL
						      : bsearch(&info->guid, list->at, list->count,
								sizeof(*b), by_guid_of_body);
		const struct census_location *location =
			shape ? NULL : location_find(c, info->guid);

		if (location != NULL && location->size != info->size)
			census_say(c, "mailbox %llu, uid %u: the packed body has the wrong size",
				   (ull)m[i].mailbox.v, m[i].uid.v);
		else if (location == NULL && b == NULL && (shape || info->size > 0))
			census_say(c, "mailbox %llu, uid %u: the message's %s is missing",
				   (ull)m[i].mailbox.v, m[i].uid.v, what);
		else if (location == NULL && b != NULL &&
			 !body_fits(b, shape ? info->shape_chunks : info->chunks, shape,
				    info->size))
			census_say(c, "mailbox %llu, uid %u: the message's %s is incomplete",
				   (ull)m[i].mailbox.v, m[i].uid.v, what);
		if (!shape && candidate_find(c, info->guid) != NULL)
			census_say(c,
				   "mailbox %llu, uid %u: the message exists, but its body is "
				   "marked for deletion",
				   (ull)m[i].mailbox.v, m[i].uid.v);
	}
}

/* Every other body (or shape) is a candidate, which knows of all its chunks. */
static void check_unreferenced(struct census *c, const struct census_list *list, bool shape)
{
	const struct census_body *b = list->at;

	for (size_t i = 0; i < list->count; i++) {
		const struct census_candidate *k = candidate_find(c, b[i].guid);

		if (!is_referenced(c, b[i].guid) &&
		    (k == NULL || b[i].chunks > (shape ? k->row.shape_chunks : k->row.chunks)))
			census_say(c,
				   "a %s of %llu bytes belongs to no message and is not marked for "
				   "deletion",
				   shape ? "MIME structure" : "body", (ull)b[i].bytes);
	}
}

/* CO3 in storage/state/cut_cold.c */
static void check_unreferenced_locations(struct census *c)
{
	const struct census_location *at = c->locations.at;

	for (size_t i = 0; i < c->locations.count; i++)
		if (!is_referenced(c, at[i].guid) && candidate_find(c, at[i].guid) == NULL)
			census_say(c,
				   "a packed body of %llu bytes belongs to no message and is not "
				   "marked for deletion",
				   (ull)at[i].size);
}

/* ---- all of it ---- */

void check_census(struct census *c)
{
	check_accounts(c);
	check_usage(c);
	check_mailboxes(c);
	check_rights(c);
	check_counters(c);
	check_number(c);
	check_pairs(c);
	check_keywords(c);
	check_metadata(c);
	check_notes(c);
	check_own(c);
	check_vanished(c);
	check_bodyrefs(c);
	check_bodies(c, &c->bodies, false);
	check_bodies(c, &c->shapes, true);
	check_unreferenced(c, &c->bodies, false);
	check_unreferenced(c, &c->shapes, true);
	check_unreferenced_locations(c);
	check_packs(c);
}
