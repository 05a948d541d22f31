#include "server/admin/audit_entry.h"

#include "server/admin/audit.h"
#include "server/admin/dispatch.h"
#include "server/directory/domain_find.h"
#include "server/front/audit_backlog.h"
#include "storage/base/audit_id.h"
#include "storage/base/audit_name.h"
#include "storage/base/clock.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <stdlib.h>

/* What a sentence can refer to. */
struct audited {
	const struct request *request;
	const struct operation *operation;
	json_t *body;
	const char *name; /* of the account, alias or former name; empty: none */
};

/* ---- the sentence ---- */

static void put_readable(struct buf *out, const json_t *value)
{
	size_t count = json_is_array(value) ? json_array_size(value) : 1;

	if (value == NULL || json_is_null(value) || count == 0) {
		buf_puts(out, "none");
		return;
	}
	for (size_t i = 0; i < count; i++) {
		const json_t *item = json_is_array(value) ? json_array_get(value, i) : value;
		char *text = json_dumps(item, JSON_COMPACT | JSON_ENCODE_ANY);

		buf_printf(out, "%s%s", i == 0 ? "" : ", ",
			   json_is_string(item) ? json_string_value(item) : text);
		free(text);
	}
}

static void put_settings(struct buf *out, json_t *body)
{
	const char *key, *separator = "";
	const json_t *value;

	json_object_foreach (body, key, value) {
		if (audit_is_secret(key))
			continue;
		buf_puts(out, separator);
		for (const char *c = key; *c != '\0'; c++)
			buf_put(out, *c == '_' ? " " : c, 1);
		buf_puts(out, ": ");
		put_readable(out, value);
		separator = "; ";
	}
}

static void put_placeholder(struct buf *out, const struct audited *x, struct span key)
{
	if (key.at[0] == '.')
		put_readable(out, json_object_getn(x->body, key.at + 1, key.bytes - 1));
	else if (span_is(key, "values"))
		put_settings(out, x->body);
	else if (span_is(key, "name") && (x->operation->audit_flags & AUDIT_REMOVAL) != 0)
		audit_put_short_name(out, x->name);
	else if (span_is(key, "name"))
		buf_puts(out, x->name);
	else if (span_is(key, "domain"))
		buf_puts(out, x->request->domain);
	else if (x->request->item != NULL)
		buf_puts(out, x->request->item);
}

static char *sentence_of(const struct audited *x, struct arena *a)
{
	const struct operation *o = x->operation;
	const char *form = o->audit_of != NULL ? o->audit_of(x->body) : o->audit;
	struct buf text = { 0 };

	if (form == NULL)
		buf_printf(&text, "made the change %s %s", o->method, x->request->path.at);
	for (const char *c = form; c != NULL && *c != '\0'; c++) {
		if (*c != '{') {
			buf_putc(&text, *c);
			continue;
		}
		const char *end = strchr(c, '}');

		assert(end != NULL);
		put_placeholder(&text, x, span_of(c + 1, (size_t)(end - c - 1)));
		c = end;
	}
	char *valid = g_utf8_make_valid(text.at, (gssize)text.bytes);

	buf_reset(&text);
	buf_put_span(&text, utf8_cut(span_str(valid), AUDIT_TEXT_MAX_BYTES));
	if (text.bytes < strlen(valid))
		buf_puts(&text, "…");
	char *sentence = arena_strdup(a, buf_span(&text));

	g_free(valid);
	buf_free(&text);
	return sentence;
}

/* ---- the entry ---- */

/* Returns the name of what a POST to `list` has created, or "". */
static const char *created_name(const struct audited *x, const char *list)
{
	const char *name = json_string_value(json_object_get(x->body, "name"));

	return name != NULL && strcmp(x->operation->path, list) == 0 ? name : "";
}

static const char *audited_name(const struct audited *x, struct arena *a)
{
	const struct request *r = x->request;

	if (r->account != NULL)
		return r->account_name != NULL ? r->account_name : r->account;
	return r->name.at != NULL ? arena_strdup(a, r->name) : created_name(x, "/aliases");
}

/* Returns NULL if the entry belongs to no domain. */
static char *audited_domain(const struct audited *x, struct arena *a)
{
	if (x->name[0] != '\0')
		return domain_of_address(a, x->name);
	if ((x->operation->audit_flags & AUDIT_REMOVAL) != 0)
		return NULL;
	return domain_normalise(a, x->request->domain[0] != '\0' ? x->request->domain
								 : created_name(x, "/domains"));
}

static Tm__AuditEntry__Kind audited_kind(const struct request *r, const struct operation *o)
{
	if (r->self != NULL)
		return TM__AUDIT_ENTRY__KIND__OWN_CHANGE;
	if (request_is_get(o->method))
		return TM__AUDIT_ENTRY__KIND__READING;
	return (o->audit_flags & AUDIT_RESET) != 0 ? TM__AUDIT_ENTRY__KIND__RESET
						   : TM__AUDIT_ENTRY__KIND__STAFF_CHANGE;
}

