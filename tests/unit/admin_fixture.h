/* admin_fixture.h: the admin port over real sockets, and a client; the router is played here. One
 * program includes it once. */
#ifndef TESTS_UNIT_ADMIN_FIXTURE_H
#define TESTS_UNIT_ADMIN_FIXTURE_H

#include "tests/unit/unwatched.h"

#include "server/admin/admin.h"
#include "server/admin/routes/api.h"
#include "server/auth/scram.h"
#include "server/config/config.h"
#include "server/front/front.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"

#include <arpa/inet.h>
#include <check.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/fsuid.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PARTITIONS = 40 };

static struct loop *loop;
static struct front *front;
static struct auth *auth;
static struct metrics *metrics;
static struct admin *admin;
static const char *why_not;

/* ---- the router, on the loop's thread: one account, joe ---- */

static struct {
	struct op_call *op;
	struct loop_deferred deferred;
	struct read_call *reads;
	struct loop_deferred deferred_read;
	_Atomic bool leaderless;
	_Atomic bool hold;
	_Atomic bool held;
	struct read_call *histories; /* held back while `hold` is set */
	_Atomic unsigned history_reads;
	_Atomic unsigned history_answers;
	struct op_call *audit_entries; /* held back until release_audit_entries() */
	_Atomic unsigned audit_entry_count;
	_Atomic uint64_t latest_command_ms; /* of all reads: when their deadlines began */
	char last[64];                      /* op */
	char last_read[64];                 /* account */
	bool right_password;
} fake;

static inline void answer(struct loop_deferred *d)
{
	Tm__OpResult result = TM__OP_RESULT__INIT;
	bool is_joe = strcmp(fake.op->op.account, "joe") == 0;
	(void)d;

	result.outcome = TM__OUTCOME__DONE;
	if (fake.op->op.what_case == TM__OP__WHAT_CREATE_ACCOUNT) {
		if (is_joe)
			result.outcome = TM__OUTCOME__NAME_EXISTS;
	} else if (!is_joe) {
		result.outcome = TM__OUTCOME__NO_ACCOUNT;
	}
	front_sink()->op_done(front, fake.op, &result);
}

static inline void look_at_verifiers(Tm__Verifier **v, size_t n)
{
	Tm__AccountRow row = TM__ACCOUNT_ROW__INIT;
	struct scram_verifier one;

	row.verifiers = v;
	row.n_verifiers = n;
	fake.right_password = scram_from_row(&row, SCRAM_SHA_1, &one) == OK &&
			      scram_check_password(&one, span_str("secret"));
}

void router_op(struct router *r, struct op_call *c)
{
	(void)r;
	if (c->op.what_case == TM__OP__WHAT_NOTE_AUDIT) {
		c->next = fake.audit_entries;
		fake.audit_entries = c;
		fake.audit_entry_count++;
		return;
	}
	fake.op = c;
	(void)snprintf(fake.last, sizeof(fake.last), "%d %s", (int)c->op.what_case, c->op.account);
	if (c->op.what_case == TM__OP__WHAT_CREATE_ACCOUNT)
		look_at_verifiers(c->op.create_account->verifiers,
				  c->op.create_account->n_verifiers);
	if (c->op.what_case == TM__OP__WHAT_CHANGE_ACCOUNT)
		look_at_verifiers(c->op.change_account->verifiers,
				  c->op.change_account->n_verifiers);
	if (fake.hold)
		fake.held = true;
	else
		loop_defer(loop, &fake.deferred, answer);
}

static inline void release_audit_entries(struct message *m, void *data)
{
	Tm__OpResult result = TM__OP_RESULT__INIT;

	(void)m;
	(void)data;
	result.outcome = TM__OUTCOME__DONE;
	for (struct op_call *c; (c = fake.audit_entries) != NULL;) {
		fake.audit_entries = c->next;
		front_sink()->op_done(front, c, &result);
	}
}

static inline void answer_account_row(struct read_call *c)
{
	Tm__AccountRow joe = TM__ACCOUNT_ROW__INIT;
	Tm__ReadFrame frame = TM__READ_FRAME__INIT;

	joe.name = (char *)(uintptr_t) "joe";
	(void)snprintf(fake.last_read, sizeof(fake.last_read), "%s", c->read.account);
	frame.end = true;
	if (strcmp(c->read.account, joe.name) == 0)
		frame.account = &joe;
	else
		frame.outcome = TM__OUTCOME__NO_ACCOUNT;
	front_sink()->read_frame(front, c, &frame);
}

