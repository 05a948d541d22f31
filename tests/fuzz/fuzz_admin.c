/* fuzz_admin.c: the admin API and the web console, from HTTP to the leader of a simulated node.
 * The MTA's services answer from what they have stored. Each line of the input is a request, or a
 * header field of the next one:
 *
 *	PUT /accounts/alice/quota {"storage":1000}    as the operator
 *	+X-Forwarded-For: ::1
 *	~GET /api/me                                  to the console, with its last cookie
 *	?aliases team@example.org                     a lookup of the MTA
 *	!sender=a@example.org recipient=alice         a policy request
 *	#created the alias a for b, c                 an entry of the audit log
 *
 * Every request is answered with a status that its operation documents, and with valid JSON. The
 * console's API needs a session. No sequence of requests makes the lists unreadable, or keeps
 * an erasure from redacting the audit log. */
#include "tests/fuzz/parts.h"
#include "tests/sim/lib/sim_loop.h"
#include "tests/unit/fake_conn.h"
#include "tests/unit/play_node.h"
#include "tests/unit/play_office.h"
#include "tests/unit/play_world.h"

#include "server/admin/exchange.h"
#include "server/admin/routes/api.h"
#include "server/admin/routes/saved_settings.h"
#include "server/auth/failure_log.h"
#include "server/auth/known_passwords.h"
#include "server/auth/throttle.h"
#include "server/config/config.h"
#include "server/console/console.h"
#include "server/console/console_routes.h"
#include "server/dialog/dialog.h"
#include "server/dialog/meters.h"
#include "server/front/ask.h"
#include "server/http/http_parse.h"
#include "server/jobs/audit_redaction.h"
#include "server/keys/domain_keys.h"
#include "server/mta/mta.h"
#include "storage/base/audit_id.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/change/domain_rows.h"
#include "storage/mail/decode.h"

#include <assert.h>

enum { REQUESTS_MAX = 24, POOLS_MAX = 8, ANSWER_MAX_SECONDS = 120, START_DATE = 1800000000 };
enum { LOGINS_MAX = 4 * REQUESTS_MAX, ARGUMENTS_MAX = 4096 };

const unsigned replay_inputs = 1600;

struct port {
	struct admin_options options;
	struct exchanges *exchanges;
};

static struct config config;
static struct admin_api operator_api, browser_api;
static struct {
	struct port admin, console;
	struct domain_keys keys;
	struct console *gate;
	struct mta *mta;
	struct workpool *pools[POOLS_MAX];
	size_t pool_count;
	bool collects_pools;
	struct buf cookie;
	bool has_signed_in;
} site;

/* ---- what the linker replaces (CMakeLists.txt) ---- */

int __real_workpool_open(const char *name, unsigned threads, size_t jobs, struct workpool **ret);

/* The workers of a port are private, and a simulated pool runs only on request. */
int __wrap_workpool_open(const char *name, unsigned threads, size_t jobs, struct workpool **ret)
{
	int rc = __real_workpool_open(name, threads, jobs, ret);

	assert(rc == OK && site.pool_count < POOLS_MAX);
	if (site.collects_pools)
		site.pools[site.pool_count++] = *ret;
	return rc;
}

struct throttle *__real_throttle_create(uint64_t first_ms, uint64_t max_ms, size_t known_pairs);
struct known_passwords *__real_known_passwords_new(size_t capacity);
int __real_failure_log_open(struct failure_log **ret);

/* The next two tables normally take megabytes, which are slow to allocate under ASan. */
struct throttle *__wrap_throttle_create(uint64_t first_ms, uint64_t max_ms, size_t known_pairs)
{
	return __real_throttle_create(first_ms, max_ms, MIN(known_pairs, LOGINS_MAX));
}

struct known_passwords *__wrap_known_passwords_new(size_t capacity)
{
	return __real_known_passwords_new(MIN(capacity, LOGINS_MAX));
}

/* All inputs share one log of failed logins, which has a thread and affects no response. */
int __wrap_failure_log_open(struct failure_log **ret)
{
	static struct failure_log *shared;
	int rc = shared == NULL ? __real_failure_log_open(&shared) : OK;

	*ret = shared;
	return rc;
}

void __wrap_failure_log_close(struct failure_log **l)
{
	*l = NULL;
}

/* Forwarding needs Sieve, but its routes run no script. */
const char *__wrap_sieve_extensions(const struct sieve *s)
{
	(void)s;
	return "fileinto";
}

