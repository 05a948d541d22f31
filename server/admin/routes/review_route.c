#include "server/admin/routes/review_route.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/routes/pause_routes.h"
#include "server/front/account_entry.h"
#include "server/jmap/send/identity_extras.h"
#include "server/sieve/forwarding.h"
#include "server/sieve/script_actions.h"
#include "server/sieve/script_entries.h"
#include "storage/base/account_row.h"

#include <stdlib.h>

enum {
	REVIEW_READ_MILLISECONDS = 10000, /* The user may be waiting for a new password. */
	REVIEW_ACTIONS_MAX = 50,          /* of one script */
	REVIEW_TEXT_MAX_BYTES = SCRIPT_NAME_MAX_BYTES,
	REVIEW_GUESTS_MAX = 100, /* whose current names are looked up */
};

/* In the arena of its ask. */
struct review {
	struct pending *pending;
	review_done *done;
	void *data;
	json_t *answer;
	const Tm__AccountRow *row;
	const Tm__MetadataList *periods; /* ENTRY_KEEP of all folders */
	size_t share;                    /* whose guest is being looked up */
};

static void add_finding(const struct review *v, const char *list, json_t *item)
{
	(void)json_array_append_new(json_object_get(v->answer, list), item);
}

static void send_review_read(struct review *v, ask_read_then *then)
{
	ask_within(v->pending->ask, REVIEW_READ_MILLISECONDS);
	ask_send_read(v->pending->ask, then, v);
}

/* Ends a review whose account does not answer. */
static void abandon_review(const struct review *v)
{
	(void)json_object_set_new(v->answer, "unread",
				  json_pack("[s, s, s, s, s, s, s, s*, s*]", "forwarding",
					    "filters", "vacation", "identities", "signatures",
					    "shares", "retention",
					    v->row == NULL ? "second_factor" : NULL,
					    v->row == NULL ? "paused" : NULL));
	v->done(v->data, v->answer, v->row);
}

/* ---- shares and retention periods ---- */

static json_t *current_share(const struct review *v)
{
	return json_array_get(json_object_get(v->answer, "shares"), v->share);
}

static void name_next_guest(struct review *v);

static void on_guest_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct review *v = data;

	(void)a;
	if (f->account != NULL)
		(void)json_object_set_new(current_share(v), "who",
					  json_string(account_current_name(f->account)));
	v->share = f->outcome == TM__OUTCOME__UNAVAILABLE ? REVIEW_GUESTS_MAX : v->share + 1;
	name_next_guest(v);
}

/* An ACL has the key of an account, which may have been renamed since. */
static void name_next_guest(struct review *v)
{
	if (v->share == REVIEW_GUESTS_MAX || current_share(v) == NULL) {
		v->done(v->data, v->answer, v->row);
		return;
	}
	(void)ask_read(v->pending->ask, admin_json_text(current_share(v), "id"),
		       TM__READ__WHAT_ACCOUNT_ROW);
	send_review_read(v, on_guest_row);
}

static void add_shares(const struct review *v, json_t *by_guest, const Tm__ListedMailbox *m)
{
	for (size_t i = 0; m->others != NULL && i < m->others->n_entries; i++) {
		const Tm__RightsEntry *e = m->others->entries[i];
		const char *id = e->identifier;
		json_t *share = json_object_get(by_guest, id);

		if (id[0] == '-') /* It only denies rights. */
			continue;
		if (share == NULL) {
			share = json_pack("{s:s, s:s, s:[], s:[], s:n}", "id", id, "who", id,
					  "folders", "paused_folders", "changed");
			(void)json_object_set_nocheck(by_guest, id, share);
			add_finding(v, "shares", share);
		}
		(void)json_array_append_new(json_object_get(share, "folders"),
					    json_string(m->row->name));
		if (e->paused != 0)
			(void)json_array_append_new(json_object_get(share, "paused_folders"),
						    json_string(m->row->name));
		if (e->time > admin_json_number(share, "changed"))
			(void)json_object_set_new(share, "changed", json_integer(e->time));
	}
}

static int compare_folder_id(const void *id, const void *listed)
{
	uint64_t a = *(const uint64_t *)id, b = (*(Tm__ListedMetadata *const *)listed)->mailbox;

	return (a > b) - (a < b);
}

