/* mode_day.c: a mix as people cause it. The figures are those of the user "normal" in the profile
 * that Dovecot's makers publish with their own load generator (github.com/dovecot/imaptest,
 * profile.conf, read by a client like Thunderbird): mail into INBOX every 5 minutes, into Junk
 * every 3, a mail sent every 10, sessions of 20 minutes, STATUS every 5 minutes; of the mails in
 * INBOX 50 % are answered, 5 % deleted, 5 % moved by hand and 10 % by a filter. That is a model of
 * use that is published, not a recording. Here a client does in seconds what a user does in a day;
 * delivery is by APPEND.
 *
 * Each client has mailboxes of its own and knows what must be in them at the end. */
#include "ops/loadgen/control.h"
#include "ops/loadgen/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum kind { DELIVER, JUNK, HEADERS, READ, REPLY, DELETE, MOVE, STATUS, RETURN, KINDS };

/* How often in ten hours. */
static const unsigned weights[KINDS] = {
	[DELIVER] = 120, [JUNK] = 200, [HEADERS] = 120, [READ] = 120,  [REPLY] = 60,
	[DELETE] = 6,    [MOVE] = 18,  [STATUS] = 120,  [RETURN] = 30,
};

enum folder { INBOX, JUNKBOX, SENT, ARCHIVE, FOLDERS };
static const char *const folder_names[FOLDERS] = { "inbox", "junk", "sent", "archive" };

enum { GONE = 1, SEEN = 2, ANSWERED = 4, FIRST_MESSAGES = 20 };

struct user {
	uint8_t *mails; /* of INBOX, by UID: GONE, SEEN, ANSWERED */
	uint32_t uids, room;
	uint64_t counts[FOLDERS];
	uint64_t texts;
	enum kind kind;
	unsigned step;
	uint32_t uid;
	bool text_came;
};

static void folder_name(const struct client *c, enum folder f, char *to, size_t room)
{
	(void)snprintf(to, room, "bench-day-%u-%s", c->index, folder_names[f]);
}

static void add_mail(struct user *u)
{
	if (u->uids + 2 > u->room) {
		u->room = u->room > 0 ? u->room * 2 : 1024;
		u->mails = realloc(u->mails, u->room);
		if (u->mails == NULL)
			bench_die("out of memory");
	}
	u->mails[++u->uids] = 0;
	u->counts[INBOX]++;
}

/* ---- before ---- */

static void prepare(struct load *l)
{
	for (unsigned i = 0; i < l->options->clients; i++) {
		struct client *c = &l->clients[i];
		struct control k = { 0 };
		char name[64];

		c->state = bench_alloc(1, sizeof(struct user));
		control_open(&k, l, load_account(l, i));
		for (unsigned f = 0; f < FOLDERS; f++) {
			folder_name(c, f, name, sizeof(name));
			control_make(&k, name);
		}
		folder_name(c, INBOX, name, sizeof(name));
		control_fill(&k, name, FIRST_MESSAGES);
		for (unsigned n = 0; n < FIRST_MESSAGES; n++)
			add_mail(c->state);
		control_close(&k);
	}
}

/* ---- the run ---- */

static void say_select(const struct client *c, char *text)
{
	char name[64];

	folder_name(c, INBOX, name, sizeof(name));
	(void)snprintf(text, TEXT_MAX_BYTES, "SELECT \"%s\"", name);
}

static bool enter(struct client *c, unsigned step, char *text)
{
	say_select(c, text);
	return step == 0;
}

static void say_append(struct client *c, enum folder f)
{
	const struct load_options *o = c->load->options;
	struct user *u = c->state;
	uint64_t n = c->index + u->texts++ * o->clients;
	bool plus = (c->load->can & CAN_LITERAL_PLUS) != 0;
	char name[64];

	if (!plus)
		bench_die("day requires LITERAL+");
	folder_name(c, f, name, sizeof(name));
	buf_printf(&c->wire.out, "a%llu APPEND \"%s\" {%u+}\r\n", (unsigned long long)++c->wire.tag,
		   name, text_size(n, o->size_min, o->size_max));
	text_put(&c->wire.out, n, o->size_min, o->size_max, o->text_bytes);
	buf_puts(&c->wire.out, "\r\n");
}

