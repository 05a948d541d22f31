#include "server/admin/routes/cleanup_routes.h"

#include "server/front/account_entry.h"
#include "server/jmap/send/identity_extras.h"
#include "server/sieve/script_entries.h"

enum { CLEANUP_TRIES_MAX = 5 };

/* In the arena of its ask. */
struct cleanup {
	struct pending *pending;
	uint64_t account;
	char *item; /* from the path, or NULL */
	unsigned tries;
	enum identity_extra extra;
	const Tm__MailboxList *folders;
	size_t folder; /* the next one */
	bool has_removed;
};

/* Returns NULL if the request is answered. */
static struct cleanup *begin_cleanup(struct account_routes *a, struct request *r)
{
	struct pending *p = pending_about(a, r, r->name);

	if (p == NULL)
		return NULL;
	struct cleanup *c = arena_zalloc(ask_arena(p->ask), sizeof(*c));

	c->pending = p;
	c->account = r->account_id;
	if (r->item != NULL)
		c->item = arena_strdup(ask_arena(p->ask), span_str(r->item));
	return c;
}

static Tm__Op *cleanup_op(const struct cleanup *c, Tm__Op__WhatCase what)
{
	Tm__Op *op = ask_op(c->pending->ask, c->pending->key, what);

	op->asker = c->pending->self;
	op->account_id = c->account;
	return op;
}

/* ---- filters ---- */

static void read_filters(struct cleanup *c);

static void on_filters_written(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct cleanup *c = data;

	c->pending->change = "filters of an account changed";
	if (r->outcome == TM__OUTCOME__CHANGED && ++c->tries < CLEANUP_TRIES_MAX)
		read_filters(c);
	else
		pending_changed(c->pending, a, r);
}

static void on_filters_read(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct cleanup *c = data;
	struct script_list list;

	if (f->metadata == NULL) {
		pending_failed(c->pending, f->outcome);
		return;
	}
	script_entries_list(f->metadata, &list);
	struct script *script = c->item == NULL ? script_list_active(&list)
						: script_list_find(&list, span_str(c->item));

	if (script == NULL) {
		pending_error(c->pending, HTTP_NOT_FOUND,
			      c->item == NULL ? "no filter is active" : "no such filter");
		return;
	}
	Tm__SetMetadata *set = cleanup_op(c, TM__OP__WHAT_SET_METADATA)->set_metadata;

	script->active = false;
	if (c->item != NULL) {
		script_entries_set_text(ask_arena(a), set, script->number, (struct span){ 0 },
					SCRIPT_MAX_BYTES);
		script_list_remove(&list, script);
	}
	script_entries_set_list(ask_arena(a), set, &list);
	set->expected = f->metadata->changed + 1;
	ask_send_op(a, on_filters_written, c);
}

static void read_filters(struct cleanup *c)
{
	struct ask *a = c->pending->ask;

	script_entries_ask(ask_arena(a),
			   ask_read(a, c->pending->key, TM__READ__WHAT_METADATA)->metadata, 0);
	ask_needs(a, FEATURE_METADATA);
	ask_send_read(a, on_filters_read, c);
}

void cleanup_filter(struct account_routes *a, struct request *r)
{
	struct cleanup *c = begin_cleanup(a, r);

	if (c != NULL)
		read_filters(c);
}

/* ---- identities ---- */

static void read_identities(struct cleanup *c);

static void on_identity_written(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct cleanup *c = data;

	c->pending->change = "identity of an account changed";
	if (r->outcome == TM__OUTCOME__CHANGED && ++c->tries < CLEANUP_TRIES_MAX)
		read_identities(c);
	else
		pending_changed(c->pending, a, r);
}

static void on_identities_read(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct cleanup *c = data;
	Tm__SetMetadata set = TM__SET_METADATA__INIT;

	if (f->metadata == NULL) {
		pending_failed(c->pending, f->outcome);
	} else if (!identity_extras_clear(f->metadata, c->item, c->extra, ask_arena(a), &set)) {
		pending_error(c->pending, HTTP_NOT_FOUND, "no such identity");
	} else {
		*cleanup_op(c, TM__OP__WHAT_SET_METADATA)->set_metadata = set;
		ask_send_op(a, on_identity_written, c);
	}
}

static void read_identities(struct cleanup *c)
{
	static char identities[] = ENTRY_IDENTITIES;
	static char *entries[] = { identities };
	struct ask *a = c->pending->ask;
	Tm__ReadMetadata *what = ask_read(a, c->pending->key, TM__READ__WHAT_METADATA)->metadata;

	what->entries = entries;
	what->n_entries = what->depth = 1;
	ask_needs(a, FEATURE_METADATA);
	ask_send_read(a, on_identities_read, c);
}

