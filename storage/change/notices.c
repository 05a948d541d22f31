#include "storage/change/notices.h"

#include "storage/base/account_row.h"
#include "storage/base/flag_bits.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/evaluate_restore.h"

static struct notice notice_of(const struct account *a, enum notice_kind kind)
{
	return (struct notice){ .kind = kind,
				.account = a->name,
				.name = account_current_name(a->row),
				.account_id = a->id };
}

static void add_notice(struct evaluation *e, const struct notice *n)
{
	struct notice *copy = arena_alloc(e->arena, sizeof(*copy));

	*copy = *n;
	copy->account = eval_strdup(e, n->account);
	copy->name = eval_strdup(e, n->name);
	*e->batch->notices_end = copy;
	e->batch->notices_end = &copy->next;
}

bool notice_of_quota(const struct account *a, const struct quota *own,
		     const struct quota_presets *presets, struct notice *ret)
{
	const struct quota limits = quota_in_force(own, presets);
	const struct usage usage = account_usage_now(a);
	const struct quota_level level = quota_level_of(&limits, usage.bytes, usage.messages);

	if (level.percent <= usage.warned)
		return false;
	*ret = notice_of(a, NOTICE_QUOTA);
	ret->level = level;
	ret->warned = usage.warned;
	return true;
}

/* ---- spam ---- */

static uint32_t use_of(const struct account *a, uint64_t mailbox)
{
	const struct mailbox *m = account_mailbox(a, (mailbox_id){ mailbox });

	return m == NULL ? 0 : m->special_use;
}

/* Deliveries have no asker. Their Sieve scripts act on the filter's own verdict. */
static void add_transfer(struct evaluation *e, uint32_t source_use, struct notice *n,
			 const struct account *a)
{
	uint32_t target_use = use_of(a, n->mailbox.v);

	if (e->op->asker == NULL || ((source_use ^ target_use) & USE_JUNK) == 0)
		return;
	n->kind = (target_use & USE_JUNK) != 0 ? NOTICE_SPAM : NOTICE_HAM;
	if (n->kind == NOTICE_SPAM || (target_use & (USE_TRASH | USE_KEPT)) == 0)
		add_notice(e, n);
}

static void add_copied(struct evaluation *e, const struct account *a, const Tm__MessagesCopied *c)
{
	struct notice n = notice_of(a, NOTICE_SPAM);

	n.mailbox.v = c->target;
	n.first_uid = c->first_uid;
	n.count = c->counters->uidnext - c->first_uid;
	add_transfer(e, use_of(a, c->source), &n, a);
}

/* Returns whether the op is, or contains, the CopyIn whose first message has this body. */
static bool find_source_use(const Tm__Op *op, ProtobufCBinaryData body, uint32_t *ret)
{
	if (op->what_case == TM__OP__WHAT_COPY_IN && op->copy_in->n_messages > 0) {
		ProtobufCBinaryData first = op->copy_in->messages[0]->guid;

		*ret = op->copy_in->source_use;
		return span_eq(span_of(first.data, first.len), span_of(body.data, body.len));
	}
	if (op->what_case != TM__OP__WHAT_CHANGE_EMAILS)
		return false;
	for (size_t i = 0; i < op->change_emails->n_changes; i++)
		for (size_t k = 0; k < op->change_emails->changes[i]->n_ops; k++)
			if (find_source_use(op->change_emails->changes[i]->ops[k], body, ret))
				return true;
	return false;
}

/* Only messages from another account count. An APPEND may be part of a migration. */
static void add_arrived(struct evaluation *e, const struct account *a, const Tm__MessagesAdded *m)
{
	struct notice n = notice_of(a, NOTICE_SPAM);
	uint32_t source_use = 0;

	if (m->n_messages == 0 || !find_source_use(e->op, m->messages[0]->row->guid, &source_use))
		return;
	n.mailbox.v = m->mailbox;
	n.first_uid = m->first_uid;
	n.count = (uint32_t)m->n_messages;
	add_transfer(e, source_use, &n, a);
}

/* ---- security ---- */

/* An import or a restore keeps the UIDs only in an INBOX that has never had a message. */
static bool has_owner_to_notify(const struct evaluation *e, const struct account *a)
{
	const struct mailbox *inbox = account_mailbox_named(a, "INBOX");

	return inbox != NULL && !restore_is_unfinished(e, a->row) &&
	       (e->op->asker != NULL || a->row->last_login != 0 ||
		mailbox_now(inbox)->counters.uidnext > 1);
}

static void add_security(struct evaluation *e, enum security_event event, const char *detail)
{
	const struct account *a = accounts_find(e->accounts, e->op->account);

	if (!has_owner_to_notify(e, a))
		return;
	struct notice n = notice_of(a, NOTICE_SECURITY);

	n.event = event;
	n.detail = detail == NULL ? NULL : eval_strdup(e, detail);
	add_notice(e, &n);
}

