/* admin.c: the HTTP server; dispatch.c finds the answers. libmicrohttpd calls on_request() on its one thread: first for the header, then
 * for each piece of the body, then once more for the answer; and again if the request was suspended
 * there. */
#include "server/admin/admin.h"

#include "server/admin/access.h"
#include "server/admin/admin_connections.h"
#include "server/admin/audit.h"
#include "server/admin/dispatch.h"
#include "server/admin/gate.h"
#include "server/admin/listen.h"
#include "server/admin/request.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/unix_socket.h"

#include <arpa/inet.h>
#include <assert.h>
#include <glib.h>
#include <microhttpd.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct admin {
	struct admin_options options;
	struct MHD_Daemon *daemon;
	uint16_t port;
	struct counter *requests;
	struct account_routes *accounts;
	struct access access;
	struct admin_connections connections;
	char *certificate, *key; /* g_free(); what is in the files */
};

/* ---- libmicrohttpd ---- */

/* libmicrohttpd decodes paths as well, but would end one at %00. */
static void set_path(struct request *r, const char *uri)
{
	for (const char *p = uri; *p != '\0' && *p != '?'; p++) {
		int high = *p == '%' ? hex_digit(p[1]) : -1;
		int low = high >= 0 ? hex_digit(p[2]) : -1;
		if (*p != '%') {
			buf_putc(&r->path, *p);
			continue;
		}
		if (low < 0 || high * 16 + low == 0) {
			r->bad_path = true;
			break;
		}
		buf_putc(&r->path, (char)(high * 16 + low));
		p += 2;
	}
	buf_putc(&r->path, '\0');
}

/* The first thing that is known of a request; what it returns is its *context. */
static void *on_uri(void *data, const char *uri, struct MHD_Connection *connection)
{
	struct request *r = mem_zalloc(1, sizeof(*r));

	*r = (struct request){ .magic = REQUEST_MAGIC, .admin = data, .connection = connection };
	r->options = &r->admin->options;
	set_path(r, uri);
	counter_add(r->admin->requests, 1);
	return r;
}

static enum MHD_Result send_answer(struct request *r)
{
	struct MHD_Response *out = MHD_create_response_from_buffer(r->answer.bytes, r->answer.at,
								   MHD_RESPMEM_MUST_COPY);

	if (out == NULL)
		return MHD_NO;
	if (r->type != NULL)
		(void)MHD_add_response_header(out, "Content-Type", r->type);
	if (r->status == HTTP_UNAUTHORIZED)
		(void)MHD_add_response_header(out, "WWW-Authenticate", "Bearer");
	if (r->allow != NULL)
		(void)MHD_add_response_header(out, "Allow", r->allow);
	(void)MHD_add_response_header(out, "Cache-Control", "no-store");
	if (r->admin->options.gate != NULL)
		r->admin->options.gate->respond(r, out);
	enum MHD_Result rc = MHD_queue_response(r->connection, (unsigned)r->status, out);
	MHD_destroy_response(out);
	return rc;
}

static void take_body(struct request *r, const char *at, size_t bytes)
{
	if (r->body.bytes + bytes > dispatch_body_max_bytes(r))
		r->too_big = true;
	else if (r->status == 0) /* else it is refused already */
		buf_put(&r->body, at, bytes);
}

/* The customers who use the web console could fill its listener, so only staff is trusted there. */
static void trust_if_known(const struct request *r)
{
	enum admin_right right = r->user.right;

	if (r->admin->options.gate == NULL ? right != ADMIN_NOTHING
					   : right == ADMIN_ALL || right == ADMIN_SUPPORT)
		admin_connections_trust(&r->admin->connections, r->connection);
}

static void check_header(struct request *r, const char *method)
{
	struct admin *a = r->admin;

	(void)snprintf(r->method, sizeof(r->method), "%s", request_is_get(method) ? "" : method);
	if (a->options.gate != NULL)
		a->options.gate->begin(a->options.gate->data, &a->access, r, method);
	else if (!a->options.only_open_pages && (!dispatch_is_public(r) || a->access.only_tokens))
		access_check(&a->access, r, method);
}

static bool is_admitted(struct request *r, const char *method)
{
	struct admin *a = r->admin;

	return a->options.gate != NULL ? a->options.gate->admit(a->accounts, r, method)
				       : access_confirm(&a->access, a->accounts, r, method);
}

static enum MHD_Result on_request(void *data, struct MHD_Connection *connection, const char *url,
				  const char *method, const char *version, const char *upload,
				  size_t *upload_bytes, void **context)
{
	struct request *r = *context;
	(void)data;
	(void)connection;
	(void)url;
	(void)version;

	assert(r != NULL && r->magic == REQUEST_MAGIC);
	if (!r->begun) { /* the header is there; the body, if any, follows */
		r->begun = true;
		check_header(r, method);
		trust_if_known(r);
		return MHD_YES;
	}
	if (*upload_bytes != 0) {
		take_body(r, upload, *upload_bytes);
		*upload_bytes = 0;
		return MHD_YES;
	}
	/* A request with a status was refused; or suspended, answered, and resumed. */
	if (r->status == 0 && is_admitted(r, method)) {
		trust_if_known(r);
		dispatch(r->admin->accounts, r, method);
	}
	if (r->suspended) {
		r->suspended = false;
		return MHD_YES;
	}
	if (r->gathered != NULL)
		request_json(r, HTTP_OK, r->refine(r, r->gathered));
	if (r->method[0] != '\0' && r->user.right != ADMIN_NOTHING &&
	    r->status != HTTP_FORBIDDEN) /* else the log has it already */
		audit_log(r);
	return send_answer(r);
}

