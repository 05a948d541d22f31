/* sender_audit.c: the old addresses -> the grants -> the op -> the withdrawals. */
#include "server/admin/sender_audit.h"

#include "server/admin/audit_entry.h"
#include "server/directory/domain_find.h"
#include "server/front/account_entry.h"
#include "storage/base/audit_id.h"
#include "storage/base/audit_name.h"
#include "storage/base/clock.h"
#include "storage/base/entry_name.h"
#include "storage/base/logfmt.h"

/* In the arena of the request's ask. */
struct sender_change {
	struct pending *pending;
	Tm__Op *op;
	ask_op_then *then;
	Tm__AuditEntry *entry;
	char **old, **new;          /* both end with NULL */
	char **next;                /* the address that is recorded next, in one of them */
	const Tm__OpResult *result; /* NULL until the op has succeeded */
};

static char **split_addresses(struct arena *a, struct span lines)
{
	char **all = NULL;
	char *rest = lines.bytes == 0 ? NULL : arena_strdup(a, lines);

	for (size_t count = 0; count == 0 || all[count - 1] != NULL; count++) {
		all = arena_more(a, all, count, sizeof(*all));
		all[count] = strsep(&rest, "\n");
	}
	return all;
}

/* Prepares c->entry for the next address that needs one. Returns false if there is none. */
static bool prepare_sender_entry(struct sender_change *c, struct arena *a)
{
	const char *account = c->pending->name, *own = domain_of_address(a, account);
	bool grants = c->result == NULL;

	while (*c->next != NULL) {
		const char *address = *c->next++;
		char *domain = domain_of_address(a, address);

		if (domain == NULL || g_strcmp0(domain, own) == 0 ||
		    (!grants && g_strv_contains((const char *const *)c->new, address)))
			continue;
		char *text = g_strconcat(grants ? AUDIT_SENDER_GRANTED : AUDIT_SENDER_WITHDRAWN,
					 address, grants ? " to " : " from ", account, NULL);

		c->entry->id = audit_id_generate(clock_real_us());
		c->entry->domain = domain;
		c->entry->text = arena_strdup(a, span_str(text));
		g_free(text);
		return true;
	}
	return false;
}

static void record_next_sender(struct sender_change *c, struct ask *a);

/* The outcome is CANNOT while the cluster has no audit log yet. */
static void on_sender_recorded(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct sender_change *c = data;

	if (result->outcome == TM__OUTCOME__DONE || result->outcome == TM__OUTCOME__CANNOT) {
		record_next_sender(c, a);
	} else if (c->result == NULL) {
		pending_error(c->pending, HTTP_SERVICE_UNAVAILABLE,
			      "the audit log of another domain cannot record this change now; try "
			      "again later");
	} else {
		log_warn("the audit log may lack an entry", LOG_STR("by", c->entry->by),
			 LOG_STR("entry", c->entry->text));
		c->then(c->pending, a, c->result);
	}
}

static void on_senders_changed(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct sender_change *c = data;

	if (result->outcome != TM__OUTCOME__DONE) {
		c->then(c->pending, a, result);
		return;
	}
	c->result = arena_copy_message(ask_arena(a), &result->base);
	c->next = c->old;
	record_next_sender(c, a);
}

static void record_next_sender(struct sender_change *c, struct ask *a)
{
	if (prepare_sender_entry(c, ask_arena(a))) {
		const char *home = domain_home(ask_arena(a), c->entry->domain);

		ask_op(a, home, TM__OP__WHAT_NOTE_AUDIT)->note_audit->entry = c->entry;
		ask_needs(a, FEATURE_AUDIT);
		ask_send_op(a, on_sender_recorded, c);
	} else if (c->result == NULL) {
		(void)ask_restore_op(a, c->op);
		ask_send_op(a, on_senders_changed, c);
	} else {
		c->then(c->pending, a, c->result);
	}
}

static void on_old_senders(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct sender_change *c = data;

	if (f->outcome != TM__OUTCOME__DONE || f->metadata == NULL) {
		pending_failed(c->pending, f->outcome);
		return;
	}
	c->old = split_addresses(ask_arena(a), account_entry(f->metadata, ENTRY_ADDRESSES));
	c->next = c->new;
	record_next_sender(c, a);
}

void sender_audit_send_op(struct pending *p, const struct request *r, struct span lines,
			  ask_op_then *then)
{
	static char name[] = ENTRY_ADDRESSES, hidden[] = "";
	static char *names[] = { name };
	struct arena *arena = ask_arena(p->ask);
	struct sender_change *c = arena_alloc(arena, sizeof(*c));

	*c = (struct sender_change){ .pending = p,
				     .op = ask_save_op(p->ask),
				     .then = then,
				     .entry = audit_entry_new(r, arena),
				     .new = split_addresses(arena, lines) };
	if (r->user.right == ADMIN_DOMAIN) /* Another customer would see it. */
		c->entry->address = hidden;
	Tm__ReadMetadata *what = ask_read(p->ask, p->key, TM__READ__WHAT_METADATA)->metadata;

	what->entries = names;
	what->n_entries = 1;
	ask_needs(p->ask, FEATURE_METADATA);
	ask_send_read(p->ask, on_old_senders, c);
}