/* The real one blocks. A request gets here after its body has been accepted. */
Tm__Outcome __wrap_domain_keys_find(struct domain_keys *k, const char *name, struct arena *a,
				    const Tm__DomainRow **ret)
{
	(void)k;
	(void)name;
	(void)a;
	(void)ret;
	return TM__OUTCOME__NO_ACCOUNT;
}

/* The standby's routes refer to these, which would link the real connections. */
int admin_open(const struct admin_options *o, struct admin **ret)
{
	(void)o;
	(void)ret;
	abort();
}

uint16_t admin_port(const struct admin *a)
{
	(void)a;
	abort();
}

void admin_close(struct admin **a)
{
	(void)a;
	abort();
}

/* ---- what server/main provides ---- */

static json_t *report(void *data)
{
	(void)data;
	return json_pack("{s:i}", "node", 1);
}

static json_t *report_owner(void *data, const char *account)
{
	assert(g_utf8_validate(account, -1, NULL));
	return report(data);
}

static json_t *check_stores(void *data, bool reads)
{
	(void)reads;
	return report(data);
}

static int take_wish(void *data, const struct admin_wish *w, const char **ret_why)
{
	(void)data;
	(void)ret_why;
	assert(w->kind >= ADMIN_WISH_ACCEPT || w->node > 0);
	return ERR_UNSUPPORTED;
}

static int step_copy(void *data)
{
	(void)data;
	return OK;
}

static int take_copy(void *data, const char *name, int64_t oldest, bool is_complete)
{
	(void)is_complete;
	assert(name != NULL && oldest >= 0);
	return step_copy(data);
}

static int start_scrub(void *data, uint32_t node)
{
	(void)data;
	return node > 1 ? ERR_NOT_FOUND : OK;
}

/* ---- the site ---- */

/* These handlers block their thread until a loop answers, which one thread cannot simulate.
 * fuzz_credentials.c has the certificates. saved_dkim_put() checks its body first. */
static bool is_blocking(const struct operation *o)
{
	return o->run != saved_dkim_put &&
	       g_regex_match_simple("^/standby|/dkim|/dns|/certificates", o->path, 0, 0);
}

static void prepare_once(void)
{
	static const char yaml[] = "data: /nonexistent\n"
				   "console: {url: 'https://mail.test'}\n"
				   "limits: {trusted: 192.0.2.1}\n"; /* the peer of fake_conn.c */
	static struct operation operations[256];
	struct buf errors = { 0 };
	int rc = config_parse(span_str(yaml), "fuzz", &config, &errors);

	assert(rc == OK && admin_api.count <= G_N_ELEMENTS(operations));
	log_set_level(LOG_LEVEL_ERROR);
	mail_init();
	operator_api = (struct admin_api){ operations, 0, admin_api.unmatched, NULL };
	for (size_t i = 0; i < admin_api.count; i++)
		if (!is_blocking(&admin_api.operations[i]))
			operations[operator_api.count++] = admin_api.operations[i];
	browser_api = console_api;
	browser_api.base = &operator_api;
}

static void open_port(struct port *p, const struct admin_options *o)
{
	p->options = *o;
	site.collects_pools = true;
	int rc = exchanges_open(&p->options, play_node_loop(0), REQUESTS_MAX, &p->exchanges);

	site.collects_pools = false;
	assert(rc == OK);
}

static void open_ports(struct front *front)
{
	struct metrics *metrics = metrics_create();
	struct admin_options o = { .socket = "private",
				   .api = &operator_api,
				   .keys = &site.keys,
				   .loop = front_loop(front),
				   .front = front,
				   .partitions = 1,
				   .auth = front_options(front)->auth,
				   .metrics = metrics,
				   .node = 1,
				   .activity = front_options(front)->activity,
				   .meters = meters_new(metrics),
				   .sieve = (const void *)&site,
				   .has_relay = true,
				   .cluster = report,
				   .cluster_owner = report_owner,
				   .summary = report,
				   .cluster_wish = take_wish,
				   .copy_look = report,
				   .copy_begin = step_copy,
				   .copy_taken = take_copy,
				   .copy_end = step_copy,
				   .scrub_report = report,
				   .scrub_start = start_scrub,
				   .cold_report = report,
				   .cold_check = check_stores };

	open_port(&site.admin, &o);
	const struct console_options gate = {
		.front = front, .auth = o.auth, .activity = o.activity, .metrics = metrics
	};

	if (console_open(&gate, &site.gate) != OK)
		abort();
	o.socket = NULL;
	o.api = &browser_api;
	o.gate = console_gate(site.gate);
	open_port(&site.console, &o);
}

