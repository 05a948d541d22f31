/* managesieve_private.h: a session, for the files of this room. Thread: its loop's. */
#ifndef SERVER_MANAGESIEVE_MANAGESIEVE_PRIVATE_H
#define SERVER_MANAGESIEVE_MANAGESIEVE_PRIVATE_H

#include "server/dialog/dialog.h"
#include "server/managesieve/managesieve.h"
#include "server/managesieve/managesieve_parse.h"
#include "server/sieve/scripts.h"
#include "server/sieve/sieve.h"

struct managesieve {
	struct dialog_service dialog; /* first */
	struct sieve *sieve;
	struct counter *commands[MANAGESIEVE_VERBS];
};

struct managesieve_session {
	struct dialog dialog; /* first */
	bool refuses;         /* the command that is being read: a literal is too big, */
	uint64_t skip;        /* and has so many bytes left */

	/* A command about scripts. */
	struct managesieve_command command;
	struct span name, text, warnings; /* in the arena */
	struct sieve_check *check;
	struct scripts_call *call;
};

/* ---- managesieve.c ---- */

/* "OK", "NO" or "BYE", a code without its parentheses or NULL, and a text. */
void managesieve_reply(struct managesieve_session *s, const char *status, const char *code,
		       struct span text);
void managesieve_ok(struct managesieve_session *s, const char *text);
void managesieve_no(struct managesieve_session *s, const char *code, const char *text);
/* It is said, and the connection ends. */
void managesieve_bye(struct managesieve_session *s, const char *code, const char *text);
struct managesieve *managesieve_of(const struct managesieve_session *s);
/* Who it is has changed: with it changes how long a command may be. */
void managesieve_expect(struct managesieve_session *s);

/* ---- managesieve_login.c ---- */

void managesieve_authenticate(struct managesieve_session *s);
/* The client's answer to a challenge. */
void managesieve_respond(struct managesieve_session *s, struct span whole);
/* As the dialog calls them. */
void managesieve_challenge(struct dialog *d, struct span base64);
void managesieve_login_done(struct dialog *d, enum auth_outcome how, const char *text,
			    const struct auth_account *who);

/* ---- managesieve_scripts.c ---- */

/* A command about scripts; somebody is logged in. */
void managesieve_run_script(struct managesieve_session *s);
/* The client is gone: what it asked for is not wanted any more. */
void managesieve_drop_script(struct managesieve_session *s);

#endif