static void add_retention(const struct review *v, const Tm__MailboxRow *folder)
{
	if (v->periods->n_mailboxes == 0)
		return;
	Tm__ListedMetadata *const *found =
		bsearch(&folder->id, v->periods->mailboxes, v->periods->n_mailboxes,
			sizeof(Tm__ListedMetadata *), compare_folder_id);

	if (found == NULL || (*found)->n_entries == 0)
		return;
	ProtobufCBinaryData value = (*found)->entries[0]->value;
	uint32_t days = 0;

	if (entry_keep_days(span_of(value.data, value.len), &days) && days > 0)
		add_finding(v, "retention",
			    json_pack("{s:s, s:I, s:o}", "folder", folder->name, "days",
				      (json_int_t)days, "changed",
				      admin_json_or_null((*found)->entries[0]->time)));
}

static void on_review_folders(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct review *v = data;
	json_t *by_guest = json_object();

	(void)a;
	if (f->list == NULL || f->list->others_left_out)
		add_finding(v, "unread", json_string("shares"));
	if (f->list == NULL)
		add_finding(v, "unread", json_string("retention"));
	for (size_t i = 0; f->list != NULL && i < f->list->n_mailboxes; i++) {
		add_shares(v, by_guest, f->list->mailboxes[i]);
		add_retention(v, f->list->mailboxes[i]->row);
	}
	json_decref(by_guest);
	name_next_guest(v);
}

/* ---- filters, forwarding, the vacation reply and identities ---- */

/* A client can store any bytes in a script's annotation. */
static json_t *script_text_json(struct span text)
{
	char *valid = g_utf8_make_valid(text.at, (gssize)MIN(text.bytes, REVIEW_TEXT_MAX_BYTES));
	json_t *j = json_sprintf("%s%s", valid, text.bytes > REVIEW_TEXT_MAX_BYTES ? "…" : "");

	g_free(valid);
	return j;
}

static json_t *change_time_json(const Tm__MetadataList *entries, const char *name)
{
	return admin_json_or_null(account_entry_time(entries, name));
}

/* The actions that send mail come first, and then those that remove it. Each kind has its own
 * limit, so that none can displace another. */
static json_t *filter_json(const struct script *script, struct span text, json_t *changed)
{
	json_t *sending = json_array(), *removing = json_array(), *others = json_array();
	struct script_action action;
	size_t count = 0;

	for (; script_next_action(&text, &action); count++) {
		json_t *list = action.sends ? sending : action.removes ? removing : others;

		if (json_array_size(list) < REVIEW_ACTIONS_MAX)
			(void)json_array_append_new(
				list, json_pack("{s:s, s:o}", "command", action.command, "target",
						script_text_json(action.target)));
	}
	(void)json_array_extend(sending, removing);
	(void)json_array_extend(sending, others);
	json_decref(removing);
	json_decref(others);
	return json_pack("{s:o, s:b, s:o, s:I, s:o}", "name", script_text_json(script->name),
			 "active", script->active, "actions", sending, "more_actions",
			 (json_int_t)(count - json_array_size(sending)), "changed", changed);
}

static void add_delivery_settings(const struct review *v, const Tm__MetadataList *entries)
{
	struct mail_forwarding forwarding;
	struct script_list scripts;
	struct buf text = { 0 };

	script_entries_list(entries, &scripts);
	for (size_t i = 0; i < scripts.count; i++) {
		char *name = g_strdup_printf(SCRIPT_ENTRY "%u", scripts.at[i].number);

		buf_reset(&text);
		(void)script_entries_text(entries, scripts.at[i].number, &text);
		add_finding(v, "filters",
			    filter_json(&scripts.at[i], buf_span(&text),
					change_time_json(entries, name)));
		g_free(name);
	}
	buf_free(&text);
	forwarding_parse(account_entry(entries, ENTRY_FORWARDING), &forwarding);
	for (size_t i = 0; i < forwarding.count; i++)
		add_finding(v, "forwarding", json_string(forwarding.to[i]));
	forwarding_clear(&forwarding);
	(void)json_object_set_new(v->answer, "vacation",
				  json_boolean(account_entry(entries, ENTRY_AWAY).bytes > 0));
	(void)json_object_set_new(v->answer, "forwarding_changed",
				  change_time_json(entries, ENTRY_FORWARDING));
	(void)json_object_set_new(v->answer, "vacation_changed",
				  change_time_json(entries, ENTRY_AWAY));
}