static void say_move(struct client *c)
{
	const struct user *u = c->state;
	char name[64];

	folder_name(c, ARCHIVE, name, sizeof(name));
	if ((c->load->can & CAN_MOVE) == 0)
		bench_die("day requires MOVE");
	client_say(c, "UID MOVE %u \"%s\"", u->uid, name);
}

static void say_status(struct client *c)
{
	char name[64];

	folder_name(c, JUNKBOX, name, sizeof(name));
	client_say(c, "STATUS \"%s\" (MESSAGES UNSEEN UIDNEXT)", name);
}

/* The first command of an operation (step 0), or the second. */
static void say(struct client *c)
{
	const struct user *u = c->state;
	char text[TEXT_MAX_BYTES];

	switch (u->kind) {
	case DELIVER: say_append(c, INBOX); return;
	case JUNK: say_append(c, JUNKBOX); return;
	case HEADERS:
		client_say(
			c,
			"UID FETCH %u (UID RFC822.SIZE FLAGS BODY.PEEK[HEADER.FIELDS (From To Cc "
			"Bcc Subject Date Message-ID References In-Reply-To)])",
			u->uid);
		return;
	case READ:
		if (u->step == 0)
			client_say(c, "UID FETCH %u (RFC822.SIZE BODY.PEEK[])", u->uid);
		else
			client_say(c, "UID STORE %u +FLAGS (\\Seen)", u->uid);
		return;
	case REPLY:
		if (u->step == 0)
			say_append(c, SENT);
		else
			client_say(c, "UID STORE %u +FLAGS (\\Answered)", u->uid);
		return;
	case DELETE:
		client_say(c, u->step == 0 ? "UID STORE %u +FLAGS (\\Deleted)" : "EXPUNGE", u->uid);
		return;
	case MOVE: say_move(c); return;
	case STATUS: say_status(c); return;
	case RETURN:
		say_select(c, text);
		client_say(c, "%s", text);
		return;
	case KINDS: break;
	}
	bench_die("no such kind of operation");
}

static enum kind draw_kind(struct client *c)
{
	unsigned sum = 0, x;

	for (unsigned i = 0; i < KINDS; i++)
		sum += weights[i];
	x = (unsigned)client_random(c, sum);
	for (unsigned i = 0; i < KINDS; i++) {
		if (x < weights[i])
			return i;
		x -= weights[i];
	}
	return STATUS;
}

/* A mail that is there, the newer the likelier; 0: none of those looked at. */
static uint32_t draw_mail(struct client *c)
{
	const struct user *u = c->state;

	for (unsigned i = 1; i <= FIRST_MESSAGES; i++) {
		uint32_t back = (uint32_t)client_random(c, i * FIRST_MESSAGES);

		if (back < u->uids && (u->mails[u->uids - back] & GONE) == 0)
			return u->uids - back;
	}
	return 0;
}

static bool next(struct client *c)
{
	struct user *u = c->state;

	u->kind = draw_kind(c);
	u->uid = draw_mail(c);
	if (u->uid == 0)
		u->kind = DELIVER;
	u->step = 0;
	u->text_came = false;
	c->kind = u->kind;
	say(c);
	return true;
}

static void untagged(struct client *c, char *line, size_t bytes)
{
	struct user *u = c->state;

	(void)bytes;
	if (strstr(line, " FETCH (") != NULL && response_number(line, "UID ") == u->uid)
		u->text_came = strstr(line, "Message-ID: <") != NULL;
}

