#include "server/admin/routes/pause_routes.h"

#include "server/admin/restrictions.h"
#include "storage/base/pause.h"

/* In the arena of its ask. */
struct pause_confirmation {
	struct pending *pending;
	uint64_t account; /* its id */
	Tm__ChangePause change;
};

static const struct {
	const char *name;
	enum pause bit;
} pause_names[] = {
	{ "forwarding", PAUSE_FORWARDING },
	{ "filters", PAUSE_FILTERS },
	{ "vacation", PAUSE_VACATION },
};

json_t *pause_names_json(uint32_t bits)
{
	json_t *names = json_array();

	for (size_t i = 0; i < G_N_ELEMENTS(pause_names); i++)
		if ((bits & pause_names[i].bit) != 0)
			(void)json_array_append_new(names, json_string(pause_names[i].name));
	return names;
}

static void send_confirmation(const struct pause_confirmation *c, struct ask *a)
{
	struct pending *p = c->pending;
	Tm__Op *op = ask_op(a, p->key, TM__OP__WHAT_CHANGE_PAUSE);

	op->asker = p->self;
	op->account_id = c->account;
	*op->change_pause = c->change;
	p->change = "paused setting of an account confirmed";
	ask_needs(a, FEATURE_PAUSES);
	ask_send_op(a, pending_changed, p);
}

static bool has_paused_share(const Tm__MailboxList *list, const char *identifier)
{
	for (size_t i = 0; i < list->n_mailboxes; i++) {
		const Tm__RightsRow *acl = list->mailboxes[i]->others;

		for (size_t k = 0; acl != NULL && k < acl->n_entries; k++)
			if (acl->entries[k]->paused != 0 &&
			    strcmp(acl->entries[k]->identifier, identifier) == 0)
				return true;
	}
	return false;
}

/* The op succeeds for any identifier, so a mistyped one must be refused here. */
static void on_paused_folders(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	const struct pause_confirmation *c = data;

	if (f->list == NULL)
		pending_failed(c->pending, f->outcome);
	else if (f->list->others_left_out || has_paused_share(f->list, c->change.confirm_share))
		send_confirmation(c, a);
	else
		pending_error(c->pending, HTTP_NOT_FOUND,
			      "no share is paused under this name; the review shows the names");
}

static void on_paused_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct pause_confirmation *c = data;
	struct pending *p = c->pending;

	if (f->outcome != TM__OUTCOME__DONE || f->account == NULL) {
		pending_failed(p, f->outcome);
	} else if (p->right == ADMIN_DOMAIN && restrictions_has_operator_block(f->account)) {
		pending_error(p, HTTP_FORBIDDEN,
			      "the operator has blocked this account, so its settings stay paused");
	} else if (c->change.confirm != 0) {
		c->account = f->account->id;
		send_confirmation(c, a);
	} else {
		c->account = f->account->id;
		ask_read(a, p->key, TM__READ__WHAT_LIST)->list->rights = true;
		ask_send_read(a, on_paused_folders, c);
	}
}

static void begin_confirmation(struct account_routes *a, struct request *r, uint32_t bits,
			       const char *share)
{
	if (r->by_app_password) {
		request_error(r, HTTP_FORBIDDEN,
			      "an application password cannot confirm a paused setting");
		return;
	}
	if (r->cannot_send && bits != 0) {
		request_error(r, HTTP_FORBIDDEN,
			      "this login may not send mail, so it cannot confirm this setting");
		return;
	}
	struct pending *p = pending_about(a, r, r->name);

	if (p == NULL)
		return;
	struct pause_confirmation *c = arena_alloc(ask_arena(p->ask), sizeof(*c));

	*c = (struct pause_confirmation){ .pending = p, .change = TM__CHANGE_PAUSE__INIT };
	c->change.confirm = bits;
	c->change.confirm_share = arena_strdup(ask_arena(p->ask), span_str(share));
	(void)ask_read(p->ask, p->key, TM__READ__WHAT_ACCOUNT_ROW);
	ask_send_read(p->ask, on_paused_account, c);
}

void pause_confirm_setting(struct account_routes *a, struct request *r)
{
	uint32_t bit = 0;

	for (size_t i = 0; i < G_N_ELEMENTS(pause_names); i++)
		if (strcmp(r->item, pause_names[i].name) == 0)
			bit = pause_names[i].bit;
	if (bit == 0)
		request_error(r, HTTP_NOT_FOUND,
			      "no such setting; specify forwarding, filters or vacation");
	else
		begin_confirmation(a, r, bit, "");
}

void pause_confirm_share(struct account_routes *a, struct request *r)
{
	begin_confirmation(a, r, 0, r->item);
}
