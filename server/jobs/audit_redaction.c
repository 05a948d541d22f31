#include "server/jobs/audit_redaction.h"

#include "server/addresses/recipient_names.h"
#include "server/addresses/resolver.h"
#include "server/auth/mail_name.h"
#include "server/config/config.h"
#include "server/directory/domain_find.h"
#include "server/front/front.h"
#include "server/front/name_read.h"
#include "storage/base/audit_id.h"
#include "storage/base/audit_name.h"
#include "storage/base/clock.h"

#include <assert.h>
#include <glib.h>

/* The sentences of server/admin that end in a list of addresses. Stored entries keep their
 * wording, so a row must stay when its sentence changes. */
static const struct {
	const char *start, *before_list;
	bool is_setting; /* the list ends with ";" or ")" */
} sentences[] = {
	{ "created the alias ", " for ", false },
	{ "set the targets of the alias ", " to ", false },
	{ "released the former", " name ", false },
	{ AUDIT_SENDER_GRANTED, " to ", false },
	{ AUDIT_SENDER_WITHDRAWN, " from ", false },
	{ "changed the domain ", "catch all: ", true },
};

struct redaction_job {
	struct front *front;
	unsigned partition;
	audit_redaction_then *then;
	void *data;
};

/* One page of entries. It is in the arena of its ask, with all that it points to. */
struct redaction {
	struct redaction_job job;
	const Tm__ReadFrame *page;
	size_t next_entry;

	Tm__AuditEntry *entry;
	bool is_changed;
	struct span list; /* the addresses that are left, in the entry's original text */

	const char *address;
	size_t tail_bytes;                          /* of the text after the address */
	const char *names[2 * RECIPIENT_NAMES_MAX]; /* that the address can stand for */
	size_t name_count;
};

static void redact_entries(struct redaction *r, struct ask *a);

/* ---- the text ---- */

static struct span addresses_in(const Tm__AuditEntry *e)
{
	for (size_t i = 0; e->account[0] == '\0' && i < G_N_ELEMENTS(sentences); i++) {
		if (!g_str_has_prefix(e->text, sentences[i].start))
			continue;
		const char *at =
			strstr(e->text + strlen(sentences[i].start), sentences[i].before_list);

		if (at == NULL)
			break;
		at += strlen(sentences[i].before_list);
		return span_of(at, strcspn(at, sentences[i].is_setting ? ";)" : ""));
	}
	return span_str("");
}

static void take_listed_address(struct redaction *r, struct arena *arena)
{
	const char *comma = g_strstr_len(r->list.at, (gssize)r->list.bytes, ", ");
	size_t bytes = comma == NULL ? r->list.bytes : (size_t)(comma - r->list.at);
	size_t taken = comma == NULL ? bytes : bytes + strlen(", ");

	r->address = arena_strdup(arena, span_of(r->list.at, bytes));
	r->tail_bytes = strlen(r->list.at + bytes);
	r->list = span_of(r->list.at + taken, r->list.bytes - taken);
}

static void shorten_address(struct redaction *r, struct arena *arena)
{
	const char *old = r->entry->text;
	size_t end = strlen(old) - r->tail_bytes;
	struct buf text = { 0 };

	assert(strlen(old) >= r->tail_bytes + strlen(r->address));
	buf_put(&text, old, end - strlen(r->address));
	audit_put_short_name(&text, r->address);
	buf_puts(&text, old + end);
	r->entry->text = arena_strdup(arena, buf_span(&text));
	r->is_changed |= strcmp(old, r->entry->text) != 0;
	buf_free(&text);
}

/* ---- one address ---- */

static void on_possible_name(void *data, struct ask *a, const Tm__ReadFrame *f);

static void read_possible_name(struct redaction *r, struct ask *a)
{
	if (r->name_count > 0) {
		name_read(a, &(struct name_query){ .name = r->names[--r->name_count] },
			  on_possible_name, r);
		return;
	}
	shorten_address(r, ask_arena(a));
	redact_entries(r, a);
}

static void on_possible_name(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct redaction *r = data;

	if (f->account != NULL || name_row_is_alias(f->name_row))
		redact_entries(r, a);
	else if (f->outcome == TM__OUTCOME__NO_ACCOUNT)
		read_possible_name(r, a);
	else
		r->job.then(r->job.data, false);
}

static bool is_configured_domain(const struct config *c, struct span domain)
{
	const struct mail_domains listed = { .at = c->delivery.domains.at,
					     .count = c->delivery.domains.count };

	return domain.bytes == 0 || (listed.count > 0 && mail_domains_has(&listed, domain));
}

static void add_possible_names(struct redaction *r, struct ask *a, struct span local,
			       struct span domain)
{
	const struct config *c = front_config(r->job.front);
	bool has_short_names = c->delivery.recipients != CONFIG_RECIPIENTS_WHOLE_ADDRESS &&
			       is_configured_domain(c, domain);
	struct recipient_names names =
		recipient_names_of(local, domain, has_short_names, mail_delimiters(c));

	assert(r->name_count + names.count <= G_N_ELEMENTS(r->names));
	for (size_t i = 0; i < names.count; i++)
		r->names[r->name_count++] = arena_strdup(ask_arena(a), span_str(names.at[i]));
	recipient_names_free(&names);
}

static void check_local_address(struct redaction *r, struct ask *a, const char *alias_of)
{
	const struct resolver_query parts = resolver_query_of(RESOLVE_TARGET, r->address);

	r->name_count = 0;
	add_possible_names(r, a, parts.local, parts.domain);
	if (alias_of[0] != '\0')
		add_possible_names(r, a, parts.local, span_str(alias_of));
	read_possible_name(r, a);
}

