#include "storage/change/evaluate_sending.h"

#include "storage/base/alias_counters.h"
#include "storage/change/domain_rows.h"
#include "storage/change/evaluate_directory.h"
#include "storage/change/evaluate_parts.h"

#include <glib.h>
#include <string.h>

static bool take_from_counter(struct alias_counters *c, const Tm__CountRecipients *op)
{
	const struct send_limits defaults = { { op->hour_max, op->day_max } };

	if (op->alias == 0)
		return send_counter_take(&c->total, op->take, defaults);
	return alias_counters_take(c, op->alias, op->take, defaults);
}

/* Applies the op to a stored counter. Returns false if the recipients would exceed a limit. */
static bool change_counter(struct evaluation *e, const Tm__CountRecipients *op, struct span stored,
			   ProtobufCBinaryData *ret)
{
	struct alias_counters c;
	struct buf text = { 0 };

	alias_counters_parse(stored, e->now, &c);
	if (op->take > 0 && !take_from_counter(&c, op))
		return false;
	send_counter_refund(&c.total, op->refund);
	if (op->refuse)
		(void)send_counter_refuse(&c.total);
	if (op->reset) {
		send_counter_reset(&c.total);
		c.count = 0;
	}
	if (op->set_hour_max)
		c.total.own[SEND_HOUR] = op->hour_max;
	if (op->set_day_max)
		c.total.own[SEND_DAY] = op->day_max;
	alias_counters_put(&c, &text);
	*ret = eval_copy_bytes(e, buf_span(&text));
	buf_free(&text);
	return true;
}

static enum evaluated count_for_account(struct evaluation *e, const Tm__CountRecipients *op)
{
	Tm__SetMetadataEntry submitted = TM__SET_METADATA_ENTRY__INIT, forwarded = submitted;
	Tm__SetMetadataEntry *entries[] = { &submitted, &forwarded };
	Tm__SetMetadata set = TM__SET_METADATA__INIT;
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	const struct metadata_entry *old =
		metadata_find(a->metadata, 0, READER_OWNER, ENTRY_SUBMITTED);

	if (!change_counter(e, op, old == NULL ? span_str("") : old->value, &submitted.value))
		return evaluated(e, TM__OUTCOME__TOO_MANY, NULL);
	submitted.name = eval_strdup(e, ENTRY_SUBMITTED);
	forwarded.name = eval_strdup(e, ENTRY_SIEVE_SENT);
	forwarded.remove = true;
	set.entries = entries;
	set.n_entries = op->reset ? 2 : 1;
	return evaluate_set_metadata(e, &set);
}

static enum evaluated count_for_domain(struct evaluation *e, const Tm__CountRecipients *op)
{
	Tm__ChangeDirectory change = TM__CHANGE_DIRECTORY__INIT;
	Tm__DirectoryRow empty = TM__DIRECTORY_ROW__INIT;

	change.key = domain_counter_key(e->arena, op->domain);
	change.row = eval_directory_row(e, change.key);
	if (change.row == NULL)
		change.row = &empty;
	change.expected = change.row->version;
	ProtobufCBinaryData *text = &change.row->send_counter;

	if (!change_counter(e, op, span_of(text->data, text->len), text))
		return evaluated(e, TM__OUTCOME__TOO_MANY, NULL);
	return evaluate_change_directory(e, &change);
}

/* Converts the op of a node that does not use FEATURE_ALIAS_FIELD. */
static Tm__CountRecipients with_alias_field(struct evaluation *e, const Tm__CountRecipients *op)
{
	Tm__CountRecipients copy = *op;
	char *hash = eval_strdup(e, op->domain);

	copy.domain = strsep(&hash, ALIAS_COUNTERS_SEPARATOR);
	if (hash != NULL)
		copy.alias = g_ascii_strtoull(hash, NULL, 16);
	return copy;
}

enum evaluated evaluate_count_recipients(struct evaluation *e, const Tm__CountRecipients *op)
{
	if (!eval_knows(e, FEATURE_SEND_LIMITS))
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	if (op->domain[0] == '\0')
		return count_for_account(e, op);
	const Tm__CountRecipients converted = with_alias_field(e, op);

	return count_for_domain(e, &converted);
}

void eval_delete_domain_counter(struct evaluation *e, const char *domain)
{
	char *aliases = g_strconcat(domain, SEND_COUNTER_ALIASES, NULL);
	const char *keys[] = { domain_counter_key(e->arena, domain),
			       domain_counter_key(e->arena, aliases) };

	for (size_t i = 0; i < G_N_ELEMENTS(keys); i++)
		if (eval_directory_row(e, keys[i]) != NULL)
			eval_directory_put(e, keys[i], NULL);
	g_free(aliases);
}