static inline void answer_history(struct read_call *c)
{
	Tm__HistoryAnswer empty = TM__HISTORY_ANSWER__INIT;
	Tm__ReadFrame frame = TM__READ_FRAME__INIT;

	frame.end = true;
	frame.history = &empty;
	front_sink()->read_frame(front, c, &frame);
	fake.history_answers++;
}

/* Partition 7 has two accounts, a page for each; 9 has one, 11 may be without a leader. */
static inline void answer_read(struct loop_deferred *d)
{
	struct read_call *c = fake.reads;
	Tm__ListedAccount account = TM__LISTED_ACCOUNT__INIT, *accounts = &account;
	Tm__AccountList list = TM__ACCOUNT_LIST__INIT;
	Tm__ReadFrame frame = TM__READ_FRAME__INIT;

	fake.reads = c->next;
	if (fake.reads != NULL)
		loop_defer(loop, d, answer_read);
	if (c->read.what_case == TM__READ__WHAT_ACCOUNT_ROW) {
		answer_account_row(c);
		return;
	}
	if (c->read.what_case == TM__READ__WHAT_HISTORY) {
		answer_history(c);
		return;
	}
	list.accounts = &accounts;
	list.n_accounts = c->read.partition == 7 || c->read.partition == 9;
	list.more = c->read.partition == 7 && c->read.accounts->after[0] == '\0';
	account.name = (char *)(uintptr_t)(list.more                ? "joe"
					   : c->read.partition == 7 ? "zoe"
								    : "\"ann\"");
	account.created = 5;
	frame.end = true;
	if (c->read.partition == 11 && fake.leaderless)
		frame.outcome = TM__OUTCOME__UNAVAILABLE;
	else
		frame.accounts = &list;
	front_sink()->read_frame(front, c, &frame);
}

void router_read(struct router *r, struct read_call *c)
{
	(void)r;
	fake.latest_command_ms = MAX(fake.latest_command_ms, c->command_ms);
	if (fake.hold && c->read.what_case == TM__READ__WHAT_HISTORY) {
		c->next = fake.histories;
		fake.histories = c;
		fake.history_reads++;
		return;
	}
	if (fake.reads == NULL)
		loop_defer(loop, &fake.deferred_read, answer_read);
	c->next = fake.reads;
	fake.reads = c;
}

static inline void release_histories(struct message *m, void *data)
{
	(void)m;
	(void)data;
	fake.hold = false;
	for (struct read_call *c; (c = fake.histories) != NULL;) {
		fake.histories = c->next;
		router_read(NULL, c);
	}
}

void router_read_cancel(struct router *r, struct read_call *c)
{
	(void)r;
	(void)c;
}

partition_id router_partition(const struct router *r, const char *account)
{
	(void)r;
	(void)account;
	return (partition_id){ 0 };
}

/* No round through all accounts is made here. */
unsigned router_next_led(const struct router *r, unsigned from)
{
	(void)r;
	return from;
}

/* ---- the client ---- */

/* Anybody else on this machine: whose socket it is, is decided when it is made. */
enum { STRANGER = 4242 };
static uid_t opener_of_sockets;

static inline int dial(void)
{
	struct sockaddr_in at = { .sin_family = AF_INET, .sin_port = htons(admin_port(admin)) };
	(void)setfsuid(opener_of_sockets);
	int fd = socket(AF_INET, SOCK_STREAM, 0);
	(void)setfsuid(geteuid());

	at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	ck_assert_int_ge(fd, 0);
	ck_assert_int_eq(connect(fd, (struct sockaddr *)&at, sizeof(at)), 0);
	return fd;
}

static inline void send_request(int fd, const char *line, const char *headers, const char *body)
{
	struct buf text = { 0 };

	buf_printf(&text, "%s HTTP/1.1\r\nConnection: close\r\n%s", line, headers);
	if (strstr(headers, "Host:") == NULL)
		buf_puts(&text, "Host: localhost\r\n");
	if (body != NULL && strstr(headers, "Content-Type:") == NULL)
		buf_puts(&text, "Content-Type: application/json\r\n");
	if (body != NULL)
		buf_printf(&text, "Content-Length: %zu\r\n", strlen(body));
	buf_printf(&text, "\r\n%s", body == NULL ? "" : body);
	ck_assert_int_eq(send(fd, text.at, text.bytes, MSG_NOSIGNAL), (ssize_t)text.bytes);
	buf_free(&text);
}

