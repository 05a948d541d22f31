#include "server/dialog/caller.h"

#include "replication/router/label.h"

#include <glib.h>

Tm__Visitor *caller_new(const char *service, const struct conn *c, session_id id,
			const char *program, const char *account)
{
	char peer[CONN_ADDRESS_BYTES] = "";
	Tm__Visitor *v = g_new(Tm__Visitor, 1);

	tm__visitor__init(v);
	if (!conn_is_unix(c))
		conn_peer_address(c, peer);
	v->service = (char *)(uintptr_t)service;
	v->address = g_strdup(peer);
	v->program = label_text(span_str(program));
	v->account = g_strdup(account == NULL ? "" : account);
	v->session = id.v;
	return v;
}

void caller_free(Tm__Visitor **v)
{
	if (*v == NULL)
		return;
	g_free((*v)->address);
	g_free((*v)->program);
	g_free((*v)->account);
	g_free(*v);
	*v = NULL;
}