static void clear_identity_extra(struct account_routes *a, struct request *r,
				 enum identity_extra extra)
{
	struct cleanup *c = begin_cleanup(a, r);

	if (c == NULL)
		return;
	c->extra = extra;
	read_identities(c);
}

void cleanup_identity(struct account_routes *a, struct request *r)
{
	clear_identity_extra(a, r, IDENTITY_ADDRESSES);
}

void cleanup_signature(struct account_routes *a, struct request *r)
{
	clear_identity_extra(a, r, IDENTITY_SIGNATURE);
}

/* ---- retention periods ---- */

static void on_retention_written(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct pending *p = data;

	p->change = "retention period of a folder changed";
	if (r->outcome == TM__OUTCOME__NO_MAILBOX)
		pending_error(p, HTTP_NOT_FOUND, "no such folder");
	else if (r->outcome == TM__OUTCOME__NO_PERMISSION)
		pending_error(p, HTTP_CONFLICT, "the period of this folder cannot be changed here");
	else
		pending_changed(p, a, r);
}

/* Removing the entry could delete messages, because the configured period may be shorter. */
void cleanup_retention(struct account_routes *a, struct request *r)
{
	if (r->item[0] == '\0') {
		request_error(r, HTTP_NOT_FOUND, "no such folder");
		return;
	}
	struct cleanup *c = begin_cleanup(a, r);

	if (c == NULL)
		return;
	struct pending *p = c->pending;
	Tm__SetMetadata *set = cleanup_op(c, TM__OP__WHAT_SET_METADATA)->set_metadata;

	set->mailbox = c->item;
	account_entry_set(ask_arena(p->ask), set, ENTRY_KEEP, span_str("0"));
	ask_needs(p->ask, FEATURE_METADATA);
	ask_send_op(p->ask, on_retention_written, p);
}

/* ---- shares ---- */

static void read_shared_folders(struct cleanup *c);
static void unshare_next_folder(struct cleanup *c);

static void on_folder_unshared(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct cleanup *c = data;

	(void)a;
	if (r->outcome == TM__OUTCOME__DONE || r->outcome == TM__OUTCOME__NO_MAILBOX)
		unshare_next_folder(c);
	else
		pending_error(c->pending, HTTP_SERVICE_UNAVAILABLE,
			      "some folders may still be shared; try again");
}

static Tm__RightsEntry *share_in(const Tm__ListedMailbox *m, const char *identifier)
{
	for (size_t i = 0; m->others != NULL && i < m->others->n_entries; i++)
		if (strcmp(m->others->entries[i]->identifier, identifier) == 0)
			return m->others->entries[i];
	return NULL;
}

/* A guest can create or rename a shared folder meanwhile, so only a pass that finds none ends. */
static void unshare_next_folder(struct cleanup *c)
{
	while (c->folder < c->folders->n_mailboxes) {
		const Tm__ListedMailbox *m = c->folders->mailboxes[c->folder++];
		Tm__RightsEntry *entry = share_in(m, c->item);

		if (entry == NULL)
			continue;
		Tm__SetRights *set = cleanup_op(c, TM__OP__WHAT_SET_RIGHTS)->set_rights;

		set->name = m->row->name;
		set->entry = entry;
		set->forget = c->has_removed = true;
		ask_send_op(c->pending->ask, on_folder_unshared, c);
		return;
	}
	if (c->has_removed && ++c->tries < CLEANUP_TRIES_MAX)
		read_shared_folders(c);
	else if (c->has_removed)
		pending_error(c->pending, HTTP_CONFLICT,
			      "the folders are being shared again; block the other account first");
	else if (c->tries == 0)
		pending_error(c->pending, HTTP_NOT_FOUND, "no folder is shared under this name");
	else
		pending_no_content(c->pending);
}

static void on_shared_folders(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct cleanup *c = data;

	if (f->list == NULL) {
		pending_failed(c->pending, f->outcome);
	} else if (f->list->others_left_out) {
		pending_error(c->pending, HTTP_CONFLICT,
			      "the account has too many shares; remove them with a mail client");
	} else {
		c->folders = arena_copy_message(ask_arena(a), &f->list->base);
		c->folder = 0;
		c->has_removed = false;
		unshare_next_folder(c);
	}
}

static void read_shared_folders(struct cleanup *c)
{
	struct ask *a = c->pending->ask;

	ask_read(a, c->pending->key, TM__READ__WHAT_LIST)->list->rights = true;
	ask_needs(a, FEATURE_SEEN);
	ask_send_read(a, on_shared_folders, c);
}

void cleanup_share(struct account_routes *a, struct request *r)
{
	struct cleanup *c = begin_cleanup(a, r);

	if (c != NULL)
		read_shared_folders(c);
}