static void open_site(void)
{
	memset(&site, 0, sizeof(site));
	play_office_open();
	play_node_begin(&play_office);
	sim_clock_set_date(START_DATE);
	for (unsigned i = 0; i < PLAY_LOOPS; i++)
		front_set_config(play_node_front(i), &config);
	world_begin();
	(void)world_append("INBOX", "", "From: Ann <ann@example.org>\r\nSubject: Hi\r\n\r\nHi\r\n");
	(void)workpool_open("keygen", 1, 1, &site.keys.generator); /* It never runs. */
	site.collects_pools = true;
	(void)workpool_open("keys", 1, 1, &site.keys.requests);
	open_ports(play_node_front(0));
	site.mta = mta_create(config.data, site.admin.options.metrics);
}

static void close_site(void)
{
	exchanges_close(&site.admin.exchanges);
	exchanges_close(&site.console.exchanges);
	workpool_close(&site.keys.generator);
	workpool_close(&site.keys.requests);
	play_office_close();
	play_node_end();
	console_free(&site.gate);
	mta_free(&site.mta);
	meters_free(&site.admin.options.meters);
	metrics_free(&site.admin.options.metrics);
	buf_free(&site.cookie);
}

static void run_until_idle(void)
{
	for (bool has_run = true; has_run;) {
		fake_run();
		has_run = false;
		for (size_t i = 0; i < site.pool_count; i++)
			has_run |= sim_workpool_run(site.pools[i]);
	}
}

/* ---- requests ---- */

/* Returns the response, for g_free(). It is empty if the server has closed the connection. */
static char *exchange(struct dialog_service *service, struct span request)
{
	struct conn *c = fake_conn_open(play_node_loop(0), &dialog_handler, service);
	const char *response;

	fake_conn_send(c, request);
	for (unsigned seconds = 0;; seconds++) {
		run_until_idle();
		response = fake_conn_take(c);
		if (response[0] != '\0' || fake_conn_is_closed(c))
			break;
		assert(seconds < ANSWER_MAX_SECONDS);
		sim_clock_advance(1000);
	}
	char *copy = g_strdup(response);

	fake_conn_die(c);
	run_until_idle();
	fake_conn_free(c);
	return copy;
}

/* Returns NULL if the request names no operation. */
static const struct operation *operation_of(const struct port *p, struct span request)
{
	const char *prefix = p == &site.console ? "/api" : "";
	const struct operation *o = NULL;
	struct buf head = { 0 }, path = { 0 };
	struct path_parameters unused;
	struct http_head h;

	if (http_copy_lenient_head(request, &head) > 0 &&
	    http_parse_lenient_head(buf_span(&head), &h) == 0 && http_decode(h.path, &path)) {
		char *method = g_strndup(h.method_name.at, h.method_name.bytes);

		buf_putc(&path, '\0');
		if (g_str_has_prefix(path.at, prefix))
			o = operation_find(p->options.api, method, path.at + strlen(prefix),
					   &unused);
		g_free(method);
	}
	buf_free(&head);
	buf_free(&path);
	return o;
}

static void check_status(const struct port *p, const struct operation *o, int status)
{
	char digits[16];

	(void)g_snprintf(digits, sizeof(digits), "%d", status);
	assert(status >= HTTP_OK && status != HTTP_INTERNAL_ERROR);
	if (o == NULL)
		return;
	if (status == HTTP_METHOD_NOT_ALLOWED &&
	    g_str_has_suffix(o->path, "/app-passwords/{app...}"))
		return; /* for an invalid name, as in release 0.12.0 */
	bool is_success = status < HTTP_BAD_REQUEST;

	assert(is_success || strstr("400 401 403 413 415", digits) != NULL ||
	       (o->faults != NULL && strstr(o->faults, digits) != NULL) ||
	       (p == &site.console && status == HTTP_TOO_MANY_REQUESTS));
	assert(!is_success || status == (o->status == 0 ? HTTP_OK : o->status));
	if (p == &site.console && is_success && o->run == session_post)
		site.has_signed_in = true;
	assert(p != &site.console || !is_success || site.has_signed_in || o->run == session_delete);
}