/* What the answered step has changed; true: a second one follows. */
static bool learn(struct user *u)
{
	uint8_t *mail = &u->mails[u->uid];

	switch (u->kind) {
	case DELIVER: add_mail(u); return false;
	case JUNK: u->counts[JUNKBOX]++; return false;
	case READ: *mail |= u->step == 1 ? SEEN : 0; return u->step == 0;
	case REPLY:
		u->counts[SENT] += u->step == 0;
		*mail |= u->step == 1 ? ANSWERED : 0;
		return u->step == 0;
	case DELETE:
	case MOVE:
		if (u->kind == DELETE && u->step == 0)
			return true;
		*mail |= GONE;
		u->counts[INBOX]--;
		u->counts[ARCHIVE] += u->kind == MOVE;
		return false;
	case HEADERS:
	case STATUS:
	case RETURN:
	case KINDS: break;
	}
	return false;
}

static enum answer answered(struct client *c, char *line)
{
	struct load *l = c->load;
	struct user *u = c->state;

	if (!response_ok(line))
		return ANSWER_NO;
	if ((u->kind == HEADERS || (u->kind == READ && u->step == 0)) && !u->text_came)
		load_wrong(l, &l->wrong, "client %u: message %u was not returned", c->index,
			   u->uid);
	if (!learn(u))
		return ANSWER_COUNTS;
	u->step++;
	say(c);
	return ANSWER_MORE;
}

static void broken(struct client *c)
{
	(void)c;
	bench_die("day keeps a model of each user, and cannot continue after a broken connection");
}

/* ---- after ---- */

static void check_mail(struct control *k, char *line, size_t bytes)
{
	struct load *l = k->load;
	const struct user *u = k->state;
	uint64_t uid = response_number(line, "UID ");
	uint8_t flags = 0;

	(void)bytes;
	if (strstr(line, " FETCH (") == NULL)
		return;
	flags |= strstr(line, "\\Seen") != NULL ? SEEN : 0;
	flags |= strstr(line, "\\Answered") != NULL ? ANSWERED : 0;
	if (uid == 0 || uid > u->uids || u->mails[uid] != flags)
		load_wrong(l, &l->lost, "%s; it should be%s%s%s", line,
			   uid == 0 || uid > u->uids || (u->mails[uid] & GONE) != 0 ? " gone" : "",
			   uid <= u->uids && (u->mails[uid] & SEEN) != 0 ? " seen" : "",
			   uid <= u->uids && (u->mails[uid] & ANSWERED) != 0 ? " answered" : "");
}

static void verify_user(struct load *l, struct client *c)
{
	const struct user *u = c->state;
	struct control k = { 0 };
	char name[64];

	control_open(&k, l, load_account(l, c->index));
	for (unsigned f = 0; f < FOLDERS; f++) {
		folder_name(c, f, name, sizeof(name));
		uint64_t messages = control_count_messages(&k, name);

		if (messages != u->counts[f])
			load_wrong(l, &l->lost, "%s has %llu messages, not %llu", name,
				   (unsigned long long)messages, (unsigned long long)u->counts[f]);
	}
	folder_name(c, INBOX, name, sizeof(name));
	control_ask(&k, "EXAMINE \"%s\"", name);
	k.each = check_mail;
	k.state = c->state;
	control_ask(&k, "UID FETCH 1:* (FLAGS)");
	control_close(&k);
}

static void verify(struct load *l)
{
	for (unsigned i = 0; i < l->options->clients; i++)
		verify_user(l, &l->clients[i]);
}

static void release(struct load *l)
{
	for (unsigned i = 0; i < l->options->clients; i++)
		free(((struct user *)l->clients[i].state)->mails);
}

const struct mode mode_day = {
	.name = "day",
	.what = "a realistic mix (the user \"normal\" of imaptest's profile)",
	.kinds = { "deliver", "junk", "headers", "read", "reply", "delete", "move", "status",
		   "return" },
	.prepare = prepare,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
	.broken = broken,
	.verify = verify,
	.free = release,
};
