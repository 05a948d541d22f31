#include "server/admin/request.h"

#include <microhttpd.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

const char *request_below(const struct request *r, const char *page)
{
	size_t n = strlen(page);
	bool is_below = strncmp(r->path.at, page, n) == 0 &&
			(r->path.at[n] == '\0' || r->path.at[n] == '/');

	return is_below ? r->path.at + n : NULL;
}

bool request_is_get(const char *method)
{
	return strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0;
}

const char *request_header(const struct request *r, const char *name)
{
	return MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND, name);
}

const char *request_parameter(const struct request *r, const char *name)
{
	return MHD_lookup_connection_value(r->connection, MHD_GET_ARGUMENT_KIND, name);
}

void request_peer(const struct request *r, char ret[static REQUEST_ADDRESS_BYTES])
{
	const union MHD_ConnectionInfo *i =
		MHD_get_connection_info(r->connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
	const struct sockaddr *from = i == NULL ? NULL : i->client_addr;

	ret[0] = '\0';
	if (from != NULL && (from->sa_family == AF_INET || from->sa_family == AF_INET6))
		(void)getnameinfo(from,
				  from->sa_family == AF_INET ? sizeof(struct sockaddr_in)
							     : sizeof(struct sockaddr_in6),
				  ret, REQUEST_ADDRESS_BYTES, NULL, 0, NI_NUMERICHOST);
}

json_t *request_body(const struct request *r)
{
	return json_loadb(r->body.at == NULL ? "" : r->body.at, r->body.bytes,
			  JSON_REJECT_DUPLICATES, NULL);
}

void request_text(struct request *r, int status, const char *text)
{
	r->status = status;
	r->type = "text/plain; charset=utf-8";
	buf_printf(&r->answer, "%s\n", text);
}

void request_json(struct request *r, int status, json_t *j)
{
	char *text = json_dumps(j, JSON_COMPACT);

	r->status = status;
	r->type = REQUEST_JSON;
	buf_printf(&r->answer, "%s\n", text == NULL ? "{}" : text);
	free(text);
	json_decref(j);
}

void request_error(struct request *r, int status, const char *what)
{
	request_json(r, status, json_pack("{s:s}", "error", what));
}

void request_not_allowed(struct request *r, const char *allow)
{
	r->allow = allow;
	request_error(r, HTTP_METHOD_NOT_ALLOWED, "method not allowed");
}
