#include "server/auth/auth_client.h"

#include "server/front/front.h"

struct auth_peer auth_peer_of(const struct conn *c, const char *service, session_id session,
			      char address[static CONN_ADDRESS_BYTES])
{
	return (struct auth_peer){
		.front = front_of(conn_loop(c)),
		.service = service,
		.address = conn_peer_address(c, address),
		.loopback = conn_is_loopback(c),
		.shared = conn_is_trusted(c),
		.encrypted = conn_is_tls(c),
		.tls = conn_tls(c),
		.session = session,
	};
}

const char *auth_outcome_text(enum auth_outcome outcome, const struct auth_account *who)
{
	if (who != NULL && who->why != NULL)
		return who->why;
	switch (outcome) {
	case AUTH_DONE: return "Logged in";
	case AUTH_FAILED: return "Authentication failed";
	case AUTH_NOT_ALLOWED: return "Not allowed to log in as another user";
	case AUTH_BLOCKED: return "This account may not log in";
	case AUTH_EXPIRED: return "The password has expired";
	case AUTH_UNAVAILABLE: return "Temporarily unable to authenticate, try again later";
	case AUTH_MALFORMED: return "Malformed authentication response";
	case AUTH_CANCELLED: return "Authentication cancelled";
	case AUTH_UNSUPPORTED: return "Unsupported authentication mechanism";
	case AUTH_NEEDS_TLS: return "TLS required";
	case AUTH_TOO_MANY: return "Too many concurrent login attempts, try again later";
	}
	return "";
}