static struct buf reply;

/* The status; `reply` holds all of it. */
static inline int read_reply(int fd)
{
	char bytes[4096];
	ssize_t n;
	int status = 0;

	buf_reset(&reply);
	while ((n = recv(fd, bytes, sizeof(bytes), 0)) > 0)
		buf_put(&reply, bytes, (size_t)n);
	buf_putc(&reply, '\0');
	(void)close(fd);
	if (sscanf(reply.at, "HTTP/1.1 %d", &status) != 1)
		return 0;
	return status;
}

static inline int ask_with(const char *line, const char *headers, const char *body)
{
	int fd = dial();

	send_request(fd, line, headers, body);
	return read_reply(fd);
}

static inline int ask(const char *line, const char *body)
{
	return ask_with(line, "", body);
}

static inline bool says(const char *text)
{
	return strstr(reply.at, text) != NULL;
}

/* ---- the server ---- */

static inline const char *not_ready(void *data)
{
	(void)data;
	return why_not;
}

static inline void status(void *data, struct buf *out)
{
	(void)data;
	buf_puts(out, "{\"node\":1}");
}

static struct admin_wish last_wish;
static char wished_etcd[64];
static int wish_result;

static inline json_t *fake_cluster(void *data)
{
	(void)data;
	return json_pack("{s:i}", "node", 7);
}

static inline json_t *fake_owner(void *data, const char *account)
{
	(void)data;
	return json_pack("{s:s, s:i}", "account", account, "leader", 3);
}

static inline int fake_wish(void *data, const struct admin_wish *w, const char **ret_why)
{
	(void)data;
	last_wish = *w;
	(void)snprintf(wished_etcd, sizeof(wished_etcd), "%s", w->etcd == NULL ? "" : w->etcd);
	*ret_why = "it still holds partitions";
	return wish_result;
}

static char folder[64], token_file[80], socket_file[80];

static inline void options_for_all(struct admin_options *o)
{
	*o = (struct admin_options){ .address = "127.0.0.1",
				     .token_file = token_file,
				     .loop = loop,
				     .front = front,
				     .api = &admin_api,
				     .partitions = PARTITIONS,
				     .auth = auth,
				     .metrics = metrics,
				     .not_ready = not_ready,
				     .status = status,
				     .cluster = fake_cluster,
				     .cluster_owner = fake_owner,
				     .cluster_wish = fake_wish };
}

static inline void make_folder(void)
{
	(void)snprintf(folder, sizeof(folder), "/tmp/test_admin-XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(folder));
	(void)snprintf(token_file, sizeof(token_file), "%s/token", folder);
	(void)snprintf(socket_file, sizeof(socket_file), "%s/socket", folder);
}

static inline void setup(void)
{
	static const struct config no_options;
	struct front_options fo = { .loop_count = 1, .config = &no_options };
	const struct auth_options ao = { .mechanisms = AUTH_ALL, .iterations = 4096, .cores = 1 };

	memset(&fake, 0, sizeof(fake));
	why_not = NULL;
	metrics = metrics_create();
	ck_assert_int_eq(loop_create(0, &loop), OK);
	front = front_create(loop, &fo);
	ck_assert_int_eq(auth_create(&ao, &auth), OK);
	ck_assert_int_eq(loop_start(loop), OK);
	struct admin_options o;

	opener_of_sockets = geteuid();
	make_folder();
	options_for_all(&o);
	wish_result = OK;
	ck_assert_int_eq(admin_open(&o, &admin), OK);
}

static inline void teardown(void)
{
	admin_close(&admin);
	loop_stop(loop);
	loop_join(loop);
	auth_stop(auth);
	front_free(&front);
	loop_destroy(&loop);
	auth_free(&auth);
	metrics_free(&metrics);
	buf_free(&reply);
	(void)unlink(token_file);
	ck_assert_int_eq(rmdir(folder), 0);
}

#endif
