#include "storage/change/pauses.h"

#include "storage/base/crash_point.h"
#include "storage/base/time_units.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/rights.h"

#include <string.h>

enum {
	RECENT_SHARE_SECONDS = 30 * DAY_SECONDS,
	STEP_MAILBOXES_MAX = 64,           /* that one log entry changes */
	STEP_MAX_BYTES = RIGHTS_MAX_BYTES, /* of their ACLs; one more may follow */
};

/* ---- forwarding, scripts and the vacation reply ---- */

/* No command directly follows a letter or a quote, as the names in `require` do. */
static bool has_word(struct span text, const char *word)
{
	size_t bytes = strlen(word);

	for (size_t i = 0; i + bytes <= text.bytes; i++)
		if (g_ascii_tolower(text.at[i]) == word[0] &&
		    g_ascii_strncasecmp(text.at + i, word, bytes) == 0 &&
		    (i == 0 || (text.at[i - 1] != '"' && !g_ascii_isalpha(text.at[i - 1]))))
			return true;
	return false;
}

static bool has_sending_action(struct span text)
{
	for (size_t i = 0; pause_sending_actions[i] != NULL; i++)
		if (has_word(text, pause_sending_actions[i]))
			return true;
	return false;
}

/* Returns whether a string may name another account's folder, directly or through a variable. A
 * backslash can precede any character of a string. */
static bool may_name_other_account(struct span text)
{
	static const char *const signs[] = { "Other Users", "Shared/", "Shared.", "${" };
	GString *plain = g_string_sized_new(text.bytes);
	bool may = false;

	for (size_t i = 0; i < text.bytes; i++)
		if (text.at[i] != '\\' && text.at[i] != '\0')
			g_string_append_c(plain, text.at[i]);
	for (size_t i = 0; i < G_N_ELEMENTS(signs); i++)
		may = may || strstr(plain->str, signs[i]) != NULL;
	(void)g_string_free(plain, TRUE);
	return may;
}

/* Errs toward true, so that no trick of the syntax escapes the pause. In a script of several
 * pieces, a command could span two of them. */
bool pauses_is_sending_script(const char *entry, struct span text)
{
	return entry_name_is_within(entry, ENTRY_SIEVE_SCRIPTS, UINT32_MAX) &&
	       (!entry_name_is_within(entry, ENTRY_SIEVE_SCRIPTS, 1) || has_sending_action(text) ||
		(has_word(text, "fileinto") && may_name_other_account(text)));
}

static bool sets_entry(const Tm__SetMetadata *op, const char *name)
{
	for (size_t i = 0; i < op->n_entries; i++)
		if (strcmp(op->entries[i]->name, name) == 0)
			return true;
	return false;
}

/* Returns whether a script may send mail after the op. */
static bool has_sending_script(const struct account *a, const Tm__SetMetadata *op)
{
	struct metadata_walk w = metadata_from(a->metadata, 0);
	const struct metadata_entry *m;

	for (size_t i = 0; i < op->n_entries; i++) {
		const Tm__SetMetadataEntry *to = op->entries[i];

		if (!to->remove &&
		    pauses_is_sending_script(to->name, span_of(to->value.data, to->value.len)))
			return true;
	}
	while ((m = metadata_next(&w)) != NULL && m->mailbox == 0)
		if (!sets_entry(op, m->name) && pauses_is_sending_script(m->name, m->value))
			return true;
	return false;
}

uint32_t pauses_due(const struct account *a)
{
	static const Tm__SetMetadata no_change = TM__SET_METADATA__INIT;
	uint32_t due = has_sending_script(a, &no_change) ? PAUSE_FILTERS : 0;

	if (metadata_find(a->metadata, 0, READER_OWNER, ENTRY_FORWARDING) != NULL)
		due |= PAUSE_FORWARDING;
	if (metadata_find(a->metadata, 0, READER_OWNER, ENTRY_AWAY) != NULL)
		due |= PAUSE_VACATION;
	return due;
}

