#include "storage/change/evaluate_directory.h"

#include "storage/change/directory.h"
#include "storage/change/domain_rows.h"
#include "storage/change/evaluate_parts.h"

#include <assert.h>
#include <string.h>

static const Tm__DirectoryChanged *last_change(Tm__Record *const *records, size_t count,
					       const char *key)
{
	while (count-- > 0)
		if (records[count]->what_case == TM__RECORD__WHAT_DIRECTORY_CHANGED &&
		    strcmp(records[count]->directory_changed->key, key) == 0)
			return records[count]->directory_changed;
	return NULL;
}

/* All earlier batches are committed (W1), so only this one can hold a newer row. */
Tm__DirectoryRow *eval_directory_row(struct evaluation *e, const char *key)
{
	const Tm__DirectoryChanged *change = last_change(e->records, e->record_count, key);

	for (size_t i = e->batch->entry.n_changes; change == NULL && i-- > 0;)
		change = last_change(e->batch->changes[i]->records, e->batch->changes[i]->n_records,
				     key);
	if (change == NULL)
		return directory_get(e->accounts->directory, key, e->arena);
	return change->row == NULL ? NULL : arena_copy_message(e->arena, &change->row->base);
}

void eval_directory_put(struct evaluation *e, const char *key, const Tm__DirectoryRow *row)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_DIRECTORY_CHANGED);

	assert(eval_knows(e, FEATURE_DOMAINS));
	assert(strlen(key) <= DIRECTORY_KEY_MAX_BYTES);
	r->directory_changed->key = eval_strdup(e, key);
	if (row != NULL) {
		r->directory_changed->row = arena_copy_message(e->arena, &row->base);
		/* Random, so that a row that was deleted and written again has a new version. */
		r->directory_changed->row->version =
			(uint64_t)g_random_int() << 32 | g_random_int() | 1;
		if (row->token != NULL && !eval_knows(e, FEATURE_CREDENTIALS))
			r->directory_changed->row->token->created_by = eval_strdup(e, "");
	}
	eval_add(e, r);
}

enum evaluated eval_domain_result(struct evaluation *e, Tm__Outcome outcome, Tm__DomainRow *domain,
				  Tm__MemberRow *member)
{
	Tm__DomainResult *result = arena_alloc(e->arena, sizeof(*result));

	tm__domain_result__init(result);
	result->domain = domain;
	result->member = member;
	e->result->what_case = TM__OP_RESULT__WHAT_DOMAIN;
	e->result->domain = result;
	return evaluated(e, outcome, NULL);
}

/* Returns DONE if the domain that the op names accepts the row. */
static Tm__Outcome check_owning_domain(struct evaluation *e, const Tm__ChangeDirectory *op)
{
	const Tm__DirectoryRow *owner = eval_directory_row(e, domain_key(e->arena, op->domain));

	if (owner == NULL || owner->domain->number != op->domain_number ||
	    (op->row != NULL && !domain_takes_keys(owner->domain)))
		return TM__OUTCOME__NO_ACCOUNT;
	if (op->certificates_max > 0 && op->expected == 0 &&
	    directory_count(e->accounts->directory,
			    certificate_row_key(e->arena, op->domain, "")) >= op->certificates_max)
		return TM__OUTCOME__TOO_MANY;
	return TM__OUTCOME__DONE;
}

enum evaluated evaluate_change_directory(struct evaluation *e, const Tm__ChangeDirectory *op)
{
	size_t row_bytes = op->row == NULL ? 0 : tm__directory_row__get_packed_size(op->row);
	bool has_keys = g_str_has_prefix(op->key, KEYS_PREFIX) || strcmp(op->key, MTA_KEY) == 0;

	if (!eval_knows(e, has_keys ? FEATURE_DOMAIN_KEYS : FEATURE_DOMAINS))
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	if (strlen(op->key) > DIRECTORY_KEY_MAX_BYTES || row_bytes > DIRECTORY_ROW_MAX_BYTES)
		return evaluated(e, TM__OUTCOME__TOO_BIG, NULL);
	if (row_bytes + 2 * (size_t)DIRECTORY_KEY_MAX_BYTES > batch_room(e->batch))
		return NEXT_BATCH;
	if (op->certificates_max > 0 && e->batch->entry.n_changes > 0)
		return NEXT_BATCH; /* Only committed rows can be counted. */
	Tm__Outcome verdict =
		op->domain[0] == '\0' ? TM__OUTCOME__DONE : check_owning_domain(e, op);
	const Tm__DirectoryRow *current = eval_directory_row(e, op->key);

	if (verdict != TM__OUTCOME__DONE)
		return evaluated(e, verdict, NULL);
	if (op->expected != (current == NULL ? 0 : current->version))
		return evaluated(e, TM__OUTCOME__CHANGED, NULL);
	if (current != NULL || op->row != NULL)
		eval_directory_put(e, op->key, op->row);
	if (has_keys && current != NULL && op->row == NULL)
		e->records[e->record_count - 1]->directory_changed->erases = true;
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