static char **lines_of(struct span value)
{
	char *text = g_strndup(value.bytes == 0 ? "" : value.at, value.bytes);
	char **lines = g_strsplit(text, "\n", -1);

	g_free(text);
	return lines;
}

/* Each line of the annotation after the first is an address. */
static void add_forwarding(struct evaluation *e, const Tm__SetMetadataEntry *to)
{
	const struct account *a = accounts_find(e->accounts, e->op->account);
	const struct metadata_entry *old = metadata_find(a->metadata, 0, READER_OWNER, to->name);
	char **before = lines_of(old == NULL ? span_str("") : old->value);
	char **after = lines_of(span_of(to->value.data, to->value.len));
	GString *added = g_string_new("");

	for (size_t i = 1; i < g_strv_length(after); i++)
		if (!g_strv_contains((const char *const *)before, after[i]))
			g_string_append_printf(added, "%s%s", added->len > 0 ? ", " : "", after[i]);
	if (added->len > 0)
		add_security(e, SECURITY_FORWARDING, added->str);
	(void)g_string_free(added, TRUE);
	g_strfreev(after);
	g_strfreev(before);
}

static void add_credential(struct evaluation *e, const Tm__ChangeAccount *op)
{
	if (op->app_password != NULL && !op->used && op->app_password->hash[0] != '\0')
		add_security(e, SECURITY_APP_PASSWORD, op->app_password->name);
	else if (op->audit != NULL && op->audit->kind == TM__AUDIT_ENTRY__KIND__RESET)
		add_security(e, op->secure ? SECURITY_SECURED : SECURITY_PASSWORD_RESET, NULL);
	if (op->remove_factor)
		add_security(e, SECURITY_FACTOR_REMOVED, NULL);
}

static void add_factor(struct evaluation *e, const Tm__ChangeFactor *op)
{
	if (op->action == TM__CHANGE_FACTOR__ACTION__ENABLE)
		add_security(e, SECURITY_FACTOR_ADDED, NULL);
	else if (op->action == TM__CHANGE_FACTOR__ACTION__REMOVE && op->by_operator)
		add_security(e, SECURITY_FACTOR_REMOVED, NULL);
}

static void add_provider_link(struct evaluation *e, const Tm__ChangeProviderLink *op)
{
	if (op->action == TM__CHANGE_PROVIDER_LINK__ACTION__ADD ||
	    op->action == TM__CHANGE_PROVIDER_LINK__ACTION__SET)
		add_security(e, SECURITY_PROVIDER_LINKED, op->issuer);
}

/* The op has records, so it has made its change. Memory still has the earlier settings. */
static void collect_security(struct evaluation *e, const Tm__Op *op)
{
	if (op->what_case == TM__OP__WHAT_CHANGE_ACCOUNT)
		add_credential(e, op->change_account);
	if (op->what_case == TM__OP__WHAT_CHANGE_FACTOR)
		add_factor(e, op->change_factor);
	if (op->what_case == TM__OP__WHAT_CHANGE_PROVIDER_LINK)
		add_provider_link(e, op->change_provider_link);
	if (op->what_case != TM__OP__WHAT_SET_METADATA || op->set_metadata->mailbox[0] != '\0')
		return;
	for (size_t i = 0; i < op->set_metadata->n_entries; i++)
		if (strcmp(op->set_metadata->entries[i]->name, ENTRY_FORWARDING) == 0)
			add_forwarding(e, op->set_metadata->entries[i]);
}

/* ---- an op's records ---- */

static bool may_fill_account(const Tm__Record *r)
{
	return r->what_case == TM__RECORD__WHAT_MESSAGES_ADDED ||
	       r->what_case == TM__RECORD__WHAT_MESSAGES_COPIED ||
	       r->what_case == TM__RECORD__WHAT_NOTES_CHANGED ||
	       r->what_case == TM__RECORD__WHAT_QUOTA_CHANGED;
}

void notices_collect(struct evaluation *e)
{
	unsigned first = 0;

	if (e->record_count > 0)
		collect_security(e, e->op);
	while (first < e->record_count && !may_fill_account(e->records[first]))
		first++;
	const struct account *a =
		first == e->record_count ? NULL : accounts_find(e->accounts, e->op->account);

	if (a == NULL || a->state != ACCOUNT_LOADED)
		return;
	struct quota own = a->quota;
	struct notice n;

	for (unsigned i = first; i < e->record_count; i++) {
		const Tm__Record *r = e->records[i];

		if (r->what_case == TM__RECORD__WHAT_MESSAGES_COPIED)
			add_copied(e, a, r->messages_copied);
		else if (r->what_case == TM__RECORD__WHAT_MESSAGES_ADDED)
			add_arrived(e, a, r->messages_added);
		else if (r->what_case == TM__RECORD__WHAT_QUOTA_CHANGED)
			own = quota_of_row(r->quota_changed->row);
	}
	if (notice_of_quota(a, &own, e->presets, &n))
		add_notice(e, &n);
}