static int check_response(const struct port *p, struct span request, const char *response)
{
	const char *body = strstr(response, "\r\n\r\n");
	const char *cookie = strstr(response, "\r\nSet-Cookie: ");
	const char *type = strstr(response, "\r\nContent-Type: " REQUEST_JSON);

	assert(g_str_has_prefix(response, "HTTP/1.1 ") && body != NULL);
	int status = (int)g_ascii_strtoll(response + strlen("HTTP/1.1 "), NULL, 10);

	check_status(p, operation_of(p, request), status);
	if (type != NULL && type < body && body[4] != '\0') {
		json_t *j = json_loads(body, JSON_REJECT_DUPLICATES | JSON_DISABLE_EOF_CHECK, NULL);

		assert(json_object_size(j) > 0 || status == HTTP_ACCEPTED);
		assert(status < HTTP_BAD_REQUEST || json_is_string(json_object_get(j, "error")));
		json_decref(j);
	}
	if (cookie != NULL && cookie < body) {
		cookie += strlen("\r\nSet-");
		buf_reset(&site.cookie);
		buf_printf(&site.cookie, "%.*s\r\n", (int)strcspn(cookie, ";"), cookie);
	}
	return status;
}

/* Returns the status. The given fields are placed so that they override the usual ones. */
static int send_line(struct span line, struct span fields)
{
	const struct port *p = line.at[0] == '~' ? &site.console : &site.admin;
	char *text = g_strndup(line.at, line.bytes), *body = text + (p == &site.console);
	const char *method = strsep(&body, " "), *target = strsep(&body, " ");
	struct buf request = { 0 };

	buf_printf(&request, "%s %s HTTP/1.1\r\nX-Forwarded-Proto: https\r\n", method,
		   target == NULL ? "/" : target);
	buf_put_span(&request, fields);
	if (fields.bytes == 0 || memmem(fields.at, fields.bytes, "Host:", 5) == NULL)
		buf_puts(&request, "Host: mail.test\r\n");
	buf_put_span(&request, buf_span(&site.cookie));
	buf_printf(&request,
		   "X-Tidemark-Console: 1\r\nContent-Type: " REQUEST_JSON "\r\n"
		   "Content-Length: %zu\r\n\r\n%s",
		   body == NULL ? 0 : strlen(body), body == NULL ? "" : body);
	char *response = exchange(exchanges_service(p->exchanges), buf_span(&request));
	int status = check_response(p, buf_span(&request), response);

	g_free(response);
	g_free(text);
	buf_free(&request);
	return status;
}

/* The answer is one netstring. */
static void send_lookup(struct span query)
{
	struct buf request = { 0 };
	char *text = NULL;

	buf_printf(&request, "%zu:", query.bytes);
	buf_put_span(&request, query);
	buf_putc(&request, ',');
	char *response = exchange(mta_service_for(site.mta, MTA_LOOKUP), buf_span(&request));

	if (response[0] != '\0') {
		uint64_t bytes = g_ascii_strtoull(response, &text, 10);

		assert(strlen(text) == bytes + 2 && strpbrk(text, "\r\n") == NULL);
		assert(g_regex_match_simple("^:(OK|NOTFOUND|TEMP|PERM) .*,\\z", text, G_REGEX_RAW,
					    0));
	}
	g_free(response);
	buf_free(&request);
}

/* The answer is one line, whatever it quotes. */
static void send_policy_request(struct span attributes)
{
	char *lines = g_strdelimit(g_strndup(attributes.at, attributes.bytes), " ", '\n');
	char *request = g_strconcat(g_strchomp(lines), "\n\n", NULL);

	if (lines[0] > ' ' && strstr(lines, "\n\n") == NULL) { /* exactly one request */
		char *response = exchange(mta_service_for(site.mta, MTA_POLICY), span_str(request));

		assert(g_regex_match_simple("^(action=[^\\r\\n]+\\n\\n)?\\z", response, G_REGEX_RAW,
					    0));
		g_free(response);
	}
	g_free(request);
	g_free(lines);
}

/* A field that changes the framing would leave the request incomplete. fuzz_http.c has those. */
static void add_field(struct buf *fields, struct span field)
{
	char *text = g_strndup(field.at, field.bytes);

	if (strchr(text, ':') != NULL &&
	    !g_regex_match_simple("transfer-encoding|content-length|expect", text,
				  G_REGEX_CASELESS | G_REGEX_RAW, 0))
		buf_printf(fields, "%s\r\n", text);
	g_free(text);
}

