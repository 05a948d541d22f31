#include "server/jmap/mail/mailboxes.h"

#include "server/dialog/dialog.h"
#include "server/jmap/call/account.h"
#include "storage/base/entry_name.h"

#include <glib.h>

struct reading {
	struct arena arena;          /* what was read last */
	struct memory_charge charge; /* for the arena */
	struct mailboxes all;
	mailboxes_then *then;
	bool is_refused; /* the charge */
};

/* A number that a program has given; anything else is left out. */
static void take_order(struct mailbox_tree *t, const Tm__ListedMetadata *m)
{
	struct shown_mailbox *shown = mailbox_tree_at(t, m->mailbox);
	const ProtobufCBinaryData *v = &m->entries[0]->value;
	char text[16] = "";
	guint64 order;

	if (shown == NULL || v->len == 0 || v->len >= sizeof(text))
		return;
	memcpy(text, v->data, v->len);
	if (g_ascii_string_to_unsigned(text, 10, 0, INT32_MAX, &order, NULL))
		shown->sort_order = (unsigned)order;
}

static void on_orders(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct reading *r = c->reading;

	if (f->end && f->outcome != TM__OUTCOME__DONE) {
		jmap_refuse_outcome(c, f->outcome);
		return;
	}
	for (size_t i = 0; f->metadata != NULL && i < f->metadata->n_mailboxes; i++)
		if (f->metadata->mailboxes[i]->n_entries > 0)
			take_order(&r->all.tree, f->metadata->mailboxes[i]);
	if (f->end)
		r->then(c, &r->all);
}

static void read_orders(struct jmap_call *c)
{
	static char *entry[] = { (char *)(uintptr_t)ENTRY_SORT_ORDER };
	Tm__ReadMetadata *what = jmap_read(c, TM__READ__WHAT_METADATA)->metadata;

	what->entries = entry;
	what->n_entries = 1;
	what->everywhere = true;
	jmap_send_read(c, on_orders);
}

/* A guest's subscriptions stand in the guest's own account. */
static struct mailbox_tree tree_of(const struct jmap_call *c, const Tm__MailboxList *list,
				   struct arena *a)
{
	Tm__MailboxList *copy = arena_copy_message(a, &list->base);

	if (c->shared != NULL) {
		copy->subscriptions = c->shared->subscriptions;
		copy->n_subscriptions = c->shared->subscription_count;
	}
	return mailbox_tree_make(copy, a);
}

/* The arena gets the list encoded, decoded, and as a tree. */
static bool charge_for(struct jmap_call *c, const Tm__MailboxList *list)
{
	enum { MAILBOX_BYTES = 384 };
	struct reading *r = c->reading;

	return memory_charge_raise(&r->charge, dialog_payer(c->dialog),
				   2 * tm__mailbox_list__get_packed_size(list) +
					   list->n_mailboxes * MAILBOX_BYTES);
}

/* The order is the owner's private annotation. */
static void on_list(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct reading *r = c->reading;
	struct arena *a = &r->arena;

	if (f->list != NULL && !charge_for(c, f->list))
		r->is_refused = true;
	else if (f->list != NULL)
		r->all.tree = tree_of(c, f->list, a);
	if (f->counts != NULL)
		r->all.counts = arena_copy_message(a, &f->counts->base);
	if (f->state != NULL)
		r->all.state = arena_copy_message(a, &f->state->base);
	if (f->end && r->is_refused)
		jmap_refuse_outcome(c, TM__OUTCOME__UNAVAILABLE);
	else if (f->end && f->outcome != TM__OUTCOME__DONE)
		jmap_refuse_outcome(c, f->outcome);
	else if (f->end && c->shared != NULL)
		r->then(c, &r->all);
	else if (f->end)
		read_orders(c);
}

static void drop(void *data)
{
	struct reading *r = data;

	arena_free(&r->arena);
	memory_charge_lower(&r->charge, 0);
}

static struct reading *begin(struct jmap_call *c)
{
	struct reading *r = c->reading = arena_zalloc(jmap_arena(c), sizeof(*r));

	arena_init(&r->arena);
	jmap_at_end(c, drop, r);
	return r;
}

void mailboxes_read(struct jmap_call *c, bool counts, mailboxes_then *then)
{
	struct reading *r = c->reading == NULL ? begin(c) : c->reading;

	arena_reset(&r->arena);
	r->all = (struct mailboxes){ .state = NULL };
	r->then = then;
	jmap_read(c, TM__READ__WHAT_MAILBOXES)->mailboxes->counts = counts;
	jmap_send_read(c, on_list);
}

const struct mailbox_tree *mailboxes_last(const struct jmap_call *c)
{
	return &((const struct reading *)c->reading)->all.tree;
}