bool pauses_may_start_sending(const struct account *a, const Tm__SetMetadata *op)
{
	bool may_run_script = false;

	for (size_t i = 0; i < op->n_entries; i++) {
		const Tm__SetMetadataEntry *to = op->entries[i];

		if (strcmp(to->name, ENTRY_AWAY) == 0 && !to->remove)
			return true;
		if (entry_name_is_within(to->name, ENTRY_SIEVE_SCRIPTS, UINT32_MAX))
			may_run_script |= !to->remove || !sets_entry(op, ENTRY_SIEVE_LIST);
		else if (strcmp(to->name, ENTRY_SIEVE_LIST) == 0 && to->value.len > 0)
			may_run_script |= memchr(to->value.data, '*', to->value.len) != NULL;
	}
	return may_run_script && has_sending_script(a, op);
}

static void end_pause(struct evaluation *e, struct account *a, uint32_t bits)
{
	if ((a->row->paused & bits) == 0)
		return;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_ACCOUNT_CHANGED);

	r->account_changed->row = arena_copy_message(e->arena, &a->row->base);
	r->account_changed->row->paused &= ~bits;
	r->account_changed->same_credentials = true;
	eval_touch_account(e, a, true);
	eval_add(e, r);
}

void pauses_end_replaced(struct evaluation *e, struct account *a, const Tm__SetMetadata *op)
{
	uint32_t replaced = 0;

	if (a->row->paused == 0)
		return;
	if (sets_entry(op, ENTRY_FORWARDING))
		replaced |= PAUSE_FORWARDING;
	if (sets_entry(op, ENTRY_AWAY))
		replaced |= PAUSE_VACATION;
	if (sets_entry(op, ENTRY_SIEVE_LIST) && !has_sending_script(a, op))
		replaced |= PAUSE_FILTERS;
	end_pause(e, a, replaced);
}

/* ---- shares ---- */

/* A share of unknown age counts as recent. A denial is never paused. */
static bool is_share_due(const struct evaluation *e, const Tm__ChangePause *op,
			 const Tm__RightsEntry *share)
{
	if (!op->pause_shares)
		return share->paused != 0 && strcmp(share->identifier, op->confirm_share) == 0;
	return share->rights != 0 && share->identifier[0] != '-' &&
	       (share->time == 0 ||
		e->now - share->time <=
			(int64_t)TEST_BOUND("TIDEMARK_RECENT_SHARE_SECONDS", RECENT_SHARE_SECONDS));
}

static bool has_share_due(const struct evaluation *e, const Tm__ChangePause *op,
			  const struct mailbox *m)
{
	for (size_t i = 0; m->rights != NULL && i < m->rights->n_entries; i++)
		if (is_share_due(e, op, m->rights->entries[i]))
			return true;
	return false;
}

static void switch_shares(struct evaluation *e, const Tm__ChangePause *op, struct mailbox *m)
{
	Tm__RightsRow *row = rights_copy(m->rights, e->arena);

	for (size_t i = 0; i < row->n_entries; i++) {
		Tm__RightsEntry *share = row->entries[i];
		uint32_t rights = share->rights;

		if (is_share_due(e, op, share)) {
			share->rights = share->paused;
			share->paused = rights;
		}
	}
	eval_replace_rights(e, m, row);
}

/* Changes the mailboxes that fit one log entry. The op is evaluated again until none is left. */
static enum evaluated change_shares(struct evaluation *e, struct account *a,
				    const Tm__ChangePause *op)
{
	struct mailbox *due[STEP_MAILBOXES_MAX];
	size_t count = 0, bytes = 0;
	GHashTableIter it;
	gpointer value;

	if (e->batch->op_count > 0)
		return NEXT_BATCH;
	g_hash_table_iter_init(&it, a->by_id);
	while (count < STEP_MAILBOXES_MAX && bytes < STEP_MAX_BYTES &&
	       g_hash_table_iter_next(&it, NULL, &value)) {
		struct mailbox *m = value;

		if (!has_share_due(e, op, m))
			continue;
		enum evaluated rc = eval_pages(e, m);

		if (rc != EVALUATED)
			return rc;
		bytes += tm__rights_row__get_packed_size(m->rights);
		due[count++] = m;
	}
	for (size_t i = 0; i < count; i++)
		switch_shares(e, op, due[i]);
	return count > 0 ? AFTER_RECORDS : evaluated(e, TM__OUTCOME__DONE, NULL);
}

enum evaluated evaluate_change_pause(struct evaluation *e, const Tm__ChangePause *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_PAUSES))
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	if (op->confirm == 0)
		return change_shares(e, a, op);
	end_pause(e, a, op->confirm);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