static void on_completed(void *data, struct MHD_Connection *connection, void **context,
			 enum MHD_RequestTerminationCode why)
{
	struct request *r = *context;
	(void)data;
	(void)connection;
	(void)why;

	if (r == NULL)
		return;
	assert(r->magic == REQUEST_MAGIC);
	account_routes_forget(r->admin->accounts, r);
	if (r->body.at != NULL)
		OPENSSL_cleanse(r->body.at, r->body.capacity); /* there was a password in it */
	if (r->begun && r->admin->options.gate != NULL)
		r->admin->options.gate->end(r);
	json_decref(r->gathered);
	buf_free(&r->body);
	buf_free(&r->path);
	g_free(r->account);
	g_free(r->account_key);
	g_free(r->account_name);
	buf_free(&r->answer);
	r->magic = 0;
	free(r);
	*context = NULL;
}

/* ---- life ---- */

static struct MHD_Daemon *start_daemon(struct admin *a, int fd)
{
	static char any[] = "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-RSA"; /* GnuTLS' words */
	static char only_1_3[] = "NORMAL:-VERS-ALL:+VERS-TLS1.3";
	struct MHD_OptionItem tls[] = {
		{ MHD_OPTION_HTTPS_MEM_CERT, 0, a->certificate },
		{ MHD_OPTION_HTTPS_MEM_KEY, 0, a->key },
		{ MHD_OPTION_HTTPS_PRIORITIES, 0, a->options.only_1_3 ? only_1_3 : any },
		{ MHD_OPTION_END, 0, NULL },
	};
	struct MHD_OptionItem *no_tls = &tls[3];
	unsigned flags = MHD_USE_INTERNAL_POLLING_THREAD | MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME;

	return MHD_start_daemon(a->key == NULL ? flags : flags | MHD_USE_TLS, 0, NULL, NULL,
				on_request, a, MHD_OPTION_LISTEN_SOCKET, fd,
				MHD_OPTION_URI_LOG_CALLBACK, on_uri, a, MHD_OPTION_NOTIFY_COMPLETED,
				on_completed, a, MHD_OPTION_NOTIFY_CONNECTION,
				admin_connections_notify, &a->connections,
				MHD_OPTION_CONNECTION_LIMIT, a->connections.limit,
				MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)ADMIN_IDLE_MAX_SECONDS,
				MHD_OPTION_ARRAY, a->key == NULL ? no_tls : tls, MHD_OPTION_END);
}

static char *text_of(const char *file)
{
	char *text = NULL;

	return file != NULL && g_file_get_contents(file, &text, NULL, NULL) ? text : NULL;
}

static void forget_key(char **key)
{
	if (*key != NULL)
		OPENSSL_cleanse(*key, strlen(*key));
	g_free(*key);
	*key = NULL;
}

static void admin_free(struct admin *a)
{
	account_routes_free(&a->accounts);
	g_free(a->certificate);
	forget_key(&a->key);
	free(a);
}

bool admin_is_current(const struct admin *a, const struct admin_options *now)
{
	char *c = text_of(now->certificate), *k = text_of(now->key);
	bool is = g_strcmp0(c, a->certificate) == 0 && g_strcmp0(k, a->key) == 0 &&
		  a->options.only_1_3 == now->only_1_3;

	g_free(c);
	forget_key(&k);
	return is;
}

int admin_open(const struct admin_options *o, struct admin **ret)
{
	struct admin *a = mem_zalloc(1, sizeof(*a));
	int fd = -1;

	a->options = *o;
	a->accounts = account_routes_new(o);
	a->requests = metrics_counter(o->metrics, "tidemark_admin_requests_total", NULL,
				      "HTTP requests to the admin port.");
	a->connections.limit = o->gate != NULL ? CONSOLE_CONNECTIONS_MAX : ADMIN_CONNECTIONS_MAX;
	a->connections.spare =
		o->gate != NULL ? CONSOLE_CONNECTIONS_SPARE : ADMIN_CONNECTIONS_SPARE;
	a->access.token_file = o->token_file;
	a->access.tokens_file = o->tokens_file;
	a->access.is_private = o->socket != NULL;
	a->access.only_tokens = o->key != NULL;
	a->certificate = text_of(o->certificate);
	a->key = text_of(o->key);
	int rc = o->socket != NULL ? unix_listen(o->socket, 0600, ADMIN_CONNECTIONS_MAX, &fd)
				   : admin_listen(o->address, o->port, &fd, &a->port);
	if (rc == OK && o->key != NULL && (a->key == NULL || a->certificate == NULL)) {
		(void)close(fd);
		rc = ERR_DENIED;
	}
	if (rc == OK) {
		a->daemon = start_daemon(a, fd);
		if (a->daemon == NULL) {
			(void)close(fd);
			rc = ERR_IO;
		}
	}
	if (rc == OK) {
		*ret = a;
		return OK;
	}
	admin_free(a);
	return rc;
}

uint16_t admin_port(const struct admin *a)
{
	return a->port;
}

void admin_close(struct admin **a)
{
	struct admin *gone = *a;

	*a = NULL;
	if (gone == NULL)
		return;
	account_routes_stop(gone->accounts);
	MHD_stop_daemon(gone->daemon);
	if (gone->options.socket != NULL)
		(void)unlink(gone->options.socket);
	admin_free(gone);
}