Tm__AuditEntry *audit_entry_new(const struct request *r, struct arena *a)
{
	Tm__AuditEntry *e = arena_alloc(a, sizeof(*e));

	tm__audit_entry__init(e);
	e->id = audit_id_generate(clock_real_us());
	e->by = arena_strdup(a, span_str(r->user.name));
	e->role = arena_strdup(a, span_str(admin_user_role(&r->user)));
	e->address = arena_strdup(a, span_str(r->client != NULL ? r->client : r->peer));
	return e;
}

Tm__AuditEntry *audit_entry_take(struct request *r, struct arena *a)
{
	const struct operation *o = dispatch_operation(r, r->method[0] == '\0' ? "GET" : r->method);
	struct audited x = { r, o, r->body.bytes > 0 ? request_body(r) : NULL, "" };
	Tm__AuditEntry *e = audit_entry_new(r, a);

	assert(o != NULL);
	x.name = audited_name(&x, a);
	char *domain = audited_domain(&x, a);
	bool has_account = r->account_name != NULL || created_name(&x, "/accounts")[0] != '\0';

	e->kind = audited_kind(r, o);
	if (has_account && (o->audit_flags & AUDIT_REMOVAL) == 0)
		e->account = arena_strdup(a, span_str(x.name));
	if (domain != NULL)
		e->domain = domain;
	e->text = sentence_of(&x, a);
	json_decref(x.body);
	r->is_audited = true;
	assert(tm__audit_entry__get_packed_size(e) <= AUDIT_ENTRY_MAX_BYTES);
	return e;
}

/* ---- storing it ---- */

/* In the arena of its ask. */
struct audit_write {
	struct pending *pending; /* NULL: no request waits */
	struct audit_backlog *backlog;
	Tm__AuditEntry *entry;
	bool has_failed;
};

/* AE3 */
static void resume_audited(struct request *r, void *data)
{
	const struct audit_write *w = data;

	if (!w->has_failed || w->entry->kind != TM__AUDIT_ENTRY__KIND__READING ||
	    r->user.right == ADMIN_ALL)
		return;
	json_decref(g_steal_pointer(&r->gathered));
	request_error(r, HTTP_SERVICE_UNAVAILABLE,
		      "the audit log cannot record this request now; try again later");
}

/* The outcome is CANNOT until the cluster is finalized. */
static void on_entry_stored(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct audit_write *w = data;

	(void)a;
	w->has_failed =
		result->outcome != TM__OUTCOME__DONE && result->outcome != TM__OUTCOME__CANNOT;
	if (w->has_failed)
		log_warn("the audit log may lack an entry", LOG_STR("by", w->entry->by),
			 LOG_STR("entry", w->entry->text));
	audit_backlog_remove(w->backlog);
	if (w->pending != NULL)
		pending_resume(w->pending, resume_audited, w);
}

bool audit_entry_is_change(const struct request *r, const char *method)
{
	const struct operation *o = request_is_get(method) ? NULL : dispatch_operation(r, method);

	return o != NULL && (o->audit_flags & AUDIT_NEVER) == 0;
}

static bool needs_entry(const struct request *r, const char *method)
{
	if (r->is_audited || r->status < HTTP_OK || r->status > HTTP_NO_CONTENT ||
	    r->user.right == ADMIN_NOTHING)
		return false;
	const struct operation *o = dispatch_operation(r, method);

	return o != NULL && (o->audit_flags & AUDIT_NEVER) == 0 &&
	       (!request_is_get(method) || (o->audit != NULL && r->self == NULL));
}

static void send_entry(struct ask *a, struct pending *p, const struct request *r,
		       const Tm__AuditEntry *e)
{
	struct audit_write *w = arena_zalloc(ask_arena(a), sizeof(*w));
	bool has_account = e->account[0] != '\0';
	Tm__Op *op = ask_op(a, has_account ? r->account_key : domain_home(ask_arena(a), e->domain),
			    TM__OP__WHAT_NOTE_AUDIT);

	w->pending = p;
	w->backlog = r->options->audits;
	audit_backlog_add(w->backlog);
	w->entry = op->note_audit->entry = arena_copy_message(ask_arena(a), &e->base);
	if (has_account)
		op->account_id = r->account_id;
	ask_needs(a, FEATURE_AUDIT);
	ask_send_op(a, on_entry_stored, w);
}

bool audit_entry_store(struct account_routes *a, struct request *r, const char *method)
{
	struct pending *p = NULL;
	struct arena arena;

	if (!needs_entry(r, method))
		return false;
	arena_init(&arena);
	const Tm__AuditEntry *e = audit_entry_take(r, &arena);

	if (e->account[0] == '\0' && e->domain[0] == '\0') /* AE2 */
		send_entry(ask_new(a->loop), NULL, r, e);
	else if ((p = pending_about_all(a, r)) != NULL)
		send_entry(p->ask, p, r, e);
	arena_free(&arena);
	return p != NULL;
}

void audit_entry_store_first(struct account_routes *a, struct request *r, const char *text)
{
	struct pending *p = pending_about_all(a, r);

	if (p == NULL)
		return;
	Tm__AuditEntry *e = audit_entry_take(r, ask_arena(p->ask));

	e->text = arena_strdup(ask_arena(p->ask), span_str(text));
	send_entry(p->ask, p, r, e);
}
