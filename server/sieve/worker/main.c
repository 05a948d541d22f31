/* main.c: a worker of server/sieve: it runs Sieve scripts for the server, one request at a time,
 * and says what they ask for. It does nothing of it itself: it has neither files nor network.
 *
 *	tidemark-sieve HOSTNAME sends[=REDIRECTS]|keeps DELIMITERS [SPAM-HEADER SCORE]
 *
 * Standard input is the server's socket. The first answer comes by itself and says which extensions
 * there are. Whatever hangs or breaks is the server's business: it ends the process and starts
 * another one. */
#include "server/sieve/worker/confine.h"
#include "server/sieve/worker/engine.h"
#include "server/sieve/worker/texts.h"
#include "storage/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { SERVER = STDIN_FILENO };

static struct buf in;             /* what the server has said */
static struct frame_files passed; /* with it */
static unsigned scripts_asked;

/* ---- the socket ---- */

/* The server is gone, or speaks nonsense: nobody waits for us. */
_Noreturn static void leave(void)
{
	_exit(0);
}

static void say(const ProtobufCMessage *m, struct frame_files *files)
{
	struct buf out = { 0 };

	frame_put(&out, m);
	while (out.bytes > 0)
		if (frame_send(SERVER, &out, files) < 0)
			leave();
	buf_free(&out);
}

static struct span hear(void)
{
	struct span frame;
	enum frame_state state;

	while ((state = frame_look(&in, &frame)) == FRAME_MORE)
		if (frame_receive(SERVER, &in, &passed) <= 0)
			leave();
	if (state == FRAME_BAD)
		leave();
	return frame;
}

/* ---- what scripts do ---- */

void run_add(void ***at, size_t *count, void *one)
{
	void **more = mem_resize(*at, *count + 1, sizeof(*more));

	more[(*count)++] = one;
	*at = more;
}

static bool is_created(const struct run *r, const char *name)
{
	for (size_t i = 0; i < r->created_count; i++)
		if (strcmp(r->created[i], name) == 0)
			return true;
	return false;
}

static bool is_kept_in(const struct run *r, const char *name)
{
	const char *keep_in = r->request->keep_in;

	return strcmp(name, keep_in[0] == '\0' ? "INBOX" : keep_in) == 0;
}

Tm__SieveThere *run_ask(const char *mailbox, const char *script)
{
	static char none[] = "";
	Tm__SieveAnswer question;

	tm__sieve_answer__init(&question);
	question.asks = true;
	scripts_asked += script != NULL;
	question.mailbox = mailbox == NULL ? none : (char *)(uintptr_t)mailbox;
	question.script = script == NULL ? none : (char *)(uintptr_t)script;
	say(&question.base, NULL);
	struct span frame = hear();
	Tm__SieveThere *there =
		tm__sieve_there__unpack(NULL, frame.bytes, (const uint8_t *)frame.at);
	if (there == NULL)
		leave();
	frame_done(&in);
	return there;
}

unsigned run_scripts_asked(void)
{
	return scripts_asked;
}

/* `fileinto :specialuse :create` asks for the use, then for the name, and makes the mailbox. */
static void note_missing(struct run *r, const char *name)
{
	if (name[0] != '\\' && !r->there->exists)
		return;
	free(r->missing_use);
	r->missing_use = r->there->exists ? NULL : mem_strdup(name);
}

static bool exists(void *data, const char *name, const char **use)
{
	struct run *r = data;

	*use = "";
	if (strcasecmp(name, "INBOX") == 0 || is_kept_in(r, name) || is_created(r, name))
		return true;
	if (r->there != NULL)
		tm__sieve_there__free_unpacked(r->there, NULL);
	r->there = run_ask(name, NULL);
	note_missing(r, name);
	*use = r->there->use;
	return r->there->exists;
}

static void created(void *data, const char *name)
{
	struct run *r = data;

	if (is_created(r, name) || r->created_count == SIEVE_ACTIONS_MAX)
		return;
	r->uses[r->created_count] = r->missing_use;
	r->created[r->created_count++] = mem_strdup(name);
	r->missing_use = NULL;
}

static void stored(void *data, Tm__SieveStore *s)
{
	struct run *r = data;

	s->create = is_created(r, s->mailbox);
	for (size_t i = 0; i < r->created_count; i++)
		if (strcmp(r->created[i], s->mailbox) == 0 && r->uses[i] != NULL)
			s->use = mem_strdup(r->uses[i]);
	s->keep = is_kept_in(r, s->mailbox);
	run_add((void ***)&r->answer->stores, &r->answer->n_stores, s);
}

/* ---- requests ---- */

static void work(struct engine *e, const Tm__SieveRequest *q)
{
	struct run r = { .request = q, .answer = mem_alloc(sizeof(*r.answer)) };

	tm__sieve_answer__init(r.answer);
	r.mailboxes = (struct mailboxes_owner){ &r, exists, created, engine_text, stored };
	if (!q->check && passed.count != (q->message.len == 0))
		leave(); /* an empty answer would mean: discard it */
	engine_do(e, &r, passed.count == 0 ? -1 : passed.at[0]);
	say(&r.answer->base, &r.texts);
	tm__sieve_answer__free_unpacked(r.answer, NULL);
	if (r.there != NULL)
		tm__sieve_there__free_unpacked(r.there, NULL);
	for (size_t i = 0; i < r.created_count; i++) {
		free(r.created[i]);
		free(r.uses[i]);
	}
	free(r.missing_use);
}

static void say_hello(const struct engine *e)
{
	Tm__SieveAnswer hello;

	tm__sieve_answer__init(&hello);
	hello.good = true;
	hello.extensions = (char *)(uintptr_t)engine_extensions(e);
	say(&hello.base, NULL);
}

/* After an upgrade of the package, the running server may still pass no number. */
static unsigned redirects_max_of(const char *mode)
{
	static const char prefix[] = "sends=";

	if (strncmp(mode, prefix, strlen(prefix)) == 0)
		return (unsigned)strtoul(mode + strlen(prefix), NULL, 10);
	return strcmp(mode, "sends") == 0 ? SIEVE_REDIRECTS_MIN : 0;
}

int main(int argc, char **argv)
{
	if (argc != 4 && argc != 6) {
		(void)fprintf(stderr, "usage: tidemark-sieve HOSTNAME sends|keeps DELIMITERS "
				      "[HEADER SCORE]\n"
				      "This helper is started by tidemarkd and is not meant to be "
				      "run directly.\n");
		return 2;
	}
	const struct engine_options o = { .hostname = argv[1],
					  .redirects_max = redirects_max_of(argv[2]),
					  .delimiters = argv[3],
					  .spam = argc == 6 ? argv[4] : NULL,
					  .spam_max = argc == 6 ? argv[5] : NULL };

	confine_resources();
	tzset(); /* from /etc, which can't be read later */
	struct engine *e = engine_open(&o);
	confine_files();
	confine_calls();
	say_hello(e);
	for (;;) {
		struct span frame = hear();
		Tm__SieveRequest *q =
			tm__sieve_request__unpack(NULL, frame.bytes, (const uint8_t *)frame.at);
		if (q == NULL)
			leave();
		frame_done(&in);
		work(e, q);
		frame_files_close(&passed, 0);
		tm__sieve_request__free_unpacked(q, NULL);
	}
}