/* ---- the audit log ---- */

/* Like the server's own sentences, the stored one is valid UTF-8 of a limited length. */
static void store_audit_text(struct span text, unsigned number)
{
	struct ask *a = ask_new(play_node_loop(0));
	Tm__AuditEntry e = TM__AUDIT_ENTRY__INIT;
	char *valid = g_utf8_make_valid(text.at, (gssize)text.bytes), domain[] = "example.org";

	e.id = audit_id_at((int64_t)clock_real_us()) + number;
	e.domain = domain;
	e.text = arena_strdup(ask_arena(a), utf8_cut(span_str(valid), AUDIT_TEXT_MAX_BYTES));
	ask_op(a, domain_home(ask_arena(a), domain), TM__OP__WHAT_NOTE_AUDIT)->note_audit->entry =
		arena_copy_message(ask_arena(a), &e.base);
	ask_send_op(a, NULL, NULL);
	run_until_idle();
	g_free(valid);
}

/* No account or alias can have the name "deleted user", so no list of targets retains it. */
static void on_redacted_entries(void *is_checked, struct ask *a, const Tm__ReadFrame *f)
{
	(void)a;
	for (size_t i = 0; i < f->n_audit; i++) {
		assert(g_utf8_validate(f->audit[i]->text, -1, NULL));
		assert(f->audit[i]->account[0] != '\0' ||
		       !g_regex_match_simple("^created the alias .* for .*, deleted user(, |\\z)",
					     f->audit[i]->text, 0, 0));
	}
	*(bool *)is_checked = f->outcome == TM__OUTCOME__DONE;
}

static void on_redaction_ended(void *is_checked, bool is_complete)
{
	struct ask *a = ask_new(play_node_loop(0));
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_AUDIT_SCAN);

	assert(is_complete);
	read->audit_scan->below = UINT64_MAX;
	read->audit_scan->limit = AUDIT_PAGE_MAX;
	ask_send_read(a, on_redacted_entries, is_checked);
}

static void check_redaction(void)
{
	bool is_checked = false;

	audit_redaction_run(play_node_front(0), 0, on_redaction_ended, &is_checked);
	run_until_idle();
	assert(is_checked);
}

static void check_lists(void)
{
	static const char *const lists[] = { "GET /accounts", "GET /aliases", "GET /domains",
					     "GET /tokens", "GET /audit" };

	for (size_t i = 0; i < G_N_ELEMENTS(lists); i++) {
		int status = send_line(span_str(lists[i]), span_str(""));

		assert(status == HTTP_OK);
	}
}

/* ---- the fuzzer's options ---- */

/* The quarantine still holds all that an input frees. The default of 256 MB defeats the caches. */
const char *__asan_default_options(void)
{
	return "quarantine_size_mb=16";
}

/* libFuzzer's default schedule searches its list of rare features for each feature of an input.
 * An input has tens of thousands here, so that takes longer than the requests do. */
int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	static char option[] = "-entropic=0", *arguments[ARGUMENTS_MAX];

	assert(*argc + 2 <= ARGUMENTS_MAX);
	arguments[0] = (*argv)[0];
	arguments[1] = option;
	memcpy(arguments + 2, *argv + 1, (size_t)(*argc - 1) * sizeof(*arguments));
	*argv = arguments;
	++*argc;
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	struct span rest = span_of(data, bytes);
	struct buf fields = { 0 };

	if (operator_api.count == 0)
		prepare_once();
	open_site();
	unsigned ops_before = fake_ops_done();

	for (unsigned i = 0; i < REQUESTS_MAX && rest.bytes > 0; i++) {
		struct span line = take_input_line(&rest);

		if (line.bytes == 0)
			continue;
		struct span tail = span_of(line.at + 1, line.bytes - 1);

		if (line.at[0] == '+') {
			add_field(&fields, tail);
		} else if (line.at[0] == '?') {
			send_lookup(tail);
		} else if (line.at[0] == '!') {
			send_policy_request(tail);
		} else if (line.at[0] == '#') {
			store_audit_text(tail, i);
		} else {
			(void)send_line(line, buf_span(&fields));
			buf_reset(&fields);
		}
	}
	if (fake_ops_done() != ops_before) { /* Otherwise the node stores what it always does. */
		check_redaction();
		check_lists();
	}
	buf_free(&fields);
	close_site();
	return 0;
}
