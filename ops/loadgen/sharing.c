#include "ops/loadgen/sharing.h"

#include <stdio.h>
#include <string.h>

/* * NAMESPACE (("" "/")) (("Other Users/" "/")) NIL: the second group. */
static void take_namespace(struct control *c, char *line, size_t bytes)
{
	struct load *l = c->load;
	const char *own_end = strstr(line, "))"), *from, *to;

	(void)bytes;
	if (strncmp(line, "* NAMESPACE", 11) != 0 || own_end == NULL ||
	    strncmp(own_end, ")) ((\"", 6) != 0)
		return;
	from = own_end + 6;
	to = strchr(from, '"');
	if (to != NULL && (size_t)(to - from) < sizeof(l->others))
		memcpy(l->others, from, (size_t)(to - from));
}

void sharing_learn(struct control *c)
{
	c->each = take_namespace;
	control_ask(c, "NAMESPACE");
	c->each = NULL;
	if (c->load->others[0] == '\0')
		bench_die("the server has no namespace of other users");
}

void sharing_give(struct control *c, const char *mailbox, unsigned account, const char *rights)
{
	char user[128];

	load_user(c->load->options, account, user, sizeof(user));
	control_ask(c, "SETACL \"%s\" \"%s\" %s", mailbox, user, rights);
}

void sharing_name(const struct load *l, unsigned account, unsigned owner, const char *mailbox,
		  char *to, size_t room)
{
	char user[128];

	load_user(l->options, owner, user, sizeof(user));
	if (account == owner)
		(void)snprintf(to, room, "%s", mailbox);
	else
		(void)snprintf(to, room, "%s%s/%s", l->others, user, mailbox);
}