static void add_identities(const struct review *v, const Tm__MetadataList *entries,
			   const char *list, enum identity_extra extra)
{
	json_t *found = identity_extras_list(entries, extra), *one;
	size_t i;

	json_array_foreach (found, i, one) {
		char *name = g_strconcat(ENTRY_IDENTITIES "/", admin_json_text(one, "id"), NULL);

		(void)json_object_set_new(one, "changed", change_time_json(entries, name));
		g_free(name);
	}
	(void)json_object_set_new(v->answer, list, found);
}

static void on_review_entries(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct review *v = data;

	if (f->metadata == NULL) {
		abandon_review(v);
		return;
	}
	add_delivery_settings(v, f->metadata);
	add_identities(v, f->metadata, "identities", IDENTITY_ADDRESSES);
	add_identities(v, f->metadata, "signatures", IDENTITY_SIGNATURE);
	ask_read(a, v->pending->key, TM__READ__WHAT_LIST)->list->rights = true;
	ask_needs(a, FEATURE_SEEN);
	send_review_read(v, on_review_folders);
}

/* ---- the account ---- */

static void on_review_periods(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	static char list[] = SCRIPT_LIST_ENTRY, scripts[] = ENTRY_SIEVE_SCRIPTS,
		    forwarding[] = ENTRY_FORWARDING, away[] = ENTRY_AWAY,
		    identities[] = ENTRY_IDENTITIES;
	static char *entries[] = { list, scripts, forwarding, away, identities };
	struct review *v = data;

	if (f->metadata == NULL) {
		abandon_review(v);
		return;
	}
	v->periods = arena_copy_message(ask_arena(a), &f->metadata->base);
	Tm__ReadMetadata *what = ask_read(a, v->pending->key, TM__READ__WHAT_METADATA)->metadata;

	what->entries = entries;
	what->n_entries = G_N_ELEMENTS(entries);
	what->depth = 2;
	send_review_read(v, on_review_entries);
}

static void on_review_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	static char keep[] = ENTRY_KEEP;
	static char *entries[] = { keep };
	struct review *v = data;

	if (f->account == NULL) {
		abandon_review(v);
		return;
	}
	v->row = arena_copy_message(ask_arena(a), &f->account->base);
	(void)json_object_set_new(v->answer, "paused", pause_names_json(v->row->paused));
	if (v->row->second_factor != NULL)
		(void)json_object_set_new(v->answer, "second_factor",
					  json_integer(v->row->second_factor->created));
	Tm__ReadMetadata *what = ask_read(a, v->pending->key, TM__READ__WHAT_METADATA)->metadata;

	what->entries = entries;
	what->n_entries = G_N_ELEMENTS(entries);
	what->everywhere = true;
	send_review_read(v, on_review_periods);
}

void review_start(struct pending *p, review_done *done, void *data)
{
	struct review *v = arena_alloc(ask_arena(p->ask), sizeof(*v));

	*v = (struct review){ .pending = p, .done = done, .data = data };
	v->answer =
		json_pack("{s:[], s:n, s:[], s:b, s:n, s:[], s:[], s:[], s:[], s:n, s:[], s:[]}",
			  "forwarding", "forwarding_changed", "filters", "vacation", false,
			  "vacation_changed", "identities", "signatures", "shares", "retention",
			  "second_factor", "paused", "unread");
	(void)ask_read(p->ask, p->key, TM__READ__WHAT_ACCOUNT_ROW);
	send_review_read(v, on_review_row);
}

static void answer_review(void *pending, json_t *review, const Tm__AccountRow *row)
{
	(void)row;
	pending_json(pending, HTTP_OK, review);
}

void review_get(struct account_routes *a, struct request *r)
{
	struct pending *p = NULL;

	if (r->account_name == NULL)
		request_error(r, HTTP_NOT_FOUND, "no such account");
	else
		p = pending_about(a, r, r->name);
	if (p != NULL)
		review_start(p, answer_review, p);
}