/* A right to send can also be for an outside domain. */
static bool is_log_of_local_domain(const Tm__ReadFrame *f)
{
	for (size_t i = 0; i < f->n_audit; i++)
		if (!g_str_has_prefix(f->audit[i]->text, AUDIT_SENDER_GRANTED) &&
		    !g_str_has_prefix(f->audit[i]->text, AUDIT_SENDER_WITHDRAWN))
			return true;
	return f->n_audit == AUDIT_PAGE_MAX;
}

static void on_unlisted_domain_log(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct redaction *r = data;

	if (f->outcome != TM__OUTCOME__DONE)
		r->job.then(r->job.data, false);
	else if (is_log_of_local_domain(f))
		check_local_address(r, a, "");
	else
		redact_entries(r, a);
}

/* An account can be in a domain that was never added. Its deletion is then in that domain's log,
 * unlike in that of an outside domain. */
static void read_unlisted_domain_log(struct redaction *r, struct ask *a, struct span domain)
{
	char *name = domain_normalise(ask_arena(a), arena_strdup(ask_arena(a), domain));

	if (name == NULL) {
		check_local_address(r, a, "");
		return;
	}
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_AUDIT_SCAN);

	read->partition = ask_partition_of(a, domain_home(ask_arena(a), name)).v;
	read->audit_scan->domain = name;
	read->audit_scan->below = UINT64_MAX;
	read->audit_scan->limit = AUDIT_PAGE_MAX;
	ask_send_read(a, on_unlisted_domain_log, r);
}

/* A deleted domain still has a row, so its addresses count as local. */
static void on_address_domain(void *data, struct ask *a, Tm__Outcome outcome,
			      const Tm__DomainRow *row)
{
	struct redaction *r = data;
	const struct resolver_query parts = resolver_query_of(RESOLVE_TARGET, r->address);

	if (outcome != TM__OUTCOME__DONE) {
		r->job.then(r->job.data, false);
		return;
	}
	if (row == NULL && !is_configured_domain(front_config(r->job.front), parts.domain))
		read_unlisted_domain_log(r, a, parts.domain);
	else
		check_local_address(r, a, row == NULL ? "" : row->alias_of);
}

/* Returns true if a callback continues the work. */
static bool examine_address(struct redaction *r, struct ask *a)
{
	const char *at = strrchr(r->address, '@');

	if (at == r->address || strcmp(r->address, "none") == 0)
		return false;
	if (strstr(r->address, "…") != NULL) { /* It is shortened, or the text was truncated. */
		shorten_address(r, ask_arena(a));
		return false;
	}
	if (at == NULL)
		on_address_domain(r, a, TM__OUTCOME__DONE, NULL);
	else
		domain_find(a, at + 1, on_address_domain, r);
	return true;
}

/* ---- pages ---- */

static void on_entry_replaced(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct redaction *r = data;

	if (result->outcome == TM__OUTCOME__DONE)
		redact_entries(r, a);
	else
		r->job.then(r->job.data, false);
}

static void replace_entry(struct redaction *r, struct ask *a)
{
	const char *home = domain_home(ask_arena(a), r->entry->domain);

	r->is_changed = false;
	ask_op(a, home, TM__OP__WHAT_NOTE_AUDIT)->note_audit->entry = r->entry;
	ask_send_op(a, on_entry_replaced, r);
}

/* The outcome is CANNOT while the cluster has no audit log yet. */
static void on_entries_to_redact(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct redaction *r = data;

	if (f->outcome != TM__OUTCOME__DONE) {
		r->job.then(r->job.data, f->outcome == TM__OUTCOME__CANNOT);
		return;
	}
	r->page = arena_copy_message(ask_arena(a), &f->base);
	redact_entries(r, a);
}

static void read_entries_to_redact(const struct redaction_job *job, uint64_t below)
{
	struct ask *a = ask_new(front_loop(job->front));
	struct redaction *r = arena_zalloc(ask_arena(a), sizeof(*r));
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_AUDIT_SCAN);

	r->job = *job;
	read->partition = job->partition;
	read->audit_scan->below = below;
	read->audit_scan->limit = AUDIT_PAGE_MAX;
	ask_for_command(a, clock_boot_ms()); /* Each page has its own deadline (AK5). */
	ask_needs(a, FEATURE_AUDIT);
	ask_send_read(a, on_entries_to_redact, r);
}

static void redact_entries(struct redaction *r, struct ask *a)
{
	if (front_is_stopping(r->job.front)) {
		r->job.then(r->job.data, false);
		return;
	}
	while (r->list.bytes > 0 || (!r->is_changed && r->next_entry < r->page->n_audit)) {
		if (r->list.bytes == 0) {
			r->entry = r->page->audit[r->next_entry++];
			r->list = addresses_in(r->entry);
			continue;
		}
		take_listed_address(r, ask_arena(a));
		if (examine_address(r, a))
			return;
	}
	if (r->is_changed)
		replace_entry(r, a);
	else if (r->page->n_audit == AUDIT_PAGE_MAX)
		read_entries_to_redact(&r->job, r->entry->id);
	else
		r->job.then(r->job.data, true);
}

void audit_redaction_run(struct front *f, unsigned partition, audit_redaction_then *then,
			 void *data)
{
	read_entries_to_redact(&(struct redaction_job){ f, partition, then, data }, UINT64_MAX);
}
